//! The gates of a step as the plan states them, and what they wait for.
//!
//! A *gate* is a check that runs before a step, and at each observation after a service is updated. A gate passes,
//! waits, fails, or asks the operator. The engine crate implements each gate in a file of its own, in `execute/gates/`.
//!
//! [`PlannedGate`] lists the gates that a plan stores: pulling the image, a backup, staying on a node, Patroni and its last
//! leader, Spock's replication, the end of a control plane task, the commands in a member's labels, a probe and a canary. The
//! executor also has gates that tag a local build to keep it, that check for two database servers on the same data, and
//! that check for a job which is still running.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::plan::{Step, StepAction};
use crate::swarm::databases::control_plane::{OpenTask, ReplicationRule};
use crate::swarm::databases::labelled::LabelledMember;
use crate::swarm::databases::patroni::{MemberRule, MemberService, NEW_PRIMARY};
use crate::swarm::safety_labels::BACKUP_LABEL;
use crate::swarm::{NodeId, Probe, ProbeAnswer, ServiceId};
use crate::text::{clean, join_names};
use crate::time::span;

/// How long a pgEdge database's subscriptions must keep replicating after a restart. The control plane reads their
/// state every 5 s.
pub const STEADY_REPLICATION: Duration = Duration::from_secs(10);

/// A check that decides whether a step may begin, or whether it is done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "gate", rename_all = "kebab-case")]
pub enum PlannedGate {
    Pull(Pull),
    Backup(Backup),
    Stay(Stay),
    /// Checks the Patroni cluster of a member that the step stops. A step has one such gate for each member.
    Patroni(MemberRule),
    /// When a stopped Patroni cluster is started, delays this member until the former leader has become the leader
    /// again.
    Leader {
        leader: MemberService,
    },
    /// Runs the command in the label `pinnace.ready` for a member that the step stops. The plan never stores the
    /// command itself.
    Ready(LabelledMember),
    /// Runs the command in the label `pinnace.step-down` for a member that the step stops.
    StepDown(LabelledMember),
    /// Waits for the replication of a pgEdge instance that the step restarts. Planned only if the control plane
    /// responds.
    Replication(ReplicationRule),
    /// Cancels the update that pgEdge's control plane is running. Otherwise the control plane would mistake a rollback
    /// for success, and go on to update the next db node.
    Cancel(OpenTask),
    Probe(Probe),
    Canary(Canary),
}

/// Pulls the new image before the change stops any task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Pull {
    /// All nodes that may get a task, because the scheduler chooses among them only later.
    pub nodes: Vec<NodeId>,
    /// True if the operator asked for the pull. If false, the pull is skipped when no helper job can be created.
    #[serde(rename = "required")]
    pub is_required: bool,
}

/// Runs the command in the label `pinnace.backup` before the change stops any task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Backup {
    pub timeout_seconds: u64,
}

/// Keeps a single replica on the node that has its data, with a temporary constraint. The constraint is removed when the
/// change ends, so it also covers a rollback of the step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Stay {
    pub node: NodeId,
    pub host: String,
}

/// Updates only a few tasks first. Docker has no canaries, so pinnace sets an update policy with the longest possible
/// delay. Docker then replaces one batch of tasks and waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Canary {
    pub tasks: u64,
    /// How many seconds to wait before updating the remaining tasks, if nothing has failed. `None` waits for the
    /// operator.
    pub release_after: Option<u64>,
}

impl PlannedGate {
    /// Returns the gate's line in the plan; `None` if the gate has no line of its own.
    pub(super) fn describe(&self, step: &Step) -> Option<String> {
        match self {
            Self::Patroni(rule) if rule.switches_over && step.via().is_some() => {
                Some("the control plane performs a switchover; writes pause briefly".to_owned())
            }
            Self::Backup(Backup { timeout_seconds }) => Some(format!(
                "back up {} first with its `{BACKUP_LABEL}` command (timeout {})",
                step.short_name(),
                span(Duration::from_secs(*timeout_seconds))
            )),
            Self::Stay(Stay { host, .. }) => Some(clean(&format!(
                "stays with its data on {host}; the temporary constraint replaces Docker's previous spec, so put \
                 `node.hostname == {host}` in the stack file"
            ))),
            Self::Cancel(_) => Some("cancel the control plane's task, and wait for it to end".to_owned()),
            Self::Patroni(rule) if rule.switches_over => {
                let name =
                    rule.cluster.iter().find(|member| member.id == rule.service).map(|member| clean(&member.member));
                let watch = if step.updates_image() {
                    format!("; watch the new primary for {}", span(NEW_PRIMARY))
                } else {
                    String::new()
                };
                Some(format!("switch over from {} to a replica; writes pause briefly{watch}", name.unwrap_or_default()))
            }
            Self::Leader { leader } => Some(format!("wait until {} is the primary again", clean(&leader.member))),
            Self::Probe(probe) if step.canary().is_none() => {
                Some(format!("probe {probe} on each new task after the update"))
            }
            Self::Canary(Canary { tasks, release_after }) => {
                let probe = step.probe().map_or_default(|probe| format!(", probe {probe}"));
                let then = match release_after.map(Duration::from_secs) {
                    None => "the update then waits for your decision".to_owned(),
                    Some(Duration::ZERO) => "the rest follow if the canary passes".to_owned(),
                    Some(time) => format!("the rest follow after {} if nothing fails", span(time)),
                };
                Some(format!("canary: {tasks} of {} tasks first{probe}; {then}", step.effect.restarts))
            }
            Self::Pull(_)
            | Self::Patroni(_)
            | Self::Ready(_)
            | Self::StepDown(_)
            | Self::Replication(_)
            | Self::Probe(_) => None,
        }
    }
}

