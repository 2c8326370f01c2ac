//! The verbs about images: `inspect` and `where`.

pub(super) mod image_search;
pub(super) mod inspect;
pub(super) mod keep;
pub(super) mod outdated;
pub(super) mod prune;
pub(super) mod short_forms;
mod tag_list;
