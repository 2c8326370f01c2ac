//! Ends the wait for a member whose PostgreSQL cannot start. Only the log shows this: Patroni keeps retrying, so the
//! task stays up and may even be healthy.
//!
//! `pinnace_core::swarm::databases::patroni` (`server_starts.rs`) decides when the log shows too many failed starts.

use std::time::Duration;

use pinnace_core::swarm::Task;
use pinnace_core::text::hint::Hint;
use pinnace_core::text::problem::Problem;

use crate::execute::run::ChangeRun;

/// The delay before the log is first read, by which time most healthy members have passed. `NEXT_READ` is the interval
/// afterwards.
const FIRST_READ: Duration = Duration::from_secs(10);
const NEXT_READ: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct FailedStarts {
    next_read: Option<Duration>,
}

impl FailedStarts {
    /// Returns a problem if the new task's log shows repeated failures to start PostgreSQL. A slow start is a single
    /// attempt, so it never fails this check.
    pub(super) async fn check(&mut self, run: &ChangeRun, at: usize, task: &Task) -> Option<Problem> {
        if run.now() < *self.next_read.get_or_insert(run.now() + FIRST_READ) {
            return None;
        }
        let found = run.read_output(&task.id).await;
        self.next_read = Some(run.now() + NEXT_READ);
        let failed = Some(found?.starts).filter(|starts| starts.keeps_failing())?.failed();
        let why = format!("PostgreSQL is not running: {failed} attempts to start it have failed");
        Some(Problem::new(why, Hint::server_logs(&run.name_of(at))))
    }
}
