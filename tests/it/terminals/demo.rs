//! The demo in a real terminal: without Docker or network, and without leaving files behind.

use std::path::Path;
use std::time::Duration;

use rustix::process::Signal;

use crate::support::terminal::{Reader, SMUDGE, Terminal};

const SOON: Duration = Duration::from_secs(20);
/// How many services need attention when the demo starts: the API and the proxy of `shop`, and all of `support`.
pub const ON_ARRIVAL: &str = "5 of 18";
/// Returns whether the header or the cluster list shows that `count` services of the first cluster need attention.
fn has_issues(text: &str, count: usize) -> bool {
    let is_listed = |line: &str| line.contains("prod ") && line.contains(&format!("✖ {count} issues"));
    text.contains(&format!("[prod] ✖{count}")) || text.lines().any(is_listed)
}

/// Starts the demo in a terminal, with its own folders.
fn demo(size: (u16, u16)) -> (Terminal, tempfile::TempDir) {
    demo_in(size, &[])
}

/// Starts the demo in a terminal, with its own folders and additional environment variables.
pub fn demo_in(size: (u16, u16), variables: &[(&str, &str)]) -> (Terminal, tempfile::TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let folders = ["TMPDIR", "XDG_CONFIG_HOME", "XDG_STATE_HOME"]
        .map(|name| (name.to_owned(), folder.path().join(name).display().to_string()));
    let variables = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    let environment: Vec<_> = folders.into_iter().chain(variables).collect();
    std::fs::create_dir(folder.path().join("TMPDIR")).unwrap();
    let program = Path::new(env!("CARGO_BIN_EXE_pinnace"));
    (Terminal::start(program, &["demo"], &environment, size), folder)
}

#[test]
fn what_is_wrong_on_arrival_goes_back_by_two_keys() {
    let (mut terminal, folder) = demo((120, 40));
    terminal.wait("what is wrong, with its error", SOON, |text| {
        text.contains(&format!("{ON_ARRIVAL} need attention"))
            && text.contains("ENOTFOUND redsi")
            && text.contains("R roll back to")
    });
    terminal.press("R");
    terminal.wait("the plan back", SOON, |text| text.contains("╭ Roll back") && text.contains("preview"));
    terminal.choose("apply");
    terminal.wait("the end of the change", 3 * SOON, |text| text.contains("Done."));
    terminal.wait("a healthy shop", SOON, |text| has_issues(text, 3));
    terminal.press("\u{3}");
    assert_eq!(terminal.end(SOON), 0);
    terminal.assert_given_back();
    assert_eq!(std::fs::read_dir(folder.path().join("TMPDIR")).unwrap().count(), 0, "its folder went with it");
    assert!(!folder.path().join("XDG_STATE_HOME").join("pinnace").exists(), "nothing was kept");
}

#[test]
fn the_terminal_reports_the_mouse_only_while_it_is_on() {
    let (mut terminal, _folder) = demo((120, 40));
    let is_painted = |text: &str| text.contains(&format!("{ON_ARRIVAL} need attention"));
    terminal.wait("the fleet", SOON, is_painted);
    assert!(!terminal.written().contains("\u{1b}[?1000h"));
    terminal.press("M");
    terminal.wait("that it is on", SOON, |text| text.contains("mouse on"));
    // Send the escape sequence for a mouse click on a column heading.
    let text = terminal.text();
    let column = text.lines().nth(2).unwrap().split("IMAGE").next().unwrap().chars().count() + 1;
    terminal.press(&format!("\x1b[<0;{column};3M"));
    terminal.wait("the order", SOON, |text| text.contains("IMAGE↑"));
    terminal.press("q");
    assert_eq!(terminal.end(SOON), 0);
    terminal.assert_given_back();
}

/// A window manager can resize the terminal at any time, including at the same moment as a key press.
#[test]
fn no_key_waits_for_the_next_one_because_of_a_resize() {
    let (mut terminal, _folder) = demo((120, 40));
    let is_help = |text: &str| text.contains("╭ keys");
    terminal.wait("the first screen", SOON, |text| text.contains("ENOTFOUND redsi"));
    for at in 0..60_u16 {
        terminal.resize((110 + at % 2, 40));
        terminal.press("?");
        terminal.wait("the help", SOON / 4, is_help);
        terminal.resize((112 + at % 2, 40));
        terminal.press("\x1b");
        terminal.wait("the list", SOON / 4, |text| !is_help(text));
    }
}

