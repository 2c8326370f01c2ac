//! How the console shows a change, from the preview to the result.

use super::console::{arrive, open};
use crate::scripts::diagnosis::demo_world::demo;
use crate::scripts::keys::Desk;

const LABELS: [&str; 4] = ["│ Changes ", "│ Impact ", "│ Fixes ", "│ Undo "];
const STAGES: [&str; 4] = ["waiting", "restarting", "watching", "done"];

fn label_lines(text: &str) -> [Option<usize>; 4] {
    LABELS.map(|label| text.lines().position(|line| line.starts_with(label)))
}

/// Applies the displayed plan, and returns every frame until the screen contains `end`.
async fn apply(desk: &mut Desk, end: &str) -> Vec<String> {
    while desk.text().contains("to acknowledge") {
        desk.press("w");
    }
    desk.press("a");
    let mut frames = vec![desk.text()];
    while !frames.last().unwrap().contains(end) {
        desk.pass(200, |desk| frames.push(desk.text())).await;
        assert!(frames.len() < 5000, "{}", desk.text());
    }
    frames.dedup();
    frames
}

#[tokio::test(start_paused = true)]
async fn a_rollback_a_refresh_and_a_drain_have_the_same_rows_at_each_stage() {
    for (name, keys, running) in [
        ("rollback", "R", "restarting on"),
        ("refresh", "u enter", "restarting on"),
        ("drain", "tab down o enter", "moving tasks"),
    ] {
        let (_swarm, operator) = demo();
        let mut desk = arrive(&operator, (80, 24)).await;
        open(&mut desk, keys).await;
        let preview = desk.text();
        let frames = apply(&mut desk, " done ╮").await;
        let lines = label_lines(&preview);
        assert!(lines.iter().all(Option::is_some), "{preview}");
        for frame in &frames {
            assert_eq!(label_lines(frame), lines, "{preview}\n{frame}");
        }
        desk.idle(12).await;
        let running = frames.iter().find(|frame| frame.contains(running)).unwrap();
        insta::assert_snapshot!(name, [preview, running.clone(), desk.text()].join("\n"));
    }
}

#[tokio::test(start_paused = true)]
async fn no_row_and_no_share_of_a_refresh_goes_backwards_and_reminders_come_last() {
    let (_swarm, operator) = demo();
    let mut desk = arrive(&operator, (100, 30)).await;
    open(&mut desk, "u enter down x").await;
    assert!(desk.text().contains("left out") && !desk.text().contains("nothing to do"), "{}", desk.text());
    let mut frames = vec![desk.text()];
    frames.extend(apply(&mut desk, "Refresh: 3 updated").await);

    for name in ["agent", "proxy", "worker"] {
        let stage = |frame: &String| {
            let row = frame.lines().find(|line| line.contains(&format!("  {name} "))).unwrap();
            STAGES.iter().position(|stage| row.contains(stage)).unwrap_or_else(|| panic!("{frame}"))
        };
        let mut stages: Vec<usize> = frames[1..].iter().map(stage).collect();
        stages.dedup();
        assert_eq!(stages, [0, 1, 2, 3], "{name}");
    }
    let share = |frame: &String| frame.split_once(" % ╮")?.0.rsplit(' ').next()?.parse::<u8>().ok();
    let shares: Vec<u8> = frames.iter().filter_map(share).collect();
    assert!(shares.is_sorted() && shares.iter().all(|share| *share <= 100), "{shares:?}");

    let (last, earlier) = frames.split_last().unwrap();
    assert_eq!(last.matches("docker stack deploy").count(), 1, "{last}");
    assert_eq!(
        earlier.iter().find(|frame| frame.contains("docker stack deploy") && !frame.contains("3 updated")),
        None
    );
}

#[tokio::test(start_paused = true)]
async fn the_summary_the_chart_and_the_footer_agree() {
    let (_swarm, operator) = demo();
    let mut desk = arrive(&operator, (100, 30)).await;
    open(&mut desk, "R").await;
    let frames = apply(&mut desk, " done ╮").await;
    let restarting = frames.iter().rfind(|frame| frame.contains("restarting on")).unwrap();
    // The proxy is still failing, but the service that is being rolled back no longer counts.
    assert!(restarting.contains("1 service has been failing") && restarting.contains("▲  updating"), "{restarting}");

    desk.press("esc");
    desk.wait("the proxy's recovery", 300, |text| {
        text.contains("3 of 18 need attention") && !text.contains(" errors ")
    })
    .await;
    open(&mut desk, "d").await;
    let frames = apply(&mut desk, " done ╮").await;
    let restarting = frames.iter().rfind(|frame| frame.contains("restarting on")).unwrap();
    assert!(restarting.contains("1 service is being updated"), "{restarting}");
    desk.idle(3).await;
    assert!(desk.text().contains("nothing to undo") && !desk.text().contains("R roll back"), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn the_page_of_a_node_starts_with_the_tasks_that_its_pane_had() {
    let (_swarm, operator) = demo();
    let mut desk = arrive(&operator, (100, 30)).await;
    open(&mut desk, "tab end").await;
    desk.press("enter");
    assert!(desk.text().contains("Node wrk-1") && desk.text().contains("safe: no swarm tasks"), "{}", desk.text());
}
