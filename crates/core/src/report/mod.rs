//! Reports for people that draw on several subjects. No plan depends on them.

pub mod chart;
pub mod handover;
pub mod image_search;
pub mod incidents;
pub mod inspect;
pub mod needed_images;
pub mod node_report;
pub mod old_images;
pub mod outcome;
pub mod summary;
pub mod updates;
pub mod usage;
