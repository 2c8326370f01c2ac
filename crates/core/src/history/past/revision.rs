//! Defines a *revision*: a service's task template with its image.
//!
//! Changing the replicas, the force counter, the policies or the service labels does not create a new revision.
//! Changing the ports does, because Docker then replaces the tasks.

use std::sync::Arc;

use crate::history::{CandidateSource, part_with_values, part_words};
use crate::journal::{ExternalDeploy, SpecOutline};
use crate::reference::{apart, same};
use crate::swarm::{
    EditableFields, OuterParts, PORTS, PartDifference, PartsHash, SpecCopy, SpecPart, Task, TemplateParts,
    UntouchedHash, part_differences,
};
use crate::text::hash::sorted_hash;
use crate::text::name_list::join_parts;
use crate::time::Time;
use crate::timeline::RunVerdict;

/// The prefix that keeps a revision id from being mistaken for a tag or a change id.
pub(in crate::history) const ID_PREFIX: &str = "rev-";
/// The number of hexadecimal digits after the prefix of a revision id.
pub(in crate::history) const ID_DIGITS: usize = 8;

/// True if the text has the form of a revision id, such as `rev-1f2e3d4c`.
pub(crate) fn is_revision_id(text: &str) -> bool {
    text.strip_prefix(ID_PREFIX)
        .is_some_and(|hex| hex.len() == ID_DIGITS && hex.bytes().all(|digit| digit.is_ascii_hexdigit()))
}

/// A task template with its image, in the form that a rollback would restore.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Revision {
    /// The image, the platforms and Docker's `ForceUpdate` counter.
    pub editable_fields: EditableFields,
    pub source: CandidateSource,
    /// Whether the revision worked. A revision that probably worked counts as `Ran`, because rollbacks are made during
    /// outages, when a likely target is better than none.
    pub verdict: RunVerdict,
    pub(crate) is_proven: bool,
    /// True if a node failed to pull the image after the revision last ran.
    pub(in crate::history) lacked_image: bool,
    /// True if the service's last update was a Docker rollback that replaced this revision.
    pub(crate) is_rolled_back: bool,
    /// When the service last had this revision. `None` for the current revision, or if unknown.
    pub last: Option<Time>,
    pub(crate) template: Arc<TemplateParts>,
    /// The hash of the task template's text, by which tasks and recorded deploys are matched to the revision.
    pub(crate) text: UntouchedHash,
    /// The spec parts outside the task template, such as ports and labels, or `None` if they are unknown. For the
    /// current and the previous spec, they are known only if `Service::compared` is set.
    pub(crate) outer: Option<OuterParts>,
    /// The number of running tasks that have this revision.
    pub(crate) running: usize,
    /// False if the revision survives only in slots that no longer get tasks, such as on a drained node. Such a
    /// revision may be months old.
    pub(in crate::history) is_recent: bool,
}

impl Revision {
    pub(in crate::history) fn new(
        editable_fields: &EditableFields,
        source: CandidateSource,
        template: &Arc<TemplateParts>,
        text: &UntouchedHash,
    ) -> Self {
        Self {
            editable_fields: editable_fields.clone(),
            source,
            verdict: RunVerdict::NotKnown,
            is_proven: false,
            lacked_image: false,
            is_rolled_back: false,
            last: None,
            template: Arc::clone(template),
            text: text.clone(),
            outer: None,
            running: 0,
            is_recent: true,
        }
    }

    /// Returns the id that operators use to select the revision, such as `rev-1f2e3d4c`. It is a hash of the whole
    /// template and the image.
    pub fn id(&self) -> String {
        let ports = self.outer.iter().flat_map(|outer| &outer.parts).filter(|part| part.key.path == PORTS);
        // Only a complete earlier spec can have the same template with different ports.
        let ports =
            ports.filter(|_| matches!(self.source, CandidateSource::EnginePrevious | CandidateSource::Release(_)));
        let hash = PartsHash::of(self.template.parts.iter().chain(ports));
        format!(
            "{ID_PREFIX}{}",
            &sorted_hash(&serde_json::json!([hash.as_str(), self.editable_fields.image]))[..ID_DIGITS]
        )
    }

    /// Lists the spec parts, besides the image, that differ between this revision and `to`.
    pub(crate) fn differences<'a>(&'a self, to: &'a Self) -> Vec<PartDifference<'a>> {
        let mut all = part_differences(&self.template.parts, &to.template.parts);
        if let (Some(from), Some(to)) = (&self.outer, &to.outer) {
            all.extend(part_differences(&from.parts, &to.parts));
        }
        all
    }

