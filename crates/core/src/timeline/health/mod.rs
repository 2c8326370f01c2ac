//! Assesses the health of a service from its spec, its tasks and their nodes.
//!
//! The engine's counts alone are never trusted. The engine counts a task as running regardless of its image, and even
//! if its node is down. The engine also reports a rollout as `completed` during a crash loop, and as `updating` while a
//! task can never be scheduled.
//!
//! Errors and crash loops count only for the current image and template. An older image's error would be misleading
//! beside a healthy deploy.
//!
//! Start at [`Health`], which `Timeline::health` in `assess` computes. `counts` counts the running and desired tasks,
//! and `waits` explains why a task has not started.

mod assess;
mod counts;
mod waits;

use super::CrashSeries;
use crate::swarm::reason::Reason;
use crate::swarm::{HealthState, NodeId, Task};
use crate::time::Time;
use crate::timeline::Workload;

/// The newest task error that explains a service's current state. The task has the service's current image and
/// template, and no later task in the same slot has come up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaskError {
    /// The engine's error message. pinnace supplies a message if a task ended without an error and is not replaced.
    pub text: String,
    /// `None` if the task was never assigned to a node.
    pub node: Option<NodeId>,
    /// The time at which the task entered its state.
    pub at: Option<Time>,
    pub image: String,
}

impl TaskError {
    fn of(task: &Task, text: String) -> Self {
        Self { text, node: task.node.clone(), at: task.since, image: task.image.to_string() }
    }
}

