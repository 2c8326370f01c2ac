//! The details pane of the fleet screen, which describes the selected service, group, node or cluster.

use std::cmp::Reverse;

use pinnace_core::diagnosis::NextStep;
use pinnace_core::history::history_entries;
use pinnace_core::pins::{self, MANIFEST, PinScope};
use pinnace_core::plan::Scope;
use pinnace_core::reference::short;
use pinnace_core::report::chart::Chart;
use pinnace_core::report::summary::LastChange;
use pinnace_core::swarm::{GroupKey, GroupKind, member_of};
use pinnace_core::text::name_list::counted;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence::instruction;
use pinnace_core::world::ConnectionState;
use pinnace_pages::chart;
use pinnace_pages::wrap::left;

use super::node_pane::spread_note;
use super::rows::{FleetRow, ServiceRow};
use super::{FleetState, FocusedPane};
use crate::config::StyleRole;
use crate::model::banner::problem;
use crate::model::clusters::ClusterId;
use crate::model::{Model, ago_in_words};
use crate::screens::{remedy, service_pane};
use crate::widgets::counts::counts;
use crate::widgets::node_page;
use crate::widgets::pane::{LabelledText, Pane, TIME, Title};
use crate::widgets::styled_text::{dotted, styled, themed};
use crate::widgets::timeline_table::add_entries;

pub(super) fn pane<'a>(model: &'a Model, fleet: &FleetState, lines: usize) -> Pane<'a> {
    match (fleet.pane, fleet.row()) {
        _ if lines == 0 => Pane::new(model, Title::default()),
        (FocusedPane::Nodes, _) => node(model, fleet),
        (FocusedPane::Clusters, _) => cluster(model, fleet.cluster),
        (_, Some(FleetRow::Service(row))) => service(model, fleet, row, lines),
        (_, row) => match row.and_then(FleetRow::group) {
            Some(key) => group(model, fleet, key, lines),
            None => cluster(model, model.active),
        },
    }
}

/// Returns the stack whose activity chart the pane shows.
pub(crate) fn charted_stack(fleet: &FleetState) -> Option<&GroupKey> {
    let row = fleet.row().filter(|row| fleet.pane == FocusedPane::Services && !matches!(row, FleetRow::Service(_)))?;
    row.group().filter(|group| group.kind == GroupKind::Stack)
}

fn service<'a>(model: &'a Model, fleet: &FleetState, row: &ServiceRow, lines: usize) -> Pane<'a> {
    let world = model.world();
    let title = Title::new(clean(&row.name));
    if let Some(service) = row.service.as_ref().and_then(|id| world.services.get(id)) {
        return service_pane::pane(
            model,
            fleet,
            service,
            title.with_note(service_pane::state(model, world, service)),
            lines,
        );
    }
    let mut pane = Pane::new(model, title);
    pane.facts(&[LabelledText::new("last ran", StyleRole::Text, &row.image)]);
    add_changes(&mut pane, model, &row.group, &Scope::Service(row.name.clone()), lines);
    pane
}

fn group<'a>(model: &'a Model, fleet: &FleetState, group: &GroupKey, lines: usize) -> Pane<'a> {
    let world = model.world();
    let note = format!("{} of {}", group.kind.as_str(), counted(world.member_ids(group).len(), "service"));
    let mut pane = Pane::new(model, Title::new(clean(&group.name)).with_note(styled(StyleRole::Dim, note)));
    let doc = world.pins(group).ok().flatten().map_or_default(pins::read);
    let pin = |(scope, image): (&PinScope, &String)| {
        let name = scope.name();
        clean(&format!("{name} {}", if image == MANIFEST { MANIFEST.to_owned() } else { short(image) }))
    };
    if !doc.pins.is_empty() {
        let pins: Vec<String> = doc.pins.iter().map(pin).collect();
        pane.line(&[(StyleRole::Dim, left("pins", TIME)), (StyleRole::Text, pins.join(", "))]);
    }
    let share = lines.saturating_sub(pane.lines.len()).div_ceil(2);
    let keys = |step: &NextStep| remedy::describe(model, fleet, step);
    pane.fitted(remedy::group_page(model, model.active, group), &keys, share, share);
    if group.kind == GroupKind::Stack && !world.member_ids(group).is_empty() {
        let chart = Chart::of(world, group, model.now);
        pane.title.note = themed(&chart::headline(&chart, model.offset));
        let left = lines.saturating_sub(pane.lines.len());
        if left > 1 {
            pane.doc(&chart::brief(&chart, model.offset, pane.for_chart(left), 0));
        }
        // The chart's events already include the recent changes.
        if !chart.events.is_empty() || pane.lines.len() >= lines {
            return pane;
        }
    }
    add_changes(&mut pane, model, group, &Scope::Group, lines);
    // Without a recorded history, show when each service's spec last changed.
    if pane.lines.is_empty() {
        let mut members: Vec<_> =
            world.members(group).map(|service| (LastChange::of(world, service), service)).collect();
        members.sort_by_key(|(change, _)| Reverse(change.at));
        for (change, service) in members.into_iter().take(lines) {
            let age = change.at.map_or_default(|at| ago_in_words(model, at));
            let what = dotted([(StyleRole::Text, clean(&member_of(service))), (StyleRole::Dim, change.parts)]);
            pane.line(&[styled(StyleRole::Dim, left(&age, TIME)), what].concat());
        }
    }
    pane
}

/// Adds the most recent changes to a group or service, whether pinnace or another tool made them.
fn add_changes(pane: &mut Pane<'_>, model: &Model, group: &GroupKey, scope: &Scope, lines: usize) {
    if model.world().journal_fault().is_some() {
        pane.paragraph(StyleRole::Unknown, "Pins and changes are unavailable: the journal cannot be read.");
    }
    let mut entries = history_entries(model.world(), Some((group, scope)));
    entries.truncate(lines.saturating_sub(pane.lines.len()));
    add_entries(pane, model, &entries);
}

fn node<'a>(model: &'a Model, fleet: &FleetState) -> Pane<'a> {
    let Some(watched) = &fleet.node_details else { return Pane::new(model, Title::default()) };
    let mut pane = Pane::new(model, Title::new(clean(&watched.name)));
    pane.page(&node_page::doc(model, watched, spread_note(model, fleet)), &|step| remedy::describe(model, fleet, step));
    pane
}

fn cluster(model: &Model, id: ClusterId) -> Pane<'_> {
    let cluster = &model.clusters[id];
    let world = &cluster.world;
    let mut pane = Pane::new(model, Title::new(clean(cluster.title())));
    let mut facts = Vec::new();
    if let Some(problem) = problem(model, id) {
        facts.push(LabelledText::new("problem", StyleRole::Failing, problem.text));
        facts.push(LabelledText::new("next", StyleRole::Hint, instruction(&problem.hint)));
    }
    if matches!(world.link, ConnectionState::Lost { .. }) {
        facts.push(LabelledText::new("", StyleRole::Dim, "pinnace retries automatically, at least every 10 seconds."));
    } else if world.has_nodes_and_services() {
        let counts = counts(model, id);
        facts.push(LabelledText::new("services", counts.role, counts.text()));
    }
    // With several managers, the connected manager may not be the first one in the endpoint.
    let is_connected = world.link == ConnectionState::Live && !world.engine.host.is_empty();
    let host = if is_connected { format!(" · connected to {}", world.engine.host) } else { String::new() };
    facts.push(LabelledText::new("endpoint", StyleRole::Dim, clean(&format!("{}{host}", cluster.endpoint))));
    pane.facts(&facts);
    pane
}
