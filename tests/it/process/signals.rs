//! How commands handle signals, and the cancellation that the Docker CLI sends to a plugin instead of a signal.

use std::os::unix::net::UnixListener;

use rustix::process::{Pid, Signal, kill_process};
use swarm_sim::{Fault, PlannedFault, plan_fault};

use crate::lab::{Engine, Program, wait_for};
use crate::process::machine::Machine;
use crate::process::secrets::Simulated;

#[test]
fn a_signal_ends_the_events_of_all_clusters_at_once() {
    let simulated = Simulated::start();
    let program = Program::new(&simulated.socket());
    let socket = program.home().join("hangs");
    let _hangs = UnixListener::bind(&socket).unwrap();
    let cluster = |name: &str, socket: &std::path::Path| {
        format!("[[cluster]]\nname = \"{name}\"\nhost = [\"unix://{}\"]\n", socket.display())
    };
    program.configure("config.toml", &[cluster("lives", &simulated.socket()), cluster("hangs", &socket)].concat());
    let log = program.home().join("log");
    let args = ["events", "--follow", "--context", "lives", "--context", "hangs", "--log", log.to_str().unwrap()];
    let running = program.start(&args);
    wait_for("the events", 20, || std::fs::read_to_string(&log).ok()?.contains("connected to unix://").then_some(()));
    kill_process(Pid::from_raw(running.pid()).unwrap(), Signal::INT).unwrap();
    let said = running.end().exit(4);
    // If pinnace had waited for the hanging cluster, the message would name the call that timed out.
    assert!(said.err.contains("cluster hangs: no answer yet"), "{said:?}");
}

#[test]
fn dockers_cancel_stops_a_change_and_counts_once() {
    for is_to_group in [false, true] {
        let machine = Machine::start();
        let socket = machine.home.path().join("plugin");
        let docker = UnixListener::bind(&socket).unwrap();
        docker.set_nonblocking(true).unwrap();
        let program = Program::new(&machine.home.path().join("engine"))
            .with("DOCKER_CLI_PLUGIN_SOCKET", socket.to_str().unwrap());
        let pins = ["a", "b"].map(|name| format!("--pin={name}={}:2", machine.app));
        let running = program.start(&["apply", "shop", &pins[0], &pins[1], "--settle", "1", "--json"]);
        let connection = wait_for("the plugin", 20, || docker.accept().ok());
        wait_for("the first update", 60, || machine.image_of("shop_a").contains("app:2").then_some(()));
        if is_to_group {
            kill_process(Pid::from_raw(running.pid()).unwrap(), Signal::INT).unwrap();
        }
        drop(connection);
        let said = running.end().json();
        assert!(said["outcome"] == "detached" && said["units"][0] == "done", "{said}");
        assert!(machine.image_of("shop_b").contains("app:1"));
    }
}

#[test]
fn a_signal_during_the_last_watch_leaves_the_change_unfinished() {
    for signal in [Signal::TERM, Signal::HUP, Signal::INT] {
        let machine = Machine::start();
        let program = Program::new(&machine.home.path().join("engine"));
        let running = program.start(&["update", "odd", "--image", "2", "--settle", "2", "--json"]);
        wait_for("the update", 60, || machine.image_of("odd").contains("app:2").then_some(()));
        kill_process(Pid::from_raw(running.pid()).unwrap(), signal).unwrap();
        assert_eq!(running.end().exit(5).json()["outcome"], "detached", "{signal:?}");
        machine.says("pinnace resume odd --continue", 0, "Done");
    }
}

#[test]
fn a_signal_removes_the_sampler() {
    for signal in [Signal::TERM, Signal::HUP, Signal::INT] {
        let machine = Machine::start();
        // The node never gets the image, so the command waits.
        let host = machine.app.split('/').next().unwrap().to_owned();
        let fault = PlannedFault { after: 0.0, fault: Fault::Unresolvable { host } };
        machine.sim.with_faults(|world, faults| plan_fault(world, faults, fault)).unwrap();
        let socket = machine.home.path().join("engine");
        let program = Program::new(&socket);
        program.configure("config.toml", &format!("probe_image = '{}:2'\n", machine.app));

        let samplers = || Engine::new(&socket).list("services", &[("label", "pinnace.job")]);
        let running = program.start(&["top", "--all-nodes"]);
        wait_for("the sampler", 20, || samplers().pop());
        kill_process(Pid::from_raw(running.pid()).unwrap(), signal).unwrap();
        assert!(running.end().exit(1).err.contains("interrupted") && samplers().is_empty(), "{signal:?}");
    }
}
