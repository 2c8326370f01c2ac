//! What is wrong with a service, and why. Start with `service_report`, which joins the other modules. Nothing here makes a plan.

pub(crate) mod calls;
pub mod cause;
pub mod change_watch;
pub mod circumstances;
pub mod concerns;
pub mod health_check;
pub mod last_words;
pub mod log_facts;
mod model;
pub mod placement;
pub mod rejections;
mod rejoined_nodes;
mod remedy;
pub mod running_logs;
pub mod service_report;
pub mod spread;

pub use cause::Attribution;
pub use model::{Diagnosis, DiagnosisSuspect, SuspectKind};
pub use remedy::{NextStep, Remedy};
pub use service_report::ServiceReport;

/// The most other services that are looked at for one service.
const NEIGHBOURS: usize = 32;
