//! Tests of node changes: drains and their rollbacks, kills at every write, and whether a plan's predictions come true.

use serde_json::json;

use crate::scripts::*;
use crate::support::drain_worlds::{Comparison, Lots, Offer, services};
use crate::support::sample;

impl Swarm {
    async fn all_tasks(&self) -> Vec<Value> {
        let (_, body) = self.ask("node-1", Method::GET, "/tasks", &[]).await;
        serde_json::from_str(&body).unwrap()
    }

    pub(super) async fn availability(&self, node: &str) -> String {
        let (_, body) = self.ask("node-1", Method::GET, &format!("/nodes/{node}"), &[]).await;
        let node: Value = serde_json::from_str(&body).unwrap();
        assert_eq!(node["Spec"]["Labels"], json!({ "disk": "ssd" }), "the rest of the spec is kept");
        node["Spec"]["Availability"].as_str().unwrap().to_owned()
    }

    /// Sets a node's availability, as another tool would.
    pub(super) fn set_availability(&self, node: &str, to: &str) {
        let fault = Fault::Node { name: node.to_owned(), to: to.to_owned() };
        self.sim.with_faults(|world, faults| plan_fault(world, faults, PlannedFault { after: 0.0, fault })).unwrap();
    }
}

pub(super) fn labelled() -> Swarm {
    let world = WORLD.replace("manager = true\n", "manager = true\nlabels = { disk = \"ssd\" }\n");
    Swarm::of(&world)
}

const DRAIN: [&str; 8] = ["node", "drain", "node-3", "node-2", "--ack", "--settle", "0", "--json"];

#[tokio::test(start_paused = true)]
async fn a_drain_is_shown_applied_and_taken_back() {
    let swarm = labelled();
    let operator = swarm.at("node-1");
    let shown = operator.run(&["node", "drain", "node-3", "--dry-run"]).await.exit(0);
    for part in ["drain", "node-3", "stranded", "postgres-n2-a", "regardless of `update_config`", "cannot lose another"]
    {
        assert!(shown.out.contains(part), "{part}: {}", shown.out);
    }
    assert!(operator.writes().is_empty());
    let refused = operator.run(&["node", "drain", "node-3"]).await.exit(3);
    assert!(refused.err.contains("--ack"), "{}", refused.err);
    let done = operator.run(&["node", "drain", "node-3", "--ack", "--settle", "0"]).await.exit(0);
    assert!(done.out.contains("no Swarm task is left on the node"), "{}", done.out);
    assert_eq!(swarm.availability("node-3").await, "drain");
    let again = operator.run(&["node", "drain", "node-3"]).await.exit(0);
    assert!(again.out.contains("availability is already `drain`"), "{}", again.out);
    let history = operator.run(&["history"]).await;
    let lines: Vec<&str> = history.out.lines().filter(|line| line.contains("drain")).collect();
    assert!(lines.len() == 1 && lines[0].contains("drain node-3"), "no event beside the change: {}", history.out);
    let back = operator.run(&["rollback", "swarm/nodes"]).await.exit(0);
    assert!(back.out.contains("tasks that moved to other nodes do not move back"), "{}", back.out);
    assert_eq!(swarm.availability("node-3").await, "active");
}

