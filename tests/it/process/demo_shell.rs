//! Commands in the demo's shell.

use std::io::Write as _;
use std::process::{Command, Stdio};

/// Runs a script in the demo's shell, and returns all of its output.
fn in_shell(options: &[&str], script: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let mut demo = Command::new(env!("CARGO_BIN_EXE_pinnace"));
    demo.args(options).args(["demo", "--shell"]).env("SHELL", "/bin/sh");
    for name in ["TMPDIR", "XDG_CONFIG_HOME", "XDG_STATE_HOME"] {
        demo.env(name, folder.path());
    }
    let mut demo = demo.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    write!(demo.stdin.take().unwrap(), "exec 2>&1\n{script}\n").unwrap();
    let ended = demo.wait_with_output().unwrap();
    let printed = String::from_utf8(ended.stdout).unwrap();
    assert!(ended.status.success(), "{printed}");
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0, "nothing is saved");
    printed
}

#[test]
fn a_change_is_there_for_the_next_command() {
    let printed = in_shell(&[], "pinnace apply shop_worker --pin 2.8.1 --settle 0\npinnace history shop\nls");
    for text in ["Done in", "shop#1  done", "stack.yml", "demo: this swarm is simulated"] {
        assert!(printed.contains(text), "{text}:\n{printed}");
    }
}

#[test]
fn a_context_chooses_a_swarm_of_the_demo_and_never_another() {
    let script = "pinnace status orders\npinnace --context prod status shop_cart";
    let printed = in_shell(&["--context", "data"], script);
    assert!(printed.contains("orders_pg-1") && printed.contains("cart:0.10.0"), "{printed}");

    for option in ["--context default", "--host unix:///nowhere"] {
        let printed = in_shell(&[], &format!("pinnace {option} status; echo ended with $?"));
        assert!(printed.contains("this is a demo shell") && printed.contains("ended with 2"), "{printed}");
    }
}

#[test]
fn a_second_shell_is_not_opened_inside_the_first() {
    let printed = in_shell(&[], "pinnace demo --shell; echo ended with $?");
    assert!(printed.contains("already in a demo shell") && printed.contains("ended with 2"), "{printed}");
}

#[test]
fn every_node_of_the_demo_can_be_measured() {
    let printed = in_shell(&[], "pinnace top --all-nodes --json");
    let json: serde_json::Value = serde_json::from_str(&printed[printed.find('{').unwrap()..]).unwrap();
    let nodes = json["nodes"].as_array().unwrap();
    assert_eq!(nodes.iter().filter(|node| node["usage"].is_object()).count(), 3, "{printed}");
}

#[test]
#[ignore = "needs docker"]
fn the_stack_files_of_the_guides_can_be_deployed() {
    let printed = in_shell(&[], "pinnace deploy -c earlier.yml blog --settle 0\ndocker stack ls");
    assert!(printed.contains("Done in") && printed.lines().any(|line| line.starts_with("blog  ")), "{printed}");
}
