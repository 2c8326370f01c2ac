//! `pinnace sim`: a simulated swarm and its registries, for tests and measurements.

use crate::cli::{Exit, Failure, usage};
use pinnace_engine::text_files::{InputFileKind, read_text};
use swarm_sim::command::{self, Options};

/// Serves a simulated swarm and its registries until a signal arrives.
pub async fn run(options: &Options) -> Result<Exit, Failure> {
    let served = command::run(options, |path| read_text(path, InputFileKind::Scenario)).await;
    served.map(|()| Exit::Done).map_err(|error| usage(error.message, error.hint))
}
