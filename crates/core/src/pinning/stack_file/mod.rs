//! Reads stack files, and writes pinned images into them.
//!
//! A stack file is never regenerated. [`write()`] replaces values at the positions that the YAML parser reports, so
//! comments and formatting are preserved.
//!
//! - `tree.rs` parses YAML, and `yaml.rs` locates each service's image.
//! - `variables.rs` substitutes variables as `docker stack deploy` does.
//! - `env_file.rs` reads the files that are passed with `--env-file`.
//! - `dropped.rs` collects information that Docker discards during a deploy.

mod dropped;
mod env_file;
mod tree;
pub(crate) mod variables;
mod write;
pub(crate) mod yaml;

pub use dropped::{DroppedParts, UnsetUse};
pub use env_file::{IncompleteValue, read_env_file};
pub use tree::TOO_EXPANDED;
pub use variables::Variables;
pub use write::{Written, write};
