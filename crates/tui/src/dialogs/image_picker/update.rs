//! The update of the list of images: opening it, choosing, and the plan for the chosen image.

use std::collections::{BTreeMap, BTreeSet};

use crate::action::Action;
use crate::availability::Unavailable;
use crate::clusters::ClusterId;
use crate::dialogs::image_picker::state::{ImagePicker, PinTarget, in_force};
use crate::dialogs::line_input::LineInput;
use crate::dialogs::state::Dialog;
use crate::screens::fleet::marked_actions::{has_marks, open_marked};
use crate::screens::fleet::marks::{by_group, describe};
use crate::screens::pins::completion::covered_services::CoveredServices;
use crate::screens::pins::completion::{CompletionState, OLD};
use crate::selection::Selection;
use crate::state::State;
use crate::update::{body, motion};
use pinnace_core::finding::Severity;
use pinnace_core::pins::{self, PinScope, key_for};
use pinnace_core::plan::Goal;
use pinnace_core::registry::{Fact, FactQuery};
use pinnace_core::swarm::{GroupKey, GroupKind, Service, member_of};

/// The most images that are listed at once.
const ROWS: usize = 14;
/// The lines of the window beside the images: its frame, the typed text, and the lines below the images.
const BESIDE: usize = 6;

/// Returns how many images fit on the screen.
pub(crate) fn rows(state: &State) -> usize {
    usize::from(body(state).height).saturating_sub(BESIDE).clamp(1, ROWS)
}

/// Returns the pins that an image for the selection would get, with the name of what they cover.
pub(crate) fn target(state: &State) -> Result<(Vec<PinTarget>, String), Unavailable> {
    if has_marks(state) {
        let mut targets = Vec::new();
        for ((cluster, group), services) in by_group(state) {
            for service in services.into_values() {
                targets.push(pin_of(state, cluster, group.clone(), service)?);
            }
        }
        let name = describe(targets.len(), "service");
        return Ok((targets, name));
    }
    let selection = Selection::of(state);
    let cluster = selection.cluster;
    let world = state.clusters.get(cluster).map(|one| &one.world).ok_or(Unavailable::Gone)?;
    if !world.knows_journal() {
        return Err(Unavailable::Reading);
    }
    let group = selection.group()?.clone();
    if selection.service.is_none() && group.kind == GroupKind::Database {
        let name = group.name.clone();
        world.history(&group).pins().map_err(|_| Unavailable::Reading)?;
        return Ok((vec![PinTarget { cluster, group, key: PinScope::Group }], name));
    }
    let service = world.services.get(selection.service_id()?).ok_or(Unavailable::Gone)?;
    Ok((vec![pin_of(state, cluster, group, service)?], member_of(service)))
}

/// Returns the pin that an image for this service alone would get.
fn pin_of(state: &State, cluster: ClusterId, group: GroupKey, service: &Service) -> Result<PinTarget, Unavailable> {
    let world = &state.clusters[cluster].world;
    let in_force = world.history(&group).pins().map_err(|_| Unavailable::Reading)?;
    // A pin of this service alone is replaced: one of another kind might be shadowed by it.
    let doc = pins::read(in_force.unwrap_or_default());
    let own =
        doc.covering(&group, service).into_iter().map(|(key, _)| key).find(|key| **key != PinScope::Group).cloned();
    let key = own.or_else(|| key_for(world, &group, &member_of(service))).ok_or(Unavailable::Gone)?;
    Ok(PinTarget { cluster, group, key })
}

/// Opens the list for the selected service, for all services of the selected database, or for the marked services.
pub(crate) fn open(state: &mut State) {
    let Ok((targets, name)) = target(state) else { return };
    let Some(cluster) = targets.first().map(|target| target.cluster) else { return };
    let (rows, now) = (rows(state), state.now);
    let list = CompletionState { whole: false, ..CompletionState::new(0, "") };
    let mut picker = ImagePicker { cluster, targets, others: BTreeSet::new(), name, line: LineInput::default(), list };
    picker.fill(&state.clusters);
    let one = &mut state.clusters[cluster];
    // Tags that failed to load or are old are looked up again.
    if let Some(repository) = &picker.list.repository
        && match one.facts.tags(repository) {
            Fact::Known { at, .. } => now.since(*at) >= OLD,
            Fact::Failed { .. } => true,
            Fact::Unknown | Fact::Pending => false,
        }
    {
        one.facts.renew(&FactQuery::Tags(repository.clone()));
    }
    picker.filter(rows);
    state.modal = Some(Dialog::Images(Box::new(picker)));
}

/// Updates the open list after every message; lists the images again if `knowledge`, which means that something was
/// observed or learned.
pub(crate) fn after_message(state: &mut State, knowledge: bool) {
    let rows = rows(state);
    let Some(Dialog::Images(picker)) = &mut state.modal else { return };
    if knowledge {
        picker.fill(&state.clusters);
    }
    picker.filter(rows);
}

/// Returns the queries of the open list to a cluster: versions, tags, and the details of the images on the screen.
pub(crate) fn queries(state: &State, cluster: ClusterId) -> BTreeSet<FactQuery> {
    let Some(Dialog::Images(picker)) = &state.modal else { return BTreeSet::new() };
    if picker.cluster != cluster {
        return BTreeSet::new();
    }
    let one = &state.clusters[cluster];
    let mut wants = picker.list.image_queries(one, rows(state));
    wants.insert(FactQuery::Versions);
    wants.extend(picker.list.repository.iter().chain(&picker.others).cloned().map(FactQuery::Tags));
    for target in picker.targets.iter().filter(|target| target.cluster == cluster) {
        wants.extend(CoveredServices::new(one, &target.group, Some(&target.key)).history_queries(one));
    }
    wants
}

/// Moves in the list, or opens the plan that pins the chosen image.
pub(crate) fn run(state: &mut State, action: Action) {
    let page = rows(state);
    let Some(Dialog::Images(picker)) = &mut state.modal else { return };
    let list = &mut picker.list;
    if action != Action::Open {
        if let Some(at) = motion::moved(action, list.index(), list.found.len(), page) {
            list.chosen = list.found.get(at).map(|pick| list.text(*pick).to_owned());
        }
        return;
    }
    let image = list.found.get(list.index()).and_then(|pick| list.image(*pick)).cloned();
    let image_for = |target: &PinTarget| match &image {
        Some(image) => Some(picker.image_for(&state.clusters, target, image)),
        None => picker.typed_image(&state.clusters, target),
    };
    let mut edits: BTreeMap<(ClusterId, GroupKey), (String, BTreeSet<PinScope>)> = BTreeMap::new();
    for target in &picker.targets {
        let Some(image) = image_for(target) else {
            return state.say(Severity::Info, "nothing to plan: no image is chosen", "type a tag, or press esc");
        };
        let in_force = || in_force(&state.clusters[target.cluster], &target.group).to_owned();
        let edit = edits.entry((target.cluster, target.group.clone()));
        let (text, set) = edit.or_insert_with(|| (in_force(), BTreeSet::new()));
        set.insert(pins::pin(text, &state.clusters[target.cluster].world, &target.group, &target.key, &image));
    }
    state.modal = None;
    let goals = edits.into_iter().map(|((cluster, group), (text, set))| (cluster, Goal::Pins { group, text, set }));
    open_marked(state, goals.collect());
}
