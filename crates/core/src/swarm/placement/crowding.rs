//! The competition for room: whether a task still finds a place after others were placed in the worst way for it.

use super::{NodeLoad, NodeLoads};
use crate::swarm::{Node, Service};

/// Something that other tasks can use up on each node, until a task no longer fits.
struct Scarcity {
    /// The amount that the other tasks take together.
    demand: u128,
    /// The least amount that keeps the task off each node.
    blocks: Vec<u128>,
}

/// The step of the shares of a demand.
const WHOLE: u128 = 1_000_000_000;

impl NodeLoads<'_> {
    /// Returns whether a further task of a service finds a place, wherever the scheduler puts the others before.
    ///
    /// `nodes` are those that accept it now, and `others` has the service of each other task. `false` only says that
    /// there may be a way to keep it out.
    pub(crate) fn always_fits(&self, service: &Service, others: &[&Service], nodes: &[&Node]) -> bool {
        let scarce = self.scarcities(service, others, nodes);
        if let [only] = scarce.as_slice() {
            return only.blocks.iter().fold(0, |sum: u128, block| sum.saturating_add(*block)) > only.demand;
        }
        // Each node is kept closed by the cheapest scarcity, and each demand can be spent once.
        let cheapest = |at: usize| {
            let shares = scarce.iter().map(|one| one.blocks[at].saturating_mul(WHOLE) / one.demand);
            shares.min().unwrap_or(u128::MAX)
        };
        let spent = (0..nodes.len()).map(cheapest).fold(0, u128::saturating_add);
        scarce.is_empty() || spent > WHOLE * scarce.len() as u128
    }

    /// Lists what the other tasks take that this one needs too: resources, host ports, places of its service.
    fn scarcities(&self, service: &Service, others: &[&Service], nodes: &[&Node]) -> Vec<Scarcity> {
        let needs = &service.needs;
        let none = NodeLoad::default();
        let load = |node: &Node| self.0.get(&node.id).unwrap_or(&none);
        let mut scarce = Vec::new();
        for (kind, needed) in needs.reserved.each().filter(|(_, needed)| *needed > 0) {
            let taken =
                others.iter().map(|other| u128::from(other.needs.reserved.of(&kind))).filter(|taken| *taken > 0);
            let (least, most) = (taken.clone().min().unwrap_or(1), taken.clone().max().unwrap_or(1));
            let blocks = nodes.iter().map(|node| match &node.offer.resources {
                None => u128::MAX,
                Some(offered) => {
                    let free = offered.of(&kind).saturating_sub(load(node).reserved.of(&kind));
                    let block = u128::from(free.saturating_sub(needed)) + 1;
                    // Tasks are not divisible.
                    if least == most { block.div_ceil(least) * least } else { block.max(least) }
                }
            });
            scarce.push(Scarcity { demand: taken.sum(), blocks: blocks.collect() });
        }
        let shares_port = |other: &&&Service| other.needs.ports.iter().any(|port| needs.ports.contains(port));
        let demand = others.iter().filter(shares_port).count() as u128;
        scarce.push(Scarcity { demand, blocks: vec![1; nodes.len()] });
        if needs.max_per_node > 0 {
            let present = |node: &Node| load(node).services.get(&service.id).map_or(0, |own| own.tasks);
            let free = |node: &&Node| u128::from(needs.max_per_node.saturating_sub(present(node)));
            let demand = others.iter().filter(|other| other.id == service.id).count() as u128;
            scarce.push(Scarcity { demand, blocks: nodes.iter().map(free).collect() });
        }
        scarce.retain(|one| one.demand > 0);
        scarce
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::sample;
    use crate::swarm::{HostModePort, Resources};

    const GB: u64 = 1_000_000_000;

    fn node(name: &str, memory: u64) -> Node {
        let mut node = sample::node(name);
        node.offer.resources = Some(Resources { nano_cpus: 8 * GB, memory, ..Resources::default() });
        node
    }

    fn service(name: &str, memory: u64, max_per_node: u64, port: bool) -> Service {
        let mut service = sample::service(name, "r/a:1");
        service.needs.reserved.memory = memory;
        service.needs.max_per_node = max_per_node;
        service.needs.ports = if port { vec![HostModePort { number: 80, protocol: "tcp".into() }] } else { Vec::new() };
        service
    }

    #[test]
    fn together_or_not() {
        let (heavy, light) = (service("heavy", 3 * GB, 0, false), service("light", 0, 0, false));
        let (single, port) = (service("single", 0, 1, false), service("port", 0, 0, true));
        for (task, others, nodes, fits) in [
            (&heavy, vec![], 1, true),
            (&heavy, vec![&heavy], 1, false),
            (&heavy, vec![&heavy], 2, true),
            (&heavy, vec![&light; 9], 1, true),
            (&light, vec![&heavy; 9], 1, true),
            (&single, vec![&single, &heavy], 2, true),
            (&single, vec![&single, &single], 2, false),
            (&port, vec![&port], 1, false),
            (&port, vec![&port], 2, true),
        ] {
            let nodes: Vec<Node> = (0..nodes).map(|at| node(&at.to_string(), 4 * GB)).collect();
            let nodes: Vec<&Node> = nodes.iter().collect();
            assert_eq!(NodeLoads::default().always_fits(task, &others, &nodes), fits, "{} {others:?}", task.name);
        }
    }

    /// Returns whether the task fits after the others were placed on the nodes that `choices` prefers.
    fn placed(nodes: &[Node], others: &[Service], task: &Service, choices: &[usize]) -> bool {
        let mut taken: Vec<Vec<&Service>> = vec![Vec::new(); nodes.len()];
        let accepts = |taken: &Vec<&Service>, node: &Node, one: &Service| {
            let memory: u64 = taken.iter().map(|other| other.needs.reserved.memory).sum();
            let own = taken.iter().filter(|other| other.id == one.id).count() as u64;
            memory + one.needs.reserved.memory <= node.offer.resources.as_ref().unwrap().memory
                && (one.needs.max_per_node == 0 || own < one.needs.max_per_node)
                && (one.needs.ports.is_empty() || taken.iter().all(|other| other.needs.ports.is_empty()))
        };
        for (other, choice) in others.iter().zip(choices) {
            let order = (0..nodes.len()).map(|at| (at + choice) % nodes.len());
            if let Some(at) = order.into_iter().find(|at| accepts(&taken[*at], &nodes[*at], other)) {
                taken[at].push(other);
            }
        }
        nodes.iter().zip(&taken).any(|(node, taken)| accepts(taken, node, task))
    }

    proptest! {
        /// What always fits does, in whatever way the others are placed before.
        #[test]
        fn no_way_keeps_out_what_always_fits(
            memories in prop::collection::vec(1_u64..9, 1..4),
            tasks in prop::collection::vec((0_usize..3, 0_u64..5, 0_u64..3, any::<bool>()), 1..7),
            choices in prop::collection::vec(0_usize..4, 7),
        ) {
            let nodes: Vec<Node> = memories.iter().enumerate().map(|(at, gb)| node(&at.to_string(), gb * GB)).collect();
            // Tasks of one service are equal.
            let kinds: Vec<Service> = tasks.iter().map(|(kind, ..)| {
                let (_, memory, most, port) = tasks.iter().find(|(other, ..)| other == kind).unwrap();
                service(&kind.to_string(), memory * GB, *most, *port)
            }).collect();
            let (task, others) = kinds.split_first().unwrap();
            let alone: Vec<&Node> = nodes.iter().filter(|node| placed(std::slice::from_ref(*node), &[], task, &[])).collect();
            let listed: Vec<&Service> = others.iter().collect();
            if !alone.is_empty() && NodeLoads::default().always_fits(task, &listed, &alone) {
                prop_assert!(placed(&nodes, others, task, &choices));
            }
        }
    }
}
