//! Tests of the crash statistics that `status` and the console show for a crash loop.

use crate::scripts::keys::Desk;
use crate::scripts::*;

#[tokio::test(start_paused = true)]
async fn a_crash_loop_is_counted_for_the_present_image_only() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let crashes = async |name: &str| -> Value {
        let view = operator.run(&["status", "--json"]).await.json();
        let services = view["services"].as_array().unwrap().clone();
        services.into_iter().find(|service| service["name"] == name).unwrap()["crashes"].clone()
    };
    // Each task lives for 11 s, and is replaced half a second later. Docker keeps four ended tasks.
    let found = crashes("loops").await;
    assert_eq!((&found["count"], &found["exits"]), (&4.into(), &serde_json::json!([1])), "{found:#}");
    let every = found["every_seconds"].as_u64().unwrap();
    assert!((11..=14).contains(&every), "{found:#}");
    assert_eq!(found["is_complete"], false);
    let text = found["text"].as_str().unwrap();
    assert!(text.starts_with("4 crashes in ") && text.ends_with(", exit 1 · at least 4 in the last hour"), "{text}");
    assert_eq!(crashes("shop_a").await, Value::Null);

    // An open console keeps counting, even after Docker has forgotten the tasks.
    let mut desk = Desk::open(&operator, (120, 40));
    desk.pass(120_000, |_| ()).await;
    desk.press("/");
    desk.type_in("loops");
    desk.press("enter g g");
    let text = desk.text();
    let hour = text.split("at least ").nth(1).and_then(|rest| rest.split(' ').next()?.parse::<u64>().ok());
    assert!(hour.is_some_and(|count| count > 9), "{text}");

    let image = swarm.image("app:1").0;
    let said = operator.run(&["apply", "loops", "--pin", &image, "--settle", "0", "--ack"]).await;
    assert_eq!(said.code, Some(0), "{said:?}");
    assert_eq!(crashes("loops").await, Value::Null, "the current image did not crash");
}

#[tokio::test(start_paused = true)]
async fn a_crowded_list_keeps_the_exit_code() {
    // With the possible meanings of exit code 137, the explanation is too long for one line.
    let mut world = format!("{WORLD}\n[[image]]\nref = '{HUB}/app:killed'\nbehaviour = 'exit-after:11:137'\n");
    world.extend((0..30).map(|number| {
        format!(
            "\n[[service]]\nname = 'crowd-with-long-names-{number}'\nimage = '{HUB}/app:killed'\n\
             spec.TaskTemplate.RestartPolicy = {{ Condition = 'any', Delay = 500000000 }}\n"
        )
    }));
    let swarm = Swarm::of(&world);
    let mut desk = Desk::open(&swarm.at("node-1"), (80, 24));
    let rows = |text: &str| -> Vec<String> {
        let lines: Vec<&str> = text.lines().collect();
        let is_row = |pair: &&[&str]| pair[0].contains("✖ crowd-") && pair[0].contains(" crash-loop  ");
        lines.windows(2).filter(is_row).map(|pair| pair[1].to_owned()).collect()
    };
    desk.wait("a page of crashes", 60, |text| rows(text).len() == 6).await;
    let text = desk.text();
    assert!(rows(&text).iter().all(|row| row.contains("exit 137") && !row.contains('…')), "{text}");
}
