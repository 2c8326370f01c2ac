//! Tests of scaling from the command line and the console, including rollbacks, refusals and kills at each write.

use serde_json::json;

use crate::scripts::keys::Desk;
use crate::scripts::*;

/// Services to scale: a replicated service, a stack, a global service and databases.
const MORE: &str = r#"
[[image]]
ref = "r.example:5000/pg:stubborn"
behaviour = "stubborn"
[[service]]
name = "web"
image = "r.example:5000/app:1"
replicas = 3
[[service]]
name = "cafe_api"
image = "r.example:5000/app:1"
stack = "cafe"
replicas = 2
[[service]]
name = "agent"
image = "r.example:5000/app:1"
global = true
[[service]]
name = "ledger"
image = "r.example:5000/pg:stubborn"
[service.spec.TaskTemplate.ContainerSpec]
Mounts = [{ Type = "volume", Source = "ledger", Target = "/var/lib/postgresql/data" }]
[[service]]
name = "uploads"
image = "r.example:5000/app:1"
[service.spec.TaskTemplate.ContainerSpec]
Mounts = [{ Type = "bind", Source = "/srv/uploads", Target = "/uploads" }]
"#;

fn swarm() -> Swarm {
    Swarm::of(&format!("{WORLD}\n{MORE}"))
}

async fn replicas(swarm: &Swarm, service: &str) -> u64 {
    let spec: Value = serde_json::from_str(&swarm.spec(service).await).unwrap();
    spec["Mode"]["Replicated"]["Replicas"].as_u64().unwrap()
}

