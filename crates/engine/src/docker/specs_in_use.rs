//! Collects every spec that is running or could be rolled back to. A clean-up may remove only what none of these specs
//! refers to.

use pinnace_core::journal::ReleaseFault;
use serde_json::Value;

use super::{Docker, DockerError};

/// Why the list of specs in use is incomplete. An unreadable spec could refer to anything, so nothing may be cleaned
/// up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnreadSpecs {
    #[error("a service cannot be read")]
    Service,
    #[error("a release cannot be read: {0}")]
    Release(ReleaseFault),
}

impl Docker {
    /// Lists the current and previous specs of all services, and the specs in all releases. The inner error means that
    /// at least one spec is unreadable.
    pub(super) async fn specs_in_use(&self) -> Result<Result<Vec<Value>, UnreadSpecs>, DockerError> {
        let services = self.spec_listing(&[]).await?;
        if services.unreadable > 0 {
            return Ok(Err(UnreadSpecs::Service));
        }
        let mut specs = Vec::new();
        for now in services.items {
            specs.extend(now.previous_spec());
            specs.push(now.spec);
        }
        for content in self.all_release_contents().await? {
            match content {
                Ok(content) => specs.extend(content.services.into_iter().map(|service| service.spec)),
                Err(fault) => return Ok(Err(UnreadSpecs::Release(fault))),
            }
        }
        Ok(Ok(specs))
    }
}
