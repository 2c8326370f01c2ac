//! Admits a command's writes. Every command that writes gets its permission here.
//!
//! This module finds the swarm's *guard*, which says whether the swarm is protected or read-only, and calls
//! [`pinnace_core::admission`]. Admission returns a `Need` for anything that is missing, such as an acknowledgement.
//! Commands never prompt, so a need becomes an error whose hint names the flag to add.

use pinnace_core::admission::{Acknowledgement, Admitted, Consent, Guard, Need, Request, admit};
use pinnace_core::finding::{Code, Severity};
use pinnace_core::plan::Plan;
use pinnace_core::planner::PlanDraft;
use pinnace_core::settings::WriteProtection;
use pinnace_core::text::command::Command;
use pinnace_core::text::sanitize::quoted;
use pinnace_engine::docker::DockerError;

use super::guarded_swarms::{GuardedCluster, UNKNOWN_SWARM_HINT, describe_unknown_swarm};
use super::session::Session;
use crate::cli::args::SharedApplyArgs;
use crate::cli::failure::StartFailure;
use crate::cli::{Exit, Failure};

/// Collects what the operator has agreed to with flags such as `--ack` and `--partial`.
pub fn consent(how: &SharedApplyArgs) -> Consent {
    Consent {
        warnings: how.ack.warnings.iter().any(Acknowledgement::is_for_all),
        acknowledged: how.ack.warnings.clone(),
        unverified: how.ack.unverified,
        partial: how.partial,
        cluster: how.ack.cluster.clone(),
        reason: how.reason.clone(),
    }
}

/// Checks a change against the swarm's guard and the operator's flags, and returns the permission to execute the
/// change.
///
/// # Errors
/// If a requirement is not met. The error describes the first such requirement, and the flag that meets it.
pub async fn admit_change(
    session: &Session,
    request: Request<'_>,
    how: &SharedApplyArgs,
) -> Result<Admitted, StartFailure> {
    let (protection, cluster) = &guard_before_write(session).await?;
    let guard = Guard { cluster, protection: *protection, ..session.own_guard() };
    let (Request::Apply { draft: PlanDraft { plan, .. }, .. } | Request::TakeOver { plan, .. }) = request;
    admit(request, guard, &consent(how))
        .map_err(|needs| guard_refusal(&needs[0], cluster).unwrap_or_else(|| plan_refusal(&needs[0], plan, how)))
}

/// Admits a write that is not part of a change, such as recording a deploy in the journal. `named` is the value of
/// `--ack-cluster`.
///
/// # Errors
/// If the cluster is read-only, or is protected and `named` does not match.
pub async fn admit_journal_write(session: &Session, named: Option<&str>) -> Result<(), Failure> {
    let (protection, cluster) = &guard_before_write(session).await?;
    let guard = Guard { cluster, protection: *protection, ..session.own_guard() };
    guard
        .journal_need(named)
        .and_then(|need| guard_refusal(&need, cluster))
        .map_or(Ok(()), |refusal| Err(refusal.into()))
}

/// True if pinnace may store releases (snapshots of working specs): the feature is enabled, and the cluster is not
/// read-only. A protected cluster needs no confirmation, because turning releases on already needed one.
pub async fn stores_releases(session: &Session) -> bool {
    session.cluster.stores_releases()
        && ask_guarded_clusters(session).await.is_ok_and(|(guard, _)| guard != WriteProtection::ReadOnly)
}

/// Returns the session with the strictest protection that its swarm has under any address. If the swarm does not
/// answer, the session keeps its own protection, so that a long-running watch can still start.
pub async fn guarded(session: Session) -> Session {
    let guard = ask_guarded_clusters(&session).await.map_or(session.guard, |(guard, _)| guard);
    Session { guard, ..session }
}

/// Builds the error for an unmet requirement of the cluster's protection, such as a missing `--reason`. Returns `None`
/// for a requirement that comes from the plan, such as an unacknowledged warning.
fn guard_refusal(need: &Need, cluster: &str) -> Option<StartFailure> {
    let (why, hint) = match need {
        Need::Locked(mistake) => (
            format!("cluster {cluster} is read-only, because the configuration has an error"),
            format!("correct {}; {} lists all errors", mistake.place(), Command::CheckConfig),
        ),
        Need::ReadOnly => (
            format!("cluster {cluster} is set to read-only"),
            "remove `--read-only`, or ask whoever set `read_only` in the configuration".to_owned(),
        ),
        Need::ClusterName(_) => {
            (need.to_string(), format!("confirm the cluster's name with `--ack-cluster {cluster}`"))
        }
        Need::Reason(_) => (need.to_string(), "add `--reason TEXT`".to_owned()),
        _ => return None,
    };
    Some(Failure::new(Exit::Choice, why, hint).not_started())
}

fn plan_refusal(need: &Need, plan: &Plan, how: &SharedApplyArgs) -> StartFailure {
    let roles_unknown =
        plan.findings.iter().any(|found| found.is(Code::RolesUnknown) && found.severity == Severity::Warning);
    let list = match need {
        Need::DataChanged { .. } => Code::OneWayUpdate.name().to_owned(),
        _ => quoted(&Acknowledgement::list_for(plan)),
    };
    let step = if roles_unknown && !how.step { ", and `--step` to pause after each service" } else { "" };
    let acknowledge = format!("to go ahead anyway, add `--ack={list}`{step}");
    let (hint, exit) = match need {
        Need::Partial { .. } => ("correct the errors above; `--partial` applies the other steps", Exit::Choice),
        // Each error in the plan already has its own hint.
        _ if plan.count(Severity::Error) > 0 => ("", Exit::Trouble),
        Need::Unverified(_) => (
            "check above which nodes have the image; add `--unverified` to continue without the registry",
            Exit::Choice,
        ),
        _ => (acknowledge.as_str(), Exit::Choice),
    };
    Failure::new(exit, need.to_string(), hint).not_started()
}

/// Returns the swarm's strictest protection, and the name of the cluster that this protection is configured for.
async fn guard_before_write(session: &Session) -> Result<(WriteProtection, String), StartFailure> {
    ask_guarded_clusters(session).await.map_err(|fault| {
        let why = format!("cannot check whether a guard applies to this swarm: {}", fault.why());
        Failure::new(Exit::Unusable, why, fault.hint()).not_started()
    })
}

/// Looks for a stricter protection of this swarm under another address.
async fn ask_guarded_clusters(session: &Session) -> Result<(WriteProtection, String), DockerError> {
    let mut found = (session.guard, session.name.clone());
    let others = GuardedCluster::stricter_than(session.guard, &session.config.settings);
    if others.is_empty() {
        return Ok(found);
    }
    let own = session.cluster.docker.info().await?.engine.swarm;
    for guarded in GuardedCluster::identify(others, session, |id| id == own).await {
        if guarded.id.is_none() {
            session.out.warn(&describe_unknown_swarm(&guarded.cluster), UNKNOWN_SWARM_HINT);
        }
        if guarded.may_be(&own) && guarded.protection > found.0 {
            found = (guarded.protection, guarded.cluster);
        }
    }
    Ok(found)
}
