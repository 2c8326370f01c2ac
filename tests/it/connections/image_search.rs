//! `pinnace where` with two clusters: a real swarm that is reached through its second manager, and a cluster that is
//! down.

use serde_json::Value;

use crate::lab::{Group, Lab, part};

/// Returns the state and service name of each match in the first cluster.
fn found(answer: &Value) -> Vec<(String, String)> {
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let rows = answer["clusters"][0]["found"].as_array().unwrap().iter();
    rows.map(|row| (text(&row["state"]), text(&row["service"]))).collect()
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn an_image_is_found_by_digest_platform_and_base_and_the_other_cluster_is_named() {
    let lab = Lab::get();
    let base = lab.push("it/where/base:1", "sleep", &["--seed", "base"]);
    let old = lab.push("it/where/app:1", "sleep", &["--platform", "linux/amd64", "--platform", "linux/arm64"]);
    let new = lab.push("it/where/app:2", "sleep", &["--base", &base.text, "--seed", "new"]);
    let group = Group::new(&lab, "stack", |name| vec![part(name, "app", &old.pinned(), 1)]);
    group.wait_until_up();
    let service = group.services[0].clone();
    let program = lab.program(1);
    let text = format!(
        "[[cluster]]\nname = 'lab'\nhost = ['unix:///nowhere.sock', 'unix://{}']\n\
         [[cluster]]\nname = 'off'\nhost = 'tcp://127.0.0.1:1'\n",
        lab.socket(2).display()
    );
    program.configure("config.toml", &text);
    let search = |args: &[&str]| {
        let said = program.run(&[&["where", "--json", "--context", "lab", "--context", "off"], args].concat()).exit(4);
        let answer = said.json();
        assert!(answer["clusters"][1]["error"].as_str().unwrap().contains("nothing is listening"), "{answer}");
        found(&answer)
    };
    let running = [("running".to_owned(), service.clone())];
    let child = program.run(&["inspect", &old.text, "--plain-http", &lab.registry, "--json"]).exit(0).json();
    let child = child["platforms"][1]["digest"].as_str().unwrap().to_owned();
    assert_eq!(search(&[&old.digest]), running);
    assert_eq!(search(&[&child]), running, "the image of one platform");
    assert_eq!(search(&[&old.text]), running);
    assert_eq!(search(&["--base", &base.text]), []);
    program
        .run(&[
            "apply",
            &group.text,
            "--context",
            "lab",
            "--pin",
            &format!("app={}", new.text),
            "--settle",
            "1",
            "--ack",
        ])
        .exit(0);
    assert_eq!(search(&[&old.digest]), [("earlier".to_owned(), service.clone())]);
    assert_eq!(search(&["--base", &base.text]), running);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_package_of_one_platform_is_found_and_a_platform_without_a_list_is_named() {
    let lab = Lab::get();
    let platforms = ["--platform=linux/amd64", "--platform=linux/arm64", "--platform=linux/s390x"];
    let packages = ["--package=amd64:openssl=3.0.17", "--package=arm64:openssl=3.0.16"];
    let image = lab.push("it/where/packages:1", "sleep", &[&platforms[..], &packages].concat());
    let group = Group::new(&lab, "stack", |name| vec![part(name, "app", &image.pinned(), 1)]);
    group.wait_until_up();
    let search = |package: &str| lab.program(1).run(&["where", "--package", package]).exit(0).out;
    let said = search("openssl@3.0.16");
    assert!(said.contains(&group.services[0]) && said.contains("openssl 3.0.16 on linux/arm64"), "{said}");
    let said = search("zlib");
    let unknown =
        format!("could not check {}: the image has no package list (SBOM) for linux/s390x", group.services[0]);
    assert!(said.contains(&unknown), "{said}");
}
