//! The driver for steps that give a service a different image or revision.
//!
//! `pinnace_core::rollout` (`image.rs`) judges whether the step has succeeded or failed.

use std::collections::BTreeSet;

use async_trait::async_trait;
use pinnace_core::change::{ChangeEventKind, StepPhase};
use pinnace_core::finding::Severity;
use pinnace_core::image::refusal;
use pinnace_core::image::registry::LocalOrigin;
use pinnace_core::plan::{CredentialOrigin, Direction, ImageStep, StepAction, StepState};
use pinnace_core::planner::check::planned_update;
use pinnace_core::reference::ImageRef;
use pinnace_core::rollout::{
    EditedFieldsState, OTHER_REVISION, assess_canary, assess_image, assess_recovery, overtaken,
};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::safety_labels::READY_LABEL;
use pinnace_core::swarm::{PLACEMENT, Service, ServiceMode, SpecCopy, TaskState, candidates, nodes_by_id};
use pinnace_core::text::command::Command;
use pinnace_core::text::command::Flag;

use pinnace_core::text::problem::Problem;
use pinnace_core::time::span;
use pinnace_core::timeline::RepairWatch;

use super::service::{self, Aim, ServiceMemory, ServiceReading};
use super::spec_edit::{self, SpecEditor};
use crate::cluster::Cluster;
use crate::docker::{Docker, PacedUpdate, ServiceRevision, SourceSpec, UpdateCredentials};
use crate::execute::edited_object::Preparation;
use crate::execute::edited_object::VersionedSpec as _;
use crate::execute::edited_object::read_before_step;
use crate::execute::gates::{GateReading, Gates, Proof};
use crate::execute::lease::LeaseLost;
use crate::execute::pull_failures::look_up;
use crate::execute::run::{ChangeRun, Turn};
use crate::execute::watch::{Watch, WatchEnd};

pub(crate) struct ImageMemory {
    service: ServiceMemory,
    gates: Gates,
    repair: RepairWatch,
}

#[async_trait]
impl SpecEditor for ImageStep {
    type Revision = ServiceRevision;
    type Memory = ImageMemory;

    fn id(&self) -> &ServiceId {
        &self.service
    }

    fn moved(&self, now: &ServiceRevision, name: &str, is_before: bool) -> Option<String> {
        if is_before { None } else { service::other_image(now, name, &self.from.image) }
    }

    fn overtaken(&self, now: &ServiceRevision, direction: Direction) -> String {
        if self.edits_parts() && now.service.image() == self.toward(direction) {
            return OTHER_REVISION.to_owned();
        }
        overtaken(&now.service, self.toward(direction))
    }

    /// Checks again that the registry has the image. An unreachable registry only adds a note, because it answered
    /// during planning.
    ///
    /// The check is skipped for a rollback, a deploy, an image that was accepted without a registry check, and an
    /// update that is already in the spec.
    async fn verify(&self, run: &mut ChangeRun, turn: Turn<'_>) -> Result<Option<Problem>, LeaseLost> {
        let Turn { at, step, direction } = turn;
        if direction == Direction::Back
            || run.progress.steps[at].has_returned()
            || step.action != StepAction::Update
            || self.unchecked.is_some()
            || run.record.plan.deploy.is_some()
        {
            return Ok(None);
        }
        if run.state_of(at) != StepState::Untouched
            && spec_edit::read(self, run, &mut 0).await?.is_none_or(|now| now.fields(turn) == EditedFieldsState::Target)
        {
            return Ok(None);
        }
        run.emit(ChangeEventKind::Phase { unit: at, phase: StepPhase::Verify, direction });
        let Ok(image) = ImageRef::parse(&self.to.image) else { return Ok(None) };
        let fact = look_up(&run.cluster, &image).await;
        let Some(why) = fact.failed() else { return Ok(None) };
        if image.digest.is_none()
            && matches!(run.cluster.docker.local_image(&image.text).await, Ok(Some(local)) if local.origin != LocalOrigin::Registry)
        {
            return Ok(None);
        }
        let refusal = refusal(&image, why);
        // The nodes have their own credentials. The operator's credentials matter only if they are sent with the
        // update.
        let is_ours = why.concerns_login() && self.credentials == CredentialOrigin::Operator;
        if why.prevents_pull() || is_ours {
            return Ok(Some(
                Problem::new(format!("{} (this changed after the plan was made)", refusal.cause), refusal.hint)
                    .not_started(),
            ));
        }
        let text = format!("the image could not be checked again: {}", refusal.cause);
        run.note(at, text);
        Ok(None)
    }

