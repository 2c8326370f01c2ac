//! Test swarms, with several failing services and any number of healthy services.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use pinnace_core::change::{ChangeRecord, ChangeState};
use pinnace_core::journal::{ChangeTicket, TicketContent};
use pinnace_core::plan::{ImageStep, Plan, PlanKind, SpecImage, Step, StepAction, StepKind, StepState};
use pinnace_core::reference::{ImageRef, Platform};
use pinnace_core::swarm::container_paths::{Mount, MountKind};
use pinnace_core::swarm::logs::{ColouredText, LogEntry, LogNews, LogOrigin, LoggedTask};
use pinnace_core::swarm::{
    Availability, COMPONENT, DATABASE, DB_NODE, EditableFields, Node, NodeDescription, NodeState, Resources,
    RestartCondition, Role, STACK, Service, ServiceMode, SpecField, Task, TaskNeeds, TaskState, UntouchedHash,
    UpdatePolicy, UpdateState, UpdateStatus,
};
use pinnace_core::time::{ClockOffset, Time};
use pinnace_core::world::{ConnectionState, EngineInfo, Observation};
use pinnace_tui::app::update::update;
use pinnace_tui::app::{State, reading_time};
use pinnace_tui::config::Config;
use pinnace_tui::layout::TerminalSize;
use pinnace_tui::model::clusters::{ClusterId, ClusterState};
use pinnace_tui::msg::{ArrivedMsg, Msg};

/// The current time in all tests: 2026-11-20T02:14:07Z.
pub const NOW: Time = Time(1_795_140_847_000);
const MINUTE: i64 = 60;
const DAY: i64 = 86_400;
pub const PG: &str = "ghcr.io/pgedge/pgedge-postgres:17.9-spock5.0.6-standard-2";

#[expect(clippy::unnecessary_wraps, reason = "as every time here is one that may not be known")]
fn ago(seconds: i64) -> Option<Time> {
    Some(Time(NOW.0 - seconds * 1000))
}

pub fn pinned(image: &str, digit: char) -> String {
    format!("{image}@sha256:{}", format!("{digit}f2e3d4c").repeat(8))
}

pub fn node(name: &str, role: Role) -> Node {
    Node {
        id: format!("{name}-id").into(),
        hostname: name.to_owned(),
        written: None,
        clock_offset: ClockOffset::default(),
        index: 1,
        reachability: (role == Role::Manager).then(|| "reachable".to_owned()),
        role,
        leader: false,
        availability: Availability::Active,
        state: NodeState::Ready,
        state_message: String::new(),
        platform: Platform::new("linux", "x86_64"),
        engine: "28.5.1".into(),
        address: "10.0.0.7".into(),
        labels: BTreeMap::new(),
        engine_labels: BTreeMap::new(),
        offer: NodeDescription {
            architecture: "x86_64".into(),
            resources: Some(Resources { nano_cpus: 4_000_000_000, memory: 8 << 30, ..Resources::default() }),
            plugins: None,
        },
        rest: UntouchedHash("rest".into()),
    }
}

pub fn editable_fields(image: &str) -> EditableFields {
    let place = |path: &str| SpecField { path: path.to_owned(), value: None, alone: false };
    EditableFields {
        image: image.to_owned(),
        platforms: place("/TaskTemplate/Placement/Platforms"),
        force: place("/TaskTemplate/ForceUpdate"),
        update: Some(place("/UpdateConfig")),
    }
}

/// A service with its tasks.
pub struct One {
    pub service: Service,
    pub tasks: Vec<Task>,
}

impl One {
    pub fn new(name: &str, image: &str, replicas: u64) -> Self {
        let service = Service {
            job_started: None,
            id: format!("{name}-id").into(),
            name: name.to_owned(),
            index: 10,
            created: ago(90 * DAY),
            updated: ago(41 * DAY),
            labels: BTreeMap::new(),
            editable_fields: editable_fields(image),
            rest: UntouchedHash("rest".into()),
            template: UntouchedHash("template".into()),
            previous: None,
            previous_differs: Vec::new(),
            previous_template: None,
            compared: None,
            previous_placement: None,
            previous_orders: None,
            mode: ServiceMode::Replicated(replicas),
            replicas: Some(replicas.into()),
            constraints: Vec::new(),
            needs: TaskNeeds::default(),
            memory_limit: None,
            cpu_limit: None,
            rollback_config: None,
            policy: UpdatePolicy::default(),
            restart: RestartCondition::Any,
            restart_delay: Duration::from_secs(5),
            stop_grace: Duration::from_secs(10),
            health_start: None,
            health_check: pinnace_core::swarm::HealthCheck::Inherited,
            exclusive: false,
            mounts: Vec::new(),
            stays_on: None,
            names: Box::default(),
            own_command: true,
            unreadable_log: None,
            update: None,
            clock_offset: ClockOffset::default(),
            running: Some(replicas),
            desired: Some(replicas),
            completed: Some(0),
        };
        Self { service, tasks: Vec::new() }
    }

