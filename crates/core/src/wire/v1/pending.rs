//! The output of `pinnace why --json`.

use serde::{Deserialize, Serialize};

use crate::diagnosis::circumstances::Circumstances;
use crate::diagnosis::concerns::Concern;
use crate::diagnosis::{Diagnosis, NextStep};
use crate::history::NodeCondition;
use crate::report::chart::Chart;
use crate::report::node_report::NodeReport;
use crate::time::Time;

/// What is wrong with services or a node, and why.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WhyOutput {
    /// The services in trouble and their roots; a service that was named is listed in any case.
    pub services: Vec<PendingService>,
    /// The activity chart, if a stack was named.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chart: Option<Chart>,
    /// The node that was named instead of a service, with what became of its tasks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<WhyNode>,
    /// The running services whose logs were not read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unread_logs: Vec<String>,
}

/// A service in [`WhyOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingService {
    /// The service's name, with the stack's prefix where it has one.
    pub name: String,
    /// The group: `database/ID`, `stack/NAME` or `service/NAME`.
    pub group: String,
    /// The reasons of its pending tasks, the most frequent first; empty if none is pending.
    pub pending: Vec<PendingSentence>,
    /// All nodes, those nearest to fitting first.
    pub nodes: Vec<PendingNode>,
    /// What is not known, or may be out of date.
    pub notes: Vec<String>,
    /// What would help, the most likely first.
    pub remedies: Vec<PendingRemedy>,
    /// What is wrong with it and why; absent if there is nothing to say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Diagnosis>,
    /// What is known around it, whatever the cause is.
    #[serde(default, skip_serializing_if = "Circumstances::is_empty")]
    pub circumstances: Circumstances,
    /// What is wrong although its tasks run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub concerns: Vec<Concern>,
    /// What to do, by its diagnosis and the concerns about it and its servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<NextStep>,
}

/// The reason of some pending tasks in [`PendingService`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingSentence {
    /// The number of tasks with this reason.
    pub tasks: u64,
    /// The engine's sentence; empty until it gives one.
    pub engine: String,
    /// The same sentence as it follows from `nodes`; empty if no reason is known.
    pub computed: String,
    /// Set unless the engine gives another reason than the computed one.
    pub agrees: bool,
}

/// A node in [`PendingService`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingNode {
    /// The host name.
    pub node: String,
    /// The conclusion: `fits`, `unknown`, `refused`, `no-task` or `has-task`.
    pub verdict: String,
    /// The conditions, in the order of the scheduler's filters: the engine counts the node by the first refused one.
    pub conditions: Vec<PendingCondition>,
}

/// A condition in [`PendingNode`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingCondition {
    /// The condition: `active`, `4 GiB memory`, `zone==a`.
    pub condition: String,
    /// The result: `met`, `refused` or `unknown`.
    pub state: String,
    /// What the node has: `drained`, `512 MiB short`.
    pub detail: String,
    /// The missing amount of a resource: billionths of a CPU, bytes, or pieces.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub short: Option<u64>,
}

/// A remedy in [`PendingService`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingRemedy {
    /// The kind: `rollback`, `pin-image`, `activate-node` or `other`.
    pub action: String,
    /// The instruction, with the reason why it helps.
    pub text: String,
    /// The command that does it; empty if no single command does.
    pub command: String,
}

// The maintenance of nodes: a part of `pinnace status --json` and `pinnace why NODE --json`.

/// A condition in which a node takes no new tasks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusCondition {
    /// The condition: `drained`, `paused`, `down`, or another state of the engine.
    pub condition: String,
    /// The time since when it is known; absent if that is not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<Time>,
    /// The operator who caused it; absent if that is not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// The reason that the operator gave; absent without one.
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

/// A node that was named to `pinnace why`, with what became of its tasks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WhyNode {
    /// The host name.
    pub hostname: String,
    /// The conditions in which it takes no new tasks.
    pub conditions: Vec<StatusCondition>,
    /// The tasks that left it because it was drained or is down.
    pub moved: Vec<WhyMovedTask>,
    /// The services that had tasks on it, and miss tasks now.
    pub missing: Vec<WhyMissingTasks>,
    /// The services of moved tasks that should have several tasks, and now run on one node alone.
    pub on_one_node: Vec<WhyMovedTask>,
    /// What is wrong with it and why; absent if there is nothing to say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Diagnosis>,
}

/// A service with the node that it, or one of its tasks, runs on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WhyMovedTask {
    /// The name of the service.
    pub service: String,
    /// The host name of the node; `null` while the task runs nowhere.
    pub node: Option<String>,
}

/// A service with fewer running tasks than it should have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WhyMissingTasks {
    /// The name of the service.
    pub service: String,
    /// The number of running tasks.
    pub running: u64,
    /// The number of wanted tasks.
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
