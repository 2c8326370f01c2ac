//! Holds the lines of several clusters until they can be printed in time order.

use std::time::Duration;
use std::{fmt, io};

use pinnace_core::swarm::logs::ReorderBuffer;
use pinnace_core::time::Time;
use pinnace_engine::clock::Clock;
use pinnace_engine::logs::LineSorter;

/// How many lines wait in memory. More lines than this arrive together only if a long period was requested.
const MOST_WAITING: usize = 10_000;

/// A line usually waits two seconds for earlier lines. A long backlog is sorted as a whole instead, in bounded memory.
pub struct MergeBuffer {
    clock: Clock,
    waiting: ReorderBuffer<(Option<Time>, String)>,
    /// The sorted backlog, and when it began.
    backlog: Option<(LineSorter, Time)>,
    /// The lines for stderr, which need no order.
    pub(crate) notes: Vec<String>,
}

impl fmt::Debug for MergeBuffer {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("MergeBuffer").finish_non_exhaustive()
    }
}

impl MergeBuffer {
    pub(crate) fn new(clock: Clock) -> Self {
        Self { clock, waiting: ReorderBuffer::default(), backlog: None, notes: Vec::new() }
    }

    pub(super) fn push(&mut self, at: Option<Time>, text: String) {
        let now = self.clock.now();
        self.waiting.push(at, (at, text), now);
        if self.backlog.is_some() || self.waiting.count() > MOST_WAITING {
            let (sorter, _) = self.backlog.get_or_insert_with(|| (LineSorter::default(), now));
            for ((at, text), _) in self.waiting.release_all() {
                sorter.push(at.unwrap_or(now), text);
            }
        }
    }

    /// Passes the lines that are due to `print`, each with a flag that marks a late line. A backlog is due after
    /// `patience`. Returns false once `print` has returned false.
    pub(crate) fn release(&mut self, patience: Duration, print: impl Fn(&str, bool) -> bool) -> io::Result<bool> {
        let now = self.clock.now();
        let mut is_open = true;
        if let Some((mut sorter, _)) = self.backlog.take_if(|(_, began)| now.since(*began) >= patience) {
            sorter.drain(|_, text| {
                is_open = print(text, false);
                is_open
            })?;
        }
        let due = if patience.is_zero() { self.waiting.release_all() } else { self.waiting.release(now) };
        Ok(is_open && due.iter().all(|((_, text), is_late)| print(text, *is_late)))
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_long_backlogs_of_two_clusters_are_merged() {
        let (mut buffer, printed) = (MergeBuffer::new(Clock::tokio()), RefCell::new(Vec::new()));
        let print = |text: &str, _| {
            printed.borrow_mut().push(text.parse::<i64>().unwrap());
            true
        };
        for first in [0, 1] {
            for at in (first..30_000).step_by(2) {
                buffer.push(Some(Time(at)), at.to_string());
            }
            assert!(buffer.waiting.count() <= MOST_WAITING);
            tokio::time::sleep(Duration::from_secs(5)).await;
            buffer.release(Duration::MAX, print).unwrap();
        }
        buffer.release(Duration::ZERO, print).unwrap();
        assert!(printed.take().into_iter().eq(0..30_000));
    }
}
