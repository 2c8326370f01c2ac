//! The pane below the list: the last output of a service in trouble, and otherwise the last changes of the selected row.

use pinnace_core::diagnosis::cause::postmortem;
use pinnace_core::history::timeline;
use pinnace_core::swarm::postmortem::{OutputLine, Postmortem};
use pinnace_core::text::sanitize::clean;
use ratatui::Frame;
use ratatui::layout::Rect;

use crate::config::StyleRole;
use crate::model::{Model, ago_in_words};
use crate::screens::Screen as _;
use crate::screens::fleet::{FleetState, FocusedPane, parts};
use crate::widgets::detail_lines::DetailLines;
use crate::widgets::line_builder::draw_lines;
use crate::widgets::pane::padded;
use crate::widgets::timeline_table::{TimelineRow, table};

enum Recent<'a> {
    Output(&'a Postmortem),
    Changes,
}

/// Returns what the pane shows; `None` if it has no room.
fn shown<'a>(model: &'a Model, fleet: &FleetState) -> Option<Recent<'a>> {
    let world = model.world();
    if parts(model, fleet).recent.is_empty() {
        return None;
    }
    if fleet.pane == FocusedPane::Services
        && let Some(service) = fleet.row().and_then(|row| world.services.get(row.service()?.service.as_ref()?))
        && world.state(&service.id).is_trouble()
        && let Some(found) = postmortem(world, service)
        && !found.output.is_empty()
    {
        return Some(Recent::Output(found));
    }
    Some(Recent::Changes)
}

pub(crate) fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, fleet: &FleetState) {
    let Some(recent) = shown(model, fleet) else { return };
    let (area, rows) = (padded(area), usize::from(area.height) - 1);
    let mut page = DetailLines::new(model.theme(), usize::from(area.width));
    match recent {
        Recent::Output(found) => add_output(&mut page, model, found, rows),
        Recent::Changes => add_changes(&mut page, model, fleet, rows),
    }
    draw_lines(frame, area, 0, &page.lines);
}

fn add_output(page: &mut DetailLines<'_>, model: &Model, found: &Postmortem, rows: usize) {
    let mut pen = page.pen();
    pen.put(StyleRole::TableHeader, "LAST OUTPUT");
    if let Some(node) = found.node.as_ref().and_then(|id| model.world().nodes.get(id)) {
        pen.separate().put(StyleRole::Dim, &format!("on {}", clean(&node.hostname)));
    }
    if let Some(at) = found.output.last().and_then(|line| line.at)
        && model.now.since(at).as_secs() >= 60
    {
        pen.separate().put(StyleRole::Dim, &ago_in_words(model, at));
    }
    page.push(pen);
    page.output(in_view(found, rows), model.offset);
}

/// Returns the last lines, or those from the error on if its stack trace would push it out.
fn in_view(found: &Postmortem, rows: usize) -> &[OutputLine] {
    let lines = &found.output;
    let words = found.last_words.as_ref().ok().and_then(Option::as_ref);
    let main =
        words.and_then(|words| lines.iter().rposition(|line| line.text.contains(words.excerpt[words.main].trim())));
    let first = lines.len().saturating_sub(rows).min(main.unwrap_or(usize::MAX));
    &lines[first..lines.len().min(first + rows)]
}

/// Returns whether the pane has these last words in view, and whole.
pub(super) fn has_words(model: &Model, fleet: &FleetState, words: &str) -> bool {
    let Some(Recent::Output(found)) = shown(model, fleet) else { return false };
    let area = parts(model, fleet).recent;
    let mut lines = in_view(found, usize::from(area.height) - 1).iter().map(|line| &line.text);
    lines.any(|line| line.contains(words) && line.len() + 12 <= usize::from(area.width))
}

fn add_changes(page: &mut DetailLines<'_>, model: &Model, fleet: &FleetState, rows: usize) {
    page.text(0, &[(StyleRole::TableHeader, "LAST CHANGES".to_owned())], 1);
    let Ok((group, scope)) = fleet.selection(model).planned() else {
        return page.text(
            0,
            &[(StyleRole::Dim, "Select a service, a group or a node to see its changes.".to_owned())],
            1,
        );
    };
    let entries = timeline(model.world(), Some((&group, &scope)));
    super::add_missing_changes(page, model, fleet, entries.is_empty());
    let table = table(model, page.room, None);
    for entry in entries.into_iter().take(rows) {
        page.lines.push(table.line(&TimelineRow { entry, sign: "", summary: String::new() }, page.theme));
    }
}
