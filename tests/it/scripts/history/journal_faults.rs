//! Tests of invalid or forged journal entries. pinnace must name each entry's config and the remedy, and refuse a
//! change only if the entry could affect the change.

use base64::Engine as _;
use pinnace_core::swarm::GroupKey;
use serde_json::json;
use swarm_sim::ConfigOrSecret;

use crate::scripts::*;

/// How the entry affects the next change of its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Next {
    GoesOn,
    /// The change is refused, with a message that contains this text.
    Refused(&'static str),
}

/// A forged journal entry, with its expected effect on the next change and its expected repair.
struct Forged {
    name: String,
    labels: Value,
    data: String,
    next: Next,
    repair: &'static str,
}

/// Creates a config directly, as any Docker client could.
pub(crate) fn store(swarm: &Swarm, name: &str, labels: &Value, data: &str) {
    let data = base64::engine::general_purpose::STANDARD.encode(data);
    let config = json!({ "Name": name, "Labels": labels, "Data": data });
    swarm.sim.with(|world| world.create_config(ConfigOrSecret::Configs, &config)).unwrap();
}

/// Returns the labels of a valid ticket, with `edits` applied.
fn labels(group: &GroupKey, change: &str, edits: &[(&str, &str)]) -> Value {
    let mut labels = json!({
        "pinnace.v": "1", "pinnace.group": group.hash(), "pinnace.text": group.to_string(), "pinnace.change": change,
        "pinnace.owner": "", "pinnace.beat": "3", "pinnace.state": "done", "pinnace.units": "d", "pinnace.by": "eve",
    });
    for (key, value) in edits {
        labels[*key] = json!(value);
    }
    labels
}

fn forged(group: &GroupKey, first: &str) -> Vec<Forged> {
    let ticket = |number: &str| format!("pinnace.s.{}.{number}", group.hash());
    let data = |change: &str| json!({ "v": 1, "change": change }).to_string();
    let entry = |name: String, labels: Value, data: String, next: Next, repair: &'static str| Forged {
        name,
        labels,
        data,
        next,
        repair,
    };
    let blocked = Next::Refused("occupies the next change number");
    vec![
        entry(ticket("2"), json!({}), "x".into(), blocked, "remove"),
        entry(ticket("2"), labels(group, "x", &[("pinnace.group", "0")]), data("x"), blocked, "remove"),
        entry(ticket("02"), labels(group, "x", &[]), data("x"), Next::GoesOn, "remove"),
        entry(ticket("18446744073709551615"), labels(group, "x", &[]), data("x"), Next::GoesOn, "remove"),
        // A second ticket for the same change.
        entry(ticket("2"), labels(group, first, &[]), data(first), Next::Refused("current pins are unknown"), "remove"),
        entry(
            ticket("2"),
            labels(group, "x", &[("pinnace.v", "99"), ("pinnace.state", "running")]),
            data("x"),
            Next::Refused("is not finished"),
            "keep",
        ),
        entry("pinnace.r.x".into(), json!({ "pinnace.seen": group.hash() }), "[".repeat(500), Next::GoesOn, "remove"),
        entry("pinnace.r.x".into(), json!({}), r#"{"v":99}"#.into(), Next::GoesOn, "keep"),
        entry(
            "pinnace.r.x".into(),
            json!({ "pinnace.seen": group.hash() }),
            "x".repeat(900_000),
            Next::GoesOn,
            "remove",
        ),
        entry(
            format!("pinnace.l.{first}.x"),
            json!({ "pinnace.log": first }),
            "x".repeat(900_000),
            Next::GoesOn,
            "remove",
        ),
    ]
}

