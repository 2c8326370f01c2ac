//! Snapshots of every screen, and the screenshots for the documentation.

mod contrast;
pub(crate) mod screens;
pub(crate) mod screenshots;
pub(crate) mod svg;
