//! Tests with several clusters, and with clusters that are restricted or unreachable.

pub(crate) mod all_clusters;
mod cluster_states;
mod engines;
mod filtered;
mod merged_lines;
mod several_clusters;
mod unreadable_entries;
