//! Reads a swarm and produces the observations that make up a [`pinnace_core::world::World`]. Start at [`observe`], which follows a swarm
//! continuously, or at [`Cluster::world`], which reads it once.
//!
//! The console's first screen needs five calls: a ping, then in parallel the engine info, the nodes, the services and
//! the journal's tickets. After that come the event stream, the running tasks, and the *task histories* (all tasks,
//! including ended ones) of services that look unhealthy or are on screen.
//!
//! Docker sends no events for tasks or replica counts, so both are polled: every few seconds while the operator is
//! active, and otherwise once a minute.
//!
//! - `session.rs` schedules the calls over one connection.
//! - `snapshot.rs` reads the swarm once.
//! - `task_poll_selector.rs` decides whose tasks to read.
//! - `heartbeat_monitor.rs` notices when the owner of a change has stopped.
//! - `manager_contact.rs` tracks whether the leader reaches the other managers.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::FutureExt as _;
use pinnace_core::journal::{ChangeTicket, TicketContent, local_log};
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::{GroupKey, Service, Task, TaskState};
use pinnace_core::text::problem::Problem;
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::{ConnectionState, Observation};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use self::manager_contact::ManagerContact;
pub(crate) use self::manager_contact::confirmed_nodes;
use self::session::ObserverSession;
pub(crate) use self::snapshot::snapshot;
use crate::cluster::Cluster;
use crate::docker::{Docker, DockerError, TaskFilter};
use crate::journal::Journal;
use crate::together;

mod heartbeat_monitor;
mod manager_contact;
mod session;
mod snapshot;
mod task_poll_selector;

/// The maximum number of services to read, or to read task histories for, in one request.
const SLICE: usize = 100;
/// The maximum number of changed services in one observation, except for the initial list.
const PART: usize = 250;

/// What the operator is looking at, which determines what is polled and how often.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OperatorAttention {
    /// True while the operator is active, which shortens the polling intervals.
    pub at_keys: bool,
    /// The services on screen, whose task histories are kept up to date.
    pub in_view: BTreeSet<ServiceId>,
    /// The node on screen, for which all tasks are listed.
    pub node: Option<NodeId>,
    /// A counter that the front end increments to request a full reload. An increment also triggers an immediate
    /// attempt to reconnect.
    pub ask: u64,
}

enum SessionEnd {
    /// The sender of the `attention` channel was dropped, so observations are no longer needed.
    Cancelled,
    /// The event stream closed normally, for example because Docker stopped or a proxy ended the connection.
    StreamEnded,
    Fault(DockerError),
}

impl From<DockerError> for SessionEnd {
    fn from(fault: DockerError) -> Self {
        Self::Fault(fault)
    }
}

/// Observes a cluster and passes the observations to `out`, until the sender of `attention` is dropped.
///
/// This never fails. A lost connection is reported as [`ConnectionState::Lost`], and retried after 1 to 10 seconds.
pub async fn observe(cluster: Cluster, mut attention: watch::Receiver<OperatorAttention>, out: impl Fn(Observation)) {
    let mut failures = 0_u32;
    let mut contact = ManagerContact::new(&cluster.docker);
    loop {
        let began = Instant::now();
        let mut live = false;
        let Err(ended) = ObserverSession::new(&cluster, &mut attention, &mut contact, &out).run(&mut live).await;
        if live {
            failures = 0;
        }
        match ended {
            SessionEnd::Cancelled => return,
            SessionEnd::StreamEnded if live && began.elapsed() > Duration::from_secs(1) => continue,
            SessionEnd::StreamEnded => {}
            SessionEnd::Fault(fault) => {
                let (why, hint) = match contact.cut_off.as_ref().filter(|_| fault.is_no_leader()) {
                    Some(cut_off) => (cut_off.describe_without_leader(), cut_off.hint()),
                    None => (fault.why(), hint(&cluster.docker, &fault).await),
                };
                tracing::warn!("no connection to {}: {why}; hint: {hint}", cluster.docker.address());
                cluster.docker.take_refused_swarms().into_iter().map(Observation::RefusedSwarm).for_each(&out);
                out(Observation::Link(ConnectionState::Lost { why, hint }));
                cluster.docker.forget_failed_write();
            }
        }
        let wait = Duration::from_secs(1 << failures.min(4)).min(Duration::from_secs(10));
        failures = failures.saturating_add(1);
        let ask = attention.borrow().ask;
        tokio::select! {
            biased;
            () = sleep(wait) => {}
            asked = attention.wait_for(|now| now.ask != ask) => if asked.is_err() {
                return;
            },
        }
    }
}

