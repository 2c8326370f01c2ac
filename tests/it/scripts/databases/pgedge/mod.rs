//! Tests of a pgEdge database with a simulated control plane, which pinnace discovers through the control plane's
//! service.

mod bad_images;
mod outages;
mod requests;
mod specs;
mod workflows;

use super::*;

const OLD: &str = "17.9-spock5.0.6-standard-2";
const NEW: &str = "17.10-spock5.0.10-standard-1";
const OWN: &str = "17.9-spock5.0.6-custom-1";
const OTHER: &str = "17.9-spock5.0.6-custom-2";
/// A version that is not in the version manifest.
const UNLISTED: &str = "17.13-spock5.0.10-standard-1";
/// The first version for which Spock needs an extra setting.
const GUARDED: &str = "17.11-spock5.0.13-standard-1";
const BAD: &str = "17.9-spock5.0.6-bad-1";
const NO_SERVER: &str = "17.9-spock5.0.6-no-server-1";
const NO_REPLICATION: &str = "17.9-spock5.0.6-no-replication-1";
/// A tag that names no version.
const CUSTOM: &str = "my-custom-image";
const INSTANCES: [&str; 3] = ["postgres-n1-a", "postgres-n1-b", "postgres-n2-a"];
const VIA: [&str; 3] = ["--via", "control-plane", "--ack"];
const MCP: &str = "[[service]]\nname = 'mcp'\nimage = 'r.example:5000/pgedge/mcp:1'\n\
    labels = { 'pgedge.component' = 'service', 'pgedge.database.id' = 'shop', 'pgedge.service.id' = 'mcp' }\n";

fn image(tag: &str) -> String {
    format!("{HUB}/pgedge/pgedge-postgres:{tag}")
}

/// Returns an operator of the database `shop`, with the db nodes `n1` (two instances) and `n2`.
fn operator(version: &str, more: &str) -> Operator {
    operator_behind(version, more, |_, _| Act::Pass)
}

fn operator_behind(version: &str, more: &str, hook: impl Fn(&Call, When) -> Act + Send + Sync + 'static) -> Operator {
    let swarm = Swarm::of(&scenario(version, more));
    swarm.sim.with(|world| world.appoint_primary(INSTANCES[0]));
    with_manifest(swarm.behind("node-1", hook))
}

fn scenario(version: &str, more: &str) -> String {
    let mut text = nodes_and_registry(3);
    let good = [OLD, NEW, OWN, OTHER, UNLISTED, GUARDED, CUSTOM].map(|tag| (tag, "run"));
    for (tag, behaviour) in
        [(BAD, "exit:1"), (NO_SERVER, "no-server"), (NO_REPLICATION, "no-replication")].into_iter().chain(good)
    {
        let _ = writeln!(text, "[[image]]\nref = '{}'\nbehaviour = '{behaviour}'", image(tag));
    }
    let _ = writeln!(text, "[[image]]\nref = '{HUB}/pgedge/mcp:1'\n[[image]]\nref = '{HUB}/pgedge/control-plane:1'");
    let _ = writeln!(text, "[[service]]\nimage = '{HUB}/pgedge/control-plane:1'");
    text.push_str("each = [{ name = 'plane-1', on_node = 'node-1' }, { name = 'plane-2', on_node = 'node-2' }]\n");
    for (name, host) in INSTANCES.into_iter().zip([1, 3, 2]) {
        let (id, node) = (&name[9..], &name[9..11]);
        let _ = writeln!(text, "[[service]]\nname = '{name}'\nimage = '{}'\non_node = 'node-{host}'", image(OLD));
        let _ = writeln!(
            text,
            "labels = {{ 'pgedge.component' = 'postgres', 'pgedge.database.id' = 'shop', 'pgedge.node.name' = '{node}', 'pgedge.instance.id' = '{id}', 'pgedge.host.id' = 'host-{host}' }}"
        );
        text.push_str(PGEDGE_PATRONI);
    }
    let _ = writeln!(
        text,
        "{more}\n[control_plane]\nversion = '{version}'\nmanifest = {{ '17.9' = '{}', '17.10' = '{}', '17.11' = '{}' }}",
        image(OLD),
        image(NEW),
        image(GUARDED)
    );
    text
}

