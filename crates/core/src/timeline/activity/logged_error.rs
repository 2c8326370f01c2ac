//! Finds the errors in an [`Activity`], measures how often each error occurs, and decides whether the error counts
//! against the service.
//!
//! Start at `Activity::errors`, which returns a [`LoggedError`] for each error.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::counts::{Counts, Second, start_of_second, total};
use super::stretch::ErrorPast;
use super::{Activity, LogRecordClass, Period, Requests, ResponseClass, Route, SPAN, Stretch};
use crate::swarm::postmortem::{LastWords, Topic};
use crate::time::{Time, span};
use crate::timeline::limits::{
    CLOCK_ERROR, EXPECTED, LONGEST_INTERVAL, OUTNUMBERED, RECURRING, SAME_ONSET, SETTLED, SHORTEST_PAUSE, SMALL_SHARE,
};

/// The maximum number of distinct errors that are evaluated. The limit applies separately to error lines, warning lines
/// and failing routes.
const JUDGED: usize = 12;

/// Defines which log entries count as occurrences of the same error: lines of one kind, or failed requests to certain
/// routes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ErrorSign {
    Line(LogRecordClass),
    /// The failed requests to these routes.
    Requests(BTreeSet<Route>),
}

impl ErrorSign {
    pub(super) fn is(&self, event: LogRecordClass) -> bool {
        match self {
            Self::Line(own) => *own == event,
            Self::Requests(_) => self.has_route_of(event) && event.is_failed_request(),
        }
    }

    pub(super) fn has_route_of(&self, event: LogRecordClass) -> bool {
        matches!((self, event), (Self::Requests(routes), LogRecordClass::Request(route, _)) if routes.contains(&route))
    }
}

/// Whether an error counts against its service (`Firm`), or the reason why not. The variants are ordered from most to
/// least worth reporting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Weight {
    Firm,
    /// The error affects a small share of requests or lines, and it is not known yet whether the error is old.
    Undecided,
    /// The error is old, steady, and affects only a small share of requests or lines.
    Background,
    /// The error has occurred too rarely in the recent time window.
    Seldom,
    /// The error is a log line of a service that answers requests. Such a service is judged by its responses instead.
    AmongRequests,
    /// The line has a low log level and no stack trace.
    Warning,
}

/// An error that a service logs, described by its latest series of occurrences. The statistics cover the time window of
/// length [`SPAN`] that ends with the last occurrence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoggedError {
    pub(crate) sign: ErrorSign,
    /// The error's newest log line. For failed requests, the error line that accompanies the requests, if there is one.
    pub words: LastWords,
    /// Set if this error consists of failed requests and an error line in the log explains them. Holds the kind of that
    /// line, and the text of the newest failed request.
    pub(crate) explained: Option<(LogRecordClass, String)>,
    pub(crate) weight: Weight,
    pub count: usize,
    /// The number of different seconds in which the error occurred.
    pub(super) seconds: usize,
    pub(crate) first: Time,
    pub last: Time,
    pub(crate) interval: Duration,
    pub(super) longest_gap: Duration,
    /// How long the error is known not to have occurred. Measured within the log, so that the clocks of two machines
    /// are never compared.
    pub(crate) quiet: Duration,
    /// The request counts for the failing routes. `None` if the error is a log line.
    pub(crate) requests: Option<Requests>,
    /// The time of the oldest known occurrence in this series.
    pub(crate) oldest: Time,
    /// True if the log shows that the series really began at `oldest`, and not earlier.
    pub(crate) is_beginning: bool,
    /// When the line or the response in `words` first occurred in this series. Requests may have failed in another way
    /// before that.
    pub(crate) quoted_since: Time,
    /// An example of the series' first occurrence.
    pub(crate) first_quote: Option<Arc<LastWords>>,
    /// The comparison with earlier logs. `None` until those logs have been read.
    pub(crate) past: Option<ErrorPast>,
}

impl LoggedError {
    pub(crate) fn recurs(&self) -> bool {
        self.seconds >= RECURRING
    }

    /// Returns how long the error must be absent to count as stopped.
    pub(crate) fn pause_until_stopped(&self) -> Duration {
        (2 * self.longest_gap).max(SHORTEST_PAUSE)
    }

    /// Returns how long it takes, at the error's rate, until its absence proves that it has stopped.
    pub(crate) fn time_to_prove_end(&self) -> Duration {
        self.interval * u32::try_from(EXPECTED + 1).unwrap_or_default()
    }

    /// Sets `quiet` to the time since the last occurrence, if that time is too long to be a clock difference. Returns
    /// true in that case.
    pub(crate) fn count_silence(&mut self, log: &Activity, now: Time) -> bool {
        let silence = log.covered(Period { from: self.last, to: now });
        if silence > CLOCK_ERROR {
            self.quiet = silence;
        }
        silence > CLOCK_ERROR
    }

    pub(crate) fn goes_on(&self) -> bool {
        self.recurs() && self.quiet <= self.pause_until_stopped()
    }

