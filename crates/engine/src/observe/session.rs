//! Observes a swarm over one connection: loads the initial state, follows Docker's events, and polls what sends no
//! events.
//!
//! Start at [`ObserverSession::run`]. Events and timers queue reads, `launch` starts the queued reads, and `pass_on` turns
//! their results into observations.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::{BoxFuture, TryFutureExt as _};
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use pinnace_core::journal::{ChangeTicket, TICKET};
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::{Node, Task};
use pinnace_core::world::{ApiList, ConnectionState, EngineInfo, Observation};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use super::heartbeat_monitor::{HeartbeatMonitor, TicketRead, read_all};
use super::manager_contact::ManagerContact;
use super::task_poll_selector::TaskPollSelector;
use super::{
    OperatorAttention, SLICE, SessionEnd, cleaned, confirmed_nodes, histories_of, left_running, listed, tickets,
    unreadable,
};
use crate::cluster::Cluster;
use crate::docker::{
    ApiListing, Docker, DockerError, DockerEvent, EventStream, ServiceList, TaskFilter, released_group,
};
use crate::journal::Journal;

/// How long to collect Docker events before reading all the affected objects in one request.
const GATHER: Duration = Duration::from_millis(50);
/// How often to list the services while the operator is active.
const SERVICES: Duration = Duration::from_secs(10);
/// How often to list the running tasks while the operator is active.
const TASKS: Duration = Duration::from_secs(5);
/// How often to list the services and running tasks while the operator is idle.
const IDLE: Duration = Duration::from_secs(60);

/// A kind of Docker API request. At most one request of each kind is in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum CallKind {
    Engine,
    Nodes,
    Services,
    Some,
    Running,
    /// A second request for running tasks. While all tasks are first being read, two requests overlap, so that the
    /// manager prepares one batch while pinnace decodes another.
    NextSlice,
    OnNode,
    NodeInView,
    Histories,
    /// A second request for task histories. While there is a backlog at start-up, two requests overlap, so that the
    /// manager prepares one batch while pinnace decodes another.
    NextHistories,
    Tickets,
    ChangeTicket,
    Open,
}

enum CallResult {
    Engine(EngineInfo),
    Nodes(ApiListing<Node>),
    Services(ServiceList),
    Some { asked: Vec<ServiceId>, found: ServiceList },
    Running { of: Option<Vec<ServiceId>>, tasks: ApiListing<Task> },
    OnNode(Vec<Task>),
    NodeInView { node: NodeId, tasks: Vec<Task> },
    Histories(BTreeMap<ServiceId, Vec<Task>>),
    Tickets(Vec<ChangeTicket>),
    ChangeTicket(Box<ChangeTicket>),
    Open(Vec<TicketRead>),
}

/// The reads that are due but have not been started yet.
#[derive(Default)]
struct QueuedReads {
    /// The kinds of lists to read in full, rather than for specific ids.
    whole: BTreeSet<CallKind>,
    some: BTreeSet<ServiceId>,
    ticket: BTreeSet<String>,
    on_nodes: BTreeSet<NodeId>,
    histories: BTreeSet<ServiceId>,
}

#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub(super) struct ObserverSession<'a, F> {
    docker: &'a Docker,
    journal: &'a Journal,
    attention: &'a mut watch::Receiver<OperatorAttention>,
    contact: &'a mut ManagerContact,
    out: &'a F,
    notes: TaskPollSelector,
    open: HeartbeatMonitor,
    calls: FuturesUnordered<BoxFuture<'a, (CallKind, Result<CallResult, DockerError>)>>,
    flying: BTreeSet<CallKind>,
    /// The services covered by each task history request that is in flight.
    flying_histories: BTreeMap<CallKind, Vec<ServiceId>>,
    /// True if more task histories were due than fitted into the last request.
    has_history_backlog: bool,
    due: QueuedReads,
    /// When to process the collected Docker events. `None` if no events are waiting.
    gather: Option<Instant>,
    events: Vec<DockerEvent>,
    services_at: Instant,
    running_at: Instant,
    painted: (bool, bool),
    /// True during the initial check, until the tasks of every service have been read once.
    is_checking: bool,
    /// True once the first request for running tasks has finished.
    has_listed_running: bool,
    ask: u64,
    /// The node on screen, for which all tasks are listed.
    node: Option<NodeId>,
    /// True if a full reload was requested, and the request for the service list has not been sent yet.
    is_asked: bool,
    /// True while the service list for a full reload is in flight.
    is_answering: bool,
    /// The requests that failed without ending the session. They are retried until they succeed, because other work
    /// depends on them: planning needs the state of the changes in the journal, and loading earlier events needs the
    /// engine info.
    failed: BTreeSet<CallKind>,
}

