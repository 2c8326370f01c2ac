//! The complete state of the console; drawing depends on nothing else.

use crate::clusters::{ClusterId, Clusters};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use crate::action::KeyContext;
use crate::config::{Config, Key};
use pinnace_core::finding::Severity;
use pinnace_core::plan::plural;
use pinnace_core::recording::{IN_USE, Recorder, reads_closely};
use pinnace_core::registry::Facts;
use pinnace_core::sanitize::{clean, cut};
pub use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::HealthState;
use pinnace_core::time::Time;
use pinnace_core::world::{ConnectionState, World};

pub use crate::dialogs::state::{ActionToConfirm, Confirmation, Dialog, FooterInput, TextDialog};
use crate::layout::{DetailsPlace, TerminalSize};
use crate::mouse::MouseState;
use crate::msg::Effect;
use crate::reading_time::ReadingTime;
use crate::remembered::RememberedLayout;
use crate::rollback_target::SelectedRollback;
pub use crate::screens::Screen;
use crate::screens::change::failed_task::FailedTaskLogs;
use crate::screens::change::state::{ChangeStage, LocalChange};
use crate::screens::fleet::rows::FleetRow;
use crate::screens::fleet::state::{FleetState, FocusedPane};
use crate::screens::plan::group_queue::GroupQueue;
use crate::tour::Tour;
use crate::update::DirtyFlags;

/// The state of the console.
#[derive(Clone, Debug)]
pub struct State {
    /// The clusters; at least one.
    pub clusters: Clusters,
    /// The cluster that is shown; if all are listed, that of the selected row.
    pub active: ClusterId,
    /// The fleet screen, below all others.
    pub fleet: FleetState,
    /// The screens opened over the fleet, the top one last.
    pub screens: Vec<Screen>,
    /// The filters of screens that are closed, or of clusters that are not shown.
    pub(crate) filters: BTreeMap<(ClusterId, FilteredScreen), String>,
    /// The screens that were closed and can be opened again, the newest last; a newly opened screen ends that.
    pub(crate) closed: Vec<Screen>,
    /// The open dialog; it receives all keys.
    pub modal: Option<Dialog>,
    /// The layout as it was saved last.
    pub(crate) remembered: RememberedLayout,
    /// The time of the newest message.
    pub now: Time,
    /// The offset of local time, in seconds east of UTC.
    pub offset: i32,
    /// The place of the details of the selected row.
    pub details: DetailsPlace,
    /// The mouse; off until the operator turns it on.
    pub mouse: MouseState,
    /// The terminal's size.
    pub size: TerminalSize,
    /// Settings, keymaps, themes and contracts.
    pub config: Config,
    /// The keys pressed so far of a longer sequence.
    pub pending: Vec<Key>,
    /// The notice shown above the footer, until the next key.
    pub notice: Option<Notice>,
    /// The notices of this session, oldest first.
    pub messages: VecDeque<Notice>,
    /// The time at which the console was opened.
    pub opened: Time,
    /// The time of the last key press; none before the first.
    pub last_key: Option<Time>,
    /// What waits for a confirmation, with the time since the operator can read it.
    pub(crate) reading_time: ReadingTime,
    /// The number of logs that were read; the newest reading has this number.
    pub logs_read: u64,
    /// The last request to poll services closely, for each cluster, so that an equal one is not sent again.
    pub attended: BTreeMap<ClusterId, Effect>,
    /// The work that is due before the next key or frame.
    pub follow_up: DirtyFlags,
    /// The rollback of the selected service, as of the last message.
    pub(crate) rollback: Option<SelectedRollback>,
    /// The changes of several groups that this console carries out one after another.
    pub queues: Vec<GroupQueue>,
    /// The tour; only the demo has one.
    pub tour: Option<Tour>,
    /// Set if a signal or the loss of the terminal ends the console, and not the operator.
    pub is_terminated: bool,
}

/// The number of notices that are kept.
const MESSAGES: usize = 500;
/// The longest text of a notice, in bytes.
const LONGEST: usize = 4000;

