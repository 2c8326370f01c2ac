//! The node agent: how a node accepts, prepares, starts, watches and stops its tasks.

use super::images::Behaviour;
use super::model::{Container, Id, NodeDefect, NodeState, Task, TaskState};
use super::time::{MILLI, Nanos, SECOND};
use super::{Timer, World};

/// The time from a stop request until the task is reported as stopped, if the container exits on the stop signal.
const STOP: Nanos = 3 * SECOND;
/// The time from a stop request until the task is reported as stopped, if the task never started.
const DROP: Nanos = 2 * SECOND;
/// How long a task stays in the state `starting`, unless a health check delays the start.
const START: Nanos = 150 * MILLI;

impl World {
    /// Schedules the next state change that the node's agent makes to a task.
    pub(super) fn plan_step(&mut self, id: &Id) {
        let Some(task) = self.tasks.get(id) else { return };
        let Some(node) = task.node.as_ref().and_then(|node| self.nodes.get(node)) else { return };
        if !node.link || !(TaskState::Assigned..=TaskState::Running).contains(&task.state) {
            return;
        }
        let stops = !task.is_wanted();
        let key = (task.state, if stops { TaskState::Shutdown } else { task.desired.min(TaskState::Running) });
        if task.planned == Some(key) {
            return;
        }
        let after = if stops { Some(self.stops_after(task)) } else { self.goes_on_after(task) };
        let step = task.step + 1;
        if let Some(task) = self.tasks.get_mut(id) {
            task.planned = Some(key);
            task.step = step;
        }
        if let Some(after) = after {
            self.set_timer(after, Timer::Step(Id::clone(id), step));
        }
    }

    fn stops_after(&self, task: &Task) -> Nanos {
        if task.state < TaskState::Starting {
            return DROP;
        }
        let killed = task.spec.stop_signal() == "SIGKILL";
        match self.behaviour(task) {
            Behaviour::Stubborn if !killed => STOP + task.spec.grace(),
            _ => STOP,
        }
    }

    /// Returns how long a task stays in its current state, or `None` if the task stays there indefinitely.
    fn goes_on_after(&self, task: &Task) -> Option<Nanos> {
        match task.state {
            TaskState::Assigned | TaskState::Accepted => Some(60 * MILLI),
            TaskState::Preparing => Some(self.pull_time(task)),
            TaskState::Ready => {
                (task.desired >= TaskState::Running).then_some(if task.planned.is_none() { 0 } else { 200 * MILLI })
            }
            TaskState::Starting => Some(match self.behaviour(task) {
                Behaviour::HealthyAfter(after) if Self::has_health_check(task) => after,
                Behaviour::Unhealthy if Self::has_health_check(task) => Self::unhealthy_after(task),
                _ => START,
            }),
            TaskState::Running => match self.behaviour(task) {
                Behaviour::Exit { after, .. } => Some(after),
                _ => self.out_of_memory_after(task),
            },
            _ => None,
        }
    }

    /// Moves a task to its next state, unless a newer scheduled change has superseded `step`.
    pub(super) fn node_steps(&mut self, id: &Id, step: u32) {
        let Some(task) = self.tasks.get(id).filter(|task| task.step == step) else { return };
        let Some(node) = task.node.as_ref().and_then(|node| self.nodes.get(node)) else { return };
        if !node.link || node.state == NodeState::Down {
            return;
        }
        if !task.is_wanted() {
            self.stopped(id);
            return;
        }
        match task.state {
            TaskState::Assigned => self.set_state(id, TaskState::Accepted, "accepted", ""),
            TaskState::Accepted => self.set_state(id, TaskState::Preparing, "preparing", ""),
            TaskState::Preparing => self.prepared(id),
            TaskState::Ready => self.start(id),
            TaskState::Starting => self.started(id),
            TaskState::Running => self.ended(id),
            _ => {}
        }
    }

