//! The admission of a verb's writes: finds the guard of the swarm, and turns what [`pinnace_core::admission`] asks for into a hint.
//!
//! A guard follows the id of its swarm, because a swarm has many addresses, and during an incident the configured one is down. The
//! configuration names that id: ids that were remembered on disk would not be on the other managers.

use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use pinnace_core::admission::{Acknowledgement, Admitted, Consent, Guard, Need, Request, admit};
use pinnace_core::finding::{Code, Severity};
use pinnace_core::plan::Plan;
use pinnace_core::planner::PlanDraft;
use pinnace_core::settings::WriteProtection;
use pinnace_core::text::command::Command;
use pinnace_core::text::sanitize::quoted;
use pinnace_engine::docker::DockerError;

use super::clusters::{ClusterChoice, ClusterReach, contexts, guard_of, tables};
use super::session::Session;
use crate::cli::args::SharedApplyArgs;
use crate::cli::{Exit, Failure};

/// The time that a protected cluster has to say whether it is the one to be changed.
const IDENTITY_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns what the flags agree to.
pub fn consent(how: &SharedApplyArgs) -> Consent {
    Consent {
        warnings: how.ack.warnings.as_ref().is_some_and(Vec::is_empty),
        acknowledged: how.ack.warnings.clone().unwrap_or_default(),
        unverified: how.ack.unverified,
        partial: how.partial,
        cluster: how.ack.cluster.clone(),
        reason: how.reason.clone(),
    }
}

/// Admits a change.
///
/// # Errors
/// The first thing that it needs, with the flag that gives it.
pub async fn admit_change(session: &Session, request: Request<'_>, how: &SharedApplyArgs) -> Result<Admitted, Failure> {
    let (protection, cluster) = &guard_before_write(session).await?;
    let guard = Guard { cluster, protection: *protection, ..session.own_guard() };
    let (Request::Apply { draft: PlanDraft { plan, .. }, .. } | Request::TakeOver { plan, .. }) = request;
    admit(request, guard, &consent(how))
        .map_err(|needs| guard_refusal(&needs[0], cluster).unwrap_or_else(|| plan_refusal(&needs[0], plan, how)))
}

/// Admits a write to the journal that is no change; `named` is the cluster that the operator named.
///
/// # Errors
/// If the cluster is read-only, or protected and not named.
pub async fn admit_journal_write(session: &Session, named: Option<&str>) -> Result<(), Failure> {
    let (protection, cluster) = &guard_before_write(session).await?;
    let guard = Guard { cluster, protection: *protection, ..session.own_guard() };
    guard.journal_need(named).and_then(|need| guard_refusal(&need, cluster)).map_or(Ok(()), Err)
}

/// Returns whether a verb stores releases. To enable them was the consent for a protected cluster too.
pub async fn stores_releases(session: &Session) -> bool {
    session.cluster.docker.keeps_releases()
        && ask_guarded_clusters(session).await.is_ok_and(|(guard, _)| guard != WriteProtection::ReadOnly)
}

/// Gives a session the protection that its swarm has under any address, for a watch that goes on while the swarm does not answer.
pub async fn guarded(session: Session) -> Session {
    let guard = ask_guarded_clusters(&session).await.map_or(session.guard, |(guard, _)| guard);
    Session { guard, ..session }
}

/// Explains a need of the cluster of this name; `None` for a need of the plan.
fn guard_refusal(need: &Need, cluster: &str) -> Option<Failure> {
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
    Some(Failure { message: format!("not started: {why}"), hint, exit: Exit::Choice })
}

fn plan_refusal(need: &Need, plan: &Plan, how: &SharedApplyArgs) -> Failure {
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
        // Each error has its own hint.
        _ if plan.count(Severity::Error) > 0 => ("", Exit::Trouble),
        Need::Unverified(_) => (
            "check above which nodes have the image; add `--unverified` to continue without the registry",
            Exit::Choice,
        ),
        _ => (acknowledge.as_str(), Exit::Choice),
    };
    Failure { message: format!("not started: {need}"), hint: hint.to_owned(), exit }
}

/// Returns the swarm's protection with the name of the cluster that has it.
async fn guard_before_write(session: &Session) -> Result<(WriteProtection, String), Failure> {
    ask_guarded_clusters(session).await.map_err(|fault| Failure {
        message: format!("not started: cannot check whether a guard applies to this swarm: {}", fault.why()),
        ..fault.into()
    })
}

/// Finds a stricter protection under another address: asks the guarded clusters and contexts whether they are this swarm, and
/// warns of those that do not answer.
async fn ask_guarded_clusters(session: &Session) -> Result<(WriteProtection, String), DockerError> {
    let settings = &session.config.settings;
    let mut found = (session.guard, session.name.clone());
    let configured =
        settings.clusters.iter().map(|cluster| (ClusterChoice::configured(cluster), cluster.swarm.as_ref()));
    let is_other = |context: &ClusterChoice| tables(settings, "", &context.addresses()).is_empty();
    let contexts = contexts().into_iter().filter(|context| !context.addresses().is_empty() && is_other(context));
    let stricter = |(choice, swarm): (ClusterChoice, _)| {
        let guard = guard_of(settings, &choice.name, &choice.addresses(), false);
        (guard > session.guard).then_some((guard, choice, swarm))
    };
    let others: Vec<_> = configured.chain(contexts.map(|context| (context, None))).filter_map(stricter).collect();
    if others.is_empty() {
        return Ok(found);
    }
    let own = session.cluster.docker.info().await?;
    let own = &own.engine.swarm;
    let ask = async |(guard, choice, configured): (WriteProtection, ClusterChoice, Option<&String>)| {
        // The configuration may name a swarm that the cluster had before.
        let answer = if configured == Some(own) { None } else { swarm_of(&choice).await };
        (guard, choice.name, answer.or_else(|| configured.cloned()))
    };
    let mut answers: FuturesUnordered<_> = others.into_iter().map(ask).collect();
    while let Some((guard, name, swarm)) = answers.next().await {
        match swarm {
            Some(swarm) if swarm == *own && guard > found.0 => found = (guard, name),
            Some(_) => {}
            None => session.out.warn(
                &format!(
                    "guarded cluster {name} is not responding, so pinnace cannot check whether its guard \
                 applies to this swarm"
                ),
                "set `swarm` for that cluster in the configuration",
            ),
        }
    }
    Ok(found)
}

/// Asks a cluster for the id of its swarm; `None` if no manager says it.
async fn swarm_of(choice: &ClusterChoice) -> Option<String> {
    let Ok(ClusterReach::Endpoint(endpoint)) = &choice.reach else { return None };
    let info = tokio::time::timeout(IDENTITY_TIMEOUT, endpoint.connect(true).ok()?.info()).await.ok()?.ok()?;
    // A manager without a leader does not name its swarm.
    Some(info.engine.swarm).filter(|id| !id.is_empty() || info.state == "inactive")
}