/// The last image change that the engine remembers, from the service's `PreviousSpec`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplacedImage {
    pub from: String,
    /// The start of the last rollout, or else the time at which the engine last updated the service.
    pub at: Option<Time>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Health {
    pub state: HealthState,
    pub workload: Workload,
    /// The number of running tasks, not counting those on nodes that are down.
    pub running: u64,
    pub desired: u64,
    /// The number of running tasks with the spec's image. Equal to `running` if no rollout is in progress.
    pub fresh: u64,
    /// The newest task error. Set only while the service needs attention or a rollout is in progress.
    pub error: Option<TaskError>,
    /// The nodes that are down or drained, and had a task of this service that is not yet running elsewhere.
    pub left: Vec<NodeId>,
    /// The reason why a task is not running yet, as given by the scheduler or by pinnace.
    pub waits: Option<String>,
    /// The last image change. `None` if the engine has no previous spec, or if the previous spec has the same image.
    pub changed: Option<ReplacedImage>,
    /// When the current state began, as far as the tasks show. For a healthy service, when the newest running task
    /// started.
    pub since: Option<Time>,
    /// True if the state may have begun before `since`, because the engine keeps only five tasks per slot.
    pub since_or_earlier: bool,
    /// When a task of the current revision last failed. Set only if the failure is recent and all tasks are running
    /// again.
    pub restarted: Option<Time>,
    /// The most recent crashes. Set only while the service needs attention, during a rollout, or shortly after the
    /// crashes.
    pub crashes: Option<Box<CrashSeries>>,
    pub engine_rolled_back: bool,
    /// The restart policy's maximum number of attempts. Set only if a missing task has used up the attempts and is not
    /// replaced.
    pub gave_up: Option<u64>,
    /// True if a task that should keep running has ended, and the restart condition stops Docker from replacing the
    /// task.
    pub(crate) is_left_down: bool,
    /// True while tasks keep crashing and restarting. Between two crashes, `state` can be `Failing`.
    pub(crate) is_crashing: bool,
    pub(crate) recovery: Recovery,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Recovery {
    None,
    /// The service seems to be recovering: all tasks are running after a repair, or have been up for longer than the
    /// tasks that crashed. It is still too early to be sure.
    Begun,
    Complete,
}

impl Health {
    /// Returns the image that the service's tasks fail to pull, if any.
    pub fn failed_image(&self) -> Option<&str> {
        self.error.as_ref().filter(|error| Reason::of(&error.text) == Reason::Pull).map(|error| error.image.as_str())
    }

    /// True if the service is healthy again after several recent failures.
    pub fn has_recovered(&self) -> bool {
        self.state == HealthState::Ok && self.recovery == Recovery::Complete
    }

    /// True if the service's tasks are running again after crashes, but not yet for long enough to prove a recovery.
    pub fn is_up_again(&self) -> bool {
        self.recovery == Recovery::Begun
    }

    /// True if all tasks of a long-running service are running after a single crash, and it is too early to tell
    /// whether the service will keep failing.
    pub(crate) fn is_on_trial(&self) -> bool {
        self.state == HealthState::Failing && self.workload == Workload::Server && self.fresh >= self.desired
    }

    /// True if Docker keeps restarting a job that has completed.
    pub fn repeats(&self) -> bool {
        self.state == HealthState::Restarting && self.workload == Workload::Job
    }

    /// Returns the name of the state for display. A crash-looping service is labelled as such even between two crashes,
    /// when its state is `Failing`.
    pub fn label(&self) -> &'static str {
        match self.state {
            _ if self.is_up_again() => "up-again",
            HealthState::Failing if self.is_crashing => HealthState::CrashLoop.label(),
            state => state.label(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use super::*;
    use crate::sample;
    use crate::swarm::{
        Availability, HealthState, Node, NodeState, RestartCondition, Service, ServiceMode, TaskState, UpdateState,
        UpdateStatus,
    };

    fn judge(service: &Service, tasks: &[Task], nodes: &[Node]) -> HealthState {
        let nodes = nodes.iter().map(|node| (node.id.clone(), node.clone())).collect();
        sample::health(service, tasks, &nodes).state
    }

    #[test]
    fn words_of_a_service() {
        let service = sample::service("web", "reg/web:1");
        let node = sample::node("a");
        let mut down = node.clone();
        down.state = NodeState::Down;
        let up = sample::task("t1", &service, "a", TaskState::Running, 100);
        let mut pending = sample::task("t2", &service, "a", TaskState::Pending, 5);
        pending.error = "no suitable node (insufficient resources on 3 nodes)".into();
        let mut rejected = sample::task("t0", &service, "a", TaskState::Rejected, 50);
        rejected.desired = TaskState::Shutdown;
        rejected.error = "No such image: reg/web:1".into();
        assert_eq!(judge(&service, std::slice::from_ref(&up), std::slice::from_ref(&node)), HealthState::Ok);
        assert_eq!(judge(&service, std::slice::from_ref(&up), std::slice::from_ref(&down)), HealthState::NodeDown);
        let mut given_up = up.clone();
        given_up.desired = TaskState::Shutdown;
        assert_eq!(judge(&service, &[given_up, pending.clone()], std::slice::from_ref(&down)), HealthState::NodeDown);
        assert_eq!(judge(&service, std::slice::from_ref(&pending), std::slice::from_ref(&node)), HealthState::Pending);
        let mut fetching = sample::task("t3", &service, "a", TaskState::Preparing, 1);
        fetching.created = Some(Time(sample::NOW.0 - 1000));
        assert_eq!(judge(&service, &[rejected.clone(), fetching], std::slice::from_ref(&node)), HealthState::Failing);
        let nodes = BTreeMap::from([(node.id.clone(), node)]);
        let now = sample::health(&service, &[rejected.clone(), up], &nodes);
        assert_eq!((now.state, now.restarted), (HealthState::Ok, rejected.since), "well again, and that is told");
    }

    #[test]
    fn a_rollback_that_a_client_requested_is_not_the_engines() {
        let update = |state| UpdateStatus { state, message: String::new(), started: None, completed: None };
        for (previous, by_engine) in [(None, true), (Some(sample::editable_fields("reg/web:2")), false)] {
            let update = Some(update(UpdateState::RollbackCompleted));
            let service = Service { previous, update, ..sample::service("web", "reg/web:1") };
            assert_eq!(sample::health(&service, &[], &BTreeMap::new()).engine_rolled_back, by_engine);
        }
    }

    #[test]
    fn a_paused_rollout_whose_tasks_keep_crashing_is_a_crash_loop() {
        let update =
            UpdateStatus { state: UpdateState::Paused, message: String::new(), started: None, completed: None };
        let service = Service { update: Some(update), ..sample::service("web", "reg/web:1") };
        let ended = |state: TaskState, ago: i64| Task {
            desired: TaskState::Shutdown,
            created: Some(Time(sample::NOW.0 - (ago + 3) * 1000)),
            ..sample::task(&ago.to_string(), &service, "a", state, ago)
        };
        let next = |state| sample::task("next", &service, "a", state, 1);
        let node = [sample::node("a")];
        for (state, waiting, running) in [
            (TaskState::Failed, HealthState::CrashLoop, HealthState::CrashLoop),
            // The task never started.
            (TaskState::Rejected, HealthState::Failing, HealthState::Paused),
        ] {
            for (now, expected) in [(TaskState::Ready, waiting), (TaskState::Running, running)] {
                let tasks = [ended(state.clone(), 40), ended(state.clone(), 20), next(now.clone())];
                assert_eq!(judge(&service, &tasks, &node), expected, "{state:?}, {now:?}");
            }
            assert_eq!(judge(&service, &[ended(state, 20)], &node), HealthState::Failing, "one failure is no loop");
        }
    }

    #[test]
    fn a_paused_rollout_without_a_running_task_is_worse_than_one_with_some() {
        let update =
            UpdateStatus { state: UpdateState::Paused, message: String::new(), started: None, completed: None };
        let mode = ServiceMode::Replicated(3);
        // The service was updated just now, but is not merely starting.
        let service =
            Service { mode, update: Some(update), updated: Some(sample::NOW), ..sample::service("web", "reg/web:1") };
        let task = |slot, state| Task { slot: Some(slot), ..sample::task(&slot.to_string(), &service, "a", state, 60) };
        let failed = |slot| Task { desired: TaskState::Shutdown, ..task(slot, TaskState::Rejected) };
        let node = [sample::node("a")];
        let some = judge(&service, &[task(1, TaskState::Running), task(2, TaskState::Running), failed(3)], &node);
        let none = judge(&service, &[failed(1), failed(2), failed(3)], &node);
        assert_eq!((some, none), (HealthState::Paused, HealthState::Failing));
        assert!(none < some, "the most urgent comes first");
        assert_eq!(judge(&service, &[task(1, TaskState::Preparing)], &node), HealthState::Pending);
    }

    #[test]
    fn what_ended_as_it_should_is_no_trouble() {
        let mut service = sample::service("job", "reg/job:1");
        service.restart = RestartCondition::None;
        service.running = Some(0);
        let mut done = sample::task("t", &service, "a", TaskState::Complete, 90);
        done.desired = TaskState::Shutdown;
        assert_eq!(judge(&service, &[done], &[sample::node("a")]), HealthState::Finished);
        assert_eq!(
            judge(&service, &[], &[sample::node("a")]),
            HealthState::Unknown,
            "its ended tasks were not read yet"
        );
        service.mode = ServiceMode::Replicated(0);
        assert_eq!(judge(&service, &[], &[]), HealthState::Stopped);
    }

    #[test]
    fn coming_up_again_and_again_is_looping() {
        let service = sample::service("web", "reg/web:1");
        let ended = |id: &str, ago: i64| {
            let mut task = sample::task(id, &service, "a", TaskState::Failed, ago);
            task.desired = TaskState::Shutdown;
            task.created = Some(Time(sample::NOW.0 - (ago + 22) * 1000));
            task
        };
        let up = sample::task("t", &service, "a", TaskState::Running, 3);
        // With exit code 0, nothing failed.
        let done = |id: &str, ago: i64| Task { state: TaskState::Complete, ..ended(id, ago) };
        for (first, second, state) in [
            (ended("1", 60), ended("2", 30), HealthState::CrashLoop),
            (done("1", 60), ended("2", 30), HealthState::CrashLoop),
            (done("1", 60), done("2", 30), HealthState::Restarting),
        ] {
            assert_eq!(judge(&service, &[first, second, up.clone()], &[sample::node("a")]), state);
        }
        assert_eq!(
            judge(&service, &sample::story(&service, "crashed:22 crashed:6000 running:3"), &[sample::node("a")]),
            HealthState::Ok
        );
    }

    #[test]
    fn what_ends_soon_after_each_start_is_not_ok_while_it_is_up() {
        let service = sample::service("web", "reg/web:1");
        let ended = |id: &str, ago: i64| {
            let mut task = sample::task(id, &service, "a", TaskState::Failed, ago);
            task.desired = TaskState::Shutdown;
            task.created = Some(Time(sample::NOW.0 - (ago + 4) * 1000));
            task
        };
        let up = |ago: i64| sample::task("t", &service, "a", TaskState::Running, ago);
        let seen = |tasks: &[Task]| judge(&service, tasks, &[sample::node("a")]);
        assert_eq!(seen(&[ended("1", 12), ended("2", 6), up(2)]), HealthState::CrashLoop);
        assert_eq!(
            seen(&sample::story(&service, "stopped:900 crashed:4 running:2")),
            HealthState::Ok,
            "once is no loop"
        );
        assert_eq!(seen(&[ended("2", 6), up(2)]), HealthState::Failing, "unless no task has lasted");
        assert_eq!(seen(&[ended("1", 99), ended("2", 90), up(60)]), HealthState::Ok, "it got over it");
        let of_old = |id: &str, ago: i64| Task { image: "reg/web:0".into(), ..ended(id, ago) };
        assert_eq!(seen(&[of_old("1", 12), of_old("2", 6), up(2)]), HealthState::Ok, "another image did that");
    }

    /// Returns the health of a service `web` with image 2, whose only slot has these tasks.
    fn of_tasks(tasks: &[Task], nodes: &[Node]) -> Health {
        let nodes = nodes.iter().map(|node| (node.id.clone(), node.clone())).collect();
        sample::health(&sample::service("web", "reg/web:2"), tasks, &nodes)
    }

    fn ended(id: &str, image: &str, node: &str, state: TaskState, ago: i64, error: &str) -> Task {
        let service = sample::service("web", image);
        let desired = TaskState::Shutdown;
        Task { desired, error: error.into(), ..sample::task(id, &service, node, state, ago) }
    }

    #[test]
    fn a_pull_that_takes_long_is_the_cause_and_not_the_failure_before_it() {
        let service = sample::service("web", "reg/web:2");
        let before = ended("old", "reg/web:2", "a", TaskState::Rejected, 300, "No such image: reg/web:2");
        let pulls = |ago| sample::task("new", &service, "a", TaskState::Preparing, ago);
        for (ago, error, waits) in [
            (5, Some("No such image: reg/web:2"), None),
            (120, None, Some("the node is pulling or preparing the image")),
        ] {
            let health = of_tasks(&[before.clone(), pulls(ago)], &[sample::node("a")]);
            assert_eq!(health.error.as_ref().map(|error| error.text.as_str()), error, "after {ago} s");
            assert_eq!(health.waits.as_deref(), waits, "after {ago} s");
        }
    }

    #[test]
    fn an_error_of_another_revision_is_no_cause() {
        let service = sample::service("web", "reg/web:2");
        let nodes = ["a", "b"].map(sample::node);
        let starts = sample::task("new", &service, "a", TaskState::Starting, 3);
        let crash = |image: &str| ended("old", image, "a", TaskState::Failed, 20, "task: non-zero exit (1)");
        let loops = |image: &str| {
            let one = |id: &str, ago| Task {
                created: Some(Time(sample::NOW.0 - (ago + 22) * 1000)),
                ..ended(id, image, "a", TaskState::Failed, ago, "task: non-zero exit (1)")
            };
            vec![one("1", 100), one("2", 60), one("3", 20), starts.clone()]
        };
        let redeployed = |mut task: Task| {
            Arc::make_mut(&mut task.editable_fields).force.value = Some(7.into());
            task
        };
        for (tasks, state, error) in [
            (vec![crash("reg/web:1"), starts.clone()], HealthState::Pending, false),
            (vec![crash("reg/web:2"), starts.clone()], HealthState::Failing, true),
            (vec![redeployed(crash("reg/web:2")), starts.clone()], HealthState::Failing, true),
            (loops("reg/web:1"), HealthState::Pending, false),
            (loops("reg/web:2"), HealthState::CrashLoop, true),
        ] {
            let health = of_tasks(&tasks, &nodes);
            assert_eq!((health.state, health.error.is_some()), (state, error), "{tasks:?}");
        }
    }

    #[test]
    fn what_a_node_lost_is_told_by_the_node_and_not_by_last_nights_error() {
        let service = sample::service("web", "reg/web:2");
        let mut nodes = ["a", "b"].map(sample::node);
        let waits = Task { node: None, ..sample::task("new", &service, "a", TaskState::Pending, 3) };
        let night = ended("n", "reg/web:2", "b", TaskState::Failed, 40_000, "task: non-zero exit (1)");
        let moved = ended("m", "reg/web:2", "b", TaskState::Shutdown, 5, "");
        let tasks = [night, moved, waits];
        let calm = of_tasks(&tasks, &nodes);
        assert_eq!((calm.left.clone(), calm.error), (Vec::new(), None), "it was stopped for another reason");
        nodes[1].availability = Availability::Drain;
        let drained = of_tasks(&tasks, &nodes);
        assert_eq!((drained.left, drained.error), (vec!["b-id".into()], None));
        (nodes[1].availability, nodes[1].state) = (Availability::Active, NodeState::Down);
        assert_eq!(of_tasks(&tasks, &nodes).left, ["b-id"]);
    }

    #[test]
    fn a_global_service_whose_tasks_wait_for_their_restart_wants_them() {
        let (mode, none) = (ServiceMode::Global, Some(0));
        let service = Service { mode, running: none, desired: none, ..sample::service("agent", "reg/agent:1") };
        let failed = Task {
            desired: TaskState::Shutdown,
            error: "task: non-zero exit (3)".into(),
            ..sample::task("1", &service, "a", TaskState::Failed, 2)
        };
        let next = Task { desired: TaskState::Ready, ..sample::task("2", &service, "a", TaskState::Ready, 1) };
        let nodes = BTreeMap::from([("a-id".into(), sample::node("a"))]);
        let given_up = sample::health(&service, std::slice::from_ref(&failed), &nodes);
        assert_eq!((given_up.state, given_up.running, given_up.desired), (HealthState::Failing, 0, 1), "no more tries");
        let now = sample::health(&service, &[failed, next], &nodes);
        assert_eq!((now.state, now.running, now.desired), (HealthState::Failing, 0, 1));
        assert_eq!(judge(&service, &[], &[]), HealthState::Ok, "the nodes are not known yet");
    }

    #[test]
    fn a_job_is_well_while_it_runs_and_not_once_a_task_failed() {
        let job = |mode, running, desired, completed| Service {
            mode,
            running: Some(running),
            desired: Some(desired),
            completed: Some(completed),
            restart: RestartCondition::None,
            ..sample::service("job", "reg/job:1")
        };
        let two = ServiceMode::ReplicatedJob(2);
        let task = |state| Task {
            desired: TaskState::Complete,
            ..sample::task("t", &job(two.clone(), 0, 2, 0), "a", state, 5)
        };
        let (runs, done, failed) = (task(TaskState::Running), task(TaskState::Complete), task(TaskState::Failed));
        for (service, tasks, state, counts) in [
            (job(two.clone(), 2, 2, 0), vec![runs.clone()], HealthState::Ok, (2, 2)),
            (job(two.clone(), 1, 2, 1), vec![runs, done.clone()], HealthState::Ok, (1, 1)),
            (job(two.clone(), 0, 2, 2), vec![done.clone()], HealthState::Finished, (0, 0)),
            (job(two.clone(), 0, 2, 0), vec![failed.clone()], HealthState::Failing, (0, 2)),
            (job(ServiceMode::GlobalJob, 0, 0, 1), vec![done], HealthState::Finished, (0, 0)),
            (job(ServiceMode::GlobalJob, 0, 0, 1), vec![failed], HealthState::Failing, (0, 0)),
        ] {
            let now = sample::health(&service, &tasks, &BTreeMap::from([("a".into(), sample::node("a"))]));
            assert_eq!((now.state, (now.running, now.desired)), (state, counts), "{service:?}");
            assert_eq!(now.fresh, now.running, "no task has another image: {service:?}");
        }
    }

    #[test]
    fn a_job_is_well_again_once_a_later_try_succeeds() {
        let job = |mode, running, completed| Service {
            mode,
            running: Some(running),
            desired: Some(running),
            completed: Some(completed),
            ..sample::service("job", "reg/job:1")
        };
        // The first slot of a replicated job has the number 0, which the engine leaves out.
        let task = |node, state, ago| Task {
            slot: None,
            desired: TaskState::Complete,
            ..sample::task(node, &job(ServiceMode::GlobalJob, 0, 0), node, state, ago)
        };
        let nodes = ["a", "b"].map(sample::node);
        let (again, two) = (job(ServiceMode::GlobalJob, 0, 1), job(ServiceMode::ReplicatedJob(2), 1, 0));
        let failed = || task("a", TaskState::Failed, 60);
        for (service, later, state) in [
            (&again, task("a", TaskState::Complete, 5), HealthState::Finished),
            (&two, task("b", TaskState::Running, 50), HealthState::Ok),
            (&two, task("b", TaskState::Running, 5), HealthState::Failing),
        ] {
            assert_eq!(judge(service, &[failed(), later.clone()], &nodes), state, "{later:?}");
        }
    }

    #[test]
    fn a_rollout_that_leaves_nothing_running_needs_attention() {
        let mut service = sample::service("mail", "reg/mail:2");
        let pulling = sample::task("t", &service, "a", TaskState::Preparing, 5);
        let mut after = |seconds: i64| {
            let started = Some(Time(sample::NOW.0 - seconds * 1000));
            let state = UpdateState::Updating;
            service.update =
                Some(crate::swarm::UpdateStatus { state, message: String::new(), started, completed: None });
            judge(&service, std::slice::from_ref(&pulling), &[sample::node("a")])
        };
        assert_eq!([after(5), after(31)], [HealthState::Updating, HealthState::Pending]);
    }

    #[test]
    fn more_replicas_need_a_moment_to_start() {
        let mut service = sample::service("web", "reg/web:1");
        service.mode = ServiceMode::Replicated(2);
        let up = sample::task("t1", &service, "a", TaskState::Running, 100);
        let mut starting = sample::task("t2", &service, "a", TaskState::Starting, 1);
        starting.slot = Some(2);
        for (seconds, error, expected) in [
            (5, "", HealthState::Starting),
            (60, "", HealthState::Pending),
            (5, "no suitable node", HealthState::Pending),
        ] {
            service.updated = Some(Time(sample::NOW.0 - seconds * 1000));
            starting.created = service.updated;
            starting.error = error.into();
            let tasks = [up.clone(), starting.clone()];
            assert_eq!(judge(&service, &tasks, &[sample::node("a")]), expected, "{seconds} s, {error}");
        }
    }

    #[test]
    fn trouble_is_as_old_as_the_tasks_that_make_it() {
        let service = Service { mode: ServiceMode::Replicated(2), ..sample::service("web", "r/web:1") };
        let task = |id: &str, slot, state, ago: i64| Task {
            slot: Some(slot),
            created: Some(Time(sample::NOW.0 - ago * 1000)),
            ..sample::task(id, &service, "a", state, ago)
        };
        let up = task("up", 1, TaskState::Running, 86_400);
        for (other, state, seconds) in [
            (task("waits", 2, TaskState::Pending, 240), HealthState::Pending, 240),
            (task("up too", 2, TaskState::Running, 5000), HealthState::Ok, 5000),
        ] {
            let health = sample::health(&service, &[up.clone(), other], &BTreeMap::new());
            assert_eq!(health.state, state);
            assert_eq!(health.since.map(|since| sample::NOW.since(since).as_secs()), Some(seconds));
        }
        let crash = |ago| Task { desired: TaskState::Shutdown, ..task(&format!("{ago}"), 1, TaskState::Failed, ago) };
        let crashes = [60, 40, 20].map(crash);
        for (state, since) in [(UpdateState::Updating, (700, false)), (UpdateState::Completed, (60, true))] {
            let started = Some(Time(sample::NOW.0 - 700_000));
            let update = Some(UpdateStatus { state, message: String::new(), started, completed: None });
            let health = sample::health(&Service { update, ..service.clone() }, &crashes, &BTreeMap::new());
            assert_eq!((sample::NOW.since(health.since.unwrap()).as_secs(), health.since_or_earlier), since);
        }
    }

    #[test]
    fn tasks_that_also_fail_on_nodes_that_are_up_are_not_the_lost_nodes_fault() {
        let service = Service { mode: ServiceMode::Replicated(2), ..sample::service("web", "r/web:2") };
        let task = |slot, node: &str, state, ago: i64| Task {
            slot: Some(slot),
            created: Some(Time(sample::NOW.0 - (ago + 5) * 1000)),
            ..sample::task(&format!("{slot}-{node}-{ago}"), &service, node, state, ago)
        };
        let ended = |slot, node: &str, state, ago| Task {
            desired: TaskState::Shutdown,
            error: "its own error".into(),
            ..task(slot, node, state, ago)
        };
        let lost = Task { desired: TaskState::Shutdown, ..task(2, "down", TaskState::Running, 900) };
        let waits = Task { error: "no suitable node".into(), ..task(2, "up", TaskState::Pending, 1) };
        let waits = Task { node: None, ..waits };
        let (failed, rejected) = (TaskState::Failed, TaskState::Rejected);
        let mut nodes = BTreeMap::from(["up", "down"].map(|name| (format!("{name}-id").into(), sample::node(name))));
        nodes.get_mut("down-id").unwrap().state = NodeState::Down;
        for (others, state, error) in [
            (
                vec![
                    task(1, "up", TaskState::Running, 3),
                    ended(1, "up", failed.clone(), 10),
                    ended(1, "up", failed.clone(), 20),
                ],
                HealthState::CrashLoop,
                "its own error",
            ),
            (vec![ended(1, "up", rejected, 5)], HealthState::Failing, "its own error"),
            (vec![task(1, "up", TaskState::Running, 900)], HealthState::NodeDown, "no suitable node"),
            // This failure happened before the slot got the lost task.
            (
                vec![task(1, "up", TaskState::Running, 900), ended(2, "up", failed.clone(), 950)],
                HealthState::NodeDown,
                "no suitable node",
            ),
            (
                vec![task(1, "up", TaskState::Running, 900), ended(2, "down", failed, 10)],
                HealthState::NodeDown,
                "no suitable node",
            ),
        ] {
            let tasks = [vec![lost.clone(), waits.clone()], others].concat();
            let health = sample::health(&service, &tasks, &nodes);
            assert_eq!((health.state, health.error.unwrap().text.as_str()), (state, error), "{tasks:#?}");
        }
    }

    #[test]
    fn a_task_that_is_replaced_beside_others_is_trouble_only_if_that_takes_long() {
        let two = Service { mode: ServiceMode::Replicated(2), ..sample::service("web", "reg/web:1") };
        let task = |slot, state, ago: i64| Task {
            slot: Some(slot),
            created: Some(Time(sample::NOW.0 - ago * 1000)),
            ..sample::task(&format!("{slot}-{ago}"), &two, "a", state, ago)
        };
        let up = task(1, TaskState::Running, 900);
        let done = |ago| Task {
            desired: TaskState::Shutdown,
            created: Some(Time(sample::NOW.0 - 900_000)),
            ..task(2, TaskState::Complete, ago)
        };
        // The task waits for the restart delay.
        let next = |ago| Task { desired: TaskState::Ready, ..task(2, TaskState::Ready, ago) };
        let refused = Task { error: "no suitable node".into(), ..task(2, TaskState::Pending, 5) };
        let node = sample::node("a");
        let nodes = BTreeMap::from([(node.id.clone(), node)]);
        for (tasks, state, seconds) in [
            (vec![up.clone(), done(5), next(5)], HealthState::Starting, Some(5)),
            (vec![up.clone(), done(5), next(5), task(3, TaskState::Pending, 60)], HealthState::Pending, Some(60)),
            (vec![up.clone(), done(5), refused], HealthState::Pending, Some(5)),
            // The list of running tasks arrives before the history, which shows since when a task has been missing.
            (vec![up], HealthState::Starting, None),
        ] {
            let health = sample::health(&two, &tasks, &nodes);
            let since = health.since.map(|since| sample::NOW.since(since).as_secs());
            assert_eq!((health.state, since), (state, seconds), "{tasks:#?}");
        }
        assert_eq!(sample::health(&two, &[done(5), next(5)], &nodes).state, HealthState::Restarting, "none runs");
    }
}
