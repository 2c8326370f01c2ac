//! Snapshots of every screen.

pub(crate) mod screens;
