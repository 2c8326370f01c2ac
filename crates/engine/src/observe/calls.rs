//! The calls that a session makes, and their results.

use futures_util::future::BoxFuture;

use super::heartbeat_monitor::SlotRead;
use super::{cleaned, confirmed_nodes, histories_of, slots};
use crate::docker::{ApiListing, Docker, DockerError, KnownServices, ServiceList, TaskFilter};
use crate::journal::Journal;
use pinnace_core::journal::ChangeSlot;
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::world::EngineInfo;
use pinnace_core::swarm::{Node, Task};

/// The kind of a call; at most one call of each kind is in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CallKind {
    Engine,
    Nodes,
    Services,
    Some,
    Running,
    OnNode,
    NodeInView,
    Histories,
    Slots,
    ChangeSlot,
    Open,
}

/// The objects that a call read.
pub(super) enum CallResult {
    Engine(EngineInfo),
    Nodes(ApiListing<Node>),
    Services(ServiceList),
    Some { asked: Vec<ServiceId>, found: ServiceList },
    Running { of: Option<Vec<ServiceId>>, tasks: ApiListing<Task> },
    OnNode(Vec<Task>),
    NodeInView { node: NodeId, tasks: Vec<Task> },
    Histories(Vec<(ServiceId, Vec<Task>)>),
    Slots(Vec<ChangeSlot>),
    ChangeSlot(Box<ChangeSlot>),
    Open(Vec<SlotRead>),
}

/// A call in flight, with its result.
pub(super) type PendingCall = BoxFuture<'static, Result<CallResult, DockerError>>;

pub(super) fn engine(docker: Docker) -> PendingCall {
    Box::pin(async move { Ok(CallResult::Engine(docker.info().await?.engine)) })
}

pub(super) fn nodes(docker: Docker) -> PendingCall {
    Box::pin(async move { Ok(CallResult::Nodes(confirmed_nodes(&docker).await?)) })
}

pub(super) fn services(docker: Docker, known: KnownServices) -> PendingCall {
    Box::pin(async move { Ok(CallResult::Services(docker.list_changed_services(None, &known).await?)) })
}

pub(super) fn some(docker: Docker, known: KnownServices, asked: Vec<ServiceId>) -> PendingCall {
    Box::pin(async move {
        let found = docker.list_changed_services(Some(&asked), &known).await?;
        // One that cannot be understood is not removed.
        let asked = if found.changed.unreadable == 0 { asked } else { Vec::new() };
        Ok(CallResult::Some { asked, found })
    })
}

pub(super) fn running(docker: Docker, of: Option<Vec<ServiceId>>) -> PendingCall {
    Box::pin(async move {
        let which = of.as_deref().map_or(TaskFilter::Running, TaskFilter::RunningOf);
        let tasks = docker.list_tasks(which).await?;
        Ok(CallResult::Running { of, tasks })
    })
}

pub(super) fn on_node(docker: Docker, node: NodeId) -> PendingCall {
    Box::pin(async move { Ok(CallResult::OnNode(docker.tasks(TaskFilter::On(&node)).await?)) })
}

pub(super) fn node_in_view(docker: Docker, node: NodeId) -> PendingCall {
    Box::pin(async move {
        let tasks = docker.tasks(TaskFilter::On(&node)).await?;
        Ok(CallResult::NodeInView { node, tasks })
    })
}

pub(super) fn histories(docker: Docker, ids: Vec<ServiceId>) -> PendingCall {
    Box::pin(async move { Ok(CallResult::Histories(histories_of(&docker, &ids).await?.into_iter().collect())) })
}

pub(super) fn all_slots(journal: Journal) -> PendingCall {
    Box::pin(async move { Ok(CallResult::Slots(slots(&journal).await?)) })
}

pub(super) fn one_slot(journal: Journal, id: String) -> PendingCall {
    Box::pin(async move {
        let read = journal.slot(&id).await?.map(cleaned);
        let slot = read.ok_or_else(|| DockerError::bad("reading a slot of the journal", "it is not a slot"))?;
        Ok(CallResult::ChangeSlot(Box::new(slot)))
    })
}
