//! The service screen: the tasks, settings, changes and placement of one service.

mod placement;
mod placement_view;
mod view;

use std::collections::BTreeSet;
use std::sync::Arc;

use pinnace_core::diagnosis::health_check;
use pinnace_core::diagnosis::placement::{PlacementDiagnosis, RemedyAction, diagnose, waits_for_placement};
use pinnace_core::image::registry::FactQuery;
use pinnace_core::plan::Scope;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, Service, Task};
use pinnace_core::text::sanitize::{clean, command_line};
use pinnace_core::world::World;
use ratatui::Frame;
use ratatui::layout::Rect;

use self::placement::PlacementLine;
use crate::action::{Action, KeyContext};
use crate::clipboard::{copy, copy_named};
use crate::layout::Area as _;
use crate::model::clusters::ClusterId;
use crate::model::selection::Selection;
use crate::model::service_settings::{self, network_queries};
use crate::model::timeline::{self, HistoryScope, entries};
use crate::model::unavailable::Unavailable;
use crate::model::{Model, shell, tasks};
use crate::motion::{ListState, to_next};
use crate::msg::{Effect, Msg};
use crate::prompts::TextDialog;
use crate::screens::{
    ActionOutcome, Click, Closed, FooterPlace, Intent, News, Resolution, Screen, commands, local_if, remedy,
    resolve_common,
};
use crate::widgets::detail_lines::{StyledText, SummaryLine, wrapped_parts};
use crate::widgets::tasks::task_dialog;
use crate::widgets::{diagnosis, service_facts, usage};
use crate::{layout, motion};

/// A tab of the service screen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ServiceTab {
    /// The tasks, by slot.
    #[default]
    Tasks,
    /// The labels, constraints and update policy.
    Settings,
    /// The changes that edited the service.
    Changes,
    /// The nodes, with what keeps a task off each.
    Placement,
}

impl ServiceTab {
    /// All tabs in display order.
    pub const ALL: [Self; 4] = [Self::Tasks, Self::Settings, Self::Changes, Self::Placement];

    /// Returns the tab's title in capitals.
    pub fn title(self) -> &'static str {
        match self {
            Self::Tasks => "TASKS",
            Self::Settings => "SETTINGS",
            Self::Changes => "CHANGES",
            Self::Placement => "PLACEMENT",
        }
    }
}

/// The state of the service screen.
#[derive(Clone, Debug)]
pub struct ServiceState {
    pub cluster: ClusterId,
    pub service: ServiceId,
    /// The service's name, kept so that it is known after the service is removed.
    pub name: String,
    pub group: GroupKey,
    /// The tab shown.
    pub tab: ServiceTab,
    /// The cursor and the first line shown in the tab.
    pub scroll: ListState,
    /// The places of its tasks in the world's list, in the order of the table; none after news, until they are sorted again.
    pub order: Option<Arc<[usize]>>,
    /// The diagnosis of its placement; none before that tab is shown.
    pub placement: Option<Arc<PlacementDiagnosis>>,
    /// Set once the operator asked for all nodes of the placement.
    pub all_nodes: bool,
}

impl ServiceState {
    /// Makes the screen of a service. It opens on the tab with the reason, if a task waits for a node.
    pub(crate) fn new(world: &World, cluster: ClusterId, service: ServiceId, name: String, group: GroupKey) -> Self {
        let tab = if waits_for_placement(world, &service) { ServiceTab::Placement } else { ServiceTab::Tasks };
        let scroll = ListState::default();
        Self { cluster, service, name, group, tab, scroll, order: None, placement: None, all_nodes: false }
    }

    /// Returns the places of the tasks in the world's list, in the order of the table.
    pub(crate) fn task_order(&self, world: &World) -> Arc<[usize]> {
        self.order.clone().unwrap_or_else(|| tasks::order(world, &self.service))
    }

    fn summary(&self, model: &Model, service: &Service) -> Vec<SummaryLine> {
        let cluster = &model.clusters[self.cluster];
        let mut lines = service_facts::beside_diagnosis(cluster, service, &self.group, model);
        lines.extend(usage::lines(model, &cluster.world, service));
        lines.splice(1..1, diagnosis::lines(cluster, service, model.now, |next| remedy::describe(model, self, next)));
        lines
    }

