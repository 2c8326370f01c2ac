//! Every screen as a picture: snapshots, and the screenshots of the documentation.

mod contrast;
pub(crate) mod screens;
pub(crate) mod screenshots;
pub(crate) mod svg;
