//! Tests of probes, sent from a helper job or to a port on a node.

use super::*;

const PROBE: [&str; 2] = ["--probe", "http://:8080/healthz"];

#[tokio::test(start_paused = true)]
async fn with_a_probe_one_task_goes_first_and_no_key_is_needed() {
    let labelled = format!("{NETWORK}labels = {{ 'pinnace.probe' = 'tcp://:8080' }}\n");
    for (more, options, bad, why) in
        [(NETWORK, &PROBE[..], "500", "status 500"), (&labelled, &[], "silent", "no answer")]
    {
        let swarm = shop(more);
        let (before, others) = (policies(&swarm).await, running(&swarm, "1").await);
        says(
            &apply(&swarm.at("node-1"), bad, &[options, &["--stuck", "20"]].concat()).await.exit(1),
            &format!("on a new task: {why}"),
        );
        let now = running(&swarm, "1").await;
        assert_eq!((now.len(), others.iter().filter(|task| now.contains(task)).count()), (6, 5));

        let said = apply(&swarm.at("node-1"), "2", options).await.exit(0);
        assert!(
            said.out.contains("shop_web: stayed up for 10 s; no health check")
                && said.out.contains("8080")
                && said.out.contains(" passed")
        );
        assert_eq!((running(&swarm, "2").await.len(), jobs(&swarm).await, policies(&swarm).await), (6, 0, before));
    }
}

#[tokio::test(start_paused = true)]
async fn without_a_canary_the_probe_is_asked_after_the_update() {
    let swarm = shop(
        "spec.EndpointSpec.Ports = [{ Protocol = 'tcp', TargetPort = 8080, PublishedPort = 8081, PublishMode = 'host' }]\n",
    );
    meddle(&swarm, "shop_web", |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(1));
    pass(60).await;
    let operator = swarm.at("node-1");
    says(&apply(&operator, "500", &PROBE).await.exit(1), "status 500");
    assert_eq!(running(&swarm, "1").await.len(), 1);
    apply(&operator, "2", &PROBE).await.exit(0);
    assert!(operator.writes().iter().all(|call| !call.creates_service()), "a port needs no job");
}

#[tokio::test(start_paused = true)]
async fn a_probe_that_decides_nothing_holds() {
    // The old tasks fail the probe in the same way.
    let swarm = shop(&format!("{NETWORK}spec.TaskTemplate.ContainerSpec.Env = ['SIM_BEHAVIOUR=answers:404']\n"));
    says(&apply(&swarm.at("node-1"), "2", &PROBE).await.exit(5), "the old tasks fail it too (status 404)");
    says(&resume(&swarm.at("node-2"), "shop", &["--continue"]).await.exit(0), "probe inconclusive");

    // No simulated registry has the default probe image.
    let swarm = shop(NETWORK);
    let said =
        swarm.at("node-1").run(&["apply", "shop", &format!("--pin=web={HUB}/app:2"), PROBE[0], PROBE[1]]).await.exit(5);
    says(&said, "the probe cannot run: the helper service does not work with `probe_image` busybox");
    assert_eq!((running(&swarm, "2").await.len(), jobs(&swarm).await), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn a_probe_that_cannot_work_is_named_in_the_plan() {
    says(
        &apply(&shop("").at("node-1"), "2", &PROBE).await.exit(1),
        "error no-probe: shop_web: http://:8080/healthz cannot be reached",
    );
    says(&apply(&shop("").at("node-1"), "2", &["--probe", "web:80"]).await.exit(2), "is neither");
    let operator = shop("labels = { 'pinnace.probe' = 'http://:80a/' }\n").at("node-1");
    says(&apply(&operator, "2", &[]).await.exit(0), "warning no-probe: shop_web: `pinnace.probe`: `80a` is not a port");
    assert!(!apply(&operator, "1", &["--probe", "off"]).await.exit(0).out.contains("no-probe"));
}

#[tokio::test(start_paused = true)]
async fn only_a_build_that_passes_its_probe_is_recorded() {
    let swarm = shop(&format!("{NETWORK}labels = {{ 'pinnace.probe' = 'http://:8080/healthz' }}\n"));
    let operator = swarm.at("node-1");
    let config = operator.home().join("config.toml");
    std::fs::write(&config, format!("probe_image = '{HUB}/busybox:1'\n")).unwrap();
    for (tag, recorded, unstable) in [("500", 0, json!(["shop_web"])), ("2", 1, json!([]))] {
        let image = swarm.image(&format!("app:{tag}")).1;
        meddle(&swarm, "shop_web", |spec| spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(image));
        pass(120).await;
        let told =
            operator.run(&["record", "shop_web", "--json", "--config", config.to_str().unwrap()]).await.exit(0).json();
        assert_eq!(
            (told["recorded"].as_array().unwrap().len(), &told["unstable"], jobs(&swarm).await),
            (recorded, &unstable, 0)
        );
    }
}

#[tokio::test(start_paused = true)]
async fn check_names_a_misspelled_probe() {
    let operator = shop("labels = { 'pinnace.prob' = 'tcp://:80' }\n").at("node-1");
    says(&operator.run(&["check", "shop"]).await.exit(0), "warning label-ignored");
}
