//! Chooses the footer's keys for a service, both in the service list and on the service's own screen.

use std::collections::BTreeSet;

use pinnace_core::diagnosis::Attribution;
use pinnace_core::history::HistoryEntry;
use pinnace_core::reference::{short, without_digest};
use pinnace_core::swarm::{GroupKey, ServiceMode};
use pinnace_core::text::name_list::join_names;
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;

use crate::action::Action;
use crate::model::advised_edit::advised_edit;
use crate::model::clusters::open_in;
use crate::model::rollback::{selected_rollback, target_summary};
use crate::model::selection::Selection;
use crate::model::{Model, root_cause};
use crate::screens::{Screen, commands, remedy};
use crate::wrap::middle;

/// The maximum number of problem-specific keys that the footer shows before the usual keys.
const URGENT: usize = 2;
/// The maximum width, in cells, of the text after an action's name in the footer.
const LONGEST_OBJECT: usize = 44;

/// Lists the footer's actions for the selected service: first those that address a current problem, then the usual
/// ones.
pub(crate) fn of(model: &Model, screen: &dyn Screen, selection: &Selection<'_>) -> Vec<Action> {
    let mut keys = urgent(model, screen, selection);
    keys.retain(|action| screen.resolve(model, selection, *action).is_ok());
    keys.truncate(URGENT);
    let world = &model.clusters[selection.cluster].world;
    let service = selection.service_id().ok().and_then(|id| world.services.get(id));
    let logs_errors = service.and_then(|service| Attribution::of_errors(world, service));
    let has_other_errors = logs_errors.is_some_and(|blamed| !blamed.blames_deploy());
    let (first, later) =
        if has_other_errors { (Action::Logs, Action::Rollback) } else { (Action::Rollback, Action::Logs) };
    keys.extend([first, Action::PickImage, Action::Pins, later, Action::Why]);
    keys
}

/// Lists the actions that the state of the selected service or group calls for, the most pressing first.
pub(crate) fn urgent(model: &Model, screen: &dyn Screen, selection: &Selection<'_>) -> Vec<Action> {
    let cluster = &model.clusters[selection.cluster];
    let service = selection.service_id().ok().and_then(|id| cluster.world.services.get(id));
    let is_misplaced = commands::is_misplaced(model, selection);
    let is_stopped = service.is_some_and(|service| service.mode == ServiceMode::Replicated(0));
    let due = commands::pinned_images_of_drifted(model, selection);

    let mut keys = Vec::new();
    let mut add_if = |is_called_for: bool, action| keys.extend(is_called_for.then_some(action));
    // Nothing else can be done until an unfinished change has ended.
    add_if(has_open_change(model, selection), Action::History);
    add_if(is_misplaced, Action::NodeActions);
    add_if(is_misplaced, Action::Why);
    if let Some(remedy) = remedy::of_selection(model, screen, selection) {
        add_if(true, remedy);
    }
    add_if(cluster.facts.refused().next().is_some(), Action::Login);
    add_if(service.is_some_and(|service| cluster.returned.contains(&service.id)), Action::AcceptDrift);
    // Do not offer to return to a pinned image that is known not to exist.
    add_if(!due.is_empty() && !due.iter().any(|image| cluster.facts.is_gone(image)), Action::ToPin);
    add_if(!due.is_empty(), Action::AcceptDrift);
    add_if(service.is_some_and(|service| advised_edit(model, selection.cluster, service).is_some()), Action::Variables);
    add_if(differs_from_spec(&cluster.world, selection), Action::MakePermanent);
    add_if(is_stopped, Action::ScaleUp);

    add_if(true, Action::AskDatabase);
    let mut seen = BTreeSet::new();
    keys.retain(|action| seen.insert(*action));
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