    /// True if the two revisions differ in anything besides the image.
    pub fn has_other_parts(&self, other: &Self) -> bool {
        !self.differences(other).is_empty()
    }

    /// Describes what changes from this revision to `to`, such as
    /// `image 1.0.0 → 1.1.0 · environment DB_URL · secret db_pw_v2 → v3`.
    pub(crate) fn describe_change(&self, to: &Self) -> String {
        let (old, new) = apart(&self.editable_fields.image, &to.editable_fields.image);
        let image = (!same(&self.editable_fields.image, &to.editable_fields.image))
            .then(|| ("image".to_owned(), format!("{old} → {new}")));
        let words: Vec<_> = image.into_iter().chain(self.differences(to).iter().map(part_with_values)).collect();
        join_parts(words.iter().map(|(word, name)| (word.as_str(), name.as_str())))
    }

    /// Returns the names of the spec parts, besides the image, in which the two revisions differ, such as `DB_URL` or
    /// `command`.
    pub fn part_names(&self, other: &Self) -> Vec<String> {
        let name = |part: &PartDifference<'_>| match (part_words(part), part.from.and_then(|part| part.referred_name()))
        {
            ((word, name), None) if name.is_empty() => word,
            ((_, name), None) => name,
            ((word, _), Some(_)) => word,
        };
        let mut names: Vec<String> = self.differences(other).iter().map(name).collect();
        names.dedup();
        names
    }

    /// Returns the hashes that identify this revision in the journal, so that the same spec can be found again later.
    /// With `with_outer`, the hashes also cover the ports and labels.
    pub(crate) fn copy(&self, with_outer: bool) -> SpecCopy {
        SpecCopy {
            template: PartsHash::of(&self.template.parts),
            outer: self.outer.as_ref().filter(|_| with_outer).map(|outer| PartsHash::of(&outer.parts)),
            text: Some(self.text.clone()),
        }
    }

    /// True if the revision has this image, and its spec matches the hashes in `copy`.
    pub(crate) fn is(&self, image: &str, copy: &SpecCopy) -> bool {
        let own = self.copy(copy.outer.is_some());
        same(image, &self.editable_fields.image)
            && (own.template, own.outer) == (copy.template.clone(), copy.outer.clone())
    }

    /// True if the external deploy `seen` recorded this revision.
    pub(in crate::history) fn is_seen_in(&self, seen: &ExternalDeploy) -> bool {
        seen.template.as_ref() == Some(&self.text) && same(&seen.editable_fields.image, &self.editable_fields.image)
    }

    /// True if `spec` has the same image and task template as this revision. The ports must match too, if the
    /// revision's ports are known.
    pub(in crate::history) fn is_in(&self, spec: &SpecOutline) -> bool {
        fn ports(outer: &OuterParts) -> Option<&SpecPart> {
            outer.parts.iter().find(|part| part.key.path == PORTS)
        }
        same(&spec.editable_fields.image, &self.editable_fields.image)
            && spec.content.template.parts == self.template.parts
            && self.outer.as_ref().is_none_or(|outer| ports(outer) == ports(&spec.content.outer))
    }

    pub(in crate::history) fn is_of(&self, task: &Task) -> bool {
        let has_parts = || task.parts.as_ref().is_some_and(|template| template.parts == self.template.parts);
        (task.image == self.editable_fields.image || same(&task.image, &self.editable_fields.image))
            && (task.rest.as_deref() == Some(&self.text) || has_parts())
    }

    /// Takes the revision's task template and image from `task`. Does nothing if they are already identical, or if the
    /// task's template is unknown.
    pub(super) fn copy_from(&mut self, task: &Task) {
        let Some((template, text)) = task.parts.as_ref().zip(task.rest.as_deref()) else { return };
        let is_same = *text == self.text
            && task.image == self.editable_fields.image
            && task.editable_fields.platforms.value == self.editable_fields.platforms.value
            && task.editable_fields.force_count() == self.editable_fields.force_count();
        if !is_same {
            (self.template, self.text) = (Arc::clone(template), text.clone());
            (self.editable_fields, self.source) = ((*task.editable_fields).clone(), CandidateSource::OldTask);
        }
    }
}
