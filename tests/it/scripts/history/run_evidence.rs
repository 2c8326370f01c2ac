//! Tests that the rollback target is an image that is proven to have run, and never an image that crashed in this
//! swarm.

use serde_json::json;

use super::service_events::scale;
use crate::scripts::keys::Desk;
use crate::scripts::*;

/// A task that lived this long before it was shut down proves that its image ran.
const PROOF: Duration = Duration::from_secs(400);

/// Changes the image of `shop_a` as a CI server would, and waits for `seconds`.
async fn deploy(swarm: &Swarm, tag: &str, seconds: u64) {
    let fault = Fault::Meddle {
        service: "shop_a".into(),
        image: Some(swarm.image(&format!("app:{tag}")).1),
        label: None,
        before_write: None,
    };
    swarm.sim.with_faults(|world, faults| plan_fault(world, faults, PlannedFault { after: 0.0, fault })).unwrap();
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

/// Returns the rollback candidates of `shop_a`, each as its tag and earlier result.
async fn candidates(operator: &Operator) -> Vec<(String, String)> {
    let view = operator.run(&["history", "shop_a", "--json"]).await.exit(0).json();
    let row = |one: &Value| {
        let image = one["image"].as_str().unwrap().to_owned();
        let tag = image.split('@').next().unwrap().rsplit(':').next().unwrap().to_owned();
        (tag, one["result"].as_str().unwrap().to_owned())
    };
    view["candidates"].as_array().unwrap().iter().map(row).collect()
}

fn rows(rows: &[(&str, &str)]) -> Vec<(String, String)> {
    rows.iter().map(|(tag, result)| ((*tag).to_owned(), (*result).to_owned())).collect()
}

/// Returns the target image of a rollback plan's only step, if there is a step, and the codes of the plan's findings.
fn planned(plan: &Value) -> (Option<String>, Vec<String>) {
    let image = plan["units"][0]["to"]["image"].as_str().map(str::to_owned);
    let codes = plan["findings"].as_array().unwrap().iter().map(|one| one["code"].as_str().unwrap().to_owned());
    (image, codes.collect())
}

#[tokio::test(start_paused = true)]
async fn an_image_that_crashed_is_never_the_way_back() {
    let swarm = Swarm::start();
    tokio::time::sleep(PROOF).await;
    deploy(&swarm, "bad", 12).await;
    deploy(&swarm, "2", 30).await;
    let operator = swarm.at("node-1");
    assert_eq!(candidates(&operator).await, rows(&[("2", "running"), ("1", "ran"), ("bad", "failed")]));
    let back = |args: &'static [&'static str]| {
        let operator = &operator;
        async move { operator.run(&[&["rollback", "shop_a", "--dry-run", "--json"], args].concat()).await }
    };
    assert_eq!(planned(&back(&[]).await.exit(0).json()).0, Some(format!("{HUB}/app:1")));
    let said = back(&["--to", "bad"]).await;
    assert!(planned(&said.json()).1.contains(&"failed-here".to_owned()), "{said:?}");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the target, before the key", 30, |text| text.contains("shop")).await;
    desk.press("/");
    desk.type_in("shop_a");
    desk.press("enter g g j");
    desk.wait("the target in the footer", 30, |text| text.contains("roll back to 1 ")).await;
    desk.press("B");
    desk.wait("the list", 30, |text| text.contains("✖ failed") && text.contains("Exists")).await;
    desk.press("enter");
    desk.wait("the plan to what ran", 30, |text| text.contains("preview")).await;
    let text = desk.text();
    let unit = text.lines().find(|line| line.contains("▌      !  a ")).unwrap_or_default();
    assert!(unit.contains("  1  ") && !unit.contains("bad"), "{text}");
}

/// A scenario in which version 2 has a second tag.
const TWO_TAGS: &str = r#"
settled = 60.0
[[node]]
name = "node-1"
manager = true
[[registry]]
name = "r.example:5000"
insecure = true
[[image]]
repository = "r.example:5000/app"
tags = { 1 = "9d ago", 2 = { created = "3d ago", also = ["latest"] } }
[[service]]
name = "shop_a"
image = "r.example:5000/app:1"
stack = "shop"
"#;

/// Returns a swarm whose service ran version 1, then version 2, and now runs version 2 under its other tag.
async fn one_build_by_two_tags() -> Swarm {
    let swarm = Swarm::of(TWO_TAGS);
    tokio::time::sleep(PROOF).await;
    deploy(&swarm, "2", PROOF.as_secs()).await;
    // Imitate a client that does not resolve the tag to a digest.
    swarm.sim.with(|world| swarm_sim::edit_service(world, "shop_a", Some(&format!("{HUB}/app:latest")), None)).unwrap();
    swarm
}

