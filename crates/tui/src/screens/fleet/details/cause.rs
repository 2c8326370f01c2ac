//! The diagnosis of the selected service: its error, the facts around it, the cause, and what to press.

use pinnace_core::diagnosis::circumstances::{Circumstances, Happening};
use pinnace_core::diagnosis::{Diagnosis, SuspectKind, concerns};
use pinnace_core::swarm::{HealthState, Service};
use pinnace_core::text::name_list::join_names;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence::statement;
use ratatui::Frame;
use ratatui::layout::Rect;

use crate::config::StyleRole;
use crate::model::Model;
use crate::screens::fleet::{FleetState, FocusedPane, parts, totals_from};
use crate::screens::remedy;
use crate::widgets::detail_lines::DetailLines;
use crate::widgets::line_builder::draw_lines;
use crate::widgets::{diagnosis, usage};
use crate::wrap::{middle, wrapped};

/// The fewest free rows below the list that are used.
const LEAST: u16 = 5;
/// The rows that a long excerpt leaves to the facts.
const FOR_FACTS: usize = 3;

/// Returns the service whose diagnosis stands in the free rows below the list, with those rows.
pub(super) fn below_list<'a>(model: &'a Model, fleet: &FleetState) -> Option<(&'a Service, Rect)> {
    let (parts, world) = (parts(model, fleet), model.world());
    let service = world.services.get(fleet.row()?.service()?.service.as_ref()?)?;
    let has_trouble = world.state(&service.id).is_trouble() || !concerns::of(world, service).is_empty();
    if !has_trouble || !parts.details.is_empty() || fleet.pane != FocusedPane::Services {
        return None;
    }
    let used = u16::try_from(totals_from(model, fleet, 0).lines.saturating_sub(fleet.top) + 1).ok()?;
    let height = parts.list.height.checked_sub(used).filter(|free| *free >= LEAST)?;
    Some((
        service,
        Rect { x: parts.list.x + 3, y: parts.list.y + used, width: parts.list.width.saturating_sub(4), height },
    ))
}

/// Draws it there, for a terminal without room for the details.
pub(crate) fn view(frame: &mut Frame<'_>, model: &Model, fleet: &FleetState) {
    let Some((service, area)) = below_list(model, fleet) else { return };
    let mut page = DetailLines::new(model.theme(), usize::from(area.width));
    add(&mut page, model, fleet, service, usize::from(area.height));
    for line in usage::lines(model, model.world(), service) {
        page.fact(line.label, &line.parts);
    }
    draw_lines(frame, area, 0, page.lines.iter().take(usize::from(area.height)));
}

/// Adds about so many rows. The cause and the next step are always whole.
pub(super) fn add(page: &mut DetailLines<'_>, model: &Model, fleet: &FleetState, service: &Service, rows: usize) {
    let (world, before) = (model.world(), page.lines.len());
    let found = diagnosis::of(model.cluster(), service);
    let is_over = world.state(&service.id) == HealthState::Ok && !found.suspects.is_empty();
    if is_over {
        page.paragraph(StyleRole::Text, "It runs now, after earlier failures.".to_owned());
    }
    if let Some(crashes) = world.health(&service.id).and_then(|health| health.crashes.as_ref()) {
        page.paragraph(StyleRole::Text, statement(&clean(&crashes.describe_all())));
    }
    let mut conclusion = DetailLines::new(page.theme, page.room);
    add_conclusion(&mut conclusion, model, fleet, &found);
    let end = (before + rows).saturating_sub(conclusion.lines.len() + 1);
    if found.excerpt.get(found.main_line).is_some_and(|line| !super::recent::has_words(model, fleet, line)) {
        let room = end.saturating_sub(page.lines.len() + FOR_FACTS).max(2);
        for row in fitted(&found.excerpt, found.main_line, page.room, room) {
            page.lines.push(page.pen().put(if is_over { StyleRole::Dim } else { StyleRole::Failing }, &row).line());
        }
    }
    if let Some(why) = &found.no_last_words {
        page.paragraph(StyleRole::Dim, statement(&format!("its log {why}")));
    }
    if found.is_wrong || !concerns::of(world, service).is_empty() {
        let mut around = Circumstances::of(world, &model.cluster().facts, service);
        // The cause has the words of that change.
        let is_cause = |event: &Happening| found.suspects.first().is_some_and(|first| event.is_told_by(first));
        around.events.retain(|event| !is_cause(event));
        // The details list its tasks with their nodes.
        around.places.take_if(|_| !parts(model, fleet).details.is_empty());
        add_circumstances(page, model, &around, end);
    }
    if !conclusion.lines.is_empty() && page.lines.len() > before {
        page.push(page.pen());
    }
    page.lines.append(&mut conclusion.lines);
    if page.lines.len() > before {
        page.push(page.pen());
    }
}

