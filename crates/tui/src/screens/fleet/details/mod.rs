//! The details of the selected row, in a pane beside the list: a service, a group, or a node.

pub(super) mod cause;
pub(crate) mod recent;
pub(crate) mod strip;

use pinnace_core::finding::Severity;
use pinnace_core::history::timeline;
use pinnace_core::pins;
use pinnace_core::pins::{MANIFEST, PinScope};
use pinnace_core::plan::Scope;
use pinnace_core::reference::{ImageRef, digest_of, image_at};
use pinnace_core::swarm::reason::reports_exit;
use pinnace_core::swarm::{GroupKey, HealthState, NodeState, Service};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::ConnectionState;
use ratatui::Frame;
use ratatui::layout::Rect;

use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::model::banner::problem;
use crate::model::nodes::{self, WatchedNode};
use crate::model::{Model, service_settings};
use crate::screens::fleet::cluster_lists::rebuild;
use crate::screens::fleet::row_view::FleetColumns;
use crate::screens::fleet::rows::FleetRow;
use crate::screens::fleet::{FleetState, FocusedPane, nodes, parts};
use crate::widgets::detail_lines::{DetailLines, LABEL};
use crate::widgets::line_builder::{draw, draw_lines};
use crate::widgets::pane::padded;
use crate::widgets::tasks::{add_error, add_task, add_tasks};
use crate::widgets::timeline_table::add_entries;
use crate::widgets::{node_summary, service_facts, usage};
use crate::wrap::width;

/// The time after the start within which the first lists arrive.
const FIRST_LISTS: std::time::Duration = std::time::Duration::from_secs(5);

/// Moves the details to their next place: right of the list, below it, or off the screen.
pub(crate) fn turn(model: &mut Model, fleet: &mut FleetState) {
    match model.details.next(model.size) {
        Some(next) => {
            model.details = next;
            rebuild(model, fleet);
        }
        None => model.say(Severity::Info, "no room for details here", "they need 110 columns, or 30 rows"),
    }
}

/// Returns whether the details stand beside the list.
pub(crate) fn are_beside(model: &Model, fleet: &FleetState) -> bool {
    parts(model, fleet).details.width > 0
}

/// Makes the report on the node under the cursor while its details are on the screen; `knowledge` means that something was
/// observed.
pub(crate) fn follow_cursor(model: &Model, fleet: &mut FleetState, knowledge: bool) {
    let known = fleet.node_details.take();
    let is_shown = model.is_at_home() && fleet.pane == FocusedPane::Nodes && are_beside(model, fleet);
    let here = if is_shown { nodes(model, fleet).get(fleet.node).copied() } else { None };

    fleet.node_details = here.map(|node| {
        let mut shown = known
            .filter(|known| known.node == node.id)
            .unwrap_or_else(|| WatchedNode::new(model.active, node, model.now));
        shown.follow_up(model, knowledge);
        shown
    });
}

/// Draws the pane.
pub(crate) fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, fleet: &FleetState) {
    let inner = padded(area);
    if inner.is_empty() {
        return;
    }
    let mut page = DetailLines::new(model.theme(), usize::from(inner.width));
    // Usage keeps its place at the bottom, so that a new reading moves nothing else.
    let mut gauges = DetailLines::new(model.theme(), usize::from(inner.width));
    let selected =
        fleet.row().and_then(FleetRow::service).and_then(|row| model.world().services.get(row.service.as_ref()?));
    if let (Some(service), FocusedPane::Services) = (selected, fleet.pane) {
        for line in usage::lines(model, model.world(), service) {
            gauges.fact(line.label, &line.parts);
        }
    }
    let rows = usize::from(inner.height).saturating_sub(gauges.lines.len());
    draw_lines(frame, inner, rows, &gauges.lines);
    add_selected(&mut page, model, fleet, rows);
    let hidden = page.lines.len().saturating_sub(rows);
    let shown = if hidden > 0 { rows.saturating_sub(1) } else { rows };
    draw_lines(frame, inner, 0, page.lines.iter().take(shown));
    if hidden > 0 {
        let key = model.config.keymap.keys_for(KeyContext::Fleet, Action::Open);
        let key = key.map(|key| format!("; {key} opens it")).unwrap_or_default();
        let mut pen = page.pen();
        pen.put(StyleRole::Dim, &format!("… {} more {}{key}", hidden + 1, plural(hidden + 1, "line")));
        draw(frame, inner, shown, &pen.line());
    }
}

