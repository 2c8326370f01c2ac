//! The commands about images and registries.
//!
//! `inspect.rs`, `outdated.rs`, `keep.rs` and `prune.rs` each implement the command of the same name, starting at
//! `run`. `image_search.rs` implements `where`, and `tag_list.rs` implements `inspect --tags`. `short_forms.rs` expands
//! abbreviated image references.

pub(super) mod image_search;
pub(super) mod inspect;
pub(super) mod keep;
pub(super) mod outdated;
pub(super) mod prune;
pub(super) mod short_forms;
mod tag_list;
