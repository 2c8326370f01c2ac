//! Plans for databases: shared data directories, members and roles.

use std::sync::atomic::AtomicUsize;

use serde_json::json;

use crate::scripts::keys::Desk;
use crate::scripts::rollouts::{desk_at, meddle};
use crate::scripts::*;

/// Returns a swarm with these services and the images `postgres:16.3`, `16.4`, `16.5` (which crashes), `mongo:6.0.1`,
/// `7.0.1` and `app:1`, `2`.
fn swarm(services: &str) -> Swarm {
    let mut text = format!("settled = 400.0\n[[registry]]\nname = '{HUB}'\ninsecure = true\n");
    text.extend((1..=3).map(|node| format!("[[node]]\nname = 'node-{node}'\nmanager = true\n")));
    let images = ["postgres:16.3", "postgres:16.4", "mongo:6.0.1", "mongo:7.0.1", "app:1", "app:2"];
    text.extend(images.map(|image| format!("[[image]]\nref = '{HUB}/{image}'\n")));
    Swarm::of(&format!("{text}[[image]]\nref = '{HUB}/postgres:16.5'\nbehaviour = 'exit-after:2:1'\n{services}"))
}

/// Returns the scenario text of a service `db` on one node, with its data in the volume `source` and the given update
/// order.
fn database(source: &str, order: &str) -> String {
    format!(
        "[[service]]\nname = 'db'\nimage = '{HUB}/postgres:16.3'\npinned = true\non_node = 'node-1'\n\
         [service.spec.UpdateConfig]\nParallelism = 1\nFailureAction = 'pause'\nOrder = '{order}'\n\
         [[service.spec.TaskTemplate.ContainerSpec.Mounts]]\nType = 'volume'\nSource = '{source}'\n\
         Target = '/var/lib/postgresql/data'\n"
    )
}

