//! Patroni clusters: which services are members, what they answer, and when one of them may be stopped.

mod answers;
mod discovery;
mod log_lines;
mod promotion;
mod rules;
mod server_starts;
mod survey;

pub use answers::{Reply, Seen, survey};
pub use discovery::{Access, MemberService};
pub(crate) use discovery::{Doubt, doubts, may_be_member, members, members_at_any_scale};
pub use log_lines::LogLine;
pub use promotion::{NEW_PRIMARY, Promotion, PromotionCheck};
pub use rules::{MemberCheck, MemberRule, PlannedRole, Way};
pub(crate) use server_starts::ATTEMPT;
pub use server_starts::ServerStarts;
pub use survey::{Member, MemberState, PatroniCluster, Source, Survey};
