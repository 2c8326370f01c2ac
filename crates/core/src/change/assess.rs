//! The judgement of a unit's rollout by spec and tasks; the engine's update state alone is never trusted.
//!
//! The engine reports `completed` during a crash loop, stays at `updating` for ever if a task cannot be
//! scheduled, and reports nothing at all after an update that changes no task. It also counts tasks as
//! running on nodes that do not respond.

mod engine_faults;
mod one_shot;
mod scaling;

use std::collections::BTreeMap;
use std::time::Duration;

use super::conflict_descriptions::overtaken;
use super::unit_observation::{EditedFieldsState, UnitObservation};
use crate::check::rollout_end::{LATE, watch_time};
use crate::journal::Direction;
use crate::swarm::{FailureAction, Node, NodeState, ServiceMode, Task, TaskState, UpdateState};
use crate::swarm::{admits, candidates};
use crate::time::span;

/// The time that the engine may take, under load too, to report an update state after an update.
const SILENT: Duration = Duration::from_secs(3);

/// The judgement on a unit's rollout.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UnitVerdict {
    /// A rollout that has not converged yet.
    Pending {
        /// The reason, for display.
        waits: String,
        /// Set when waiting is unlikely to help, for example when the scheduler finds no suitable node.
        stuck: bool,
    },
    /// All desired tasks run the target, and no old task is left.
    Converged,
    /// A new task failed, or the engine paused the update.
    Failed {
        /// The cause, for display.
        why: String,
    },
    /// The engine paused the update because an engine ended a task by itself, or a one-shot completed. Neither speaks
    /// against the target: the update can go on.
    PausedWithoutFault {
        /// The cause, for display.
        why: String,
    },
    /// The engine rolled the service back automatically.
    RolledBackByEngine {
        /// The cause, for display.
        why: String,
    },
    /// Another client changed the service.
    Superseded {
        /// The other client's change, for display.
        what: String,
    },
}

/// Judges the rollout of a unit from one observation.
pub fn assess(look: &UnitObservation<'_>) -> UnitVerdict {
    if let Some(scaling) = look.scaling {
        return scaling::assess(look, scaling);
    }
    let service = look.service;
    let state = service.update.as_ref().map(|update| &update.state);
    let rolls = matches!(
        state,
        Some(UpdateState::RollbackStarted | UpdateState::RollbackCompleted | UpdateState::RollbackPaused)
    );
    match look.spot {
        EditedFieldsState::Target => at_goal(look, state),
        _ if rolls && look.is_asked_rollback() => {
            let what = format!("another client rolled it back to {} (`docker service rollback`)", service.image());
            UnitVerdict::Superseded { what }
        }
        _ if state == Some(&UpdateState::RollbackStarted) => waiting("the engine is rolling it back", false),
        EditedFieldsState::Origin if rolls => {
            let ended = look.failure().or_else(|| look.interrupted().chain(look.completed()).next());
            let cause = ended.map_or_else(|| look.message(), |task| look.describe(task));
            UnitVerdict::RolledBackByEngine { why: format!("{cause}; the engine rolled it back") }
        }
        EditedFieldsState::Origin => UnitVerdict::Superseded {
            what: format!("another client set it back to {}, which it ran before", service.image()),
        },
        EditedFieldsState::Diverged => UnitVerdict::Superseded { what: overtaken(service, look.target) },
    }
}

