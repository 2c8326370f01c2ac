//! What a cluster cannot do although it answers. Each state is known from the cluster's own answers.

use super::{CallHealth, ConnectionState, FailedWrite, SlowAnswers, World};
use crate::swarm::{ManagerVotes, Node};
use crate::text::join_names;

/// The most managers that a text names.
const NAMED: usize = 3;

/// A limit of a cluster that answers, the most important first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Degradation {
    /// The leader does not reach a majority of the managers.
    CutOff(CutOff),
    /// Lists are answered, but a change was not confirmed. Nobody knows whether the next one is, until it is sent.
    WriteFailed(FailedWrite),
    /// Answers take long.
    Slow(SlowAnswers),
}

impl Degradation {
    /// Returns the state in one or two words, as beside a cluster's name.
    pub fn label(&self) -> &'static str {
        match self {
            Self::CutOff(_) => "cut off",
            Self::WriteFailed(_) => "write failed",
            Self::Slow(_) => "slow",
        }
    }

    /// Returns whether no change can be made until it ends.
    pub fn blocks_changes(&self) -> bool {
        !matches!(self, Self::Slow(_))
    }

    /// Returns the reason why no change can be made until it ends; `None` if one can.
    pub fn obstacle(&self, offset: i32) -> Option<String> {
        match self {
            Self::CutOff(_) => Some(self.describe(offset)),
            // Without a try nobody can know that it is over.
            Self::WriteFailed(_) => Some(format!("{}; reload to try again", self.describe(offset))),
            Self::Slow(_) => None,
        }
    }

    /// Describes the state; `offset` is that of the local time zone, in seconds east of UTC.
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

    /// Returns the advice for the operator.
    pub fn hint(&self) -> String {
        match self {
            Self::CutOff(cut_off) => cut_off.hint(),
            Self::WriteFailed(_) => {
                "check the managers, then reload to try again; the failed change may still take effect".to_owned()
            }
            Self::Slow(_) => "check the load on the Docker host, and the network connection to it".to_owned(),
        }
    }

    /// Returns the full cause; empty if the description has it.
    pub fn cause(&self) -> &str {
        if let Self::WriteFailed(write) = self { &write.why } else { "" }
    }
}

/// A leader that does not reach a majority of the managers. It serves lists for some seconds more, and accepts no change.
/// Whether the others go on without it is not known there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CutOff {
    leader: String,
    /// The managers that it does not reach, sorted by name, each with its address.
    others: Vec<(String, String)>,
}

impl CutOff {
    /// Decides by the nodes as the leader lists them. While the managers elect one there is no leader, and nothing is known.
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

    /// Describes the state while the leader still serves lists.
    pub fn describe(&self) -> String {
        format!("{} cannot reach the managers {}, and accepts no changes", self.leader, self.names())
    }

    /// Describes the state once it has given up its office.
    pub fn describe_without_leader(&self) -> String {
        format!("{} cannot reach the managers {}, and has no leader", self.leader, self.names())
    }

    /// Returns the advice for the operator: nobody but the others knows whether they go on.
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
    /// Returns what the cluster cannot do although it answers; `None` if it does not answer.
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
            // During an election no node leads, and the reach of the others is not known.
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
