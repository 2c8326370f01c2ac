//! Tests of which requests pinnace sends to the control plane, and which it does not.

use super::*;
use crate::support::sample;

#[tokio::test(start_paused = true)]
async fn each_kind_of_pin_ends_in_the_spec_and_survives_the_next_update() {
    let operator = operator("v0.10.0", "");
    let (own, other) = (image(OWN), format!("n2={}", image(OTHER)));
    let file = operator.home().join("pins.toml");
    std::fs::write(&file, "postgres_version = '17.10'\nspock_version = '5'\nimage = 'manifest'\n").unwrap();
    let cases: [(&[&str], [&str; 3], [&str; 3]); 6] = [
        (&[], ["", "", ""], [OLD; 3]),
        (&["--pin", &own], [OWN, "", ""], [OWN; 3]),
        (&["--pin", &other], [OWN, "", OTHER], [OWN, OWN, OTHER]),
        (&["--unpin", "n2"], [OWN, "", ""], [OWN; 3]),
        (&["--unpin", "."], ["", "", ""], [OLD; 3]),
        (&["--pins", file.to_str().unwrap()], ["", "", ""], [NEW; 3]),
    ];
    for (options, in_spec, running) in cases {
        let said = apply(&operator, options).await.exit(0);
        assert_eq!(
            (pins(&operator), runs(&operator)),
            (in_spec.map(String::from), running.map(String::from)),
            "{said:?}"
        );
        next_update(&operator).await;
        assert_eq!(runs(&operator), running, "{options:?}");
    }
    assert!(updated(&operator).is_empty() && spec(&operator)["database_users"][0]["password"] == "stored-password");
}

#[tokio::test(start_paused = true)]
async fn one_db_node_goes_with_each_request_and_a_bad_one_ends_the_change() {
    let operator = operator("v0.10.0", "");
    let said = apply(&operator, &["--pin", &image(OWN)]).await.exit(0);
    insta::assert_snapshot!("progress_of_the_control_plane", said.out);
    let first: Value = serde_json::from_str(&posts(&operator)[0].body).unwrap();
    assert_eq!((posts(&operator).len(), first.to_string().matches(OWN).count()), (2, 1));
    says(&operator.run(&["pins", "shop"]).await, "control plane");

    let said = apply(&operator, &["--pin", &image(BAD)]).await.exit(1);
    assert_eq!((posts(&operator).len(), runs(&operator)), (3, [OWN; 3].map(String::from)), "{said:?}");
    says(&said, "`pinnace apply database/shop --via control-plane`");
    apply(&operator, &[]).await.exit(0);
    next_update(&operator).await;
    assert_eq!(runs(&operator), [OWN; 3]);
}

#[tokio::test(start_paused = true)]
async fn a_rollback_is_direct_and_one_key_makes_it_last() {
    let operator = operator("v0.10.0", "");
    apply(&operator, &["--pin", &image(OWN)]).await.exit(0);
    operator.run(&["rollback", "shop", "--ack"]).await.exit(0);
    assert_eq!((posts(&operator).len(), runs(&operator)), (2, [OLD; 3].map(String::from)));
    assert_eq!(updated(&operator), ["postgres-n1-a", "postgres-n1-b", "postgres-n2-a"], "the task has switched over");

    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the difference", 30, |text| text.contains("off-spec")).await;
    desk.press("g g down");
    desk.wait("the key", 30, |text| text.contains("V make permanent")).await;
    desk.press("V");
    desk.wait("the plan", 30, |text| text.contains("control plane") && text.contains("a apply")).await;
    desk.press("a");
    desk.wait("the end", 300, |text| text.contains("Done.")).await;
    next_update(&operator).await;
    assert_eq!(runs(&operator), [OLD; 3]);
}

#[tokio::test(start_paused = true)]
async fn what_the_control_plane_would_refuse_or_ignore_is_not_posted() {
    for (version, tag, why) in
        [("v0.9.0", OWN, "version 0.10 or later is required"), ("v0.10.0", UNLISTED, "has no PostgreSQL 17.13")]
    {
        let operator = operator(version, "");
        let said = apply(&operator, &["--pin", &image(tag)]).await.exit(1);
        says(&said, "error control-plane-refuses");
        says(&said, why);
        assert!(posts(&operator).is_empty() && updated(&operator).is_empty());
    }
    let operator = operator("v0.10.0", "");
    apply(&operator, &["--pin", &image(OWN), "--skip", INSTANCES[0]]).await.exit(2);
    operator.run(&["restart", "postgres-n2-a", "--ack"]).await.exit(0);
    let other = format!("--pin=n1={}", image(OWN));
    says(
        &operator.run(&["plan", "shop", &other, "--via", "control-plane"]).await,
        "warning control-plane-restarts: n2",
    );
    operator.wire.swarm.sim.with(|world| world.database("shop").unwrap().state = "modifying");
    says(&operator.run(&["plan", "shop", "--pin", &image(OWN)]).await, "warning control-plane-busy");
    says(&apply(&operator, &["--pin", &image(OWN)]).await.exit(1), "error control-plane-busy");
}

