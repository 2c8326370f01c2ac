//! What running tasks have logged, as counts over time: requests by route and answer, errors by kind, and other lines.
//!
//! Every judgement is about a span of time, never about a number of lines, so that traffic does not change it. All of it is kept in
//! memory only.

mod counts;
mod logged_error;
mod onset;
mod past;
mod reading;
mod slices;
mod stopped_work;
mod stretch;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

pub use counts::Period;
use counts::{Counts, start_of_second, total};
pub use logged_error::LoggedError;
pub(crate) use logged_error::Weight;
pub use onset::ComparedTasks;
pub(crate) use onset::ErrorOnset;
pub use past::Origin;
pub use reading::{Baseline, BaselineQuery, EarlierRun, LogQuery, LogReading, QueriedTask, Unread};
pub use slices::{ChartQuery, ChartReading, ChartedTask};
pub(crate) use slices::{SLICE, SLICES, Tally, chart_start, slices};
pub(crate) use stopped_work::StoppedWork;
pub(crate) use stretch::{PreviousLog, Requests, Stretch};

use super::limits::USUAL_START;
use crate::swarm::postmortem::LastWords;
use crate::time::Time;

/// The time over which requests and errors are counted.
pub const SPAN: Duration = Duration::from_secs(180);
/// The most routes with one answer, and the most kinds of one sort of line, that are told apart.
const KINDS: usize = 200;

/// The method and the path of requests without their ids, as a hash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Route {
    pub hash: u64,
    /// Set for what health checks and monitors ask for.
    pub is_probe: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Answer {
    Served,
    /// With a 4xx.
    Refused,
    /// With a 5xx.
    Failed,
}

/// What lines that differ only in ids, numbers and times have in common, as a hash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LineKind(pub u64);

/// What a record of a log counts as.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Event {
    Request(Route, Answer),
    Error(LineKind),
    /// A line that names an exception at a lower level, and has no trace.
    Warning(LineKind),
    Other(LineKind),
}

impl Event {
    /// Returns whether it is a request that no health check has made.
    fn is_visit(self) -> bool {
        matches!(self, Self::Request(route, _) if !route.is_probe)
    }

    fn is_probe(self) -> bool {
        matches!(self, Self::Request(route, _) if route.is_probe)
    }

    /// Returns the event without its route or kind. Each sort has its own room in a bounded table, so that no sort pushes another out.
    pub(crate) fn sort(self) -> Self {
        match self {
            Self::Request(_, answer) => Self::Request(Route::default(), answer),
            Self::Error(_) => Self::Error(LineKind::default()),
            Self::Warning(_) => Self::Warning(LineKind::default()),
            Self::Other(_) => Self::Other(LineKind::default()),
        }
    }
}

/// The counts of one task, or the sum of several.
#[derive(Clone, Default, PartialEq, Eq, derive_more::Debug)]
#[debug("..")]
pub struct Activity {
    /// What was read, in order. Nothing is known of the times between.
    covers: Vec<Period>,
    counts: BTreeMap<Event, Counts>,
    /// The newest of the most frequent errors, and of failed and refused requests, masked.
    examples: BTreeMap<Event, Arc<LastWords>>,
    /// Set if it begins with the start of each of its tasks.
    pub has_start: bool,
    /// Set if its access log has the format of a proxy.
    pub(crate) is_of_proxy: bool,
}

/// Counting and adding up.
impl Activity {
    pub(crate) fn count(&mut self, event: Event, at: Time) {
        self.counts.entry(event).or_default().count(at);
    }

    pub(crate) fn quote(&mut self, event: Event, words: LastWords) {
        self.examples.insert(event, Arc::new(words));
    }

    pub fn examples_mut(&mut self) -> impl Iterator<Item = &mut LastWords> {
        self.examples.values_mut().map(Arc::make_mut)
    }

    /// Notes that all lines of a period were counted.
    pub fn cover(&mut self, period: Period) {
        self.covers.push(period);
        self.covers.sort();
        self.covers.dedup_by(|next, kept| {
            let is_joined = start_of_second(next.from) <= kept.to;
            kept.to = if is_joined { kept.to.max(next.to) } else { kept.to };
            is_joined
        });
    }

    /// Adds a later reading of the same task. Where both cover a second, the later one counts.
    pub fn add(&mut self, later: Self) {
        for period in &later.covers {
            let again = Period { from: start_of_second(period.from), to: period.to };
            self.counts.values_mut().for_each(|counts| counts.forget(again));
        }
        self.include(later);
        self.keep_frequent();
    }

