//! Which services a stack's rollback includes, over a series of releases.

use super::*;
use crate::scripts::random::sequence::Dice;
use crate::support::sample;

#[tokio::test(start_paused = true)]
async fn only_the_newest_release_is_undone() {
    let (mut undone, mut left) = (0, 0);
    for seed in 0..sample::amount(12, 100) {
        let mut dice = Dice(seed);
        let swarm = swarm_of(&["shop_a", "shop_b", "shop_c"], 1, ROLLS_BACK);
        let (operator, mut file) = (swarm.at("node-1"), [("a", "1.0.0"), ("b", "1.0.0"), ("c", "1.0.0")]);
        let mut wanted = file;
        release(&swarm, &file).await;
        for good in ["1.1.0", "1.2.0"] {
            operator.run(&["record", "shop"]).await.exit(0);
            wanted = file;
            let (at, tag) = (dice.below(3), dice.one(&[good, good, "crash"]));
            file[at].1 = tag;
            if dice.below(3) == 0 {
                operator.run(&["apply", "shop", &format!("--pin={}={HUB}/app:{tag}", file[at].0), "--ack"]).await;
                pass(30).await;
            } else {
                // A pipeline may deploy the same file twice.
                for _ in 0..=dice.below(2) {
                    release(&swarm, &file).await;
                }
            }
            if tag == "crash" {
                file = wanted;
            }
        }
        // Repeating the rollback must not go back any further.
        for _ in 0..2 {
            let said = roll_back(&operator, &["shop"]).await.exit(0);
            assert_eq!(
                file.map(|(name, _)| tag(&swarm, &format!("shop_{name}"))),
                wanted.map(|(_, tag)| tag),
                "seed {seed}: {said:?}"
            );
        }
        *(if file == wanted { &mut left } else { &mut undone }) += 1;
    }
    assert!(undone > 0 && left > 0, "{undone}, {left}");
}

#[tokio::test(start_paused = true)]
async fn a_release_without_a_new_image_offers_its_edits() {
    let swarm = swarm_of(&["shop_api", "shop_web"], 1, "");
    release(&swarm, &[("api", "1.1.0"), ("web", "1.1.0")]).await;
    let before = swarm.specs(&["shop_api", "shop_web"]).await;
    meddle(&swarm, "shop_api", |spec| set_variable(spec, "B", "2"));
    pass(30).await;
    let operator = swarm.at("node-1");
    says(&roll_back(&operator, &["shop"]).await.exit(3), "--last-deploy");
    assert!(operator.writes().is_empty());
    roll_back(&operator, &["shop", "--with", "all"]).await.exit(0);
    assert_eq!(swarm.specs(&["shop_api", "shop_web"]).await, before);
}

#[tokio::test(start_paused = true)]
async fn a_migration_runs_again_only_when_it_is_named() {
    for (web, options) in [("1.1.0", &["shop"][..]), ("crash", &["shop", "--whole-deploy"])] {
        let swarm = swarm_of(&["shop_migrate", "shop_web"], 1, "");
        meddle(&swarm, "shop_migrate", |spec| {
            spec["TaskTemplate"]["RestartPolicy"] = json!({"Condition": "none"});
            set_variable(spec, "SIM_BEHAVIOUR", "oneshot");
        });
        pass(400).await;
        release(&swarm, &[("migrate", "1.1.0"), ("web", web)]).await;
        says(&roll_back(&swarm.at("node-1"), options).await.exit(0), "`pinnace rollback shop_migrate`");
        assert_eq!([tag(&swarm, "shop_migrate"), tag(&swarm, "shop_web")], ["1.1.0", "1.0.0"]);
        roll_back(&swarm.at("node-1"), &["shop_migrate"]).await.exit(0);
        assert_eq!(tag(&swarm, "shop_migrate"), "1.0.0");
    }
}

#[tokio::test(start_paused = true)]
async fn what_only_went_along_may_come_again() {
    let swarm = swarm_of(&["shop_api", "shop_web"], 1, "");
    release(&swarm, &[("api", "crash"), ("web", "1.1.0")]).await;
    let (operator, mended) = (swarm.at("node-1"), [("api", "1.2.0"), ("web", "1.1.0")]);
    roll_back(&operator, &["shop", "--whole-deploy"]).await.exit(0);
    assert_eq!(tag(&swarm, "shop_web"), "1.0.0");
    says(&gate(&operator, &[("api", "crash")]).await.exit(1), "brings-back");
    assert!(!gate(&operator, &mended).await.exit(0).out.contains("rolled back"));
    release(&swarm, &mended).await;
    operator.run(&["status"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_short_release_is_not_skipped_for_an_older_one_with_a_proof() {
    let swarm = swarm_of(&["shop_api", "shop_web"], 1, "");
    release(&swarm, &[("api", "1.1.0"), ("web", "1.1.0")]).await;
    deploy(&swarm, "shop_web", "1.2.0", |_| ());
    deploy(&swarm, "shop_api", "crash", |_| ());
    pass(8).await;
    let operator = swarm.at("node-1");
    roll_back(&operator, &["shop_api"]).await.exit(0);
    roll_back(&operator, &["shop_web"]).await.exit(3);
    roll_back(&operator, &["shop_web", "--ack"]).await.exit(0);
    assert_eq!([tag(&swarm, "shop_api"), tag(&swarm, "shop_web")], ["1.1.0"; 2]);
}

#[tokio::test(start_paused = true)]
async fn the_whole_deploy_is_found_after_it_was_repeated() {
    let swarm = swarm_of(&["shop_api", "shop_old", "shop_web"], 1, "TaskTemplate.RestartPolicy.Delay = 40000000000\n");
    release(&swarm, &[("api", "1.0.0"), ("old", "1.1.0"), ("web", "1.0.0")]).await;
    for _ in 0..2 {
        release(&swarm, &[("api", "crash"), ("old", "1.1.0"), ("web", "1.1.0")]).await;
    }
    swarm.at("node-1").run(&["rollback", "shop", "--whole-deploy"]).await.exit(0);
    assert_eq!(["shop_api", "shop_old", "shop_web"].map(|name| tag(&swarm, name)), ["1.0.0", "1.1.0", "1.0.0"]);
}

#[tokio::test(start_paused = true)]
async fn a_forgotten_release_that_is_skipped_is_named() {
    let swarm = swarm_of(&["shop_web"], 1, "");
    let operator = swarm.at("node-1");
    operator.run(&["record"]).await.exit(0);
    for tag in ["1.1.0", "crash"] {
        release(&swarm, &[("web", tag)]).await;
    }
    pass(200).await;
    says(&roll_back(&operator, &["shop"]).await.exit(3), "1.1.0, which may have worked");
    roll_back(&operator, &["shop_web", "--to", "1.1.0", "--ack"]).await.exit(0);
}
