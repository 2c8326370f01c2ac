//! Takes the pictures of the README and the manual from the demo. `UPDATE=1` writes them.

mod contrast;
mod svg;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Color, Modifier, Style};

use super::diagnosis::demo_world::demo;
use super::diagnosis::first_screen::{arrive, place};
use crate::scripts::keys::Desk;
use crate::scripts::*;

const SIZE: (u16, u16) = (100, 26);

fn folder() -> std::path::PathBuf {
    crate::sources::root().join("screenshots")
}

/// Opens the console on a demo in which only the shop is in trouble.
async fn arrive_at_one_incident(operator: &Operator) -> Desk {
    operator.run(&["node", "activate", "wrk-1"]).await.exit(0);
    super::databases::pass(120).await;
    let mut desk = Desk::over(&[("prod", &operator.given)], SIZE, "");
    let is_settled =
        |text: &str| text.contains("redsi") && !text.contains("up-again") && !text.contains("not checked yet");
    desk.wait("one incident", 600, is_settled).await;
    desk.idle(6).await;
    desk
}

#[tokio::test(start_paused = true)]
async fn the_first_screen_and_the_chart() {
    let (_swarm, operator) = demo();
    let mut desk = arrive(&operator, SIZE).await;
    desk.wait("all logs", 120, |text| !text.contains("not checked yet")).await;
    assert!(place(&desk, "likely: the last deploy").1 < place(&desk, "R  Roll back to 2.8.0").1);
    compare_picture("demo", &desk);
    desk.press("W");
    desk.wait("the chart", 10, |text| text.contains("LAST MINUTE") && text.contains("requests fail")).await;
    assert!(desk.lines().iter().filter(|line| line.contains('▅')).count() >= 6, "{}", desk.text());
    compare_picture("chart", &desk);
}

#[tokio::test(start_paused = true)]
async fn a_rollback() {
    let (_swarm, operator) = demo();
    let mut desk = arrive_at_one_incident(&operator).await;
    let mut frames = vec![(captioned(&desk, "", "A service crashes, and the pane says why."), 4)];
    desk.press("R");
    desk.wait("the plan and its chart", 10, |text| text.contains("preview") && text.contains('▅')).await;
    assert!(desk.text().contains("been failing since"), "{}", desk.text());
    compare_picture("plan", &desk);
    frames.push((captioned(&desk, "R", "plans the rollback. Nothing has changed yet."), 4));
    desk.press("a");
    for (stage, seconds) in [("restarting on", 1), ("watching", 2), ("Done.", 2)] {
        desk.wait(stage, 60, |text| text.contains(stage)).await;
        if stage == "watching" {
            desk.idle(3).await;
            compare_picture("change", &desk);
        }
        frames.push((captioned(&desk, "a", "applies it, and watches the new task."), seconds));
    }
    desk.idle(90).await;
    assert!(desk.text().contains("no service needs attention") && desk.text().contains(" requests"), "{}", desk.text());
    frames.push((captioned(&desk, "", "The chart shows that requests are served again."), 4));
    compare_file("demo-incident", &svg::animation(&frames, &svg::TERMINALS[0]));

    desk.press("esc");
    let is_green = |text: &str| text.contains("18 services healthy") && text.contains("GET /api/");
    desk.wait("the healthy swarm", 120, is_green).await;
    assert!(!desk.text().contains('✖'), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn a_drain() {
    let (_swarm, operator) = demo();
    operator.run(&["rollback", "shop_api"]).await.exit(0);
    let mut desk = Desk::over(&[("prod", &operator.given)], SIZE, "");
    desk.wait("the list", 10, |text| text.contains("shop")).await;
    desk.press("tab");
    move_to(&mut desk, "mgr-3");
    desk.press("o enter");
    desk.wait("the plan", 10, |text| text.contains("Drain mgr-3") && text.contains("preview")).await;
    desk.idle(3).await;
    compare_picture("drain", &desk);
}

/// Moves the cursor down to the row with this name.
fn move_to(desk: &mut Desk, name: &str) {
    while !desk.lines().iter().any(|line| line.contains('▌') && line.contains(&format!(" {name} "))) {
        let before = desk.text();
        desk.press("down");
        assert_ne!(desk.text(), before, "no row of {name}");
    }
}

/// Returns the screen with a caption below, which shows the last key pressed and `text`.
fn captioned(desk: &Desk, key: &str, text: &str) -> Buffer {
    let mut buffer = desk.buffer();
    buffer.resize(Rect { height: buffer.area.height + 2, ..buffer.area });
    let key = if key.is_empty() { String::new() } else { format!("  {key}  ") };
    let (y, bold) = (buffer.area.height - 1, Style::new().add_modifier(Modifier::BOLD));
    let pressed = bold.fg(Color::Rgb(0x16, 0x18, 0x1d)).bg(Color::Rgb(0xff, 0xd7, 0x5f));
    let (x, _) = buffer.set_stringn(24, y, key, usize::MAX, pressed);
    buffer.set_string(x + 1, y, text, bold);
    buffer
}

#[tokio::test(start_paused = true)]
async fn the_pins_of_a_stack() {
    let (_swarm, operator) = demo();
    let mut desk = arrive(&operator, (100, 24)).await;
    desk.press("p");
    desk.wait("the table", 10, |text| text.contains("enter edit")).await;
    for (service, tag) in [("proxy", "1.27.1"), ("web", "1.32.0"), ("worker", "2.8.2")] {
        move_to(&mut desk, service);
        desk.press("enter");
        desk.key_in(tag);
        desk.idle(3).await;
        desk.press("enter");
        desk.idle(3).await;
    }
    place(&desk, "platform matches");
    compare_picture("demo-pins", &desk);
}

fn compare_picture(name: &str, desk: &Desk) {
    for terminal in &svg::TERMINALS {
        compare_file(&format!("{name}-{}", terminal.name), &svg::svg(&desk.buffer(), terminal));
    }
}

fn compare_file(name: &str, picture: &str) {
    let file = folder().join(format!("{name}.svg"));
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(&file, picture).unwrap();
    }
    assert!(std::fs::read_to_string(&file).unwrap() == picture, "{} is old; UPDATE=1 writes it", file.display());
}
