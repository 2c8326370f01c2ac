//! The usage screen, which lists the CPU, memory and disk usage of services and nodes, the highest first.

mod view;

use pinnace_core::plan::Scope;
use pinnace_core::report::usage::{UsageList, UsageOrder};
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::usage::{SAMPLER_LIFE, SAMPLER_MOUNT};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::span;
use ratatui::Frame;

use crate::action::{Action, KeyContext};
use crate::layout::Panes;
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::model::selection::Selection;
use crate::model::unavailable::Unavailable;
use crate::motion::{self, ListState, neighbour};
use crate::msg::Effect;
use crate::prompts::{ActionToConfirm, Confirmation};
use crate::screens::{ActionOutcome, Click, Intent, Resolution, Screen, ScreenNews, commands, resolve_common};

/// The actions that only this screen has, without cursor movement.
pub(crate) const ACTIONS: &[Action] =
    &[Action::MeasureNodes, Action::Open, Action::Variables, Action::SortNext, Action::SortPrevious];

const ORDERS: &[UsageOrder] = &[UsageOrder::Cpu, UsageOrder::Memory, UsageOrder::Disk, UsageOrder::Name];

#[derive(Clone, Debug)]
pub struct UsageState {
    pub cluster: ClusterId,
    list: UsageList,
    order: UsageOrder,
    scroll: ListState,
    /// The service under the cursor, so that the cursor stays on it when new measurements change the order.
    chosen: Option<ServiceId>,
    /// The number of the measurement round that the list was built from, or `None` before the first measurement.
    round: Option<u64>,
}

impl UsageState {
    pub(crate) fn new(model: &Model, cluster: ClusterId) -> Self {
        let mut screen = Self {
            cluster,
            list: UsageList::default(),
            order: UsageOrder::default(),
            scroll: ListState::default(),
            chosen: None,
            round: None,
        };
        screen.rebuild(model);
        screen
    }

    fn present_round(&self, model: &Model) -> Option<u64> {
        let world = &model.clusters[self.cluster].world;
        world.usage_time().map(|_| world.usage_rounds())
    }

    fn rebuild(&mut self, model: &Model) {
        let world = &model.clusters[self.cluster].world;
        self.round = self.present_round(model);
        self.list = UsageList::of(world, world.services.values(), None, model.config.settings.node_host.is_some());
        self.list.sort(self.order);
        self.scroll.at = self.list.services.iter().position(|row| Some(&row.id) == self.chosen.as_ref()).unwrap_or(0);
        self.scroll.top =
            crate::layout::scrolled(self.scroll.top, (self.scroll.at, 1), self.page(model), self.list.services.len());
    }

    /// Divides the screen between the service table and the pane, which lists the nodes.
    fn panes(&self, model: &Model) -> Panes {
        let world = &model.clusters[self.cluster].world;
        model.panes(world.services.len(), (world.nodes.len() + 1).min(model.page() * 2 / 3))
    }

    fn page(&self, model: &Model) -> usize {
        self.panes(model).page()
    }

    /// Iterates over the listed services, starting at the first visible row.
    pub(crate) fn services(&self) -> impl Iterator<Item = &ServiceId> {
        self.list.services.iter().skip(self.scroll.top).map(|row| &row.id)
    }
}

/// Builds the confirmation for starting the sampler, a temporary service that measures usage on every node.
pub(crate) fn question(model: &Model) -> Confirmation {
    Confirmation {
        what: ActionToConfirm::StartSampler,
        title: "Measure usage on every node?".to_owned(),
        lines: vec![
            format!("image  {}", clean(&model.config.settings.probe_image)),
            format!("mount  {SAMPLER_MOUNT}, read-only"),
            String::new(),
            format!(
                "This starts a temporary, unprivileged service. It stops when you quit, or after {}.",
                span(SAMPLER_LIFE)
            ),
        ],
    }
}

impl Screen for UsageState {
    fn context(&self) -> KeyContext {
        KeyContext::Usage
    }

    fn selection<'a>(&'a self, model: &'a Model) -> Selection<'a> {
        let cluster = &model.clusters[self.cluster];
        let nothing = Selection::new(self.cluster, Unavailable::NoRow);
        let service = self.list.services.get(self.scroll.at).and_then(|row| cluster.world.services.get(&row.id));
        let Some(service) = service else { return nothing };
        let selection = nothing.with_service(cluster, &service.id, "").with_group(&GroupKey::of(service));
        selection.with_scope(Scope::Service(service.name.clone())).with_image_of(Some(service))
    }

    fn resolve(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
        match action {
            Action::MeasureNodes if model.guard(self.cluster).read_only().is_some() => Err(Unavailable::ReadOnly),
            Action::MeasureNodes if model.clusters[self.cluster].world.is_sampling() => {
                Err(Unavailable::Obstacle("the nodes are already being measured".to_owned()))
            }
            Action::MeasureNodes => Ok(Intent::Confirm(ActionToConfirm::StartSampler)),
            Action::Open => commands::open_service(selection),
            _ => resolve_common(model, selection, action),
        }
    }

    fn run(&mut self, model: &mut Model, action: Action, _: &mut Vec<Effect>) -> ActionOutcome {
        if matches!(action, Action::SortNext | Action::SortPrevious) {
            self.order = neighbour(ORDERS, self.order, action == Action::SortNext);
            self.chosen = None;
            self.rebuild(model);
            return ActionOutcome::Handled;
        }
        let page = self.page(model);
        let has_moved = motion::scroll(&mut self.scroll, action, self.list.services.len(), page);
        self.chosen = self.list.services.get(self.scroll.at).map(|row| row.id.clone());
        ActionOutcome::handled(has_moved)
    }

    fn draw(&self, frame: &mut Frame<'_>, model: &Model) {
        view::view(frame, model, self);
    }

    fn keys(&self, _: &Model, _: &Selection<'_>) -> Vec<Action> {
        vec![Action::MeasureNodes, Action::SortNext, Action::Variables, Action::Logs, Action::Open]
    }

    fn follow_up(&mut self, model: &mut Model, news: ScreenNews, _: &mut Vec<Effect>) {
        if news.is_on_top && self.round != self.present_round(model) {
            self.rebuild(model);
        }
    }

    fn in_view(&self, model: &Model, _: ClusterId) -> Vec<ServiceId> {
        self.services().take(self.page(model)).cloned().collect()
    }

    fn click(&mut self, model: &mut Model, column: u16, row: u16) -> Option<Click> {
        Click::on_row(&self.panes(model), self.scroll, self.list.services.len(), column, row)
    }
}
