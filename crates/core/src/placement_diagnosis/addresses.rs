//! Tasks that stay `new`: a task gets an address in each of its networks before the scheduler sees it.

use super::{PlacementRemedy, RemedyAction};
use crate::sanitize::quoted;
use crate::swarm::Service;
use crate::world::World;

pub(super) const REASON: &str = "no network address yet";

pub(super) const NOTE: &str = "a task stays in state New until it has an address in each of its networks, whatever room the \
                               nodes have; only the leader's log says why it gets none";

/// Proposes more addresses in the networks of a service.
pub(super) fn remedy(world: &World, service: &Service) -> PlacementRemedy {
    let own = service.names.networks.iter().map(|id| world.network_name(id).flatten().unwrap_or(id));
    let mut networks: Vec<String> = own.map(str::to_owned).collect();
    let command = match networks.as_slice() {
        [one] if !service.uses_ingress() => {
            format!(
                "docker service update --network-rm {} --network-add NETWORK {}",
                quoted(one),
                quoted(&service.name)
            )
        }
        _ => String::new(),
    };
    networks.extend(service.uses_ingress().then(|| "ingress".to_owned()));
    let text = format!(
        "network {} likely has no free address: run fewer tasks in it, or move the service to one with a larger subnet",
        networks.join(" or ")
    );
    PlacementRemedy { action: RemedyAction::Other, text, command }
}
