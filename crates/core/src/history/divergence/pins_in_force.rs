//! Looks up a group's current pins, which are those of its last successful change.

use crate::change::ChangeState;
use crate::journal::ChangeEntry;
use crate::pins::{self, PinDoc};
use crate::swarm::{GroupKey, Service};
use crate::world::World;

/// Returns a group's current pins. The document is empty if the group has no pins, or their record has not been read
/// yet.
pub fn in_force(group: &GroupKey, world: &World) -> PinDoc {
    world.pins(group).ok().flatten().map_or_default(pins::read)
}

/// Returns the change that set a service's current pin. Only changes whose records have been read are searched.
pub(crate) fn pinned_by<'a>(world: &'a World, group: &GroupKey, service: &Service) -> Option<&'a ChangeEntry> {
    let pin_in = |text: Option<&str>| {
        let doc = text.map_or_default(pins::read);
        doc.effective(group, service).map(|(_, pin)| pin.to_owned())
    };
    world.history(group).newest_first().find(|entry| {
        let Some(record) = entry.record.as_ref().filter(|record| record.plan.changes_pins()) else { return false };
        entry.ticket.labels.state == ChangeState::Done
            && pin_in(record.plan.pins_before.as_deref()) != pin_in(record.plan.pins_after.as_deref())
    })
}
