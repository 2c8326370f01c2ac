//! The content that commands and screens show about several services, or about a change that has ended.
//!
//! A report combines the results of other modules. Reports do not look for causes, which is the job of `diagnosis`, and
//! no plan depends on a report. The command line and the console both display the same values, so they cannot disagree.
//!
//! Start at [`summary::Summary`], which decides what the row of one service shows.
//!
//! - `tally` counts the services that need attention, which decides exit codes.
//! - `incidents` groups the reports of failing services (`diagnosis::service_report`) by their cause.
//! - `handover` builds the report that `pinnace report` prints.
//! - `chart` builds the activity chart of a stack.
//! - `fixes` decides whether a plan addresses a failure, and `outcome` describes how a change ended.
//! - `updates` finds newer images.
//! - `needed_images` and `old_images` decide which images must be kept, and which `pinnace prune` may remove.
//! - `image_search` finds the services that use an image, and `inspect` describes one image.
//! - `node_report` describes a node before maintenance, and `usage` lists CPU, memory and disk usage.

pub mod chart;
pub mod fixes;
pub mod handover;
pub mod image_search;
pub mod incidents;
pub mod inspect;
pub mod needed_images;
pub mod node_report;
pub mod old_images;
pub mod outcome;
pub mod summary;
pub mod tally;
pub mod updates;
pub mod usage;
