//! Tracks the health of the calls to a cluster: how long responses take, and whether the managers accept writes.

use std::sync::Mutex;
use std::time::Duration;

use pinnace_core::time::Time;
use pinnace_core::world::{AnswerTimes, CallHealth, FailedWrite};
use tokio::sync::watch;
use tokio::time::Instant;

use super::error::DockerError;
use crate::lock;

/// Response times and failed writes, shared by all clones of a client.
#[derive(Default)]
pub(super) struct CallMonitor {
    times: Mutex<AnswerTimes>,
    last_answer: Mutex<Option<Instant>>,
    health: watch::Sender<CallHealth>,
}

impl CallMonitor {
    /// Records how long a read took, and notifies subscribers if the cluster has become slow or has recovered.
    pub(super) fn answered(&self, sent: Time, answered: Time) {
        *lock(&self.last_answer) = Some(Instant::now());
        let slow = lock(&self.times).record(sent, answered);
        self.health.send_if_modified(|health| std::mem::replace(&mut health.slow, slow) != slow);
    }

    pub(super) fn has_just_answered(&self) -> bool {
        lock(&self.last_answer).is_some_and(|at| at.elapsed() < Duration::from_secs(1))
    }

    /// Records the result of a write. The first write that times out or finds no leader is remembered until a write
    /// succeeds.
    pub(super) fn wrote<T>(&self, sent: Time, done: &Result<T, DockerError>) {
        match done {
            Ok(_) => self.accepted(),
            Err(fault) if is_unaccepted(fault) => {
                self.health.send_if_modified(|health| {
                    let is_first = health.failed_write.is_none();
                    health.failed_write.get_or_insert_with(|| FailedWrite { since: sent, why: fault.to_string() });
                    is_first
                });
            }
            Err(_) => {}
        }
    }

    pub(super) fn follow(&self) -> watch::Receiver<CallHealth> {
        self.health.subscribe()
    }

    /// Clears the record of a failed write, because the managers accept writes again.
    pub(super) fn accepted(&self) {
        self.health.send_if_modified(|health| health.failed_write.take().is_some());
    }
}

/// True if a write timed out or found no leader. A refused request or a broken connection does not count.
fn is_unaccepted(fault: &DockerError) -> bool {
    let is_late = |message: &str| message.contains("DeadlineExceeded") || message.contains("deadline exceeded");
    match fault {
        DockerError::Timeout { .. } => true,
        DockerError::Http { status: 500.., message, .. } if is_late(message) => true,
        _ => fault.is_no_leader(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn only_writes_that_the_managers_leave_undone_count() {
        let http = |status, message: &str| {
            let body = serde_json::json!({ "message": message }).to_string();
            DockerError::http("x", status, body.as_bytes())
        };
        let what = || "x".to_owned();
        for (fault, is_known) in [
            (DockerError::Timeout { what: what(), after: Duration::from_secs(30) }, true),
            (http(500, "rpc error: code = DeadlineExceeded desc = context deadline exceeded"), true),
            (
                http(
                    500,
                    "rpc error: code = Unknown desc = raft: failed to process the request: node lost leader status",
                ),
                true,
            ),
            (http(500, "rpc error: code = Unknown desc = The swarm does not have a leader."), true),
            (http(500, "rpc error: code = Unknown desc = update out of sequence"), false),
            (http(403, "Forbidden"), false),
            (http(403, "authorization denied by plugin: deadline exceeded"), false),
            (http(400, "rpc error: code = InvalidArgument desc = invalid mount"), false),
            (DockerError::Broken { what: what(), address: what(), why: what() }, false),
            (DockerError::ReadOnly { what: what() }, false),
        ] {
            let calls = CallMonitor::default();
            let known = || calls.health.borrow().failed_write.as_ref().map(|write| write.since);
            calls.wrote::<()>(Time(5), &Err(fault.clone()));
            assert_eq!(known(), is_known.then_some(Time(5)), "{fault:?}");
            calls.wrote::<()>(Time(9), &Err(fault));
            assert_eq!(known(), is_known.then_some(Time(5)), "since the first one");
            calls.wrote(Time(10), &Ok(()));
            assert_eq!(known(), None);
        }
    }
}
