//! The page that shows a change at every stage: as a plan, while it runs, and when it has ended.
//!
//! ```text
//! ╭ Roll back shop_api ─────────────────── preview · about 11 s ╮
//! │ Changes  SERVICE  FROM   TO     IMPACT                      │
//! │▌         api      2.8.1  2.8.0  1 task restarts             │
//! │ Impact   1 task restarts; api is down already               │
//! │ Fixes    api is failing: getaddrinfo ENOTFOUND redsi        │
//! │ Undo     afterwards, R returns api to 2.8.1                 │
//! ├ shop_api ───────────────────────────────────────────────────┤
//! │ warnings, questions, and details of the selected step       │
//! ├ Activity of shop ───────────────────────────────────────────┤
//! │ api    mgr-3  ▅▅▅▅▅▅▅▅▲↻    ↻  crash-loop                   │
//! ╰─────────────────────────────────────────────────────────────╯
//! ```

use std::cmp::Reverse;
use std::collections::BTreeMap;

use pinnace_core::plan::{Plan, Step};
use pinnace_core::report::chart::Chart;
use pinnace_core::swarm::{GroupKey, GroupKind};
use pinnace_core::world::World;
use pinnace_pages::chart;
use pinnace_pages::wrap::left;
use ratatui::Frame;
use ratatui::layout::{Margin, Rect};

use crate::config::StyleRole;
use crate::layout::{Area as _, Panes, to_cells};
use crate::model::Model;
use crate::widgets::frame;
use crate::widgets::line_builder::{draw_lines, draw_parts};
use crate::widgets::pane::{Pane, Title};
use crate::widgets::plan_summary::{LABEL_WIDTH, PlanSummary};
use crate::widgets::styled_text::{styled, themed};
use crate::widgets::table::Table;

/// The minimum and maximum number of lines reserved for the pane above a chart. A pane with more text gets more lines.
const PANE_LINES: (usize, usize) = (5, 10);
/// The minimum height of a chart: the time axis, one service, and a line for the remaining services.
const LEAST_CHART_LINES: usize = 3;

/// The heights that the parts of the change page would like to have, in lines.
#[derive(Clone, Copy)]
pub(crate) struct WantedLines {
    pub table: usize,
    /// The lines that the operator must read before deciding. The table shrinks to make room for them.
    pub urgent: usize,
    /// The lines of the pane's full text. The chart shrinks to make room for them.
    pub pane: usize,
    pub has_summary: bool,
    pub has_chart: bool,
}

pub(crate) struct ChangePage {
    pub panes: Panes,
    summary: Rect,
    chart: Rect,
}

impl ChangePage {
    pub(crate) fn new(model: &Model, wanted: WantedLines) -> Self {
        let summary_lines = if wanted.has_summary { PlanSummary::LINES } else { 0 };
        let least_below = usize::from(model.body().height) * 2 / 5;
        let mut panes = model.panes(wanted.table.max(1) + summary_lines, wanted.urgent.max(least_below));
        // In a very short terminal, the table still keeps its heading and the selected row.
        let summary = panes.table.take_bottom(to_cells(summary_lines).min(panes.table.height.saturating_sub(2)));

        let for_pane = (panes.pane_lines() / 3).clamp(PANE_LINES.0, PANE_LINES.1).max(wanted.pane);
        let for_chart = panes.pane_lines().saturating_sub(for_pane + 1);
        let mut chart = Rect::default();
        if wanted.has_chart && for_chart >= LEAST_CHART_LINES {
            chart = panes.pane.take_bottom(to_cells(for_chart));
            let _divider = panes.pane.take_bottom(1);
        }
        Self { panes, summary, chart }
    }

    pub(crate) fn view(
        &self,
        frame: &mut Frame<'_>,
        model: &Model,
        (title, table): (&Title, &Table),
        summary: Option<&PlanSummary>,
        pane: &Pane<'_>,
    ) {
        let with_summary = Rect { height: self.panes.table.height + self.summary.height, ..self.panes.table };
        frame::borders(frame, model, &Panes { table: with_summary, ..self.panes }, title, &pane.title);
        table.view(frame, &self.panes, model);
        frame::scrollbar(frame, model, self.panes.rows(), table.top, table.total);
        for (line, (label, text)) in summary.iter().flat_map(|summary| summary.rows()).enumerate() {
            let row = [styled(StyleRole::TableHeader, left(label, LABEL_WIDTH)), text.clone()].concat();
            draw_parts(frame, self.summary.inner(Margin::new(1, 0)), line, model.theme(), &row);
        }
        frame::text(frame, model, &self.panes, pane);
    }

    /// Draws a group's activity chart if there is room. The services that the plans change are listed first.
    pub(crate) fn view_chart(
        &self,
        frame: &mut Frame<'_>,
        model: &Model,
        world: &World,
        group: &GroupKey,
        plans: &[&Plan],
    ) {
        if self.chart.is_empty() {
            return;
        }
        let mut chart = Chart::of(world, group, model.now);
        let is_planned = |name: &str| plans.iter().any(|plan| plan.active().any(|(_, step)| step.name == name));
        chart.services.sort_by_cached_key(|row| !is_planned(&row.name));
        let title = Title::new(format!("Activity of {}", chart.stack))
            .with_note(themed(&chart::headline(&chart, model.offset)));
        let mut pane = Pane::new(model, title);
        let least_rows = chart.services.iter().filter(|row| row.is_failing || is_planned(&row.name)).count();
        pane.doc(&chart::brief(&chart, model.offset, pane.for_chart(self.chart.height.into()), least_rows));
        frame::divider(frame, model, self.panes.outer, self.chart.y - 1, &pane.title);
        draw_lines(frame, self.chart.inner(Margin::new(1, 0)), 0, &pane.lines);
    }
}

/// Returns the group whose chart is shown with a plan. For a plan that changes nodes, this is the group with the most
/// affected tasks.
pub(crate) fn charted_group(world: &World, plan: &Plan) -> Option<GroupKey> {
    if plan.group.kind != GroupKind::Nodes {
        return (!world.member_ids(&plan.group).is_empty()).then(|| plan.group.clone());
    }
    let mut counts: BTreeMap<GroupKey, usize> = BTreeMap::new();
    let tasks = plan.steps.iter().flat_map(Step::forecast);
    for service in tasks.filter_map(|task| world.services.get(&task.service_id)) {
        *counts.entry(GroupKey::of(service)).or_default() += 1;
    }
    counts.into_iter().min_by_key(|(_, count)| Reverse(*count)).map(|(group, _)| group)
}
