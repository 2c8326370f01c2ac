//! Rollbacks of whole revisions on a real engine, after deploys with the Docker CLI.

use std::collections::BTreeSet;
use std::process::Command;

use serde_json::{Value, json};

use crate::lab::{Group, Lab, limit, name, wait_for};
use crate::support::terminal::Terminal;

/// A secret value that pinnace must never store.
const MARKER: &str = "hunter2-4f9c";
/// The services' command, which fails unless the environment variable, secret and config are all correct.
const PROGRAM: &str = "[ $$MODE = good ] && grep -q good /run/secrets/pw && grep -q good /conf && exec /behave";

/// A stack, with the files of its secrets and configs.
struct Stack<'a> {
    lab: &'a Lab,
    group: Group,
    folder: tempfile::TempDir,
}

impl Stack<'_> {
    fn docker(&self, args: &[&str]) -> std::process::Output {
        Command::new("docker")
            .args(args)
            .env("DOCKER_HOST", format!("unix://{}", self.lab.socket(1).display()))
            .output()
            .unwrap()
    }

    /// Deploys services with two tasks each. Each service's keys override those of a working definition.
    fn deploy(&self, image: &str, services: &[(&str, Value)]) {
        let file = |name: &str| {
            std::fs::write(self.folder.path().join(name), name).unwrap();
            json!({ "file": self.folder.path().join(name) })
        };
        let mut compose = json!({"version": "3.8", "networks": {"out": {"external": true, "name": "host"}},
            "secrets": {"good": file("good"), "bad": file("bad")}, "configs": {"good": file("good"), "bad": file("bad")}});
        for (name, over) in services {
            compose["services"][name] = json!({"image": image, "command": ["sh", "-c", PROGRAM], "stop_signal": "SIGKILL",
                "environment": {"MODE": "good", "PASSWORD": MARKER}, "networks": ["out"],
                "secrets": [{"source": "good", "target": "pw"}], "configs": [{"source": "good", "target": "/conf"}],
                "deploy": {"replicas": 2, "endpoint_mode": "dnsrr", "restart_policy": {"condition": "any", "delay": "10s"},
                    "update_config": {"delay": "20s", "failure_action": "pause"}, "rollback_config": {"monitor": "1s"}}});
            crate::rollouts::rows::lay(&mut compose["services"][name], over);
        }
        let path = self.folder.path().join("stack.json");
        std::fs::write(&path, compose.to_string()).unwrap();
        let done = self.docker(&["stack", "deploy", "-c", path.to_str().unwrap(), &self.group.name]);
        assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    }

    fn wait_until_paused(&self, services: &[String]) {
        for service in services {
            let state = || self.lab.engine(1).get(&format!("/services/{service}"))["UpdateStatus"]["State"].take();
            wait_for(&format!("the rollout of {service} to be paused"), 60, || (state() == "paused").then_some(()));
        }
        self.lab.wait_for_orchestrator();
    }

    /// Returns the task template and the update policy of each service.
    fn specs(&self) -> Vec<[Value; 2]> {
        let specs = self.group.specs().into_iter().map(|text| serde_json::from_str::<Value>(&text).unwrap());
        specs.map(|mut spec| [spec["TaskTemplate"].take(), spec["UpdateConfig"].take()]).collect()
    }

    fn tasks(&self) -> BTreeSet<String> {
        self.group.tasks().into_iter().flatten().map(|(id, _)| id).collect()
    }
}

impl Drop for Stack<'_> {
    fn drop(&mut self) {
        self.docker(&["stack", "rm", &self.group.name]);
    }
}

/// Deploys a stack, breaks each service in a different way, and checks the result of `roll_back`.
fn broken_and_back(lab: &Lab, image: &str, bad: &[(&str, Value)], roll_back: impl FnOnce(&Stack<'_>)) {
    let stack = name("stack");
    let group = Group::known(lab, "stack", &stack, bad.iter().map(|(name, _)| format!("{stack}_{name}")).collect());
    let stack = Stack { lab, group, folder: tempfile::tempdir().unwrap() };
    stack.deploy(image, &bad.iter().map(|(name, _)| (*name, json!({}))).collect::<Vec<_>>());
    stack.group.wait_until_up();
    stack.group.record(lab);
    let (good, tasks) = (stack.specs(), stack.tasks());
    stack.deploy(image, bad);
    stack.wait_until_paused(&stack.group.services);
    let left = &stack.tasks() & &tasks;
    assert_eq!(left.len(), bad.len(), "one task of each service is left");
    roll_back(&stack);
    stack.group.wait_until_up();
    assert_eq!(stack.specs(), good);
    assert!(stack.tasks().is_superset(&left), "{left:?} stay: {:?}", stack.group.tasks());
    let configs = lab.engine(1).list("configs", &[("label", "pinnace.record")]);
    let data = |config: &Value| {
        base64::Engine::decode(&base64::engine::general_purpose::STANDARD, config["Spec"]["Data"].as_str().unwrap())
    };
    assert!(configs.iter().all(|config| !String::from_utf8_lossy(&data(config).unwrap()).contains(MARKER)));
}

#[test]
#[ignore = "needs the lab"]
fn every_bad_part_goes_back_and_the_healthy_tasks_stay() {
    let lab = Lab::get();
    let (old, new) = (lab.push("it/revisions/app:1", "sleep", &[]), lab.push("it/revisions/app:2", "sleep", &[]));
    let by_verb = [
        ("secret", json!({"secrets": [{"source": "bad", "target": "pw"}]})),
        ("config", json!({"configs": [{"source": "bad", "target": "/conf"}]})),
        ("mount", json!({"volumes": [{"type": "bind", "source": "/nosuch", "target": "/data"}]})),
        ("both", json!({"image": new.text, "environment": {"MODE": "bad"}})),
    ];
    let by_keys = [
        ("variable", json!({"environment": {"MODE": "bad"}})),
        ("command", json!({"command": ["nosuch"]})),
        ("limit", json!({"deploy": {"resources": {"limits": {"cpus": "4096"}}}})),
    ];
    std::thread::scope(|scope| {
        scope.spawn(|| {
            broken_and_back(&lab, &old.text, &by_verb, |stack| {
                let said = lab.program(2).run(&["rollback", &stack.group.text, "--settle", "1"]).exit(0);
                assert!(!said.out.contains(MARKER), "{}", said.out);
            });
        });
        broken_and_back(&lab, &old.text, &by_keys, |stack| {
            let (mut terminal, _folder) = Terminal::console(&lab, (80, 24), "settle_seconds = 1\n");
            let soon = limit(20);
            terminal.wait("first screen", soon, |text| text.contains("╭ Services"));
            terminal.press(&format!("/{}_\r", stack.group.name));
            terminal.wait("the stack alone", soon, |text| text.contains("3 shown") && !text.contains("loading"));
            terminal.press("ggR");
            terminal.wait("the plan", soon, |text| text.contains("preview") && text.contains("3 services"));
            terminal.choose("apply");
            terminal.wait("the outcome", limit(60), |text| text.contains("Done."));
        });
    });
}
