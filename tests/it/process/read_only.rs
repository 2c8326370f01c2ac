//! Tests each way to make a cluster read-only, by running the binary behind a proxy that records every request.
//! `scripts/safety/read_only.rs` tries each command and console action on a read-only cluster.

use std::process::Command;

use swarm_sim::{Scenario, ServerKind, Sim, listen_unix};

use crate::lab::{Engine, Program};
use crate::process::secrets::Simulated;
use crate::support::proxy::{Call, Proxy};
use crate::support::simulated::START;

const SCALE: &[&str] = &["scale", "shop_a=2", "--ack", "--settle", "0"];

const RESTART: &[&str] = &["restart", "shop_a", "--ack", "--settle", "0"];

const ANOTHER: &str = "swarm = 'w4vz1ka0f3qj8x5tn2ldy7hce'";

#[test]
fn no_changing_request_leaves_the_program_however_the_cluster_is_reached() {
    let simulated = Simulated::start();
    let proxy = Proxy::watching(&simulated.socket());
    let [watched, direct] = [proxy.socket(), simulated.socket()].map(|path| format!("unix://{}", path.display()));
    let cluster = |hosts: &str| format!("[[cluster]]\nname = 'prod-eu'\nhost = {hosts}\n");
    let guard = |pattern: &str| format!("[[guard]]\ncluster = '{pattern}'\nread_only = true\n");
    let own = cluster(&format!("'{watched}'"));
    let operator = |settings: &str| {
        let program = Program::new(&proxy.socket());
        program.configure("config.toml", settings);
        program
    };
    let by_context = |host: &str| {
        let program = operator(&guard("prod*"));
        let mut docker = Command::new("docker");
        docker.args(["context", "create", "prod-eu", "--docker", &format!("host={host}")]);
        docker.env("DOCKER_CONFIG", program.home().join("docker")).output().ok().map(|_| program)
    };
    let swarm = Engine::new(&simulated.socket()).get("/info")["Swarm"]["Cluster"]["ID"].to_string();
    let down = cluster("'unix:///nosuch'") + "read_only = true\n";
    let mut ways = vec![
        ("the flag", operator(""), vec!["--read-only"]),
        ("the setting", operator("read_only = true"), vec![]),
        ("its name", operator(&format!("{own}read_only = true")), vec!["--context", "prod-eu"]),
        ("its address", operator(&format!("{own}read_only = true")), vec!["--host", &watched]),
        ("a pattern", operator(&format!("{own}{}", guard("prod*"))), vec![]),
        (
            "its second manager",
            operator(&(cluster(&format!("['{direct}', '{watched}']")) + "read_only = true")),
            vec![],
        ),
        ("another address", operator(&(cluster(&format!("'{direct}'")) + "read_only = true")), vec![]),
        ("the id of its swarm", operator(&format!("{down}swarm = {swarm}")), vec![]),
        ("the id alone", operator(&format!("[[cluster]]\nname = 'gone'\nread_only = true\nswarm = {swarm}")), vec![]),
        ("an outdated id", operator(&(cluster(&format!("'{direct}'")) + "read_only = true\n" + ANOTHER)), vec![]),
    ];
    ways.extend(by_context(&watched).map(|program| ("its Docker context", program, vec![])));
    ways.extend(by_context(&direct).map(|program| ("a Docker context with another address", program, vec![])));
    for (way, program, flags) in ways {
        for verb in [SCALE, &["record", "--follow"]] {
            let said = program.run(&[verb, &flags].concat());
            assert!(said.code == Some(3) && said.err.contains("is set to read-only"), "{way}: {said:?}");
        }
        assert!(!proxy.calls().iter().any(Call::is_write), "{way}: {:?}", proxy.calls());
    }
    for flags in [["--context", "prod-eu"], ["--host", &watched]] {
        let other = operator(&format!("{own}{ANOTHER}")).run(&[SCALE, &flags].concat()).exit(4);
        assert!(other.err.contains("belongs to a different swarm"), "{other:?}");
    }
    operator(&format!("{down}{ANOTHER}\n{}", guard("test*"))).run(SCALE).exit(0);
    assert!(proxy.calls().iter().any(Call::landed), "guards of other clusters forbid nothing");
}

#[test]
fn a_guard_holds_while_its_address_is_down_unless_it_is_known_to_be_another_swarm() {
    let simulated = Simulated::start();
    let (runtime, folder) = (tokio::runtime::Runtime::new().unwrap(), tempfile::tempdir().unwrap());
    let (_in_runtime, other) = (runtime.enter(), folder.path().join("other"));
    let scenario = Scenario::read("seed = 7\nnode = [{ name = 'other', manager = true }]").unwrap();
    let _server = listen_unix(Sim::start(scenario.world(START).unwrap().0, 1.0), ServerKind::Engine(None), &other);
    let same = Proxy::watching(&simulated.socket());
    for (setting, refusal) in [("read_only", "is set to read-only"), ("protected", "is protected")] {
        for (target, exit) in [(same.socket(), 3), (other.clone(), 0)] {
            let program = Program::new(&simulated.socket());
            let address = program.home().join("prod.sock");
            let cluster = format!("[[cluster]]\nname = 'prod'\nhost = 'unix://{}'\n", address.display());
            program.configure("config.toml", &format!("{cluster}{setting} = true\n"));
            let said = program.run(RESTART).exit(3);
            assert!(said.err.contains(refusal) && said.err.contains("prod is not responding"), "{said:?}");

            std::os::unix::fs::symlink(target, &address).unwrap();
            program.run(RESTART).exit(exit);
            std::fs::remove_file(&address).unwrap();
            assert!(!program.run(RESTART).exit(exit).err.contains("not responding"));
        }
    }
}
