//! How the console treats its terminal when it is stopped and continued, suspended from a shell, or terminated, and
//! when the terminal has no size.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use rustix::process::Signal;

use crate::support::terminal::Terminal;
use crate::terminals::demo::{ON_ARRIVAL, demo_in};

const SOON: Duration = Duration::from_secs(20);

fn is_shown(text: &str) -> bool {
    text.contains(ON_ARRIVAL) && text.contains("keys")
}

#[test]
fn what_a_shell_did_to_the_terminal_of_a_stopped_console_is_undone() {
    let (mut terminal, _folder) = demo_in((80, 24), &[]);
    terminal.wait("the first screen", SOON, is_shown);
    terminal.signal(Signal::STOP);
    terminal.take_over("\u{1b}[?1049l\u{1b}[2J$ ");
    assert!(!terminal.is_raw() && !is_shown(&terminal.text()));
    terminal.signal(Signal::CONT);
    terminal.wait("the whole screen again", SOON, is_shown);
    assert!(terminal.is_raw(), "keys come one by one again");
    terminal.press("?");
    terminal.wait("the help", SOON, |text| text.contains("╭ keys"));
}

#[test]
fn ctrl_z_gives_the_terminal_to_the_shell_until_fg() {
    let folder = tempfile::tempdir().unwrap();
    let home = ["HOME", "XDG_CONFIG_HOME", "XDG_STATE_HOME"]
        .map(|name| (name.to_owned(), folder.path().display().to_string()));
    let mut terminal = Terminal::start(Path::new("/bin/bash"), &["--norc", "--noprofile", "-i"], &home, (100, 60));
    terminal.wait("a prompt", SOON, |text| text.contains('$') || text.contains('#'));
    terminal.press(&format!("{} demo\n", env!("CARGO_BIN_EXE_pinnace")));
    terminal.wait("the first screen", SOON, is_shown);
    for round in 1..=5 {
        terminal.press("\u{1a}");
        // Count the shell's messages, because those from earlier rounds are still on the screen. Keys typed before the
        // shell regains the terminal would be lost.
        terminal.wait("the shell's word", SOON, |text| text.matches("Stopped").count() == round);
        assert!(!terminal.text().contains("live"), "a frame on the shell's screen:\n{}", terminal.text());
        terminal.press(&format!("echo wo''rks {round}\n"));
        terminal.wait("the shell at work", SOON, |text| text.contains(&format!("works {round}")));
        terminal.press("fg\n");
        terminal.wait("the console again", SOON, is_shown);
    }
    terminal.press("q");
    terminal.wait("the shell", SOON, |text| !is_shown(text) && text.trim_end().ends_with(['#', '$']));
    terminal.press("exit\n");
    assert_eq!(terminal.end(SOON), 0);
}

#[test]
fn without_a_shell_ctrl_z_does_not_hang_the_terminal() {
    let (mut terminal, _folder) = demo_in((120, 40), &[]);
    terminal.wait("the first screen", SOON, is_shown);
    terminal.press("\u{1a}");
    terminal.wait("why not", SOON, |text| text.contains("cannot suspend: there is no shell to resume pinnace from"));
    terminal.press("?");
    terminal.wait("the help", SOON, |text| text.contains("╭ keys"));
}

#[test]
fn every_signal_that_ends_it_gives_the_terminal_back() {
    for signal in [Signal::TERM, Signal::HUP, Signal::INT, Signal::QUIT] {
        let (mut terminal, _folder) = demo_in((80, 24), &[]);
        terminal.wait("the first screen", SOON, is_shown);
        terminal.signal(signal);
        assert_eq!(terminal.end(SOON), 0, "{signal:?}");
        terminal.assert_given_back();
    }
}

#[test]
fn a_terminal_without_a_size_is_taken_as_80x24() {
    let (mut terminal, _folder) = demo_in((0, 0), &[]);
    terminal.wait("the first screen", SOON, is_shown);
    terminal.resize((120, 40));
    // Only the larger terminal has room for the cluster list.
    terminal.wait("the larger one", SOON, |text| text.contains("╭ Clusters"));
    terminal.press("q");
    assert_eq!(terminal.end(SOON), 0);
}

/// Starts the demo in a session with no controlling terminal, so that closing the terminal sends no `SIGHUP`. Returns
/// the terminal, and the process's folder in `/proc`.
fn demo_without_signals(folder: &Path, size: (u16, u16)) -> (Terminal, PathBuf) {
    let home = ["HOME", "XDG_CONFIG_HOME", "XDG_STATE_HOME", "TMPDIR"]
        .map(|name| (name.to_owned(), folder.display().to_string()));
    let pid = folder.join("pid");
    let inner = format!("echo $$ > {}; exec {} demo", pid.display(), env!("CARGO_BIN_EXE_pinnace"));
    let mut terminal =
        Terminal::start(Path::new("/bin/sh"), &["-c", &format!("setsid sh -c '{inner}'; true")], &home, size);
    terminal.wait("the first screen", SOON, is_shown);
    let process = Path::new("/proc").join(std::fs::read_to_string(pid).unwrap().trim());
    assert!(process.exists());
    (terminal, process)
}

#[test]
fn a_terminal_that_vanishes_without_a_signal_ends_the_console() {
    let folder = tempfile::tempdir().unwrap();
    let (terminal, process) = demo_without_signals(folder.path(), (80, 24));
    drop(terminal);
    let began = Instant::now();
    while process.exists() {
        assert!(began.elapsed() < SOON, "it goes on without a terminal");
        std::thread::sleep(Duration::from_millis(50));
    }
}

#[test]
fn a_change_that_outlives_the_terminal_reads_no_keys() {
    let folder = tempfile::tempdir().unwrap();
    let (mut terminal, process) = demo_without_signals(folder.path(), (80, 24));
    terminal.choose("roll back");
    terminal.choose("apply");
    terminal.wait("the change", SOON, |text| text.contains("starting"));
    drop(terminal);
    // The console stays alive to finish the current step, and must not waste a manager's CPU by reading the closed
    // terminal in a loop. A busy machine takes a moment to notice that the terminal has closed, so only the second half
    // of the samples counts.
    let (began, mut reads) = (Instant::now(), Vec::new());
    while let Ok(counters) = std::fs::read_to_string(process.join("io")) {
        let count = counters.lines().find_map(|line| line.strip_prefix("syscr: ")?.parse::<u64>().ok());
        reads.extend(count);
        assert!(began.elapsed() < 6 * SOON, "it does not end");
        std::thread::sleep(Duration::from_millis(50));
    }
    let later = reads[reads.len() - 1] - reads[reads.len() / 2];
    assert!(later < 20_000, "{later} calls to read in the second half of {} samples", reads.len());
}
