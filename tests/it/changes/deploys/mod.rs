//! Deploys of stack files on a real swarm, with the real Docker CLI. `scripts/deploys/` has more cases on the
//! simulator.

mod every_key;
mod jobs;
mod refusals;
mod releases;

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use serde_json::{Value, json};

use crate::lab::{Group, Image, Lab, Program, Running, Said, docker_folder, name};
use crate::support::proxy::{Act, Proxy, When};

/// A test's stack. In its stack files, `$IMAGE` stands for the image repository.
struct Stack {
    name: String,
    repository: String,
    lab: Lab,
    path: String,
    program: Program,
}

impl Stack {
    fn with_cli(lab: &Lab, version: u32) -> Self {
        Self::with_path(lab, docker_folder(version))
    }

    fn new(lab: &Lab) -> Self {
        Self::with_path(lab, std::env::var("PATH").unwrap())
    }

    fn with_path(lab: &Lab, path: String) -> Self {
        // A build that fails in one test would be known as failed in every other that shares its repository.
        let name = name("dep");
        for (tag, behaviour) in
            [("1", "http:200"), ("2", "http:200"), ("3", "http:200"), ("crash", "exit:3"), ("500", "http:500")]
        {
            lab.push(&format!("{name}/app:{tag}"), behaviour, &[]);
        }
        let program = lab.program(1).with("PATH", &path);
        program.configure("config.toml", &format!("probe_image = '{}/{name}/app:1'\n", lab.registry));
        for file in ["one", "two"] {
            std::fs::write(program.home().join(file), format!("{file}=hunter2\n")).unwrap();
        }
        Self { repository: format!("{}/{name}/app", lab.registry), name, lab: lab.clone(), path, program }
    }

    fn write(&self, file: &Value) -> String {
        self.program.file(&file.to_string().replace("$IMAGE", &self.repository))
    }

    fn start(&self, program: &Program, file: &Value, options: &[&str]) -> Running {
        // Other tests' stacks have similar names, so allow `similar-stack`.
        program.start(
            &[&["deploy", &self.name, "-f", &self.write(file), "--settle=2", "--allow=similar-stack"], options]
                .concat(),
        )
    }

    fn deploy(&self, file: &Value, options: &[&str]) -> Said {
        self.start(&self.program, file, options).end()
    }

    fn docker(&self, args: &[&str]) -> std::process::Output {
        let host = format!("unix://{}", self.lab.socket(1).display());
        Command::new("docker")
            .env("PATH", &self.path)
            .args(["-H", &host, "stack"])
            .args(args)
            .arg(&self.name)
            .output()
            .unwrap()
    }

    fn docker_deploy(&self, file: &Value) {
        let done = self.docker(&["deploy", "-c", &self.write(file)]);
        assert!(done.status.success(), "{done:?}");
    }

    fn list(&self, what: &str) -> Vec<Value> {
        self.lab.engine(1).list(what, &[("label", &format!("com.docker.stack.namespace={}", self.name))])
    }

    /// Returns the specs of the stack's objects. Services are keyed by name, and other objects by kind and name.
    fn specs(&self) -> BTreeMap<String, Value> {
        let named = |kind: &str, one: Value| {
            (format!("{}{}", kind.replace("services", ""), one["Spec"]["Name"].as_str().unwrap()), one["Spec"].clone())
        };
        ["services", "secrets", "configs"]
            .iter()
            .flat_map(|kind| self.list(kind).into_iter().map(|one| named(kind, one)))
            .collect()
    }

    /// Returns each service's tasks that have the desired state `running`.
    fn tasks(&self) -> BTreeMap<String, BTreeSet<String>> {
        let tasks = self.list("tasks");
        let of = |service: &Value| {
            let own =
                tasks.iter().filter(|task| task["ServiceID"] == service["ID"] && task["DesiredState"] == "running");
            (service["Spec"]["Name"].as_str().unwrap().to_owned(), own.map(|task| task["ID"].to_string()).collect())
        };
        self.list("services").iter().map(of).collect()
    }
}

impl Drop for Stack {
    fn drop(&mut self) {
        self.docker(&["rm"]);
        drop(Group::known(&self.lab, "stack", &self.name, Vec::new()));
    }
}

