//! Shared code for the drivers that watch a service's tasks.
//!
//! A driver takes a [`ServiceReading`], passes it through [`ServiceMemory::take_in`], has `pinnace_core::rollout` judge
//! the result, and hands the verdict to [`ServiceMemory::follow`]. `service/excuses.rs` sets aside the crashes that a
//! deploy tolerates.

mod excuses;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use pinnace_core::change::{ChangeEventKind, OperatorCommand, TaskLine, Wait};
use pinnace_core::plan::{Direction, ImageStep, Replaced};
use pinnace_core::rollout::{
    AssignedNode, Convergence, EditedFieldsState, ReplicaChange, ServiceObservation, describe_other_edits,
};
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::reason::Reason;
use pinnace_core::swarm::{FailureAction, Node, Task, TaskState, TemplateParts, nodes_by_id};
use pinnace_core::text::problem::Problem;
use pinnace_core::time::Time;
use pinnace_core::timeline::limits::SLACK;
use pinnace_core::timeline::{Surplus, TimelineContext};

use crate::cluster::Cluster;
use crate::docker::{Docker, ServiceRevision, UpdateCredentials};
use crate::execute::edited_object::Preparation;
use crate::execute::edited_object::VersionedSpec;
use crate::execute::edited_object::read_before_step;
use crate::execute::pull_failures::explain_pull;
use crate::execute::run::{ChangeRun, Told, Turn};
use crate::execute::watch::{Watch, WatchEnd};

/// How many times to resume a rollout that Docker paused although the image was not at fault.
const CONTINUED: u32 = 3;

/// Prepares a POST by listing the service's current tasks, so that new tasks can later be told from old ones.
pub(crate) async fn prepare(docker: &Docker, id: &ServiceId, auth: UpdateCredentials) -> Result<Preparation, Problem> {
    let tasks = read_before_step("the service's tasks", || docker.tasks_of(id)).await?;
    Ok(Preparation::new(auth, tasks.into_iter().map(|task| task.id).collect()))
}

/// Returns a message if the service's image differs from the `planned` image.
pub(crate) fn other_image(now: &ServiceRevision, name: &str, planned: &str) -> Option<String> {
    let image = now.service.image();
    (image != planned).then(|| format!("service {name} runs {image} now, not {planned}"))
}

/// A snapshot of a service, its tasks and the swarm's nodes.
pub(crate) struct ServiceReading {
    pub revision: ServiceRevision,
    pub tasks: Vec<Task>,
    nodes: BTreeMap<NodeId, Node>,
    /// The service's task template. It is extracted only for steps that edit the template, and for steps that watch the
    /// service without changing it.
    template: Option<Arc<TemplateParts>>,
    /// The boot-clock time of the reading.
    pub now: Duration,
    at: Time,
}

impl ServiceReading {
    /// Reads a service, its tasks and the swarm's nodes. `Err(Some(_))` gives the reason to stop waiting for the step,
    /// such as a removed service. `Err(None)` means that the caller should try again.
    pub(crate) async fn take(run: &mut ChangeRun, watch: &Watch<'_>, id: &ServiceId) -> Result<Self, Option<WatchEnd>> {
        let docker = &run.cluster.docker;
        let (revision, mut tasks, nodes) = tokio::join!(docker.get_for_update(id), docker.tasks_of(id), docker.nodes());
        // The task list may predate Docker's pause or rollback, and so lack the failed task that explains it.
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

    /// Converts the reading into the input for core's rollout checks. Failures of the `known` tasks are ignored.
    pub(super) fn observation<'a>(
        &'a self,
        watch: &Watch<'_>,
        aim: Aim<'a>,
        known: &'a BTreeSet<String>,
    ) -> ServiceObservation<'a> {
        let planned = watch.turn.step.expects.known_workload();
        let was_job = watch.turn.step.service().is_some_and(|step| step.track_record.is_job);
        ServiceObservation {
            service: &self.revision.service,
            tasks: &self.tasks,
            setting: TimelineContext { was_job, planned, ..TimelineContext::at(self.at, &self.nodes) },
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

    /// Returns when Docker started the service's latest rollout or, for a job, its latest run.
    pub(crate) fn rollout_start(&self) -> Option<Time> {
        let service = &self.revision.service;
        if service.mode.is_job() { service.job_started } else { service.update.as_ref()?.started }
    }

    /// Adds a note, once per step, if another tool has edited fields of the service that the step does not touch.
    fn note_others(&self, run: &mut ChangeRun, watch: &Watch<'_>) {
        let Turn { at, step, direction } = watch.turn;
        // The hash of the other fields includes parts that a revision replaces, so it would show a false difference.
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
            watch.note(run, describe_other_edits(service, engine_goes_back));
        }
    }
}

