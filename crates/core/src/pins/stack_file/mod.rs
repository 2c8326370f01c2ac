//! Stack files: writing pins into them, and checking them before a deploy.

mod gate;
mod newer_release;
mod similar_stack;
mod variables;
mod write;
mod yaml;

pub(crate) use gate::FileImage;
pub use gate::{check, images, queries};
pub use similar_stack::similar_stack;
pub use variables::Variables;
pub use write::write;
