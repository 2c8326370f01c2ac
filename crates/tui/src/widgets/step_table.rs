//! The table of steps, shared by a plan and its change. Only the symbol and the last column differ between them, so no
//! row moves when the plan is applied.

use std::ops::Range;

use pinnace_core::finding::Severity;
use pinnace_core::history::describe;
use pinnace_core::plan::{Impact, Plan, PlannedPart, Rank, SpecEdit, Step, StepAction, Values, other_changes};
use pinnace_core::reference::image_at;
use pinnace_core::refresh;
use pinnace_core::swarm::databases::patroni::PlannedRole;
use pinnace_core::swarm::{GroupKey, GroupKind, PLACEMENT};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use pinnace_pages::wrap::{left, middle, width, wrapped};
use pinnace_pages::{Column, Fit};

use crate::config::StyleRole;
use crate::layout::{Area as _, Panes, at_line, scrolled};
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::widgets::image_checks;
use crate::widgets::plan_summary::{CHANGES, LABEL_WIDTH};
use crate::widgets::styled_text::{StyledText, dotted, styled};
use crate::widgets::table::{Row, Table};

/// The minimum width of the last column, which keeps the other columns from moving when its text changes.
const LAST_COLUMN: usize = 24;
/// The index of the `FROM` column.
const FROM: usize = 3;
/// The least number of plans on each side of the cursor whose rows get their text.
const NEAR_PLANS: usize = 50;

/// The symbol and the last column of a step's row.
pub(crate) struct StepStatus {
    pub sign: (&'static str, StyleRole),
    pub text: StyledText,
}

impl StepStatus {
    /// Describes a step that has not started. The worst risk comes first, so that truncation never removes it.
    pub(crate) fn planned(plan: &Plan, step: &Step) -> Self {
        let (sign, text) = match (step.action, step.impact()) {
            (StepAction::None, _) if step.is_left_out() => (" ", styled(StyleRole::Dim, "left out")),
            (StepAction::None, _) => (" ", styled(StyleRole::Dim, "no change")),
            (StepAction::Blocked, _) => {
                return Self { sign: ("✖", StyleRole::Failing), text: styled(StyleRole::Failing, "blocked") };
            }
            (_, Some(Impact::Down)) => ("!", styled(StyleRole::Waiting, Impact::Down.label())),
            (_, impact) => {
                let warning = plan
                    .findings
                    .iter()
                    .find(|finding| finding.severity == Severity::Warning && finding.services.contains(&step.name));
                let risk = impact.map_or_default(Impact::label);
                // The title already names an ordinary action.
                let action = plan.special_action_label(step);
                let effect = match step.rolling_note() {
                    Some(_) => "rolling".to_owned(),
                    None if step.node().is_some() => step.describe_effect(),
                    None => step.effect.moves(),
                };
                let mut text = dotted([
                    (StyleRole::Warning, warning.map_or_default(image_checks::brief)),
                    (StyleRole::Waiting, risk.to_owned()),
                    (StyleRole::Text, action.unwrap_or_default().to_owned()),
                    (StyleRole::Text, effect),
                ]);
                if text.is_empty() {
                    text = styled(StyleRole::Text, "no task restarts");
                }
                (
                    if warning.is_some() || step.notes.iter().any(|note| note.rank == Rank::Risk) { "!" } else { " " },
                    text,
                )
            }
        };
        Self { sign: (sign, StyleRole::Waiting), text }
    }
}

/// A cursor position in the step table, which may show several plans.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StepPlace {
    pub plan: usize,
    pub step: usize,
    /// The index of the selected setting of a rollback, or `None` if the cursor is on the step itself.
    pub part: Option<usize>,
}

/// The rows of one or more plans, each with its cursor position. Group headings have no position.
pub(crate) struct StepTable {
    rows: Vec<(Option<StepPlace>, Row)>,
    /// The plans that are close enough to the cursor to be seen. The rows of all other plans stay blank.
    near: Range<usize>,
    plans: usize,
    is_of_nodes: bool,
    last_group: Option<(ClusterId, GroupKey)>,
}

impl StepTable {
    /// Creates an empty table for a cursor at this position. The plans that count as near change in whole blocks, so
    /// that the columns keep their widths while the cursor moves.
    pub(crate) fn around(model: &Model, cursor: StepPlace) -> Self {
        let block = NEAR_PLANS.max(model.body().height.into());
        let start = cursor.plan / block * block;
        let near = start.saturating_sub(block)..start + 2 * block;
        Self { rows: Vec::new(), near, plans: 0, is_of_nodes: false, last_group: None }
    }

