//! Text that comes from outside, and text that is written for people.

pub mod command;
pub mod duration;
pub mod fuzzy;
pub(crate) mod grouping;
pub mod hash;
pub mod hint;
pub mod invocation;
pub(crate) mod mask;
pub mod name_list;
pub mod passwords;
pub mod problem;
pub mod redacted;
pub mod sanitize;
pub mod saved_text;
pub mod sentence;
pub mod size;
pub mod source_text;
pub mod toml_entry;

pub(crate) use grouping::grouped;
pub use grouping::grouped_as_met;
pub(crate) use hint::Hint;
pub use mask::masked_lines;
pub(crate) use name_list::{join_names, plural};
pub(crate) use problem::Problem;
pub(crate) use sanitize::{clean, quoted};
