//! The view of a change: its outcome or open question, then a line per step
//! with its steps, and the current step's tasks.
//!
//! ```text
//!  Update 2 services of storefront to 18.3                                           1 of 2 services · 00:31
//!  ━━━━━━━━━━━━━━━━━━━━─────────────────  62 % · 1 of 2 new tasks running · the last step took 00:19
//!  ● 1  n1 on host-2   17.9 → 18.3@ab12   ✓ check 0.2s  ✓ update 02:15:01  ◐ starting 00:24  · watching
//! ```

mod outcome;
mod unit;

use std::ops::Range;
use std::time::Duration;

use pinnace_core::change::{ChangeAdvance, OperatorCommand, Question, WHOLE};
use pinnace_core::plan::{Plan, Step, StepAction, StepState};
use pinnace_core::reference::image_at;
use pinnace_core::swarm::GroupKind;
use pinnace_core::text::name_list::plural;
use pinnace_core::text::problem::Problem;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence::instruction;
use pinnace_core::time::age;
use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::layout::Area as _;
use crate::model::changes::{ChangeStage, StopRequest, find, name_cells};
use crate::model::{Model, changes};
use crate::screens::change::{ChangeScreenState, ShownChange, describe, is_offered, shown};
use crate::widgets::line_builder::{LineBuilder, ascii, draw, draw_lines, plain_line, select, window, wrapped_lines};
use crate::widgets::unit_details::{self, parts};
use crate::widgets::{hint, pane, symbols};
use crate::wrap::{end, width, wrapped};

/// Draws the change screen.
pub fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, screen: &ChangeScreenState) {
    let Some(seen) = shown(model, screen) else {
        let room = usize::from(area.width).saturating_sub(1);
        let line = plain_line(model.theme(), room, 1, StyleRole::Dim, "this change is no longer known here");
        return draw(frame, area, 0, &line);
    };
    let whole = ChangeView::new(area, model, screen, &seen);
    draw(frame, area, 0, &whole.title());
    if let Some(bar) = whole.bar() {
        draw(frame, area, 1, &bar);
    }
    let mut area = area;
    let spare = area.take_bottom(output_rows(model, screen, &seen));
    screen.output.view(frame, model.size.inside(spare), model);
    let (area, mut details) = unit_details::parts(area, model, &screen.group);
    let first_row = u16::try_from(whole.first_row()).unwrap_or(1);
    let _ = details.take_top(first_row - 1);
    let page = ChangeView::new(area, model, screen, &seen);
    let focus = page.focus().unwrap_or(0);
    if let Some((plan, step)) = seen.plan.and_then(|plan| Some((plan, plan.steps.get(focus)?))) {
        unit_details::view(frame, details, model, |lines| page.details(lines, plan, (focus, step)));
    }
    let notes = page.notes();
    draw_lines(frame, area, page.first_row(), &notes);
    let UnitList { area: list, lines, units, top } = page.list(area, notes.len());
    draw_lines(frame, list, 0, lines.iter().skip(top));
    if let Some(chosen) = screen.unit.and_then(|at| units.get(at)).filter(|chosen| chosen.start >= top) {
        select(frame, list, chosen.start - top, model, true);
    }
    let mut steps = area;
    let _ = steps.take_top(first_row);
    pane::around_list(frame, steps, "STEPS", model);
}

/// Returns the rows that the steps leave for the output of a new task; 0 if there is no such task, or too little room.
pub(super) fn output_rows(model: &Model, screen: &ChangeScreenState, seen: &ShownChange<'_>) -> u16 {
    if screen.new_task(seen).is_none() {
        return 0;
    }
    let (area, _) = parts(model.body(), model, &screen.group);
    let page = ChangeView::new(area, model, screen, seen);
    let list = page.list(area, page.notes().len());
    let spare = list.area.height.saturating_sub(u16::try_from(list.lines.len() + 1).unwrap_or(u16::MAX));
    if spare < 4 { 0 } else { spare.min(area.height / 3) }
}

pub(crate) struct ChangeView<'a> {
    model: &'a Model,
    seen: &'a ShownChange<'a>,
    screen: &'a ChangeScreenState,
    room: usize,
    /// The width of the step names, in cells.
    names: usize,
    /// The most tasks that are listed.
    tasks: usize,
}

impl<'a> ChangeView<'a> {
    fn new(area: Rect, model: &'a Model, screen: &'a ChangeScreenState, seen: &'a ShownChange<'a>) -> Self {
        let room = usize::from(area.width).saturating_sub(1);
        let names = name_cells(seen.plan.iter().flat_map(|plan| &plan.steps), room.saturating_sub(22));
        Self { model, seen, screen, room, names, tasks: (usize::from(area.height) / 3).max(8) }
    }

