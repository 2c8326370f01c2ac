//! The output of `pinnace wait --json`.

use serde::Serialize;
use serde_json::Value;

use super::changes::NewErrorEntry;
use crate::diagnosis::Diagnosis;
use crate::swarm::GroupKey;

/// How another tool's deploy has ended.
#[derive(Clone, Debug, Serialize)]
pub struct WaitOutput {
    pub group: GroupKey,
    /// `done`, `too-early`, `needs-attention`, `timed-out` or `failed`.
    pub outcome: &'static str,
    pub failures: Vec<WaitFailure>,
    /// The services whose images were recorded as having worked.
    pub recorded: Vec<String>,
    /// What `rollback --json` would have printed; null without a rollback.
    pub rollback: Value,
    pub new_errors: Vec<NewErrorEntry>,
    pub verified: Vec<VerifiedSite>,
    /// The number of the release that has these specs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub release: Option<u64>,
}

/// The answer of a site that had to work.
#[derive(Clone, Debug, Serialize)]
pub struct VerifiedSite {
    pub url: String,
    pub passed: bool,
    pub text: String,
}

/// A service that decided an outcome other than `done`.
#[derive(Clone, Debug, Serialize)]
pub struct WaitFailure {
    pub service: String,
    pub why: String,
    pub diagnosis: Option<Diagnosis>,
}
