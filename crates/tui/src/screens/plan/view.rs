//! The view of a plan: the difference, then the risk, then what else is special about it. The details have the rest.
//!
//! ```text
//!  Roll back shop_web to web:1.6                                      about 16 s · preview
//!  2 tasks to start · 1 warning to acknowledge
//!
//!    1  rollback  web  1.7 → 1.6
//! ```

mod headline;

use std::collections::BTreeSet;
use std::ops::Range;

use pinnace_core::finding::{Code, Finding, Severity};
use pinnace_core::history::describe;
use pinnace_core::pins;
use pinnace_core::pins::PinScope;
use pinnace_core::plan::{Detail, ImageStep, Plan, PlanDocument, PlannedPart, Step, StepAction, StepEntry, Values};
use pinnace_core::reference::image_at;
use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::Naming;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence::statement;
use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::action::KeyContext;
use crate::config::StyleRole;
use crate::layout::Area;
use crate::model::Model;
use crate::model::changes::name_cells;
use crate::screens::plan::readiness::is_blocked;
use crate::screens::plan::{AcknowledgementState, PlanState};
use crate::widgets::detail_lines::DetailLines;
use crate::widgets::line_builder::{
    LineBuilder, ascii, draw, draw_lines, out_of_sight, plain_line, select, window, wrapped_lines,
};
use crate::widgets::unit_details::{self, StepView, add_present_tasks, add_unit, note_role};
use crate::widgets::{finding, pane, symbols};
use crate::wrap::{middle, width, wrapped};

/// The indentation of a step's details, in cells.
const INDENT: usize = 16;

/// The width of the column with the fates of tasks, in cells.
const FATE: usize = 17;

/// The width of the column with the roles in a database, in cells.
const ROLE: usize = 14;
/// The most steps of a short plan, which says what becomes of the tasks of a node.
const FEW: usize = 6;

/// Draws a plan, or the plans of several groups below one another.
pub fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, screen: &PlanState) {
    let room = usize::from(area.width).saturating_sub(1);
    let page = PlanView { model, screen, room, names: 0, actions: 0, is_short: false, is_alone: false };
    draw_lines(frame, area, 0, page.heading());
    let (list, details) = parts(area, model, screen);
    unit_details::view(frame, details, model, |page| add_selected(page, model, screen));
    let PlanList { lines, items, chosen, top, page } = PlanList::new(list, model, screen);
    draw_lines(frame, list, 0, lines.iter().skip(top).take(page));
    if let Some(text) = out_of_sight(model, (top, page), lines.len()) {
        draw(frame, list, page, &plain_line(model.theme(), room, 2, StyleRole::Key, &text));
    }
    if let Some(chosen) = items.get(chosen).filter(|chosen| !screen.is_empty() && chosen.start >= top) {
        select(frame, list, chosen.start - top, model, true);
    }
    pane::around_list(frame, list, "STEPS", model);
}

/// Returns the place of the cursor among the steps and findings of all groups, and the one at this cell.
pub(crate) fn item_at(model: &Model, screen: &PlanState, body: Rect, cell: (u16, u16)) -> Option<(usize, usize)> {
    let (area, _) = parts(body, model, screen);
    let list = PlanList::new(area, model, screen);
    let line = list.top + usize::from(cell.1.checked_sub(area.y).filter(|row| *row < area.height)?);
    let is_beside = !(area.x..area.x + area.width).contains(&cell.0);
    let wanted = list.items.iter().rposition(|item| item.contains(&line)).filter(|_| !is_beside)?;
    Some((list.chosen, wanted))
}

