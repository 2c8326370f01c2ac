//! The gates of a step as its plan states them, and what they wait for. The engine has a file for each, which asks it.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::plan::{Step, StepAction};
use crate::swarm::databases::control_plane::{OpenTask, ReplicationRule};
use crate::swarm::databases::labelled::LabelledMember;
use crate::swarm::databases::patroni::{MemberRule, MemberService, NEW_PRIMARY};
use crate::swarm::safety_labels::BACKUP_LABEL;
use crate::swarm::{NodeId, Probe, ProbeAnswer, ServiceId};
use crate::text::{clean, join_names};
use crate::time::span;

/// How long the subscriptions have to replicate after a restart. The control plane reads them every 5 s.
pub const STEADY_REPLICATION: Duration = Duration::from_secs(10);

/// Something that decides whether a step may begin, or is done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "gate", rename_all = "kebab-case")]
pub enum PlannedGate {
    Pull(Pull),
    Backup(Backup),
    /// One for each member of a Patroni cluster that the step stops.
    Patroni(MemberRule),
    /// The start of a member of a stopped Patroni cluster waits until the one that led last leads again.
    Leader {
        leader: MemberService,
    },
    /// The command in the label `pinnace.ready`, for each member that the step stops. No plan holds a command.
    Ready(LabelledMember),
    /// The same for `pinnace.step-down`.
    StepDown(LabelledMember),
    /// For each instance of pgEdge that the step restarts, if the control plane answers.
    Replication(ReplicationRule),
    /// The control plane would take a rollback for the success of its task, and go on to the next db node.
    Cancel(OpenTask),
    Probe(Probe),
    Canary(Canary),
}

/// The pull of the new image before the change stops any task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pull {
    /// The nodes that may get a task. The scheduler chooses among them only later.
    pub nodes: Vec<NodeId>,
    /// Set if the operator asked for it; otherwise the change goes on where no job can be made.
    #[serde(rename = "required")]
    pub is_required: bool,
}

/// The command in the label `pinnace.backup`, which runs before the change stops any task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backup {
    pub timeout_seconds: u64,
}

/// The tasks that go first. The engine has no canary: it is made of an update policy with the longest delay, which replaces one
/// batch and then waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Canary {
    pub tasks: u64,
    /// The seconds after which the rest follows if nothing failed; `None` leaves that to an order.
    pub release_after: Option<u64>,
}

impl PlannedGate {
    /// Returns its line in the plan, if it has one of its own.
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
            Self::Cancel(_) => Some("cancel the control plane's task, and wait for it to end".to_owned()),
            Self::Patroni(rule) if rule.switches_over => {
                let name =
                    rule.cluster.iter().find(|member| member.id == rule.service).map(|member| clean(&member.member));
                let watch = if step.tries_build() {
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
                let probe = step.probe().map(|probe| format!(", probe {probe}")).unwrap_or_default();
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
    /// Adds gates in the order in which they are asked: a canary is released only once all others have passed.
    pub(crate) fn add_gates(&mut self, gates: impl IntoIterator<Item = PlannedGate>) {
        self.gates.extend(gates);
        self.gates.sort_by_key(|gate| match gate {
            PlannedGate::Pull(_) | PlannedGate::Leader { .. } | PlannedGate::Cancel(_) => 0,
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

    pub fn members(&self) -> impl Iterator<Item = &MemberRule> {
        self.gates.iter().filter_map(|gate| if let PlannedGate::Patroni(rule) = gate { Some(rule) } else { None })
    }

    pub fn awaits_replication(&self) -> bool {
        self.replication_rule().is_some()
    }

    pub(crate) fn replication_rule(&self) -> Option<&ReplicationRule> {
        self.gates.iter().find_map(|gate| if let PlannedGate::Replication(rule) = gate { Some(rule) } else { None })
    }

    /// Returns the members with the label `pinnace.ready` that it stops.
    pub fn labelled_members(&self) -> impl Iterator<Item = &LabelledMember> {
        self.gates.iter().filter_map(|gate| if let PlannedGate::Ready(rule) = gate { Some(rule) } else { None })
    }

    /// Returns whether it restarts a member of a cluster, which a gate then waits for.
    pub fn is_member(&self) -> bool {
        self.image().is_some() && (self.members().next().is_some() || self.labelled_members().next().is_some())
    }

    /// Returns whether it gives its service a build that is not known to work as a primary.
    pub fn tries_build(&self) -> bool {
        self.action == StepAction::Update && self.image().is_some_and(|image| !image.keeps_image())
    }

    /// Returns whether a gate looks after the cluster of a service that it stops.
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
    /// What a cluster lacks, as its members say.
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
    /// `is_undecided` is set if the old tasks give the same answer.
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
    /// What a site lacks.
    #[display("{_0}")]
    Site(String),
}

impl GateWait {
    pub(crate) fn is_stuck(&self) -> bool {
        matches!(self, Self::Probe { is_undecided: true, .. } | Self::ProbeNotAsked { .. })
    }
}
