//! The built program as a process: its streams, signals, files and setup.

mod completion;
mod program_log;
mod read_only;
pub(crate) mod secrets;
mod setup;
mod signals;
mod standard_output;