    fn prepared(&mut self, id: &Id) {
        let Some(task) = self.tasks.get(id) else { return };
        let binds = task.spec.container_list("Mounts").iter().filter(|mount| mount["Type"] == "bind");
        let mut sources = binds.filter_map(|mount| mount["Source"].as_str());
        let missing = sources.find(|source| self.is_missing(source)).map(str::to_owned);
        let defect = self.defect_under(task);
        let rejected = match (self.pull(id), missing) {
            (Ok(_), None) if defect == Some(NodeDefect::NoNetwork) => {
                Some("invalid pool request: Pool overlaps with other one on this address space".to_owned())
            }
            (Ok(_), None) if defect == Some(NodeDefect::DiskFull) => {
                Some(format!("mkdir /var/lib/docker/overlay2/{}-init: no space left on device", self.dice.container()))
            }
            (Ok(_), None) if self.interrupted_starts > 0 => {
                self.interrupted_starts -= 1;
                Some("failed to read config content: Canceled: context canceled".to_owned())
            }
            (Err(error), _) => Some(error),
            (Ok(_), Some(source)) => {
                Some(format!("invalid mount config for type \"bind\": bind source path does not exist: {source}"))
            }
            (Ok(digest), None) if self.tasks.get(id).is_some_and(|task| self.has_no_command(task, &digest)) => {
                Some(if self.engine.minor < 44 { "No command specified" } else { "no command specified" }.to_owned())
            }
            (Ok(digest), None) => {
                self.create_volumes(id);
                let container = Container { id: self.dice.container(), pid: 0, exit: 0 };
                if let Some(task) = self.tasks.get_mut(id) {
                    task.runs = Some(digest);
                    task.container = Some(container);
                }
                None
            }
        };
        match rejected {
            None => self.set_state(id, TaskState::Ready, "prepared", ""),
            Some(err) => {
                if let Some(task) = self.tasks.get_mut(id) {
                    task.container = Some(Container::default());
                }
                self.set_state(id, TaskState::Rejected, "preparing", &err);
            }
        }
    }

    fn start(&mut self, id: &Id) {
        let now = self.now;
        let spec = self.tasks.get(id).map(|task| task.spec.clone());
        let clock = self.tasks.get(id).map_or(now, |task| self.clock_of(task, now));
        let output =
            spec.and_then(|spec| self.run_command(spec.container("Command")?, spec.container_list("Env"), clock));
        if let Some(task) = self.tasks.get_mut(id) {
            task.output = output;
            task.started = Some(now);
        }
        self.set_state(id, TaskState::Starting, "starting", "");
    }

    fn started(&mut self, id: &Id) {
        let Some(task) = self.tasks.get(id) else { return };
        let behaviour = self.behaviour(task);
        let program = task.spec.container("Command").and_then(|command| command.get(0)?.as_str());
        let user = task.spec.container("User").and_then(serde_json::Value::as_str).unwrap_or_default();
        let why = if user.starts_with("nosuch") {
            Some((format!("unable to find user {user}: no matching entries in passwd file"), 128))
        } else if let Some(program) =
            program.filter(|program| program.starts_with("/nonexistent") || *program == "/pinnace-only-pulls")
        {
            Some((no_program(program, self.engine.minor), 127))
        } else if behaviour == Behaviour::NoProgram {
            Some((no_program("/behave", self.engine.minor), 127))
        } else {
            self.volume_error(task).map(|error| (error, 128))
        };
        if let Some((why, code)) = why {
            if let Some(task) = self.tasks.get_mut(id) {
                task.started = None;
            }
            self.exits(id, code);
            self.set_state(id, TaskState::Failed, "starting", &format!("starting container failed: {why}"));
            return;
        }
        if behaviour == Behaviour::Unhealthy && Self::has_health_check(task) {
            // The engine mentions the failed health check only if the exit code is not 0.
            if task.spec.stop_signal() == "SIGTERM" {
                self.exits(id, 0);
                self.set_state(id, TaskState::Complete, "finished", "");
                return;
            }
            self.exits(id, 137);
            let err = "task: non-zero exit (137): dockerexec: unhealthy container";
            self.set_state(id, TaskState::Failed, "starting", err);
            return;
        }
        let pid = u32::try_from(self.dice.roll() % 30_000).unwrap_or(0) + 1000;
        if let Some(task) = self.tasks.get_mut(id)
            && let Some(container) = &mut task.container
        {
            container.pid = pid;
        }
        self.set_state(id, TaskState::Running, "started", "");
    }

