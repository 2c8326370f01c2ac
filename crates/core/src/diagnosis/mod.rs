//! Reports on what is wrong and why. They plan nothing.

pub mod cause;
pub mod handover;
pub mod health_check;
pub mod last_words;
pub mod node_report;
pub mod placement;
pub mod spread;
