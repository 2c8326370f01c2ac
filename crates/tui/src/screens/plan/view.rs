//! Draws the plan screen: the table of steps, the summary, and the pane with the findings and the selected step's
//! details.

use pinnace_core::admission::Freshness;
use pinnace_core::swarm::GroupKey;
use ratatui::Frame;

use super::pane::PlanPane;
use super::{PlanState, summary, title};
use crate::config::StyleRole;
use crate::model::Model;
use crate::widgets::change_page::{ChangePage, WantedLines, charted_group};
use crate::widgets::line_builder::select;
use crate::widgets::step_table::{StepPlace, StepStatus, StepTable};
use crate::widgets::table::Table;

/// The laid-out plan screen, which drawing, mouse clicks and cursor motion all use.
struct PlanPage<'a> {
    steps: StepTable,
    cursor: StepPlace,
    pane: PlanPane<'a>,
    charted: Option<GroupKey>,
    page: ChangePage,
}

impl<'a> PlanPage<'a> {
    fn new(model: &'a Model, screen: &PlanState) -> Self {
        let mut steps = StepTable::around(model, screen.cursor());
        for plan in screen.each() {
            if screen.has_others() {
                steps.add_group(model, plan.cluster, &plan.shown.plan.group, title::of_group(model, plan));
            }
            let shown = plan.as_if_unblocked();
            steps.add_plan(model, &shown, |_, step| StepStatus::planned(&shown, step));
        }
        let pane = PlanPane::new(model, screen, steps.shows_origins(model));
        let mut cursor = screen.cursor();
        // A new plan may no longer show the finding that the cursor was on.
        if pane.chosen.is_none() && cursor.step >= screen.shown.plan.steps.len() {
            cursor.step = 0;
        }
        let charted = charted_group(&model.clusters[screen.cluster].world, &screen.shown.plan);
        let wanted = WantedLines {
            table: steps.lines(),
            urgent: pane.urgent_lines,
            pane: pane.pane.lines.len(),
            has_summary: screen.has_work(),
            has_chart: charted.is_some(),
        };
        Self { page: ChangePage::new(model, wanted), steps, cursor, pane, charted }
    }
}

pub(super) fn view(frame: &mut Frame<'_>, model: &Model, screen: &PlanState) {
    let PlanPage { steps, cursor, mut pane, charted, page } = PlanPage::new(model, screen);
    let table = match steps.lines() {
        0 if screen.fresh == Freshness::Incomplete => Table::empty(StyleRole::Dim, "planning …"),
        0 => Table::empty(StyleRole::Text, screen.shown.plan.headline()),
        _ => steps.table(&page.panes, cursor, "IMPACT"),
    };
    let top = pane.top(&page.panes);
    pane.pane.lines.drain(..top);
    let summary = screen.has_work().then(|| summary::of(model, screen));
    page.view(frame, model, (&title::of_screen(model, screen), &table), summary.as_ref(), &pane.pane);
    if let Some(group) = charted {
        let plans: Vec<_> = screen.each().map(|plan| &plan.shown.plan).collect();
        page.view_chart(frame, model, &model.clusters[screen.cluster].world, &group, &plans);
    }
    if let Some(chosen) = pane.chosen {
        select(frame, page.panes.pane, chosen.start - top, model, true);
    }
}

/// Returns the step or part at a terminal cell, for mouse clicks.
pub(super) fn place_at(model: &Model, screen: &PlanState, column: u16, row: u16) -> Option<StepPlace> {
    let PlanPage { steps, cursor, page, .. } = PlanPage::new(model, screen);
    steps.place_at(&page.panes, cursor, column, row)
}

/// Lists the positions that the arrow keys move through. The findings are included only if the pane needs scrolling or
/// already has the cursor.
pub(super) fn cursor_places(model: &Model, screen: &PlanState) -> Vec<StepPlace> {
    let PlanPage { steps, pane, page, .. } = PlanPage::new(model, screen);
    let mut places = steps.places();
    if pane.chosen.is_some() || pane.pane.lines.len() > page.panes.pane_lines() {
        places.extend(pane.findings);
    }
    places
}

/// Lists the cursor positions of the findings in the pane, from top to bottom.
pub(super) fn finding_places(model: &Model, screen: &PlanState) -> Vec<StepPlace> {
    PlanPane::new(model, screen, false).findings
}

/// Returns how many of the plan's warnings the operator has seen, and the position of the first unseen warning.
/// Warnings count as seen only in order, so the count stops at the first one that has never been on screen.
pub(super) fn read_warnings(model: &Model, screen: &PlanState) -> (usize, Option<StepPlace>) {
    if screen.each().all(|plan| plan.shown.plan.warnings() == 0) {
        return (0, None);
    }
    let PlanPage { pane, page: ChangePage { panes, .. }, .. } = PlanPage::new(model, screen);
    let in_view = pane.top(&panes)..pane.top(&panes) + panes.pane_lines();
    let known = screen.read_warnings.min(pane.warnings.len());
    // A warning that is longer than the pane counts as seen once its first line is visible.
    let shown = pane.warnings[known..].iter().take_while(|(_, lines)| {
        in_view.contains(&lines.start) && (lines.end <= in_view.end || lines.len() > in_view.len())
    });
    let read = known + shown.count();
    (read, pane.warnings.get(read).map(|(place, _)| *place))
}
