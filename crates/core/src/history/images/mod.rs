//! Where the images are that services had: on which nodes, and under which id.

pub(super) mod image_cache;
pub mod rebuilt;
