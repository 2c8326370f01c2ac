//! The output of `pinnace check` and `pinnace config`.

use schemars::JsonSchema;
use serde::Serialize;

use crate::finding::{Code, Finding};
use crate::text::source_text::ConfigWarning;

/// The `--json` output of `pinnace check` for one file or group.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "CheckOutput")]
pub struct CheckOutput<'a, Trust> {
    pub group: String,
    pub findings: &'a [Finding],
    /// Which images each trust rule covers.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    pub trust: &'a [Trust],
}

/// The `--json` output of `pinnace check` for a whole swarm, with the findings of each group.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct SwarmCheckOutput<'a, Trust> {
    pub groups: Vec<CheckOutput<'a, Trust>>,
}

/// The explanation of one finding code, as `pinnace check --explain` prints it.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct CodeEntry {
    pub code: &'static str,
    pub weight: &'static str,
    pub meaning: &'static str,
    pub example: &'static str,
    pub remedy: &'static str,
    pub source: &'static str,
}

/// The output of `pinnace config init --json`: the path of the file that was written.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ConfigInitOutput {
    pub configuration: String,
}

/// The output of `pinnace config check --json`.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ConfigCheckOutput<'a> {
    /// The path of the configuration file. `null` if the file does not exist.
    pub configuration: Option<String>,
    pub mistakes: Vec<ConfigMistake<'a>>,
    pub read_only: bool,
}

/// A mistake at a place in a file, or a setting that cannot be used.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum ConfigMistake<'a> {
    InFile(&'a ConfigWarning),
    Unusable { message: &'a str, hint: &'a str },
}

/// The paths at which pinnace keeps its configuration and state.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ConfigPathsOutput {
    pub configuration: String,
    pub keymaps: String,
    pub themes: String,
    pub contracts: String,
    pub state: Option<String>,
}

impl From<&Code> for CodeEntry {
    fn from(code: &Code) -> Self {
        Self {
            code: code.name(),
            weight: code.weight(),
            meaning: code.meaning(),
            example: code.example(),
            remedy: code.remedy(),
            source: code.source(),
        }
    }
}
