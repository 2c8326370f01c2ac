//! Tests of pulling the new image before any task is stopped.

use super::*;

const DATABASE: &str =
    "spec.TaskTemplate.ContainerSpec.Env = ['PGDATA=/data']\nlabels = { 'pinnace.data' = 'disposable' }\n";

#[tokio::test(start_paused = true)]
async fn each_node_pulls_before_the_first_update() {
    let swarm = shop("");
    let operator = swarm.at("node-1");
    let said = apply(&operator, "2", &["--pull-first", "--verbose", &format!("--pin=api={HUB}/app:2")]).await.exit(0);
    for text in [
        "images are pulled on 3 nodes before any task stops",
        "pulling on node-1, node-2, node-3",
        "pulled in advance on 3 nodes",
    ] {
        says(&said, text);
    }
    let order: Vec<bool> = operator
        .writes()
        .iter()
        .filter(|call| call.creates_service() || call.service().is_some())
        .map(Call::creates_service)
        .collect();
    assert_eq!((order, jobs(&swarm).await), (vec![true, true, true, false, false], 0));
}

#[tokio::test(start_paused = true)]
async fn an_image_that_cannot_be_pulled_stops_no_task() {
    let api = format!("--pin=api={HUB}/app:2");
    for (more, options) in [("", &["--pull-first", "--on-failure", "continue", &api][..]), (DATABASE, &[])] {
        let swarm = shop(more);
        let (tasks, operator) = (swarm.tasks(&["shop_web", "shop_api"]).await, swarm.at("node-1"));
        says(&apply(&operator, "no-layer", options).await.exit(1), "cannot pull the image");
        assert_eq!((swarm.tasks(&["shop_web", "shop_api"]).await, jobs(&swarm).await), (tasks, 0));
        assert!(operator.writes().iter().all(|call| call.service().is_none()));
    }
}

#[tokio::test(start_paused = true)]
async fn a_database_goes_on_where_no_job_can_be_made_and_a_rollback_never_pulls() {
    let swarm = shop(DATABASE);
    let filtered = swarm.filtered("node-1", |call| call.creates_service().then_some((403, "forbidden")));
    says(&apply(&filtered, "2", &["--pull-first"]).await.exit(1), "cannot start a helper service to pull the image");
    says(&apply(&filtered, "2", &[]).await.exit(0), "the image was not pulled in advance");
    let operator = swarm.at("node-1");
    says(
        &operator.run(&["rollback", "shop_web", "--pull-first", "--ack"]).await.exit(0),
        "a rollback does not wait for a pull",
    );
    apply(&operator, "2", &["--no-pull-first"]).await.exit(0);
    assert!(!operator.writes().iter().any(Call::creates_service));
}
