//! Stores log lines in time order and in bounded memory, and tracks which lines pass the filter and which match the
//! search.

use std::collections::VecDeque;
use std::sync::OnceLock;

use pinnace_core::diagnosis::last_words::json_message;
use pinnace_core::swarm::logs::{ColouredText, LogEntry, is_late};
use pinnace_core::time::Time;

use crate::filter::TextFilter;

/// The maximum number of lines kept. The oldest lines are dropped first.
const MOST_LINES: usize = 100_000;

/// The maximum total size of the lines' texts, in bytes.
const MOST_BYTES: usize = 24 << 20;

/// A log line's number, which does not change when older lines are dropped.
pub(crate) type LineNumber = u64;

/// The received log lines, with indexes of the lines that pass the filter and of those that match the search.
#[derive(Clone, Debug, Default)]
pub struct LogBuffer {
    lines: VecDeque<BufferedLine>,
    first: LineNumber,
    bytes: usize,
    /// True if the reader left out older lines, or if the buffer has dropped some.
    lacks_older_lines: bool,
    /// True if JSON lines are shown in full, rather than only their message.
    is_raw: bool,
    filter: TextFilter,
    /// If set, only the lines of the task with this id are shown.
    only: Option<String>,
    /// The numbers of the lines that pass the text and task filters, or `None` if no filter is set.
    shown: Option<VecDeque<LineNumber>>,
    search: TextFilter,
    /// The numbers of the shown lines that match the search.
    matches: VecDeque<LineNumber>,
}

/// A log line with its sort key.
#[derive(Clone, Debug)]
pub struct BufferedLine {
    pub entry: LogEntry,
    /// The sort key, which is normally the line's timestamp. A late or undated line gets the sort key of the preceding
    /// line.
    order: i64,
    /// True if the line arrived too late to be sorted in by its timestamp.
    pub is_late: bool,
    /// The message field of a JSON line, extracted when the line is first displayed.
    message: OnceLock<Option<Box<ColouredText>>>,
}

impl BufferedLine {
    /// Returns the text to display. For a JSON line, that is only the message unless `is_raw` is true.
    pub(crate) fn text(&self, is_raw: bool) -> &ColouredText {
        let raw = &self.entry.text;
        if is_raw {
            return raw;
        }
        let message =
            self.message.get_or_init(|| json_message(raw.as_str()).map(|text| Box::new(ColouredText::read(&text))));
        message.as_deref().unwrap_or(raw)
    }
}

impl LogBuffer {
    /// Inserts lines in time order, and adjusts the line numbers in `marks` so that they still point to the same lines.
    /// Unless `is_past` is true, a line that arrives too late is appended and flagged instead.
    pub(crate) fn add(&mut self, entries: Vec<LogEntry>, is_past: bool, marks: &mut [&mut LineNumber]) {
        let newest = self.lines.back().map_or(i64::MIN, |line| line.order);
        let mut before = newest;
        let mut added: Vec<BufferedLine> = Vec::with_capacity(entries.len());
        for entry in entries {
            let at = entry.at.map(|at| at.0);
            let is_late = !is_past && at.is_some_and(|at| newest > i64::MIN && is_late(Time(at), Time(newest)));
            let order = if is_late { newest } else { at.unwrap_or(before) };
            before = order;
            self.bytes += entry.text.bytes();
            added.push(BufferedLine { entry, order, is_late, message: OnceLock::new() });
        }
        added.sort_by_key(|line| line.order);
        let Some(earliest) = added.first().map(|line| line.order) else { return };
        let place = self.lines.partition_point(|line| line.order <= earliest);
        self.merge(place, added, marks);
        self.select_from(place);
        self.drop_oldest(marks);
    }

    pub(crate) fn set_lacks_older_lines(&mut self, lacks: bool) {
        self.lacks_older_lines = lacks;
    }

    pub(crate) fn lacks_older_lines(&self) -> bool {
        self.lacks_older_lines
    }

