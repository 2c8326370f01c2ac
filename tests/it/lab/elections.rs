//! Observing and forcing leader elections in the spare lab.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{Lab, SpareLab, wait_for};

/// Returns the nodes that a manager lists, or an empty list while the manager sees no leader.
fn nodes(lab: &Lab, manager: usize) -> Vec<Value> {
    serde_json::from_str(&lab.engine(manager).ask("GET", "/nodes", "").1).unwrap_or_default()
}

fn leader(nodes: &[Value]) -> Option<usize> {
    let leader = nodes.iter().find(|node| node["ManagerStatus"]["Leader"] == true)?;
    leader["Description"]["Hostname"].as_str()?.strip_prefix("node-")?.parse().ok()
}

/// Waits until all nodes are ready and agree on a leader, and returns the leader's number.
pub fn agreed_leader(lab: &Lab) -> usize {
    let is_ready =
        |node: &Value| node["Status"]["State"] == "ready" && node["ManagerStatus"]["Reachability"] == "reachable";
    wait_for("three ready managers with one leader", 60, || {
        let views = [1, 2, 3].map(|manager| nodes(lab, manager));
        let first = leader(&views[0])?;
        views.iter().all(|view| leader(view) == Some(first) && view.iter().all(is_ready)).then_some(first)
    })
}

/// A swarm whose leader is in its second term. Dropping the value restarts every engine, which resets that state for
/// the next test.
pub struct SecondTerm<'a>(&'a SpareLab);

impl<'a> SecondTerm<'a> {
    pub fn begin(spare: &'a SpareLab) -> Self {
        let term = Self(spare);
        let mut deposed = BTreeSet::new();
        loop {
            let old = agreed_leader(&spare.lab);
            if !deposed.insert(old) {
                return term;
            }
            spare.node(old, "cut");
            wait_for("another leader", 60, || leader(&nodes(&spare.lab, old % 3 + 1)).filter(|new| *new != old));
            spare.node(old, "heal");
        }
    }
}

impl Drop for SecondTerm<'_> {
    fn drop(&mut self) {
        restart_engines(self.0);
    }
}

/// Reconnects and restarts every engine. Without the restart, a manager that was cut off would call an election a few
/// seconds after reconnecting.
pub fn restart_engines(spare: &SpareLab) {
    for action in ["heal", "stop", "start"] {
        std::thread::scope(|scope| {
            for node in 1..=3 {
                scope.spawn(move || spare.node(node, action));
            }
        });
    }
}