fn with_manifest(mut operator: Operator) -> Operator {
    let versions = pinnace_engine::version_manifest::VersionManifestLoader::built_in(&format!("{HUB}/pgedge"));
    operator.given.cluster = operator.given.cluster.clone().with_versions(versions);
    operator
}

fn spec(operator: &Operator) -> Value {
    operator.wire.swarm.sim.with(|world| world.database("shop").unwrap().spec.clone())
}

fn edit_spec(operator: &Operator, edit: impl FnOnce(&mut Value)) {
    operator.wire.swarm.sim.with(|world| edit(&mut world.database("shop").unwrap().spec));
}

fn tag_of(image: &Value) -> &str {
    image.as_str().map_or("", |image| image.split('@').next().unwrap().rsplit(':').next().unwrap())
}

/// Returns the tags that the spec pins for the database, `n1` and `n2`.
fn pins(operator: &Operator) -> [String; 3] {
    let spec = spec(operator);
    let node = |name: &str| spec["nodes"].as_array().unwrap().iter().find(|node| node["name"] == name).unwrap();
    [&spec, node("n1"), node("n2")].map(|part| tag_of(&part["orchestrator_opts"]["swarm"]["image"]).to_owned())
}

fn runs(operator: &Operator) -> [String; 3] {
    INSTANCES.map(|name| {
        operator.wire.swarm.sim.with(|world| tag_of(&json!(world.find_service(name).unwrap().spec.image)).to_owned())
    })
}

fn posts(operator: &Operator) -> Vec<Call> {
    operator.writes().into_iter().filter(|call| call.path.starts_with("/v1/databases")).collect()
}

/// Makes the control plane run an unrelated update of the database, and waits for the update to end.
async fn next_update(operator: &Operator) {
    let spec = spec(operator);
    operator.wire.swarm.sim.with(|world| world.begin_database_task("shop", "update", spec));
    task_ends(operator).await;
}

fn state(operator: &Operator) -> &'static str {
    operator.wire.swarm.sim.with(|world| world.database("shop").unwrap().state)
}

/// Starts an update by another user, who pins a tag for the database or one of its db nodes.
fn pinned_by_another(operator: &Operator, db_node: Option<usize>, tag: &str) {
    let mut spec = spec(operator);
    let part = match db_node {
        Some(at) => &mut spec["nodes"][at],
        None => &mut spec,
    };
    part["orchestrator_opts"] = json!({ "swarm": { "image": image(tag) } });
    operator.wire.swarm.sim.with(|world| world.begin_database_task("shop", "update", spec));
}

/// True if the instance has a current or past task with this tag.
fn has_had(operator: &Operator, instance: &str, tag: &str) -> bool {
    operator
        .wire
        .swarm
        .sim
        .with(|world| world.tasks().any(|task| task.spec.name == instance && tag_of(&json!(task.spec.image)) == tag))
}

/// Runs enough scheduled backups to overflow one page of the control plane's task list.
fn back_up(operator: &Operator) {
    operator.wire.swarm.sim.with(|world| (0..250).for_each(|_| world.back_up_database("shop")));
}

/// Makes the control plane's server on `host` unreachable. `None` makes all servers reachable.
fn silence(operator: &Operator, host: Option<&str>) {
    let hosts = Vec::from_iter(host.map(str::to_owned));
    operator.wire.swarm.sim.with(|world| world.control_plane.as_mut().unwrap().unreachable = hosts);
}

/// Returns the lines that a command printed after its progress lines.
fn last_lines(said: &Said) -> Vec<&str> {
    let out = said.out.lines().rev().take_while(|line| !line.starts_with(|first: char| first.is_ascii_digit()));
    out.chain(said.err.lines()).collect()
}

/// Waits until the control plane's task has ended.
async fn task_ends(operator: &Operator) {
    while state(operator) == "modifying" {
        pass(1).await;
    }
}

async fn apply(operator: &Operator, options: &[&str]) -> Said {
    operator.run(&[&["apply", "shop"], options, &VIA].concat()).await
}