/// Starts watching `db`, and returns a counter of the most tasks that ran at the same time.
fn most_servers(swarm: &Swarm) -> Arc<AtomicUsize> {
    let (swarm, most) = (swarm.clone(), Arc::new(AtomicUsize::new(0)));
    let seen = Arc::clone(&most);
    tokio::spawn(async move {
        loop {
            let (_, body) = swarm.ask("node-2", Method::GET, "/tasks", &[("filters", r#"{"service":["db"]}"#)]).await;
            let tasks: Vec<Value> = serde_json::from_str(&body).unwrap();
            seen.fetch_max(tasks.iter().filter(|task| task["Status"]["State"] == "running").count(), Ordering::SeqCst);
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    });
    most
}

async fn order(swarm: &Swarm) -> Value {
    serde_json::from_str::<Value>(&swarm.spec("db").await).unwrap()["UpdateConfig"]["Order"].take()
}

#[tokio::test(start_paused = true)]
async fn no_plan_replaces_a_database_start_first() {
    let pin = format!("{HUB}/postgres:16.3");
    for (source, is_shared) in [("data", true), ("data-{{.Task.Slot}}", true), ("data-{{.Task.ID}}", false)] {
        let swarm = swarm(&database(source, "stop-first"));
        let (operator, newer) = (swarm.at("node-1"), swarm.image("postgres:16.4").1);
        meddle(&swarm, "db", |spec| spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(newer));
        tokio::time::sleep(Duration::from_secs(60)).await;
        meddle(&swarm, "db", |spec| spec["UpdateConfig"]["Order"] = json!("start-first"));
        for verb in [&["apply", "db", "--pin", &pin][..], &["restart", "db"]] {
            let said = operator.run(&[verb, &["--ack", "--settle", "0"]].concat()).await.exit(i32::from(is_shared));
            assert_eq!(said.out.contains("error database-start-first"), is_shared, "{}", said.out);
            assert_eq!(said.out.contains("`--stop-first`"), is_shared, "{}", said.out);
            if !is_shared {
                break;
            }
        }
        assert_eq!(operator.writes().is_empty(), is_shared);
        // A database's rollback is stop-first without any flag.
        let most = most_servers(&swarm);
        operator.run(&["rollback", "db", "--ack", "--settle", "0"]).await.exit(0);
        assert_eq!((most.load(Ordering::SeqCst), order(&swarm).await), (1, json!("start-first")));
    }
}

/// Returns a swarm whose database ignores the stop signal, and is killed after a grace period of `seconds`.
fn slow_to_stop(seconds: u64) -> Swarm {
    let image = format!("[[image]]\nref = '{HUB}/postgres:16.2'\nbehaviour = 'stubborn'\n");
    let grace = format!("[service.spec.TaskTemplate.ContainerSpec]\nStopGracePeriod = {seconds}_000_000_000\n");
    swarm(&(image + &database("data", "stop-first").replace("16.3", "16.2") + &grace))
}

#[tokio::test(start_paused = true)]
async fn a_database_that_may_stop_later_than_docker_waits_is_warned_of() {
    let (pin, warning) = (format!("{HUB}/postgres:16.4"), "warning database-slow-stop");
    let apply = ["apply", "db", "--pin", &pin, "--settle", "0"];
    assert!(!slow_to_stop(50).at("node-1").run(&apply).await.exit(0).has(warning));

    let swarm = slow_to_stop(90);
    let (operator, most) = (swarm.at("node-1"), most_servers(&swarm));
    for verb in [&apply[..], &["restart", "db"]] {
        let said = operator.run(verb).await.exit(3);
        assert!(said.has(warning) && said.has("`pinnace scale db=0`"), "{said:?}");
    }
    for verb in [&["scale", "db=0", "--ack"][..], &apply, &["scale", "db=1", "--ack", "--settle", "0"]] {
        assert!(!operator.run(verb).await.exit(0).has(warning));
    }
    assert_eq!((most.load(Ordering::SeqCst), &swarm.tasks(&["db"]).await[0].2), (1, &swarm.image("postgres:16.4").1));
}

#[tokio::test(start_paused = true)]
async fn a_change_is_not_done_while_two_servers_run_and_says_that_they_did() {
    let swarm = slow_to_stop(90);
    let (operator, pin) = (swarm.at("node-1"), format!("{HUB}/postgres:16.4"));
    let said = operator.run(&["apply", "db", "--pin", &pin, "--settle", "0", "--ack"]).await.exit(0);
    let most = most_servers(&swarm);
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(most.load(Ordering::SeqCst), 1);
    assert!(said.has("the new server started while the old one still ran on node-1"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn a_database_is_not_called_stopped_while_its_server_runs() {
    let swarm = slow_to_stop(50);
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk_at(&mut desk, "db").await;
    meddle(&swarm, "db", |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(0));
    desk.wait("the task that stops", 10, |text| text.contains("1/0") && text.contains("has not stopped yet")).await;
    desk.pass(30_000, |desk| assert!(!desk.text().contains("○ db"), "{}", desk.text())).await;
    let said = operator.run(&["status", "db"]).await;
    assert!(said.out.contains("updating") && said.out.contains("1/0"), "{said:?}");
    desk.wait("its end", 30, |text| {
        text.lines().any(|line| ["○ db", " stopped ", "0/0"].iter().all(|part| line.contains(part)))
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_change_to_fewer_replicas_is_said_to_stop_tasks() {
    let said = slow_to_stop(50).at("node-1").run(&["scale", "db=0", "--ack", "--verbose"]).await.exit(0);
    assert!(said.has("db: stopping …") && said.has("db: waiting for the task on node-1 to stop"), "{said:?}");
    assert!(!said.has("starting"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn a_task_that_is_slow_to_stop_is_shown_until_it_has_ended() {
    let is_stopping = |text: &str| text.contains("stopping") || text.contains("has not stopped");
    for (keys, replicas) in [("", 0), ("enter", 0), ("", 1), ("d a", 1)] {
        let swarm = slow_to_stop(50);
        let mut desk = Desk::open(&swarm.at("node-1"), (120, 40));
        desk_at(&mut desk, "db").await;
        if keys == "d a" {
            desk.press("d");
            desk.wait("the plan", 10, |text| text.contains("a apply")).await;
            desk.press("a");
        } else {
            desk.press(keys);
            meddle(&swarm, "db", |spec| {
                spec["Mode"]["Replicated"]["Replicas"] = json!(replicas);
                spec["TaskTemplate"]["ForceUpdate"] = json!(replicas);
            });
        }
        desk.wait("the task that stops", 10, is_stopping).await;
        desk.pass(35_000, |desk| assert!(is_stopping(&desk.text()), "{}", desk.text())).await;
        desk.wait("its end", 30, |text| !is_stopping(text)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn stop_first_holds_on_every_way_back() {
    let swarm = swarm(&database("data", "start-first"));
    let (operator, most) = (swarm.at("node-1"), most_servers(&swarm));
    let (bad, old) = (format!("{HUB}/postgres:16.5"), swarm.image("postgres:16.3").1);
    let failed = operator.run(&["apply", "db", "--pin", &bad, "--stop-first", "--json"]).await.exit(1).json();
    assert_eq!(failed["outcome"], "failed", "{failed:#}");
    assert_eq!((&swarm.tasks(&["db"]).await[0].2, order(&swarm).await), (&old, json!("stop-first")));
    assert_eq!(most.load(Ordering::SeqCst), 1);

    let swarm = self::swarm(&database("data", "start-first"));
    let (operator, most) = (swarm.at("node-1"), most_servers(&swarm));
    let good = format!("{HUB}/postgres:16.4");
    operator.run(&["apply", "db", "--pin", &good, "--stop-first", "--settle", "0"]).await.exit(0);
    operator.run(&["rollback", "db", "--settle", "0"]).await.exit(0);
    assert_eq!((&swarm.tasks(&["db"]).await[0].2, order(&swarm).await), (&old, json!("stop-first")));
    assert_eq!(most.load(Ordering::SeqCst), 1);
}

#[tokio::test(start_paused = true)]
async fn the_console_offers_stop_first_and_the_override() {
    for (key, chosen, order_after, reason) in [
        ("U", "Options: set stop-first", "stop-first", ""),
        ("O", "Options: override", "start-first", "allowed database-start-first"),
    ] {
        let swarm = swarm(&database("data", "start-first"));
        let operator = swarm.at("node-1");
        let mut desk = Desk::open(&operator, (80, 24));
        desk_at(&mut desk, "db").await;
        desk.press("d");
        let offers = |text: &str| text.contains("U set stop-first") && text.contains("O override");
        desk.wait("the blocked plan", 10, |text| text.contains("errors block 1 service") && offers(text)).await;
        desk.press(key);
        desk.wait("the choice", 10, |text| text.contains(chosen)).await;
        desk.press("a");
        desk.wait("the outcome", 60, |text| text.contains("Done.")).await;
        assert_eq!(order(&swarm).await, order_after);
        let history = operator.run(&["history", "db", "--json"]).await.exit(0).json();
        assert_eq!(history["changes"][0]["reason"].as_str().unwrap_or_default(), reason);
    }
}

#[tokio::test(start_paused = true)]
async fn a_guess_is_overridden_on_the_record_and_a_proof_is_not() {
    let swarm = swarm(&database("data", "stop-first"));
    let operator = swarm.at("node-1");
    let refused = operator.run(&["scale", "db=2", "--ack"]).await.exit(1);
    assert!(refused.out.contains("`--allow database-replicas`"), "{}", refused.out);
    operator.run(&["scale", "db=2", "--allow", "image-not-found"]).await.exit(2);
    operator.run(&["scale", "db=2", "--allow", "major-jump"]).await.exit(1);
    let file = operator.home().join("two.plan");
    let file = file.to_str().unwrap();
    operator.run(&["scale", "db=2", "--allow", "database-replicas", "--out", file]).await.exit(0);
    operator.run(&["apply", file, "--reason", "it locks", "--settle", "0"]).await.exit(0);
    assert_eq!(swarm.tasks(&["db"]).await.len(), 2);
    let history = operator.run(&["history", "db", "--json"]).await.exit(0).json();
    assert_eq!(history["changes"][0]["reason"], "allowed database-replicas; it locks");

    let operator = Swarm::start().at("node-1");
    let refused = operator.run(&["scale", "postgres-n1-a=2", "--allow", "database-replicas", "--ack"]).await.exit(1);
    assert!(!refused.out.contains("--allow"), "{}", refused.out);
}

#[tokio::test(start_paused = true)]
async fn a_volume_for_each_slot_is_not_shared_by_replicas() {
    let swarm = swarm(&database("data-{{.Task.Slot}}", "stop-first"));
    swarm.at("node-1").run(&["scale", "db=3", "--settle", "0"]).await.exit(0);
    assert_eq!(swarm.tasks(&["db"]).await.len(), 3);
}

/// Returns a swarm with the stack `pg`: the database members `a`, `c` and `d` with the given role labels, and an
/// application `b` whose name sorts between them.
fn members(roles: [&str; 3], more: &str) -> Swarm {
    let member = |(name, role): (&str, &str)| {
        let label = if role.is_empty() { String::new() } else { format!("labels = {{ 'pinnace.role' = '{role}' }}\n") };
        format!(
            "[[service]]\nname = 'pg_{name}'\nstack = 'pg'\nimage = '{HUB}/postgres:16.3'\npinned = true\non_node = 'node-1'\n\
             spec.TaskTemplate.ContainerSpec.Mounts = [{{ Type = 'volume', Source = '{name}', Target = '/var/lib/postgresql/data' }}]\n{label}{more}"
        )
    };
    let members: String = ["a", "c", "d"].into_iter().zip(roles).map(member).collect();
    swarm(&format!("{members}[[service]]\nname = 'pg_b'\nstack = 'pg'\nimage = '{HUB}/app:1'\npinned = true\n"))
}

#[tokio::test(start_paused = true)]
async fn members_of_a_database_in_a_stack_go_by_role_and_not_unasked() {
    let pins = ["a", "c", "d"].map(|name| format!("--pin={name}={HUB}/postgres:16.4"));
    let app = format!("--pin=b={HUB}/app:2");
    let apply = ["apply", "pg", &pins[0], &pins[1], &pins[2], &app, "--settle", "0"];
    let check =
        "[service.spec.TaskTemplate.ContainerSpec.Healthcheck]\nTest = ['CMD', 'true']\nInterval = 1000000000\n";
    for (roles, more, wanted) in [
        (["", "", ""], "", ["pg_a", "pg_b", "pg_c", "pg_d"]),
        (["primary", "", "replica"], check, ["pg_d", "pg_b", "pg_c", "pg_a"]),
    ] {
        let swarm = members(roles, more);
        let operator = swarm.at("node-1");
        let refused = operator.run(&apply).await.exit(3);
        assert!(refused.out.contains("warning roles-unknown") && refused.err.contains("`--step`"), "{refused:?}");
        assert_eq!(refused.out.contains("with no health check"), more.is_empty(), "{}", refused.out);
        assert!(operator.writes().is_empty());
        let paused = operator.run(&[&apply[..], &["--ack", "--step", "--json"]].concat()).await.exit(5).json();
        let units = paused["plan"]["units"].as_array().unwrap().iter();
        assert_eq!(units.map(|unit| unit["service"].as_str().unwrap()).collect::<Vec<_>>(), wanted);
        assert_eq!(operator.calls().iter().filter(|call| call.landed()).count(), 1);
    }
    // Updating a single member together with an application needs no acknowledgement.
    members(["", "", ""], "").at("node-1").run(&["apply", "pg", &pins[0], &app, "--settle", "0"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn the_console_pauses_after_each_member() {
    let operator = members(["primary", "replica", "replica"], "").at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the first screen", 10, |text| text.contains("stack")).await;
    desk.press("g g d");
    let is_ready = |text: &str| text.contains("Options: pause after each") && text.contains("1 warning to acknowledge");
    desk.wait("the plan", 10, is_ready).await;
    desk.press("w a");
    desk.wait("the pause", 60, |text| text.contains("1 of 4 services is done. Continue with the next?")).await;
    assert_eq!(operator.calls().iter().filter(|call| call.landed()).count(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_database_goes_back_across_a_data_step_only_on_an_acknowledged_order() {
    let stack = format!(
        "[[image]]\nref = '{HUB}/app:bad'\nbehaviour = 'exit:1'\n\
         [[service]]\nname = 'm_db'\nstack = 'm'\nimage = '{HUB}/mongo:6.0.1'\npinned = true\n\
         [[service]]\nname = 'm_web'\nstack = 'm'\nimage = '{HUB}/app:1'\npinned = true\n"
    );
    let pins = [format!("--pin=db={HUB}/mongo:7.0.1"), format!("--pin=web={HUB}/app:bad")];
    let apply = ["apply", "m", &pins[0], &pins[1], "--ack=major-jump,data-ends:db", "--settle", "1"];
    let failing = swarm(&stack);
    let said = failing.at("node-1").run(&apply).await.exit(5);
    assert!(said.out.contains("because the previous image may no longer be able to read the data"), "{}", said.out);
    assert_eq!(failing.tasks(&["m_db"]).await[0].2, failing.image("mongo:7.0.1").1);

    let paused = swarm(&stack);
    let operator = paused.at("node-1");
    operator.run(&[&apply[..], &["--step"]].concat()).await.exit(5);
    let history = operator.run(&["history", "m", "--json"]).await.exit(0).json();
    let change = history["changes"][0]["id"].as_str().unwrap();
    assert!(
        operator
            .run(&["resume", change])
            .await
            .exit(3)
            .out
            .contains("may not be able to read the newer version's data")
    );
    assert!(operator.run(&["resume", change, "--roll-back"]).await.exit(3).err.contains("`--ack`"));
    assert_eq!(paused.tasks(&["m_db"]).await[0].2, paused.image("mongo:7.0.1").1);
    operator.run(&["resume", change, "--roll-back", "--ack", "--settle", "1"]).await.exit(0);
    assert_eq!(paused.tasks(&["m_db"]).await[0].2, paused.image("mongo:6.0.1").1);
}