/// Adds the details of what the cursor is on.
fn add_selected(page: &mut DetailLines<'_>, model: &Model, fleet: &FleetState, rows: usize) {
    match fleet.pane {
        FocusedPane::Services => of_row(page, model, fleet, rows),
        FocusedPane::Nodes => add_node(page, model, fleet),
        FocusedPane::Clusters => {}
    }
}

fn of_row(page: &mut DetailLines<'_>, model: &Model, fleet: &FleetState, rows: usize) {
    let Some(row) = fleet.row() else { return };
    let Some(group) = row.group() else {
        return match row {
            FleetRow::Cluster(_) => add_cluster(page, model),
            _ => page.text(0, &[(StyleRole::Dim, "Groups without problems.".to_owned())], 2),
        };
    };
    let Some(row) = row.service() else { return add_group(page, model, fleet, group, rows) };
    if let Some(id) = &row.service {
        return add_service(page, model, fleet, (id, group), rows);
    }
    page.title(&row.name, "removed");
    page.text(0, &[(StyleRole::Failing, "The swarm no longer has this service.".to_owned())], 2);
    add_changes(page, model, fleet, (group, &Scope::Service(row.name.clone())), rows / 3);
}

/// Adds the last changes of a part of a group, by whomever.
fn add_changes(
    page: &mut DetailLines<'_>,
    model: &Model,
    fleet: &FleetState,
    (group, scope): (&GroupKey, &Scope),
    most: usize,
) {
    // The pane below has them, or else the diagnosis names the one that matters.
    if !parts(model, fleet).recent.is_empty() {
        return;
    }
    page.section("LAST CHANGES", "");
    let entries = timeline(model.world(), Some((group, scope)));
    add_missing_changes(page, model, fleet, entries.is_empty());
    add_entries(page, model, &entries[..most.min(entries.len())]);
}

/// Says why changes are missing, if some may be.
fn add_missing_changes(page: &mut DetailLines<'_>, model: &Model, fleet: &FleetState, has_none: bool) {
    let world = model.world();
    let note = match (world.journal_fault(), world.knows_journal()) {
        (Some(_), _) => "not known: the journal cannot be read",
        (None, false) => "reading the journal …",
        (None, true) if has_none && !is_read(model, fleet) => "reading its history …",
        // What others deployed is worked out from the first lists.
        (None, true) if has_none && model.now.since(model.opened) < FIRST_LISTS => "reading the changes …",
        (None, true) if !world.knows_events() => "reading what this machine saw earlier …",
        (None, true) if has_none => "none known",
        _ => "",
    };
    if !note.is_empty() {
        page.text(0, &[(StyleRole::Dim, note.to_owned())], 2);
    }
}

/// Returns whether the task history of the selected service was read, which shows deploys by other tools.
fn is_read(model: &Model, fleet: &FleetState) -> bool {
    let id = fleet.row().and_then(FleetRow::service).and_then(|row| row.service.as_ref());
    id.is_none_or(|id| model.world().knows_history(id))
}