    pub fn label(mut self, key: &str, value: &str) -> Self {
        self.service.labels.insert(key.into(), value.into());
        self
    }

    /// Adds a volume on shared storage.
    pub fn stores(mut self, target: &str) -> Self {
        self.service.mounts.push(Mount { source: "data".into(), target: target.into(), kind: MountKind::Shared });
        self
    }

    /// Sets the memory reservation, in GiB, for tasks that are added after this call.
    pub fn reserves(mut self, memory: u64) -> Self {
        self.service.needs.reserved.memory = memory << 30;
        self
    }

    pub fn stack(self, stack: &str) -> Self {
        self.label(STACK, stack)
    }

    pub fn database(self, id: &str, member: &str) -> Self {
        self.label(DATABASE, id).label(COMPONENT, "postgres").label(DB_NODE, member)
    }

    /// Adds a task that has been in this state for `seconds`. A task that has ended gets the desired state `shutdown`.
    pub fn task(mut self, node: &str, state: TaskState, seconds: i64, error: &str) -> Self {
        let over = state.is_over();
        let slot = if over { 1 } else { 1 + self.tasks.iter().filter(|task| !task.state.is_over()).count() as u64 };
        self.tasks.push(Task {
            id: format!("{}-{}", self.service.name, self.tasks.len()),
            service: self.service.id.as_str().into(),
            slot: Some(slot),
            node: (!node.is_empty()).then(|| format!("{node}-id").into()),
            image: self.service.image().into(),
            editable_fields: self.service.editable_fields.clone().into(),
            reserved: Some(std::sync::Arc::new(self.service.needs.reserved.clone())),
            restart_limit: None,
            had_stay: false,
            is_end_doubtful: false,
            rest: None,
            parts: None,
            message: if state == TaskState::Shutdown { "shutdown".into() } else { "".into() },
            state,
            desired: if over { TaskState::Shutdown } else { TaskState::Running },
            error: error.into(),
            exit_code: None,
            container: None,
            host_ports: None,
            index: 0,
            created: ago(seconds + 2),
            since: ago(seconds),
        });
        self
    }

    pub fn up(self, node: &str, seconds: i64) -> Self {
        self.task(node, TaskState::Running, seconds, "")
    }

    /// Records an update from `image` that happened `seconds` ago. Adds a task that ran the old image for a day before
    /// the update.
    pub fn before(mut self, node: &str, image: &str, seconds: i64) -> Self {
        self.service.previous = Some(editable_fields(image));
        self.service.updated = ago(seconds);
        self = self.task(node, TaskState::Shutdown, seconds, "");
        if let Some(old) = self.tasks.last_mut() {
            old.image = image.into();
            old.editable_fields = editable_fields(image).into();
            old.created = ago(seconds + 86_400);
            old.exit_code = Some(0);
        }
        self
    }

    pub fn update(mut self, state: UpdateState, message: &str, seconds: i64) -> Self {
        self.service.update =
            Some(UpdateStatus { state, message: message.into(), started: ago(seconds), completed: ago(seconds - 20) });
        self
    }

    pub fn with(mut self, change: impl FnOnce(&mut Self)) -> Self {
        change(&mut self);
        self
    }
}

pub fn six_nodes() -> Vec<Node> {
    let mut nodes = vec![
        node("mgr-1", Role::Manager),
        node("mgr-2", Role::Manager),
        node("mgr-3", Role::Manager),
        node("wrk-1", Role::Worker),
        node("wrk-2", Role::Worker),
        node("wrk-3", Role::Worker),
    ];
    nodes[0].leader = true;
    nodes[4].state = NodeState::Down;
    nodes[4].state_message = "heartbeat failure for node in \"unknown\" state".into();
    nodes[5].availability = Availability::Drain;
    nodes
}

