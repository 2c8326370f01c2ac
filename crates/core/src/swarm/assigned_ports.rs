//! Finds the port numbers that Docker assigned where a spec publishes a port without a number.

use std::collections::BTreeSet;

use super::{PublishedPort, Service, Task, TaskState};
use crate::text::clean;

impl Service {
    /// Formats the service's published ports for a table column, such as `443:8443, 53:53/udp`.
    pub fn describe_ports(&self, tasks: &[Task]) -> String {
        clean(&self.published_ports(tasks).iter().map(|port| format!("{port:#}")).collect::<Vec<_>>().join(", "))
    }

    /// Returns the service's published ports, including the numbers that Docker assigned where the spec has none. In
    /// host mode, Docker assigns a separate number to each task.
    pub fn published_ports(&self, tasks: &[Task]) -> Vec<PublishedPort> {
        let mut ports = Vec::new();
        for port in self.names.assigned_ports.as_deref().unwrap_or(&self.names.ports) {
            let chosen = if port.published.is_none() { host_numbers(port, tasks) } else { BTreeSet::new() };
            if chosen.is_empty() {
                ports.push(port.clone());
            }
            ports.extend(chosen.into_iter().map(|number| PublishedPort { published: Some(number), ..port.clone() }));
        }
        ports
    }
}

fn host_numbers(asked: &PublishedPort, tasks: &[Task]) -> BTreeSet<u16> {
    let running = tasks.iter().filter(|task| task.state == TaskState::Running);
    let ports = running.filter_map(|task| task.host_ports.as_deref()).flatten();
    ports
        .filter(|port| port.target == asked.target && port.protocol == asked.protocol)
        .filter_map(|port| port.published)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_port_has_the_numbers_of_the_tasks_that_run() {
        let ports = |number: u16| {
            PublishedPort::of_endpoint(
                &serde_json::json!({ "Ports": [{ "TargetPort": 80, "PublishedPort": number, "PublishMode": "host" }] }),
            )
        };
        let mut service = crate::sample::service("web", "web:1");
        service.names.ports = ports(0);
        let task = |number, state| Task {
            host_ports: Some(ports(number).into()),
            ..crate::sample::task("t", &service, "", state, 5)
        };
        assert_eq!(service.describe_ports(&[]), "auto:80 (host)");
        let tasks = [task(32770, TaskState::Running), task(32768, TaskState::Failed), task(32769, TaskState::Running)];
        assert_eq!(service.describe_ports(&tasks), "32769:80 (host), 32770:80 (host)");
    }
}
