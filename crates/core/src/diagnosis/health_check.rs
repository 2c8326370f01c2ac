//! Why a task is unhealthy: the command of its health check, and what that printed last.
//!
//! The swarm has neither the output nor a check that comes from the image. Only the engine that ran the container has both.

use crate::swarm::world::World;
use crate::swarm::{HealthCheck, HealthState, Service, Task, TaskState};
use crate::text::mask::Mask;
use crate::text::sanitize::{clean, cut, quoted};

/// The most characters of a command or an output that are kept.
const LENGTH: usize = 400;

/// What is known of the health check of a task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkup {
    /// `None` if the task has no health check, or none is known.
    pub command: Option<String>,
    /// The result of its last run, or why that is not known.
    pub last: Result<String, String>,
}

impl Checkup {
    /// Makes it from the engine's words, with the name of each of the variables (`NAME=value`) in the place of its value.
    /// Passwords are hidden too: those of the check, and those in the variables and in the task's own `command`.
    pub fn new(test: &[String], last: Result<(i64, String), String>, variables: &[String], command: &[String]) -> Self {
        let mut mask = Mask::new(variables, command);
        let test = mask.take_passwords(test);
        let shown = |text: &str| cut(mask.apply(text), LENGTH);
        let command = test.split_first().filter(|(kind, _)| *kind != "NONE").map(|(_, words)| shown(&words.join(" ")));
        let result = |(exit, output): (i64, String)| match shown(&output) {
            output if output.is_empty() => format!("exit {exit}, no output"),
            output => format!("exit {exit}: {output}"),
        };
        Self { command, last: last.map(result).map_err(|why| clean(&why)) }
    }

    /// Returns it as labelled lines; none for a task without a known health check, unless the engine called it unhealthy.
    pub fn lines(&self, world: &World, task: &Task) -> Vec<(&'static str, String)> {
        let command = self.command.clone().or_else(|| task.was_unhealthy().then(|| "that of its image".to_owned()));
        let Some(command) = command else { return Vec::new() };
        let last = match (&self.last, &task.container) {
            (Ok(last), _) => last.clone(),
            (Err(_), Some(id)) if !is_near(world, task) => {
                let docker = docker(world, task, false);
                format!("only its node has it: {docker} inspect -f '{{{{json .State.Health}}}}' {}", quoted(id))
            }
            (Err(why), _) => format!("not known: {why}"),
        };
        vec![("check", command), ("output", last)]
    }
}

/// Returns whether a task is on the node of the connected engine.
fn is_near(world: &World, task: &Task) -> bool {
    task.node.as_ref() == Some(&world.engine.node)
}

/// Returns whether a health check may have stopped a task, or keeps it from running. The engine reports no error for a program
/// that obeys such a stop with exit code 0.
pub fn is_suspect(service: &Service, task: &Task) -> bool {
    let may_be = matches!(task.state, TaskState::Starting | TaskState::Complete) && !service.mode.is_job();
    task.container.is_some() && (task.was_unhealthy() || (may_be && service.health_check != HealthCheck::Disabled))
}

/// Returns the task whose health check may explain a service's trouble: if possible, one whose output can be read.
pub fn suspect<'a>(world: &'a World, service: &Service) -> Option<&'a Task> {
    let health = world.health(&service.id)?;
    let is_well = matches!(health.state, HealthState::Ok | HealthState::Finished | HealthState::Stopped);
    let tasks = world.tasks(&service.id).iter().filter(|task| !is_well && *task.image == *service.image());
    tasks
        .filter(|task| is_suspect(service, task))
        .max_by_key(|task| (is_near(world, task), task.was_unhealthy(), task.created))
}

/// Returns the command for a shell in a task's container; `None` unless it runs. `is_local` says that `docker` alone reaches the
/// connected engine.
pub fn shell_command(world: &World, task: &Task, is_local: bool) -> Option<String> {
    let id = task.container.as_ref().filter(|_| matches!(task.state, TaskState::Starting | TaskState::Running))?;
    Some(format!("{} exec -it {} sh", docker(world, task, is_local), quoted(id)))
}

fn docker(world: &World, task: &Task, is_local: bool) -> String {
    match task.node.as_ref().and_then(|id| world.nodes.get(id)) {
        Some(node) if !(is_local && is_near(world, task)) => {
            format!("docker -H {}", quoted(&format!("ssh://{}", node.hostname)))
        }
        _ => "docker".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_of_variables_are_replaced_by_their_names() {
        let words = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let last = Ok((1, "AUTH hunter22\n  failed\x1b[2J".to_owned()));
        let found = Checkup::new(&words("CMD redis-cli -a hunter22 -n 1"), last, &words("PW=hunter22 DB=1"), &[]);
        assert_eq!(found.command.unwrap(), "redis-cli -a $PW -n 1");
        assert!(found.last.is_ok_and(|last| last.starts_with("exit 1: AUTH $PW failed") && !last.contains('\x1b')));
        assert_eq!(Checkup::new(&words("NONE"), Err(String::new()), &[], &[]).command, None);
    }

    #[test]
    fn a_password_is_hidden_wherever_it_appears_again() {
        let words = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let test = words("CMD check first second db://u:first@db --token third");
        let last = Ok((1, "third is wrong".to_owned()));
        let found = Checkup::new(&test, last, &words("URL=db://u:first@db"), &words("--requirepass second"));
        assert_eq!(found.command.unwrap(), "check *** *** $URL --token ***");
        assert_eq!(found.last.unwrap(), "exit 1: *** is wrong");
    }
}
