//! A session: observation over one connection, with first screen, events and periodic lists.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use super::calls::{self, CallKind, CallResult, PendingCall};
use super::heartbeat_monitor::{HeartbeatMonitor, read_all};
use super::manager_contact::ManagerContact;
use super::task_poll_selector::TaskPollSelector;
use super::{OperatorAttention, SLICE, SessionEnd, left_running, listed, unreadable};
use crate::cluster::Cluster;
use crate::docker::{ApiListing, Docker, DockerError, Event, EventStream, ServiceList};
use crate::journal::Journal;
use pinnace_core::journal::SLOT;
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::world::{ApiList, ConnectionState, Observation};

/// The time for which events are gathered before one call reads all their objects.
const GATHER: Duration = Duration::from_millis(50);
/// The interval of service lists while the operator is active.
const SERVICES: Duration = Duration::from_secs(10);
/// The interval of lists of running tasks while the operator is active.
const TASKS: Duration = Duration::from_secs(5);
/// The interval of both lists while the operator is not active.
const IDLE: Duration = Duration::from_secs(60);

/// The calls to make next.
#[derive(Default)]
struct QueuedReads {
    /// The kinds of complete lists to read.
    whole: BTreeSet<CallKind>,
    some: BTreeSet<ServiceId>,
    slot: BTreeSet<String>,
    on_nodes: BTreeSet<NodeId>,
    histories: BTreeSet<ServiceId>,
}

pub(super) struct Session<'a, F> {
    docker: &'a Docker,
    journal: &'a Journal,
    attention: &'a mut watch::Receiver<OperatorAttention>,
    contact: &'a mut ManagerContact,
    out: &'a F,
    notes: TaskPollSelector,
    open: HeartbeatMonitor,
    calls: FuturesUnordered<BoxFuture<'static, (CallKind, Result<CallResult, DockerError>)>>,
    flying: BTreeSet<CallKind>,
    due: QueuedReads,
    /// The time at which the gathered events are handled.
    gather: Option<Instant>,
    events: Vec<Event>,
    services_at: Instant,
    running_at: Instant,
    painted: (bool, bool),
    ask: u64,
    /// The node of which all tasks are read, by id.
    node: Option<NodeId>,
    /// Set from an order to read everything again until the services are read for it.
    is_asked: bool,
    /// Set while the services are read for such an order.
    is_answering: bool,
    /// The calls that failed without ending the session, and are repeated until they succeed: without the journal's slots no
    /// change can be planned, and without the engine's facts nothing is known of earlier events.
    failed: BTreeSet<CallKind>,
}

