//! Simulates a service's visitors, as log lines whose rate rises and falls. The lines are a function of the task and the
//! time, so every read produces the same ones.

use std::ops::Range;

use serde::Deserialize;

use super::model::Task;
use super::time::{MILLI, Nanos, SECOND};
use super::{Rng, World};

/// A task logs at most one line in this time.
const TICK: Nanos = 250 * MILLI;
/// The time between two turning points of the rate.
const WAVE: Nanos = 100 * SECOND;

/// What each working task of a service logs.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Traffic {
    per_minute: u64,
    /// Each `{n}` in a line becomes a random number.
    lines: Vec<String>,
    /// The service that these requests are passed on to.
    calls: Option<String>,
    /// What the task logs instead of `lines` while no task of `calls` is working.
    #[serde(default)]
    failed_lines: Vec<String>,
}

/// Returns how busy the visitors are, between 30 and 170 percent of the average. This is the same for all services.
fn percent_busy(at: Nanos) -> u64 {
    let level = |wave: u64| 30 + Rng::new(wave).roll() % 141;
    let (wave, into) = (at / WAVE, at % WAVE);
    (level(wave) * (WAVE - into) + level(wave + 1) * into) / WAVE
}

impl World {
    /// Returns the last `most` lines of a task's traffic during `period`, newest first.
    pub(super) fn traffic_lines(&self, task: &Task, period: Range<Nanos>, most: usize) -> Vec<(Nanos, String)> {
        let Some(traffic) = self.traffic.get(&task.spec.name).filter(|_| task.is_listening) else { return Vec::new() };
        let answering = traffic.calls.as_deref().map(|name| self.working_periods(name));
        let seed = task.id.bytes().fold(0, |seed, byte| Rng::new(seed ^ u64::from(byte)).roll());
        let line = |tick: u64| {
            let mut dice = Rng::new(seed ^ tick);
            let at = tick * TICK + dice.roll() % TICK;
            let is_due = dice.roll() % (100 * 60 * SECOND / TICK) < traffic.per_minute * percent_busy(at);
            if !is_due || !period.contains(&at) {
                return None;
            }
            let is_answered = answering.as_ref().is_none_or(|all| all.iter().any(|period| period.contains(&at)));
            let lines = if is_answered { &traffic.lines } else { &traffic.failed_lines };
            let mut text = lines[usize::try_from(dice.roll() >> 32).ok()?.checked_rem(lines.len())?].clone();
            while text.contains("{n}") {
                text = text.replacen("{n}", &(2 + dice.roll() % 250).to_string(), 1);
            }
            Some((at, text))
        };
        (period.start / TICK..=period.end / TICK).rev().filter_map(line).take(most).collect()
    }

    /// Returns the times during which a task of the named service was working, including deleted tasks.
    fn working_periods(&self, name: &str) -> Vec<Range<Nanos>> {
        let tasks = self.find_service(name).into_iter().flat_map(|service| self.tasks_of(&service.id));
        let deleted = self.worked.get(name).into_iter().flatten().cloned();
        tasks.filter_map(working_period).chain(deleted).collect()
    }

    /// Remembers when a deleted task was working, so that the logs of its callers do not change afterwards.
    pub(super) fn remember_work(&mut self, task: &Task) {
        if self.traffic.values().any(|traffic| traffic.calls.as_ref() == Some(&task.spec.name)) {
            let period = working_period(task).map(|period| period.start..period.end.min(self.now));
            self.worked.entry(task.spec.name.clone()).or_default().extend(period);
        }
    }
}

fn working_period(task: &Task) -> Option<Range<Nanos>> {
    Some(task.started.filter(|_| task.is_listening)?..if task.is_alive() { Nanos::MAX } else { task.since })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::demo_world;

    #[test]
    fn a_proxy_fails_from_the_moment_that_its_upstream_stops_and_its_past_never_changes() {
        let start = 1_795_000_000 * SECOND;
        let mut world = demo_world(start).unwrap().remove(0).world;
        let log = |world: &World, minutes: Range<u64>| {
            let task = world.tasks_of(&world.find_service("shop_proxy").unwrap().id).find(|task| task.is_alive());
            let ago = |minutes| start - minutes * 60 * SECOND;
            world.traffic_lines(task.unwrap(), ago(minutes.end)..ago(minutes.start), usize::MAX)
        };
        let failed = |lines: &[(Nanos, String)]| lines.iter().filter(|(_, text)| text.contains("\" 502 ")).count();
        let (before, after) = (log(&world, 5..15), log(&world, 0..3));
        assert!(before.len() > 100 && failed(&before) == 0 && failed(&after) > 10, "{before:?} {after:?}");
        world.tick(start + 3600 * SECOND);
        assert_eq!(log(&world, 5..15), before);
    }
}
