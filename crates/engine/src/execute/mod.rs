//! The executor, which applies a plan to a swarm. Start at [`execute`].
//!
//! A *change* is a plan that is being applied. It is stored as two Docker configs, so it can be finished through any
//! manager: the *record* holds the plan, and the *ticket* holds the state. The process that runs the change is its
//! *owner*, and keeps a *lease* on the ticket by writing heartbeats. Every write to the swarm is announced in the
//! ticket first. `docs/development/journal-format.md` describes the protocol.
//!
//! The executor decides nothing itself. Its events are folded into a `Progress`, and `next(plan, progress, policy)` in
//! `pinnace_core::change` decides what happens next. The only other input is an *order*: a command from the operator,
//! such as stop or roll back. The main loop hands each step to a *driver*, which consults the step's *gates*. A
//! *takeover* continues another owner's change with the same loop, using the policy from the record and the progress
//! from the ticket.
//!
//! - `start.rs` claims a new change, and `resume.rs` takes over an unfinished one.
//! - `main_loop.rs` runs the change, and `run.rs` holds its state.
//! - `lease.rs` writes the ticket.
//! - `drivers/` performs each kind of step, and `gates/` has the checks before and after a step.
//! - `watch.rs` waits for steps to converge, within the limits in `deadline.rs`.
//! - `effects.rs` and `relapse.rs` look for failures that appear after a step has finished.
//! - `concurrent_checks.rs` detects interference by other operators.
//! - `failed_output.rs` and `pull_failures.rs` explain failures.
//! - `releases.rs` stores releases, and `jobs.rs` tracks helper jobs.
//! - `edited_object.rs` reads the service or node that a step edits, and retries failed reads.
//! - `event_log.rs` writes the change's events to pinnace's own log.

mod concurrent_checks;
mod deadline;
mod drivers;
mod edited_object;
mod effects;
mod event_log;
mod failed_output;
mod gates;
mod jobs;
mod lease;
mod main_loop;
mod pull_failures;
mod relapse;
mod releases;
mod resume;
mod run;
mod start;
mod watch;

use std::time::Duration;

pub use main_loop::RunOutcome;
use pinnace_core::admission::Admitted;
use pinnace_core::change::{ChangeEvent, ExecutionPolicy, PolicyChoice, SentCommand};
use pinnace_core::journal::ChangeTicket;
use pinnace_core::settings::Settings;
use pinnace_core::swarm::id::ChangeId;
use pinnace_core::text::command::Command;
use pinnace_core::world::CutOff;
pub use resume::TakeoverRefusal;
use tokio::sync::mpsc;

use crate::cluster::Cluster;
use crate::docker::DockerError;
use crate::process::Process;

#[derive(Clone, Debug)]
pub struct ExecuteOptions {
    /// What to do when a step fails, whether to pause between steps, and whether the operator can be asked questions.
    pub mode: ExecutionPolicy,
    /// How long tasks must stay up before a step counts as done.
    pub settle: Duration,
    /// How long a step may wait for something that will not happen automatically, before the step counts as stuck.
    pub stuck: Duration,
    /// The image of the helper job that sends probe requests.
    pub probe_image: String,
    pub by: String,
    /// The options that the operator chose explicitly, as opposed to defaults. Set by [`Self::with`].
    pub chosen: PolicyChoice,
    /// True if a new deploy, rather than an operator, is taking over the change. Such a takeover neither answers open
    /// questions nor skips failed steps.
    pub is_rerun: bool,
    /// The boot-clock time at which unfinished steps time out. While a deadline is set, stuck steps keep waiting until
    /// then. Rollbacks ignore the deadline.
    pub deadline: Option<Duration>,
}

impl ExecuteOptions {
    /// Builds the default options from the settings, with the user of `process` as the operator.
    pub fn new(process: &Process, settings: &Settings, mode: ExecutionPolicy) -> Self {
        Self {
            mode,
            settle: settings.settle(),
            stuck: settings.stuck(),
            probe_image: settings.probe_image.clone(),
            by: process.operator(),
            chosen: PolicyChoice::default(),
            is_rerun: false,
            deadline: None,
        }
    }

    #[must_use]
    pub fn with(mut self, chosen: PolicyChoice) -> Self {
        self.mode.on_failure = chosen.on_failure.unwrap_or(self.mode.on_failure);
        self.settle = chosen.settle_seconds.map_or(self.settle, Duration::from_secs);
        self.stuck = chosen.stuck_seconds.map_or(self.stuck, Duration::from_secs);
        Self { chosen, ..self }
    }
}

/// A change that has passed the checks of `admit`, such as read-only mode, and is ready for [`execute`].
#[derive(Clone, Debug)]
pub struct ExecutionStart {
    admitted: Admitted,
    change: ChangeId,
    /// For a takeover, the unfinished change's plan and progress from the journal. `None` for a new change.
    unfinished: Option<Box<resume::Unfinished>>,
}

impl ExecutionStart {
    /// Prepares a change for execution. `change` comes from [`change_id`].
    ///
    /// For a takeover, reads the change from the journal and waits to see whether its owner is still alive. The wait is
    /// skipped if `is_silent` returns true, meaning that the caller has already watched the ticket long enough.
    ///
    /// # Errors
    /// Fails if the change cannot be taken over. Nothing has been written in that case.
    pub async fn prepare(
        cluster: &Cluster,
        admitted: Admitted,
        change: ChangeId,
        is_silent: impl Fn(&ChangeTicket) -> bool,
    ) -> Result<Self, TakeoverRefusal> {
        let unfinished = match admitted.takeover() {
            Some(takeover) => Some(Box::new(resume::unfinished(cluster, takeover, is_silent).await?)),
            None => None,
        };
        Ok(Self { admitted, change, unfinished })
    }
}

