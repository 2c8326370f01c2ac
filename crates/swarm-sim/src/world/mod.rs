//! A pure discrete-event simulation of a swarm, with its own clock. Nothing here waits, sleeps or speaks HTTP.
//!
//! Start at [`World`]. [`World::tick`] advances the clock and fires the timers that are due. Methods such as
//! `create_service` carry out the requests of clients.
//!
//! The modules mirror the components of Docker's orchestrator:
//!
//! - `replicated`, `global` and `jobs` decide which tasks a service needs.
//! - `rollout` is the updater, and `restart` is the restart supervisor.
//! - `tasks` creates tasks and reaps the task history.
//! - `schedule` assigns tasks to nodes, where `agent` runs them and `pull` fetches their images.
//!
//! Each component reacts to a change after its own delay. These delays are simulated because they cause the unusual
//! intermediate states of a rollout.
//!
//! `model` and `spec` define the swarm's objects, and `render` writes them as JSON. `services`, `nodes`, `configs` and
//! `networks` handle client requests. `validate` rejects invalid specs with the engine's messages, and `schema` lists
//! the known fields of a service spec and their defaults. `roles` promotes and demotes nodes, and `services_change`
//! simulates another operator's edits and writes that are applied after an error.
//!
//! `images` holds the registries, `events` keeps the latest events, and `node_clocks` simulates clock skew. What
//! happens inside containers is simulated by `logs`, `traffic`, `crashes`, `dependencies`, `commands`, `probes`, `usage`,
//! `patroni` and `control_plane`.

mod agent;
mod commands;
mod configs;
pub mod control_plane;
mod crashes;
mod dependencies;
mod events;
mod global;
mod id;
pub mod images;
mod jobs;
mod logs;
pub mod model;
mod mounts;
mod networks;
mod node_clocks;
mod nodes;
mod patroni;
mod probes;
mod pull;
pub mod render;
mod replicated;
mod restart;
mod roles;
mod rollout;
mod schedule;
mod schema;
mod services;
mod services_change;
mod spec;
mod tasks;
pub mod time;
mod traffic;
mod usage;
mod validate;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, HashMap, VecDeque};

pub use configs::ConfigOrSecret;
pub use dependencies::{Dependency, LogStyle};
pub use events::{Event, EventLog};
pub use id::Rng;
use images::Registries;
pub use logs::LogLine;
use model::{Config, Id, Network, Node, Service, Task, TaskSlot};
pub use patroni::{AfterCrash, Patroni};
pub use pull::{PullError, PullOverride};
use restart::{RestartCount, RestartDelay};
use rollout::Rollout;
pub use services::{RegistryAuthFrom, ServiceUpdate};
pub use services_change::{DelayedWrite, edit_service};
pub use spec::{ServiceMode, Spec, list};
use time::{MILLI, Nanos};
pub use traffic::Traffic;

/// The HTTP status and message with which the engine refuses a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiError {
    pub status: u16,
    /// The `message` field of the response body.
    pub message: String,
}

impl ApiError {
    pub fn new(status: u16, message: impl Into<String>) -> Self {
        Self { status, message: message.into() }
    }

    /// Builds the error that the engine returns when Swarm's internal gRPC API fails with `code`, such as `NotFound`.
    pub fn rpc(code: &str, message: impl std::fmt::Display) -> Self {
        let status = match code {
            "InvalidArgument" | "FailedPrecondition" | "OutOfRange" => 400,
            "NotFound" => 404,
            "AlreadyExists" => 409,
            "Unimplemented" => 501,
            _ => 500,
        };
        Self::new(status, format!("rpc error: code = {code} desc = {message}"))
    }
}

/// The Docker version of the simulated managers, and the range of API versions that they accept.
#[derive(Clone, Debug, Default)]
pub struct Engine {
    /// The Docker release, such as `26.1.5`.
    pub version: String,
    /// The minor number of the highest supported API version: 45 means API 1.45.
    pub minor: u32,
    /// The minor number of the lowest supported API version: 24 means API 1.24.
    pub least: u32,
}

impl Engine {
    /// Returns the engine of a release, such as `28.5.2`, with the range of API versions that the release serves.
    pub fn release(version: &str) -> Self {
        let major = version.split('.').next().and_then(|major| major.parse::<u32>().ok());
        let (minor, least) = match major.unwrap_or_default() {
            ..=19 => (40, 12),
            20 => (41, 12),
            21..=26 => (45, 24),
            27..=28 => (51, 24),
            _ => (52, 44),
        };
        Self { version: version.to_owned(), minor, least }
    }
}

