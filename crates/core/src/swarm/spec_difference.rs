//! The differences between two specs of a service, without any value that could be secret.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A part of a service's spec that an update changed. Values are kept only where they cannot be secret, so never for
/// environment variables, labels and commands.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SpecDifference {
    /// The JSON pointer of the changed field in the spec.
    pub path: String,
    /// The sorted names of the environment variables, labels, mounts, secrets or configs that differ. Empty for other
    /// fields.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// The number of replicas before the update; `None` unless this difference is about the replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<u64>,
    /// The number of replicas after the update; `None` unless this difference is about the replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<u64>,
    /// The old and new values of limits and other plain settings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<SettingChange>,
    /// True if the update lowered or added a memory or CPU limit.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lowers_limit: bool,
}

/// The values of a setting before and after an update, formatted for display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SettingChange {
    /// The name of the setting within its spec field, such as `memory`. Empty if the field is a single setting.
    pub setting: String,
    pub before: String,
    pub after: String,
}

impl SettingChange {
    /// Lists the settings whose values differ. `sides` holds the name-value pairs before and after the update. A
    /// setting that one side lacks shows as `none`.
    pub fn between<'a>(sides: [Vec<(&'a str, &'a str)>; 2]) -> Vec<Self> {
        let mut values = BTreeMap::new();
        for (side, settings) in sides.into_iter().enumerate() {
            for (setting, value) in settings {
                values.entry(setting).or_insert(["none"; 2])[side] = value;
            }
        }
        let changed = values.into_iter().filter(|(_, [before, after])| before != after);
        changed
            .map(|(setting, [before, after])| Self {
                setting: setting.to_owned(),
                before: before.to_owned(),
                after: after.to_owned(),
            })
            .collect()
    }

    /// Describes several changes: `memory 64 MiB → 1 GiB, CPUs none → 0.5`.
    pub(crate) fn describe_all(changes: &[Self]) -> String {
        let describe =
            |Self { setting, before, after }: &Self| format!("{setting} {before} → {after}").trim_start().to_owned();
        changes.iter().map(describe).collect::<Vec<_>>().join(", ")
    }
}

impl SpecDifference {
    pub fn of(path: &str) -> Self {
        Self { path: path.to_owned(), ..Self::default() }
    }

    /// Returns the difference of the opposite update. Whether that update lowered a limit is not known.
    #[must_use]
    pub(crate) fn reversed(&self) -> Self {
        let mut reversed = Self { before: self.after, after: self.before, lowers_limit: false, ..self.clone() };
        for SettingChange { before, after, .. } in &mut reversed.values {
            std::mem::swap(before, after);
        }
        reversed
    }

    /// True if the only difference is the label in which `docker stack deploy` repeats the image.
    pub(crate) fn is_stack_image_label(&self) -> bool {
        self.path == "/Labels" && self.names == [super::STACK_IMAGE]
    }

    pub fn is_in_template(&self) -> bool {
        self.path.starts_with("/TaskTemplate/")
    }
}