impl<'a, F: Fn(Observation)> ObserverSession<'a, F> {
    pub(super) fn new(
        cluster: &'a Cluster,
        attention: &'a mut watch::Receiver<OperatorAttention>,
        contact: &'a mut ManagerContact,
        out: &'a F,
    ) -> Self {
        let ask = attention.borrow().ask;
        let now = Instant::now();
        Self {
            docker: &cluster.docker,
            journal: &cluster.journal,
            attention,
            contact,
            out,
            notes: TaskPollSelector::default(),
            open: HeartbeatMonitor::new(),
            calls: FuturesUnordered::new(),
            flying: BTreeSet::new(),
            flying_histories: BTreeMap::new(),
            has_history_backlog: false,
            due: QueuedReads {
                whole: [CallKind::Engine, CallKind::Nodes, CallKind::Services, CallKind::Tickets].into(),
                ..QueuedReads::default()
            },
            gather: None,
            events: Vec::new(),
            services_at: now,
            running_at: now,
            painted: (false, false),
            is_checking: true,
            has_listed_running: false,
            ask,
            node: None,
            is_asked: false,
            is_answering: false,
            failed: BTreeSet::new(),
        }
    }

    /// Observes the swarm until the session ends. Sets `live` to true once the event stream is connected.
    pub(super) async fn run(mut self, live: &mut bool) -> Result<std::convert::Infallible, SessionEnd> {
        let ping = self.docker.ping().await?;
        // Use the engine's clock, so that no event between the lists and the start of the stream is missed.
        let since = ping.date.map(|at| at.millis() / 1000);
        (self.out)(Observation::Checking(true));
        self.launch();
        while self.painted != (true, true) {
            match self.calls.next().await {
                Some(news) => self.hear(news)?,
                None => return Err(DockerError::bad("reading the swarm", "the initial state did not arrive").into()),
            }
        }
        let mut events = self.docker.events(since).await?;
        tracing::info!("connected to {}", self.docker.address());
        (self.out)(Observation::Link(ConnectionState::Live));
        *live = true;
        self.attend();
        self.due.whole.insert(CallKind::Running);
        loop {
            self.launch();
            self.continue_check();
            self.wait(&mut events).await?;
        }
    }

    /// Continues the first read of all services' running tasks, by requesting the next batches without a pause. Emits
    /// `Observation::Checking(false)` once these tasks and the task histories that they call for have been read.
    fn continue_check(&mut self) {
        for kind in [CallKind::Running, CallKind::NextSlice] {
            if self.notes.is_in_first_round() && !self.flying.contains(&kind) {
                self.due.whole.insert(kind);
                self.launch();
            }
        }
        let reads =
            [CallKind::Running, CallKind::NextSlice, CallKind::OnNode, CallKind::Histories, CallKind::NextHistories];
        if !reads.iter().any(|kind| self.flying.contains(kind)) && std::mem::take(&mut self.is_checking) {
            (self.out)(Observation::Checking(false));
        }
    }

