//! How far a change is: the last column of each step, and the bar in the title.

use pinnace_core::change::{
    ChangeAdvance, ChangeState, StepPhase, StepProgress, TaskLine, WHOLE, Wait, replaced_tasks,
};
use pinnace_core::plan::{GateWait, Impact, Plan, Step, StepAction, StepState};
use pinnace_core::swarm::TaskState;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;

use super::ChangeView;
use crate::config::StyleRole;
use crate::model::changes::{ChangeKey, ChangeStage, LocalChange};
use crate::screens::change::{ChangeScreenState, ShownChange, shown};
use crate::widgets::pane::Title;
use crate::widgets::step_table::{self, StepPlace, StepStatus, StepTable};
use crate::widgets::styled_text::{StyledText, styled, text_width};
use crate::widgets::symbols;

/// The width of the bar, in cells.
const BAR: usize = 16;
/// The most tasks of a step that get a dot each.
const MOST_DOTS: usize = 6;

impl ChangeView<'_> {
    /// Lists the steps of the change, between those of the groups that were planned with it.
    pub(super) fn steps(&self) -> StepTable {
        let mut table = StepTable::default();
        let own_status = |at: usize, step: &Step| status(self.seen, at, step);
        if let Some(plan) = self.seen.plan.filter(|_| self.screen.batch.is_empty()) {
            table.add_plan(self.model, plan, own_status);
        }
        for (nth, (cluster, plan)) in self.screen.batch.iter().enumerate() {
            table.add_group(self.model, *cluster, &plan.group, Vec::new());
            if nth == self.cursor().plan {
                table.add_plan(self.model, plan, own_status);
                continue;
            }
            let mut changes = self.model.clusters[*cluster].local_changes.iter().rev();
            let change = changes.find(|change| change.plan.id == plan.id).and_then(LocalChange::change);
            let key = change.filter(|_| nth < self.cursor().plan).map(|change| ChangeKey::Change(change.clone()));
            let seen =
                key.and_then(|key| shown(self.model, &ChangeScreenState::new(*cluster, plan.group.clone(), key)));
            table.add_plan(self.model, plan, |at, step| match &seen {
                Some(seen) => status(seen, at, step),
                None => untouched(plan, step),
            });
        }
        table
    }

    pub(super) fn cursor(&self) -> StepPlace {
        StepPlace { plan: self.screen.place, step: self.focus().unwrap_or(0), part: None }
    }

    pub(super) fn title(&self) -> Title {
        let note = self.bar().unwrap_or_else(|| self.state());
        let mut plans: Vec<&Plan> = self.screen.batch.iter().map(|(_, plan)| plan).collect();
        if plans.is_empty() {
            plans.extend(self.seen.plan);
        }
        let name = match plans[..] {
            [] => format!("Change of {}", clean(&self.screen.group.name)),
            _ => step_table::title(self.model, &plans, text_width(&note)),
        };
        Title::new(name).with_note(note)
    }

    /// Describes a change that does not move.
    fn state(&self) -> StyledText {
        match (&self.seen.progress.ended, self.seen.stage) {
            (Some((ChangeState::Done, _)), _) if self.seen.progress.broken_service().is_some() => {
                styled(StyleRole::Failing, "broke a service")
            }
            (Some((ChangeState::Done, _)), _) if self.seen.progress.unrepaired_service().is_some() => {
                styled(StyleRole::Warning, "still failing")
            }
            (Some((state, _)), _) => styled(symbols::change(*state).1, state.label()),
            (None, Some(ChangeStage::Refused { .. })) => styled(StyleRole::Failing, "not started"),
            (None, _) if self.seen.is_left_open() => styled(StyleRole::Waiting, "unfinished"),
            (None, _) if self.seen.progress.asking.is_some() => styled(StyleRole::Waiting, "waits for you"),
            (None, Some(ChangeStage::Running { .. })) => styled(StyleRole::Updating, "rolling back"),
            (None, _) => styled(StyleRole::Updating, "starting"),
        }
    }

    /// Shows how far the change is; `None` unless it runs here and waits for no answer.
    fn bar(&self) -> Option<StyledText> {
        let progress = &self.seen.progress;
        let is_moving = self.seen.is_running() && progress.ended.is_none() && progress.asking.is_none();
        // What was reached is being undone.
        if !is_moving || progress.steps.iter().any(|step| step.state == StepState::RollingBack) {
            return None;
        }
        let advance =
            ChangeAdvance::of(self.seen.plan?, progress, (self.model.now, self.model.config.settings.settle()));
        let groups = self.screen.batch.iter().filter(|(_, plan)| plan.active().next().is_some()).count().max(1);
        let share = (self.cursor().plan as u64 * WHOLE + advance.share.max(self.seen.reached)) / groups as u64;
        let full = usize::try_from(share * BAR as u64 / WHOLE).unwrap_or(0).min(BAR);
        Some(vec![
            (StyleRole::Accent, "━".repeat(full)),
            (StyleRole::Dim, "─".repeat(BAR - full)),
            (StyleRole::Text, format!(" {:>2} %", share * 100 / WHOLE)),
        ])
    }
}

