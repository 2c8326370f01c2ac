//! What is stored, printed and read: compatibility, samples, documents and broken input.

mod compatibility;
pub(crate) mod docs;
mod fuzz;
mod manual;
mod samples;