    /// True if the error consists of failed requests, and not only of failed health checks.
    pub(crate) fn is_of_visits(&self) -> bool {
        matches!(&self.sign, ErrorSign::Requests(routes) if routes.iter().any(|route| !route.is_probe))
    }

    /// True if both errors are the same kind of line, or are failed requests with a route in common.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        match (&self.sign, &other.sign) {
            (ErrorSign::Requests(own), ErrorSign::Requests(others)) => !own.is_disjoint(others),
            (own, others) => own == others,
        }
    }

    /// True if both errors may have begun at about the same time. An error whose beginning was not read may have begun
    /// at any time before its oldest line.
    pub(crate) fn began_with(&self, other: &Self) -> bool {
        let began_by =
            |first: &Self, second: &Self| !first.is_beginning || first.oldest <= second.oldest.after(SAME_ONSET);
        began_by(self, other) && began_by(other, self)
    }

    /// True if this error is the log line that explains the failed requests of `other`.
    pub(crate) fn explains(&self, other: &Self) -> bool {
        other.explained.as_ref().is_some_and(|(line, _)| self.sign == ErrorSign::Line(*line))
    }

    /// True if `stretch` is long or busy enough that this error, at its current rate, would have appeared several
    /// times.
    pub(crate) fn would_show(&self, stretch: Stretch) -> bool {
        if let Some((now, then)) = self.requests.zip(stretch.requests) {
            return then.all * now.failed >= EXPECTED * now.all;
        }
        stretch.duration >= SETTLED && self.expected_in(stretch.duration) >= EXPECTED
    }

    /// Quotes the error, followed by its rate and how long it has been occurring.
    pub fn describe(&self) -> String {
        let or_longer = if self.is_beginning { "" } else { "at least " };
        let lasted = span(self.last.since(self.oldest));
        format!("{} ({}, for {or_longer}{lasted})", self.words.message, self.describe_rate())
    }

    pub(super) fn expected_in(&self, time: Duration) -> usize {
        usize::try_from(time.as_millis() / self.interval.as_millis().max(1)).unwrap_or(usize::MAX)
    }

    pub(crate) fn describe_rate(&self) -> String {
        if self.count == 1 {
            "once".to_owned()
        } else if self.interval < Duration::from_secs(1) {
            format!("{} times in {}", self.count, span(self.last.since(self.first).max(Duration::from_secs(1))))
        } else {
            format!("about every {}", span(self.interval))
        }
    }
}

impl Activity {
    /// True if this log has an occurrence of `error` at or after `error.first`.
    pub(crate) fn has(&self, error: &LoggedError) -> bool {
        self.total_of(Period::since(start_of_second(error.first)), |event| error.sign.is(event)) > 0
    }

    /// Lists the errors as of `now`. Each failing route is a separate error, so that an old failure cannot hide a new
    /// failure. All failing routes together form one more error.
    pub(crate) fn errors(&self, now: Time) -> Vec<LoggedError> {
        self.errors_between(&[], now)
    }

    /// Lists the errors as of `now`. If an error paused over one of the `restarts`, a new series begins after the pause.
    pub(crate) fn errors_between(&self, restarts: &[Time], now: Time) -> Vec<LoggedError> {
        let events = self.by_frequency();
        let errors = events.iter().filter(|event| matches!(event, LogRecordClass::Error(_))).take(JUDGED);
        let warnings = events.iter().filter(|event| matches!(event, LogRecordClass::Warning(_))).take(JUDGED);
        let mut signs: Vec<ErrorSign> = errors.chain(warnings).copied().map(ErrorSign::Line).collect();

        let failures = self.counts_of(LogRecordClass::is_failed_request);
        if let Some(last) = failures.all().last() {
            let routes = events.iter().filter_map(|event| match event {
                LogRecordClass::Request(route, ResponseClass::Failed(_)) => {
                    self.counts[event].within(Period::ending(last.at, SPAN)).first().map(|_| *route)
                }
                _ => None,
            });
            let mut seen = BTreeSet::new();
            let routes: Vec<Route> = routes.filter(|route| seen.insert(*route)).collect();
            signs.extend((routes.len() > 1).then(|| ErrorSign::Requests(routes.iter().copied().collect())));
            signs.extend(routes.into_iter().take(JUDGED).map(|route| ErrorSign::Requests([route].into())));
        }
        signs.into_iter().filter_map(|sign| self.error(sign, restarts, now)).collect()
    }

