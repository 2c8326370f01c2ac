//! Compares an error with three earlier logs: the start of the current revision, the time an hour ago, and the tasks
//! that the deploy replaced.

use std::time::Duration;

use super::counts::{start_of_second, total};
use super::logged_error::ErrorSign;
use super::stretch::ErrorPast;
use super::{
    Activity, Baseline, ErrorOnset, LogRecordClass, LoggedError, Period, PreviousLog, Requests, SPAN, Stretch, Weight,
};
use crate::time::Time;
use crate::timeline::limits::{
    EXPECTED, GROWTH, NEW_REVISION, RECENT, RECURRING, ROLLOUT, SETTLED, UNATTENDED, USUAL_START,
};

/// Whether a revision's errors began with its own deploy or earlier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    ItsDeploy,
    /// The previous revision also had the errors.
    Earlier,
}

impl Activity {
    pub(crate) fn stretch(&self, error: &LoggedError, period: Period) -> Stretch {
        let errors = self.total_of(period, |event| error.sign.is(event));
        let all = self.total_of(period, |event| error.sign.has_route_of(event));
        let has_access_log = self.counts.keys().any(|event| matches!(event, LogRecordClass::Request(..)));
        let requests = error.requests.filter(|_| has_access_log).map(|_| Requests { failed: errors, all });
        Stretch { errors, duration: self.covered(period), requests }
    }

    /// Summarizes the log since the last occurrence of `error`, or the whole log if the error never occurred.
    pub(crate) fn stretch_after(&self, error: &LoggedError) -> Stretch {
        let last = self.counts_of(|event| error.sign.is(event)).all().last().map(|last| last.at);
        let next_second = last.map(|last| start_of_second(last).after(Duration::from_secs(1)));
        let stretch = self.stretch(error, next_second.map_or(Period::ALWAYS, Period::since));
        // Count missing requests as zero requests, so that a quiet log does not prove that the error has stopped.
        Stretch { requests: error.requests.map(|_| stretch.requests.unwrap_or_default()), ..stretch }
    }

    /// Lists the errors as of `now`, each compared with earlier logs. If an error's weight is `Undecided`, the
    /// comparison decides whether the error counts as a problem.
    ///
    /// `tasks` has the activity of each task, and `self` must be their sum.
    pub(crate) fn compared_errors(&self, tasks: &[&Self], baseline: &Baseline, now: Time) -> Vec<LoggedError> {
        let mut errors = self.errors(now);
        for error in &mut errors {
            let failing = Self::failing_since_rollout(tasks, error, baseline.deployed);
            error.past = Some(failing.as_ref().unwrap_or(self).past(error, baseline));
            if error.weight == Weight::Undecided {
                error.weight = self.weigh_small_share(error, now);
            }
        }
        errors
    }

    /// Lists the errors that were still occurring at the time `at`, and were significant enough to be a possible
    /// problem.
    pub(crate) fn lasting_errors(&self, at: Time) -> Vec<LoggedError> {
        let mut errors = self.part(Period::before(at)).errors(at);
        errors.retain(|error| error.goes_on() && error.weight <= Weight::Undecided);
        errors
    }

    /// True if a significant error was still occurring at the end of the logs that were read.
    pub fn has_errors(&self) -> bool {
        self.end().is_some_and(|end| !self.lasting_errors(end).is_empty())
    }

    /// Returns whether the ongoing errors began with the revision's deploy or earlier. `None` if that is unknown.
    pub fn origin_of_errors(&self, baseline: &Baseline) -> Option<Origin> {
        let errors = self.compared_errors(&[], baseline, self.end()?);
        let lasting = errors.iter().filter(|error| error.goes_on() && error.weight <= Weight::Background);
        let origins = lasting.filter_map(|error| match ErrorOnset::of(error) {
            ErrorOnset::WithDeploy => Some(Origin::ItsDeploy),
            ErrorOnset::Older => Some(Origin::Earlier),
            ErrorOnset::Unknown => None,
        });
        origins.min()
    }

    /// Sums the activity of only the tasks that log `error`. Including the working tasks would hide whether the error
    /// began when the failing tasks started. Returns `None` if all tasks log the error, or if a failing task started
    /// after the rollout.
    fn failing_since_rollout(tasks: &[&Self], error: &LoggedError, deployed: Time) -> Option<Self> {
        let has_error = |task: &&Self| task.counts.keys().any(|event| error.sign.is(*event));
        let failing: Vec<&Self> = tasks.iter().copied().filter(has_error).collect();
        let are_of_rollout = failing.iter().all(|task| task.begin() <= Some(deployed.after(ROLLOUT)));
        (failing.len() < tasks.len() && are_of_rollout).then(|| Self::sum(failing))
    }

