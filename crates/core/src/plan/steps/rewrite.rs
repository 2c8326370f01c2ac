//! The extra data of an image step that comes from a stack file or a hotfix, which can change any part of a spec.
//!
//! Only the process that made the proposal has the new spec, in memory. The step names the changed parts, and
//! identifies the old and new spec by hashes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::plan::{Direction, PlannedPart, Replicas, SpecEdit, Step, StepKind};
use crate::swarm::{FORCE, IMAGE, MODE, PLATFORMS, PORTS, PartKey, SpecCopy, is_bookkeeping};
use crate::text::name_list::join_parts;
use crate::text::sanitize::clean;
use crate::timeline::Workload;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Rewrite {
    pub changes: Vec<PartChange>,
    /// The changed fields whose values are safe to store, because they cannot contain a secret: mode, ports, policies,
    /// and the label `com.docker.stack.image`.
    pub settings: Vec<SpecEdit>,
    pub replaces: Replaced,
    pub from: RewriteEnd,
    pub to: RewriteEnd,
    /// The ids of the networks, secrets and configs that the old spec refers to. Only these ids go into the hashes in
    /// `from` and `to`, because objects that the deploy has yet to create have no id.
    pub known_ids: Vec<String>,
    /// Whether the revision that is replaced worked; `None` if that is not known.
    pub origin_worked: Option<bool>,
    /// True if an external scheduler may change the replica count and `ForceUpdate` at any time. The hashes in `from`
    /// and `to` then leave out both fields.
    #[serde(default, skip_serializing_if = "super::is_default")]
    pub is_scheduled: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RewriteEnd {
    /// The hash of the task template and the changed settings.
    pub spec: String,
    /// Like `spec`, but the hash also covers the service's labels. The two hashes are separate because tasks keep no
    /// copy of those labels, so a rollback may be unable to restore them.
    pub labelled: String,
    pub revision: SpecCopy,
}

/// Which tasks Docker replaces when it gets the new spec.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Replaced {
    None,
    /// Only the tasks on nodes that the new constraints exclude.
    Misplaced,
    /// All tasks, because the ports change, although the task template stays the same.
    ForPorts,
    ForTemplate,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PartChange {
    #[serde(flatten)]
    pub key: PartKey,
    pub word: String,
    pub how: PartEdit,
    /// The values before and after, for display; `None` if they may be secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub values: Option<[String; 2]>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PartEdit {
    Added,
    Changed,
    Removed,
    Reordered,
}

/// One row in the list of a step's changes. For example, `word` is `environment`, and `detail` is
/// `FEATURE_X added, DB_URL changed`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangeRow {
    pub word: String,
    pub detail: String,
}

impl PartChange {
    pub(crate) fn detail(&self) -> String {
        let what = match (&self.values, self.how) {
            (Some([from, to]), _) => &format!("{from} → {to}"),
            (None, PartEdit::Added) => "added",
            (None, PartEdit::Changed) => "changed",
            (None, PartEdit::Removed) => "removed",
            (None, PartEdit::Reordered) => "reordered",
        };
        clean(format!("{} {what}", self.key.name).trim_start())
    }

    /// Lists the changed parts in one line, such as `environment DB_URL, MODE · memory`.
    pub(crate) fn join<'a>(changes: impl IntoIterator<Item = &'a Self>) -> String {
        clean(&join_parts(changes.into_iter().map(|change| (change.word.as_str(), change.key.name.as_str()))))
    }
}

impl Rewrite {
    pub fn toward(&self, direction: Direction) -> &RewriteEnd {
        if direction == Direction::Forward { &self.to } else { &self.from }
    }

    pub(crate) fn beside_image(&self) -> impl Iterator<Item = &PartChange> {
        self.changes.iter().filter(|change| change.key.path != IMAGE && change.key.path != PLATFORMS)
    }

    /// True if the ports change, or if anything in the task template changes besides the image.
    pub(crate) fn has_other_parts(&self) -> bool {
        self.beside_image().any(|change| change.key.is_in_template() || change.key.path == PORTS)
    }

    /// Lists the changed parts of the revision other than the image, in the form that rollbacks use.
    pub(crate) fn parts(&self) -> Vec<PlannedPart> {
        let is_part = |change: &&PartChange| match change.key.path.as_str() {
            FORCE => false,
            PORTS => true,
            path if path.ends_with("/Labels") => !is_bookkeeping(&change.key.name),
            _ => change.key.is_in_template() && change.how != PartEdit::Reordered,
        };
        let planned = |change: &PartChange| PlannedPart {
            key: change.key.clone(),
            word: change.word.clone(),
            detail: if change.values.is_some() { change.detail() } else { change.key.name.clone() },
            is_taken: true,
            is_new: change.how == PartEdit::Removed,
            obstacle: None,
        };
        self.beside_image().filter(is_part).map(planned).collect()
    }

    pub(crate) fn replicas(&self) -> Option<Replicas> {
        let edit = self.settings.iter().find(|edit| edit.path == MODE)?;
        let [from, to] = [&edit.before, &edit.after].map(|mode| mode.as_ref()?["Replicated"]["Replicas"].as_u64());
        Some(Replicas { from: from?, to: to? })
    }
}

impl Step {
    pub fn rewrite(&self) -> Option<&Rewrite> {
        self.image()?.rewrite.as_deref()
    }

    /// Returns one line for each changed field, such as `memory 256 MiB → 512 MiB`. Empty for a scale step, whose
    /// values already show the change.
    pub fn change_lines(&self) -> Vec<String> {
        let rows = if self.replicas().is_some() { Vec::new() } else { self.changes() };
        rows.iter().map(|row| format!("{} {}", row.word, row.detail).trim_end().to_owned()).collect()
    }

    /// Lists what a step of a deploy or a hotfix changes, with one row for each field.
    pub fn changes(&self) -> Vec<ChangeRow> {
        if let StepKind::Object(object) = &self.kind {
            return vec![object.row()];
        }
        if let Some(Replicas { from, to }) = self.replicas() {
            return vec![ChangeRow { word: "replicas".to_owned(), detail: format!("{from} → {to}") }];
        }
        if self.expects.workload == Workload::Job && self.rewrite().is_none() {
            return vec![ChangeRow { word: "runs again".to_owned(), detail: "its last run failed".to_owned() }];
        }
        let row = |same: &[PartChange]| ChangeRow {
            word: clean(&same[0].word),
            detail: same.iter().map(PartChange::detail).collect::<Vec<_>>().join(", "),
        };
        let changes = self.rewrite().map_or(&[][..], |rewrite| &rewrite.changes);
        changes.chunk_by(|one, other| one.word == other.word).map(row).collect()
    }
}
