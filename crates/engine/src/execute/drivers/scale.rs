//! The driver for steps that change a service's number of replicas.
//!
//! `pinnace_core::rollout` (`scale.rs`) judges whether the step has succeeded or failed. Before the write, the driver
//! repeats checks from `pinnace_core::planner::check::replicas`.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::finding::{Code, Severity};
use pinnace_core::plan::{Direction, Replicas, ScaleStep, counted_replicas};
use pinnace_core::planner::check::replicas;
use pinnace_core::rollout::{ReplicaChange, assess_scale, replicas_set};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{Task, TaskState};
use pinnace_core::text::problem::Problem;
use pinnace_core::time::Time;

use super::service::{self, Aim, ServiceMemory, ServiceReading};
use super::spec_edit::SpecEditor;
use crate::docker::{ServiceRevision, UpdateCredentials};
use crate::execute::edited_object::Preparation;
use crate::execute::gates::{GateReading, Gates, Proof};
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};
use crate::execute::watch::{Watch, WatchEnd};

/// The state that a scaling step keeps from one poll of the tasks to the next.
pub(crate) struct ScaleMemory {
    service: ServiceMemory,
    gates: Gates,
    /// The slots that had a task before the update; `None` until the first reading.
    slots: Option<BTreeSet<u64>>,
}

#[async_trait]
impl SpecEditor for ScaleStep {
    type Revision = ServiceRevision;
    type Memory = ScaleMemory;

    fn id(&self) -> &ServiceId {
        &self.service
    }

    fn moved(&self, now: &ServiceRevision, name: &str, is_before: bool) -> Option<String> {
        if is_before {
            // Check the image separately: it is in neither the edits nor the hash of the other fields.
            return service::other_image(now, name, &self.image.image);
        }
        Some(format!("service {name} no longer has {}", counted_replicas(self.replicas(Direction::Forward).from)))
    }

    fn overtaken(&self, now: &ServiceRevision, _: Direction) -> String {
        replicas_set(&now.service)
    }

    /// Repeats the plan's checks, because another tool may have started a rollout since the plan was made.
    async fn forbids(
        &self,
        run: &mut ChangeRun,
        turn: Turn<'_>,
        now: &ServiceRevision,
    ) -> Result<Option<Problem>, LeaseLost> {
        let service = &now.service;
        if turn.direction == Direction::Forward && service.image() != self.image.image {
            let why = format!("another tool deployed {} after the plan was made", service.image());
            return Ok(Some(Problem::new(why, "plan again, and look at what changed").not_started()));
        }
        let docker = run.cluster.docker.clone();
        let tasks = run.retry_read(|| docker.tasks_of(&service.id)).await?;
        let to = self.replicas(turn.direction).to;
        let mut finding = replicas::rollout(service, &tasks, to, docker.clock().now());
        let was_warned = run
            .record
            .plan
            .findings
            .iter()
            .any(|shown| shown.is(Code::RolloutActive) && shown.services.contains(&turn.step.name));
        finding.take_if(|finding| was_warned && finding.severity == Severity::Warning);
        if !run.record.plan.allows(Code::DatabaseReplicas, &turn.step.name) {
            finding = replicas::databases(service, to).or(finding);
        }
        Ok(finding.map(|finding| Problem::new(finding.message, finding.hint).not_started()))
    }

    async fn prepare(&self, run: &ChangeRun, _: Turn<'_>, _: &ServiceRevision) -> Result<Preparation, Problem> {
        service::prepare(&run.cluster.docker, &self.service, UpdateCredentials::Stored).await
    }

    fn begin_watch(&self, _: &ChangeRun, watch: &mut Watch<'_>, known: Option<BTreeSet<String>>) -> ScaleMemory {
        let Replicas { from, to } = self.replicas(watch.turn.direction);
        if to < from {
            // Scaling down starts no tasks, so nothing has to stay up.
            watch.settle = Duration::ZERO;
        }
        ScaleMemory { service: ServiceMemory::new(known), gates: Gates::of(watch.turn.step), slots: None }
    }

    async fn observe(&self, run: &mut ChangeRun, watch: &mut Watch<'_>, memory: &mut ScaleMemory) -> Option<WatchEnd> {
        let Replicas { from, to } = self.replicas(watch.turn.direction);
        let seen = match ServiceReading::take(run, watch, &self.service).await {
            Ok(seen) => seen,
            Err(end) => return end,
        };
        // Docker reports no rollout for scaling, so use the time of the service's last write as the start.
        let since = memory.service.since(seen.revision.service.updated.or(seen.rollout_start()));
        let slots = memory.slots.get_or_insert_with(|| slots_before(&seen.tasks, &memory.service.known, since));
        let scaling = ReplicaChange { from, to, slots };
        let aim = Aim { image: seen.revision.service.image(), scaling: Some(scaling), since };
        memory.service.excuse_crashes(run, watch, &seen, aim).await;
        let look = memory.service.take_in(watch, &seen, aim);
        let mut sight = GateReading {
            revision: &seen.revision,
            look,
            verdict: assess_scale(&look, scaling),
            proof: Proof::default(),
        };
        let ruled = memory.gates.after(run, watch, &mut sight).await;
        let verdict = sight.verdict;
        service::show(run, watch, &look, &verdict, |task| {
            if to < from { task.desired <= TaskState::Running } else { scaling.is_added(task) }
        });
        if let Err(end) = ruled {
            return end;
        }
        let end = memory.service.follow(run, watch, &seen, verdict).await?;
        let running =
            seen.tasks.iter().filter(|task| task.state == TaskState::Running && task.desired <= TaskState::Running);
        let running = running.map(|task| task.slot).collect::<BTreeSet<_>>().len() as u64;
        if matches!(end, WatchEnd::Converged) && running < to {
            watch.note(run, format!("{running} of {to} tasks are running: scaling does not restart the others"));
        }
        Some(end)
    }

    async fn explain(&self, run: &ChangeRun, turn: Turn<'_>, memory: &ScaleMemory, problem: Problem) -> Problem {
        memory.service.explain(&run.cluster, &self.image.image, Some(&turn.step.name), problem).await
    }
}

/// Returns the slots that had a task before the service was scaled. A task counts as earlier if its id is in `known`.
/// If another process scaled the service, pass `since`, and the tasks created before that time count instead.
fn slots_before(tasks: &[Task], known: &BTreeSet<String>, since: Option<Time>) -> BTreeSet<u64> {
    let mut slots = BTreeSet::new();
    for task in tasks {
        let is_old = match since {
            Some(since) => task.created.is_some_and(|created| created < since),
            None => known.contains(&task.id),
        };
        // Tasks left over from an earlier, higher replica count occupy no slot.
        let ended_later = since.is_some() && task.since >= since;
        if is_old && (task.desired <= TaskState::Running || (task.desired != TaskState::Remove && ended_later)) {
            slots.extend(task.slot);
        }
    }
    slots
}