/// Judges a unit whose spec is the target: by its tasks, and by the engine's update state where that
/// reports a stop.
fn at_goal(look: &UnitObservation<'_>, state: Option<&UpdateState>) -> UnitVerdict {
    let stops = look.service.policy.on_failure == FailureAction::Rollback
        && match state {
            None => look.waited < SILENT,
            Some(state) => state.is_in_progress(),
        };
    let lying = state == Some(&UpdateState::RollbackCompleted) && look.direction == Direction::Forward;
    if let Some(task) = look.failure() {
        let why = look.describe(task);
        if stops {
            return waiting(&format!("a new task failed ({why}); waiting for the engine to roll it back"), false);
        }
        let still = if lying { "; the engine ended its rollback, but the new image is still in the spec" } else { "" };
        return UnitVerdict::Failed { why: format!("{why}{still}") };
    }
    match state {
        Some(UpdateState::Paused | UpdateState::RollbackPaused) if !look.has_run_to_its_end() => {
            let is_named = |task: &&Task| look.message().contains(&task.id);
            match (look.interrupted().find(is_named), look.completed().find(is_named)) {
                (Some(task), _) => paused_without_fault(look, &look.describe(task)),
                (None, Some(task)) => one_shot::paused_by_its_end(look, task),
                (None, None) => UnitVerdict::Failed { why: look.message() },
            }
        }
        Some(UpdateState::RollbackStarted) => waiting("the engine is rolling it back", false),
        Some(UpdateState::RollbackCompleted) if lying && look.since.is_none() => UnitVerdict::Failed {
            why: "the engine ended its rollback, but the new image is still in the spec".to_owned(),
        },
        _ => arrived(look, state),
    }
}

/// Judges an update that the engine paused for a reason, `why`, that is no fault of the target. The engine ignores a write of the
/// same spec until the tasks it has made run and their monitor period is over (seen on 28.5).
fn paused_without_fault(look: &UnitObservation<'_>, why: &str) -> UnitVerdict {
    let starts = |task: &Task| {
        look.is_fresh(task) && task.desired <= TaskState::Running && !matches!(task.state, TaskState::Running)
    };
    let policy = &look.service.policy;
    if look.tasks.iter().any(starts) || look.steady < policy.monitor + policy.delay + LATE {
        return waiting(&format!("{why}; the engine paused the rollout, and pinnace will continue it"), false);
    }
    UnitVerdict::PausedWithoutFault { why: why.to_owned() }
}

fn waiting(waits: &str, stuck: bool) -> UnitVerdict {
    UnitVerdict::Pending { waits: waits.to_owned(), stuck }
}

/// Judges a unit without a failed task. It has converged when all desired tasks are new and run on
/// responding nodes, no old task is left, and the engine has finished.
fn arrived(look: &UnitObservation<'_>, state: Option<&UpdateState>) -> UnitVerdict {
    let (wanted, up) = match look.wanted() {
        Ok(wanted) => (wanted, look.up().len() as u64),
        Err(why) => return waiting(&why, true),
    };
    if up < wanted {
        return look.missing(up, wanted);
    }
    if let Some(old) = look.old() {
        let node = look.node(old);
        let takes = node.is_some_and(Node::takes_tasks);
        let name = look.host(old);
        return match node {
            Some(node) if !takes => waiting(
                &format!(
                    "{name} ({}, {}) accepts no new tasks, and still has the old one",
                    node.state, node.availability
                ),
                true,
            ),
            _ => waiting(&format!("the new tasks run; waiting for the old task on {name} to stop"), false),
        };
    }
    let (policy, is_updating) = (&look.service.policy, state == Some(&UpdateState::Updating));
    // The engine judges a task of the last batch that ended only after the delay.
    let may_roll_back = policy.on_failure == FailureAction::Rollback
        && !policy.delay.is_zero()
        && look.completed().chain(look.interrupted()).next().is_some();
    if is_updating && may_roll_back && look.steady < policy.monitor + policy.delay + LATE {
        return waiting(
            &format!("a task has ended; the engine judges it after the update delay ({})", span(policy.delay)),
            false,
        );
    }
    if is_updating && look.steady < watch_time(policy) {
        return waiting("all tasks run; the engine's monitor period is not over yet", false);
    }
    UnitVerdict::Converged
}

