//! The parts in which two specs of a service differ, without what could be secret.

use serde::{Deserialize, Serialize};

/// A part of a service's spec that an update changed. Values are not kept, except for the number of replicas: those of
/// variables and labels may be secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpecDifference {
    /// The JSON pointer of the part.
    pub path: String,
    /// The names of the variables, labels, mounts, secrets or configs that differ, sorted; empty for other parts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// The number of replicas before the update; `None` for other parts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<u64>,
    /// The number of replicas after the update; `None` for other parts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<u64>,
}

impl SpecDifference {
    pub fn of(path: &str) -> Self {
        Self { path: path.to_owned(), ..Self::default() }
    }

    pub fn is_in_template(&self) -> bool {
        self.path.starts_with("/TaskTemplate/")
    }
}
