//! Measures a search in a log of 100,000 lines, from each key press to its frame. A key press must be drawn within 50
//! ms.
//!
//! Run with `cargo bench --bench log_search`.

use std::time::{Duration, Instant};

use pinnace_tui::app::update::update;
use pinnace_tui::msg::{ArrivedMsg, Msg};
use ratatui::Terminal;
use ratatui::backend::TestBackend;

#[path = "../../crates/tui/tests/it/fixture.rs"]
#[expect(dead_code, reason = "a fixture of the tests, which use more of it")]
mod fixture;

/// The maximum number of log lines that the console keeps.
const LINES: i64 = 100_000;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut terminal = Terminal::new(TestBackend::new(200, 60))?;
    let mut state = fixture::console(200, 60, fixture::seen(fixture::bad_night(6), fixture::six_nodes(), Vec::new()));
    fixture::press(&mut state, "l");
    let text = |at: i64| {
        let level = if at % 1000 == 0 { "ERROR" } else { "info" };
        format!("{level} request {at} of client 10.0.{}.{} took {} ms: GET /shop/items", at % 250, at % 199, at % 977)
    };
    let lines = (0..LINES).map(|at| fixture::log_line(Some(at - LINES), "queue-3 1@wrk-1", &text(at)));
    let since = Instant::now();
    fixture::send_log(&mut state, lines.collect(), true);
    println!("{LINES} lines taken in {:.0} ms", since.elapsed().as_secs_f64() * 1000.0);
    for (what, opens) in [("search", "/"), ("filter", "&")] {
        let mut slowest = (Duration::ZERO, ' ');
        let mut all = Vec::new();
        fixture::press(&mut state, opens);
        for typed in "error request 99".chars() {
            let key = if typed == ' ' { "space".parse() } else { typed.to_string().parse() };
            let Ok(key) = key else { continue };
            let since = Instant::now();
            let at = state.model.now;
            update(&mut state, ArrivedMsg { at, msg: Msg::Key(key) });
            terminal.draw(|frame| pinnace_tui::app::view::view(frame, &state))?;
            all.push(since.elapsed());
            slowest = slowest.max((since.elapsed(), typed));
        }
        all.sort();
        let [median, most] = [all[all.len() / 2], slowest.0].map(|time| time.as_secs_f64() * 1000.0);
        println!("a key of a {what}, painted: median {median:.1} ms, most {most:.1} ms (`{}`)", slowest.1);
        fixture::press(&mut state, "esc");
    }
    Ok(())
}
