//! Changes on a real swarm while pinnace is killed or stopped, races another process, or sees the clock jump.

mod clock_jumps;
mod concurrency;
mod kills;
mod races;
mod sigstop;
mod stay;
