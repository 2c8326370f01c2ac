//! The simplified stages that a step's row shows. The executor has more phases, and may repeat some of them.

use pinnace_core::change::{StepPhase, StepProgress, TaskLine, Wait, replaced_tasks};
use pinnace_core::plan::{GateWait, Step, StepState};
use pinnace_core::swarm::TaskState;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum StepStage {
    /// No task has been touched yet.
    #[default]
    Waiting,
    Restarting,
    /// The new tasks are running, and are being watched for failures.
    Watching,
    Done,
}

impl StepStage {
    pub(crate) fn of(planned: &Step, step: &StepProgress) -> Self {
        match step.state {
            StepState::Untouched => return Self::Waiting,
            StepState::Updating | StepState::RollingBack => {}
            _ => return Self::Done,
        }
        let (running, all) = replaced_tasks(planned, step);
        match (step.phases.last(), &step.wait) {
            (_, Some(Wait::Gate(GateWait::Turn))) => Self::Waiting,
            _ if step.tasks.iter().any(is_starting) => Self::Restarting,
            (Some((StepPhase::Settle, _)), _) | (_, Some(Wait::MonitorPeriod | Wait::Gate(GateWait::RestOfTask))) => {
                Self::Watching
            }
            (None | Some((StepPhase::Verify | StepPhase::Check | StepPhase::Update, _)), _) => Self::Waiting,
            (_, None) if step.tasks.is_empty() => Self::Waiting,
            (_, Some(Wait::Gate(_))) if all > 0 && running == all => Self::Watching,
            _ => Self::Restarting,
        }
    }
}

pub(crate) fn is_starting(task: &TaskLine) -> bool {
    task.fresh && !task.is_over() && task.state != TaskState::Running.as_str()
}

#[cfg(test)]
mod tests {
    use pinnace_core::plan::{ObjectStep, StepAction, StepKind};
    use pinnace_core::time::Time;

    use super::StepStage::{Done, Restarting, Waiting, Watching};
    use super::*;

    #[test]
    fn phases_waits_and_tasks_decide_the_stage() {
        let kind = StepKind::Object(ObjectStep::Verify);
        let mut planned = Step::new("api", StepAction::Update, kind);
        planned.effect.restarts = 1;
        for (state, phase, wait, task, expected) in [
            (StepState::Untouched, StepPhase::Verify, None, None, Waiting),
            (StepState::Updating, StepPhase::Check, None, None, Waiting),
            (StepState::Updating, StepPhase::Converge, Some(Wait::Gate(GateWait::Turn)), None, Waiting),
            (StepState::Updating, StepPhase::Update, None, None, Waiting),
            (StepState::Updating, StepPhase::Converge, None, None, Waiting),
            (StepState::Updating, StepPhase::Converge, None, Some("running"), Restarting),
            (StepState::Updating, StepPhase::Converge, Some(Wait::MonitorPeriod), Some("running"), Watching),
            (StepState::Updating, StepPhase::Settle, None, Some("running"), Watching),
            (StepState::Updating, StepPhase::Settle, None, Some("starting"), Restarting),
            (StepState::Done, StepPhase::Settle, None, Some("running"), Done),
        ] {
            let mut step = StepProgress::default();
            (step.state, step.phases, step.wait) = (state, vec![(phase, Time::default())], wait);
            step.tasks.extend(task.map(|state| TaskLine { state: state.into(), fresh: true, ..TaskLine::default() }));
            assert_eq!(StepStage::of(&planned, &step), expected, "{state:?} {phase:?} {task:?}");
        }
    }
}
