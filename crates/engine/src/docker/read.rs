//! Reads nodes, services, tasks and system information, and returns them as `pinnace_core` types.

use std::cmp::Reverse;
use std::collections::HashMap;

use bytes::Bytes;
use futures_util::FutureExt as _;
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::{Node, Service, Task, TaskState};
use pinnace_core::text::sanitize::clean;
use pinnace_core::timeline::endangered_task;
use pinnace_core::world::{EngineInfo, Observation};
use serde_json::value::RawValue;
use serde_json::{Value, from_slice};

use super::client::{Docker, encoded, filters, strs};
use super::error::DockerError;
use super::json_decoder;
use super::json_decoder::{TaskDecoder, TaskEntry};
use super::node_clocks::UndatedTask;

const TASKS: &str = "reading the tasks";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TaskFilter<'a> {
    /// All tasks whose desired state is running.
    Running,
    RunningOf(&'a [ServiceId]),
    /// All stored tasks on a node, whatever their desired state. The tasks of a node that is down have the desired
    /// state `shutdown`, although the swarm still counts them as running.
    On(&'a NodeId),
    /// All stored tasks of these services. Only this filter also hashes each task's template, so that revisions can be
    /// compared.
    History(&'a [ServiceId]),
}

/// The engine's response to `GET /info`, including its role in the swarm.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SystemInfo {
    /// The subset of the system information that is stored in the `World`.
    pub engine: EngineInfo,
    /// The state of the engine in the swarm: `active`, `inactive`, `pending`, `locked` or `error`.
    pub state: String,
    pub is_manager: bool,
    /// The swarm error that the engine reports; empty if there is none.
    pub error: String,
    /// The addresses of the other managers that the engine knows.
    pub managers: Vec<String>,
    pub(crate) mirrors: Vec<String>,
    pub(crate) proxies: crate::http::Proxies,
}

/// The result of a list request: the entries that could be decoded, and a count of the rest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ApiListing<T> {
    pub(crate) items: Vec<T>,
    pub(crate) unreadable: usize,
}

impl Docker {
    /// Lists all nodes, and skips entries that cannot be decoded.
    ///
    /// # Errors
    /// Fails if the list cannot be read. The error shows whether the cause is a worker node, a locked swarm or a
    /// missing leader.
    pub async fn nodes(&self) -> Result<Vec<Node>, DockerError> {
        Ok(self.list_nodes().await?.items)
    }

    pub(crate) async fn list_nodes(&self) -> Result<ApiListing<Node>, DockerError> {
        let what = "reading the nodes";
        let body = self.get_bytes(what, "/nodes").await?;
        let nodes = listing(what, &body, |raw| json_decoder::node(raw, self.clock_offset()))?;
        self.note_platforms(&nodes.items);
        self.update_node_clocks(|clocks| clocks.note_nodes(&nodes.items));
        Ok(nodes)
    }

    /// Reads one service by id or name, without task counts.
    ///
    /// # Errors
    /// Fails if the service cannot be read or does not exist ([`DockerError::is_not_found`]).
    pub async fn service(&self, id_or_name: &str) -> Result<Service, DockerError> {
        let what = format!("reading service {}", clean(id_or_name));
        let body = self.get_bytes(&what, &format!("/services/{}", encoded(id_or_name))).await?;
        let raw: &RawValue = from_slice(&body).map_err(|error| DockerError::bad(&what, error))?;
        json_decoder::service(raw, self.clock_offset()).ok_or_else(|| DockerError::bad(&what, "it is not a service"))
    }

    /// Lists the tasks that match a filter, and skips entries that cannot be decoded.
    ///
    /// # Errors
    /// Fails like [`Docker::nodes`], and with status 404 if a service or node in the filter no longer exists.
    pub async fn tasks(&self, which: TaskFilter<'_>) -> Result<Vec<Task>, DockerError> {
        Ok(self.list_tasks(which).await?.items)
    }

    /// Lists the tasks of a service, including the finished tasks that Docker still stores.
    pub(crate) async fn tasks_of(&self, service: &ServiceId) -> Result<Vec<Task>, DockerError> {
        self.tasks(TaskFilter::History(std::slice::from_ref(service))).await
    }

    pub(crate) async fn list_tasks(&self, which: TaskFilter<'_>) -> Result<ApiListing<Task>, DockerError> {
        self.decode_tasks(which, &self.get_tasks(which).await?).await
    }

