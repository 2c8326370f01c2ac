//! Tests of the screens that explain problems: images, logs and placement.

pub(crate) mod image;
pub(crate) mod logging_in;
pub(crate) mod logs;
pub(crate) mod placement;
