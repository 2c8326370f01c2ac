//! Stack files: writing pins into them, and checking them before a deploy.

mod gate;
mod variables;
mod write;
mod yaml;

pub use gate::{check, images, queries};
pub use variables::Variables;
pub use write::write;
