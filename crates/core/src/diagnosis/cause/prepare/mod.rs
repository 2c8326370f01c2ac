//! Prepares the facts that the rules read, from the world and its tasks. Nothing is judged here.

mod nodes;
mod own;
mod peers;

pub(super) use nodes::{is_about_machine, nodes};
pub(super) use own::{deploy, failure, placement};
pub(super) use peers::{other_clients, peer};
