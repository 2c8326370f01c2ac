//! Tests of the fleet screen: its rows, clusters, nodes, filter and marks.

pub(crate) mod clusters;
pub(crate) mod details;
pub(crate) mod filtering;
pub(crate) mod flat_list;
pub(crate) mod marks;
pub(crate) mod marks_of_clusters;
pub(crate) mod marks_of_groups;
pub(crate) mod moved_cursor;
pub(crate) mod nodes;
