//! Findings for a plan that restarts several members of a database without a gate between the restarts. Blocked steps
//! do not count.

use crate::finding::{Code, Finding, Severity};
use crate::plan::Step;
use crate::planner::order::database_members::databases;
use crate::planner::order::precautions::has_health_check;
use crate::planner::{Draft, Inputs, NAMED};
use crate::swarm::safety_labels::READY_LABEL;
use crate::swarm::{GroupKind, MemberRole, ROLE, Service};
use crate::text::command::Flag;
use crate::text::join_names;

/// Adds a finding if the plan restarts several members of a database whose roles pinnace cannot check.
pub(crate) fn note_members(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let is_watched = |step: &Step| step.via().is_some() || step.is_member();
    for places in
        databases(input, draft, |step| step.action.is_active() && step.effect.restarts > 0 && !is_watched(step))
    {
        let members: Vec<(&Step, &Service)> =
            places.iter().map(|at| &draft.steps[*at]).filter_map(|step| Some((step, input.service(step)?))).collect();
        if input.group.kind != GroupKind::Database {
            draft.findings.extend(unwatched_members(input, &members));
        } else if members.iter().any(|(_, member)| MemberRole::of(member) == MemberRole::Unknown) {
            let finding = input.finding(
                Severity::Info,
                Code::RolesUnknown,
                "pinnace does not know which instance is the primary",
            );
            let label = format!("set the service label `{ROLE}` to `primary` or `replica`");
            let hint = "restart the primary last (" + Flag::Order + format!("), or {label}");
            draft.findings.push(finding.hint(hint));
        }
    }
}

/// Warns that the members of a database in a stack restart without any check of their roles or replication.
fn unwatched_members(input: &Inputs<'_>, members: &[(&Step, &Service)]) -> Option<Finding> {
    // The order does not matter if all members are down.
    members.iter().find(|(_, service)| !super::runs_none(input.world, service))?;
    let names: Vec<&str> = members.iter().map(|(step, _)| step.member.as_str()).collect();
    let has_labels = members.iter().any(|(_, service)| MemberRole::of(service) == MemberRole::Primary);
    let unknown = if has_labels {
        "their roles come from labels only, and pinnace cannot check their replication"
    } else {
        "pinnace does not know their roles, and cannot check their replication"
    };
    let checks: Vec<Option<bool>> =
        members.iter().map(|(step, member)| has_health_check(input, step, member)).collect();
    let health = match checks.iter().filter(|check| **check == Some(false)).count() {
        0 if checks.contains(&None) => "; with no known health check, a member counts as ready as soon as it starts",
        0 => "",
        all if all == checks.len() => "; with no health check, a member counts as ready as soon as it starts",
        _ => "; those without a health check count as ready as soon as they start",
    };
    let message = format!("these services seem to form one database cluster: {unknown}{health}");
    let label =
        if has_labels { String::new() } else { format!("; label the primary `{ROLE}=primary` to restart it last") };
    let hint = "pause after each member ("
        + Flag::Step
        + format!(") until it has caught up, or set a `{READY_LABEL}` command to check that{label}");
    Some(Finding::new(Severity::Warning, Code::RolesUnknown, join_names(&names, NAMED), message).hint(hint))
}