/// Returns true if a history line shows a completed change of the `shop` stack.
fn is_over(line: &str) -> bool {
    line.contains("shop") && line.contains("done")
}

/// Opens the history, and rolls back the change that has just ended.
fn undo_from_the_history(reader: &mut Reader) {
    reader.choose("history");
    // The journal is written a moment after the change has ended.
    reader.terminal.wait("the change, over", SOON, |text| text.lines().any(is_over));
    // A slow machine may notice the drained node only after the change. The node's event is then listed above the
    // change.
    let rows = reader.terminal.text();
    for _ in rows.lines().skip_while(|line| !line.contains("OUTCOME")).skip(1).take_while(|line| !is_over(line)) {
        reader.terminal.press("j");
    }
    reader.choose("roll back this change");
}

fn there_and_back(size: (u16, u16), undo: fn(&mut Reader)) {
    let (terminal, _folder) = demo(size);
    let mut reader = Reader::new(terminal);
    let wrong = |text: &str| text.contains(ON_ARRIVAL) && text.contains("ENOTFOUND redsi");
    reader.terminal.wait("what is wrong, with its error", SOON, wrong);
    reader.choose("roll back to");
    reader.terminal.wait("the plan", SOON, |text| text.contains("preview"));
    reader.choose("apply");
    reader.terminal.wait("the end of the change", 3 * SOON, |text| text.contains("Done."));
    reader.terminal.wait("a healthy shop", SOON, |text| has_issues(text, 3));

    undo(&mut reader);
    reader.terminal.wait("the plan of the undoing", SOON, |text| text.contains("preview"));
    let text = reader.terminal.text();
    assert!(text.contains("2.8.1"), "{text}");
    if text.contains("warning") {
        reader.choose("acknowledge");
        reader
            .terminal
            .wait("that it is noted", SOON, |text| text.contains("acknowledged") && !text.contains("w acknowledge"));
    }
    reader.choose("apply");
    reader.terminal.wait("what was wrong before", 3 * SOON, |text| {
        (has_issues(text, 4) || has_issues(text, 5)) && text.contains("(exit 1)")
    });
    assert!(reader.pressed.len() <= 12, "{:?}", reader.pressed);
}

#[test]
fn the_footer_alone_leads_to_fixed_and_back_on_a_large_screen() {
    there_and_back((120, 40), undo_from_the_history);
}

#[test]
fn the_footer_alone_leads_to_fixed_and_back_on_a_small_screen() {
    there_and_back((80, 24), |reader| reader.choose("roll back"));
}

/// Window sizes during a drag, including some that are too small for any content.
const DRAGGED: [(u16, u16); 9] =
    [(200, 60), (80, 24), (20, 5), (120, 40), (59, 15), (100, 30), (60, 16), (2, 2), (99, 29)];

/// Resizes the terminal many times while keys are pressed.
fn storm(terminal: &mut Terminal, keys: &[&str]) {
    for (at, size) in DRAGGED.iter().cycle().take(120).enumerate() {
        terminal.resize(*size);
        terminal.press(keys[at % keys.len()]);
        // Pause occasionally, so that the console can draw a frame.
        if at % 4 == 0 {
            let _ = terminal.changed_within(Duration::from_millis(30));
        }
    }
}

/// The Escape key in an unambiguous encoding. A plain escape byte could be read together with the next key as an Alt
/// combination.
const ESCAPE: &str = "\x1b[27u";

/// Returns whether the console fills a screen of the given size, with no stale content left over.
fn is_whole(text: &str, (width, height): (u16, u16)) -> bool {
    let lines: Vec<&str> = text.lines().collect();
    !text.contains(SMUDGE) && lines.len() == usize::from(height) && lines[0].chars().count() == usize::from(width) - 1
}

fn is_whole_list(text: &str, size: (u16, u16)) -> bool {
    is_whole(text, size) && text.contains("╭ Services ") && text.contains("ENOTFOUND redsi") && text.ends_with("? keys")
}