/// An action that is scheduled for a later simulated time.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Timer {
    AllocateService(Id),
    AllocateTask(Id),
    Reconcile(Id),
    Schedule,
    Step(Id, u32),
    LastTry(Id),
    Delay(Id, u64),
    Worker(Id, u64, usize),
    Monitored(Id, u64),
    NodeFlip(Id, u32),
    Role(Id),
    DatabaseTask(String),
    Later(String),
}

/// A change to an object that the orchestrator's components have not been notified of yet.
#[derive(Clone, Debug)]
enum PendingEvent {
    Task(Id),
    Service(Id),
    Node(Id),
}

/// The complete state of a simulated swarm and of the registries that the swarm pulls from.
#[derive(Debug, Default)]
pub struct World {
    pub engine: Engine,
    pub registries: Registries,
    /// Unreachable registries by host, with the error text that the engine reports.
    pub unreachable: BTreeMap<String, String>,
    /// Images for which the engines get a different result than other registry clients, keyed by full reference.
    pub engine_sees: BTreeMap<String, pull::PullOverride>,
    /// Plain files that are served over HTTP, keyed by host and path.
    pub documents: BTreeMap<(String, String), model::ServedFile>,
    /// How many of the next tasks are rejected because their node aborts the start. Docker 28.5 with the containerd
    /// image store aborts a start if the task is updated while preparing.
    pub interrupted_starts: u32,
    /// Limits how many tasks can get an address on a network, keyed by network name. Networks that are not listed have
    /// no limit.
    pub addresses: BTreeMap<String, usize>,
    /// The dependency that each client service needs in order to run, keyed by the client's name.
    pub dependencies: BTreeMap<String, Dependency>,
    /// What the tasks of each service with visitors log, keyed by service name.
    pub traffic: BTreeMap<String, Traffic>,
    /// When the deleted tasks of a service were working, for the services that others pass requests on to.
    worked: BTreeMap<String, Vec<std::ops::Range<Nanos>>>,
    /// The services whose tasks are forced to crash, keyed by name, with the message that the tasks log.
    spoiled: BTreeMap<String, String>,
    /// The format version of each service's data, keyed by service name. A task raises the version to the value of its
    /// environment variable `SIM_DATA_FORMAT`, and tasks with a lower value then fail to start.
    data_formats: BTreeMap<String, u64>,
    /// Host paths that exist on no node. Paths that begin with `/nosuch` are always missing too.
    pub missing_paths: BTreeSet<String>,
    pub control_plane: Option<control_plane::ControlPlane>,
    /// The state of each Patroni cluster, keyed by the cluster's scope (its name in Patroni).
    patroni: BTreeMap<String, Patroni>,
    execs: BTreeMap<String, commands::Exec>,
    /// The names of the cluster members (services) in which the simulated command `sim-step-down` has run, oldest
    /// first.
    pub stepped_down: Vec<String>,
    /// The managers that have lost the leadership at some point. If such a manager is elected again, job tasks are
    /// created twice.
    former_leaders: Vec<Id>,
    pub swarm: Id,
    now: Nanos,
    index: u64,
    dice: Rng,
    nodes: BTreeMap<Id, Node>,
    services: BTreeMap<Id, Service>,
    tasks: BTreeMap<Id, Task>,
    slots: HashMap<Id, BTreeMap<TaskSlot, Vec<Id>>>,
    configs: BTreeMap<Id, Config>,
    secrets: BTreeMap<Id, Config>,
    networks: BTreeMap<Id, Network>,
    timers: BinaryHeap<Reverse<(Nanos, u64, Timer)>>,
    planted: u64,
    allocated_vips: u32,
    notes: VecDeque<PendingEvent>,
    waiting: BTreeSet<Id>,
    schedules: bool,
    delays: HashMap<Id, RestartDelay>,
    ends: HashMap<(Id, TaskSlot), RestartCount>,
    rollouts: HashMap<Id, Rollout>,
    log: EventLog,
    /// Items from [`World::later`] that have become due, and that [`World::take_due`] has not returned yet.
    due: Vec<String>,
}

/// The delay between a service update and the orchestrator's reaction to that update.
const REACTS: Nanos = 30 * MILLI;

