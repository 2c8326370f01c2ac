//! What the drivers of images and of replicas share: a service as the object of an edit, and the watch over its tasks.

mod excuses;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use pinnace_core::change::{ChangeEventKind, OperatorCommand, TaskLine, Wait};
use pinnace_core::plan::{Direction, ImageStep, Replaced};
use pinnace_core::rollout::{AssignedNode, Convergence, EditedFieldsState, ReplicaChange, ServiceObservation, meddled};
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::reason::Reason;
use pinnace_core::swarm::{FailureAction, Node, Task, TaskState, TemplateParts, nodes_by_id};
use pinnace_core::text::problem::Problem;
use pinnace_core::time::Time;
use pinnace_core::timeline::limits::SLACK;
use pinnace_core::timeline::{Setting, Surplus};

use crate::cluster::Cluster;
use crate::docker::{Docker, ServiceRevision, UpdateCredentials};
use crate::execute::edited_object::Preparation;
use crate::execute::edited_object::Revision;
use crate::execute::edited_object::patiently;
use crate::execute::pull_failures::explain_pull;
use crate::execute::run::{ChangeRun, Told, Turn};
use crate::execute::watch::{Watch, WatchEnd};

/// The most times that a rollout is continued which the engine paused for no fault of the image.
const CONTINUED: u32 = 3;

/// Prepares a POST with the list of present tasks, without which new tasks could not be told from older ones.
pub(crate) async fn prepare(docker: &Docker, id: &ServiceId, auth: UpdateCredentials) -> Result<Preparation, Problem> {
    let tasks = patiently("the service's tasks", || docker.tasks_of(id)).await?;
    Ok(Preparation::new(auth, tasks.into_iter().map(|task| task.id).collect()))
}

/// Describes the image of a service, if it is not the one that the plan saw.
pub(crate) fn other_image(now: &ServiceRevision, name: &str, planned: &str) -> Option<String> {
    let image = now.service.image();
    (image != planned).then(|| format!("service {name} runs {image} now, not {planned}"))
}

/// One reading of a service with its tasks and the nodes.
pub(crate) struct Reading {
    pub revision: ServiceRevision,
    pub tasks: Vec<Task>,
    nodes: BTreeMap<NodeId, Node>,
    /// The service's template, if the step edits it.
    template: Option<Arc<TemplateParts>>,
    /// Its time, by the boot clock.
    pub now: Duration,
    at: Time,
}

impl Reading {
    /// Reads a service once. `Err` holds the end of the watch, or nothing if the next reading may succeed.
    pub(crate) async fn take(run: &mut ChangeRun, watch: &Watch<'_>, id: &ServiceId) -> Result<Self, Option<WatchEnd>> {
        let docker = &run.cluster.docker;
        let (revision, mut tasks, nodes) = tokio::join!(docker.get_for_update(id), docker.tasks_of(id), docker.nodes());
        // The list may be older than the engine's verdict, and then lacks the failed task that explains it.
        if revision.as_ref().is_ok_and(|now| now.service.is_rollout_paused() || now.service.is_rolled_back_by_engine())
        {
            tasks = docker.tasks_of(id).await;
        }
        let read = match (revision, tasks, nodes) {
            (Err(fault), ..) if fault.is_not_found() => {
                return Err(Some(WatchEnd::Superseded(ServiceRevision::removed())));
            }
            (Err(fault), ..) | (.., Err(fault)) | (_, Err(fault), _) => {
                run.report_fault(&fault);
                return Err(None);
            }
            (Ok(revision), Ok(tasks), Ok(nodes)) => Self {
                template: watch
                    .turn
                    .step
                    .image()
                    .map_or(watch.turn.step.only_watches(), ImageStep::edits_parts)
                    .then(|| revision.template()),
                revision: revision.behind(&run.policies),
                tasks,
                nodes: nodes_by_id(nodes),
                now: docker.clock().boottime(),
                at: docker.clock().now(),
            },
        };
        run.trouble("");
        read.note_others(run, watch);
        Ok(read)
    }