    /// Adds a row of the current plan.
    fn push(&mut self, place: Option<StepPlace>, row: impl FnOnce() -> Row) {
        self.rows.push((place, if self.near.contains(&self.plans) { row() } else { Row::default() }));
    }

    /// Adds a group's heading, in a table with several groups. Consecutive plans for the same group, as in a refresh,
    /// share one heading.
    pub(crate) fn add_group(&mut self, model: &Model, cluster: ClusterId, group: &GroupKey, note: StyledText) {
        if self.last_group.replace((cluster, group.clone())) == self.last_group {
            return;
        }
        self.push(None, || {
            let name = styled(StyleRole::Title, model.name_of(cluster, group) + "  ");
            Row::new([Vec::new(), [name, note].concat()])
        });
    }

    pub(crate) fn add_plan(&mut self, model: &Model, plan: &Plan, mut status: impl FnMut(usize, &Step) -> StepStatus) {
        self.is_of_nodes = plan.group.kind == GroupKind::Nodes;
        let room = Panes::without_pane(model.body()).room().saturating_sub(LABEL_WIDTH);
        for (at, step) in plan.steps.iter().enumerate() {
            let place = StepPlace { plan: self.plans, step: at, part: None };
            self.push(Some(place), || step_row(step, status(at, step), room));
            for (at, part) in step.parts().iter().enumerate() {
                self.push(Some(StepPlace { part: Some(at), ..place }), || part_row(part, step.parts(), room));
            }
        }
        self.plans += 1;
    }

    pub(crate) fn lines(&self) -> usize {
        self.heights().sum()
    }

    fn heights(&self) -> impl Iterator<Item = usize> {
        self.rows.iter().map(|(_, row)| 1 + row.below.len())
    }

    /// Lists the positions that the cursor can select, from top to bottom.
    pub(crate) fn places(&self) -> Vec<StepPlace> {
        self.rows.iter().filter_map(|(place, _)| *place).collect()
    }

    fn position(&self, place: StepPlace) -> Option<usize> {
        self.rows.iter().position(|(own, _)| *own == Some(place))
    }

    fn top(&self, panes: &Panes, cursor: StepPlace) -> usize {
        let Some(at) = self.position(cursor) else { return 0 };
        let line = self.heights().take(at).sum();
        scrolled(0, (line, 1 + self.rows[at].1.below.len()), panes.page(), self.lines())
    }

    /// Returns the cursor position of the row at a screen cell.
    pub(crate) fn place_at(&self, panes: &Panes, cursor: StepPlace, column: u16, row: u16) -> Option<StepPlace> {
        let line = self.top(panes, cursor) + panes.rows().line_at(column, row)?;
        self.rows[at_line(self.heights(), line)?].0
    }

    /// True if the table is wide enough to show the `FROM` column.
    pub(crate) fn shows_origins(&self, model: &Model) -> bool {
        let rows = self.rows.iter().map(|(_, row)| row.clone()).collect();
        Table { columns: self.columns(""), rows, ..Table::default() }.shows(FROM, model)
    }

    /// Builds the table, scrolled so that the cursor is visible. `last` is the heading of the last column.
    pub(crate) fn table(self, panes: &Panes, cursor: StepPlace, last: &str) -> Table {
        let columns = self.columns(last);
        let (top, total) = (self.top(panes, cursor), self.lines());
        let selected = self.position(cursor);
        let rows = self.rows.into_iter().map(|(_, row)| row).collect();
        Table { columns, rows, selected, cut_lines: top, top, total }
    }

    fn columns(&self, last: &str) -> Vec<Column> {
        vec![
            Column::new(CHANGES, Fit::Whole).right().at_least(1),
            Column::new(if self.is_of_nodes { "NODE" } else { "SERVICE" }, Fit::Name),
            Column::new("ROLE", Fit::Whole),
            Column::new("FROM", Fit::Optional),
            Column::new("TO", Fit::Tag),
            Column::new(last, Fit::Rest).at_least(LAST_COLUMN),
        ]
    }
}

