//! The node screen, which shows whether a node's machine can be stopped safely, what depends on the node, and the
//! node's tasks.

use std::collections::BTreeSet;

use pinnace_core::image::registry::FactQuery;
use pinnace_core::plan::Scope;
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::sanitize::clean;
use pinnace_pages::Doc;
use ratatui::Frame;

use crate::action::{Action, KeyContext};
use crate::model::Model;
use crate::model::clusters::{ClusterId, open_in};
use crate::model::nodes::WatchedNode;
use crate::model::selection::Selection;
use crate::model::tasks::is_bad;
use crate::model::timeline::HistoryScope;
use crate::model::unavailable::Unavailable;
use crate::motion::{self, ListState, to_next};
use crate::msg::Effect;
use crate::prompts::TextDialog;
use crate::screens::{
    ActionOutcome, Click, Closed, Intent, Resolution, Screen, ScreenNews, commands, local_if, remedy, resolve_common,
    service_keys,
};
use crate::widgets::node_page;
use crate::widgets::task_table::task_dialog;

/// The node that the screen shows, and the cursor in its task list.
#[derive(Clone, Debug)]
pub struct NodeScreenState {
    pub watched: WatchedNode,
    pub scroll: ListState,
}

/// The actions that only this screen has, without cursor movement.
pub(crate) const ACTIONS: &[Action] = &[
    Action::Open,
    Action::Cluster,
    Action::Shell,
    Action::NodeActions,
    Action::Details,
    Action::NextTrouble,
    Action::PreviousTrouble,
];

impl Screen for NodeScreenState {
    fn context(&self) -> KeyContext {
        KeyContext::Node
    }

    fn selection<'a>(&'a self, model: &'a Model) -> Selection<'a> {
        let cluster_state = &model.clusters[self.watched.cluster];
        let node = cluster_state.world.nodes.get(&self.watched.node).map(|node| node.id.clone());
        let nothing =
            Selection { node, rolls_back_nodes: true, ..Selection::new(self.watched.cluster, Unavailable::NoRow) };
        let Some(task) = self.watched.tasks.get(self.scroll.at) else { return nothing };
        let selection =
            Selection { task: Some(task.id.clone()), ..nothing }.with_service(cluster_state, &task.service, "");
        let Some(service) = cluster_state.world.services.get(task.service.as_str()) else { return selection };
        let selection = selection.with_group(&GroupKey::of(service)).with_scope(Scope::Service(service.name.clone()));
        selection.with_image_of(Some(service))
    }

    fn resolve(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
        let (cluster, nodes) = (self.watched.cluster, GroupKey::nodes());
        match action {
            // All nodes share one history of changes, and one rollback.
            Action::Rollback => commands::rollback(model, selection, (nodes, Scope::Group)),
            Action::History => Ok(commands::open_change(model, cluster, &nodes)
                .unwrap_or_else(|| Intent::history(model.active, HistoryScope::Group(nodes)))),
            Action::Open => commands::open_service(selection),

            Action::NextTrouble | Action::PreviousTrouble => {
                local_if(self.watched.tasks.iter().any(is_bad), action, Unavailable::NothingWrong)
            }
            _ => resolve_common(model, selection, action),
        }
    }

    fn run(&mut self, model: &mut Model, action: Action, _: &mut Vec<Effect>) -> ActionOutcome {
        let (page, world) = (node_page::panes(model).page(), &model.clusters[self.watched.cluster].world);
        let listed = &self.watched.tasks;
        match action {
            Action::Details => {
                let (name, doc) = (clean(&self.watched.name), node_page::doc(model, &self.watched, Doc::default()));
                let mut details = TextDialog::of_page(name, &doc, &|step| remedy::describe(model, self, step));
                if let Some(task) = listed.get(self.scroll.at) {
                    let of_task = task_dialog(model, self.watched.cluster, task, world.service_name(task));
                    details.lines.extend([String::new(), of_task.title].into_iter().chain(of_task.lines));
                    details.copy = of_task.copy;
                }
                ActionOutcome::show(Some(details))
            }
            Action::NextTrouble | Action::PreviousTrouble => {
                let bad: Vec<bool> = listed.iter().map(is_bad).collect();
                to_next(&mut self.scroll, &bad, page, action == Action::NextTrouble);
                ActionOutcome::Handled
            }
            _ => ActionOutcome::handled(motion::scroll(&mut self.scroll, action, listed.len(), page)),
        }
    }

    fn draw(&self, frame: &mut Frame<'_>, model: &Model) {
        node_page::view(frame, model, &self.watched, Some(self.scroll), Doc::default(), &|step| {
            remedy::describe(model, self, step)
        });
    }

    fn keys(&self, model: &Model, _: &Selection<'_>) -> Vec<Action> {
        let open_change = open_in(&model.clusters[self.watched.cluster], &GroupKey::nodes()).map(|_| Action::History);
        open_change
            .into_iter()
            .chain([Action::NodeActions, Action::Rollback, Action::Open, Action::Logs, Action::Shell])
            .collect()
    }

    fn object(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Option<String> {
        service_keys::undone_node_change(model, selection).filter(|_| action == Action::Rollback)
    }

    fn follow_up(&mut self, model: &mut Model, news: ScreenNews, _: &mut Vec<Effect>) {
        self.watched.follow_up(model, news.knowledge);
    }

    fn wanted_facts(&self, _: &Model, _: ClusterId) -> BTreeSet<FactQuery> {
        self.watched.queries.clone()
    }

    fn click(&mut self, model: &mut Model, column: u16, row: u16) -> Option<Click> {
        Click::on_row(&node_page::panes(model), self.scroll, self.watched.tasks.len(), column, row)
    }

    fn close(&mut self, _: &mut Model, _: &mut Vec<Effect>) -> Closed {
        Closed::ForNow
    }
}
