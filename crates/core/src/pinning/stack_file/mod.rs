//! Stack files: finding their images, and writing pins into them.

pub(crate) mod variables;
mod write;
pub(crate) mod yaml;

pub use variables::Variables;
pub use write::write;
