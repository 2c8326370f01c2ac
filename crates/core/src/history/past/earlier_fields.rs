//! Reconstructs a service's editable fields as of an earlier change, by undoing the later changes on the current spec.

use serde_json::Value;

use crate::journal::{GroupHistory, ServiceChange};
use crate::plan::{SpecEdit, StepState};
use crate::swarm::{EditableFields, PLACEMENT, PLATFORMS, Service, SpecField};

pub(crate) fn fields_before(history: &GroupHistory, service: &Service, change: &ServiceChange<'_>) -> EditableFields {
    undone(&without_later_changes(history, service, change), &change.image.edits, &change.image.from.image)
}

pub(in crate::history) fn fields_after(
    history: &GroupHistory,
    service: &Service,
    change: &ServiceChange<'_>,
) -> EditableFields {
    redone(&without_later_changes(history, service, change), &change.image.edits, &change.image.to.image)
}

fn without_later_changes(history: &GroupHistory, service: &Service, change: &ServiceChange<'_>) -> EditableFields {
    let mut fields = service.editable_fields.clone();
    for later in history.updates_of(&service.id).take_while(|later| later.entry.ticket.seq > change.entry.ticket.seq) {
        if !matches!(later.state, StepState::Untouched | StepState::RolledBack) {
            fields = undone(&fields, &later.image.edits, &later.image.from.image);
        }
    }
    fields
}

/// Returns the fields `now` with a step's edits reverted and the image set to `image`. Edits marked as `kept` stay
/// applied.
pub(in crate::history) fn undone(now: &EditableFields, edits: &[SpecEdit], image: &str) -> EditableFields {
    edited(now, edits, image, |edit| if edit.kept { edit.after.as_ref() } else { edit.before.as_ref() })
}

/// Returns the fields `now` with a step's edits applied and the image set to `image`.
pub(crate) fn redone(now: &EditableFields, edits: &[SpecEdit], image: &str) -> EditableFields {
    edited(now, edits, image, |edit| edit.after.as_ref())
}

fn edited(
    now: &EditableFields,
    edits: &[SpecEdit],
    image: &str,
    side: impl Fn(&SpecEdit) -> Option<&Value>,
) -> EditableFields {
    let mut editable_fields = EditableFields { image: image.to_owned(), ..now.clone() };
    for edit in edits {
        let value = side(edit).cloned();
        if edit.path == now.force.path {
            editable_fields.force.value = value;
        } else if let Some(update) = editable_fields.update.as_mut().filter(|update| update.path == edit.path) {
            update.value = value;
        } else if edit.path.starts_with(PLACEMENT) {
            // If the edit created the parent object, that object exists by now, so address the field inside it.
            let inside = value.as_ref().and_then(|value| value.get("Platforms")).cloned();
            editable_fields.platforms = match inside {
                Some(list) => SpecField { path: PLATFORMS.to_owned(), value: Some(list), alone: true },
                None => SpecField { path: edit.path.clone(), value, alone: now.platforms.alone },
            };
        }
    }
    editable_fields
}