    async fn prepare(&self, run: &ChangeRun, turn: Turn<'_>, now: &ServiceRevision) -> Result<Preparation, Problem> {
        let needed = self.parts.as_ref().and_then(|parts| parts.needed(turn.direction));
        let source = match needed {
            _ if let Some(rewrite) = &self.rewrite => {
                let found = read_before_step("the service's tasks", || {
                    run.cluster.docker.rewrite_source(now, rewrite, turn.direction)
                })
                .await?;
                Some(found.ok_or_else(|| {
                    Problem::new("Docker no longer has the previous spec", "deploy the earlier stack file")
                })?)
            }
            Some(copy) => Some(find_copy(&run.cluster.docker, now, copy, self.toward(turn.direction)).await?),
            None => None,
        };
        let moves =
            self.parts.iter().flat_map(|parts| parts.others(true)).any(|part| part.key.path.starts_with(PLACEMENT));
        if turn.direction == Direction::Forward
            && !moves
            && self.rewrite.is_none()
            && let Some(problem) = placement_problem(&run.cluster.docker, &now.service).await
        {
            return Err(problem);
        }
        let hint = "run `docker login`, or plan without sending registry credentials";
        let auth = credentials(self, &run.cluster, &now.service, turn.direction).await;
        let auth = auth.map_err(|why| Problem::new(why, hint))?;
        Ok(Preparation { source, ..service::prepare(&run.cluster.docker, &self.service, auth).await? })
    }

    fn compose(
        &self,
        run: &ChangeRun,
        turn: Turn<'_>,
        now: &ServiceRevision,
        prepared: &Preparation,
    ) -> Result<Option<PacedUpdate>, Problem> {
        let source = prepared.source.as_ref();
        let update = match (turn.direction, turn.step.canary().filter(|_| !run.progress.steps[turn.at].has_returned()))
        {
            (Direction::Forward, Some(canary)) => now.held(self, source, canary.tasks),
            (Direction::Forward, None) => now.update(self, turn.direction, source, self.pace, &run.policies),
            (Direction::Back, _) => now.update(self, turn.direction, source, now.pace_back(self), &run.policies),
        };
        update.map(Some).map_err(|why| Problem::new(why, "plan again").not_started())
    }

    fn begin_watch(&self, _: &ChangeRun, watch: &mut Watch<'_>, known: Option<BTreeSet<String>>) -> ImageMemory {
        ImageMemory {
            service: ServiceMemory::new(known),
            gates: Gates::of(watch.turn.step),
            repair: RepairWatch::default(),
        }
    }

    async fn observe(&self, run: &mut ChangeRun, watch: &mut Watch<'_>, memory: &mut ImageMemory) -> Option<WatchEnd> {
        let Turn { at, step, direction } = watch.turn;
        let mut seen = match ServiceReading::take(run, watch, &self.service).await {
            Ok(seen) => seen,
            Err(end) => return end,
        };
        if seen.revision.fields(watch.turn) == EditedFieldsState::Target {
            seen.revision.service.view_rollback_as_update();
        }
        let replaced_id =
            self.replaced_id().filter(|id| direction == Direction::Back && *id == seen.revision.service.image());
        let aim = Aim {
            image: replaced_id.unwrap_or(self.toward(direction)),
            scaling: None,
            since: memory.service.since(seen.rollout_start()),
        };
        memory.service.excuse_crashes(run, watch, &seen, aim).await;
        let excused = memory.service.excused.crash.clone();
        let is_to_come =
            |part: usize| run.state_of(part) == StepState::Untouched && run.record.plan.steps[part].rolls_out();
        watch.gives_way = direction == Direction::Forward && memory.service.excused.awaited.is_some_and(is_to_come);
        let look = memory.service.take_in(watch, &seen, aim);
        let repair = look.timeline().repair_watch_of_change(run.progress.disturbing_since(&run.record.plan, at));
        if repair > memory.repair
            && direction == Direction::Forward
            && step.needs_settling()
            && look.failure().is_none()
        {
            memory.repair = repair;
            watch.extend_settle_time(run, repair);
        }
        let verdict = match step.canary() {
            Some(canary) if direction == Direction::Forward && !run.progress.hold(at).is_released() => {
                assess_canary(&look, canary.tasks)
            }
            _ => excused.map_or_else(|| assess_image(&look), |crash| assess_recovery(&look, &crash, watch.settle)),
        };
        let mut sight = GateReading { revision: &seen.revision, look, verdict, proof: Proof::default() };
        let ruled = memory.gates.after(run, watch, &mut sight).await;
        let GateReading { verdict, proof, .. } = sight;
        service::show(run, watch, &look, &verdict, |task| look.is_fresh(task) && (look.is_new(task) || !task.failed()));
        if let Err(end) = ruled {
            return end;
        }
        let end = memory.service.follow(run, watch, &seen, verdict).await?;
        if let (WatchEnd::Converged, Direction::Back, Some(rewrite)) = (&end, direction, &self.rewrite)
            && replaced_id.is_none()
            && !seen.revision.has_labels_from_before(rewrite)
        {
            watch.note(run, "the new labels stay: Docker has no copy of the earlier labels".to_owned());
        }
        let had_tasks =
            direction == Direction::Forward && step.settles() && step.effect.restarts + step.effect.stays > 0;
        if matches!(end, WatchEnd::Converged) && had_tasks && seen.revision.service.mode == ServiceMode::Replicated(0) {
            let why = "another tool scaled the service to 0, so the new image was not verified";
            return Some(WatchEnd::Superseded(ServiceRevision::overtaken(why.to_owned())));
        }
        // For a cluster member, the gate has already reported what it checked.
        if matches!(end, WatchEnd::Converged) && had_tasks && step.member_rule().is_none_or(|rule| rule.is_blind) {
            let text = checked(self.health_check, watch, &seen, &proof);
            run.emit(ChangeEventKind::Checked { unit: at, text });
        }
        Some(end)
    }

