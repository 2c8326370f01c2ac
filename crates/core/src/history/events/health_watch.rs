//! Turns changes in the health of services into events. Only a state that lasts produces an event.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::journal::{ExternalEvent, ExternalEventKind, is_well, unknown_events};
use crate::swarm::{GroupKey, HealthState, Service, ServiceId, member_of};
use crate::time::Time;
use crate::timeline::limits::SETTLED;
use crate::timeline::{Health, Onset};
use crate::world::World;

/// If two checks are this far apart, `HealthWatch` starts over, because a problem found afterwards may have begun in
/// between. An idle console checks once a minute.
const GAP: Duration = Duration::from_secs(150);

/// Remembers each service's health between checks, to detect when a problem begins or ends.
#[derive(Clone, Debug, Default)]
pub struct HealthWatch {
    seen: BTreeMap<ServiceId, ObservedHealth>,
    /// The times of the first and the latest check. A long gap between checks resets both times.
    looked: Option<(Time, Time)>,
}

#[derive(Clone, Copy, Debug)]
struct ObservedHealth {
    is_trouble: bool,
    since: Time,
    /// True if the service's problem began well before the first check.
    began_earlier: bool,
    /// True once the health state has lasted long enough to be logged, and was compared with the events already logged.
    /// This flag avoids repeating the comparison every second.
    is_compared: bool,
}

impl HealthWatch {
    /// Checks the health of all services. Returns an event for each problem that began or ended and is not in
    /// `known_events` yet.
    pub fn look(&mut self, world: &World, known_events: &[ExternalEvent], now: Time) -> Vec<ExternalEvent> {
        let mut before = std::mem::take(&mut self.seen);
        let began = self.looked.filter(|(_, last)| now.since(*last) < GAP).map_or(now, |(first, _)| first);
        self.looked = Some((began, now));
        let is_first = before.is_empty();
        let (mut lasting, mut missed) = (Vec::new(), Vec::new());
        for service in world.groups().flat_map(|(group, _)| world.members(group)) {
            let Some(health) = world.health(&service.id) else { continue };
            // A service that is being updated, or whose state is unknown, counts as neither healthy nor unhealthy.
            if let HealthState::Held | HealthState::Updating | HealthState::Starting | HealthState::Unknown =
                health.state
            {
                continue;
            }
            let is_trouble = health.state.is_trouble();
            let known = before.remove_entry(&service.id).filter(|(_, seen)| seen.is_trouble == is_trouble);
            let (id, mut seen) = known.unwrap_or_else(|| {
                let began_earlier = is_first && began_earlier(health, now);
                (service.id.clone(), ObservedHealth { is_trouble, since: now, began_earlier, is_compared: false })
            });
            // The logged events must be read first, or an old problem would be logged again.
            let lasts = now.since(seen.since) >= SETTLED || (seen.began_earlier && world.knows_events());
            if !seen.is_compared && lasts {
                seen.is_compared = true;
                lasting.push(event(service, health, seen.since));
            } else if seen.is_compared && !is_trouble && health.restarted.is_some() && world.knows_events() {
                missed.extend(missed_trouble(service, health, known_events).into_iter().flatten());
            }
            self.seen.insert(id, seen);
        }
        if lasting.is_empty() {
            return missed;
        }
        let mut fresh = unknown_events(lasting, known_events);
        for event in &mut fresh {
            self.date(event, world, known_events, now);
        }
        fresh.append(&mut missed);
        fresh
    }

    /// Backdates a health event to the start of the state, as far as the tasks show it, and sets `or_earlier` if the
    /// state may be older still. Otherwise, an existing problem would seem to begin when the console starts.
    fn date(&self, event: &mut ExternalEvent, world: &World, known: &[ExternalEvent], now: Time) {
        let ExternalEventKind::Health { service_id, or_earlier, .. } = &mut event.what else { return };
        let Some((seen, service)) = self.seen.get(service_id).zip(world.services.get(service_id)) else { return };
        let last = newest_of(known, service_id).map(|event| event.at);
        // The first lists arrive one after another, so anything seen shortly after the start counts as found at
        // startup.
        let began = self.looked.map_or(now, |(first, _)| first);
        let is_found = seen.since.since(began) < SETTLED;
        let shown = if seen.is_trouble {
            world.timeline(service).onset()
        } else if is_found {
            // Use the newest task start. The tasks that ended the problem may have been replaced since, so it may have
            // ended earlier.
            world.health(service_id).and_then(|health| health.since).map(|at| Onset { at, or_earlier: true })
        } else {
            None
        };
        *or_earlier = is_found;
        if let Some(start) = shown.filter(|start| start.at < event.at && last.is_none_or(|last| last < start.at)) {
            event.at = start.at;
            *or_earlier = start.or_earlier && start.at < began;
        }
    }
}

