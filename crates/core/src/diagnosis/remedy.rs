//! What to do about a failure.
//!
//! A [`Remedy`] is a typed value, on which plans and console keys base their decisions. Only `Remedy::step` turns a
//! remedy into a [`NextStep`], which is an instruction with a command for the user.

use crate::finding::diagnosis::NextStep;
use crate::history::{Past, last_deploy};
use crate::reference::apart;
use crate::swarm::{GroupKey, Service, ServiceId};
use crate::text::clean;
use crate::text::command::{Command, Flag};
use crate::world::{Undo, World};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Remedy {
    RollBack(ServiceId),
    /// Rolls back a whole group, because several of its services failed together.
    RollBackGroup(GroupKey),
    /// Scales a stopped service back to this many replicas.
    Start(ServiceId, u64),
    /// Advises reading this service's log, because no better remedy is known.
    ReadLog(ServiceId),
    /// Advice that is only shown to the user. No plan depends on it.
    Other(NextStep),
}

impl Remedy {
    /// Returns the remedy for a service that is the root cause of other services' failures.
    pub(super) fn for_root(root: &Service, undo: Option<Undo>) -> Self {
        let id = root.id.clone();
        match undo {
            Some(Undo::Deploy) => Self::RollBack(id),
            Some(Undo::Stop(replicas)) => Self::Start(id, replicas),
            None => Self::ReadLog(id),
        }
    }

    pub fn rolls_back(&self, service: &Service) -> bool {
        matches!(self, Self::RollBack(id) if *id == service.id)
    }

    pub(crate) fn only_reads_log(&self) -> bool {
        matches!(self, Self::ReadLog(_))
    }

    /// Turns the remedy into an instruction and a command, worded for a user who is looking at the service `subject`.
    /// Returns `None` if the service that the remedy applies to no longer exists.
    pub(crate) fn step(&self, world: &World, subject: &Service) -> Option<NextStep> {
        let name = |id: &ServiceId| Some(world.services.get(id)?.name.clone());
        Some(match self {
            Self::RollBack(id) => rollback(world, world.services.get(id)?, subject),
            Self::RollBackGroup(group) => {
                let is_cluster = world.members(group).any(|member| world.has_failing_peer(member));
                let text = if is_cluster { "roll back the database cluster" } else { "roll back these services" };
                step(text, Command::rollback(&group.to_string()))
            }
            Self::Start(id, replicas) => {
                step(format!("start {} again", name(id)?), Command::Scale(name(id)?, *replicas))
            }
            Self::ReadLog(id) if *id == subject.id => step("read the log", Command::Logs(name(id)?)),
            Self::ReadLog(id) => step(format!("read the log of {}", name(id)?), Command::Logs(name(id)?)),
            Self::Other(next) => next.clone(),
        })
    }
}

impl From<NextStep> for Remedy {
    fn from(next: NextStep) -> Self {
        Self::Other(next)
    }
}

fn rollback(world: &World, service: &Service, subject: &Service) -> NextStep {
    let looks_healthy = !world.is_unsettled(service) && world.recurring_error(&service.id).is_none();
    // Without `--last-deploy`, `rollback` restores only the image of a healthy service.
    let needs_flag = looks_healthy && last_deploy(world, service).is_some_and(|deploy| !deploy.edits.is_empty());
    let command = Command::Rollback(service.name.clone(), Vec::from_iter(needs_flag.then_some(Flag::LastDeploy)));
    if service.id == subject.id && !looks_healthy {
        step("roll back the service", command)
    } else {
        step(format!("roll back {}", service.name), command)
    }
}

/// Advises undoing the rollback that a service has been failing since. Returns `None` if the newer version failed too.
pub(super) fn go_forward(world: &World, service: &Service) -> Option<NextStep> {
    let way = Past::of(world, service).way_forward()?;
    let (newer, _) = apart(way.image, service.image());
    Some(step(
        format!("go forward to {newer} again"),
        Command::Rollback(service.name.clone(), vec![Flag::To(way.target)]),
    ))
}

pub(super) fn advice(text: impl AsRef<str>) -> NextStep {
    NextStep { text: clean(text.as_ref()), command: None }
}

pub(super) fn step(text: impl AsRef<str>, command: Command) -> NextStep {
    NextStep { command: Some(command), ..advice(text) }
}

/// Advises doubling a service's memory limit. `limit` is the current limit, in bytes.
pub(super) fn double_memory(service: &Service, limit: u64) -> NextStep {
    step(
        "double the memory limit",
        Command::Set(service.name.clone(), vec![Flag::LimitMemory(limit.saturating_mul(2))]),
    )
}

pub(super) fn free_space(nodes: &str) -> NextStep {
    advice(format!("free up disk space on {nodes}; run `docker system df` there to see what uses it"))
}
