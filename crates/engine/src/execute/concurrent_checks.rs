//! The checks for what other operators do at the same time: changes that touch the same tasks, and nodes that left. They are
//! made before a change is claimed, and again before each update.

use pinnace_core::change::Concern;
use pinnace_core::journal::{Interference, may_touch};
use pinnace_core::plan::{Plan, Step};
use pinnace_core::swarm::Node;

use super::lease::LeaseLost;
use super::run::ChangeRun;
use crate::cluster::Cluster;
use crate::docker::DockerError;

/// Returns the changes of other operators that touch tasks of a plan now, without those that the plan names: the operator
/// has acknowledged them.
pub(super) async fn concurrent_changes(cluster: &Cluster, plan: &Plan) -> Result<Vec<Interference>, DockerError> {
    let mut found = Vec::new();
    for ticket in cluster.journal.all_tickets().await? {
        if !may_touch(&plan.group, &ticket) || plan.warns_of(&ticket.change) {
            continue;
        }
        let record = match cluster.journal.record(&ticket.change).await {
            Ok(record) => record,
            Err(DockerError::JournalEntry { .. }) => None,
            Err(fault) => return Err(fault),
        };
        found.extend(Interference::of_change(&plan.group, &plan.steps, &ticket, record.as_ref()));
    }
    Ok(found)
}

/// Returns the nodes that run no tasks of a plan's services any more when a change begins, or is taken over: the order to
/// do so knew of them.
pub(super) fn absent_nodes(plan: &Plan, nodes: &[Node]) -> Vec<Concern> {
    plan.active()
        .flat_map(|(_, step)| Interference::of_nodes(step, nodes))
        .map(|interference| interference.concern)
        .collect()
}

impl ChangeRun {
    /// Stops the change if something interferes with a step that the operator was not asked about yet. Returns whether it
    /// stopped.
    pub(super) async fn stops_for_others(&mut self, at: usize, step: &Step) -> Result<bool, LeaseLost> {
        let cluster = self.cluster.clone();
        let record = self.record.clone();
        let mut found = self.insist(|| concurrent_changes(&cluster, &record.plan)).await?;
        found.extend(Interference::of_nodes(step, &self.insist(|| cluster.docker.nodes()).await?));
        let Some(new) = found.into_iter().find(|interference| !self.progress.answered.contains(&interference.concern))
        else {
            return Ok(false);
        };
        self.stop_for(at, Some(new.concern), new.text);
        Ok(true)
    }
}
