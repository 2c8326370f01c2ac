//! Reports what stopping or starting tasks does to a database cluster: a primary that stops, or a lost majority.

use crate::finding::{Code, Finding, Severity};
use crate::planner::check::CheckResult;
use crate::planner::interruptions::{How, Interruption, interruptions};
use crate::planner::{Draft, Inputs, NAMED, about};
use crate::swarm::safety_labels::STEP_DOWN_LABEL;
use crate::swarm::{Service, is_postgres};
use crate::text::join_names;
use crate::world::exposure::{Ballot, Exposure, Voters};

/// Reports the plan's risks to database primaries and to cluster majorities.
pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>) -> CheckResult {
    let mut checked = CheckResult::default();
    let all = interruptions(input, draft);
    let mut weighed: Vec<Voters<'_>> = Vec::new();
    for interruption in &all {
        let primary = unguarded_primary(input, draft, interruption, &all);
        checked.findings.extend(primary.map(|finding| interruption.attach(finding, draft)));
        if !weighed.iter().any(|voters| voters.includes(interruption.service)) {
            weighed.extend(Voters::of(input.world, interruption.service));
        }
    }
    checked.findings.extend(weighed.iter().filter_map(|voters| lost_majority(input, voters, &all)));
    checked
}

/// Reports a step that stops a database primary without a switchover.
fn unguarded_primary(
    input: &Inputs<'_>,
    draft: &Draft<'_>,
    interruption: &Interruption<'_>,
    all: &[Interruption<'_>],
) -> Option<Finding> {
    let (exposure, step) = (Exposure::of(input.world, interruption.service), &draft.steps[interruption.at]);
    if !interruption.stops_member() || step.via().is_some() || step.guards(&interruption.service.id) || !exposure.runs()
    {
        return None;
    }
    let followers = exposure.followers();
    let goes_too =
        |follower: &&Service| all.iter().any(|other| other.service.id == follower.id && other.how == interruption.how);
    // `roles-unknown` already covers an update of several members, and an operator who stops all members expects writes
    // to stop.
    let is_told =
        if interruption.how == How::Restart { followers.iter().any(goes_too) } else { followers.iter().all(goes_too) };
    if followers.is_empty() || is_told {
        return None;
    }
    let message = "the primary stops without a switchover: writes stop until it is back or a replica takes over";
    // A pgEdge instance fails over automatically.
    if is_postgres(interruption.service) || input.is_rollback() {
        return Some(about(interruption.service, Severity::Info, Code::WritesStop, message));
    }
    let hint = format!("switch over first, or give the service the label `{STEP_DOWN_LABEL}`");
    Some(about(interruption.service, Severity::Warning, Code::WritesStop, message).hint(hint))
}

/// Warns if so many voting members of a cluster, such as etcd, would be down at once that the rest lose their majority.
fn lost_majority(input: &Inputs<'_>, voters: &Voters<'_>, all: &[Interruption<'_>]) -> Option<Finding> {
    let (mut running, mut least) = (voters.running, voters.running);
    for voter in all.iter().filter(|interruption| voters.includes(interruption.service)) {
        let health = input.world.health(&voter.service.id)?;
        let left = running.saturating_sub(voter.at_once.min(health.running));
        match voter.how {
            // Restarting a cluster's only member is no worse than restarting any other single-task service.
            How::Restart if voters.members == 1 => {}
            // The next step starts only after the tasks of this step are running.
            How::Restart => {
                if health.running > 0 {
                    least = least.min(left);
                }
                running += health.desired.saturating_sub(health.running);
            }
            How::Start => running += 1,
            How::Drain { .. } | How::Shrink | How::Stop => (running, least) = (left, least.min(left)),
        }
    }
    if !voters.has_majority(voters.running) || voters.has_majority(least) {
        return None;
    }
    let (code, cluster, harm) = match voters.ballot {
        Ballot::Etcd => (Code::EtcdMajority, "etcd cluster", "Patroni would demote its primary"),
        Ballot::Sentinel => (Code::MajorityLost, "Sentinel group", "no failover would be possible"),
        Ballot::ReplicaSet(_) => (Code::MajorityLost, "replica set", "writes would stop"),
    };
    let mut names: Vec<&str> = voters.services.iter().map(|service| service.name.as_str()).collect();
    names.sort_unstable();
    let message = format!("{least} of {} members of this {cluster} would run: no majority, so {harm}", voters.members);
    let hint = if least == 0 && voters.running == voters.members {
        "make sure that nothing needs the cluster in the meantime"
    } else {
        "start the other members first, or stop fewer of them"
    };
    Some(Finding::new(Severity::Warning, code, join_names(&names, NAMED + 1), message).hint(hint))
}
