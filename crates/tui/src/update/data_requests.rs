//! Polling and queries, limited to what is on the screen.
//!
//! On start, a registry is queried only about failing images. Queries about the other rows on the screen follow
//! while the operator is active. Only the change records are read for all groups, as the totals need them.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::clusters::ClusterId;
use crate::dialogs::image_picker::update as image_picker;
use crate::dialogs::state::Dialog;
use crate::msg::Effect;
use crate::rollback_target as back;
use crate::screens;
use crate::screens::fleet::cluster_lists;
use crate::screens::fleet::marked_actions;
use crate::screens::fleet::required_queries::visible;
use crate::screens::pins::completion as complete;
use crate::screens::plan::group_queue;
use crate::state::{Screen, State};
use pinnace_core::check;
use pinnace_core::recording::{ASK_AGAIN, failed_image_queries};
use pinnace_core::registry::Fact;
use pinnace_core::registry::FactQuery;
use pinnace_core::swarm::Service;
use pinnace_core::world::{ConnectionState, Observation};

/// The interval at which the version manifest is read again, while a screen depends on it.
const VERSIONS: Duration = Duration::from_secs(3600);

/// Emits the effects for polling and queries; an equal request is not repeated.
pub(crate) fn watch(state: &mut State, effects: &mut Vec<Effect>) {
    let is_only_listed = state.fleet.all_clusters && state.screens.is_empty();
    let one = &mut state.clusters[state.active];
    // A cluster in the list of all is connected once the operator opens it, not when the cursor passes it.
    if one.world.link == ConnectionState::Closed && (one.is_wanted || !is_only_listed) {
        one.world.link = ConnectionState::Connecting;
        effects.push(Effect::Connect { cluster: state.active });
    }
    // The operator is active right after the start, but a registry is queried for more only after a first key.
    let at_keys = state.is_in_use() && state.last_key.is_some();
    attend(state, effects);
    for cluster in state.clusters.ids() {
        let is_shown = cluster == state.active;
        let mut wants = BTreeSet::new();
        if is_shown || state.fleet.listed.contains(&cluster) {
            let one = &mut state.clusters[cluster];
            wants = failed_image_queries(&one.world, &mut one.facts, state.now);
            wants.extend(searched(state, cluster));
        }
        if is_shown && at_keys {
            wants.extend(tags(state));
            wants.extend(back::back_wants(state));
        }
        if at_keys {
            wants.extend(marked_actions::target_queries(state, cluster));
        }
        if is_shown {
            wants.extend(complete::queries(state));
        }
        wants.extend(screens::queries(state, cluster));
        wants.extend(group_queue::queries(state, cluster));
        wants.extend(image_picker::queries(state, cluster));
        ask(state, cluster, &wants, effects);
    }
}

/// Emits what to poll closely in each cluster that is or was on the screen.
fn attend(state: &mut State, effects: &mut Vec<Effect>) {
    for cluster in state.clusters.ids() {
        let in_view = screens::in_view(state, cluster);
        let is_known = state.fleet.listed.contains(&cluster) || state.attended.contains_key(&cluster);
        if !is_known && in_view.is_empty() {
            continue;
        }
        let node = screens::node_in_view(state).filter(|_| cluster == state.active);
        let at_keys = state.clusters.get(cluster).is_some_and(|one| state.reads_closely(one));
        let poll = Effect::Poll { cluster, in_view, node, at_keys };
        if state.attended.get(&cluster) != Some(&poll) {
            state.attended.insert(cluster, poll.clone());
            effects.push(poll);
        }
    }
}

/// Emits the registries to watch, for each cluster whose services run from others than before.
pub(crate) fn watch_registries(state: &mut State, effects: &mut Vec<Effect>) {
    for (cluster, one) in state.clusters.iter_mut() {
        let hosts = one.recorder.registries.new_hosts(&one.world);
        effects.extend(hosts.map(|hosts| Effect::WatchRegistries { cluster, hosts }));
    }
}

/// Forgets the facts that age, and reads the swarms on the screen again.
pub(crate) fn refresh(state: &mut State, effects: &mut Vec<Effect>) {
    let clusters = match state.screens.last() {
        None => state.fleet.listed.clone(),
        Some(Screen::Plan(plan)) => plan.clusters().into_iter().collect(),
        Some(_) => vec![state.active],
    };
    for cluster in clusters {
        if let Some(one) = state.clusters.get_mut(cluster) {
            one.facts.forget_tags();
            one.world.apply(Observation::Refreshed, state.now);
        }
        effects.push(Effect::Refresh { cluster });
    }
}

fn ask(state: &mut State, cluster: ClusterId, wants: &BTreeSet<FactQuery>, effects: &mut Vec<Effect>) {
    let now = state.now;
    let Some(one) = state.clusters.get_mut(cluster) else { return };
    let old = match one.facts.versions() {
        Fact::Known { at, .. } => now.since(*at) >= VERSIONS,
        Fact::Failed { at, .. } => now.since(*at) >= ASK_AGAIN,
        Fact::Unknown | Fact::Pending => false,
    };
    if old && wants.contains(&FactQuery::Versions) {
        one.facts.renew(&FactQuery::Versions);
    }
    let fresh = one.facts.ask(wants, now);
    if fresh.is_empty() {
        return;
    }
    // Rows say that a registry is being asked about an image, and nothing of other queries.
    let reference = |want: &FactQuery| if let FactQuery::Image(text) = want { Some(text.clone()) } else { None };
    let images: Vec<String> = fresh.iter().filter_map(reference).collect();
    effects.push(Effect::SendQueries { cluster, wants: fresh });
    if !images.is_empty() {
        cluster_lists::outdate_images(state, cluster, images.iter().map(String::as_str));
        // Else they are built anew soon.
        if !cluster_lists::is_behind(state) {
            cluster_lists::refresh(state);
        }
    }
}

/// Returns queries about the images of all services, if the filter or the palette searches for what only a registry knows.
fn searched(state: &State, cluster: ClusterId) -> BTreeSet<FactQuery> {
    let (one, filter) = (&state.clusters[cluster], &state.fleet.filter);
    let finds_nothing = matches!(&state.modal, Some(Dialog::Palette(palette)) if palette.finds_nothing());
    let asks_registries = filter.asks_registries() || finds_nothing;
    if !filter.searches_images() && !asks_registries {
        return BTreeSet::new();
    }
    let images: BTreeSet<&str> = one.world.services.values().map(Service::image).collect();
    let mut wants = BTreeSet::new();
    for image in images {
        wants.extend(filter.open_queries(image, &one.facts).0);
        if asks_registries {
            wants.extend(check::running_image_checks::wants_of(image, &one.facts));
        }
    }
    wants
}

/// Returns queries for the tags of the images on the screen, to detect moved and deleted tags.
fn tags(state: &State) -> BTreeSet<FactQuery> {
    if !state.screens.is_empty() {
        return BTreeSet::new();
    }
    let facts = &state.cluster().facts;
    let images = visible(state, state.active).filter(|row| !row.image.is_empty());
    images.flat_map(|row| check::running_image_checks::wants_of(&row.image, facts)).collect()
}