    /// Returns the task under the cursor.
    fn chosen_task<'a>(&self, world: &'a World) -> Option<&'a Task> {
        if self.tab == ServiceTab::Tasks { self.tasks(world).nth(self.scroll.at) } else { None }
    }

    fn shell_command(&self, model: &Model) -> Option<String> {
        let one = &model.clusters[self.cluster];
        shell::command(model, self.cluster, self.chosen_task(&one.world)?).map(|words| command_line(&words))
    }

    /// Returns the tasks in the order of the table.
    pub(crate) fn tasks<'a>(&self, world: &'a World) -> impl Iterator<Item = &'a Task> + use<'a> {
        let order = self.task_order(world);
        let tasks = world.tasks(&self.service);
        (0..order.len()).filter_map(move |at| tasks.get(order[at]))
    }
}

/// The actions that only this screen has, without cursor movement.
pub(crate) const ACTIONS: &[Action] = &[
    Action::Open,
    Action::Details,
    Action::Why,
    Action::NodeActions,
    Action::Shell,
    Action::Variables,
    Action::Usage,
    Action::PickImage,
    Action::NextTrouble,
    Action::PreviousTrouble,
    Action::Copy,
    Action::NextPane,
    Action::PreviousPane,
    Action::Left,
    Action::Right,
];

impl Screen for ServiceState {
    fn context(&self) -> KeyContext {
        KeyContext::Service
    }

    fn title(&self) -> String {
        clean(&self.name)
    }

    fn selection<'a>(&'a self, model: &'a Model) -> Selection<'a> {
        let one = &model.clusters[self.cluster];
        let world = &one.world;
        let change = || {
            let span = HistoryScope::Service(self.group.clone(), self.name.clone());
            entries(world, &span).get(self.scroll.at).and_then(|entry| Some(entry.change()?.slot.change.clone()))
        };
        let lacking_node =
            self.placement.iter().flat_map(|found| &found.remedies).find_map(|remedy| match &remedy.action {
                RemedyAction::ActivateNode(id) => Some(id.clone()),
                _ => None,
            });
        Selection {
            lacking_node,
            task: self.chosen_task(world).map(|task| task.id.clone()),
            change: if self.tab == ServiceTab::Changes { change() } else { None },
            ..Selection::new(self.cluster, Unavailable::NotHere)
                .with_group(&self.group)
                .with_scope(Scope::Service(self.name.clone()))
                .with_service(one, &self.service, &self.name)
                .with_image_of(world.services.get(&self.service))
        }
    }

    fn resolve(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
        match action {
            Action::History => Ok(commands::open_change(model, self.cluster, &self.group)
                .unwrap_or_else(|| commands::open_history(model, selection))),
            Action::Open if self.tab == ServiceTab::Changes => Ok(commands::open_history(model, selection)),
            Action::NodeActions if let Some(goal) = placement::missing_labels(model, self) => {
                Ok(Intent::plan(self.cluster, goal))
            }
            Action::Why if self.tab == ServiceTab::Placement => {
                Err(Unavailable::Obstacle("it is shown already".to_owned()))
            }
            Action::Why => commands::check_pending(model, selection).map(|()| Intent::Local(action)),
            Action::Details => {
                local_if(matches!(self.tab, ServiceTab::Tasks | ServiceTab::Placement), action, Unavailable::NoRow)
            }
            Action::NextTrouble | Action::PreviousTrouble => {
                let tasks = model.clusters[self.cluster].world.tasks(&self.service);
                local_if(tasks.iter().any(tasks::is_bad), action, Unavailable::NothingWrong)
            }
            _ => resolve_common(model, selection, action),
        }
    }

