//! Draws the placement tab's table, with a row for each node and a column for each of the scheduler's conditions.

use pinnace_core::diagnosis::placement::{ConditionState, NodeSuitability, NodeVerdict, PlacementCondition};
use pinnace_core::text::sanitize::clean;

use super::ServiceState;
use super::placement::{PlacementLine, lines, others, verdict};
use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::Model;
use crate::widgets::styled_text::styled;
use crate::widgets::table::{Column, Fit, Row, Table};
use crate::wrap::middle;

/// The maximum width of a condition's column, in cells.
const WIDEST: usize = 28;

pub(super) fn table(model: &Model, screen: &ServiceState, panes: &Panes) -> Table {
    let Some(found) = &screen.placement else {
        return Table::empty(StyleRole::Dim, "no placement information");
    };
    // A condition that every node meets is the least informative, so its column is optional.
    let condition = |(at, condition): (usize, &PlacementCondition)| {
        let is_met = found.nodes.iter().all(|node| node.checks[at].state == ConditionState::Met);
        Column::new(middle(&clean(&condition.to_string()), WIDEST), if is_met { Fit::Optional } else { Fit::Name })
    };
    let columns =
        [Column::new("  NODE", Fit::Name)].into_iter().chain(found.conditions.iter().enumerate().map(condition));
    let lines = lines(model, screen);
    Table::paged(columns.collect::<Vec<_>>(), panes, screen.scroll, lines.len(), |at| {
        Row::line(match &lines[at] {
            PlacementLine::Node(at) => return node(&found.nodes[*at]),
            PlacementLine::OtherNodes(count) => styled(StyleRole::Dim, others(found, *count)),
            PlacementLine::Blank => Vec::new(),
            PlacementLine::Note(text) => styled(StyleRole::Waiting, text),
            PlacementLine::RemedyTitle => styled(StyleRole::TableHeader, "WHAT WOULD HELP"),
            PlacementLine::Remedy(_, key, text) => {
                vec![(StyleRole::Key, format!("{} ", key.as_deref().unwrap_or(" "))), (StyleRole::Text, text.clone())]
            }
            PlacementLine::Command(_, text) => styled(StyleRole::Code, format!("    {text}")),
        })
    })
}

fn node(node: &NodeSuitability) -> Row {
    let (sign, role) = match node.verdict {
        NodeVerdict::Fits | NodeVerdict::HasTask => ("● ", StyleRole::Ok),
        NodeVerdict::Unknown => ("? ", StyleRole::Unknown),
        NodeVerdict::Refused => ("✖ ", StyleRole::Failing),
        NodeVerdict::NoTask => ("○ ", StyleRole::Stopped),
    };
    let mut cells = vec![vec![(role, sign.to_owned()), (StyleRole::Text, clean(&node.name))]];
    if node.verdict == NodeVerdict::HasTask {
        cells.push(styled(StyleRole::Dim, verdict(node.verdict)));
        return Row::new(cells);
    }
    for (at, check) in node.checks.iter().enumerate() {
        // Docker reports only the first condition that a node fails.
        let (sign, role) = match check.state {
            ConditionState::Met => ("", StyleRole::Dim),
            ConditionState::Refused if node.counted_by == Some(at) => ("✖ ", StyleRole::Failing),
            ConditionState::Refused => ("! ", StyleRole::Waiting),
            ConditionState::Unknown => ("? ", StyleRole::Unknown),
        };
        cells.push(styled(role, middle(&format!("{sign}{}", clean(&check.detail)), WIDEST)));
    }
    Row::new(cells)
}
