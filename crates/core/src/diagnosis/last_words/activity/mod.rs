//! A log without its words: when it had which errors, requests and other records. Two of these can be compared.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hasher as _};
use std::time::Duration;

use super::line::Line;
use crate::swarm::Task;
use crate::swarm::postmortem::{ErrorKind, ErrorPast, LoggedError, RECURRING, Requests, Stretch};
use crate::time::Time;
use crate::timeline::limits::{RECENT, SETTLED, USUAL_START};

/// The kind of all lines that only have the status of a failed request.
const FAILED_REQUEST: ErrorKind = ErrorKind(0);
/// A pause ends a series of errors if it is this long, and ten times their usual interval.
const END_OF_SERIES: Duration = Duration::from_secs(60);
const DAYS_AND_MONTHS: &str = "Mon Tue Wed Thu Fri Sat Sun Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec";

#[derive(Clone, Copy, Debug)]
struct Record {
    /// The place of its line in the log.
    line: usize,
    at: Time,
    kind: ErrorKind,
    is_error: bool,
    /// The hash of the route of a request.
    route: Option<u64>,
    has_failed: bool,
}

#[derive(Clone, Debug)]
pub struct Activity {
    records: Vec<Record>,
    /// Unset if the log has more lines than were read.
    is_whole: bool,
}

fn hash<'a>(words: impl IntoIterator<Item = &'a str>) -> u64 {
    let mut hasher = DefaultHasher::new();
    for word in words {
        hasher.write(word.as_bytes());
        hasher.write_u8(b' ');
    }
    hasher.finish()
}

/// Ids, numbers, times and the values of fields differ between the lines of one kind.
fn kind_of(text: &str) -> ErrorKind {
    let is_date = |word: &str| DAYS_AND_MONTHS.split(' ').any(|name| word.trim_matches(['[', ',']) == name);
    let varies = |word: &str| word.contains(|c: char| c.is_ascii_digit() || matches!(c, '=' | '@')) || is_date(word);
    ErrorKind(hash(text.split_whitespace().filter(|word| !varies(word))))
}

