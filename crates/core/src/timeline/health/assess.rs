//! Derives the state of a service from its timeline. Start at `Timeline::health`. `Assessment::state` decides which
//! state takes precedence.

use std::time::Duration;

use super::counts::ended_alone;
use super::{Health, Recovery, ReplacedImage, TaskError, waits};
use crate::swarm::{
    HealthState, NodeState, RestartCondition, ServiceMode, Task, TaskState, UPDATE_POLICY, UpdateState,
};
use crate::time::{Time, span};
use crate::timeline::incident::SlotIncident;
use crate::timeline::jobs::rests;
use crate::timeline::limits::{RECENT, SETTLED, UNATTENDED, USUAL_START};
use crate::timeline::{CrashSeries, Onset, Run, RunState, Timeline, Workload};

impl Timeline<'_> {
    /// Assesses the service's health. A task that has waited for `stuck` or longer needs attention.
    pub(crate) fn health(&self, stuck: Duration) -> Health {
        let service = self.service;
        let running = self.running();
        let desired = self.desired(running);
        let view = Assessment { timeline: self, incidents: self.incidents(), running, desired, stuck };
        let state = view.state();
        let is_loud = state.is_trouble() || state == HealthState::Updating;
        let failures = view.incidents.iter().flat_map(|incident| &incident.failures).map(|run| run.task.since);
        let recent = failures.filter(|at| self.setting.is_within(RECENT, *at));
        let restarted = recent.clone().max().flatten().filter(|_| state == HealthState::Ok);
        let since = view.since(state);
        let is_counted = self.runs.is_empty() || service.mode.is_job() || service.mode == ServiceMode::Replicated(0);
        let fresh = self.runs.iter().filter(|run| run.is_running() && run.task.image == service.image());
        let replaced = service.previous.as_ref().filter(|previous| previous.image != service.image());
        Health {
            state,
            workload: self.workload,
            running,
            desired,
            fresh: if is_counted { running } else { fresh.count() as u64 },
            error: if is_loud { view.error(state) } else { None },
            left: if running < desired && is_loud { self.nodes_left() } else { Vec::new() },
            waits: view.waits(state),
            changed: replaced.map(|previous| ReplacedImage { from: previous.image.clone(), at: service.last_update() }),
            since: since.map(|since| since.at),
            since_or_earlier: since.is_some_and(|since| since.or_earlier),
            restarted,
            crashes: if is_loud || restarted.is_some() { CrashSeries::of(self).map(Box::new) } else { None },
            engine_rolled_back: service.is_rolled_back_by_engine(),
            gave_up: view.given_up().and_then(|task| Some(task.restart_limit.as_ref()?.attempts)),
            is_left_down: view.is_left_down(),
            is_crashing: view.is_crashing(),
            recovery: match state {
                HealthState::Ok if self.is_too_early() => Recovery::Begun,
                HealthState::Ok if recent.count() >= 2 && view.open().next().is_none() => Recovery::Complete,
                HealthState::CrashLoop | HealthState::Failing if running >= desired => {
                    if view.open().all(SlotIncident::is_up_again) { Recovery::Begun } else { Recovery::None }
                }
                _ => Recovery::None,
            },
        }
    }
}

struct Assessment<'t> {
    timeline: &'t Timeline<'t>,
    incidents: Vec<SlotIncident<'t>>,
    running: u64,
    desired: u64,
    stuck: Duration,
}

