//! Tests that wording and counts are accurate: what counts as a rollback, what the history contains, and what is
//! reported about nodes and registries.

use serde_json::json;
use tokio::time::sleep;

use crate::scripts::keys::Desk;
use crate::scripts::*;

async fn pin(operator: &Operator, tag: &str, more: &[&str]) -> Said {
    operator.run(&[&["apply", "cron-box", "--pin", &format!("{HUB}/app:{tag}")], more].concat()).await
}

fn steps(said: &Value) -> Vec<&str> {
    said["steps"].as_array().unwrap().iter().map(|step| step["step"].as_str().unwrap()).collect()
}

/// Opens a console that shows only the service `cron-box`, with the cursor on the service.
async fn console_on_the_service(operator: &Operator) -> Desk {
    let mut desk = Desk::open(operator, (120, 40));
    desk.wait("the first screen", 10, |text| text.contains("storefront")).await;
    desk.press("/");
    desk.type_in("cron-box");
    desk.press("enter");
    desk.wait("the service alone", 10, |text| text.contains("1 shown")).await;
    desk.press("G");
    desk
}

#[tokio::test(start_paused = true)]
async fn only_a_rollback_is_called_one() {
    let operator = Swarm::start().at("node-1");
    pin(&operator, "2", &[]).await.exit(0);
    let again = pin(&operator, "1", &["--json"]).await.exit(0).json();
    assert_eq!((&again["plan"]["units"][0]["action"], steps(&again)[0]), (&json!("new"), "verify"));
    let redeploy = operator.run(&["restart", "cron-box", "--json"]).await.exit(0).json();
    assert_eq!(redeploy["plan"]["units"][0]["action"], "new");
    for args in [&["history"][..], &["history", "--json"], &["events", "cron-box", "--json"]] {
        let said = operator.run(args).await.exit(0);
        assert!(!said.out.contains("rollback"), "{}", said.out);
    }
    let back = operator.run(&["rollback", "cron-box", "--json"]).await.exit(0).json();
    assert_eq!(back["plan"]["units"][0]["action"], "back");
}

