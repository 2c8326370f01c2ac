//! The spare lab, for tests that would disturb others. They take turns on it, and each finds it whole and without services.
//!
//! The first of them starts it; `tests/lab/down` removes it with the lab.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;
use std::process::{Command, Stdio};

use super::{Lab, wait_for};

/// The spare lab, which is this test's until it is dropped.
#[derive(Debug)]
pub struct SpareLab {
    pub lab: Lab,
    _turn: File,
}

impl SpareLab {
    /// Waits for the test's turn, and repairs what the one before has broken.
    pub fn take() -> Self {
        let shared = Lab::get();
        let turn = File::create(shared.folder.join("spare.lock")).unwrap();
        turn.lock().unwrap();
        let engine = std::fs::read_to_string(shared.folder.join("engine")).unwrap();
        let text = script("up", &["--engine", engine.trim_end()]);
        let exports: BTreeMap<&str, &str> =
            text.lines().filter_map(|line| line.strip_prefix("export ")?.split_once('=')).collect();
        let lab = Lab::named(|name| exports[name].trim_matches('\'').to_owned());
        for node in ["node-1", "node-2", "node-3"] {
            lab.engine(1).set_availability(node, "active");
        }
        let spare = Self { lab, _turn: turn };
        spare.remove_services();
        spare
    }

    /// Removes all services, and waits until their tasks are gone.
    pub fn remove_services(&self) {
        let engine = self.lab.engine(1);
        for service in engine.list("services", &[]) {
            engine.ask("DELETE", &format!("/services/{}", service["ID"].as_str().unwrap()), "");
        }
        wait_for("the end of all tasks", 60, || engine.list("tasks", &[]).is_empty().then_some(()));
    }

    /// Does something to node 1, 2 or 3; see `tests/lab/node`.
    #[expect(clippy::unused_self, reason = "only the test whose turn it is may do that")]
    pub fn node(&self, node: usize, what: &str) {
        script("node", &[&node.to_string(), what]);
    }
}

fn script(script: &str, args: &[&str]) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/lab").join(script);
    let done = Command::new(path).env("PINNACE_LAB_SPARE", "1").args(args).stdin(Stdio::null()).output().unwrap();
    assert!(done.status.success(), "{script} {args:?}: {}", String::from_utf8_lossy(&done.stderr));
    String::from_utf8(done.stdout).unwrap()
}