    /// Returns it in the form that is judged. The failures of the `known` tasks do not count.
    pub(super) fn observation<'a>(
        &'a self,
        watch: &Watch<'_>,
        aim: Aim<'a>,
        known: &'a BTreeSet<String>,
    ) -> ServiceObservation<'a> {
        let planned = watch.turn.step.expects.known_workload();
        let was_job = watch.turn.step.service().is_some_and(|step| step.fared.is_job);
        ServiceObservation {
            service: &self.revision.service,
            tasks: &self.tasks,
            setting: Setting { was_job, planned, ..Setting::at(self.at, &self.nodes) },
            spot: self.revision.fields(watch.turn),
            direction: watch.turn.direction,
            target: aim.image,
            scaling: aim.scaling,
            template: self.template.as_deref(),
            renews_ports: watch.turn.step.rewrite().is_some_and(|rewrite| rewrite.replaces == Replaced::ForPorts),
            known,
            since: aim.since,
            waited: self.now.saturating_sub(watch.began),
            steady: Duration::ZERO,
        }
    }

    /// Returns when the engine began the service's last rollout, or the last run of a job.
    pub(crate) fn rollout_start(&self) -> Option<Time> {
        let service = &self.revision.service;
        if service.mode.is_job() { service.job_started } else { service.update.as_ref()?.started }
    }

    /// Reports edits by other tools to other parts of the service, once per step.
    fn note_others(&self, run: &mut ChangeRun, watch: &Watch<'_>) {
        let Turn { at, step, direction } = watch.turn;
        // The hash of the rest has the parts that a revision replaces.
        if self.template.is_some()
            || step.object().is_some()
            || step.via().is_some()
            || self.revision.fields(watch.turn) != EditedFieldsState::Target
            || self.revision.has_planned_rest(step)
        {
            return;
        }
        let service = &self.revision.service;
        let engine_goes_back = service.policy.on_failure == FailureAction::Rollback && direction == Direction::Forward;
        if run.told.insert(Told::OtherEdits { step: at }) {
            watch.note(run, meddled(service, engine_goes_back));
        }
    }
}

/// What a step wants of a service's tasks.
#[derive(Clone, Copy)]
pub(crate) struct Aim<'a> {
    pub image: &'a str,
    pub scaling: Option<ReplicaChange<'a>>,
    /// From [`ServiceMemory::since`].
    pub since: Option<Time>,
}

/// What the watch over a service remembers.
#[derive(Default)]
pub(crate) struct ServiceMemory {
    /// The ids of the tasks from before the update.
    pub known: BTreeSet<String>,
    /// Set if this process posted the update.
    posted: bool,
    /// The first failure seen; kept because the engine stores only five tasks a slot.
    first: Option<Problem>,
    pub(super) excused: excuses::Excused,
    /// Its node, if that could not get the image.
    without_image: Option<AssignedNode>,
    /// How often a rollout was continued that the engine had paused for no fault of the image, without a further task completing.
    continued: u32,
    /// The most tasks that counted as up because they had completed.
    completed: usize,
    /// How often its job has started, if that is more often than asked.
    surplus: Option<Surplus>,
}

impl ServiceMemory {
    pub(crate) fn new(known: Option<BTreeSet<String>>) -> Self {
        Self { posted: known.is_some(), known: known.unwrap_or_default(), ..Self::default() }
    }

    /// Returns from when tasks belong to an update that another process posted at about this time: the engine records its start
    /// shortly before or after it creates the first task.
    pub(crate) fn since(&self, posted: Option<Time>) -> Option<Time> {
        if self.posted { None } else { Some(posted?.before(SLACK)) }
    }

