//! Judges the rollout of an image step from the service's spec and tasks. Start at [`assess_image`].
//!
//! Docker's update state alone is never trusted. Docker reports `completed` during a crash loop, stays at `updating`
//! for ever if a task cannot be scheduled, and reports nothing at all after an update that changes no task. Docker also
//! counts tasks as running on nodes that do not respond.

use std::time::Duration;

use crate::change::{NextTask, Wait};
use crate::plan::Direction;
use crate::rollout::{Convergence, EditedFieldsState, OTHER_REVISION, ServiceObservation, overtaken};
use crate::swarm::rollout_end::{LATE, watch_time};
use crate::swarm::{FailureAction, Task, TaskState, UpdateState};
use crate::text::Problem;
use crate::timeline::Workload;
use crate::timeline::limits::SLACK;

const STILL_NEW: &str = "Docker finished its rollback, but the new image is still in the spec";

/// Judges from one observation whether an image step is done, still in progress, failed, or superseded by another tool.
pub fn assess_image(look: &ServiceObservation<'_>) -> Convergence {
    let service = look.service;
    let state = service.update.as_ref().map(|update| &update.state);
    let rolls = matches!(
        state,
        Some(UpdateState::RollbackStarted | UpdateState::RollbackCompleted | UpdateState::RollbackPaused)
    );
    match look.spot {
        // The next run of a periodic service may be a day away, so do not wait for it.
        EditedFieldsState::Target if look.setting.planned == Some(Workload::Periodic) => Convergence::Converged,
        EditedFieldsState::Target => at_goal(look, state),
        _ if rolls && look.is_asked_rollback() => {
            let what =
                format!("another tool rolled the service back to {} (`docker service rollback`)", service.image());
            Convergence::Superseded { what }
        }
        _ if state == Some(&UpdateState::RollbackStarted) => Convergence::Pending(Wait::EngineRollsBack),
        EditedFieldsState::Origin if rolls => {
            let ended = look.failure().or_else(|| look.interrupted().chain(look.completed()).next());
            Convergence::RolledBackByEngine(ended.map_or_else(|| look.message(), |task| look.describe(task)))
        }
        _ if look.template.is_some() && service.image() == look.target => {
            Convergence::Superseded { what: OTHER_REVISION.to_owned() }
        }
        EditedFieldsState::Origin => Convergence::Superseded {
            what: format!("another tool set the service back to its earlier image, {}", service.image()),
        },
        EditedFieldsState::Diverged => Convergence::Superseded { what: overtaken(service, look.target) },
    }
}

/// Judges a rollout whose tasks have crashed for a reason that may pass, such as a dependency that is still starting.
/// `crash` describes one such crash.
///
/// Docker may have paused the update because of the crashes, and never resumes it unasked. Once the new tasks have
/// stayed up for `settle`, the verdict allows pinnace to resume the update.
pub fn assess_recovery(look: &ServiceObservation<'_>, crash: &Problem, settle: Duration) -> Convergence {
    let is_paused = look.spot == EditedFieldsState::Target && look.service.is_rollout_paused();
    if !is_paused || look.failure().is_some() || look.has_run_to_its_end() {
        return match assess_image(look) {
            // No task is up because Docker is waiting out the restart delay.
            Convergence::Pending(Wait::Tasks { up: 0, next: None | Some(NextTask::AfterOldTask), .. }) => {
                Convergence::Pending(Wait::Recovery)
            }
            verdict => verdict,
        };
    }
    match look.running_job() {
        Some(wait) => Convergence::Pending(wait),
        None if look.up().is_empty() || look.steady < settle => Convergence::Pending(Wait::Recovery),
        None => paused_without_fault(look, crash.clone()),
    }
}

/// Judges the canary of a held rollout, which consists of `tasks` tasks, from the tasks alone.
///
/// Docker's update state is no help: it stays `updating`, or is cleared when a takeover posts the spec again.
pub fn assess_canary(look: &ServiceObservation<'_>, tasks: u64) -> Convergence {
    let up = look.up().len() as u64;
    let wanted = look.wanted().map_or(tasks, |wanted| wanted.min(tasks));
    match look.failure() {
        _ if look.spot != EditedFieldsState::Target || !look.service.is_held() => assess_image(look),
        Some(task) => Convergence::failed(look.describe(task)),
        None if look.has_task_coming() => Convergence::Pending(look.missing(up, wanted.max(up + 1))),
        None if up < wanted => Convergence::Pending(Wait::FirstTasks { up, wanted }),
        None => Convergence::Converged,
    }
}

