//! Where a service has something else than an operator decided: it has drifted from its pin, or a rollback was undone.

pub mod drift;
pub(super) mod pins_in_force;
pub mod returned;
