//! Patroni clusters: which services are members, what they answer, and when one of them may be stopped.

mod answers;
mod discovery;
mod rules;
mod survey;

pub use answers::{LogLine, Reply, Seen, survey};
pub use discovery::{Access, MemberService};
pub(crate) use discovery::{Doubt, doubts, may_be_member, members};
pub use rules::{MemberCheck, MemberRule, PlannedRole, Situation, Way};
pub use survey::{Member, MemberState, PatroniCluster, Source, Survey};