/// Judges a step whose service has the new spec. The tasks decide, unless Docker reports a pause or a rollback.
fn at_goal(look: &ServiceObservation<'_>, state: Option<&UpdateState>) -> Convergence {
    let stops = look.service.policy.on_failure == FailureAction::Rollback && look.may_be_rolling();
    let lying = state == Some(&UpdateState::RollbackCompleted) && look.direction == Direction::Forward;
    if let Some(task) = look.failure() {
        let cause = look.describe(task);
        if stops {
            return Convergence::Pending(Wait::EngineWillRollBack { failure: cause.why });
        }
        return Convergence::Failed { cause, sequel: lying.then_some(STILL_NEW) };
    }
    match state {
        Some(UpdateState::Paused | UpdateState::RollbackPaused) if !look.has_run_to_its_end() => {
            let is_named = |task: &&Task| look.message().why.contains(&task.id);
            match (look.interrupted().find(is_named), look.completed().find(is_named)) {
                (Some(task), _) => paused_without_fault(look, look.describe(task)),
                (None, Some(task)) => paused_by_its_end(look, task),
                (None, None) if let Some(cause) = look.stop_behind_pause() => paused_without_fault(look, cause),
                (None, None) => Convergence::failed(look.message()),
            }
        }
        Some(UpdateState::RollbackStarted) => Convergence::Pending(Wait::EngineRollsBack),
        Some(UpdateState::RollbackCompleted) if lying && look.since.is_none() => {
            Convergence::failed(Problem { why: STILL_NEW.to_owned(), ..look.message() })
        }
        _ => outstanding(look, state).map_or(Convergence::Converged, Convergence::Pending),
    }
}

/// Judges an update that Docker paused for a reason that is not the new spec's fault.
///
/// The update cannot be resumed at once. Docker ignores a write of the same spec until the new tasks run and their
/// monitor period is over (seen on Docker 28.5).
fn paused_without_fault(look: &ServiceObservation<'_>, cause: Problem) -> Convergence {
    let starts = |task: &Task| {
        look.is_fresh(task) && task.desired <= TaskState::Running && !matches!(task.state, TaskState::Running)
    };
    let policy = &look.service.policy;
    if look.tasks.iter().any(starts) || look.steady < policy.monitor + policy.delay + LATE {
        return Convergence::Pending(Wait::PausedWithoutFault { cause: cause.why });
    }
    Convergence::PausedWithoutFault(cause)
}

/// Returns what a step without a failed task is still waiting for.
///
/// `None` means that the step has converged: all desired tasks are new and run on responding nodes, no old task is
/// left, and Docker has finished.
fn outstanding(look: &ServiceObservation<'_>, state: Option<&UpdateState>) -> Option<Wait> {
    let Some(wanted) = look.wanted() else { return Some(Wait::NoNodeTakesTasks) };
    let timeline = look.timeline();
    match timeline.surplus() {
        Some(surplus) if surplus.goes_on => return None,
        Some(_) if timeline.has_open_attempt() => return look.running_job().or(Some(Wait::FurtherRun)),
        Some(_) if timeline.last_completion() > Some(look.setting.now.before(SLACK)) => return Some(Wait::FurtherRun),
        _ => {}
    }
    let up = look.up().len() as u64;
    if up < wanted {
        return look.running_job().or_else(|| Some(look.missing(up, wanted)));
    }
    if let Some(old) = look.old() {
        let host = look.host(old);
        return Some(match look.node(old) {
            Some(node) if !node.takes_tasks() => {
                Wait::OldTaskKept { host, state: node.state.clone(), availability: node.availability.clone() }
            }
            _ => Wait::OldTaskStops { host },
        });
    }
    let job = look.running_job();
    if job.is_some() || state != Some(&UpdateState::Updating) {
        return job;
    }
    let policy = &look.service.policy;
    // Docker reacts to an exited task of the last batch only after the update delay.
    let may_roll_back = policy.on_failure == FailureAction::Rollback
        && !policy.delay.is_zero()
        && look.completed().chain(look.interrupted()).next().is_some();
    if may_roll_back && look.steady < policy.monitor + policy.delay + LATE {
        return Some(Wait::JudgedAfterDelay(policy.delay));
    }
    (look.steady < watch_time(policy)).then_some(Wait::MonitorPeriod)
}