    fn pen(&self) -> LineBuilder<'a> {
        LineBuilder::new(self.model.theme(), self.room)
    }

    fn sign(&self, sign: &'static str, plain: &'static str) -> &'static str {
        if ascii(self.model) { plain } else { sign }
    }

    fn does(&self, at: usize) -> bool {
        self.unit_of(at).is_none_or(|step| matches!(step.action, StepAction::Rollback | StepAction::Update))
    }

    /// Returns the noun for what the change edits.
    fn noun(&self) -> &'static str {
        if self.screen.group.kind == GroupKind::Nodes { "node" } else { "service" }
    }

    /// Returns the number of steps that post an update.
    fn active(&self) -> usize {
        (0..self.seen.progress.steps.len()).filter(|at| self.does(*at)).count()
    }

    /// Builds the title line: group, target images, steps done, and running time.
    fn title(&self) -> Line<'static> {
        let progress = &self.seen.progress;
        let all = self.active();
        let done = progress.steps.iter().filter(|step| step.state == StepState::Done).count();
        let group = &self.screen.group;
        let mut text =
            if all == 0 { "no steps".to_owned() } else { format!("{done} of {all} {}", plural(all, self.noun())) };
        if let (Some(begun), None) = (progress.begun, &progress.ended) {
            text = format!("{text} · {}", span(self.model.now.since(begun)));
        }
        let unread = || format!("Change of {} {}", group.kind.as_str(), clean(&group.name));
        let title = self.seen.plan.map_or_else(unread, Plan::title).replace('→', symbols::arrow(ascii(self.model)));
        let mut pen = self.pen();
        pen.gap(1).put(StyleRole::Title, &end(&title, self.room.saturating_sub(width(&text) + 3)));
        pen.until(self.room.saturating_sub(width(&text))).put(StyleRole::Dim, &text).line()
    }

    /// Builds the lines above everything else: the outcome or what blocks the change, and the operator's next step.
    fn verdict(&self) -> Vec<Line<'static>> {
        let progress = &self.seen.progress;
        let mut lines = Vec::new();
        match self.seen.stage {
            Some(ChangeStage::Refused { why, hint }) => {
                self.say(StyleRole::Failing, &format!("Not started: {why}."), &mut lines);
                let text = format!("pinnace sent no update; every {} is unchanged.", self.noun());
                self.say(StyleRole::Text, &text, &mut lines);
                if !hint.is_empty() {
                    self.say(StyleRole::Hint, &instruction(hint), &mut lines);
                }
            }
            Some(ChangeStage::Claiming) => {
                let text = "Checking again, and journaling the change before the first update …";
                self.say(StyleRole::Updating, &format!("{text}{}", self.waited()), &mut lines);
            }
            Some(ChangeStage::TakingOver { .. }) => {
                let text = format!("{} …{}", changes::takeover(self.seen.entry), self.waited());
                self.say(StyleRole::Updating, &text, &mut lines);
            }
            _ => {}
        }
        if let Some(why) = &progress.lost {
            self.say(StyleRole::Failing, &format!("Another pinnace has this change now: {}.", clean(why)), &mut lines);
            self.say(
                StyleRole::Hint,
                &format!(
                    "Press {} to watch it in the history; this console does nothing more.",
                    self.model.key(KeyContext::Change, Action::History)
                ),
                &mut lines,
            );
        } else if let Some((state, summary)) = &progress.ended {
            self.ended(*state, summary, &mut lines);
        } else if self.seen.is_left_open() {
            self.left_open(&mut lines);
        }
        let is_stopping = matches!(self.seen.stage, Some(ChangeStage::Running { stop: StopRequest::AfterUnit, .. }));
        if is_stopping && progress.ended.is_none() && progress.asking.is_none() {
            let key = self.model.config.keymap.keys_for(KeyContext::Change, Action::Stop);
            let again = key.map(|key| format!("; press {key} again to detach at once")).unwrap_or_default();
            let text = format!("The change stops after the current {}{again}.", self.noun());
            if let Some(step) = self.seen.unstoppable() {
                let key = self.model.config.keymap.keys_for(KeyContext::Change, Action::Rollback);
                let back = key.map(|key| format!(" {key} rolls it back now.")).unwrap_or_default();
                let text =
                    format!("The engine cannot stop within {}: it replaces all its tasks.{back}", step.short_name());
                self.say(StyleRole::Warning, &text, &mut lines);
            }
            self.say(StyleRole::Waiting, &text, &mut lines);
        }
        if !progress.trouble.is_empty() {
            self.say(StyleRole::Waiting, &format!("{} {}", self.sign("◔", "~"), clean(&progress.trouble)), &mut lines);
        }
        lines
    }

    /// Returns the time since the change was requested here, once it is a second or more.
    fn waited(&self) -> String {
        let one = &self.model.clusters[self.screen.cluster];
        let since = find(&one.local_changes, &self.screen.id).map(|local| local.since);
        let waited = since.map(|since| self.model.now.since(since)).filter(|waited| waited.as_secs() > 0);
        waited.map(|waited| format!(" {}", age(waited))).unwrap_or_default()
    }

    /// Adds the lines of an unfinished change that does not run here: its holder, and the possible orders by images.
    fn left_open(&self, lines: &mut Vec<Line<'static>>) {
        if let Some(entry) = self.seen.entry {
            let begun = entry.slot.labels.at.map(|at| format!(", started {} ago", age(self.model.now.since(at))));
            let (who, more) = changes::holder(entry, &begun.unwrap_or_default());
            self.say(StyleRole::Waiting, &who, lines);
            if let Some(more) = more.as_ref().filter(|_| !self.seen.is_newer()) {
                self.say(StyleRole::Text, more, lines);
            }
        } else if let Some(ChangeStage::Over { text, .. }) = self.seen.stage {
            self.say(StyleRole::Waiting, &format!("Unfinished: {text}."), lines);
        }
        if self.seen.is_newer() {
            self.say(StyleRole::Text, "A newer pinnace made it, and only a newer one can take it over.", lines);
        }
        self.attention_before_resuming(lines);
        self.choices(&[OperatorCommand::Continue, OperatorCommand::RollBack, OperatorCommand::KeepAsIs], lines);
    }

    /// Puts a question into words.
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
            Question::Stuck { .. } => format!("{state}. pinnace keeps watching it."),
            Question::Stopped => "Stopped. Choose how to proceed.".to_owned(),
            Question::StepPause => {
                let done = self.seen.progress.steps.iter().filter(|unit| unit.state == StepState::Done).count();
                let all = self.seen.plan.map_or(0, |plan| plan.active().count());
                let verb = if done == 1 { "is" } else { "are" };
                format!("{done} of {all} {} {verb} done. Continue with the next?", plural(all, self.noun()))
            }
        }
    }

    /// Builds the lines of the open question, with the effect of each answer.
    fn question(&self) -> Vec<Line<'static>> {
        let mut lines = Vec::new();
        let Some(question) = self.seen.progress.asking.as_ref().filter(|_| self.seen.is_running()) else {
            return lines;
        };
        let text = self.asked(question);
        let failed =
            matches!(question, Question::Failed { .. } | Question::RollbackFailed | Question::Superseded { .. });
        let sign = if failed { self.sign("✖", "x") } else { "?" };
        self.say(if failed { StyleRole::Failing } else { StyleRole::Waiting }, &format!("{sign} {text}"), &mut lines);
        let said = |at: &usize| self.seen.progress.steps.get(*at);
        let told = match question {
            Question::Failed { unit } | Question::Superseded { unit } => {
                said(unit).and_then(|unit| unit.failure.clone())
            }
            Question::Stuck { unit } => {
                said(unit).and_then(|step| step.wait.as_ref()).map(|wait| Problem::new(wait.to_string(), wait.hint()))
            }
            Question::RollbackFailed | Question::Stopped | Question::StepPause | Question::Held { .. } => None,
        };
        let edited = match question {
            Question::Failed { unit } => self.seen.edited.get(unit),
            _ => None,
        };
        if let Some(Problem { why, hint }) = told {
            self.say(StyleRole::Text, &clean(&why), &mut lines);
            // The hint is about what another tool replaced.
            if edited.is_none() {
                self.say(
                    StyleRole::Hint,
                    &hint::text(&hint, &self.model.config.keymap, KeyContext::Change),
                    &mut lines,
                );
            }
        }
        if let Some(unit) = edited {
            self.edited_since(*unit, &mut lines);
        }
        self.attention_before_answer(question, &mut lines);
        self.choices(question.choices(), &mut lines);
        lines
    }

    fn choices(&self, orders: &[OperatorCommand], lines: &mut Vec<Line<'static>>) {
        for order in orders.iter().filter(|order| is_offered(**order, self.seen)) {
            let action = match order {
                OperatorCommand::Continue => Action::ContinuePastFailure,
                OperatorCommand::RollBack => Action::Rollback,
                _ => Action::ResumeKeep,
            };
            let key = self.model.config.keymap.keys_for(KeyContext::Change, action).map(ToString::to_string);
            let mut first = Some(key.unwrap_or_default());
            for piece in wrapped(&describe(*order, self.seen), self.room.saturating_sub(6)) {
                let mut pen = self.pen();
                pen.gap(3).column(StyleRole::Key, &first.take().unwrap_or_default(), 3).put(StyleRole::Text, &piece);
                lines.push(pen.line());
            }
        }
    }

    fn say(&self, role: StyleRole, text: &str, lines: &mut Vec<Line<'static>>) {
        lines.extend(wrapped_lines(self.model.theme(), self.room, 1, role, text));
    }

    /// Builds the line that shows how far the change is; `None` unless it runs here and waits for no answer.
    pub(crate) fn bar(&self) -> Option<Line<'static>> {
        let progress = &self.seen.progress;
        let is_moving = self.seen.is_running() && progress.ended.is_none() && progress.asking.is_none();
        // What was reached is being undone.
        if !is_moving || progress.steps.iter().any(|step| step.state == StepState::RollingBack) {
            return None;
        }
        let plan = self.seen.plan?;
        let settle = Duration::from_secs(self.model.config.settings.settle_seconds.into());
        let advance = ChangeAdvance::of(plan, progress, (self.model.now, settle));
        let share = advance.share.max(self.seen.reached);
        let cells = (self.room / 3).min(40);
        let full = usize::try_from(share * cells as u64 / WHOLE).unwrap_or(0).min(cells);
        let mut pen = self.pen();
        pen.gap(1).put(StyleRole::Accent, &self.sign("━", "=").repeat(full));
        pen.put(StyleRole::Dim, &self.sign("─", "-").repeat(cells - full));
        pen.gap(1).put(StyleRole::Text, &format!("{:>3} %", share * 100 / WHOLE));
        if advance.all_tasks > 0 {
            pen.put(StyleRole::Dim, &format!(" · {} of {} new tasks run", advance.tasks, advance.all_tasks));
        }
        if let Some(last) = advance.last {
            pen.put(StyleRole::Dim, &format!(" · the last one took {}", span(last)));
        }
        Some(pen.line())
    }

    /// Returns the index of the step whose tasks are listed.
    pub(crate) fn focus(&self) -> Option<usize> {
        self.screen.unit.or(self.seen.focus())
    }

    /// Returns the first row below the title and the bar.
    pub(crate) fn first_row(&self) -> usize {
        if self.bar().is_some() { 3 } else { 2 }
    }

    /// Builds the lines above the steps: the outcome and the open question.
    pub(crate) fn notes(&self) -> Vec<Line<'static>> {
        self.verdict().into_iter().chain(self.question()).collect()
    }

    /// Lays the steps out below this number of notes.
    pub(crate) fn list(&self, area: Rect, notes: usize) -> UnitList {
        let above = self.first_row() + notes + usize::from(notes > 0);
        let above = u16::try_from(above).unwrap_or(2).min(area.height);
        let area = Rect { y: area.y + above, height: area.height - above, ..area };
        let (mut lines, mut units, focus) = (Vec::new(), Vec::new(), self.focus());
        for (at, step) in self.seen.progress.steps.iter().enumerate() {
            let from = lines.len();
            self.unit(at, step, focus == Some(at), &mut lines);
            units.push(from..lines.len());
        }
        let progress = &self.seen.progress;
        if !progress.by.is_empty() && progress.ended.is_none() && self.seen.is_running() {
            lines.push(Line::default());
            self.say(StyleRole::Dim, &format!("by {} · any manager can resume it", clean(&progress.by)), &mut lines);
        }
        let chosen = focus.and_then(|at| units.get(at)).cloned().unwrap_or_default();
        let top = window(&chosen, usize::from(area.height), lines.len());
        UnitList { area, lines, units, top }
    }
}

/// Formats a duration as `MM:SS`, from one hour on as an age.
pub(crate) fn span(span: Duration) -> String {
    let seconds = span.as_secs();
    if seconds < 3600 { format!("{:02}:{:02}", seconds / 60, seconds % 60) } else { age(span) }
}

/// Returns the index of the step under the cursor, and of the one in this row.
pub(crate) fn item_at(model: &Model, screen: &ChangeScreenState, body: Rect, row: u16) -> Option<(usize, usize)> {
    let (area, _) = parts(body, model, &screen.group);
    let seen = shown(model, screen)?;
    let page = ChangeView::new(area, model, screen, &seen);
    let list = page.list(area, page.notes().len());
    let line = list.top + usize::from(row.checked_sub(list.area.y).filter(|row| *row < list.area.height)?);
    Some((page.focus().unwrap_or(0), list.units.iter().position(|step| step.contains(&line))?))
}

/// The steps of a change, laid out in lines.
pub(crate) struct UnitList {
    pub area: Rect,
    pub lines: Vec<Line<'static>>,
    /// The lines of each step.
    pub units: Vec<Range<usize>>,
    /// The first line shown.
    pub top: usize,
}
