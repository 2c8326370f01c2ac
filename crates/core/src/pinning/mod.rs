//! Works out what pins mean in a particular swarm, and imports and exports pins.
//!
//! The `pins` module reads and edits a pin document as text. This module applies the document to real services, but
//! makes no plan. Start at [`effective()`], which returns the image that a service should run.
//!
//! - `scopes.rs` finds the services that a pin covers, and edits pins that have several names.
//! - `spec_pins.rs` treats the images in a pgEdge database spec as a weaker layer of pins.
//! - `short_forms.rs` and `short_commits.rs` expand abbreviated images that the operator typed.
//! - `edit_findings.rs` warns about edits with surprising effects.
//! - `database_spec_import.rs` converts a pgEdge database spec to a pin document.
//! - `export/` formats pins for the tool that owns the services.
//! - `stack_file/` reads stack files, and writes pinned images into them.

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
pub(crate) use effective::requested_versions;
pub use effective::{EffectiveImage, ImageOrigin, RequestedVersions, effective};
pub(crate) use scopes::covered_by;
pub use scopes::{cluster_keys, edit, goal, key_for, synonyms, template};
pub(crate) use short_commits::read_typed;
pub use short_commits::{whole_commits, with_whole_commits};
pub use spec_pins::{spec_pins, with_cleared_spec_pins};
