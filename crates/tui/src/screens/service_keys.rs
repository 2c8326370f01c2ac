//! Chooses the footer's keys for a service, both in the service list and on the service's own screen.

use pinnace_core::history::HistoryEntry;
use pinnace_core::reference::{short, without_digest};
use pinnace_core::swarm::{GroupKey, ServiceMode};
use pinnace_core::text::name_list::join_names;
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;
use pinnace_pages::wrap::middle;

use crate::action::Action;
use crate::model::advised_edit::advised_edit;
use crate::model::clusters::open_in;
use crate::model::rollback::{selected_rollback, target_summary};
use crate::model::selection::Selection;
use crate::model::{Model, root_cause};
use crate::screens::{Screen, commands, remedy};

/// The maximum width, in cells, of the text after an action's name in the footer.
const LONGEST_OBJECT: usize = 44;

/// Lists the footer's actions for the selected service or group. The keys of its hints come first, then those that its
/// state calls for, and then the usual ones.
pub(crate) fn of(model: &Model, screen: &dyn Screen, selection: &Selection<'_>) -> Vec<Action> {
    let cluster = &model.clusters[selection.cluster];
    let service = selection.service_id().ok().and_then(|id| cluster.world.services.get(id));
    let is_misplaced = commands::is_misplaced(model, selection);
    let called_for = [
        (Action::History, has_open_change(model, selection)),
        (Action::NodeActions, is_misplaced),
        (Action::Why, is_misplaced),
        (Action::Login, cluster.facts.refused().next().is_some()),
        (Action::Variables, service.is_some_and(|service| advised_edit(model, selection.cluster, service).is_some())),
        (Action::MakePermanent, differs_from_spec(&cluster.world, selection)),
        (Action::ScaleUp, service.is_some_and(|service| service.mode == ServiceMode::Replicated(0))),
        (Action::AskDatabase, true),
    ];
    let mut keys = remedy::actions(model, screen, selection);
    keys.extend(called_for.into_iter().filter_map(|(action, is_called_for)| is_called_for.then_some(action)));
    keys.extend([Action::Logs, Action::Rollback, Action::PickImage, Action::Pins, Action::Why]);
    keys
}

fn has_open_change(model: &Model, selection: &Selection<'_>) -> bool {
    selection.group.as_ref().is_some_and(|group| open_in(&model.clusters[selection.cluster], group).is_some())
}

/// True if a service of the selected group runs a different image than the control plane's spec names.
fn differs_from_spec(world: &World, selection: &Selection<'_>) -> bool {
    let Some((group, managed)) = selection.group().ok().and_then(|group| Some((group, world.managed(group)?))) else {
        return false;
    };
    world.members(group).any(|service| managed.other_image(service).is_some())
}

/// Returns the words that the footer adds after an action's name, such as `to 2.8.0` for a rollback.
pub(crate) fn object(model: &Model, selection: &Selection<'_>, action: Action) -> Option<String> {
    let text = match action {
        Action::Rollback => rollback_object(model, selection)?,
        Action::NodeActions => clean(&commands::selected_node(model, selection).ok()?.hostname),
        Action::ToPin => match Vec::from_iter(commands::pinned_images_of_drifted(model, selection))[..] {
            [image] => clean(&short(image)),
            _ => return None,
        },
        _ => return None,
    };
    Some(middle(&text, LONGEST_OBJECT))
}

fn rollback_object(model: &Model, selection: &Selection<'_>) -> Option<String> {
    if commands::way_forward(model, selection).is_some() {
        return Some("the rollback".to_owned());
    }
    if let Some(offer) = root_cause::offer(model, selection) {
        return Some(offer.name);
    }
    if selected_rollback(model, selection)?.ends_hold {
        return Some("the leftover delay".to_owned());
    }
    let target = target_summary(model, selection)?;
    let present = selection.service_id().ok().and_then(|id| model.clusters[selection.cluster].world.services.get(id));
    // The digest tells two builds of one tag apart.
    let tag = without_digest(&target.image);
    let image = if tag.is_empty() || present.is_some_and(|service| short(service.image()) == tag) {
        &target.image
    } else {
        tag
    };
    Some(match &target.parts {
        _ if target.undoes_rollback => "the rollback".to_owned(),
        Some(parts) if !parts.with_image => join_names(&parts.names, 2),
        _ => format!("to {image}"),
    })
}

/// Describes the node change that the rollback key would undo, such as `drain wrk-3`.
pub(crate) fn undone_node_change(model: &Model, selection: &Selection<'_>) -> Option<String> {
    let newest = model.clusters[selection.cluster].world.history(&GroupKey::nodes()).newest_ended()?;
    Some(middle(&HistoryEntry::Change(newest).describe(), LONGEST_OBJECT))
}