/// True if the tasks of a newly seen service show that it has been unhealthy for a while.
fn began_earlier(health: &Health, now: Time) -> bool {
    let is_old = |at: Time| now.since(at) >= SETTLED;
    let crashed = health.crashes.as_ref().is_some_and(|crashes| crashes.count > 1 && crashes.within >= SETTLED);
    health.state.is_trouble() && (crashed || health.error.as_ref().and_then(|error| error.at).is_some_and(is_old))
}

fn newest_of<'a>(known: &'a [ExternalEvent], service: &ServiceId) -> Option<&'a ExternalEvent> {
    let is_same = |what: &ExternalEventKind| matches!(what, ExternalEventKind::Health { service_id, .. } if service_id == service);
    known.iter().rev().find(|event| is_same(&event.what))
}

/// Returns events for the start and the end of a problem that was over before anybody checked. The tasks of the
/// recovered service still show such a problem.
fn missed_trouble(service: &Service, health: &Health, known: &[ExternalEvent]) -> Option<[ExternalEvent; 2]> {
    let (failed, up) = health.restarted.zip(health.since).filter(|(failed, up)| up.since(*failed) >= SETTLED)?;
    let is_known = newest_of(known, &service.id).is_some_and(|last| {
        let ExternalEventKind::Health { state, .. } = &last.what else { return false };
        last.at >= failed || !is_well(state)
    });
    let trouble = Health { state: HealthState::Failing, ..health.clone() };
    (!is_known).then(|| [event(service, &trouble, failed), event(service, health, up)])
}

