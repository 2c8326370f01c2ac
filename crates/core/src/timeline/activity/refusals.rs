//! Finds the periods in which a service answered many requests with a 4xx status, on paths that it had served before.
//!
//! Such a period is only a fact to show. `stopped_work` decides whether refusals count against the service.

use std::collections::BTreeSet;
use std::time::Duration;

use super::counts::{Counts, total};
use super::{Activity, LogRecordClass, Period, ResponseClass, Route, SPAN, Tally};
use crate::time::Time;
use crate::timeline::limits::{EXPECTED, SETTLED};

/// The maximum number of routes that are examined one by one.
const EXAMINED: usize = 12;
/// The fewest refusals that make a series.
const FEWEST: usize = 2 * EXPECTED;

#[derive(Clone, Debug)]
pub(crate) struct RefusalSeries {
    /// The whole seconds from the first refusal to the last.
    pub period: Period,
    pub refused: usize,
    /// The number of requests to the affected paths during `period`.
    pub requests: usize,
    pub example: Option<String>,
    pub is_over: bool,
}

impl Activity {
    /// Returns the latest series of refusals.
    pub(crate) fn refusal_series(&self, now: Time) -> Option<RefusalSeries> {
        let refusing = self.by_frequency().into_iter().filter_map(|event| match event {
            LogRecordClass::Request(route, ResponseClass::Refused) if !route.is_probe => Some(route),
            _ => None,
        });
        let has_series = |route: &Route| self.series_on(|other| other == *route, now).is_some();
        let affected: BTreeSet<Route> = refusing.take(EXAMINED).filter(has_series).collect();
        // A site may have too many paths to judge each. All paths together also include those that only scanners
        // request, so they count only if fewer requests are served than before.
        let everywhere = self.series_on(|route| !route.is_probe, now).filter(|series| self.serves_less(series.period));
        everywhere.or_else(|| self.series_on(|route| affected.contains(&route), now))
    }

    fn serves_less(&self, period: Period) -> bool {
        let rate = |period: Period| {
            let Tally { requests, refused, failed, .. } = self.tally(period);
            (requests - refused - failed) as u128 * SPAN.as_millis() / self.covered(period).as_millis().max(1)
        };
        3 * rate(period) < 2 * rate(Period::ending(period.from, SPAN))
    }

    fn series_on(&self, is_meant: impl Fn(Route) -> bool, now: Time) -> Option<RefusalSeries> {
        let is_request = |event| matches!(event, LogRecordClass::Request(route, _) if is_meant(route));
        let is_refusal =
            |event| is_request(event) && matches!(event, LogRecordClass::Request(_, ResponseClass::Refused));
        let refused = self.counts_of(is_refusal);
        let answered = self.counts_of(|event| is_request(event) && !is_refusal(event));

        let mut found = None;
        let mut before = Period::ALWAYS;
        for (period, has_ended) in stretches(&refused, &answered, now) {
            let count = total(refused.within(period));
            if count < FEWEST || period.to.since(period.from) < Duration::from_secs(2) {
                continue;
            }
            before.to = Time(period.from.0 - 1);
            if total(answered.within(before)) >= EXPECTED * (total(refused.within(before)) + 1) {
                found = Some((period, count, has_ended || now.since(period.to) > SPAN));
            }
            before.from = period.to;
        }

        let (period, count, is_over) = found?;
        let examples = self.examples.iter().filter(|(event, _)| is_refusal(**event));
        let commonest = examples.max_by_key(|(event, _)| self.total_of(period, |other| other == **event));
        Some(RefusalSeries {
            period: Period { to: period.to.min(now), ..period },
            refused: count,
            requests: count + total(answered.within(period)),
            example: commonest.map(|(_, words)| words.text.clone()),
            is_over,
        })
    }
}

/// Lists the stretches in which over a third of the requests were refused, each with whether later requests show that
/// it has ended.
///
/// A refusal scores two points, and any other answer costs one. A stretch runs up to the highest score, and has ended
/// once the score is used up or has clearly fallen.
fn stretches(refused: &Counts, answered: &Counts, now: Time) -> Vec<(Period, bool)> {
    let mut all: Vec<(Period, bool)> = Vec::new();
    let (mut score, mut highest) = (0_usize, 0);
    let mut counted = Period::ALWAYS.from;
    for (at, count) in refused.all().iter().map(|second| (second.at, second.count)).chain([(now, 0)]) {
        let second = Period::second_of(at);
        let earlier = Period { from: counted, to: Time(second.from.0 - 1) };
        score = score.saturating_sub(total(answered.within(earlier)));
        counted = second.from;
        if let Some((period, has_ended)) = all.last_mut() {
            *has_ended |= score == 0 || (highest - score >= 2 * FEWEST && at.since(period.to) > SETTLED);
        }
        match all.last_mut() {
            _ if count == 0 => {}
            Some((period, false)) => {
                score += 2 * count;
                if score >= highest {
                    (highest, period.to) = (score, second.to);
                }
            }
            _ => {
                (score, highest) = (2 * count, 2 * count);
                all.push((second, false));
            }
        }
    }
    all
}
