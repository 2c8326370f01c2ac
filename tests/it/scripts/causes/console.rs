//! Tests of how the console presents a cause in its rows, footer and keys.

use super::*;
use crate::scripts::keys::Desk;

pub(super) async fn open(incident: &Incident, words: &str) -> (Operator, Desk) {
    let operator = incident.swarm.at("node-1");
    let mut desk = Desk::open(&operator, (160, 50));
    desk.wait(words, 10, |text| text.contains(words)).await;
    (operator, desk)
}

fn filter(desk: &mut Desk, text: &str) {
    desk.press("/");
    desk.type_in(text);
    desk.press("enter");
}

pub(super) async fn wait_for_footer(desk: &mut Desk, words: &str) {
    desk.wait(words, 10, |text| text.lines().last().is_some_and(|footer| footer.contains(words))).await;
}

#[tokio::test(start_paused = true)]
async fn a_lack_of_memory_offers_the_limit() {
    let mut incident = Incident::of(SHOP);
    injection::Cause::LowerLimit.inject(&mut incident, "shop_files").await;
    pass(30).await;
    let (operator, mut desk) = open(&incident, "ran out of memory").await;
    wait_for_footer(&mut desk, "e env, limits").await;
    desk.press("e");
    desk.wait("the line", 10, |text| text.contains("the new memory limit")).await;
    desk.key_in("512M\n");
    desk.wait("the plan", 10, |text| text.contains("64 MiB → 512 MiB") && text.contains("preview")).await;
    desk.press("w a");
    desk.wait("the outcome", 120, |text| text.contains("Done.")).await;
    operator.run(&["status", "shop_files"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn the_root_stands_above_its_victims_and_names_them() {
    let incident = Incident::deaf_redis().await;
    incident.swarm.sim.with(|world| world.remove_service(WEB)).unwrap();
    let (_operator, desk) = open(&incident, "likely breaks api, worker").await;
    let text = desk.text();
    let first = text.lines().find(|line| [" redis  ", " api  ", " worker  "].iter().any(|name| line.contains(name)));
    assert!(first.is_some_and(|row| row.contains(" redis  ")), "{text}");
}

#[tokio::test(start_paused = true)]
async fn a_victim_and_its_stack_offer_the_way_back_of_the_root() {
    for (shown, keys) in [(API, "G"), ("shop_", "g g")] {
        let incident = Incident::deaf_redis().await;
        let clients = incident.swarm.specs(&[API, WORKER]).await;
        let (_operator, mut desk) = open(&incident, "likely breaks").await;
        filter(&mut desk, shown);
        desk.press(keys);
        wait_for_footer(&mut desk, "R roll back redis").await;
        desk.press("R");
        desk.wait("the plan", 10, |text| text.contains("preview") && text.contains("acknowledge")).await;
        desk.press("w a");
        desk.wait("the outcome", 120, |text| text.contains("Done.")).await;
        assert_eq!(incident.swarm.tasks(&[REDIS]).await[0].2, incident.swarm.image("redis:1.0.0").1);
        assert_eq!(incident.swarm.specs(&[API, WORKER]).await, clients);
        desk.press("esc");
        desk.wait("the victim's recovery", 10, |text| text.contains("up-again") && !text.contains("crash-loop")).await;
        let lines = desk.lines();
        let mut places = lines
            .iter()
            .zip(0..)
            .skip(1)
            .filter_map(|(line, y)| Some((line[..line.find("up-again")?].chars().count(), y)));
        let (x, y) = places.next().unwrap();
        let cell = &desk.buffer()[(u16::try_from(x).unwrap(), y)];
        let amber = if cell.bg == ratatui::style::Color::Reset { 136 } else { 221 };
        assert_eq!(cell.fg, ratatui::style::Color::Indexed(amber));
    }
}

#[tokio::test(start_paused = true)]
async fn a_victim_shows_its_last_words_and_offers_to_start_a_root_that_was_scaled_to_zero() {
    let mut incident = Incident::of(SHOP);
    incident.scale(REDIS, 0);
    pass(30).await;
    let (_operator, mut desk) = open(&incident, "likely breaks").await;
    filter(&mut desk, API);
    desk.press("G");
    desk.wait("the last words", 10, |text| text.contains("ENOTFOUND")).await;
    wait_for_footer(&mut desk, "R roll back redis").await;
    desk.press("R");
    desk.wait("the plan", 10, |text| text.contains("preview")).await;
    desk.press("w a");
    desk.wait("the outcome", 120, |text| text.contains("Done.")).await;
    assert_eq!(incident.swarm.tasks(&[REDIS]).await.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_suspect_node_can_be_paused_or_drained_from_its_row_and_from_its_victim() {
    let incident = Incident::on_node_3("crashing").await;
    for is_on_victim in [true, false] {
        let (_operator, mut desk) = open(&incident, "tasks fail").await;
        if is_on_victim {
            filter(&mut desk, "shop_agent");
        }
        // A node that needs attention is listed first.
        desk.press(if is_on_victim { "G o" } else { "tab G o" });
        let text = desk.text();
        assert!(text.lines().any(|line| line.contains('╭') && line.contains("node-3")), "{text}");
        assert!(text.contains("pause") && text.contains("drain"), "{text}");
        desk.press("enter");
        desk.wait("the plan of the pause, which the diagnosis advises", 10, |text| {
            text.contains("receives no new ones")
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn nothing_advises_moving_tasks_onto_a_suspect_node() {
    let mut incident = Incident::on_node_3("drain").await;
    incident.scale("blog_site", 6);
    pass(30).await;
    incident.set_node_3("active");
    pass(600).await;
    let (_operator, mut desk) = open(&incident, "services healthy").await;
    desk.press("tab");
    desk.wait("the advice, while the node is well", 30, |text| text.contains("unevenly")).await;
    incident.set_node_3("crashing");
    desk.wait("a suspect node, and no advice", 90, |text| text.contains("tasks fail") && !text.contains("unevenly"))
        .await;
}

#[tokio::test(start_paused = true)]
async fn a_crash_loop_shows_its_key_everywhere_and_never_looks_pending() {
    let mut incident = Incident::of(SHOP);
    incident.deploy(WORKER, CRASHING);
    pass(20).await;
    let mut desk = Desk::open(&incident.swarm.at("node-1"), (100, 36));
    desk.wait("the cause", 10, |text| text.contains("likely: the last deploy")).await;
    for _ in 0..300 {
        desk.pass(100, |_| ()).await;
        assert!(!["\n W why", "up-again"].iter().any(|word| desk.text().contains(word)), "{}", desk.text());
    }
    for keys in ["", "enter"] {
        desk.press(keys);
        let text = desk.text();
        assert!(text.contains("R  Roll back to 1.0.0") && !text.contains("pinnace rollback"), "{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_bad_deploy_is_blamed_although_a_long_run_ended_just_before_it() {
    let mut incident = Incident::of(SHOP);
    pass(700).await;
    incident.swarm.sim.with(|world| world.crash_tasks(WORKER));
    pass(10).await;
    incident.deploy(WORKER, CRASHING);
    pass(12).await;
    open(&incident, "likely: the last deploy").await;
}

#[tokio::test(start_paused = true)]
async fn a_harmless_deploy_is_not_blamed_for_the_one_before_it() {
    let mut incident = Incident::of(SHOP);
    incident.swarm.sim.with(|world| world.remove_service(WEB)).unwrap();
    incident.deploy(API, CRASHING);
    pass(12).await;
    incident.edit_container(API, &json!({ "Dir": "/srv" }));
    pass(12).await;
    let (_operator, mut desk) = open(&incident, "│ cause ").await;
    desk.press("enter");
    // Docker still has the earlier failed tasks in the first round, but not in the second.
    for seconds in [1, 60] {
        desk.pass(seconds * 1000, |_| ()).await;
        assert!(
            desk.text().contains("unknown. The service was already failing before the last deploy."),
            "{}",
            desk.text()
        );
    }
    assert!(!desk.text().contains("Roll back to"), "{}", desk.text());
    desk.press("B");
    desk.wait("the revisions", 10, |text| text.contains("Image of")).await;
    assert_eq!(
        desk.lines().iter().filter(|row| row.contains("✖ runs now, failing") || row.contains("✖ failed")).count(),
        2,
        "{}",
        desk.text()
    );
}

#[tokio::test(start_paused = true)]
async fn a_new_service_that_worked_is_not_blamed_once_its_first_task_is_forgotten() {
    for (seconds, is_blamed) in [(0, true), (18, false)] {
        let mut incident = Incident::of(SHOP);
        for other in ["shop_agent", "shop_docs", "shop_files", "blog_site", "blog_redis", WORKER, WEB, API, REDIS] {
            incident.swarm.sim.with(|world| world.remove_service(other)).unwrap();
        }
        incident.create_on_node_3("new");
        pass(seconds).await;
        incident.set_node_3("crashing");
        pass(8).await;
        let (_operator, mut desk) = open(&incident, "│ cause ").await;
        desk.pass(60_000, |_| ()).await;
        assert_eq!(desk.text().contains("service's spec or image"), is_blamed, "{}", desk.text());
    }
}
