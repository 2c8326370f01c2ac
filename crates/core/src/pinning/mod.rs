//! Pins applied to a swarm: the services that they cover, the images that follow, and their import and export.

mod database_spec_import;
mod edit_findings;
mod effective;
pub mod export;
mod scopes;
mod short_commits;
pub mod short_forms;
mod spec_pins;
pub mod stack_file;

pub use database_spec_import::{ImportError, PinImport, import, is_json};
pub(crate) use edit_findings::edit_findings;
pub(crate) use effective::image_of_manifest;
pub use effective::{EffectiveImage, ImageOrigin, RequestedVersions, asked, effective};
pub(crate) use scopes::covered_by;
pub use scopes::{cluster_keys, edit, goal, key_for, synonyms, template};
pub(crate) use short_commits::read_typed;
pub use short_commits::{whole_commits, with_whole_commits};
pub use spec_pins::{spec_pins, with_cleared_spec_pins};