/// Returns the hint for a Docker error. If the current node is a worker or has no leader, the hint also lists the
/// managers to connect to instead.
pub async fn hint(docker: &Docker, fault: &DockerError) -> String {
    let hint = fault.hint();
    if !fault.is_not_manager() && !fault.is_no_leader() {
        return hint;
    }
    match docker.info().await {
        Ok(info) if !info.managers.is_empty() => format!("{hint} (managers: {})", info.managers.join(", ")),
        _ => hint,
    }
}

/// Returns the services of the tasks that were last reported as running. Used for the tasks of a node that is not
/// ready.
fn left_running(tasks: &[Task]) -> Vec<ServiceId> {
    let running = tasks.iter().filter(|task| task.state == TaskState::Running);
    running.map(|task| task.service.clone()).collect()
}

/// Logs a failure to read the journal's tickets, and converts the error into an observation.
pub fn unreadable(fault: &DockerError) -> Observation {
    tracing::warn!(%fault, "the journal's tickets cannot be read");
    Observation::UnreadableJournal(Problem::new(fault.why(), fault.hint()))
}

/// Lists the journal's tickets, with their texts sanitized for display. Code that writes a ticket must read the
/// original again.
async fn tickets(journal: &Journal) -> Result<Vec<ChangeTicket>, DockerError> {
    Ok(journal.tickets().await?.into_iter().map(cleaned).collect())
}

fn cleaned(ticket: ChangeTicket) -> ChangeTicket {
    let labels = ticket.labels;
    let labels = TicketContent {
        group: clean(&labels.group),
        owner: clean(&labels.owner),
        by: clean(&labels.by),
        why: clean(&labels.why),
        summary: clean(&labels.summary),
        home: clean(&labels.home),
        extra: labels.extra.into_iter().map(|(key, value)| (clean(&key), clean(&value))).collect(),
        ..labels
    };
    ChangeTicket { change: clean(&ticket.change).into(), labels, ..ticket }
}

/// Reads the task histories of the given services. A service that no longer exists is omitted, and does not affect the
/// others.
pub(crate) async fn histories_of(
    docker: &Docker,
    ids: &[ServiceId],
) -> Result<BTreeMap<ServiceId, Vec<Task>>, DockerError> {
    let mut by_service: BTreeMap<ServiceId, Vec<Task>> = BTreeMap::new();
    let answers = together(ids.chunks(SLICE).map(|ids| docker.tasks(TaskFilter::History(ids)).boxed()).collect()).await;
    for (ids, answer) in ids.chunks(SLICE).zip(answers) {
        match answer {
            Ok(tasks) => {
                by_service.extend(ids.iter().map(|id| (id.clone(), Vec::new())));
                for task in tasks {
                    by_service.entry(task.service.clone()).or_default().push(task);
                }
            }
            // Docker looks up every service in the filter, and fails the whole request if one is missing.
            Err(fault) if fault.is_not_found() => {
                for id in ids {
                    match docker.tasks_of(id).await {
                        Ok(tasks) => drop(by_service.insert(id.clone(), tasks)),
                        Err(fault) if fault.is_not_found() => {}
                        Err(fault) => return Err(fault),
                    }
                }
            }
            Err(fault) => return Err(fault),
        }
    }
    Ok(by_service)
}

/// Converts a full service list, given as all `ids` and the `changed` services, into observations.
///
/// Every list but the first is split into parts, so that the console can handle key presses in between when thousands
/// of services change.
fn listed(ids: BTreeSet<ServiceId>, mut changed: Vec<Service>, is_later: bool) -> Vec<Observation> {
    if !is_later {
        return vec![Observation::Services(changed)];
    }
    let mut seen = Vec::new();
    while !changed.is_empty() {
        let rest = changed.split_off(changed.len().min(PART));
        seen.push(Observation::SomeServices(std::mem::replace(&mut changed, rest)));
    }
    seen.push(Observation::ServiceIds(ids));
    seen
}