    fn run(&mut self, model: &mut Model, action: Action, effects: &mut Vec<Effect>) -> ActionOutcome {
        let page = page(model, self);
        match action {
            Action::NextPane | Action::Right => show(self, motion::neighbour(&ServiceTab::ALL, self.tab, true)),
            Action::PreviousPane | Action::Left => show(self, motion::neighbour(&ServiceTab::ALL, self.tab, false)),
            Action::NextTrouble | Action::PreviousTrouble => {
                let bad: Vec<bool> = self.tasks(&model.clusters[self.cluster].world).map(tasks::is_bad).collect();
                self.tab = ServiceTab::Tasks;
                to_next(&mut self.scroll, &bad, page, action == Action::NextTrouble);
            }
            Action::Why => show(self, ServiceTab::Placement),
            Action::Open if is_on_other_nodes(model, self) => self.all_nodes = true,
            Action::Open | Action::Details if self.tab == ServiceTab::Placement => {
                let (title, lines) = (format!("placement of {}", clean(&self.name)), placement::details(model, self));
                return ActionOutcome::Then(Intent::Show(TextDialog::new(title, lines)));
            }
            Action::Open | Action::Details => return ActionOutcome::show(details(model, self)),
            Action::Copy => {
                let image = || self.selection(model).image.map_or(self.name.clone(), |image| clean(&image.text));
                match placement::command(model, self).or_else(|| self.shell_command(model)) {
                    Some(command) => copy(model, &command, effects),
                    None if self.chosen_task(&model.clusters[self.cluster].world).is_some() => {
                        let image = image();
                        copy_named(model, &image, "the image", "a shell needs a running task", effects);
                    }
                    None => copy(model, &image(), effects),
                }
            }
            _ => {
                let len = length(model, self);
                return ActionOutcome::handled(motion::scroll(&mut self.scroll, action, len, page));
            }
        }
        ActionOutcome::Handled
    }

    fn draw(&self, frame: &mut Frame<'_>, area: Rect, model: &Model) {
        view::view(frame, area, model, self);
    }

