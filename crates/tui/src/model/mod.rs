//! The data that every screen and dialog may read. The model does not depend on any screen or dialog.
//!
//! Start at [`Model`]. The main files are:
//!
//! - `clusters.rs`: what is known about each cluster.
//! - `changes.rs`: the changes that this console runs.
//! - `selection.rs`: the item under the cursor, which actions apply to.
//! - `unavailable.rs`: the reasons why an action can be unavailable.
//! - `widest.rs` and `room.rs`: column widths, and the division of the terminal.
//!
//! The other files derive values that several screens show:
//!
//! - `banner.rs`: the problem line under the header.
//! - `rollback.rs` and `root_cause.rs`: the rollback target, and the rollback offered when another service is to blame.
//! - `returned.rs`: the services to which a rolled-back image or revision was deployed again.
//! - `advised_edit.rs`: the edit that a diagnosis recommends.
//! - `permanent_fix.rs`: the lines to add to a stack file or database spec, so that the next deploy keeps a change.
//! - `step_stage.rs` and `timeline.rs`: the stages that a step's row shows, and the history entries to list.
//! - `shell.rs`: the command that opens a shell in a task's container.
//! - `tour.rs`: the steps of the demo's guided tour.

pub(crate) mod advised_edit;
pub mod banner;
pub mod changes;
pub mod clusters;
pub mod nodes;
pub(crate) mod pace;
pub(crate) mod permanent_fix;
pub(crate) mod returned;
pub(crate) mod rollback;
mod room;
pub(crate) mod root_cause;
pub mod selection;
pub(crate) mod shell;
pub mod step_stage;
pub(crate) mod tasks;
pub(crate) mod timeline;
pub mod tour;
pub mod unavailable;
pub mod widest;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use pinnace_core::admission::Guard;
use pinnace_core::finding::Severity;
use pinnace_core::history::recording::{IN_USE, reads_closely};
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::postmortem::OutputLine;
use pinnace_core::text::sanitize::{clean, cut};
use pinnace_core::time::{Time, age};
use pinnace_core::world::World;

use self::clusters::{ClusterId, ClusterState, Clusters};
use self::rollback::SelectedRollback;
use self::tour::Tour;
use crate::action::KeyContext;
use crate::config::{Config, Theme};
use crate::layout::TerminalSize;

/// The part of the console's state that every screen and dialog may read.
#[derive(Clone, Debug)]
pub struct Model {
    /// All clusters of the console. There is always at least one.
    pub clusters: Clusters,
    /// The cluster that is shown. In the list of all clusters, this is the cluster of the selected row.
    pub active: ClusterId,
    /// True if the main screen lists the services of all clusters, rather than only the active cluster's.
    pub all_clusters: bool,
    pub config: Config,
    /// The current time, taken from the newest input (`Msg`) that the console received. The console reads no other
    /// clock.
    pub now: Time,
    /// The offset of local time, in seconds east of UTC.
    pub offset: i32,
    /// When the console was started.
    pub opened: Time,
    /// The time of the last key press or mouse input, or `None` before the first.
    pub last_key: Option<Time>,
    pub size: TerminalSize,
    /// True if the operator has hidden the details pane.
    pub is_pane_hidden: bool,
    /// True if the operator has hidden the cluster and node lists. The header then shows the clusters and nodes.
    pub are_lists_hidden: bool,
    /// The last log lines of the tasks that a pane follows, by task id, with secrets masked. An error says why a log
    /// cannot be read.
    pub(crate) output: BTreeMap<String, Result<Vec<OutputLine>, String>>,
    pub mouse: MouseState,
    /// The notice shown in the bottom border until the next key press.
    pub notice: Option<Notice>,
    /// The notice that announced the last copy to the clipboard, and a description of the copied text.
    pub(crate) last_copy: Option<(Notice, String)>,
    /// The notices of this session, oldest first.
    pub messages: VecDeque<Notice>,
    /// The progress of the guided tour, or `None` outside the demo.
    pub tour: Option<Tour>,
    pub(crate) focus: Focus,
    /// The saved filters of lists that are not on the screen, by cluster and list name.
    pub(crate) filters: BTreeMap<(ClusterId, &'static str), String>,
    /// A counter that gives each request for logs its id. The value is the id of the newest request.
    pub(crate) logs_read: u64,
    /// The result of searching for the selected service's rollback target, cached when the console last handled an
    /// input.
    pub(crate) rollback: Option<SelectedRollback>,
}

/// The screen, dialog and cluster that the next key goes to. The layout also depends on the focused screen.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Focus {
    pub screen: KeyContext,
    /// The keymap section of the open dialog, or `None` if no dialog is open.
    pub dialog: Option<KeyContext>,
    /// The cluster of the selected item.
    pub cluster: ClusterId,
}

