//! Decides whether the last failed task lacked a resource, such as memory, disk space, a port or its image.

use std::time::Duration;

use crate::diagnosis::cause::suspect::{Cause, Link, Objection, Suspect};
use crate::swarm::postmortem::{StaleVolume, Topic};
use crate::swarm::reason::{
    Reason, missing_bind_source, reports_exit, reports_full_disk, reports_out_of_memory, reports_wrong_platform,
};
use crate::timeline::limits::SETTLED;

/// The exit code of a process that received SIGKILL. The kernel sends this signal when a container exceeds its memory
/// limit.
const KILLED: i64 = 137;

#[derive(Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(in crate::diagnosis::cause) struct FailureFacts<'a> {
    /// The error that Docker reports for the task.
    pub error: &'a str,
    pub exit_code: Option<i64>,
    /// What the error in the task's log is about.
    pub topic: Topic,
    pub log_error: &'a str,
    pub uptime: Duration,
    pub lacked_image: bool,
    /// True if the disk of the task's node was measured, and is full.
    pub is_disk_full: bool,
    /// True if the failure is over: a later task has stayed up on the same node, although the update is still paused.
    pub has_ended: bool,
    pub has_memory_limit: bool,
    /// Whether Docker reports an out-of-memory kill, or `None` if the container was not inspected.
    pub was_out_of_memory: Option<bool>,
    pub stale_volume: Option<&'a StaleVolume>,
}

impl<'a> FailureFacts<'a> {
    pub fn suspect(&self) -> Option<Suspect<'a>> {
        let (cause, link) = match Reason::of(self.error) {
            _ if reports_full_disk(self.error) => (Cause::Disk, Link::Proven),
            _ if let Some(path) = missing_bind_source(self.error) => (Cause::BindSource(path), Link::Proven),
            _ if let Some(volume) = self.stale_volume
                && !reports_exit(self.error) =>
            {
                (Cause::Volume(volume), Link::Proven)
            }
            // Up to Docker 29.5, every failed pull is reported as "No such image".
            _ if self.lacked_image && self.is_disk_full => (Cause::Disk, Link::Named),
            _ if self.lacked_image => (Cause::Image, Link::Proven),
            Reason::PortTaken => (Cause::Port, Link::Proven),
            _ if self.was_out_of_memory == Some(true) => (Cause::Memory, Link::Proven),
            _ if self.topic == Topic::Disk => (Cause::Disk, Link::Named),
            _ if [self.error, self.log_error].into_iter().any(reports_wrong_platform) => {
                (Cause::Platform, Link::Proven)
            }
            _ if self.topic == Topic::Memory && !self.may_be_kernel_kill() => (Cause::ProgramMemory, Link::Named),
            _ if self.topic == Topic::Memory || reports_out_of_memory(self.error) => (Cause::Memory, Link::Named),
            Reason::Unhealthy => return None,
            _ if self.may_have_hit_its_limit() => (Cause::Memory, Link::Named),
            _ => return None,
        };
        Some(Suspect { objection: self.has_ended.then_some(Objection::HasEnded), ..Suspect::new(cause, link) })
    }

    /// True if the kernel may have killed the task: the exit code is 137 (SIGKILL) or unknown. False for an unhealthy
    /// task, because Docker itself sends SIGKILL if such a task does not stop.
    fn may_be_kernel_kill(&self) -> bool {
        self.exit_code.is_none_or(|code| code == KILLED) && Reason::of(self.error) != Reason::Unhealthy
    }

    fn may_have_hit_its_limit(&self) -> bool {
        // Docker sometimes fails to report an out-of-memory kill of a container that had only just started.
        let is_ruled_out = self.was_out_of_memory.is_some() && self.uptime >= SETTLED;
        self.exit_code == Some(KILLED) && self.has_memory_limit && !is_ruled_out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_that_reports_a_lack_of_memory_and_exits_has_met_its_own_limit() {
        for (exit_code, was_out_of_memory, is_own) in
            [(134, None, true), (1, Some(false), true), (1, Some(true), false), (KILLED, None, false)]
        {
            let facts = FailureFacts {
                topic: Topic::Memory,
                exit_code: Some(exit_code),
                was_out_of_memory,
                ..FailureFacts::default()
            };
            assert_eq!(matches!(facts.suspect().unwrap().cause, Cause::ProgramMemory), is_own, "{exit_code}");
        }
    }

    #[test]
    fn a_kill_after_a_failed_health_check_is_not_the_kernels() {
        let error = "task: non-zero exit (137): dockerexec: unhealthy container";
        let killed = FailureFacts { error, exit_code: Some(KILLED), has_memory_limit: true, ..FailureFacts::default() };
        assert!(killed.suspect().is_none());
        let full_heap = FailureFacts { topic: Topic::Memory, ..killed };
        assert!(matches!(full_heap.suspect().unwrap().cause, Cause::ProgramMemory));
    }

    #[test]
    fn a_format_error_names_the_platform_wherever_it_is_reported() {
        let (text, plain) = ("exec /server: exec format error", FailureFacts::default());
        for facts in [FailureFacts { error: text, ..plain }, FailureFacts { log_error: text, ..plain }] {
            assert!(matches!(facts.suspect().unwrap().cause, Cause::Platform));
        }
    }

    #[test]
    fn the_engine_proves_a_lack_and_a_log_names_it() {
        let plain = FailureFacts { uptime: SETTLED, ..FailureFacts::default() };
        let killed = FailureFacts { exit_code: Some(137), has_memory_limit: true, ..plain };
        for (row, (facts, link)) in [
            (plain, None),
            (FailureFacts { error: "mkdir /x: no space left on device", ..plain }, Some(Link::Proven)),
            (
                FailureFacts { error: "No such image: a", lacked_image: true, is_disk_full: true, ..plain },
                Some(Link::Named),
            ),
            (FailureFacts { topic: Topic::Disk, ..plain }, Some(Link::Named)),
            (FailureFacts { lacked_image: true, ..plain }, Some(Link::Proven)),
            (FailureFacts { lacked_image: true, has_ended: true, ..plain }, None),
            (killed, Some(Link::Named)),
            (FailureFacts { has_memory_limit: false, ..killed }, None),
            (FailureFacts { was_out_of_memory: Some(true), ..killed }, Some(Link::Proven)),
            (FailureFacts { was_out_of_memory: Some(false), ..killed }, None),
            (FailureFacts { was_out_of_memory: Some(false), uptime: Duration::ZERO, ..killed }, Some(Link::Named)),
        ]
        .into_iter()
        .enumerate()
        {
            assert_eq!(facts.suspect().filter(Suspect::holds).and_then(|suspect| suspect.link), link, "row {row}");
        }
    }
}
