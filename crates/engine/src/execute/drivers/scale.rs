//! The driver of a step that sets the number of replicas.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Turn;
use super::service::{self, Aim, Reading, ServiceMemory};
use super::spec_edit::watch::{Watch, WatchEnd};
use super::spec_edit::{Preparation, SpecEditor};
use crate::docker::{Docker, ServiceRevision, UpdateCredentials};
use crate::execute::lease::LeaseLost;
use crate::execute::run::ChangeRun;
use pinnace_core::change::{ChangeEventKind, ReplicaChange, replicas_set};
use pinnace_core::journal::Direction;
use pinnace_core::plan::check::replicas;
use pinnace_core::plan::finding::Code;
use pinnace_core::plan::{Replicas, ScaleStep, assess_scale, counted_replicas};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{Task, TaskPair, TaskState, shared_database};
use pinnace_core::text::problem::Problem;
use pinnace_core::time::Time;

/// The interval between two reads of the tasks of a database that still stop.
const LOOK: Duration = Duration::from_millis(500);
/// The maximum number of failed reads of the tasks.
const FAULTS: u32 = 240;

/// What the watch over a change of replicas remembers.
pub(super) struct ScaleMemory {
    service: ServiceMemory,
    /// The slots that had a task before the update; `None` until the first reading.
    slots: Option<BTreeSet<u64>>,
}

impl SpecEditor for ScaleStep {
    type Revision = ServiceRevision;
    type Memory = ScaleMemory;

    fn id(&self) -> &ServiceId {
        &self.service
    }

    fn moved(&self, now: &ServiceRevision, name: &str, is_before: bool) -> Option<String> {
        if is_before {
            // The image is not among the edits, and not in the hash of the rest either.
            return service::other_image(now, name, &self.image.image);
        }
        Some(format!(
            "service {name} does not have {} any more",
            counted_replicas(self.replicas(Direction::Forward).from)
        ))
    }

    fn overtaken(&self, now: &ServiceRevision, _: Direction) -> String {
        replicas_set(&now.service)
    }

    /// Makes the plan's checks again, because another client may have started a rollout since.
    ///
    /// The engine starts a new task while an old one still stops. For a database, that would be two servers on one data
    /// directory, so the old one is waited for.
    async fn forbids(
        &self,
        run: &mut ChangeRun,
        turn: Turn<'_>,
        now: &ServiceRevision,
    ) -> Result<Option<Problem>, LeaseLost> {
        let (service, Replicas { from, to }) = (&now.service, self.replicas(turn.direction));
        let refused = |why: String, hint: &str| Ok(Some(Problem::new(why, hint).causing("not started")));
        if turn.direction == Direction::Forward && service.image() != self.image.image {
            let why = format!("another client set {} since the plan was made", service.image());
            return refused(why, "plan again, and look at what changed");
        }
        let docker = run.cluster.docker.clone();
        let began = docker.clock().boottime();
        let (mut waits, mut faults) = (String::new(), 0);
        loop {
            match docker.tasks_of(&service.id).await {
                Err(fault) if faults >= FAULTS => return Err(LeaseLost::Stuck(fault.to_string())),
                Err(fault) => {
                    faults += 1;
                    run.trouble(&fault.to_string());
                }
                Ok(tasks) => {
                    run.trouble("");
                    let is_allowed = run.record.plan.allows(Code::DatabaseReplicas, &turn.step.name);
                    let said = replicas::databases(service, to).filter(|_| !is_allowed);
                    if let Some(said) = said.or_else(|| replicas::rollout(service, &tasks, to, docker.clock().now())) {
                        return refused(said.message, &said.hint);
                    }
                    let is_start = from == 0 && to > 0 && shared_database(service, TaskPair::OldAndNew).is_some();
                    let Some(old) = tasks.iter().find(|task| is_start && !task.state.is_over()) else {
                        return Ok(None);
                    };
                    let host = host(&docker, old).await;
                    let text = format!("waiting for the old task on {host} to stop: both would write to its database");
                    if docker.clock().boottime().saturating_sub(began) > run.options.stuck {
                        let hint = "look at the container on that node: once it has stopped, plan again";
                        return refused(format!("still {text}"), hint);
                    }
                    if waits != text {
                        waits.clone_from(&text);
                        run.emit(ChangeEventKind::Tasks {
                            unit: turn.at,
                            tasks: Vec::new(),
                            update: String::new(),
                            waits: text,
                        });
                    }
                }
            }
            run.report_slow_slot().await?;
            tokio::time::sleep(LOOK).await;
        }
    }

