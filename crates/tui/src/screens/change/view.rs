//! Draws a change: a table with the progress of each step, a summary, and a pane.
//!
//! The pane starts with what went wrong or with the open question, continues with the selected step's tasks and log,
//! and ends with reminders. Start reading at `ChangeView::lay_out`. `progress.rs` fills the table, `summary.rs` writes
//! the summary, `outcome.rs` describes how the change ended, and `unit.rs` describes the selected step.

mod outcome;
mod progress;
mod summary;
mod unit;

use pinnace_core::change::{OperatorCommand, Question};
use pinnace_core::plan::{Step, StepState};
use pinnace_core::reference::image_at;
use pinnace_core::swarm::{GroupKey, GroupKind};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::problem::Problem;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;
use pinnace_pages::outcome::aftermath::Aftermath;
use pinnace_pages::wrap::left;
use ratatui::Frame;

use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::Model;
use crate::model::changes::{self, ChangeStage, StopRequest, find};
use crate::screens::Click;
use crate::screens::change::{ChangeScreenState, ShownChange, describe, is_offered, shown};
use crate::widgets::change_page::{ChangePage, WantedLines, charted_group};
use crate::widgets::line_builder::LineBuilder;
use crate::widgets::live_log::LiveLog;
use crate::widgets::pane::{Pane, Title};
use crate::widgets::step_table::{StepPlace, StepTable};
use crate::widgets::styled_text::styled;
use crate::widgets::table::Table;
use crate::widgets::{frame, hint};

pub(super) fn view(frame: &mut Frame<'_>, model: &Model, screen: &ChangeScreenState) {
    let Some(seen) = shown(model, screen) else {
        let table = Table::empty(StyleRole::Dim, "this change is no longer available");
        let pane = Pane::new(model, Title::default());
        return frame::view(frame, model, &model.panes(1, 0), &Title::new("Change"), &table, &pane);
    };
    let view = ChangeView::new(model, screen, &seen);
    let steps = view.steps();
    let (page, pane) = view.lay_out(&steps);
    let table = match seen.plan {
        Some(_) if steps.lines() == 0 => Table::empty(StyleRole::Text, "no service changes"),
        Some(_) => steps.table(&page.panes, screen.cursor(&seen), "PROGRESS"),
        None => Table::empty(StyleRole::Dim, "the change's record is still loading, or was deleted"),
    };
    page.view(frame, model, (&view.title(), &table), Some(&view.summary()), &pane);
    if let Some(group) = view.charted() {
        page.view_chart(frame, model, &model.clusters[screen.cluster].world, &group, &screen.plans(&seen));
    }
}

/// Finds the step row at a clicked terminal cell.
pub(super) fn click(model: &Model, screen: &ChangeScreenState, column: u16, row: u16) -> Option<Click> {
    let seen = shown(model, screen)?;
    let view = ChangeView::new(model, screen, &seen);
    let (steps, cursor) = (view.steps(), screen.cursor(&seen));
    let clicked = steps.place_at(&view.lay_out(&steps).0.panes, cursor, column, row)?;
    let index = |place| steps.places().iter().position(|own| *own == place);
    Some(Click::Item { selected: index(cursor)?, clicked: index(clicked)? })
}

pub(super) fn cursor_places(model: &Model, screen: &ChangeScreenState, seen: &ShownChange<'_>) -> Vec<StepPlace> {
    ChangeView::new(model, screen, seen).steps().places()
}

pub(crate) struct ChangeView<'a> {
    model: &'a Model,
    seen: &'a ShownChange<'a>,
    screen: &'a ChangeScreenState,
    room: usize,
}

impl<'a> ChangeView<'a> {
    fn new(model: &'a Model, screen: &'a ChangeScreenState, seen: &'a ShownChange<'a>) -> Self {
        Self { model, seen, screen, room: Panes::without_pane(model.body()).room() }
    }

    fn charted(&self) -> Option<GroupKey> {
        charted_group(&self.model.clusters[self.screen.cluster].world, self.seen.plan?)
    }

    /// Builds the pane, and divides the screen between the pane and the other parts. Task and log lines only fill space
    /// that is left over, so that the borders stay in place as those lines come and go.
    fn lay_out(&self, steps: &StepTable) -> (ChangePage, Pane<'a>) {
        let mut pane = Pane::new(self.model, self.pane_title());
        self.verdict(&mut pane);
        self.question(&mut pane);
        let urgent = pane.lines.len();

        let screen = self.screen.at_cursor(self.model);
        let seen = shown(self.model, &screen);
        let selected = seen.as_ref().map(|seen| ChangeView::new(self.model, &screen, seen));
        let tasks = selected.map_or_default(|selected| selected.add_selected_step(&mut pane));
        self.add_reminders(&mut pane);

        let has_chart = self.charted().is_some();
        // The sentence about what a step waits for may take two lines.
        let needed = pane.lines.len() + if tasks.is_empty() { 0 } else { 2 };
        let wanted = WantedLines { table: steps.lines(), urgent, pane: needed, has_summary: true, has_chart };
        let page = ChangePage::new(self.model, wanted);
        let free = |pane: &Pane<'_>| page.panes.pane_lines().saturating_sub(pane.lines.len());
        let task = self.screen.new_task(self.seen).filter(|_| screen.place == self.screen.place);
        let for_log = if task.is_some() { free(&pane) / 3 } else { 0 };
        pane.lines.extend(tasks.into_iter().take(free(&pane) - for_log));
        let for_log = free(&pane);
        LiveLog::of(self.model, task.map(|task| task.id.as_str())).add(&mut pane, self.model, for_log);
        (page, pane)
    }