    fn past(&self, error: &LoggedError, baseline: &Baseline) -> ErrorPast {
        let clean = Period::before(start_of_second(error.oldest));
        let mut start = self.stretch(error, Period::before(error.oldest));
        // Ignore earlier failures. They belong to the startup, or to the same fault at a time with few requests.
        start.requests = start.requests.map(|all| Requests { failed: 0, all: all.all - all.failed });
        let before = match &baseline.log {
            None => PreviousLog::Gone,
            Some(Ok(log)) if !log.covered(Period::before(baseline.first_write)).is_zero() => {
                PreviousLog::Read(log.baseline_of(error, self, baseline.first_write))
            }
            Some(_) => PreviousLog::Unreadable,
        };
        let telling = error.explained.as_ref().map(|(line, _)| ErrorSign::Line(*line));
        let in_old_tasks = baseline.read().and_then(|log| {
            let counts = log.counts_of(|event| telling.as_ref().unwrap_or(&error.sign).is(event));
            Some(counts.within(Period::since(baseline.first_write)).first()?.at)
        });
        ErrorPast {
            deployed: baseline.deployed,
            start: Stretch { errors: 0, ..start },
            is_start_whole: self.has_start && self.covers.first().is_some_and(|first| first.to >= error.oldest),
            has_worked: error.requests.is_some() || self.has_lost_work(error, clean),
            before,
            in_old_tasks,
        }
    }

    /// Measures how often `error` occurred in the [`SPAN`] before `end`, as a baseline for comparison. If that window
    /// is too quiet to prove anything, all logs that were read before `end` are used. `later` is the log that has the
    /// error.
    pub(crate) fn baseline_of(&self, error: &LoggedError, later: &Self, end: Time) -> Stretch {
        let sum_up = |period: Period| {
            let mut stretch = self.stretch(error, period);
            // Failed requests are no measure of this error if there was no access log, or if they had another cause.
            if let Some((line, _)) = &error.explained {
                let lines = self.total_of(period, |event| event == *line);
                if stretch.requests.is_none() {
                    stretch.errors = lines;
                } else if self.had_other_cause(error, period, later) {
                    stretch.errors = stretch.errors.min(lines);
                }
            }
            stretch
        };
        // Errors in the last second may have occurred after `end`. Successful requests count either way.
        let last_second = Period { from: start_of_second(end), to: end };
        let before = Period::before(if sum_up(last_second).errors == 0 { end } else { last_second.from });
        let span = sum_up(Period { from: end.before(SPAN), ..before });
        let stretch = if span.errors > 0 || error.would_show(span) { span } else { sum_up(before) };
        if self.was_only_at_start(error, before) {
            let requests = stretch.requests.map(|all| Requests { failed: 0, ..all });
            return Stretch { errors: 0, requests, ..stretch };
        }
        stretch
    }

    /// True if the requests that failed during `period` came with error lines, and each of those lines accounts for
    /// fewer than half of the failures in the log `later`.
    fn had_other_cause(&self, error: &LoggedError, period: Period, later: &Self) -> bool {
        let failures = self.counts_of(|event| error.sign.is(event));
        let (failures, since) = (failures.within(period), Period::since(start_of_second(error.first)));
        let lines = self.accompanying_lines(failures, period);
        !lines.is_empty()
            && lines.into_iter().all(|(line, _)| {
                let (then, now) = (self.total_of(period, |own| own == line), later.total_of(since, |own| own == line));
                2 * now * total(failures) < then * error.count
            })
    }

    fn was_only_at_start(&self, error: &LoggedError, period: Period) -> bool {
        let counts = self.counts_of(|event| error.sign.is(event));
        let Some((begin, last)) = self.begin().zip(counts.within(period).last()) else { return false };
        self.has_start && last.at.since(begin) < SETTLED && period.to.since(last.at) > 2 * USUAL_START
    }

    /// True if the service does less normal work since `error` began: some line was logged regularly during the earlier
    /// period `clean`, and less than half as often since. One such line is enough, because other lines may come from
    /// work that the error does not affect.
    fn has_lost_work(&self, error: &LoggedError, clean: Period) -> bool {
        let since = Period::since(error.first);
        let (then, now) = (self.covered(clean).as_millis(), self.covered(since).as_millis());
        self.counts.iter().filter(|(event, _)| !error.sign.is(**event)).any(|(_, counts)| {
            let [first, .., last] = counts.within(clean) else { return false };
            let is_work = counts.within(clean).len() >= RECURRING && last.at.since(first.at) >= SETTLED;
            is_work && 2 * total(counts.within(since)) as u128 * then < total(counts.within(clean)) as u128 * now
        })
    }

    /// Decides whether an error that affects only a small share of requests or lines is a problem. It is a problem if
    /// it has become clearly more frequent than before the deploy or an hour ago, or if there is no earlier log to
    /// compare with.
    fn weigh_small_share(&self, error: &LoggedError, now: Time) -> Weight {
        let earlier = match ErrorOnset::of(error) {
            ErrorOnset::WithDeploy if now.since(error.oldest) < NEW_REVISION => None,
            ErrorOnset::Older => error.past.and_then(|past| past.before.read()),
            _ => {
                let hour_ago = now.before(UNATTENDED + SPAN);
                let from =
                    self.covers.iter().find(|period| period.to > hour_ago).map(|period| period.from.max(hour_ago));
                let from = from.filter(|from| now.since(*from) >= RECENT);
                from.map(|from| self.stretch(error, Period { from, to: from.after(SPAN) }))
            }
        };
        let Some(earlier) = earlier else { return Weight::Firm };
        let expected = error.expected_in(earlier.duration);
        if expected >= EXPECTED && earlier.errors * GROWTH < expected {
            Weight::Firm
        } else if earlier.errors > 0 {
            Weight::Background
        } else {
            Weight::Seldom
        }
    }
}
