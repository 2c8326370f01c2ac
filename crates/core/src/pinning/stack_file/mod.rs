//! Stack files: finding their images, and writing pins into them.

mod dropped;
mod env_file;
mod tree;
pub(crate) mod variables;
mod write;
pub(crate) mod yaml;

pub use dropped::{DroppedParts, UnsetUse};
pub use env_file::{IncompleteValue, read_env_file};
pub use variables::Variables;
pub use write::write;