    pub(crate) async fn get_tasks(&self, which: TaskFilter<'_>) -> Result<Bytes, DockerError> {
        let running = ("desired-state", &["running"][..]);
        let filters = match which {
            TaskFilter::Running => filters(&[running]),
            TaskFilter::RunningOf(ids) => filters(&[running, ("service", &strs(ids))]),
            TaskFilter::On(node) => filters(&[("node", &[node])]),
            TaskFilter::History(ids) => filters(&[("service", &strs(ids))]),
        };
        self.get_bytes(TASKS, &format!("/tasks?{filters}")).await
    }

    pub(crate) async fn decode_tasks(
        &self,
        which: TaskFilter<'_>,
        body: &[u8],
    ) -> Result<ApiListing<Task>, DockerError> {
        let mut decoder = TaskDecoder::new(matches!(which, TaskFilter::History(_)));
        let mut listed = task_entries(TASKS, body)?;
        if matches!(which, TaskFilter::Running | TaskFilter::On(_)) {
            listed.retain(|entry| !entry.as_ref().is_some_and(|entry| super::jobs::is_job_template(entry.template())));
        }
        let ApiListing { items, unreadable } = readable(TASKS, listed, |entry| decoder.read(entry?));
        let mut tasks = ApiListing { items: self.date_tasks(items).await, unreadable };
        keep_newest_of_slots(&mut tasks.items);
        if matches!(which, TaskFilter::History(_)) {
            let mut by_service: HashMap<&ServiceId, Vec<&Task>> = HashMap::new();
            for task in &tasks.items {
                by_service.entry(&task.service).or_default().push(task);
            }
            let templates = by_service.into_iter().filter_map(|(id, history)| {
                let task = endangered_task(history.iter().copied())?;
                Some((id, decoder.template_of(task)?))
            });
            self.held().rescue(templates, self.clock().now());
        }
        Ok(tasks)
    }

    /// Estimates the connected manager's clock from its finished tasks. This is needed when the manager has no running
    /// task, for example after a drain.
    pub(crate) async fn sample_connected_clock(&self) {
        let node = self.node_clocks().unsampled_follower().cloned();
        if let Some(node) = node {
            let _ = self.tasks(TaskFilter::On(&node)).boxed().await;
        }
    }

    /// Updates the nodes' clock estimates from `tasks`, and then converts the tasks' times to this machine's clock.
    async fn date_tasks(&self, tasks: Vec<UndatedTask>) -> Vec<Task> {
        let needs_nodes = self.node_clocks().needs_fresh_nodes(&tasks);
        let trusts_nodes = !needs_nodes || self.list_nodes().boxed().await.is_ok();
        self.update_node_clocks(|clocks| clocks.learn(&tasks, trusts_nodes));
        let (leader, clocks) = (self.clock_offset(), self.node_clocks());
        tasks.into_iter().map(|task| task.dated(leader, &clocks)).collect()
    }

    /// Makes [`Docker::ping`] refuse engines that do not belong to the swarm `id`. Does nothing if `id` is empty, or if
    /// a swarm id is already known.
    pub fn expect_swarm(&self, id: &str) {
        if !id.is_empty() {
            self.managers().swarm.get_or_init(|| id.to_owned());
        }
    }

    /// Returns and clears the ids of the other swarms whose engines [`Docker::ping`] has refused.
    pub(crate) fn take_refused_swarms(&self) -> std::collections::BTreeSet<String> {
        std::mem::take(&mut crate::lock(&self.managers().refused_swarms))
    }

    pub async fn info(&self) -> Result<SystemInfo, DockerError> {
        let value: Value = self.get("reading Docker's system information", "/info").await?;
        let info = read_info(&value, self.api().await?);
        self.update_node_clocks(|clocks| clocks.note_connected_node(&info.engine.node));
        Ok(info)
    }

    /// Looks up the name of the network `id`. If the network no longer exists, the observation has no name.
    pub(crate) async fn observe_network(&self, id: &str) -> Result<Observation, DockerError> {
        let name = match self.get::<Value>("reading a network", &format!("/networks/{}", encoded(id))).await {
            Ok(network) => Some(json_decoder::text(&network, "/Name")).filter(|name| !name.is_empty()),
            Err(error) if error.is_not_found() => None,
            Err(error) => return Err(error),
        };
        Ok(Observation::Network { id: id.to_owned(), name })
    }
}

