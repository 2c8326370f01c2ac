//! The spare lab, a second swarm for tests that would disturb other tests. Tests take turns, and each starts with
//! healthy nodes and no services.
//!
//! The first test that needs the spare lab starts it. `tests/lab/down` removes both labs.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;
use std::process::{Command, Stdio};

use super::{Lab, wait_for};

/// Exclusive use of the spare lab, until the value is dropped.
#[derive(Debug)]
pub struct SpareLab {
    pub lab: Lab,
    _turn: File,
}

impl SpareLab {
    /// Waits until the spare lab is free, and repairs whatever the previous test broke.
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

    /// Removes all services, and waits until their tasks are gone. The releases go too, because their key is a service.
    pub fn remove_services(&self) {
        let engine = self.lab.engine(1);
        for service in engine.list("services", &[]) {
            engine.ask("DELETE", &format!("/services/{}", service["ID"].as_str().unwrap()), "");
        }
        for config in engine.list("configs", &[("name", "pinnace.release")]) {
            engine.ask("DELETE", &format!("/configs/{}", config["ID"].as_str().unwrap()), "");
        }
        wait_for("the end of all tasks", 60, || engine.list("tasks", &[]).is_empty().then_some(()));
    }

    /// Runs an action of `tests/lab/node`, such as `cut` or `stop`, on node 1, 2 or 3.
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
