//! Plans that change only a service's image, although the failure began with an edit to other parts of the spec.

use serde_json::json;

use crate::scripts::keys::Desk;
use crate::scripts::random::sequence::Dice;
use crate::scripts::rollouts::{desk_at, meddle, node};
use crate::scripts::*;
use crate::support::sample;

/// Returns a swarm whose service `web` was updated from `app:1.0.0` to `app:1.1.0`. Both images ran long enough to
/// count as proven.
async fn updated(replicas: usize, policy: &str) -> (Swarm, Operator) {
    let mut text = format!("settled = 400.0\n[[registry]]\nname = '{HUB}'\ninsecure = true\n");
    text.extend((1..=3).map(|node| format!("[[node]]\nname = 'node-{node}'\nmanager = true\n")));
    let images =
        [("1.0.0", "sleep"), ("1.1.0", "sleep"), ("1.2.0", "sleep"), ("crash", "exit:1"), ("late", "exit-after:20:1")];
    text.extend(images.map(|(tag, how)| format!("[[image]]\nref = '{HUB}/app:{tag}'\nbehaviour = '{how}'\n")));
    let swarm = Swarm::of(&format!(
        "{text}[[service]]\nname = 'web'\nimage = '{HUB}/app:1.0.0'\npinned = true\nreplicas = {replicas}\n\
         [service.spec.TaskTemplate.ContainerSpec]\nEnv = ['A=1', 'B=2']\n[service.spec.UpdateConfig]\n{policy}"
    ));
    let operator = swarm.at("node-1");
    operator.run(&["apply", "web", "--pin", &format!("{HUB}/app:1.1.0"), "--ack", "--settle", "0"]).await.exit(0);
    pass(400).await;
    (swarm, operator)
}

/// The delay lets Docker notice a failure before it stops the next task, as a health check would.
const ONE_BY_ONE: &str = "Parallelism = 1\nFailureAction = 'pause'\nDelay = 3000000000\n";

async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

fn set(swarm: &Swarm, key: &str, value: Value) {
    meddle(swarm, "web", |spec| spec["TaskTemplate"]["ContainerSpec"][key] = value);
}

fn break_environment(swarm: &Swarm, behaviour: &str) {
    set(swarm, "Env", json!(["A=1", "B=2", format!("SIM_BEHAVIOUR={behaviour}")]));
}

/// Returns the result that `history` reports for each tag of `web`.
async fn results(operator: &Operator) -> BTreeMap<String, String> {
    let history = operator.run(&["history", "web", "--json"]).await.exit(0).json();
    let result = |one: &Value| {
        let tag = one["image"].as_str().unwrap().split('@').next().unwrap().rsplit(':').next().unwrap();
        (tag.to_owned(), one["result"].as_str().unwrap().to_owned())
    };
    history["candidates"].as_array().unwrap().iter().map(result).collect()
}

#[tokio::test(start_paused = true)]
async fn the_plan_says_first_what_else_changed() {
    let (swarm, operator) = updated(2, ONE_BY_ONE).await;
    break_environment(&swarm, "exit:1");
    pass(60).await;
    let healthy = swarm.tasks(&["web"]).await;
    let newer = format!("{HUB}/app:1.2.0");
    for verb in [&["rollback", "web", "--image-only"][..], &["restart", "web"], &["apply", "web", "--pin", &newer]] {
        let said = operator.run(verb).await.exit(3);
        let lines: Vec<&str> = said.out.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
        assert!(lines[1].starts_with("warning other-edit: web: environment (SIM_BEHAVIOUR) changed"), "{}", said.out);
        assert!(lines[2].contains("`pinnace rollback web`") && !said.out.contains("exit:1"), "{}", said.out);
    }
    for verb in [&["scale", "web=3"][..], &["rollback", "web", "--image-only"]] {
        let out = operator.run(verb).await.out;
        assert!(out.contains("`pinnace rollback web` undoes that edit"), "{out}");
    }
    let mut desk = Desk::open(&operator, (80, 24));
    desk_at(&mut desk, "web").await;
    desk.press("d");
    desk.wait("the warning", 10, |text| text.contains("warnings to acknowledge")).await;
    let text = desk.text();
    assert!(text.find("environment (SIM_BEHAVIOUR)").unwrap() < text.find("│ image ").unwrap(), "{text}");
    desk.press("a");
    pass(30).await;
    assert!(swarm.tasks(&["web"]).await.contains(&healthy[0]));
}

