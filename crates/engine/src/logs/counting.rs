//! Counts the lines that one task logged during a period of time.
//!
//! Docker has no way to request a period as such. It returns a given number of last lines, and `since` then drops the
//! older ones among them. So the readers here request a few lines first, estimate the rate of logging, and request more
//! if needed.
//!
//! A *span* is the standard period over which requests and errors are counted (`SPAN` in
//! `pinnace_core::timeline::activity`). Start at [`TaskLogReader`].

use std::time::Duration;

use pinnace_core::diagnosis::last_words::LogCounter;
use pinnace_core::swarm::logs::LogOrigin;
use pinnace_core::time::Time;
use pinnace_core::timeline::activity::{Activity, Period, QueriedTask, SPAN, Unread};
use pinnace_core::timeline::limits::{RECENT, UNATTENDED, USUAL_START};
use tokio::time::{Instant, timeout_at};

use super::SILENCE;
use super::joiner::LineJoiner;
use crate::docker::{Docker, LogRange, LogTarget};

/// The maximum number of lines that one request reads from a task's log.
const MOST_LINES: u32 = 100_000;
/// The approximate number of bytes that one request may read from a task's log.
const MOST_BYTES: usize = 64 << 20;
/// The maximum number of bytes kept of a line. It is generous because a truncated JSON line cannot be parsed.
const LONGEST_LINE: usize = 1 << 20;
/// The minimum number of lines that are read from the start of a log. More are read if these cover less than `SPAN`.
const FIRST_LINES: u32 = 1000;
/// The minimum number of a log's last lines that are searched to find when an error began.
const SEARCHED_LINES: u32 = 5000;
/// The largest `tail` that a search requests, which limits how far back the engine has to seek.
const MOST_SKIPPED: u32 = 2_000_000;

/// Reads and counts the log of one task, until a deadline.
#[derive(Clone, Copy)]
pub(crate) struct TaskLogReader<'a> {
    pub docker: &'a Docker,
    pub task: &'a QueriedTask,
    /// When the task ended. `None` while it is running.
    pub ended: Option<Time>,
    pub deadline: Instant,
}

/// The counts for a contiguous part of a task's log.
#[derive(Default)]
pub(crate) struct Counted {
    pub counter: LogCounter,
    /// The period that the counts cover. It runs from the first line to the last line, or to the end of the log if the
    /// read got that far.
    lines: Option<Period>,
    /// The number of log entries that the engine sent. A long line takes several entries.
    pieces: u32,
    bytes: usize,
    /// True if the read reached the end of the log.
    is_over: bool,
    has_start: bool,
    /// True if [`TaskLogReader::back_to`] reached its limit of lines or bytes before it reached the requested time.
    pub is_cut: bool,
}

/// A budget of lines and bytes for reading logs.
#[derive(Clone, Copy)]
pub(crate) struct Allowance {
    pub lines: u32,
    pub bytes: usize,
}

impl Allowance {
    pub(crate) fn shared_by(self, logs: usize) -> Self {
        let logs = logs.max(1);
        Self { lines: self.lines / u32::try_from(logs).unwrap_or(u32::MAX), bytes: self.bytes / logs }
    }

    /// Returns an allowance of `lines` lines, with a proportional share of the bytes.
    pub(crate) fn part(self, lines: u32) -> Self {
        Self { lines, bytes: self.bytes / (self.lines as usize).max(1) * lines as usize }
    }

    pub(crate) fn after(self, read: &Counted) -> Self {
        Self { lines: self.lines.saturating_sub(read.pieces), bytes: self.bytes.saturating_sub(read.bytes) }
    }
}

impl Counted {
    /// Converts the counted lines into an `Activity` with `count`, and records the period that the lines cover.
    pub(crate) fn into_activity(self, count: impl FnOnce(LogCounter) -> Activity) -> Activity {
        let mut activity = count(self.counter);
        activity.has_start = self.has_start;
        self.lines.into_iter().for_each(|period| activity.cover(period));
        activity
    }

    /// Estimates how many lines the task has logged since `time`, doubled as a margin. Returns 0 if the read was not
    /// cut short, since nothing more is needed then.
    pub(crate) fn estimate_since(&self, time: Time) -> u32 {
        let Some(lines) = self.lines.filter(|_| self.is_cut) else { return 0 };
        let at_its_rate = u128::from(self.pieces) * lines.to.since(time).as_millis() / self.lasts().as_millis().max(1);
        u32::try_from(2 * at_its_rate).unwrap_or(u32::MAX).max(2 * self.pieces)
    }

    pub fn is_empty(&self) -> bool {
        self.pieces == 0
    }

    fn first(&self) -> Option<Time> {
        Some(self.lines?.from)
    }

    fn lasts(&self) -> Duration {
        self.lines.map_or_default(|lines| lines.to.since(lines.from))
    }
}

