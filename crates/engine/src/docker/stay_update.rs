//! Adds the temporary constraint of `stay.rs` to a service's next write, and removes it again.

use pinnace_core::swarm::id::NodeId;

use super::client::Docker;
use super::error::DockerError;
use super::rollback_pace::is_same;
use super::service_update::{ServiceRevision, UpdateCredentials};
use super::stay::TemporaryConstraint;

impl ServiceRevision {
    /// Makes the writes that are based on this revision keep the service on `node`, or free the service if `node` is
    /// `None`. Without this call, they leave a temporary constraint as it is.
    #[must_use]
    pub(crate) fn staying_on(mut self, node: Option<&NodeId>) -> Self {
        let present = self.stays.present.clone().filter(|present| Some(&present.node) == node);
        let new = node.map(|node| TemporaryConstraint { node: node.clone(), index: self.index() });
        self.stays.next = present.or(new);
        self.service.stays_on = node.cloned();
        self
    }

    /// True if the spec has the temporary constraint, or if `docker service rollback` would bring back nothing else.
    pub(crate) fn has_trace_of_stay(&self) -> bool {
        let is_only_difference = || self.previous_spec().is_some_and(|previous| is_same(previous, self.spec.clone()));
        self.stays.present.is_some() || (self.stays.previous.is_some() && is_only_difference())
    }
}

impl Docker {
    /// Posts the spec without the temporary constraint. This replaces no task that runs the spec.
    pub(crate) async fn end_stay(&self, now: ServiceRevision) -> Result<(), DockerError> {
        let what = format!("removing the temporary constraint of {}", now.service.name);
        let now = now.staying_on(None);
        self.post_body(&what, &now, now.raw.clone(), &UpdateCredentials::Stored, "").await.map(drop)
    }
}
