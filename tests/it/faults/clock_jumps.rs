//! Jumps of the wall clock while pinnace runs. A preloaded library reads an offset in seconds from a file, and adds the
//! offset to the time.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use crate::lab::{Group, Lab, wait_for};
use crate::support::terminal::Terminal;

const SOON: Duration = Duration::from_secs(20);

const LIBRARY: &str = r#"
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *at) {
    int failed = syscall(SYS_clock_gettime, clock, at);
    char text[32] = "";
    int file = clock == CLOCK_REALTIME ? open(getenv("CLOCK_AHEAD"), O_RDONLY | O_CLOEXEC) : -1;
    if (file >= 0) {
        if (read(file, text, sizeof text - 1) > 0) at->tv_sec += atol(text);
        close(file);
    }
    return failed;
}
"#;

/// Builds the library in `folder`, and returns the environment variables that make a program use the library.
fn library(folder: &Path) -> [(String, String); 2] {
    let path = |name: &str| folder.join(name).display().to_string();
    std::fs::write(path("clock.c"), LIBRARY).unwrap();
    let built = Command::new("cc").args(["-shared", "-fPIC", "-o", &path("clock.so"), &path("clock.c")]).output();
    let built = built.unwrap();
    assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
    set(folder, 0);
    [("LD_PRELOAD".to_owned(), path("clock.so")), ("CLOCK_AHEAD".to_owned(), path("ahead"))]
}

/// Sets the program's clock `ahead` seconds ahead of the machine's clock.
fn set(folder: &Path, ahead: i64) {
    // Replace the file atomically, because a partly written file would be read as 0.
    std::fs::write(folder.join("next"), ahead.to_string()).unwrap();
    std::fs::rename(folder.join("next"), folder.join("ahead")).unwrap();
}

/// Returns the ages on the screen that are too long to have passed during this test, such as `59m` or `1h 2m`.
fn long_ages(text: &str) -> Vec<&str> {
    let is_long = |word: &&str| {
        let word = word.trim_matches(|c: char| !c.is_ascii_alphanumeric());
        let Some((at, unit)) = word.char_indices().last() else { return false };
        word[..at].parse::<u32>().is_ok_and(|count| matches!(unit, 'h' | 'd') || (unit == 'm' && count >= 50))
    };
    text.split_whitespace().filter(is_long).collect()
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_clock_that_is_set_during_a_change_loses_nothing_and_falsifies_no_age() {
    let lab = Lab::get();
    let folder = tempfile::tempdir().unwrap();
    let clock = library(folder.path());
    let (old, new) = (lab.push("it/clock/app:1", "sleep", &[]), lab.push("it/clock/app:2", "sleep", &[]));
    let parts = ["a", "b", "c"];
    let group = Group::stack(&lab, &parts.map(|part| (part, old.text.as_str())));
    group.record(&lab);
    let host = ("DOCKER_HOST".to_owned(), format!("unix://{}", lab.socket(2).display()));
    let environment = [&clock[..], &[host]].concat();
    let (mut console, _home) = Terminal::console_at(&environment, (140, 40), "");
    console.wait("first screen", SOON, |text| text.contains("╭ Services"));
    console.filter(&group.name, |text| text.contains("3 shown"));
    console.press("gg");
    console.press("j");
    console.press("\r");
    console.wait("a service", SOON, |text| text.contains("[tasks]"));

    let pins = parts.map(|part| format!("--pin={part}={}", new.text));
    let mut args = vec!["apply", &group.name, "--settle", "3"];
    args.extend(pins.iter().map(String::as_str));
    let program = clock.iter().fold(lab.program(1), |program, (key, value)| program.with(key, value));
    let running = program.start(&args);
    // The console reads the swarm again after each clock jump, and the test checks every frame in between.
    for (units, ahead) in [("d", 3600), ("dd", -3600), ("ddd", 0)] {
        wait_for("a finished unit", 60, || {
            let text = console.text();
            assert_eq!(long_ages(&text), Vec::<&str>::new(), "before {units}:\n{text}");
            assert!(!text.contains("unresponsive") && !text.contains("is not responding"), "before {units}:\n{text}");
            group.tickets().first().is_some_and(|ticket| ticket.1.starts_with(units)).then_some(())
        });
        set(folder.path(), ahead);
        console.press("\x12");
    }
    running.end().exit(0);
    assert_eq!(group.tickets(), [("done".to_owned(), "ddd".to_owned(), String::new())]);
    for service in &group.services {
        assert_eq!(lab.engine(2).image(service), new.pinned());
    }
    console.press("\u{3}");
    console.end(SOON);
}