impl State {
    /// Builds the initial state. The list should have at least one cluster.
    pub fn new(clusters: Vec<ClusterState>, config: Config, size: TerminalSize, now: Time, offset: i32) -> Self {
        let known = |one: ClusterState| ClusterState {
            facts: one.facts.with_contracts(&config.contracts).with_bases(&config.settings.bases),
            world: one.world.with_stuck_time(config.settings.stuck()),
            ..one
        };
        let clusters = Clusters::new(clusters.into_iter().map(known).collect());
        let mut state = Self {
            clusters,
            active: ClusterId::FIRST,
            fleet: FleetState { listed: vec![ClusterId::FIRST], ..FleetState::default() },
            screens: Vec::new(),
            filters: BTreeMap::new(),
            closed: Vec::new(),
            modal: None,
            remembered: RememberedLayout::default(),
            now,
            offset,
            details: DetailsPlace::default(),
            mouse: MouseState { is_on: config.settings.mouse, ..MouseState::default() },
            size,
            config,
            pending: Vec::new(),
            notice: None,
            messages: VecDeque::new(),
            opened: now,
            last_key: None,
            reading_time: ReadingTime::default(),
            logs_read: 0,
            attended: BTreeMap::new(),
            follow_up: DirtyFlags::default(),
            rollback: None,
            queues: Vec::new(),
            tour: None,
            is_terminated: false,
        };
        state.remembered = RememberedLayout::of(&state);
        state
    }

    /// Returns whether the last notice has a line of its own. While a text is edited, it takes the place of the keys, so
    /// that the text does not move.
    pub(crate) fn has_notice_line(&self) -> bool {
        self.notice.is_some() && !self.context().takes_text()
    }

    /// Returns the time since the last key, or since the start.
    fn unused_for(&self) -> Duration {
        self.now.since(self.last_key.unwrap_or(self.opened))
    }

    /// Returns whether the operator counts as active.
    pub(crate) fn is_in_use(&self) -> bool {
        self.unused_for() < IN_USE
    }

    /// Returns whether the counts of a cluster are read every few seconds, not every minute: shortly after a key, and for longer
    /// while something is wrong or changes in it.
    pub(crate) fn reads_closely(&self, one: &ClusterState) -> bool {
        reads_closely(&one.world, self.unused_for())
    }

    /// Returns the cluster that is shown.
    pub fn cluster(&self) -> &ClusterState {
        &self.clusters[self.active]
    }

    /// Returns the last observed state of the cluster that is shown.
    pub fn world(&self) -> &World {
        &self.cluster().world
    }

    /// Returns the context of the next key press: that of the open dialog, else that of the top screen.
    pub fn context(&self) -> KeyContext {
        self.modal.as_ref().map_or_else(|| self.screen_context(), Dialog::context)
    }

    /// Returns the context of the top screen, regardless of an open dialog.
    pub fn screen_context(&self) -> KeyContext {
        crate::screens::context(self)
    }

    /// Shows a notice to the operator and keeps it.
    pub(crate) fn say(&mut self, severity: Severity, text: impl Into<String>, hint: impl Into<String>) {
        let notice = Notice { at: self.now, severity, text: text.into(), hint: hint.into() };
        self.note(notice);
    }

    /// Shows a notice and keeps it; an immediate repetition is kept once.
    pub fn note(&mut self, mut notice: Notice) {
        notice.text = cut(clean(&notice.text), LONGEST);
        notice.hint = cut(clean(&notice.hint), LONGEST);
        if self.messages.back().is_none_or(|last| last.text != notice.text || last.hint != notice.hint) {
            self.messages.push_back(notice.clone());
        }
        if self.messages.len() > MESSAGES {
            self.messages.pop_front();
        }
        self.notice = Some(notice);
    }

    /// Returns whether the next key is about the cluster that is chosen in their pane.
    pub(crate) fn is_in_cluster_pane(&self) -> bool {
        self.screens.is_empty() && self.fleet.pane == FocusedPane::Clusters
    }

    /// Returns the row under the fleet's cursor, if there is one.
    pub fn row(&self) -> Option<&FleetRow> {
        self.fleet.list.rows.get(self.fleet.index())
    }
}

