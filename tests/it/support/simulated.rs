//! Makes tests on the simulator deterministic. Worlds start at a fixed time, and pinnace takes its clock and its ids
//! from the simulator.

use pinnace_core::time::Time;
use pinnace_engine::clock::Clock;
use pinnace_engine::docker::{Docker, Endpoint, EngineAddress};
use pinnace_engine::process::Process;
use swarm_sim::{Nanos, Sim};

/// The time at which simulated worlds begin: 2026-12-01T12:00:00Z.
pub const START: Nanos = 1_796_126_400_000_000_000;

/// Returns a new process that uses the simulator's clock.
pub fn process(sim: &Sim) -> Process {
    process_ahead(sim, 0)
}

/// Returns a new process whose clock is `seconds` ahead of the simulator's, or behind if `seconds` is negative.
pub fn process_ahead(sim: &Sim, seconds: i64) -> Process {
    let now = time(sim.with(|world| world.now())).0;
    Process::simulated(Clock::tokio_at(Time(now + seconds * 1000)), sim.next_client())
}

/// Returns a process whose clock starts at `START`, and that is tied to no simulator.
pub fn process_at_start() -> Process {
    Process::simulated(Clock::tokio_at(time(START)), 0)
}

fn time(at: Nanos) -> Time {
    Time(i64::try_from(at / 1_000_000).unwrap())
}

/// Returns a Docker client for a simulated engine, used by a new process.
pub fn docker(sim: &Sim, host: EngineAddress, read_only: bool) -> Docker {
    Docker::new(Endpoint { name: "sim".to_owned(), host }, read_only).unwrap().used_by(process(sim))
}
