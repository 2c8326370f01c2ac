//! Simulates the commands that pinnace runs in containers, through exec or as a job.
//!
//! These are pinnace's Patroni helper, its probe, and the commands that the members of a cluster declare in their
//! labels. A member's command is `sim-ready`, `sim-ready majority`, `sim-step-down` or `exit CODE`. Anything after a
//! `#` is ignored. With `sim-step-down SERVICE`, that member is the leader, and asks to go last.

use serde_json::Value;

use super::images::Behaviour;
use super::model::{Task, TaskState};
use super::patroni::order_in;
use super::time::{Nanos, SECOND};
use super::{ApiError, World, list};

/// How long a cluster member's task has to run before `sim-ready` reports that the member has joined.
const JOINS: Nanos = 3 * SECOND;

#[derive(Clone, Debug)]
pub(super) enum Exec {
    /// An exec instance that has not started yet, with the body of the create request and the node's time at creation.
    Made(Value, Nanos),
    Ended(i64),
}

impl World {
    /// Creates an exec instance and returns its id. The container must run on `node`, or on the leader for `None`.
    pub fn create_exec(&mut self, node: Option<&str>, container: &str, order: Value) -> Result<String, ApiError> {
        let here = node.map_or_else(|| self.nodes.values().find(|node| node.leader), |node| self.find_node(node).ok());
        let is_it = |task: &Task| task.is_alive() && task.container.as_ref().is_some_and(|own| own.id == container);
        if !self.tasks.values().any(|task| is_it(task) && task.node.as_ref() == here.map(|node| &node.id)) {
            return Err(ApiError::new(404, format!("No such container: {container}")));
        }
        let clock = here.map_or(self.now, |node| node.clock_at(self.now));
        let id = self.dice.container();
        self.execs.insert(id.clone(), Exec::Made(order, clock));
        Ok(id)
    }

    /// Runs an exec instance and returns the output. Returns `None` if the id is unknown or the instance has already
    /// run.
    pub fn start_exec(&mut self, id: &str) -> Option<String> {
        let Exec::Made(order, clock) = self.execs.get(id)?.clone() else { return None };
        let (output, code) =
            self.run_command(&order["Cmd"], list(&order["Env"]), clock).unwrap_or((String::new(), 127));
        self.execs.insert(id.to_owned(), Exec::Ended(code));
        Some(output)
    }

    /// Returns the exit code of an exec instance, which is null until the instance has run. Returns `None` if the id is
    /// unknown.
    pub fn exit_of_exec(&self, id: &str) -> Option<Value> {
        Some(if let Exec::Ended(code) = self.execs.get(id)? { (*code).into() } else { Value::Null })
    }

    /// Runs a command that the simulator knows, and returns the output and exit code. An unknown command for a cluster
    /// member (`PINNACE_MEMBER`) exits with 127. Returns `None` for other commands, which the image's `Behaviour`
    /// simulates instead.
    pub(super) fn run_command(&mut self, command: &Value, variables: &[Value], clock: Nanos) -> Option<(String, i64)> {
        if let Some(order) = order_in(command) {
            return Some((self.run_helper(&order, clock), 0));
        }
        let Some(address) = variables.iter().find_map(|entry| entry.as_str()?.strip_prefix("PINNACE_MEMBER=")) else {
            return Some((self.run_probe(command).or_else(|| self.run_connection_test(command))?, 0));
        };
        let words: Vec<&str> = command[2].as_str()?.split('#').next()?.split_whitespace().collect();
        if let ["exit", code] = words[..] {
            return Some((String::new(), code.parse().ok()?));
        }
        let member = self.tasks.values().find(|task| super::probes::address(task).as_deref() == Some(address))?.clone();
        let code = match words[..] {
            ["sim-ready"] => i64::from(!self.has_joined(&member)),
            ["sim-ready", "majority"] => i64::from(!self.has_joined(&member) || !self.has_majority(&member)),
            ["sim-step-down", leader]
                if leader == member.spec.name && variables.contains(&"PINNACE_MAY_WAIT=1".into()) =>
            {
                75
            }
            ["sim-step-down", ..] => {
                self.stepped_down.push(member.spec.name.clone());
                0
            }
            _ => 127,
        };
        Some((String::new(), code))
    }

    fn has_joined(&self, task: &Task) -> bool {
        let works = match self.behaviour(task) {
            Behaviour::WorksFor(time) => self.now < task.since + time,
            behaviour => behaviour != Behaviour::NoStream,
        };
        works && task.state == TaskState::Running && task.is_wanted() && self.now >= task.since + JOINS
    }

    /// True if more than half of the members of a task's cluster have joined. The members are the services with the
    /// same `pinnace.ready` label.
    fn has_majority(&self, task: &Task) -> bool {
        let label = &task.spec.value["Labels"]["pinnace.ready"];
        let members = self.services.values().filter(|member| member.spec.value["Labels"]["pinnace.ready"] == *label);
        let joined: Vec<bool> =
            members.map(|member| self.tasks_of(&member.id).any(|task| self.has_joined(task))).collect();
        joined.iter().filter(|has| **has).count() > joined.len() / 2
    }
}
