//! Reports on what is wrong and why. They plan nothing.

pub mod handover;
pub mod health_check;
pub mod node_report;
pub mod placement;
pub mod spread;