/// Returns a stack file whose `api` service exits if the environment variable `BAD` is set. The `keeper` service keeps
/// the engine from removing the network from the node.
fn shop() -> Value {
    let service =
        json!({ "image": "$IMAGE:1", "deploy": { "placement": { "constraints": ["node.hostname == node-1"] } } });
    let mut file = json!({ "version": "3.8", "services": { "api": service, "web": service, "keeper": service } });
    file["services"]["api"]["command"] =
        json!(["sh", "-c", "[ -z \"$$BAD\" ] && exec /behave; echo FATAL: no such mode; exit 2"]);
    file
}

/// Deploys a breaking `edit` of `api` together with a good edit of `web`. Checks that the output names `cause`, and
/// that both services are rolled back.
fn goes_back(edit: impl Fn(&mut Value), cause: &str) {
    let stack = Stack::new(&Lab::get());
    stack.deploy(&shop(), &[]).exit(0);
    let (before, mut file) = (stack.specs(), shop());
    file["services"]["web"]["image"] = json!("$IMAGE:2");
    // A busy node reports a crash late, so the monitor time must be long.
    file["services"]["api"]["deploy"]["update_config"]["monitor"] = json!("60s");
    edit(&mut file["services"]["api"]);
    let said = stack.deploy(&file, &[]).exit(1);
    assert!(said.has(cause), "{said:?}");
    assert_eq!(stack.specs(), before);
    assert!(stack.tasks().values().all(|tasks| tasks.len() == 1));
}

