//! Images: their references and tags, what registries say about them, and which are outdated.

pub(crate) mod base_system;
pub mod contract;
pub mod inspect;
pub mod product;
mod reference;
pub mod registry;
pub(crate) mod release;
pub mod search;
pub mod tag;
pub mod updates;
pub(crate) mod version_tags;

pub use reference::{
    Digest, ImageRef, Platform, RefError, apart, digest_of, image_at, is_shown_as, same, short, with_short_digest,
};
pub(crate) use reference::{is_equivalent, is_hex, is_named, split_host, without_digest};
