//! Tests of one-off services, whose normal exit Docker treats as a failed update, and of services with an update delay.

use serde_json::json;
use tokio::time::sleep;

use crate::scripts::*;

/// Starts a swarm with a service named `it`. `tables` adds TOML tables to the service's spec.
fn swarm(image: &str, replicas: u64, tables: &str) -> Swarm {
    Swarm::of(&format!(
        "{WORLD}\n[[image]]\nref = '{HUB}/job:2'\nbehaviour = 'oneshot'\n\
         [[service]]\nname = 'it'\nimage = '{HUB}/{image}'\npinned = true\nreplicas = {replicas}\n{tables}"
    ))
}

fn one_shot(replicas: u64, restart: &str, on_failure: &str) -> Swarm {
    let tables = format!(
        "[service.spec.TaskTemplate.RestartPolicy]\nCondition = '{restart}'\n\
         [service.spec.UpdateConfig]\nParallelism = 1\nFailureAction = '{on_failure}'\n"
    );
    swarm("job:1", replicas, &tables)
}

async fn update_state(swarm: &Swarm) -> Value {
    let (_, body) = swarm.ask("node-2", Method::GET, "/services/it", &[]).await;
    serde_json::from_str::<Value>(&body).unwrap()["UpdateStatus"]["State"].clone()
}