impl Step {
    /// Adds gates, and sorts all gates into the order in which they run. The canary is last, so that it is released
    /// only after all other gates have passed.
    pub(crate) fn add_gates(&mut self, gates: impl IntoIterator<Item = PlannedGate>) {
        self.gates.extend(gates);
        self.gates.sort_by_key(|gate| match gate {
            PlannedGate::Pull(_) | PlannedGate::Stay(_) | PlannedGate::Leader { .. } | PlannedGate::Cancel(_) => 0,
            PlannedGate::Backup(_) | PlannedGate::Ready(_) => 1,
            PlannedGate::Patroni(_) => 2,
            PlannedGate::StepDown(_) | PlannedGate::Replication(_) => 3,
            PlannedGate::Probe(_) => 4,
            PlannedGate::Canary(_) => 5,
        });
    }

    pub fn pull(&self) -> Option<&Pull> {
        self.gates.iter().find_map(|gate| if let PlannedGate::Pull(pull) = gate { Some(pull) } else { None })
    }

    pub fn backup(&self) -> Option<Backup> {
        self.gates.iter().find_map(|gate| if let PlannedGate::Backup(backup) = gate { Some(*backup) } else { None })
    }

    pub fn stay(&self) -> Option<&Stay> {
        self.gates.iter().find_map(|gate| if let PlannedGate::Stay(stay) = gate { Some(stay) } else { None })
    }

    pub fn members(&self) -> impl Iterator<Item = &MemberRule> {
        self.gates.iter().filter_map(|gate| if let PlannedGate::Patroni(rule) = gate { Some(rule) } else { None })
    }

    pub fn awaits_replication(&self) -> bool {
        self.replication_rule().is_some()
    }

    pub(crate) fn replication_rule(&self) -> Option<&ReplicationRule> {
        self.gates.iter().find_map(|gate| if let PlannedGate::Replication(rule) = gate { Some(rule) } else { None })
    }

    /// Returns the cluster members that the step stops and that have the label `pinnace.ready`.
    pub fn labelled_members(&self) -> impl Iterator<Item = &LabelledMember> {
        self.gates.iter().filter_map(|gate| if let PlannedGate::Ready(rule) = gate { Some(rule) } else { None })
    }

    /// True if the step restarts a member of a database cluster, and has a gate that waits for the member.
    pub fn is_member(&self) -> bool {
        self.image().is_some() && (self.members().next().is_some() || self.labelled_members().next().is_some())
    }

    /// True if the step is an update to a different image, as opposed to a rollback or a restart.
    pub fn updates_image(&self) -> bool {
        self.action == StepAction::Update && self.image().is_some_and(|image| !image.keeps_image())
    }

    /// True if one of the step's gates protects the cluster that `service` is a member of.
    pub(crate) fn guards(&self, service: &ServiceId) -> bool {
        self.gates.iter().any(|gate| match gate {
            PlannedGate::Patroni(rule) => rule.service == *service,
            PlannedGate::Ready(rule) | PlannedGate::StepDown(rule) => rule.service == *service,
            _ => false,
        })
    }

    pub fn probe(&self) -> Option<&Probe> {
        self.gates.iter().find_map(|gate| if let PlannedGate::Probe(probe) = gate { Some(probe) } else { None })
    }

    pub fn canary(&self) -> Option<Canary> {
        self.gates.iter().find_map(|gate| if let PlannedGate::Canary(canary) = gate { Some(*canary) } else { None })
    }
}

#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum GateWait {
    #[display("pulling on {}; {} of {all} done", join_names(open, 4), all - open.len())]
    Pulls { open: Vec<String>, all: usize },
    #[display("the backup command is running")]
    Backup,
    #[display("waiting for the task to start on the node with its data")]
    TaskWithData,
    /// A database cluster is not ready. The text gives the reason that its members report.
    #[display("{_0}")]
    Cluster(String),
    #[display("waiting for its turn in the control plane's task")]
    Turn,
    #[display("ready; the control plane's task continues")]
    RestOfTask,
    #[display("switchover from {from} to {to}")]
    Switchover { from: String, to: String },
    #[display("watching the new primary {member} for {}", span(*time))]
    NewPrimary { member: String, time: Duration },
    /// A probe (an HTTP check) has not passed on a new task. `is_undecided` is true if the old tasks give the same
    /// answer, so that the answer is no evidence against the new task.
    #[display("probe {probe} on a new task: {answer}")]
    Probe { probe: Probe, answer: ProbeAnswer, is_undecided: bool },
    #[display("the probe cannot run: {error}")]
    ProbeNotAsked { error: String },
    #[display("waiting for the old task on {host} to stop, so that two servers do not share the data")]
    OldServer { host: String },
    #[display("two database servers are using the same data; waiting for the old task on {host} to stop")]
    TwoServers { host: String },
    #[display("an earlier run of the job is still active, and an update would stop it")]
    EarlierRun,
    #[display("still starting, and may be migrating data; the rollback waits for that")]
    FirstStart,
    /// A site does not respond correctly yet. The text describes the problem.
    #[display("{_0}")]
    Site(String),
}

impl GateWait {
    pub(crate) fn is_stuck(&self) -> bool {
        matches!(self, Self::Probe { is_undecided: true, .. } | Self::ProbeNotAsked { .. })
    }
}
