//! Tests of databases that report their own state: Patroni clusters, pgEdge's control plane, and labelled members.
//! `tests/it/changes/patroni.rs` tests against the real Patroni.

mod configurations;
mod kills;
mod labelled;
mod new_primary;
mod old_primary;
mod pgedge;
mod rollouts;
mod stakes;
mod stop_and_start;
mod watching;

use std::fmt::Write as _;
use std::time::Duration;

use serde_json::{Value, json};

use super::keys::Desk;
use super::revisions::newest_change;
use super::rollouts::meddle;
use super::{HUB, Operator, Swarm};
use crate::lab::Said;
use crate::support::proxy::{Act, Call, When};

/// The members of the stack `db`.
const MEMBERS: [&str; 3] = ["db_pg-1", "db_pg-2", "db_pg-3"];

/// How an operator at `node-1` reaches Patroni.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Reach {
    Port,
    #[default]
    Exec,
    /// Through a helper job, because no member runs on `node-1`.
    Job,
}

/// The kind of group that contains the Patroni cluster. The same rules apply to both kinds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Kind {
    #[default]
    Stack,
    /// A pgEdge database without a control plane.
    DbNode,
}

const KINDS: [Kind; 2] = [Kind::Stack, Kind::DbNode];

/// The scenario lines that give a pgEdge instance the same command and health check as a real instance.
const PGEDGE_PATRONI: &str = "spec.TaskTemplate.ContainerSpec.Command = ['/usr/local/bin/patroni']\n\
    spec.TaskTemplate.ContainerSpec.Healthcheck.Test = ['CMD-SHELL', 'curl -Ssf http://localhost:8888/liveness']\n";

impl Kind {
    fn stack(self, reach: Reach) -> Stack {
        Stack { kind: self, ..stack(reach) }
    }

    /// Returns the line of a scenario that puts a service into the group `db`.
    fn group(self, component: &str) -> String {
        let labels = "'pgedge.database.id' = 'db', 'pgedge.node.name' = 'n1'";
        match self {
            Self::Stack => "stack = 'db'".to_owned(),
            Self::DbNode => format!("stack = 'db'\nlabels = {{ 'pgedge.component' = '{component}', {labels} }}"),
        }
    }
}

