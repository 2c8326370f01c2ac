//! A revision: a task template with its image. Replicas, force counter, policies and labels make no other revision. Ports do, because
//! the engine replaces the tasks for them.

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

/// What the id of a revision starts with, so that it is not taken for a tag or a change.
pub(in crate::history) const ID_PREFIX: &str = "rev-";
/// The number of hexadecimal digits in the id of a revision.
pub(in crate::history) const ID_DIGITS: usize = 8;

/// Returns whether a text has the form of a revision's id.
pub(crate) fn is_revision_id(text: &str) -> bool {
    text.strip_prefix(ID_PREFIX)
        .is_some_and(|hex| hex.len() == ID_DIGITS && hex.bytes().all(|digit| digit.is_ascii_hexdigit()))
}

/// A revision, as in the copy that a rollback would restore.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Revision {
    /// The image, the platforms and the force counter.
    pub editable_fields: EditableFields,
    pub source: CandidateSource,
    /// A run that is only likely counts: revisions are restored in outages.
    pub verdict: RunVerdict,
    pub(crate) is_proven: bool,
    /// Set if a node could not get its image after its last run.
    pub(in crate::history) lacked_image: bool,
    /// Set if the last update was a rollback by Docker that took it out.
    pub(crate) is_rolled_back: bool,
    /// The time at which the service last had it.
    pub last: Option<Time>,
    pub(crate) template: Arc<TemplateParts>,
    /// The hash of the template's text.
    pub(crate) text: UntouchedHash,
    /// `None` if they are unknown, or not known to differ between the two specs.
    pub(crate) outer: Option<OuterParts>,
    /// The number of its tasks that run.
    pub(crate) running: usize,
    /// Unset if only slots that no longer take tasks have it, such as that of a drained node: it may be months old.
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

    /// Returns the id by which an operator names it: a hash of its whole template.
    pub fn id(&self) -> String {
        let ports = self.outer.iter().flat_map(|outer| &outer.parts).filter(|part| part.key.path == PORTS);
        // Only a whole earlier spec can have other ports with the same template.
        let ports =
            ports.filter(|_| matches!(self.source, CandidateSource::EnginePrevious | CandidateSource::Release(_)));
        let hash = PartsHash::of(self.template.parts.iter().chain(ports));
        format!(
            "{ID_PREFIX}{}",
            &sorted_hash(&serde_json::json!([hash.as_str(), self.editable_fields.image]))[..ID_DIGITS]
        )
    }

    /// Lists the parts, besides the image, in which another revision differs.
    pub(crate) fn differences<'a>(&'a self, to: &'a Self) -> Vec<PartDifference<'a>> {
        let mut all = part_differences(&self.template.parts, &to.template.parts);
        if let (Some(from), Some(to)) = (&self.outer, &to.outer) {
            all.extend(part_differences(&from.parts, &to.parts));
        }
        all
    }

    /// Returns whether another revision differs in more than the image.
    pub fn has_other_parts(&self, other: &Self) -> bool {
        !self.differences(other).is_empty()
    }

    /// Describes the step to another revision: `image 1.0.0 → 1.1.0 · environment DB_URL · secret db_pw_v2 → v3`.
    pub(crate) fn describe_change(&self, to: &Self) -> String {
        let (old, new) = apart(&self.editable_fields.image, &to.editable_fields.image);
        let image = (!same(&self.editable_fields.image, &to.editable_fields.image))
            .then(|| ("image".to_owned(), format!("{old} → {new}")));
        let words: Vec<_> = image.into_iter().chain(self.differences(to).iter().map(part_with_values)).collect();
        join_parts(words.iter().map(|(word, name)| (word.as_str(), name.as_str())))
    }

    /// Returns the names of the parts, besides the image, in which another revision differs: `DB_URL`, `command`.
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

    /// Returns the hashes by which its copy is found again.
    pub(crate) fn copy(&self, with_outer: bool) -> SpecCopy {
        SpecCopy {
            template: PartsHash::of(&self.template.parts),
            outer: self.outer.as_ref().filter(|_| with_outer).map(|outer| PartsHash::of(&outer.parts)),
            text: Some(self.text.clone()),
        }
    }

    /// Returns whether it has this image and these parts.
    pub(crate) fn is(&self, image: &str, copy: &SpecCopy) -> bool {
        let own = self.copy(copy.outer.is_some());
        same(image, &self.editable_fields.image)
            && (own.template, own.outer) == (copy.template.clone(), copy.outer.clone())
    }

    /// Returns whether a console or `pinnace record` observed this revision.
    pub(in crate::history) fn is_seen_in(&self, seen: &ExternalDeploy) -> bool {
        seen.template.as_ref() == Some(&self.text) && same(&seen.editable_fields.image, &self.editable_fields.image)
    }

    /// Returns whether a spec has this revision, as far as its ports are known.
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

    /// Takes its copy from a task, unless it has the same already.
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
