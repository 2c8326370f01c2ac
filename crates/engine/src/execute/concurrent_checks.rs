//! The checks for what other operators do at the same time: changes that touch the same tasks, and nodes that left. They are
//! made before a change is claimed, and again before each update.

use std::time::Duration;

use super::lease::LeaseLost;
use super::run::ChangeRun;
use crate::cluster::Cluster;
use crate::docker::DockerError;
use pinnace_core::change::{ChangeEventKind, OperatorCommand, WAITS};
use pinnace_core::plan::finding::Code;
use pinnace_core::plan::{Interference, Plan, Step, may_touch};
use pinnace_core::swarm::Node;
use pinnace_core::text::sanitize::clean;

/// The interval between two attempts to read the journal and the nodes.
const RETRY: Duration = Duration::from_millis(500);
/// The maximum number of failed attempts.
const FAULTS: u32 = 240;

/// Returns the changes of other operators that touch tasks of a plan now, without those that the plan names: the operator
/// has acknowledged them.
pub(super) async fn concurrent_changes(cluster: &Cluster, plan: &Plan) -> Result<Vec<Interference>, DockerError> {
    let mut found = Vec::new();
    for slot in cluster.journal.all_slots().await?.iter().filter(|slot| may_touch(&plan.group, slot)) {
        let record = match cluster.journal.record(&slot.change).await {
            Ok(record) => record,
            Err(DockerError::JournalEntry { .. }) => None,
            Err(fault) => return Err(fault),
        };
        found.extend(Interference::of_change((&plan.group, &plan.steps), slot, record.as_ref()));
    }
    let named = plan.findings.iter().filter(|finding| finding.is(Code::ConcurrentChange));
    found.retain(|one| !named.clone().any(|finding| one.is_named_in(&finding.message)));
    Ok(found)
}

/// Describes the nodes that run no tasks of a plan's services any more when a change begins, or is taken over: the order to
/// do so knew of them.
pub(super) fn absent_nodes(plan: &Plan, nodes: &[Node]) -> Vec<String> {
    plan.active().flat_map(|(_, step)| Interference::of_nodes(step, nodes)).map(|one| one.describe()).collect()
}

impl ChangeRun {
    /// Stops the change if something interferes with a step that the operator was not asked about yet. Returns whether it
    /// stopped.
    pub(super) async fn stops_for_others(&mut self, at: usize, unit: &Step) -> Result<bool, LeaseLost> {
        let mut faults = 0;
        let found = loop {
            match self.interference(unit).await {
                Ok(found) => break found,
                Err(fault) if faults >= FAULTS => return Err(LeaseLost::Stuck(fault.to_string())),
                Err(fault) => {
                    faults += 1;
                    self.trouble(&fault.to_string());
                    self.report_slow_slot().await?;
                    tokio::time::sleep(RETRY).await;
                }
            }
        };
        self.trouble("");
        let is_new = |one: &Interference| !self.answered.iter().any(|text| one.is_named_in(text));
        let Some(text) = found.into_iter().find(is_new).map(|one| one.describe()) else { return Ok(false) };
        self.stop_for(at, &text);
        Ok(true)
    }

    /// Stops the change before a step; the order to continue is the answer.
    pub(super) fn stop_for(&mut self, at: usize, text: &str) {
        self.answered.push(text.to_owned());
        self.sum = clean(&format!("{WAITS}{text}"));
        self.note(at, text.to_owned());
        self.trouble(text);
        self.emit(ChangeEventKind::Ordered { order: OperatorCommand::Stop });
    }

    async fn interference(&self, step: &Step) -> Result<Vec<Interference>, DockerError> {
        let mut found = concurrent_changes(&self.cluster, &self.record.plan).await?;
        found.extend(Interference::of_nodes(step, &self.cluster.docker.nodes().await?));
        Ok(found)
    }
}
