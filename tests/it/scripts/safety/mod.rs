//! The guards against unintended changes, and the user mistakes that pinnace must catch.

pub(super) mod admission;
mod guards;
mod labels;
mod protected;
mod read_only;
mod slips;
mod spec_hashes;
