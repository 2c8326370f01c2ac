//! What registries say about images, and the contracts that images are held to.

pub mod contract;
pub mod contract_check;
pub mod direction;
pub mod registry;
pub(crate) mod version_tags;

pub use registry::lookup_diagnosis::{LookupDiagnosis, failure, refusal};