    fn label(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Option<String> {
        match action {
            Action::NodeActions if placement::missing_labels(model, self).is_some() => Some("add the label".to_owned()),
            Action::Copy if self.shell_command(model).is_some() => Some("copy shell command".to_owned()),
            Action::Copy => placement::command(model, self).map(|_| "copy the command".to_owned()),
            _ => commands::service_label(model, selection, action),
        }
    }

    fn footer_place(&self, _: &Model, action: Action, is_possible: bool) -> FooterPlace {
        let leads = action == Action::Variables && is_possible && self.tab == ServiceTab::Settings;
        if leads { FooterPlace::Leading(&[Action::Rollback]) } else { FooterPlace::Usual }
    }

    fn names_rollback_target(&self, _: &Model) -> bool {
        true
    }

    fn receive(&mut self, _: &mut Model, msg: &mut Msg) {
        if matches!(msg, Msg::Observed { .. }) {
            self.order = None;
        }
    }

    fn follow_up(&mut self, model: &mut Model, news: News, _: &mut Vec<Effect>) {
        if !news.is_on_top {
            return;
        }
        let world = &model.clusters[self.cluster].world;
        self.order.get_or_insert_with(|| tasks::order(world, &self.service));
        if self.tab != ServiceTab::Placement || (self.placement.is_some() && !news.knowledge) {
            return;
        }
        self.placement = world.services.get(&self.service).map(|service| Arc::new(diagnose(world, service)));
    }

    fn in_view(&self, _: &Model, _: ClusterId) -> Vec<ServiceId> {
        vec![self.service.clone()]
    }

    fn wanted_facts(&self, model: &Model, _: ClusterId) -> BTreeSet<FactQuery> {
        let span = HistoryScope::Service(self.group.clone(), self.name.clone());
        let changes = entries(model.world(), &span).into_iter().filter_map(|entry| entry.change());
        let unread = changes.filter(|entry| entry.record.is_none());
        let mut wants: BTreeSet<_> =
            unread.take(RECORDS).map(|entry| FactQuery::Record(entry.slot.change.clone())).collect();
        if let Some(service) = model.world().services.get(&self.service) {
            if matches!(self.tab, ServiceTab::Settings | ServiceTab::Placement) {
                wants.extend(network_queries(model.world(), service));
            }
            let chosen = self.chosen_task(model.world()).filter(|task| health_check::is_suspect(service, task));
            let suspects = health_check::suspect(model.world(), service).into_iter().chain(chosen);
            wants.extend(suspects.map(|task| FactQuery::Checkup(task.id.clone())));
        }
        wants
    }

    fn click(&mut self, model: &mut Model, column: u16, row: u16) -> Option<Click> {
        if !matches!(self.tab, ServiceTab::Tasks | ServiceTab::Changes) {
            return None;
        }
        let mut list = layout::titled(model.body(), summary_rows(model, self)).list;
        // The tabs, and the headings of the columns.
        let _ = list.take_top(2);
        Some(Click::Item { selected: self.scroll.at, clicked: self.scroll.top + list.line_at(column, row)? })
    }

    fn close(&mut self, _: &mut Model, _: &mut Vec<Effect>) -> Closed {
        Closed::ForNow
    }
}

/// Returns the height of the list in lines.
pub(crate) fn page(model: &Model, screen: &ServiceState) -> usize {
    // Two lines are taken: the tabs, and the column headings.

    usize::from(layout::titled(model.body(), summary_rows(model, screen)).list.height.saturating_sub(2))
}

fn show(screen: &mut ServiceState, tab: ServiceTab) {
    (screen.tab, screen.scroll, screen.placement) = (tab, ListState::default(), None);
}

/// Returns whether the cursor is on the line in place of the farther nodes.
fn is_on_other_nodes(model: &Model, screen: &ServiceState) -> bool {
    let is_it = || placement::lines(model, screen).get(screen.scroll.at).cloned();
    screen.tab == ServiceTab::Placement && matches!(is_it(), Some(PlacementLine::OtherNodes(_)))
}

/// Returns the number of lines in the tab.
fn length(model: &Model, screen: &ServiceState) -> usize {
    let world = &model.clusters[screen.cluster].world;
    match screen.tab {
        ServiceTab::Tasks => world.tasks(&screen.service).len(),
        ServiceTab::Settings => {
            world.services.get(&screen.service).map_or(0, |service| service_settings::settings(world, service).len())
        }
        ServiceTab::Changes => {
            let span = HistoryScope::Service(screen.group.clone(), screen.name.clone());
            timeline::entries(world, &span).len()
        }
        ServiceTab::Placement => placement::lines(model, screen).len(),
    }
}

/// Builds the text with all details of the chosen task.
fn details(model: &Model, screen: &ServiceState) -> Option<TextDialog> {
    let found = if screen.tab == ServiceTab::Tasks { screen.scroll.at } else { 0 };
    let task = screen.tasks(&model.clusters[screen.cluster].world).nth(found)?;
    Some(task_dialog(model, screen.cluster, task, &screen.name))
}

/// The most change records requested at once.
const RECORDS: usize = 20;

/// The width of the label of a fact with the blanks around it, in cells.
const LABEL: usize = 13;

/// Breaks a fact into lines. Only reasons and errors take several: their end says as much as their beginning.
pub(crate) fn lines_of(fact: &SummaryLine, room: usize) -> Vec<StyledText> {
    let cells = if ["pending", "check", "output", "last output", "cause", "next", "error"].contains(&fact.label) {
        room.saturating_sub(LABEL)
    } else {
        usize::MAX
    };
    wrapped_parts(&fact.parts, cells)
}

/// Returns the height of the summary with the blank line below it.
pub(crate) fn summary_rows(model: &Model, screen: &ServiceState) -> u16 {
    let one = &model.clusters[screen.cluster];
    let service = one.world.services.get(&screen.service);
    let room = usize::from(model.size.width).saturating_sub(1);
    let count = service.map_or(1, |service| {
        screen.summary(model, service).iter().map(|fact| lines_of(fact, room).len()).sum::<usize>()
    });
    u16::try_from(count + 1).unwrap_or(u16::MAX).min(MOST_ROWS)
}

/// The most rows of the summary: the lists below need the room.
const MOST_ROWS: u16 = 14;
