//! Collects the facts that the rules read, without judging them. The facts come only from the world, so that plans can
//! use them too.
//!
//! `own` covers the failing service's own spec and tasks, `peers` the services that it uses, and `nodes` the nodes that
//! it runs on.

mod nodes;
mod own;
mod peers;

pub(super) use nodes::{is_about_machine, nodes};
pub(super) use own::{deploy, failure, placement};
pub(super) use peers::{other_clients, peer};
