//! "Did you mean" hints: the known name nearest to a mistyped one.

pub(crate) use pinnace_core::fuzzy::{did_you_mean, nearest};
