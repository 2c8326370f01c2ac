//! The model: what every screen and dialog may read. It names none of them.

pub(crate) mod advised_edit;
pub mod badges;
pub mod banner;
pub mod changes;
pub mod clusters;
pub mod failures;
pub mod nodes;
pub(crate) mod permanent_fix;
pub(crate) mod returned;
pub(crate) mod rollback;
mod room;
pub(crate) mod root_cause;
pub mod selection;
pub(crate) mod service_settings;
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

/// What every screen and dialog may read.
#[derive(Clone, Debug)]
pub struct Model {
    /// The clusters; at least one.
    pub clusters: Clusters,
    /// The cluster that is shown; if all are listed, that of the selected row.
    pub active: ClusterId,
    /// True if all clusters are listed, and not only the active one.
    pub all_clusters: bool,
    /// Settings, keymaps, themes and contracts.
    pub config: Config,
    /// The time of the newest message.
    pub now: Time,
    /// The offset of local time, in seconds east of UTC.
    pub offset: i32,
    /// The time at which the console was opened.
    pub opened: Time,
    /// The time of the last key press; none before the first.
    pub last_key: Option<Time>,
    pub size: TerminalSize,
    /// Set if the operator hid the pane about the selected row.
    pub is_pane_hidden: bool,
    /// Set if the operator hid the lists of clusters and nodes; the header has them then.
    pub are_lists_hidden: bool,
    /// The masked ends of the logs that a pane follows, by the ids of their tasks. An error says why one cannot be read.
    pub(crate) output: BTreeMap<String, Result<Vec<OutputLine>, String>>,
    /// The mouse; off until the operator turns it on.
    pub mouse: MouseState,
    /// The notice shown in the lower border, until the next key.
    pub notice: Option<Notice>,
    /// The notice of the last copy to the clipboard, and what was copied.
    pub(crate) last_copy: Option<(Notice, String)>,
    /// The notices of this session, oldest first.
    pub messages: VecDeque<Notice>,
    /// The tour; only the demo has one.
    pub tour: Option<Tour>,
    pub(crate) focus: Focus,
    /// The filters of lists that are not shown, by cluster and by the name that each list chose for itself.
    pub(crate) filters: BTreeMap<(ClusterId, &'static str), String>,
    /// The number of logs that were read; the newest reading has this number.
    pub(crate) logs_read: u64,
    /// The rollback of the selected service, as of the last message.
    pub(crate) rollback: Option<SelectedRollback>,
}

/// Where the next key goes, as sections of the keymap. The room of a screen depends on it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Focus {
    pub screen: KeyContext,
    /// The section of the open dialog, which takes all keys.
    pub dialog: Option<KeyContext>,
    /// The cluster of what is selected.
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

    /// Returns whether the console shows the screen that it starts with.
    pub(crate) fn is_at_home(&self) -> bool {
        self.focus.screen == KeyContext::Fleet
    }

    /// Returns the time since the last key, or since the start.
    pub(crate) fn unused_for(&self) -> Duration {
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

    /// Returns the theme in use.
    pub(crate) fn theme(&self) -> &Theme {
        &self.config.theme
    }

    /// Returns the last observed state of the cluster that is shown.
    pub fn world(&self) -> &World {
        &self.cluster().world
    }

    /// Shows a notice to the operator and keeps it.
    pub(crate) fn say(&mut self, severity: Severity, text: impl Into<String>, hint: impl Into<String>) {
        let notice = Notice { at: self.now, severity, text: text.into(), hint: hint.into() };
        self.note(notice);
    }

    /// Shows a notice and keeps it; an immediate repetition is kept once.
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

    /// Returns what the configuration says about writes to a cluster.
    pub(crate) fn guard(&self, cluster: ClusterId) -> Guard<'_> {
        let cluster = &self.clusters[cluster];
        Guard { settings: &self.config.settings, cluster: &cluster.name, protection: cluster.guard }
    }

    /// Returns the name of a group for a message; with its cluster if another one could be meant.
    pub(crate) fn name_of(&self, cluster: ClusterId, group: &GroupKey) -> String {
        let name = clean(&group.name);
        let is_clear = cluster == self.active && !self.all_clusters;
        if is_clear { name } else { format!("{name} in {}", clean(self.clusters[cluster].title())) }
    }
}

/// The number of notices that are kept.
const MESSAGES: usize = 500;

/// The longest text of a notice, in bytes.
const LONGEST: usize = 4000;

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

/// Formats the age of a time. Under a minute it is `now`, since the screen is not redrawn every second.
pub fn ago(model: &Model, at: Time) -> String {
    let since = model.now.since(at);
    if since.as_secs() < 60 { "now".to_owned() } else { age(since) }
}

/// Formats the age of a time in words: `just now`, `12m ago`.
pub(crate) fn ago_in_words(model: &Model, at: Time) -> String {
    let since = model.now.since(at);
    if since.as_secs() < 60 { "just now".to_owned() } else { format!("{} ago", age(since)) }
}

/// The mouse as the console uses it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MouseState {
    /// True if the console receives the mouse; else the terminal selects text with it.
    pub is_on: bool,
    /// The time and the row of the last click.
    pub(crate) last: Option<(Time, u16)>,
}
