//! The panel below the fleet: the last tasks of the selected service, or facts about the selected group or
//! node.

use std::collections::BTreeSet;

use pinnace_core::diagnosis::cause::short_error;
use pinnace_core::history::timeline;
use pinnace_core::plan::Scope;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{Availability, GroupKey, Node, NodeState, Task, TaskState};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;
use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::action::{Action, KeyContext};
use crate::config::{StyleRole, Theme};
use crate::model::nodes::tasks_on;
use crate::model::{Model, ago, tasks};
use crate::screens::fleet::rows::{FleetRow, ServiceRow};
use crate::screens::fleet::{FleetState, FocusedPane, nodes};
use crate::screens::remedy;
use crate::widgets::detail_lines::LABEL;
use crate::widgets::line_builder::{LineBuilder, ascii, draw_lines, plain_line};
use crate::widgets::tasks::task_image;
use crate::widgets::{diagnosis, symbols};
use crate::wrap::{cut_error, middle};

/// Draws the panel.
pub fn strip(frame: &mut Frame<'_>, area: Rect, model: &Model, fleet: &FleetState) {
    if area.height < 3 {
        return;
    }
    let room = usize::from(area.width);
    // Without an edge, a blank line separates the panes.
    let first = usize::from(!model.size.has_edges());
    let most = usize::from(area.height) - first;
    let lines = match fleet.pane {
        FocusedPane::Nodes => nodes(model, fleet).get(fleet.node).map(|node| of_node(node, model, room)),
        _ => fleet.row().map(|row| of_row(row, model, fleet, room, most)),
    };
    draw_lines(frame, area, first, lines.unwrap_or_default().iter().take(most));
}

fn of_row(row: &FleetRow, model: &Model, fleet: &FleetState, room: usize, most: usize) -> Vec<Line<'static>> {
    match row {
        FleetRow::Cluster(_) => {
            vec![title(&clean(model.cluster().title()), &clean(&model.cluster().endpoint), model.theme(), room)]
        }
        FleetRow::Service(row) => of_service(row, model, fleet, room, most),
        FleetRow::Group(row) => of_group(&row.group, model, room),
        FleetRow::HiddenServices { group, .. } => of_group(group, model, room),
        FleetRow::HiddenGroups { .. } => {
            let text =
                &format!("Groups without problems. Press {} to show them.", model.key(KeyContext::Fleet, Action::Open));
            vec![plain_line(model.theme(), room, 1, StyleRole::Dim, text)]
        }
    }
}

fn title(name: &str, note: &str, theme: &Theme, room: usize) -> Line<'static> {
    LineBuilder::new(theme, room).gap(1).put(StyleRole::Title, name).gap(3).put(StyleRole::Dim, note).line()
}

fn of_service(row: &ServiceRow, model: &Model, fleet: &FleetState, room: usize, most: usize) -> Vec<Line<'static>> {
    let group = &row.group;
    let Some(id) = &row.service else { return of_group(group, model, room) };
    let world = model.world();
    let all = tasks::newest_first(world, id);
    let Some(service) = world.services.get(id) else { return Vec::new() };
    let on = running_on(world, id);
    let name = if group.name == service.name {
        clean(&service.name)
    } else {
        format!("{} · {}", clean(&group.name), clean(&service.name))
    };
    let note = match (all.len(), world.knows_history(id)) {
        (0, _) => "no tasks known yet".to_owned(),
        (count, true) if count < most => format!("{count} {}", plural(count, "task")),
        (count, true) => format!("newest of {count} {}", plural(count, "task")),
        (_, false) => "tasks that should run".to_owned(),
    };
    let mut lines = vec![title(&name, &format!("{on}{note}"), model.theme(), room)];
    // What keeps the service from being whole comes first.
    let (waiting, others): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|task| task.desired == TaskState::Running && task.state != TaskState::Running);
    let all = waiting.into_iter().chain(others);
    let said = diagnosis::brief(model.cluster(), service, |next| remedy::describe(model, fleet, next));
    let is_said_above = super::cause::below_list(model, fleet).is_some();
    for line in said.iter().filter(|line| !is_said_above && line.label != "possible") {
        let mut pen = LineBuilder::new(model.theme(), room.saturating_sub(1));
        pen.gap(3).column(StyleRole::Dim, line.label, LABEL).put_all(&line.parts);
        lines.push(pen.line());
    }
    if let Some(crashes) = world.health(id).and_then(|health| health.crashes.as_ref()).filter(|_| !is_said_above) {
        let text = clean(&crashes.describe_all());
        lines.push(plain_line(model.theme(), room.saturating_sub(1), 3, StyleRole::Text, &text));
    }
    lines.extend(all.take(most.saturating_sub(lines.len())).map(|task| task_line(task, model, room)));
    lines
}

