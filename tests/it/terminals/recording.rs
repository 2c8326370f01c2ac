//! Recordings of the console, made and played in real terminals.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Duration;

use crate::support::terminal::Terminal;
use crate::support::terminal::blank_screen;

const SOON: Duration = Duration::from_secs(20);

fn start(folder: &Path, args: &[&str], size: (u16, u16)) -> Terminal {
    start_program(env!("CARGO_BIN_EXE_pinnace"), folder, args, size)
}

fn start_program(program: &str, folder: &Path, args: &[&str], size: (u16, u16)) -> Terminal {
    let environment =
        ["TMPDIR", "XDG_CONFIG_HOME", "XDG_STATE_HOME"].map(|name| (name.to_owned(), folder.display().to_string()));
    Terminal::start(Path::new(program), args, &environment, size)
}

#[test]
fn a_recorded_console_is_played_in_a_smaller_terminal() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("incident.cast");
    let file = path.to_str().unwrap();
    let mut console = start(folder.path(), &["demo", "--record", file], (120, 40));
    console.wait("the fleet", SOON, |text| text.contains("R roll back to"));
    console.resize((110, 35));
    console.press("R");
    console.wait("the plan", SOON, |text| text.contains("preview"));
    // Each frame is written to the file as soon as it is drawn.
    console.wait("the last frame in the file", SOON, |_| std::fs::read_to_string(&path).unwrap().contains("[x]"));
    console.press("\u{3}");
    assert_eq!(console.end(SOON), 0);
    console.assert_given_back();
    assert!(console.text().contains("pinnace replay"), "{}", console.text());
    assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);

    // Take the header from the very last frame. Until the console exits, the header changes as the clock advances and
    // other clusters respond.
    let mut shown = blank_screen(35, 110);
    shown.process(console.written().split("\x1b[?1049l").next().unwrap().as_bytes());
    let last = shown.screen().rows(0, 110).next().unwrap();
    assert!(shown.screen().contents().contains("IMPACT"), "{last}");

    let mut player = start(folder.path(), &["replay", file], (80, 24));
    player.wait("the player", SOON, |text| text.contains("cropped to 80x23"));
    // Search all of the output, because the recording is so short that the test could miss its start on the screen.
    let mut screen = blank_screen(24, 80);
    let has_shown_the_start = player.written().split_inclusive('\x1b').any(|piece| {
        screen.process(piece.as_bytes());
        let text = screen.screen().contents();
        text.contains("playing") && text.contains("120x40 cropped to 80x23")
    });
    assert!(has_shown_the_start, "{:?}", player.written());
    for _ in 0..3 {
        player.press("\u{1b}[C");
    }
    player.wait("the end", SOON, |text| text.contains(" end ") && text.contains("110x35 cropped to 80x23"));
    player.resize((120, 40));
    let first = last.trim_end();
    player.wait("the whole screen", SOON, |text| text.starts_with(first) && text.contains("preview"));
    player.press("q");
    assert_eq!(player.end(SOON), 0);
    player.assert_given_back();

    let mut again = start(folder.path(), &["demo", "--record", file], (120, 40));
    assert_eq!(again.end(SOON), 2);
    assert!(again.text().contains("File exists"), "{}", again.text());
}

#[test]
fn a_recording_that_was_cut_off_is_played_as_far_as_it_can_be_read() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("cut.cast");
    let text = "{\"version\": 2, \"width\": 80, \"height\": 24}\n[0, \"o\", \"before the kill\"]\n[1, \"o\", \"\u{e4}";
    std::fs::write(&path, &text.as_bytes()[..text.len() - 1]).unwrap();
    let mut player = start(folder.path(), &["replay", path.to_str().unwrap()], (80, 24));
    player.wait("the frame", SOON, |text| text.contains("before the kill") && text.contains("line 3 cannot be read"));
    // SIGTERM restores the terminal too.
    player.signal(rustix::process::Signal::TERM);
    assert_eq!(player.end(SOON), 0);
    player.assert_given_back();
    assert!(player.text().contains("1 line of"), "{}", player.text());

    std::fs::write(&path, "no recording\n").unwrap();
    let mut refused = start(folder.path(), &["replay", path.to_str().unwrap()], (80, 24));
    assert_eq!(refused.end(SOON), 2);
    // The message is wrapped after a path of any length.
    let text = refused.text().split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains("line 1 is not a valid recording header"), "{text}");
}

#[test]
fn a_full_disk_ends_recording_and_log_and_the_console_goes_on() {
    let folder = tempfile::tempdir().unwrap();
    // With `SIGXFSZ` ignored, a write past the file size limit fails like a write to a full disk.
    let script = format!(
        "trap '' XFSZ; ulimit -f 8; exec {} demo --record {1}/console.cast --log {1}/program.log",
        env!("CARGO_BIN_EXE_pinnace"),
        folder.path().display()
    );
    let mut console = start_program("/bin/sh", folder.path(), &["-c", &script], (160, 40));
    // Accept either notice, because the later notice replaces the earlier.
    console
        .wait("a notice", SOON, |text| text.contains("recording stopped: ") || text.contains("cannot write the log"));
    // Until the first key, the cursor moves to the worst service as the lists arrive.
    console.wait("the failing service", SOON, |text| text.contains("R roll back to"));
    console.press("m");
    console.wait("both messages", SOON, |text| {
        text.contains("recording stopped") && text.contains("cannot write the log") && text.contains("program.log: ")
    });
    console.press("\u{1b}");
    console.wait("the fleet", SOON, |text| !text.contains("program.log") && text.contains("R roll back to"));
    console.press("R");
    console.wait("the plan", SOON, |text| text.contains("preview"));
    console.press("\u{3}");
    assert_eq!(console.end(SOON), 0);
    console.assert_given_back();
}
