//! Detects a cluster that responds but is impaired: it has lost its quorum, does not confirm writes, or is slow. Each
//! state is derived from the cluster's own responses.

use super::{CallHealth, ConnectionState, FailedWrite, SlowAnswers, World};
use crate::swarm::{ManagerVotes, Node};
use crate::text::join_names;

/// The maximum number of managers that a message lists.
const NAMED: usize = 3;

/// How a cluster that still responds is impaired. The most serious variant is first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Degradation {
    /// The leader cannot reach a majority of the managers.
    CutOff(CutOff),
    /// Reads work, but a write was not confirmed. Only sending another write can show whether writes work again.
    WriteFailed(FailedWrite),
    Slow(SlowAnswers),
}

impl Degradation {
    /// Returns one or two words to show beside the cluster's name.
    pub fn label(&self) -> &'static str {
        match self {
            Self::CutOff(_) => "cut off",
            Self::WriteFailed(_) => "write failed",
            Self::Slow(_) => "slow",
        }
    }

    /// True if no change can be made while the cluster is in this state.
    pub fn blocks_changes(&self) -> bool {
        !matches!(self, Self::Slow(_))
    }

    /// Returns why no change can be made in this state; `None` if changes are still possible.
    pub fn obstacle(&self, offset: i32) -> Option<String> {
        match self {
            Self::CutOff(_) => Some(self.describe(offset)),
            // Only another attempt can show that writes work again.
            Self::WriteFailed(_) => Some(format!("{}; reload to try again", self.describe(offset))),
            Self::Slow(_) => None,
        }
    }

    /// Describes the state for the user. `offset` is the local time zone, in seconds east of UTC.
    pub fn describe(&self, offset: i32) -> String {
        let clock = |at: crate::time::Time| at.clock(offset)[..5].to_owned();
        match self {
            Self::CutOff(cut_off) => cut_off.describe(),
            Self::WriteFailed(write) => {
                format!("the swarm responds, but did not confirm the change sent at {}", clock(write.since))
            }
            Self::Slow(slow) => format!("responses have taken up to {} s since {}", slow.seconds, clock(slow.since)),
        }
    }

    pub fn hint(&self) -> String {
        match self {
            Self::CutOff(cut_off) => cut_off.hint(),
            Self::WriteFailed(_) => {
                "check the managers, then reload to try again; the failed change may still take effect".to_owned()
            }
            Self::Slow(_) => "check the load on the Docker host, and the network connection to it".to_owned(),
        }
    }

    /// Returns Docker's error message for `WriteFailed`. The other variants have no underlying error, and give an empty
    /// string.
    pub fn cause(&self) -> &str {
        if let Self::WriteFailed(write) = self { &write.why } else { "" }
    }
}

/// A leader that cannot reach a majority of the managers. Such a leader serves reads for a few more seconds and accepts
/// no changes. The leader cannot know whether the other managers still have a quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CutOff {
    leader: String,
    /// The host names and addresses of the managers that the leader cannot reach, sorted by name.
    others: Vec<(String, String)>,
}

impl CutOff {
    /// Detects a lost quorum from the leader's list of nodes. Returns `None` during an election, when there is no
    /// leader and nothing is known.
    pub fn of<'a>(nodes: impl Iterator<Item = &'a Node> + Clone) -> Option<Self> {
        let leader = nodes.clone().find(|node| node.leader)?;
        if ManagerVotes::new(nodes.clone()).spare().is_some() {
            return None;
        }
        let lost = nodes.filter(|node| node.is_lost_manager());
        let mut others: Vec<_> = lost.map(|node| (node.hostname.clone(), node.address.clone())).collect();
        others.sort();
        Some(Self { leader: leader.hostname.clone(), others })
    }

    fn names(&self) -> String {
        let names: Vec<&str> = self.others.iter().map(|(name, _)| name.as_str()).collect();
        join_names(&names, NAMED)
    }

    /// Describes the lost quorum while the leader still serves reads.
    pub fn describe(&self) -> String {
        format!("{} cannot reach the managers {}, and accepts no changes", self.leader, self.names())
    }

    /// Describes the lost quorum after the leader has stepped down.
    pub fn describe_without_leader(&self) -> String {
        format!("{} cannot reach the managers {}, and has no leader", self.leader, self.names())
    }

    /// Advises connecting to another manager, because only the other managers know whether they still have a quorum.
    pub fn hint(&self) -> String {
        let others: Vec<String> = self.others.iter().map(with_address).collect();
        format!("connect to another manager, as the others may still have a quorum: {}", join_names(&others, NAMED))
    }
}

