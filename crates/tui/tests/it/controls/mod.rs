//! Tests of the controls that every screen shares: keys, mouse, footer, palette and tour.

pub(crate) mod actions;
pub(crate) mod footer;
pub(crate) mod keys;
pub(crate) mod mouse;
pub(crate) mod named_keys;
pub(crate) mod palette;
pub(crate) mod remapped_keys;
pub(crate) mod tour;
