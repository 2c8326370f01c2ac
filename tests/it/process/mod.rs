//! The built program as a process: its streams, signals, files and setup.

mod completion;
mod demo_shell;
mod docker_habits;
pub mod machine;
mod program_log;
mod read_only;
mod saved_files;
pub(crate) mod secrets;
mod setup;
mod signals;
mod standard_output;
mod typed_forms;