/// Adds the details of the active cluster.
pub(crate) fn add_cluster(page: &mut DetailLines<'_>, model: &Model) {
    let one = model.cluster();
    page.title(&clean(one.title()), "cluster");
    page.text(0, &[(StyleRole::Dim, clean(&one.endpoint))], 2);
    let nodes = &one.world.nodes;
    if !nodes.is_empty() {
        let ready = nodes.values().filter(|node| node.state == NodeState::Ready).count();
        let when = if matches!(one.world.link, ConnectionState::Lost { .. }) { " at the last answer" } else { "" };
        let text = format!("{ready} of {} {} ready{when}", nodes.len(), plural(nodes.len(), "node"));
        page.text(0, &[(StyleRole::Text, text)], 2);
    }
    if let Some(problem) = problem(model, model.active) {
        page.section("PROBLEM", "");
        page.text(0, &[(StyleRole::Failing, problem.text)], 6);
        page.text(0, &[(StyleRole::Hint, problem.hint)], 6);
    }
}

/// The height of a change in the pane, in lines.
const CHANGE: usize = 3;

pub(crate) fn add_group(page: &mut DetailLines<'_>, model: &Model, fleet: &FleetState, group: &GroupKey, rows: usize) {
    let world = model.world();
    page.title(&clean(&group.name), group.kind.as_str());
    let count = world.members(group).count();
    let troubled = world.members(group).filter(|service| world.state(&service.id).is_trouble()).count();
    let stopped = world.members(group).filter(|service| world.state(&service.id) == HealthState::Stopped).count();
    let stopped = if stopped == 0 { String::new() } else { format!(", {stopped} stopped") };
    let (role, text) = match troubled {
        0 if world.is_checking => (StyleRole::Text, format!("{count} {}, still checking", plural(count, "service"))),
        0 => (StyleRole::Text, format!("{count} {}, none unhealthy{stopped}", plural(count, "service"))),
        _ => (StyleRole::Failing, format!("{troubled} of {count} {} unhealthy{stopped}", plural(count, "service"))),
    };
    page.text(0, &[(role, text)], 2);
    add_pins(page, model, group);
    let left = rows.saturating_sub(page.lines.len() + 2) / CHANGE;
    add_changes(page, model, fleet, (group, &Scope::Group), left.max(2));
}

fn add_pins(page: &mut DetailLines<'_>, model: &Model, group: &GroupKey) {
    let world = model.world();
    page.section("PINS", "");
    let in_force = match (world.journal_fault(), world.knows_journal(), world.history(group).pins()) {
        (Some(_), ..) => Err("not known: the journal cannot be read"),
        (None, false, _) | (None, true, Err(_)) => Err("reading the pins …"),
        (None, true, Ok(text)) => text.ok_or("none"),
    };
    let doc = match in_force {
        Ok(text) => pins::read(text),
        Err(note) => return page.text(0, &[(StyleRole::Dim, note.to_owned())], 2),
    };
    if doc.pins.is_empty() {
        page.text(0, &[(StyleRole::Dim, "none".to_owned())], 1);
    }
    for (scope, image) in &doc.pins {
        let name = match scope {
            PinScope::Group => "all",
            PinScope::Member(name) | PinScope::Service(name) => name,
        };
        let image = if image == MANIFEST { MANIFEST.to_owned() } else { image_at(image) };
        page.text(0, &[(StyleRole::Dim, format!("{}  ", clean(name))), (StyleRole::Text, image)], 3);
    }
}

/// Adds the details of the node under the cursor.
pub(crate) fn add_node(page: &mut DetailLines<'_>, model: &Model, fleet: &FleetState) {
    let Some(screen) = &fleet.node_details else { return };
    page.title(&clean(&screen.name), "node");
    for line in node_summary::lines(model, screen, page.room.saturating_sub(LABEL)) {
        page.fact(line.label, &line.parts);
    }
    let world = model.world();
    let is_read = world.tasks_on_node(&screen.node, screen.opened).is_some();
    page.section(
        "TASKS",
        match (is_read, &world.link) {
            (true, _) => "",
            (false, ConnectionState::Lost { .. }) => "not known",
            (false, _) => "reading all of them …",
        },
    );
    let listed = nodes::watched_tasks(world, screen);
    if listed.is_empty() && is_read {
        page.text(0, &[(StyleRole::Dim, "none known".to_owned())], 1);
    }
    for task in listed {
        let slot = task.slot.map(|slot| format!(".{slot}")).unwrap_or_default();
        add_task(page, model, task, (None, &format!("{}{slot}", clean(world.service_name(task)))));
        add_error(page, model, task);
    }
}

