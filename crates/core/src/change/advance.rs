//! Measures how much of a change is done, for progress displays.

use std::time::Duration;

use crate::change::{Progress, StepPhase, StepProgress};
use crate::plan::{Direction, Plan, Step, StepState};
use crate::time::Time;

/// The `share` of a finished change. Shares are measured in thousandths.
pub const WHOLE: u64 = 1000;

/// How much of a change is done, as a share and as a number of tasks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ChangeAdvance {
    /// The share of the work that is done, in thousandths; each step counts the same.
    pub share: u64,
    /// The number of new tasks that are running.
    pub tasks: u64,
    /// The number of tasks that the change replaces or adds.
    pub all_tasks: u64,
    /// How long the most recently finished step took.
    pub last: Option<Duration>,
}

impl ChangeAdvance {
    /// Measures how far the change has got, from the latest observations of its tasks. `settle` is how long the new
    /// tasks of a step must stay up.
    pub fn of(plan: &Plan, progress: &Progress, (now, settle): (Time, Duration)) -> Self {
        let steps = plan.steps.iter().zip(&progress.steps);
        let active = steps.filter(|(step, _)| step.action.is_active());
        let (mut all, mut count, mut newest) = (Self::default(), 0, None);
        for (planned, step) in active {
            let (tasks, of) = replaced_tasks(planned, step);
            (all.tasks, all.all_tasks) = (all.tasks + tasks, all.all_tasks + of);
            all.share += share(step, (tasks, of), (now, step.watch.unwrap_or(settle)));
            count += 1;
            if step.ended > newest {
                newest = step.ended;
                all.last = step.phases.first().zip(step.ended).map(|((_, from), to)| to.since(*from));
            }
        }
        Self { share: all.share / u64::max(count, 1), ..all }
    }
}

/// Returns how many of a step's new tasks are running, and how many the step needs.
///
/// The result is `(0, 0)` if the step replaces no tasks, has failed, or is being rolled back.
pub fn replaced_tasks(planned: &Step, step: &StepProgress) -> (u64, u64) {
    let is_forward =
        step.direction == Direction::Forward && !matches!(step.state, StepState::Failed | StepState::Superseded);
    if !is_forward {
        return (0, 0);
    }
    let all = match planned.node() {
        Some(_) => planned.forecast().iter().filter(|task| task.has_to_move()).count() as u64,
        None => planned.effect.restarts + planned.effect.starts,
    };
    let running = step.tasks.iter().filter(|task| task.fresh && task.state == "running").count();
    // Tasks that already ran the image keep running, so they do not count. When scaling, only the added tasks are
    // marked as fresh.
    let stays = if planned.image().is_some() { planned.effect.stays } else { 0 };
    let running = u64::try_from(running).unwrap_or(0).saturating_sub(stays);
    let running = if step.state.is_open() { running } else { all };
    (running.min(all), all)
}

/// Returns how much of a step is done, in thousandths. Replacing the tasks accounts for most of the work.
fn share(step: &StepProgress, (tasks, of): (u64, u64), (now, settle): (Time, Duration)) -> u64 {
    match (step.state, step.phases.last()) {
        (StepState::Untouched, _) => 0,
        _ if !step.state.is_open() => WHOLE,
        // A canary also enters the settle phase, before the other tasks have started.
        (_, Some((StepPhase::Settle, from))) if tasks >= of => {
            let (took, all) = (now.since(*from).as_millis(), settle.as_millis().max(1));
            // Stay below 100 % until Docker confirms that the update is over.
            900 + u64::try_from(100 * took / all).unwrap_or(99).min(99)
        }
        (_, Some((StepPhase::Converge | StepPhase::Settle, _))) => 100 + 800 * tasks / of.max(1),
        _ => 50,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_unit_advances_with_its_steps_and_tasks() {
        let mut unit = Progress::new(1).steps.remove(0);
        let at = |seconds: i64| (Time(seconds * 1000), Duration::from_secs(10));
        assert_eq!(share(&unit, (0, 4), at(0)), 0);
        unit.state = StepState::Updating;
        let mut shares = Vec::new();
        for (step, tasks) in
            [(StepPhase::Check, 0), (StepPhase::Converge, 0), (StepPhase::Converge, 3), (StepPhase::Settle, 4)]
        {
            unit.phases.push((step, Time(0)));
            shares.push(share(&unit, (tasks, 4), at(0)));
        }
        assert_eq!(shares, [50, 100, 700, 900]);
        assert_eq!([5, 20].map(|seconds| share(&unit, (4, 4), at(seconds))), [950, 999], "while it settles");
        for state in [StepState::Done, StepState::RolledBack, StepState::Failed, StepState::Superseded] {
            unit.state = state;
            assert_eq!(share(&unit, (0, 4), at(0)), WHOLE, "{state:?}");
        }
    }
}
