//! Sorts the lines of a followed log by time. The engine sends the lines of several tasks in the order in which they
//! reach it.

use std::collections::VecDeque;
use std::time::Duration;

use crate::time::Time;

/// How long a log line waits for earlier lines from other tasks.
pub const WINDOW: Duration = Duration::from_secs(2);

/// True if a log line with the timestamp `at` came too late to be put in order. That is the case if the line is more
/// than `WINDOW` older than `newest`, the latest timestamp so far.
pub fn is_late(at: Time, newest: Time) -> bool {
    newest.since(at) > WINDOW
}

/// Delays log lines so that earlier lines from other tasks can overtake them. The buffer is for outputs that cannot
/// insert a line afterwards.
#[derive(Debug)]
pub struct ReorderBuffer<T> {
    /// The buffered lines, sorted by timestamp.
    waiting: VecDeque<WaitingLine<T>>,
    /// The timestamp of the newest line that has left the buffer.
    newest: Option<Time>,
}

#[derive(Debug)]
struct WaitingLine<T> {
    arrived: Time,
    /// The line's timestamp or, if it has none, the timestamp of the line before it.
    at: Option<Time>,
    line: T,
}

impl<T> Default for ReorderBuffer<T> {
    fn default() -> Self {
        Self { waiting: VecDeque::new(), newest: None }
    }
}

impl<T> ReorderBuffer<T> {
    /// Adds a line with the timestamp `at` that arrived at `now`. A line without a timestamp goes after the newest
    /// buffered line.
    pub fn push(&mut self, at: Option<Time>, line: T, now: Time) {
        let at = at.or_else(|| self.waiting.back()?.at);
        let later = self.waiting.iter().rev().take_while(|known| known.at > at).count();
        self.waiting.insert(self.waiting.len() - later, WaitingLine { arrived: now, at, line });
    }

    /// Removes and returns the lines that have waited long enough. The flag is true for a line that is out of order,
    /// because a later line was already released.
    pub fn release(&mut self, now: Time) -> Vec<(T, bool)> {
        let due = self.waiting.iter().rposition(|line| now.since(line.arrived) >= WINDOW).map_or(0, |at| at + 1);
        self.take(due)
    }

    pub fn count(&self) -> usize {
        self.waiting.len()
    }

    pub fn release_all(&mut self) -> Vec<(T, bool)> {
        self.take(self.waiting.len())
    }

    fn take(&mut self, count: usize) -> Vec<(T, bool)> {
        let late = |line: WaitingLine<T>| {
            let is_late = line.at.zip(self.newest).is_some_and(|(at, newest)| at < newest);
            self.newest = self.newest.max(line.at);
            (line.line, is_late)
        };
        self.waiting.drain(..count).map(late).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_wait_for_earlier_ones_of_other_tasks() {
        let mut buffer = ReorderBuffer::default();
        let texts = |lines: Vec<(&str, bool)>| -> String {
            let text = |(line, late): &(&str, bool)| (*line).to_owned() + if *late { "!" } else { "" };
            lines.iter().map(text).collect()
        };
        buffer.push(Some(Time(1000)), "a", Time(1000));
        buffer.push(Some(Time(1500)), "c", Time(1500));
        buffer.push(None, "d", Time(1500));
        buffer.push(Some(Time(1200)), "b", Time(2000));
        assert_eq!(texts(buffer.release(Time(2900))), "");
        assert_eq!(texts(buffer.release(Time(3000))), "a");
        assert_eq!(texts(buffer.release(Time(3500))), "bcd", "what is due takes the earlier lines along");
        buffer.push(Some(Time(1100)), "e", Time(3600));
        buffer.push(Some(Time(3500)), "f", Time(3600));
        assert_eq!(texts(buffer.release_all()), "e!f");
    }
}
