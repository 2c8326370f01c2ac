//! Limits how many task logs a cluster watch reads at once. Each task needs its own connection, so one round of queries
//! could otherwise open hundreds.

use std::pin::pin;
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::time::timeout;

/// The maximum number of tasks whose logs are read concurrently.
const TASKS: u32 = 32;
/// How long a log read counts against the concurrency limit. A slower read continues outside the limit, so that an
/// unresponsive node does not block the others.
const TURN: Duration = Duration::from_secs(1);

pub(super) struct LogTurns(Semaphore);

impl Default for LogTurns {
    fn default() -> Self {
        Self(Semaphore::new(TASKS as usize))
    }
}

impl LogTurns {
    /// Waits until there is capacity to read the logs of `tasks` tasks, then runs `reading`.
    pub(super) async fn read<T>(&self, tasks: usize, reading: impl Future<Output = T>) -> T {
        let turn = self.0.acquire_many(u32::try_from(tasks).map_or(TASKS, |tasks| tasks.min(TASKS))).await;
        let mut reading = pin!(reading);
        let early = timeout(TURN, &mut reading).await;
        drop(turn);
        match early {
            Ok(result) => result,
            Err(_) => reading.await,
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;
    use tokio::time::{Instant, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn readings_take_turns_and_a_slow_one_gives_up_its_turn() {
        for (tasks, takes, last_begins) in [(1, 100, 0), (8, 100, 200), (8, 60_000, 2000), (99, 100, 1100)] {
            let (turns, start) = (LogTurns::default(), Instant::now());
            let reading = || async {
                let began = start.elapsed().as_millis();
                sleep(Duration::from_millis(takes)).await;
                began
            };
            let began = join_all((0..12).map(|_| turns.read(tasks, reading()))).await;
            assert_eq!(began[11], last_begins, "{tasks} tasks that take {takes} ms");
        }
    }
}
