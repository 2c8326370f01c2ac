//! Tests that unparsable entries in Docker's lists are counted, and that the output then never looks complete.

use crate::scripts::keys::Desk;
use crate::scripts::*;

#[tokio::test(start_paused = true)]
async fn what_cannot_be_read_is_counted_and_shown() {
    let names = ["a", "b", "c"].map(|name| format!("[[service]]\nname = '{name}'\nimage = '{HUB}/app:1'\n"));
    let head = format!(
        "[[node]]\nname = 'node-1'\nmanager = true\n[[registry]]\nname = '{HUB}'\n[[image]]\nref = '{HUB}/app:1'\n"
    );
    let swarm = Swarm::of(&(head + &names.concat()));
    swarm.at("node-1").run(&["status"]).await.exit(0);
    let (_, body) = swarm.ask("node-1", Method::GET, "/services", &[("status", "true")]).await;
    let mut services: Vec<Value> = serde_json::from_str(&body).unwrap();
    for service in services.iter_mut().take(2) {
        service["Spec"]["Name"] = Value::Null;
    }
    let (all, body) = (services.len(), serde_json::to_string(&services).unwrap());
    // Leak the body, because the filter's responses are static strings.
    let body: &'static str = body.leak();
    let operator = swarm.filtered("node-1", move |call| call.path.ends_with("/services").then_some((200, body)));
    let said = operator.run(&["status"]).await.exit(1);
    assert!(said.out.contains("2 services could not be read"), "{}", said.out);
    let status = operator.run(&["status", "--json"]).await.exit(1).json();
    assert_eq!(status["services"].as_array().unwrap().len(), all - 2);
    assert_eq!(status["unreadable"], serde_json::json!(["2 services could not be read"]));
    let desk = &mut Desk::open(&operator, (120, 40));
    desk.wait("the banner", 30, |text| text.contains("2 services could not be read")).await;
}
