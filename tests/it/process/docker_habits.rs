//! Commands and flags that Docker users type out of habit, and running pinnace as the CLI plugin `docker pinnace`.

use std::io::Write as _;

use super::machine::{Machine, WORLD};
use crate::lab::{Group, Lab};

#[test]
fn an_engine_is_named_as_for_docker() {
    let machine = Machine::start();
    machine.says("unset DOCKER_HOST; pinnace -H unix://engine status shop", 0, "shop_a");
    for address in ["localhost:1", ":1", "tcp://:1"] {
        machine.says(&format!("pinnace -H {address} status"), 4, "tcp://localhost:1");
    }
    machine.says("DOCKER_TLS=1 pinnace -H tcp://localhost status", 4, "localhost:2376");
    machine.says("DOCKER_CUSTOM_HEADERS=secret pinnace status", 4, "entry 1 of DOCKER_CUSTOM_HEADERS");
}

#[test]
fn standard_streams_and_dry_runs() {
    let machine = Machine::start();
    let before = machine.image_of("shop_a");
    machine.says("pinnace apply shop_a --pin $A:2 --dry-run", 0, "shop_a");
    machine.says(
        "printf '[service.a]\\nimage = \"%s:2\"' $A | pinnace plan shop --pins - --out - | pinnace apply - --dry-run",
        0,
        "shop_a",
    );
    assert_eq!(machine.image_of("shop_a"), before);
    machine.says("pinnace plan shop_a --pin $A:2 --out - | pinnace apply - --settle 0", 0, "Done in");
    assert!(machine.image_of("shop_a").contains("app:2@"));
    machine.says("pinnace status --log -", 0, "started: status");
    machine.says("pinnace --config - status", 2, "standard input");
    assert!(!machine.home.path().join("-").exists());
}

#[test]
fn each_verb_that_reports_has_json() {
    let machine = Machine::start();
    machine.write("c.toml", "nosuch = 1\n");
    assert_eq!(machine.json("pinnace --config c.toml config check --json")["mistakes"][0]["line"], 1);
    assert_eq!(machine.json("pinnace --config c.toml config path --json")["configuration"], "c.toml");
    assert_eq!(machine.json("pinnace inspect $A:1 --tags --json")["tags"].as_array().unwrap().len(), 4);
}

#[test]
fn lists_spend_few_of_the_pulls_that_a_registry_counts() {
    let tags: Vec<String> = (4..30).map(|tag| format!("\"{tag}\" = \"1d ago\", ")).collect();
    let world = WORLD.replace("insecure = true", "insecure = true\nallowance = \"100;w=21600\"");
    let machine = Machine::of(&world.replace("tags = { ", &format!("tags = {{ {}", tags.concat())));
    let host = machine.app.split('/').next().unwrap();
    let left = || {
        let mut stream = std::net::TcpStream::connect(host).unwrap();
        write!(stream, "HEAD /v2/app/manifests/1 HTTP/1.0\r\nHost: {host}\r\n\r\n").unwrap();
        let head = std::io::read_to_string(stream).unwrap();
        head.split_once("ratelimit-remaining: ").unwrap().1.split(';').next().unwrap().parse::<u64>().unwrap()
    };
    for (verb, said) in
        [("inspect $A:1 --tags", "`--details` looks up 30"), ("history shop_a", "Current and earlier versions of")]
    {
        let before = left();
        machine.says(&format!("pinnace --read-only {verb}"), 0, said);
        assert!((1..=4).contains(&(before - left())), "{verb}: {before}, then {}", left());
    }
    let tags = machine.json("pinnace inspect $A:1 --tags --details --json");
    assert!(tags["tags"].as_array().unwrap().iter().all(|tag| tag["digest"].is_string()), "{tags}");
}

#[test]
fn a_check_that_could_not_be_made_is_said() {
    let machine = Machine::start();
    let host = machine.app.split('/').next().unwrap().to_owned();
    let fault = swarm_sim::Fault::Registry { host, how: swarm_sim::Misbehaviour::Down, seconds: 0.0 };
    let planned = swarm_sim::PlannedFault { after: 0.0, fault };
    machine.sim.with_faults(|world, faults| swarm_sim::plan_fault(world, faults, planned)).unwrap();
    machine.says("pinnace check shop", 0, "warning not-checked");
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn docker_runs_it_as_a_plugin_with_its_context() {
    let lab = Lab::get();
    let group = Group::stack(&lab, &[("app", &lab.push("it/plugin:1", "sleep", &[]).text)]);
    let machine = Machine::start();
    let setup = "mkdir -p own/cli-plugins; ln -s \"$0\" own/cli-plugins/docker-pinnace; docker --config own context create lab --docker";
    machine.says(&format!("{setup} host=unix://{}", lab.socket(2).display()), 0, "lab");
    machine.says("docker --config own --help", 0, "pinnace*");
    machine.says("docker --config own pinnace status shop", 0, "shop_a");
    machine.says("docker --config own pinnace status --help", 0, "--json");
    machine.says("docker --config own pinnace status nosuch", 2, "no stack or service");
    let (name, host) = (&group.name, lab.socket(3));
    assert_eq!(machine.json(&format!("docker --config own -c lab pinnace status {name} --json"))["cluster"], "lab");
    machine.says(
        &format!("docker --config own -H unix://{} pinnace pins {name}", host.display()),
        0,
        &group.services[0],
    );
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn logs_start_with_as_many_lines_as_dockers() {
    let lab = Lab::get();
    let image = lab.push("it/tail:1", "sleep", &[]);
    let group = Group::new(&lab, "stack", |name| {
        let mut spec = crate::lab::part(name, "app", &image.text, 1);
        spec["TaskTemplate"]["ContainerSpec"]["Command"] =
            serde_json::json!(["sh", "-c", "for n in 1 2 3 4 5 6 7 8 9; do echo line-$n; done; sleep 999"]);
        vec![spec]
    });
    let (program, service) = (lab.program(1), &group.services[0]);
    crate::lab::wait_for("its lines", 60, || program.run(&["logs", service]).out.contains("line-9").then_some(()));
    let host = format!("unix://{}", lab.socket(1).display());
    let dockers = std::process::Command::new("docker")
        .args(["-H", &host, "service", "logs", "--tail", "2", service])
        .output()
        .unwrap();
    let ours = program.run(&["logs", "-t", "--tail", "2", service]).exit(0).out;
    let ends = |text: &str| text.lines().map(|line| line.rsplit(' ').next().unwrap().to_owned()).collect::<Vec<_>>();
    assert_eq!(ends(&ours), ends(&String::from_utf8_lossy(&dockers.stdout)));
    assert_eq!(ends(&ours), ["line-8", "line-9"]);
}