    async fn prepare(&self, run: &ChangeRun, _: Turn<'_>, _: &ServiceRevision) -> Result<Preparation, Problem> {
        service::prepare(&run.cluster.docker, &self.service, UpdateCredentials::Stored).await
    }

    fn begin_watch(&self, _: &ChangeRun, watch: &mut Watch<'_>, known: Option<BTreeSet<String>>) -> ScaleMemory {
        let Replicas { from, to } = self.replicas(watch.turn.direction);
        if to < from {
            // Tasks only end: there is nothing that has to stay up.
            watch.settle = Duration::ZERO;
        }
        ScaleMemory { service: ServiceMemory::new(known), slots: None }
    }

    async fn observe(&self, run: &mut ChangeRun, watch: &mut Watch<'_>, memory: &mut ScaleMemory) -> Option<WatchEnd> {
        let Replicas { from, to } = self.replicas(watch.turn.direction);
        let seen = match Reading::take(run, watch, &self.service).await {
            Ok(seen) => seen,
            Err(end) => return end,
        };
        // The engine reports no rollout for another number of replicas: it began with the last write of the service.
        let since = memory.service.since(seen.revision.service.updated.or(seen.rollout_start()));
        let slots = memory.slots.get_or_insert_with(|| slots_before(&seen.tasks, &memory.service.known, since));
        let scaling = ReplicaChange { from, to, slots };
        let look = memory.service.take_in(
            watch,
            &seen,
            Aim { image: seen.revision.service.image(), scaling: Some(scaling), since },
        );
        let verdict = assess_scale(&look, scaling);
        let is_target =
            |task: &Task| if to < from { task.desired <= TaskState::Running } else { scaling.is_added(task) };
        service::show(run, watch, &look, &verdict, is_target);
        let end = memory.service.follow(run, watch, &seen, verdict).await?;
        let runs = |task: &&Task| task.state == TaskState::Running && task.desired <= TaskState::Running;
        let running = seen.tasks.iter().filter(runs).map(|task| task.slot).collect::<BTreeSet<_>>().len() as u64;
        if matches!(end, WatchEnd::Converged) && running < to {
            watch.note(run, format!("{running} of {to} tasks run now: scaling restarts none of the others"));
        }
        Some(end)
    }

    async fn explain(&self, run: &ChangeRun, _: Turn<'_>, memory: &ScaleMemory, problem: Problem) -> Problem {
        memory.service.explain(&run.cluster, &self.image.image, problem).await
    }
}

/// Returns the slots that had a task before the update: by its time if another process posted it, else by the known tasks.
fn slots_before(tasks: &[Task], known: &BTreeSet<String>, since: Option<Time>) -> BTreeSet<u64> {
    let is_old = |task: &&Task| match since {
        Some(since) => task.created.is_some_and(|created| created < since),
        None => known.contains(&task.id),
    };
    // What an earlier, larger number of replicas left behind occupies no slot.
    let has_slot = |task: &&Task| {
        let ended_later = since.is_some_and(|since| task.since.is_some_and(|end| end >= since));
        task.desired <= TaskState::Running || (task.desired != TaskState::Remove && ended_later)
    };
    tasks.iter().filter(is_old).filter(has_slot).filter_map(|task| task.slot).collect()
}

/// Returns the host name of a task's node, or its id if that is not known.
async fn host(docker: &Docker, task: &Task) -> String {
    let id = task.node.as_deref().unwrap_or("no node");
    let nodes = docker.nodes().await.unwrap_or_default();
    nodes.into_iter().find(|node| node.id == id).map_or_else(|| id.to_owned(), |node| node.hostname)
}
