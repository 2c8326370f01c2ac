//! The integration tests of pinnace.

#[cfg(test)]
mod clock_jumps;
#[cfg(test)]
mod colors;
#[cfg(test)]
mod compatibility;
#[cfg(test)]
mod completion;
#[cfg(test)]
mod concurrency;
#[cfg(test)]
mod conformance;
#[cfg(test)]
mod console;
#[cfg(test)]
mod custom_images;
#[cfg(test)]
mod cut_off_leader;
#[cfg(test)]
mod demo;
#[cfg(test)]
mod docker_cli;
#[cfg(test)]
mod docs;
#[cfg(test)]
mod drain_worlds;
#[cfg(test)]
mod drains;
#[cfg(test)]
#[path = "../../crates/tui/tests/it/drawing.rs"]
mod drawing;
#[cfg(test)]
mod end_to_end;
#[cfg(test)]
mod failures;
#[cfg(test)]
mod fuzz;
#[cfg(test)]
mod image_search;
#[cfg(test)]
mod incidents;
#[cfg(test)]
mod inspect;
#[cfg(test)]
mod kills;
#[cfg(test)]
mod lab;
#[cfg(test)]
mod layers;
#[cfg(test)]
mod logs;
#[cfg(test)]
mod messages;
#[cfg(test)]
mod module_cycles;
#[cfg(test)]
mod plan_options;
#[cfg(test)]
mod plans;
#[cfg(test)]
mod program_log;
#[cfg(test)]
mod proxy;
#[cfg(test)]
mod races;
#[cfg(test)]
mod read_only;
#[cfg(test)]
mod recording;
#[cfg(test)]
mod registry;
#[cfg(test)]
mod registry_lab;
#[cfg(test)]
mod registry_login;
#[cfg(test)]
mod rollback;
#[cfg(test)]
mod rollouts;
#[cfg(test)]
mod samples;
#[cfg(test)]
mod scaling;
#[cfg(test)]
mod scripts;
#[cfg(test)]
mod secrets;
#[cfg(test)]
mod service_states;
#[cfg(test)]
mod setup;
#[cfg(test)]
mod signals;
#[cfg(test)]
mod sigstop;
#[cfg(test)]
mod simulated;
#[cfg(test)]
mod simulated_registry;
#[cfg(test)]
mod source;
#[cfg(test)]
mod ssh;
#[cfg(test)]
mod standard_output;
#[cfg(test)]
mod stopped;
#[cfg(test)]
mod swarm;
#[cfg(test)]
mod tcp;
#[cfg(test)]
mod terminal;
#[cfg(test)]
mod tmux;
#[cfg(test)]
mod without_registry;
