//! Draws the placement tab's table, with a row for each node and a column for each of the scheduler's conditions.

use pinnace_pages::placement as page;

use super::ServiceState;
use super::placement::{PlacementLine, lines, others};
use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::Model;
use crate::widgets::styled_text::styled;
use crate::widgets::table::{Row, Table};

pub(super) fn table(model: &Model, screen: &ServiceState, panes: &Panes) -> Table {
    let Some(found) = &screen.placement else {
        return Table::empty(StyleRole::Dim, "no placement information");
    };
    let lines = lines(model, screen);
    Table::paged(page::columns(found), panes, screen.scroll, lines.len(), |at| {
        Row::line(match &lines[at] {
            PlacementLine::Node(at) => return Row::of_page(&page::row(&found.nodes[*at])),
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
