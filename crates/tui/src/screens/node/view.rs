//! The view of a node: its summary, and its tasks.
//!
//! ```text
//!  state     ○ ready · drained · worker · engine 28.5.1 · 10.0.0.7
//!  since     drained 2h ago by ann: replace disk
//!  shutdown  no task of the swarm is left: its machine can be stopped
//!
//!  TASKS                     STATE        IMAGE                 SINCE  ERROR
//! ```

use ratatui::Frame;
use ratatui::layout::Rect;

use crate::config::{StyleRole, Theme};
use crate::layout;
use crate::screens::fleet::row_view::ago;
use crate::screens::node::state::NodeScreenState;
use crate::screens::node::{summary_view, tasks};
use crate::screens::service::view::put_error;
use crate::state::State;
use crate::widgets::detail_lines::LABEL;
use crate::widgets::fleet_detail_panel::named_task_image;
use crate::widgets::line_builder::{LineBuilder, ascii, draw, select};
use crate::widgets::symbols as signs;
use crate::widgets::table::{Column, TableColumns};
use crate::widgets::width::middle;
use pinnace_core::sanitize::clean;
use pinnace_core::swarm::{GroupKey, GroupKind, NodeState, Task, member_of};
use pinnace_core::world::World;

/// Draws the node screen.
pub fn view(frame: &mut Frame<'_>, area: Rect, state: &State, theme: &Theme, screen: &NodeScreenState) {
    let body = layout::ScreenArea { x: area.x, y: area.y, width: area.width, height: area.height };
    let parts = layout::titled(body, summary_view::rows(state, screen, body));
    let Some(cluster) = state.clusters.get(screen.cluster) else { return };
    let room = usize::from(area.width).saturating_sub(1);
    let summary = crate::view::area(parts.summary);
    for (at, line) in summary_view::lines(state, screen, summary_view::room(state)).iter().enumerate() {
        let mut pen = LineBuilder::new(theme, room);
        pen.gap(1).column(StyleRole::Dim, line.label, LABEL);
        for (role, text) in &line.parts {
            pen.put(*role, text);
        }
        draw(frame, summary, at, &pen.line());
    }
    let list = crate::view::area(parts.list);
    let table = table(&cluster.world, state, room);
    draw(frame, list, 0, &table.heading(theme));
    let inner = Rect { y: list.y + 1, height: list.height.saturating_sub(1), ..list };
    let page = usize::from(inner.height);
    let listed = tasks::listed(&cluster.world, screen);
    if listed.is_empty() {
        let mut pen = LineBuilder::new(theme, room);
        let is_read = cluster.world.tasks_on_node(&screen.node, screen.opened).is_some();
        let is_heard = cluster.world.nodes.get(&screen.node).is_some_and(|node| node.state == NodeState::Ready);
        let text = match (is_heard, is_read) {
            (false, _) => "no task is known; its containers may still run",
            (true, true) => "no tasks",
            (true, false) => "no task of it is known",
        };
        pen.gap(1).put(StyleRole::Dim, text);
        return draw(frame, inner, 0, &pen.line());
    }
    let top = layout::scrolled(screen.scroll.top, (screen.scroll.at, 1), page, listed.len());
    for (at, task) in listed.iter().enumerate().skip(top).take(page) {
        draw(frame, inner, at - top, &table.line(task, theme));
        if at == screen.scroll.at {
            select(frame, inner, at - top, 1, theme, true);
        }
    }
}

fn role(task: &Task) -> StyleRole {
    if tasks::is_past(task) { StyleRole::Dim } else { StyleRole::Text }
}

fn table<'a>(world: &'a World, state: &'a State, room: usize) -> TableColumns<'a, &'a Task> {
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
        let (sign, word, sign_role) = signs::task_state(world, task, ascii(state));
        let is_stopping = tasks::is_past(task) && !task.state.is_over() && sign_role != StyleRole::Unknown;
        let word = if is_stopping { "stopping" } else { word };
        let text_role = if tasks::is_past(task) && !is_stopping { StyleRole::Dim } else { sign_role };
        pen.put(sign_role, sign).gap(1).column(text_role, word, 11);
    });
    let image = Column::left("IMAGE", image, |pen, task: &&Task, cells| {
        pen.column(role(task), &named_task_image(task, cells.saturating_sub(1)), cells);
    });
    let since = Column::right("SINCE", 6, |task: &&Task| {
        (StyleRole::Dim, task.since.map(|at| ago(state, at)).unwrap_or_default())
    });
    let error = Column::rest("ERROR", |pen, task: &&Task| {
        let of_state = signs::task(task, ascii(state)).1;
        put_error(pen, task, if tasks::is_past(task) { StyleRole::Dim } else { of_state });
    });
    TableColumns::new(room, vec![service.after(1), standing, image, since.after(1), error.after(2)])
}
