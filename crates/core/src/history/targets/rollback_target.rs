//! Defines the target of a rollback: the image or the whole revision that a service gets back.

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
    /// The image, platforms and other editable spec fields that the rollback restores.
    pub editable_fields: EditableFields,
    pub source: CandidateSource,
    /// The change that the rollback undoes. `None` if the rollback simply restores the target, regardless of who
    /// replaced it.
    pub undoes: Option<ChangeId>,
    /// When the service last had the image, if known.
    pub at: Option<Time>,
    /// The revision to restore as a whole. `None` if only the image is restored.
    pub revision: Option<Box<Revision>>,
}

impl RollbackTarget {
    /// Returns when the service last ran this version. If the target is a whole revision, the revision's time is
    /// preferred, because the service may have kept the image after its other settings changed.
    pub(crate) fn last_use(&self) -> Option<Time> {
        self.revision.as_ref().and_then(|revision| revision.last).or(self.at)
    }

    /// True if the target matches the service's previous spec, so the rollback skips no deploy. Also true if there is
    /// no previous spec.
    pub(crate) fn is_previous_spec(&self, service: &Service) -> bool {
        let Some(previous) = &service.previous else { return true };
        let has_template = self.revision.as_deref().is_none_or(|revision| match &service.compared {
            Some(specs) => specs.previous.template.parts == revision.template.parts,
            None => revision.text == service.template,
        });
        has_template && is_named(&previous.image, &self.editable_fields.image)
    }

    /// Returns a short name for the target's image that distinguishes it from the service's current image, as in a
    /// plan. Returns "the earlier revision" if the images are the same.
    pub(crate) fn name_beside(&self, service: &Service) -> String {
        if self.editable_fields.image == service.image() {
            return "the earlier revision".to_owned();
        }
        clean(&apart(&self.editable_fields.image, service.image()).0)
    }

    /// Creates a target that restores only an image, and undoes no particular change.
    pub(crate) fn of_image(editable_fields: EditableFields, source: CandidateSource, at: Option<Time>) -> Self {
        Self { editable_fields, source, undoes: None, at, revision: None }
    }
}

impl Past<'_> {
    /// Returns a rollback target that restores only the image of an earlier deploy. Several sources may describe that
    /// image, such as the journal, the previous spec or an old task, and the most informative one is used.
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
    /// Parses an operator's input as a change or a revision id. Anything else is taken as an image.
    pub fn read(text: &str, history: &GroupHistory) -> Self {
        match history.find(text) {
            Some(entry) => Self::Change(entry.ticket.change.clone()),
            None if text.contains('#') => Self::Change(text.into()),
            None if is_revision_id(text) => Self::Revision(text.to_owned()),
            None => Self::Image(text.to_owned()),
        }
    }
}
