//! Checks the published ports that a deploy moves between services or points to a new target port. A port in the
//! routing mesh can belong to only one service.

use std::collections::BTreeMap;

use crate::finding::{Code, Finding, Severity};
use crate::planner::check::CheckResult;
use crate::planner::{Draft, Inputs, about};
use crate::swarm::safety_labels::PROBE_LABEL;
use crate::swarm::{Port, PortClaims, Probe, PublishMode, PublishedPort, Service, member_of};
use crate::text::sanitize::clean;

fn excludes(claims: &PortClaims, port: &Port, mode: PublishMode) -> bool {
    claims.get(port).is_some_and(|held| held.excludes(mode))
}

/// Reports an error for each newly published port that conflicts with another service's port, unless some order of the
/// steps frees the port first. Also warns if a published port stops leading to the container port that the service's
/// probe checks.
pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>) -> CheckResult {
    let mut checked = CheckResult::default();
    if !input.deploys_file() {
        return checked;
    }
    let results = || draft.proposed(input).map(|proposed| &proposed.after);
    let mut holders: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for service in results().chain(input.world.services.values()) {
        for (port, mode) in service.port_claims() {
            holders.entry(port).or_default().push((service, mode));
        }
    }
    for after in results() {
        checked.findings.extend(input.world.services.get(&after.id).and_then(|before| unprobed(before, after)));
        let own = input.world.services.get(&after.id).map_or_default(Service::port_claims);
        for (port, mode) in after.port_claims().into_iter().filter(|(port, mode)| own.get(port) != Some(mode)) {
            let holder = holders[&port].iter().find(|(other, held)| other.name != after.name && held.excludes(mode));
            let Some((holder, _)) = holder else { continue };
            let (why, hint) = match draft.claimed_ports.get(&holder.name) {
                Some(claimed) if excludes(claimed, &port, mode) => {
                    ("", "give one of the two services another port".to_owned())
                }
                Some(claimed) if !own.iter().any(|(port, mode)| excludes(claimed, port, *mode)) => continue,
                Some(_) => (
                    ", which in turn needs a port of this service",
                    "swap the ports in two deploys, using a third port".to_owned(),
                ),
                None if draft.steps.iter().any(|step| step.removes_service() && step.is_on(&holder.id)) => continue,
                None => ("", "choose another port".to_owned()),
            };
            let message = format!("port {port} is already published by {}{why}", clean(&holder.name));
            checked
                .findings
                .push(Finding::new(Severity::Error, Code::EngineRefuses, member_of(after), message).hint(hint));
        }
    }
    checked
}

/// Warns if the deploy points a published port away from the container port that the probe checks.
fn unprobed(before: &Service, after: &Service) -> Option<Finding> {
    let probe = Probe::of_label(after)?;
    let probed = Probe::of_label(before).map_or(probe.port, |earlier| earlier.port);
    let port = after.names.ports.iter().find(|port| {
        let led_there = |old: &PublishedPort| old.published == port.published && old.leads_to_tcp(probed);
        port.protocol == "tcp"
            && port.target != probed
            && port.target != probe.port
            && before.names.ports.iter().any(led_there)
    })?;
    let message = format!("published port {port:#} no longer targets port {}, which the probe checks", probe.port);
    let hint = format!("correct the service's `ports`, or point `{PROBE_LABEL}` to port {}", port.target);
    Some(about(after, Severity::Warning, Code::PortUnprobed, message).hint(hint))
}
