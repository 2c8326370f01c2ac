//! The output of `pinnace why --json`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::diagnosis::circumstances::Circumstances;
use crate::diagnosis::concerns::Concern;
use crate::diagnosis::{Diagnosis, NextStep};
use crate::history::NodeCondition;
use crate::report::chart::Chart;
use crate::report::node_report::NodeReport;
use crate::time::Time;

/// The output of `pinnace why --json`: what is wrong with services or with a node, and why.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WhyOutput {
    /// The services that have problems, and the services that cause those problems. A service named on the command line
    /// is always listed.
    pub services: Vec<PendingService>,
    /// The activity chart, if a stack was named.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chart: Option<Chart>,
    /// The node and what happened to its tasks, if the command named a node instead of a service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<WhyNode>,
    /// The running services whose logs were not read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unread_logs: Vec<String>,
}

/// The explanation of one service's problems, in [`WhyOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PendingService {
    /// The service's full name, including any stack prefix.
    pub name: String,
    /// The group: `database/ID`, `stack/NAME` or `service/NAME`.
    pub group: String,
    /// The reasons why the service's tasks are pending, the most frequent first. Empty if no task is pending.
    pub pending: Vec<PendingSentence>,
    /// All nodes, starting with the nodes that come closest to accepting a task of the service.
    pub nodes: Vec<PendingNode>,
    /// Caveats about information that is unknown or may be out of date.
    pub notes: Vec<String>,
    /// Actions that could get the pending tasks scheduled, the most promising first.
    pub remedies: Vec<PendingRemedy>,
    /// What is wrong with the service, and why. Absent if there is nothing to report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Diagnosis>,
    /// Background facts about the service, which are listed whatever the cause is.
    #[serde(default, skip_serializing_if = "Circumstances::is_empty")]
    pub circumstances: Circumstances,
    /// What the service's tasks need, and whether each need is met. The unmet needs come first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needs: Vec<crate::diagnosis::need_table::NeedEntry>,
    /// Problems that the service has even though its tasks are running.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub concerns: Vec<Concern>,
    /// The recommended next step, based on the diagnosis and on the concerns about the service and the services that it
    /// depends on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<NextStep>,
}

/// One reason why tasks are pending, in [`PendingService`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PendingSentence {
    /// The number of tasks that are pending for this reason.
    pub tasks: u64,
    /// The Docker Engine's message about the pending tasks. Empty until the engine gives a message.
    pub engine: String,
    /// The equivalent of the Docker Engine's message, as pinnace computes it from the nodes. Empty if no reason is
    /// known.
    pub computed: String,
    /// False if the Docker Engine gives a different reason than pinnace computed.
    pub agrees: bool,
}

/// Whether one node can run a task of a [`PendingService`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PendingNode {
    /// The node's host name.
    pub node: String,
    /// Whether the node can take a task: `fits`, `unknown`, `refused`, `no-task` or `has-task`.
    pub verdict: String,
    /// The scheduling conditions, in the order of the scheduler's filters. The Docker Engine counts a node under the
    /// first condition that the node fails.
    pub conditions: Vec<PendingCondition>,
}

/// A scheduling condition, and whether a [`PendingNode`] meets the condition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PendingCondition {
    /// What the service requires of a node, such as `active`, `4 GiB memory` or `zone==a`.
    pub condition: String,
    /// Whether the node meets the condition: `met`, `refused` or `unknown`.
    pub state: String,
    /// The node's actual situation, such as `drained` or `512 MiB short`.
    pub detail: String,
    /// How much of a resource the node lacks, in billionths of a CPU, bytes or units.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub short: Option<u64>,
}

/// An action that could get the tasks of a [`PendingService`] scheduled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PendingRemedy {
    /// The kind: `rollback`, `pin-image`, `activate-node` or `other`.
    pub action: String,
    /// What to do, and why that would help.
    pub text: String,
    /// The command that applies the remedy. Empty if no single command does.
    pub command: String,
}

// Node maintenance, which is part of `pinnace status --json` and `pinnace why NODE --json`.

/// A condition that keeps a node from accepting new tasks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusCondition {
    /// The condition: `drained`, `paused`, `down`, or another node state that the Docker Engine reports.
    pub condition: String,
    /// The earliest time at which the node is known to have been in this condition. Absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<Time>,
    /// The operator who put the node in this condition. Absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// The reason that the operator gave. Absent if no reason was given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

impl From<&NodeCondition> for StatusCondition {
    fn from(condition: &NodeCondition) -> Self {
        let text = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        Self {
            condition: condition.label.clone(),
            since: condition.since(),
            by: text(condition.by()),
            reason: text(condition.reason()),
        }
    }
}

/// The node in the output of `pinnace why NODE`, and what happened to the node's tasks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WhyNode {
    pub hostname: String,
    /// The conditions that keep the node from accepting new tasks.
    pub conditions: Vec<StatusCondition>,
    /// The tasks that left the node because the node was drained or went down.
    pub moved: Vec<WhyMovedTask>,
    /// The services that had tasks on the node and are still short of tasks.
    pub missing: Vec<WhyMissingTasks>,
    /// The services that should have several tasks, but run on a single node since their tasks were moved.
    pub on_one_node: Vec<WhyMovedTask>,
    /// What is wrong with the node, and why. Absent if there is nothing to report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Diagnosis>,
}

/// A service whose task was moved, and the node that the task runs on after the move.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WhyMovedTask {
    pub service: String,
    /// The host name of the node; `null` while the task runs nowhere.
    pub node: Option<String>,
}

/// A service with fewer running tasks than it should have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WhyMissingTasks {
    pub service: String,
    pub running: u64,
    pub desired: u64,
}

impl WhyNode {
    pub fn new(hostname: &str, report: &NodeReport) -> Self {
        let on_node =
            |service: &String, node: Option<&String>| WhyMovedTask { service: service.clone(), node: node.cloned() };
        let missing = |(service, running, desired): &(String, u64, u64)| WhyMissingTasks {
            service: service.clone(),
            running: *running,
            desired: *desired,
        };
        Self {
            hostname: hostname.to_owned(),
            diagnosis: None,
            conditions: report.conditions.iter().map(StatusCondition::from).collect(),
            moved: report.moved.iter().map(|task| on_node(&task.service, task.to.as_ref())).collect(),
            missing: report.short.iter().map(missing).collect(),
            on_one_node: report.on_one_node.iter().map(|(service, node)| on_node(service, Some(node))).collect(),
        }
    }
}