    async fn explain(&self, run: &ChangeRun, turn: Turn<'_>, memory: &ImageMemory, problem: Problem) -> Problem {
        memory.service.explain(&run.cluster, self.toward(turn.direction), None, problem).await
    }
}

/// Describes the checks that a finished step passed, such as "stayed up for 10s; health check passed".
pub(super) fn checked(
    has_health_check: Option<bool>,
    watch: &Watch<'_>,
    seen: &ServiceReading,
    proof: &Proof,
) -> String {
    let tasks =
        seen.tasks.iter().filter(|task| watch.up.value.contains(&task.id) && task.state == TaskState::Running).count();
    if tasks == 0 {
        return "the tasks completed".to_owned();
    }
    let up =
        if watch.settle.is_zero() { "started".to_owned() } else { format!("stayed up for {}", span(watch.settle)) };
    let health = match has_health_check {
        Some(true) => "; health check passed",
        Some(false) => "; no health check",
        None => "",
    };
    let probe = match watch.turn.step.probe() {
        Some(probe) if proof.is_probed => format!(", probe {probe} passed"),
        Some(_) => ", probe inconclusive".to_owned(),
        None => String::new(),
    };
    let ready = if proof.is_ready { format!(", `{READY_LABEL}` passed") } else { String::new() };
    format!("{up}{health}{probe}{ready}")
}

/// Finds Docker's stored copy of the revision that a step restores. Fails if the copy is gone.
async fn find_copy(
    docker: &Docker,
    now: &ServiceRevision,
    copy: &SpecCopy,
    image: &str,
) -> Result<SourceSpec, Problem> {
    let hint = "deploy that revision again, or correct an environment variable with "
        + Command::Set(now.service.name.clone(), vec![Flag::EnvAdd]);
    let gone = || Problem::new("Docker no longer has a copy of the revision", hint).not_started();
    read_before_step("the service's tasks", || docker.find_copy(now, copy, image)).await?.ok_or_else(gone)
}

/// Returns a problem if no node can run a new task of the service. An update would then only stop the old task.
async fn placement_problem(docker: &Docker, service: &Service) -> Option<Problem> {
    let nodes = nodes_by_id(docker.nodes().await.ok()?);
    let finding = planned_update::unplaceable(service, Some(service), &nodes)
        .or_else(|| planned_update::nodes(service, &candidates(service, nodes.values())))?;
    (finding.severity == Severity::Error).then(|| Problem::new(finding.message, finding.hint).not_started())
}

/// Returns the registry credentials to send with an update, as chosen by the plan. Fails if the plan needs the
/// operator's credentials and they are unavailable.
async fn credentials(
    step: &ImageStep,
    cluster: &Cluster,
    service: &Service,
    direction: Direction,
) -> Result<UpdateCredentials, String> {
    let previous = service.previous.as_ref();
    match (direction, step.credentials) {
        (_, CredentialOrigin::Operator)
            if (direction == Direction::Forward || step.renews_login())
                && let Some(login) = cluster.docker.proposed_login(&service.name) =>
        {
            Ok(UpdateCredentials::Operator(login))
        }
        (Direction::Back, _) if step.renews_login() => Ok(UpdateCredentials::Stored),
        // The previous spec is still the one from before our update, and Docker keeps the service's own credentials
        // with it. After another tool's update or a fence, those credentials are gone, so the current spec's
        // credentials stay.
        (Direction::Back, CredentialOrigin::Operator | CredentialOrigin::Previous | CredentialOrigin::Dropped)
            if previous.is_some_and(|previous| previous.image == step.from.image) =>
        {
            Ok(UpdateCredentials::Previous)
        }
        (Direction::Forward, CredentialOrigin::Previous) if previous.is_some() => Ok(UpdateCredentials::Previous),
        (Direction::Forward, CredentialOrigin::Dropped) => Ok(UpdateCredentials::none()),
        (Direction::Forward, CredentialOrigin::Operator) => {
            let image = ImageRef::parse(&step.to.image).map_err(|error| error.to_string())?;
            let header = cluster.credentials().header(&image).await.map_err(|error| error.to_string())?;
            let none =
                || format!("the plan needs your registry credentials for {}, but this machine has none", image.host);
            header.map(UpdateCredentials::Operator).ok_or_else(none)
        }
        _ => Ok(UpdateCredentials::Stored),
    }
}