/// Counts the completed tasks of the service `it` that ran this image.
async fn runs(swarm: &Swarm, image: &str) -> usize {
    let (_, body) = swarm.ask("node-2", Method::GET, "/tasks", &[("filters", r#"{"service":["it"]}"#)]).await;
    let has_image = |task: &Value| task["Spec"]["ContainerSpec"]["Image"].as_str().unwrap().contains(image);
    let tasks: Vec<Value> = serde_json::from_str(&body).unwrap();
    tasks.iter().filter(|task| task["Status"]["State"] == "complete" && has_image(task)).count()
}

#[tokio::test(start_paused = true)]
async fn the_pause_after_a_finished_run_is_no_rollout() {
    for restart in ["none", "on-failure"] {
        let swarm = one_shot(1, restart, "pause");
        let operator = swarm.at("node-1");
        swarm.deploy("it", "job:2");
        sleep(Duration::from_secs(30)).await;
        assert_eq!(update_state(&swarm).await, "paused");
        for verb in [["scale", "it=2"], ["scale", "it=0"], ["restart", "it"], ["rollback", "it"]] {
            let plan = operator.run(&[&verb[..], &["--dry-run", "--json"]].concat()).await.exit(0);
            assert!(!plan.out.contains("rollout-active"), "{restart}: {}", plan.out);
            assert_eq!(plan.out.contains("will-run-again"), verb[0] != "scale", "{restart}: {}", plan.out);
        }
        operator.run(&["scale", "it=0"]).await.exit(0);
        assert!(runs(&swarm, "job:").await <= 2, "nothing ran again");
    }
}

#[tokio::test(start_paused = true)]
async fn slots_that_have_not_run_are_a_rollout_but_can_be_stopped() {
    let swarm = one_shot(4, "none", "pause");
    let operator = swarm.at("node-1");
    swarm.deploy("it", "job:2");
    sleep(Duration::from_secs(30)).await;
    assert!(runs(&swarm, "job:2").await < 4);
    assert!(operator.run(&["scale", "it=5"]).await.exit(1).out.contains("the rollout is paused"));
    operator.run(&["scale", "it=0"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn every_task_of_a_one_shot_runs_once_as_the_plan_says() {
    for (replicas, then) in [(1, "treats exit code 0 as success"), (2, "until every task has run"), (12, "until every")]
    {
        let swarm = one_shot(replicas, "none", "pause");
        let said = swarm.at("node-1").run(&["apply", "it", "--pin", &format!("{HUB}/job:2"), "--ack"]).await.exit(0);
        let forecast = "if a task exits within 5 s, Docker treats that as a failure and pauses";
        assert!(said.out.contains(forecast) && said.out.contains(then), "{}", said.out);
        let replicas = usize::try_from(replicas).unwrap();
        assert_eq!((runs(&swarm, "job:2").await, runs(&swarm, "job:1").await), (replicas, replicas));
    }
}

#[tokio::test(start_paused = true)]
async fn servers_that_end_with_the_new_image_are_not_all_replaced() {
    let swarm = swarm("app:1", 4, "[service.spec.TaskTemplate.RestartPolicy]\nCondition = 'on-failure'\n");
    let pin = format!("{HUB}/job:2");
    let said = swarm.at("node-1").run(&["apply", "it", "--pin", &pin, "--json"]).await.exit(1).json();
    assert!(said["failures"][0]["why"].as_str().unwrap().contains("exited with code 0"), "{said:#}");
    assert!(runs(&swarm, "job:2").await < 4);
    assert_eq!(swarm.tasks(&["it"]).await.len(), 4);
}

#[tokio::test(start_paused = true)]
async fn the_rollback_of_a_one_shot_by_the_engine_is_predicted_and_explained() {
    let swarm = one_shot(1, "none", "rollback");
    let pin = format!("{HUB}/job:2");
    let said = swarm.at("node-1").run(&["apply", "it", "--pin", &pin, "--ack", "--json"]).await.exit(1).json();
    let findings = said["plan"]["findings"].as_array().unwrap();
    let warning = findings.iter().find(|finding| finding["code"] == "update-policy").unwrap();
    assert!(warning["message"].as_str().unwrap().contains("Docker rolls back and runs the old spec"), "{warning}");
    assert_eq!((&warning["severity"], &said["units"]), (&json!("warning"), &json!(["rolled-back"])));
    let why = said["failures"][0]["why"].as_str().unwrap();
    assert!(why.contains("exited with code 0, and Docker treats any exit within 5 s as a failure"), "{why}");
}

#[tokio::test(start_paused = true)]
async fn a_one_shot_is_not_done_before_the_engine_has_judged_it_after_the_delay() {
    let tables = "[service.spec.TaskTemplate.RestartPolicy]\nCondition = 'none'\n\
                  [service.spec.UpdateConfig]\nParallelism = 1\nDelay = 30000000000\nFailureAction = 'rollback'\n";
    let swarm = swarm("job:1", 1, tables);
    let said = swarm
        .at("node-1")
        .run(&["apply", "it", "--pin", &format!("{HUB}/job:2"), "--ack", "--stuck", "3"])
        .await
        .exit(1);
    assert!(
        said.out.contains("exits within 31 s") && said.out.contains("Docker rolled the service back"),
        "{}",
        said.out
    );
}

#[tokio::test(start_paused = true)]
async fn an_update_delay_is_in_the_plan_and_is_not_stuck() {
    let swarm = swarm("app:1", 5, "[service.spec.UpdateConfig]\nParallelism = 2\nDelay = 60000000000\n");
    let operator = swarm.at("node-1");
    let said =
        operator.run(&["apply", "it", "--pin", &format!("{HUB}/app:2"), "--stuck", "3", "--settle", "0"]).await.exit(0);
    assert!(said.out.contains("update delay of 60 s, 2 times: this takes at least 2 min"), "{}", said.out);
    assert!(said.out.contains("the next task follows after the update delay (60 s)"), "{}", said.out);
    assert!((125..150).contains(&said.took.as_secs()), "{:?}", said.took);
    // Docker waits out the delay once more after the last task. That wait must not block other changes.
    assert_eq!(update_state(&swarm).await, "updating");
    sleep(Duration::from_secs(1)).await;
    for verb in [["scale", "it=6"], ["restart", "it"]] {
        let plan = operator.run(&[&verb[..], &["--dry-run", "--verbose"]].concat()).await.exit(0);
        assert!(!plan.out.contains("rollout-active"), "{}", plan.out);
    }
    operator.run(&["rollback", "it", "--stuck", "3"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_delay_does_not_hide_a_task_that_is_stuck() {
    let tables = format!(
        "[service.spec.UpdateConfig]\nParallelism = 1\nDelay = 600000000000\n\
         [[image]]\nref = '{HUB}/app:late'\nbehaviour = 'healthy-after:900'\n"
    );
    let operator = swarm("app:1", 2, &tables).at("node-1");
    let said = operator.run(&["apply", "it", "--pin", &format!("{HUB}/app:late"), "--stuck", "3"]).await.exit(5);
    assert!(said.took < Duration::from_secs(60) && said.out.contains("stuck"), "{:?}: {}", said.took, said.out);
}

#[tokio::test(start_paused = true)]
async fn the_delay_in_a_rollback_by_the_engine_is_not_stuck() {
    let tables = "[service.spec.UpdateConfig]\nParallelism = 1\nDelay = 60000000000\nFailureAction = 'rollback'\n\
                  [service.spec.RollbackConfig]\nParallelism = 1\nDelay = 120000000000\n";
    let operator = swarm("app:1", 2, tables).at("node-1");
    let pin = format!("{HUB}/app:bad");
    let said = operator.run(&["apply", "it", "--pin", &pin, "--ack", "--stuck", "3", "--json"]).await.exit(1).json();
    assert_eq!(said["units"], json!(["rolled-back"]), "{said:#}");
    assert!(said["failures"][0]["why"].as_str().unwrap().ends_with("Docker rolled the service back"), "{said:#}");
}
