//! Shows the progress of a change, in the last column of each step and as a bar in the title.

use pinnace_core::change::{ChangeAdvance, ChangeState, StepPhase, StepProgress, WHOLE, replaced_tasks};
use pinnace_core::finding::Severity;
use pinnace_core::plan::{Impact, Plan, Step, StepAction, StepState, TaskImpact};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;
use pinnace_pages::signs;

use super::ChangeView;
use crate::config::StyleRole;
use crate::model::changes::ChangeStage;
use crate::model::clusters::ClusterId;
use crate::model::step_stage::{StepStage, is_starting};
use crate::screens::change::{ShownChange, shown};
use crate::widgets::pane::Title;
use crate::widgets::step_table::{self, StepStatus, StepTable};
use crate::widgets::styled_text::{StyledText, styled, text_width};
use crate::widgets::symbols;

/// The width of the progress bar, in cells.
const BAR: usize = 16;
const CHECKING: &str = "waiting for checks";
/// A step with at most this many tasks shows one dot per task. Larger steps show a count.
const MOST_DOTS: usize = 6;

impl ChangeView<'_> {
    /// Builds the table of steps. For a batch, the table has the steps of all plans under group headings.
    pub(super) fn steps(&self) -> StepTable {
        let mut table = StepTable::around(self.model, self.screen.cursor(self.seen));
        let is_going_on = self.seen.progress.ended.is_none() && !self.seen.is_left_open();
        let own_status = |at: usize, step: &Step| status(self.seen, at, step, is_going_on);
        if let Some(plan) = self.seen.plan.filter(|_| self.screen.batch.is_empty()) {
            table.add_plan(self.model, plan, own_status);
        }
        for (nth, (cluster, plan)) in self.screen.batch.iter().enumerate() {
            table.add_group(self.model, *cluster, &plan.group, Vec::new());
            if nth == self.screen.place {
                table.add_plan(self.model, plan, own_status);
                continue;
            }
            let is_to_come = nth > self.screen.place && self.screen.has_more_to_apply(self.seen);
            let seen = shown(self.model, &self.screen.of_plan(self.model, nth));
            table.add_plan(self.model, plan, |at, step| match &seen {
                Some(seen) => status(seen, at, step, false),
                None => untouched(plan, step, is_to_come),
            });
        }
        table
    }

    pub(super) fn title(&self) -> Title {
        let note = self.bar().unwrap_or_else(|| self.state());
        let plans = self.screen.plans(self.seen);
        let name = match plans[..] {
            [] => format!("Change to {}", clean(&self.screen.group.name)),
            _ => step_table::title(self.model, &plans, text_width(&note)),
        };
        Title::new(name).with_note(note)
    }

    /// Returns the state label that the title shows when there is no progress bar, such as `unfinished`.
    fn state(&self) -> StyledText {
        let queue_end = self.seen.local.and_then(|local| local.queue_end.first());
        match (&self.seen.progress.ended, self.seen.stage) {
            (Some((ChangeState::Done, _)), _) if queue_end.is_some_and(|(severity, _)| *severity != Severity::Info) => {
                styled(StyleRole::Warning, "partly done")
            }
            (Some((ChangeState::Done, _)), _) if self.seen.progress.broken_service().is_some() => {
                styled(StyleRole::Failing, "broke a service")
            }
            (Some((ChangeState::Done, _)), _) if self.seen.progress.unrepaired_service().is_some() => {
                styled(StyleRole::Warning, "still failing")
            }
            (Some((ChangeState::Done, _)), _) if self.seen.progress.is_too_early() => {
                styled(StyleRole::Waiting, "too early to tell")
            }
            (Some((state, _)), _) => styled(signs::change(*state).1, state.label()),
            (None, Some(ChangeStage::Refused { .. })) => styled(StyleRole::Failing, "not started"),
            (None, _) if self.seen.is_left_open() => styled(StyleRole::Waiting, "unfinished"),
            (None, _) if self.seen.progress.asking.is_some() => styled(StyleRole::Waiting, "needs your answer"),
            (None, Some(ChangeStage::Running { .. })) => styled(StyleRole::Updating, "rolling back"),
            (None, _) => styled(StyleRole::Updating, "starting"),
        }
    }

    /// Returns the progress bar for the title, or `None` unless the change is advancing in this console.
    fn bar(&self) -> Option<StyledText> {
        let progress = &self.seen.progress;
        let is_moving = match progress.ended {
            Some(_) => self.screen.has_more_to_apply(self.seen),
            None if self.seen.stage == Some(&ChangeStage::Claiming) => self.screen.place > 0,
            None => self.seen.is_running() && progress.asking.is_none(),
        };
        // A rollback undoes the progress, so a bar would mislead.
        if !is_moving || progress.steps.iter().any(|step| step.state == StepState::RollingBack) {
            return None;
        }
        let advance =
            ChangeAdvance::of(self.seen.plan?, progress, (self.model.now, self.model.config.settings.settle()));
        let own = advance.share.max(self.seen.local.map_or(0, |local| local.reached));
        let count = |plans: &[(ClusterId, Plan)]| {
            plans.iter().filter(|(_, plan)| plan.active().next().is_some()).count() as u64
        };
        let share = (count(&self.screen.batch[..self.screen.place]) * WHOLE + own) / count(&self.screen.batch).max(1);
        let full = usize::try_from(share * BAR as u64 / WHOLE).unwrap_or(0).min(BAR);
        Some(vec![
            (StyleRole::Accent, "━".repeat(full)),
            (StyleRole::Dim, "─".repeat(BAR - full)),
            (StyleRole::Text, format!(" {:>2} %", share * 100 / WHOLE)),
        ])
    }
}

