//! Guards, and slips of the hand.

pub(super) mod admission;
mod guards;
mod labels;
mod protected;
mod read_only;
mod slips;
mod spec_hashes;
