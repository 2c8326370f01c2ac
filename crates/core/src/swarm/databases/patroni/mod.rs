//! Patroni clusters: which services are members, what state they are in, and when a member may be stopped.
//!
//! Start at [`Survey`], which holds the state of a group's clusters, and at `PatroniCluster::way` in `rules`, which
//! decides whether a member may stop. `discovery` finds possible members from their specs. `answers` builds a survey
//! from Patroni's REST API, helped by `log_lines` and `server_starts`, which read logs. `promotion` watches a new
//! primary.

mod answers;
mod discovery;
mod log_lines;
mod promotion;
mod rules;
mod server_starts;
mod survey;

pub use answers::{MemberEvidence, PatroniReply, survey};
pub(crate) use discovery::{Doubt, doubts, may_be_member, members, members_at_any_scale};
pub use discovery::{MemberService, PatroniAccess};
pub use log_lines::PatroniLogLine;
pub use promotion::{NEW_PRIMARY, Promotion, PromotionCheck};
pub use rules::{MemberCheck, MemberRule, PlannedRole, StopDecision};
pub(crate) use server_starts::ATTEMPT;
pub use server_starts::ServerStarts;
pub use survey::{Member, MemberState, PatroniCluster, Survey, SurveySource};