fn event(service: &Service, health: &Health, at: Time) -> ExternalEvent {
    let crashes = || health.crashes.as_ref().map(|crashes| crashes.describe());
    let error = || health.error.as_ref().map(|error| error.text.clone());
    let cause =
        if health.state.is_trouble() { crashes().or_else(error).or_else(|| health.waits.clone()) } else { None };
    let what = ExternalEventKind::Health {
        group: GroupKey::of(service),
        service_id: service.id.clone(),
        service: service.name.clone(),
        member: member_of(service),
        state: health.state.label().to_owned(),
        cause: cause.unwrap_or_default(),
        or_earlier: false,
    };
    ExternalEvent { at, engine_at: None, is_seen_time: true, by: String::new(), what }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::{Task, TaskState};
    use crate::world::Observation;

    /// Returns a swarm with one service, whose task failed 20 s ago and was not replaced, or runs.
    fn world(fails: bool) -> World {
        swarm(fails, 20)
    }

    /// Returns a swarm with one service, whose task either failed or started `ago` seconds ago.
    fn swarm(fails: bool, ago: i64) -> World {
        let service = sample::service("web", "r/web:1");
        let state = if fails { TaskState::Failed } else { TaskState::Running };
        let error = if fails { "task: non-zero exit (3)" } else { "" };
        let task = Task { error: error.into(), ..sample::task("t", &service, "a", state, ago) };
        let mut world = World::default();
        world.apply(Observation::Nodes(vec![sample::node("a")]), sample::NOW);
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        world.apply(Observation::Tasks { service: service.id, tasks: vec![task] }, sample::NOW);
        world
    }

    #[test]
    fn only_trouble_that_lasts_is_an_event_and_its_end_another() {
        let (mut watch, mut known) = (HealthWatch::default(), Vec::new());
        let at = |seconds: i64| Time(sample::NOW.0 + seconds * 1000);
        let mut seen = Vec::new();
        for (second, fails) in [
            (0, false),
            (20, true),
            (25, false),
            (60, true),
            (65, true),
            (75, true),
            (90, true),
            (100, false),
            (111, false),
        ] {
            // The second failure was at 60 s.
            let events = watch.look(&swarm(fails, if second < 60 { -second } else { -60 }), &known, at(second));
            seen.extend(events.iter().map(|event| (second, event.clone())));
            known.extend(events);
        }
        let said: Vec<(i64, i64, &str, &str)> = seen
            .iter()
            .map(|(second, event)| match &event.what {
                ExternalEventKind::Health { state, cause, .. } => {
                    (*second, (event.at.0 - sample::NOW.0) / 1000, state.as_str(), cause.as_str())
                }
                other => panic!("{other:?}"),
            })
            .collect();
        assert_eq!(said, [(75, 60, "failing", "1 crash, exit 3"), (111, 100, "ok", "")]);
    }

    #[test]
    fn a_console_that_starts_during_trouble_names_it_once() {
        let (mut watch, mut known) = (HealthWatch::default(), Vec::new());
        for second in 0..40 {
            known.extend(watch.look(&world(true), &known, Time(sample::NOW.0 + second * 1000)));
        }
        assert_eq!(known.len(), 1);
        // A second watch that knows the first one's events adds nothing.
        let mut other = HealthWatch::default();
        for second in 40..80 {
            assert_eq!(other.look(&world(true), &known, Time(sample::NOW.0 + second * 1000)), []);
        }
    }

    #[test]
    fn what_a_console_finds_at_its_start_did_not_begin_then() {
        let event = |fails, known: &[ExternalEvent]| {
            let (mut watch, mut world) = (HealthWatch::default(), swarm(fails, 3000));
            world.apply(Observation::Events(Vec::new()), sample::NOW);
            watch.look(&world, known, sample::NOW);
            let mut found = HealthWatch::default().look(&world, known, sample::NOW);
            found.extend(watch.look(&world, known, Time(sample::NOW.0 + 10_000)));
            let event = found.into_iter().next().unwrap();
            let ExternalEventKind::Health { or_earlier, .. } = event.what else { panic!("{event:?}") };
            ((sample::NOW.0 - event.at.0) / 1000, or_earlier, event)
        };
        let (ago, or_earlier, mut trouble) = event(true, &[]);
        assert_eq!((ago, or_earlier), (3000, true), "the engine may have forgotten earlier failures");
        trouble.at = Time(sample::NOW.0 - 9_000_000);
        let (ago, or_earlier, _) = event(false, &[trouble.clone()]);
        assert_eq!((ago, or_earlier), (3000, true));
        // A task that was already running before the problem does not show when the problem ended.
        trouble.at = Time(sample::NOW.0 - 1_000_000);
        let (ago, or_earlier, _) = event(false, &[trouble]);
        assert_eq!((ago, or_earlier), (0, true));
    }

    #[test]
    fn trouble_that_was_over_before_anybody_looked_is_in_the_timeline_once() {
        let service = sample::service("web", "r/web:1");
        for (up, wanted) in [(20, vec![(40, "failing"), (20, "ok")]), (35, vec![])] {
            let failed = sample::task("1", &service, "a", TaskState::Failed, 40);
            let failed = Task { desired: TaskState::Shutdown, error: "task: non-zero exit (3)".into(), ..failed };
            let tasks = vec![failed, sample::task("2", &service, "a", TaskState::Running, up)];
            let mut world = World::default();
            world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
            world.apply(Observation::Events(Vec::new()), sample::NOW);
            let mut watch = HealthWatch::default();
            // The service was healthy a minute ago.
            watch.look(&world, &[], Time(sample::NOW.0 - 60_000));
            world.apply(Observation::Tasks { service: service.id.clone(), tasks }, sample::NOW);
            let mut known = Vec::new();
            for second in 0..30 {
                known.extend(watch.look(&world, &known, Time(sample::NOW.0 + second * 1000)));
            }
            let said = known.iter().map(|event| match &event.what {
                ExternalEventKind::Health { state, .. } => ((sample::NOW.0 - event.at.0) / 1000, state.as_str()),
                other => panic!("{other:?}"),
            });
            assert_eq!(said.collect::<Vec<_>>(), wanted);
        }
    }

    #[test]
    fn trouble_that_began_before_the_first_look_is_an_event_once_the_log_was_read() {
        for (fails, count) in [(true, 1), (false, 0)] {
            let (mut watch, mut world) = (HealthWatch::default(), world(fails));
            assert_eq!(watch.look(&world, &[], sample::NOW), []);
            world.apply(Observation::Events(Vec::new()), sample::NOW);
            assert_eq!(watch.look(&world, &[], sample::NOW).len(), count);
        }
    }
}
