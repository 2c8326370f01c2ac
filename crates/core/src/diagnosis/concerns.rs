//! Finds *concerns*: problems of a service whose tasks are running, such as logged errors, a resource limit, a full
//! disk, or data left behind on another node. A concern does not change the service's health state.
//!
//! The concerns about limits and disks need usage figures. Usage is an observation that expires; the engine crate's
//! `usage` module gets it from Docker engines and from the sampler.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::log_facts::{describe_stopped, stopped_work};
use super::remedy::{advice, double_memory, free_space, step};
use super::{Attribution, NextStep};
use crate::history::evidence;
use crate::image::registry::FactQuery;
use crate::pins;
use crate::reference::short;
use crate::swarm::{DATABASE, Database, GroupKey, HealthState, Service, ServiceMode, is_postgres, member_of};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::{clean, join_names};
use crate::timeline::activity::StoppedWork;
use crate::world::World;
use crate::world::exposure::{Data, Exposure, Move};

/// The maximum number of services with local data whose task histories are read at a time.
const DATA_KEEPERS: usize = 32;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ConcernKind {
    DataLeft,
    OffSpec,
    HeldBack,
    DiskFull,
    MemoryLimit,
    CpuLimit,
    LogsErrors,
    RefusesRequests,
    Silent,
}

impl ConcernKind {
    /// Returns the word that a list of services shows instead of `ok`.
    pub fn label(self) -> &'static str {
        match self {
            Self::DataLeft => "moved",
            Self::OffSpec => "off-spec",
            Self::HeldBack => "held-back",
            Self::DiskFull => "disk-full",
            Self::MemoryLimit | Self::CpuLimit => "at-limit",
            Self::LogsErrors => "errors",
            Self::RefusesRequests => "refusing",
            Self::Silent => "silent",
        }
    }

    pub(super) fn is_limit(self) -> bool {
        matches!(self, Self::MemoryLimit | Self::CpuLimit)
    }

    /// True if the concern is a symptom seen in the log, as opposed to something that the service lacks.
    pub fn is_from_log(self) -> bool {
        matches!(self, Self::LogsErrors | Self::RefusesRequests | Self::Silent)
    }
}

/// A problem of a service whose tasks are running.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Concern {
    pub kind: ConcernKind,
    /// A description that follows the service's name in a sentence, such as `is at its CPU limit`.
    pub text: String,
    pub next: NextStep,
    /// True if the service counts as failing although its tasks run: it has left its data behind, it fails or refuses
    /// most requests, or its last deploy is blamed for an error.
    #[serde(default)]
    pub needs_attention: bool,
}

impl Concern {
    fn new(kind: ConcernKind, text: &str, next: NextStep) -> Self {
        Self { kind, text: clean(text), next, needs_attention: kind == ConcernKind::DataLeft }
    }
}

/// Lists the concerns about a service. Concerns that may explain logged errors, such as a full disk, come before the
/// errors.
pub fn of(world: &World, service: &Service) -> Vec<Concern> {
    let mut all = Vec::from_iter(data_left(world, service));
    if world.usage_time().is_some() {
        all.extend(full_disk(world, service));
        all.extend(limits(world, service));
    }
    all.extend(errors(world, service).or_else(|| lost_work(world, service)));
    all.extend(off_spec(world, service).or_else(|| held_back(world, service)));
    all
}

/// Returns the first concern, such as a full disk, about a service whose tasks are healthy. Returns `None` if the
/// service's health state is not `Ok`.
pub fn despite_running(world: &World, service: &Service) -> Option<Concern> {
    all_despite_running(world, service).into_iter().next()
}

/// Lists all concerns about a service whose tasks are healthy.
pub(crate) fn all_despite_running(world: &World, service: &Service) -> Vec<Concern> {
    if world.state(&service.id) == HealthState::Ok { of(world, service) } else { Vec::new() }
}

/// Returns queries for the task histories that show whether a service has moved to another node and left its local data
/// behind. Only `DATA_KEEPERS` services are considered, with databases first.
pub fn queries(world: &World, services: &[&Service]) -> BTreeSet<FactQuery> {
    let mut keepers: Vec<_> = services.iter().filter(|service| may_leave_data(world, service)).collect();
    keepers.sort_by_key(|service| Database::server(service).is_none());
    let unread = keepers.into_iter().take(DATA_KEEPERS).filter(|service| !world.knows_history(&service.id));
    unread.map(|service| FactQuery::Tasks(service.id.clone())).collect()
}

/// True if a service has data on one node, and could be scheduled on another node.
///
/// A service with several replicas counts only if it is a database. Other replicas do not share a local volume anyway.
fn may_leave_data(world: &World, service: &Service) -> bool {
    Data::of(service).is_local()
        && (service.mode == ServiceMode::Replicated(1) || Database::server(service).is_some())
        && Exposure::of(world, service).may_roam()
}

fn data_left(world: &World, service: &Service) -> Option<Concern> {
    if !may_leave_data(world, service) {
        return None;
    }
    let exposure = Exposure::of(world, service);
    let moved = exposure.move_from_data()?;
    let from = moved.from;
    let when = if exposure.choices().contains(from) { String::new() } else { format!("once {from} accepts tasks, ") };
    let next = step(
        format!("{when}move {} back to the node with its data", service.name),
        Command::Set(service.name.clone(), vec![Flag::ConstraintAdd(format!("node.hostname=={from}"))]),
    );
    Some(Concern::new(ConcernKind::DataLeft, &describe_move(service, &moved), next))
}

