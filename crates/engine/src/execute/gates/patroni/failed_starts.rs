//! Ends the wait for a member whose PostgreSQL cannot start. Patroni keeps trying, so the task stays up and may even be healthy.

use std::time::Duration;

use pinnace_core::swarm::Task;
use pinnace_core::text::hint::Hint;
use pinnace_core::text::problem::Problem;

use crate::execute::run::ChangeRun;

/// The time before the first reading of the log, which spares most healthy members that, and between later readings.
const FIRST_READ: Duration = Duration::from_secs(10);
const NEXT_READ: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct FailedStarts {
    next_read: Option<Duration>,
}

impl FailedStarts {
    /// Returns the failure of the step, once the log of its new task shows one. A slow start is a single attempt, and never fails here.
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
