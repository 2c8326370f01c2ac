//! Explains why a task is unhealthy, by showing the command of its health check and that command's last output.
//!
//! The swarm knows neither the output nor a health check that is defined in the image. Only the Docker engine that ran
//! the container has both.

use crate::swarm::{Checkup, HealthCheck, HealthState, Service, Task, TaskState};
use crate::text::sanitize::quoted;
use crate::world::World;

/// True if a task is on the node that pinnace is connected to.
fn is_near(world: &World, task: &Task) -> bool {
    task.node.as_ref() == Some(&world.engine.node)
}

/// True if a health check may have stopped a task, or may be keeping the task in the `starting` state.
///
/// Completed tasks count too, because Docker reports no error when an unhealthy program obeys the stop signal and exits
/// with code 0.
pub fn is_suspect(service: &Service, task: &Task) -> bool {
    let may_be = matches!(task.state, TaskState::Starting | TaskState::Complete) && !service.mode.is_job();
    task.container.is_some() && (task.was_unhealthy() || (may_be && service.health_check != HealthCheck::Disabled))
}

/// Returns the task whose health check may explain why a service is failing. Prefers a task on the current node, where
/// the check's output can be read.
pub fn suspect<'a>(world: &'a World, service: &Service) -> Option<&'a Task> {
    let health = world.health(&service.id)?;
    let is_well = matches!(health.state, HealthState::Ok | HealthState::Finished | HealthState::Stopped);
    let tasks = world.tasks(&service.id).iter().filter(|task| !is_well && *task.image == *service.image());
    tasks
        .filter(|task| is_suspect(service, task))
        .max_by_key(|task| (is_near(world, task), task.was_unhealthy(), task.created))
}

/// Returns the `docker exec` command line that opens a shell in a task's container, or `None` if the container is not
/// running.
///
/// `endpoint` is the address of the connected engine, and `node_host` is the value of the setting with that name.
pub fn shell_command(world: &World, task: &Task, endpoint: &str, node_host: &str) -> Option<Vec<String>> {
    let id = task.container.as_ref().filter(|_| matches!(task.state, TaskState::Starting | TaskState::Running))?;
    // The container ID comes from a worker node, and must not be mistaken for an option.
    if id.starts_with('-') {
        return None;
    }
    let is_local = endpoint.starts_with("unix://") && is_near(world, task);
    let host = if is_local { endpoint.to_owned() } else { engine_of(world, task, node_host)? };
    Some(["docker", "-H", &host, "exec", "-it", id, "sh"].map(str::to_owned).to_vec())
}

fn engine_of(world: &World, task: &Task, node_host: &str) -> Option<String> {
    let node = world.nodes.get(task.node.as_ref()?)?;
    Some(node_host.replace("{address}", &node.address).replace("{hostname}", &node.hostname))
}

impl Checkup {
    /// Returns the health check's command and last output as labelled lines. The result is empty if no health check is
    /// known, unless Docker reported the task as unhealthy.
    pub fn lines(&self, world: &World, task: &Task, node_host: &str) -> Vec<(&'static str, String)> {
        let command =
            self.command.clone().or_else(|| task.was_unhealthy().then(|| "the image's own health check".to_owned()));
        let Some(command) = command else { return Vec::new() };
        let last = match (&self.last, &task.container) {
            (Ok(last), _) => last.clone(),
            (Err(_), Some(id))
                if !is_near(world, task)
                    && let Some(host) = engine_of(world, task, node_host) =>
            {
                let docker = format!("docker -H {}", quoted(&host));
                format!(
                    "only available on the task's node: {docker} inspect -f '{{{{json .State.Health}}}}' {}",
                    quoted(id)
                )
            }
            (Err(why), _) => format!("unknown: {why}"),
        };
        vec![("check", command), ("output", last)]
    }
}
#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::TaskInputs;

    #[test]
    fn secret_variables_are_replaced_by_their_names() {
        let words = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let last = Ok((1, "AUTH hunter22\n  failed\x1b[2J".to_owned()));
        let found = Checkup::new(
            &words("CMD redis-cli -a hunter22 -n 1"),
            last,
            &TaskInputs::of_variables(["PW=hunter22", "DB=1"]),
        );
        assert_eq!(found.command.unwrap(), "redis-cli -a $PW -n 1");
        assert!(found.last.is_ok_and(|last| last.starts_with("exit 1: AUTH $PW failed") && !last.contains('\x1b')));
        assert_eq!(Checkup::new(&words("NONE"), Err(String::new()), &TaskInputs::default()).command, None);
    }

    #[test]
    fn a_password_is_hidden_wherever_it_appears_again() {
        let words = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let test = words("CMD check first second db://u:first@db --token third");
        let last = Ok((1, "third is wrong".to_owned()));
        let inputs =
            TaskInputs { command: words("--requirepass second"), ..TaskInputs::of_variables(["URL=db://u:first@db"]) };
        let found = Checkup::new(&test, last, &inputs);
        assert_eq!(found.command.unwrap(), "check *** *** db://u:***@db --token ***");
        assert_eq!(found.last.unwrap(), "exit 1: *** is wrong");
    }
}
