//! Tests of the cost of handling keys and events, and of the limits on input.

pub(crate) mod event_cost;
pub(crate) mod in_view;
pub(crate) mod key_cost;
pub(crate) mod limits;