/// Returns three failing services, one service that is being updated, and `well` healthy services.
pub fn bad_night(well: usize) -> Vec<One> {
    let wrong = "ghcr.io/pgedge/pgedge-postgres:my-custom-image";
    let missing = format!("No such image: {wrong}");
    let mut all = vec![
        One::new("storefront-n1-host-2", wrong, 1)
            .database("storefront", "n1")
            .before("mgr-2", &pinned(PG, '1'), 12 * MINUTE)
            .task("mgr-2", TaskState::Rejected, 12 * MINUTE, &missing)
            .task("mgr-2", TaskState::Rejected, 9, &missing)
            .task("mgr-2", TaskState::Ready, 2, ""),
        One::new("storefront-n1-host-1", &pinned(PG, '1'), 1).database("storefront", "n1").up("mgr-1", 41 * DAY),
        One::new("storefront-n2-host-3", &pinned(PG, '1'), 1).database("storefront", "n2").up("mgr-3", 41 * DAY),
        One::new("shop_api", &pinned("reg.example.com:5000/shop/api:2.8.1", '7'), 4)
            .stack("shop")
            .reserves(5)
            .before("mgr-1", &pinned("reg.example.com:5000/shop/api:2.8.0", '6'), 100)
            .update(UpdateState::Updating, "update in progress", 100)
            .up("mgr-1", 3000)
            .up("mgr-2", 90)
            .up("mgr-3", 60)
            .task(
                "",
                TaskState::Pending,
                95,
                "no suitable node (insufficient resources on 4 nodes; 2 nodes not available for new tasks)",
            ),
        One::new("shop_db", "postgres:16-20260206", 1)
            .stack("shop")
            .stores("/var/lib/postgresql/data")
            .reserves(4)
            .up("wrk-1", 9 * DAY),
        One::new("shop_web", &pinned("reg.example.com:5000/shop/web:1.31.0", '9'), 5).stack("shop").with(|one| {
            for node in ["mgr-1", "mgr-2", "mgr-3", "wrk-1", "mgr-1"] {
                let built = std::mem::replace(one, One::new("x", "x", 0)).up(node, 3 * 3600);
                *one = built;
            }
        }),
        One::new("queue", "rabbitmq:4.1-management", 1)
            .before("wrk-1", "rabbitmq:4.0-management", 300)
            .task("wrk-1", TaskState::Failed, 95, "task: non-zero exit (1)")
            .with(|one| one.tasks[1].created = ago(140))
            .task("wrk-1", TaskState::Failed, 40, "task: non-zero exit (1)")
            .with(|one| one.tasks[2].created = ago(90))
            .up("wrk-1", 5),
        One::new("orders-n1", &pinned("ghcr.io/pgedge/pgedge-postgres:18.4-spock5.0.10-standard-1", 'a'), 1)
            .database("orders", "n1")
            .up("mgr-1", 3 * DAY),
    ];
    for at in 0..well {
        let stack = format!("svc{:02}", at / 3);
        let name = format!("{stack}_{}", ["api", "web", "job"][at % 3]);
        let image = pinned(&format!("reg.example.com:5000/{stack}/app:1.{at}.0"), '3');
        let one = One::new(&name, &image, 2).stack(&stack);
        all.push(one.up("mgr-1", 5 * DAY).up("wrk-1", 5 * DAY));
    }
    all
}

/// Returns the observations that the console would receive from a swarm with these services, nodes and tickets.
pub fn seen(services: Vec<One>, nodes: Vec<Node>, tickets: Vec<ChangeTicket>) -> Vec<Observation> {
    let engine = EngineInfo { host: "mgr-1".into(), node: "mgr-1-id".into(), ..EngineInfo::default() };
    let mut seen =
        vec![Observation::Link(ConnectionState::Live), Observation::Engine(engine), Observation::Nodes(nodes)];
    seen.push(Observation::Services(services.iter().map(|one| one.service.clone()).collect()));
    seen.push(Observation::Tickets(tickets));
    let groups: BTreeSet<_> = services.iter().map(|one| pinnace_core::swarm::GroupKey::of(&one.service)).collect();
    seen.extend(groups.into_iter().map(|group| Observation::Sightings {
        group,
        sightings: Vec::new(),
        known_here: [].into(),
    }));
    seen.extend(services.into_iter().map(|one| Observation::Tasks { service: one.service.id, tasks: one.tasks }));
    seen
}