    fn pane_title(&self) -> Title {
        let cursor = self.screen.cursor(self.seen);
        let step = self.screen.plans(self.seen).get(cursor.plan).and_then(|plan| plan.steps.get(cursor.step));
        let name = step.map_or_else(|| clean(&self.screen.group.name), |step| clean(step.title()));
        let by = &self.seen.progress.by;
        let by = if by.is_empty() { String::new() } else { format!("by {}", clean(by)) };
        Title::new(name).with_note(styled(StyleRole::Dim, by))
    }

    fn pen(&self) -> LineBuilder<'a> {
        LineBuilder::new(self.model.theme(), self.room)
    }

    /// Returns `node` or `service`, depending on what the change edits.
    fn noun(&self) -> &'static str {
        if self.screen.group.kind == GroupKind::Nodes { "node" } else { "service" }
    }

    /// Adds the first lines of the pane: the change's outcome or obstacle, and the operator's next step.
    fn verdict(&self, pane: &mut Pane<'_>) {
        let progress = &self.seen.progress;
        match self.seen.stage {
            Some(ChangeStage::Refused { why, hint }) => {
                pane.paragraph(StyleRole::Failing, format!("Not started: {why}."));
                let text = format!("pinnace sent no update; every {} is unchanged.", self.noun());
                pane.paragraph(StyleRole::Text, text);
                if !hint.is_empty() {
                    pane.paragraph(StyleRole::Hint, hint::text(&hint.into(), self.model, KeyContext::Change));
                }
            }
            Some(ChangeStage::TakingOver { .. }) => {
                let text = format!("{} …{}", changes::takeover(self.seen.entry), self.waited());
                pane.paragraph(StyleRole::Updating, text);
            }
            _ => {}
        }
        if let Some(why) = &progress.lost {
            pane.paragraph(
                StyleRole::Failing,
                format!("Another pinnace process took over this change: {}.", clean(why)),
            );
            pane.paragraph(
                StyleRole::Hint,
                format!(
                    "Press {} to follow it in the history. This console no longer runs the change.",
                    self.model.key(KeyContext::Change, Action::History)
                ),
            );
        } else if let Some((state, _)) = &progress.ended {
            self.ended(*state, pane);
        } else if self.seen.is_left_open() {
            self.left_open(pane);
        }
        let is_stopping = matches!(self.seen.stage, Some(ChangeStage::Running { stop: StopRequest::AfterUnit, .. }));
        if is_stopping && progress.ended.is_none() && progress.asking.is_none() {
            let key = self.model.config.keymap.keys_for(KeyContext::Change, Action::Stop);
            let again = key.map_or_default(|key| format!("; press {key} again to detach at once"));
            let text = format!("The change stops after the current {}{again}.", self.noun());
            if let Some(step) = self.seen.unstoppable() {
                let key = self.model.config.keymap.keys_for(KeyContext::Change, Action::Rollback);
                let back = key.map_or_default(|key| format!(" Press {key} to roll back now."));
                let text = format!(
                    "Docker cannot stop partway through {}, and will replace all its tasks.{back}",
                    step.short_name()
                );
                pane.paragraph(StyleRole::Warning, text);
            }
            pane.paragraph(StyleRole::Waiting, text);
        }
        if !progress.trouble.is_empty() {
            pane.paragraph(StyleRole::Waiting, format!("◔ {}", clean(&progress.trouble)));
        }
        if !progress.awaited.is_empty() {
            pane.paragraph(StyleRole::Waiting, format!("◔ {}", clean(&progress.awaited)));
        }
    }

    /// Formats the time since this console requested the change, with a leading space. Empty during the first second.
    fn waited(&self) -> String {
        let cluster_state = &self.model.clusters[self.screen.cluster];
        let since = find(&cluster_state.local_changes, &self.screen.id).map(|local| local.since);
        let waited = since.map(|since| self.model.now.since(since)).filter(|waited| waited.as_secs() > 0);
        waited.map_or_default(|waited| format!(" {}", age(waited)))
    }

    /// Describes an unfinished change that does not run in this console: who owns the change, and what each possible
    /// command would do.
    fn left_open(&self, pane: &mut Pane<'_>) {
        if let Some(entry) = self.seen.entry {
            let begun = entry.ticket.labels.at.map(|at| format!(", started {} ago", age(self.model.now.since(at))));
            let (who, more) = changes::holder(entry, &begun.unwrap_or_default());
            pane.paragraph(StyleRole::Waiting, who);
            if let Some(more) = more.as_ref().filter(|_| !self.seen.is_newer()) {
                pane.paragraph(StyleRole::Text, more);
            }
        } else if let Some(ChangeStage::Over { text, .. }) = self.seen.stage {
            pane.paragraph(StyleRole::Waiting, format!("Unfinished: {text}."));
        }
        if self.seen.is_newer() {
            pane.paragraph(StyleRole::Text, "A newer pinnace made this change. Upgrade pinnace to take it over.");
        }
        self.add_aftermath(pane, Aftermath::before_resuming);
        self.choices(&[OperatorCommand::Continue, OperatorCommand::RollBack, OperatorCommand::KeepAsIs], pane);
    }

    /// Returns the sentence that presents the executor's question to the operator.
    fn asked(&self, question: &Question) -> String {
        let unit = |at: &usize| self.unit_of(*at).map_or_else(|| format!("step {}", at + 1), Step::short_name);
        let state = question.describe(unit);
        match question {
            Question::Failed { unit: at } => match (self.unit_of(*at), self.seen.progress.steps.get(*at)) {
                (_, Some(progress)) if progress.is_refused => format!("{} was not changed.", unit(at)),
                (Some(step), Some(progress)) if progress.state == StepState::RolledBack => {
                    format!("{state} and was rolled back to {}.", step.values(image_at).from)
                }
                _ => format!("{state}."),
            },
            Question::Superseded { .. } | Question::Held { .. } | Question::RollbackFailed => format!("{state}."),
            Question::Stuck { .. } => format!("{state}. pinnace is still watching."),
            Question::Stopped => "Stopped. Choose how to proceed.".to_owned(),
            Question::StepPause => {
                let done = self.seen.progress.steps.iter().filter(|unit| unit.state == StepState::Done).count();
                let all = self.seen.plan.map_or(0, |plan| plan.active().count());
                let verb = if done == 1 { "is" } else { "are" };
                format!("{done} of {all} {} {verb} done. Continue with the next?", plural(all, self.noun()))
            }
        }
    }

    /// Adds the open question, with the effect of each answer.
    fn question(&self, pane: &mut Pane<'_>) {
        let Some(question) = self.seen.progress.asking.as_ref().filter(|_| self.seen.is_running()) else {
            return;
        };
        let text = self.asked(question);
        let failed =
            matches!(question, Question::Failed { .. } | Question::RollbackFailed | Question::Superseded { .. });
        let sign = if failed { "✖" } else { "?" };
        pane.paragraph(if failed { StyleRole::Failing } else { StyleRole::Waiting }, format!("{sign} {text}"));
        let progress_of = |at: &usize| self.seen.progress.steps.get(*at);
        let problem = match question {
            Question::Failed { unit } | Question::Superseded { unit } => {
                progress_of(unit).and_then(|unit| unit.failure.clone())
            }
            Question::Stuck { unit } => {
                let service =
                    self.seen.plan.and_then(|plan| plan.steps.get(*unit)).map_or("SERVICE", |step| &step.name);
                progress_of(unit)
                    .and_then(|step| step.wait.as_ref())
                    .map(|wait| Problem::new(wait.to_string(), wait.hint(service)))
            }
            Question::RollbackFailed | Question::Stopped | Question::StepPause | Question::Held { .. } => None,
        };
        // If another tool edited the service, the hint refers to a state that no longer exists.
        let is_edited = matches!(question, Question::Failed { unit } if self.seen.edited.contains(unit));
        if let Some(Problem { why, hint, .. }) = problem {
            pane.paragraph(StyleRole::Text, clean(&why));
            if !is_edited {
                pane.paragraph(StyleRole::Hint, hint::text(&hint, self.model, KeyContext::Change));
            }
        }
        self.add_aftermath(pane, |aftermath| aftermath.before_answer(question));
        self.choices(question.choices(), pane);
    }

    fn choices(&self, orders: &[OperatorCommand], pane: &mut Pane<'_>) {
        for order in orders.iter().filter(|order| is_offered(**order, self.seen)) {
            let action = match order {
                OperatorCommand::Continue => Action::ContinuePastFailure,
                OperatorCommand::RollBack => Action::Rollback,
                _ => Action::ResumeKeep,
            };
            let key = self.model.config.keymap.keys_for(KeyContext::Change, action).map(ToString::to_string);
            let lead = styled(StyleRole::Key, format!("  {}", left(&key.unwrap_or_default(), 3)));
            pane.hanging(&lead, &styled(StyleRole::Text, describe(*order, self.seen)));
        }
    }
}
