//! The turns of a watch's readings of logs. Each task needs a connection, and a round would open hundreds at once.

use std::pin::pin;
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::time::timeout;

/// The tasks whose logs are read at a time.
const TASKS: u32 = 32;
/// The time after which a reading gives up its turn and goes on: a node that does not answer must not hold up the others.
const TURN: Duration = Duration::from_secs(1);

pub(super) struct LogTurns(Semaphore);

impl Default for LogTurns {
    fn default() -> Self {
        Self(Semaphore::new(TASKS as usize))
    }
}

impl LogTurns {
    /// Carries out a reading of so many tasks once it is its turn.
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