#[tokio::test(start_paused = true)]
async fn no_secret_and_no_limit_is_lost() {
    let operator = operator("v0.10.0", MCP);
    edit_spec(&operator, |spec| {
        spec["memory"] = json!("2GiB");
        spec["services"][0]["config"] = json!({ "jwt_secret": "S3CRET-MARK", "model": "m" });
    });
    let (complete, own) = (spec(&operator), image(OWN));
    says(&apply(&operator, &["--pin", &own]).await.exit(1), "the secrets of service mcp, the exact `memory`");

    let file = operator.home().join("spec.json");
    let options = ["--pin", &own, "--spec", file.to_str().unwrap()];
    std::fs::write(&file, complete.to_string().replace("2GiB", "4GiB")).unwrap();
    says(&apply(&operator, &options).await.exit(1), "the spec file cannot be used");
    assert!(posts(&operator).is_empty() && updated(&operator).is_empty());

    // Upgrading to an image from the version manifest needs no spec file.
    apply(&operator, &["--pin", &image(NEW)]).await.exit(0);
    assert!(posts(&operator)[0].path.ends_with("/upgrade") && runs(&operator) == [NEW; 3]);

    std::fs::write(&file, complete.to_string()).unwrap();
    let said = apply(&operator, &[&options[..], &["--verbose"]].concat()).await.exit(0);
    says(&said, "info spec-from-file");
    let now = spec(&operator);
    assert_eq!(
        (&now["memory"], &now["services"], runs(&operator)),
        (&complete["memory"], &complete["services"], [OWN; 3].map(String::from))
    );
    let stored = operator.writes().into_iter().filter(|call| call.path.contains("/configs"));
    let decoded = |call: Call| {
        use base64::Engine as _;
        let body: Value = serde_json::from_str(&call.body).unwrap();
        let data = base64::engine::general_purpose::STANDARD.decode(body["Data"].as_str().unwrap_or_default()).unwrap();
        call.body + &String::from_utf8_lossy(&data)
    };
    assert!(!stored.map(decoded).chain([said.out]).any(|text| text.contains("S3CRET-MARK")));
}

#[tokio::test(start_paused = true)]
async fn the_plan_and_the_progress_have_a_row_for_each_instance() {
    let operator = operator("v0.10.0", "");
    let pin = image(OWN);
    let plan = operator.run(&["plan", "shop", "--pin", &pin, "--via", "control-plane", "--json"]).await.json();
    let steps = plan["units"].as_array().unwrap();
    let order: Vec<&str> = steps.iter().map(|step| step["service"].as_str().unwrap()).collect();
    assert_eq!(order, ["postgres-n1-b", "postgres-n1-a", "postgres-n2-a"]);
    let said = apply(&operator, &["--pin", &pin, "--verbose"]).await.exit(0);
    for line in [
        "this db node has no replica, so it is down while its instance is stopped",
        "postgres-n1-a: the control plane is performing a switchover",
        "postgres-n1-a: the control plane is restarting the service",
        "postgres-n1-a: control plane: updating resource swarm.postgres_service::n1-a",
        "postgres-n1-b: control plane: updating resource swarm.postgres_service::n1-b",
        "postgres-n2-a: Spock replication between the db nodes works",
    ] {
        says(&said, line);
    }
    let promised: u64 = steps.iter().map(|step| step["seconds"].as_u64().unwrap()).sum();
    assert!((promised / 2..=promised).contains(&said.took.as_secs()), "{promised} s: {said:?}");
}

