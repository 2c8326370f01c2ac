//! The advance of a change: the share of its work that is done, and the tasks that run already.

use std::time::Duration;

use pinnace_core::change::{Progress, UnitProgress, UnitStep};
use pinnace_core::journal::{Direction, UnitState};
use pinnace_core::plan::{Plan, Step, UnitAction};
use pinnace_core::time::Time;

/// The share of a change that is complete, in thousandths.
pub(crate) const WHOLE: u64 = 1000;

/// The work of a change that is done, in several measures.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ChangeAdvance {
    /// The share of the work that is done, in thousandths; each unit counts the same.
    pub share: u64,
    /// The number of replaced tasks that run.
    pub tasks: u64,
    /// The number of tasks that the change replaces or adds.
    pub all_tasks: u64,
    /// The time that the unit took which ended last.
    pub last: Option<Duration>,
}

impl ChangeAdvance {
    /// Works out the advance from what was observed last. The new tasks of a unit have to stay up for `settle`.
    pub(crate) fn of(plan: &Plan, progress: &Progress, (now, settle): (Time, Duration)) -> Self {
        let units = plan.units.iter().zip(&progress.units);
        let active = units.filter(|(unit, _)| matches!(unit.action, UnitAction::Rollback | UnitAction::Update));
        let (mut all, mut count, mut newest) = (Self::default(), 0, None);
        for (planned, unit) in active {
            let (tasks, of) = tasks(planned, unit);
            (all.tasks, all.all_tasks) = (all.tasks + tasks, all.all_tasks + of);
            all.share += share(unit, (tasks, of), (now, settle));
            count += 1;
            if unit.ended > newest {
                newest = unit.ended;
                all.last = unit.phases.first().zip(unit.ended).map(|((_, from), to)| to.since(*from));
            }
        }
        Self { share: all.share / u64::max(count, 1), ..all }
    }
}

/// Returns whether a unit needs no more work in its present direction.
fn is_over(unit: &UnitProgress) -> bool {
    !matches!(unit.state, UnitState::Untouched | UnitState::Updating | UnitState::RollingBack)
}

/// Returns how many of a unit's new tasks run, and how many it needs; 0 of 0 for a change that replaces none, and for a unit
/// that failed or is rolled back.
fn tasks(planned: &Step, unit: &UnitProgress) -> (u64, u64) {
    let is_forward =
        unit.direction == Direction::Forward && !matches!(unit.state, UnitState::Failed | UnitState::Superseded);
    if !is_forward {
        return (0, 0);
    }
    if planned.node().is_some() {
        return moved_tasks(planned, unit);
    }
    let all = planned.effect.restarts + planned.effect.starts;
    let running = unit.tasks.iter().filter(|task| task.fresh && task.state == "running").count();
    // Tasks that already ran the image stay, and are not replaced. Of a scaled service only the added tasks are new.
    let stays = if planned.image().is_some() { planned.effect.stays } else { 0 };
    let running = u64::try_from(running).unwrap_or(0).saturating_sub(stays);
    let running = if is_over(unit) { all } else { running };
    (running.min(all), all)
}

/// Returns how many of a drained node's tasks run elsewhere, and how many have to. The unit lists those that still stop there, and
/// the new ones that do not run yet.
fn moved_tasks(planned: &Step, unit: &UnitProgress) -> (u64, u64) {
    let all = planned.forecast().iter().filter(|task| task.has_to_move()).count() as u64;
    let (missing, stopping): (Vec<_>, Vec<_>) = unit.tasks.iter().partition(|task| task.fresh);
    let is_settling = matches!(unit.phases.last(), Some((UnitStep::Settle, _)));
    let moved = match (is_over(unit) || is_settling, unit.tasks.is_empty() || !stopping.is_empty()) {
        (true, _) => all,
        (false, true) => 0,
        (false, false) => all.saturating_sub(missing.len() as u64),
    };
    (moved, all)
}

/// Returns the share of a unit's work that is done: most of it is the replacement of its tasks.
fn share(unit: &UnitProgress, (tasks, of): (u64, u64), (now, settle): (Time, Duration)) -> u64 {
    match (unit.state, unit.phases.last()) {
        (UnitState::Untouched, _) => 0,
        _ if is_over(unit) => WHOLE,
        (_, Some((UnitStep::Settle, from))) => {
            let (took, all) = (now.since(*from).as_millis(), settle.as_millis().max(1));
            // It is over once the engine confirms it, not before.
            900 + u64::try_from(100 * took / all).unwrap_or(99).min(99)
        }
        (_, Some((UnitStep::Converge, _))) => 100 + 800 * tasks / of.max(1),
        _ => 50,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_unit_advances_with_its_steps_and_tasks() {
        let mut unit = Progress::new(1).units.remove(0);
        let at = |seconds: i64| (Time(seconds * 1000), Duration::from_secs(10));
        assert_eq!(share(&unit, (0, 4), at(0)), 0);
        unit.state = UnitState::Updating;
        let mut shares = Vec::new();
        for (step, tasks) in
            [(UnitStep::Check, 0), (UnitStep::Converge, 0), (UnitStep::Converge, 3), (UnitStep::Settle, 4)]
        {
            unit.phases.push((step, Time(0)));
            shares.push(share(&unit, (tasks, 4), at(0)));
        }
        assert_eq!(shares, [50, 100, 700, 900]);
        assert_eq!([5, 20].map(|seconds| share(&unit, (4, 4), at(seconds))), [950, 999], "while it settles");
        for state in [UnitState::Done, UnitState::RolledBack, UnitState::Failed, UnitState::Superseded] {
            unit.state = state;
            assert_eq!(share(&unit, (0, 4), at(0)), WHOLE, "{state:?}");
        }
    }
}