    /// Waits for the next Docker event, response, timer or change in the operator's attention, and handles it.
    async fn wait(&mut self, events: &mut EventStream) -> Result<(), SessionEnd> {
        let at_keys = self.attention.borrow().at_keys;
        let services_at = self.services_at + if at_keys { SERVICES } else { IDLE };
        // Keep polling a slow cluster, because only responses can show that it has recovered.
        let is_slow = self.contact.health.borrow().slow.is_some();
        let running_at = self.running_at + if at_keys || is_slow { TASKS } else { IDLE };
        let next = services_at.min(running_at).min(self.gather.unwrap_or(running_at));
        let open_at = self.open.due().filter(|_| !self.flying.contains(&CallKind::Open));
        let next = open_at.map_or(next, |open| next.min(open));
        tokio::select! {
            // Events come last, so that a flood of them cannot starve the other branches.
            biased;
            () = sleep_until(next) => {
                let now = Instant::now();
                if now >= services_at {
                    self.services_at = now;
                    self.due.whole.insert(CallKind::Services);
                    let is_due = self.notes.has_lost_node || (at_keys && self.contact.is_leader());
                    self.due.whole.extend(is_due.then_some(CallKind::Nodes));
                }
                if now >= running_at {
                    self.running_at = now;
                    self.due.whole.extend([CallKind::Running, CallKind::NodeInView]);
                    // No event triggers a retry of a failed list, and a journal on disk sends no events at all.
                    self.due.whole.extend(self.failed.iter().copied());
                    self.due.whole.extend(self.journal.is_local().then_some(CallKind::Tickets));
                }
                if open_at.is_some_and(|open| now >= open) {
                    let (journal, tickets) = (self.journal, self.open.take());
                    self.begin(CallKind::Open, async move { Ok(CallResult::Open(read_all(journal, tickets).await)) });
                }
                if self.gather.is_some_and(|gather| now >= gather) {
                    self.gather = None;
                    self.sort_events();
                }
            }
            Some(news) = self.calls.next(), if !self.calls.is_empty() => self.hear(news)?,
            changed = self.attention.changed() => {
                changed.map_err(|_| SessionEnd::Cancelled)?;
                self.attend();
            }
            Ok(()) = self.contact.health.changed() => {
                let health = self.contact.health.borrow_and_update().clone();
                // The node list shows whether the leader has lost the other managers.
                self.due.whole.extend(health.failed_write.is_some().then_some(CallKind::Nodes));
                (self.out)(Observation::Calls(health));
            }
            event = events.next() => match event {
                Some(Ok(event)) => {
                    self.docker.hear(&event);
                    self.events.push(event);
                    self.gather.get_or_insert_with(|| Instant::now() + GATHER);
                }
                Some(Err(fault)) => return Err(fault.into()),
                None => return Err(SessionEnd::StreamEnded),
            },
        }
        Ok(())
    }

    /// Queues reads for whatever has come on screen, and for a full reload if one was requested.
    fn attend(&mut self) {
        let attention = self.attention.borrow_and_update().clone();
        self.due.histories.extend(self.notes.view(&attention.in_view));
        if self.node != attention.node {
            self.node = attention.node;
            self.due.whole.insert(CallKind::NodeInView);
        }
        if attention.ask != self.ask {
            (self.ask, self.is_asked) = (attention.ask, true);
            self.docker.forget_failed_write();
            let now = Instant::now();
            (self.services_at, self.running_at) = (now, now);
            self.due.whole.extend([
                CallKind::Engine,
                CallKind::Nodes,
                CallKind::Services,
                CallKind::Running,
                CallKind::NodeInView,
                CallKind::Tickets,
            ]);
        }
    }

    /// Queues the reads that the collected Docker events call for, and reports removed services.
    fn sort_events(&mut self) {
        let mut gone = Vec::new();
        for event in std::mem::take(&mut self.events) {
            match (event.kind.as_str(), event.action.as_str()) {
                ("service", "remove") => {
                    self.due.some.remove(event.id.as_str());
                    gone.push(event.id.into());
                }
                ("service", _) => drop(self.due.some.insert(event.id.into())),
                ("node", _) => drop(self.due.whole.insert(CallKind::Nodes)),
                ("config", "remove") if event.name.starts_with(TICKET) => {
                    self.due.ticket.remove(&event.id);
                    self.due.whole.insert(CallKind::Tickets);
                }
                ("config", _) if event.name.starts_with(TICKET) => drop(self.due.ticket.insert(event.id)),
                ("config", _) if let Some(hash) = released_group(&event.name) => {
                    (self.out)(Observation::ReleasesChanged(hash.to_owned()));
                }
                _ => {}
            }
        }
        if !gone.is_empty() {
            self.notes.gone(&gone);
            (self.out)(Observation::GoneServices(gone));
        }
    }

