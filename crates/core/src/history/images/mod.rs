//! Tracks where a service's images are stored.
//!
//! `image_cache.rs` finds the nodes that probably have an image cached. `rebuilt.rs` tells apart the images that a node
//! has built under the same tag.

pub(super) mod image_cache;
pub mod rebuilt;
