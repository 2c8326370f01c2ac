//! The running console: the terminal, the loop that receives messages and draws, the effects that it performs, and
//! recordings of the screen.

mod change_runner;
mod cluster_task;
mod effects;
pub mod event_loop;
pub(crate) mod fault;
mod flow_control;
mod frame_backend;
pub mod frame_encoder;
mod frame_scheduler;
mod frame_writer;
mod layout_file;
mod messages;
pub mod player;
mod replay;
mod screen_recorder;
pub mod screen_recording;
mod screen_values;
mod start;
mod task_output;
mod task_shell;
pub mod terminal;
pub mod terminal_input;
mod written_files;

pub use cluster_task::ConsoleCluster;
pub use effects::EffectRunner;
pub use replay::replay;
pub use start::{ConsoleSetup, console, demo, record};