/// Adds the details of a service, by its id.
pub(crate) fn add_service(
    page: &mut DetailLines<'_>,
    model: &Model,
    fleet: &FleetState,
    (id, group): (&str, &GroupKey),
    rows: usize,
) {
    let Some(service) = model.world().services.get(id) else { return };
    let note = if service.name.starts_with(&group.name) { "" } else { &clean(&group.name) };
    page.title(&clean(&service.name), note);
    cause::add(page, model, fleet, service, rows * 3 / 4);
    let facts = service_facts::beside_diagnosis(model.cluster(), service, group, model);
    let has = |label| facts.iter().any(|line| line.label == label);
    let is_plain_exit = model
        .world()
        .health(&service.id)
        .and_then(|health| health.error.as_ref())
        .is_some_and(|error| reports_exit(&error.text));
    for line in &facts {
        match line.label {
            // The suspects and the crashes say as much.
            "before" | "rollout" if has("crashes") => {}
            "error" if is_plain_exit && has("crashes") => {}
            // An image that starts and crashes was found, so its address is of no help.
            "image" if has("crashes") && !parts(model, fleet).recent.is_empty() => {}
            "image" => add_image(page, model, fleet, service.image()),
            // The row has the state, but not how many tasks are new.
            "state" if model.world().health(&service.id).is_some_and(|health| health.fresh >= health.running) => {}
            "group" | "crashes" => {}
            label => page.fact(label, &line.parts),
        }
    }
    add_tasks(page, model, (model.world(), service), (rows.saturating_sub(page.lines.len()) / 2).max(4));
    // The screen of the service has these sections too, so one that would be cut is left out.
    let mut fitting = page.lines.len();
    add_changes(page, model, fleet, (group, &Scope::Service(service.name.clone())), if rows < 45 { 2 } else { 5 });
    if page.lines.len() <= rows {
        fitting = page.lines.len();
    }
    // Beside a crash loop, the facts of its diagnosis take that room.
    if !has("crashes") {
        add_spec(page, model, service);
    }
    if page.lines.len() > rows {
        page.lines.truncate(fitting);
    }
}

/// Adds what the row does not show of the image: its name and tag, its digest and its repository.
fn add_image(page: &mut DetailLines<'_>, model: &Model, fleet: &FleetState, text: &str) {
    let columns = FleetColumns::of(model, fleet, usize::from(parts(model, fleet).list.width));
    let Ok(image) = ImageRef::parse(text) else { return page.fact("image", &[(StyleRole::Text, clean(text))]) };
    let name = image.short(true);
    let name = if width(&name) + LABEL <= page.room { name } else { image.short(false) };
    if !fleet.row().and_then(FleetRow::service).is_some_and(|row| columns.shows_image(row)) {
        page.fact("image", &[(StyleRole::Text, clean(&name))]);
    }
    if !columns.has_digests
        && let Some(digest) = digest_of(text)
    {
        page.fact("digest", &[(StyleRole::Dim, digest.short().to_owned())]);
    }
    if !name.starts_with(image.repository()) {
        page.fact("repository", &[(StyleRole::Dim, clean(image.repository()))]);
    }
}

/// Adds the update policy, and the names in the spec.
fn add_spec(page: &mut DetailLines<'_>, model: &Model, service: &Service) {
    page.section("SPEC", "");
    page.fact("updates", &[(StyleRole::Text, service_settings::policy_summary(service))]);
    for danger in service_settings::dangers(service) {
        page.fact("", &[(StyleRole::Waiting, format!("! {danger}"))]);
    }
    for (label, names) in service_settings::spec_names(model.world(), service) {
        page.fact(label, &[(StyleRole::Text, names.join(", "))]);
    }
}