/// Returns how many warnings, from the first one on, were on the screen by now; and if not all of them, how far the next ones are
/// from the cursor.
pub(crate) fn read_warnings(model: &Model, screen: &PlanState, body: Rect) -> (usize, Option<isize>) {
    let (area, _) = parts(body, model, screen);
    let list = PlanList::new(area, model, screen);
    let is_warning = severities(screen).map(|severity| severity == Some(Severity::Warning));
    let warnings = list.items.iter().enumerate().zip(is_warning).filter_map(|(item, is_it)| is_it.then_some(item));
    let warnings: Vec<(usize, &Range<usize>)> = warnings.collect();
    let in_view = list.top..list.top + list.page;
    // A warning that is longer than the screen was read once its beginning was there.
    let is_shown = |(_, item): &&(usize, &Range<usize>)| {
        in_view.contains(&item.start) && (item.end <= in_view.end || item.len() > list.page)
    };
    let known = screen.read_warnings.min(warnings.len());
    let read = known + warnings[known..].iter().take_while(is_shown).count();
    let Some((first, start)) = warnings.get(read).map(|(at, item)| (*at, item.start)) else { return (read, None) };
    // The window keeps a quarter of its lines below the cursor, and the notice about the warnings takes one more.
    let end = (start + list.page - list.page / 4).saturating_sub(1);
    let last = warnings[read..].iter().take_while(|(_, item)| item.end <= end).last().map_or(first, |(at, _)| *at);
    (read, Some(last.cast_signed() - list.chosen.cast_signed()))
}

/// The steps and findings of all groups, laid out in lines.
#[derive(Default)]
struct PlanList {
    lines: Vec<Line<'static>>,
    /// The lines of each step, part and finding; those of a step include its parts, and a group without any has an empty place.
    items: Vec<Range<usize>>,
    /// The index of the one under the cursor.
    chosen: usize,
    /// The first line shown.
    top: usize,
    /// The number of lines shown; the last row of a longer list says how many there are.
    page: usize,
}

impl PlanList {
    /// Lays the list out so that no step pushes a warning out of the upper part of the screen, and a short plan fits it.
    fn new(area: Rect, model: &Model, screen: &PlanState) -> Self {
        let steps = || screen.each().flat_map(|plan| &plan.shown.plan.steps);
        let room = usize::from(area.width).saturating_sub(1);
        let actions = if steps().any(|step| step.image().is_some_and(|image| image.undoes_rollback)) { 15 } else { 10 };
        let roles = if steps().any(|step| step.role().is_some()) { ROLE } else { 0 };
        let names = name_cells(steps(), room.saturating_sub(8 + actions + roles));
        let is_short = steps().count() <= FEW;
        let page = PlanView { model, screen, room, names, actions, is_short, is_alone: !screen.has_others() };
        // Ten lines of 24.
        let fold = usize::from((model.size.height * 5 / 12).max(10).saturating_sub(area.y));
        let rows = usize::from(area.height);
        let mut order = if is_short { Order::StepsFirst } else { Order::WarningsFirst };
        let mut list = Self::of(&page, order, false);
        if is_short && list.last_warning(screen).is_some_and(|start| start >= fold) {
            let reordered = Self::of(&page, Order::WarningsFirst, false);
            // Otherwise the window would follow the cursor past the first errors.
            if reordered.items.first().is_some_and(|step| step.start + 1 < rows) {
                order = Order::WarningsFirst;
                list = reordered;
            }
        }
        if list.lines.len() > rows && is_short && !screen.has_others() {
            list = Self::of(&page, order, true);
        }
        let cursor = list.items.get(list.chosen).cloned().unwrap_or_default();
        list.page = if list.lines.len() > rows { rows.saturating_sub(1) } else { rows };
        // What stands above the steps must be read first, so it stays in view as long as the cursor does.
        let is_on_step = screen.at < screen.shown.plan.steps.len();
        let is_below_it = is_on_step && cursor.start < list.page && list.last_warning(screen).is_some();
        list.top = if is_below_it { 0 } else { window(&cursor, list.page, list.lines.len()) };
        list
    }

    fn of(page: &PlanView<'_>, order: Order, is_tight: bool) -> Self {
        let (screen, mut list) = (page.screen, Self::default());
        for (nth, plan) in screen.each().enumerate() {
            let page = PlanView { screen: plan, ..*page };
            if screen.has_others() {
                list.lines.extend((nth > 0).then(Line::default));
                list.lines.push(page.group_line());
            }
            if std::ptr::eq(plan, screen) {
                list.chosen = list.items.len() + plan.row();
            }
            list.items.extend(page.list(order, is_tight, &mut list.lines));
        }
        page.notes(&mut list.lines);
        list
    }