    /// Merges the sorted `added` lines into the existing lines from index `place` on.
    fn merge(&mut self, place: usize, added: Vec<BufferedLine>, marks: &mut [&mut LineNumber]) {
        let mut added = added.into_iter().peekable();
        let old = self.lines.split_off(place);
        let moved: Vec<LineNumber> = marks.iter().map(|mark| **mark).collect();
        for (number, line) in (self.first + place as u64..).zip(old) {
            while let Some(earlier) = added.next_if(|earlier| earlier.order < line.order) {
                self.lines.push_back(earlier);
            }
            for (mark, before) in marks.iter_mut().zip(&moved).filter(|(_, before)| **before == number) {
                **mark = before + (self.first + self.lines.len() as u64 - number);
            }
            self.lines.push_back(line);
        }
        self.lines.extend(added);
    }

    fn drop_oldest(&mut self, marks: &mut [&mut LineNumber]) {
        while self.lines.len() > MOST_LINES || self.bytes > MOST_BYTES {
            let Some(line) = self.lines.pop_front() else { return };
            self.bytes -= line.entry.text.bytes();
            self.first += 1;
            self.lacks_older_lines = true;
        }
        let first = self.first;
        let is_gone = |number: Option<&LineNumber>| number.is_some_and(|number| *number < first);
        for numbers in self.shown.iter_mut().chain([&mut self.matches]) {
            while is_gone(numbers.front()) {
                numbers.pop_front();
            }
        }
        for mark in marks {
            **mark = first.max(**mark);
        }
    }

    /// Applies the filter and the search again to the lines from index `place` on.
    fn select_from(&mut self, place: usize) {
        let from = self.first + place as u64;
        for numbers in self.shown.iter_mut().chain([&mut self.matches]) {
            numbers.truncate(numbers.partition_point(|number| *number < from));
        }
        if self.shown.is_none() && self.search.is_empty() {
            return;
        }
        for (number, line) in (from..).zip(self.lines.range(place..)) {
            if self.only.as_ref().is_some_and(|only| *only != line.entry.task.id) {
                continue;
            }
            // The filter and the search match what is shown, which includes the task's label in front of a line.
            let parts = [line.text(self.is_raw).as_str(), &line.entry.task.member, &line.entry.task.short_name()];
            if let Some(shown) = &mut self.shown {
                if !self.filter.passes(parts) {
                    continue;
                }
                shown.push_back(number);
            }
            if !self.search.is_empty() && self.search.passes(parts) {
                self.matches.push_back(number);
            }
        }
    }

    /// Shows only the lines that match this filter text. An empty text shows all lines.
    pub(crate) fn set_filter(&mut self, text: &str) {
        self.filter = TextFilter::read(text);
        self.select_all();
    }

    pub(crate) fn is_raw(&self) -> bool {
        self.is_raw
    }

    /// Switches between whole JSON lines and their messages.
    pub(crate) fn toggle_raw(&mut self) {
        self.is_raw = !self.is_raw;
        self.select_all();
    }

    /// Shows only the lines of this task; `None` shows all tasks.
    pub(crate) fn set_task(&mut self, task: Option<String>) {
        self.only = task;
        self.select_all();
    }

    fn select_all(&mut self) {
        let is_limited = self.only.is_some() || !self.filter.is_empty();
        self.shown = is_limited.then(VecDeque::new);
        self.select_from(0);
    }

    pub(crate) fn set_search(&mut self, text: &str) {
        self.search = TextFilter::literal(text);
        self.matches.clear();
        self.select_from(0);
    }

    /// Keeps only the lines of tasks for which `is_gone` returns true. Docker has removed those tasks, so their lines
    /// could not be read again.
    pub(crate) fn keep_only(&mut self, is_gone: impl Fn(&str) -> bool) {
        self.lines.retain(|line| !line.entry.task.id.is_empty() && is_gone(&line.entry.task.id));
        self.bytes = self.lines.iter().map(|line| line.entry.text.bytes()).sum();
        self.select_all();
    }

    /// Returns the number of stored lines, ignoring the filters.
    pub fn len(&self) -> usize {
        self.lines.len()
    }

    pub fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Returns the number of lines that pass the text and task filters.
    pub(crate) fn count_shown(&self) -> usize {
        self.shown.as_ref().map_or(self.lines.len(), VecDeque::len)
    }

    pub(crate) fn nth_shown(&self, nth: usize) -> Option<LineNumber> {
        match &self.shown {
            Some(shown) => shown.get(nth).copied(),
            None => (nth < self.lines.len()).then(|| self.first + nth as u64),
        }
    }

