//! The progress of a running change, as the rules for stopping a cluster member need it.

use crate::swarm::id::ServiceId;

/// The state of a change that is about to stop a cluster member.
#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts, in every combination")]
pub struct Situation {
    /// The other members that the change has yet to stop, in the order of the plan.
    pub waiting: Vec<ServiceId>,
    /// The members whose steps are done.
    pub passed: Vec<ServiceId>,
    /// True if the new image has failed in another member.
    pub has_failed: bool,
    /// True during a rollback, which may start even though the cluster is degraded.
    pub goes_back: bool,
    /// True if the member will stay down after it stops, as in a drain, instead of restarting with a new spec.
    pub is_drain: bool,
    /// True if the member stops because its service is scaled to 0.
    pub is_scale: bool,
    /// True once a switchover was requested. The member may then be between two roles.
    pub has_switched: bool,
    /// True once the change has waited long enough to know that a problem in the cluster is more than a brief
    /// disturbance, such as an election.
    pub has_lasted: bool,
}
