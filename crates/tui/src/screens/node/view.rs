//! The view of a node: its summary, and its tasks.
//!
//! ```text
//!  state     ○ ready · drained · worker · engine 28.5.1 · 10.0.0.7
//!  since     drained 2h ago by ann: replace disk
//!  shutdown  no task of the swarm is left: its machine can be stopped
//!
//!  TASKS                     STATE        IMAGE                 SINCE  ERROR
//! ```

use pinnace_core::swarm::{GroupKey, GroupKind, NodeState, Task, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;
use ratatui::Frame;
use ratatui::layout::Rect;

use crate::config::StyleRole;
use crate::layout;
use crate::model::nodes::{self, WatchedNode};
use crate::model::{Model, ago, tasks};
use crate::screens::node::NodeScreenState;
use crate::widgets::detail_lines::LABEL;
use crate::widgets::line_builder::{LineBuilder, ascii, draw, plain_line, select};
use crate::widgets::node_summary::{self, lines};
use crate::widgets::symbols;
use crate::widgets::table::{Column, TableColumns};
use crate::widgets::tasks::{named_task_image, put_error};
use crate::wrap::middle;

/// Draws the node screen.
pub fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, screen: &NodeScreenState) {
    let theme = model.theme();
    let parts = layout::titled(area, summary_rows(model, &screen.watched, area));
    let cluster = &model.clusters[screen.watched.cluster];
    let room = usize::from(area.width).saturating_sub(1);
    let summary = parts.summary;
    for (at, line) in node_summary::lines(model, &screen.watched, summary_room(model)).iter().enumerate() {
        let mut pen = LineBuilder::new(theme, room);
        pen.gap(1).column(StyleRole::Dim, line.label, LABEL).put_all(&line.parts);
        draw(frame, summary, at, &pen.line());
    }
    let list = parts.list;
    let table = table(&cluster.world, model, room);
    draw(frame, list, 0, &table.heading(theme));
    let inner = Rect { y: list.y + 1, height: list.height.saturating_sub(1), ..list };
    let page = usize::from(inner.height);
    let listed = nodes::watched_tasks(&cluster.world, &screen.watched);
    if listed.is_empty() {
        let is_read = cluster.world.tasks_on_node(&screen.watched.node, screen.watched.opened).is_some();
        let is_heard = cluster.world.nodes.get(&screen.watched.node).is_some_and(|node| node.state == NodeState::Ready);
        let text = match (is_heard, is_read) {
            (false, _) => "no task is known; its containers may still run",
            (true, true) => "no tasks",
            (true, false) => "no task of it is known",
        };
        return draw(frame, inner, 0, &plain_line(theme, room, 1, StyleRole::Dim, text));
    }
    let top = layout::scrolled(screen.scroll.top, (screen.scroll.at, 1), page, listed.len());
    for (at, task) in listed.iter().enumerate().skip(top).take(page) {
        draw(frame, inner, at - top, &table.line(task, theme));
        if at == screen.scroll.at {
            select(frame, inner, at - top, model, true);
        }
    }
}

fn role(task: &Task) -> StyleRole {
    if tasks::is_past(task) { StyleRole::Dim } else { StyleRole::Text }
}

fn table<'a>(world: &'a World, model: &'a Model, room: usize) -> TableColumns<'a, &'a Task> {
    let (service, image) = if room < 100 { (22, 20) } else { (34, 38) };
    let service = Column::left("TASKS", service, |pen, task: &&Task, cells| {
        let slot = task.slot.map(|slot| format!(".{slot}")).unwrap_or_default();
        let name = match world.services.get(task.service.as_str()) {
            // The names of instances differ in their middle, which would be cut.
            Some(service) if GroupKey::of(service).kind == GroupKind::Database => {
                clean(&format!("{} {}", GroupKey::of(service).name, member_of(service)))
            }
            _ => clean(world.service_name(task)),
        };
        pen.column(role(task), &format!("{}{slot}", middle(&name, cells.saturating_sub(slot.len() + 1))), cells);
    });
    let standing = Column::left("STATE", 13, |pen, task: &&Task, _| {
        let (sign, word, sign_role) = symbols::task_state(world, task, ascii(model));
        let is_stopping = task.is_stopping() && sign_role != StyleRole::Unknown;
        let text_role = if tasks::is_past(task) && !is_stopping { StyleRole::Dim } else { sign_role };
        pen.put(sign_role, sign).gap(1).column(text_role, word, 11);
    });
    let image = Column::left("IMAGE", image, |pen, task: &&Task, cells| {
        pen.column(role(task), &named_task_image(task, cells.saturating_sub(1)), cells);
    });
    let since = Column::right("SINCE", 6, |task: &&Task| {
        (StyleRole::Dim, task.state_since().map(|at| ago(model, at)).unwrap_or_default())
    });
    let error = Column::rest("ERROR", |pen, task: &&Task| {
        let of_state = symbols::task(task, ascii(model)).1;
        put_error(pen, task, if tasks::is_past(task) { StyleRole::Dim } else { of_state });
    });
    TableColumns::new(room, vec![service.after(1), standing, image, since.after(1), error.after(2)])
}

/// The least number of rows for the tasks, with their headings and the blank line above.
const TASKS: u16 = 8;

/// Returns the height of the summary with the blank line below it; the tasks keep some rows.
pub(crate) fn summary_rows(model: &Model, watched: &WatchedNode, body: Rect) -> u16 {
    let lines = u16::try_from(lines(model, watched, summary_room(model)).len()).unwrap_or(u16::MAX);
    lines.saturating_add(1).min(body.height.saturating_sub(TASKS))
}

/// Returns the width of a text of the summary on the screen of a node.
pub(crate) fn summary_room(model: &Model) -> usize {
    usize::from(model.size.width).saturating_sub(LABEL + 3)
}
