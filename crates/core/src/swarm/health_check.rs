//! Whether a service spec defines, disables or inherits a health check.

use std::time::Duration;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum HealthCheck {
    /// The spec has no health check, so the image's check applies, if there is one.
    #[default]
    Inherited,
    Disabled,
    /// The spec defines its own health check.
    Defined {
        /// How long the check needs to mark a task unhealthy: the interval multiplied by the retries.
        fails_after: Duration,
    },
}

impl HealthCheck {
    /// Returns `Disabled` if a task that lived for `life` ended before this check could have failed it. Otherwise
    /// returns the check unchanged.
    pub(crate) fn after(self, life: Duration) -> Self {
        match self {
            Self::Defined { fails_after } if life < fails_after => Self::Disabled,
            check => check,
        }
    }
}