/// Makes a console of this size that has received these observations.
pub fn console(width: u16, height: u16, seen: Vec<Observation>) -> State {
    let mut config = Config::default();
    config.settings.theme = "night".into();
    let mut clusters = vec![
        ClusterState::new("prod-eu", "ssh://ops@mgr-1"),
        ClusterState::new("staging", "unix:///var/run/docker.sock"),
        ClusterState::new("dr", "tcp://10.9.0.1:2376"),
    ];
    let lost = ConnectionState::Lost { why: "10.9.0.1:2376 does not answer".into(), hint: "is the VPN up?".into() };
    clusters[2].world.apply(Observation::Link(lost), NOW);
    clusters[1].world.apply(Observation::Link(ConnectionState::Live), NOW);
    clusters[1].world.apply(Observation::Nodes(vec![node("stg-1", Role::Manager)]), NOW);
    let mut state = State::new(clusters, config, TerminalSize { width, height }, NOW, 0);
    update(&mut state, ArrivedMsg { at: NOW, msg: Msg::Observed { cluster: ClusterId::FIRST, seen } });
    state
}

/// Makes a step that updates a service from one image to another.
fn unit((service, member, from, to): &(&str, &str, &str, &str)) -> Step {
    let (id, rest) = (format!("{service}-id").into(), UntouchedHash("rest".into()));
    let kind = StepKind::Image(ImageStep::new(id, SpecImage::new(from), SpecImage::new(to), rest));
    Step { member: (*member).into(), hosts: "mgr-2".into(), ..Step::new(service, StepAction::Update, kind) }
}

/// Returns the observations of the ticket and record of a change from `hours` ago. Each of the `units` is a step:
/// service, member, old image and new image.
pub fn change(
    group: &str,
    seq: u64,
    state: ChangeState,
    hours: i64,
    units: &[(&str, &str, &str, &str)],
) -> Vec<Observation> {
    let key = pinnace_core::swarm::GroupKey::parse(group).unwrap();
    let id = format!("0199aa{seq:02}-{}", &key.hash()[..8]);
    let letters = if state == ChangeState::Done { StepState::Done } else { StepState::Failed };
    let ticket = ChangeTicket {
        config: format!("cfg-{id}"),
        index: 100 + seq,
        created: ago(hours * 3600),
        clock_offset: ClockOffset::default(),
        written: None,
        seq,
        v: 1,
        change: id.clone().into(),
        group_hash: key.hash(),
        labels: TicketContent {
            group: group.into(),
            owner: String::new(),
            beat: 3,
            state,
            units: vec![letters; units.len()],
            post: None,
            by: "root (sudo by ops, ssh from 10.0.0.7) on mgr-1".into(),
            why: if seq == 2 { "INC-4711".into() } else { String::new() },
            at: ago(hours * 3600),
            summary: "one service to another image".into(),
            home: String::new(),
            extra: BTreeMap::new(),
        },
    };
    let is_rollback = seq.is_multiple_of(3);
    let (kind, action) =
        if is_rollback { (PlanKind::Rollback, StepAction::Rollback) } else { (PlanKind::Pin, StepAction::Update) };
    let plan = Plan {
        v: 1,
        id: format!("plan-{seq}"),
        created: NOW,
        swarm: String::new(),
        group: key,
        parent: seq - 1,
        kind,
        api: "1.51".into(),
        pins_before: None,
        pins_after: units.first().map(|unit| format!("[node.{}]\nimage = \"{}\"\n", unit.1, unit.3)),
        accepts: Vec::new(),
        ends_hold: None,
        deploy: None,
        refresh: false,
        refresh_began: None,
        refresh_waiting: pinnace_core::plan::WaitingUpdates::default(),
        before: pinnace_core::plan::ServicesBefore::default(),
        concurrent: Vec::new(),
        steps: units.iter().map(|one| Step { action, ..unit(one) }).collect(),
        findings: Vec::new(),
    };
    let record = ChangeRecord { v: 1, change: id.clone().into(), plan, extra: serde_json::Map::new() };
    vec![
        Observation::ChangeTicket(Box::new(ticket)),
        Observation::Record { change: id.into(), record: Some(Box::new(record)) },
    ]
}

/// Returns the time when the user has finished reading the screen, and presses the next key.
pub fn once_read(state: &State) -> Time {
    reading_time::ends_at(state).unwrap_or(state.model.now)
}

