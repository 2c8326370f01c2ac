//! Checks that the commands in `CONTRIBUTING.md` share one build.
#![cfg(test)]

use std::collections::BTreeSet;
use std::process::Command;

const PROGRAM: &str = "--edges normal,build";
const TESTS: &str = "--edges normal,build,dev";

/// Returns the crates that Cargo builds for `packages`, each with its enabled features.
fn crates(edges: &str, packages: &str) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--prefix", "none", "--format", "{p} with [{f}]"])
        .args(edges.split_whitespace().chain(packages.split_whitespace()))
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let tree = String::from_utf8(output.stdout).unwrap();
    tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn every_documented_command_has_the_features_of_all_tests() {
    let all = crates(TESTS, "--workspace");
    for (edges, packages) in [
        (PROGRAM, ""),
        (TESTS, ""),
        (TESTS, "-p one-build -p pinnace-core"),
        (TESTS, "-p one-build -p pinnace-engine"),
        (TESTS, "-p one-build -p pinnace-tui"),
        (TESTS, "-p one-build -p swarm-sim"),
    ] {
        let built = crates(edges, packages);
        let again: Vec<_> = built.difference(&all).collect();
        assert!(
            again.is_empty(),
            "`cargo tree {edges} {packages}` has other features; add the missing ones to tests/one-build/Cargo.toml: {again:#?}"
        );
    }
}

#[test]
fn the_program_alone_has_no_features_of_tests() {
    let has_test_features = |line: &String| line.contains("test-support") || line.contains("test-util");
    assert!(crates(PROGRAM, "").iter().any(has_test_features));
    assert!(!crates(PROGRAM, "-p pinnace").iter().any(has_test_features));
}
