//! Detects useful work that has stopped without an error: requests that used to be served but get a 4xx status, and
//! regular log lines that have ceased.

use std::time::Duration;

use super::counts::{Counts, total};
use super::{Activity, Baseline, LogRecordClass, Period, ResponseClass, Route, SPAN, Tally};
use crate::time::Time;
use crate::timeline::limits::{
    DEFAULT_WAIT, EXPECTED, NEW_REVISION, RECURRING, SETTLED, SHORTEST_SILENCE, UNATTENDED, USUAL_START,
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum StoppedWork {
    Refused {
        /// The text of the newest refused request.
        request: String,
        count: usize,
        /// How many requests to the route were served in the time window before the refusals.
        served: usize,
        /// The time of the first refused request that was counted.
        since: Time,
        is_since_deploy: bool,
    },
    Silent {
        silence: Duration,
        /// The mean time between log lines before the silence.
        interval: Duration,
        is_since_deploy: bool,
        /// True if the service still logs health checks.
        has_probes: bool,
    },
}

/// The requests to a route that got a 4xx status since the route last served a request.
struct Refusals {
    route: Route,
    count: usize,
    since: Time,
    last_served: Option<Time>,
}

impl Activity {
    pub(crate) fn stopped_work(&self, baseline: Option<&Baseline>, now: Time) -> Option<StoppedWork> {
        let baseline = baseline.filter(|baseline| now.since(baseline.deployed) < NEW_REVISION);
        let refused = self.refusals(now).find_map(|refusals| self.refused(&refusals, baseline, now));
        let silent = || self.silent_since_deploy(baseline?.of_normal_work()?, now);
        refused.or_else(silent).or_else(|| self.fallen_silent(now))
    }

    /// True if the tasks have had requests other than health checks, and have refused all of them.
    pub fn refuses_all(&self) -> bool {
        let Tally { requests, refused, .. } = self.tally(Period::ALWAYS);
        refused > 0 && refused == requests
    }

    /// True if the tasks have been idle since they started, or refuse a route that they are not known to have served.
    /// Only the logs of the previous tasks can show whether the deploy caused that.
    pub(crate) fn may_have_stopped_with_deploy(&self, now: Time) -> bool {
        self.refusals(now).any(|refusals| refusals.last_served.is_none()) || self.silence_since_start(now).is_some()
    }

    /// True if these tasks have refused every request to a route that the `old` tasks served in the [`SPAN`]
    /// before `end`.
    pub(crate) fn refuses_former_route(&self, old: &Self, end: Time) -> bool {
        let count = |log: &Self, period, event| log.total_of(period, |other| other == event);
        self.counts.keys().any(|event| {
            let LogRecordClass::Request(route, ResponseClass::Refused) = *event else { return false };
            let (span, served) = (Period::ending(end, SPAN), LogRecordClass::Request(route, ResponseClass::Served));
            count(self, Period::ALWAYS, served) == 0 && count(old, span, served) >= EXPECTED
        })
    }

    /// True if a request other than a health check was served during `period`.
    pub(crate) fn has_served(&self, period: Period) -> bool {
        self.total_of(period, |event| {
            event.is_visit() && matches!(event, LogRecordClass::Request(_, ResponseClass::Served))
        }) > 0
    }

    fn refusals(&self, now: Time) -> impl Iterator<Item = Refusals> {
        self.counts.iter().filter_map(move |(event, refused)| {
            let LogRecordClass::Request(route, ResponseClass::Refused) = *event else { return None };
            let served = self.counts.get(&LogRecordClass::Request(route, ResponseClass::Served));
            let last_served = served.and_then(|served| Some(served.all().last()?.at));
            let since = last_served.map(|at| at.after(Duration::from_secs(1))).max(Some(now.before(SPAN)))?;
            let seconds = refused.within(Period::since(since));
            let count = total(seconds);
            let since = seconds.first()?.at;
            (seconds.len() >= RECURRING && count >= EXPECTED).then_some(Refusals { route, count, since, last_served })
        })
    }

    fn refused(&self, refusals: &Refusals, baseline: Option<&Baseline>, now: Time) -> Option<StoppedWork> {
        let Refusals { route, count, since, last_served } = *refusals;
        let (log, end) = last_served.map(|at| (self, at)).or_else(|| baseline?.of_normal_work())?;
        let span = Period::ending(end, SPAN);
        let [served, refused] = [ResponseClass::Served, ResponseClass::Refused]
            .map(|answer| log.total_of(span, |event| event == LogRecordClass::Request(route, answer)));
        // Some routes refuse many requests, and a bot may try passwords while nobody else logs in.
        let is_no_chance = count * served >= 2 * EXPECTED * (refused + 1);
        let waited = self.covered(Period { from: end, to: now }).as_millis();
        let is_missed = served as u128 * waited >= EXPECTED as u128 * log.covered(span).as_millis();
        let request = self.examples.get(&LogRecordClass::Request(route, ResponseClass::Refused))?.text.clone();
        (served >= EXPECTED && is_no_chance && is_missed).then_some(StoppedWork::Refused {
            request,
            count,
            served,
            since,
            is_since_deploy: last_served.is_none() && !baseline.and_then(Baseline::read).is_some_and(Self::refuses_all),
        })
    }

    /// Counts all log records except health checks, which continue even while a program does nothing.
    fn work(&self) -> Counts {
        self.counts_of(|event| !event.is_probe())
    }

    /// True if the tasks have logged nothing but their startup lines and health checks.
    pub fn is_idle(&self) -> bool {
        let Some(begin) = self.begin().filter(|_| self.has_start) else { return false };
        self.work().all().last().is_none_or(|last| last.at.since(begin) < SETTLED)
    }

    /// Returns how long the tasks have been idle since they started. `None` if they have done work, have only just
    /// started, or started over an hour ago.
    fn silence_since_start(&self, now: Time) -> Option<Duration> {
        Some(now.since(self.begin()?)).filter(|silence| self.is_idle() && (USUAL_START..UNATTENDED).contains(silence))
    }

    fn silent(&self, silence: Duration, interval: Duration, is_since_deploy: bool) -> StoppedWork {
        StoppedWork::Silent {
            silence,
            interval,
            is_since_deploy,
            has_probes: self.counts.keys().any(|event| event.is_probe()),
        }
    }

    /// Detects tasks that have logged nothing but startup messages since a deploy. The silence must be five times as
    /// long as any pause before the deploy.
    fn silent_since_deploy(&self, (log, end): (&Self, Time), now: Time) -> Option<StoppedWork> {
        let silence = self.silence_since_start(now)?;
        let period = Period { from: log.begin()?.after(SETTLED).max(end.before(UNATTENDED)), to: end };
        // Ignore errors, because ending them is the purpose of a repair.
        let work = log.counts_of(|event| !event.is_probe() && !matches!(event, LogRecordClass::Error(_)));
        let lines = work.within(period);
        let interval = log.covered(period).checked_div(u32::try_from(total(lines)).ok()?)?;
        let longest = log.gaps(lines).max()?.max(end.since(lines.last()?.at));
        (lines.len() >= RECURRING && silence > 5 * longest).then(|| self.silent(silence, interval, true))
    }

    /// Detects a worker that logged regularly and then stopped. Services that answer requests are excluded, because
    /// their traffic may simply stop at night. The silence must be ten times as long as any earlier pause.
    fn fallen_silent(&self, now: Time) -> Option<StoppedWork> {
        let work = self.work();
        let last = work.all().last().filter(|_| self.visits(Period::ALWAYS).all == 0)?.at;
        let lines = work.within(Period::ending(last, 2 * SPAN));
        let lasted = self.covered(Period { from: lines.first()?.at, to: last });
        let shortest = (10 * self.gaps(lines).max()?).max(SHORTEST_SILENCE);
        let silence = self.covered(Period { from: last, to: now });
        let interval = lasted / u32::try_from(total(lines) - 1).ok()?;
        (lines.len() >= EXPECTED && lasted >= DEFAULT_WAIT && (shortest..UNATTENDED).contains(&silence))
            .then(|| self.silent(silence, interval, false))
    }
}
