//! Decides what keeps a service's tasks from starting, regardless of why the previous tasks ended.

use crate::diagnosis::cause::suspect::{Cause, Link, Suspect};
use crate::swarm::Node;

#[derive(Default)]
pub(in crate::diagnosis::cause) struct PlacementFacts<'a> {
    /// The down or drained nodes whose tasks of this service are not running anywhere else.
    pub left: Vec<&'a Node>,
    /// The node to blame for a paused update: Docker paused the update because one of the new tasks had to leave this
    /// node.
    pub paused_by: Option<&'a Node>,
    pub lacks_node: bool,
    /// The restart policy's maximum number of attempts, if Docker has reached it.
    pub gave_up: Option<u64>,
    pub is_left_down: bool,
}

impl<'a> PlacementFacts<'a> {
    pub fn suspects(&self) -> Vec<Suspect<'a>> {
        let mut found = Vec::new();
        for node in &self.left {
            found.push(Suspect::new(Cause::NodeAway(node), Link::ExplainsEngineError));
        }
        if let Some(node) = self.paused_by {
            found.push(Suspect::new(Cause::PausedBy(node), Link::KeepsItDown));
        }
        if self.lacks_node {
            found.push(Suspect::new(Cause::Placement, Link::Proven));
        }
        if let Some(attempts) = self.gave_up {
            found.push(Suspect::new(Cause::RestartsUsedUp(attempts), Link::KeepsItDown));
        }
        if self.is_left_down {
            found.push(Suspect::new(Cause::NotRestarted, Link::KeepsItDown));
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_obstacle_has_its_link() {
        let node = crate::sample::node("a");
        let none = PlacementFacts::default;
        for (facts, links) in [
            (none(), vec![]),
            (
                PlacementFacts { left: vec![&node], lacks_node: true, ..none() },
                vec![Link::ExplainsEngineError, Link::Proven],
            ),
            (PlacementFacts { paused_by: Some(&node), ..none() }, vec![Link::KeepsItDown]),
            (PlacementFacts { gave_up: Some(3), ..none() }, vec![Link::KeepsItDown]),
            (PlacementFacts { is_left_down: true, ..none() }, vec![Link::KeepsItDown]),
        ] {
            assert_eq!(facts.suspects().iter().filter_map(|suspect| suspect.link).collect::<Vec<_>>(), links);
        }
    }
}
