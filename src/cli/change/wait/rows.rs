//! Tracks the state of each service during `pinnace wait`.

use std::collections::BTreeMap;
use std::fmt;

use pinnace_core::change::{ServiceEffect, Wait};
use pinnace_core::rollout::awaited::AwaitedStatus;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{Probe, ProbeAnswer};
use pinnace_core::text::command::Command;
use pinnace_core::time::{Time, span};
use pinnace_pages::{Text, Tone};

use crate::cli::args::OnErrors;
use crate::cli::connect::session::Session;

#[derive(Default)]
pub(super) struct WaitRow {
    pub name: String,
    pub outcome: WaitEnd,
    pub status: RowStatus,
    pub probed: Probed,
    /// True if the rollout paused for a reason other than the new revision. A rollback must not mark that revision as
    /// failed.
    pub is_paused: bool,
    /// True if the new tasks work, but the rest of the update waits for an operator.
    pub is_halted: bool,
    /// True if `status` is an error that the service logs.
    pub tells_error: bool,
}

/// What a service is doing, or how its rollout ended.
#[derive(Default)]
pub(super) enum RowStatus {
    #[default]
    Unchecked,
    Waiting(Wait),
    Described(String),
}

impl fmt::Display for RowStatus {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unchecked => Ok(()),
            Self::Waiting(wait) => out.write_str(&wait.standalone()),
            Self::Described(text) => out.write_str(text),
        }
    }
}

impl RowStatus {
    pub fn describe_timeout(&self) -> String {
        match self {
            Self::Waiting(wait) => format!("timed out: {wait}"),
            Self::Unchecked | Self::Described(_) => format!("timed out: {self}"),
        }
    }
}

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum WaitEnd {
    Done,
    TooEarly,
    /// Docker keeps restarting a job.
    Repeats,
    /// The service needs attention, but the deploy is not blamed.
    Outage,
    /// The service logs errors that are attributed to its new revision.
    LogsErrors,
    #[default]
    Open,
    Failed,
}

impl WaitEnd {
    pub fn label(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::TooEarly => "too-early",
            Self::Repeats | Self::Outage | Self::LogsErrors => "needs-attention",
            Self::Open => "timed-out",
            Self::Failed => "failed",
        }
    }
}

/// The latest result of probing a service's running tasks.
#[derive(Clone, Copy, Default)]
pub(super) enum Probed {
    #[default]
    Unasked,
    Passed,
    Wrong {
        answer: ProbeAnswer,
        rounds: u32,
        since: Time,
    },
}

/// Marks the rows of the services whose new revision is blamed for logged errors. `chosen` is the value of
/// `--on-errors`, which decides the outcome of those rows.
pub(super) fn blame_errors(
    rows: &mut BTreeMap<ServiceId, WaitRow>,
    effects: &BTreeMap<String, ServiceEffect>,
    chosen: Option<OnErrors>,
) {
    let outcome = match chosen {
        None | Some(OnErrors::Fail) => WaitEnd::LogsErrors,
        Some(OnErrors::RollBack) => WaitEnd::Failed,
        Some(OnErrors::Report) => return,
    };
    for row in rows.values_mut() {
        if let Some(harm) =
            effects.get(&row.name).filter(|effect| effect.is_broken()).and_then(ServiceEffect::describe_harm)
        {
            row.outcome = outcome;
            row.status = RowStatus::Described(harm);
            row.tells_error = true;
        }
    }
}

pub(super) fn live_line(rows: &BTreeMap<ServiceId, WaitRow>) -> Text {
    let done = rows.values().filter(|row| row.outcome == WaitEnd::Done).count();
    let open = rows.values().find(|row| row.outcome == WaitEnd::Open);
    let doing = open.map_or_default(|row| format!("{}: {}", row.name, row.status));
    Text::from(format!("  {done} of {} done  ", rows.len())) + Tone::Quiet.of(doing)
}

/// Runs the service's probe once its tasks are up, and combines the answer with the state of the rollout. Returns the
/// outcome and its description.
pub(super) async fn judge(
    session: &Session,
    id: &ServiceId,
    name: &str,
    standing: AwaitedStatus,
    probe: Option<&Probe>,
    probed: &mut Probed,
) -> (WaitEnd, RowStatus) {
    let (settings, now) = (&session.config.settings, session.cluster.docker.clock().now());
    if !matches!(
        standing,
        AwaitedStatus::Works(_)
            | AwaitedStatus::TooEarly(_)
            | AwaitedStatus::Settles(_)
            | AwaitedStatus::Waits(Wait::MonitorPeriod)
    ) {
        *probed = Probed::Unasked;
    } else if let Some(probe) = probe.filter(|_| !matches!(probed, Probed::Passed)) {
        match session.cluster.probe_service(probe, id, &settings.probe_image).await {
            Err(why) => return (WaitEnd::Open, RowStatus::Described(format!("probe {probe}: {why}"))),
            Ok(None) => *probed = Probed::Passed,
            Ok(Some(answer)) => {
                let (rounds, since) = match *probed {
                    Probed::Wrong { answer: last, rounds, since } => {
                        (if last == answer { rounds + 1 } else { 1 }, since)
                    }
                    _ => (1, now),
                };
                *probed = Probed::Wrong { answer, rounds, since };
                let is_final = answer.is_final(rounds, now.since(since), Some(settings.stuck()));
                return if is_final {
                    (WaitEnd::Failed, RowStatus::Described(format!("the probe {probe} fails: {answer}")))
                } else {
                    (WaitEnd::Open, RowStatus::Described(format!("probe {probe}: {answer}")))
                };
            }
        }
    }
    let (outcome, text) = match standing {
        AwaitedStatus::Waits(wait) => return (WaitEnd::Open, RowStatus::Waiting(wait)),
        AwaitedStatus::Settles(settle) => (WaitEnd::Open, format!("watching the tasks for {}", span(settle))),
        AwaitedStatus::Failed(why) => (WaitEnd::Failed, why),
        AwaitedStatus::Paused(why) => {
            (WaitEnd::Failed, format!("{why}; {} continues the update", Command::FinishUpdate(name.to_owned())))
        }
        AwaitedStatus::TooEarly(why) => (WaitEnd::TooEarly, why),
        AwaitedStatus::Repeated(surplus) => {
            (if surplus.goes_on { WaitEnd::Repeats } else { WaitEnd::Done }, surplus.describe())
        }
        AwaitedStatus::Completed => (WaitEnd::Done, "no run has failed".to_owned()),
        AwaitedStatus::Works(settle) => {
            let probe = probe.map_or_default(|probe| format!(", and probe {probe} passed"));
            (WaitEnd::Done, format!("no task has failed for {}{probe}", span(settle)))
        }
    };
    (outcome, RowStatus::Described(text))
}
