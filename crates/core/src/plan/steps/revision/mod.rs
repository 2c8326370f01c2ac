//! The parts of an earlier revision that a rollback restores besides the image, such as an environment variable.
//!
//! A step names the parts and the copy of the spec that has them, but holds no values. Docker's copy is read when the
//! step is applied, so the step can no longer be applied or undone once that copy is gone.
//!
//! Start at [`StepParts`].

mod words;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::plan::Direction;
use crate::swarm::{IMAGE, PartKey, SpecCopy};
use crate::text::name_list::join_parts;

/// The parts of a service's spec, such as the image or an environment variable, that differ from an earlier revision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StepParts {
    /// All differing parts, including those that are not restored. The image comes first if it differs.
    pub list: Vec<PlannedPart>,
    /// The earlier revision from which the parts are restored.
    pub source: SpecCopy,
    /// Where Docker had a copy of the earlier revision when the plan was made: `previous-spec` or `task`.
    pub found_in: String,
    /// The task templates before and after the step; `None` if the template does not change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<Restore>,
}

/// One part of a spec that a rollback can restore, such as a single environment variable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlannedPart {
    #[serde(flatten)]
    pub key: PartKey,
    /// The kind of part, such as `environment`, `secret` or `command`.
    pub word: String,
    /// The part's name, and its change if the values are not secret, such as `DB_URL` or `db_pw_v3 → v2`. May be empty.
    pub detail: String,
    #[serde(rename = "taken")]
    pub is_taken: bool,
    /// True if the earlier revision does not have this part, so restoring the revision removes the part.
    #[serde(default, rename = "new", skip_serializing_if = "std::ops::Not::not")]
    pub is_new: bool,
    /// Why the part cannot be restored; `None` if nothing prevents restoring the part.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<String>,
}

/// The revisions before and after a step that restores a task template.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Restore {
    pub from: RestoreEnd,
    pub to: RestoreEnd,
    /// True if the service was failing with the revision that is replaced.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub origin_failed: bool,
}

/// Identifies a service's task template on one side of a restore, either before or after. The image is not included,
/// because the step already has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RestoreEnd {
    #[serde(flatten)]
    pub copy: SpecCopy,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub platforms: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub force: Option<Value>,
}

impl Restore {
    /// Returns the restored revision for `Forward`, and the replaced revision for `Back`.
    pub fn toward(&self, direction: Direction) -> &RestoreEnd {
        if direction == Direction::Forward { &self.to } else { &self.from }
    }
}

impl PlannedPart {
    /// Lists the parts in one line, such as `environment DB_URL · secret db_pw_v3 → v2`.
    pub(crate) fn join<'a>(parts: impl IntoIterator<Item = &'a Self>) -> String {
        join_parts(parts.into_iter().map(|part| (part.word.as_str(), part.detail.as_str())))
    }

    pub fn is_image(&self) -> bool {
        self.key.path == IMAGE
    }

    /// Returns the name by which an operator includes or excludes the part, such as `image`, `command` or
    /// `environment.DB_URL`.
    pub fn name(&self) -> String {
        let word = self.word.replace(' ', "-");
        if self.key.name.is_empty() { word } else { format!("{word}.{}", self.key.name) }
    }
}

impl StepParts {
    /// Iterates over the parts other than the image: the restored parts if `is_taken` is true, and otherwise the parts
    /// that stay.
    pub fn others(&self, is_taken: bool) -> impl Iterator<Item = &PlannedPart> {
        self.list.iter().filter(move |part| !part.is_image() && part.is_taken == is_taken)
    }

    /// Describes the parts other than the image that are restored (`is_taken`) or that stay; empty if there are none.
    pub fn describe(&self, is_taken: bool) -> String {
        PlannedPart::join(self.others(is_taken))
    }

    /// Returns the copy of a spec that must still exist to apply (`Forward`) or undo (`Back`) the step; `None` if the
    /// step restores no template.
    pub fn needed(&self, direction: Direction) -> Option<&SpecCopy> {
        let restore = self.restore.as_ref()?;
        Some(if direction == Direction::Forward { &self.source } else { &restore.from.copy })
    }
}
