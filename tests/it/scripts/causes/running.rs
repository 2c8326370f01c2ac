//! Tests of services that have a problem even though their tasks are running.

use super::*;
use crate::scripts::keys::Desk;

async fn logging(line: &str) -> Incident {
    let mut incident = Incident::of(SHOP);
    incident.edit_container("shop_docs", &json!({ "Env": [format!("SIM_LOGS={line}")] }));
    pass(60).await;
    incident
}

#[tokio::test(start_paused = true)]
async fn a_row_shows_errors_without_a_key_until_they_end() {
    let mut incident = logging("ERROR no such table").await;
    let mut desk = Desk::open(&incident.swarm.at("node-1"), (80, 24));
    desk.wait("the error", 5, |text| text.contains("  no such table, since the last deploy")).await;
    incident.edit_container("shop_docs", &json!({ "Env": [] }));
    desk.wait("its end", 90, |text| text.contains("services healthy")).await;
}

#[tokio::test(start_paused = true)]
async fn json_lines_show_their_message_and_one_key_the_raw_line() {
    let incident = logging(r#"{"level":50,"time":1,"pid":7,"msg":"cart is gone","order":12}"#).await;
    let mut desk = Desk::open(&incident.swarm.at("node-1"), (120, 40));
    desk.wait("the row", 5, |text| text.contains("cart is gone")).await;
    desk.press("l");
    desk.wait("the message", 10, |text| text.contains("ERROR cart is gone  order=12") && !text.contains("pid")).await;
    desk.press("J");
    assert!(desk.text().contains(r#"{"level":50,"time":1,"pid":7,"#), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn a_large_stack_costs_sixty_logs_and_names_the_rest() {
    let mut world = SHOP.to_owned();
    for nth in 0..78 {
        writeln!(world, "[[service]]\nlike = 'shop'\nstack = 'big'\nname = 'big_s{nth}'").unwrap();
    }
    let incident = Incident::of(&world);
    for verb in ["why", "status", "report"] {
        let operator = incident.swarm.at("node-1");
        let view = operator.run(&[verb, "big", "--json"]).await.exit(0).json();
        assert_eq!(view["unread_logs"].as_array().unwrap().len(), 18, "{verb}");
    }
}

#[tokio::test(start_paused = true)]
async fn one_key_moves_a_database_back_to_its_data() {
    let mut incident = Incident::of(SHOP);
    incident
        .edit_container(REDIS, &json!({ "Mounts": [{ "Type": "volume", "Source": "shop_data", "Target": "/data" }] }));
    for client in [WEB, API, WORKER] {
        incident.scale(client, 0);
    }
    pass(3600).await;
    let operator = incident.swarm.at("node-3");
    let host = async || operator.run(&["top", REDIS, "--json"]).await.json()["services"][0]["tasks"][0]["node"].clone();
    let home = host().await;
    for action in ["drain", "activate"] {
        operator.run(&["node", action, home.as_str().unwrap(), "--ack=data-stays:shop_redis"]).await.exit(0);
    }
    pass(60).await;
    assert_ne!(host().await, home);

    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the offer", 10, |text| text.contains("back to the node with its data")).await;
    desk.press("e");
    desk.wait("the line", 10, |text| text.contains("a placement constraint")).await;
    desk.press("enter");
    desk.wait("the warning", 10, |text| text.contains("returns to its older data") && text.contains("preview")).await;
    desk.press("w a");
    desk.type_in(REDIS);
    desk.press("enter");
    desk.wait("the outcome", 120, |text| text.contains("Done.")).await;
    assert_eq!(host().await, home);
    assert_eq!(operator.run(&["status", REDIS, "--json"]).await.json()["services"][0]["concerns"], Value::Null);
}

#[tokio::test(start_paused = true)]
async fn a_folded_stack_shows_its_errors_and_the_next_trouble_key_leads_there() {
    let mut world = SHOP.to_owned();
    for (stack, nth) in ["a", "b", "c", "z"].into_iter().flat_map(|stack| (0..5).map(move |nth| (stack, nth))) {
        writeln!(world, "[[service]]\nlike = 'shop'\nstack = '{stack}'\nname = '{stack}_{stack}{nth}'").unwrap();
    }
    let mut incident = Incident::of(&world);
    incident.edit_container("z_z3", &json!({ "Env": ["SIM_LOGS=ERROR no such table"] }));
    pass(3600).await;
    let mut desk = Desk::open(&incident.swarm.at("node-1"), (80, 24));
    desk.wait("the error", 45, |text| text.contains("no such table") && !text.contains("pending")).await;
    desk.press("end n");
    assert!(desk.lines().iter().any(|line| line.contains('▌') && line.contains("z3")), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn errors_about_a_server_that_is_down_lead_to_its_cause() {
    let mut incident = logging("Error: connect ECONNREFUSED redis:6379").await;
    incident.deploy(REDIS, CRASHING);
    pass(20).await;
    let operator = incident.swarm.at("node-1");
    let view = operator.run(&["why", "shop_docs", "--json"]).await.exit(0).json();
    assert_eq!(view["services"][0]["next"]["command"], "pinnace rollback shop_redis");
    assert_eq!(first_suspect(&diagnosis(&operator, REDIS).await), ["deploy", REDIS]);
}

#[tokio::test(start_paused = true)]
async fn a_new_service_in_the_stack_is_a_recent_change() {
    let incident = logging("ERROR too many connections").await;
    let (_, image) = incident.swarm.image("app:1.0.0");
    let spec = json!({
        "Name": "shop_export",
        "Labels": { "com.docker.stack.namespace": "shop" },
        "TaskTemplate": { "ContainerSpec": { "Image": image } },
    });
    incident.swarm.sim.with(|world| world.create_service(&spec, None)).unwrap();
    pass(60).await;
    let said = incident.swarm.at("node-1").run(&["why", "shop_docs"]).await;
    assert!(said.has("shop_export was created") && !said.has("shop_api was created"));
}

#[tokio::test(start_paused = true)]
async fn any_single_replica_that_has_left_its_volume_is_marked() {
    let of_stack = json!({ "Labels": { "com.docker.stack.namespace": "shop" } });
    let volume = json!({ "Type": "volume", "Source": "shop_data", "Target": "/data", "VolumeOptions": of_stack });
    let bind = |target: &str| json!({ "Type": "bind", "Source": "/tmp", "Target": target });
    for (mount, state) in [(volume, "moved"), (bind("/data"), "moved"), (bind("/var/cache/app"), "ok")] {
        let mut incident = Incident::of(SHOP);
        incident.edit_container("shop_docs", &json!({ "Mounts": [mount] }));
        pass(3600).await;
        let operator = incident.swarm.at("node-3");
        let home =
            operator.run(&["top", "shop_docs", "--json"]).await.json()["services"][0]["tasks"][0]["node"].clone();
        incident.swarm.fault(Fault::Node { name: home.as_str().unwrap().into(), to: "drain".into() });
        pass(60).await;
        let status = operator.run(&["status", "shop_docs", "--json"]).await.exit((state == "moved").into()).json();
        assert_eq!(status["services"][0]["summary"]["state"], state);
    }
}