impl<'a, F: Fn(Observation)> Session<'a, F> {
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
            due: QueuedReads {
                whole: [CallKind::Engine, CallKind::Nodes, CallKind::Services, CallKind::Slots].into(),
                ..QueuedReads::default()
            },
            gather: None,
            events: Vec::new(),
            services_at: now,
            running_at: now,
            painted: (false, false),
            ask,
            node: None,
            is_asked: false,
            is_answering: false,
            failed: BTreeSet::new(),
        }
    }

    /// Observes until something ends the session; sets `live` once events are followed.
    pub(super) async fn run(mut self, live: &mut bool) -> SessionEnd {
        match self.observe(live).await {
            Ok(never) => match never {},
            Err(ended) => ended,
        }
    }

    async fn observe(&mut self, live: &mut bool) -> Result<std::convert::Infallible, SessionEnd> {
        let ping = self.docker.ping().await?;
        // By the engine's clock, so that nothing between the lists and the stream is missed.
        let since = ping.date.map(|at| at.millis() / 1000);
        self.launch();
        while self.painted != (true, true) {
            match self.calls.next().await {
                Some(news) => self.hear(news)?,
                None => return Err(DockerError::bad("reading the swarm", "the first lists did not arrive").into()),
            }
        }
        let mut events = self.docker.events(since).await?;
        tracing::info!("connected to {}", self.docker.address());
        (self.out)(Observation::Link(ConnectionState::Live));
        *live = true;
        self.attend();
        loop {
            self.launch();
            self.wait(&mut events).await?;
        }
    }

    /// Waits for the next event, answer, change of attention or timer, and handles it.
    async fn wait(&mut self, events: &mut EventStream) -> Result<(), SessionEnd> {
        let at_keys = self.attention.borrow().at_keys;
        let services_at = self.services_at + if at_keys { SERVICES } else { IDLE };
        // Only answers show that a slow cluster is fast again.
        let is_slow = self.contact.health.borrow().slow.is_some();
        let running_at = self.running_at + if at_keys || is_slow { TASKS } else { IDLE };
        let next = services_at.min(running_at).min(self.gather.unwrap_or(running_at));
        let open_at = self.open.due().filter(|_| !self.flying.contains(&CallKind::Open));
        let next = open_at.map_or(next, |open| next.min(open));
        tokio::select! {
            // Events come last: a flood of them must not hold up the rest.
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
                    // A folder sends no events, and a list that failed is not repeated by one.
                    self.due.whole.extend(self.failed.iter().copied());
                    self.due.whole.extend(self.journal.is_local().then_some(CallKind::Slots));
                }
                if open_at.is_some_and(|open| now >= open) {
                    let (journal, slots) = (self.journal.clone(), self.open.take());
                    self.begin(CallKind::Open, Box::pin(async move { Ok(CallResult::Open(read_all(journal, slots).await)) }));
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
                // The nodes say whether the leader lost the others.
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

    /// Applies the current attention of the operator.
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
                CallKind::Slots,
            ]);
        }
    }

    /// Turns gathered events into calls to make.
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
                ("config", "remove") if event.name.starts_with(SLOT) => {
                    self.due.slot.remove(&event.id);
                    self.due.whole.insert(CallKind::Slots);
                }
                ("config", _) if event.name.starts_with(SLOT) => drop(self.due.slot.insert(event.id)),
                _ => {}
            }
        }
        if !gone.is_empty() {
            self.notes.gone(&gone);
            (self.out)(Observation::GoneServices(gone));
        }
    }

    /// Starts the calls that are due, one of each kind at a time.
    fn launch(&mut self) {
        let due = &mut self.due;
        let mut starts: Vec<(CallKind, PendingCall)> = Vec::new();
        let mut start = |kind, call| starts.push((kind, call));
        let free = |kind| !self.flying.contains(&kind);
        let docker = || self.docker.clone();
        let (now, later) = std::mem::take(&mut due.whole).into_iter().partition(|kind| free(*kind));
        due.whole = later;
        let now: BTreeSet<CallKind> = now;
        for kind in now {
            let call = match kind {
                CallKind::Engine => calls::engine(docker()),
                CallKind::Nodes => calls::nodes(docker()),
                CallKind::Services => {
                    self.is_answering = std::mem::take(&mut self.is_asked);
                    calls::services(docker(), self.notes.known.clone())
                }
                CallKind::Slots => calls::all_slots(self.journal.clone()),
                CallKind::NodeInView => match &self.node {
                    Some(node) => calls::node_in_view(docker(), node.clone()),
                    None => continue,
                },
                _ => calls::running(docker(), self.notes.slice()),
            };
            start(kind, call);
        }
        if free(CallKind::Some) && !due.some.is_empty() {
            start(CallKind::Some, calls::some(docker(), self.notes.known.clone(), some_of(&mut due.some, SLICE)));
        }
        if free(CallKind::ChangeSlot)
            && let Some(id) = due.slot.pop_first()
        {
            start(CallKind::ChangeSlot, calls::one_slot(self.journal.clone(), id));
        }
        if free(CallKind::OnNode)
            && let Some(id) = due.on_nodes.pop_first()
        {
            start(CallKind::OnNode, calls::on_node(docker(), id));
        }
        if free(CallKind::Histories) && !due.histories.is_empty() {
            start(CallKind::Histories, calls::histories(docker(), self.notes.next_histories(&mut due.histories)));
        }
        for (kind, call) in starts {
            self.begin(kind, call);
        }
    }

    fn begin(&mut self, kind: CallKind, call: PendingCall) {
        self.flying.insert(kind);
        self.calls.push(Box::pin(async move { (kind, call.await) }));
    }

    /// Handles the result of a call, and passes it on as observations.
    fn hear(&mut self, (kind, news): (CallKind, Result<CallResult, DockerError>)) -> Result<(), SessionEnd> {
        self.flying.remove(&kind);
        let news = match news {
            Ok(news) => news,
            // An event reports an object that vanishes between two calls.
            Err(fault) if fault.is_not_found() && !matches!(kind, CallKind::Nodes | CallKind::Services) => {
                return Ok(());
            }
            Err(fault) if kind == CallKind::Slots => {
                self.failed.insert(kind);
                (self.out)(unreadable(&fault));
                return Ok(());
            }
            Err(fault) if matches!(kind, CallKind::Engine | CallKind::ChangeSlot) => {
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

    /// Passes the list of all services on.
    fn pass_on_all(&mut self, ServiceList { ids, changed }: ServiceList) {
        self.notes.keep_only(&ids);
        self.due.histories.extend(self.notes.services(&changed.items));
        let is_later = std::mem::replace(&mut self.painted.1, true);
        // First, as a service that cannot be understood any more is not removed.
        (self.out)(Observation::Unreadable(ApiList::Services, changed.unreadable));
        listed(ids, changed.items, is_later).into_iter().for_each(self.out);
        if std::mem::take(&mut self.is_answering) {
            // Whoever asked may have been stopped for hours, and not know whether the connection still stands.
            (self.out)(Observation::Link(ConnectionState::Live));
        }
    }

    /// Passes the objects that a call read on as observations, and notes what to read next.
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
            CallResult::Services(services) => self.pass_on_all(services),
            CallResult::Some { asked, found: ServiceList { ids, changed } } => {
                self.due.histories.extend(self.notes.services(&changed.items));
                let gone: Vec<_> = asked.into_iter().filter(|id| !ids.contains(id)).collect();
                self.notes.gone(&gone);
                out(Observation::SomeServices(changed.items));
                if !gone.is_empty() {
                    out(Observation::GoneServices(gone));
                }
            }
            CallResult::Running { of, tasks: ApiListing { items: tasks, unreadable } } => {
                out(Observation::Unreadable(ApiList::Tasks, self.notes.unreadable_tasks(of.as_deref(), unreadable)));
                self.due.histories.extend(self.notes.running(of.as_deref(), &tasks));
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
            CallResult::Slots(slots) => {
                self.open.learn_all(&slots);
                out(Observation::Slots(slots));
            }
            CallResult::ChangeSlot(slot) => {
                self.open.learn(&slot);
                out(Observation::ChangeSlot(slot));
            }
            CallResult::Open(reads) => {
                for seen in self.open.heard(reads, self.docker.process()) {
                    out(seen);
                }
            }
        }
    }
}

/// Takes up to `most` entries out of a set.
fn some_of(set: &mut BTreeSet<ServiceId>, most: usize) -> Vec<ServiceId> {
    std::iter::from_fn(|| set.pop_first()).take(most).collect()
}