    /// Returns the line in which the last warning or error begins.
    fn last_warning(&self, screen: &PlanState) -> Option<usize> {
        let all = self.items.iter().zip(severities(screen));
        all.filter(|(_, severity)| severity.is_some_and(|it| it != Severity::Info)).map(|(item, _)| item.start).max()
    }
}

/// Where the warnings and errors stand.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Order {
    StepsFirst,
    WarningsFirst,
}

/// Returns the severity of each item of the list; `None` for steps and their parts.
fn severities(screen: &PlanState) -> impl Iterator<Item = Option<Severity>> {
    screen.each().flat_map(|plan| {
        let (rows, plan) = (plan.row_of(plan.shown.plan.steps.len()), &plan.shown.plan);
        let findings = plan.decisive_findings().map(|finding| Some(finding.severity));
        let none = plan.steps.is_empty() && plan.findings.is_empty();
        std::iter::repeat_n(None, rows).chain(findings).chain(none.then_some(None))
    })
}

/// Returns the areas of the list below the heading, and of the details beside it.
fn parts(area: Rect, model: &Model, screen: &PlanState) -> (Rect, Rect) {
    let mut below = area;
    let _ = below.take_top(2);
    let (mut list, details) = unit_details::parts(below, model, screen.goal.group());
    let _ = list.take_top(1);
    (list, details)
}

/// What the lines of a plan are drawn from.
#[derive(Clone, Copy)]
pub(super) struct PlanView<'a> {
    pub(super) model: &'a Model,
    pub(super) screen: &'a PlanState,
    pub(super) room: usize,
    /// The width of the step names, in cells.
    names: usize,
    /// The width of the column of actions, in cells.
    actions: usize,
    /// Set if few steps are listed.
    is_short: bool,
    /// Set if the screen has no other plan.
    is_alone: bool,
}

