//! The page of a node: a table of its tasks, above a summary that says whether the machine can be shut down.

use pinnace_core::swarm::{GroupKey, GroupKind, NodeState, Task, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;
use pinnace_pages::{Column, Doc, Fit, Tone};
use ratatui::Frame;

use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::Model;
use crate::model::nodes::WatchedNode;
use crate::motion::ListState;
use crate::widgets::doc::Keys;
use crate::widgets::pane::{Pane, Title};
use crate::widgets::table::Table;
use crate::widgets::{frame, task_table};

pub(crate) fn panes(model: &Model) -> Panes {
    model.halves(usize::MAX)
}

/// Adds the facts about a node to `doc`.
pub(crate) fn doc(model: &Model, watched: &WatchedNode, mut doc: Doc) -> Doc {
    let input = model.input(watched.cluster);
    match input.world.nodes.get(&watched.node).zip(watched.report.as_ref()) {
        Some((node, report)) => doc.append(pinnace_pages::node::build(&input, node, report)),
        None => doc.fact("", [Tone::Bad.of("This node is no longer part of the swarm.")]),
    }
    doc
}

/// Draws a node's page. `scroll` is `None` if the cursor is in another list.
pub(crate) fn view(
    frame: &mut Frame<'_>,
    model: &Model,
    watched: &WatchedNode,
    scroll: Option<ListState>,
    lead: Doc,
    keys: Keys<'_>,
) {
    let (cluster, panes) = (&model.clusters[watched.cluster], panes(model));
    let world = &cluster.world;
    let tasks = &watched.tasks;
    let columns = task_table::columns(
        Column::new("TASK", Fit::Name).sized(cluster.widest.label() + ".10".len()),
        0,
        Column::new("IMAGE", Fit::Optional).sized(cluster.widest.tag + "@1234".len()),
    );
    let mut table = Table::paged(columns, &panes, scroll.unwrap_or_default(), tasks.len(), |at| {
        task_table::row(model, world, &tasks[at], &name(world, &tasks[at]), "")
    });
    table.selected = table.selected.filter(|_| scroll.is_some());
    if tasks.is_empty() {
        table = Table::empty(StyleRole::Dim, why_empty(world, watched));
    }
    let mut pane = Pane::new(model, Title::default());
    pane.page(&doc(model, watched, lead), keys);
    frame::view(frame, model, &panes, &Title::new(format!("Node {}", clean(&watched.name))), &table, &pane);
}

fn why_empty(world: &World, watched: &WatchedNode) -> &'static str {
    match world.nodes.get(&watched.node) {
        Some(node) if node.state == NodeState::Ready => match world.tasks_on_node(&watched.node, watched.opened) {
            Some(_) => "no tasks",
            None => "no tasks are known for this node",
        },
        _ => "no tasks are known; containers may still be running on the node",
    }
}

fn name(world: &World, task: &Task) -> String {
    let slot = task.slot.map_or_default(|slot| format!(".{slot}"));
    clean(&match world.services.get(task.service.as_str()) {
        // The service names of database instances differ only in the middle, which truncation would remove.
        Some(service) if GroupKey::of(service).kind == GroupKind::Database && member_of(service) != service.name => {
            format!("{} {}{slot}", GroupKey::of(service).name, member_of(service))
        }
        _ => format!("{}{slot}", world.service_name(task)),
    })
}