#[test]
fn a_window_that_is_dragged_while_keys_are_pressed_ends_with_the_right_screen() {
    for last in [(120, 40), (80, 24), (200, 60)] {
        let (mut terminal, _folder) = demo((120, 40));
        terminal.wait("the first screen", SOON, |text| text.contains("ENOTFOUND redsi"));
        // An Escape and the next key may be read as one key, so the current screen is unpredictable. These keys are
        // harmless on every screen.
        storm(&mut terminal, &["j", "h", "k", "\x1b", "?", "j", "\x1b", "G", "D", "\x1b", "T", "\x1b", "gg"]);
        terminal.resize_and_smudge(last);
        // Wait for the resize first, because the console ignores keys while it considers its window too small.
        terminal.wait("a screen of this size", SOON, |text| is_whole(text, last));
        // Close all screens and dialogs, and move to the first row.
        terminal.press(&ESCAPE.repeat(10));
        terminal.press("\x1b[H");
        terminal.wait("the whole list", SOON, |text| is_whole_list(text, last));
        terminal.press("q");
        assert_eq!(terminal.end(SOON), 0);
    }
}

#[test]
fn a_key_counts_that_overtakes_the_news_of_a_larger_window() {
    let (mut terminal, _folder) = demo((120, 40));
    terminal.wait("the first screen", SOON, |text| text.contains("ENOTFOUND redsi"));
    for (key, shown) in [("h", "╭ History"), (ESCAPE, "╭ Services ")].repeat(5) {
        terminal.resize((59, 15));
        terminal.wait("the note on the size", SOON, |text| text.contains("this one is 59x15"));
        // Stop the console, so that it receives the resize signal and the key at the same moment.
        terminal.signal(Signal::STOP);
        terminal.resize((120, 40));
        terminal.press(key);
        terminal.signal(Signal::CONT);
        terminal.wait(shown, SOON, |text| text.contains(shown));
    }
}

/// If a window is resized and restored between two frames, its size is unchanged but its content is damaged.
#[test]
fn a_resize_to_the_same_size_and_ctrl_l_draw_every_cell_again() {
    let size = (120, 40);
    let (mut terminal, _folder) = demo(size);
    terminal.wait("the first screen", SOON, |text| is_whole_list(text, size));
    terminal.resize_and_smudge(size);
    terminal.signal(Signal::WINCH);
    terminal.wait("the whole list after the resize", SOON, |text| is_whole_list(text, size));
    terminal.resize_and_smudge(size);
    terminal.press("\x0c");
    terminal.wait("the whole list after ctrl-l", SOON, |text| is_whole_list(text, size));
}

#[test]
fn a_window_that_is_dragged_does_not_end_a_change() {
    let (mut terminal, _folder) = demo((120, 40));
    terminal.wait("the first screen", SOON, |text| text.contains("R roll back to"));
    terminal.press("R");
    terminal.wait("the plan back", SOON, |text| text.contains("preview"));
    terminal.choose("apply");
    // Wait for the change to start before resizing. A resize can overtake a key press, and the console ignores keys
    // while its window is too small.
    terminal.wait("the change", SOON, |text| text.contains("▌      ◐  api"));
    storm(&mut terminal, &["j", "k"]);
    terminal.resize((100, 30));
    terminal.wait("the end of the change", 3 * SOON, |text| text.contains("Done."));
    terminal.press("\u{3}");
    assert_eq!(terminal.end(SOON), 0);
    terminal.assert_given_back();
}

#[test]
fn leaving_while_a_change_runs_says_how_it_ended() {
    let (mut terminal, _folder) = demo((120, 40));
    terminal.wait("the first screen", SOON, |text| text.contains("R roll back to"));
    terminal.press("R");
    terminal.wait("the plan back", SOON, |text| text.contains("preview"));
    terminal.choose("apply");
    terminal.wait("the change", SOON, |text| text.contains("▌      ◐  api"));
    terminal.press("\u{3}");
    terminal.wait("the question", SOON, |text| text.contains("Quit while a change is running?"));
    terminal.choose("quit");
    assert_eq!(terminal.end(3 * SOON), 0);
    let written = terminal.written();
    let last = written.rsplit("finishing the current step of the change to ").next().unwrap_or_default();
    assert!(last.contains(" ended: done") && !written.contains("pinnace resume"), "{last}");
}
