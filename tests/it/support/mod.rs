//! What the tests share.

pub(crate) mod drain_worlds;
pub(crate) mod proxy;
pub(crate) mod sample;
pub(crate) mod simulated;
pub(crate) mod terminal;
