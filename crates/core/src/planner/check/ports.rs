//! The ports of the routing mesh that a deploy moves between services. The engine gives each to one service only.

use std::collections::BTreeSet;

use crate::finding::{Code, Finding, Severity};
use crate::planner::check::Checked;
use crate::planner::{Draft, Inputs};
use crate::swarm::{Port, PublishMode, PublishedPort, Service, member_of};
use crate::text::sanitize::{clean, quoted};

pub(crate) fn claims(ports: &[PublishedPort]) -> BTreeSet<Port> {
    ports.iter().filter_map(|port| port.claim(PublishMode::Ingress)).collect()
}

pub(crate) fn published(service: &Service) -> BTreeSet<Port> {
    claims(&service.names.ports)
}

/// Refuses the ports that no order of the steps frees in time.
pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>) -> Checked {
    let mut checked = Checked::default();
    let Some(proposal) = input.proposal.filter(|_| input.deploys_file()) else { return checked };
    let results = || proposal.services.iter().map(|proposed| &proposed.after);

    for after in results() {
        let own = input.world.services.get(&after.id).map(published).unwrap_or_default();
        for port in &published(after) - &own {
            let mut holders = results().chain(input.world.services.values()).filter(|other| other.name != after.name);
            let Some(holder) = holders.find(|other| published(other).contains(&port)) else { continue };
            let (why, hint) = match draft.claimed_ports.get(&holder.name) {
                Some(claimed) if claimed.contains(&port) => ("", "give one of them another port".to_owned()),
                Some(claimed) if claimed.is_disjoint(&own) => continue,
                Some(_) => (
                    ", which waits for a port of this one",
                    "swap them in two deploys, by way of a third port".to_owned(),
                ),
                None if proposal.removed.contains(&holder.id) => (
                    ", which is removed only once the rest works",
                    format!("deploy without that port first, or run `docker service rm {}`", quoted(&holder.name)),
                ),
                None => ("", "choose another port".to_owned()),
            };
            let message = format!("port {port} belongs to {}{why}", clean(&holder.name));
            checked
                .findings
                .push(Finding::new(Severity::Error, Code::EngineRefuses, member_of(after), message).hint(hint));
        }
    }
    checked
}