#[tokio::test(start_paused = true)]
async fn a_forged_entry_stops_nothing_else_and_can_be_repaired() {
    let group = GroupKey::parse("stack/shop").unwrap();
    for nth in 0.. {
        let swarm = Swarm::start();
        let operator = swarm.at("node-1");
        let pin = |member: &str| format!("{member}={HUB}/app:2");
        operator.run(&["apply", "shop", "--pin", &pin("a"), "--settle", "0", "--ack"]).await.exit(0);
        let sound = operator.run(&["journal", "check"]).await.exit(0);
        assert!(sound.out.contains("all journal entries are readable"), "{sound:?}");
        let history = operator.run(&["history", "shop", "--json"]).await.exit(0).json();
        let first = history["changes"][0]["id"].as_str().unwrap();
        let Some(Forged { name, labels, data, next, repair }) = forged(&group, first).into_iter().nth(nth) else {
            break;
        };
        store(&swarm, &name, &labels, &data);

        // Read-only commands still work for all groups, and no hint blames Docker's address.
        for verb in [&["status"][..], &["history"], &["history", "shop_a"], &["pins", "shop"], &["check", "shop"]] {
            let said = operator.run(verb).await;
            assert!(
                said.code.is_some_and(|code| code < 2) && !said.err.contains("address"),
                "{name} {verb:?}: {said:?}"
            );
        }
        operator.run(&["apply", "whole", "--pin", &format!("{HUB}/app:2"), "--settle", "0", "--ack"]).await.exit(0);

        let report = operator.run(&["journal", "check", "--json"]).await.exit(1).json();
        let faults = report["faults"].as_array().unwrap();
        assert_eq!(faults.len(), 1, "{name}: {report:#}");
        assert_eq!((&faults[0]["config"], &faults[0]["repair"]), (&json!(name), &json!(repair)), "{report:#}");

        // The next change is refused only if the entry could affect it. The refusal names the remedy.
        let apply = ["apply", "shop", "--pin", &pin("b"), "--settle", "0", "--ack"];
        match next {
            Next::GoesOn => drop(operator.run(&apply).await.exit(0)),
            Next::Refused(why) => {
                let said = operator.run(&apply).await;
                let text = format!("{}{}", said.out, said.err);
                assert!(said.code.is_some_and(|code| code == 1 || code == 3), "{name}: {said:?}");
                assert!(text.contains(why) && (text.contains("pinnace journal") || repair == "keep"), "{name}: {text}");
            }
        }

        // Nothing is repaired without `--yes`, and entries from a newer pinnace are never touched.
        let stays = async || swarm.configs("pinnace.").await.contains(&name);
        let shown = operator.run(&["journal", "repair"]).await.exit(if repair == "keep" { 0 } else { 3 });
        assert!(shown.out.contains(&name) && stays().await, "{shown:?}");
        operator.run(&["journal", "repair", "--yes"]).await.exit(0);
        assert_eq!(stays().await, repair == "keep", "{name}");
        if repair != "keep" {
            operator.run(&["journal", "check"]).await.exit(0);
            operator
                .run(&["apply", "shop", "--pin", &format!("b={HUB}/app:1"), "--settle", "0", "--ack"])
                .await
                .exit(0);
        }
    }
}

/// The lost record of an unfinished change is restored from the local log of the machine that started the change.
#[tokio::test(start_paused = true)]
async fn a_lost_record_is_written_again() {
    let swarm = Swarm::start();
    let first = swarm.at("node-1");
    let pins = ["a", "b"].map(|member| format!("{member}={HUB}/app:2"));
    let step = ["apply", "shop", "--pin", &pins[0], "--pin", &pins[1], "--settle", "0", "--step"];
    first.run(&step).await.exit(5);
    let record = swarm.configs("pinnace.r.").await.pop().unwrap();
    let change = record.trim_start_matches("pinnace.r.").to_owned();
    swarm.sim.with(|world| world.remove_config(ConfigOrSecret::Configs, &record)).unwrap();
    let second = swarm.at("node-2");
    let said = second.run(&["resume", &change, "--continue"]).await.exit(3);
    assert!(said.err.contains("`pinnace journal check`"), "{said:?}");
    let said = second.run(&["journal", "repair", "--yes"]).await.exit(0);
    assert!(said.out.contains("run `pinnace journal repair` on the machine where the change was started"), "{said:?}");
    first.run(&["journal", "repair", "--yes"]).await.exit(0);
    second.run(&["resume", &change, "--continue", "--settle", "0"]).await.exit(0);
}