impl World {
    /// Creates a swarm that has only the default networks. `seed` determines all ids and other random values.
    pub fn new(seed: u64, now: Nanos) -> Self {
        let mut dice = Rng::new(seed);
        let swarm = dice.id();
        let mut world = Self { engine: Engine::release("28.5.2"), swarm, now, index: 10, dice, ..Self::default() };
        for (name, driver) in [("host", "host"), ("bridge", "bridge"), ("ingress", "overlay")] {
            world.add_network(name, driver);
        }
        world
    }

    pub fn now(&self) -> Nanos {
        self.now
    }

    /// Returns the time of the next scheduled event.
    pub fn next(&self) -> Option<Nanos> {
        self.timers.peek().map(|Reverse((at, _, _))| *at)
    }

    /// Advances the clock to `to` and fires all events that are due by then, in order.
    pub fn tick(&mut self, to: Nanos) {
        self.settle();
        while let Some(Reverse((at, _, _))) = self.timers.peek()
            && *at <= to
        {
            let Some(Reverse((at, _, timer))) = self.timers.pop() else { break };
            self.now = self.now.max(at);
            self.fire(timer);
            self.settle();
        }
        self.now = self.now.max(to);
    }

    /// Removes and returns the items that were scheduled with [`World::later`] and have become due.
    pub fn take_due(&mut self) -> Vec<String> {
        std::mem::take(&mut self.due)
    }

    /// Schedules `what` for the caller, without interpreting it. [`World::take_due`] returns the string once the delay
    /// `after` has passed.
    pub fn later(&mut self, after: Nanos, what: String) {
        self.set_timer(after, Timer::Later(what));
    }

    pub fn log(&self) -> &EventLog {
        &self.log
    }

    /// Returns the number of writes so far. If the number has not changed, neither has the world.
    pub fn index(&self) -> u64 {
        self.index
    }

    /// Increments the write counter without changing an object, so that waiting streams and connections check the world
    /// again.
    pub fn touch(&mut self) {
        self.bump();
    }

    fn set_timer(&mut self, after: Nanos, timer: Timer) {
        self.planted += 1;
        self.timers.push(Reverse((self.now + after, self.planted, timer)));
    }

    fn fire(&mut self, timer: Timer) {
        match timer {
            Timer::AllocateService(id) => self.allocate_service(&id),
            Timer::AllocateTask(id) => self.allocate_task(&id),
            Timer::Reconcile(id) => self.reconcile(&id),
            Timer::Schedule => self.schedule(),
            Timer::Step(id, step) => self.node_steps(&id, step),
            Timer::LastTry(id) => self.last_try(&id),
            Timer::Delay(id, number) => self.delay_is_over(&id, number),
            Timer::Worker(id, number, worker) => self.worker_waited(&id, number, worker),
            Timer::Monitored(id, number) => self.monitored(&id, number),
            Timer::NodeFlip(id, flip) => self.node_flips(&id, flip),
            Timer::Role(id) => self.role_took_effect(&id),
            Timer::DatabaseTask(id) => self.database_task_goes_on(&id),
            Timer::Later(what) => self.due.push(what),
        }
    }

    /// Notifies the orchestrator's components of all pending changes, including any changes that the components make in
    /// response.
    fn settle(&mut self) {
        while let Some(note) = self.notes.pop_front() {
            match note {
                PendingEvent::Task(id) => {
                    self.patroni_sees(&id);
                    self.clients_see(&id);
                    self.task_changed(&id);
                }
                PendingEvent::Service(id) => self.set_timer(2 * MILLI, Timer::Reconcile(id)),
                PendingEvent::Node(id) => self.node_changed(&id),
            }
        }
    }

    fn bump(&mut self) -> u64 {
        self.index += 1;
        self.index
    }

