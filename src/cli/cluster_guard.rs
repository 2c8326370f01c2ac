//! The protection of a cluster against changes, from flags and configuration, and what a protected one asks of a command.

use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};

use super::Exit;
use super::args::SharedApplyArgs;
use super::clusters::{ClusterChoice, ClusterEndpoint, ClusterReach, context_names, known};
use super::session::Session;
use pinnace_core::finding::Severity;
use pinnace_core::plan::{Plan, PlanKind};
use pinnace_core::sanitize::clean;
use pinnace_tui::config::{ClusterSettings, Settings};
use pinnace_tui::state::WriteProtection;

/// The time that a protected cluster has to say whether it is the one to be changed.
const PATIENCE: Duration = Duration::from_secs(3);

/// Returns the strictest protection of a cluster: by its name, by the tables of the configuration with its name or one of its
/// addresses, and by the names of Docker's contexts with one of them.
pub fn guard_of(settings: &Settings, name: &str, addresses: &[String], read_only: bool) -> WriteProtection {
    let tables = tables(settings, name, addresses);
    let mut names: Vec<String> = tables.iter().map(|table| table.name.clone()).collect();
    names.push(name.to_owned());
    if !settings.guards.is_empty() {
        names.extend(context_names(addresses));
    }
    let guards = || settings.guards.iter().filter(|guard| names.iter().any(|name| guard.is_for(name)));
    if read_only || tables.iter().any(|table| table.read_only) || guards().any(|guard| guard.read_only) {
        WriteProtection::ReadOnly
    } else if tables.iter().any(|table| table.protected) || guards().any(|guard| guard.protected) {
        WriteProtection::Protected
    } else {
        WriteProtection::None
    }
}

/// Returns the tables of the configuration for a cluster, that of its name first.
pub fn tables<'s>(settings: &'s Settings, name: &str, addresses: &[String]) -> Vec<&'s ClusterSettings> {
    let has_address = |one: &&ClusterSettings| {
        ClusterEndpoint::configured(one).is_ok_and(|known| known.addresses().iter().any(|at| addresses.contains(at)))
    };
    let named = settings.clusters.iter().filter(|one| one.name == name);
    named.chain(settings.clusters.iter().filter(|one| one.name != name).filter(has_address)).collect()
}

/// Finds a stricter protection under another address: asks the guarded clusters and contexts whether they are this swarm, and
/// warns of those that do not answer.
pub async fn guard_of_swarm(session: &Session) -> (WriteProtection, String) {
    let mut found = (session.guard, session.name.clone());
    let stricter = |choice: ClusterChoice| {
        let Ok(ClusterReach::Endpoint(endpoint)) = choice.reach else { return None };
        let guard = guard_of(&session.config.settings, &choice.name, &endpoint.addresses(), false);
        (guard > session.guard).then_some((guard, choice.name, endpoint))
    };
    let others: Vec<_> = known(&session.config).into_iter().filter_map(stricter).collect();
    if others.is_empty() {
        return found;
    }
    let Ok(own) = session.cluster.docker.info().await else { return found };
    let mut answers: FuturesUnordered<_> = others.iter().map(async |other| (other, swarm_of(&other.2).await)).collect();
    while let Some(((guard, name, _), swarm)) = answers.next().await {
        match swarm {
            Some(swarm) if swarm == own.engine.swarm && *guard > found.0 => found = (*guard, name.clone()),
            Some(_) => {}
            None => session.out.note(&clean(&format!(
                "warning: guarded cluster {name} does not answer, so it is not known whether this is the same swarm; \
                 hint: set its `swarm` in the configuration"
            ))),
        }
    }
    found
}

/// Returns the id of a cluster's swarm, by the configuration or by one of its managers; `None` if nobody says it.
async fn swarm_of(endpoint: &ClusterEndpoint) -> Option<String> {
    let docker = endpoint.connect(true).ok()?;
    if let Some(id) = docker.expected_swarm() {
        return Some(id.to_owned());
    }
    let info = tokio::time::timeout(PATIENCE, docker.info()).await.ok()?.ok()?;
    // A manager without a leader does not name its swarm.
    Some(info.engine.swarm).filter(|id| !id.is_empty() || info.state == "inactive")
}

/// The answers that a protected cluster asks for before something is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GuardQuestions<'a> {
    /// None: the write returns to what ran.
    None,
    /// The name of the cluster.
    Name,
    /// The name and a reason, which is this one.
    NameAndReason(&'a str),
}

/// Prints what a protected cluster needs before this plan is applied; `None` if nothing is missing. A rollback without warnings
/// returns to what ran, and needs nothing.
pub async fn plan_obstacle(session: &Session, plan: &Plan, how: &SharedApplyArgs) -> Option<Exit> {
    let returns = plan.kind == PlanKind::Rollback && plan.count(Severity::Warning) == 0;
    let questions = if returns { GuardQuestions::None } else { GuardQuestions::NameAndReason(&how.reason) };
    obstacle(session, how.ack.cluster.as_deref(), questions).await
}

/// Prints what a protected cluster needs before something is written; `None` if nothing is missing. `named` is the cluster that
/// the operator named.
pub async fn obstacle(session: &Session, named: Option<&str>, questions: GuardQuestions<'_>) -> Option<Exit> {
    // A guard may be among what the configuration does not say as it was meant.
    session
        .warnings
        .iter()
        .for_each(|warning| session.out.note(&clean(&format!("warning: {warning}").replace('\n', "; "))));
    let (guard, name) = guard_of_swarm(session).await;
    if guard == WriteProtection::ReadOnly {
        let hint = "leave out `--read-only`, or ask who set `read_only` in the configuration";
        session.out.failure(&format!("not started: cluster {name} is read-only here"), hint);
        return Some(Exit::Choice);
    }
    if guard == WriteProtection::None || questions == GuardQuestions::None {
        return None;
    }
    if named != Some(name.as_str()) {
        let hint = format!("name it if you mean it: `--ack-cluster {name}`");
        session.out.failure(&format!("not started: cluster {name} is protected"), &hint);
    } else if matches!(questions, GuardQuestions::NameAndReason(reason) if reason.trim().is_empty()) {
        let text = format!("not started: cluster {name} is protected, and a change needs a reason");
        session.out.failure(&text, "add one: `--reason TEXT`");
    } else {
        return None;
    }
    Some(Exit::Choice)
}
