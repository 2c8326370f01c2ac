//! The output of `pinnace wait --json`.

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;

use super::changes::NewErrorEntry;
use crate::diagnosis::Diagnosis;
use crate::swarm::GroupKey;

/// The output of `pinnace wait --json`: how another tool's deploy ended.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct WaitOutput {
    pub group: GroupKey,
    /// `done`, `too-early`, `needs-attention`, `timed-out` or `failed`.
    pub outcome: &'static str,
    pub failures: Vec<WaitFailure>,
    /// The services whose images were recorded as having worked.
    pub recorded: Vec<String>,
    /// The output that `pinnace rollback --json` would have printed. `null` if nothing was rolled back.
    #[schemars(with = "Option<super::ChangeOutput<'static>>")]
    pub rollback: Value,
    pub new_errors: Vec<NewErrorEntry>,
    pub verified: Vec<VerifiedSite>,
    /// The number of the release that stores the deployed specs, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub release: Option<u64>,
}

/// The result of requesting a URL that had to work after the deploy.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct VerifiedSite {
    pub url: String,
    pub passed: bool,
    pub text: String,
}

/// A service that caused `pinnace wait` to end with an outcome other than `done`.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct WaitFailure {
    pub service: String,
    pub why: String,
    pub diagnosis: Option<Diagnosis>,
}