/// The most recent part of a task's log, as one or more reads. The reads must be added up in order.
pub(crate) struct LogEnd {
    pub parts: Vec<Counted>,
    /// True if some of the requested lines are missing.
    pub is_cut: bool,
}

impl TaskLogReader<'_> {
    /// Reads up to `lines` of the newest lines, skipping any that an earlier query covered. The result is marked as cut
    /// if the log may have more new lines.
    pub async fn sample(self, lines: u32) -> Result<LogEnd, Unread> {
        let last = self.last_lines(lines, self.task.since).await?;
        Ok(LogEnd { is_cut: last.pieces >= lines || !last.is_over, parts: vec![self.up_to_end(last)] })
    }

    /// Reads the newest `lines` lines, and then more if needed to cover the counting window (`SPAN`) that ends at
    /// `time`. If the log went silent shortly before `time`, the window ends at the log's last line instead.
    pub(crate) async fn span_before(self, time: Time, lines: u32) -> Result<LogEnd, Unread> {
        let last = self.last_lines(lines, self.task.since).await?;
        let Some(read) = last.lines else { return Ok(LogEnd { parts: vec![self.up_to_end(last)], is_cut: false }) };
        // If the log went silent recently, the lines before the silence show whether that is unusual.
        let end = if time.since(read.to) < UNATTENDED { time.min(read.to) } else { time };
        let wanted = end.before(SPAN).max(self.task.since.unwrap_or_default());
        if last.is_over && (last.pieces < lines || read.from <= wanted) {
            return Ok(LogEnd { parts: vec![self.up_to_end(last)], is_cut: false });
        }

        let affordable = MOST_BYTES / (last.bytes / last.pieces as usize).max(1);
        let most = u32::try_from(affordable).unwrap_or(u32::MAX).clamp(lines, MOST_LINES);
        let at_its_rate = u128::from(last.pieces) * read.to.since(wanted).as_millis() / last.lasts().as_millis().max(1);
        let likely = u32::try_from(4 * at_its_rate).unwrap_or(u32::MAX).saturating_add(FIRST_LINES).min(most);
        // Start a little earlier: a line from before the span proves that no part of the span is missing.
        let since = wanted.before(USUAL_START).max(self.task.since.unwrap_or_default());
        let mut tail = likely;
        let mut more = self.last_lines(tail, Some(since)).await;
        if tail < most && more.as_ref().is_ok_and(|more| more.pieces >= tail && more.first() > Some(wanted)) {
            tail = most;
            more = self.last_lines(tail, Some(since)).await;
        }

        match more {
            Ok(mut more) if more.is_over => {
                let reaches_back = more.first() <= Some(wanted.after(Duration::from_secs(1)));
                let is_whole =
                    reaches_back || more.has_start || (more.pieces < tail && self.begins_before(wanted).await);
                if let Some(lines) = more.lines.as_mut().filter(|_| is_whole && !more.has_start) {
                    lines.from = lines.from.min(wanted);
                }
                Ok(LogEnd { parts: vec![self.up_to_end(more)], is_cut: !is_whole })
            }
            more => Ok(LogEnd { parts: more.into_iter().chain([self.up_to_end(last)]).collect(), is_cut: true }),
        }
    }

    /// Reads the task's log back to `time`, or as far as the allowance permits. `end` is an earlier read of the same
    /// log, used to estimate the length of a line.
    pub(crate) async fn back_to(
        self,
        time: Time,
        allowed: Allowance,
        end: Option<&Counted>,
    ) -> Result<Counted, Unread> {
        // Request only as many lines as fit. The engine sends the oldest lines first, so running out of bytes would
        // lose the newest.
        let line_length = end.map_or(1, |end| end.bytes / (end.pieces as usize).max(1)).max(1);
        let affordable = u32::try_from(allowed.bytes / line_length * 9 / 10).unwrap_or(u32::MAX);
        let tail = allowed.lines.min(affordable).max(1);
        let wanted = time.max(self.task.since.unwrap_or_default());
        // Avoid a tight `since`: a line from before `time` proves that log rotation has not removed any wanted lines.
        let since = self.task.since.max(end.map(|_| time.before(USUAL_START)));
        let range = LogRange { tail: Some(tail), since, follow: false };
        let read = self.count(range, |read| read.bytes >= allowed.bytes).await?;

        let has_all = read.is_over && read.pieces < tail;
        let has_start = has_all && since.is_none_or(|since| since <= self.task.created) && self.is_start(read.first());
        let is_cut = !has_all && (!read.is_over || read.first() > Some(wanted.after(Duration::from_secs(1))));
        let is_whole =
            has_all && end.is_some() && !has_start && read.first() > Some(wanted) && self.begins_before(wanted).await;
        let mut read = self.up_to_end(Counted { has_start, is_cut, ..read });
        if let Some(lines) = &mut read.lines {
            lines.from = lines.from.min(if has_start {
                self.task.created
            } else if is_whole {
                wanted
            } else {
                lines.from
            });
        }
        Ok(read)
    }

    /// Reads the oldest lines that the node still has, covering at least `SPAN`. Docker has no option for that, so the
    /// whole log is requested and the stream is closed early.
    pub async fn start(self) -> Result<Counted, Unread> {
        let first = self.count(LogRange::default(), |read| read.pieces >= FIRST_LINES && read.lasts() > SPAN).await?;
        Ok(self.up_to_end(Counted { has_start: self.is_start(first.first()), ..first }))
    }

    /// Reads the start of the log and a part from about an hour ago, to find out when errors began. For a quiet log,
    /// the second part covers all of the last few hours.
    pub async fn search(self, lines_an_hour: u32) -> Vec<Counted> {
        let mut found = Vec::from_iter(self.start().await);
        if found.iter().all(|start| !start.is_over) {
            let tail = lines_an_hour.saturating_mul(2).clamp(SEARCHED_LINES, MOST_SKIPPED);
            let since = (tail > SEARCHED_LINES).then(|| self.docker.clock().now().before(UNATTENDED + SPAN));
            let range = LogRange { tail: Some(tail), since, follow: false };
            let earlier = self.count(range, |read| read.pieces > SEARCHED_LINES && read.lasts() > SPAN).await;
            found.extend(earlier.map(|earlier| self.up_to_end(earlier)));
        }
        found
    }

    /// True if the node still has log lines from before `time`. Log rotation may have removed them.
    async fn begins_before(self, time: Time) -> bool {
        let first = self.count(LogRange::default(), |read| read.lines.is_some()).await;
        first.is_ok_and(|first| first.first().is_some_and(|at| at <= time))
    }

    /// True if a log whose first line has this time is complete from the task's start. A rotated log begins long after
    /// its task was created.
    fn is_start(self, first_line: Option<Time>) -> bool {
        first_line.is_none_or(|at| at.since(self.task.created) < RECENT)
    }

    /// If the read reached the end of the log, extends the covered period to the end of the task, or to now. Nothing
    /// was logged in between.
    fn up_to_end(self, mut counted: Counted) -> Counted {
        if counted.is_over {
            let end = self.ended.unwrap_or_else(|| self.docker.clock().now());
            let from = counted.first().or(self.task.since).unwrap_or(self.task.created);
            counted.lines = Some(Period { from, to: counted.lines.map_or(end, |lines| lines.to.max(end)) });
        }
        counted
    }

    async fn last_lines(self, lines: u32, since: Option<Time>) -> Result<Counted, Unread> {
        let last = self.count(LogRange { tail: Some(lines), since, follow: false }, |_| false).await?;
        let has_all = last.pieces < lines && since.is_none_or(|since| since <= self.task.created);
        Ok(Counted { has_start: has_all && self.is_start(last.first()), ..last })
    }

    /// Counts log lines until `is_enough` returns true, the log ends, or a size or time limit is reached.
    async fn count(self, range: LogRange, is_enough: impl Fn(&Counted) -> bool) -> Result<Counted, Unread> {
        let too_slow = || Unread::Fault("the task's node did not answer in time".to_owned());
        let patience = || self.deadline.min(Instant::now() + SILENCE);
        let turn = timeout_at(self.deadline, self.docker.log_turn(range)).await.map_err(|_| too_slow())?;
        let stream = timeout_at(patience(), self.docker.logs_in_turn(turn, LogTarget::Task(&self.task.id), range));
        let mut stream = stream.await.map_err(|_| too_slow())?.map_err(|fault| Unread::Fault(fault.why()))?;

        let (mut read, mut joiner, mut lines) = (Counted::default(), LineJoiner::new(LONGEST_LINE), Vec::new());
        while !read.is_over && !is_enough(&read) && read.pieces <= MOST_LINES && read.bytes <= 2 * MOST_BYTES {
            match timeout_at(patience(), stream.next()).await {
                Ok(Some(piece)) => {
                    let piece = piece.map_err(|fault| Unread::Fault(fault.why()))?;
                    read.pieces += 1;
                    read.bytes += piece.text.len();
                    joiner.push(piece, &mut lines);
                }
                Ok(None) => {
                    read.is_over = true;
                    lines = joiner.release(Instant::now());
                }
                Err(_) if read.is_empty() => return Err(too_slow()),
                Err(_) => break,
            }
            for line in lines.drain(..) {
                // In the log of a task with a TTY, an error from the engine itself appears as a line without a
                // timestamp.
                let Some(at) = line.at.filter(|_| line.source != LogOrigin::Engine) else {
                    return Err(Unread::Fault(line.text.as_str().to_owned()));
                };
                read.counter.push(at, line.source, line.text.as_str());
                let known = read.lines.unwrap_or(Period { from: at, to: at });
                read.lines = Some(Period { from: known.from.min(at), to: known.to.max(at) });
            }
            if Instant::now() >= self.deadline {
                break;
            }
        }
        Ok(read)
    }
}
