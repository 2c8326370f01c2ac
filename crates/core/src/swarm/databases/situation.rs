//! What the rules of any cluster need to know of a running change.

use crate::swarm::id::ServiceId;

/// Where a change stands when it is about to stop a member.
#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts, in every combination")]
pub struct Situation {
    /// The other members that the change has yet to stop, in the order of the plan.
    pub waiting: Vec<ServiceId>,
    /// Those whose steps are done.
    pub passed: Vec<ServiceId>,
    /// Set if the new image has failed in another member.
    pub has_failed: bool,
    /// Set on the way back, which may start on a cluster that is not whole.
    pub goes_back: bool,
    /// Set if the member does not start again.
    pub is_drain: bool,
    /// Set if that is so because its service is scaled to 0.
    pub is_scale: bool,
    /// Set once a switchover was asked for: the member may be between its roles.
    pub has_switched: bool,
    /// Set once what may have been a passing state has lasted.
    pub has_lasted: bool,
}