    /// Starts the queued reads, with at most one request of each kind in flight.
    fn launch(&mut self) {
        let (docker, journal) = (self.docker, self.journal);
        for kind in std::mem::take(&mut self.due.whole) {
            match kind {
                _ if self.flying.contains(&kind) => drop(self.due.whole.insert(kind)),
                CallKind::Engine => {
                    self.begin(kind, async move { Ok(CallResult::Engine(docker.info().await?.engine)) });
                }
                CallKind::Nodes => self.begin(kind, confirmed_nodes(docker).map_ok(CallResult::Nodes)),
                CallKind::Services => {
                    self.is_answering = std::mem::take(&mut self.is_asked);
                    let known = self.notes.known.clone();
                    self.begin(kind, async move {
                        docker.list_changed_services(None, &known).await.map(CallResult::Services)
                    });
                }
                CallKind::Tickets => self.begin(kind, tickets(journal).map_ok(CallResult::Tickets)),
                CallKind::NodeInView => {
                    let Some(node) = self.node.clone() else { continue };
                    self.begin(kind, async move {
                        let tasks = docker.tasks(TaskFilter::On(&node)).await?;
                        Ok(CallResult::NodeInView { node, tasks })
                    });
                }
                _ => {
                    let of = self.notes.slice();
                    self.begin(kind, async move {
                        let which = of.as_deref().map_or(TaskFilter::Running, TaskFilter::RunningOf);
                        let tasks = docker.list_tasks(which).await?;
                        Ok(CallResult::Running { of, tasks })
                    });
                }
            }
        }
        if !self.flying.contains(&CallKind::Some) && !self.due.some.is_empty() {
            let asked: Vec<ServiceId> = std::iter::from_fn(|| self.due.some.pop_first()).take(SLICE).collect();
            let known = self.notes.known.clone();
            self.begin(CallKind::Some, async move {
                let found = docker.list_changed_services(Some(&asked), &known).await?;
                // A service that cannot be parsed must not be mistaken for a removed one.
                let asked = if found.changed.unreadable == 0 { asked } else { Vec::new() };
                Ok(CallResult::Some { asked, found })
            });
        }
        if !self.flying.contains(&CallKind::ChangeTicket)
            && let Some(id) = self.due.ticket.pop_first()
        {
            self.begin(CallKind::ChangeTicket, async move {
                let read = journal.ticket(&id).await?.map(cleaned);
                let ticket =
                    read.ok_or_else(|| DockerError::bad("reading a journal entry", "it does not describe a change"))?;
                Ok(CallResult::ChangeTicket(Box::new(ticket)))
            });
        }
        if !self.flying.contains(&CallKind::OnNode)
            && let Some(id) = self.due.on_nodes.pop_first()
        {
            self.begin(
                CallKind::OnNode,
                async move { docker.tasks(TaskFilter::On(&id)).await.map(CallResult::OnNode) },
            );
        }
        // Wait for the first list of running tasks, which queues failing services again. In an outage, their histories
        // would otherwise be read twice.
        if !self.has_listed_running && self.due.histories.len() > SLICE {
            return;
        }
        self.launch_histories(CallKind::Histories);
        // Only the initial check uses a second request. Nobody waits for later rounds, so they put less load on the
        // managers.
        if self.is_checking && self.has_history_backlog {
            self.launch_histories(CallKind::NextHistories);
        }
    }

    /// Requests the next batch of queued task histories, unless a request of this kind is in flight.
    fn launch_histories(&mut self, kind: CallKind) {
        if self.flying.contains(&kind) {
            return;
        }
        // Never request a service twice at once: the older response could arrive last and overwrite the newer one.
        let in_flight = self.flying_histories.values().flatten();
        let postponed: Vec<ServiceId> = in_flight.filter_map(|id| self.due.histories.take(id)).collect();
        let ids = self.notes.next_histories(&mut self.due.histories);
        self.has_history_backlog = !self.due.histories.is_empty();
        self.due.histories.extend(postponed);
        if !ids.is_empty() {
            let docker = self.docker;
            self.flying_histories.insert(kind, ids.clone());
            self.begin(kind, async move { histories_of(docker, &ids).await.map(CallResult::Histories) });
        }
    }

    fn begin(&mut self, kind: CallKind, call: impl Future<Output = Result<CallResult, DockerError>> + Send + 'a) {
        self.flying.insert(kind);
        self.calls.push(Box::pin(async move { (kind, call.await) }));
    }

