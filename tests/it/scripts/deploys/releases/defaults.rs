//! Tests of releases in a swarm where nobody ran `releases enable`.

use super::*;

const DAY: u64 = 86_400;

async fn untouched() -> (Swarm, Operator) {
    let swarm = swarm(&["api", "web"], &format!("spec.TaskTemplate.ContainerSpec.Env = ['PASSWORD={MARKER}']\n"));
    meddle(&swarm, "shop_api", |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(1));
    pass(60).await;
    (swarm.clone(), swarm.at("node-1"))
}

async fn has_key(swarm: &Swarm) -> bool {
    swarm.ask("node-2", http::Method::GET, "/services/pinnace-releases", &[]).await.0 == 200
}

#[tokio::test(start_paused = true)]
async fn the_first_change_turns_releases_on_and_says_so_once() {
    let (swarm, operator) = untouched().await;
    let mut desk = Desk::open(&operator, (120, 40));
    desk.idle(300).await;
    drop(desk);
    says(&run(&operator, &["set", "shop_api", "--env-add", "MODE=1", "--dry-run"]).await, &["turns on releases"]);
    assert!(!has_key(&swarm).await);

    says(&hotfix(&operator, 1).await.exit(0), &["turns on releases"]);
    assert!(!hotfix(&operator, 2).await.exit(0).has("turns on releases"));
    let good = specs(&swarm).await;
    lose_every_copy(&swarm).await;
    run(&operator, &["rollback", "shop_api"]).await.exit(0);
    assert_eq!(specs(&swarm).await["shop_api"]["TaskTemplate"], good["shop_api"]["TaskTemplate"]);
}

#[tokio::test(start_paused = true)]
async fn a_swarm_remembers_that_releases_were_disabled() {
    for changes_before in [0, 1] {
        let (swarm, operator) = untouched().await;
        for value in 0..changes_before {
            hotfix(&operator, value).await.exit(0);
        }
        run(&operator, &["releases", "disable", "--ack"]).await.exit(0);
        assert!(!hotfix(&swarm.at("node-2"), 7).await.exit(0).has("turns on releases"));
        assert!(!has_key(&swarm).await);

        run(&operator, &["releases", "enable"]).await.exit(0);
        assert_eq!(numbers(&swarm).await.len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_change_with_the_journal_on_disk_neither_turns_releases_on_nor_stores_one() {
    let on_disk = ["set", "shop_api", "--env-add", "MODE=1", "--journal", "disk"];
    let (swarm, operator) = untouched().await;
    assert!(!run(&operator, &on_disk).await.exit(0).has("turns on releases"));
    assert!(!has_key(&swarm).await);

    let (swarm, operator) = enabled().await;
    run(&operator, &on_disk).await.exit(0);
    assert_eq!(numbers(&swarm).await, [1]);
}

#[tokio::test(start_paused = true)]
async fn no_new_key_is_created_while_releases_exist() {
    let (swarm, operator) = enabled().await;
    remove(&swarm, "/services/pinnace-releases").await;
    assert!(!hotfix(&operator, 1).await.exit(0).has("turns on releases"));
    assert_ne!(run(&operator, &["releases", "enable"]).await.code, Some(0));
    assert!(!has_key(&swarm).await);
}

#[tokio::test(start_paused = true)]
async fn a_change_succeeds_although_releases_cannot_be_turned_on() {
    let (swarm, _) = untouched().await;
    let operator = swarm.filtered("node-1", |call| {
        call.body.contains("pinnace-releases").then_some((403, r#"{"message":"not allowed"}"#))
    });
    says(&hotfix(&operator, 1).await.exit(0), &["not allowed"]);
    assert!(!has_key(&swarm).await);
}

#[tokio::test(start_paused = true)]
async fn old_releases_expire_unless_someone_enabled_them() {
    for is_enabled in [false, true] {
        let (swarm, operator) = untouched().await;
        for value in 1..=2 {
            hotfix(&operator, value).await.exit(0);
        }
        if is_enabled {
            run(&operator, &["releases", "enable"]).await.exit(0);
        }
        let stored = numbers(&swarm).await;
        let left_after = async |days: u64| {
            pass(days * DAY).await;
            run(&operator, &["record"]).await.exit(0);
            numbers(&swarm).await
        };
        assert_eq!(left_after(88).await, stored);
        let newest = stored.iter().copied().max().unwrap();
        assert_eq!(left_after(3).await, if is_enabled { stored } else { vec![newest] });
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn only_an_explicit_release_crosses_the_removal_of_a_stack() {
    let (swarm, operator) = deployed(&json!({ "api": server("1", &["OWNER=first"]) })).await;
    remove(&swarm, "/services/shop_api").await;
    pass(600).await;
    deploy(&operator, &json!({ "api": server("crash", &["OWNER=second"]) }), &[]).await.exit(1);
    let owner = async || specs(&swarm).await["shop_api"]["TaskTemplate"]["ContainerSpec"]["Env"][0].clone();
    for subject in ["shop_api", "stack/shop"] {
        says(&run(&operator, &["rollback", subject, "--ack"]).await, &["`pinnace rollback stack/shop --release 1`"]);
        assert_eq!(owner().await, "OWNER=second");
    }
    run(&operator, &["rollback", "stack/shop", "--release", "1", "--ack"]).await.exit(0);
    assert_eq!(owner().await, "OWNER=first");
}