/// Kills pinnace at one write, and then continues or rolls back the change from another manager.
async fn killed(nth: usize, at: When, writes: &[String]) {
    let swarm = labelled();
    let first = swarm.behind(
        "node-1",
        move |call, when| {
            if call.nth == Some(nth) && when == at { Act::Kill } else { Act::Pass }
        },
    );
    let context = format!("killed {at:?} write {nth} ({})", writes[nth - 1]);
    assert_eq!(first.run(&DRAIN).await.code, None, "{context}");
    let second = swarm.at("node-1");
    let history = second.run(&["history", "swarm/nodes", "--json"]).await;
    let changes = if history.code == Some(0) { history.json()["changes"].clone() } else { json!([]) };
    let open = changes.as_array().unwrap().iter().find(|change| change["outcome"] == "running").cloned();
    let goes_on = nth % 2 == 1;
    let mut wanted = if goes_on { "drain" } else { "active" };
    if let Some(change) = open {
        let choice = if goes_on { "--continue" } else { "--roll-back" };
        let id = change["id"].as_str().unwrap();
        second.run(&["resume", id, choice, "--settle", "0"]).await.exit(0);
    } else {
        // The kill came before the change was claimed, or after the change ended.
        wanted = if changes.as_array().unwrap().is_empty() { "active" } else { "drain" };
    }
    for node in ["node-2", "node-3"] {
        assert_eq!(swarm.availability(node).await, wanted, "{context}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_drain_of_two_nodes_killed_at_every_write() {
    let swarm = labelled();
    let operator = swarm.at("node-1");
    let told = operator.run(&DRAIN).await.exit(0).json();
    assert_eq!(told["units"], json!(["done", "done", "done", "done"]), "both are paused before the first is drained");
    let writes: Vec<String> = operator.writes().iter().map(Call::what).collect();
    assert!(writes.len() >= 10, "{writes:?}");
    for (nth, at) in sample::moments(writes.len(), 5) {
        killed(nth, at, &writes).await;
    }
}

/// If another tool reverts a finished drain, the output names the node, and the outcome is not `done`.
#[tokio::test(start_paused = true)]
async fn a_finished_drain_that_was_reversed_is_named_and_the_rest_goes_on() {
    let swarm = labelled();
    let first = swarm.behind("node-1", |call, when| {
        if call.what().starts_with("ticket running dddp") && when == When::Before { Act::Kill } else { Act::Pass }
    });
    assert_eq!(first.run(&DRAIN).await.code, None);
    let drained = if swarm.availability("node-3").await == "drain" { "node-3" } else { "node-2" };
    swarm.set_availability(drained, "active");
    let second = swarm.at("node-1");
    let history = second.run(&["history", "swarm/nodes", "--json"]).await.json();
    let change = history["changes"][0]["id"].as_str().unwrap();
    let offer = second.run(&["resume", change]).await.exit(3).out;
    assert!(offer.contains(&format!("{drained} is no longer at drain: the update was reverted")), "{offer}");
    let resumed = second.run(&["resume", change, "--continue", "--settle", "0", "--json"]).await.exit(5).json();
    assert_eq!(resumed["outcome"], "partial", "{resumed:#}");
    let units: Vec<&str> = resumed["units"].as_array().unwrap().iter().filter_map(Value::as_str).collect();
    assert_eq!(units.iter().filter(|unit| **unit == "superseded").count(), 2, "its pause and its drain: {units:?}");
    let why = resumed["failures"][0]["why"].as_str().unwrap();
    assert!(why.starts_with("after the update, another tool changed the node"), "{why}");
    let other = if drained == "node-3" { "node-2" } else { "node-3" };
    assert_eq!((&*swarm.availability(drained).await, &*swarm.availability(other).await), ("active", "drain"));
}

#[tokio::test(start_paused = true)]
async fn the_service_of_an_unforeseen_task_is_named_after_one_request() {
    let swarm = Swarm::of(&format!("{WORLD}\n[[image]]\nref = \"{HUB}/app:stubborn\"\nbehaviour = \"stubborn\"\n"));
    let first = swarm.behind("node-1", |call, when| {
        let is_drain = call.is_write() && call.path.contains("/nodes/");
        if is_drain && when == When::Before { Act::Kill } else { Act::Pass }
    });
    assert_eq!(first.run(&["node", "drain", "node-3", "--ack"]).await.code, None);
    // This service's task takes a minute to stop.
    let late = json!({
        "Name": "late",
        "Mode": { "Replicated": { "Replicas": 1 } },
        "TaskTemplate": {
            "ContainerSpec": { "Image": format!("{HUB}/app:stubborn"), "StopGracePeriod": 60_000_000_000_u64 },
            "Placement": { "Constraints": ["node.hostname==node-3"] },
        },
    });
    swarm.sim.with(|world| world.create_service(&late, None)).unwrap();
    tokio::time::sleep(Duration::from_secs(30)).await;
    let second = swarm.at("node-1");
    let history = second.run(&["history", "swarm/nodes", "--json"]).await.json();
    let change = history["changes"][0]["id"].as_str().unwrap();
    let done = second.run(&["resume", change, "--continue", "--settle", "0"]).await.exit(0);
    assert!(done.took > Duration::from_secs(60) && done.out.contains("late"), "{done:?}");
    // Do not count requests for all services, whose responses also include `parked`.
    let is_about_it = |call: &&Call| call.path.ends_with("/services") && call.reply.contains("\"late\"");
    let calls = second.calls();
    let asked = calls.iter().filter(is_about_it).filter(|call| !call.reply.contains("\"parked\"")).count();
    assert_eq!(asked, 1);
}

const REMOVAL: [&str; 5] = ["node", "rm", "node-4", "--ack", "--json"];

/// Returns a swarm in which the worker `node-4` is down.
pub(crate) async fn with_lost_worker() -> Swarm {
    let swarm = Swarm::of(&format!("{WORLD}\n[[node]]\nname = \"node-4\"\n"));
    tokio::time::sleep(Duration::from_secs(5)).await;
    swarm.fault(Fault::Node { name: "node-4".into(), to: "down".into() });
    tokio::time::sleep(Duration::from_secs(30)).await;
    swarm
}

#[tokio::test(start_paused = true)]
async fn only_a_lost_worker_is_removed_and_nothing_takes_it_back() {
    let swarm = with_lost_worker().await;
    let operator = swarm.at("node-1");
    let shown = operator.run(&["node", "rm", "node-3"]).await.exit(1);
    assert!(shown.out.contains("only a node that is down can be removed"), "{}", shown.out);
    let refused = operator.run(&["node", "rm", "node-4"]).await.exit(3);
    assert!(refused.out.contains("cannot be undone") && operator.writes().is_empty(), "{}", refused.out);
    let folder = tempfile::tempdir().unwrap();
    let saved = folder.path().join("plan.json").display().to_string();
    operator.run(&["node", "rm", "node-4", "--out", &saved]).await.exit(0);
    // The node comes back before the saved plan is applied.
    swarm.fault(Fault::Node { name: "node-4".into(), to: "up".into() });
    tokio::time::sleep(Duration::from_secs(30)).await;
    let stale = operator.run(&["apply", &saved, "--ack"]).await;
    assert!(stale.code != Some(0) && stale.err.contains("node is ready"), "{stale:?}");
    swarm.fault(Fault::Node { name: "node-4".into(), to: "down".into() });
    tokio::time::sleep(Duration::from_secs(30)).await;
    let done = operator.run(&["node", "rm", "node-4", "--ack"]).await.exit(0);
    assert!(done.out.contains("docker swarm join"), "{}", done.out);
    let removals: Vec<_> = operator.writes().into_iter().filter(|call| call.path.contains("/nodes/")).collect();
    assert!(removals.iter().all(|call| !call.path.contains("force")), "{removals:?}");
    assert!(!operator.run(&["status"]).await.out.contains("node-4"));
    let back = operator.run(&["rollback", "swarm/nodes"]).await.exit(0);
    assert!(back.out.contains("cannot be undone"), "{}", back.out);
}

#[tokio::test(start_paused = true)]
async fn a_removal_killed_at_every_write_is_finished_by_another_operator() {
    let swarm = with_lost_worker().await;
    let operator = swarm.at("node-1");
    operator.run(&REMOVAL).await.exit(0);
    let writes: Vec<String> = operator.writes().iter().map(Call::what).collect();
    for nth in 1..=writes.len() {
        for at in [When::Before, When::After] {
            let swarm = with_lost_worker().await;
            let first = swarm.behind(
                "node-1",
                move |call, when| {
                    if call.nth == Some(nth) && when == at { Act::Kill } else { Act::Pass }
                },
            );
            let context = format!("killed {at:?} write {nth} ({})", writes[nth - 1]);
            assert_eq!(first.run(&REMOVAL).await.code, None, "{context}");
            let second = swarm.at("node-1");
            let history = second.run(&["history", "swarm/nodes", "--json"]).await;
            let changes = if history.code == Some(0) { history.json()["changes"].clone() } else { json!([]) };
            let open = changes.as_array().unwrap().iter().find(|change| change["outcome"] == "running").cloned();
            if let Some(change) = &open {
                let id = change["id"].as_str().unwrap();
                second.run(&["resume", id, "--continue", "--settle", "0"]).await.exit(0);
            }
            let is_removed = open.is_some() || !changes.as_array().unwrap().is_empty();
            let status = second.run(&["status"]).await;
            assert_eq!(!status.out.contains("node-4"), is_removed, "{context}: {}", status.out);
        }
    }
}

/// The number of random worlds in a normal run.
const WORLDS: u64 = 50;

/// Drains one or two nodes of a random swarm, and compares the plan's predictions with what happened to the tasks.
async fn world(seed: u64, compared: &mut Comparison) {
    let mut lots = Lots(seed.wrapping_mul(0x2545_F491_4F6C_DD1D) + 11);
    let hosts: Vec<String> = (1..=3 + lots.below(3)).map(|node| format!("node-{node}")).collect();
    let nodes: String =
        hosts.iter().map(|name| format!("[[node]]\nname = \"{name}\"\nmanager = true\n")).collect::<Vec<_>>().concat();
    let images = ["1\"", "2\"", "bad\"\nbehaviour = \"exit:3\""]
        .map(|rest| format!("[[image]]\nref = \"{HUB}/app:{rest}\n"))
        .concat();
    let registry = format!("[[registry]]\nname = \"{HUB}\"\ninsecure = true\n");
    let swarm = Swarm::of(&format!("seed = {seed}\nsettled = 0.0\n{nodes}{registry}{images}"));
    let offer = Offer { hosts: &hosts, cpus: 8_000_000_000, image: &format!("{HUB}/app:1"), prefix: "s" };
    let specs = services(&mut lots, &offer);
    for spec in &specs {
        swarm.sim.with(|world| world.create_service(spec, None)).unwrap();
    }
    let pause = async |seconds| tokio::time::sleep(Duration::from_secs(seconds)).await;
    pause(30).await;
    if lots.below(2) == 0 {
        // An earlier drain uses up restart attempts.
        swarm.set_availability("node-1", "drain");
        pause(30).await;
        swarm.set_availability("node-1", "active");
        pause(30).await;
    }
    if lots.below(2) == 0 {
        // Start an update that fails and is paused.
        let name = specs[0]["Name"].as_str().unwrap();
        swarm.sim.with(|world| {
            let found = world.find_service(name).unwrap();
            let (mut spec, version, id) = (found.spec.value.clone(), found.index, found.id.to_string());
            spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(format!("{HUB}/app:bad"));
            if spec["Mode"].get("ReplicatedJob").is_none() {
                spec["UpdateConfig"] =
                    json!({ "Parallelism": 1, "FailureAction": "pause", "Monitor": 5_000_000_000_u64 });
                // The long delay keeps a failed task from restarting while the drain is planned and watched.
                spec["TaskTemplate"]["RestartPolicy"] = json!({ "Condition": "any", "Delay": 3_600_000_000_000_u64 });
                world.update_service(&id, swarm_sim::ServiceUpdate { version, spec, ..Default::default() }).unwrap();
            }
        });
        pause(30).await;
    }
    let first = usize::try_from(lots.below(hosts.len() as u64)).unwrap();
    let mut args = vec!["node", "drain", hosts[first].as_str()];
    if hosts.len() > 3 && lots.below(3) == 0 {
        args.push(&hosts[(first + 1) % hosts.len()]);
    }
    let before = swarm.all_tasks().await;
    args.extend(["--ack", "--json", "--settle", "0", "--stuck", "5", "--on-failure", "continue"]);
    let said = swarm.at("node-1").run(&args).await;
    assert!(matches!(said.code, Some(0 | 5)), "{seed}: {said:?}");
    pause(30).await;
    compared.add(seed, &said.json(), &before, &swarm.all_tasks().await);
}

#[test]
fn what_a_drain_does_is_what_its_plan_says() {
    let seeds = match random::number("PINNACE_SEED") {
        Some(seed) => seed..seed + 1,
        None => 0..random::number("PINNACE_WORLDS").unwrap_or(sample::amount(20, WORLDS)),
    };
    let mut compared = Comparison::default();
    for seed in seeds {
        println!("playing seed {seed}");
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        runtime.block_on(world(seed, &mut compared));
        runtime.shutdown_background();
    }
    println!("{}", compared.table());
    assert!(compared.wrong.is_empty(), "{} predictions: {:#?}", compared.wrong.len(), compared.wrong);
}
