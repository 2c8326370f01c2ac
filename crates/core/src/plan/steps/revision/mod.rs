//! What a rollback restores besides the image: parts of an earlier revision.
//!
//! A step names the parts and the copy that has them, and holds no value. The engine's copy is read when the step is taken, so
//! the step cannot be taken, or taken back, once that copy is gone.

mod words;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::plan::Direction;
use crate::swarm::{IMAGE, PartKey, SpecCopy};
use crate::text::name_list::join_parts;

/// The parts in which a service differs from an earlier revision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepParts {
    /// The parts, whether they are taken or not; the image comes first if it differs.
    pub list: Vec<PlannedPart>,
    /// The earlier revision.
    pub source: SpecCopy,
    /// Where its copy was when the plan was made: `previous-spec` or `task`.
    pub found_in: String,
    /// `None` if the template stays as it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<Restore>,
}

/// One part that a rollback can restore.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedPart {
    #[serde(flatten)]
    pub key: PartKey,
    /// What it is: `environment`, `secret`, `command`.
    pub word: String,
    /// Which one, and how it changes if that is no secret: `DB_URL`, `db_pw_v3 → v2`; may be empty.
    pub detail: String,
    #[serde(rename = "taken")]
    pub is_taken: bool,
    /// Set if the earlier revision does not have it.
    #[serde(default, rename = "new", skip_serializing_if = "std::ops::Not::not")]
    pub is_new: bool,
    /// The reason why it cannot be restored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<String>,
}

/// The two ends of a step that restores a template.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restore {
    pub from: RestoreEnd,
    pub to: RestoreEnd,
    /// Set if the service was failing with the revision that is replaced.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub origin_failed: bool,
}

/// A revision without its image, which the step has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreEnd {
    #[serde(flatten)]
    pub copy: SpecCopy,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub platforms: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub force: Option<Value>,
}

impl Restore {
    /// Returns the end that the service gets in a direction.
    pub fn toward(&self, direction: Direction) -> &RestoreEnd {
        if direction == Direction::Forward { &self.to } else { &self.from }
    }
}

impl PlannedPart {
    /// Names some parts: `environment DB_URL · secret db_pw_v3 → v2`.
    pub(crate) fn join<'a>(parts: impl IntoIterator<Item = &'a Self>) -> String {
        join_parts(parts.into_iter().map(|part| (part.word.as_str(), part.detail.as_str())))
    }

    pub fn is_image(&self) -> bool {
        self.key.path == IMAGE
    }

    /// Returns the name by which an operator takes it or leaves it out: `image`, `command`, `environment.DB_URL`.
    pub fn name(&self) -> String {
        let word = self.word.replace(' ', "-");
        if self.key.name.is_empty() { word } else { format!("{word}.{}", self.key.name) }
    }
}

impl StepParts {
    /// Iterates over the parts besides the image that are restored, or over those that stay.
    pub fn others(&self, is_taken: bool) -> impl Iterator<Item = &PlannedPart> {
        self.list.iter().filter(move |part| !part.is_image() && part.is_taken == is_taken)
    }

    /// Describes the parts besides the image that are restored, or those that stay; empty if there are none.
    pub fn describe(&self, is_taken: bool) -> String {
        PlannedPart::join(self.others(is_taken))
    }

    /// Returns the copy that a step needs in a direction; `None` if it restores no template.
    pub fn needed(&self, direction: Direction) -> Option<&SpecCopy> {
        let restore = self.restore.as_ref()?;
        Some(if direction == Direction::Forward { &self.source } else { &restore.from.copy })
    }
}
