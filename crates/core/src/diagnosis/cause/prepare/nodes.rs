//! Collects the facts about the nodes on which a service fails, and the nodes on which it works.

use std::collections::BTreeSet;

use crate::diagnosis::cause::complaint::Complaint;
use crate::diagnosis::cause::rules::node::NodeFacts;
use crate::diagnosis::cause::trouble::Trouble;
use crate::swarm::NodeId;
use crate::swarm::postmortem::Topic;
use crate::swarm::reason::Fault;

/// Collects the nodes on which a service fails, and the nodes on which it works. Returns `None` unless the current
/// revision has failed twice in the same slot, in a swarm with several nodes.
///
/// One failure is not enough, because a single outage can end many tasks without any node being at fault.
pub(in crate::diagnosis::cause) fn nodes<'a>(trouble: &Trouble<'a>) -> Option<NodeFacts<'a>> {
    let (newest, earlier) = trouble.failures.split_first()?;
    let repeats = earlier.iter().any(|task| task.series() == newest.series());
    if trouble.is_replaced || !repeats || trouble.world.nodes.len() < 2 {
        return None;
    }
    let failing = trouble.failing_nodes();
    let may_be_local = is_about_machine(trouble) || trouble.topic().is_about_peer();
    let survivors = if may_be_local { trouble.survivors() } else { trouble.later_survivors() };
    let works_elsewhere = survivors.iter().any(|task| task.since < newest.since);
    Some(NodeFacts {
        service: trouble.service.id.clone(),
        working: trouble.working_nodes(),
        works_elsewhere,
        is_about_machine: is_about_machine(trouble),
        topic: trouble.topic(),
        is_reached_elsewhere: trouble.topic().is_about_peer()
            && (works_elsewhere || has_client_elsewhere(trouble, &failing)),
        failing,
    })
}

pub(in crate::diagnosis::cause) fn is_about_machine(trouble: &Trouble<'_>) -> bool {
    matches!(trouble.topic(), Topic::Disk | Topic::Machine)
        || trouble.failures.first().is_some_and(|task| task.reason().fault() == Fault::Node)
}

/// True if another service, on another node, can use the host that the failing service cannot connect to.
fn has_client_elsewhere(trouble: &Trouble<'_>, failing: &BTreeSet<&NodeId>) -> bool {
    let world = trouble.world;
    let named = Complaint::of_crashes(trouble).named_services().into_iter().flat_map(|server| world.clients_of(server));
    let hosts = trouble.last_words().into_iter().flat_map(|words| &words.addresses).map(|(host, _)| *host);
    // Only outside hosts are matched by name, because a service name means a different host on another network.
    let outside = hosts.filter(|host| world.answering(trouble.service, *host).next().is_none());
    let naming = outside.flat_map(|host| world.naming(host));

    // After its first crash, a client looks healthy until its second crash.
    let mut working = named
        .chain(naming)
        .filter(|client| world.is_serving(&client.id) && world.recurring_error(&client.id).is_none());
    working.any(|client| {
        world.timeline(client).survivors().filter_map(|task| task.node.as_ref()).any(|node| !failing.contains(node))
    })
}