impl Model {
    pub(crate) fn new(clusters: Vec<ClusterState>, config: Config, size: TerminalSize, now: Time, offset: i32) -> Self {
        let known = |cluster: ClusterState| ClusterState {
            facts: cluster
                .facts
                .with_contracts(&config.contracts)
                .with_bases(&config.settings.bases)
                .with_rules(&config.settings.trust, &config.settings.tag_patterns)
                .with_control_plane(config.settings.control_plane(&cluster.name)),
            world: cluster.world.with_stuck_time(config.settings.stuck()),
            ..cluster
        };
        let clusters = Clusters::new(clusters.into_iter().map(known).collect());

        Self {
            clusters,
            active: ClusterId::FIRST,
            all_clusters: false,
            now,
            offset,
            opened: now,
            last_key: None,
            size,
            is_pane_hidden: false,
            are_lists_hidden: false,
            output: BTreeMap::new(),
            mouse: MouseState { is_on: config.settings.mouse, ..MouseState::default() },
            config,
            notice: None,
            last_copy: None,
            messages: VecDeque::new(),
            tour: None,
            focus: Focus { screen: KeyContext::Fleet, dialog: None, cluster: ClusterId::default() },
            filters: BTreeMap::new(),
            logs_read: 0,
            rollback: None,
        }
    }

    /// True if the main screen is on top.
    pub(crate) fn is_on_main_screen(&self) -> bool {
        self.focus.screen == KeyContext::Fleet
    }

    /// Returns the time since the last key press, or since startup if no key was pressed.
    pub(crate) fn unused_for(&self) -> Duration {
        self.now.since(self.last_key.unwrap_or(self.opened))
    }

    /// True if the operator pressed a key or started the console recently.
    pub(crate) fn is_in_use(&self) -> bool {
        self.unused_for() < IN_USE
    }

    /// True if a cluster's task counts are polled every few seconds rather than every minute. That is the case shortly
    /// after a key press, and for longer while the cluster has a problem or is changing.
    pub(crate) fn reads_closely(&self, cluster_state: &ClusterState) -> bool {
        reads_closely(&cluster_state.world, self.unused_for())
    }

    pub fn cluster(&self) -> &ClusterState {
        &self.clusters[self.active]
    }

    pub(crate) fn theme(&self) -> &Theme {
        &self.config.theme
    }

    /// Returns the last observed state of the active cluster.
    pub fn world(&self) -> &World {
        &self.cluster().world
    }

    /// Shows a notice to the operator, and adds it to the message list.
    pub(crate) fn say(&mut self, severity: Severity, text: impl Into<String>, hint: impl Into<String>) {
        let notice = Notice { at: self.now, severity, text: text.into(), hint: hint.into() };
        self.note(notice);
    }

    /// Shows a notice, and adds it to the message list unless it repeats the last message.
    pub fn note(&mut self, mut notice: Notice) {
        notice.text = cut(clean(&notice.text), LONGEST);
        notice.hint = cut(clean(&self.invocation(self.focus.cluster).sentence(&notice.hint)), LONGEST);
        if self.messages.back().is_none_or(|last| last.text != notice.text || last.hint != notice.hint) {
            self.messages.push_back(notice.clone());
        }
        if self.messages.len() > MESSAGES {
            self.messages.pop_front();
        }
        self.notice = Some(notice);
    }

    /// Returns the write protection that the configuration sets for a cluster.
    pub(crate) fn guard(&self, cluster: ClusterId) -> Guard<'_> {
        let cluster = &self.clusters[cluster];
        Guard { settings: &self.config.settings, cluster: &cluster.name, protection: cluster.guard }
    }

    /// Formats a group's name for a message, adding the cluster's name if the group alone could be ambiguous.
    pub(crate) fn name_of(&self, cluster: ClusterId, group: &GroupKey) -> String {
        let name = clean(&group.name);
        let is_clear = cluster == self.active && !self.all_clusters;
        if is_clear { name } else { format!("{name} in {}", clean(self.clusters[cluster].title())) }
    }
}

/// The maximum number of notices in the message list.
const MESSAGES: usize = 500;

/// The maximum length of a notice's text or hint, in bytes.
const LONGEST: usize = 4000;

/// A message to the operator with a recommended action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    pub at: Time,
    pub severity: Severity,
    pub text: String,
    /// The recommended action; may be empty.
    pub hint: String,
}

/// Formats the time since `at`, such as `12m`. Under a minute is `now`, because the screen is not redrawn every second.
pub fn ago(model: &Model, at: Time) -> String {
    let since = model.now.since(at);
    if since.as_secs() < 60 { "now".to_owned() } else { age(since) }
}

/// Formats the time since `at` for a sentence, such as `just now` or `12m ago`.
pub(crate) fn ago_in_words(model: &Model, at: Time) -> String {
    let since = model.now.since(at);
    if since.as_secs() < 60 { "just now".to_owned() } else { format!("{} ago", age(since)) }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MouseState {
    /// True if the console receives mouse events. Otherwise, the mouse selects text in the terminal.
    pub is_on: bool,
    /// The time and row of the last click, used to detect double clicks.
    pub(crate) last: Option<(Time, u16)>,
}
