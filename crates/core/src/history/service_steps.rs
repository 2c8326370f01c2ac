//! What is known of a service's earlier images: its changes in the journal, one after another, and what other tools replaced.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::change::ChangeState;
use crate::image::registry::FactQuery;
use crate::journal::{ChangeEntry, GroupHistory};
use crate::pins::PinScope;
use crate::plan::{ImageStep, SpecEdit, StepState};
use crate::swarm::{ChangeId, EditableFields, GroupKey, PLACEMENT, PLATFORMS, Service, SpecField};
use crate::time::Time;
use crate::world::World;

/// The source from which an image of a service is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CandidateSource {
    /// A change in the journal; holds its id.
    Change(ChangeId),
    EnginePrevious,
    /// An old task in the service's task history.
    OldTask,
    /// An observation of the running image; holds the operator who recorded it.
    Seen(String),
    /// The release with this number.
    Release(u64),
    /// The pin in force that covers the service.
    Pin(PinScope),
    /// The service's current spec.
    Now,
    /// A tag in the registry; the image never ran here.
    Registry,
}

impl CandidateSource {
    /// Returns the word that JSON uses.
    pub fn label(&self) -> &'static str {
        match self {
            Self::Change(_) => "change",
            Self::EnginePrevious => "previous-spec",
            Self::OldTask => "task",
            Self::Seen(_) => "external",
            Self::Release(_) => "release",
            Self::Pin(_) => "pin",
            Self::Now => "spec",
            Self::Registry => "registry",
        }
    }

    pub fn change(&self) -> Option<&ChangeId> {
        if let Self::Change(change) = self { Some(change) } else { None }
    }

    /// Describes the source in a phrase, such as "by change …".
    pub fn describe(&self, history: &GroupHistory) -> String {
        match self {
            Self::Change(change) => format!("known from change {}", history.name_of(change)),
            Self::EnginePrevious => "known from the engine's previous spec".to_owned(),
            Self::OldTask => "known from the service's task history".to_owned(),
            Self::Seen(by) => format!("recorded by {by}"),
            Self::Release(number) => format!("kept in release {number}"),
            Self::Pin(key) => format!("known from {key}"),
            Self::Now => "known from the service's spec".to_owned(),
            Self::Registry => "known from the registry's tags".to_owned(),
        }
    }
}

/// Returns the queries for the records of these changes that were not read yet.
pub(crate) fn unread<'a>(
    history: &GroupHistory,
    entries: impl Iterator<Item = &'a ChangeEntry>,
) -> BTreeSet<FactQuery> {
    let unread = entries.filter(|entry| entry.record.is_none() && !history.is_gone(entry));
    unread.map(|entry| FactQuery::Record(entry.slot.change.clone())).collect()
}

/// Returns the step of a change that edited the image of this service or restarted its tasks, with its state; `Ok(None)` if
/// the change did not, or its record does not exist any more. A change of the number of replicas is none.
///
/// # Errors
/// The id of the change, if its record must be read first.
pub(super) fn unit_of<'a>(
    world: &World,
    group: &GroupKey,
    entry: &'a ChangeEntry,
    service: &Service,
) -> Result<Option<(&'a ImageStep, StepState)>, ChangeId> {
    if entry.slot.labels.state == ChangeState::Abandoned {
        return Ok(None);
    }
    let Some(record) = &entry.record else {
        let gone = world.history(group).is_gone(entry);
        return if gone { Ok(None) } else { Err(entry.slot.change.clone()) };
    };
    Ok(record.plan.image_update(&service.id).map(|placed| (placed.image, entry.step_state(placed.at))))
}

/// A change that edited a service, with the service's editable fields before and after it.
pub struct ServiceChangeEntry<'a> {
    pub entry: &'a ChangeEntry,
    /// The state of the step that edits the service.
    pub state: StepState,
    pub before: EditableFields,
    /// The editable fields that the change wanted.
    pub after: EditableFields,
}

impl ServiceChangeEntry<'_> {
    /// Returns the start time: by the owner's clock, else by that of the swarm's leader.
    pub fn at(&self) -> Option<Time> {
        self.entry.slot.labels.at.or(self.entry.slot.created)
    }
}

/// Returns the changes that edited a service, newest first, and queries for the records that are still missing.
///
/// The editable fields are reconstructed backwards from the current spec, one change at a time: the edits of a later
/// change are reverted before those of an earlier one, so the values are exactly those of that time.
pub fn steps<'a>(
    world: &'a World,
    group: &GroupKey,
    service: &Service,
) -> (Vec<ServiceChangeEntry<'a>>, BTreeSet<FactQuery>) {
    let (mut found, mut wants) = (Vec::new(), BTreeSet::new());
    let mut now = service.places.clone();
    for entry in world.history(group).newest_first() {
        let (step, state) = match unit_of(world, group, entry, service) {
            Ok(Some(step)) => step,
            Ok(None) => continue,
            Err(change) => {
                wants.insert(FactQuery::Record(change));
                continue;
            }
        };
        let before = undone(&now, &step.edits, &step.from.image);
        let after = redone(&now, &step.edits, &step.to.image);
        if !matches!(state, StepState::Untouched | StepState::RolledBack) {
            now = before.clone();
        }
        found.push(ServiceChangeEntry { entry, state, before, after });
    }
    (found, wants)
}

/// Returns the fields with a step's edits reverted.
pub(super) fn undone(now: &EditableFields, edits: &[SpecEdit], image: &str) -> EditableFields {
    edited(now, edits, image, |edit| if edit.kept { edit.after.as_ref() } else { edit.before.as_ref() })
}

/// Returns the fields with a step's edits applied.
pub(crate) fn redone(now: &EditableFields, edits: &[SpecEdit], image: &str) -> EditableFields {
    edited(now, edits, image, |edit| edit.after.as_ref())
}

fn edited(
    now: &EditableFields,
    edits: &[SpecEdit],
    image: &str,
    side: impl Fn(&SpecEdit) -> Option<&Value>,
) -> EditableFields {
    let mut places = EditableFields { image: image.to_owned(), ..now.clone() };
    for edit in edits {
        let value = side(edit).cloned();
        if edit.path == now.force.path {
            places.force.value = value;
        } else if let Some(update) = places.update.as_mut().filter(|update| update.path == edit.path) {
            update.value = value;
        } else if edit.path.starts_with(PLACEMENT) {
            // If the edit created the parent object, the parent exists now: address the field in it.
            let inside = value.as_ref().and_then(|value| value.get("Platforms")).cloned();
            places.platforms = match inside {
                Some(list) => SpecField { path: PLATFORMS.to_owned(), value: Some(list), alone: true },
                None => SpecField { path: edit.path.clone(), value, alone: now.platforms.alone },
            };
        }
    }
    places
}