pub(super) fn read_info(value: &Value, api: String) -> SystemInfo {
    let text = |pointer: &str| json_decoder::text(value, pointer);
    let texts = |pointer: &str| value.pointer(pointer).and_then(Value::as_array).into_iter().flatten();
    let mut insecure: Vec<String> =
        texts("/RegistryConfig/InsecureRegistryCIDRs").filter_map(|cidr| cidr.as_str().map(clean)).collect();
    let indexes = value.pointer("/RegistryConfig/IndexConfigs").and_then(Value::as_object).into_iter().flatten();
    insecure.extend(
        indexes.filter(|(_, index)| index.get("Secure") == Some(&Value::Bool(false))).map(|(name, _)| clean(name)),
    );
    SystemInfo {
        engine: EngineInfo {
            swarm: text("/Swarm/Cluster/ID"),
            node: text("/Swarm/NodeID").into(),
            host: text("/Name"),
            api,
            version: text("/ServerVersion"),
            insecure,
        },
        mirrors: texts("/RegistryConfig/Mirrors").filter_map(|url| url.as_str().map(clean)).collect(),
        proxies: crate::http::Proxies::of_engine(text("/HttpProxy"), text("/HttpsProxy"), text("/NoProxy")),
        state: text("/Swarm/LocalNodeState"),
        is_manager: value.pointer("/Swarm/ControlAvailable") == Some(&Value::Bool(true)),
        error: text("/Swarm/Error"),
        managers: texts("/Swarm/RemoteManagers")
            .filter(|manager| manager.get("NodeID") != value.pointer("/Swarm/NodeID"))
            .map(|manager| json_decoder::text(manager, "/Addr"))
            .collect(),
    }
}

/// Decodes a JSON list entry by entry, so that an unreadable entry does not affect the others. `null` counts as an
/// empty list.
pub(super) fn listing<T>(
    what: &str,
    body: &[u8],
    read: impl Fn(&RawValue) -> Option<T>,
) -> Result<ApiListing<T>, DockerError> {
    Ok(readable(what, entries(what, body)?, read))
}

pub(super) fn entries<'a>(what: &str, body: &'a [u8]) -> Result<Vec<&'a RawValue>, DockerError> {
    let entries: Option<Vec<&RawValue>> = from_slice(body).map_err(|error| DockerError::bad(what, error))?;
    Ok(entries.unwrap_or_default())
}

/// Splits a list of tasks into its entries, with `None` for each unreadable entry.
fn task_entries<'a>(what: &str, body: &'a [u8]) -> Result<Vec<Option<TaskEntry<'a>>>, DockerError> {
    match TaskEntry::parse_list(body) {
        Some(list) => Ok(list),
        None => Ok(entries(what, body)?.into_iter().map(TaskEntry::parse).collect()),
    }
}

pub(super) fn readable<E, T>(what: &str, entries: Vec<E>, read: impl FnMut(E) -> Option<T>) -> ApiListing<T> {
    let all = entries.len();
    let mut items = Vec::with_capacity(all);
    items.extend(entries.into_iter().filter_map(read));
    count_unreadable(what, all, items)
}

/// Makes a listing of the `items` that could be decoded from a list of `all` entries, and logs how many could not.
pub(super) fn count_unreadable<T>(what: &str, all: usize, items: Vec<T>) -> ApiListing<T> {
    let odd = all - items.len();
    if odd > 0 {
        tracing::warn!(what, odd, all, "entries that cannot be read were left out");
    }
    ApiListing { items, unreadable: odd }
}

/// In a long list, keeps only the newest tasks of each slot. By default the engine stores five tasks for a slot, but it
/// can be configured to store many more.
///
/// A long list is left sorted by slot with the newest task first, which saves the console most of its own sorting.
fn keep_newest_of_slots(tasks: &mut Vec<Task>) {
    let all = tasks.len();
    if all < MANY {
        return;
    }
    // With start-first, the old task still runs while its successors fail.
    let rank = |task: &Task| Reverse((task.desired == TaskState::Running, task.created));
    tasks.sort_by(|one, other| one.series().cmp(&other.series()).then_with(|| rank(one).cmp(&rank(other))));
    let mut count = 1;
    tasks.dedup_by(|task, kept| {
        count = if task.series() == kept.series() { count + 1 } else { 1 };
        count > KEPT
    });
    if tasks.len() < all {
        tracing::warn!(all, kept = tasks.len(), "older tasks of slots with very many were left out");
    }
}