/// Judges an update that Docker paused because `task` exited successfully, before the remaining slots had run the new
/// spec.
fn paused_by_its_end(look: &ServiceObservation<'_>, task: &Task) -> Convergence {
    let cause = look.describe(task);
    // Resuming Docker's own rollback counts as an update, which Docker would roll back in turn.
    let must_stay = look.service.policy.on_failure == FailureAction::Rollback && !look.has_task_coming();
    // Old tasks that still run may be long-running, and resuming would end them all.
    if look.old().is_some() || must_stay {
        return Convergence::Failed { cause, sequel: Some("Docker paused the update") };
    }
    paused_without_fault(look, cause)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use super::*;
    use crate::sample;
    use crate::swarm::{Availability, Node, NodeState, RestartCondition, Service, ServiceMode, UpdateStatus};
    use crate::time::Time;
    use crate::timeline::TimelineContext;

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
            self.service.editable_fields.image = image.into();
            self
        }

        fn with(mut self, edit: impl FnOnce(&mut Self)) -> Self {
            edit(&mut self);
            self
        }

        fn verdict(&self) -> Convergence {
            let nodes = self.nodes.iter().map(|node| (node.id.clone(), node.clone())).collect();
            let known = BTreeSet::from(["known".to_owned()]);
            assess_image(&ServiceObservation {
                service: &self.service,
                tasks: &self.tasks,
                setting: TimelineContext::at(sample::NOW, &nodes),
                spot: self.spot,
                direction: self.direction,
                target: NEW,
                scaling: None,
                template: None,
                renews_ports: false,
                known: &known,
                since: self.since,
                waited: Duration::from_secs(self.waited),
                steady: Duration::from_secs(self.steady),
            })
        }

        fn waits(&self) -> (String, bool) {
            match self.verdict() {
                Convergence::Pending(wait) => (wait.to_string(), wait.is_stuck()),
                other => panic!("{other:?}"),
            }
        }

        fn fails(&self) -> String {
            match self.verdict() {
                Convergence::Failed { cause, sequel } => {
                    sequel.map_or(cause.why.clone(), |sequel| format!("{}; {sequel}", cause.why))
                }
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
        assert_eq!(done(up()).verdict(), Convergence::Converged);
        assert_eq!(done(Vec::new()).waits().0, "0 of 2 tasks ready", "`continue` completes with nothing running");
        assert_eq!(done(up()[..1].to_vec()).waits().0, "1 of 2 tasks ready");
        let crashed = vec![up()[0].clone(), task("2", NEW, TaskState::Failed, 20)];
        assert!(done(crashed).fails().starts_with("failed on a: "));
        let before = [up(), vec![task("0", NEW, TaskState::Failed, 900)]].concat();
        assert_eq!(done(before).verdict(), Convergence::Converged, "a failure from before the update is none of ours");
        let known = [up(), vec![task("known", NEW, TaskState::Failed, 1)]].concat();
        assert_eq!(done(known).verdict(), Convergence::Converged);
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
        assert_eq!(seen(&|_| (), twice).waits().0, "1 of 2 tasks ready", "one slot, two containers");
        let more = [up(), vec![task("3", OLD, TaskState::Running, 900)]].concat();
        let told = seen(&|_| (), more.clone()).waits();
        assert_eq!(
            told,
            ("the new tasks are running; waiting for the old task on a to stop".to_owned(), false),
            "start-first: 3 of 2"
        );
        let paused = seen(&|nodes| nodes[0].availability = Availability::Pause, more).waits();
        assert!(paused.1 && paused.0.contains("accepts no new tasks, and still has the old task"), "{paused:?}");
        let stopping = task("3", OLD, TaskState::Running, 900);
        let leaving = [up(), vec![Task { desired: TaskState::Shutdown, ..stopping }]].concat();
        assert_eq!(seen(&|_| (), leaving).verdict(), Convergence::Converged, "told to stop: 3/2 by its count");
    }

    #[test]
    fn no_word_of_the_engine_is_no_obstacle() {
        assert_eq!(Scene::of(None, up()).verdict(), Convergence::Converged);
        let watched = Scene::of(Some(UpdateState::Updating), up());
        assert!(!watched.waits().1);
        // If the leader is lost during a rollout, the update state is never cleared.
        assert_eq!(watched.with(|scene| scene.steady = 16).verdict(), Convergence::Converged);
        let scaled = Scene::of(None, Vec::new()).with(|scene| scene.service.mode = ServiceMode::Replicated(0));
        assert_eq!(scaled.verdict(), Convergence::Converged);
    }

    #[test]
    fn what_it_waits_for() {
        let updating = |task: Task| Scene::of(Some(UpdateState::Updating), vec![up()[0].clone(), task]).waits();
        let mut pending = task("2", NEW, TaskState::Pending, 5);
        assert_eq!(
            updating(pending.clone()),
            ("1 of 2 tasks ready; the next task has no node yet (pending)".into(), true)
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
        assert!(!stuck && waits.ends_with("a is pulling the image (preparing)"), "{waits}");
        let (waits, stuck) = updating(task("2", NEW, TaskState::Starting, 5));
        assert!(!stuck && waits.ends_with("starting on a"), "{waits}");
        let ready = Task { desired: TaskState::Ready, ..task("2", NEW, TaskState::Ready, 5) };
        assert!(updating(ready.clone()).0.ends_with("is waiting for an old task to stop"));
        let refused = Task { error: "no suitable node".into(), ..task("12", "r/pg:old", TaskState::Pending, 900) };
        let tasks = vec![up()[0].clone(), ready, Task { desired: TaskState::Shutdown, ..refused }];
        let (waits, stuck) = Scene::of(Some(UpdateState::Updating), tasks).waits();
        assert!(!stuck && waits.ends_with("waits a minute for an old task that was never scheduled"), "{waits}");
    }

    #[test]
    fn the_engine_may_go_back_first() {
        let auto = |state, tasks| {
            Scene::of(state, tasks).with(|scene| scene.service.policy.on_failure = FailureAction::Rollback)
        };
        let failed = || vec![task("1", NEW, TaskState::Failed, 5)];
        assert!(auto(Some(UpdateState::Updating), failed()).waits().0.contains("waiting for Docker to roll back"));
        let silent = auto(None, failed());
        assert!(silent.fails().starts_with("failed"), "a word that does not come is not waited for");
        assert!(silent.with(|scene| scene.waited = 1).waits().0.contains("waiting for Docker to roll back"));
        let gone = auto(Some(UpdateState::RollbackStarted), failed()).at(EditedFieldsState::Origin, OLD);
        assert_eq!(gone.waits().0, "Docker is rolling back");
        let back = auto(Some(UpdateState::RollbackCompleted), failed()).at(EditedFieldsState::Origin, OLD);
        assert!(
            matches!(back.verdict(), Convergence::RolledBackByEngine(cause) if cause.why.starts_with("failed on a"))
        );
        let lying = auto(Some(UpdateState::RollbackCompleted), failed());
        assert!(lying.fails().contains("the new image is still in the spec"));
        let lying = auto(Some(UpdateState::RollbackCompleted), Vec::new()).with(|scene| scene.since = None);
        assert!(lying.fails().contains("still in the spec"));
        // During a rollback, this is how Docker's own rollback ends when all is well.
        let returned = auto(Some(UpdateState::RollbackCompleted), up()).with(|scene| scene.direction = Direction::Back);
        assert_eq!(returned.verdict(), Convergence::Converged);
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
            Convergence::Superseded { what } => what,
            other => panic!("{other:?}"),
        };
        let other = Scene::of(None, Vec::new()).at(EditedFieldsState::Diverged, "r/pg:9");
        assert_eq!(what(&other), "another tool set r/pg:9");
        let back = Scene::of(Some(UpdateState::Updating), Vec::new()).at(EditedFieldsState::Origin, OLD);
        assert_eq!(what(&back), "another tool set the service back to its earlier image, r/pg:1");
        let asked = Scene::of(Some(UpdateState::RollbackCompleted), Vec::new())
            .with(|scene| scene.service.previous = Some(sample::editable_fields(NEW)))
            .at(EditedFieldsState::Origin, OLD);
        assert!(
            what(&asked).contains("another tool rolled the service back"),
            "the engine's own leaves no previous spec"
        );
    }

    #[test]
    fn what_runs_to_its_end() {
        let once = |state, tasks| Scene::of(state, tasks).with(|scene| scene.service.restart = RestartCondition::None);
        let ended = |id: &str| Task { desired: TaskState::Shutdown, ..task(id, NEW, TaskState::Complete, 5) };
        let paused = || Some(UpdateState::Paused);
        assert_eq!(
            once(paused(), vec![ended("1"), ended("2")]).verdict(),
            Convergence::Converged,
            "the end counts as a failure"
        );
        assert_eq!(once(paused(), vec![ended("1")]).fails(), "said", "half of it never began");
        assert!(once(paused(), vec![ended("1"), task("2", NEW, TaskState::Failed, 5)]).fails().starts_with("failed"));
        let job = |tasks| Scene::of(None, tasks).with(|scene| scene.service.mode = ServiceMode::ReplicatedJob(3));
        let running = Task { desired: TaskState::Complete, ..task("1", NEW, TaskState::Running, 5) };
        assert_eq!(job(vec![ended("2"), ended("3")]).waits().0, "2 of 3 tasks ready");
        assert_eq!(job(vec![running.clone(), ended("2")]).waits(), ("the job is still running on a".into(), false));
        assert!(job(vec![running, ended("2"), ended("3")]).waits().0.starts_with("the job is still running"));
        assert_eq!(job(vec![ended("1"), ended("2"), ended("3")]).verdict(), Convergence::Converged);
    }

    #[test]
    fn one_on_each_node() {
        let global = |tasks: Vec<Task>| Scene::of(None, tasks).with(|scene| scene.service.mode = ServiceMode::Global);
        let on = |id: &str, node: &str| Task {
            slot: None,
            node: Some(format!("{node}-id").into()),
            ..task(id, NEW, TaskState::Running, 5)
        };
        assert_eq!(global(vec![on("1", "a"), on("2", "b")]).verdict(), Convergence::Converged);
        assert_eq!(global(vec![on("1", "a")]).waits().0, "1 of 2 tasks ready");
        let drained = global(vec![on("1", "a")]).with(|scene| scene.nodes[1].availability = Availability::Drain);
        assert_eq!(drained.verdict(), Convergence::Converged);
        let away = |scene: &mut Scene| scene.nodes.iter_mut().for_each(|node| node.state = NodeState::Down);
        assert_eq!(
            global(Vec::new()).with(away).waits(),
            ("none of the service's nodes accepts new tasks now".to_owned(), true)
        );
    }

    #[test]
    fn the_same_text_by_force_is_not_there_before_its_tasks_are_new() {
        let forced = Scene::of(None, up()).with(|scene| scene.service.editable_fields.force.value = Some(1.into()));
        assert_eq!(forced.waits().0, "0 of 2 tasks ready");
    }

    #[test]
    fn a_write_of_its_node_does_not_excuse_a_task_whose_error_names_the_cause() {
        for (code, cause) in [
            (137, "dockerexec: unhealthy container"),
            (143, "dockerexec: unhealthy container"),
            (137, "container init was OOM-killed"),
        ] {
            let mut killed = task("x", NEW, TaskState::Failed, 40);
            killed.exit_code = Some(code);
            killed.error = format!("task: non-zero exit ({code}): {cause}").as_str().into();
            killed.since = Some(sample::NOW);
            let scene = Scene::of(Some(UpdateState::Updating), vec![up()[0].clone(), killed]);
            let why = scene.with(|scene| scene.nodes[0].written = Some(sample::NOW)).fails();
            assert!(why.contains(cause) && !why.contains("restarted"), "{why}");
        }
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
        assert_eq!(alone().with(connected(21)).waits().0, "1 of 2 tasks ready");
        assert!(alone().with(connected(50)).fails().contains("137"), "it connected long before");
        let early = scene(vec![up()[0].clone(), killed("x", 36)]).with(connected(42));
        assert!(early.fails().contains("137"), "the node was written before the task existed");
        let last = alone().with(connected(21)).with(|scene| scene.service.restart = RestartCondition::None);
        assert!(last.fails().contains("137"), "no task follows it");
        let again = scene(vec![killed("x", 35), killed("y", 20)]).with(connected(26));
        assert!(again.fails().contains("137"), "the image may bring the engine down");
        let mut lost = killed("x", 20);
        (lost.exit_code, lost.error) = (None, "No such container: pg.1.x".into());
        assert_eq!(scene(vec![up()[0].clone(), lost]).waits().0, "1 of 2 tasks ready");
    }
}
