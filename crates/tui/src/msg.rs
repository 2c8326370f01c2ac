//! Messages to the console and effects it requests; both are plain data.

use std::collections::BTreeSet;
use std::sync::Arc;

use pinnace_core::admission::Admitted;
use pinnace_core::change::{ChangeEvent, ExecutionPolicy, OperatorCommand};
use pinnace_core::history::recording::Recording;
use pinnace_core::image::registry::{FactQuery, FactUpdate, ImageFilesState, ImageInfo};
use pinnace_core::plan::{Hotfix, HotfixTargets, ImageStep, Proposal, ReleaseChoice};
use pinnace_core::reference::Digest;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::{ChangeId, NodeId, ServiceId};
use pinnace_core::swarm::logs::{LogEntry, LogNews};
use pinnace_core::swarm::postmortem::OutputLine;
use pinnace_core::text::redacted::Redacted;
use pinnace_core::time::Time;
use pinnace_core::world::Observation;
use termina::event::{MouseButton, MouseEvent, MouseEventKind};

use crate::config::Key;
use crate::layout::TerminalSize;
use crate::model::Notice;
use crate::model::clusters::ClusterId;
use pinnace_core::text::problem::Problem;

/// A message with the time of its arrival.
#[derive(Clone, Debug, PartialEq)]
pub struct ArrivedMsg {
    /// The time of arrival, by this machine's clock.
    pub at: Time,
    pub msg: Msg,
}

/// An event that the console reacts to.
#[derive(Clone, Debug, PartialEq)]
pub enum Msg {
    /// A key press.
    Key(Key),
    /// A use of the mouse.
    Mouse(MouseInput),
    /// A pasted text.
    Paste(String),
    /// The current size of the terminal.
    Resize(TerminalSize),
    /// A timer tick.
    Tick,
    /// A request to stop the process until it is continued (SIGTSTP).
    Suspend,
    /// The process was continued after a stop (SIGCONT).
    Continued,
    /// A request to end the process (SIGTERM, SIGHUP, SIGINT, SIGQUIT), or the loss of the terminal.
    Terminate,
    /// Observations of a cluster.
    Observed {
        /// The cluster's place in [`crate::model::Model::clusters`].
        cluster: ClusterId,
        /// The observations, in order.
        seen: Vec<Observation>,
    },
    /// The answer to a query, or the reason why it failed.
    QueryAnswered {
        /// The cluster that was queried.
        cluster: ClusterId,
        learned: FactUpdate,
    },
    /// The result of asking a registry whether it answers.
    RegistryPinged {
        cluster: ClusterId,
        /// The registry's host.
        host: String,
        /// The reason why it counts as down; none if it answers.
        down: Option<String>,
    },
    /// A query that the swarm did not answer; it is repeated after a while.
    QueryFailed {
        cluster: ClusterId,
        /// The unanswered query.
        want: FactQuery,
    },
    /// A report of the reader of a log.
    Log {
        /// The number of the reading.
        log: u64,
        news: LogNews,
    },
    /// The end of a log: its services no longer exist, or it could not be read.
    LogEnded {
        /// The number of the reading.
        log: u64,
        /// The cause, if the log ended by a failure.
        why: Option<String>,
    },
    /// The last log lines of a task, or the reason why they cannot be read.
    TaskLog {
        /// The task's id.
        task: String,
        lines: Result<Vec<LogEntry>, String>,
    },
    /// The masked end of a task's log, or why it cannot be read.
    TaskOutput { task: String, lines: Result<Vec<OutputLine>, String> },
    /// The end of reading the values of a service's parts, with the reason if it failed. The values are in no message.
    ValuesRead { service: ServiceId, result: Result<(), String> },
    /// The limits of a service and the names of its variables, or why they cannot be read.
    VariablesRead { service: ServiceId, result: Result<HotfixTargets, String> },
    /// What a hotfix makes of a service, or why that is not known.
    HotfixProposed { service: ServiceId, result: Result<Arc<Proposal>, Problem> },
    /// What a release would make of its group.
    ReleaseProposed { cluster: ClusterId, group: GroupKey, result: Result<Arc<Proposal>, String> },
    /// Files of an image, complete or after some more of its layers.
    Files {
        cluster: ClusterId,
        /// The image's reference.
        image: String,
        /// The digest of the manifest of one of the image's platforms.
        manifest: Digest,
        /// The files, the progress, or why they could not be read.
        files: ImageFilesState,
    },
    /// The stored draft of a group's pins.
    Draft {
        cluster: ClusterId,
        group: GroupKey,
        /// The text of the draft; none if no draft is stored.
        text: Option<String>,
        /// The time it was saved, if known.
        at: Option<Time>,
    },
    /// The start of a change, applied or taken over: its claim was written.
    ///
    /// Sent before the change's first [`Msg::ChangeEvent`].
    ChangeStarted {
        cluster: ClusterId,
        /// The plan's id.
        plan: String,
        change: ChangeId,
    },
    /// The refusal to apply a plan or to take over a change; nothing was posted.
    ChangeRefused {
        cluster: ClusterId,
        /// The plan's id.
        plan: String,
        /// The cause.
        why: String,
        /// The recommended action.
        hint: String,
    },
    /// The end of this console's part in a change: the change ended, this console gave it up, or it has another
    /// owner now.
    ///
    /// Sent after the change's last [`Msg::ChangeEvent`].
    ChangeEnded {
        cluster: ClusterId,
        change: ChangeId,
        /// The outcome, in one line.
        text: String,
    },
    /// An event of a running change.
    ChangeEvent { cluster: ClusterId, change: ChangeId, event: ChangeEvent },
    /// Confirmation that other credentials are used for a registry from now on; only the answers to later
    /// queries show whether the registry accepts them.
    LoggedIn {
        cluster: ClusterId,
        /// The registry's host.
        host: String,
        user: String,
    },
    /// A notice for the operator.
    Notice(Notice),
    /// The path of the file in which the text that was copied last is kept.
    CopyKept(String),
}

