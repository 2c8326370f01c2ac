//! Filters log lines, puts them in time order, and prints them.

use std::collections::BTreeSet;
use std::io;

use pinnace_core::swarm::logs::{LONGEST_LINE, LogEntry, LogGap, LogNews, LogOrigin, ReorderBuffer, find};
use pinnace_core::text::name_list::counted;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::size::size;
use pinnace_core::time::Time;
use pinnace_core::wire::v1::LogLineOutput;
use pinnace_engine::clock::Clock;
use pinnace_engine::logs::LineSorter;

use crate::cli::args::LogsArgs;
use crate::cli::connect::session::offset;
use crate::cli::{Failure, trouble};
use crate::out::{Out, Printer};

pub(super) struct LogPrinter<'a> {
    out: &'a Printer,
    clock: Clock,
    args: &'a LogsArgs,
    /// The `--grep` text in lower case. If empty, every line matches.
    wanted: String,
    /// The task slot whose lines are printed, or `None` for all slots.
    slot: Option<u64>,
    order: LineOrder,
    /// The time of the last line that had one. A line without a time stays after that line.
    last_time: Time,
    read: usize,
    matched: usize,
    /// How many lines of each task were read, if a default limit has left out older lines.
    limit: Option<u32>,
    /// The last list of gaps, whose entries have all been reported.
    gaps: Vec<LogGap>,
    has_warned_of_cut: bool,
    is_open: bool,
    /// Why the sorted lines could not be read back.
    fault: Option<io::Error>,
}

/// How lines are put in time order.
enum LineOrder {
    /// The existing lines are held until all of them have been read.
    Existing(LineSorter),
    /// New lines are held briefly, so that earlier lines from other tasks can go first.
    New { waiting: ReorderBuffer<LogEntry>, tasks: BTreeSet<String> },
}

impl<'a> LogPrinter<'a> {
    pub(super) fn new(out: &'a Printer, clock: Clock, args: &'a LogsArgs, slot: Option<u64>) -> Self {
        Self {
            out,
            clock,
            args,
            wanted: args.grep.as_ref().map_or_default(|text| text.to_lowercase()),
            slot,
            order: LineOrder::Existing(LineSorter::default()),
            last_time: Time::default(),
            read: 0,
            matched: 0,
            limit: None,
            gaps: Vec::new(),
            has_warned_of_cut: false,
            is_open: true,
            fault: None,
        }
    }

    pub(super) fn take(&mut self, news: LogNews) {
        match news {
            LogNews::Lines { lines, .. } => {
                for line in lines {
                    self.add(line);
                }
                self.print_due();
            }
            LogNews::InOrder | LogNews::Complete => {
                self.print_sorted();
                if let LineOrder::Existing(_) = self.order {
                    self.order = LineOrder::New { waiting: ReorderBuffer::default(), tasks: BTreeSet::new() };
                }
                // Say this below the lines, where the operator is looking.
                if let Some(count) = self.limit.take().filter(|_| self.is_open) {
                    let how = "`--since` or `--tail all` reads more";
                    self.out.remark(&format!("only the last {count} lines of each task were read; {how}"));
                }
            }
            LogNews::OnlyLast(count) => self.limit = self.args.tail.is_none().then_some(count),
            LogNews::Gaps(gaps) => {
                for gap in gaps.iter().filter(|gap| !self.gaps.contains(gap)) {
                    self.out.warn(&format!("lines missing from {} ({})", gap.source, gap.reason), "");
                }
                self.gaps = gaps;
            }
        }
    }

    pub fn has_gaps(&self) -> bool {
        !self.gaps.is_empty()
    }

    fn add(&mut self, line: LogEntry) {
        self.last_time = line.at.unwrap_or(self.last_time);
        if !self.passes(&line) {
            return;
        }
        match &mut self.order {
            LineOrder::New { waiting, tasks } => {
                tasks.insert(line.task.id.clone());
                waiting.push(line.at, line, self.clock.now());
            }
            LineOrder::Existing(sorter) => sorter.push(self.last_time, text_of(self.out, &line, false)),
        }
    }

