//! Changes on a real swarm that cannot rely on a registry: a rollback to an earlier digest while the registry is
//! stopped, images that are in no registry, and expired credentials. Also covers drift caused by
//! `docker service update`.

use std::process::Command;
use std::time::Duration;

use crate::lab::{Group, Lab, SpareLab, instance, wait_for};
use crate::support::terminal::Terminal;

const SOON: Duration = Duration::from_secs(10);

#[test]
#[ignore = "needs the spare lab"]
fn a_digest_that_ran_comes_back_while_its_registry_is_stopped() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let image = |nth: &str| lab.push(&format!("it/cached/pg:{nth}"), "sleep", &["--label", &format!("nth={nth}")]);
    let (old, new) = (image("1"), image("2"));
    let group = Group::new(lab, "database", |name| vec![instance(lab, name, "n1", 2, &old.pinned())]);
    group.wait_until_up();
    group.record(lab);
    let (before, service) = (group.specs(), &group.services[0]);
    let program = lab.program(1);
    let pin = format!("n1={}", new.text);
    program.run(&["apply", &group.text, "--pin", &pin, "--settle", "0", "--ack"]).exit(0);
    assert_eq!(lab.engine(1).image(service), new.pinned());
    let pid = std::fs::read_to_string(lab.folder.join("registry-plain/pid")).unwrap();
    assert!(Command::new("kill").args(["-9", pid.trim()]).status().unwrap().success());
    let said = program.run(&["rollback", &group.text, "--settle", "0", "--ack"]).exit(3);
    assert!(said.out.contains("warning not-verified"), "{said:?}");
    let back = program.run(&["rollback", &group.text, "--settle", "0", "--unverified", "--json"]).exit(0).json();
    let unit = &back["plan"]["units"][0];
    assert!(unit["unchecked"].is_string() && unit["lands"][0]["ran"] == true, "{unit}");
    assert_eq!(group.specs(), before, "to the letter");
    wait_for("its task on the old digest", 30, || (lab.engine(1).running(service).len() == 1).then_some(()));
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn drift_by_docker_service_update_is_flagged() {
    let lab = Lab::get();
    let image = |nth: &str| lab.push(&format!("it/drift/pg:{nth}"), "sleep", &["--label", &format!("nth={nth}")]);
    let (old, new) = (image("1"), image("2"));
    let group =
        Group::new(&lab, "database", |name| vec![crate::lab::for_any_docker(instance(&lab, name, "n1", 2, &old.text))]);
    group.wait_until_up();
    let (program, service) = (lab.program(1), &group.services[0]);
    let pin = format!("n1={}", old.pinned());
    program.run(&["apply", &group.text, "--pin", &pin, "--settle", "0", "--ack"]).exit(0);
    let (mut terminal, _folder) = Terminal::console(&lab, (100, 30), "settle_seconds = 0\n");
    terminal.wait("first screen", SOON, |text| text.contains("╭ Services"));
    terminal.press("/");
    terminal.press(&group.name);
    terminal.press("\r");
    terminal.wait("the group alone", SOON, |text| text.contains("1 shown") && !text.contains("  drift: "));
    let host = format!("unix://{}", lab.socket(2).display());
    let args = ["-H", &host, "service", "update", "--detach", "--quiet", "--image", &new.text, service];
    assert!(Command::new("docker").args(args).output().unwrap().status.success());
    terminal.wait("the mark", SOON, |text| text.contains("  drift: "));
    let said = program.run(&["check", &group.text]);
    assert!(
        said.has("pinned to 1, but runs 2: changed by another tool, possibly the pgEdge control plane"),
        "{said:?}"
    );
    program.run(&["apply", &group.text, "--drift", "--settle", "0", "--json"]).exit(0);
    assert_eq!(lab.engine(1).image(service), old.pinned());
    terminal.wait("the row without its mark", SOON, |text| text.contains("1 shown") && !text.contains("  drift: "));
}

