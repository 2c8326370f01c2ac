//! The view of the placement tab.
//!
//! ```text
//!    NODE     active    4 GiB memory     zone==a
//!  ✖ mgr-1    active    ✖ 512 MiB short  a
//!  ✖ wrk-3    ✖ drained 7.5 GiB free     a
//!  … 12 more nodes
//!
//!  WHAT WOULD HELP
//!    activate wrk-3: it is drained, and nothing else refuses the task there
//!      docker node update --availability active wrk-3
//! ```

use pinnace_core::diagnosis::placement::{
    ConditionState, NodeConditionCheck, NodeSuitability, NodeVerdict, PlacementDiagnosis,
};
use pinnace_core::text::sanitize::clean;
use ratatui::text::Line;

use crate::config::StyleRole;
use crate::model::Model;
use crate::screens::service::ServiceState;
use crate::screens::service::placement::{PlacementLine, lines, others, verdict};
use crate::widgets::line_builder::{LineBuilder, ascii, plain_line};
use crate::wrap::{middle, width};

/// The cells before a node's name: a blank, the symbol of its verdict, a blank.
const LEAD: usize = 3;

/// The widest column of a condition.
const WIDEST: usize = 28;

/// The cells at the end of a row for the number of conditions that have no column.
const MORE: usize = 4;

/// The columns of the grid that fit: the width of the names, and condition with width for each other column.
struct GridColumns {
    name: usize,
    conditions: Vec<(usize, usize)>,
}

impl GridColumns {
    /// Chooses the columns: conditions that some node does not meet come before the others.
    fn of(found: &PlacementDiagnosis, room: usize) -> Self {
        let name = found.nodes.iter().map(|node| width(&node.name)).max().unwrap_or(0).clamp(4, 18);
        let is_met = |at: usize| found.nodes.iter().all(|node| node.checks[at].state == ConditionState::Met);
        let cells = |at: usize| {
            let heading = width(&clean(&found.conditions[at].to_string()));
            let widest = found.nodes.iter().map(|node| cell_width(&node.checks[at])).max().unwrap_or(0);
            heading.max(widest).min(WIDEST)
        };
        let mut order: Vec<usize> = (0..found.conditions.len()).collect();
        order.sort_by_key(|at| is_met(*at));
        let mut left = room.saturating_sub(LEAD + name + MORE);
        let mut conditions = Vec::new();
        for at in order {
            let cells = cells(at);
            if cells + 2 <= left {
                left -= cells + 2;
                conditions.push((at, cells));
            }
        }
        conditions.sort_unstable();
        Self { name, conditions }
    }
}

fn cell_width(check: &NodeConditionCheck) -> usize {
    let sign = if check.state == ConditionState::Met { 0 } else { 2 };
    width(&check.detail) + sign
}

/// Builds the line of headings, and the other lines.
pub(crate) fn view(screen: &ServiceState, model: &Model, room: usize) -> (Line<'static>, Vec<Line<'static>>) {
    let Some(found) = &screen.placement else {
        return (
            Line::default(),
            vec![plain_line(model.theme(), room, 1, StyleRole::Dim, "nothing is known of its placement")],
        );
    };
    let columns = GridColumns::of(found, room);
    let mut heading = LineBuilder::new(model.theme(), room);
    heading.gap(LEAD).column(StyleRole::TableHeader, "NODE", columns.name);
    for (at, cells) in &columns.conditions {
        heading.gap(2).column(
            StyleRole::TableHeader,
            &middle(&clean(&found.conditions[*at].to_string()), *cells),
            *cells,
        );
    }
    let line = |line: &PlacementLine| {
        let mut pen = LineBuilder::new(model.theme(), room);
        match line {
            PlacementLine::Node(at) => return node(&found.nodes[*at], &columns, model, room),
            PlacementLine::OtherNodes(count) => pen.gap(LEAD).put(StyleRole::Dim, &others(found, *count)),
            PlacementLine::Blank => &mut pen,
            PlacementLine::Note(text) => pen.gap(LEAD).put(StyleRole::Waiting, text),
            PlacementLine::RemedyTitle => pen.gap(1).put(StyleRole::TableHeader, "WHAT WOULD HELP"),
            PlacementLine::Remedy(_, Some(key), text) => {
                pen.gap(LEAD).put(StyleRole::Key, key).gap(1).put(StyleRole::Text, text)
            }
            PlacementLine::Remedy(_, None, text) => pen.gap(LEAD).put(StyleRole::Text, text),
            PlacementLine::Command(_, text) => pen.gap(LEAD + 2).put(StyleRole::Code, text),
        };
        pen.line()
    };
    (heading.line(), lines(model, screen).iter().map(line).collect())
}

fn node(node: &NodeSuitability, columns: &GridColumns, model: &Model, room: usize) -> Line<'static> {
    let ascii = ascii(model);
    let (sign, plain, role) = match node.verdict {
        NodeVerdict::Fits | NodeVerdict::HasTask => ("●", "+", StyleRole::Ok),
        NodeVerdict::Unknown => ("?", "?", StyleRole::Unknown),
        NodeVerdict::Refused => ("✖", "x", StyleRole::Failing),
        NodeVerdict::NoTask => ("○", "o", StyleRole::Stopped),
    };
    let mut pen = LineBuilder::new(model.theme(), room);
    pen.gap(1).put(role, if ascii { plain } else { sign }).gap(1);
    pen.column(StyleRole::Text, &middle(&clean(&node.name), columns.name), columns.name);
    if node.verdict == NodeVerdict::HasTask {
        pen.gap(2).put(StyleRole::Dim, verdict(node.verdict));
        return pen.line();
    }
    for (at, cells) in &columns.conditions {
        let check = &node.checks[*at];
        let detail = clean(&check.detail);
        // The first refusal is the one that the engine counts.
        let (sign, plain, role) = match check.state {
            ConditionState::Met => ("", "", StyleRole::Dim),
            ConditionState::Refused if node.counted_by == Some(*at) => ("✖ ", "X ", StyleRole::Failing),
            ConditionState::Refused => ("× ", "x ", StyleRole::Waiting),
            ConditionState::Unknown => ("? ", "? ", StyleRole::Unknown),
        };
        let text = format!("{}{detail}", if ascii { plain } else { sign });
        pen.gap(2).column(role, &middle(&text, *cells), *cells);
    }
    let is_hidden = |at: &usize| !columns.conditions.iter().any(|(shown, _)| shown == at);
    let refused = node.checks.iter().enumerate().filter(|(_, check)| check.state == ConditionState::Refused);
    let hidden = refused.filter(|(at, _)| is_hidden(at)).count();
    if hidden > 0 {
        pen.gap(1).put(StyleRole::Waiting, &format!("+{hidden}"));
    }
    pen.line()
}
