//! A simulated swarm and its registries, served over the same HTTP APIs as the real ones.
//!
//! The demo and the tests run pinnace's real client code against this simulator. The simulator uses none of the other
//! crates, because a mistake in shared code would affect both sides and go unnoticed. Instead, tests compare the
//! simulator with real engines.
//!
//! Start at [`Sim`], which gives a [`World`] a running clock. The main modules are:
//!
//! - `world` holds the state of the swarm. It is pure and has its own clock.
//! - `engine_api`, `registry_api` and `control_plane_api` answer HTTP requests from that state.
//! - `serve` accepts connections, and `command` is the simulator's command line.
//! - `faults` injects failures.
//! - `scenario`, `demo` and `synthetic` build the initial state.
//! - `background_activity` makes small changes in the demo cluster `edge`, so that the demo looks alive.
//!
//! Simulated time follows tokio's clock. While tokio's clock is paused, a rollout of several minutes takes no real
//! time.
//!
//! This crate is internal to pinnace. It is published only so that `cargo install pinnace` works, and any version may
//! change it.

mod background_activity;
mod clock;
pub mod command;
mod control_plane_api;
mod demo;
mod engine_api;
mod faults;
mod http;
mod registry_api;
mod scenario;
mod serve;
mod synthetic;
mod world;

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use tokio::sync::{Notify, watch};

pub use background_activity::keep_moving;
use clock::Clock;
pub use demo::{DEMO_CLUSTERS, DEMO_STACK_FILES, DemoCluster, HUB, demo_world};
pub use engine_api::answer_as_engine;
pub use faults::{Fault, Faults, Misbehaviour, PlannedFault, plan_fault};
pub use http::{HttpRequest, ResponseResult, full_body, respond};
pub use scenario::{Scenario, merge_spec, outside};
pub use serve::{ServerKind, connect, listen_tcp, listen_unix};
pub use synthetic::{WorldSize, world as synthetic_world};
pub use world::images::{Behaviour, Manifest, OCI_INDEX, OCI_MANIFEST, Recipe, digest, reference};
pub use world::model::{Config, Node, RolloutPhase, Service};
pub use world::time::{Nanos, parse as parse_time};
pub use world::{
    AfterCrash, ConfigOrSecret, Dependency, Engine, LogStyle, Patroni, ServiceUpdate, Spec, World, edit_service,
};

/// A running simulation: a [`World`], the clock that advances the world, and the active faults.
#[derive(Debug)]
pub struct Sim {
    state: Mutex<TaskState>,
    clock: Clock,
    /// Publishes the world's write counter after every change, which wakes the event streams.
    moved: watch::Sender<u64>,
    wake: Arc<Notify>,
    clients: AtomicU32,
}

#[derive(Debug)]
struct TaskState {
    world: World,
    faults: Faults,
    /// The simulated time of the next timer. The background task `drive` sleeps until then.
    awaited: Option<Nanos>,
}

impl Sim {
    /// Starts a simulation whose clock runs `scale` times as fast as tokio's. Requires a tokio runtime.
    pub fn start(world: World, scale: f64) -> Arc<Self> {
        let clock = Clock::start(world.now(), scale);
        let (moved, _) = watch::channel(world.index());
        let state = Mutex::new(TaskState { world, faults: Faults::default(), awaited: None });
        let sim = Arc::new(Self { state, clock, moved, wake: Arc::new(Notify::new()), clients: AtomicU32::new(0) });
        tokio::spawn(drive(Arc::downgrade(&sim)));
        sim
    }

    /// Advances the world to the current real time, and then starts the simulation.
    ///
    /// Building a world can take seconds. Without catching up, the simulated clock would lag, and every event would
    /// seem older than it is.
    pub fn start_now(mut world: World, scale: f64) -> Arc<Self> {
        world.tick(outside());
        Self::start(world, scale)
    }

    /// Advances the world to the current simulated time, and then calls `act` with the world.
    pub fn with<T>(&self, act: impl FnOnce(&mut World) -> T) -> T {
        self.with_faults(|world, _| act(world))
    }

    /// Advances the world to the current simulated time, and then calls `act` with the world and the active faults.
    pub fn with_faults<T>(&self, act: impl FnOnce(&mut World, &mut Faults) -> T) -> T {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let now = self.clock.now();
        let TaskState { world, faults, awaited } = &mut *state;
        world.tick(now);
        faults::carry_out_due(world, faults);
        let result = act(world, faults);
        let (index, next) = (world.index(), world.next());
        let wakes = next != *awaited;
        *awaited = next;
        drop(state);
        self.moved.send_if_modified(|known| std::mem::replace(known, index) != index);
        if wakes {
            self.wake.notify_one();
        }
        result
    }

    /// Returns how long to sleep on tokio's clock until the world's next timer, or `None` if no timer is set.
    fn rest(&self) -> Option<Duration> {
        let next = self.with(|world| world.next());
        next.map(|next| self.clock.until(next))
    }

    /// Returns a new client number, starting at 1. Clients use the number in place of a process id, which would differ
    /// from run to run.
    pub fn next_client(&self) -> u32 {
        self.clients.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Returns a receiver that is notified of every change of the world.
    pub fn follow(&self) -> watch::Receiver<u64> {
        self.moved.subscribe()
    }

    /// Converts a duration of simulated time to tokio's time.
    pub fn span(&self, of_world: Nanos) -> Duration {
        self.clock.span(of_world)
    }
}

/// Fires the world's timers as they become due, until the simulation is dropped.
async fn drive(sim: Weak<Sim>) {
    /// The longest time to sleep before checking whether the simulation has been dropped.
    const MOST: Duration = Duration::from_secs(3600);
    loop {
        let Some(held) = sim.upgrade() else { return };
        let rest = held.rest().unwrap_or(MOST).min(MOST);
        let woken = Arc::clone(&held.wake);
        drop(held);
        tokio::select! {
            biased;
            () = woken.notified() => {}
            () = tokio::time::sleep(rest) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::world::time::SECOND;

    #[tokio::test]
    async fn the_time_that_a_world_took_to_build_is_not_missing_on_its_clock() {
        let world = World::new(3, outside() - 5 * SECOND);
        let before = outside();
        assert!(Sim::start_now(world, 1.0).with(|world| world.now()) >= before);
    }
}
