//! Tests of rolling back a bad deploy whose tasks look healthy, such as a deploy with a wrong proxy label.

use swarm_sim::ServiceUpdate;

use super::*;
use crate::scripts::keys::Desk;
use crate::support::sample;

type Edit = fn(&mut Value);

const LABEL: Edit = |spec| spec["Labels"]["proxy.port"] = json!("80");
const PORT: Edit = |spec| spec["EndpointSpec"]["Ports"][0]["TargetPort"] = json!(80);
const VARIABLE: Edit = |spec| spec["TaskTemplate"]["ContainerSpec"]["Env"] = json!(["MODE=wrong"]);

async fn site() -> (Swarm, Operator) {
    let more = "spec.Labels.'proxy.port' = '8080'\nspec.EndpointSpec.Ports = [{ TargetPort = 8080 }]\n";
    let swarm = swarm(&["api", "web"], more);
    pass(700).await;
    (swarm.clone(), swarm.at("node-1"))
}

async fn edit_web(swarm: &Swarm, edit: impl FnOnce(&mut Value)) {
    meddle(swarm, "shop_web", edit);
    pass(700).await;
}

fn new_image(swarm: &Swarm) -> impl Fn(&mut Value) {
    let image = swarm.image("app:2").1;
    move |spec| spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(image)
}

#[tokio::test(start_paused = true)]
async fn without_an_earlier_image_the_last_deploy_is_undone_once() {
    let commands = [("shop_web", "--ack"), ("shop", "--ack"), ("shop_web", "--with=all"), ("shop", "--last-deploy")];
    for ((target, consent), edit) in sample::in_turns(commands, &[LABEL, PORT, VARIABLE]) {
        let (swarm, operator) = site().await;
        let before = specs(&swarm).await;
        edit_web(&swarm, edit).await;
        assert_eq!(warnings(&operator, &["rollback", target]).await, ["no-earlier-image"]);
        for _ in 0..2 {
            let said = run(&operator, &["rollback", target, consent]).await.exit(0);
            assert_eq!(specs(&swarm).await, before, "{said:?}");
            pass(700).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn dockers_rollback_is_not_flipped_back() {
    for edit in [Some(LABEL), Some(PORT), Some(VARIABLE), None] {
        let (swarm, operator) = site().await;
        let mut before = specs(&swarm).await;
        match edit {
            Some(edit) => edit_web(&swarm, edit).await,
            None => edit_web(&swarm, new_image(&swarm)).await,
        }
        swarm.sim.with(|world| {
            let service = world.find_service("shop_web").unwrap();
            let spec = service.spec.value.clone();
            let update = ServiceUpdate { version: service.index, spec, rollback: true, ..ServiceUpdate::default() };
            world.update_service("shop_web", update).unwrap();
        });
        pass(700).await;
        // In the second round, another edit erases Docker's record of the rollback.
        for replicas in [None, Some(3)] {
            if let Some(count) = replicas {
                edit_web(&swarm, |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(count)).await;
                before.get_mut("shop_web").unwrap()["Mode"]["Replicated"]["Replicas"] = json!(count);
            }
            for target in ["shop", "shop_web"] {
                for option in ["--whole-deploy", "--with=all", "--last-deploy"] {
                    let said = run(&operator, &["rollback", target, option, "--ack"]).await.exit(0);
                    assert_eq!(specs(&swarm).await, before, "{said:?}");
                }
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn what_went_back_with_a_failed_change_is_not_flipped_back() {
    let (swarm, operator) = site().await;
    let pins = [format!("--pin=api={HUB}/app:2"), format!("--pin=web={HUB}/app:crash")];
    let settle = sample::amount("--settle=130", "--settle=400");
    run(&operator, &["apply", "shop", &pins[0], &pins[1], settle]).await.exit(1);
    pass(700).await;
    run(&operator, &["rollback", "shop_api", "--ack"]).await.exit(0);
    assert_eq!(tag(&swarm, "api").await, "1");
}

#[tokio::test(start_paused = true)]
async fn the_verb_takes_the_previous_image_and_names_a_newer_edit() {
    for (option, image, port) in
        [("--settle=1", "1", "80"), ("--with=all", "1", "8080"), ("--last-deploy", "2", "8080")]
    {
        let (swarm, operator) = site().await;
        edit_web(&swarm, new_image(&swarm)).await;
        edit_web(&swarm, LABEL).await;
        if port == "80" {
            insta::assert_snapshot!(run(&operator, &["rollback", "shop_web", "--dry-run"]).await.out);
        }
        run(&operator, &["rollback", "shop_web", option]).await.exit(0);
        assert_eq!(tag(&swarm, "web").await, image, "{option}");
        assert_eq!(specs(&swarm).await["shop_web"]["Labels"]["proxy.port"], port, "{option}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_label_belongs_to_the_deploy_that_brought_another_services_image() {
    for option in ["--whole-deploy", "--last-deploy"] {
        let (swarm, operator) = site().await;
        let before = specs(&swarm).await;
        set_tag(&swarm, "shop_api", "2");
        edit_web(&swarm, LABEL).await;
        says(&run(&operator, &["rollback", "shop", "--dry-run"]).await, &["the same deploy likely also changed web"]);
        run(&operator, &["rollback", "shop", option]).await.exit(0);
        assert_eq!(specs(&swarm).await, before);
    }
}

#[tokio::test(start_paused = true)]
async fn the_key_undoes_the_last_deploy_whole() {
    for (row, has_image) in [("G", true), ("G", false), ("g g", true), ("g g", false)] {
        let (swarm, operator) = site().await;
        set_tag(&swarm, "shop_web", "3");
        pass(700).await;
        let before = specs(&swarm).await;
        let image = new_image(&swarm);
        edit_web(&swarm, |spec| {
            LABEL(spec);
            if has_image {
                PORT(spec);
                image(spec);
            }
        })
        .await;
        let mut desk = Desk::open(&operator, (80, 24));
        desk.idle(2).await;
        desk.press(row);
        desk.idle(2).await;
        desk.press("R");
        desk.wait("the plan", 20, |text| text.contains("a apply")).await;
        desk.idle(2).await;
        desk.press("a");
        desk.wait("its end", 120, |text| text.contains("Done.")).await;
        assert_eq!(specs(&swarm).await, before, "{row} {has_image}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_last_update_of_a_policy_is_named_beside_an_earlier_edit() {
    let (swarm, operator) = site().await;
    edit_web(&swarm, VARIABLE).await;
    edit_web(&swarm, |spec| spec["UpdateConfig"] = json!({ "Parallelism": 7 })).await;
    says(&run(&operator, &["rollback", "shop_web"]).await, &["`docker service rollback shop_web`", "`--with all`"]);
}

#[tokio::test(start_paused = true)]
async fn another_clients_scaling_is_named_with_the_command_that_undoes_it() {
    let (swarm, operator) = site().await;
    let before = specs(&swarm).await;
    edit_web(&swarm, |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(0)).await;
    says(&run(&operator, &["rollback", "shop_web"]).await, &["`pinnace scale shop_web=2`"]);
    run(&operator, &["scale", "shop_web=2"]).await.exit(0);
    assert_eq!(specs(&swarm).await, before);
}

#[tokio::test(start_paused = true)]
async fn a_move_to_another_repository_names_both_images() {
    let swarm = swarm(&["api"], "");
    let image = swarm.image("redis:7.2.1").1;
    meddle(&swarm, "shop_api", |spec| spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(image));
    pass(60).await;
    says(&run(&swarm.at("node-1"), &["why", "shop_api"]).await.exit(0), &["from app:1 to redis:7.2.1"]);
}
