//! Releases on a real swarm. They are enabled for all of it, so these tests have one to themselves.

use super::*;
use crate::lab::{SpareLab, wait_for};

struct Enabled(Program);

impl Enabled {
    fn on(lab: &Lab) -> Self {
        lab.program(1).run(&["releases", "enable"]).exit(0);
        Self(lab.program(1))
    }
}

impl Drop for Enabled {
    fn drop(&mut self) {
        self.0.run(&["releases", "disable", "--ack"]);
    }
}

#[test]
#[ignore = "needs the spare lab"]
fn each_of_five_releases_comes_back_after_docker_has_forgotten_them() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let stack = Stack::new(lab);
    let _enabled = Enabled::on(lab);
    let services = || {
        let mut specs = stack.specs();
        specs.retain(|name, _| name.starts_with(&stack.name));
        specs
    };
    let by_docker = |file: &Value| {
        stack.docker_deploy(file);
        stack.program.run(&["wait", &stack.name, "--settle=2"]).exit(0);
        services()
    };
    let by_pinnace = |file: &Value| {
        stack.deploy(file, &["--rotate", "--prune", "--ack=service-removal"]).exit(0);
        services()
    };
    let port = |number: u16| json!([{ "target": 8080, "published": number, "mode": "host" }]);
    let mut file = shop();
    file["configs"] = json!({ "one": { "file": "one" } });
    file["secrets"] = json!({ "two": { "file": "two" } });
    let api = &mut file["services"]["api"];
    api["configs"] = json!(["one"]);
    api["secrets"] = json!(["two"]);
    api["deploy"]["restart_policy"] = json!({ "delay": "500ms" });
    let mut releases = vec![by_docker(&file)];
    file["services"]["api"]["image"] = json!("$IMAGE:2");
    releases.push(by_pinnace(&file));
    file["services"]["api"]["environment"] = json!({ "PASSWORD": "marker-in-a-variable" });
    file["services"]["api"]["ports"] = port(18431);
    releases.push(by_docker(&file));
    for name in ["one", "two"] {
        std::fs::write(stack.program.home().join(name), "edited").unwrap();
    }
    releases.push(by_pinnace(&file));
    file["services"].as_object_mut().unwrap().remove("web");
    releases.push(by_pinnace(&file));

    for name in ["one", "two"] {
        std::fs::write(stack.program.home().join(name), format!("{name}=hunter2\n")).unwrap();
    }
    file["services"]["api"]["environment"] = json!({ "BAD": "yes" });
    file["services"]["api"]["ports"] = port(18432);
    for image in ["$IMAGE:3", "$IMAGE:crash"] {
        file["services"]["api"]["image"] = json!(image);
        stack.docker_deploy(&file);
        wait_for("the end of the last good task", 90, || {
            (!json!(stack.list("tasks")).to_string().contains("marker-in")).then_some(())
        });
        stack.program.run(&["wait", &stack.name, "--settle=2"]).exit(1);
    }
    lab.program(2).run(&["rollback", &stack.name, "--settle=2"]).exit(0);
    assert_eq!(services(), releases[4]);
    for (number, specs) in (1..).zip(&releases) {
        let release = format!("--release={number}");
        lab.program(3)
            .run(&["rollback", &stack.name, &release, "--prune", "--ack=service-removal", "--settle=2"])
            .exit(0);
        assert_eq!(services(), *specs, "{release}");
    }
    let listed = lab.program(2).run(&["releases", &stack.name, "--json"]).exit(0).json();
    assert_eq!((listed["releases"].as_array().unwrap().len(), &listed["releases"][0]["runs_now"]), (5, &json!(true)));
}

#[test]
#[ignore = "needs the spare lab"]
fn a_private_service_comes_back_only_with_its_network_and_a_login() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let stack = Stack::new(lab);
    let _enabled = Enabled::on(lab);
    let Lab { auth_registry: registry, auth_user: user, auth_password: password, .. } = lab;
    let image =
        Image::push(&format!("{registry}/{}/app:1", stack.name), "sleep", &["--auth", &format!("{user}:{password}")]);
    stack.program.login(registry, user, password);
    let file =
        json!({ "version": "3.8", "services": { "app": { "image": image.pinned(), "stop_grace_period": "1s" } } });
    stack.deploy(&file, &["--with-registry-auth"]).exit(0);
    stack.docker(&["rm"]);
    wait_for("the end of the network", 60, || stack.list("networks").is_empty().then_some(()));
    let restore = ["rollback", &stack.name, "--release=1", "--settle=2"];
    let refused = lab.program(2).run(&restore).exit(1);
    assert!(refused.has("docker login") && stack.list("services").is_empty(), "{refused:?}");
    let hint = refused.out.split('`').find(|text| text.contains("network create")).unwrap();
    let host = format!("unix://{}", lab.socket(1).display());
    assert!(Command::new("sh").args(["-c", hint]).env("DOCKER_HOST", host).output().unwrap().status.success());
    assert!(stack.program.run(&restore).exit(0).has("it gets yours"));
}
