//! Table tests of the diagnosis: every condition, every pair of them, and what helps.

use std::collections::BTreeMap;

use serde_json::json;

use super::*;
use crate::sample;
use crate::swarm::{Availability, HostModePort, NodeState, PlacementRules, Resources, Role, SpecField, UpdateStatus};
use crate::world::Observation;

const GIB: u64 = 1 << 30;

/// A swarm of one node and two services, of which `web` has a pending task.
struct Setup {
    node: Node,
    web: Service,
    other: Service,
    tasks: Vec<Task>,
}

impl Setup {
    fn new() -> Self {
        let mut node = sample::node("a");
        node.offer.resources = Some(Resources { nano_cpus: 2_000_000_000, memory: 4 * GIB, ..Resources::default() });
        node.offer.plugins = Some([("Log".to_owned(), "json-file".to_owned())].into());
        let web = sample::service("web", "r/web:2");
        let other = sample::service("proxy", "r/proxy:1");
        let tasks = vec![Task { node: None, ..sample::task("waits", &web, "a", TaskState::Pending, 5) }];
        Self { node, web, other, tasks }
    }

    fn diagnose(&self, engine: &str) -> PlacementDiagnosis {
        let mut world = World::default();
        world.apply(Observation::Nodes(vec![self.node.clone()]), sample::NOW);
        world.apply(Observation::Slots(Vec::new()), sample::NOW);
        world.apply(Observation::Services(vec![self.web.clone(), self.other.clone()]), sample::NOW);
        for service in [&self.web, &self.other] {
            let mine = self.tasks.iter().filter(|task| task.service == service.id).cloned();
            let tasks = mine.map(|task| Task {
                error: if task.state == TaskState::Pending { engine.into() } else { "".into() },
                ..task
            });
            world.apply(Observation::Tasks { service: service.id.clone(), tasks: tasks.collect() }, sample::NOW);
        }
        diagnose(&world, &self.web)
    }
}

