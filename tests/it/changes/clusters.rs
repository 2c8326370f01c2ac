//! Updates of real etcd and Redis Sentinel clusters, labelled as the manual describes. A background writer counts the
//! acknowledged writes.

use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::lab::{Group, Lab, Program, Said, name};
use crate::support::proxy::{Call, Proxy};

/// A stack that `tests/lab/clusters.py` manages.
struct Stack {
    name: String,
    kind: &'static str,
    /// The image reference of each build, by the build's name.
    images: Value,
    keeper: Option<Group>,
}

impl Stack {
    fn up(lab: &Lab, kind: &'static str) -> Self {
        let mut stack = Self { name: name(kind), kind, images: Value::Null, keeper: None };
        stack.images = stack.tool("up");
        stack.keeper = Some(Group::keeping_network(lab, &format!("{}_net", stack.name)));
        stack
    }

    fn command(&self, verb: &str) -> Command {
        let mut command = Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/lab/clusters.py"));
        command.args([verb, &self.name, self.kind]);
        command
    }

    fn tool(&self, verb: &str) -> Value {
        let done = self.command(verb).output().unwrap();
        assert!(done.status.success(), "{verb}: {}", String::from_utf8_lossy(&done.stderr));
        serde_json::from_slice(&done.stdout).unwrap()
    }

    /// Applies a build while the writer runs, and checks that no write is lost. Returns pinnace's output, the number of
    /// service updates, and the writer's counts.
    fn apply(&self, lab: &Lab, build: &str, stuck: &str) -> (Said, usize, Value) {
        self.tool("write");
        let proxy = Proxy::watching(&lab.socket(1));
        let pins =
            [1, 2, 3].map(|member| format!("--pin={}-{member}={}", self.kind, self.images[build].as_str().unwrap()));
        let said =
            Program::new(&proxy.socket()).run(&["apply", &self.name, &pins[0], &pins[1], &pins[2], "--stuck", stuck]);
        let counted = self.tool("count");
        assert!(counted["acknowledged"].as_u64() > Some(20) && counted["lost"] == 0, "{counted}: {said:#?}");
        (said, proxy.writes().iter().filter_map(Call::service).count(), counted)
    }

    /// Returns the smallest number of cluster members that the writer saw during either change.
    fn takes_a_good_build_and_refuses_one_that_cannot_join(&self, lab: &Lab) -> u64 {
        let (said, updates, good) = self.apply(lab, "v2", "120");
        assert_eq!((said.code, updates), (Some(0), 3), "{said:#?}");
        let (said, updates, bad) = self.apply(lab, "deaf", "40");
        assert!((said.code, updates) == (Some(1), 2) && said.has("not ready after"), "{said:#?}");
        [good, bad].iter().map(|counted| counted["fewest_members"].as_u64().unwrap()).min().unwrap()
    }
}

impl Drop for Stack {
    fn drop(&mut self) {
        self.keeper = None;
        let _ = self.command("down").output();
    }
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn etcd_keeps_its_writes_and_its_majority() {
    let lab = Lab::get();
    assert_eq!(Stack::up(&lab, "etcd").takes_a_good_build_and_refuses_one_that_cannot_join(&lab), 2);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn redis_with_sentinel_keeps_its_writes() {
    let lab = Lab::get();
    Stack::up(&lab, "redis").takes_a_good_build_and_refuses_one_that_cannot_join(&lab);
}
