//! The protection of a cluster against changes, from flags and configuration, and what a protected one asks of a command.

use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};

use super::clusters::{ClusterChoice, ClusterEndpoint, ClusterReach, context_names, contexts};
use super::session::Session;
use crate::cli::Exit;
use crate::cli::args::SharedApplyArgs;
use pinnace_core::plan::Plan;
use pinnace_core::sanitize::clean;
use pinnace_engine::docker::DockerError;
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
    if read_only { WriteProtection::ReadOnly } else { WriteProtection::of(settings, &tables, &names) }
}

/// Returns the tables of the configuration for a cluster, that of its name first.
pub fn tables<'s>(settings: &'s Settings, name: &str, addresses: &[String]) -> Vec<&'s ClusterSettings> {
    let has_address = |one: &&ClusterSettings| {
        ClusterEndpoint::configured(one).is_ok_and(|known| known.addresses().iter().any(|at| addresses.contains(at)))
    };
    let named = settings.clusters.iter().filter(|one| one.name == name);
    named.chain(settings.clusters.iter().filter(|one| one.name != name).filter(has_address)).collect()
}

/// Returns the protection of the session's swarm under any address, for a watch that goes on while the swarm does not answer.
pub async fn guard_of_swarm(session: &Session) -> (WriteProtection, String) {
    ask_guarded_clusters(session).await.unwrap_or_else(|_| (session.guard, session.name.clone()))
}

/// Finds a stricter protection under another address: asks the guarded clusters and contexts whether they are this swarm, and
/// warns of those that do not answer.
async fn ask_guarded_clusters(session: &Session) -> Result<(WriteProtection, String), DockerError> {
    let settings = &session.config.settings;
    let mut found = (session.guard, session.name.clone());
    let configured = settings.clusters.iter().map(|one| (ClusterChoice::configured(one), one.swarm.as_ref()));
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
            None => session.out.note(&clean(&format!(
                "warning: guarded cluster {name} does not answer, so it is not known whether this is the same swarm; \
                 hint: set its `swarm` in the configuration"
            ))),
        }
    }
    Ok(found)
}

/// Asks a cluster for the id of its swarm; `None` if no manager says it.
async fn swarm_of(choice: &ClusterChoice) -> Option<String> {
    let Ok(ClusterReach::Endpoint(endpoint)) = &choice.reach else { return None };
    let info = tokio::time::timeout(PATIENCE, endpoint.connect(true).ok()?.info()).await.ok()?.ok()?;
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

/// Prints what a protected cluster needs before this plan is applied; `None` if nothing is missing.
pub async fn plan_obstacle(session: &Session, plan: &Plan, how: &SharedApplyArgs) -> Option<Exit> {
    let questions =
        if plan.returns_to_what_ran() { GuardQuestions::None } else { GuardQuestions::NameAndReason(&how.reason) };
    obstacle(session, how.ack.cluster.as_deref(), questions).await
}

/// Prints what a protected cluster needs before something is written; `None` if nothing is missing. `named` is the cluster that
/// the operator named.
pub async fn obstacle(session: &Session, named: Option<&str>, questions: GuardQuestions<'_>) -> Option<Exit> {
    let locked_by = session.config.settings.locked_by.as_ref();
    // The mistake that locks was printed when the configuration was read.
    for warning in session.warnings.iter().filter(|warning| Some(*warning) != locked_by) {
        session.out.note(&clean(&format!("warning: {warning}").replace('\n', "; ")));
    }
    if let Some(mistake) = locked_by {
        let text = format!("not started: cluster {} is read-only here: the configuration has a mistake", session.name);
        session.out.failure(&text, &format!("correct {}; `pinnace config check` lists all mistakes", mistake.place()));
        return Some(Exit::Choice);
    }
    let (guard, name) = match ask_guarded_clusters(session).await {
        Ok(found) => found,
        Err(fault) => {
            let text = format!("not started: cannot check whether this swarm is a guarded one: {}", fault.why());
            session.out.failure(&text, &fault.hint());
            return Some(Exit::Unusable);
        }
    };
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