/// Counts a service's running containers, including containers that are stopping.
async fn containers(swarm: &Swarm, service: &str) -> usize {
    let filters = format!(r#"{{"service":["{service}"]}}"#);
    let (_, body) = swarm.ask("node-2", Method::GET, "/tasks", &[("filters", &filters)]).await;
    let tasks: Vec<Value> = serde_json::from_str(&body).unwrap();
    tasks.iter().filter(|task| task["Status"]["State"] == "running").count()
}

async fn newest(operator: &Operator, group: &str) -> String {
    let history = operator.run(&["history", group, "--json"]).await.exit(0).json();
    history["changes"][0]["id"].as_str().unwrap().to_owned()
}

/// Makes another tool change a service's image just before the service's next update.
fn meddle_before_write(swarm: &Swarm, service: &str, image: &str) {
    let fault = Fault::Meddle {
        service: service.to_owned(),
        image: Some(format!("{HUB}/{image}")),
        label: None,
        before_write: Some(0),
    };
    swarm.sim.with_faults(|world, faults| plan_fault(world, faults, PlannedFault { after: 0.0, fault })).unwrap();
}

/// Sets a service's replica count, as another tool would.
fn set(swarm: &Swarm, service: &str, count: u64) {
    swarm.sim.with(|world| {
        let found = world.find_service(service).unwrap();
        let (mut spec, version, id) = (found.spec.value.clone(), found.index, found.id.to_string());
        spec["Mode"]["Replicated"]["Replicas"] = count.into();
        world.update_service(&id, swarm_sim::ServiceUpdate { version, spec, ..Default::default() }).unwrap();
    });
}

#[tokio::test(start_paused = true)]
async fn up_down_and_back_to_the_letter() {
    let swarm = swarm();
    let operator = swarm.at("node-1");
    let (before, tasks) = (swarm.spec("web").await, swarm.tasks(&["web"]).await);
    let up = operator.run(&["scale", "web=5", "--json"]).await.exit(0).json();
    assert_eq!((&up["plan"]["kind"], &up["outcome"]), (&json!("scale"), &json!("done")));
    assert_eq!(swarm.spec("web").await, before.replace("\"Replicas\":3", "\"Replicas\":5"));
    let after = swarm.tasks(&["web"]).await;
    assert!(after.len() == 5 && tasks.iter().all(|task| after.contains(task)), "no task restarts");
    // Roll back the change from another manager.
    let other = swarm.at("node-2");
    let change = newest(&other, "web").await;
    let back = other.run(&["rollback", "web", "--to", &change, "--json"]).await.exit(0).json();
    assert_eq!((&back["plan"]["kind"], &back["plan"]["units"][0]["action"]), (&json!("scale"), &json!("back")));
    assert_eq!(swarm.spec("web").await, before);
    assert_eq!(swarm.tasks(&["web"]).await.len(), 3);
    let down = operator.run(&["scale", "web=1", "--verbose"]).await.exit(0);
    assert!(down.out.contains("2 tasks end: slots") && down.out.contains("replicas  3 → 1"), "{}", down.out);
    // Only one task is left after scaling down.
    let stays = swarm.tasks(&["web"]).await;
    assert_eq!(stays.len(), 1);
    let again = other.run(&["scale", "web=1"]).await.exit(0);
    assert!(again.out.contains("nothing to do: the service already has 1 replica"), "{}", again.out);
}

#[tokio::test(start_paused = true)]
async fn stopped_and_started_with_the_number_that_it_had() {
    let swarm = swarm();
    let operator = swarm.at("node-1");
    operator.run(&["scale", "cafe_api=0"]).await.exit(0);
    assert!(swarm.tasks(&["cafe_api"]).await.is_empty());
    let start = swarm.at("node-3").run(&["scale", "cafe/api=start", "--json"]).await.exit(0).json();
    assert_eq!(start["plan"]["units"][0]["edits"][0]["after"], 2);
    assert_eq!(swarm.tasks(&["cafe_api"]).await.len(), 2);
    let plan = operator.run(&["scale", "cafe_api=4", "--dry-run"]).await.exit(0);
    assert!(plan.out.contains("restores the stack file's replica count") && replicas(&swarm, "cafe_api").await == 2);
}

#[tokio::test(start_paused = true)]
async fn an_image_goes_back_and_the_number_stays() {
    let swarm = swarm();
    let operator = swarm.at("node-1");
    let (_, old) = swarm.image("app:1");
    operator.run(&["apply", "web", "--pin", &old, "--settle", "0", "--ack"]).await.exit(0);
    operator.run(&["apply", "web", "--pin", &format!("{HUB}/app:2"), "--settle", "0"]).await.exit(0);
    operator.run(&["scale", "web=4", "--settle", "0"]).await.exit(0);
    let history = operator.run(&["history", "web", "--json"]).await.exit(0).json();
    assert_eq!(
        (&history["changes"][0]["units"][0]["value_after"], &history["changes"][0]["kind"]),
        (&json!("4 replicas"), &json!("scale"))
    );
    let back = operator.run(&["rollback", "web", "--settle", "0", "--json"]).await.exit(0).json();
    assert_eq!((&back["plan"]["kind"], &back["plan"]["units"][0]["to"]["image"]), (&json!("back"), &json!(old)));
    assert_eq!(replicas(&swarm, "web").await, 4);
    assert!(swarm.tasks(&["web"]).await.iter().all(|(.., image)| *image == old));
}

#[tokio::test(start_paused = true)]
async fn a_rollout_forbids_it_also_one_that_begins_meanwhile() {
    let swarm = swarm();
    let operator = swarm.at("node-1");
    let is_untouched = |operator: &Operator| operator.calls().iter().all(|call| !call.landed());
    // While the update to a bad image is paused, any edit would replace the remaining healthy tasks.
    swarm
        .sim
        .with_faults(|world, faults| {
            let image = Some(format!("{HUB}/app:bad"));
            let fault = Fault::Meddle { service: "web".into(), image, label: None, before_write: None };
            plan_fault(world, faults, PlannedFault { after: 0.0, fault })
        })
        .unwrap();
    tokio::time::sleep(Duration::from_secs(60)).await;
    for count in ["web=5", "web=2", "web=0"] {
        let refused = operator.run(&["scale", count, "--ack"]).await.exit(1);
        assert!(
            refused.out.contains("the rollout is paused") && refused.out.contains("`pinnace rollback web`"),
            "{}",
            refused.out
        );
    }
    assert!(is_untouched(&operator) && replicas(&swarm, "web").await == 3);
    // Another tool deploys between the last check and the update.
    meddle_before_write(&swarm, "cafe_api", "app:2");
    let raced = operator.run(&["scale", "cafe_api=5", "--json"]).await.exit(1).json();
    assert_eq!(raced["outcome"], "failed");
    assert!(raced["failures"][0]["why"].as_str().unwrap().contains("after the plan was made"), "{raced}");
    assert!(is_untouched(&operator) && replicas(&swarm, "cafe_api").await == 2);
}

#[tokio::test(start_paused = true)]
async fn a_database_never_has_two_servers() {
    let swarm = swarm();
    let operator = swarm.at("node-1");
    for service in ["postgres-n1-a", "ledger"] {
        let refused = operator.run(&["scale", &format!("{service}=2"), "--ack", "--partial"]).await.exit(1);
        assert!(refused.out.contains("two database servers on one data directory corrupt the data"), "{}", refused.out);
    }
    assert!(operator.writes().is_empty());
    let asks = operator.run(&["scale", "postgres-n1-a=0"]).await.exit(3);
    assert!(asks.out.contains("the pgEdge control plane's next update starts it again"), "{}", asks.out);
    operator.run(&["scale", "postgres-n1-a=0", "--ack"]).await.exit(0);
    operator.run(&["scale", "postgres-n1-a=start"]).await.exit(3);
    operator.run(&["scale", "postgres-n1-a=start", "--ack"]).await.exit(0);
    assert_eq!(swarm.tasks(&["postgres-n1-a"]).await.len(), 1);
    // Another tool stops a database that takes ten seconds to shut down. The new task must not start until the old task
    // is gone.
    set(&swarm, "ledger", 0);
    tokio::time::sleep(Duration::from_secs(1)).await;
    let most = Arc::new(std::sync::atomic::AtomicUsize::new(0));
    let watch = tokio::spawn({
        let (swarm, most) = (swarm.clone(), Arc::clone(&most));
        async move {
            loop {
                let alive = containers(&swarm, "ledger").await;
                most.fetch_max(alive, Ordering::SeqCst);
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        }
    });
    let start = operator.run(&["scale", "ledger=1", "--ack=data-stays:ledger"]).await.exit(0);
    watch.abort();
    assert!(start.out.contains("waiting for the old task on"), "{}", start.out);
    assert_eq!(most.load(Ordering::SeqCst), 1);
    let shared = operator.run(&["scale", "uploads=2"]).await.exit(3);
    assert!(shared.out.contains("warning shared-storage") && shared.out.contains("`/srv/uploads`"), "{}", shared.out);
    operator.run(&["scale", "uploads=2", "--ack"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn what_cannot_be_scaled_or_taken_back_says_why() {
    let swarm = swarm();
    let operator = swarm.at("node-1");
    for (args, code, words) in [
        (&["scale", "agent=2"][..], 1, "a global service runs one task per node"),
        (&["scale", "web"], 2, "is not SERVICE=N"),
        (&["scale", "web=many"], 2, "is not SERVICE=N"),
        (&["scale", "web=2", "web=3"], 2, "listed twice"),
        (&["scale", "web=2", "cafe_api=3"], 2, "not in the same stack"),
        (&["scale", "shop=2"], 2, "has several services"),
        (&["scale", "nobody=2"], 2, "no stack or service named"),
    ] {
        let said = operator.run(args).await;
        assert!(said.code == Some(code) && format!("{}{}", said.out, said.err).contains(words), "{said:?}");
    }
    operator.run(&["scale", "web=5", "--settle", "0"]).await.exit(0);
    let change = newest(&operator, "web").await;
    set(&swarm, "web", 7);
    let late = operator.run(&["rollback", "web", "--to", &change]).await.exit(1);
    assert!(late.out.contains("the service now has 7 replicas, not the 5 that this change set"), "{}", late.out);
    assert_eq!(replicas(&swarm, "web").await, 7);
}

#[tokio::test(start_paused = true)]
async fn a_new_task_that_fails_takes_the_number_back() {
    let swarm = swarm();
    let operator = swarm.at("node-1");
    let many = operator.run(&["scale", "failing=3", "--json"]).await.exit(1).json();
    assert_eq!((&many["outcome"], replicas(&swarm, "failing").await), (&json!("failed"), 1), "{many}");
    // A service that is already failing can still be scaled to 0.
    let stop = operator.run(&["scale", "loops=0", "--json"]).await.exit(0).json();
    assert_eq!((&stop["outcome"], replicas(&swarm, "loops").await), (&json!("done"), 0));
}

#[tokio::test(start_paused = true)]
async fn by_keys_there_and_back() {
    for size in [(80, 24), (120, 40)] {
        let swarm = swarm();
        let operator = swarm.at("node-1");
        let before = swarm.spec("web").await;
        let mut desk = Desk::open(&operator, size);
        desk.wait("the first screen", 10, |text| text.contains("need attention")).await;
        desk.press("/");
        desk.type_in("web");
        desk.press("enter");
        desk.wait("the service alone", 10, |text| text.contains("1 shown")).await;
        desk.press("g g + +");
        desk.wait("the plan", 10, |text| text.contains("3 replicas  5 replicas") && text.contains("preview")).await;
        desk.press("- a");
        desk.wait("the outcome", 120, |text| text.contains("Done.")).await;
        assert_eq!(replicas(&swarm, "web").await, 4);
        desk.idle(2).await;
        desk.press("R");
        desk.wait("the plan back", 10, |text| text.contains("4 replicas  3 replicas") && text.contains("preview"))
            .await;
        desk.press("a");
        desk.wait("the outcome", 120, |text| text.contains("Done.")).await;
        assert_eq!(swarm.spec("web").await, before);
        desk.press("esc esc");
        desk.idle(2).await;
        desk.press("#");
        desk.type_in("x");
        desk.press("enter");
        desk.wait("the mistake", 10, |text| text.contains("is not a number")).await;
        desk.press("ctrl-u 0 enter");
        desk.wait("the plan to stop", 10, |text| text.contains("3 replicas  0 replicas")).await;
        desk.press("esc");
        assert_eq!(swarm.spec("web").await, before);
    }
}

/// Kills pinnace at one write while it scales a service, and finishes the change with another operator.
async fn killed(nth: usize, at: When, writes: &[String]) {
    let swarm = swarm();
    let before = swarm.spec("web").await;
    let first = swarm.behind(
        "node-1",
        move |call, when| {
            if call.nth == Some(nth) && when == at { Act::Kill } else { Act::Pass }
        },
    );
    assert_eq!(first.run(&["scale", "web=5", "--settle", "0"]).await.code, None, "{nth} {at:?}");
    let context = format!("killed {at:?} write {nth} ({})", writes[nth - 1]);
    let second = swarm.at("node-2");
    let history = second.run(&["history", "web", "--json"]).await.exit(0).json();
    let changes = history["changes"].as_array().unwrap();
    let Some(change) = changes.first() else {
        assert_eq!(swarm.spec("web").await, before, "{context}");
        second.run(&["scale", "web=5", "--settle", "0"]).await.exit(0);
        return assert_eq!(replicas(&swarm, "web").await, 5, "{context}");
    };
    if change["outcome"] == "done" {
        return assert_eq!(replicas(&swarm, "web").await, 5, "{context}");
    }
    let goes_on = nth % 2 == 1;
    let choice = if goes_on { "--continue" } else { "--roll-back" };
    let id = change["id"].as_str().unwrap();
    let offer = second.run(&["resume", id]).await.exit(3);
    assert!(
        offer.out.contains("3 replicas  5 replicas") && offer.out.contains("to 5 replicas")
            || offer.out.contains("end the change"),
        "{context}: {}",
        offer.out
    );
    second.run(&["resume", id, choice, "--settle", "0"]).await.exit(0);
    let wanted = if goes_on { before.replace("\"Replicas\":3", "\"Replicas\":5") } else { before };
    assert_eq!(swarm.spec("web").await, wanted, "{context}");
    let count = if goes_on { 5 } else { 3 };
    assert_eq!(swarm.tasks(&["web"]).await.len(), count, "{context}");
}

#[tokio::test(start_paused = true)]
async fn killed_at_every_write() {
    let swarm = swarm();
    let operator = swarm.at("node-1");
    operator.run(&["scale", "web=5", "--settle", "0"]).await.exit(0);
    let writes: Vec<String> = operator.writes().iter().map(Call::what).collect();
    assert!(writes.len() >= 5, "{writes:?}");
    for nth in 1..=writes.len() {
        for at in [When::Before, When::After] {
            killed(nth, at, &writes).await;
        }
    }
}
