//! Reports on what is wrong and why. They plan nothing.

pub mod cause;
pub mod circumstances;
pub mod concerns;
pub mod health_check;
pub mod last_words;
mod model;
mod next_step;
pub mod placement;
pub mod rejections;
pub mod running_logs;
pub mod service_report;
pub mod spread;

pub use model::{Diagnosis, DiagnosisSuspect, SuspectKind};
pub use next_step::NextStep;
pub use service_report::ServiceReport;

/// The most other services that are looked at for one service.
const NEIGHBOURS: usize = 32;
