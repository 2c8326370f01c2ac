//! Compares the log of a running task with the start of its revision, and with the end of the revision before.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{Activity, END_OF_SERIES, Record, failing_routes, longest_pause, requests};
use crate::swarm::Task;
use crate::swarm::postmortem::{ErrorKind, ErrorPast, LoggedError, PreviousLog, RECURRING, Stretch};
use crate::time::Time;
use crate::timeline::ComparedTasks;
use crate::timeline::limits::{RECENT, SETTLED, USUAL_START};

impl Activity {
    /// Works out the past of an error in this log. `head` is the beginning of the log of the first task of the revision, and
    /// `before` the end of that of the previous revision.
    pub fn past(
        &self,
        error: &LoggedError,
        tasks: &ComparedTasks<'_>,
        head: Option<&Self>,
        before: Option<&Self>,
    ) -> ErrorPast {
        let since = &self.records[self.records.partition_point(|record| record.at < error.first)..];
        let routes = failing_routes(since);
        let oldest = self.series(error.kind).first().map_or(error.first, |record| record.at);
        let reach = self.records.first().map_or(oldest, |record| record.at);
        let is_beginning = self.is_whole || oldest.since(reach) > error.telling_pause();
        let mut past = ErrorPast {
            deployed: tasks.first.created.unwrap_or_default(),
            oldest,
            is_beginning,
            before: match (tasks.before, before) {
                (Some(task), Some(log)) => PreviousLog::Read(log.stretch(task, error.kind, &routes)),
                (Some(_), None) => PreviousLog::Unreadable,
                (None, _) => PreviousLog::Gone,
            },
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
            past.oldest = end;
            past.is_beginning = past.is_start_whole;
        }
        past
    }

    /// Lists the errors that recurred until the end of the log, without their words.
    pub fn lasting_errors(&self) -> Vec<LoggedError> {
        let errors = self.errors().into_iter().map(|(_, error)| error);
        errors.filter(|error| error.recurs() && error.quiet <= error.telling_pause()).collect()
    }

    /// Sums up the log of a task that has ended.
    fn stretch(&self, task: &Task, kind: ErrorKind, routes: &BTreeSet<u64>) -> Stretch {
        let lived = self.records.first().zip(task.since).map(|(start, end)| end.max(self.end()).since(start.at));
        Stretch {
            errors: self.count_after_start(kind),
            duration: lived.unwrap_or_default(),
            requests: requests(&self.records, routes),
        }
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

/// Returns whether some record came again and again, for longer than a start repeats itself.
fn repeats_work(records: &[Record]) -> bool {
    let mut times: BTreeMap<ErrorKind, Vec<Time>> = BTreeMap::new();
    for record in records {
        times.entry(record.kind).or_default().push(record.at);
    }
    times.into_values().any(|times| times.len() >= RECURRING && times[times.len() - 1].since(times[0]) >= SETTLED)
}
