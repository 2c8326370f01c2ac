//! Decides which services of the same product form one cluster. They count as one cluster unless their specs show that
//! they are separate.

use super::Service;

/// True if two services may be able to reach each other, through a shared network or through their nodes' ports.
fn may_connect(left: &Service, right: &Service) -> bool {
    let is_on_node = |service: &Service| service.names.networks.is_empty() || !service.names.ports.is_empty();
    let shares_network = left.names.networks.iter().any(|id| right.names.networks.iter().any(|other| other == id));
    shares_network || is_on_node(left) || is_on_node(right)
}

/// True if the environment variables or arguments of either service name the other service as a host.
fn are_linked(left: &Service, right: &Service) -> bool {
    let names = |from: &Service, to: &Service| to.names.aliases.iter().any(|alias| from.names.hosts.contains(alias));
    left.id != right.id && (names(left, right) || names(right, left))
}

/// Returns the services in `alike` that may belong to the same database cluster as `service`, judging by their networks
/// and by the host names in their specs.
pub(crate) fn cluster_members<'a>(service: &Service, alike: impl Iterator<Item = &'a Service>) -> Vec<&'a Service> {
    let reachable: Vec<&Service> = alike.filter(|other| may_connect(service, other)).collect();
    let mut unlinked = reachable.clone();
    unlinked.retain(|other| other.id != service.id);
    let mut linked: Vec<&Service> = unlinked.extract_if(.., |other| are_linked(service, other)).collect();
    if linked.is_empty() {
        return reachable;
    }
    while let Some(member) = linked.pop() {
        linked.extend(unlinked.extract_if(.., |other| are_linked(member, other)));
    }
    // Services that name only each other form a separate cluster. A service that names no peer stays, because a file
    // may list its peers.
    reachable.into_iter().filter(|member| !unlinked.iter().any(|other| are_linked(member, other))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::PublishedPort;
    use crate::swarm::host_names::HostNames;

    /// Reads `NAME/NETWORKS/ARGUMENT`; the network `port` stands for a published port.
    fn service(text: &str) -> Service {
        let parts: Vec<&str> = text.split('/').collect();
        let mut service = sample::service(parts[0], "etcd:3");
        service.names.aliases = [parts[0]].into_iter().collect();
        service.names.networks = parts[1].split('+').filter(|name| *name != "port").map(str::to_owned).collect();
        if parts[1].ends_with("port") {
            service.names.ports = PublishedPort::of_endpoint(&serde_json::json!({ "Ports": [{ "TargetPort": 2380 }] }));
        }
        service.names.hosts = HostNames::in_spec(std::iter::empty(), parts[2..].iter().copied());
        service
    }

    #[test]
    fn services_are_one_cluster_unless_their_specs_part_them() {
        for (services, expected) in [
            ("a1/ a2/ a3/", "a1 a2 a3"),
            ("a1/x a2/x+y b1/y b2/y", "a1 a2"),
            ("a1/x+port a2/y+port", "a1 a2"),
            ("a1/x/a1:2380,a2:2380 a2/x b1/x/b1:2380,b2:2380 b2/x", "a1 a2"),
            ("a1/x/a2:6379 a2/x a3/x/a2:6379 b1/x/b2:6379 b2/x", "a1 a2 a3"),
            ("a1/x/a2:2380 a2/x a3/x", "a1 a2 a3"),
            ("a1/x/a1:2380 a2/x/a3:2380 a3/x", "a1 a2 a3"),
        ] {
            let all: Vec<Service> = services.split(' ').map(service).collect();
            let names: Vec<&str> =
                cluster_members(&all[0], all.iter()).iter().map(|member| member.name.as_str()).collect();
            assert_eq!(names.join(" "), expected, "{services}");
        }
    }
}
