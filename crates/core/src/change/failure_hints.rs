//! Advice for a task that stays pending or has failed, chosen by the task's error message.
//!
//! The matched texts come from swarmkit's scheduler (`manager/scheduler/filter.go`).

use crate::swarm::reason::{Reason, exit_code};
use crate::text::command::Command;
use crate::text::hint::Hint;

pub(super) fn activate() -> Hint {
    "activate the node with " + Command::activate_a_node()
}

pub(super) fn for_pending(error: &str, service: &str) -> Option<Hint> {
    const KNOWN: [(&str, &str); 7] = [
        ("scheduling constraints not satisfied", "activate or label a node, or remove the constraint"),
        ("not available for new tasks", "activate a node"),
        ("insufficient resources", "free CPU or memory on the nodes, or lower the service's reservations"),
        ("unsupported platform", "use an image that is built for the nodes' platform"),
        ("host-mode port already in use", "the port is used by another service, or by this service's old task"),
        ("max replicas per node", "add a node, or raise the service's `max_replicas_per_node`"),
        ("missing plugin", "install the service's volume or network driver on the nodes"),
    ];
    let (_, advice) = KNOWN.iter().find(|(words, _)| error.contains(words))?;
    Some(Hint::from(advice) + "; " + Command::WhyPending(service.to_owned()).shows("why each node was ruled out"))
}

/// Returns advice for a failed task. `error` is Docker's error message for the task.
pub fn for_failure(error: &str, service: &str) -> Hint {
    let advice = match Reason::of(error) {
        Reason::StartCancelled => "try again: Docker aborted the start of a task, which is not a fault of the image",
        Reason::NoAddress => "run fewer tasks in the service's networks, or move it to a network with a larger subnet",
        Reason::Unhealthy => {
            "the health check fails: check its command, and whether the service needs a longer `start_period`"
        }
        Reason::Exited if exit_code(error) == Some(137) => {
            "the task was killed, possibly for lack of memory: check the service's memory limit"
        }
        Reason::Exited => return Hint::pointing_to_logs("the program exited: check the service's logs"),
        Reason::MissingBindSource => "create that directory on the node, or run the service on a node that has it",
        Reason::MissingSecret => "give the service a secret or config that exists",
        Reason::UnknownUser => "set a user that exists in the image",
        Reason::Evicted => "check the node's labels and availability",
        Reason::Pull => {
            return "the node could not pull the image: "
                + Command::Check(service.to_owned()).shows("the likely reason");
        }
        Reason::NotStarted => "the service's command cannot start in this image: check the command and the entrypoint",
        Reason::PortTaken => "free that port on the node, or publish another one",
        Reason::Volume => "check the volume's options, and that the node can reach the storage server",
        Reason::LogDriver => "check the log driver's options, and that the node can reach the log server",
        Reason::Network => {
            "the node could not connect the task to its network: check the Docker daemon's log on that node"
        }
        Reason::DiskFull => "free disk space on the node",
        Reason::ContainerLost | Reason::Other => "check the service's tasks and logs",
    };
    advice.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_reason_of_the_scheduler_has_its_help() {
        let other = for_pending("something new", "api");
        for reason in [
            "no suitable node (scheduling constraints not satisfied on 3 nodes)",
            "no suitable node (1 node not available for new tasks)",
            "no suitable node (insufficient resources on 3 nodes)",
            "no suitable node (unsupported platform on 3 nodes)",
            "no suitable node (host-mode port already in use on 3 nodes)",
            "no suitable node (max replicas per node limit exceed)",
            "no suitable node (missing plugin on 3 nodes)",
        ] {
            assert_ne!(for_pending(reason, "api"), other, "{reason}");
        }
    }

    #[test]
    fn every_known_failure_has_its_help() {
        let other = for_failure("something new", "api");
        for why in [
            "No such image: r/a:1",
            "task: non-zero exit (1)",
            "task: non-zero exit (137): dockerexec: unhealthy container",
            "starting container failed: failed to create shim task: OCI runtime create failed",
            "invalid mount config for type \"bind\": bind source path does not exist: /nosuch/dir",
            "starting container failed: unable to find user nosuchuser",
            "assigned node no longer meets constraints",
        ] {
            assert_ne!(for_failure(why, "api"), other, "{why}");
        }
        assert!(
            for_failure("task: non-zero exit (137): dockerexec: unhealthy container", "api").contains("health check")
        );
    }
}
