//! What a key or an event costs, and the limits on input.

pub(crate) mod event_cost;
pub(crate) mod in_view;
pub(crate) mod key_cost;
pub(crate) mod limits;
