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

/// The refusals of one revision within a stretch of refusals.
#[derive(Clone, Debug)]
pub(crate) struct RefusalSeries {
    /// The whole seconds from the first refusal to the last.
    pub period: Period,
    pub refused: usize,
    /// The number of requests to the affected paths during `period`.
    pub requests: usize,
    pub example: Option<String>,
    /// When the whole stretch ended, if it has.
    pub ended: Option<Time>,
}

impl Activity {
    /// Lists the series of refusals, oldest first. `self` must be the sum of `tasks`, and `deploys` are the times at
    /// which the service got another revision, in order.
    pub(crate) fn refusal_series(&self, tasks: &[&Self], deploys: &[Time], now: Time) -> Vec<RefusalSeries> {
        let refusing = self.by_frequency().into_iter().filter_map(|event| match event {
            LogRecordClass::Request(route, ResponseClass::Refused) if !route.is_probe => Some(route),
            _ => None,
        });
        let has_stretch = |route: &Route| !self.refusing_on(&|other| other == *route, now).is_empty();
        let affected: BTreeSet<Route> = refusing.take(EXAMINED).filter(has_stretch).collect();
        // A site may have too many paths to judge each. All paths together also include those that only scanners
        // request, so they count only if fewer requests are served than before.
        let is_everywhere =
            self.refusing_on(&|route| !route.is_probe, now).iter().any(|(period, _)| self.serves_less(*period));
        let is_meant = |route: Route| if is_everywhere { !route.is_probe } else { affected.contains(&route) };

        let (refused, answered) = self.refused_and_answered(&is_meant);
        let mut all = Vec::new();
        for (stretch, is_over) in self.refusing_on(&is_meant, now) {
            let revision = |at: Time| deploys.partition_point(|deploy| *deploy <= at);
            for seconds in refused.within(stretch).chunk_by(|last, next| revision(last.at) == revision(next.at)) {
                let (first, last) =
                    (Period::second_of(seconds[0].at), Period::second_of(seconds[seconds.len() - 1].at));
                let period = Period { from: first.from, to: last.to.min(now) };
                all.push(RefusalSeries {
                    period,
                    refused: total(seconds),
                    requests: total(seconds) + total(answered.within(period)),
                    example: commonest_refusal(tasks, period, &is_meant),
                    ended: is_over.then_some(stretch.to.min(now)),
                });
            }
        }
        all
    }

    fn serves_less(&self, period: Period) -> bool {
        let rate = |period: Period| {
            let Tally { requests, refused, failed, .. } = self.tally(period);
            (requests - refused - failed) as u128 * SPAN.as_millis() / self.covered(period).as_millis().max(1)
        };
        3 * rate(period) < 2 * rate(Period::ending(period.from, SPAN))
    }

    fn refused_and_answered(&self, is_meant: &dyn Fn(Route) -> bool) -> (Counts, Counts) {
        let is_request = |event| matches!(event, LogRecordClass::Request(route, _) if is_meant(route));
        let refused = self.counts_of(|event| is_refusal(event, is_meant));
        (refused, self.counts_of(|event| is_request(event) && !is_refusal(event, is_meant)))
    }

    /// Lists the stretches of refusals on some routes, each with whether it is over. A stretch counts only if the routes
    /// were mostly served before or after it.
    fn refusing_on(&self, is_meant: &dyn Fn(Route) -> bool, now: Time) -> Vec<(Period, bool)> {
        let (refused, answered) = self.refused_and_answered(is_meant);
        let mut all = stretches(&refused, &answered, now);
        all.retain(|(period, _)| {
            total(refused.within(*period)) >= FEWEST && period.to.since(period.from) >= Duration::from_secs(2)
        });
        let starts = [Period::ALWAYS.from].into_iter().chain(all.iter().map(|(period, _)| Time(period.to.0 + 1)));
        let ends = all.iter().map(|(period, _)| Time(period.from.0 - 1)).chain([Period::ALWAYS.to]);
        let is_served = |(from, to)| {
            let between = Period { from, to };
            total(answered.within(between)) >= EXPECTED * (total(refused.within(between)) + 1)
        };
        let served: Vec<bool> = starts.zip(ends).map(is_served).collect();
        let telling = all.into_iter().zip(served.windows(2)).filter(|(_, around)| around.contains(&true));
        telling.map(|((period, has_ended), _)| (period, has_ended || now.since(period.to) > SPAN)).collect()
    }
}

fn is_refusal(event: LogRecordClass, is_meant: &dyn Fn(Route) -> bool) -> bool {
    matches!(event, LogRecordClass::Request(route, ResponseClass::Refused) if is_meant(route))
}

/// Quotes a refused request from the task and the route that had the most refusals during `period`.
fn commonest_refusal(tasks: &[&Activity], period: Period, is_meant: &dyn Fn(Route) -> bool) -> Option<String> {
    let examples = tasks.iter().flat_map(|task| task.examples.iter().map(move |(event, words)| (task, *event, words)));
    let refusals = examples.filter(|(_, event, _)| is_refusal(*event, is_meant));
    let (.., words) = refusals.max_by_key(|(task, event, _)| task.total_of(period, |other| other == *event))?;
    Some(words.text.clone())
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
