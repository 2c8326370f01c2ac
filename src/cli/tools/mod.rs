//! The verbs that need no swarm of the user's: setup, completion, the demo and recordings.

pub(super) mod completion;
pub(super) mod config;
pub(super) mod demo;
pub(super) mod replay;
pub(super) mod sim;
