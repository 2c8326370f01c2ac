//! The formats that pinnace stores, prints and reads: compatibility with earlier versions, the manual, and invalid
//! input.

mod compatibility;
pub(crate) mod docs;
mod fuzz;
mod json_schema;
mod manual;
mod samples;
