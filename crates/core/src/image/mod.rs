//! What is known about images, and the rules that images are checked against.
//!
//! Start at `Facts` in `registry`, which caches the answers of registries. `contract` parses the rules that an image
//! must satisfy, and `contract_check` applies those rules. `direction` detects an update to an older build, and
//! `version_tags` finds the version behind a moving tag such as `latest`.

pub mod contract;
pub mod contract_check;
pub mod direction;
pub mod registry;
pub(crate) mod version_tags;

pub use registry::lookup_diagnosis::{LookupDiagnosis, failure, refusal};