/// Presses keys, written as in a keymap file, and returns the effects.
pub fn press(state: &mut State, keys: &str) -> Vec<pinnace_tui::msg::Effect> {
    let mut effects = Vec::new();
    for key in keys.split_whitespace() {
        let key = key.parse().unwrap();
        effects.extend(update(state, ArrivedMsg { at: once_read(state), msg: Msg::Key(key) }));
    }
    effects
}

/// Answers that the registry does not have this image.
pub fn not_found(state: &mut State, reference: &str) {
    let fact = pinnace_core::image::registry::Fact::Failed {
        why: pinnace_core::image::registry::LookupError::NotFound,
        at: NOW,
    };
    assert!(ImageRef::parse(reference).is_ok());
    let msg = Msg::QueryAnswered {
        cluster: ClusterId::FIRST,
        learned: pinnace_core::image::registry::FactUpdate::Image(reference.into(), fact),
    };
    update(state, ArrivedMsg { at: state.model.now, msg });
}

/// Returns the observations of several past changes.
pub fn history() -> Vec<Observation> {
    let new = pinned(PG, '1');
    let wrong = "ghcr.io/pgedge/pgedge-postgres:my-custom-image";
    let mut seen =
        change("database/storefront", 1, ChangeState::Done, 41 * 24, &[("storefront-n1-host-2", "n1", PG, &new)]);
    seen.extend(change(
        "stack/shop",
        1,
        ChangeState::Done,
        9 * 24,
        &[
            ("shop_api", "api", "reg.example.com:5000/shop/api:2.7.9", "reg.example.com:5000/shop/api:2.8.0"),
            ("shop_old", "old", "reg.example.com:5000/shop/old:0.9", "reg.example.com:5000/shop/old:1.0"),
        ],
    ));
    seen.extend(change(
        "stack/shop",
        2,
        ChangeState::Failed,
        30,
        &[("shop_web", "web", "reg.example.com:5000/shop/web:1.31.0", "reg.example.com:5000/shop/web:1.32.0")],
    ));
    seen.extend(change("database/storefront", 2, ChangeState::Done, 1, &[("storefront-n1-host-2", "n1", &new, wrong)]));
    seen
}

/// Makes a log line. `task` has the form `ID SLOT@NODE`, and `at` is in milliseconds after `NOW`.
pub fn log_line(at: Option<i64>, task: &str, text: &str) -> LogEntry {
    let (id, place) = task.split_once(' ').unwrap_or((task, ""));
    let (slot, node) = place.split_once('@').unwrap_or_default();
    let task = LoggedTask {
        id: id.to_owned(),
        service: "queue".to_owned(),
        member: "queue".to_owned(),
        slot: slot.parse().ok(),
        node: node.to_owned(),
    };
    let origin = if text.contains("FATAL") { LogOrigin::Err } else { LogOrigin::Out };
    LogEntry { at: at.map(|at| Time(NOW.0 + at)), task: Arc::new(task), origin, text: ColouredText::read(text) }
}

/// Sends lines to the open log.
pub fn send_log(state: &mut State, lines: Vec<LogEntry>, is_past: bool) {
    let Some(pinnace_tui::app::stack::OpenScreen::Logs(logs)) = state.screens.last() else { return };
    let msg = Msg::Log { log: logs.log, news: LogNews::Lines { lines, is_past } };
    update(state, ArrivedMsg { at: state.model.now, msg });
}

/// Presses keys. If the keys open a log, also sends some sample lines.
pub fn log(state: &mut State, keys: &str) {
    press(state, keys);
    let texts = [
        "LOG:  database system is ready to accept connections",
        "\u{1b}[31mFATAL\u{1b}[0m:  password authentication failed for user \"app\"",
        "LOG:  checkpoint complete: wrote 1047 buffers (6.4%); 0 WAL file(s) added, 0 removed, 3 recycled; write=104.9 s",
    ];
    let tasks = ["queue-2 1@wrk-1", "queue-3 1@wrk-1", "gone 2@mgr-2"];
    let line =
        |at: usize| log_line(i64::try_from(at).ok().map(|at| at * 1000 - 60_000), tasks[at / 2 % 3], texts[at % 3]);
    send_log(state, (0..45).map(line).collect(), true);
    let Some(pinnace_tui::app::stack::OpenScreen::Logs(logs)) = state.screens.last() else { return };
    let msg = Msg::Log { log: logs.log, news: LogNews::Complete };
    update(state, ArrivedMsg { at: state.model.now, msg });
}