/// A rollback to another repository, or to an image that only the journal vouches for, raises a warning that names the
/// entry's author.
#[tokio::test(start_paused = true)]
async fn a_forged_way_back_is_a_warning_that_names_its_author() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    operator.run(&["apply", "shop", "--pin", &format!("a={HUB}/app:2"), "--settle", "0", "--ack"]).await.exit(0);
    let record = swarm.configs("pinnace.r.").await.pop().unwrap();
    let change = record.trim_start_matches("pinnace.r.").to_owned();
    // Eve forges the next change. Her record claims that the service ran her image before the current image, and that
    // her image was pinned.
    let evil = format!("{HUB}/pg:1");
    let (_, text) = swarm.ask("node-1", Method::GET, &format!("/configs/{record}"), &[]).await;
    let stored: Value = serde_json::from_str(&text).unwrap();
    let data = base64::engine::general_purpose::STANDARD.decode(stored["Spec"]["Data"].as_str().unwrap()).unwrap();
    let mut forged: Value = serde_json::from_slice(&data).unwrap();
    forged["change"] = json!("forged");
    forged["plan"]["parent"] = json!(1);
    forged["plan"]["units"][0]["from"]["image"] = json!(evil);
    forged["plan"]["units"][0]["from_ran"] = json!(true);
    forged["plan"]["pins_after"] = json!(format!("[service.a]\nimage = \"{evil}\"\n"));
    store(&swarm, "pinnace.r.forged", &json!({ "pinnace.record": "1" }), &forged.to_string());
    let group = GroupKey::parse("stack/shop").unwrap();
    let ticket = format!("pinnace.s.{}.2", group.hash());
    store(&swarm, &ticket, &labels(&group, "forged", &[]), r#"{"v":1,"change":"forged"}"#);
    assert_ne!(change, "forged");

    for verb in [&["rollback", "shop_a"][..], &["rollback", "shop_a", "--to", "forged"], &["apply", "shop", "--drift"]]
    {
        let said = operator.run(&[verb, &["--settle", "0"]].concat()).await.exit(3);
        for part in ["only-in-journal", "other-repository", "change shop#2 by eve"] {
            assert!(said.out.contains(part), "{verb:?}: {said:?}");
        }
        assert!(said.err.contains("acknowledge"), "{said:?}");
    }
    let mut desk = crate::scripts::keys::Desk::open(&operator, (120, 40));
    desk.wait("the first screen", 10, |text| text.contains("shop")).await;
    desk.press("/");
    desk.type_in("shop_a");
    desk.press("enter g g R");
    desk.wait("the warning", 20, |text| text.contains("! The only evidence that") && text.contains("by eve")).await;
}

fn store_ticket(swarm: &Swarm, group: &str, edits: &[(&str, &str)]) -> String {
    let group = GroupKey::parse(group).unwrap();
    let name = format!("pinnace.s.{}.1", group.hash());
    store(swarm, &name, &labels(&group, &group.name, edits), &json!({ "v": 1, "change": group.name }).to_string());
    name
}

#[tokio::test(start_paused = true)]
async fn the_entries_of_a_vanished_group_go_only_with_consent() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    operator.run(&["apply", "shop", "--pin", &format!("a={HUB}/app:2"), "--settle", "0"]).await.exit(0);
    let mut kept = swarm.configs("pinnace.").await;
    operator.run(&["apply", "whole", "--pin", &format!("{HUB}/app:2"), "--settle", "0", "--ack"]).await.exit(0);
    kept.extend(swarm.configs("pinnace.release.").await);
    swarm.sim.with(|world| world.remove_service("whole")).unwrap();
    operator.run(&["journal", "check"]).await.exit(0);

    store_ticket(&swarm, "stack/killed", &[("pinnace.state", "running"), ("pinnace.owner", "ann")]);
    kept.push(store_ticket(&swarm, "swarm/nodes", &[]));
    kept.push(store_ticket(&swarm, "stack/newer", &[("pinnace.v", "99")]));
    kept.sort();
    kept.dedup();
    let status = operator.run(&["status"]).await;
    assert!(!status.err.contains("a change to"), "{status:?}");

    let before = swarm.configs("pinnace.").await;
    let shown = operator.run(&["journal", "repair"]).await.exit(3);
    assert!(shown.out.contains("service/whole no longer exists"), "{shown:?}");
    assert_eq!(swarm.configs("pinnace.").await, before);
    operator.run(&["journal", "repair", "--yes"]).await.exit(0);
    assert_eq!(swarm.configs("pinnace.").await, kept);
}

#[tokio::test(start_paused = true)]
async fn a_vanished_group_stays_while_its_owner_lives() {
    let swarm = Swarm::start();
    let name = store_ticket(&swarm, "stack/gone", &[("pinnace.state", "running"), ("pinnace.owner", "ann")]);
    let (owner, operator) = (swarm.at("node-1"), swarm.at("node-2"));
    let (repaired, ()) = tokio::join!(operator.run(&["journal", "repair", "--yes"]), async {
        let journal = &owner.given.cluster.journal;
        for _ in 0..4 {
            tokio::time::sleep(Duration::from_secs(3)).await;
            let mut ticket = journal.tickets().await.unwrap().remove(0);
            ticket.labels.beat += 1;
            journal.swap(&ticket, &ticket.labels).await.unwrap();
        }
    });
    repaired.exit(0);
    assert_eq!(swarm.configs("pinnace.").await, [name]);
}