    /// Sums up the tasks of one revision. What each logs at its start counts once, however many replicas there are.
    pub fn sum<'a>(tasks: impl IntoIterator<Item = &'a Self>) -> Self {
        let mut sum = Self::default();
        let mut has_all_starts = true;
        let mut of_starts: BTreeMap<Event, Counts> = BTreeMap::new();
        for task in tasks {
            let mut task = task.clone();
            let started = task.begin().filter(|_| task.has_start).map(|at| at.after(USUAL_START));
            let is_of_start = |event: &Event, counts: &mut Counts| {
                !event.is_visit() && counts.all().last().map(|last| last.at) < started
            };
            for (event, counts) in task.counts.extract_if(.., is_of_start) {
                let longest = of_starts.entry(event).or_default();
                let rank = |counts: &Counts| (counts.all().len(), Reverse(counts.all().first().map(|first| first.at)));
                if rank(&counts) > rank(longest) {
                    *longest = counts;
                }
            }
            has_all_starts &= task.has_start;
            sum.include(task);
        }
        sum.include(Self { counts: of_starts, ..Self::default() });
        Self { has_start: has_all_starts, ..sum }
    }

    fn include(&mut self, other: Self) {
        other.covers.into_iter().for_each(|period| self.cover(period));
        for (event, counts) in other.counts {
            let own = self.counts.entry(event).or_default();
            *own = Counts::sum([&*own, &counts]);
        }
        for (event, mut words) in other.examples {
            if let Some(earlier) = self.examples.get(&event).filter(|earlier| !earlier.calls.is_empty()) {
                Arc::make_mut(&mut words).add_calls(&earlier.calls);
            }
            self.examples.insert(event, words);
        }
        self.has_start |= other.has_start;
        self.is_of_proxy |= other.is_of_proxy;
    }

    /// Counts the rarest routes and kinds of lines as one, so that its size has a limit.
    fn keep_frequent(&mut self) {
        self.counts.retain(|_, counts| !counts.all().is_empty());
        let mut ranks: BTreeMap<Event, usize> = BTreeMap::new();
        for event in self.by_frequency() {
            let rank = ranks.entry(event.sort()).or_default();
            *rank += 1;
            if *rank > KINDS
                && let Some(counts) = self.counts.remove(&event)
            {
                let rest = self.counts.entry(event.sort()).or_default();
                *rest = Counts::sum([&*rest, &counts]);
            }
        }
        self.examples.retain(|event, _| self.counts.contains_key(event));
    }

    /// Returns what it has of a period.
    pub(crate) fn part(&self, period: Period) -> Self {
        let mut part = self.clone();
        if period.from > Period::ALWAYS.from {
            part.forget(Period::before(period.from));
        }
        if period.to < Period::ALWAYS.to {
            part.forget(Period::since(period.to));
        }
        part
    }

    /// Makes a period unknown again.
    pub(crate) fn forget(&mut self, period: Period) {
        if period.from > period.to {
            return;
        }
        self.has_start &= self.begin().is_none_or(|begin| begin < period.from || begin > period.to);
        let parts = self.covers.iter().flat_map(|own| {
            [Period { to: own.to.min(period.from), ..*own }, Period { from: own.from.max(period.to), ..*own }]
        });
        self.covers = parts.filter(|part| part.from < part.to).collect();
        self.counts.values_mut().for_each(|counts| counts.forget(period));
        self.keep_frequent();
    }
}

/// Questions.
impl Activity {
    pub(crate) fn is_empty(&self) -> bool {
        self.counts.is_empty()
    }

    pub(crate) fn begin(&self) -> Option<Time> {
        Some(self.covers.first()?.from)
    }

    pub(crate) fn last_record(&self) -> Option<Time> {
        self.counts.values().filter_map(|counts| Some(counts.all().last()?.at)).max()
    }

    /// Returns the time from which its log has to be read for what is new.
    pub(crate) fn cursor(&self) -> Option<Time> {
        self.last_record().map(start_of_second)
    }

    pub(crate) fn end(&self) -> Option<Time> {
        Some(self.covers.last()?.to)
    }

    /// Returns how much of a period was read.
    pub(crate) fn covered(&self, period: Period) -> Duration {
        self.covers.iter().map(|own| own.overlap(period)).sum()
    }

    /// Lists its events, the most frequent first. The last span counts before all else, so that old events hide no new one.
    pub(crate) fn by_frequency(&self) -> Vec<Event> {
        let latest = Period::ending(self.last_record().unwrap_or_default(), SPAN);
        let mut events: Vec<Event> = self.counts.keys().copied().collect();
        events.sort_by_cached_key(|event| {
            let counts = &self.counts[event];
            Reverse((total(counts.within(latest)), total(counts.all())))
        });
        events
    }

    fn counts_of(&self, is_meant: impl Fn(Event) -> bool) -> Counts {
        Counts::sum(self.counts.iter().filter(|(event, _)| is_meant(**event)).map(|(_, counts)| counts))
    }

    fn total_of(&self, period: Period, is_meant: impl Fn(Event) -> bool) -> usize {
        let meant = self.counts.iter().filter(|(event, _)| is_meant(**event));
        meant.map(|(_, counts)| total(counts.within(period))).sum()
    }

    pub(crate) fn records(&self, period: Period) -> usize {
        self.total_of(period, |_| true)
    }

    /// Counts the requests that no health check has made.
    pub(crate) fn visits(&self, period: Period) -> Requests {
        let has_failed = |event: Event| event.is_visit() && matches!(event, Event::Request(_, Answer::Failed));
        Requests { failed: self.total_of(period, has_failed), all: self.total_of(period, Event::is_visit) }
    }

    pub(crate) fn first_visit(&self) -> Option<Time> {
        Some(self.counts_of(Event::is_visit).all().first()?.at)
    }

    /// Returns the routes that visitors have asked for in at least so many seconds of a period.
    pub(crate) fn routes(&self, period: Period, seconds: usize) -> BTreeSet<Route> {
        let frequent = self.counts.iter().filter(|(_, counts)| counts.within(period).len() >= seconds);
        let routes = frequent.filter_map(|(event, _)| match event {
            Event::Request(route, _) if !route.is_probe && *route != Route::default() => Some(*route),
            _ => None,
        });
        routes.collect()
    }
}