impl UnitObservation<'_> {
    /// Returns the ids of the tasks that count: one per slot, of the target, running on a node that
    /// responds. If the service's tasks may end, completed new tasks count as well.
    pub fn up(&self) -> Vec<&str> {
        let counts = |task: &&Task| {
            let runs = task.state == TaskState::Running && task.desired <= TaskState::Complete && self.is_heard(task);
            self.is_fresh(task) && (runs || self.has_completed(task))
        };
        let mut slots = BTreeMap::new();
        for task in self.tasks.iter().filter(counts) {
            let slot = task.slot.map_or_else(|| task.node.clone().unwrap_or_default(), |slot| slot.to_string());
            slots.entry(slot).or_insert(task.id.as_str());
        }
        slots.into_values().collect()
    }

    /// Returns the time for which the service's update policy may keep the rollout where it is now. A wait is not stuck
    /// before that is over.
    pub fn policy_wait(&self) -> Duration {
        let policy = &self.service.policy;
        match self.service.update.as_ref().map(|update| &update.state) {
            _ if self.scaling.is_some() => Duration::ZERO,
            // Its batches are not told apart.
            Some(UpdateState::RollbackStarted) => {
                let slots = self.wanted().ok().and_then(|wanted| u32::try_from(wanted).ok()).unwrap_or(1);
                policy.rollback_delay.saturating_mul(slots)
            }
            // The engine looks at a failure in the last batch only after the delay.
            Some(UpdateState::Updating) if self.failure().is_some() => policy.delay,
            _ if self.has_task_coming() => Duration::ZERO,
            Some(UpdateState::Updating | UpdateState::Paused | UpdateState::RollbackPaused) => {
                policy.delay.saturating_add(policy.monitor)
            }
            _ => Duration::ZERO,
        }
    }

    /// Returns the oldest new task that failed: later failures have the same cause, or follow from it.
    pub fn failure(&self) -> Option<&Task> {
        let fails = |task: &&Task| {
            let ended = task.state == TaskState::Complete && !self.may_end(task);
            // At the goal, a task from before the update may have the same image: the force counter
            // distinguishes them.
            let ours =
                if self.spot == EditedFieldsState::Target { self.is_fresh(task) } else { task.image == self.target };
            ours && self.is_new(task) && (task.failed() || ended) && !self.ended_with_its_engine(task)
        };
        self.tasks.iter().filter(fails).min_by_key(|task| task.created)
    }

    /// Returns the new tasks that an engine ended by itself.
    fn interrupted(&self) -> impl Iterator<Item = &Task> {
        self.tasks.iter().filter(|task| self.is_new(task) && self.engine_fault(task).is_some())
    }

    /// Describes a task's failure: state, node and error.
    pub fn describe(&self, task: &Task) -> String {
        if let Some(fault) = self.engine_fault(task) {
            return fault;
        }
        let text = match (&task.state, task.error.as_str()) {
            (TaskState::Complete, _) if self.may_end(task) => &self.describe_completion(),
            (TaskState::Complete, _) => "it exited with code 0, but should keep running",
            (_, "") => task.message.as_str(),
            (_, error) => error,
        };
        let on = if task.node.is_some() { format!(" on {}", self.host(task)) } else { String::new() };
        format!("{}{on}: {text}", task.state)
    }

    /// Returns the host name of a task's node, its id if the node is unknown, or `no node`.
    pub fn host(&self, task: &Task) -> String {
        let unknown = || task.node.clone().unwrap_or_else(|| "no node".to_owned());
        self.node(task).map_or_else(unknown, |node| node.hostname.clone())
    }

    /// Returns a task's node; `None` if it is not assigned, or unknown.
    pub fn node(&self, task: &Task) -> Option<&Node> {
        self.nodes.get(task.node.as_ref()?)
    }

    fn message(&self) -> String {
        self.service.update.as_ref().map(|update| update.message.clone()).unwrap_or_default()
    }

    fn is_heard(&self, task: &Task) -> bool {
        self.node(task).is_some_and(|node| node.state == NodeState::Ready)
    }

    fn is_new(&self, task: &Task) -> bool {
        let since = match (task.created, self.since) {
            (Some(created), Some(since)) => created >= since,
            _ => true,
        };
        since && !self.known.contains(&task.id)
    }

    /// Returns whether a task has the target image and the spec's current force counter; while scaling, also whether its
    /// slot is new.
    pub fn is_fresh(&self, task: &Task) -> bool {
        if self.scaling.is_some_and(|scaling| !scaling.is_added(task)) {
            return false;
        }
        let number =
            |force: &Option<serde_json::Value>| force.as_ref().and_then(serde_json::Value::as_u64).unwrap_or(0);
        task.image == self.target && number(&task.places.force.value) == number(&self.service.places.force.value)
    }

    /// Returns whether a task of the target is on its way to running.
    fn has_task_coming(&self) -> bool {
        let is_coming = |task: &Task| task.desired <= TaskState::Running && task.state < TaskState::Running;
        self.tasks.iter().any(|task| self.is_fresh(task) && is_coming(task))
    }

    /// Returns a task that should keep running but is not of the target.
    fn old(&self) -> Option<&Task> {
        let old = |task: &&Task| !self.is_fresh(task) && task.desired == TaskState::Running && !task.state.is_over();
        self.tasks.iter().find(old)
    }

    /// Returns the number of tasks that have to run, or the reason why none can.
    fn wanted(&self) -> Result<u64, String> {
        match self.service.mode {
            ServiceMode::Replicated(replicas) => return Ok(replicas),
            // A job's tasks run one after another: waiting for the first one is enough.
            ServiceMode::ReplicatedJob(completions) => return Ok(completions.min(1)),
            _ => {}
        }
        let candidates = candidates(self.service, self.nodes.values());
        let takes = |node: &&&Node| node.takes_tasks() && admits(&self.service.places, node);
        let count = candidates.iter().filter(takes).count() as u64;
        match (count, candidates.is_empty()) {
            (0, false) => Err("none of its nodes accepts new tasks now".to_owned()),
            _ => Ok(count),
        }
    }

    /// Explains what the missing tasks wait for.
    fn missing(&self, up: u64, wanted: u64) -> UnitVerdict {
        let head = format!("{up} of {wanted} tasks run as planned");
        let awaited =
            |task: &&Task| self.is_fresh(task) && !task.state.is_over() && task.desired <= TaskState::Complete;
        let silent = |task: &&Task| task.state == TaskState::Running && !self.is_heard(task);
        let next = self
            .tasks
            .iter()
            .filter(awaited)
            .filter(|task| task.state != TaskState::Running || silent(task))
            .max_by_key(|task| (task.desired == TaskState::Running, !task.error.is_empty(), task.created));
        let Some(task) = next else {
            let delay = self.service.policy.delay;
            let is_updating = self.service.update.as_ref().is_some_and(|update| update.state == UpdateState::Updating);
            if is_updating && up > 0 && !delay.is_zero() {
                return waiting(&format!("{head}; the next follows after the update delay ({})", span(delay)), false);
            }
            return waiting(&head, false);
        };
        let host = self.host(task);
        if silent(&task) {
            let state = self.node(task).map_or("gone", |node| node.state.as_str());
            return waiting(&format!("{head}; one is on {host}, which does not respond ({state})"), true);
        }
        // A port or a maximum per node is taken until the old task has stopped: no reason to worry yet.
        let stops = |old: &Task| old.state == TaskState::Running && old.desired > TaskState::Running;
        let is_leaving = self.tasks.iter().any(|old| stops(old) && self.is_heard(old));
        match task.state {
            TaskState::Pending if is_leaving => {
                waiting(&format!("{head}; the next is waiting for an old task to stop"), false)
            }
            _ if !task.error.is_empty() => waiting(&task.error, true),
            TaskState::Preparing => {
                waiting(&format!("{head}; {host} is pulling the image for the next (preparing)"), false)
            }
            TaskState::Starting => waiting(
                &format!("{head}; the next is starting on {host}; its health check, if any, has not passed yet"),
                false,
            ),
            TaskState::Pending => waiting(&format!("{head}; the next has no node yet (pending)"), true),
            _ if task.desired < TaskState::Running => {
                waiting(&format!("{head}; the next is waiting for an old task to stop"), false)
            }
            _ => waiting(&format!("{head}; the next is {}", task.state), false),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::Service;
    use crate::swarm::{Availability, RestartCondition, UpdateStatus};
    use crate::time::Time;
    use std::collections::BTreeSet;

    const NEW: &str = "r/pg:2";
    const OLD: &str = "r/pg:1";

    /// A service with its tasks and nodes, as each test varies it.
    struct Scene {
        service: Service,
        tasks: Vec<Task>,
        nodes: Vec<Node>,
        spot: EditedFieldsState,
        direction: Direction,
        since: Option<Time>,
        waited: u64,
        steady: u64,
    }

    impl Scene {
        /// Returns a service with two replicas whose spec is the target.
        fn of(state: Option<UpdateState>, tasks: Vec<Task>) -> Self {
            let mut service = sample::service("pg", NEW);
            service.mode = ServiceMode::Replicated(2);
            service.update =
                state.map(|state| UpdateStatus { state, message: "said".into(), started: None, completed: None });
            let nodes = vec![sample::node("a"), sample::node("b")];
            let since = Some(Time(sample::NOW.0 - 60_000));
            let (direction, spot) = (Direction::Forward, EditedFieldsState::Target);
            Self { service, tasks, nodes, spot, direction, since, waited: 10, steady: 0 }
        }

        fn at(mut self, spot: EditedFieldsState, image: &str) -> Self {
            self.spot = spot;
            self.service.places.image = image.into();
            self
        }

        fn with(mut self, edit: impl FnOnce(&mut Self)) -> Self {
            edit(&mut self);
            self
        }

        fn verdict(&self) -> UnitVerdict {
            let nodes = self.nodes.iter().map(|node| (node.id.clone(), node.clone())).collect();
            let known = BTreeSet::from(["known".to_owned()]);
            assess(&UnitObservation {
                service: &self.service,
                tasks: &self.tasks,
                nodes: &nodes,
                spot: self.spot,
                direction: self.direction,
                target: NEW,
                scaling: None,
                known: &known,
                since: self.since,
                waited: Duration::from_secs(self.waited),
                steady: Duration::from_secs(self.steady),
            })
        }

        fn waits(&self) -> (String, bool) {
            match self.verdict() {
                UnitVerdict::Pending { waits, stuck } => (waits, stuck),
                other => panic!("{other:?}"),
            }
        }

        fn fails(&self) -> String {
            match self.verdict() {
                UnitVerdict::Failed { why } => why,
                other => panic!("{other:?}"),
            }
        }
    }

    fn task(id: &str, image: &str, state: TaskState, ago: i64) -> Task {
        let slot = id.bytes().last().map(|byte| u64::from(byte % 10));
        Task { image: image.into(), slot, ..sample::task(id, &sample::service("pg", image), "a", state, ago) }
    }

    fn up() -> Vec<Task> {
        vec![task("1", NEW, TaskState::Running, 30), task("2", NEW, TaskState::Running, 20)]
    }

    #[test]
    fn completed_is_not_healthy() {
        let done = |tasks| Scene::of(Some(UpdateState::Completed), tasks);
        assert_eq!(done(up()).verdict(), UnitVerdict::Converged);
        assert_eq!(
            done(Vec::new()).waits().0,
            "0 of 2 tasks run as planned",
            "`continue` completes with nothing running"
        );
        assert_eq!(done(up()[..1].to_vec()).waits().0, "1 of 2 tasks run as planned");
        let crashed = vec![up()[0].clone(), task("2", NEW, TaskState::Failed, 20)];
        assert!(done(crashed).fails().starts_with("failed on a: "));
        let before = [up(), vec![task("0", NEW, TaskState::Failed, 900)]].concat();
        assert_eq!(done(before).verdict(), UnitVerdict::Converged, "a failure from before the update is none of ours");
        let known = [up(), vec![task("known", NEW, TaskState::Failed, 1)]].concat();
        assert_eq!(done(known).verdict(), UnitVerdict::Converged);
        let ended = vec![up()[0].clone(), task("2", NEW, TaskState::Complete, 20)];
        assert!(done(ended).fails().contains("exited with code 0"), "it should run on");
    }

    #[test]
    fn the_engine_counts_what_does_not_count() {
        let seen = |nodes: &dyn Fn(&mut Vec<Node>), tasks| {
            Scene::of(Some(UpdateState::Completed), tasks).with(|scene| nodes(&mut scene.nodes))
        };
        for state in [NodeState::Down, NodeState::Unknown, NodeState::Disconnected] {
            let told = seen(&|nodes| nodes[0].state = state.clone(), up()).waits();
            assert!(told.1 && told.0.contains(&format!("on a, which does not respond ({state})")), "{told:?}");
        }
        let same = |task: &Task| Task { id: format!("{}x", task.id), ..task.clone() };
        let twice = vec![up()[0].clone(), same(&up()[0])];
        assert_eq!(seen(&|_| (), twice).waits().0, "1 of 2 tasks run as planned", "one slot, two containers");
        let more = [up(), vec![task("3", OLD, TaskState::Running, 900)]].concat();
        let told = seen(&|_| (), more.clone()).waits();
        assert_eq!(
            told,
            ("the new tasks run; waiting for the old task on a to stop".to_owned(), false),
            "start-first: 3 of 2"
        );
        let paused = seen(&|nodes| nodes[0].availability = Availability::Pause, more).waits();
        assert!(paused.1 && paused.0.contains("accepts no new tasks, and still has the old one"), "{paused:?}");
        let stopping = task("3", OLD, TaskState::Running, 900);
        let leaving = [up(), vec![Task { desired: TaskState::Shutdown, ..stopping }]].concat();
        assert_eq!(seen(&|_| (), leaving).verdict(), UnitVerdict::Converged, "told to stop: 3/2 by its count");
    }

    #[test]
    fn no_word_of_the_engine_is_no_obstacle() {
        assert_eq!(Scene::of(None, up()).verdict(), UnitVerdict::Converged);
        let watched = Scene::of(Some(UpdateState::Updating), up());
        assert!(!watched.waits().1);
        // If the leader is lost during a rollout, the update state is never cleared.
        assert_eq!(watched.with(|scene| scene.steady = 16).verdict(), UnitVerdict::Converged);
        let scaled = Scene::of(None, Vec::new()).with(|scene| scene.service.mode = ServiceMode::Replicated(0));
        assert_eq!(scaled.verdict(), UnitVerdict::Converged);
    }

    #[test]
    fn what_it_waits_for() {
        let updating = |task: Task| Scene::of(Some(UpdateState::Updating), vec![up()[0].clone(), task]).waits();
        let mut pending = task("2", NEW, TaskState::Pending, 5);
        assert_eq!(
            updating(pending.clone()),
            ("1 of 2 tasks run as planned; the next has no node yet (pending)".into(), true)
        );
        pending.error = "no suitable node (unsupported platform on 3 nodes)".into();
        assert_eq!(updating(pending.clone()), ("no suitable node (unsupported platform on 3 nodes)".into(), true));
        let old = Task { desired: TaskState::Shutdown, ..task("0", "r/pg:old", TaskState::Running, 900) };
        let (waits, stuck) = Scene::of(Some(UpdateState::Updating), vec![up()[0].clone(), pending, old]).waits();
        assert!(
            !stuck && waits.ends_with("is waiting for an old task to stop"),
            "its port or place is not free yet: {waits}"
        );
        let (waits, stuck) = updating(task("2", NEW, TaskState::Preparing, 5));
        assert!(!stuck && waits.ends_with("a is pulling the image for the next (preparing)"), "{waits}");
        let (waits, stuck) = updating(task("2", NEW, TaskState::Starting, 5));
        assert!(!stuck && waits.contains("starting on a; its health check"), "{waits}");
        let ready = Task { desired: TaskState::Ready, ..task("2", NEW, TaskState::Ready, 5) };
        assert!(updating(ready).0.ends_with("is waiting for an old task to stop"));
    }

    #[test]
    fn the_engine_may_go_back_first() {
        let auto = |state, tasks| {
            Scene::of(state, tasks).with(|scene| scene.service.policy.on_failure = FailureAction::Rollback)
        };
        let failed = || vec![task("1", NEW, TaskState::Failed, 5)];
        assert!(
            auto(Some(UpdateState::Updating), failed()).waits().0.contains("waiting for the engine to roll it back")
        );
        let silent = auto(None, failed());
        assert!(silent.fails().starts_with("failed"), "a word that does not come is not waited for");
        assert!(silent.with(|scene| scene.waited = 1).waits().0.contains("waiting for the engine to roll it back"));
        let gone = auto(Some(UpdateState::RollbackStarted), failed()).at(EditedFieldsState::Origin, OLD);
        assert_eq!(gone.waits().0, "the engine is rolling it back");
        let back = auto(Some(UpdateState::RollbackCompleted), failed()).at(EditedFieldsState::Origin, OLD);
        assert!(
            matches!(back.verdict(), UnitVerdict::RolledBackByEngine { why } if why.starts_with("failed on a") && why.ends_with("the engine rolled it back"))
        );
        let lying = auto(Some(UpdateState::RollbackCompleted), failed());
        assert!(lying.fails().contains("the new image is still in the spec"));
        let lying = auto(Some(UpdateState::RollbackCompleted), Vec::new()).with(|scene| scene.since = None);
        assert!(lying.fails().contains("still in the spec"));
        // On the way back, this is how the engine's own rollback ends when all is well.
        let returned = auto(Some(UpdateState::RollbackCompleted), up()).with(|scene| scene.direction = Direction::Back);
        assert_eq!(returned.verdict(), UnitVerdict::Converged);
    }

    #[test]
    fn a_monitor_that_is_too_short_leaves_a_crash_loop() {
        let auto = Scene::of(Some(UpdateState::Completed), vec![up()[0].clone(), task("2", NEW, TaskState::Failed, 1)])
            .with(|scene| scene.service.policy.on_failure = FailureAction::Rollback);
        assert!(auto.fails().starts_with("failed"), "the engine does nothing any more");
    }

    #[test]
    fn somebody_else() {
        let what = |scene: &Scene| match scene.verdict() {
            UnitVerdict::Superseded { what } => what,
            other => panic!("{other:?}"),
        };
        let other = Scene::of(None, Vec::new()).at(EditedFieldsState::Diverged, "r/pg:9");
        assert_eq!(what(&other), "another client set r/pg:9");
        let back = Scene::of(Some(UpdateState::Updating), Vec::new()).at(EditedFieldsState::Origin, OLD);
        assert_eq!(what(&back), "another client set it back to r/pg:1, which it ran before");
        let asked = Scene::of(Some(UpdateState::RollbackCompleted), Vec::new())
            .with(|scene| scene.service.previous = Some(sample::places(NEW)))
            .at(EditedFieldsState::Origin, OLD);
        assert!(what(&asked).contains("another client rolled it back"), "the engine's own leaves no previous spec");
    }

    #[test]
    fn what_runs_to_its_end() {
        let once = |state, tasks| Scene::of(state, tasks).with(|scene| scene.service.restart = RestartCondition::None);
        let ended = |id: &str| Task { desired: TaskState::Shutdown, ..task(id, NEW, TaskState::Complete, 5) };
        let paused = || Some(UpdateState::Paused);
        assert_eq!(
            once(paused(), vec![ended("1"), ended("2")]).verdict(),
            UnitVerdict::Converged,
            "the end counts as a failure"
        );
        assert_eq!(once(paused(), vec![ended("1")]).fails(), "said", "half of it never began");
        assert!(once(paused(), vec![ended("1"), task("2", NEW, TaskState::Failed, 5)]).fails().starts_with("failed"));
        let job = |tasks| Scene::of(None, tasks).with(|scene| scene.service.mode = ServiceMode::ReplicatedJob(3));
        let running = Task { desired: TaskState::Complete, ..task("1", NEW, TaskState::Running, 5) };
        assert_eq!(job(vec![running]).verdict(), UnitVerdict::Converged);
        assert_eq!(job(Vec::new()).waits().0, "0 of 1 tasks run as planned");
    }

    #[test]
    fn one_on_each_node() {
        let global = |tasks: Vec<Task>| Scene::of(None, tasks).with(|scene| scene.service.mode = ServiceMode::Global);
        let on = |id: &str, node: &str| Task {
            slot: None,
            node: Some(format!("{node}-id")),
            ..task(id, NEW, TaskState::Running, 5)
        };
        assert_eq!(global(vec![on("1", "a"), on("2", "b")]).verdict(), UnitVerdict::Converged);
        assert_eq!(global(vec![on("1", "a")]).waits().0, "1 of 2 tasks run as planned");
        let drained = global(vec![on("1", "a")]).with(|scene| scene.nodes[1].availability = Availability::Drain);
        assert_eq!(drained.verdict(), UnitVerdict::Converged);
        let away = |scene: &mut Scene| scene.nodes.iter_mut().for_each(|node| node.state = NodeState::Down);
        assert_eq!(global(Vec::new()).with(away).waits(), ("none of its nodes accepts new tasks now".to_owned(), true));
    }

    #[test]
    fn the_same_text_by_force_is_not_there_before_its_tasks_are_new() {
        let forced = Scene::of(None, up()).with(|scene| scene.service.places.force.value = Some(1.into()));
        assert_eq!(forced.waits().0, "0 of 2 tasks run as planned");
    }

    #[test]
    fn a_restarted_engine_says_nothing_about_the_image() {
        let killed = |id: &str, ago: i64| {
            let mut task = task(id, NEW, TaskState::Failed, 40);
            (task.exit_code, task.error) = (Some(137), "task: non-zero exit (137)".into());
            task.since = Some(Time(sample::NOW.0 - ago * 1000));
            task
        };
        let connected =
            |ago: i64| move |scene: &mut Scene| scene.nodes[0].written = Some(Time(sample::NOW.0 - ago * 1000));
        let scene = |tasks: Vec<Task>| Scene::of(Some(UpdateState::Updating), tasks);
        let alone = || scene(vec![up()[0].clone(), killed("x", 20)]);
        assert!(alone().fails().contains("137"), "out of memory, as far as is known");
        assert_eq!(alone().with(connected(21)).waits().0, "1 of 2 tasks run as planned");
        assert!(alone().with(connected(50)).fails().contains("137"), "it connected long before");
        let again = scene(vec![killed("x", 35), killed("y", 20)]).with(connected(26));
        assert!(again.fails().contains("137"), "the image may bring the engine down");
        let mut lost = killed("x", 20);
        (lost.exit_code, lost.error) = (None, "No such container: pg.1.x".into());
        assert_eq!(scene(vec![up()[0].clone(), lost]).waits().0, "1 of 2 tasks run as planned");
    }
}
