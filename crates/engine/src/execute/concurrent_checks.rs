//! Detects interference by other operators: changes that touch the same tasks, and nodes that no longer accept tasks.
//!
//! The checks run before a change is claimed, and again before each update.

use pinnace_core::change::ChangeRisk;
use pinnace_core::journal::{Interference, may_touch};
use pinnace_core::plan::{Plan, Step};
use pinnace_core::swarm::Node;

use super::lease::LeaseLost;
use super::run::ChangeRun;
use crate::cluster::Cluster;
use crate::docker::DockerError;

/// Returns the other running changes that touch the plan's tasks. Changes that the plan warns about are omitted,
/// because the operator has acknowledged them.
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

/// Returns a concern for each node of the plan's services that is already unavailable when a change starts or is taken
/// over. The caller treats these concerns as accepted by the operator.
pub(super) fn absent_nodes(plan: &Plan, nodes: &[Node]) -> Vec<ChangeRisk> {
    plan.active()
        .flat_map(|(_, step)| Interference::of_nodes(step, nodes))
        .map(|interference| interference.concern)
        .collect()
}

impl ChangeRun {
    /// Stops the change if another change or an unavailable node interferes with the step, unless the operator has
    /// already accepted that. Returns true if the change was stopped.
    pub(super) async fn stops_for_others(&mut self, at: usize, step: &Step) -> Result<bool, LeaseLost> {
        let cluster = self.cluster.clone();
        let record = self.record.clone();
        let mut found = self.retry_read(|| concurrent_changes(&cluster, &record.plan)).await?;
        found.extend(Interference::of_nodes(step, &self.retry_read(|| cluster.docker.nodes()).await?));
        let Some(new) = found.into_iter().find(|interference| !self.progress.answered.contains(&interference.concern))
        else {
            return Ok(false);
        };
        self.stop_for(at, Some(new.concern), new.text);
        Ok(true)
    }
}
