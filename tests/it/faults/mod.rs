//! Kills, stops, races and clocks during a change on a real swarm.

mod clock_jumps;
mod concurrency;
mod kills;
mod races;
mod sigstop;