    /// Returns a line's index among the lines that pass the filters. For a hidden line, returns the index of the next
    /// shown line.
    pub(crate) fn place_shown(&self, number: LineNumber) -> usize {
        match &self.shown {
            Some(shown) => shown.partition_point(|shown| *shown < number),
            None => usize::try_from(number.saturating_sub(self.first)).unwrap_or(usize::MAX).min(self.lines.len()),
        }
    }

    pub fn line(&self, number: LineNumber) -> Option<&BufferedLine> {
        self.lines.get(usize::try_from(number.checked_sub(self.first)?).ok()?)
    }

    /// Returns the lines that pass the filters, the oldest first.
    pub fn shown(&self) -> impl DoubleEndedIterator<Item = &BufferedLine> {
        (0..self.count_shown()).filter_map(|nth| self.line(self.nth_shown(nth)?))
    }

    /// Returns the numbers of the shown lines that match the search, in ascending order.
    pub(crate) fn matches(&self) -> &VecDeque<LineNumber> {
        &self.matches
    }

    pub fn filter(&self) -> &TextFilter {
        &self.filter
    }

    pub(crate) fn search(&self) -> &TextFilter {
        &self.search
    }

    /// Returns the id of the task that the log is limited to, or `None` if all tasks are shown.
    pub fn task(&self) -> Option<&str> {
        self.only.as_deref()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use pinnace_core::swarm::logs::{ColouredText, LogOrigin, LoggedTask};

    use super::*;

    fn line(at: impl Into<Option<i64>>, task: &str, text: &str) -> LogEntry {
        let task = Arc::new(LoggedTask { id: task.to_owned(), ..LoggedTask::default() });
        LogEntry { at: at.into().map(Time), task, origin: LogOrigin::Out, text: ColouredText::read(text) }
    }

    fn text(buffer: &LogBuffer) -> String {
        buffer.shown().map(|line| line.entry.text.as_str().to_owned() + if line.is_late { "!" } else { "" }).collect()
    }

    #[test]
    fn existing_lines_are_merged_and_new_ones_within_the_window() {
        let mut buffer = LogBuffer::default();
        buffer.add(vec![line(1000, "1", "a"), line(9000, "1", "d"), line(None, "1", "e")], true, &mut []);
        let (mut top, mut end) = (1, 2);
        buffer.add(vec![line(2000, "2", "b"), line(None, "2", "c")], true, &mut [&mut top, &mut end]);
        assert_eq!((text(&buffer).as_str(), top, end), ("abcde", 3, 4), "marks stay with their lines");
        buffer.add(vec![line(8000, "2", "x"), line(6000, "2", "y")], false, &mut []);
        assert_eq!(text(&buffer), "abcxdey!");
    }

    #[test]
    fn selections_follow_the_lines() {
        let mut buffer = LogBuffer::default();
        buffer.set_search("ERROR");
        buffer.add(vec![line(1, "1", "error 1"), line(5, "2", "fine"), line(9, "2", "Error 2")], true, &mut []);
        assert_eq!(buffer.matches(), &[0, 2]);
        buffer.add(vec![line(3, "2", "error 3")], false, &mut []);
        assert_eq!(buffer.matches(), &[0, 1, 3]);
        buffer.set_task(Some("2".to_owned()));
        assert_eq!((text(&buffer).as_str(), buffer.matches().len()), ("error 3fineError 2", 2));
        buffer.set_filter("!fine");
        assert_eq!((buffer.count_shown(), buffer.place_shown(2), buffer.nth_shown(1)), (2, 1, Some(3)));
        buffer.keep_only(|task| task == "1");
        buffer.set_task(None);
        assert_eq!(text(&buffer), "error 1");
    }

    #[test]
    fn old_lines_are_dropped() {
        let mut buffer = LogBuffer::default();
        buffer.set_filter("7");
        let mut mark = 3;
        let lines = (0..130_000).map(|at| line(at, "1", &at.to_string())).collect();
        buffer.add(lines, true, &mut [&mut mark]);
        assert_eq!((buffer.len(), mark, buffer.nth_shown(0)), (MOST_LINES, 30_000, Some(30_007)));
        let long = "x".repeat(1 << 20);
        buffer.add((0..30).map(|at| line(200_000 + at, "1", &long)).collect(), true, &mut []);
        assert!(buffer.len() < 30, "{}", buffer.len());
    }
}