impl<'t> Assessment<'t> {
    fn state(&self) -> HealthState {
        let Timeline { service, runs, setting, .. } = self.timeline;
        let failure = self.failure();
        if let Some(state) = self.at_rest(failure.is_some()) {
            return state;
        }
        let has_lost_task = runs.iter().any(|run| run.state == RunState::Lost);
        if self.running == 0 && waits::no_node(self.timeline).is_some() {
            return if has_lost_task { HealthState::NodeDown } else { HealthState::Pending };
        }
        let is_paused = service.is_rollout_paused() && !self.timeline.is_paused_by_its_end();
        let is_updating = service.update.as_ref().is_some_and(|update| update.state.is_in_progress());
        match failure {
            _ if self.given_up().is_some() => return HealthState::Failing,
            // A pause stops the rollout, but not the tasks that the rollout has started.
            Some(state) if state.is_loop() => return state,
            _ if is_paused && (self.running > 0 || self.desired == 0) => return HealthState::Paused,
            Some(state) => return state,
            None if self.is_short() && has_lost_task => return HealthState::NodeDown,
            None if waits::is_stuck(self.timeline, self.stuck) => return HealthState::Pending,
            None => {}
        }
        // For a global service, the engine reports zero desired tasks until it has created the tasks.
        if self.is_short() || (service.mode == ServiceMode::Global && self.running == 0 && !setting.nodes.is_empty()) {
            let started = service.update.as_ref().and_then(|update| update.started);
            let is_stalled = self.running == 0 && started.is_some() && !setting.is_within(USUAL_START, started);
            return if is_paused || is_stalled || waits::due(self.timeline).any(|task| !task.error.is_empty()) {
                HealthState::Pending
            } else if is_updating {
                HealthState::Updating
            } else if setting.is_within(USUAL_START, service.updated) || self.is_replacing() {
                HealthState::Starting
            } else {
                HealthState::Pending
            };
        }
        match self.held_since() {
            Some(since) if setting.now.since(since) >= UNATTENDED || self.is_hold_broken() => HealthState::HeldLong,
            Some(_) => HealthState::Held,
            None if is_updating => HealthState::Updating,
            None => HealthState::Ok,
        }
    }

    /// True if fewer tasks are running than desired. A completed task does not count as missing.
    fn is_short(&self) -> bool {
        let is_replicated = matches!(self.timeline.service.mode, ServiceMode::Replicated(_));
        let resting =
            self.timeline.slots().filter(|slot| rests(slot) && (is_replicated || slot[0].state == RunState::Waiting));
        self.running + (resting.count() as u64) < self.desired
    }