pub(super) fn describe_move(service: &Service, Move { from, to }: &Move<'_>) -> String {
    format!(
        "moved from {from} to {to}; its data in {} stayed on {from}",
        join_names(&Data::of(service).local_sources(), 3)
    )
}

/// Reports that pgEdge's control plane has a different image in its database spec than the service has, so the control
/// plane's next task would replace the image. If the spec lists that image for several services, only one of them gets
/// the concern.
fn off_spec(world: &World, service: &Service) -> Option<Concern> {
    service.label(DATABASE)?;
    let group = GroupKey::of(service);
    let managed = world.managed(&group)?;
    let pin = managed.other_image(service)?;
    let had_it = |other: &Service| other.previous.as_ref().is_some_and(|previous| pins::means(pin, &previous.image));
    let alike = world.members(&group).filter(|other| managed.other_image(other) == Some(pin));
    alike.min_by_key(|other| !had_it(other)).filter(|first| first.id == service.id)?;
    let has_failed = evidence(world, service, pin).has_failed() || (had_it(service) && service.rollback().is_some());
    let which = if has_failed { ", which was rolled back" } else { "" };
    let text = format!(
        "differs from the control plane's spec, so the control plane's next task will deploy {}{which}",
        short(pin)
    );
    let next = if managed.is_down_from(&member_of(service)) {
        advice(format!("leave the spec as it is while replication from {} is down", member_of(service)))
    } else {
        step("correct the spec", Command::Apply(group.to_string(), vec![Flag::ViaControlPlane]))
    };
    Some(Concern::new(ConcernKind::OffSpec, &text, next))
}

/// Reports that a database node missed an upgrade because the database spec gives the node its own PostgreSQL version.
fn held_back(world: &World, service: &Service) -> Option<Concern> {
    let db_node = is_postgres(service).then(|| member_of(service))?;
    let layout = &world.managed(&GroupKey::of(service)).filter(|managed| managed.activity().is_none())?.layout;
    let (own, shared) = (layout.holding_version(&db_node)?, &layout.postgres_version);
    let text = format!("stays on {own} although the database is on {shared}: {db_node} has its own `postgres_version`");
    let next = advice(format!("set `postgres_version` of {db_node} to {shared} in the database spec"));
    Some(Concern::new(ConcernKind::HeldBack, &text, next))
}

fn full_disk(world: &World, service: &Service) -> Vec<Concern> {
    let nodes = world.running_tasks(&service.id).filter_map(|task| world.node_of(task));
    let disks: BTreeMap<_, _> =
        nodes.filter_map(|node| Some((&node.hostname, world.node_usage(&node.id)?.disk()))).collect();
    let full = disks.into_iter().filter(|(_, disk)| disk.is_at_limit);
    full.map(|(node, disk)| {
        Concern::new(
            ConcernKind::DiskFull,
            &format!("runs on {node}, whose disk is almost full ({})", disk.text),
            free_space(node),
        )
    })
    .collect()
}

fn limits(world: &World, service: &Service) -> Vec<Concern> {
    let mut all = Vec::new();
    let Some(usage) = world.service_usage(&service.id) else { return all };
    let name = &service.name;
    let memory = usage.memory(service.memory_limit);
    if let Some(limit) = service.memory_limit.filter(|_| memory.is_at_limit) {
        let next = double_memory(service, limit);
        all.push(Concern::new(ConcernKind::MemoryLimit, &format!("is near its memory limit ({})", memory.text), next));
    }
    let cpu = usage.cpu(service.cpu_limit);
    if let Some(limit) = service.cpu_limit.filter(|_| cpu.is_at_limit) {
        let next =
            step("double the CPU limit", Command::Set(name.clone(), vec![Flag::LimitCpu(limit.saturating_mul(2))]));
        all.push(Concern::new(ConcernKind::CpuLimit, &format!("is at its CPU limit ({})", cpu.text), next));
    }
    all
}

fn errors(world: &World, service: &Service) -> Option<Concern> {
    let attribution = Attribution::of_errors(world, service)?;
    let text = attribution.with_origin(&format!("logs errors: {}", attribution.error?.describe()));
    let needs_attention = world.running_log(&service.id)?.outage.fails_most || attribution.came_with_deploy();
    let next = attribution.remedy?.step(world, service)?;
    Some(Concern { needs_attention, ..Concern::new(ConcernKind::LogsErrors, &text, next) })
}

fn lost_work(world: &World, service: &Service) -> Option<Concern> {
    let stopped = stopped_work(world, service)?;
    let kind = match stopped {
        StoppedWork::Refused { .. } => ConcernKind::RefusesRequests,
        StoppedWork::Silent { .. } => ConcernKind::Silent,
    };
    let needs_attention = world.running_log(&service.id)?.outage.refuses_all;
    let next = step("read the log", Command::Logs(service.name.clone()));
    Some(Concern { needs_attention, ..Concern::new(kind, &describe_stopped(stopped), next) })
}