    fn error(&self, sign: ErrorSign, restarts: &[Time], now: Time) -> Option<LoggedError> {
        let counts = self.counts_of(|event| sign.is(event));
        let series = self.latest_series(&sign, counts.all(), restarts);
        let (oldest, last) = (series.first()?.at, series.last()?.at);
        let counted = counts.within(Period { from: oldest.max(last.before(SPAN)), to: last });
        let (first, count) = (counted.first()?.at, total(counted));
        let since = Period::since(start_of_second(first));

        let requests = matches!(sign, ErrorSign::Requests(_))
            .then(|| Requests { failed: count, all: self.total_of(since, |event| sign.has_route_of(event)) });
        // Only requests to the same routes can show that those routes work again.
        let witnesses = self.counts_of(|event| requests.is_none() || sign.has_route_of(event));
        let is_small = count * SMALL_SHARE < requests.map_or_else(|| self.records(since), |requests| requests.all);
        let interval = self.covered(Period { from: first, to: last }) / u32::try_from(count.max(2) - 1).ok()?;
        let weight = match sign {
            ErrorSign::Line(LogRecordClass::Warning(_)) => Weight::Warning,
            ErrorSign::Line(_) if !self.errors_outnumber_requests(since) => Weight::AmongRequests,
            _ if counts.within(Period::since(oldest.max(now.before(SPAN)))).len() < RECURRING => Weight::Seldom,
            _ if interval > LONGEST_INTERVAL => Weight::Seldom,
            _ if is_small => Weight::Undecided,
            _ => Weight::Firm,
        };

        let own = self.newest_example(&sign);
        let explanation = requests.and_then(|_| self.explanation(counted));
        let quoted = explanation.or(own);
        let first_of = |event: &LogRecordClass| {
            Some(self.counts.get(event)?.within(Period::since(start_of_second(oldest))).first()?.at)
        };
        let first_quote =
            self.examples.iter().find(|(event, _)| sign.is(**event) && first_of(event).is_some_and(|at| at <= oldest));
        let mut error = LoggedError {
            words: quoted.map_or_else(|| LastWords::of("an error", Topic::OtherError), |(_, words)| words.clone()),
            explained: explanation.zip(own).map(|((event, _), (_, request))| (event, request.text.clone())),
            quoted_since: quoted.and_then(|(event, _)| first_of(&event)).unwrap_or(oldest),
            first_quote: first_quote.map(|(_, words)| Arc::clone(words)),
            sign,
            weight,
            count,
            seconds: counted.len(),
            first,
            last,
            interval,
            longest_gap: self.gaps(counted).max().unwrap_or_default(),
            quiet: witnesses.all().last().map(|witness| self.covered(Period { from: last, to: witness.at }))?,
            requests,
            oldest,
            is_beginning: false,
            past: None,
        };
        let lead = self.covers.iter().rfind(|period| start_of_second(period.from) <= oldest);
        error.is_beginning = lead.is_some_and(|lead| {
            oldest.since(lead.from) > error.pause_until_stopped() || (self.has_start && Some(lead.from) == self.begin())
        });
        Some(error)
    }

    fn errors_outnumber_requests(&self, period: Period) -> bool {
        self.total_of(period, |event| matches!(event, LogRecordClass::Error(_)))
            >= OUTNUMBERED * self.visits(period).all
    }

    fn newest_example(&self, sign: &ErrorSign) -> Option<(LogRecordClass, &LastWords)> {
        let examples = self.examples.iter().filter(|(event, _)| sign.is(**event));
        let newest = examples.max_by_key(|(event, _)| Some(self.counts.get(event)?.all().last()?.at));
        newest.map(|(event, words)| (*event, &**words))
    }

    /// Lists the error lines that occur in the same seconds as `failures`, and rarely in the rest of `period`. Each
    /// line comes with the seconds that have both, as a percentage of the seconds that have either.
    pub(super) fn accompanying_lines(&self, failures: &[Second], period: Period) -> Vec<(LogRecordClass, usize)> {
        let failing: BTreeSet<Time> = failures.iter().map(|second| start_of_second(second.at)).collect();
        let in_common = |counts: &Counts| {
            let own = counts.within(period);
            let both = own.iter().filter(|second| failing.contains(&start_of_second(second.at))).count();
            100 * both / (own.len() + failing.len() - both).max(1)
        };
        let lines = self
            .counts
            .iter()
            .filter(|(event, _)| matches!(event, LogRecordClass::Error(_) | LogRecordClass::Warning(_)));
        lines.map(|(event, counts)| (*event, in_common(counts))).filter(|(_, share)| *share >= 40).collect()
    }

    /// Finds the error line that best explains failed requests.
    fn explanation(&self, failures: &[Second]) -> Option<(LogRecordClass, &LastWords)> {
        let period =
            Period { from: start_of_second(failures.first()?.at), to: failures.last()?.at.after(SHORTEST_PAUSE) };
        let lines = self.accompanying_lines(failures, period).into_iter();
        let rated = lines.filter_map(|(event, share)| Some((share, event, &**self.examples.get(&event)?)));
        // A generic failure message occurs as often as the line with the actual cause, so prefer a line with a specific
        // topic.
        let best =
            rated.max_by_key(|(share, event, words)| (share / 20, words.topic != Topic::OtherError, Reverse(*event)));
        best.map(|(_, event, words)| (event, words))
    }
}