impl<'a> PlanView<'a> {
    pub(super) fn pen(&self) -> LineBuilder<'a> {
        LineBuilder::new(self.model.theme(), self.room)
    }

    /// Returns a finding without the subject that goes without saying here, and without a hint that was followed.
    fn shortened(&self, finding: &Finding) -> Finding {
        let is_implied = self.is_alone && self.screen.shown.plan.implies_subject(finding);
        let mut shown =
            Finding { subject: if is_implied { String::new() } else { finding.subject.clone() }, ..finding.clone() };
        if finding.is(Code::NotVerified) && self.screen.unchecked == AcknowledgementState::Given {
            shown.hint = "".into();
        }
        shown
    }

    /// Adds the steps and findings of the plan; returns the lines of each, or an empty place if there are none. If `is_tight`,
    /// what needs no decision gets one line each.
    fn list(&self, order: Order, is_tight: bool, lines: &mut Vec<Line<'static>>) -> Vec<Range<usize>> {
        let first = lines.len();
        let plan = &self.screen.shown.plan;
        let in_its_turn = self.screen.in_its_turn();
        let document = in_its_turn.document(Detail::Brief, Naming::Short);
        let mut items = vec![first..first; self.screen.rows().max(1)];
        let (of_steps, of_findings) = items.split_at_mut(self.screen.row_of(plan.steps.len()));
        let mut findings = |is_wanted: &dyn Fn(&Finding) -> bool, lines: &mut Vec<Line<'static>>| {
            for (finding, item) in document.findings.iter().zip(&mut *of_findings).filter(|(one, _)| is_wanted(one)) {
                let (from, finding) = (lines.len(), self.shortened(finding));
                if is_tight && !finding.is_risk() {
                    lines.push(finding::beginning(&finding, self.model, self.room));
                } else {
                    lines.extend(finding::lines(&finding, self.model, KeyContext::Plan, self.room));
                }
                *item = from..lines.len();
            }
        };
        let paragraph = |lines: &mut Vec<Line<'static>>| {
            if lines.len() > first && lines.last().is_some_and(|line| !line.spans.is_empty()) {
                lines.push(Line::default());
            }
        };
        let leads = |finding: &Finding| match order {
            Order::StepsFirst => is_about_all(finding),
            Order::WarningsFirst => finding.severity != Severity::Info,
        };
        findings(&leads, lines);
        paragraph(lines);
        self.steps(&document, lines, of_steps);
        paragraph(lines);
        findings(&|finding| finding.severity != Severity::Info && !leads(finding), lines);
        if !is_tight {
            paragraph(lines);
        }
        for note in &document.notes {
            lines.extend(wrapped_lines(self.model.theme(), self.room, 4, note_role(note.rank), &statement(&note.text)));
        }
        findings(&|finding| finding.severity == Severity::Info, lines);
        if lines.len() > first {
            lines.pop_if(|line| line.spans.is_empty());
        }
        items
    }

    /// Adds the steps, and notes the lines of each step and part.
    fn steps(&self, document: &PlanDocument<'_>, lines: &mut Vec<Line<'static>>, items: &mut [Range<usize>]) {
        let arrow = symbols::arrow(ascii(self.model));
        let mut row = 0;
        for (at, (step, entry)) in self.screen.shown.plan.steps.iter().zip(&document.steps).enumerate() {
            for line in document.opening.iter().filter(|_| at == 0).chain(&entry.prelude) {
                self.text(StyleRole::Accent, &line.replace('→', arrow), lines);
            }
            let (from, parts) = (lines.len(), step.parts().len());
            let (line, before) = self.step_line(at, step, entry);
            lines.push(line);
            self.parts(step.parts(), lines);
            for change in &entry.changes {
                self.text(
                    StyleRole::Title,
                    format!("{} {}", change.word, change.detail).replace('→', arrow).trim_end(),
                    lines,
                );
            }
            if let Some(before) = before.filter(|_| self.is_short) {
                self.text(StyleRole::Removed, &format!("instead of {before}"), lines);
            }
            if step.action != StepAction::None {
                self.opened(at, step, entry, lines);
            }
            items[row] = from..lines.len();
            for part in 1..=parts {
                items[row + part] = from + part..from + part + 1;
            }
            row += parts + 1;
        }
    }

    /// Builds the line of a step; also returns the value before it, if that has no room in the line.
    fn step_line(&self, at: usize, step: &Step, entry: &StepEntry<'_>) -> (Line<'static>, Option<String>) {
        let role = match step.action {
            StepAction::None => StyleRole::Dim,
            StepAction::Rollback | StepAction::Update => StyleRole::Accent,
            StepAction::Blocked => StyleRole::Failing,
        };
        let name = step.short_name();
        let mut pen = self.pen();
        let action =
            if self.screen.has_left_out(step) { "left out" } else { self.screen.shown.plan.action_label(step) };
        pen.gap(2).put(StyleRole::Dim, &format!("{:>2}", at + 1)).gap(2).column(role, action, self.actions);
        pen.column(StyleRole::Text, &middle(&name, self.names), self.names + 2);

        if let Some(role) = step.role() {
            pen.column(StyleRole::Dim, role.label(), ROLE);
        }
        let is_image = step.image().is_some();
        // The other parts of a rollback have rows of their own.
        let Values { from, to } = match &entry.difference {
            Some(difference) if is_image => Values { from: difference.from.clone(), to: difference.to.clone() },
            _ => step.values(image_at),
        };
        if step.action == StepAction::None {
            pen.put(StyleRole::Dim, &middle(&from, pen.room()));
            return (pen.line(), None);
        }
        if step.parts_alone().is_some() || (step.rewrite().is_some() && from == to) {
            pen.put(StyleRole::Dim, &middle(&format!("image {from} stays"), pen.room()));
            return (pen.line(), None);
        }
        if step.parts().iter().any(PlannedPart::is_image) {
            return (pen.line(), None);
        }
        // Red and green are for images: `active` is not bad, and no replicas are not good.
        let (removed, added) =
            if is_image { (StyleRole::Removed, StyleRole::Added) } else { (StyleRole::Dim, StyleRole::Title) };
        if step.image().is_some_and(ImageStep::keeps_image) {
            pen.put(StyleRole::Text, &middle(&to, pen.room()));
        } else {
            let arrow = format!(" {} ", symbols::arrow(ascii(self.model)));
            // The details have both in full: the new one is worth more than halves of two.
            let is_long = |from: &str, to: &str| width(from) + width(&arrow) + width(to) > pen.room();

            if is_long(&from, &to) && (self.is_short || width(&to) > pen.room() / 2) {
                pen.put(StyleRole::Dim, arrow.trim_start());
                let to = middle(&to, pen.room());
                pen.put(added, &to);
                return (pen.line(), Some(from));
            }
            let room = pen.room().saturating_sub(width(&arrow));
            let new = middle(&to, room.saturating_sub(width(&from).min(room / 2)));
            pen.put(removed, &middle(&from, room.saturating_sub(width(&new)))).put(StyleRole::Dim, &arrow);
            pen.put(added, &new);
        }
        (pen.line(), None)
    }

    /// Adds a row for each part of a rollback: whether it is taken, what it is, and what becomes of it.
    fn parts(&self, parts: &[PlannedPart], lines: &mut Vec<Line<'static>>) {
        let widest = |text: fn(&PlannedPart) -> &str| parts.iter().map(|part| width(text(part))).max().unwrap_or(0);
        let words = widest(|part| &part.word);
        let fates = parts.iter().map(|part| width(&part.fate())).max().unwrap_or(0);
        let details = widest(|part| &part.detail).min(self.room.saturating_sub(15 + words + fates).max(self.room / 3));
        for part in parts {
            let (mark, role) = match (&part.obstacle, part.is_taken) {
                (Some(_), _) => ("[-]", StyleRole::Warning),
                (None, true) => ("[x]", StyleRole::Text),
                (None, false) => ("[ ]", StyleRole::Dim),
            };
            let detail = clean(&part.detail).replace('→', symbols::arrow(ascii(self.model)));
            let mut pen = self.pen();
            pen.gap(6).column(role, mark, 4).column(role, &clean(&part.word), words + 2);
            pen.column(if part.is_taken { StyleRole::Title } else { role }, &middle(&detail, details + 1), details + 3);
            pen.put(role, &part.fate());
            lines.push(pen.line());
        }
    }

    /// Adds what stands below a step: what becomes of the tasks of a node, and its reasons and notes if it is unfolded.
    fn opened(&self, at: usize, step: &Step, entry: &StepEntry<'_>, lines: &mut Vec<Line<'static>>) {
        let is_unfolded = self.screen.unfolded.contains(&at);
        if self.is_short || is_unfolded {
            let indent = if self.room < 100 { 6 } else { INDENT };
            for line in &entry.forecast {
                let role = if line.is_bad { StyleRole::Warning } else { StyleRole::Text };
                // A warning below says it already.
                let is_said = self.screen.shown.plan.findings.iter().any(|finding| finding.message == line.why);
                let why = if line.why.is_empty() || is_said { String::new() } else { format!(": {}", line.why) };
                let text = format!("{}{why}", line.tasks);
                for (at, piece) in wrapped(&text, self.room.saturating_sub(indent + FATE)).into_iter().enumerate() {
                    let mut pen = self.pen();
                    pen.gap(indent)
                        .column(role, if at == 0 { line.fate } else { "" }, FATE)
                        .put(StyleRole::Text, &piece);
                    lines.push(pen.line());
                }
            }
        }
        if !is_unfolded {
            return;
        }
        let reasons: Vec<&str> = step.reasons().map(|reason| reason.text.as_str()).collect();
        if !reasons.is_empty() {
            self.text(StyleRole::Dim, &clean(&reasons.join(" · ")), lines);
        }
        // A blocked step has no effect.
        if step.action != StepAction::Blocked {
            let lands = step.notable_lands().map(|lands| describe(lands, self.model.now));
            for note in step.effects().map(|note| &note.text).chain(&lands) {
                self.text(StyleRole::Dim, &clean(note), lines);
            }
        }
    }

    fn text(&self, role: StyleRole, text: &str, lines: &mut Vec<Line<'static>>) {
        let indent = if self.room < 100 { 6 } else { INDENT };
        lines.extend(wrapped_lines(self.model.theme(), self.room, indent, role, text));
    }

    /// Adds notes about the plan as a whole: the pins, the reason, and the protection of the cluster.
    fn notes(&self, lines: &mut Vec<Line<'static>>) {
        let is_one = self.screen.clusters().len() == 1;
        let changes = self.screen.each().flat_map(|one| {
            let mut changes = pin_changes(&one.shown.plan);
            // A pin for each step is what everybody expects.
            if changes.len() <= one.shown.plan.active().count() + 1 && one.shown.plan.active().next().is_some() {
                changes.clear();
            }
            if let Some(title) = changes.first_mut().filter(|_| !is_one) {
                *title = format!("in {}: {title}", clean(self.model.clusters[one.cluster].title()));
            }
            changes
        });
        let mut notes: Vec<String> = changes.collect();
        if !self.screen.why.is_empty() {
            notes.push(format!("reason: {}", clean(&self.screen.why)));
        }
        let clusters = self.screen.clusters().into_iter().map(|cluster| &self.model.clusters[cluster]);
        let protected = clusters.filter(|one| one.guard == WriteProtection::Protected);
        notes.extend(
            protected.map(|one| format!("cluster {} is protected: applying asks for confirmation", clean(&one.name))),
        );
        if !notes.is_empty() {
            lines.push(Line::default());
        }
        for note in notes {
            let mut pen = self.pen();
            pen.gap(4).put(StyleRole::Dim, &note.replace('→', symbols::arrow(ascii(self.model))));
            lines.push(pen.line());
        }
    }
}