    /// Iterates over the slots' unresolved incidents, in which tasks have failed and no later task has stayed up long
    /// enough to show a recovery.
    fn open(&self) -> impl Iterator<Item = &SlotIncident<'t>> + Clone {
        self.incidents.iter().filter(|incident| {
            !incident.failures.is_empty() && !incident.is_over() && self.timeline.is_in_use(incident.slot)
        })
    }

    /// Returns the state that results from failed tasks. `None` if no failure affects the service's state.
    fn failure(&self) -> Option<HealthState> {
        let Timeline { service, setting, .. } = self.timeline;
        let after = |crashes: &[&Run<'_>]| match crashes {
            _ if crashes.iter().all(|run| run.task.state == TaskState::Complete) => HealthState::Restarting,
            [_] => HealthState::Failing,
            _ => HealthState::CrashLoop,
        };
        let mut states = Vec::new();
        let mut lone_crashes = Vec::new();
        for incident in self.open() {
            let newest = incident.failures[0].task;
            let next = incident.slot[0].task;
            let crashes: Vec<&Run<'_>> = incident.crashes().collect();
            // Tasks that exit immediately hardly ever run, which is worse than a crash loop.
            let came_up = crashes.iter().filter(|run| service.is_rollout_paused() || run.task.lifetime() >= SETTLED);
            let is_on_down_node = setting.node(newest).is_some_and(|node| node.state == NodeState::Down);
            match incident.successor {
                Some(_) if crashes.len() >= 2 => states.push(after(&crashes)),
                Some(_) if self.timeline.workload != Workload::Server => states.push(HealthState::Failing),
                Some(_) if incident.has_outlived_one_crash() => {}
                Some(_) => {
                    lone_crashes.extend(crashes.into_iter().filter(|run| !self.timeline.was_stopped_cleanly(run)));
                }
                None if is_on_down_node && incident.slot.iter().any(|run| run.state == RunState::Lost) => {}
                None if self.stays_down(&incident.slot[0])
                    || (service.restart == RestartCondition::None && next.failed()) =>
                {
                    states.push(HealthState::Failing);
                }
                None if came_up.count() >= 2 && setting.is_within(RECENT, newest.since) => states.push(after(&crashes)),
                None if !self.is_short() && !service.mode.is_job() => {}
                None if newest.state != TaskState::Complete => states.push(HealthState::Failing),
                // A single exit with code 0 beside running tasks is a normal replacement. If the next task is delayed,
                // the delay is the problem.
                None if waits::is_held_up(self.timeline, next) || (self.running > 0 && crashes.len() == 1) => {}
                None => states.push(HealthState::Restarting),
            }
        }
        // Single crashes count only while no task of the revision has lasted.
        if !lone_crashes.is_empty() && !self.timeline.runs.iter().any(|run| run.is_current && run.has_lasted) {
            states.push(after(&lone_crashes));
        }
        let is_abandoned = self.is_short()
            && self.timeline.slots().any(|slot| slot[0].is_displaced() && self.timeline.is_in_use(slot));
        states.extend(is_abandoned.then_some(HealthState::Failing));
        states.into_iter().min_by_key(|state| (!state.is_loop(), *state))
    }

    /// True if a slot has recently had more than one crash, and nothing prevents the slot's next task from starting.
    fn is_crashing(&self) -> bool {
        let repeats = |incident: &SlotIncident<'_>| {
            incident.crashes().count() >= 2
                && self.timeline.setting.is_within(RECENT, incident.failures[0].task.since)
                && !waits::is_held_up(self.timeline, incident.slot[0].task)
        };
        self.open().any(repeats) && self.given_up().is_none()
    }

    /// True if a task of a long-running service exited with code 0, and the restart condition treats that exit as a
    /// success.
    fn stays_down(&self, newest: &Run<'_>) -> bool {
        newest.has_crashed()
            && newest.task.state == TaskState::Complete
            && self.timeline.service.restart != RestartCondition::Any
    }

    /// True if a long-running service is missing a task that Docker will not replace, because of the restart condition.
    fn is_left_down(&self) -> bool {
        let Timeline { service, workload, .. } = self.timeline;
        let is_final = |newest: &Run<'_>| match service.restart {
            RestartCondition::None if newest.is_displaced() || (newest.has_crashed() && newest.has_lasted) => true,
            _ => self.stays_down(newest),
        };
        *workload == Workload::Server
            && self.is_short()
            && self.timeline.slots().any(|slot| self.timeline.is_in_use(slot) && is_final(&slot[0]))
    }

    /// Returns the last task of a slot that has used up its restart attempts.
    fn given_up(&self) -> Option<&'t Task> {
        let given_up = self.open().filter(|_| self.running < self.desired).filter_map(|incident| {
            let newest = incident.slot.first().filter(|run| run.has_failed() && !self.stays_down(run))?.task;
            let limit = newest.restart_limit.as_ref().filter(|limit| limit.attempts > 0)?;
            let window = newest.since.filter(|_| !limit.window.is_zero()).map(|end| end.before(limit.window));
            let ends =
                incident.slot.iter().filter(|run| run.is_current && run.has_failed() && run.task.since >= window);
            // The swarm replaces a task immediately, but the replacement may not have been listed yet.
            let is_old = !self.timeline.setting.is_within(USUAL_START, newest.since);
            (ends.count() as u64 > limit.attempts || is_old).then_some(newest)
        });
        given_up.max_by_key(|task| task.since)
    }

    /// Returns the health state of a service that may not be meant to run, such as a completed job or a service that is
    /// scaled to 0. Returns `None` for any other service.
    fn at_rest(&self, has_failed: bool) -> Option<HealthState> {
        let Timeline { service, runs, workload, setting, .. } = self.timeline;
        let completed = service.completed.unwrap_or(0);
        let surplus = self.timeline.surplus();
        let is_finished = match service.mode {
            _ if surplus.is_some_and(|surplus| surplus.goes_on) => return Some(HealthState::Restarting),
            _ if surplus.is_some() && self.timeline.has_open_attempt() => false,
            // The service's volumes are not free until its last task has ended.
            ServiceMode::Replicated(0) if self.running > 0 => return Some(HealthState::Updating),
            ServiceMode::Replicated(0) => return Some(HealthState::Stopped),
            ServiceMode::ReplicatedJob(wanted) if completed >= wanted => true,
            _ if self.running > 0 => false,
            ServiceMode::GlobalJob => completed > 0 && !has_failed && !waits::is_stuck(self.timeline, self.stuck),
            // Before the ended tasks have been read, or after the engine has forgotten them, it is unknown whether they
            // succeeded.
            _ if runs.is_empty() => {
                let is_server = Workload::of_spec(service) == Some(Workload::Server)
                    || (setting.has_history
                        && *workload == Workload::Server
                        && service.restart != RestartCondition::None);
                let is_down = is_server || waits::no_node(self.timeline).is_some();
                return (!is_down).then_some(HealthState::Unknown);
            }
            ServiceMode::ReplicatedJob(_) => false,
            _ => self.timeline.slots().all(rests),
        };
        is_finished.then_some(HealthState::Finished)
    }

    /// True if tasks are missing only because Docker is replacing them: each missing task ended or was requested just
    /// now. Unless the service is periodic, other tasks must be running and the restart condition must be `any`.
    fn is_replacing(&self) -> bool {
        let Timeline { service, workload, setting, .. } = self.timeline;
        let mut missing = self.timeline.slots().filter(|slot| !slot.iter().any(Run::is_running));
        let is_new = |slot: &[Run<'_>]| {
            let waiting = slot.iter().filter(|run| run.state == RunState::Waiting && *workload != Workload::Periodic);
            let asked = waiting.filter_map(|run| run.task.created).min();
            setting.is_within(USUAL_START, asked.or_else(|| slot.iter().filter_map(|run| run.task.since).max()))
        };
        // The running tasks are listed before the others. Only a service that always restarts its tasks is sure to have
        // replacements.
        let is_replaced = self.running > 0 && service.restart == RestartCondition::Any;
        (is_replaced || *workload == Workload::Periodic) && missing.all(is_new)
    }

    fn new_tasks(&self) -> impl Iterator<Item = &'t Task> {
        let Timeline { service, tasks, .. } = self.timeline;
        tasks.iter().filter(|task| task.desired == TaskState::Running && service.is_up_to_date(task))
    }

    /// True if a canary hold, which pauses a rollout with an endless update delay, is not working as intended. Either
    /// too many tasks were updated, or another tool's update or rollback left that delay in the spec.
    fn is_hold_broken(&self) -> bool {
        let service = self.timeline.service;
        let kept_delay =
            service.has_new_revision() && !service.previous_differs.iter().any(|part| part.path == UPDATE_POLICY);
        self.new_tasks().count() as u64 > service.policy.parallelism || service.rollback().is_some() || kept_delay
    }

    /// Returns when the service's rollout was put on hold. `None` if the spec does not hold the rollout.
    fn held_since(&self) -> Option<Time> {
        let Timeline { service, setting, .. } = self.timeline;
        let since = || self.new_tasks().filter_map(|task| task.created).chain(service.updated).min();
        service.is_held().then(|| since().unwrap_or(setting.now))
    }

    fn error(&self, state: HealthState) -> Option<TaskError> {
        let Timeline { service, .. } = self.timeline;
        if let Some(surplus) = self.timeline.surplus().filter(|surplus| surplus.goes_on) {
            return Some(TaskError {
                text: surplus.describe(),
                node: None,
                at: self.timeline.last_completion(),
                image: service.image().to_owned(),
            });
        }
        let fails = state.is_loop() || state == HealthState::Failing;
        let errors = self.timeline.slots().filter_map(|slot| {
            let is_well = |run: &Run<'_>| run.has_lasted && !ended_alone(run);
            let open = slot.iter().take_while(|run| !is_well(run) && !waits::is_long_pull(self.timeline, run.task));
            // The swarm replaces a displaced task, so its error matters only if the rollout was paused or no
            // replacement exists.
            let mut open =
                open.filter(|run| !run.is_displaced() || service.is_rollout_paused() || slot[0].is_displaced());
            open.find(|run| run.is_current && (!run.task.error.is_empty() || self.stays_down(run)))
        });
        // A replacement that finds no node does not explain why the other tasks fail.
        match errors.max_by_key(|run| (fails && ended_alone(run), run.task.since.max(run.task.created))) {
            Some(run) if self.stays_down(run) => {
                let sign = self.timeline.long_running_reason(run).unwrap_or_default();
                let condition = &service.restart;
                let text = format!("exited with code 0, and is not restarted (restart condition {condition}); {sign}");
                Some(TaskError::of(run.task, text))
            }
            Some(run) => Some(TaskError::of(run.task, run.task.error.to_string())),
            None => {
                let task = self.given_up().filter(|task| task.state == TaskState::Complete)?;
                let limit = task.restart_limit.as_ref()?;
                let restarts = if limit.attempts == 1 { "restart" } else { "restarts" };
                let within = if limit.window.is_zero() { String::new() } else { format!(" in {}", span(limit.window)) };
                let text =
                    format!("exited with code 0, and reached the limit of {} {restarts}{within}", limit.attempts);
                Some(TaskError::of(task, text))
            }
        }
    }

    fn waits(&self, state: HealthState) -> Option<String> {
        let timeline = self.timeline;
        let pulls = || timeline.tasks.iter().any(|task| waits::is_long_pull(timeline, task));
        match state {
            HealthState::Held | HealthState::HeldLong if timeline.runs.is_empty() => Some("held".to_owned()),
            HealthState::Held | HealthState::HeldLong => {
                Some(format!("held, {} of {} tasks updated", self.new_tasks().count(), self.desired))
            }
            HealthState::Pending | HealthState::Updating => waits::describe(timeline, self.running, self.stuck),
            _ if state.is_trouble() && pulls() => waits::describe(timeline, self.running, self.stuck),
            _ => None,
        }
    }

    fn since(&self, state: HealthState) -> Option<Onset> {
        let Timeline { service, runs, tasks, .. } = self.timeline;
        let waiting = runs.iter().filter(|run| run.state == RunState::Waiting).filter_map(|run| run.task.created).min();
        let at = match state {
            HealthState::Starting => waiting,
            HealthState::Pending if waiting.is_some() => waiting,
            HealthState::Held | HealthState::HeldLong => self.held_since(),
            HealthState::Updating if service.mode == ServiceMode::Replicated(0) => service.updated,
            HealthState::Updating => service.update.as_ref()?.started,
            _ if state.is_trouble() => {
                let onset = Onset::of(&self.incidents)?;
                // A service does not count as having been healthy until its rollout is complete.
                let is_over =
                    |state: &UpdateState| matches!(state, UpdateState::Completed | UpdateState::RollbackCompleted);
                let rollout = service.update.as_ref().filter(|update| onset.or_earlier && !is_over(&update.state));
                let Some(started) = rollout.and_then(|update| update.started) else { return Some(onset) };
                Some(started)
            }
            _ => {
                let running = runs.iter().filter(|run| run.is_running()).filter_map(|run| run.task.since).max();
                running.or_else(|| tasks.iter().filter_map(|task| task.since).max()).or(service.updated)
            }
        };
        Some(Onset { at: at?, or_earlier: false })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::sample;
    use crate::swarm::{HealthState, RestartLimit, Service};
    use crate::time::Time;
    use crate::timeline::Health;

    /// Returns a task that ran for `ran` seconds, and exited with code 0 `ago` seconds ago.
    fn exit(service: &Service, ran: i64, ago: i64) -> Task {
        Task {
            desired: TaskState::Shutdown,
            exit_code: Some(0),
            created: Some(Time(sample::NOW.0 - (ago + ran) * 1000)),
            ..sample::task(&ago.to_string(), service, "a", TaskState::Complete, ago)
        }
    }

    fn health(service: &Service, tasks: &[Task]) -> Health {
        sample::health(service, tasks, &BTreeMap::from([("a-id".into(), sample::node("a"))]))
    }

    #[test]
    fn a_task_that_its_siblings_outlive_is_missing() {
        let nodes = ["a", "b"].map(|name| (format!("{name}-id").into(), sample::node(name))).into();
        for (mode, restart, ago, is_failing) in [
            (ServiceMode::Global, RestartCondition::OnFailure, 200, true),
            (ServiceMode::Replicated(2), RestartCondition::OnFailure, 200, true),
            (ServiceMode::Global, RestartCondition::OnFailure, 20, false),
            (ServiceMode::Global, RestartCondition::None, 200, false),
            (ServiceMode::Global, RestartCondition::None, 4000, true),
        ] {
            let slots = if mode == ServiceMode::Global { [None, None] } else { [Some(1), Some(2)] };
            let service = Service { mode, restart, ..sample::service("agent", "r/agent:1") };
            let ended = sample::task("1", &service, "a", TaskState::Complete, ago);
            let tasks = [
                Task { slot: slots[0], desired: TaskState::Shutdown, exit_code: Some(0), ..ended },
                Task { slot: slots[1], ..sample::task("2", &service, "b", TaskState::Running, 5000) },
            ];
            let health = sample::health(&service, &tasks, &nodes);
            assert_eq!(health.state == HealthState::Failing, is_failing, "{service:?} {ago}: {health:?}");
            assert_eq!(health.error.is_some_and(|error| error.text.contains("is not restarted")), is_failing);
        }
    }

    #[test]
    fn a_service_that_restarts_is_in_the_same_state_during_and_between_its_runs() {
        // The service was edited just now, which does not make it a new service.
        let service = Service { updated: Some(sample::NOW), ..sample::service("cron", "r/cron:1") };
        let next = |state, desired| Task { desired, ..sample::task("next", &service, "a", state, 1) };
        let held = |task: Task| Task { error: "no suitable node".into(), ..task };
        let (ready, running) = (TaskState::Ready, TaskState::Running);
        for (next, expected) in [
            (Some(next(ready.clone(), ready.clone())), HealthState::Restarting),
            (Some(next(ready, running.clone())), HealthState::Restarting),
            (Some(next(TaskState::Starting, running.clone())), HealthState::Restarting),
            (Some(next(running.clone(), running.clone())), HealthState::Restarting),
            // The successor was not read yet.
            (None, HealthState::Restarting),
            (Some(held(next(TaskState::Pending, running))), HealthState::Pending),
        ] {
            let tasks: Vec<Task> = [exit(&service, 5, 12), exit(&service, 5, 3)].into_iter().chain(next).collect();
            assert_eq!(health(&service, &tasks).state, expected, "{tasks:#?}");
        }
    }

    #[test]
    fn a_service_that_used_up_its_restarts_fails_whatever_the_exit_code() {
        let limited = |mode, window, ran, ago: i64| {
            let service = Service { mode, desired: Some(0), ..sample::service("cron", "r/cron:1") };
            let limit =
                Some(std::sync::Arc::new(RestartLimit { attempts: 1, window: std::time::Duration::from_secs(window) }));
            let tasks =
                [ago + ran + 1, ago].map(|ago| Task { restart_limit: limit.clone(), ..exit(&service, ran, ago) });
            let health = health(&service, &tasks);
            (health.state, health.error.map_or_default(|error| error.text))
        };
        let said = "exited with code 0, and reached the limit of 1 restart";
        for (ran, ago) in [(5, 1), (5, 40), (5, 20_000), (25, 1), (25, 40)] {
            let seen = limited(ServiceMode::Replicated(1), 0, ran, ago);
            assert_eq!(seen, (HealthState::Failing, said.to_owned()), "{ran} s, {ago} s ago");
        }
        assert_eq!(limited(ServiceMode::Global, 60, 5, 40), (HealthState::Failing, format!("{said} in 60 s")));
    }
}
