//! Mistakes in command lines and pin files must not cause an unintended change.

use pinnace_core::plan::{Goal, PlanOptions};
use pinnace_core::swarm::GroupKey;

use crate::scripts::keys::Desk;
use crate::scripts::*;

const ONE: &str = "r.example:5000/app:1";
const TWO: &str = "r.example:5000/app:2";

async fn run(operator: &Operator, line: &str) -> Said {
    operator.run(&line.split(' ').collect::<Vec<_>>()).await
}

fn file(operator: &Operator, text: &str) -> String {
    let path = operator.home().join("given.toml");
    std::fs::write(&path, text).unwrap();
    path.to_str().unwrap().to_owned()
}

/// Returns the image of a service's only task, without the digest.
async fn runs(swarm: &Swarm, service: &str) -> String {
    let tasks = swarm.tasks(&[service]).await;
    assert_eq!(tasks.len(), 1, "{tasks:?}");
    tasks[0].2.split('@').next().unwrap().to_owned()
}

/// Returns the images in a group's current pins.
async fn pins(operator: &Operator, group: &str) -> Vec<String> {
    let shown = operator.run(&["pins", group, "--json"]).await.exit(0).json();
    shown["pins"].as_array().unwrap().iter().map(|pin| pin["image"].as_str().unwrap().to_owned()).collect()
}

/// Stores a pins document regardless of its findings, as an earlier release of pinnace could have. The services must
/// already run the pinned images.
async fn put_in_force(operator: &Operator, group: &str, text: &str) {
    let cluster = &operator.given.cluster;
    let goal = Goal::Pins { group: GroupKey::parse(group).unwrap(), text: text.to_owned(), set: [].into() };
    let (mut world, mut facts) = (cluster.world().await.unwrap(), pinnace_core::image::registry::Facts::default());
    let mut plan = cluster.draft(&goal, &PlanOptions::default(), &mut world, &mut facts).await.unwrap().plan;
    plan.findings.clear();
    plan.steps.clear();
    plan.id = pinnace_core::plan::identity(&plan);
    super::admission::carried_out(operator, plan).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_signed_number_of_replicas_is_a_difference() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    for (number, code, tasks, words) in [
        ("+1", 0, 3, "replicas  2 → 3"),
        ("-2", 0, 1, "replicas  3 → 1"),
        ("-2", 2, 1, "whole: cannot scale down by 2: the replica count is 1"),
        ("+0", 0, 1, "nothing to do"),
        ("++2", 2, 1, "is not SERVICE=N"),
        ("-+1", 2, 1, "is not SERVICE=N"),
        ("-", 2, 1, "is not SERVICE=N"),
        ("", 2, 1, "is not SERVICE=N"),
        ("-1", 0, 0, "replicas  1 → 0"),
        ("+2", 0, 2, "replicas  0 → 2"),
    ] {
        let said = run(&operator, &format!("scale whole={number} --ack")).await.exit(code);
        assert!(format!("{}{}", said.out, said.err).contains(words), "{said:?}");
        assert_eq!(swarm.tasks(&["whole"]).await.len(), tasks, "{number}");
    }
    assert!(run(&operator, "scale shop/a=+1 shop_a=+1").await.exit(2).err.contains("`shop_a` is listed twice"));
}

#[tokio::test(start_paused = true)]
async fn the_names_of_a_service_are_one_pin() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    for (first, second) in [("shop_a", "a"), ("a", "shop_a")] {
        run(&operator, &format!("apply shop --pin {first}={TWO} --ack")).await.exit(0);
        run(&operator, &format!("apply shop --pin {second}={ONE} --ack")).await.exit(0);
        assert_eq!((runs(&swarm, "shop_a").await, pins(&operator, "shop").await), (ONE.into(), vec![ONE.into()]));
        run(&operator, &format!("apply shop --unpin {second}")).await.exit(0);
        assert_eq!(pins(&operator, "shop").await, [""; 0]);
    }
    // A standalone service is also a group of its own.
    let own = file(&operator, &format!("[service.cron-box]\nimage = '{TWO}'\n"));
    run(&operator, &format!("apply cron-box --pins {own}")).await.exit(0);
    run(&operator, &format!("apply cron-box --pin {ONE} --ack")).await.exit(0);
    assert_eq!(runs(&swarm, "cron-box").await, ONE);
    let plan = run(&operator, "restart shop --order b,shop_a --dry-run --json").await.exit(0).json();
    assert_eq!(plan["units"][0]["service"], "shop_b");
}

