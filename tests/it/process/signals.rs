//! Signals to commands that follow several clusters, of which one hangs.

use std::os::unix::net::UnixListener;

use rustix::process::{Pid, Signal, kill_process};

use crate::lab::{Program, wait_for};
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
    // Had it waited for that cluster, it would name the call that timed out.
    assert!(said.err.contains("cluster hangs: no answer yet"), "{said:?}");
}