    /// Remembers the tasks that are up and the first failure, and returns the reading in the form that is judged.
    pub(crate) fn take_in<'a>(
        &'a mut self,
        watch: &mut Watch<'_>,
        seen: &'a Reading,
        aim: Aim<'a>,
    ) -> ServiceObservation<'a> {
        let look = seen.observation(watch, aim, &self.known);
        watch.up.set(look.up().into_iter().map(str::to_owned).collect(), seen.now);
        let look = ServiceObservation { steady: seen.now.saturating_sub(watch.up.since), ..look };
        watch.policy_wait = look.policy_wait();
        self.surplus = look.timeline().surplus().or(self.surplus);
        // The engine pauses once for each batch of a one-shot.
        let completed = seen
            .tasks
            .iter()
            .filter(|task| task.state == TaskState::Complete && watch.up.value.contains(&task.id))
            .count();
        if completed > self.completed {
            (self.completed, self.continued) = (completed, 0);
        }
        if self.first.is_none()
            && let Some(task) = look.failure()
        {
            self.first = Some(look.describe(task));
            if task.reason() == Reason::Pull {
                let platform = look.node(task).map(|node| node.platform.clone());
                self.without_image = Some(AssignedNode { name: look.host(task), platform });
            }
        }
        look
    }

    /// Acts on the verdict about a reading; returns the result if the watch ends.
    pub(crate) async fn follow(
        &mut self,
        run: &mut ChangeRun,
        watch: &mut Watch<'_>,
        seen: &Reading,
        verdict: Convergence,
    ) -> Option<WatchEnd> {
        if let Some(surplus) = self.surplus.take_if(|_| !matches!(verdict, Convergence::Pending(_))) {
            watch.note(run, format!("{}: {}", surplus.describe(), Surplus::CAUSE));
            if surplus.goes_on {
                run.emit(ChangeEventKind::Repeats { unit: watch.turn.at });
            }
        }
        if run.obeyed.contains(&OperatorCommand::EndWatch)
            && matches!(verdict, Convergence::Converged | Convergence::Pending(Wait::MonitorPeriod))
            && run.progress.is_only_watched(&run.record.plan)
        {
            // The line about what was checked names this time.
            watch.settle = Duration::from_secs(seen.now.saturating_sub(watch.up.since).as_secs());
            watch.note(run, "stopped watching early: the tasks may still crash".to_owned());
            return Some(WatchEnd::Converged);
        }
        match verdict {
            Convergence::Converged => {
                watch.moves_on(run, None, seen.now);
                let has_settled = watch.has_settled::<ServiceRevision>(run, &seen.revision.service.id, seen.now).await;
                has_settled.then_some(WatchEnd::Converged)
            }
            Convergence::Failed { cause, sequel } => {
                let mut problem = self.failure(cause, sequel);
                if watch.has_arrived() {
                    problem.why.push_str(", after it had started");
                }
                Some(WatchEnd::Failed(problem))
            }
            Convergence::PausedWithoutFault(cause) => self.continue_rollout(run, watch, seen, cause).await,
            Convergence::RolledBackByEngine(cause) => {
                let cause = self.excused.crash.clone().unwrap_or(cause);
                Some(WatchEnd::RolledBackByEngine(self.failure(cause, Some("Docker rolled the service back"))))
            }
            Convergence::Superseded { what } => Some(WatchEnd::Superseded(ServiceRevision::overtaken(what))),
            Convergence::Pending(wait) => watch.waits_for(run, wait, seen.now),
        }
    }

    /// Continues a rollout that the engine paused for no fault of the image, as `docker service update` without options does;
    /// returns the result if that has not helped several times.
    async fn continue_rollout(
        &mut self,
        run: &mut ChangeRun,
        watch: &Watch<'_>,
        seen: &Reading,
        Problem { why, hint }: Problem,
    ) -> Option<WatchEnd> {
        if self.continued == CONTINUED {
            let why = format!("Docker paused the rollout {} times; {why}", CONTINUED + 1);
            return Some(WatchEnd::Failed(Problem { why, hint }));
        }
        // Like a fencing write, this one needs no announcement: it changes nothing, whenever it is carried out. A lost lease is
        // found by the next step.
        if run.keeper.fresh().await.is_ok() && run.cluster.docker.post_as_read(&seen.revision).await.is_ok() {
            self.continued += 1;
            watch.note(run, format!("continued the rollout, which Docker had paused earlier: {why}"));
        }
        None
    }

    /// Words a failure, beginning with the first one seen: the engine may have forgotten that since.
    fn failure(&self, cause: Problem, sequel: Option<&str>) -> Problem {
        let first = self.first.clone().unwrap_or_else(|| cause.clone());
        let mut parts = vec![first.why, cause.why];
        parts.dedup();
        parts.extend(sequel.map(str::to_owned));
        Problem::new(parts.join("; "), first.hint)
    }

    pub(crate) async fn explain(
        &self,
        cluster: &Cluster,
        image: &str,
        scaled: Option<&str>,
        problem: Problem,
    ) -> Problem {
        match &self.without_image {
            Some(host) => explain_pull(cluster, image, host, scaled, problem).await,
            None => problem,
        }
    }
}

/// Reports the tasks of a service: those that should run first, then the newest. `is_target` says which the step leads to.
pub(crate) fn show(
    run: &mut ChangeRun,
    watch: &Watch<'_>,
    look: &ServiceObservation<'_>,
    verdict: &Convergence,
    is_target: impl Fn(&Task) -> bool,
) {
    let mut tasks: Vec<&Task> = look.tasks.iter().collect();
    tasks.sort_by_key(|task| (task.desired != TaskState::Running, Reverse(task.created)));
    let lines = tasks.into_iter().map(|task| TaskLine {
        id: task.id.clone(),
        service: String::new(),
        slot: task.slot,
        node: look.node(task).map(|node| node.hostname.clone()).unwrap_or_default(),
        state: task.state.to_string(),
        error: task.error.to_string(),
        since: task.state_since(),
        fresh: is_target(task),
    });
    let update = look.service.update.as_ref().map(|update| format!("{}: {}", update.state, update.message));
    watch.show(run, lines, update.unwrap_or_default(), verdict);
}
