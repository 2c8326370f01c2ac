//! The errors in an activity: how often each comes, and whether it counts against the service.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use super::counts::{Counts, Second, start_of_second, total};
use super::stretch::ErrorPast;
use super::{Activity, Answer, Event, Period, Requests, Route, SPAN, Stretch};
use crate::swarm::postmortem::{LastWords, Topic};
use crate::time::{Time, span};
use crate::timeline::limits::{
    CLOCK_ERROR, END_OF_SERIES, EXPECTED, LONGEST_INTERVAL, OUTNUMBERED, RECURRING, SAME_ONSET, SETTLED,
    SHORTEST_PAUSE, SMALL_SHARE,
};

/// The most kinds of errors, kinds of warnings, and failing routes that are judged one by one. Each has so many.
const JUDGED: usize = 12;

/// What is counted as one error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ErrorSign {
    Line(Event),
    /// The failed requests to these routes.
    Requests(BTreeSet<Route>),
}

impl ErrorSign {
    pub(super) fn is(&self, event: Event) -> bool {
        match self {
            Self::Line(own) => *own == event,
            Self::Requests(_) => self.has_route_of(event) && matches!(event, Event::Request(_, Answer::Failed)),
        }
    }

    pub(super) fn has_route_of(&self, event: Event) -> bool {
        matches!((self, event), (Self::Requests(routes), Event::Request(route, _)) if routes.contains(&route))
    }
}

/// Whether an error counts against its service, or why not. The order is that in which they are worth telling.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Weight {
    Firm,
    /// It is a small share, and it is not known yet whether it is old.
    Undecided,
    /// It is old, steady and a small share.
    Background,
    /// It has come too seldom in the span.
    Seldom,
    /// It is a line of a service that answers requests. Those decide.
    AmongRequests,
    /// Its level is low, and it has no trace.
    Warning,
}

/// The latest series of one error. Its figures are those of the span that ends with it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoggedError {
    pub(crate) sign: ErrorSign,
    /// Its newest line. For failed requests, the error that comes with them, if one does.
    pub words: LastWords,
    /// The error that comes with its failed requests, and the newest of those.
    pub(crate) explained: Option<(Event, String)>,
    pub(crate) weight: Weight,
    pub count: usize,
    /// In how many seconds it came.
    pub(super) seconds: usize,
    pub(crate) first: Time,
    pub last: Time,
    pub(crate) interval: Duration,
    pub(super) longest_gap: Duration,
    /// For how long it is known not to have come, without comparing the clocks of two machines.
    pub(crate) quiet: Duration,
    /// The requests to the routes that fail; `None` for a line.
    pub(crate) requests: Option<Requests>,
    /// The oldest time at which the series is known.
    pub(crate) oldest: Time,
    /// Set if what was read shows that it began then.
    pub(crate) is_beginning: bool,
    /// `None` until earlier logs were read.
    pub(crate) past: Option<ErrorPast>,
}

impl LoggedError {
    pub(crate) fn recurs(&self) -> bool {
        self.seconds >= RECURRING
    }

    /// Returns the pause after which it has stopped.
    pub(crate) fn telling_pause(&self) -> Duration {
        (2 * self.longest_gap).max(SHORTEST_PAUSE)
    }

    /// Counts the time from its last occurrence until now as quiet, if that is long enough to be certain. Returns whether it was.
    pub(crate) fn count_silence(&mut self, log: &Activity, now: Time) -> bool {
        let silence = log.covered(Period { from: self.last, to: now });
        if silence > CLOCK_ERROR {
            self.quiet = silence;
        }
        silence > CLOCK_ERROR
    }

    pub(crate) fn goes_on(&self) -> bool {
        self.recurs() && self.quiet <= self.telling_pause()
    }

    /// Returns whether it is failed requests that no health check has made.
    pub(crate) fn is_of_visits(&self) -> bool {
        matches!(&self.sign, ErrorSign::Requests(routes) if routes.iter().any(|route| !route.is_probe))
    }

