//! The execution of a plan by the protocol in `docs/development/journal-format.md`: every step is journaled before it is made, steps
//! follow one another, and each decision comes from the plan or from an order.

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
    /// The reaction to a failed step, the pauses between steps, and whether questions can be asked.
    pub mode: ExecutionPolicy,
    /// The time that tasks have to stay up before a step is done.
    pub settle: Duration,
    /// The time that a step may wait for something that will not happen automatically, before it counts as stuck.
    pub stuck: Duration,
    /// The image of the job that asks a probe.
    pub probe_image: String,
    pub by: String,
    /// What of this the operator chose; set by [`Self::with`].
    pub chosen: PolicyChoice,
    /// Set if the next deploy takes the change over, and no operator: it answers no question, and passes over no failure.
    pub is_rerun: bool,
    /// The time by the boot clock at which the way forward fails. Until then, being stuck ends nothing.
    pub deadline: Option<Duration>,
    /// Set if a step of a deploy fails when its release is blamed for logged errors.
    pub fails_on_errors: bool,
}

impl ExecuteOptions {
    /// Returns the options that the settings give to a change by the operator of a process.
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
            fails_on_errors: false,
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

/// An admitted change that is ready to be executed.
#[derive(Clone, Debug)]
pub struct ExecutionStart {
    admitted: Admitted,
    change: ChangeId,
    /// The journal's entries for a change that is taken over.
    unfinished: Option<Box<resume::Unfinished>>,
}

impl ExecutionStart {
    /// Prepares a change under its id from [`change_id`]. For a takeover, it reads the change from the journal and waits for a sign
    /// of life from its owner, unless `is_silent` says that the caller has watched that ticket long enough.
    ///
    /// # Errors
    /// If the change cannot be taken over; nothing was written.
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

/// The channels of a running change: orders in, events out.
pub struct ChangeChannels {
    /// The operator's orders, read between steps and while waiting. When the sender is dropped, a question ends in a
    /// detachment.
    pub orders: mpsc::UnboundedReceiver<SentCommand>,
    /// All events in order; sending never waits.
    pub events: mpsc::UnboundedSender<ChangeEvent>,
}

/// The reason why a change did not start; nothing was posted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StartRefusal {
    /// The state that the plan was made from has changed.
    #[error("the plan is stale: {moved}")]
    Stale { moved: String },
    /// The group has an unfinished change.
    #[error("change {change} by {by} is not finished")]
    GroupBusy { change: String, by: String },
    #[error("not started, because the change could not be recorded in the journal: {why}")]
    NotJournaled { why: String },
    /// The swarm refused the record, which is written first.
    #[error("not started, because the journal cannot be written: {}", .0.why())]
    JournalRefused(DockerError),
    /// The change was claimed, but another operator took it over before its first step.
    #[error("{by} took over the change before its first step")]
    Lost { by: String },
    /// The group's newest change was made by a newer version of pinnace.
    #[error("change {change} was made by a newer version of pinnace")]
    Newer { change: String },
    /// An entry of the journal that is no change has the number that the change needs.
    #[error("not started: config {config} occupies the next change number, but is not a readable change")]
    NumberBlocked { config: String },
    /// The record of an unfinished change is that of another change.
    #[error("change {change} cannot be resumed: its journal record belongs to another change")]
    Misplaced { change: String },
    /// The claim may or may not have succeeded.
    #[error("not started: {why}; no service was changed, but this attempt may appear in the history")]
    Unknown { why: String },
    /// The leader does not reach a majority of the managers.
    #[error("not started: {}", .0.describe())]
    CutOff(CutOff),
    /// The cluster does not answer, or answers with an error.
    #[error("not started: {}", .0.why())]
    Fault(DockerError),
}

impl StartRefusal {
    pub fn hint(&self) -> String {
        match self {
            Self::Stale { .. } => "plan again, and look at what changed".into(),
            Self::GroupBusy { change, .. } => {
                format!("wait for that change, or finish it first: {}", Command::Resume(change.clone(), Vec::new()))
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

/// Executes a change until its end, a detachment or the loss of the lease.
///
/// A started POST is never cancelled.
///
/// # Errors
/// A refusal: nothing was posted.
pub async fn execute(
    cluster: Cluster,
    start: ExecutionStart,
    options: ExecuteOptions,
    control: ChangeChannels,
) -> Result<RunOutcome, StartRefusal> {
    let ExecutionStart { admitted, change, unfinished } = start;
    let (mut run, begun) = if let Some(unfinished) = unfinished {
        let (order, unanswered) = (unfinished.order, unfinished.unanswered_failures());
        Box::pin(releases::recall_values(&cluster, admitted.plan())).await;
        let mut run = resume::begin(cluster, *unfinished, admitted.reason(), options, control).await?;
        run.is_acknowledged = admitted.takeover().is_some_and(|takeover| takeover.is_acknowledged);
        let begun = run.resume_with(order, &unanswered).await;
        (run, begun)
    } else {
        resume::make_way(&cluster, admitted.plan(), &options, &control).await?;
        let not_kept = Box::pin(releases::keep_before(&cluster, admitted.plan(), options.settle)).await;
        let mut run = start::begin(cluster, &admitted, change, options, control).await?;
        if let Some(why) = not_kept {
            run.note_not_kept(why);
        }
        let begun = run.record_is_there().await;
        (run, begun)
    };
    let outcome = match begun {
        Ok(()) => Box::pin(run.carry_on()).await,
        Err(lost) => Err(lost),
    };
    Ok(outcome.unwrap_or_else(|lost| run.lease_lost(lost)))
}

/// Returns the id of the change that is taken over, or creates one for a new change.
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