/// Describes how many tasks of a service run, and on which nodes: `2 of 3 run on mgr-1, wrk-2 · `; empty if none runs.
fn running_on(world: &World, service: &ServiceId) -> String {
    let is_up = |task: &&Task| task.is_up();
    let up: Vec<_> = world.tasks(service).iter().filter(is_up).collect();
    let hosts: BTreeSet<String> = up.iter().map(|task| tasks::host(world, task)).collect();
    let desired = world.health(service).map_or(0, |health| health.desired);
    if up.is_empty() {
        return String::new();
    }
    let hosts = hosts.into_iter().collect::<Vec<_>>().join(", ");
    let verb = if up.len() == 1 { "runs" } else { "run" };
    format!("{} of {desired} {verb} on {} · ", up.len(), middle(&hosts, 40))
}

/// Builds the line of a task: time, state, node, image, error.
fn task_line(task: &Task, model: &Model, room: usize) -> Line<'static> {
    let (sign, word, role) = symbols::task_state(model.world(), task, ascii(model));
    let mut pen = LineBuilder::new(model.theme(), room.saturating_sub(1));
    let at = task.state_since();
    let today = at.is_some_and(|at| at.date(model.offset) == model.now.date(model.offset));
    let when =
        at.map_or(String::new(), |at| if today { at.clock(model.offset) } else { format!("{} ago", ago(model, at)) });
    pen.gap(3).column(StyleRole::Dim, &when, 9).gap(1).put(role, sign).gap(1).column(role, word, 10);
    pen.column(StyleRole::Dim, &middle(&tasks::host(model.world(), task), 14), 15);
    let cells = if room < 110 { 28 } else { 36 };
    pen.column(StyleRole::Dim, &task_image(task, cells - 2), cells);
    if !task.error.is_empty() {
        let error = cut_error(&short_error(&task.error, &task.image), pen.room());
        pen.put(role, &error);
    } else if task.state.is_failure() || task.state.is_over() {
        pen.put(StyleRole::Dim, &clean(&task.end_note()));
    }
    pen.line()
}

fn of_group(group: &GroupKey, model: &Model, room: usize) -> Vec<Line<'static>> {
    let world = model.world();
    let count = world.members(group).count();
    let note = format!("{} of {count} {}", group.kind.as_str(), plural(count, "service"));
    let mut lines = vec![title(&clean(&group.name), &note, model.theme(), room)];
    let entries = timeline(world, Some((group, &Scope::Group)));
    if world.knows_journal() && entries.is_empty() {
        lines.push(plain_line(model.theme(), room, 3, StyleRole::Dim, "no changes yet"));
    }
    for entry in entries {
        let (sign, role) = symbols::timeline(&entry, ascii(model));
        let mut pen = LineBuilder::new(model.theme(), room.saturating_sub(1));
        let age = entry.at().map(|at| format!("{} ago", ago(model, at))).unwrap_or_default();
        pen.gap(3).column(StyleRole::Dim, &age, 9).gap(1);
        pen.put(role, sign).gap(1).column(role, entry.outcome(), 12);
        let text = entry.describe().replace('→', symbols::arrow(ascii(model)));
        pen.put(StyleRole::Text, &text).gap(2).put(StyleRole::Dim, &entry.by());
        lines.push(pen.line());
    }
    lines
}

fn of_node(node: &Node, model: &Model, room: usize) -> Vec<Line<'static>> {
    let (_, _, role) = symbols::node(model.world(), node, ascii(model));
    let what = if node.leader { "leader" } else { node.role.as_str() };
    let mut lines = vec![title(&clean(&node.hostname), what, model.theme(), room)];
    let mut pen = LineBuilder::new(model.theme(), room);
    pen.gap(3).put(role, &standing(model.world(), node));
    if !node.state_message.is_empty() {
        pen.put(role, &format!(": {}", clean(&node.state_message)));
    }
    lines.push(pen.line());
    let count = tasks_on(model, node);
    let tasks = match (plural(count, "task"), &node.state) {
        (tasks, NodeState::Ready) => format!("{count} running {tasks}"),
        (tasks, _) => format!("{count} {tasks} when it was last seen"),
    };
    let text = format!("{tasks} · engine {} · {} · {}", clean(&node.engine), node.platform, clean(&node.address));
    lines.push(plain_line(model.theme(), room, 3, StyleRole::Dim, &text));
    lines
}

/// Describes the state of a node and its availability, without what follows from the other.
fn standing(world: &World, node: &Node) -> String {
    let (_, word, _) = symbols::node(world, node, false);
    let availability = match node.availability {
        Availability::Drain => "drained",
        Availability::Pause => "paused",
        _ => "",
    };
    match (word, availability) {
        ("", _) => "ready".to_owned(),
        (word, availability) if availability.is_empty() || word == availability => word.to_owned(),
        (word, availability) => format!("{word}, {availability}"),
    }
}