#[tokio::test(start_paused = true)]
async fn a_file_cannot_give_one_service_two_images() {
    let operator = Swarm::start().at("node-1");
    let both = file(&operator, &format!("[service.a]\nimage = '{TWO}'\n[service.shop_a]\nimage = '{ONE}'\n"));
    let said = run(&operator, &format!("apply shop --pins {both} --ack --partial")).await.exit(1);
    assert!(said.out.contains("error pin-shadowed: shop_a: the service is pinned twice"), "{said:?}");
    assert_eq!(operator.writes().len(), 0);
}

#[tokio::test(start_paused = true)]
async fn flaws_of_the_pins_in_force_block_no_edit() {
    let both = format!("flaoting = true\n[service.a]\nimage = '{TWO}'\n[service.shop_a]\nimage = '{ONE}'\n");
    for (edit, image, left) in [
        (format!("--pin a={TWO}"), TWO, vec![TWO]),
        (format!("--pin b={TWO}"), ONE, vec![TWO, TWO, ONE]),
        ("--unpin a".to_owned(), ONE, vec![]),
    ] {
        let swarm = Swarm::start();
        let operator = swarm.at("node-1");
        Box::pin(put_in_force(&operator, "stack/shop", &both)).await;
        assert!(run(&operator, "check shop").await.exit(0).out.contains("warning pin-shadowed"));
        let said = run(&operator, &format!("apply shop {edit} --ack")).await.exit(0);
        assert!(!said.out.contains("pins-cleared"), "{said:?}");
        assert_eq!(runs(&swarm, "shop_a").await, image);
        assert_eq!(pins(&operator, "shop").await, left);
    }
}

#[tokio::test(start_paused = true)]
async fn the_editor_refuses_a_second_name() {
    let operator = Swarm::start().at("node-1");
    run(&operator, &format!("apply shop --pin shop_a={TWO}")).await.exit(0);
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the first screen", 10, |text| text.contains("shop")).await;
    desk.press("/");
    desk.type_in("shop");
    desk.press("enter g g p t");
    desk.wait("the pins", 10, |text| text.contains("[service.shop_a]")).await;
    desk.press("ctrl-home");
    desk.type_in(&format!("[service.a]\nimage = '{ONE}'\n"));
    desk.wait("the error at its line", 10, |text| text.contains("error: the service is pinned twice")).await;
}

#[tokio::test(start_paused = true)]
async fn a_pin_below_a_stronger_one_is_not_done_in_silence() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    run(&operator, &format!("apply storefront --pin postgres-n2-a={HUB}/pg:2 --ack")).await.exit(0);
    let weaker = format!("apply storefront --pin n2={HUB}/pg:1");
    let said = run(&operator, &weaker).await.exit(3);
    assert!(said.out.contains("warning pin-shadowed") && said.out.contains("`[service.postgres-n2-a]`"), "{said:?}");
    run(&operator, &format!("{weaker} --unpin postgres-n2-a --ack")).await.exit(0);
    assert_eq!(runs(&swarm, "postgres-n2-a").await, format!("{HUB}/pg:1"));
}