    /// Runs the orchestrator for the service's mode, which creates and stops tasks to match the spec.
    fn reconcile(&mut self, id: &Id) {
        let Some(service) = self.services.get(id) else { return };
        match service.spec.mode {
            spec::ServiceMode::Replicated(replicas) => self.reconcile_replicated(id, replicas),
            spec::ServiceMode::Global => self.reconcile_global(id),
            spec::ServiceMode::Job { at_once, total } => self.reconcile_job(id, at_once, total),
            spec::ServiceMode::GlobalJob => self.reconcile_global_job(id),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::World;
    use super::images::Recipe;
    use super::model::{NodeState, TaskState};
    use super::services::ServiceUpdate;
    use super::time::SECOND;

    fn world() -> World {
        let mut world = World::new(3, 1_795_000_000 * SECOND);
        for node in 1..=3 {
            world.add_node(&format!("node-{node}"), true, "x86_64");
        }
        let registry = world.registries.entry("r:1".to_owned()).or_default();
        registry.push("app", "1", &Recipe::default());
        registry.push("app", "2", &Recipe { salt: "2".to_owned(), ..Recipe::default() });
        world
    }

    fn pass(world: &mut World, seconds: u64) {
        let to = world.now() + seconds * SECOND;
        world.tick(to);
    }

    fn spec(constraint: &str) -> serde_json::Value {
        json!({ "Name": "app", "TaskTemplate": { "ContainerSpec": { "Image": "r:1/app:1" },
        "Placement": { "Constraints": [constraint] } } })
    }

    fn states(world: &World) -> Vec<(TaskState, TaskState, String)> {
        let mut all: Vec<_> = world.tasks().collect();
        all.sort_by_key(|task| task.created);
        all.iter().map(|task| (task.state, task.desired, task.err.clone())).collect()
    }

    #[test]
    fn a_service_pinned_to_a_node_that_goes_down() {
        let mut world = world();
        let id = world.create_service(&spec("node.hostname==node-3"), None).unwrap();
        pass(&mut world, 20);
        world.set_link("node-3", false).unwrap();
        pass(&mut world, 10);
        assert_eq!(world.find_node("node-3").unwrap().state, NodeState::Ready, "not noticed yet");
        pass(&mut world, 20);
        let node = world.find_node("node-3").unwrap();
        assert_eq!((node.state, node.message.as_str()), (NodeState::Down, "heartbeat failure"));
        let why =
            "no suitable node (scheduling constraints not satisfied on 2 nodes; 1 node not available for new tasks)";
        assert_eq!(states(&world)[0].0, TaskState::Running, "it is still said to run");
        assert_eq!(states(&world)[1], (TaskState::Pending, TaskState::Running, why.to_owned()));
        let service = world.find_service(&id).unwrap();
        assert_eq!(world.counts(service).0, 1, "and counted");
        world.set_link("node-3", true).unwrap();
        pass(&mut world, 20);
        assert_eq!(states(&world)[0].0, TaskState::Shutdown);
        assert_eq!(states(&world)[1].0, TaskState::Running);
    }

    #[test]
    fn a_drained_node_sends_its_tasks_away_and_a_label_that_goes_rejects_them() {
        let mut world = world();
        let set = |world: &mut World, availability: &str, labels: serde_json::Value| {
            let version = world.find_node("node-1").unwrap().index;
            let spec = json!({ "Role": "manager", "Availability": availability, "Labels": labels });
            world.update_node("node-1", version, &spec).unwrap();
        };
        set(&mut world, "active", json!({ "db": "1" }));
        world.create_service(&spec("node.labels.db==1"), None).unwrap();
        pass(&mut world, 20);
        assert_eq!(states(&world)[0].0, TaskState::Running);
        set(&mut world, "active", json!({}));
        pass(&mut world, 20);
        let first = states(&world)[0].clone();
        assert_eq!((first.0, first.2.as_str()), (TaskState::Rejected, "assigned node no longer meets constraints"));
        set(&mut world, "drain", json!({ "db": "1" }));
        pass(&mut world, 60);
        assert!(states(&world)[1].2.contains("1 node not available for new tasks"), "{:?}", states(&world));
        set(&mut world, "active", json!({ "db": "1" }));
        pass(&mut world, 20);
        assert!(states(&world).iter().any(|(state, ..)| *state == TaskState::Running));
    }

    #[test]
    fn an_election_moves_versions() {
        let mut world = world();
        let spec = json!({ "Name": "app", "TaskTemplate": { "ContainerSpec": { "Image": "r:1/app:1" },
        "Networks": [{ "Target": "host" }] } });
        let id = world.create_service(&spec, None).unwrap();
        pass(&mut world, 5);
        let before = world.find_service(&id).unwrap().index;
        world.elect("node-2").unwrap();
        assert!(world.find_service(&id).unwrap().index > before);
        assert!(world.find_node("node-2").unwrap().leader && !world.find_node("node-1").unwrap().leader);
    }

    /// When a tag gets a new digest, only a task that starts afterwards runs the new image.
    #[test]
    fn a_moved_tag_reaches_only_what_restarts() {
        let mut world = world();
        let mut given = spec("node.platform.os==linux");
        given["Mode"] = json!({ "Replicated": { "Replicas": 3 } });
        let id = world.create_service(&given, None).unwrap();
        pass(&mut world, 20);
        let moved = Recipe { salt: "moved".to_owned(), ..Recipe::default() };
        world.registries.get_mut("r:1").unwrap().push("app", "1", &moved);
        let service = world.find_service(&id).unwrap();
        let (version, mut spec) = (service.index, service.spec.value.clone());
        spec["Mode"] = json!({ "Replicated": { "Replicas": 4 } });
        world.update_service("app", ServiceUpdate { version, spec, ..ServiceUpdate::default() }).unwrap();
        pass(&mut world, 20);
        let digests: std::collections::BTreeSet<_> = world.tasks().filter_map(|task| task.runs.clone()).collect();
        assert_eq!(digests.len(), 2);
        assert!(world.find_service("app").unwrap().update.is_none());
    }

    /// Checks restart policies during a drain, and a global task on a paused node. The behaviour was observed on Docker
    /// 28.5.2.
    #[test]
    fn what_a_drain_and_a_pause_do_not_replace() {
        let mut world = world();
        let given = |name: &str, policy: serde_json::Value| {
            let mut spec = spec("node.hostname!=node-3");
            spec["Name"] = json!(name);
            spec["TaskTemplate"]["RestartPolicy"] = policy;
            spec
        };
        let never = given("never", json!({ "Condition": "none" }));
        let once = given("once", json!({ "Condition": "any", "MaxAttempts": 1 }));
        let mut everywhere = given("everywhere", json!({}));
        everywhere["Mode"] = json!({ "Global": {} });
        let ids = [never, once, everywhere].map(|spec| world.create_service(&spec, None).unwrap());
        pass(&mut world, 20);
        let running = |world: &World| ids.clone().map(|id| world.counts(world.find_service(&id).unwrap()).0);
        let node_of = |world: &World, id: &str| {
            let runs = |task: &&super::model::Task| task.service.as_ref() == id && task.desired <= TaskState::Running;
            world.tasks().find(runs).and_then(|task| task.node.as_ref()).map(|node| world.nodes[node].hostname.clone())
        };
        assert_eq!(running(&world), [1, 1, 2]);
        let (first, second) = (node_of(&world, &ids[0]).unwrap(), node_of(&world, &ids[1]).unwrap());
        super::super::faults::set_node(&mut world, &first, "drain").unwrap();
        pass(&mut world, 20);
        super::super::faults::set_node(&mut world, &first, "active").unwrap();
        pass(&mut world, 20);
        assert_eq!(running(&world), [0, 1, 2], "restart `none` is never replaced, and global tasks come back");
        if first != second {
            super::super::faults::set_node(&mut world, &second, "drain").unwrap();
            pass(&mut world, 20);
            super::super::faults::set_node(&mut world, &second, "active").unwrap();
            pass(&mut world, 20);
        }
        let moved = node_of(&world, &ids[1]).unwrap();
        super::super::faults::set_node(&mut world, &moved, "drain").unwrap();
        pass(&mut world, 20);
        assert_eq!(running(&world)[1], 0, "the first drain used up its only restart");
    }

    #[test]
    fn the_majority_is_kept_and_a_role_takes_a_moment() {
        let mut world = world();
        let set = |world: &mut World, name: &str, role: &str| {
            let node = world.find_node(name).unwrap();
            let spec = json!({ "Role": role, "Availability": "active", "Labels": {} });
            let version = node.index;
            world.update_node(name, version, &spec)
        };
        world.set_link("node-3", false).unwrap();
        pass(&mut world, 30);
        assert!(set(&mut world, "node-2", "worker").unwrap_err().message.contains("loss of quorum"));
        set(&mut world, "node-3", "worker").unwrap();
        assert!(world.find_node("node-3").unwrap().member, "not at once");
        pass(&mut world, 1);
        assert!(!world.find_node("node-3").unwrap().member);
        set(&mut world, "node-1", "worker").unwrap();
        pass(&mut world, 1);
        assert!(world.find_node("node-2").unwrap().leader);
        assert!(set(&mut world, "node-2", "worker").unwrap_err().message.contains("the last manager"));
    }
}
