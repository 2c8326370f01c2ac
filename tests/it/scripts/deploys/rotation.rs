//! Tests of `deploy --rotate`, which creates new versions of configs and secrets.

use super::*;

const KINDS: [&str; 2] = ["configs", "secrets"];

fn file(kind: &str, content: u8, tag: &str) -> Value {
    let mut file = json!({ "api": service(tag), "web": service("1"), kind: { "conf": content } });
    file["api"][kind] = json!(["conf"]);
    file
}

async fn versions(swarm: &Swarm, kind: &str) -> String {
    let all: Vec<Value> =
        serde_json::from_str(&swarm.ask("node-2", http::Method::GET, &format!("/{kind}"), &[]).await.1).unwrap();
    let mut names: Vec<_> =
        all.iter().filter_map(|found| found["Spec"]["Name"].as_str()?.strip_prefix("shop_")).collect();
    names.sort_unstable();
    names.join(" ")
}

/// Returns the name of the config or secret that `api` mounts, and its target file.
async fn mounted(swarm: &Swarm) -> (Value, Value) {
    let container = &specs(swarm).await["shop_api"]["TaskTemplate"]["ContainerSpec"];
    let entry = &container.get("Configs").unwrap_or(&container["Secrets"])[0];
    (entry.get("ConfigName").unwrap_or(&entry["SecretName"]).clone(), entry["File"].clone())
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn edited_content_gets_a_new_name_and_restarts_only_its_users() {
    for kind in KINDS {
        let (swarm, operator) = deployed(&file(kind, 1, "1")).await;
        let (_, place) = mounted(&swarm).await;
        let bystander = swarm.tasks(&["shop_web"]).await;
        says(&deploy(&operator, &file(kind, 2, "1"), &[]).await.exit(1), &["--rotate"]);
        let reader = swarm.at("node-2");
        insta::assert_snapshot!(
            kind,
            deploy(&reader, &file(kind, 2, "1"), &["--rotate", "--dry-run"]).await.exit(0).out
        );
        deploy(&reader, &file(kind, 2, "1"), &["--rotate", "--read-only"]).await.exit(3);
        assert!(reader.writes().is_empty());
        deploy(&operator, &file(kind, 2, "1"), &["--rotate"]).await.exit(0);
        for options in [&["--rotate"][..], &[]] {
            says(&deploy(&operator, &file(kind, 2, "1"), options).await.exit(0), &["nothing to do"]);
        }
        deploy(&operator, &file(kind, 2, "2"), &[]).await.exit(0);
        deploy(&operator, &file(kind, 1, "2"), &[]).await.exit(1);
        assert_eq!(mounted(&swarm).await, (json!("shop_conf.v2"), place));
        assert_eq!(swarm.tasks(&["shop_web"]).await, bystander);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_failure_goes_back_and_the_next_try_takes_the_same_version() {
    for kind in KINDS {
        let (swarm, operator) = deployed(&file(kind, 1, "1")).await;
        let before = specs(&swarm).await;
        deploy(&operator, &file(kind, 2, "crash"), &["--rotate"]).await.exit(1);
        assert_eq!(specs(&swarm).await, before);
        says(&deploy(&operator, &file(kind, 1, "1"), &[]).await.exit(0), &["nothing to do"]);
        assert_eq!(deploy(&killed_at(&swarm, "api"), &file(kind, 2, "2"), &["--rotate", "--ack"]).await.code, None);
        deploy(&operator, &file(kind, 2, "2"), &["--rotate", "--ack"]).await.exit(0);
        assert_eq!(versions(&swarm, kind).await, "conf conf.v2");
        assert_eq!(mounted(&swarm).await.0, "shop_conf.v2");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn only_configs_that_nothing_can_go_back_to_are_removed() {
    for (kind, has_releases, left, note) in [
        ("configs", false, "conf conf.v4 conf.v5", "removed unused configs: shop_conf.v3"),
        ("configs", true, "conf conf.v3 conf.v4 conf.v5", "removed unused configs: shop_conf.v2"),
        (
            "secrets",
            false,
            "conf conf.v2 conf.v3 conf.v4 conf.v5",
            "`pinnace remove secret shop_conf shop_conf.v2 shop_conf.v3`",
        ),
    ] {
        let (swarm, operator) = deployed(&file(kind, 1, "1")).await;
        let switch = if has_releases { ["releases", "enable", "--keep=3"] } else { ["releases", "disable", "--ack"] };
        run(&operator, &switch).await.exit(0);
        for content in 2..5 {
            deploy(&operator, &file(kind, content, "1"), &["--rotate"]).await.exit(0);
        }
        says(&deploy(&operator, &file(kind, 5, "1"), &["--rotate"]).await.exit(0), &[note]);
        assert_eq!(versions(&swarm, kind).await, left);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_release_that_cannot_be_read_may_need_any_config_or_image() {
    let (swarm, operator) = deployed(&file("configs", 1, "1")).await;
    run(&operator, &["releases", "enable"]).await.exit(0);
    for content in 2..4 {
        deploy(&operator, &file("configs", content, "1"), &["--rotate"]).await.exit(0);
    }
    run(&operator, &["keep"]).await.exit(0);
    assert_eq!(swarm.ask("node-1", http::Method::DELETE, "/services/pinnace-releases", &[]).await.0, 200);

    let said = deploy(&operator, &file("configs", 4, "1"), &["--rotate"]).await.exit(0);
    says(&said, &["old configs were not removed, because a release cannot be read: its encryption key is lost"]);
    assert_eq!(versions(&swarm, "configs").await, "conf conf.v2 conf.v3 conf.v4");
    for args in [&["keep"][..], &["keep", "shop"]] {
        says(&run(&operator, args).await.exit(1), &["the list may be incomplete", "its encryption key is lost"]);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_pipeline_is_not_told_that_an_edited_or_emptied_file_is_deployed() {
    for kind in KINDS {
        let (_, operator) = deployed(&file(kind, 1, "1")).await;
        let mut edited = file(kind, 2, "1");
        deploy(&operator, &edited, &["--rotate", "--dry-run", "--exit-code"]).await.exit(7);
        assert!(!deploy(&operator, &edited, &[]).await.exit(1).err.contains("nothing to do"));
        edited[kind]["conf"] = Value::Null;
        says(&deploy(&operator, &edited, &["--rotate"]).await.exit(1), &["this one has 0"]);
    }
}

async fn rotate(operator: &Operator, kind: &str, content: u8) {
    let path = operator.home().join("content");
    std::fs::write(&path, content.to_string()).unwrap();
    run(operator, &["rotate", kind.trim_end_matches('s'), "shop_conf", path.to_str().unwrap()]).await.exit(0);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_stale_file_does_not_silently_undo_a_rotation() {
    for kind in KINDS {
        let (swarm, operator) = deployed(&file(kind, 1, "1")).await;
        rotate(&operator, kind, 2).await;
        run(&operator, &["restart", "shop_api"]).await.exit(0);
        let pipeline = swarm.at("node-2");
        let stopped = deploy(&pipeline, &file(kind, 1, "1"), &["--rotate"]).await.exit(3);
        says(&stopped, &["replaces shop_conf.v2, which came from a rotation"]);
        assert_eq!(mounted(&swarm).await.0, "shop_conf.v2");

        // Once the file has been deployed with the rotated content, its next edit is an ordinary one.
        deploy(&pipeline, &file(kind, 2, "2"), &["--rotate"]).await.exit(0);
        deploy(&pipeline, &file(kind, 3, "2"), &["--rotate"]).await.exit(0);
        assert_eq!(mounted(&swarm).await.0, "shop_conf.v3");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_rotation_does_not_hide_an_earlier_hotfix() {
    for kind in KINDS {
        let (swarm, operator) = deployed(&file(kind, 1, "1")).await;
        run(&operator, &["set", "shop_api", "--env-add", "A=2"]).await.exit(0);
        for content in [2, 3] {
            rotate(&operator, kind, content).await;
            let stopped = deploy(&swarm.at("node-2"), &file(kind, content, "1"), &[]).await.exit(3);
            says(&stopped, &["overwrites the hotfix"]);
        }
    }
}
