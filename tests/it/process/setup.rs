//! The commands that set up pinnace, run as real processes.

use std::process::{Command, Output};

fn pinnace(home: &std::path::Path, args: &[&str]) -> (Option<i32>, String) {
    let run = Command::new(env!("CARGO_BIN_EXE_pinnace")).args(args).env_clear().env("HOME", home).output();
    let Output { status, stdout, stderr } = run.unwrap();
    (status.code(), String::from_utf8_lossy(&[stdout, stderr].concat()).into_owned())
}

#[test]
fn a_configuration_is_written_once_and_checked() {
    let home = tempfile::tempdir().unwrap();
    let file = home.path().join(".config/pinnace/config.toml");
    assert_eq!(pinnace(home.path(), &["config", "check"]).0, Some(0));
    let (code, said) = pinnace(home.path(), &["config", "init"]);
    assert!(code == Some(0) && said.contains(&file.display().to_string()), "{said}");
    assert_eq!(pinnace(home.path(), &["config", "check"]).0, Some(0));
    std::fs::write(&file, "theme = 'nihgt'\nkeymap = 'vim'\n").unwrap();
    let (code, said) = pinnace(home.path(), &["config", "check"]);
    let place = format!("{}:1:9: unknown theme `nihgt`", file.display());
    assert!(
        code == Some(1) && said.contains(&place) && said.contains("`night`") && said.contains("keymap vim"),
        "{said}"
    );
    let (code, said) = pinnace(home.path(), &["config", "init"]);
    assert!(code == Some(2) && said.contains("already exists"), "{said}");
    assert!(std::fs::read_to_string(&file).unwrap().contains("nihgt"), "it is kept");
    assert!(pinnace(home.path(), &["config", "path"]).1.contains(".local/state/pinnace"));
    // By default, `pinnace keys` lists the configured keymap.
    assert!(pinnace(home.path(), &["keys"]).1.contains("g h "));
    assert!(!pinnace(home.path(), &["keys", "--keymap", "default"]).1.contains("g h "));
    assert!(pinnace(home.path(), &["keys", "--keymap", "vi"]).1.contains("choose one of: default, vim, emacs"));
}

#[test]
fn an_engine_that_does_not_answer_costs_the_shell_no_error() {
    let home = tempfile::tempdir().unwrap();
    let mut shell = Command::new(env!("CARGO_BIN_EXE_pinnace"));
    shell.env_clear().env("HOME", home.path()).env("PINNACE_COMPLETE", "bash").env("_CLAP_COMPLETE_INDEX", "2");
    shell.env("DOCKER_HOST", "unix:///nosuch").args(["--", "pinnace", "status", "--j"]);
    let Output { stdout, stderr, .. } = shell.output().unwrap();
    assert_eq!(String::from_utf8_lossy(&stderr), "");
    assert!(String::from_utf8_lossy(&stdout).contains("--json"), "{}", String::from_utf8_lossy(&stdout));
}