    /// Handles a finished request. Returns an error if the request failed in a way that ends the session.
    fn hear(&mut self, (kind, news): (CallKind, Result<CallResult, DockerError>)) -> Result<(), SessionEnd> {
        self.flying.remove(&kind);
        self.flying_histories.remove(&kind);
        self.has_listed_running |= kind == CallKind::Running;
        let news = match news {
            Ok(news) => news,
            // The object vanished between two requests, and an event will report that.
            Err(fault) if fault.is_not_found() && !matches!(kind, CallKind::Nodes | CallKind::Services) => {
                return Ok(());
            }
            Err(fault) if kind == CallKind::Tickets => {
                self.failed.insert(kind);
                (self.out)(unreadable(&fault));
                return Ok(());
            }
            Err(fault) if matches!(kind, CallKind::Engine | CallKind::ChangeTicket) => {
                tracing::warn!(%fault, "not known for now");
                self.failed.extend((kind == CallKind::Engine).then_some(kind));
                return Ok(());
            }
            Err(fault) => return Err(fault.into()),
        };
        self.failed.remove(&kind);
        self.pass_on(news);
        Ok(())
    }

    fn tell_of_releases(&mut self) {
        let is_enabled = self.docker.keeps_releases();
        if std::mem::replace(&mut self.contact.keeps_releases, is_enabled) != is_enabled {
            (self.out)(Observation::KeepsReleases(is_enabled));
        }
    }

    /// Converts a response into observations, and queues any follow-up reads.
    fn pass_on(&mut self, news: CallResult) {
        let out = self.out;
        match news {
            CallResult::Engine(engine) => {
                self.docker.expect_swarm(&engine.swarm);
                self.contact.engine.clone_from(&engine.node);
                out(Observation::Engine(engine));
            }
            CallResult::Nodes(ApiListing { items: nodes, unreadable }) => {
                self.contact.learn(&nodes);
                self.due.on_nodes.extend(self.notes.nodes(&nodes));
                self.painted.0 = true;
                out(Observation::Nodes(nodes));
                out(Observation::Unreadable(ApiList::Nodes, unreadable));
            }
            CallResult::Services(ServiceList { ids, changed }) => {
                self.notes.keep_only(&ids);
                self.due.histories.extend(self.notes.services(&changed.items));
                let is_later = std::mem::replace(&mut self.painted.1, true);
                // Report this first, so that a service that can no longer be parsed is not treated as removed.
                out(Observation::Unreadable(ApiList::Services, changed.unreadable));
                self.tell_of_releases();
                listed(ids, changed.items, is_later).into_iter().for_each(out);
                if std::mem::take(&mut self.is_answering) {
                    // The requester may have been suspended for hours, and not know whether the connection still works.
                    out(Observation::Link(ConnectionState::Live));
                }
            }
            CallResult::Some { asked, found: ServiceList { ids, changed } } => {
                self.due.histories.extend(self.notes.services(&changed.items));
                let gone: Vec<_> = asked.into_iter().filter(|id| !ids.contains(id)).collect();
                self.notes.gone(&gone);
                self.tell_of_releases();
                out(Observation::SomeServices(changed.items));
                if !gone.is_empty() {
                    out(Observation::GoneServices(gone));
                }
            }
            CallResult::Running { of, tasks: ApiListing { items: tasks, unreadable } } => {
                out(Observation::Unreadable(ApiList::Tasks, self.notes.unreadable_tasks(of.as_deref(), unreadable)));
                self.due.histories.extend(self.notes.running(of.as_deref(), &tasks, self.docker.clock().now()));
                out(Observation::Running { of, tasks });
            }
            CallResult::OnNode(tasks) => self.due.histories.extend(left_running(&tasks)),
            CallResult::NodeInView { node, tasks } => out(Observation::OnNode { node, tasks }),
            CallResult::Histories(histories) => {
                for (service, tasks) in histories {
                    self.notes.history(&service, &tasks);
                    out(Observation::Tasks { service, tasks });
                }
            }
            CallResult::Tickets(tickets) => {
                for ticket in &tickets {
                    self.open.learn(ticket);
                }
                out(Observation::Tickets(tickets));
            }
            CallResult::ChangeTicket(ticket) => {
                self.open.learn(&ticket);
                out(Observation::ChangeTicket(ticket));
            }
            CallResult::Open(reads) => self.open.heard(reads, self.docker.process()).into_iter().for_each(out),
        }
    }
}
