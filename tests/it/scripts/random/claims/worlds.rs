//! Random worlds: images that work or fail in different ways, services of every mode, and what happens to them.

use std::fmt::Write as _;

use serde_json::{Value, json};

use super::super::sequence::Dice;

/// Each image's tag and behaviour. Every failing image has its own exit code, so that an error identifies the image.
pub(super) const IMAGES: [(&str, &str); 13] = [
    ("1", "sleep"),
    ("2", "sleep"),
    ("3", "sleep"),
    ("4", "sleep:3"),
    ("slow", "healthy-after:8"),
    ("crash", "exit:41"),
    ("loops", "exit-after:11:42"),
    ("late", "exit-after:50:43"),
    ("later", "exit-after:700:44"),
    ("sick", "unhealthy"),
    ("bare", "no-program"),
    ("once", "oneshot"),
    ("work", "exit-after:90:0"),
];

const NAMES: [&str; 7] = ["alpha", "bravo", "charlie", "delta", "echo", "foxtrot", "golf"];

/// An event in a world. In most variants, the first number is the index of the affected service.
#[derive(Clone, Debug)]
pub(super) enum Deed {
    /// Another tool deploys a tag. If the flag is true, the reference includes the digest.
    Deploy(usize, &'static str, bool),
    /// Another tool updates a service without changing its tasks.
    Label(usize),
    /// Another tool restarts all tasks of a service.
    Force(usize),
    Scale(usize, u64),
    Node(usize, &'static str),
    Registry(&'static str),
    /// `pinnace apply` of a tag, optionally killed at the write with the given number.
    Apply(usize, &'static str, Option<usize>),
    /// `pinnace rollback`, optionally killed at the write with the given number.
    Rollback(usize, Option<usize>),
    Resume(&'static str),
}

/// A service to create.
#[derive(Clone, Debug)]
pub(super) struct Service {
    pub(super) name: String,
    /// The word that identifies the service's row on the screen.
    pub(super) word: &'static str,
    pub(super) group: String,
    pub(super) spec: Value,
}

/// A world, the events in it, and the times at which the claims are checked.
#[derive(Clone, Debug)]
pub(super) struct Plot {
    pub(super) scenario: String,
    pub(super) services: Vec<Service>,
    /// The events before the first check, each with the seconds to wait before it.
    pub(super) past: Vec<(u64, Deed)>,
    /// The seconds to wait before the first check.
    pub(super) rest: u64,
    /// The events that happen while a console is open.
    pub(super) present: Vec<(u64, Deed)>,
    /// The size of the terminal.
    pub(super) size: (u16, u16),
}

impl Plot {
    pub(super) fn of(seed: u64) -> Self {
        let mut dice = Dice(seed.wrapping_mul(0x2545_F491_4F6C_DD1D) + 7);
        let nodes = 2 + dice.below(3);
        let mut scenario =
            format!("seed = {seed}\nsettled = 0.0\n[[registry]]\nname = \"r.example:5000\"\ninsecure = true\n");
        for node in 1..=nodes {
            let _ = writeln!(scenario, "[[node]]\nname = \"node-{node}\"\nmanager = {}", node <= 2);
        }
        for (tag, behaviour) in IMAGES {
            let _ = writeln!(scenario, "[[image]]\nref = \"r.example:5000/app:{tag}\"\nbehaviour = \"{behaviour}\"");
        }
        let services: Vec<_> = (0..2 + dice.below(4)).map(|at| service(&mut dice, at)).collect();
        let deeds = |most: usize, dice: &mut Dice| {
            let count = dice.below(most);
            (0..count).map(|_| (wait(dice), deed(dice, services.len(), nodes))).collect::<Vec<_>>()
        };
        let past = deeds(7, &mut dice);
        let present = deeds(4, &mut dice);
        let rest = wait(&mut dice);
        let size = dice.one(&[(80, 24), (120, 40), (200, 60)]);
        Self { scenario, services, past, rest, present, size }
    }

    /// Returns every variant of the plot that lacks exactly one event.
    pub(super) fn smaller(&self) -> Vec<Self> {
        let mut all = Vec::new();
        for at in 0..self.past.len() + self.present.len() {
            let mut less = self.clone();
            if at < self.past.len() {
                // Keep the event's delay, so that later events happen at the same times.
                let (seconds, _) = less.past.remove(at);
                match less.past.get_mut(at) {
                    Some(next) => next.0 += seconds,
                    None => less.rest += seconds,
                }
            } else {
                less.present.remove(at - self.past.len());
            }
            all.push(less);
        }
        all
    }
}

/// Returns a random delay in seconds, ranging from a moment to about half an hour.
fn wait(dice: &mut Dice) -> u64 {
    let most = dice.one(&[3, 12, 12, 60, 60, 400, 400, 2000]);
    1 + dice.number(most)
}

fn service(dice: &mut Dice, at: usize) -> Service {
    let word = NAMES[at];
    let (name, group, labels) = match dice.below(3) {
        0 => (format!("shop_{word}"), "stack/shop".to_owned(), json!({ "com.docker.stack.namespace": "shop" })),
        1 => (
            format!("postgres-{word}"),
            "database/store".to_owned(),
            json!({ "pgedge.component": "postgres", "pgedge.database.id": "store", "pgedge.node.name": word }),
        ),
        _ => (word.to_owned(), format!("service/{word}"), json!({})),
    };
    let image = if dice.below(4) == 0 { dice.one(&TAGS) } else { "1" };
    let replicas = |count: usize| json!({ "Replicated": { "Replicas": count } });
    let (mode, image, restart) = match dice.below(14) {
        0 => (json!({ "Global": {} }), image, "any"),
        1 => (replicas(0), image, "any"),
        2 => (
            json!({ "ReplicatedJob": { "MaxConcurrent": 2, "TotalCompletions": 2 } }),
            dice.one(&["once", "work"]),
            "none",
        ),
        3 => (json!({ "GlobalJob": {} }), dice.one(&["once", "work"]), "none"),
        4 => (replicas(1), "once", "on-failure"),
        5 => (replicas(1), dice.one(&["once", "crash"]), "none"),
        _ => (replicas(1 + dice.below(3)), image, "any"),
    };
    let is_job = mode.get("ReplicatedJob").or(mode.get("GlobalJob")).is_some();
    let constraint = match dice.below(12) {
        0 => "node.labels.zone==nowhere",
        1 | 2 => "node.hostname==node-1",
        _ => "node.hostname!=none",
    };
    let mut spec = json!({ "Name": name, "Labels": labels, "Mode": mode, "TaskTemplate": {
        "ContainerSpec": { "Image": format!("{}/app:{image}", super::HUB) },
        "Placement": { "Constraints": [constraint] },
        "RestartPolicy": { "Condition": restart, "Delay": dice.one(&[500_000_000_u64, 5_000_000_000]) } } });
    if !is_job {
        spec["UpdateConfig"] = json!({ "Parallelism": dice.below(3), "Monitor": 5_000_000_000_u64,
            "FailureAction": dice.one(&["pause", "pause", "continue", "rollback"]),
            "Order": dice.one(&["stop-first", "start-first"]) });
    }
    Service { name, word, group, spec }
}

/// The tags that a deploy can use. The tag `nothing` does not exist in the registry.
const TAGS: [&str; 14] =
    ["1", "2", "2", "3", "3", "4", "slow", "crash", "loops", "late", "later", "sick", "bare", "nothing"];

fn deed(dice: &mut Dice, services: usize, nodes: usize) -> Deed {
    let service = dice.below(services);
    let killed = (dice.below(3) == 0).then_some(2 + dice.below(5));
    match dice.below(20) {
        0..=6 => Deed::Deploy(service, dice.one(&TAGS), dice.below(2) == 0),
        7 => Deed::Label(service),
        8 => Deed::Force(service),
        9 => Deed::Scale(service, dice.number(4)),
        10..=12 => Deed::Node(1 + dice.below(nodes), dice.one(&["drain", "pause", "down", "active", "up", "up"])),
        13 => Deed::Registry(dice.one(&["down", "broken", "denied", "fine", "fine"])),
        14..=16 => Deed::Apply(service, dice.one(&TAGS), killed),
        17 | 18 => Deed::Rollback(service, killed),
        _ => Deed::Resume(dice.one(&["--continue", "--roll-back", "--keep"])),
    }
}