impl Cluster {
    /// Reads the deploys that other tools made to a group, as recorded in the swarm's journal and in this machine's
    /// local log. The result also includes the other events in the local log.
    ///
    /// # Errors
    ///
    /// Fails if the journal cannot be read. An unreadable local log is skipped.
    pub async fn sightings(&self, group: &GroupKey, swarm: &str) -> Result<Vec<Observation>, DockerError> {
        let mut sightings = self.journal.sightings(group).await?;
        let mut seen = Vec::new();
        let mut known_here = BTreeSet::new();
        if let Some(log) = self.local_log(swarm) {
            match log.load().await {
                Ok(loaded) => {
                    known_here = local_log::known_images(&loaded.events, group);
                    seen.push(Observation::Events(local_log::external_events(&loaded.events)));
                    sightings.extend(local_log::sightings(&loaded.events).remove(group).unwrap_or_default());
                }
                Err(error) => tracing::warn!(%error, "what was seen from here is left out"),
            }
        }
        seen.push(Observation::Sightings { group: group.clone(), sightings, known_here });
        Ok(seen)
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::{Arc, Mutex};

    use pinnace_core::change::ChangeState;
    use pinnace_core::journal::{TicketContent, ticket_name};
    use pinnace_core::sample;
    use pinnace_core::swarm::GroupKey;
    use pinnace_core::time::Time;
    use pinnace_core::world::World;
    use serde_json::{Value, json};
    use tokio::task::JoinHandle;

    use super::*;
    use crate::credentials::CredentialStore;
    use crate::docker::fake_engine::{Call, FakeEngine, Reply, capture};

    /// Answers a request as an engine would in a swarm whose third node is down.
    fn answer(call: &Call) -> Reply {
        let path = call.path.trim_start_matches("/v1.41");
        let file = match path {
            "/info" => "base-manager-info.json",
            "/nodes" => "70-nodes-node3-down.json",
            _ if path.starts_with("/services?") => "70-services-node3-down.json",
            _ if path.contains(r#""node":["#) => "70-tasks-by-node3-down.json",
            _ if path.contains("desired-state") => {
                return Reply::told(200, serde_json::to_string(&running()).unwrap());
            }
            _ if path.starts_with("/tasks?") => "70-tasks-node3-down.json",
            _ if path.starts_with("/configs?") => return Reply::told(200, json!([config(1, "done")]).to_string()),
            _ if path.starts_with("/configs/") => return Reply::told(200, config(2, "running").to_string()),
            _ => return Reply::told(404, r#"{"message":"page not found"}"#),
        };
        Reply::told(200, capture(file))
    }

    /// Returns the running tasks of the test swarm. The capture covers only one service, so tasks for the others are
    /// invented to match Docker's counts.
    fn running() -> Vec<Value> {
        let read = |file: &str| -> Vec<Value> { serde_json::from_str(&capture(file)).unwrap() };
        let mut tasks = read("70-tasks-node3-down.json");
        tasks.retain(|task| task["DesiredState"] == "running");
        let nodes = read("70-nodes-node3-down.json");
        let ready = nodes.iter().find(|node| node["Status"]["State"] == "ready").unwrap();
        for service in read("70-services-node3-down.json") {
            if tasks.iter().any(|task| task["ServiceID"] == service["ID"]) {
                continue;
            }
            for slot in 1..=service["ServiceStatus"]["RunningTasks"].as_u64().unwrap() {
                let name = service["Spec"]["Name"].as_str().unwrap();
                tasks.push(json!({
                    "ID": format!("{name}-{slot}"), "ServiceID": service["ID"], "Slot": slot, "NodeID": ready["ID"],
                    "CreatedAt": service["CreatedAt"], "DesiredState": "running",
                    "Status": {"State": "running", "Timestamp": service["CreatedAt"]},
                    "Spec": {"ContainerSpec": {"Image": service["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"]}},
                }));
            }
        }
        tasks
    }

    fn cluster(server: &FakeEngine) -> Cluster {
        Cluster::new(server.docker(true), CredentialStore::default())
    }

    fn group() -> GroupKey {
        GroupKey::parse("stack/shop").unwrap()
    }

    fn config(seq: u64, state: &str) -> Value {
        let labels = TicketContent {
            group: group().to_string(),
            owner: String::new(),
            beat: 0,
            state: ChangeState::from_word(state).unwrap(),
            units: Vec::new(),
            post: None,
            by: "op\u{1b}[31m".into(),
            why: String::new(),
            at: None,
            summary: String::new(),
            home: String::new(),
            extra: BTreeMap::new(),
        };
        json!({"ID": format!("c{seq}"), "Version": {"Index": 5}, "CreatedAt": "2026-11-20T09:00:00Z", "Spec": {
        "Name": ticket_name(&group(), seq), "Labels": labels.write(1, &group().hash(), "change"), "Data": "e30="}})
    }

    struct ObserverHarness {
        seen: Arc<Mutex<Vec<Observation>>>,
        attention: watch::Sender<OperatorAttention>,
        task: JoinHandle<()>,
    }

    impl ObserverHarness {
        fn start(server: &FakeEngine) -> Self {
            let (attention, given) =
                watch::channel(OperatorAttention { at_keys: true, ..OperatorAttention::default() });
            let seen = Arc::new(Mutex::new(Vec::new()));
            let into = Arc::clone(&seen);
            let task = tokio::spawn(observe(cluster(server), given, move |one| into.lock().unwrap().push(one)));
            Self { seen, attention, task }
        }

        fn seen(&self) -> Vec<Observation> {
            std::mem::take(&mut self.seen.lock().unwrap())
        }

        async fn stop(self) {
            drop(self.attention);
            self.task.await.unwrap();
        }
    }

    async fn millis(millis: u64) {
        sleep(Duration::from_millis(millis)).await;
    }

    fn links(seen: &[Observation]) -> Vec<&ConnectionState> {
        seen.iter().filter_map(|one| if let Observation::Link(link) = one { Some(link) } else { None }).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn the_first_screen_takes_five_calls() {
        let server = FakeEngine::new(answer);
        let watched = ObserverHarness::start(&server);
        millis(500).await;
        let calls = server.calls();
        assert_eq!(calls[0], "GET /_ping");
        let mut lists = calls[1..5].to_vec();
        lists.sort();
        let tickets = r#"GET /configs?filters={"label":["pinnace.v"]}"#;
        assert_eq!(lists, [tickets, "GET /info", "GET /nodes", "GET /services?status=true"]);
        assert!(calls[5..].iter().any(|call| call.starts_with("GET /events?filters=") && call.contains("&since=")));
        // Histories are read for the services on the node that is down, and for those whose running tasks look
        // suspicious.
        let on_node = calls.iter().filter(|call| call.contains(r#""node":["#)).count();
        let histories = calls.iter().filter(|call| call.starts_with(r#"GET /tasks?filters={"service":["#));
        assert_eq!((on_node, histories.count()), (1, 2));

        let mut world = World::default();
        let seen = watched.seen();
        for one in seen.clone() {
            world.apply(one, Time(1_795_166_000_000));
        }
        assert!(world.has_nodes_and_services() && world.knows_journal() && !world.engine.swarm.is_empty());
        assert_eq!(world.link, ConnectionState::Live);
        assert_eq!(world.history(&group()).newest().unwrap().ticket.labels.by, "op");
        assert_eq!(links(&seen), [&ConnectionState::Live]);
        watched.stop().await;
    }

    /// Returns a fake engine with 250 services that each lack their task. If `is_stuck` is true, the first request for
    /// task histories is never answered.
    fn engine_in_outage(mut is_stuck: bool) -> FakeEngine {
        let service = |at: usize| {
            json!({"ID": format!("s{at:03}"), "Version": {"Index": 1}, "Spec": {"Name": format!("s{at:03}")},
                "ServiceStatus": {"RunningTasks": 0, "DesiredTasks": 1}})
        };
        FakeEngine::new(move |call| match &call.path {
            path if path.contains("/services?") => {
                Reply::told(200, (0..250).map(service).collect::<Value>().to_string())
            }
            path if path.contains(r#"{"service":["#) && std::mem::take(&mut is_stuck) => Reply::Never,
            path if path.contains("/tasks?") => Reply::told(200, "[]"),
            _ => answer(call),
        })
    }

    fn services_with_history(seen: &[Observation]) -> BTreeSet<&str> {
        let histories = seen.iter().filter_map(|observation| match observation {
            Observation::Tasks { service, .. } => Some(service.as_str()),
            _ => None,
        });
        histories.collect()
    }

    #[tokio::test(start_paused = true)]
    async fn the_check_of_an_outage_reads_each_history_once() {
        let server = engine_in_outage(false);
        let watched = ObserverHarness::start(&server);
        millis(500).await;
        let seen = watched.seen();
        let end = seen.iter().position(|observation| *observation == Observation::Checking(false)).unwrap();
        assert_eq!(services_with_history(&seen[..end]).len(), 250);
        let histories = seen.iter().filter(|observation| matches!(observation, Observation::Tasks { .. }));
        assert_eq!(histories.count(), 250, "each is read once");
        watched.stop().await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_second_call_reads_the_histories_that_the_first_has_not_asked_for() {
        let server = engine_in_outage(true);
        let watched = ObserverHarness::start(&server);
        millis(500).await;
        // This queues a service from the first request again.
        watched.attention.send_modify(|attention| attention.in_view = ["s000".into()].into());
        millis(100).await;
        let seen = watched.seen();
        assert_eq!(services_with_history(&seen).len(), 250 - SLICE);
        assert!(!seen.contains(&Observation::Checking(false)));
        watched.stop().await;
    }

    #[tokio::test(start_paused = true)]
    async fn lists_by_the_clock() {
        let server = FakeEngine::new(answer);
        let watched = ObserverHarness::start(&server);
        millis(500).await;
        server.calls();
        sleep(Duration::from_secs(60)).await;
        let calls = server.calls();
        let count = |calls: &[String], what: &str| calls.iter().filter(|call| call.contains(what)).count();
        assert_eq!(count(&calls, "/services?status=true"), 6);
        assert_eq!(count(&calls, r#"/tasks?filters={"desired-state":["running"]}"#), 12);
        watched.attention.send_modify(|attention| attention.at_keys = false);
        millis(100).await;
        server.calls();
        sleep(Duration::from_secs(600)).await;
        let calls = server.calls();
        // One node is down, so the nodes are polled too until all are ready.
        assert_eq!((count(&calls, "/services?"), count(&calls, "/tasks?"), count(&calls, "/nodes")), (10, 10, 10));
        assert_eq!(calls.len(), 30, "{calls:?}");
        watched.attention.send_modify(|attention| attention.ask += 1);
        millis(100).await;
        assert_eq!(server.calls().len(), 5);
        // The answer confirms the connection, which a suspended process considers lost until then.
        assert_eq!(links(&watched.seen()), [&ConnectionState::Live, &ConnectionState::Live]);
        watched.stop().await;
    }

    #[tokio::test(start_paused = true)]
    async fn the_tasks_of_a_node_in_view_are_listed_by_the_clock() {
        let server = FakeEngine::new(answer);
        let watched = ObserverHarness::start(&server);
        millis(500).await;
        server.calls();
        watched.seen();
        let on_node = |calls: &[String]| calls.iter().filter(|call| call.contains(r#"{"node":["abc"]}"#)).count();
        watched.attention.send_modify(|attention| attention.node = Some("abc".into()));
        millis(100).await;
        assert_eq!(on_node(&server.calls()), 1, "at once");
        assert!(watched.seen().iter().any(|one| matches!(one, Observation::OnNode { node, .. } if *node == "abc")));
        sleep(Duration::from_secs(60)).await;
        assert_eq!(on_node(&server.calls()), 12);
        watched.attention.send_modify(|attention| attention.node = None);
        sleep(Duration::from_secs(60)).await;
        assert_eq!(on_node(&server.calls()), 0);
        watched.stop().await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_journal_that_could_not_be_read_is_read_again() {
        let mut is_first = true;
        let server = FakeEngine::new(move |call| {
            if call.path.contains("/configs?") && std::mem::take(&mut is_first) {
                return Reply::told(500, r#"{"message":"rpc error: code = Unknown desc = lost leadership"}"#);
            }
            answer(call)
        });
        let watched = ObserverHarness::start(&server);
        millis(500).await;
        let seen = watched.seen();
        assert!(seen.iter().any(|one| matches!(one, Observation::UnreadableJournal(_))), "{seen:?}");
        sleep(Duration::from_secs(6)).await;
        assert!(watched.seen().iter().any(|one| matches!(one, Observation::Tickets(_))));
        watched.stop().await;
    }

    #[tokio::test(start_paused = true)]
    async fn events_are_gathered() {
        let server = FakeEngine::new(answer);
        let watched = ObserverHarness::start(&server);
        millis(1000).await;
        server.calls();
        watched.seen();
        let event = |kind: &str, action: &str, id: &str, name: &str| {
            server.tell(&json!({"Type": kind, "Action": action, "Actor": {"ID": id, "Attributes": {"name": name}}}));
        };
        for _ in 0..20 {
            event("service", "update", "aaa", "web");
            millis(1).await;
        }
        event("service", "update", "bbb", "api");
        event("service", "remove", "gone", "old");
        event("node", "update", "n", "");
        event("config", "create", "c2", "pinnace.s.x.2");
        event("config", "create", "c3", "somebody-elses");
        event("quantum", "leap", "q", "q");
        millis(100).await;
        let mut calls = server.calls();
        calls.sort();
        let some = r#"GET /services?status=true&filters={"id":["aaa","bbb"]}"#;
        assert_eq!(calls[..3], ["GET /configs/c2", "GET /nodes", some]);
        let seen = watched.seen();
        assert!(seen.contains(&Observation::GoneServices(vec!["gone".into()])));
        assert!(seen.contains(&Observation::GoneServices(vec!["aaa".into(), "bbb".into()])), "not in the answer: gone");
        assert!(seen.iter().any(|one| matches!(one, Observation::ChangeTicket(ticket) if ticket.seq == 2)));
        watched.stop().await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_lost_link_says_why_and_comes_back() {
        let server = FakeEngine::new(answer);
        let watched = ObserverHarness::start(&server);
        millis(2000).await;
        server.calls();
        watched.seen();
        server.down(io::ErrorKind::ConnectionRefused);
        sleep(Duration::from_secs(30)).await;
        let seen = watched.seen();
        let lost = links(&seen);
        assert!(matches!(lost[0], ConnectionState::Lost { why, .. } if why.contains("broke")), "{seen:?}");
        let ConnectionState::Lost { why, hint } = lost[1] else { panic!("{seen:?}") };
        assert!(
            why.contains("nothing is listening") && hint.contains("check that the Docker daemon is running"),
            "{why}: {hint}"
        );
        assert!(links(&seen).len() < 8, "with growing pauses");
        server.up();
        sleep(Duration::from_secs(11)).await;
        let seen = watched.seen();
        assert_eq!(links(&seen).last(), Some(&&ConnectionState::Live));
        assert!(seen.iter().any(|one| matches!(one, Observation::Services(_))), "everything is listed again");
        assert!(seen.iter().any(|one| matches!(one, Observation::Tickets(_))));
        watched.stop().await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_stream_that_ends_is_opened_again_without_a_word() {
        let server = FakeEngine::new(answer);
        let watched = ObserverHarness::start(&server);
        millis(2000).await;
        server.calls();
        watched.seen();
        server.end_events();
        millis(100).await;
        assert_eq!(server.calls()[0], "GET /_ping");
        let seen = watched.seen();
        assert_eq!(links(&seen), [&ConnectionState::Live]);
        watched.stop().await;
    }

    /// The error that Docker 20.10.24 and 26.1 return on a node that is not in a swarm.
    const OUTSIDE: &str = r#"This node is not a swarm manager. Use "docker swarm init" or "docker swarm join" to connect this node to swarm and try again."#;

    #[tokio::test(start_paused = true)]
    async fn engines_that_cannot_serve_say_so() {
        let table: [(&str, &str, &str); 4] = [
            ("60-worker-services.json", "is a worker", "promote"),
            (OUTSIDE, "not in a swarm", "docker swarm init"),
            ("60-noquorum-services-t25.json", "no leader", "more than half"),
            ("", "no answer within 10 s", "check the Docker host"),
        ];
        for (file, says, helps) in table {
            let server = FakeEngine::new(move |call| match call.path.trim_start_matches("/v1.41") {
                "/info" => Reply::told(200, capture("60-worker-info.json")),
                _ if file.is_empty() => Reply::Never,
                _ if file == OUTSIDE => Reply::told(503, json!({ "message": OUTSIDE }).to_string()),
                _ => Reply::told(503, capture(file)),
            });
            let watched = ObserverHarness::start(&server);
            sleep(Duration::from_secs(11)).await;
            let seen = watched.seen();
            let lost = links(&seen);
            let ConnectionState::Lost { why, hint } = lost[0] else { panic!("{file}: {seen:?}") };
            assert!(why.contains(says) && hint.contains(helps), "{file}: {why}: {hint}");
            if says == "is a worker" {
                assert!(hint.contains("managers: 10."), "{hint}");
            }
            watched.stop().await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn one_snapshot_for_a_verb() {
        let server = FakeEngine::new(answer);
        let seen = snapshot(&cluster(&server)).await.unwrap();
        let mut world = World::default();
        for one in seen {
            world.apply(one, Time(1_795_166_000_000));
        }
        assert!(world.has_nodes_and_services() && world.knows_journal());
        let pinned = world.service_named("probe-pg-storefront-n3-689qacsi").unwrap();
        assert!(world.knows_history(&pinned.id), "counted 1/1 by the engine, on a node that is down");
        assert!(!world.knows_history(&world.service_named("web").unwrap().id));
        assert_eq!(world.health(&pinned.id).unwrap().running, 0);
        assert!(server.calls().iter().all(|call| call.starts_with("GET ")));
        // The other services still get their histories when one service has vanished.
        let server = FakeEngine::new(|call| match &call.path {
            path if path.contains(r#""service":["a","b"]"#) || path.contains(r#"["a"]"#) => {
                Reply::told(404, r#"{"message":"service a not found"}"#)
            }
            _ => Reply::told(200, r#"[{"ID":"t","ServiceID":"b"}]"#),
        });
        let histories = histories_of(&server.docker(true), &["a".into(), "b".into()]).await.unwrap();
        assert_eq!(histories.keys().map(ServiceId::as_str).collect::<Vec<_>>(), ["b"]);
    }

    #[test]
    fn a_long_list_comes_in_parts_and_says_the_same() {
        let service = |at: usize| sample::service(&format!("s{at:03}"), "r/web:1");
        let (all, fewer) = ((0..600).map(service).collect::<Vec<_>>(), (100..600).map(service).collect::<Vec<_>>());
        let mut world = World::default();
        let ids = |of: &[Service]| of.iter().map(|service| service.id.clone()).collect();
        let first = listed(ids(&all), all, false);
        assert!(matches!(first.as_slice(), [Observation::Services(_)]), "what is not listed is not there");
        let later = listed(ids(&fewer), fewer.clone(), true);
        assert_eq!(later.len(), 3);
        for seen in first.into_iter().chain(later) {
            world.apply(seen, sample::NOW);
        }
        assert!(world.services.values().eq(&fewer));
    }

    #[tokio::test(start_paused = true)]
    async fn a_service_whose_text_is_the_same_is_not_read_again() {
        let image = Arc::new(Mutex::new("r/web:1"));
        let now = Arc::clone(&image);
        let server = FakeEngine::new(move |call| {
            if !call.path.contains("/services?") {
                return answer(call);
            }
            let web = json!({"Name": "web", "TaskTemplate": {"ContainerSpec": {"Image": *now.lock().unwrap()}}});
            let mut all = vec![json!({"ID": "api", "Spec": {"Name": "api"}}), json!({"ID": "web", "Spec": web})];
            all.truncate(if now.lock().unwrap().is_empty() { 1 } else { 2 });
            Reply::told(200, Value::from(all).to_string())
        });
        let watched = ObserverHarness::start(&server);
        sleep(Duration::from_secs(9)).await;
        watched.seen();
        let read = |seen: Vec<Observation>| -> Vec<String> {
            let services = seen.into_iter().filter_map(|one| match one {
                Observation::SomeServices(services) => Some(services),
                _ => None,
            });
            services.flatten().map(|service| format!("{} {}", service.name, service.image())).collect()
        };
        // The last image matches the first list, but differs from the most recent read.
        let back = vec!["web r/web:1"];
        for (set, expected) in [
            ("r/web:1", vec![]),
            ("r/web:2", vec!["web r/web:2"]),
            ("r/web:1", back.clone()),
            ("", vec![]),
            ("r/web:1", back),
        ] {
            let there = if set.is_empty() { 1 } else { 2 };
            *image.lock().unwrap() = set;
            sleep(Duration::from_secs(10)).await;
            let seen = watched.seen();
            let ids =
                seen.iter().filter(|one| matches!(one, Observation::ServiceIds(ids) if ids.len() == there)).count();
            assert_eq!((ids, read(seen)), (1, expected.into_iter().map(str::to_owned).collect()), "{set}");
        }
        watched.stop().await;
    }
}