/// A stack with a Patroni cluster, and one service that is not a member.
#[derive(Clone, Copy, Default)]
struct Stack {
    kind: Kind,
    reach: Reach,
    /// How many of the usual three members to leave out.
    fewer: usize,
    /// An extra environment variable for each member.
    variables: [&'static str; 3],
    /// The label `pinnace.patroni` of the first member.
    label: Option<&'static str>,
    /// Extra scenario text.
    more: &'static str,
}

pub(super) fn nodes_and_registry(nodes: usize) -> String {
    let mut text = format!("settled = 400.0\n[[registry]]\nname = '{HUB}'\ninsecure = true\n");
    text.extend((1..=nodes).map(|node| format!("[[node]]\nname = 'node-{node}'\nmanager = {}\n", node <= 3)));
    text
}

/// Returns the line of a scenario that gives a service a local volume.
fn volume(target: &str) -> String {
    format!("spec.TaskTemplate.ContainerSpec.Mounts = [{{ Type = 'volume', Source = 'data', Target = '{target}' }}]\n")
}

impl Stack {
    /// Starts the swarm, with this member as the primary.
    fn led_by(self, primary: usize) -> Swarm {
        let mut text = nodes_and_registry(4);
        let odd = [
            ("no-stream", "no-stream"),
            ("no-start", "exit:1"),
            ("no-server", "no-server"),
            ("slow", "healthy-after:15"),
            ("hangs", "healthy-after:900"),
            ("dies", "works-for:5"),
            ("dies-late", "works-for:33"),
        ];
        for (tag, behaviour) in [("1", "run"), ("2", "run")].into_iter().chain(odd) {
            let _ = writeln!(text, "[[image]]\nref = '{HUB}/patroni:{tag}'\nbehaviour = '{behaviour}'");
        }
        let _ = writeln!(text, "[[image]]\nref = '{HUB}/app:1'\n[[image]]\nref = '{HUB}/app:2'");
        let (web, member) = (self.kind.group("service"), self.kind.group("postgres"));
        let _ = writeln!(text, "[[service]]\nname = 'db_web'\n{web}\nimage = '{HUB}/app:1'\npinned = true");
        for (at, name) in MEMBERS[..3 - self.fewer].iter().enumerate() {
            let node = at + 1 + usize::from(self.reach == Reach::Job);
            let _ = writeln!(
                text,
                "[[service]]\nname = '{name}'\n{member}\nimage = '{HUB}/patroni:1'\npinned = true\non_node = 'node-{node}'"
            );
            if let Some(label) = self.label.filter(|_| at == 0) {
                let _ = writeln!(text, "labels = {{ 'pinnace.patroni' = '{label}' }}");
            }
            let variable = Some(self.variables[at]).filter(|one| !one.is_empty()).unwrap_or("A=b");
            let _ = writeln!(text, "spec.TaskTemplate.ContainerSpec.Env = ['PATRONI_SCOPE=db', '{variable}']");
            text.push_str(&volume("/var/lib/postgresql/data"));
            let (port, patroni) = if self.kind == Kind::DbNode { (8888, PGEDGE_PATRONI) } else { (8008, "") };
            text.push_str(patroni);
            if self.reach == Reach::Port {
                let _ = writeln!(
                    text,
                    "spec.EndpointSpec.Ports = [{{ Protocol = 'tcp', TargetPort = {port}, PublishedPort = {port}, PublishMode = 'host' }}]"
                );
            }
        }
        let swarm = Swarm::of(&(text + self.more));
        swarm.sim.with(|world| world.appoint_primary(MEMBERS[primary - 1]));
        swarm
    }
}

fn stack(reach: Reach) -> Stack {
    Stack { reach, ..Stack::default() }
}

/// Runs a command with a pin for every existing member.
async fn pin(operator: &Operator, verb: &str, tag: &str, options: &[&str]) -> Said {
    let exists = |name: &&&str| operator.wire.swarm.sim.with(|world| world.find_service(name).is_ok());
    let pins: Vec<String> =
        MEMBERS.iter().filter(exists).map(|name| format!("--pin={name}={HUB}/patroni:{tag}")).collect();
    let words: Vec<&str> =
        [verb, "db"].into_iter().chain(pins.iter().map(String::as_str)).chain(options.iter().copied()).collect();
    operator.run(&words).await
}

/// Returns each member's image tag.
fn tags(swarm: &Swarm) -> Vec<String> {
    let image = |name: &&str| swarm.sim.with(|world| Some(world.find_service(name).ok()?.spec.image.clone()));
    let tag = |image: String| image.split('@').next().unwrap().rsplit(':').next().unwrap().to_owned();
    MEMBERS.iter().filter_map(image).map(tag).collect()
}

/// Returns how often the primary changed, and how many of those changes lost rows.
fn harm(swarm: &Swarm) -> (u64, u64) {
    swarm.sim.with(|world| (world.patroni("db").leader_changes, world.patroni("db").losses))
}

fn primary(swarm: &Swarm) -> String {
    swarm.sim.with(|world| world.patroni("db").leader.clone()).unwrap_or_default()
}

/// Returns the services that an operator updated, in update order.
fn updated(operator: &Operator) -> Vec<String> {
    let name = |id: &str| operator.wire.swarm.sim.with(|world| world.find_service(id).unwrap().spec.name.clone());
    operator.writes().iter().filter_map(Call::service).map(name).collect()
}

pub(super) async fn jobs(swarm: &Swarm) -> usize {
    let (_, body) = swarm.ask("node-2", http::Method::GET, "/services", &[]).await;
    serde_json::from_str::<Vec<Value>>(&body)
        .unwrap()
        .iter()
        .filter(|one| one["Spec"]["Labels"]["pinnace.job"].is_string())
        .count()
}

/// Changes a member's image as `docker service update` would, and waits for the member to start.
async fn deploy(swarm: &Swarm, member: usize, tag: &str) {
    let image = swarm.image(&format!("patroni:{tag}")).1;
    meddle(swarm, MEMBERS[member - 1], |spec| spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(image));
    pass(40).await;
}

pub(super) async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

pub(super) async fn resume(operator: &Operator, group: &str, options: &[&str]) -> Said {
    let change = newest_change(operator, group).await.unwrap();
    operator.run(&[&["resume", change["id"].as_str().unwrap()], options].concat()).await
}

#[track_caller]
pub(super) fn says(said: &Said, text: &str) {
    assert!(said.out.contains(text) || said.err.contains(text), "no `{text}` in:\n{}{}", said.out, said.err);
}
