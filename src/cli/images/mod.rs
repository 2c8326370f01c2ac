//! The verbs about images: `inspect` and `where`.

pub(super) mod image_search;
pub(super) mod inspect;
