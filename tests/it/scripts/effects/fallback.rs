//! Tests of rollbacks that fail because the newer version has converted the data, and of plans that warn that no
//! rollback is possible.

use super::*;

pub(super) const OLD: &str = "env = ['SIM_DATA_FORMAT=1']";
pub(super) const CONVERTS: &str = "env = ['SIM_DATA_FORMAT=2']";
pub(super) const CONVERTS_AND_LOGS_ERRORS: &str = "env = ['SIM_DATA_FORMAT=2']\nbehaviour = 'erring'";
pub(super) const CONVERTS_AND_CRASHES: &str = "env = ['SIM_DATA_FORMAT=2']\nbehaviour = 'exit-after:2:1'";

fn shop_with_volume(old: &str, new: &str) -> Swarm {
    let store = "name = 'shop_store'\nconstraints = ['node.hostname==node-3']\n\
                 spec.TaskTemplate.ContainerSpec.Mounts = [{ Type = 'volume', Source = 'data', Target = '/data' }]";
    Swarm::of(&scenario(old, new, "").replace("name = 'shop_store'", store))
}

async fn serves_new_version(swarm: &Swarm) -> bool {
    pass(60).await;
    tag(swarm, STORE) == "1.0.1" && ["ok", "errors"].contains(&&*state(swarm, STORE).await)
}

#[tokio::test(start_paused = true)]
async fn an_automatic_rollback_that_crashes_returns_to_the_version_that_served() {
    let swarm = shop_with_volume(OLD, CONVERTS_AND_LOGS_ERRORS);
    let operator = swarm.at("node-1");
    insta::assert_snapshot!(all_output(&operator.run(&REFRESH).await.exit(5)));
    assert!(serves_new_version(&swarm).await);
    says(&operator.run(&["rollback", STORE, "--to", "1.0.0"]).await.exit(3), &["1.0.0 failed here before"]);
}

