//! Releases on a real swarm. Enabling releases affects the whole swarm, so these tests use the spare lab.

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
            .run(&[
                "rollback",
                &stack.name,
                &release,
                "--prune",
                "--ack=service-removal,old-password,brings-back,failed-here",
                "--settle=2",
            ])
            .exit(0);
        assert_eq!(services(), *specs, "{release}");
    }
    let listed = lab.program(2).run(&["releases", &stack.name, "--json"]).exit(0).json();
    assert_eq!((listed["releases"].as_array().unwrap().len(), &listed["releases"][0]["runs_now"]), (5, &json!(true)));
}

#[test]
#[ignore = "needs the spare lab"]
fn a_private_service_comes_back_only_with_a_login() {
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

    assert!(stack.program.run(&restore).exit(0).has("the service gets yours"));
}

#[test]
#[ignore = "needs the spare lab"]
fn a_removed_stack_comes_back_with_its_networks_and_a_key_that_was_saved_by_the_manual() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let stack = Stack::new(lab);
    let _enabled = Enabled::on(lab);
    let mut file = shop();
    file["networks"] = json!({
        "back": { "internal": true, "attachable": true, "ipam": { "config": [{ "subnet": "192.168.77.0/24" }] } },
        "sealed": { "driver_opts": { "encrypted": "" } },
    });
    file["services"]["api"]["networks"] = json!(["back"]);
    // This service has no replicas, because not every kernel can run a task on an encrypted network.
    file["services"]["parked"] = json!({ "image": "$IMAGE:1", "networks": ["sealed"], "deploy": { "replicas": 0 } });
    stack.deploy(&file, &[]).exit(0);
    let networks = || -> BTreeMap<String, Value> {
        let settings = |network: Value| {
            let members = ["/Driver", "/Internal", "/Attachable", "/IPAM/Config", "/Labels", "/Options/encrypted"];
            (network["Name"].to_string(), json!(members.map(|member| network.pointer(member))))
        };
        stack.list("networks").into_iter().map(settings).collect()
    };
    let before = networks();

    let shell = |script: &str| {
        let mut shell = Command::new("sh");
        shell.args(["-ec", script]).current_dir(stack.program.home());
        let output = shell.env("DOCKER_HOST", format!("unix://{}", lab.socket(1).display())).output().unwrap();
        assert!(output.status.success(), "{script}: {output:?}");
    };
    let manual = crate::sources::read("docs/rollback.md").unwrap();
    let blocks = manual.split_once("## Save the key").unwrap().1.split("```sh").skip(1);
    let scripts: Vec<&str> = blocks.map(|block| block.split_once("```").unwrap().0).collect();
    shell(scripts[0]);
    shell("docker service rm pinnace-releases");
    assert!(stack.program.run(&["record"]).exit(0).err.contains("key for releases is lost"));
    stack.docker(&["rm"]);
    wait_for("the end of the networks", 60, || stack.list("networks").is_empty().then_some(()));
    shell(scripts[1]);
    stack.program.run(&["rollback", &stack.name, "--release=1", "--settle=2"]).exit(0);
    assert_eq!(networks(), before);
}