/// The channels through which a front end sends orders to a running change and receives its events.
pub struct ChangeChannels {
    /// The operator's orders, read between steps and while waiting. Once the sender is dropped, the change detaches
    /// when it needs an answer to a question.
    pub orders: mpsc::UnboundedReceiver<SentCommand>,
    /// Receives every event of the change, in order. The channel is unbounded so that a slow reader never delays the
    /// change.
    pub events: mpsc::UnboundedSender<ChangeEvent>,
}

/// The reason why a change did not start. No service or node was updated. The front ends add the words
/// "not started".
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StartRefusal {
    /// The swarm has changed since the plan was made. `moved` describes the difference.
    #[error("the plan is stale: {moved}")]
    Stale { moved: String },
    /// The group has an unfinished change.
    #[error("change {change} by {by} is not finished")]
    GroupBusy { change: String, by: String },
    #[error("the change could not be recorded in the journal: {why}")]
    NotJournaled { why: String },
    /// The swarm rejected the change's record, which is the first journal entry to be written.
    #[error("the journal cannot be written: {}", .0.why())]
    JournalRefused(DockerError),
    /// The change was claimed, but another operator took it over before its first step.
    #[error("{by} took over the change before its first step")]
    Lost { by: String },
    /// The group's latest change was made by a newer version of pinnace.
    #[error("change {change} was made by a newer version of pinnace")]
    Newer { change: String },
    /// The next change number is taken by a config that is not a readable change.
    #[error("config {config} occupies the next change number, but is not a readable change")]
    NumberBlocked { config: String },
    /// The journal is inconsistent: the unfinished change's ticket (its progress) points to the record (the plan) of a
    /// different change.
    #[error("change {change} cannot be resumed: its journal record belongs to another change")]
    Misplaced { change: String },
    /// The write that claims the change got no clear answer, so it may or may not have succeeded.
    #[error("{why}; no service was changed, but this attempt may appear in the history")]
    Unknown { why: String },
    /// The swarm's leader cannot reach a majority of the managers.
    #[error("{}", .0.describe())]
    CutOff(CutOff),
    #[error("{}", .0.why())]
    Fault(DockerError),
}

impl StartRefusal {
    pub fn hint(&self) -> String {
        match self {
            Self::Stale { .. } => "plan again, and look at what changed".into(),
            Self::GroupBusy { change, .. } => {
                format!(
                    "wait for that change; if it was interrupted, finish it with {}",
                    Command::Resume(change.clone(), Vec::new())
                )
            }
            Self::NotJournaled { .. } => {
                "free some disk space, or fix the state folder: pinnace records a change before starting it".into()
            }
            Self::Lost { .. } => "watch the change: the other operator controls it now".into(),
            Self::Newer { .. } => "update pinnace: it does not modify changes made by a newer version".into(),
            Self::NumberBlocked { .. } | Self::Misplaced { .. } => {
                format!("{} shows what a repair would remove", Command::ShowJournalRepair)
            }
            Self::Unknown { .. } => {
                format!(
                    "check {}; the next change to this stack or service marks the attempt as abandoned",
                    Command::History(None)
                )
            }
            Self::JournalRefused(fault) if matches!(fault.status(), Some(401 | 403 | 405 | 501)) => {
                "if you may not create configs, use `--journal disk` to keep the journal on this machine only".into()
            }
            Self::CutOff(cut_off) => cut_off.hint(),
            Self::JournalRefused(fault) | Self::Fault(fault) => fault.hint(),
        }
    }
}

/// Runs a change until it ends, is detached, or loses its lease. An update request that has been sent is never
/// cancelled.
///
/// # Errors
/// Fails if the change cannot start. Nothing of its plan has been posted in that case.
pub async fn execute(
    cluster: Cluster,
    start: ExecutionStart,
    options: ExecuteOptions,
    control: ChangeChannels,
) -> Result<RunOutcome, StartRefusal> {
    let ExecutionStart { admitted, change, unfinished } = start;
    let cluster = if admitted.plan().refresh { cluster.around(&admitted.plan().group) } else { cluster };
    let (mut run, begun) = if let Some(unfinished) = unfinished {
        let (order, unanswered) = (unfinished.order, unfinished.unanswered_failures());
        Box::pin(releases::recall_values(&cluster, admitted.plan())).await;
        let mut run = resume::begin(cluster, *unfinished, admitted.reason(), options, control).await?;
        run.is_acknowledged = admitted.takeover().is_some_and(|takeover| takeover.is_acknowledged);
        let begun = run.resume_with(order, &unanswered).await;
        (run, begun)
    } else {
        resume::make_way(&cluster, admitted.plan(), &options, &control).await?;
        let mut run = start::begin(cluster, &admitted, change, options, control).await?;
        let begun = run.record_is_there().await;
        (run, begun)
    };
    let outcome = match begun {
        Ok(()) => Box::pin(run.carry_on()).await,
        Err(lost) => Err(lost),
    };
    Ok(outcome.unwrap_or_else(|lost| run.lease_lost(lost)))
}

/// Returns the existing change's id for a takeover, and a new id otherwise.
pub fn change_id(process: &Process, admitted: &Admitted) -> ChangeId {
    admitted.takeover().map_or_else(|| process.new_change(), |takeover| takeover.change.clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_may_make_no_configs_is_told_of_the_journal_on_disk() {
        let hint = |status| {
            let message = "authorization denied by plugin".to_owned();
            StartRefusal::JournalRefused(DockerError::Http { what: "writing to the journal".into(), status, message })
                .hint()
        };
        assert!(hint(403).contains("`--journal disk`"), "{}", hint(403));
        assert!(!hint(500).contains("--journal"), "{}", hint(500));
    }
}
