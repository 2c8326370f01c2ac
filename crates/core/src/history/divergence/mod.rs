//! Detects services that no longer match an operator's decision.
//!
//! `drift.rs` finds a service whose image differs from its pin, and `pins_in_force.rs` looks up the current pins.
//! `returned.rs` finds an image or an edit that was rolled back and then deployed again.

pub mod drift;
pub(super) mod pins_in_force;
pub mod returned;