#[test]
#[ignore = "needs the lab"]
fn a_bad_variable_goes_back_with_its_last_words() {
    goes_back(|api| api["environment"] = json!({ "BAD": "yes" }), "FATAL: no such mode");
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_crashing_build_goes_back() {
    goes_back(|api| api["image"] = json!("$IMAGE:crash"), "(exit 3)");
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_build_that_fails_its_probe_goes_back() {
    let edit = |api: &mut Value| {
        api["image"] = json!("$IMAGE:500");
        api["deploy"]["labels"] = json!({ "pinnace.probe": "http://:8080/cgi-bin/up" });
    };
    goes_back(edit, "status 500");
}

fn rolled_back_by_engine(api: &mut Value) {
    api["image"] = json!("$IMAGE:crash");
    api["deploy"]["update_config"] = json!({ "failure_action": "rollback", "monitor": "60s" });
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn the_engines_rollback_takes_the_rest_back() {
    goes_back(rolled_back_by_engine, "Docker rolled the service back");
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_wait_fails_for_the_engines_rollback_until_the_next_deploy() {
    let (stack, mut bad) = (Stack::new(&Lab::get()), shop());
    let wait = || stack.program.run(&["wait", &stack.name, "--settle", "2"]);
    stack.docker_deploy(&shop());
    wait().exit(0);
    rolled_back_by_engine(&mut bad["services"]["api"]);
    stack.docker_deploy(&bad);
    for _during_and_after in 0..2 {
        assert!(wait().exit(1).has("Docker rolled back the failed update (image crash)"));
    }
    stack.docker_deploy(&shop());
    wait().exit(0);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn the_login_reaches_new_and_unchanged_services() {
    let lab = Lab::get();
    let stack = Stack::new(&lab);
    let [registry, user, password] =
        ["REGISTRY", "USER", "PASSWORD"].map(|key| std::env::var(format!("PINNACE_LAB_AUTH_{key}")).unwrap());
    let private = |name: &str, replicas: u8| {
        let image = Image::push(
            &format!("{registry}/{}/{name}:1", stack.name),
            "sleep",
            &["--auth", &format!("{user}:{password}")],
        );
        json!({ "image": image.pinned(), "deploy": { "replicas": replicas } })
    };
    stack.program.login(&registry, &user, &password);
    let mut file = json!({ "version": "3.8", "services": { "unchanged": private("unchanged", 0) } });
    stack.deploy(&file, &["--resolve-image=never"]).exit(0);
    file["services"]["new"] = private("new", 1);
    let said = stack.deploy(&file, &["--resolve-image=never", "--with-registry-auth", "--verbose"]).exit(0);
    assert!(said.has("1 new, 1 unchanged") && said.has("overwrites the previous spec"), "{said:?}");
    // No node has the image and scaling sends no credentials, so this succeeds only if the deploy stored them.
    stack.program.run(&["scale", &format!("{}_unchanged=1", stack.name), "--settle=0"]).exit(0);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_deploy_that_only_adds_the_missing_login_waits_for_the_tasks() {
    let lab = Lab::get();
    let stack = Stack::new(&lab);
    let path = format!("{}/{}/private:1", lab.auth_registry, stack.name);
    let private = Image::push(&path, "sleep", &["--label", &format!("of={path}")]);
    stack.program.login(&lab.auth_registry, &lab.auth_user, &lab.auth_password);
    let file = json!({ "version": "3.8", "services": { "app": { "image": private.text } } });
    let said = stack.deploy(&file, &[]).exit(1);
    assert!(said.err.contains("`--send-credentials`"), "{said:?}");
    let said = stack.deploy(&file, &["--send-credentials"]).exit(0);
    assert_eq!(lab.engine(1).running(&format!("{}_app", stack.name)).len(), 1, "{said:?}");
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_login_runs_no_job_and_its_restarts_are_in_the_plan() {
    let lab = Lab::get();
    let stack = Stack::new(&lab);
    let server = json!({ "image": "$IMAGE:1", "stop_grace_period": "1s" });
    let job = |mode| {
        let deploy = json!({ "mode": mode, "restart_policy": { "condition": "on-failure" } });
        json!({ "image": "$IMAGE:1", "command": ["true"], "deploy": deploy })
    };
    let services =
        json!({ "moved": server, "keeper": server, "job": job("replicated-job"), "once": job("replicated") });
    let mut file = json!({ "version": "3.8", "services": services });
    file["services"]["keeper"]["deploy"] = json!({ "mode": "global" });
    stack.deploy(&file, &[]).exit(0);
    file["services"]["moved"]["deploy"] = json!({ "placement": { "constraints": ["node.platform.os==linux"] } });
    stack.deploy(&file, &[]).exit(0);
    let before = stack.list("tasks").len();
    stack.program.login(&lab.registry, "ci", "token");
    let said = stack.deploy(&file, &["--with-registry-auth"]).exit(0);
    assert_eq!(said.out.matches("may restart").count(), 1, "{said:?}");
    assert_eq!(stack.list("tasks").len(), before + 1);
}

#[test]
#[ignore = "belongs to `tests/run kills`"]
fn the_same_command_finishes_a_deploy_that_was_killed_at_any_write() {
    let lab = Lab::get();
    let mut old = shop();
    old["services"]
        .as_object_mut()
        .unwrap()
        .values_mut()
        .for_each(|service| service["deploy"] = json!({ "replicas": 0, "update_config": { "monitor": "1ms" } }));
    let mut new = old.clone();
    new["services"]["mail"] = new["services"].as_object_mut().unwrap().remove("web").unwrap();
    (new["networks"], new["secrets"]) = (json!({ "back": {} }), json!({ "one": { "file": "one" } }));
    (new["services"]["api"]["networks"], new["services"]["api"]["secrets"]) = (json!(["back"]), json!(["one"]));
    for (nth, at) in (1..).flat_map(|nth| [(nth, When::Before), (nth, When::After)]) {
        let stack = Stack::new(&lab);
        stack.docker_deploy(&old);
        let proxy = Proxy::new(
            &lab.socket(1),
            move |call, when| if call.nth == Some(nth) && when == at { Act::Kill } else { Act::Pass },
        );
        let first = Program::new(&proxy.socket());
        let running = stack.start(&first, &new, &["--prune", "--ack"]);
        proxy.may_kill(&running);
        if let Some(code) = running.end().code {
            return assert!(code == 0 && nth > 15, "exit code {code} with a kill at write {nth}");
        }
        stack.start(&lab.program(2), &new, &["--prune", "--ack"]).end().exit(0);
        let specs = stack.specs();
        stack.docker_deploy(&new);
        assert_eq!((stack.specs(), specs.len(), stack.list("networks").len()), (specs, 4, 2), "{at:?} write {nth}");
    }
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_missing_docker_program_is_named() {
    let program = Lab::get().program(1).with("PATH", "/nowhere");
    assert!(
        program
            .run(&["deploy", "shop", "-f", "-"])
            .exit(2)
            .err
            .contains("needs the Docker CLI, but `docker` is not on the PATH")
    );
}