/// Adds the facts and events that fit above the line `end`; of the events, the newest.
fn add_circumstances(page: &mut DetailLines<'_>, model: &Model, around: &Circumstances, end: usize) {
    if let Some(error) = &around.recurring_error {
        page.text(0, &[(StyleRole::Failing, format!("It runs, but keeps logging: {error}"))], 4);
    }
    let mut left = end.saturating_sub(page.lines.len());
    let mut take = |text: String| {
        let rows = wrapped(&text, page.room).len();
        left = left.checked_sub(rows)?;
        Some(text)
    };
    let mut facts: Vec<String> =
        around.hosts.iter().chain(&around.facts).filter_map(|fact| take(statement(fact))).collect();
    let mut events: Vec<String> =
        around.events.iter().rev().map_while(|event| take(event.describe(model.now))).collect();
    facts.extend(around.places.iter().filter_map(|fact| take(statement(fact))));
    events.reverse();
    events.extend(
        around.describe_reach(model.now).filter(|_| !events.is_empty()).and_then(|reach| take(statement(&reach))),
    );
    for fact in facts {
        page.paragraph(StyleRole::Text, fact);
    }
    for event in events {
        page.paragraph(StyleRole::Dim, event);
    }
}

fn add_conclusion(page: &mut DetailLines<'_>, model: &Model, fleet: &FleetState, found: &Diagnosis) {
    if !found.victims.is_empty() {
        page.paragraph(StyleRole::Waiting, format!("It likely makes {} fail.", join_names(&found.victims, 8)));
    }
    if let Some((first, others)) = found.suspects.split_first()
        && (found.is_wrong || first.kind != SuspectKind::Unknown)
    {
        page.section(if first.is_likely() { "LIKELY CAUSE" } else { "CAUSE" }, "");
        // The screen of the service has the other suspects.
        for suspect in [first].into_iter().chain(others.iter().filter(|other| other.is_certain)) {
            page.paragraph(StyleRole::Text, format!("{} {}", statement(&suspect.text), suspect.reason));
        }
    }
    if let Some(next) = &found.next {
        page.text(0, &remedy::describe(model, fleet, next), usize::MAX);
    }
}

/// Wraps an excerpt into so many rows. The other lines lose their middles, and then go, before the main one is cut.
fn fitted(excerpt: &[String], main: usize, cells: usize, rows: usize) -> Vec<String> {
    let within = |line: &str, rows: usize| {
        let lengths = (1..=rows * cells).rev().step_by(8);
        lengths.map(|length| wrapped(&middle(line, length), cells)).find(|all| all.len() <= rows).unwrap_or_default()
    };
    let mut all: Vec<Vec<String>> = vec![Vec::new(); excerpt.len()];
    let mut left = rows;
    // The continuation comes before the errors that led to it.
    let order: Vec<usize> = (main..excerpt.len()).chain((0..main).rev()).collect();
    for (nth, at) in order.iter().copied().enumerate() {
        let share = if at == main {
            left.saturating_sub(order.len() - 1).max(left.min(3))
        } else {
            left.div_ceil(order.len() - nth)
        };
        all[at] = within(&excerpt[at], share);
        left -= all[at].len();
    }
    all.concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_excerpt_keeps_its_main_line_longest() {
        let excerpt = ["first error of all", "the main line says most", "  more"].map(str::to_owned);
        assert_eq!(fitted(&excerpt, 1, 30, 5), excerpt);
        assert_eq!(fitted(&excerpt, 1, 16, 5), ["first error of", "all", "the main line", "says most", "  more"]);
        assert_eq!(fitted(&excerpt, 1, 16, 3), ["the main line", "says most", "  more"]);
        assert_eq!(fitted(&excerpt, 1, 16, 1).len(), 1);
    }
}