fn step_row(step: &Step, status: StepStatus, room: usize) -> Row {
    let is_taken = step.action != StepAction::None;
    let role = if is_taken { StyleRole::Text } else { StyleRole::Dim };
    let Values { from, to } = match step.difference() {
        Some(difference) if step.image().is_some() => Values { from: difference.from, to: difference.to },
        _ => step.values(image_at),
    };
    let to = match is_taken {
        false => Vec::new(),
        true if from == to => styled(StyleRole::Dim, "same"),
        true => styled(StyleRole::Title, to),
    };
    let (sign, sign_role) = status.sign;
    let mut row = Row::new([
        styled(sign_role, sign),
        styled(role, step.short_name()),
        styled(StyleRole::Dim, step.role().map_or("", PlannedRole::label)),
        styled(role, from),
        to,
        status.text,
    ]);
    for change in other_changes(step) {
        let lines = wrapped(format!("{} {}", change.word, change.detail).trim_end(), room.saturating_sub(2));
        row.below.extend(lines.into_iter().map(|line| styled(StyleRole::Text, format!("{:LABEL_WIDTH$}  {line}", ""))));
    }
    row
}

/// Builds the checkbox row for one setting that a rollback can restore. The same row is shown before, during and after
/// the change, so its text must not claim that the setting has been restored.
fn part_row(part: &PlannedPart, all: &[PlannedPart], room: usize) -> Row {
    let words = all.iter().map(|part| width(&part.word)).max().unwrap_or(0);
    let fate = |part: &PlannedPart| if part.is_taken && part.obstacle.is_none() { String::new() } else { part.fate() };
    let fates = all.iter().map(|part| width(&fate(part))).max().unwrap_or(0);
    let details = all.iter().map(|part| width(&part.detail)).max().unwrap_or(0);
    let details = details.min(room.saturating_sub(8 + words + fates).max(room / 3));
    let (mark, role) = match (&part.obstacle, part.is_taken) {
        (Some(_), _) => ("[-]", StyleRole::Warning),
        (None, true) => ("[x]", StyleRole::Text),
        (None, false) => ("[ ]", StyleRole::Dim),
    };
    let text = format!(
        "{mark} {}{}",
        left(&clean(&part.word), words + 2),
        left(&middle(&clean(&part.detail), details), details + 2)
    );
    Row::new([Vec::new(), styled(role, text + &fate(part))])
}

/// Lists a step's changes, effects and edited spec fields, for the details window.
pub(crate) fn effects(step: &Step, now: Time) -> Vec<String> {
    let notes = step
        .effects()
        .map(|note| clean(&note.text))
        .chain(step.notable_candidate_nodes().map(|lands| describe(lands, now)));
    let edits = step.edits().iter().map(|edit| format!("edits    {}{}", clean(&edit.path), in_short(edit)));
    let changes = step.change_lines().into_iter().map(|change| format!("changes  {change}"));
    changes.chain(notes.map(|note| format!("effect   {note}"))).chain(edits).collect()
}

/// Returns a suffix for an edited field, such as `: 3` or `: removed`. Only numbers and booleans are shown. For any
/// other new value, such as an image, the suffix is empty.
fn in_short(edit: &SpecEdit) -> String {
    match &edit.after {
        None if edit.path.starts_with(PLACEMENT) => ": removed, because any platform is allowed".to_owned(),
        None => ": removed".to_owned(),
        Some(value) if value.is_number() || value.is_boolean() => format!(": {value}"),
        Some(_) => String::new(),
    }
}

/// Returns the title for one or more plans. A single plan gets its short title if the full title does not fit beside a
/// note of `note` cells.
pub(crate) fn title(model: &Model, plans: &[&Plan], note: usize) -> String {
    if let [plan] = plans {
        let room = Panes::without_pane(model.body()).room().saturating_sub(note + 3);
        return if width(&plan.title()) <= room { plan.title() } else { plan.short_title() };
    }
    let steps: usize = plans.iter().map(|plan| plan.active().count()).sum();
    let groups = plans.iter().filter(|plan| plan.active().next().is_some()).count();
    if steps == 0 {
        return format!("Plans for {} groups", plans.len());
    }
    if plans.iter().all(|plan| plan.refresh) {
        let updates: Vec<&Plan> = plans.iter().copied().filter(|plan| plan.active().next().is_some()).collect();
        return format!("Refresh: {}", refresh::describe(&updates));
    }
    let verb = if plans.iter().all(|plan| plan.is_rollback()) { "Roll back" } else { "Change" };
    let order = if groups > 1 { format!(", {groups} groups one after another") } else { String::new() };
    format!("{verb} {steps} {}{order}", plural(steps, "service"))
}
