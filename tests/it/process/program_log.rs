//! pinnace's own log, which `--log FILE` writes. `secrets.rs` checks that the log of a complete change contains no
//! secrets.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use crate::lab::Program;

#[test]
fn a_log_has_each_request_and_each_error_with_its_hint() {
    let program = Program::new(Path::new("/nosuch/\u{1b}[31msocket"));
    let file = program.home().join("program.log");
    let path = file.to_str().unwrap();
    program.run(&["status", "--log", path]).exit(4);
    let log = std::fs::read_to_string(&file).unwrap();
    let line = |words: &str| log.lines().find(|line| line.contains(words)).unwrap_or_else(|| panic!("{words}: {log}"));
    assert!(line("GET unix:///nosuch/socket /_ping: No such file or directory").contains(" INFO "));
    assert!(line("does not exist; hint: check that Docker is installed").contains(" ERROR "));
    assert!(line("started: status").starts_with("20") && line("ended with exit code 4").ends_with('4'));
    assert!(!log.contains('\u{1b}'), "{log:?}");
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);

    std::fs::remove_file(&file).unwrap();
    program.run(&["status", "--log", path, "--log-level", "error"]).exit(4);
    assert_eq!(std::fs::read_to_string(&file).unwrap().lines().count(), 1);
}

#[test]
fn a_log_that_cannot_be_written_is_reported_once_and_harms_nothing() {
    let program = Program::new(Path::new("/nosuch/socket"));
    let without = program.run(&["status"]).exit(4);
    let said = program.run(&["status", "--log", "/nosuch/program.log"]).exit(4);
    let (warnings, rest): (Vec<&str>, Vec<&str>) = said.err.lines().partition(|line| line.starts_with("warning: "));
    assert_eq!(warnings, ["warning: cannot write the log /nosuch/program.log: No such file or directory (os error 2)"]);
    assert_eq!(rest, without.err.lines().collect::<Vec<_>>());
}
