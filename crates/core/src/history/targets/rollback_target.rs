//! What a service goes back to.

use crate::history::past::earlier_fields::{fields_after, fields_before};
use crate::history::past::{Deploy, Past, Source};
use crate::history::{CandidateSource, Revision, is_revision_id};
use crate::journal::GroupHistory;
use crate::plan::RollbackChoice;
use crate::reference::{apart, is_named, same};
use crate::swarm::{ChangeId, EditableFields, Service, with_image};
use crate::text::clean;
use crate::time::Time;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RollbackTarget {
    /// The values of the editable fields that the rollback restores.
    pub editable_fields: EditableFields,
    pub source: CandidateSource,
    /// The id of the change that the rollback undoes; `None` if it goes back to an image, whatever replaced that.
    pub undoes: Option<ChangeId>,
    /// The time at which the service last had the image, if known.
    pub at: Option<Time>,
    /// The revision that is restored as a whole; `None` if only the image is.
    pub revision: Option<Box<Revision>>,
}

impl RollbackTarget {
    /// Returns when the service is last known to have had it. Its image may have stayed for longer than its other parts.
    pub(crate) fn last_use(&self) -> Option<Time> {
        self.revision.as_ref().and_then(|revision| revision.last).or(self.at)
    }

    /// Returns whether it is what the service had just before, so that nothing lies between.
    pub(crate) fn is_previous_spec(&self, service: &Service) -> bool {
        let Some(previous) = &service.previous else { return true };
        let has_template = self.revision.as_deref().is_none_or(|revision| match &service.compared {
            Some(specs) => specs.previous.template.parts == revision.template.parts,
            None => revision.text == service.template,
        });
        has_template && is_named(&previous.image, &self.editable_fields.image)
    }

    /// Names it as a plan's difference does.
    pub(crate) fn name_beside(&self, service: &Service) -> String {
        if self.editable_fields.image == service.image() {
            return "the earlier revision".to_owned();
        }
        clean(&apart(&self.editable_fields.image, service.image()).0)
    }

    /// Creates a target that restores an image alone, and undoes no change.
    pub(crate) fn of_image(editable_fields: EditableFields, source: CandidateSource, at: Option<Time>) -> Self {
        Self { editable_fields, source, undoes: None, at, revision: None }
    }
}

impl Past<'_> {
    /// Returns the target that restores the image of a deploy alone, from the source that says most about it.
    pub(crate) fn image_target(&self, deploy: &Deploy<'_>) -> RollbackTarget {
        let service = self.service;
        let with_it = self.deploys.iter().filter(|other| same(other.image, deploy.image));
        let best = with_it.flat_map(|other| &other.sources).min_by_key(|source| source.rank());
        let (fields, source) = match best {
            Some(Source::Before(change)) => (
                fields_before(self.history(), service, change),
                CandidateSource::Change(change.entry.ticket.change.clone()),
            ),
            Some(Source::After(change)) => (
                fields_after(self.history(), service, change),
                CandidateSource::Change(change.entry.ticket.change.clone()),
            ),
            Some(Source::Recorded(seen)) => (seen.editable_fields.clone(), CandidateSource::Seen(seen.by.clone())),
            Some(Source::PreviousSpec) if let Some(previous) = &service.previous => {
                (previous.clone(), CandidateSource::EnginePrevious)
            }
            Some(Source::Task(task)) => ((*task.editable_fields).clone(), CandidateSource::OldTask),
            Some(Source::Release(release, spec)) => {
                (spec.editable_fields.clone(), CandidateSource::Release(release.number))
            }
            Some(Source::Spec) => (service.editable_fields.clone(), CandidateSource::Now),
            Some(Source::LocalLog) => {
                (with_image(&service.editable_fields, deploy.image, None), CandidateSource::Seen("this machine".into()))
            }
            _ => (
                with_image(&service.editable_fields, deploy.image, None),
                CandidateSource::Seen("Docker's events".into()),
            ),
        };
        RollbackTarget::of_image(fields, source, deploy.until)
    }
}

impl From<&Revision> for RollbackTarget {
    fn from(revision: &Revision) -> Self {
        let Revision { editable_fields, source, last, .. } = revision.clone();
        Self { editable_fields, source, undoes: None, at: last, revision: Some(Box::new(revision.clone())) }
    }
}

impl RollbackChoice {
    /// Parses an operator's input: the id of a change or of a revision, otherwise an image.
    pub fn read(text: &str, history: &GroupHistory) -> Self {
        match history.find(text) {
            Some(entry) => Self::Change(entry.ticket.change.clone()),
            None if text.contains('#') => Self::Change(text.into()),
            None if is_revision_id(text) => Self::Revision(text.to_owned()),
            None => Self::Image(text.to_owned()),
        }
    }
}
