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
    /// Returns the health check as it affected a task that lived for `life`. The result is `Disabled` if the task ended
    /// before the check could have marked it unhealthy.
    pub(crate) fn after(self, life: Duration) -> Self {
        match self {
            Self::Defined { fails_after } if life < fails_after => Self::Disabled,
            check => check,
        }
    }
}
