//! Finds out whether a service used start-first when it had an earlier image. Tasks keep no copy of update policies, so
//! the answer comes from the previous spec, releases or the journal.

use crate::journal::ServiceChange;
use crate::reference::same;
use crate::swarm::{GroupKey, Service, StartFirst, UPDATE_POLICY};
use crate::world::World;

/// Returns the update and rollback orders (start-first or stop-first) that the service last had with `image`. Searches
/// the previous spec, the releases and the journal. If none of them has the image, returns the orders of the previous
/// spec, or else of the current spec.
pub(super) fn earlier_orders(world: &World, group: &GroupKey, service: &Service, image: &str) -> StartFirst {
    let mut orders = service.previous_orders.unwrap_or_else(|| service.policy.orders());
    if service.has_new_revision() && service.previous.as_ref().is_some_and(|previous| same(&previous.image, image)) {
        return orders;
    }

    let releases = world.releases(group);
    let present = releases.present(&service.name).map(|spec| spec.state);
    for (_, spec) in releases.worked(&service.name) {
        if same(&spec.editable_fields.image, image) && Some(spec.state) != present {
            return spec.orders;
        }
    }

    let nearest = orders;
    for ServiceChange { image: step, .. } in world.history(group).updates_of(&service.id) {
        let mut edits = step.rewrite.iter().flat_map(|rewrite| &rewrite.settings).chain(&step.edits);
        if let Some(edit) = edits.find(|edit| edit.path == UPDATE_POLICY) {
            orders.on_update = edit.before.as_ref().is_some_and(|policy| policy["Order"] == "start-first");
        }
        if same(&step.from.image, image) {
            return orders;
        }
    }
    nearest
}
