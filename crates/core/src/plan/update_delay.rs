//! The time that the update delays of services add to a change.

use std::time::Duration;

use super::planner::Planner;
use crate::check::planned_update::one_shot;
use crate::plan::Unit;
use crate::time::span;

/// The place of the note: the notes before it, on restarts and downtime, are shown as a paragraph of their own.
const PLACE: usize = 2;

/// The delay of a unit's rollout.
struct RolloutDelay {
    /// The wait after each batch of tasks.
    each: Duration,
    /// How often the change waits for it.
    waits: u32,
    /// The time that the rollout takes without any pull, stop or start.
    least: Duration,
}

impl Planner<'_> {
    /// Notes the update delay of each service that has one, and the time that it and the whole change take.
    pub(super) fn note_delays(&mut self) {
        let delays: Vec<Option<RolloutDelay>> = self.units.iter().map(|unit| self.delay_of(unit)).collect();
        let total = delays.iter().flatten().map(|delay| delay.least).fold(Duration::ZERO, Duration::saturating_add);
        for (unit, delay) in self.units.iter_mut().zip(delays) {
            let Some(RolloutDelay { each, waits, least }) = delay else { continue };
            let all = if total > least { format!(", the whole change {} or more", span(total)) } else { String::new() };
            let effect = match waits {
                0 => ": Docker watches the new tasks that long, and none waits for it".to_owned(),
                1 => format!(": this takes {} or more{all}", span(least)),
                _ => format!(", {waits} times: this takes {} or more{all}", span(least)),
            };
            let note = format!("update delay of {}{effect}", span(each));
            unit.notes.insert(PLACE.min(unit.notes.len()), note);
        }
    }

    fn delay_of(&self, unit: &Unit) -> Option<RolloutDelay> {
        let service =
            self.world.services.get(&unit.service_id).filter(|_| unit.action.is_active() && unit.edits_image())?;
        let policy = &service.policy;
        let at_once = if policy.parallelism == 0 { u64::MAX } else { policy.parallelism };
        let batches = u32::try_from(unit.effect.restarts.div_ceil(at_once)).unwrap_or(u32::MAX);
        // A change does not wait for the delay after the last batch. The end of a one-shot cuts the monitor time short.
        let waits = batches.saturating_sub(1);
        let is_one_shot = one_shot::has_finished(service, self.world.tasks(&service.id));
        let monitor = if is_one_shot { Duration::ZERO } else { policy.monitor };
        let least = policy.delay.saturating_mul(waits).saturating_add(monitor);
        (batches > 0 && !policy.delay.is_zero()).then_some(RolloutDelay { each: policy.delay, waits, least })
    }
}