#[tokio::test(start_paused = true)]
async fn another_tag_of_the_running_build_is_never_the_way_back() {
    let swarm = one_build_by_two_tags().await;
    tokio::time::sleep(Duration::from_secs(30)).await;
    let operator = swarm.at("node-1");
    let plan = operator.run(&["rollback", "shop_a", "--dry-run", "--json"]).await.exit(0).json();
    assert_eq!(planned(&plan).0, Some(format!("{HUB}/app:1")));
}

#[tokio::test(start_paused = true)]
async fn a_registry_that_answers_again_is_asked_about_the_running_tag() {
    let swarm = one_build_by_two_tags().await;
    let registry = |how| {
        let fault = Fault::Registry { host: HUB.into(), how, seconds: 0.0 };
        swarm.sim.with_faults(|world, faults| plan_fault(world, faults, PlannedFault { after: 0.0, fault })).unwrap();
    };
    registry(Misbehaviour::Down);
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the service", 30, |text| text.contains("shop")).await;
    desk.press("g g j");
    desk.wait("a target that may be the running build", 60, |text| text.contains("roll back to 2 ")).await;
    registry(Misbehaviour::Fine);
    // Wait, because a lookup that has just failed is not repeated.
    desk.idle(8).await;
    desk.press("R");
    desk.wait("the plan", 30, |text| text.contains("preview")).await;
    assert!(desk.text().contains("latest  1 "), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn what_is_not_known_to_have_run_is_offered_only_with_a_warning() {
    let swarm = Swarm::start();
    tokio::time::sleep(Duration::from_secs(30)).await;
    deploy(&swarm, "2", 30).await;
    let operator = swarm.at("node-1");
    assert_eq!(
        candidates(&operator).await,
        rows(&[("2", "running"), ("1", "unknown")]),
        "thirty seconds prove nothing"
    );
    let plan = operator.run(&["rollback", "shop_a", "--dry-run", "--json"]).await.json();
    assert_eq!(planned(&plan).0, Some(format!("{HUB}/app:1")));
    let said = operator.run(&["rollback", "shop_a", "--settle", "0"]).await;
    assert!(said.code == Some(3) && said.out.contains("warning not-known-to-run"), "{said:?}");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the fleet", 30, |text| text.contains("shop")).await;
    desk.press("/");
    desk.type_in("shop_a");
    desk.press("enter g g j");
    desk.wait("what the key does", 30, |text| text.contains("roll back to 1")).await;
    desk.press("B");
    desk.wait("the list", 30, |text| text.contains("previous, rollback target")).await;
    desk.press("enter");
    desk.wait("the plan", 30, |text| text.contains("preview") && text.contains("! 1 is not known to have worked here"))
        .await;
    desk.press("a");
    desk.wait("the warning holds it", 30, |text| text.contains("acknowledge")).await;
    desk.press("w a");
    desk.wait("the end", 60, |text| text.contains("Done.")).await;
    let done = operator.run(&["history", "shop_a", "--json"]).await.exit(0).json();
    assert_eq!(done["candidates"][0]["image"], json!(format!("{HUB}/app:1")));
}

#[tokio::test(start_paused = true)]
async fn an_image_whose_tasks_another_client_removed_is_not_known_to_run() {
    let swarm = Swarm::start();
    tokio::time::sleep(PROOF).await;
    let operator = swarm.at("node-1");
    let pin = format!("a={HUB}/app:2");
    let args = ["apply", "shop", "--pin", &pin, "--ack", "--settle", "20", "--json"];
    let stop = async {
        tokio::time::sleep(Duration::from_secs(12)).await;
        scale(&swarm, "shop_a", 0);
    };
    let (said, ()) = tokio::join!(operator.run(&args), stop);
    assert!(said.out.contains("another tool scaled the service to 0") && said.code != Some(0), "{said:?}");
    assert_eq!(candidates(&operator).await, rows(&[("2", "unknown"), ("1", "ran")]));
}

#[tokio::test(start_paused = true)]
async fn what_a_console_saw_running_is_a_way_back_after_the_engine_forgot_it() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the fleet", 30, |text| text.contains("shop")).await;
    desk.press("/");
    desk.type_in("shop_a");
    desk.press("enter g g j enter");
    desk.wait("its tasks", 60, |text| text.contains("running")).await;
    tokio::time::sleep(Duration::from_secs(60)).await;
    desk.press("ctrl-r");
    // A crash loop pushes the old task out of the five tasks that Docker keeps.
    deploy(&swarm, "bad", 200).await;
    desk.press("esc");
    desk.wait("the target", 60, |text| text.contains("roll back to 1 ")).await;
}