/// Describes a step that has not begun. The label is `waiting` if the step is still going to run (`is_to_come`), and
/// otherwise `not started`.
fn untouched(plan: &Plan, step: &Step, is_to_come: bool) -> StepStatus {
    match step.action {
        StepAction::None => StepStatus::planned(plan, step),
        StepAction::Blocked => {
            StepStatus { sign: (" ", StyleRole::Dim), text: styled(StyleRole::Dim, "left out: blocked") }
        }
        _ => {
            let mut text = styled(StyleRole::Dim, if is_to_come { "waiting" } else { "not started" });
            if is_to_come && step.impact() == Some(Impact::Down) {
                text.push((StyleRole::Waiting, "; will be down".to_owned()));
            }
            StepStatus { sign: symbols::unit(StepState::Untouched), text }
        }
    }
}

/// Describes what a running step is doing, such as `restarting on wrk-1`. If the step is in an earlier stage than the
/// `furthest` stage it has reached, the text says why.
fn activity(planned: &Step, step: &StepProgress, furthest: StepStage) -> String {
    let stage = StepStage::of(planned, step);
    let verb = match planned.effect {
        _ if planned.node().is_some() && planned.effect.restarts > 0 => "moving tasks",
        TaskImpact { restarts: 1.., .. } => "restarting",
        TaskImpact { starts: 1.., .. } => "starting",
        TaskImpact { ends: 1.., .. } => "stopping",
        _ => "updating",
    };
    let has_lost_task = step.has_relapsed || step.tasks.iter().any(|task| task.fresh && task.is_over());
    let node = step.tasks.iter().find(|task| is_starting(task) && !task.node.is_empty()).map(|task| clean(&task.node));
    match stage {
        StepStage::Waiting | StepStage::Restarting if furthest == StepStage::Watching && planned.canary().is_some() => {
            format!("{verb} the rest")
        }
        // Only a failed rollback goes forward again.
        _ if step.has_returned() => "undoing the rollback".to_owned(),
        StepStage::Restarting if furthest > stage && has_lost_task => format!("{verb}: a task ended"),
        StepStage::Watching if step.has_relapsed => "watching: a task ended".to_owned(),
        _ => match (stage.max(furthest), node) {
            (StepStage::Waiting, _)
                if matches!(step.phases.last(), Some((StepPhase::Verify | StepPhase::Check, _))) =>
            {
                CHECKING.to_owned()
            }
            (StepStage::Waiting, _) => "waiting".to_owned(),
            (StepStage::Restarting, Some(node)) if planned.node().is_none() => format!("{verb} on {node}"),
            (StepStage::Restarting, _) => verb.to_owned(),
            (StepStage::Watching | StepStage::Done, _) => "watching".to_owned(),
        },
    }
}

/// Draws a dot for each task that a step starts or moves: full for a running task, half for a starting task, and empty
/// otherwise.
fn dots(planned: &Step, step: &StepProgress) -> StyledText {
    let [running, all] =
        <[u64; 2]>::from(replaced_tasks(planned, step)).map(|count| usize::try_from(count).unwrap_or(usize::MAX));
    let starting = step.tasks.iter().filter(|task| is_starting(task)).count().min(all - running);
    match all {
        0 => Vec::new(),
        1..=MOST_DOTS => vec![
            (StyleRole::Ok, "●".repeat(running)),
            (StyleRole::Updating, "◐".repeat(starting)),
            (StyleRole::Dim, "○".repeat(all - running - starting) + " "),
        ],
        _ => styled(StyleRole::Text, format!("{running}/{all} ")),
    }
}

/// Returns the status symbol and the text for a step's progress column.
fn status(seen: &ShownChange<'_>, at: usize, planned: &Step, is_going_on: bool) -> StepStatus {
    let (Some(plan), Some(step)) = (seen.plan, seen.progress.steps.get(at)) else {
        return StepStatus { sign: ("?", StyleRole::Unknown), text: Vec::new() };
    };
    // All images are pulled before the first step begins, which leaves a phase in the later ones.
    let is_queued = step.wait.is_none() && seen.progress.steps.iter().any(|other| other.state != StepState::Untouched);
    let has_not_begun =
        step.state == StepState::Untouched && (step.phases.is_empty() || seen.progress.asking.is_some() || is_queued);
    if !planned.action.is_active() || (has_not_begun && seen.progress.ended.is_none()) {
        return untouched(plan, planned, is_going_on && !seen.progress.going_back);
    }
    let is_open = matches!(step.state, StepState::Updating | StepState::RollingBack);
    let is_unknown = (is_open && seen.has_ended()) || step.is_too_early();
    let sign = match step.state {
        _ if is_unknown => ("?", StyleRole::Waiting),
        StepState::Done if step.is_no_success() => ("!", StyleRole::Warning),
        state => symbols::unit(state),
    };
    let phases = step.steps();
    let word = match (seen.unusual_state(step), step.state) {
        (Some(word), _) => word.to_owned(),
        (None, StepState::Done) => match phases.first().zip(step.ended) {
            Some(((_, began, _), ended)) => format!("done in {}", age(ended.since(*began))),
            None => "done".to_owned(),
        },
        (None, StepState::Updating) => {
            activity(planned, step, seen.local.and_then(|local| local.furthest.get(at).copied()).unwrap_or_default())
        }
        (None, StepState::Untouched) if seen.progress.ended.is_none() && step.ended.is_none() => CHECKING.to_owned(),
        (None, state) => state.word(step.is_refused).replace('-', " "),
    };
    let mut text = if is_open && seen.is_running() { dots(planned, step) } else { Vec::new() };
    text.push((sign.1, word));
    text.extend(step.failure.as_ref().map(|failure| (StyleRole::Dim, format!(": {}", clean(&failure.why)))));
    StepStatus { sign, text }
}