#[tokio::test(start_paused = true)]
async fn empty_and_contradicting_options_change_nothing() {
    let operator = Swarm::start().at("node-1");
    run(&operator, &format!("apply shop --pin a={TWO}")).await.exit(0);
    let writes = operator.writes().len();
    let (one, two) = (format!("a={ONE}"), format!("shop_a={TWO}"));
    for (args, words) in [
        (&["apply", "storefront", "--pin", ""][..], "the value is empty"),
        (&["apply", "cron-box", "--pin", " "], "the value is empty"),
        (&["apply", "shop", "--pin", "a="], "`--unpin a` clears the pin"),
        (&["apply", "shop", "--unpin", ""], "the value is empty"),
        (&["apply", "shop", "--pin", &one, "--pin", &two], "conflict: both change the same pin"),
        (&["apply", "shop", "--pin", &two, "--unpin", "a"], "conflict: both change the same pin"),
        (&["apply", "cron-box", "--pin", ONE, "--pin", TWO], "conflict: both change the same pin"),
        (&["rollback", "shop", "--to", ""], "the value is empty"),
        (&["resume", "", "--roll-back"], "the value is empty"),
    ] {
        let said = operator.run(&[args, &["--ack"]].concat()).await.exit(2);
        assert!(said.err.contains(words), "{said:?}");
    }
    assert_eq!(operator.writes().len(), writes);
    run(&operator, &format!("plan shop --pin {one} --pin shop_{one}")).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn pins_that_were_not_named_go_only_with_an_acknowledgement() {
    let operator = Swarm::start().at("node-1");
    run(&operator, &format!("apply shop --pin a={TWO} --pin b={TWO}")).await.exit(0);
    for (text, cleared) in [
        (String::new(), "2 pins: `[service.a]`, `[service.b]`"),
        (format!("[service.shop_a]\nimage = '{TWO}'\n"), "1 pin: `[service.b]`"),
        (format!("[service.a]\nimage = ''\n[service.b]\nimage = '{TWO}'\n"), "1 pin: `[service.a]`"),
    ] {
        let said = run(&operator, &format!("apply shop --pins {}", file(&operator, &text))).await.exit(3);
        assert!(
            said.out.contains(&format!("warning pins-cleared: stack/shop: the plan clears {cleared}\n")),
            "{said:?}"
        );
    }
    assert!(!run(&operator, "check shop --unpin a").await.exit(0).out.contains("pins-cleared"));
    let saved = operator.home().join("saved.plan").display().to_string();
    run(&operator, &format!("plan shop --unpin a --out {saved}")).await.exit(0);
    run(&operator, &format!("apply {saved}")).await.exit(0);
    let empty = file(&operator, "");
    run(&operator, &format!("plan shop --pins {empty} --out {saved}")).await.exit(0);
    run(&operator, &format!("apply {saved}")).await.exit(3);
    assert_eq!(pins(&operator, "shop").await, [TWO]);
    run(&operator, &format!("apply {saved} --ack")).await.exit(0);
    assert_eq!(pins(&operator, "shop").await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_rollback_keeps_the_pins_that_later_changes_set() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    run(&operator, &format!("apply shop --pin a={TWO}")).await.exit(0);
    run(&operator, &format!("apply shop --pin b={TWO}")).await.exit(0);
    run(&operator, "rollback shop_a --ack").await.exit(0);
    assert_eq!(runs(&swarm, "shop_a").await, ONE);
    let shown = run(&operator, "pins shop --json").await.exit(0).json();
    assert_eq!(shown["pins"], serde_json::json!([{ "key": "pin of b", "image": TWO }]));
}

#[tokio::test(start_paused = true)]
async fn a_mistake_in_a_file_is_an_error_with_its_line() {
    let operator = Swarm::start().at("node-1");
    for (text, words) in [
        (
            format!("[services.a]\nimage = '{TWO}'\n"),
            "line 1 of the pins: `services` is not a known section hint: did you mean `service`?",
        ),
        (format!("[service.a]\nimage = '{TWO}'\nfloating\n"), "line 3 of the pins: a key has no value"),
        ("one\ntwo\nthree\nfour\nfive\n".to_owned(), "lines 1, 2, 3 and 2 more of the pins: a key has no value"),
        (format!("[node.a]\nimage = '{TWO}'\n"), "did you mean `[service.a]`?"),
    ] {
        for verb in ["check shop", "apply shop --ack"] {
            let said = run(&operator, &format!("{verb} --pins {}", file(&operator, &text))).await.exit(1);
            let text = said.out.split_whitespace().collect::<Vec<_>>().join(" ");
            assert!(text.contains(words), "{said:?}");
        }
    }
    assert_eq!(operator.writes().len(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_saved_plan_replaces_no_other_file() {
    let operator = Swarm::start().at("node-1");
    for text in ["services:\n  api: {}\n", r#"{"v": 3, "plan": "basic"}"#] {
        let path = file(&operator, text);
        let said = run(&operator, &format!("restart shop --out {path}")).await.exit(2);
        assert!(said.err.contains("exists and is not a saved plan"), "{said:?}");
        assert_eq!(std::fs::read_to_string(path).unwrap(), text);
    }
    let path = file(&operator, "");
    run(&operator, &format!("restart shop --out {path}")).await.exit(0);
    run(&operator, &format!("scale whole=+1 --out {path}")).await.exit(0);
    run(&operator, &format!("apply {path}")).await.exit(0);
    run(&operator, &format!("apply {path}")).await.exit(3);
}

#[tokio::test(start_paused = true)]
async fn resume_prints_json_also_where_it_changes_nothing() {
    let operator = Swarm::start().at("node-1");
    run(&operator, "restart shop --step --ack").await.exit(5);
    let history = run(&operator, "history shop --json").await.json();
    let resume = format!("resume {} --json", history["changes"][0]["id"].as_str().unwrap());
    assert_eq!(run(&operator, &resume).await.exit(3).json()["choices"][2]["option"], "--keep");
    run(&operator, &format!("{resume} --continue")).await.exit(0);
    assert_eq!(run(&operator, &resume).await.exit(0).json()["outcome"], "nothing-to-do");
}