/// A Docker endpoint and the swarm behind it.
#[derive(Clone, Debug)]
pub struct ClusterState {
    /// The configured name, or the address if it has none.
    pub name: String,
    /// The address, for display.
    pub endpoint: String,
    /// The swarm as last observed.
    pub world: World,
    /// The facts about images, as learned from this cluster.
    pub facts: Facts,
    /// The protection against changes.
    pub guard: WriteProtection,
    /// The protection before that of other entries of its swarm was added; `None` until then.
    pub own_guard: Option<WriteProtection>,
    /// True if the changes are journaled on this machine, and not in the swarm.
    pub has_local_journal: bool,
    /// The changes that this console carries out or carried out, newest last.
    pub local_changes: Vec<LocalChange>,
    /// The logs that were read of tasks that failed in changes.
    pub failed_logs: FailedTaskLogs,
    /// What is recorded of the cluster, and whether its registries answer.
    pub recorder: Recorder,
    /// True once the operator opened the cluster from the list of all clusters.
    pub is_wanted: bool,
}

impl ClusterState {
    /// Returns the display name: the configured one, or the engine's host name if only an address was given.
    pub fn title(&self) -> &str {
        let host = &self.world.engine.host;
        if self.name.contains("://") && !host.is_empty() { host } else { &self.name }
    }

    /// Returns the names by which a filter can name the cluster.
    pub(crate) fn names(&self) -> [&str; 2] {
        [self.title(), &self.name]
    }

    /// Adds a change that this console begins, and removes the ended changes of its group.
    pub(crate) fn begin(&mut self, mut change: LocalChange) {
        if change.stage == ChangeStage::Claiming {
            let troubled = self.world.services.keys().filter(|id| self.world.state(id).is_trouble());
            change.troubled_before = Some(troubled.cloned().collect());
        }
        self.local_changes.retain(|known| known.is_at_work() || known.plan.group != change.plan.group);
        self.local_changes.push(change);
    }

    /// Makes a cluster without observations.
    pub fn new(name: &str, endpoint: &str) -> Self {
        Self {
            name: name.to_owned(),
            endpoint: endpoint.to_owned(),
            world: World::default(),
            facts: Facts::default(),
            guard: WriteProtection::None,
            own_guard: None,
            has_local_journal: false,
            local_changes: Vec::new(),
            failed_logs: FailedTaskLogs::default(),
            recorder: Recorder::default(),
            is_wanted: false,
        }
    }
}

impl ClusterState {
    /// Returns the worst state of the services that need attention, with their number in words: `2 failing`, or `3 issues` if
    /// their states differ or have a long word. `None` without any.
    pub(crate) fn trouble(&self) -> Option<(HealthState, String)> {
        let mut troubled = self.world.states().map(|(state, _)| state).filter(|state| state.is_trouble());
        let worst = troubled.next()?;
        let (best, count) = (troubled.next_back().unwrap_or(worst), self.world.troubled());
        let is_short = worst == best && worst.label().len() <= SHORT;
        let word = if is_short { worst.label().to_owned() } else { plural(count, "issue") };
        Some((worst, format!("{count} {word}")))
    }

    /// Marks the cluster as not connected: it is listed, and connects when the operator opens it.
    #[must_use]
    pub fn closed(mut self) -> Self {
        self.world.link = ConnectionState::Closed;
        self
    }
}

/// The longest word for a state beside the name of a cluster, in cells.
const SHORT: usize = 8;

/// A message to the operator with a recommended action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    /// The time at which it was raised.
    pub at: Time,
    pub severity: Severity,
    /// The message.
    pub text: String,
    /// The recommended action; may be empty.
    pub hint: String,
}

/// A screen whose filter is kept while it is closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FilteredScreen {
    Fleet,
    /// The changes of the whole cluster.
    Changes,
    Timeline,
}

/// The cursor of a list, and the first line shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ListState {
    /// The index of the selected item.
    pub at: usize,
    /// The first line shown.
    pub top: usize,
}