/// The length from which a list of tasks is checked for slots with too many tasks.
const MANY: usize = 2000;
/// The maximum number of tasks kept for one slot when a long list is trimmed.
const KEPT: usize = 50;

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use pinnace_core::time::ClockOffset;

    use super::*;
    use crate::docker::fake_engine::capture;
    use crate::docker::node_clocks::NodeClocks;

    fn service(raw: &RawValue) -> Option<Service> {
        json_decoder::service(raw, ClockOffset::default())
    }

    fn task(raw: &RawValue) -> Option<Task> {
        Some(TaskDecoder::new(true).read(TaskEntry::parse(raw)?)?.dated(ClockOffset::default(), &NodeClocks::default()))
    }

    fn each<T>(what: &str, body: &[u8], read: impl Fn(&RawValue) -> Option<T>) -> Result<Vec<T>, DockerError> {
        Ok(listing(what, body, read)?.items)
    }
    use pinnace_core::swarm::{FailureAction, NodeState, RestartCondition, ServiceMode, TaskState, UpdateState};

    fn services(name: &str) -> Vec<Service> {
        each("x", capture(name).as_bytes(), service).unwrap()
    }

    fn tasks(name: &str) -> Vec<Task> {
        each("x", capture(name).as_bytes(), task).unwrap()
    }

    #[test]
    fn nodes_of_a_swarm_with_one_down() {
        let nodes = each("x", capture("70-nodes-node3-down.json").as_bytes(), |raw| {
            json_decoder::node(raw, ClockOffset::default())
        })
        .unwrap();
        assert_eq!(nodes.len(), 3);
        let down = nodes.iter().find(|node| node.hostname == "node-3").unwrap();
        assert_eq!((&down.state, down.state_message.as_str()), (&NodeState::Down, "heartbeat failure"));
        assert_eq!(down.platform.to_string(), "linux/amd64");
        assert!(nodes.iter().any(|node| node.leader && node.reachability.as_deref() == Some("reachable")));
        assert!(nodes.iter().all(|node| !node.address.is_empty() && node.address != "0.0.0.0"));
    }

    #[test]
    fn services_with_counts() {
        let services = services("70-services-pgedge-like.json");
        assert!(services.iter().all(|service| service.running == Some(1) && service.desired == Some(1)));
        assert_eq!(services[0].mode, ServiceMode::Replicated(1));
        assert_eq!(services[0].restart, RestartCondition::Any);
        assert_eq!(services[0].stop_grace, Duration::from_secs(10));
        assert!(!services[0].constraints.is_empty());
        assert!(each("x", capture("base-services-list.json").as_bytes(), service).is_ok());
    }

    #[test]
    fn a_rollout_that_was_rolled_back() {
        let body = format!("[{}]", capture("22-service-after-auto-rollback.json"));
        let service = each("x", body.as_bytes(), service).unwrap().remove(0);
        let update = service.update.clone().unwrap();
        assert_eq!((&update.state, update.message.as_str()), (&UpdateState::RollbackCompleted, "rollback completed"));
        assert!(service.previous.is_none() && service.previous_differs.is_empty());
        assert_eq!(service.policy.on_failure, FailureAction::Rollback);
        assert!(service.policy.start_first && service.policy.explicit);
        assert_eq!((service.policy.parallelism, service.policy.monitor), (2, Duration::from_secs(2)));
        assert_eq!(service.editable_fields.platforms.path, "/TaskTemplate/Placement");
    }

    #[test]
    fn tasks_and_their_errors() {
        let tasks = tasks("A0-tasks-missing-tag.json");
        let rejected = tasks.iter().find(|task| task.state == TaskState::Rejected).unwrap();
        assert!(rejected.error.starts_with("No such image: "), "{}", rejected.error);
        assert_eq!(rejected.exit_code, None);
        assert!(rejected.rest.is_some() && rejected.image.contains("/demo/"));
        let ended = self::tasks("A0-tasks-exit1.json");
        assert!(ended.iter().any(|task| task.exit_code == Some(1)));
        let job = self::tasks("engine-26.1/D2-gjob-tasks.json");
        assert!(job.iter().all(|task| task.slot.is_none()));
    }

    #[test]
    fn an_odd_entry_costs_itself_only() {
        let body = br#"[7, null, {"ID": 5}, {"ID":"a","Spec":{"Name":"x\u001b[2Jy","Labels":{"k":"v\u202e","n":null},
            "Mode":{"Quantum":{}},"TaskTemplate":null},"UpdateStatus":{"State":"pondering"},"ServiceStatus":"?"}]"#;
        let services = each("x", body, service).unwrap();
        assert_eq!(services.len(), 1);
        assert_eq!((services[0].name.as_str(), services[0].label("k")), ("xy", Some("v")));
        assert_eq!(services[0].mode, ServiceMode::Other("Quantum".into()));
        for (mode, wanted) in [
            (r#"{"Replicated":{"Replicas":3}}"#, ServiceMode::Replicated(3)),
            (r#"{"Replicated":{}}"#, ServiceMode::Replicated(1)),
            (r#"{"Replicated":{"Replicas":"3"}}"#, ServiceMode::Other("unknown".into())),
            (r#"{"ReplicatedJob":{"MaxConcurrent":-1}}"#, ServiceMode::Other("unknown".into())),
            ("[]", ServiceMode::Other("unknown".into())),
            ("null", ServiceMode::Other("unknown".into())),
        ] {
            let body = format!(r#"[{{"ID":"a","Spec":{{"Name":"x","Mode":{mode}}}}}]"#);
            assert_eq!(each("x", body.as_bytes(), service).unwrap()[0].mode, wanted, "{mode}");
        }
        assert_eq!(services[0].update.as_ref().unwrap().state, UpdateState::Other("pondering".into()));
        let body = br#"[{"ID":"t","ServiceID":"s","Status":{"State":"dreaming","Err":null},"Slot":"x","Spec":null},
            {"ID":"u","Status":[],"NodeID":null,"DesiredState":9}]"#;
        let tasks = each("x", body, task).unwrap();
        assert_eq!(tasks.len(), 2);
        assert_eq!(tasks[0].state, TaskState::Other("dreaming".into()));
        assert_eq!(each("x", b"null", |raw| json_decoder::node(raw, ClockOffset::default())).unwrap(), []);
        assert!(each("x", b"<html>", |raw| json_decoder::node(raw, ClockOffset::default())).is_err());
    }

    #[test]
    fn a_list_of_tasks_reads_the_same_at_once_and_entry_by_entry() {
        let captured = capture("A0-tasks-exit1.json");
        for (body, is_read_at_once) in [
            (captured.as_str(), true),
            (r#"[null, {"ServiceID":"s"}, {"ID":"t","Slot":"x","Status":{"State":7,"ContainerStatus":null}}]"#, true),
            (r#"[{"ID":"t","Status":{"State":"failed","ContainerStatus":"?"}}]"#, false),
            (r#"[{"ID":"t","Status":null}, {"ID":"u","Status":{"State":"failed"}}]"#, false),
            (r#"[7, {"ID":5}, {"ID":"t"}]"#, false),
            ("null", false),
        ] {
            let body = body.as_bytes();
            assert_eq!(TaskEntry::parse_list(body).is_some(), is_read_at_once);
            let read = |entry: Option<TaskEntry<'_>>| TaskDecoder::new(true).read(entry?);
            assert_eq!(
                readable("x", task_entries("x", body).unwrap(), read),
                listing("x", body, |raw| read(TaskEntry::parse(raw))).unwrap()
            );
        }
        assert!(task_entries("x", br#"[{"ID":"t"}"#).is_err());
    }

    #[test]
    fn of_a_slot_with_very_many_tasks_the_newest_are_kept() {
        let task = |at: usize, slot: &str| {
            format!(
                r#"{{"ID":"{at}","ServiceID":"s",{slot},"CreatedAt":"2026-11-20T02:{:02}:{:02}Z"}}"#,
                at / 60,
                at % 60
            )
        };
        let mut all: Vec<_> = (0..3000).map(|at| task(at, r#""Slot":1"#)).collect();
        all.push(task(9, r#""Slot":1,"DesiredState":"running""#));
        all.push(task(7, r#""Slot":2"#));
        all.push(task(8, r#""NodeID":"n""#));
        let body = format!("[{}]", all.join(","));
        let mut tasks = listing("x", body.as_bytes(), self::task).unwrap().items;
        keep_newest_of_slots(&mut tasks);
        let ids: Vec<_> = tasks.into_iter().map(|one| one.id).collect();
        let newest = (2951..3000).rev().map(|at| at.to_string());
        let wanted = ["8", "9"].map(str::to_owned).into_iter().chain(newest).chain(["7".to_owned()]);
        assert_eq!(ids, wanted.collect::<Vec<_>>());
    }

    #[test]
    fn what_an_engine_says_of_itself() {
        let read = |name: &str| read_info(&serde_json::from_str(&capture(name)).unwrap(), "1.41".into());
        let manager = read("base-manager-info.json");
        assert!(manager.is_manager && manager.state == "active" && !manager.engine.swarm.is_empty());
        assert!(manager.engine.insecure.iter().any(|host| host.contains(':')), "{:?}", manager.engine.insecure);
        let worker = read("60-worker-info.json");
        assert!(!worker.is_manager && !worker.managers.is_empty());
    }
}