/// Lists the pins that are in force once the change is done, if they differ from the present ones.
pub(super) fn pin_changes(plan: &Plan) -> Vec<String> {
    const MOST: usize = 8;
    if !plan.changes_pins() || plan.steps.is_empty() || is_blocked(plan) {
        return Vec::new();
    }
    let read = |text: &Option<String>| pins::read(text.as_deref().unwrap_or_default()).pins;
    let (before, after) = (read(&plan.pins_before), read(&plan.pins_after));
    let keys: BTreeSet<&PinScope> = before.keys().chain(after.keys()).collect();
    let image = |image: Option<&String>| image.map_or_else(|| "no pin".to_owned(), |image| image_at(image));
    let changed = keys.into_iter().filter(|key| before.get(*key) != after.get(*key));
    let mut changes: Vec<String> =
        changed.map(|key| format!("{key}: {} → {}", image(before.get(key)), image(after.get(key)))).collect();
    let more = changes.len().saturating_sub(MOST);
    changes.truncate(MOST);
    if more > 0 {
        changes.push(format!("and {more} more"));
    }
    let title = if changes.is_empty() { "the pins' text changes" } else { "pins in force once the change is done:" };
    std::iter::once(title.to_owned()).chain(changes).collect()
}

/// Returns whether a finding blocks or questions the whole plan.
fn is_about_all(finding: &Finding) -> bool {
    finding.leads() || (finding.severity == Severity::Error && finding.services.is_empty())
}

/// Adds the step that the cursor is about.
pub(crate) fn add_selected(page: &mut DetailLines<'_>, model: &Model, screen: &PlanState) {
    let plan = &screen.shown.plan;
    if let Some(step) = screen.chosen_step() {
        add_unit(page, model, plan, step, StepView::Planned);
        add_present_tasks(page, model, screen.cluster, step);
        unit_details::add_past(page, model, (screen.cluster, plan), step);
    }
}