impl Activity {
    pub(super) fn new<'a>(lines: impl Iterator<Item = (usize, &'a Line, Time)>, is_whole: bool) -> Self {
        let record = |(place, line, at): (usize, &Line, Time)| {
            let has_failed = line.request.as_ref().is_some_and(super::access::Request::has_failed);
            Record {
                line: place,
                at,
                kind: if has_failed && !line.is_error() { FAILED_REQUEST } else { kind_of(&line.text) },
                is_error: has_failed || line.is_error(),
                route: line.request.as_ref().map(|request| hash([request.route().as_str()])),
                has_failed,
            }
        };
        Self { records: lines.map(record).collect(), is_whole }
    }

    pub fn is_whole(&self) -> bool {
        self.is_whole
    }

    /// Lists the latest series of each kind of error, without its words, and with the place of its newest line.
    pub(super) fn errors(&self) -> Vec<(usize, LoggedError)> {
        let kinds: BTreeSet<ErrorKind> =
            self.records.iter().filter(|record| record.is_error).map(|record| record.kind).collect();
        kinds.into_iter().filter_map(|kind| self.error(kind)).collect()
    }

    fn error(&self, kind: ErrorKind) -> Option<(usize, LoggedError)> {
        let series = self.series(kind);
        let (first, last) = (series.first()?, series.last()?);
        let since = &self.records[self.records.partition_point(|record| record.line < first.line)..];
        let routes = failing_routes(since);
        let requests = requests(since, &routes).filter(|requests| requests.failed >= RECURRING);
        // Only requests to the same paths show that they work again.
        let is_witness =
            |record: &&Record| requests.is_none() || record.route.is_some_and(|route| routes.contains(&route));
        let error = LoggedError {
            kind,
            is_status: kind == FAILED_REQUEST,
            count: series.len(),
            first: first.at,
            last: last.at,
            longest_gap: gaps(&series).max().unwrap_or_default(),
            quiet: since.iter().rfind(is_witness)?.at.since(last.at),
            records: since.len(),
            requests,
            ..LoggedError::default()
        };
        Some((last.line, error))
    }

    /// Returns the errors of a kind since their last long pause.
    fn series(&self, kind: ErrorKind) -> Vec<Record> {
        let mut all: Vec<Record> =
            self.records.iter().filter(|record| record.is_error && record.kind == kind).copied().collect();
        let longest = longest_pause(&all);
        let start = all.windows(2).rposition(|pair| pair[1].at.since(pair[0].at) > longest).map_or(0, |at| at + 1);
        all.split_off(start)
    }

    /// Works out the past of an error in this log. `head` is the beginning of the log of the `first` task of the revision, and
    /// `before` the end of that of the previous revision.
    pub fn past(
        &self,
        error: &LoggedError,
        first: &Task,
        head: Option<&Self>,
        before: Option<(&Task, &Self)>,
    ) -> ErrorPast {
        let since = &self.records[self.records.partition_point(|record| record.at < error.first)..];
        let routes = failing_routes(since);
        let oldest = self.series(error.kind).first().map_or(error.first, |record| record.at);
        let reach = self.records.first().map_or(oldest, |record| record.at);
        let is_beginning = self.is_whole || oldest.since(reach) > error.telling_pause();
        let mut past = ErrorPast {
            deployed: first.created.unwrap_or_default(),
            began: is_beginning.then_some(oldest),
            oldest,
            before: before.map(|(task, log)| Stretch {
                errors: log.count_after_start(error.kind),
                duration: log
                    .records
                    .first()
                    .zip(task.since)
                    .map(|(start, end)| end.max(log.end()).since(start.at))
                    .unwrap_or_default(),
                requests: requests(&log.records, &routes),
            }),
            ..ErrorPast::default()
        };

        let Some((head, started)) = head.and_then(|head| Some((head, head.records.first()?.at))) else { return past };
        // A series that ended was a part of the start.
        let series = head.series(error.kind);
        let goes_on =
            series.last().is_some_and(|last| last.at >= oldest || head.end().since(last.at) <= longest_pause(&series));
        let onset = series.first().filter(|_| goes_on);
        let clean =
            &head.records[..head.records.partition_point(|record| onset.is_none_or(|onset| record.line < onset.line))];
        let end = onset.map_or(head.end(), |onset| onset.at);
        past.start = Stretch {
            errors: 0,
            duration: end.since(started),
            requests: error.requests.map(|_| requests(clean, &routes).unwrap_or_default()),
        };
        past.has_worked = error.requests.is_some() || repeats_work(clean);
        // A log that was rotated begins long after its task.
        past.is_start_whole = onset.is_some() && started.since(past.deployed) < RECENT;
        if onset.is_some() {
            (past.began, past.oldest) = (past.is_start_whole.then_some(end), end);
        }
        past
    }

    /// Counts the errors of a kind, unless they all were a part of a start that the task has outlived.
    fn count_after_start(&self, kind: ErrorKind) -> usize {
        let errors: Vec<&Record> =
            self.records.iter().filter(|record| record.is_error && record.kind == kind).collect();
        let Some((first, last_error)) = self.records.first().zip(errors.last()) else { return 0 };
        let was_start =
            self.is_whole && last_error.at.since(first.at) < SETTLED && self.end().since(last_error.at) > END_OF_SERIES;
        if was_start { 0 } else { errors.len() }
    }

    fn end(&self) -> Time {
        self.records.last().map(|record| record.at).unwrap_or_default()
    }

    /// Returns for how long a running task has logged nothing, if it has not since its start.
    pub fn silence(&self, started: Time, now: Time) -> Option<Duration> {
        let silence = now.since(started);
        (self.is_whole && self.end().since(started) < SETTLED && silence >= USUAL_START).then_some(silence)
    }

    /// Returns the interval of its records, if it would have had several in a silence.
    pub fn interval_within(&self, silence: Duration) -> Option<Duration> {
        let start = self.records.first()?.at.after(SETTLED);
        let count = self.records.iter().filter(|record| record.at > start).count();
        let interval = self.end().since(start).checked_div(u32::try_from(count).ok()?)?;
        (count >= RECURRING && silence > 5 * interval).then_some(interval)
    }
}

fn gaps(records: &[Record]) -> impl Iterator<Item = Duration> {
    records.windows(2).map(|pair| pair[1].at.since(pair[0].at))
}

/// Returns the longest pause that does not end a series of these errors.
fn longest_pause(errors: &[Record]) -> Duration {
    let mut gaps: Vec<Duration> = gaps(errors).collect();
    gaps.sort_unstable();
    let usual = gaps.get(gaps.len().saturating_sub(1) / 2).copied().unwrap_or_default();
    END_OF_SERIES.max(10 * usual)
}

fn failing_routes(records: &[Record]) -> BTreeSet<u64> {
    records.iter().filter(|record| record.has_failed).filter_map(|record| record.route).collect()
}

/// Counts the requests to some routes; `None` if the records are of no access log.
fn requests(records: &[Record], routes: &BTreeSet<u64>) -> Option<Requests> {
    let mut counted = None;
    for record in records {
        let Some(route) = record.route else { continue };
        let counted = counted.get_or_insert(Requests::default());
        if routes.contains(&route) {
            counted.all += 1;
            counted.failed += usize::from(record.has_failed);
        }
    }
    counted
}

/// Returns whether some record came again and again, for longer than a start repeats itself.
fn repeats_work(records: &[Record]) -> bool {
    let mut times: BTreeMap<ErrorKind, Vec<Time>> = BTreeMap::new();
    for record in records {
        times.entry(record.kind).or_default().push(record.at);
    }
    times.into_values().any(|times| times.len() >= RECURRING && times[times.len() - 1].since(times[0]) >= SETTLED)
}