#[tokio::test(start_paused = true)]
async fn a_host_that_is_down_blocks_by_name_and_any_server_will_do() {
    let operator = operator("v0.10.0", "");
    let pin = ["--pin", &image(OWN)];
    for server in ["plane-1", "plane-2"] {
        let scale = |count: u64| {
            meddle(&operator.wire.swarm, server, |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(count));
        };
        scale(0);
        pass(20).await;
        operator.run(&[&["plan", "shop"], &pin[..], &VIA[..2]].concat()).await.exit(0);
        scale(1);
        pass(20).await;
    }
    operator.wire.swarm.sim.with(|world| world.control_plane.as_mut().unwrap().unreachable.push("host-2".into()));
    says(&apply(&operator, &pin).await.exit(1), "cannot reach its server on host-2");
    assert!(posts(&operator).is_empty() && updated(&operator).is_empty());
    operator.run(&["status", "shop"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_server_that_stops_during_a_change_is_replaced_by_another() {
    for server in ["plane-1", "plane-2"] {
        let operator = operator("v0.10.0", "");
        let stop = async {
            while state(&operator) != "modifying" {
                pass(1).await;
            }
            meddle(&operator.wire.swarm, server, |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(0));
        };
        let pin = ["--pin", &image(OWN)];
        let (said, ()) = tokio::join!(apply(&operator, &pin), stop);
        assert_eq!((said.code, runs(&operator)), (Some(0), [OWN; 3].map(String::from)), "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn memory_needs_no_file_and_the_key_of_azure_does() {
    let operator = operator("v1.0.0", "");
    for name in INSTANCES {
        meddle(&operator.wire.swarm, name, |spec| {
            spec["TaskTemplate"]["Resources"] = json!({ "Limits": { "MemoryBytes": 1_u64 << 31 } });
        });
        pass(60).await;
    }
    edit_spec(&operator, |spec| spec["memory"] = json!("2GiB"));
    apply(&operator, &["--pin", &image(OWN)]).await.exit(0);
    assert_eq!(spec(&operator)["memory"], "2147483648");

    let repositories = json!([{ "type": "azure", "azure_account": "a", "azure_container": "c", "azure_key": "k" }]);
    edit_spec(&operator, |spec| spec["backup_config"] = json!({ "repositories": repositories }));
    let (other, file) = (image(OTHER), operator.home().join("spec.json"));
    says(&apply(&operator, &["--pin", &other]).await.exit(1), "does not return the key of an Azure repository");
    std::fs::write(&file, spec(&operator).to_string()).unwrap();
    apply(&operator, &["--pin", &other, "--spec", file.to_str().unwrap()]).await.exit(0);
    assert_eq!(
        (&spec(&operator)["backup_config"]["repositories"], runs(&operator)),
        (&repositories, [OTHER; 3].map(String::from))
    );
}

#[tokio::test(start_paused = true)]
async fn a_newer_build_of_the_same_version_is_named() {
    let older = "17.9-spock5.0.6-standard-1";
    let text = scenario("v0.10.0", &format!("[[image]]\nref = '{}'\n", image(older)));
    let swarm = Swarm::of(&text.replace(&format!("image = '{}'", image(OLD)), &format!("image = '{}'", image(older))));
    let operator = with_manifest(swarm.at("node-1"));
    next_update(&operator).await;
    assert_eq!(runs(&operator), [older; 3]);
    apply(&operator, &["--pin", "manifest"]).await.exit(0);
    says(&apply(&operator, &[]).await.exit(0), "already has these images");
    next_update(&operator).await;
    assert_eq!((runs(&operator), pins(&operator)), ([OLD; 3].map(String::from), [OLD, "", ""].map(String::from)));
}

#[tokio::test(start_paused = true)]
async fn a_spec_that_changed_meanwhile_is_not_overwritten() {
    let operator = operator("v0.10.0", "");
    let file = operator.home().join("shop.plan").display().to_string();
    operator.run(&["plan", "shop", "--pin", &image(OWN), "--via", "control-plane", "--out", &file]).await;
    let saved = ["apply", &file, "--ack"];
    let meanwhile = async {
        while posts(&operator).is_empty() {
            pass(1).await;
        }
        edit_spec(&operator, |spec| spec["cpus"] = json!("2"));
    };
    let (said, ()) = tokio::join!(operator.run(&saved), meanwhile);
    says(&said, "has changed since the plan was made");
    assert_eq!((said.code == Some(0), posts(&operator).len(), &spec(&operator)["cpus"]), (false, 1, &json!("2")));
}

#[tokio::test(start_paused = true)]
async fn killed_at_every_write() {
    let (own, whole) = (image(OWN), operator("v0.10.0", ""));
    apply(&whole, &["--pin", &own]).await.exit(0);
    for (nth, at) in sample::moments(whole.writes().len(), 7) {
        let first =
            operator_behind(
                "v0.10.0",
                "",
                move |call, when| if call.nth == Some(nth) && when == at { Act::Kill } else { Act::Pass },
            );
        assert_eq!(apply(&first, &["--pin", &own]).await.code, None);
        let second = with_manifest(first.wire.swarm.at("node-2"));
        let said = match newest_change(&second, "shop").await {
            Some(_) => resume(&second, "shop", &["--continue", "--ack"]).await,
            None => apply(&second, &["--pin", &own]).await,
        };
        let ended = (said.code, pins(&second), runs(&second), posts(&first).len() + posts(&second).len());
        assert_eq!(
            ended,
            (Some(0), [OWN, "", ""].map(String::from), [OWN; 3].map(String::from), 2),
            "{at:?} write {nth}: {said:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn from_0_11_on_it_keeps_the_secrets_by_itself() {
    for version in ["v0.11.0", "v1.0.0"] {
        let operator = operator(version, MCP);
        let config = json!({ "api_key": "k", "pipelines": [{ "name": "a", "llm": { "token": "t" } }] });
        edit_spec(&operator, |spec| (spec["locale"], spec["services"][0]["config"]) = (json!("C"), config.clone()));
        apply(&operator, &["--pin", &image(OWN)]).await.exit(0);
        let now = spec(&operator);
        assert_eq!(
            (&now["services"][0]["config"], &now["locale"], runs(&operator)),
            (&config, &json!("C"), [OWN; 3].map(String::from))
        );

        edit_spec(&operator, |spec| spec["memory"] = json!("2GiB"));
        says(&apply(&operator, &["--pin", &image(OTHER)]).await.exit(1), "does not return the exact `memory`");
    }
}

#[tokio::test(start_paused = true)]
async fn another_major_of_spock_is_not_posted_even_if_allowed() {
    let spock_6 = image("17.10-spock6.0.0-beta2-standard-1");
    let operator = operator("v1.0.0", &format!("[[image]]\nref = '{spock_6}'\n"));
    says(&apply(&operator, &["--pin", &spock_6, "--allow", "major-jump"]).await.exit(1), "does not accept Spock 6");
    assert!(posts(&operator).is_empty() && updated(&operator).is_empty());
}

#[tokio::test(start_paused = true)]
async fn the_state_of_a_database_follows_its_instances() {
    let operator = operator("v1.0.0", "");
    meddle(&operator.wire.swarm, INSTANCES[0], |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(0));
    pass(30).await;
    assert_eq!(operator.run(&["status", "--json"]).await.json()["databases"][0]["state"], "degraded");
}

#[tokio::test(start_paused = true)]
async fn a_version_that_the_built_in_manifest_lacks_is_blamed_on_its_age() {
    let operator = operator("v1.0.0", "");
    let file = operator.home().join("pins.toml");
    std::fs::write(&file, "postgres_version = '17.14'\nspock_version = '5'\nimage = 'manifest'\n").unwrap();
    let said = operator.run(&["plan", "shop", "--pins", file.to_str().unwrap()]).await.exit(1);
    assert!(
        said.has("the built-in manifest is too old, and ends at 17.12") && said.has("under `[manifest]`"),
        "{said:?}"
    );
    assert!(!said.has("17.14-spock"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn a_version_that_needs_another_setting_leads_to_the_control_plane() {
    let warns = async |operator: &Operator, args: &[&str]| operator.run(args).await.has("warning spock-setting");
    let up = ["plan", "shop", "--pin", GUARDED];
    let too_old = operator("v0.10.0", "");
    says(&too_old.run(&[&up[..], &VIA[..2]].concat()).await, "update the control plane to 0.10.1");

    let operator = operator("v0.10.1", "");
    assert!(warns(&operator, &up).await && !warns(&operator, &["plan", "shop", "--pin", NEW]).await);
    assert!(!apply(&operator, &up[2..]).await.exit(0).has("spock-setting"));
    pass(600).await;

    let back = operator.run(&["rollback", "shop"]).await.exit(3);
    says(&back, "17.9 does not start if `output_plugin_libraries` is set");
    says(&back, &format!("`pinnace update shop --image {} --via control-plane", image(OLD)));
    apply(&operator, &["--pin", &image(OLD)]).await.exit(0);
    assert_eq!(runs(&operator), [OLD; 3]);
}
