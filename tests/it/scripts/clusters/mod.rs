//! Clusters that are many, limited or out of reach.

pub(crate) mod all_clusters;
mod cluster_states;
mod engines;
mod filtered;
mod merged_lines;
mod several_clusters;
mod unreadable_entries;
