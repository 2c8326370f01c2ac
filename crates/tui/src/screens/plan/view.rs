//! The view of a plan: its steps in the table, and in the pane what speaks against it, then what the selected step does.

use pinnace_core::admission::Freshness;
use ratatui::Frame;

use super::pane::PlanPane;
use super::{PlanState, title};
use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::Model;
use crate::widgets::frame;
use crate::widgets::line_builder::select;
use crate::widgets::step_table::{StepPlace, StepStatus, StepTable};
use crate::widgets::styled_text::styled;
use crate::widgets::table::Table;

/// A plan laid out for the screen.
struct PlanPage<'a> {
    steps: StepTable,
    cursor: StepPlace,
    pane: PlanPane<'a>,
    panes: Panes,
}

impl<'a> PlanPage<'a> {
    fn new(model: &'a Model, screen: &PlanState) -> Self {
        let mut steps = StepTable::default();
        for plan in screen.each() {
            if screen.has_others() {
                steps.add_group(model, plan.cluster, &plan.shown.plan.group, title::of_group(model, plan));
            }
            let shown = plan.in_its_turn();
            steps.add_plan(model, &shown, |_, step| {
                let mut status = StepStatus::planned(&shown, step);
                if plan.has_left_out(step) {
                    status.text = styled(StyleRole::Dim, "left out");
                }
                status
            });
        }
        let cursor = StepPlace {
            plan: screen.others.before.len(),
            step: screen.at,
            part: screen.chosen_part().and(screen.part),
        };
        let pane = PlanPane::new(model, screen, steps.shows_origins(model));
        let panes = model.panes(steps.lines(), pane.urgent_lines);
        Self { steps, cursor, pane, panes }
    }
}

pub(super) fn view(frame: &mut Frame<'_>, model: &Model, screen: &PlanState) {
    let PlanPage { steps, cursor, mut pane, panes } = PlanPage::new(model, screen);
    let table = match steps.lines() {
        0 if screen.fresh == Freshness::Incomplete => Table::empty(StyleRole::Dim, "planning …"),
        0 => Table::empty(StyleRole::Text, screen.shown.plan.headline()),
        _ => steps.table(&panes, cursor, "IMPACT"),
    };
    let top = pane.top(&panes);
    pane.pane.lines.drain(..top);
    frame::view(frame, model, &panes, &title::of_screen(model, screen), &table, &pane.pane);
    if let Some(chosen) = pane.chosen {
        select(frame, panes.pane, chosen.start - top, model, true);
    }
}

/// Returns the step or the part at a cell of the screen.
pub(super) fn place_at(model: &Model, screen: &PlanState, column: u16, row: u16) -> Option<StepPlace> {
    let page = PlanPage::new(model, screen);
    page.steps.place_at(&page.panes, page.cursor, column, row)
}

/// Returns how many warnings, from the first one on, were on the screen by now, and the place of the next one.
pub(super) fn read_warnings(model: &Model, screen: &PlanState) -> (usize, Option<StepPlace>) {
    let PlanPage { pane, panes, .. } = PlanPage::new(model, screen);
    let in_view = pane.top(&panes)..pane.top(&panes) + panes.pane_lines();
    let known = screen.read_warnings.min(pane.warnings.len());
    // A warning that is longer than the pane was read once its beginning was there.
    let shown = pane.warnings[known..].iter().take_while(|(_, lines)| {
        in_view.contains(&lines.start) && (lines.end <= in_view.end || lines.len() > in_view.len())
    });
    let read = known + shown.count();
    (read, pane.warnings.get(read).map(|(place, _)| *place))
}
