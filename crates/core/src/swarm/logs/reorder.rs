//! The order of lines that arrive while a log is followed: the engine sends those of several tasks as they come.

use std::collections::VecDeque;
use std::time::Duration;

use crate::time::Time;

/// The time within which lines of different tasks are put in order.
pub const WINDOW: Duration = Duration::from_secs(2);

/// Returns whether a line came too late to be put in its place, after a line of the time `newest`.
pub fn is_late(at: Time, newest: Time) -> bool {
    newest.since(at) > WINDOW
}

/// Lines that wait for earlier ones of other sources, for an output that cannot insert a line.
#[derive(Debug)]
pub struct ReorderBuffer<T> {
    /// The lines in the order of their times.
    waiting: VecDeque<WaitingLine<T>>,
    /// The time of the newest line that was released.
    newest: Option<Time>,
}

#[derive(Debug)]
struct WaitingLine<T> {
    arrived: Time,
    /// The line's time; that of the line before it if it has none.
    at: Option<Time>,
    line: T,
}

impl<T> Default for ReorderBuffer<T> {
    fn default() -> Self {
        Self { waiting: VecDeque::new(), newest: None }
    }
}

impl<T> ReorderBuffer<T> {
    /// Adds a line of this time that arrived at `now`. A line without a time stays behind the newest one.
    pub fn push(&mut self, at: Option<Time>, line: T, now: Time) {
        let at = at.or_else(|| self.waiting.back()?.at);
        let later = self.waiting.iter().rev().take_while(|known| known.at > at).count();
        self.waiting.insert(self.waiting.len() - later, WaitingLine { arrived: now, at, line });
    }

    /// Removes the lines that waited long enough, each with whether an output already has a later line.
    pub fn release(&mut self, now: Time) -> Vec<(T, bool)> {
        let due = self.waiting.iter().rposition(|line| now.since(line.arrived) >= WINDOW).map_or(0, |at| at + 1);
        self.take(due)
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
