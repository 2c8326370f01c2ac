//! Finds the chart's events that come from a service's log: errors and refusals that began or ended.

use std::cmp::Reverse;

use super::rows::short_name;
use super::{ChartEvent, ChartEventKind};
use crate::diagnosis::calls::tasks_by_error;
use crate::swarm::{GroupKey, Service, Task};
use crate::text::clean;
use crate::text::name_list::counted;
use crate::time::{Time, span};
use crate::timeline::activity::{LoggedError, Period, RefusalSeries, Weight};
use crate::timeline::limits::SLACK;
use crate::world::{ChartedLog, World};

/// The maximum number of errors that a chart lists for one service.
const ERRORS: usize = 2;

/// Lists a service's errors and refusals since `from`, except the errors that one of its `crashes` already quotes.
/// `gaps` are the periods for which the service's logs are incomplete.
pub(super) fn of(
    world: &World,
    service: &Service,
    log: &ChartedLog,
    gaps: &[Period],
    crashes: &[ChartEvent],
    from: Time,
) -> Vec<ChartEvent> {
    let source = ErrorSource { world, service, log, gaps };
    let is_new = |error: &&LoggedError| crashes.iter().all(|crash| crash.quote.as_ref() != Some(&error.words.message));
    let errors = telling_errors(world, service, log, from).into_iter().filter(is_new);
    let refusals = log.refusals.iter().filter(|series| series.period.to >= from);
    errors.flat_map(|error| source.events(error)).chain(refusals.flat_map(|series| source.refusals(series))).collect()
}

struct ErrorSource<'a> {
    world: &'a World,
    service: &'a Service,
    log: &'a ChartedLog,
    gaps: &'a [Period],
}

impl ErrorSource<'_> {
    fn has_gap(&self, period: Period) -> bool {
        self.gaps.iter().any(|gap| !gap.overlap(period).is_zero())
    }

    /// Returns the events for the beginning of an error, and for its end if the log shows one.
    fn events(&self, error: &LoggedError) -> Vec<ChartEvent> {
        let Self { world, service, log, .. } = *self;
        let has_it = |task: &&Task| log.tasks.get(&task.id).is_some_and(|activity| activity.has(error));
        let mut tasks: Vec<&Task> = world.tasks(&service.id).iter().filter(has_it).collect();
        if tasks.is_empty() {
            [tasks, _] = tasks_by_error(world, service, error);
        }
        let is_down = world.running_tasks(&service.id).next().is_none();
        let is_marking = world.recurring_error(&service.id).is_some_and(|marking| marking.is_like(error));
        let is_over = !error.goes_on() && !is_marking && !is_down;
        let pause = error.pause_until_stopped();
        let begins = |at: Time, text: &str| ChartEvent {
            until: Some(error.last),
            or_earlier: (at == error.oldest && !error.is_beginning) || self.has_gap(Period::ending(at, pause)),
            is_over,
            ..ChartEvent::new(at, ChartEventKind::Error, short_name(service), text)
        };

        let text = if error.requests.is_some() { "requests began to fail" } else { "began to log an error" };
        let first = begins(error.oldest, text);
        let is_exact = !first.or_earlier;
        let mut events = Vec::new();
        if error.quoted_since.since(error.oldest) <= SLACK {
            events.push(first.with_error(world, service, Some(&error.words), &tasks));
        } else {
            // The first requests failed in another way, so the present error gets its own time.
            events.push(first.with_error(world, service, error.first_quote.as_deref(), &tasks));
            let line = error.explained.as_ref().map(|_| begins(error.quoted_since, "began to log an error"));
            events.extend(line.map(|line| line.with_error(world, service, Some(&error.words), &tasks)));
        }
        if is_over && !self.has_gap(Period::ending(error.last.after(pause), pause)) {
            let or_longer = if is_exact { "" } else { "at least " };
            let text = format!("the error stopped after {or_longer}{}", span(error.last.since(error.oldest)));
            events.push(ChartEvent::new(error.last, ChartEventKind::Recovery, short_name(service), &text));
        }
        events
    }

    /// Returns the event for a series of refusals, and for their end if the log shows one.
    fn refusals(&self, series: &RefusalSeries) -> Vec<ChartEvent> {
        let (period, refused, name) = (series.period, series.refused, short_name(self.service));
        let text = if self.has_gap(period) {
            format!("refused at least {}", counted(refused, "request"))
        } else {
            format!("refused {refused} of {} to the affected paths", counted(series.requests, "request"))
        };
        let mut events = vec![ChartEvent {
            until: Some(period.to),
            or_earlier: self.has_gap(Period::ending(period.from, SLACK)),
            quote: series.example.as_deref().map(clean),
            is_over: series.ended.is_some(),
            ..ChartEvent::new(period.from, ChartEventKind::Refusal, name.clone(), &text)
        }];
        if series.ended == Some(period.to) && !self.has_gap(Period::ending(period.to.after(SLACK), SLACK)) {
            events.push(ChartEvent::new(period.to, ChartEventKind::Recovery, name, "the refusals stopped"));
        }
        events
    }
}

/// Chooses which of a service's logged errors the chart lists. These are the service's current recurring error, and
/// errors that began or ended during the chart's period. Older errors are listed too if a client's error message names
/// this service.
fn telling_errors<'a>(world: &'a World, service: &'a Service, log: &'a ChartedLog, from: Time) -> Vec<&'a LoggedError> {
    // The chart also reads the logs of replaced tasks, so it often knows better when the error began.
    let marking = world.recurring_error(&service.id).map(|marking| {
        let charted = log.errors.iter().find(|error| error.sign == marking.sign && error.goes_on());
        charted.filter(|error| error.is_beginning || error.oldest < marking.oldest).unwrap_or(marking)
    });
    let is_pointed_to = || {
        let group = GroupKey::of(service);
        let mut named = world
            .members(&group)
            .filter_map(|client| Some(world.named_in(client, &world.recurring_error(&client.id)?.words)));
        named.any(|servers| servers.iter().any(|server| server.id == service.id))
    };
    let is_news =
        |error: &&LoggedError| (error.is_beginning && error.oldest >= from) || !error.goes_on() || is_pointed_to();
    let is_serious = |error: &&LoggedError| {
        error.recurs() && error.weight != Weight::Warning && (error.requests.is_none() || error.is_of_visits())
    };
    let mut others: Vec<&LoggedError> =
        log.errors.iter().filter(is_serious).filter(|error| error.last >= from).filter(is_news).collect();
    others.sort_by_key(|error| (!error.goes_on(), error.requests.is_none(), Reverse(error.count)));

    let mut chosen = Vec::from_iter(marking);
    for error in others {
        // An error adds little if it began and ended together with a listed error that gives the reason.
        let comes_with = |known: &LoggedError| {
            let says_why = known.requests.is_none() || known.explained.is_some();
            says_why && known.is_beginning && known.began_with(error) && known.goes_on() == error.goes_on()
        };
        let repeats = |known: &&LoggedError| known.is_like(error) || error.explains(known) || comes_with(known);
        if chosen.len() < ERRORS && !chosen.iter().any(repeats) {
            chosen.push(error);
        }
    }
    chosen
}
