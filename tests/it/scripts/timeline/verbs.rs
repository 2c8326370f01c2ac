//! Rollbacks and waits that depend on how tasks are interpreted.

use super::*;
use crate::scripts::keys::Desk;

const USES_REDIS: &str = "env = ['REDIS_URL=redis://redis:6379']\nuses = { variable = 'REDIS_URL', logs = 'node' }";

async fn tag(swarm: &Swarm, name: &str) -> String {
    swarm.spec(name).await.split("\"Image\":").nth(1).unwrap().split(['@', ':']).nth(2).unwrap().to_owned()
}

fn scale(swarm: &Swarm, name: &str, replicas: u64) {
    edit(swarm, name, &json!({ "Mode": { "Replicated": { "Replicas": replicas } } }));
}

#[tokio::test(start_paused = true)]
async fn a_repair_is_done_only_after_the_known_crashes() {
    for (life, target, options, exit, seconds) in [
        (25, "run", &[][..], 0, 50),
        (25, "exit-after:25:1", &[], 1, 25),
        (25, "run", &["--settle", "5"], 5, 5),
        (200, "run", &[], 5, 120),
        (200, "run", &["--settle", "210"], 0, 210),
    ] {
        let images = [("1", "run"), ("2", &format!("exit-after:{life}:1")), ("3", target)];
        let swarm = swarm(&images, &[service("api", "1", "")]);
        release(&swarm, "s_api", "2");
        pass(2 * life + 15).await;
        let pin = format!("--pin=api={HUB}/app:3");
        let said = swarm.at("node-1").run(&[&["apply", "s", &pin, "--ack"], options].concat()).await.exit(exit);
        assert!((seconds..seconds + 30).contains(&said.took.as_secs()), "{said:?}");
        assert_eq!(said.has("too early to tell:"), exit == 5, "{said:?}");
        if life == 200 {
            assert_eq!(ask(&swarm, &["why", "s_api"]).await.has("too early to tell"), exit == 5);
            let operator = swarm.at("node-1");
            let mut desk = Desk::open(&operator, (80, 24));
            desk.idle(1).await;
            assert_eq!(desk.text().contains("1 service healthy"), exit == 0, "{}", desk.text());
            drop(desk);
            ask(&swarm, &["wait", "s"]).await.exit(exit);
            ask(&swarm, &["wait", "s", "--settle", "210"]).await.exit(0);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn crashes_for_want_of_a_database_do_not_count_against_a_release() {
    for (recovery, verdict) in [(0, "unknown"), (30, "unknown"), (400, "ran")] {
        let swarm = swarm(&[("1", "run"), ("2", "run")], &[service("redis", "1", ""), service("api", "1", USES_REDIS)]);
        scale(&swarm, "s_redis", 0);
        pass(100).await;
        scale(&swarm, "s_redis", 1);
        pass(recovery).await;
        release(&swarm, "s_api", "2");
        pass(3600).await;
        assert_eq!(result(&swarm, "s_api", "1").await, verdict, "{recovery} s");
        if recovery > 0 {
            swarm.at("node-1").run(&["rollback", "s_api", "--ack"]).await.exit(0);
            assert_eq!(tag(&swarm, "s_api").await, "1");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_slow_stop_does_not_shift_the_blame_to_a_neighbour() {
    for (grace, later) in [(10, 10), (30, 10), (55, 3), (30, 100)] {
        let api = format!(
            "env = ['REDIS_URL=redis://redis:6379']\nspec.TaskTemplate.ContainerSpec.StopGracePeriod = {grace}000000000"
        );
        let images = [("1", "stubborn"), ("2", "exit:0"), ("7", "run"), ("8", "run")];
        let swarm = swarm(&images, &[service("redis", "7", ""), service("api", "1", &api)]);
        release(&swarm, "s_redis", "8");
        pass(1).await;
        release(&swarm, "s_api", "2");
        pass(grace + later).await;
        let history = swarm.at("node-1").run(&["history", "s_api", "--json"]).await.json();
        let mut images = history["candidates"].as_array().unwrap().iter();
        let broken = images.find(|image| image["image"].as_str().unwrap().contains("app:2")).unwrap();
        assert_eq!(broken["result"], if later < 10 { "unknown" } else { "failed" }, "{grace} {later}: {broken}");
        assert!(broken["ran_seconds"].as_u64().unwrap_or(0) < 5, "{grace} {later}: {broken}");
        let said = swarm.at("node-1").run(&["rollback", "s", "--ack"]).await;
        assert_eq!([tag(&swarm, "s_api").await, tag(&swarm, "s_redis").await], ["1", "8"], "{grace} {later}: {said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn only_an_operator_rolls_back_what_was_possibly_the_same_deploy() {
    let (unasked, asked) = (["wait", "s", "--rollback"], ["rollback", "s", "--whole-deploy"]);
    for (pause, verb, expected) in [(3, unasked, "1"), (90, unasked, "2"), (90, asked, "1"), (150, asked, "2")] {
        let swarm =
            swarm(&[("1", "run"), ("2", "run"), ("bad", "exit:1")], &[service("a", "1", ""), service("b", "1", "")]);
        release(&swarm, "s_a", "2");
        pass(pause).await;
        release(&swarm, "s_b", "bad");
        pass(5).await;
        let said = swarm.at("node-1").run(&verb).await;
        assert_eq!([tag(&swarm, "s_a").await, tag(&swarm, "s_b").await], [expected, "1"], "{pause} s: {said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_change_waits_for_the_end_of_a_migration() {
    for (end, is_done) in [("exit-after:40:0", true), ("exit-after:40:1", false)] {
        let once = "spec.TaskTemplate.RestartPolicy.Condition = 'none'";
        let swarm = swarm(&[("1", "oneshot"), ("2", end)], &[service("migrate", "1", once)]);
        let said = swarm.at("node-1").run(&["apply", "s", &format!("--pin=migrate={HUB}/app:2"), "--ack"]).await;
        assert!((said.code == Some(0)) == is_done && said.took.as_secs() >= 40, "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn no_frame_calls_a_crash_loop_healthy() {
    let mut services: Vec<String> = (0..30).map(|nth| service(&format!("a{nth}"), "1", "")).collect();
    services.push(service("z", "1", ""));
    let swarm = swarm(&[("1", "run"), ("2", "exit-after:20:1")], &services);
    release(&swarm, "s_z", "2");
    pass(85).await;
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (80, 24));
    let frames = desk.frames().await;
    let headers: Vec<&str> = frames.iter().filter_map(|frame| frame.lines().nth(1)).collect();
    assert!(headers.iter().all(|line| !line.contains("healthy")), "{headers:#?}");
    assert!(headers.iter().any(|line| line.contains("checking 31 services")), "{headers:#?}");
    for frame in frames.iter().filter(|frame| frame.contains("checking")) {
        assert!(!frame.contains("● s stack"), "{frame}");
    }
    assert!(desk.text().contains("crash-loop") && !desk.text().contains("checking"), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn a_migration_stays_a_job_when_docker_has_forgotten_that_it_completed() {
    for is_ours in [false, true] {
        let retried = "spec.TaskTemplate.RestartPolicy.Condition = 'on-failure'";
        let images = [("1", "oneshot"), ("bad", "exit:1"), ("2", "exit-after:40:0")];
        let swarm = swarm(&images, &[service("migrate", "1", retried)]);
        swarm.at("node-2").run(&["wait", "s"]).await.exit(0);
        release(&swarm, "s_migrate", "bad");
        pass(120).await;
        let said = if is_ours {
            swarm.at("node-1").run(&["apply", "s", &format!("--pin=migrate={HUB}/app:2"), "--ack"]).await
        } else {
            release(&swarm, "s_migrate", "2");
            ask(&swarm, &["wait", "s"]).await
        };
        assert!(said.code == Some(0) && said.took.as_secs() >= 40, "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_console_calls_no_step_done_while_it_is_too_early() {
    let swarm = swarm(&[("1", "run"), ("2", "exit-after:200:1")], &[service("api", "1", "")]);
    release(&swarm, "s_api", "2");
    pass(415).await;
    let operator = swarm.at("node-1");
    // Use the default settle time, because `Desk::open` sets it to zero, which skips the change watch.
    let mut desk = Desk::configured(&operator.given, (80, 24), "");
    desk.wait("the loop", 10, |text| text.contains("crash-loop")).await;
    desk.press("R");
    desk.wait("the plan", 10, |text| text.contains("a apply")).await;
    desk.press("a");
    let is_step = |line: &str| line.contains("?  api") && line.contains("too early");
    desk.wait("the end of the watch", 150, |text| text.lines().any(is_step)).await;
}

#[tokio::test(start_paused = true)]
async fn a_drain_that_pauses_a_rollout_does_not_fail_its_release() {
    for is_ours in [false, true] {
        let swarm = swarm(&[("1", "run"), ("2", "run")], &[service("api", "1", "replicas = 3")]);
        let operator = swarm.at("node-1");
        let drain = async {
            // Wait until the first new task is running, while Docker still monitors it.
            let node = loop {
                tokio::time::sleep(Duration::from_millis(100)).await;
                if let Some(node) = swarm.sim.with(|world| node_of_new_task(world)) {
                    break node;
                }
            };
            swarm.fault(Fault::Node { name: node, to: "drain".into() });
        };
        if is_ours {
            let pin = format!("--pin=api={HUB}/app:2");
            let args = ["apply", "s", &pin, "--ack"];
            tokio::join!(operator.run(&args), drain).0.exit(0);
        } else {
            release(&swarm, "s_api", "2");
            drain.await;
            pass(30).await;
            assert_eq!(state(&swarm, "s_api").await, "paused");
            assert!(ask(&swarm, &["why", "s_api"]).await.has("pinnace resume s_api --continue"));
            assert!(operator.run(&["wait", "s", "--rollback"]).await.exit(1).has("continues the update"));
        }
        let verdict = if is_ours { "running" } else { "ran" };
        assert_eq!([tag(&swarm, "s_api").await, result(&swarm, "s_api", "2").await], ["2", verdict]);
    }
}

fn node_of_new_task(world: &swarm_sim::World) -> Option<String> {
    let service = world.find_service("s_api").ok()?;
    let task = world.tasks_of(&service.id).find(|task| task.spec.value.to_string().contains("app:2@"))?;
    Some(task.node.as_ref()?.to_string())
}

#[tokio::test(start_paused = true)]
async fn wait_keeps_a_release_whose_database_stops_right_after_it() {
    let swarm = swarm(&[("1", "run"), ("2", "run")], &[service("redis", "1", ""), service("api", "1", USES_REDIS)]);
    let operator = swarm.at("node-1");
    release(&swarm, "s_api", "2");
    operator.run(&["wait", "s"]).await.exit(0);
    scale(&swarm, "s_redis", 0);
    pass(3).await;
    edit(&swarm, "s_api", &json!({ "TaskTemplate": { "ForceUpdate": 1 } }));
    pass(40).await;
    operator.run(&["wait", "s", "--rollback"]).await.exit(1);
    assert_eq!(tag(&swarm, "s_api").await, "2");
    scale(&swarm, "s_redis", 1);
    pass(120).await;
    assert!(!ask(&swarm, &["why", "s"]).await.has("pinnace rollback"));
}

#[tokio::test(start_paused = true)]
async fn wait_watches_a_client_whose_database_is_back() {
    for is_back in [true, false] {
        let swarm = swarm(&[("1", "run"), ("2", "run")], &[service("redis", "1", ""), service("api", "1", USES_REDIS)]);
        release(&swarm, "s_api", "2");
        pass(30).await;
        scale(&swarm, "s_redis", 0);
        pass(35).await;
        if is_back {
            scale(&swarm, "s_redis", 1);
            pass(12).await;
        }
        let said = swarm.at("node-1").run(&["wait", "s"]).await.exit(i32::from(!is_back));
        assert!(said.took.as_secs() < 60, "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_deploy_that_repeats_an_undone_change_at_once_is_blamed() {
    for (tag, is_scaled) in [("2", false), ("2", true), ("stable", false), ("stable", true)] {
        let swarm = swarm(&[("1", "run"), ("2", "exit-after:3:1")], &[service("api", "1", "")]);
        let broken = swarm_sim::reference(&format!("{HUB}/app:2")).unwrap();
        swarm.sim.with(|world| world.registries.get_mut(HUB).unwrap().tag("stable", &broken, None)).unwrap();
        swarm.at("node-1").run(&["apply", "s_api", "--pin", "2"]).await.exit(1);
        pass(1).await;
        release(&swarm, "s_api", tag);
        pass(12).await;
        if is_scaled {
            // After scaling, only Docker's events still show the deploy.
            scale(&swarm, "s_api", 2);
        }
        for verb in ["status", "why"] {
            let said = ask(&swarm, &[verb, "s_api"]).await.json();
            assert_eq!(said["services"][0]["diagnosis"]["suspects"][0]["kind"], "deploy", "{verb}, {tag}: {said:#}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_service_that_a_reboot_has_stopped_is_down_and_the_hint_starts_it() {
    for (condition, seconds) in [("on-failure", 180), ("on-failure", 14_400), ("none", 14_400)] {
        let spec = format!("replicas = 2\nspec.TaskTemplate.RestartPolicy.Condition = '{condition}'");
        let swarm = swarm(&[("1", "run"), ("2", "run")], &[service("worker", "1", &spec)]);
        release(&swarm, "s_worker", "2");
        pass(seconds).await;
        while swarm.sim.with(|world| world.end_a_task("s_worker")) {}
        pass(60).await;

        let row = &ask(&swarm, &["status"]).await.exit(1).json()["services"][0];
        assert_eq!([&row["state"], &row["next"]["command"]], ["failing", "pinnace restart s_worker"], "{row}");
        // A service that is never restarted could be a long job, so the plan asks before running the service again.
        let consent: &[&str] = if condition == "none" { &["--ack=will-run-again"] } else { &[] };
        swarm.at("node-1").run(&[&["restart", "s_worker"], consent].concat()).await.exit(0);
        assert_eq!(ask(&swarm, &["status"]).await.exit(0).json()["services"][0]["running"], 2);
    }
}

#[tokio::test(start_paused = true)]
async fn a_global_service_that_no_node_satisfies_does_not_pass_wait() {
    for (constraint, exit) in [("node.labels.edge!=true", 0), ("node.labels.edge==true", 1)] {
        let swarm =
            swarm(&[("1", "run")], &[service("proxy", "1", &format!("global = true\nconstraints = ['{constraint}']"))]);
        swarm.at("node-1").run(&["wait", "s", "--timeout", "20"]).await.exit(exit);
    }
}