#[tokio::test(start_paused = true)]
async fn a_service_that_was_only_taken_along_returns_too() {
    let broken = format!("[[image]]\nref = '{HUB}/app:1.0.9'\nbehaviour = 'exit:1'\n");
    for options in [&[][..], &["--canary-for", "5s"]] {
        let swarm = Swarm::of(
            &scenario(OLD, CONVERTS, &broken).replace("name = 'shop_store'", "name = 'shop_store'\nreplicas = 2"),
        );
        let pins = ["apply", "shop", "--pin", "store=1.0.1", "--pin", "worker=1.0.9", "--ack"];
        let said = swarm.at("node-1").run(&[&pins[..], options].concat()).await.exit(5);
        says(&said, &["the rollback of shop_store, which runs the newer version again"]);
        assert!(serves_new_version(&swarm).await && tag(&swarm, WORKER) == "1.0.0", "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn so_does_a_rollback_that_an_operator_has_asked_for() {
    for (options, exit, returns) in [(&[][..], 1, true), (&["--on-failure", "stop"], 5, false)] {
        let swarm = shop(OLD, CONVERTS);
        let operator = swarm.at("node-1");
        operator.run(&UPDATE).await.exit(0);
        pass(600).await;
        let said = operator.run(&[&["rollback", STORE], options].concat()).await.exit(exit);
        assert_eq!(said.err.contains("shop_store runs the newer version again"), returns, "{said:?}");
        assert_eq!(serves_new_version(&swarm).await, returns, "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_client_does_not_return_because_its_server_is_slow_to_start() {
    let swarm = Swarm::of(&scenario("", "", &format!("[[image]]\nref = '{HUB}/app:1.0.1'\n")));
    set_variables(&swarm, STORE, &["SIM_STARTS=40"]);
    pass(900).await;
    let operator = swarm.at("node-1");
    operator.run(&["apply", "shop", "--pin", "store=1.0.1", "--pin", "worker=1.0.1", "--settle", "60"]).await.exit(0);
    pass(900).await;
    let said = operator.run(&["rollback", "shop#1", "--ack"]).await;
    pass(120).await;
    assert!(said.has("shop_worker: crashed"), "{said:?}");
    // Docker paused the update at the first crash, and still reports `paused` although the next task is running.
    assert_eq!([tag(&swarm, WORKER), state(&swarm, WORKER).await], ["1.0.0", "paused"], "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn if_both_versions_crash_neither_is_advised() {
    for is_by_pinnace in [true, false] {
        let swarm = shop_with_volume(OLD, CONVERTS_AND_CRASHES);
        let operator = swarm.at("node-1");
        let said = if is_by_pinnace {
            operator.run(&UPDATE).await
        } else {
            deploy_store(&swarm, "1.0.1");
            pass(20).await;
            operator.run(&["rollback", STORE, "--ack"]).await
        };
        // Without the journal, nothing shows that the older version worked: the crashes have pushed out its task.
        assert_eq!(said.exit(5).has("may have converted the data"), is_by_pinnace);

        // After an hour, Docker has forgotten the tasks of the newer version.
        for seconds in [10, 3600] {
            pass(seconds).await;
            let why = swarm.at("node-2").run(&["why", "shop"]).await.exit(1);
            says(&why, &["1.0.1 crashed, and 1.0.0 has crashed too"]);
            assert_eq!(why.has("may have converted the data"), is_by_pinnace, "{}", why.out);
            assert!(!why.has("pinnace rollback"), "{}", why.out);
            let again = operator.run(&["rollback", STORE]).await;
            assert!(again.code != Some(0) && tag(&swarm, STORE) == "1.0.0", "{again:?}");
        }
        let history = operator.run(&["history", STORE]).await;
        assert!(history.out.lines().any(|line| line.contains("1.0.1") && line.contains("failed")), "{}", history.out);
    }
}

fn redis(from: &str, to: &str, has_volume: bool) -> Swarm {
    let mount = "spec.TaskTemplate.ContainerSpec.Mounts = [{ Type = 'volume', Source = 'data', Target = '/data' }]";
    let images = [from, to].map(|image| format!("[[image]]\nref = '{HUB}/{image}'\nsalt = '{image}'\n")).concat();
    let service = format!("[[service]]\nname = 'cache'\nimage = '{HUB}/{from}'\npinned = true\n");
    Swarm::of(&[nodes_and_registry(1).as_str(), &images, &service, if has_volume { mount } else { "" }].concat())
}

#[tokio::test(start_paused = true)]
async fn a_new_dump_format_is_a_one_way_update() {
    for (from, to, has_volume, is_one_way) in [
        ("redis:7.2.5", "redis:7.4.0", true, true),
        ("redis:6", "redis:7", true, true),
        ("valkey:8.1.4", "valkey:9.0.0", true, true),
        ("redis:7.2.5", "redis:7.4.0", false, false),
        ("redis:7.2.5", "redis:7.2.6", true, false),
        ("redis:7.4.2", "redis:8.0.0", true, false),
        ("redis:7.2.5", "valkey:8.1.4", true, false),
    ] {
        let operator = redis(from, to, has_volume).at("node-1");
        let plan = operator.run(&["plan", "cache", "--pin", &format!("{HUB}/{to}"), "--json"]).await.exit(0);
        assert_eq!(plan.has("one-way-update"), is_one_way, "{from} to {to}: {}", plan.out);
    }

    let swarm = redis("redis:7.2.5", "redis:7.4.0", true);
    let operator = swarm.at("node-1");
    says(&operator.run(&["refresh", "--level", "minor", "--ack"]).await.exit(0), &["left out", "7.4.0"]);
    operator.run(&["apply", "cache", "--pin", "7.4.0", "--ack"]).await.exit(0);
    says(&operator.run(&["rollback", "cache"]).await.exit(3), &["7.2.5 will likely refuse it"]);
}

#[tokio::test(start_paused = true)]
async fn an_update_warns_if_its_rollback_would_lack_the_old_image() {
    let text = scenario("", "", &format!("[[gone]]\nref = '{HUB}/store:1.0.0'\n"));
    let swarm = Swarm::of(&text);
    let operator = swarm.at("node-1");
    says(&operator.run(&UPDATE).await.exit(3), &["cannot be rolled back: the registry no longer has 1.0.0"]);
    says(&operator.run(&["refresh", "--ack"]).await.exit(0), &["left out", "cannot be rolled back"]);
    assert_eq!(tag(&swarm, STORE), "1.0.0");

    // There is no warning if the service is bound to one node, which still has the old image.
    let bound = text.replace("name = 'shop_store'", "name = 'shop_store'\nconstraints = ['node.hostname==node-2']");
    let operator = Swarm::of(&bound).at("node-1");
    operator.run(&UPDATE).await.exit(0);
    operator.run(&["rollback", STORE, "--unverified", "--ack"]).await.exit(0);
}

/// The second attempt replaces the tasks of the rollback, whose logs are short if they have crashed.
#[tokio::test(start_paused = true)]
async fn continuing_an_interrupted_rollback_judges_the_new_version_like_the_first_time() {
    for (new, exit, version) in [
        ("behaviour = 'erring'", 1, "1.0.0"),
        (CONVERTS_AND_LOGS_ERRORS, 5, "1.0.1"),
        ("env = ['SIM_DATA_FORMAT=2', 'SIM_LOGS=GET / 500']", 5, "1.0.1"),
        ("env = ['SIM_DATA_FORMAT=2', 'SIM_LOGS=GET / 404']", 5, "1.0.1"),
    ] {
        for pause in [0, 600] {
            let swarm = shop("env = ['SIM_DATA_FORMAT=1', 'SIM_LOGS=GET / 200']", new);
            let (seen, was_updated) = (swarm.clone(), Mutex::new(false));
            let killed_in_rollback = swarm.behind("node-1", move |_, _| {
                let (is_new, mut was_updated) = (tag(&seen, STORE) == "1.0.1", was_updated.lock().unwrap());
                *was_updated |= is_new;
                if *was_updated && !is_new { Act::Kill } else { Act::Pass }
            });
            assert_eq!(killed_in_rollback.run(&REFRESH).await.code, None);
            pass(pause).await;
            let said = swarm.at("node-1").run(&["resume", "shop", "--continue"]).await.exit(exit);
            says(&said, &["shop_store: rolling back"]);
            assert_eq!(tag(&swarm, STORE), version, "{said:?}");
            assert_eq!(said.has("with the spec from before this change"), exit == 5, "{said:?}");
        }
    }
}
