//! A log without its words: when it had which errors, requests and other records.

mod comparison;

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hasher as _};
use std::time::Duration;

use super::record::Record as Read;
use crate::swarm::postmortem::{ErrorKind, LoggedError, RECURRING, Requests};
use crate::time::Time;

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
    pub(super) fn new(read: &[(Time, Read)], is_whole: bool) -> Self {
        let record = |(line, (at, read)): (usize, &(Time, Read))| {
            let plain = Record { line, at: *at, kind: FAILED_REQUEST, is_error: false, route: None, has_failed: false };
            match read {
                Read::Request(request) => {
                    let has_failed = request.has_failed();
                    Record { is_error: has_failed, route: Some(hash(request.route())), has_failed, ..plain }
                }
                Read::Error(error) | Read::Warning(error) => Record {
                    kind: kind_of(&error.lines[error.main].text),
                    is_error: matches!(read, Read::Error(_)),
                    ..plain
                },
                Read::Other(text) => Record { kind: kind_of(text), ..plain },
            }
        };
        let mut records: Vec<Record> = read.iter().enumerate().map(record).collect();
        // Where there are requests, they decide.
        let served = read.iter().filter(|(_, read)| matches!(read, Read::Request(request) if !request.is_probe()));
        let errors = records.iter().filter(|record| record.is_error).count();
        if 2 * served.count() >= errors && !records.iter().any(|record| record.has_failed) {
            records.iter_mut().for_each(|record| record.is_error = false);
        }
        Self { records, is_whole }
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

    fn end(&self) -> Time {
        self.records.last().map(|record| record.at).unwrap_or_default()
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