#[tokio::test(start_paused = true)]
async fn a_rollback_is_advised_also_after_a_further_update() {
    let later: [fn(&Swarm); 2] = [
        |swarm| break_environment(swarm, "exit:2"),
        |swarm| meddle(swarm, "web", |spec| spec["Labels"]["team"] = json!("a")),
    ];
    for edit in later {
        let (swarm, operator) = updated(3, ONE_BY_ONE).await;
        break_environment(&swarm, "exit:1");
        pass(8).await;
        edit(&swarm);
        pass(8).await;
        let said = operator.run(&["restart", "web"]).await.exit(3);
        assert!(said.out.contains("environment (SIM_BEHAVIOUR) changed"), "{}", said.out);
        assert!(said.out.contains("`pinnace rollback web`"), "{}", said.out);
        operator.run(&["rollback", "web", "--settle", "0"]).await.exit(0);
        assert_eq!(healthy(&swarm).await, 3);
    }
}

#[tokio::test(start_paused = true)]
async fn no_image_is_blamed_for_the_edit() {
    for replicas in [1, 2] {
        let (swarm, operator) = updated(replicas, ONE_BY_ONE).await;
        break_environment(&swarm, "exit:1");
        // With one replica, Docker has dropped every good task from its history after this wait.
        pass(120).await;
        let said = operator.run(&["rollback", "web", "--image-only", "--ack"]).await;
        assert!(said.out.contains("warning other-edit") && said.code != Some(0), "{said:?}");
        pass(120).await;
        for is_repaired in [false, true] {
            if is_repaired {
                set(&swarm, "Env", json!(["A=1", "B=2"]));
                pass(60).await;
            }
            let results = results(&swarm.at("node-2")).await;
            assert!(results.len() >= 2 && results.values().all(|one| !one.contains("failed")), "{results:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_image_that_ran_with_another_template_has_a_warning_too() {
    let (swarm, operator) = updated(2, ONE_BY_ONE).await;
    let newer = swarm.image("app:1.2.0").1;
    meddle(&swarm, "web", |spec| {
        let container = &mut spec["TaskTemplate"]["ContainerSpec"];
        (container["Image"], container["Env"]) = (json!(newer), json!(["A=1", "B=3"]));
    });
    pass(60).await;
    let said = operator.run(&["rollback", "web"]).await.exit(3);
    assert!(said.out.contains("environment (B) changed since 1.1.0 ran"), "{}", said.out);
    assert!(said.out.contains("`--with all`"), "{}", said.out);
    // Once an image has run with the edit, a rollback to that image needs no warning.
    operator.run(&["rollback", "web", "--ack", "--settle", "0"]).await.exit(0);
    pass(60).await;
    set(&swarm, "Image", json!(format!("{HUB}/app:crash")));
    pass(20).await;
    operator.run(&["rollback", "web", "--settle", "0"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_template_that_is_only_written_differently_is_no_edit() {
    let (swarm, operator) = updated(2, ONE_BY_ONE).await;
    meddle(&swarm, "web", |spec| {
        let container = &mut spec["TaskTemplate"]["ContainerSpec"];
        (container["Env"], container["DNSConfig"]) = (json!(["B=2", "A=1"]), json!({}));
        container["Image"] = json!(format!("{HUB}/app:crash"));
    });
    pass(20).await;
    operator.run(&["rollback", "web", "--settle", "0"]).await.exit(0);
    assert_eq!(results(&operator).await["crash"], "failed");
}

#[tokio::test(start_paused = true)]
async fn a_rollback_without_a_target_names_the_edit() {
    let swarm = Swarm::start();
    meddle(&swarm, "cron-box", |spec| spec["TaskTemplate"]["ContainerSpec"]["Env"] = json!(["SIM_BEHAVIOUR=exit:1"]));
    pass(20).await;
    let operator = swarm.at("node-1");
    let said = operator.run(&["rollback", "cron-box", "--image-only"]).await.exit(1);
    assert!(said.out.contains("`pinnace rollback cron-box` undoes that edit"), "{}", said.out);
    let mut desk = Desk::open(&operator, (80, 24));
    desk_at(&mut desk, "cron-box").await;
    desk.press("R");
    desk.wait("the edit", 10, |text| text.contains("preview") && text.contains("SIM_BEHAVIOUR")).await;
}

/// Applies a random disturbance to `web` or its nodes, and returns a description of the disturbance.
fn disturb(swarm: &Swarm, dice: &mut Dice) -> String {
    let template = |key: &str, value: Value| meddle(swarm, "web", |spec| spec["TaskTemplate"][key] = value);
    let tag = dice.one(&["crash", "late", "nosuch", "1.2.0"]);
    let behaviour = dice.one(&["exit:1", "exit-after:20:1", "no-program", "oneshot"]);
    let what =
        dice.one(&["image", "image", "environment", "both", "constraint", "memory", "label", "replicas", "node"]);
    match what {
        "image" => set(swarm, "Image", json!(format!("{HUB}/app:{tag}"))),
        "environment" => break_environment(swarm, behaviour),
        "both" => meddle(swarm, "web", |spec| {
            let container = &mut spec["TaskTemplate"]["ContainerSpec"];
            container["Image"] = json!(format!("{HUB}/app:1.2.0"));
            container["Env"] = json!([format!("SIM_BEHAVIOUR={behaviour}")]);
        }),
        "constraint" => template("Placement", json!({"Constraints": ["node.labels.disk==ssd"]})),
        "memory" => template("Resources", json!({"Reservations": {"MemoryBytes": 1_u64 << 44}})),
        "label" => meddle(swarm, "web", |spec| spec["Labels"]["at"] = json!(dice.number(1000).to_string())),
        "replicas" => meddle(swarm, "web", |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(1 + dice.number(4))),
        _ => node(swarm, "node-3", dice.one(&["down", "drain", "pause"])),
    }
    format!("{what} ({tag}, {behaviour})")
}

/// Counts the running tasks whose image and environment variables will not make them fail.
async fn healthy(swarm: &Swarm) -> usize {
    let (_, body) = swarm.ask("node-2", Method::GET, "/tasks", &[("filters", r#"{"service":["web"]}"#)]).await;
    let tasks: Vec<Value> = serde_json::from_str(&body).unwrap();
    let lasts = |task: &&Value| {
        let container = task["Spec"]["ContainerSpec"].to_string();
        container.contains("/app:1.") && !container.contains("SIM_BEHAVIOUR")
    };
    tasks
        .iter()
        .filter(|task| task["Status"]["State"] == "running" && task["DesiredState"] == "running")
        .filter(lasts)
        .count()
}

/// In random worlds with every kind of failure, a rollback that needs no acknowledgement never reduces the number of
/// healthy tasks.
#[tokio::test(start_paused = true)]
async fn no_rollback_without_a_warning_ends_with_fewer_healthy_tasks() {
    let first = random::number("PINNACE_SEED").unwrap_or(0);
    let worlds = random::number("PINNACE_WORLDS").unwrap_or(sample::amount(12, 60));
    let (mut applied, mut refused) = (0, 0);
    for seed in first..first + worlds {
        println!("playing seed {seed}");
        let mut dice = Dice(seed);
        let policy = format!(
            "Parallelism = {}\nFailureAction = '{}'\nOrder = '{}'\nDelay = {}\n",
            dice.one(&[1, 1, 2]),
            dice.one(&["pause", "pause", "continue", "rollback"]),
            dice.one(&["stop-first", "start-first"]),
            dice.one(&[0_u64, 3_000_000_000])
        );
        let (swarm, operator) = updated(1 + dice.below(4), &policy).await;
        let mut story = Vec::new();
        for _ in 0..=dice.below(3) {
            let (what, wait) = (disturb(&swarm, &mut dice), dice.one(&[2, 8, 40, 400]));
            story.push(format!("{what}, {wait} s"));
            pass(wait).await;
        }
        let (before, posts) = (healthy(&swarm).await, operator.writes().len());
        let said = operator.run(&["rollback", "web", "--settle", "1", "--stuck", "10"]).await;
        if operator.writes().len() == posts {
            refused += 1;
            continue;
        }
        applied += 1;
        pass(90).await;
        let wanted =
            serde_json::from_str::<Value>(&swarm.spec("web").await).unwrap()["Mode"]["Replicated"]["Replicas"].take();
        let (after, wanted) = (healthy(&swarm).await, usize::try_from(wanted.as_u64().unwrap()).unwrap());
        assert!(after >= before.min(wanted), "seed {seed}: {before} became {after}\n{policy}{story:#?}\n{}", said.out);
    }
    let enough = (worlds / 12).min(5);
    assert!(applied >= enough && refused >= enough, "{applied} applied, {refused} refused");
}