pub(super) fn docker(lab: &Lab, line: &str) {
    let host = format!("unix://{}", lab.socket(1).display());
    let done = Command::new("sh").args(["-ec", line]).env("DOCKER_HOST", host).output().unwrap();
    assert!(done.status.success(), "{line}: {done:?}");
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn images_that_were_built_on_the_node_are_pinned_restarted_and_restored() {
    let lab = Lab::get();
    let built = |tag: &str| format!("{}/it/built:{tag}", lab.registry);
    for (tag, behaviour) in [("1", "sleep"), ("2", "sleep"), ("bad", "exit:1")] {
        let source = lab.push(&format!("it/source:{tag}"), behaviour, &["--label", &format!("tag={tag}")]).text;
        docker(&lab, &format!("docker pull -q {source}; docker tag {source} {}", built(tag)));
    }
    let group = Group::new(&lab, "stack", |name| {
        let mut spec = crate::lab::part(name, "app", &built("1"), 1);
        spec["TaskTemplate"]["Placement"] = serde_json::json!({ "Constraints": ["node.hostname==node-1"] });
        vec![spec]
    });
    group.wait_until_up();
    let (program, service) = (lab.program(1), group.services[0].as_str());
    let after_one_acknowledgement = |args: &[&str], image: &str| {
        let said = program.run(&[args, &["--settle", "1", "--ack"]].concat()).exit(3);
        assert!(said.out.contains("warning not-verified") && said.out.contains("node-1"), "{said:?}");
        program.run(&[args, &["--settle", "1", "--unverified"]].concat()).exit(0);
        assert_eq!(lab.engine(1).image(service), image);
    };
    let typo = program.run(&["apply", service, "--pin", &built("3"), "--ack", "--unverified"]).exit(1);
    assert!(typo.out.contains("error image-not-found"), "its only node does not have it: {typo:?}");
    after_one_acknowledgement(&["restart", service], &built("1"));
    let id = lab.engine(1).get(&format!("/images/{}/json", built("2")))["Id"].as_str().unwrap().to_owned();
    after_one_acknowledgement(&["apply", service, "--pin", &id], &id);
    after_one_acknowledgement(&["apply", service, "--pin", &built("2")], &built("2"));
    lab.engine(1).set_image(service, &built("bad"));
    wait_for("a failed task", 60, || lab.engine(1).describe_tasks(service).contains("non-zero exit").then_some(()));
    after_one_acknowledgement(&["rollback", service], &built("2"));
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_plan_offers_the_operators_login_once_the_stored_one_is_refused() {
    let lab = Lab::get();
    let path = format!("{}/it/{}", lab.auth_registry, crate::lab::name("expired"));
    let image = |tag: &str| {
        crate::lab::Image::push(&format!("{path}:{tag}"), "sleep", &["--label", &format!("of={path}{tag}")])
    };
    let (first, second) = (image("1"), image("2"));
    // Keep the service on one node. The stored credentials are refused, so the automatic rollback needs the node's
    // cached image.
    let group = Group::new(&lab, "stack", |name| {
        let mut spec = crate::lab::part(name, "app", &lab.push("it/expired:0", "sleep", &[]).text, 1);
        spec["TaskTemplate"]["Placement"] = serde_json::json!({ "Constraints": ["node.hostname==node-1"] });
        vec![spec]
    });
    group.wait_until_up();
    let (program, service) = (lab.program(1), group.services[0].as_str());
    program.login(&lab.auth_registry, &lab.auth_user, &lab.auth_password);
    let apply = |image: &str, more: &[&str]| {
        program.run(&[&["apply", service, "--pin", image, "--settle", "0"], more].concat())
    };
    apply(&first.text, &["--ack"]).exit(0);
    let expired = lab.program(1);
    expired.login(&lab.auth_registry, "jo", "expired");
    let config = expired.home().join(".docker");
    docker(&lab, &format!("docker --config {} service update -d --with-registry-auth {service}", config.display()));
    apply(&second.text, &["--ack"]).exit(1);
    let said = apply(&second.text, &["--dry-run"]);
    assert!(said.has("warning stored-login") && said.has("pinnace last sent credentials on 20"), "{said:?}");
    let said = apply(&second.text, &["--ack", "--send-credentials", "--verbose"]).exit(0);
    assert!(!said.out.contains("stored-login"), "{said:?}");
}
