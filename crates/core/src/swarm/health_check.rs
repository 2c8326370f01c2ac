//! The health check of a spec.

use std::time::Duration;

/// The health check that a spec gives its tasks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum HealthCheck {
    /// The spec says nothing, so the image's check applies, if it has one.
    #[default]
    Inherited,
    Disabled,
    /// The spec has a check.
    Defined {
        /// The time that it takes to fail: its interval, once for each retry.
        fails_after: Duration,
    },
}

impl HealthCheck {
    /// Returns the check as far as it can explain the end of a task: one that ended too soon for it counts as without one.
    pub(crate) fn after(self, life: Duration) -> Self {
        match self {
            Self::Defined { fails_after } if life < fails_after => Self::Disabled,
            check => check,
        }
    }
}
