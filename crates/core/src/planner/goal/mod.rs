//! The first stage: a goal becomes steps.

mod control_plane;
mod deploy;
pub(crate) mod image;
mod left_out;
pub(crate) mod node;
mod rollback;
pub(crate) mod scale;