/// The image and replica count that a step expects a service's tasks to reach.
#[derive(Clone, Copy)]
pub(crate) struct Aim<'a> {
    pub image: &'a str,
    pub scaling: Option<ReplicaChange<'a>>,
    /// After a takeover, tasks created from this time on count as results of the update. `None` if this process sent
    /// the update, because it then knows the ids of the old tasks. See [`ServiceMemory::since`].
    pub since: Option<Time>,
}

/// The state that is kept between readings while a service is watched.
#[derive(Default)]
pub(crate) struct ServiceMemory {
    /// The ids of the tasks from before the update.
    pub known: BTreeSet<String>,
    /// True if this process posted the update, rather than a previous owner of the change.
    posted: bool,
    /// The first task failure seen. It is remembered here because Docker keeps only five tasks per slot.
    first: Option<Problem>,
    pub(super) excused: excuses::Excused,
    /// The node of the first failed task, if that task failed to pull the image.
    without_image: Option<AssignedNode>,
    /// How many times pinnace has resumed a rollout that Docker paused although the image was not at fault. The count
    /// is reset when a task completes, because Docker pauses once for each batch of a one-off service.
    continued: u32,
    /// The highest number of successfully completed tasks seen at once. An increase shows that a one-off service is
    /// making progress.
    completed: usize,
    /// The job's extra runs, if Docker has started the job more often than requested.
    surplus: Option<Surplus>,
}

impl ServiceMemory {
    pub(crate) fn new(known: Option<BTreeSet<String>>) -> Self {
        Self { posted: known.is_some(), known: known.unwrap_or_default(), ..Self::default() }
    }

    /// After a takeover, returns the time from which new tasks count as results of the update that the previous owner
    /// sent at about `posted`. Returns `None` if this process sent the update, because it then knows the ids of the old
    /// tasks.
    ///
    /// The result includes some slack, because Docker records the start shortly before or after it creates the first
    /// task.
    pub(crate) fn since(&self, posted: Option<Time>) -> Option<Time> {
        if self.posted { None } else { Some(posted?.before(SLACK)) }
    }

    /// Records which tasks are up and the first failure, and converts the reading into the input for core's rollout
    /// checks.
    pub(crate) fn take_in<'a>(
        &'a mut self,
        watch: &mut Watch<'_>,
        seen: &'a ServiceReading,
        aim: Aim<'a>,
    ) -> ServiceObservation<'a> {
        let look = seen.observation(watch, aim, &self.known);
        watch.up.set(look.up().into_iter().map(str::to_owned).collect(), seen.now);
        let look = ServiceObservation { steady: seen.now.saturating_sub(watch.up.since), ..look };
        watch.policy_wait = look.policy_wait();
        self.surplus = look.timeline().surplus().or(self.surplus);
        // Docker pauses once for each batch of a one-off service, so progress resets the count.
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

    /// Acts on the verdict for one reading. Returns the step's result, or `None` to keep watching.
    pub(crate) async fn follow(
        &mut self,
        run: &mut ChangeRun,
        watch: &mut Watch<'_>,
        seen: &ServiceReading,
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
            // The summary of checks reports this as the time that the tasks stayed up.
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

    /// Resumes a rollout that Docker paused although the image was not at fault. Like `docker service update` without
    /// options, this sends the unchanged spec. Returns a failure once the rollout has been resumed `CONTINUED` times.
    async fn continue_rollout(
        &mut self,
        run: &mut ChangeRun,
        watch: &Watch<'_>,
        seen: &ServiceReading,
        Problem { why, hint, .. }: Problem,
    ) -> Option<WatchEnd> {
        if self.continued == CONTINUED {
            let why = format!("Docker paused the rollout {} times; {why}", CONTINUED + 1);
            return Some(WatchEnd::Failed(Problem::new(why, hint)));
        }
        // Like a fence, this write needs no announcement, because it changes nothing whenever it takes effect. The next
        // step detects a lost lease.
        if run.keeper.fresh().await.is_ok() && run.cluster.docker.post_as_read(&seen.revision).await.is_ok() {
            self.continued += 1;
            watch.note(run, format!("continued the rollout, which Docker had paused earlier: {why}"));
        }
        None
    }

    /// Builds the failure message, starting with the first failure seen, because Docker may have discarded that task
    /// since.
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

/// Reports a service's tasks, with those that should be running first, and then the newest first. `is_target` selects
/// the tasks that result from the step.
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
        node: look.node(task).map_or_default(|node| node.hostname.clone()),
        state: task.state.to_string(),
        error: task.error.to_string(),
        since: task.state_since(),
        fresh: is_target(task),
    });
    let update = look.service.update.as_ref().map(|update| format!("{}: {}", update.state, update.message));
    watch.show(run, lines, update.unwrap_or_default(), verdict);
}
