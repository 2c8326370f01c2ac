//! How each service of a wait stands.

use std::collections::BTreeMap;

use pinnace_core::change::ServiceEffect;
use pinnace_core::change::Wait;
use pinnace_core::rollout::awaited::Standing;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{Probe, ProbeAnswer};
use pinnace_core::text::command::Command;
use pinnace_core::time::{Time, span};

use crate::cli::args::OnErrors;
use crate::cli::connect::session::Session;
use crate::out::{Text, Tone};

/// How one service stands.
#[derive(Default)]
pub(super) struct Row {
    pub name: String,
    pub outcome: WaitEnd,
    pub text: String,
    pub probed: Probed,
    /// Set if its rollout stopped through no fault of its revision, which a rollback would mark as failed.
    pub is_paused: bool,
    /// Set if its tasks work, and the rest of its update waits for an operator.
    pub is_halted: bool,
    /// Set if its text is the error that it logs.
    pub tells_error: bool,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum WaitEnd {
    Done,
    TooEarly,
    /// Docker keeps starting a job.
    Repeats,
    /// Its release is blamed for the errors that it logs.
    Erring,
    #[default]
    Open,
    Failed,
}

impl WaitEnd {
    pub fn label(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::TooEarly => "too-early",
            Self::Repeats | Self::Erring => "needs-attention",
            Self::Open => "timed-out",
            Self::Failed => "failed",
        }
    }
}

/// The answers of the tasks that are up.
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

/// Gives the services whose release is blamed for errors the outcome that the operator has chosen for that.
pub(super) fn blame_errors(
    rows: &mut BTreeMap<ServiceId, Row>,
    effects: &BTreeMap<String, ServiceEffect>,
    chosen: OnErrors,
) {
    let outcome = match chosen {
        OnErrors::Fail => WaitEnd::Erring,
        OnErrors::RollBack => WaitEnd::Failed,
        OnErrors::Report => return,
    };
    for row in rows.values_mut() {
        if let Some(harm) =
            effects.get(&row.name).filter(|effect| effect.is_broken()).and_then(ServiceEffect::describe_harm)
        {
            row.outcome = outcome;
            row.text = harm;
            row.tells_error = true;
        }
    }
}

pub(super) fn live_line(rows: &BTreeMap<ServiceId, Row>) -> Text {
    let done = rows.values().filter(|row| row.outcome == WaitEnd::Done).count();
    let open = rows.values().find(|row| row.outcome == WaitEnd::Open);
    let doing = open.map(|row| format!("{}: {}", row.name, row.text)).unwrap_or_default();
    Text::from(format!("  {done} of {} done  ", rows.len())) + Tone::Quiet.of(doing)
}

/// Adds the probe to the standing of a service, and words the result.
pub(super) async fn judge(
    session: &Session,
    id: &ServiceId,
    name: &str,
    standing: Standing,
    probe: Option<&Probe>,
    probed: &mut Probed,
) -> (WaitEnd, String) {
    let (settings, now) = (&session.config.settings, session.cluster.docker.clock().now());
    if !matches!(
        standing,
        Standing::Works(_) | Standing::TooEarly(_) | Standing::Settles(_) | Standing::Waits(Wait::MonitorPeriod)
    ) {
        *probed = Probed::Unasked;
    } else if let Some(probe) = probe.filter(|_| !matches!(probed, Probed::Passed)) {
        match session.cluster.probe_service(probe, id, &settings.probe_image).await {
            Err(why) => return (WaitEnd::Open, format!("probe {probe}: {why}")),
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
                    (WaitEnd::Failed, format!("the probe {probe} fails: {answer}"))
                } else {
                    (WaitEnd::Open, format!("probe {probe}: {answer}"))
                };
            }
        }
    }
    match standing {
        Standing::Waits(wait) => (WaitEnd::Open, wait.standalone()),
        Standing::Settles(settle) => (WaitEnd::Open, format!("watching the tasks for {}", span(settle))),
        Standing::Failed(why) => (WaitEnd::Failed, why),
        Standing::Paused(why) => {
            (WaitEnd::Failed, format!("{why}; {} continues the update", Command::FinishUpdate(name.to_owned())))
        }
        Standing::TooEarly(why) => (WaitEnd::TooEarly, why),
        Standing::Repeated(surplus) => {
            (if surplus.goes_on { WaitEnd::Repeats } else { WaitEnd::Done }, surplus.describe())
        }
        Standing::Completed => (WaitEnd::Done, "no run has failed".to_owned()),
        Standing::Works(settle) => {
            let probe = probe.map(|probe| format!(", and probe {probe} passed")).unwrap_or_default();
            (WaitEnd::Done, format!("no task has failed for {}{probe}", span(settle)))
        }
    }
}
