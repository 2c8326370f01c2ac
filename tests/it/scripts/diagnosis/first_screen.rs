//! Tests of the demo's incident, from the first screen to the report.

use std::sync::atomic::{AtomicUsize, Ordering};

use ratatui::style::{Color, Modifier};

use super::demo_world::demo;
use crate::scripts::keys::Desk;
use crate::scripts::*;

pub(crate) async fn arrive(operator: &Operator, size: (u16, u16)) -> Desk {
    let mut desk = Desk::over(&[("prod", &operator.given)], size, "");
    desk.wait("both incidents", 10, |text| text.contains("likely breaks") && text.contains("redsi")).await;
    desk.idle(6).await;
    desk
}

pub(crate) fn place(desk: &Desk, text: &str) -> (u16, u16) {
    let found = desk.lines().iter().zip(0..).find_map(|(line, y)| Some((line[..line.find(text)?].chars().count(), y)));
    let (x, y) = found.unwrap_or_else(|| panic!("no {text}:\n{}", desk.text()));
    (x.try_into().unwrap(), y)
}

#[tokio::test(start_paused = true)]
async fn the_list_of_images_never_starts_on_what_is_crashing() {
    let (_swarm, operator) = demo();
    let mut desk = arrive(&operator, (80, 24)).await;
    for key in ["I", "B"] {
        desk.press(key);
        desk.wait("the list", 10, |text| text.contains("2.7.9")).await;
        assert_eq!(place(&desk, "│ 2.8.1").1, place(&desk, "✖ runs now, failing").1);
        place(&desk, "▌2.8.0");
        desk.press("esc");
    }
}

#[tokio::test(start_paused = true)]
async fn a_held_cursor_key_reads_no_log_of_the_rows_that_it_passes() {
    let (swarm, _) = demo();
    let opened = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&opened);
    let operator = swarm.behind("mgr-1", move |call, when| {
        count.fetch_add(usize::from(call.path.ends_with("/logs") && when == When::Before), Ordering::SeqCst);
        Act::Pass
    });
    let mut desk = arrive(&operator, (120, 50)).await;
    let logs = || opened.load(Ordering::SeqCst);
    let before = logs();
    for key in ["j"; 9].into_iter().chain(["k"; 7]) {
        desk.press(key);
        desk.pass(50, |_| ()).await;
    }
    assert_eq!(logs(), before);
    desk.wait("the log of the row on which it rests", 5, |text| {
        text.contains("├ shop_agent") && text.contains("ready to serve")
    })
    .await;
    assert!((1..=2).contains(&(logs() - before)), "{}", logs() - before);
}

#[tokio::test(start_paused = true)]
async fn the_selection_keeps_its_colours_and_a_standalone_service_is_not_indented() {
    let (_swarm, operator) = demo();
    let desk = arrive(&operator, (200, 60)).await;
    let ((bar, y), cells) = (place(&desk, "▌"), desk.buffer());
    let row: Vec<_> = (bar..bar + 60).map(|x| &cells[(x, y)]).collect();
    assert!(row.iter().all(|cell| cell.bg == Color::Indexed(237) && !cell.modifier.contains(Modifier::REVERSED)));
    assert!(row.iter().any(|cell| cell.fg == Color::Indexed(210)) && row.iter().all(|cell| cell.fg != Color::Reset));
    assert_eq!(place(&desk, "▾ shop").0, place(&desk, "● cron-box").0);
    assert_eq!(place(&desk, "● cart").0, place(&desk, "● cron-box").0 + 2);
}