/// A condition that the node does not meet: its heading, what the node has, the engine's words, the setup.
type Case = (&'static str, &'static str, &'static str, fn(&mut Setup));

const CASES: [Case; 9] = [
    ("active", "drained", "1 node not available for new tasks", |setup| {
        setup.node.availability = Availability::Drain;
    }),
    ("3 CPUs", "1 short", "insufficient resources on 1 node", |setup| {
        setup.web.needs.reserved.nano_cpus = 3_000_000_000;
    }),
    ("5.5 GiB memory", "1.5 GiB short", "insufficient resources on 1 node", |setup| {
        setup.web.needs.reserved.memory = 11 * GIB / 2;
    }),
    ("1 gpu", "1 short", "insufficient resources on 1 node", |setup| {
        setup.web.needs.reserved.generic = BTreeMap::from([("gpu".to_owned(), 1)]);
    }),
    ("log plugin gelf", "missing", "missing plugin on 1 node", |setup| {
        setup.web.needs.plugins = vec![("Log".into(), "gelf".into())];
    }),
    ("disk==ssd", "not set", "scheduling constraints not satisfied on 1 node", |setup| {
        setup.web.constraints = vec!["node.role==manager".into(), "node.labels.disk==ssd".into()];
    }),
    ("linux/arm64", "linux/amd64", "unsupported platform on 1 node", |setup| {
        setup.web.places = arm(&setup.web.places);
    }),
    ("port 80/tcp", "used by proxy", "host-mode port already in use on 1 node", |setup| {
        let ports = vec![HostModePort { number: 80, protocol: "tcp".into() }];
        (setup.web.needs.ports, setup.other.needs.ports) = (ports.clone(), ports);
        setup.tasks.push(sample::task("proxy", &setup.other, "a", TaskState::Running, 60));
    }),
    ("max 1 per node", "has 1", "max replicas per node limit exceed", |setup| {
        setup.web.needs.max_per_node = 1;
        setup.tasks.push(Task { slot: Some(2), ..sample::task("web", &setup.web, "a", TaskState::Running, 60) });
    }),
];

fn arm(places: &crate::swarm::EditableFields) -> crate::swarm::EditableFields {
    let value = Some(json!([{ "Architecture": "arm64", "OS": "linux" }]));
    crate::swarm::EditableFields { platforms: SpecField { value, ..places.platforms.clone() }, ..places.clone() }
}

/// Returns heading and detail of each condition that the only node does not meet.
fn refused(found: &PlacementDiagnosis) -> Vec<(String, String)> {
    let checks = found.conditions.iter().zip(&found.nodes[0].checks);
    let refused = checks.filter(|(_, check)| check.state == ConditionState::Refused);
    refused.map(|(condition, check)| (condition.to_string(), check.detail.clone())).collect()
}

#[test]
fn every_condition_and_every_pair_of_them() {
    for (at, (heading, detail, says, set)) in CASES.iter().enumerate() {
        let engine = format!("no suitable node ({says})");
        let mut setup = Setup::new();
        set(&mut setup);
        let found = setup.diagnose(&engine);
        assert_eq!(refused(&found), [((*heading).to_owned(), (*detail).to_owned())]);
        assert_eq!((found.pending[0].computed.as_str(), found.pending[0].is_contradicted()), (engine.as_str(), false));
        assert!(!found.remedies.is_empty(), "{heading}");
        for (other, other_detail, _, also) in &CASES[at + 1..] {
            let mut setup = Setup::new();
            set(&mut setup);
            also(&mut setup);
            let found = setup.diagnose(&engine);
            let both =
                [(heading, detail), (other, other_detail)].map(|(one, two)| ((*one).to_owned(), (*two).to_owned()));
            assert_eq!(refused(&found), both);
            assert_eq!(found.pending[0].computed, engine, "the engine counts by the first: {heading}, {other}");
            let first = found.nodes[0].counted_by.map(|at| found.conditions[at].to_string());
            assert_eq!(first.as_deref(), Some(*heading));
        }
    }
}

#[test]
fn nothing_is_called_a_fit_that_is_not_known_to_be_one() {
    let verdict = |setup: &Setup, engine: &str| {
        let found = setup.diagnose(engine);
        (found.nodes[0].verdict, found.notes.join(" "))
    };
    let mut setup = Setup::new();
    let refused = "no suitable node (insufficient resources on 1 node)";
    let (found, notes) = verdict(&setup, refused);
    assert_eq!(found, NodeVerdict::Unknown);
    assert!(notes.starts_with("the engine's reason differs from this table: the table may be older"), "{notes}");
    setup.web.needs.cluster_volumes = vec!["pgdata".into()];
    let (found, notes) = verdict(&setup, "no suitable node (cannot fulfill requested CSI volume mounts on 1 node)");
    assert_eq!(found, NodeVerdict::Unknown);
    assert_eq!(notes, "it mounts the cluster volume pgdata: which nodes can mount it is not known here");
    setup.web.needs.cluster_volumes.clear();
    setup.web.needs.reserved.memory = GIB;
    // The engine counts a task of the other service, and nobody has read it yet.
    let (found, notes) = verdict(&setup, "");
    assert_eq!(found, NodeVerdict::Unknown);
    assert!(notes.contains("the tasks of 1 service are still loading"), "{notes}");
    setup.other.running = Some(0);
    assert_eq!(verdict(&setup, ""), (NodeVerdict::Fits, "the engine has not given a reason yet".to_owned()));
    setup.tasks.clear();
    setup.web.running = Some(0);
    assert_eq!(verdict(&setup, ""), (NodeVerdict::Fits, String::new()), "nothing is pending");
}

#[test]
fn a_task_that_is_stopping_still_takes_its_room() {
    let mut setup = Setup::new();
    setup.web.needs.reserved.memory = 2 * GIB;
    let stopping = Task {
        desired: TaskState::Shutdown,
        reserved: Some(std::sync::Arc::new(Resources { memory: 3 * GIB, ..Resources::default() })),
        ..sample::task("old", &setup.other, "a", TaskState::Running, 60)
    };
    setup.tasks.push(stopping);
    let found = setup.diagnose("");
    assert_eq!(refused(&found), [("2 GiB memory".to_owned(), "1 GiB short".to_owned())]);
}

#[test]
#[expect(clippy::too_many_lines, reason = "one table")]
fn what_helps() {
    let text = |set: &dyn Fn(&mut Setup)| {
        let mut setup = Setup::new();
        set(&mut setup);
        let found = setup.diagnose("").remedies;
        found.into_iter().map(|one| format!("{} | {}", one.text, one.command)).collect::<Vec<_>>().join("\n")
    };
    let case = |nth: usize| move |setup: &mut Setup| CASES[nth].3(setup);
    let update = "docker service update";
    for (set, helps) in [
        (
            &case(0) as &dyn Fn(&mut Setup),
            "activate a: it is drained, and nothing else refuses the task there | docker node update --availability active a".to_owned(),
        ),
        (&|setup| setup.node.state = NodeState::Down, "bring a back: nothing else refuses the task there | ".into()),
        (
            &case(1),
            format!("lower what the service reserves, which restarts its tasks: no node that it may use is large enough, even without other tasks | {update} --reserve-cpu CPUS web"),
        ),
        (
            &|setup| {
                setup.web.needs.reserved.memory = 7 * GIB / 2;
                let mut task = sample::task("proxy", &setup.other, "a", TaskState::Running, 60);
                task.reserved = Some(std::sync::Arc::new(Resources { memory: GIB, ..Resources::default() }));
                setup.tasks.push(task);
            },
            format!("free 512 MiB of memory on a (proxy reserves 1 GiB of memory there), or lower what the service reserves, which restarts its tasks | {update} --reserve-memory SIZE web"),
        ),
        (&case(4), "install the log plugin gelf on a | ".into()),
        (&case(5), "if a is meant for it, add the label disk=ssd | docker node update --label-add disk=ssd a".into()),
        (
            &|setup| setup.web.constraints = vec!["node.hostname==b".into()],
            "no node satisfies node.hostname==b: correct it, or bring the node that it means back | ".into(),
        ),
        (
            &|setup| setup.web.constraints = vec!["node.platform.arch==amd64".into()],
            format!("write `node.platform.arch==x86_64` instead of `node.platform.arch==amd64`: the engine compares the text that a node reports | {update} --constraint-rm node.platform.arch==amd64 --constraint-add node.platform.arch==x86_64 web"),
        ),
        (&case(6), "pin an image that is built for linux/amd64 (a) | pinnace plan service/web --pin IMAGE".into()),
        (
            &|setup| {
                setup.web.previous = Some(sample::places("r/web:1"));
                // It ran for a day before the present image came.
                let old = Service { places: sample::places("r/web:1"), ..setup.web.clone() };
                let mut ran = sample::task("ran", &old, "a", TaskState::Shutdown, 60);
                (ran.desired, ran.created) = (TaskState::Shutdown, Some(crate::time::Time(sample::NOW.0 - 86_400_000)));
                setup.tasks.push(ran);
                case(6)(setup);
            },
            "roll back to 1: it is built for the platform of a | pinnace rollback web\npin an image that is built for linux/amd64 (a) | pinnace plan service/web --pin IMAGE".into(),
        ),
        (
            &|setup| {
                setup.web.previous = Some(setup.web.places.clone());
                setup.web.previous_placement = Some(Box::new(PlacementRules::default()));
                setup.web.constraints = vec!["node.hostname==b".into()];
            },
            format!("undo the last update: it changed what the service needs, and before it nothing refused a | {update} --rollback web\nno node satisfies node.hostname==b: correct it, or bring the node that it means back | "),
        ),
        (&case(7), "free port 80/tcp on a: proxy uses it | ".into()),
        (&case(8), format!("add a node, or raise its maximum of 1 task per node | {update} --replicas-max-per-node 2 web")),
        (
            &|setup| {
                case(0)(setup);
                case(4)(setup);
            },
            "a is the nearest: accepts no new tasks (drained); no log plugin `gelf` | ".into(),
        ),
    ] {
        assert_eq!(text(set), helps);
    }
}

#[test]
fn the_nearest_nodes_come_first_and_a_global_service_has_no_task_on_some() {
    let mut setup = Setup::new();
    setup.web.needs.reserved.memory = 5 * GIB;
    let node = |name: &str, memory: u64, availability| {
        let mut node = Node { availability, role: Role::Worker, ..sample::node(name) };
        node.offer.resources = Some(Resources { memory, ..Resources::default() });
        node
    };
    let nodes = vec![
        node("a", GIB, Availability::Active),
        node("b", 4 * GIB, Availability::Drain),
        node("c", 4 * GIB, Availability::Active),
        node("d", 8 * GIB, Availability::Drain),
    ];
    let mut world = World::default();
    world.apply(Observation::Nodes(nodes), sample::NOW);
    world.apply(Observation::Services(vec![setup.web.clone()]), sample::NOW);
    let names = |world: &World, service: &Service| {
        let nodes = diagnose(world, service).nodes.into_iter();
        nodes.map(|node| format!("{} {}", node.name, node.verdict.label())).collect::<Vec<_>>()
    };
    assert_eq!(names(&world, &setup.web), ["d refused", "c refused", "a refused", "b refused"]);
    let global = Service { mode: ServiceMode::Global, update: None::<UpdateStatus>, ..setup.web.clone() };
    let waits = Task { slot: None, ..sample::task("t", &global, "c", TaskState::Pending, 5) };
    let seen = Observation::Tasks { service: global.id.clone(), tasks: vec![waits] };
    world.apply(Observation::Services(vec![global.clone()]), sample::NOW);
    world.apply(seen, sample::NOW);
    assert_eq!(names(&world, &global), ["c refused", "a refused", "d no-task", "b no-task"]);
    let found = diagnose(&world, &global);
    assert_eq!(found.pending[0].computed, "insufficient resources on 1 node");
    assert!(found.notes.iter().any(|note| note.starts_with("a global service gets no task")));
}
