//! How the binary behaves when it cannot write to standard output, on a simulated swarm.

use std::fs::File;
use std::process::Stdio;

use super::machine::Machine;

impl Machine {
    fn replicas(&self) -> [Option<u64>; 2] {
        ["shop_a", "shop_b"].map(|name| {
            self.sim
                .with(|world| world.find_service(name).unwrap().spec.value["Mode"]["Replicated"]["Replicas"].as_u64())
        })
    }
}

fn full_disk() -> File {
    File::options().write(true).open("/dev/full").unwrap()
}

fn closed_pipe() -> std::io::PipeWriter {
    std::io::pipe().unwrap().1
}

#[test]
fn a_failed_write_is_an_error_and_a_closed_pipe_is_none() {
    let machine = Machine::start();
    // Make a change first, so that the timeline has something to print.
    assert_eq!(machine.run("$0 scale shop_a=2 --settle 0", Stdio::null()).0, Some(0));
    for verb in [
        "status",
        "status --json",
        "status --all",
        "history --json",
        "events",
        "events --follow",
        "events --all --follow",
        "scale shop_a=1 --dry-run",
        "keys",
        "config path",
        "completions bash",
        "man",
        "--help",
        "apply --help",
        "--version",
    ] {
        let line = format!("$0 {verb}");
        let (code, said) = machine.run(&line, full_disk());
        let told = said.matches("cannot write to standard output: No space left").count();
        assert_eq!((code, told), (Some(6), 1), "{verb}: {said}");
        assert_eq!(machine.run(&line, closed_pipe()), (Some(0), String::new()), "{verb}");
    }
    assert_eq!(machine.run("$0 status", File::open("/dev/null").unwrap()).0, Some(6), "not open for writing");
    let (code, said) = machine.run("$0 sim --socket other --services 1", full_disk());
    assert!(code == Some(2) && said.contains("cannot write to standard output"), "{said}");
}

#[test]
fn a_change_runs_to_its_end_without_its_output() {
    let machine = Machine::start();
    let scale = "$0 scale shop_a=-1 shop_b=-1 --settle 0";
    let (code, said) = machine.run(scale, full_disk());
    assert!(code == Some(6) && said.contains("could not be written; outcome: done"), "{said}");
    assert_eq!(machine.replicas(), [Some(2); 2]);
    assert_eq!(machine.run(scale, closed_pipe()), (Some(0), String::new()));
    assert_eq!(machine.replicas(), [Some(1); 2]);
    // Only the output file exceeds the size limit. The journal's files are far smaller.
    File::create(machine.home.path().join("log")).unwrap().set_len(1 << 22).unwrap();
    let (code, said) = machine.run(&format!("ulimit -f 2048; {scale} >>log"), Stdio::null());
    assert!(code == Some(6) && said.contains("File too large"), "{code:?}: {said}");
    assert_eq!(machine.replicas(), [Some(0); 2]);
}