#[tokio::test(start_paused = true)]
async fn the_pane_has_the_last_output_or_the_live_log_and_errors_are_red() {
    let (_swarm, operator) = demo();
    let mut desk = arrive(&operator, (120, 40)).await;
    assert!(place(&desk, "├ shop_api").1 < place(&desk, "Node.js v").1);
    let footer = desk.lines().pop().unwrap();
    assert!(footer.starts_with(" R roll back to 2.8.0  l logs  I image"), "{footer}");
    desk.press("l");
    desk.wait("the log", 10, |text| text.contains("Error: getaddrinfo")).await;
    let colours = ["Error: getaddrinfo", "starting registry"].map(|text| desk.buffer()[place(&desk, text)].fg);
    assert_eq!(colours, [Color::Red, Color::Reset]);
    desk.press("esc j j");
    desk.wait("the log of the next service", 10, |text| {
        text.contains("├ shop_agent") && text.contains("ready to serve")
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_plan_keeps_its_sources_digests_and_codes_one_key_away() {
    let (_swarm, operator) = demo();
    let mut desk = arrive(&operator, (120, 40)).await;
    desk.press("R");
    desk.wait("the plan", 10, |text| text.contains("preview")).await;
    let brief = [desk.text(), operator.run(&["rollback", "shop_api", "--dry-run"]).await.out];
    desk.press("D");
    let full = [desk.text(), operator.run(&["rollback", "shop_api", "--dry-run", "--verbose"]).await.out];
    // The console shows the stack file reminder only with the outcome, but the command shows it in the plan.
    for ((brief, full), reminders) in brief.iter().zip(&full).zip([0, 1]) {
        assert!(brief.contains("2.8.1 → 2.8.0") && !brief.contains("hint:"), "{brief}");
        assert_eq!(brief.matches("in your stack file too").count(), reminders, "{brief}");
        for detail in ["previous spec", "@", "will-be-overwritten"] {
            assert!(!brief.contains(detail) && full.contains(detail), "{detail}:\n{brief}\n{full}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_second_acknowledgement_says_that_it_takes_the_first_back() {
    let (_swarm, operator) = demo();
    let mut desk = arrive(&operator, (80, 24)).await;
    desk.key_in("/support\nR");
    desk.wait("the warning", 10, |text| text.contains("preview") && text.contains("to acknowledge")).await;
    desk.press("w w");
    assert!(desk.text().contains("acknowledgement withdrawn"), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn the_handover_has_the_cause_of_a_failed_change_once_and_status_has_drift() {
    let (swarm, operator) = demo();
    let image = |name: &str| format!("{}/{name}", swarm_sim::HUB);
    operator
        .run(&["apply", "shop", "--ack", "--pin", &format!("mail={}", image("metrics/board:11.2.0-rc1"))])
        .await
        .exit(1);
    operator.run(&["scale", "shop_docs=0", "--ack"]).await.exit(0);
    let report = swarm.at("mgr-2").run(&["report"]).await.out;
    let failed: Vec<_> = report.lines().filter(|line| line.contains("(failed)")).collect();
    assert!(
        matches!(failed[..], [line] if line.contains("cause: shop_mail: ") && line.contains("(exit 1)")),
        "{report}"
    );
    assert!(report.contains("- scaled to 0: shop_docs"), "{report}");

    operator.run(&["apply", "shop", "--ack", "--pin", &format!("worker={}", image("shop/worker:2.8.1"))]).await.exit(0);
    swarm
        .sim
        .with(|world| swarm_sim::edit_service(world, "shop_worker", Some(&image("shop/worker:2.7.9")), None))
        .unwrap();
    tokio::time::sleep(Duration::from_secs(60)).await;
    let status = operator.run(&["status", "shop_worker"]).await.exit(0);
    assert!(
        status.out.contains(&format!("drift: the pinned image is {}", image("shop/worker:2.8.1"))),
        "{}",
        status.out
    );
    let hint: Vec<_> = status.err.split('`').nth(1).unwrap().split(' ').skip(1).take(3).collect();
    assert!(operator.run(&hint).await.exit(5).has("shop_api: still failing"));
    assert!(operator.run(&["status", "shop_worker", "--json"]).await.json()["services"][0]["drifted_from"].is_null());
}

#[tokio::test(start_paused = true)]
async fn a_shell_goes_by_the_setting_and_read_only_mode_has_none() {
    use pinnace_tui::action::Action;
    use pinnace_tui::app::resolve;
    use pinnace_tui::screens::Intent;
    let (_swarm, operator) = demo();
    for (settings, is_offered) in [("node_host = 'ssh://ops@{hostname}.lan'", true), ("read_only = true", false)] {
        let mut desk = Desk::configured(&operator.given, (200, 60), settings);
        desk.wait("the list", 10, |text| text.contains("shop")).await;
        desk.key_in("/shop_mail\n");
        desk.press("enter");
        desk.wait("its task", 10, |text| text.contains("● running")).await;
        assert_eq!(desk.text().contains("s shell"), is_offered, "{}", desk.text());
        match resolve(&desk.state(), Action::Shell) {
            Ok(Intent::Shell(words)) => assert!(is_offered && words[2].starts_with("ssh://ops@mgr-"), "{words:?}"),
            other => assert!(!is_offered, "{other:?}"),
        }
    }
}
