//! Changes random stacks with pinnace on one swarm, and with plain Docker on a twin swarm. Set `PINNACE_SEQUENCES=300`
//! to run more seeds, or `PINNACE_SEED=17` to run a single seed.

mod serving;
mod specs;

use super::*;
use crate::scripts::random::number;
use crate::scripts::random::sequence::Dice;

fn seeds(count: u64) -> std::ops::Range<u64> {
    number("PINNACE_SEED").map_or(0..count, |seed| seed..seed + 1)
}

fn on_paused_clock<T>(story: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap().block_on(story)
}