fn untouched(plan: &Plan, step: &Step) -> StepStatus {
    match step.action {
        StepAction::None => StepStatus::planned(plan, step),
        StepAction::Blocked => {
            StepStatus { sign: (" ", StyleRole::Dim), text: styled(StyleRole::Dim, "left out: blocked") }
        }
        _ => {
            let mut text = styled(StyleRole::Dim, "not started");
            if step.impact() == Some(Impact::Down) {
                text.push((StyleRole::Waiting, "; will be down".to_owned()));
            }
            StepStatus { sign: symbols::unit(StepState::Untouched), text }
        }
    }
}

/// Says what a step in work does now.
fn activity(planned: &Step, step: &StepProgress) -> String {
    let starting = step.tasks.iter().find(|task| is_starting(task) && !task.node.is_empty());
    if let Some(task) = starting {
        return format!("starting on {}", clean(&task.node));
    }
    match step.steps().last() {
        _ if step.wait == Some(Wait::Gate(GateWait::Turn)) => "waiting".to_owned(),
        _ if step.wait == Some(Wait::Gate(GateWait::RestOfTask)) => "ready".to_owned(),
        _ if step.wait == Some(Wait::MonitorPeriod) => StepPhase::Settle.label().to_owned(),
        Some((StepPhase::Verify | StepPhase::Check, ..)) | None => "checking".to_owned(),
        Some((phase, ..)) => phase.label_in(Some(planned), step.direction).to_owned(),
    }
}

fn is_starting(task: &TaskLine) -> bool {
    task.fresh && !task.is_over() && task.state != TaskState::Running.as_str()
}

/// Draws a dot for each task that a step starts or moves: full if it runs, half while it starts.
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

/// Says how far a step is.
fn status(seen: &ShownChange<'_>, at: usize, planned: &Step) -> StepStatus {
    let (Some(plan), Some(step)) = (seen.plan, seen.progress.steps.get(at)) else {
        return StepStatus { sign: ("?", StyleRole::Unknown), text: Vec::new() };
    };
    // All images are pulled before the first step begins, which leaves a phase in the later ones.
    let is_queued = step.wait.is_none() && seen.progress.steps.iter().any(|other| other.state != StepState::Untouched);
    let has_not_begun =
        step.state == StepState::Untouched && (step.phases.is_empty() || seen.progress.asking.is_some() || is_queued);
    if !planned.action.is_active() || (has_not_begun && seen.progress.ended.is_none()) {
        return untouched(plan, planned);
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
        (None, StepState::Updating) => activity(planned, step),
        (None, StepState::Untouched) if seen.progress.ended.is_none() && step.ended.is_none() => "checking".to_owned(),
        (None, state) => state.word(step.is_refused).replace('-', " "),
    };
    let mut text = if is_open && seen.is_running() { dots(planned, step) } else { Vec::new() };
    text.push((sign.1, word));
    text.extend(step.failure.as_ref().map(|failure| (StyleRole::Dim, format!(": {}", clean(&failure.why)))));
    StepStatus { sign, text }
}