    /// Makes a service's longest-running task exit with code 0, so that the swarm replaces the task. Returns false if
    /// no task is running.
    pub fn end_a_task(&mut self, service: &str) -> bool {
        let Ok(found) = self.find_service(service) else { return false };
        let running = self.tasks_of(&found.id).filter(|task| task.state == TaskState::Running);
        let Some(id) = running.min_by_key(|task| (task.since, task.index)).map(|task| Id::clone(&task.id)) else {
            return false;
        };
        self.exits(&id, 0);
        self.set_state(&id, TaskState::Complete, "finished", "");
        self.settle();
        true
    }

    /// Makes all running tasks of a service exit with code 1, as if a dependency had disappeared.
    pub fn crash_tasks(&mut self, service: &str) {
        let Ok(found) = self.find_service(service) else { return };
        let running = self.tasks_of(&found.id).filter(|task| task.state == TaskState::Running);
        for id in running.map(|task| Id::clone(&task.id)).collect::<Vec<_>>() {
            self.exits(&id, 1);
            self.set_state(&id, TaskState::Failed, "started", "task: non-zero exit (1)");
        }
        self.settle();
    }

    fn ended(&mut self, id: &Id) {
        let Some(task) = self.tasks.get(id) else { return };
        let code = match self.behaviour(task) {
            Behaviour::Exit { code, .. } => code,
            Behaviour::Memory { .. } => 137,
            _ => return,
        };
        self.exits(id, code);
        if code == 0 {
            self.set_state(id, TaskState::Complete, "finished", "");
        } else {
            self.set_state(id, TaskState::Failed, "started", &format!("task: non-zero exit ({code})"));
        }
    }

    fn stopped(&mut self, id: &Id) {
        let Some(task) = self.tasks.get(id) else { return };
        let code = match self.behaviour(task) {
            _ if task.state < TaskState::Starting => None,
            _ if task.spec.stop_signal() == "SIGKILL" => Some(137),
            Behaviour::Run { code } => Some(code),
            Behaviour::Stubborn => Some(137),
            _ => Some(0),
        };
        if let Some(task) = self.tasks.get_mut(id) {
            task.container.get_or_insert_default();
        }
        if let Some(code) = code {
            self.exits(id, code);
        }
        self.set_state(id, TaskState::Shutdown, "shutdown", "");
    }

    pub(super) fn exits(&mut self, id: &Id, code: i64) {
        if let Some(task) = self.tasks.get_mut(id)
            && let Some(container) = &mut task.container
        {
            container.pid = 0;
            container.exit = code;
        }
    }

    /// True if the task must pass a health check to reach `running`. Every simulated image has a check, unless the spec
    /// disables it.
    fn has_health_check(task: &Task) -> bool {
        let test = task.spec.container("Healthcheck").and_then(|check| check.get("Test")?.get(0)?.as_str());
        test != Some("NONE")
    }

    fn unhealthy_after(task: &Task) -> Nanos {
        let check = task.spec.container("Healthcheck");
        let number = |key: &str| check.and_then(|check| check.get(key)?.as_u64());
        let (interval, retries) = (number("Interval").unwrap_or(SECOND), number("Retries").unwrap_or(3));
        number("StartPeriod").unwrap_or(0) + interval * retries + SECOND
    }
}

fn no_program(program: &str, minor: u32) -> String {
    let task = if minor >= 43 { "failed to create task for container: " } else { "" };
    let (init, end) = if minor >= 51 { ("error during container init: ", "") } else { ("", ": unknown") };
    format!(
        "{task}failed to create shim task: OCI runtime create failed: runc create failed: unable to start container \
         process: {init}exec: \"{program}\": stat {program}: no such file or directory{end}"
    )
}