/// Formats a manager as `mgr-2 (10.0.0.2)`; the engine writes `0.0.0.0` for an address that it does not know.
fn with_address((name, address): &(String, String)) -> String {
    if matches!(address.as_str(), "" | "0.0.0.0") { name.clone() } else { format!("{name} ({address})") }
}

impl World {
    /// Returns how the cluster is impaired; `None` if the cluster is fine, or does not respond at all.
    pub fn degradation(&self) -> Option<Degradation> {
        if self.link != ConnectionState::Live {
            return None;
        }
        let CallHealth { failed_write, slow } = &self.calls;
        let cut_off = CutOff::of(self.nodes.values()).map(Degradation::CutOff);
        cut_off.or_else(|| failed_write.clone().map(Degradation::WriteFailed)).or_else(|| slow.map(Degradation::Slow))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::time::Time;
    use crate::world::Observation;

    /// Builds managers from their names: `a*` leads, and `-b` is not reached.
    fn managers(text: &str) -> Vec<Node> {
        let node = |word: &str| {
            let name = word.trim_start_matches('-').trim_end_matches('*');
            let reach = if word.starts_with('-') { "unreachable" } else { "reachable" };
            let address = format!("10.0.0.{}", name.len() + usize::from(name.as_bytes()[0] - b'a'));
            Node { leader: word.ends_with('*'), reachability: Some(reach.into()), address, ..sample::node(name) }
        };
        text.split_whitespace().map(node).collect()
    }

    #[test]
    fn a_state_is_said_only_when_it_is_known() {
        let write = FailedWrite { since: Time(60_000), why: "no answer within 30 s".into() };
        let slow = SlowAnswers { since: Time(120_000), seconds: 4 };
        let fine = CallHealth::default();
        let no_writes = CallHealth { failed_write: Some(write), slow: Some(slow) };
        let slow = CallHealth { slow: Some(slow), failed_write: None };
        let lost = ConnectionState::Lost { why: String::new(), hint: String::new() };
        let live = ConnectionState::Live;
        for (nodes, calls, link, label, text) in [
            ("a* b c", &fine, &live, "", ""),
            ("a* b -c", &fine, &live, "", ""),
            ("a* -b -c", &fine, &live, "cut off", "a cannot reach the managers b, c, and accepts no changes"),
            ("a* -b", &fine, &live, "cut off", "a cannot reach the managers b, and accepts no changes"),
            ("a* b -c -d", &fine, &live, "cut off", "a cannot reach the managers c, d, and accepts no changes"),
            // During an election no node leads, and the reachability of the other managers is unknown.
            ("a -b -c", &fine, &live, "", ""),
            ("a*", &fine, &live, "", ""),
            (
                "a* b c",
                &no_writes,
                &live,
                "write failed",
                "the swarm responds, but did not confirm the change sent at 00:01",
            ),
            ("a* -b -c", &no_writes, &live, "cut off", "a cannot reach the managers b, c, and accepts no changes"),
            ("a* b c", &slow, &live, "slow", "responses have taken up to 4 s since 00:02"),
            ("a* -b -c", &slow, &lost, "", ""),
        ] {
            let mut world = World::default();
            for seen in [
                Observation::Nodes(managers(nodes)),
                Observation::Calls(calls.clone()),
                Observation::Link(link.clone()),
            ] {
                world.apply(seen, Time(0));
            }
            let said = world.degradation();
            assert_eq!(said.as_ref().map_or("", Degradation::label), label, "{nodes} {calls:?}");
            assert_eq!(said.as_ref().map_or(String::new(), |said| said.describe(0)), text, "{nodes} {calls:?}");
            let obstacle = said.and_then(|said| said.obstacle(0));
            assert_eq!(obstacle.is_some(), matches!(label, "cut off" | "write failed"), "{nodes} {calls:?}");
            assert_eq!(obstacle.is_some(), world.degradation().is_some_and(|said| said.blocks_changes()));
        }
    }

    #[test]
    fn the_other_managers_are_named_with_their_addresses() {
        let mut nodes = managers("a* -b -c");
        nodes[2].address = "0.0.0.0".into();
        let hint = CutOff::of(nodes.iter()).unwrap().hint();
        assert_eq!(hint, "connect to another manager, as the others may still have a quorum: b (10.0.0.2), c");
    }
}