    /// Counts a line, and returns true if the line passes the filters.
    fn passes(&mut self, line: &LogEntry) -> bool {
        if self.slot.is_some_and(|slot| line.task.slot != Some(slot)) {
            return false;
        }
        let is_match = self.wanted.is_empty() || find(line.text.as_str(), &self.wanted, 0).is_some();
        if !is_match && line.text.is_cut() && !std::mem::replace(&mut self.has_warned_of_cut, true) {
            let most = size(LONGEST_LINE as u64);
            let warning = format!("some lines are longer than {most}; only the first {most} of each line was searched");
            self.out.warn(&warning, "");
        }
        self.read += 1;
        self.matched += usize::from(is_match);
        is_match
    }

    /// Prints the existing lines that have been read so far.
    fn print_sorted(&mut self) {
        if let LineOrder::Existing(sorter) = &mut self.order {
            let drained = sorter.drain(|at, text| {
                self.is_open = self.is_open && self.out.write_line(Some(at), text);
                self.is_open
            });
            self.fault = self.fault.take().or(drained.err());
        }
    }

    /// Prints the new lines that have waited long enough. Returns false once stdout is closed.
    pub(super) fn print_due(&mut self) -> bool {
        if let LineOrder::New { waiting, tasks } = &mut self.order {
            // A single task needs no reordering, and the lines of several clusters are reordered when they are merged.
            let is_due = tasks.len() < 2 || is_merged(self.out);
            let due = if is_due { waiting.release_all() } else { waiting.release(self.clock.now()) };
            self.print(due);
        }
        self.is_open
    }

    /// Prints all lines that are still held.
    pub(super) fn print_rest(&mut self) -> Result<(), Failure> {
        self.print_sorted();
        if let LineOrder::New { waiting, .. } = &mut self.order {
            let rest = waiting.release_all();
            self.print(rest);
        }
        self.fault.take().map_or(Ok(()), |why| Err(lost_lines(&why)))
    }

    /// Prints lines. The flag on each line marks it as having arrived late.
    fn print(&mut self, lines: Vec<(LogEntry, bool)>) {
        for (line, is_late) in lines {
            let text = text_of(self.out, &line, is_late && !is_merged(self.out));
            self.is_open = self.is_open && self.out.write_line(line.at, &text);
        }
    }

    /// Explains an empty output.
    pub(super) fn summarize(&self) {
        match (self.matched, self.read) {
            (0, 0) => self.out.remark("no log lines"),
            (0, read) => self.out.remark(&format!("no match in {}", counted(read, "line"))),
            _ => {}
        }
    }
}

/// Returns the failure for sorted lines that could not be read back.
pub(in crate::cli) fn lost_lines(why: &io::Error) -> Failure {
    trouble(format!("lines are missing: cannot read a temporary file: {why}"), "set `TMPDIR` to another folder")
}

fn is_merged(out: &Printer) -> bool {
    matches!(out.out, Out::Merged(_))
}

/// Formats a line as text or as JSON.
fn text_of(out: &Printer, line: &LogEntry, is_late: bool) -> String {
    if out.is_json {
        return out.json_text(&output(line, is_late));
    }
    out.labelled(&(if is_late { "~ " } else { "" }.to_owned() + &line.describe(offset())))
}

fn output(line: &LogEntry, late: bool) -> LogLineOutput {
    let text = |text: &str| Some(clean(text)).filter(|text| !text.is_empty());
    LogLineOutput {
        at: line.at,
        service: clean(&line.task.service),
        slot: line.task.slot,
        node: text(&line.task.node),
        task: text(&line.task.id),
        stream: if line.origin == LogOrigin::Err { "stderr" } else { "stdout" }.to_owned(),
        text: line.text.as_str().to_owned(),
        late,
    }
}