/// A request to the runtime; its answer, if any, is a [`Msg`].
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Polls these services closely from now on, and frequently only while the operator is active.
    Poll {
        cluster: ClusterId,
        /// Ids of the services in view.
        in_view: Vec<ServiceId>,
        /// The id of the node whose screen is open.
        node: Option<NodeId>,
        /// True while counts are read every few seconds, not every minute.
        at_keys: bool,
    },
    /// Asks these registries from now on whether they answer, once a minute each; answered by
    /// [`Msg::RegistryPinged`].
    WatchRegistries {
        cluster: ClusterId,
        /// The hosts of the registries that services run from.
        hosts: BTreeSet<String>,
    },
    /// Sends queries: images, task histories, records.
    SendQueries {
        cluster: ClusterId,
        /// The queries to send.
        wants: BTreeSet<FactQuery>,
    },
    /// Starts the sampler of usage, whose readings come with the next queries; a failure is answered by a notice.
    StartSampler { cluster: ClusterId },
    /// Connects a cluster that was only listed so far.
    Connect { cluster: ClusterId },
    /// Reads the swarm again, at once.
    Refresh { cluster: ClusterId },
    /// Follows the logs of services, one reading at a time; answered by [`Msg::Log`].
    FollowLogs {
        cluster: ClusterId,
        /// The number of the reading, for the answers.
        log: u64,
        services: Vec<ServiceId>,
        /// The time of the first line; `None` begins with the last lines of each task.
        since: Option<Time>,
    },
    /// Reads the last log lines of a task; answered by [`Msg::TaskLog`].
    ReadTaskLog {
        cluster: ClusterId,
        /// The task's id.
        task: String,
    },
    /// Keeps reading the ends of the logs of these tasks, and of no others; answered by [`Msg::TaskOutput`]. The first reading
    /// waits a moment, so that a cursor which passes a row reads nothing.
    FollowOutput { cluster: ClusterId, tasks: Vec<String> },
    /// Reads the values of the parts of a step, for the terminal alone; answered by [`Msg::ValuesRead`].
    ReadValues { cluster: ClusterId, step: Box<ImageStep> },
    /// Reads the limits and variables of a service, and the value of one; answered by [`Msg::VariablesRead`].
    ReadVariables { cluster: ClusterId, service: ServiceId, reveal: Option<String> },
    /// Hands a hotfix to the engine's client, which writes nothing yet; answered by [`Msg::HotfixProposed`].
    ProposeHotfix { cluster: ClusterId, service: ServiceId, edits: Vec<Hotfix> },
    /// Compares a release with the swarm; answered by [`Msg::ReleaseProposed`].
    ProposeRelease { cluster: ClusterId, choice: ReleaseChoice },
    /// Saves lines of a log to a file; answered by a notice.
    SaveLog {
        /// The name of the file, without its extension.
        name: String,
        /// The file's text.
        text: String,
    },
    /// Calls the operator by the terminal's bell or a notification with this text.
    Notify(String),
    /// Gives the terminal back to the shell, and stops the process until it is continued.
    Suspend,
    /// Leaves the terminal to the command with these words, until it ends.
    Shell(Vec<String>),
    /// Stops following the log.
    StopLogs,
    /// Reads the files of an image from its layers, one image at a time; answered by [`Msg::Files`].
    ReadFiles {
        cluster: ClusterId,
        /// The image's reference.
        image: String,
        /// The details of the image on each of its platforms, with the layers.
        abouts: Vec<Arc<ImageInfo>>,
    },
    /// Stops reading files.
    StopFiles,
    /// Loads the draft of a group's pins; answered by [`Msg::Draft`].
    LoadDraft { cluster: ClusterId, group: GroupKey },
    /// Saves the draft of a group's pins.
    SaveDraft {
        cluster: ClusterId,
        group: GroupKey,
        /// The text of the draft.
        text: String,
    },
    /// Deletes the draft of a group's pins.
    DropDraft { cluster: ClusterId, group: GroupKey },
    /// Saves a plan to a file; answered by a notice.
    SavePlan {
        /// The name of the file, without its extension.
        name: String,
        /// The file's text.
        text: String,
    },
    /// Applies a plan, or takes over a change that was left unfinished; answered by [`Msg::ChangeStarted`] or
    /// [`Msg::ChangeRefused`].
    Execute { cluster: ClusterId, admitted: Admitted, mode: ExecutionPolicy },
    /// Sends an order to a running change.
    OperatorCommand { cluster: ClusterId, change: ChangeId, order: OperatorCommand },
    /// Uses these credentials for a registry from now on, in this process only; answered by [`Msg::LoggedIn`].
    Login {
        /// The cluster that they are for.
        cluster: ClusterId,
        /// The registry's host.
        host: String,
        user: String,
        /// The password or an access token.
        password: Redacted,
    },
    /// Records on this machine what happened in a cluster, or that it is being watched.
    Record { cluster: ClusterId, recording: Recording },
    /// Saves the layout of the console for the next one.
    SaveLayout(String),
    /// Copies a text to the operator's clipboard.
    Copy(String),
    /// Redraws the whole screen.
    Redraw,
    /// Ends the console.
    Quit,
}

/// A use of the mouse, in cells of the screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MouseInput {
    /// A click with the left button.
    Click {
        /// The column, from 0.
        column: u16,
        /// The row, from 0.
        row: u16,
    },
    /// A turn of the wheel; true for down.
    Wheel(bool),
}

impl MouseInput {
    /// Converts an event of the terminal; `None` for what has no use here.
    pub fn from_event(event: MouseEvent) -> Option<Self> {
        match event.kind {
            MouseEventKind::Down(MouseButton::Left) => Some(Self::Click { column: event.column, row: event.row }),
            MouseEventKind::ScrollDown => Some(Self::Wheel(true)),
            MouseEventKind::ScrollUp => Some(Self::Wheel(false)),
            _ => None,
        }
    }
}
