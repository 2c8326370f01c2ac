//! The view of a node: its tasks, and below them whether its machine can be stopped.

use pinnace_core::swarm::{GroupKey, GroupKind, NodeState, Task, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;
use ratatui::Frame;

use super::NodeScreenState;
use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::Model;
use crate::model::nodes::{self, WatchedNode};
use crate::widgets::pane::{Pane, Title};
use crate::widgets::table::{Column, Fit, Table};
use crate::widgets::{frame, node_summary, task_table};

fn pane<'a>(model: &'a Model, watched: &WatchedNode) -> Pane<'a> {
    let mut pane = Pane::new(model, Title::default());
    pane.facts(&node_summary::lines(model, watched));
    pane
}

pub(super) fn panes(model: &Model, screen: &NodeScreenState) -> Panes {
    let tasks = nodes::watched_tasks(&model.clusters[screen.watched.cluster].world, &screen.watched);
    model.panes(tasks.len(), pane(model, &screen.watched).lines.len())
}

pub(super) fn view(frame: &mut Frame<'_>, model: &Model, screen: &NodeScreenState) {
    let (watched, panes) = (&screen.watched, panes(model, screen));
    let world = &model.clusters[watched.cluster].world;
    let tasks = nodes::watched_tasks(world, watched);
    let table = if tasks.is_empty() {
        Table::empty(StyleRole::Dim, why_empty(world, watched))
    } else {
        Table::paged(task_table::columns(Column::new("TASK", Fit::Name)), &panes, screen.scroll, tasks.len(), |at| {
            task_table::row(model, world, tasks[at], &name(world, tasks[at]), "")
        })
    };
    let title = Title::new(format!("Node {}", clean(&watched.name)));
    frame::view(frame, model, &panes, &title, &table, &pane(model, watched));
}

fn why_empty(world: &World, watched: &WatchedNode) -> &'static str {
    match world.nodes.get(&watched.node) {
        Some(node) if node.state == NodeState::Ready => match world.tasks_on_node(&watched.node, watched.opened) {
            Some(_) => "no tasks",
            None => "no task of it is known",
        },
        _ => "no task is known; its containers may still run",
    }
}

fn name(world: &World, task: &Task) -> String {
    let slot = task.slot.map(|slot| format!(".{slot}")).unwrap_or_default();
    clean(&match world.services.get(task.service.as_str()) {
        // The names of instances differ in their middle, which would be cut.
        Some(service) if GroupKey::of(service).kind == GroupKind::Database => {
            format!("{} {}{slot}", GroupKey::of(service).name, member_of(service))
        }
        _ => format!("{}{slot}", world.service_name(task)),
    })
}