#[tokio::test(start_paused = true)]
async fn an_image_that_was_rolled_back_is_pinned_again_only_with_a_warning() {
    let operator = Swarm::start().at("node-1");
    pin(&operator, "2", &[]).await.exit(0);
    operator.run(&["rollback", "cron-box"]).await.exit(0);
    let refused = pin(&operator, "2", &[]).await.exit(3);
    assert!(refused.out.contains("2 was rolled back here"), "{}", refused.out);
    let done = pin(&operator, "2", &["--ack", "--json"]).await.exit(0).json();
    assert_eq!(steps(&done)[..2], ["verify", "recheck"]);
    // The image was deployed again and stayed up, so the old rollback no longer causes a warning.
    pin(&operator, "1", &[]).await.exit(0);
    pin(&operator, "2", &[]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_change_that_was_ordered_back_counts_as_a_rollback() {
    let operator = Swarm::start().at("node-1");
    let pins = ["a", "b"].map(|member| format!("{member}={HUB}/app:2"));
    operator.run(&["apply", "shop", "--pin", &pins[0], "--pin", &pins[1], "--step"]).await.exit(5);
    let history = operator.run(&["history", "shop", "--json"]).await.exit(0).json();
    operator.run(&["resume", history["changes"][0]["id"].as_str().unwrap(), "--roll-back"]).await.exit(0);
    let refused = operator.run(&["apply", "shop", "--pin", &pins[0]]).await.exit(3);
    assert!(refused.out.contains("2 was rolled back here"), "{}", refused.out);
}

#[tokio::test(start_paused = true)]
async fn a_deploy_that_supersedes_a_change_or_follows_it_is_in_the_history() {
    for (service, images) in [("shop_a", &["app:1"][..]), ("shop_a", &["app:2", "app:slow"]), ("shop_b", &["app:2"])] {
        let swarm = Swarm::start();
        let operator = swarm.at("node-1");
        let pins = [format!("a={HUB}/app:slow"), format!("b={HUB}/app:2")];
        let deploy = |service: &str, image: &str| {
            // The stack file names the old image without a digest, as the service originally did.
            let image = if image == "app:1" { swarm.image(image).0 } else { swarm.image(image).1 };
            swarm.sim.with(|world| swarm_sim::edit_service(world, service, Some(&image), None)).unwrap();
        };
        let args = ["apply", "shop", "--pin", &pins[0], "--pin", &pins[1], "--json"];
        let (said, ()) = tokio::join!(operator.run(&args), async {
            while !operator.calls().iter().any(Call::landed) {
                sleep(Duration::from_millis(100)).await;
            }
            deploy("shop_a", images[0]);
        });
        assert_eq!(said.exit(1).json()["units"][0], "superseded");
        let last = images[images.len() - 1];
        if service != "shop_a" || images.len() > 1 {
            deploy(service, last);
        }
        sleep(Duration::from_secs(30)).await;
        let history = operator.run(&["history", service, "--json"]).await.exit(0).json();
        let event = &history["events"][0];
        assert!(
            event["event"] == "deployed" && event["to"].as_str().unwrap().contains(last),
            "{images:?}: {history:#}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn what_an_update_replaced_before_a_drain_did_not_move() {
    let swarm = Swarm::of(&format!("{WORLD}\n[[service]]\nname = 'it'\nimage = '{HUB}/app:1'\n"));
    let operator = swarm.at("node-1");
    let host = async || {
        let plan = operator.run(&["restart", "it", "--dry-run", "--json"]).await.exit(0).json();
        plan["units"][0]["node"].as_str().unwrap().to_owned()
    };
    let first = host().await;
    swarm.fault(Fault::Node { name: first.clone(), to: "pause".into() });
    for image in ["app:2", "app:slow"] {
        swarm.deploy("it", image);
        sleep(Duration::from_secs(20)).await;
    }
    assert_ne!(host().await, first);
    swarm.fault(Fault::Node { name: first.clone(), to: "drain".into() });
    sleep(Duration::from_secs(30)).await;
    let why = operator.run(&["why", &first, "--json"]).await.json();
    let moved = why["node"]["moved"].as_array().unwrap();
    assert!(!moved.is_empty() && moved.iter().all(|task| task["service"] != "it"), "{why:#}");
}

#[tokio::test(start_paused = true)]
async fn a_node_that_came_back_does_not_count_the_tasks_that_left_it() {
    let swarm = Swarm::of(&format!("{WORLD}\n[[service]]\nname = 'it'\nimage = '{HUB}/app:1'\nreplicas = 30\n"));
    let mut desk = Desk::open(&swarm.at("node-1"), (100, 40));
    desk.wait("the first screen", 10, |text| text.contains("storefront")).await;
    desk.press("tab");
    let count = |text: &str| {
        let line = text.lines().find(|line| line.contains("node-3") && line.contains(" active "))?;
        line.split_once(" active ")?.1.split_whitespace().next()?.parse::<u32>().ok()
    };
    desk.wait("its tasks", 10, |text| count(text) >= Some(10)).await;
    swarm.fault(Fault::Node { name: "node-3".into(), to: "down".into() });
    desk.idle(60).await;
    assert_eq!(count(&desk.text()), None);
    swarm.fault(Fault::Node { name: "node-3".into(), to: "up".into() });
    desk.wait("its return", 70, |text| count(text).is_some()).await;
    assert!(count(&desk.text()) < Some(10), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn a_console_that_was_open_before_a_registry_outage_names_it_in_the_plan() {
    for is_plan_open in [false, true] {
        let swarm = Swarm::start();
        let operator = swarm.at("node-1");
        pin(&operator, "2", &[]).await.exit(0);
        let mut desk = console_on_the_service(&operator).await;
        desk.wait("the way back", 10, |text| text.contains("roll back to")).await;
        desk.press("R");
        desk.wait("the plan", 10, |text| text.contains("preview")).await;
        down(&swarm, HUB);
        if is_plan_open {
            desk.wait("that it is stale", 300, |text| text.contains("stale") && text.contains("cannot be reached"))
                .await;
            desk.run_action(pinnace_tui::action::Action::Refresh);
        } else {
            desk.press("esc");
            desk.idle(6).await;
            desk.press("R");
        }
        desk.wait("the outage in the plan", 30, |text| {
            text.contains(&format!("{HUB} cannot be")) && text.contains("! use unverified")
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_permanent_fix_of_a_database_says_how_to_keep_its_other_nodes() {
    let operator = Swarm::start().at("node-1");
    operator.run(&["apply", "storefront", "--pin", &format!("n1={HUB}/pg:2"), "--ack", "--settle", "0"]).await.exit(0);
    let parts = ["do not send this fragment alone", "GET /v1/databases/storefront", "n1, n2", "0.10.0-rc.1"];
    let said = operator.run(&["pins", "storefront", "--permanent"]).await.exit(0);
    assert!(parts.iter().all(|part| said.err.contains(part)), "{}", said.err);

    let mut desk = Desk::open(&operator, (80, 24));
    desk.wait("the first screen", 10, |text| text.contains("storefront")).await;
    desk.press("/");
    desk.type_in("storefront");
    desk.press("enter g g");
    desk.wait("the database alone", 10, |text| text.contains("5 shown")).await;
    desk.press("p t");
    desk.wait("its pins", 10, |text| text.contains("[node.n1]")).await;
    desk.press("esc");
    desk.press("Y");
    let words = desk.text().replace('│', " ").split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(parts.iter().all(|part| words.contains(part)), "{}", desk.text());
}
