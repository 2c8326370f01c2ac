//! On every screen with rows, the cursor is visible, and the down key moves it to the next row.

use ratatui::style::Color;

use super::console::{SCREENS, arrive, open, swarms};
use crate::scripts::keys::Desk;
use crate::support::sample;

/// Screens that have only scrolling text, or whose list is empty in these swarms.
const WITHOUT_ROWS: [&str; 3] = ["enter tab", "enter tab tab", "home B"];
const CHANGES: [&str; 4] = ["u * enter", "u * enter w w w a", "R a", "tab o enter"];

/// Returns the indexes of the lines with the selection's background colour.
fn selected_lines(desk: &Desk) -> Vec<usize> {
    let buffer = desk.buffer();
    let lines = buffer.content.chunks(buffer.area.width.into()).enumerate();
    lines.filter(|(_, cells)| cells.iter().any(|cell| cell.bg == Color::Indexed(237))).map(|(line, _)| line).collect()
}

/// Returns true if the cursor can rest on a line. Notes below a row, the wrapped lines of a finding and the group
/// headings of a plan are not selectable.
fn is_row(line: &str) -> bool {
    let text = line.rsplit("││").next().unwrap().trim_matches(['│', '┃']);
    let continues_finding = text.strip_prefix("   ").is_some_and(|rest| rest.starts_with(char::is_lowercase));
    let is_note = (text.starts_with("       ") || continues_finding) && !text.trim().contains("  ");
    !is_note && !text.trim().is_empty()
}

#[tokio::test(start_paused = true)]
async fn the_cursor_is_always_visible_and_down_skips_no_row() {
    for size in [(80, 24), (120, 40)] {
        for keys in SCREENS.into_iter().filter(|keys| !WITHOUT_ROWS.contains(keys)).chain(CHANGES) {
            for (_swarm, operator) in swarms().into_iter().take(sample::amount(1, 3)) {
                let mut desk = arrive(&operator, size).await;
                open(&mut desk, keys).await;
                if ["│ no tasks  ", "no tasks are known for this node"].iter().any(|text| desk.text().contains(text))
                {
                    continue;
                }
                desk.press("page-up page-up page-up");
                for _ in 0..12 {
                    let (before, from) = (desk.lines(), selected_lines(&desk));
                    desk.press("down");
                    let to = selected_lines(&desk);
                    let ([from], [to]) = (&from[..], &to[..]) else {
                        panic!("`{keys}`: the cursor is on {from:?}, then on {to:?}:\n{}", desk.text())
                    };
                    // Scrolling is exempt from the check: it shifts the lines, and the cursor enters the pane only to
                    // scroll it.
                    let passed = before.get(from + 1..*to).unwrap_or_default();
                    let scrolls = before.iter().any(|line| line.contains('┃') || line.contains(" more; "));
                    let skips = to < from || passed.iter().any(|line| is_row(line));
                    assert!(!skips || scrolls, "`{keys}`:\n{}\n{}", before.join("\n"), desk.text());
                }
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn down_reaches_each_service_of_a_refresh_before_and_after_it_is_applied() {
    let [(_swarm, operator), ..] = swarms();
    let mut desk = arrive(&operator, (80, 24)).await;
    for keys in ["u * enter", "w a"] {
        open(&mut desk, keys).await;
        desk.press("home");
        for name in ["agent", "docs", "proxy", "worker", "backup"] {
            assert!(desk.lines()[selected_lines(&desk)[0]].contains(&format!(" {name} ")), "{name}:\n{}", desk.text());
            desk.press("down");
        }
    }
    assert!(desk.text().contains("PROGRESS"), "{}", desk.text());
}