    /// Returns whether both are the same line, or failed requests with a route in common.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        match (&self.sign, &other.sign) {
            (ErrorSign::Requests(own), ErrorSign::Requests(others)) => !own.is_disjoint(others),
            (own, others) => own == others,
        }
    }

    /// Returns whether both began at about the same time. Of an error whose beginning was not read, only the oldest line is known.
    pub(crate) fn began_with(&self, other: &Self) -> bool {
        let began_by =
            |first: &Self, second: &Self| !first.is_beginning || first.oldest <= second.oldest.after(SAME_ONSET);
        began_by(self, other) && began_by(other, self)
    }

    /// Returns whether this error is the line that explains the failed requests of another one.
    pub(crate) fn explains(&self, other: &Self) -> bool {
        other.explained.as_ref().is_some_and(|(line, _)| self.sign == ErrorSign::Line(*line))
    }

    /// Returns whether a stretch is long or busy enough to have had this error several times.
    pub(crate) fn would_show(&self, stretch: Stretch) -> bool {
        if let Some((now, then)) = self.requests.zip(stretch.requests) {
            return then.all * now.failed >= EXPECTED * now.all;
        }
        stretch.duration >= SETTLED && self.expected_in(stretch.duration) >= EXPECTED
    }

    /// Quotes the error, with its rate and how long it has lasted.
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
    /// Returns whether an error came in it during the span in which that was counted.
    pub(crate) fn has(&self, error: &LoggedError) -> bool {
        self.total_of(Period::since(start_of_second(error.first)), |event| error.sign.is(event)) > 0
    }

    /// Lists its errors as of a time. Each failing route is one, so that an old failure hides no new one, and so are all of them together.
    pub(crate) fn errors(&self, now: Time) -> Vec<LoggedError> {
        let events = self.by_frequency();
        let errors = events.iter().filter(|event| matches!(event, Event::Error(_))).take(JUDGED);
        let warnings = events.iter().filter(|event| matches!(event, Event::Warning(_))).take(JUDGED);
        let mut signs: Vec<ErrorSign> = errors.chain(warnings).copied().map(ErrorSign::Line).collect();

        let failures = self.counts_of(|event| matches!(event, Event::Request(_, Answer::Failed)));
        if let Some(last) = failures.all().last() {
            let routes = events.iter().filter_map(|event| match event {
                Event::Request(route, Answer::Failed) => {
                    self.counts[event].within(Period::ending(last.at, SPAN)).first().map(|_| *route)
                }
                _ => None,
            });
            let routes: Vec<Route> = routes.collect();
            signs.extend((routes.len() > 1).then(|| ErrorSign::Requests(routes.iter().copied().collect())));
            signs.extend(routes.into_iter().take(JUDGED).map(|route| ErrorSign::Requests([route].into())));
        }
        signs.into_iter().filter_map(|sign| self.error(sign, now)).collect()
    }

    fn error(&self, sign: ErrorSign, now: Time) -> Option<LoggedError> {
        let counts = self.counts_of(|event| sign.is(event));
        let series = self.latest_series(counts.all());
        let (oldest, last) = (series.first()?.at, series.last()?.at);
        let counted = counts.within(Period { from: oldest.max(last.before(SPAN)), to: last });
        let (first, count) = (counted.first()?.at, total(counted));
        let since = Period::since(start_of_second(first));

        let requests = matches!(sign, ErrorSign::Requests(_))
            .then(|| Requests { failed: count, all: self.total_of(since, |event| sign.has_route_of(event)) });
        // Only requests to the same routes show that they work again.
        let witnesses = self.counts_of(|event| requests.is_none() || sign.has_route_of(event));
        let is_small = count * SMALL_SHARE < requests.map_or_else(|| self.records(since), |requests| requests.all);
        let interval = self.covered(Period { from: first, to: last }) / u32::try_from(count.max(2) - 1).ok()?;
        let weight = match sign {
            ErrorSign::Line(Event::Warning(_)) => Weight::Warning,
            ErrorSign::Line(_) if !self.errors_outnumber_requests(since) => Weight::AmongRequests,
            _ if counts.within(Period::since(oldest.max(now.before(SPAN)))).len() < RECURRING => Weight::Seldom,
            _ if interval > LONGEST_INTERVAL => Weight::Seldom,
            _ if is_small => Weight::Undecided,
            _ => Weight::Firm,
        };

        let own = self.newest_example(&sign);
        let explanation = requests.and_then(|_| self.explanation(counted));
        let words = explanation.map_or(own, |(_, words)| Some(words));
        let mut error = LoggedError {
            words: words.cloned().unwrap_or_else(|| LastWords::of("an error", Topic::OtherError)),
            explained: explanation.zip(own).map(|((event, _), request)| (event, request.text.clone())),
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
            oldest.since(lead.from) > error.telling_pause() || (self.has_start && Some(lead.from) == self.begin())
        });
        Some(error)
    }

    fn errors_outnumber_requests(&self, period: Period) -> bool {
        self.total_of(period, |event| matches!(event, Event::Error(_))) >= OUTNUMBERED * self.visits(period).all
    }

    /// Iterates over the pauses between some seconds, as far as they were read.
    pub(super) fn gaps(&self, seconds: &[Second]) -> impl Iterator<Item = Duration> {
        seconds.windows(2).map(|pair| self.covered(Period { from: pair[0].at, to: pair[1].at }))
    }

    /// Returns the errors since their last long pause.
    fn latest_series<'a>(&self, errors: &'a [Second]) -> &'a [Second] {
        let gaps: Vec<Duration> = self.gaps(errors).collect();
        let mut sorted = gaps.clone();
        sorted.sort_unstable();
        let usual = sorted.get(sorted.len().saturating_sub(1) / 2).copied().unwrap_or_default();
        let longest = END_OF_SERIES.max(10 * usual);
        &errors[gaps.iter().rposition(|gap| *gap > longest).map_or(0, |at| at + 1)..]
    }

    fn newest_example(&self, sign: &ErrorSign) -> Option<&LastWords> {
        let examples = self.examples.iter().filter(|(event, _)| sign.is(**event));
        let newest = examples.max_by_key(|(event, _)| Some(self.counts.get(event)?.all().last()?.at));
        newest.map(|(_, words)| &**words)
    }

    /// Finds the error line that comes in the same seconds as some failed requests, and hardly in others.
    fn explanation(&self, failures: &[Second]) -> Option<(Event, &LastWords)> {
        let period =
            Period { from: start_of_second(failures.first()?.at), to: failures.last()?.at.after(SHORTEST_PAUSE) };
        let failing: BTreeSet<Time> = failures.iter().map(|second| start_of_second(second.at)).collect();
        // In percent of the seconds that have either.
        let in_common = |counts: &Counts| {
            let own = counts.within(period);
            let both = own.iter().filter(|second| failing.contains(&start_of_second(second.at))).count();
            100 * both / (own.len() + failing.len() - both)
        };
        let lines = self.examples.iter().filter(|(event, _)| matches!(event, Event::Error(_) | Event::Warning(_)));
        let rated = lines.filter_map(|(event, words)| Some((in_common(self.counts.get(event)?), *event, &**words)));
        // A line that only says that something has failed comes as often as the one that says what.
        let best = rated
            .filter(|(share, ..)| *share >= 40)
            .max_by_key(|(share, event, words)| (share / 20, words.topic != Topic::OtherError, Reverse(*event)));
        best.map(|(_, event, words)| (event, words))
    }
}
