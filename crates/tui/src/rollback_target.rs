//! The rollback target of the selected service, shown in the footer before `R` is pressed.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::history::{
    CandidateSource, RollbackTarget, TargetSearch, evidence, had_others, undoes_rollback, way_back,
};
use pinnace_core::image::{digest_of, short};
use pinnace_core::registry::FactQuery;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::Service;
use pinnace_core::time::{Time, age};

use crate::clusters::ClusterId;
use crate::screens::fleet::marked_actions::has_marks;
use crate::selection::Selection;
use crate::state::{ClusterState, Screen, State};

/// The target of a rollback of the selected service, as the footer shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RollbackTargetSummary {
    /// The image, shortened.
    pub image: String,
    /// The digest, shortened; none if the reference has none.
    pub digest: Option<String>,
    /// Set if a rollback replaced the image: the key takes that rollback back.
    pub undoes_rollback: bool,
    /// Set if it may be another tag of the build that the service has: a plan looks their digests up.
    pub may_be_present: bool,
    /// When another image replaced it, or when its task ended if only an old task shows it.
    pub note: String,
}

/// The rollback of the selected service. It is kept: the footer and the availability of several
/// actions need it.
#[derive(Clone, Debug)]
pub struct SelectedRollback {
    cluster: ClusterId,
    service: String,
    /// The time of the search.
    at: Time,
    /// The result of the search.
    pub(crate) search: TargetSearch,
    /// Set if the service has no rollback target of its own and other images to choose from: none is proven to have run, or the
    /// last change already rolled back.
    pub(crate) is_choice: bool,
    /// Set if the service has not run well since an edit of more than its image.
    pub(crate) has_other_edit: bool,
    summary: Option<RollbackTargetSummary>,
}

/// The time for which keys alone lead to no new search: its note has an age.
const KEPT: Duration = Duration::from_secs(1);

/// Searches for the rollback target of the selected service, unless only keys came since the last search for it.
pub(crate) fn after_message(state: &mut State, has_news: bool) {
    let now = state.now;
    state.rollback.take_if(|known| has_news || now.since(known.at) >= KEPT);
    state.rollback = selected_rollback(state).map(Cow::into_owned);
}

/// Returns the rollback of the selected service; `None` if no service is selected.
pub(crate) fn selected_rollback(state: &State) -> Option<Cow<'_, SelectedRollback>> {
    let selected = selected_service(state)?;
    let (cluster, service) = (Selection::of(state).cluster, &selected.2.id);
    let known = state.rollback.as_ref().filter(|known| known.cluster == cluster && known.service == *service);
    // The selection can move before the message that moved it is done.
    Some(known.map_or_else(|| Cow::Owned(search(state, selected)), Cow::Borrowed))
}

fn search(state: &State, (one, group, service): (&ClusterState, GroupKey, &Service)) -> SelectedRollback {
    let search = way_back(&one.world, &one.facts, &group, service);
    let has_none = matches!(search, TargetSearch::NoneKnown | TargetSearch::AlreadyRolledBack(_));
    let summary = match &search {
        TargetSearch::Found(target) => Some(summary(state.now, (one, &group, service), target)),
        _ => None,
    };
    let has_other_edit = one.world.other_edit(service).is_some();
    SelectedRollback {
        cluster: Selection::of(state).cluster,
        service: service.id.clone(),
        at: state.now,
        is_choice: has_none && !has_other_edit && had_others(&one.world, &group, service, state.now),
        has_other_edit,
        search,
        summary,
    }
}

fn summary(
    now: Time,
    (one, group, service): (&ClusterState, &GroupKey, &Service),
    way: &RollbackTarget,
) -> RollbackTargetSummary {
    let world = &one.world;
    let source = match way.source {
        CandidateSource::OldTask => "from an old task",
        _ => "",
    };
    let past = evidence(world, group, service, &way.places.image);
    let ago = match way.at {
        _ if past.in_sibling => "runs in another db node".to_owned(),
        // The task itself tells when it ended; a change only tells when its image replaced this one.
        Some(at) if way.source == CandidateSource::OldTask => format!("ran until {} ago", age(now.since(at))),
        Some(at) => format!("replaced {} ago", age(now.since(at))),
        None => String::new(),
    };
    let note = [ago.as_str(), source].into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ");
    RollbackTargetSummary {
        image: short(&way.places.image),
        digest: digest_of(&way.places.image).map(|digest| digest.short().to_owned()),
        undoes_rollback: undoes_rollback(world, group, service, &way.places.image),
        may_be_present: way.may_be_present_build(world, &one.facts, group, service),
        note,
    }
}

/// Returns the rollback target of the service under the cursor, once it is known.
pub(crate) fn back_label(state: &State) -> Option<RollbackTargetSummary> {
    // On these screens the key rolls a change back, or a plan names the target.
    if matches!(state.screens.last(), Some(Screen::Change(_) | Screen::Plan(_) | Screen::Pins(_) | Screen::History(_)))
    {
        return None;
    }
    // Marked services each have their own.
    if has_marks(state) {
        return None;
    }
    selected_rollback(state)?.summary.clone()
}

/// Returns whether the selected service has only other images to choose from.
pub(crate) fn is_choice(state: &State) -> bool {
    selected_rollback(state).is_some_and(|rollback| rollback.is_choice)
}

/// Returns the queries that must be answered before the target is known.
pub(crate) fn back_wants(state: &State) -> BTreeSet<FactQuery> {
    match selected_rollback(state).as_deref() {
        Some(SelectedRollback { search: TargetSearch::Needs(wants), .. }) => wants.clone(),
        _ => BTreeSet::new(),
    }
}

/// Returns the selected service with its cluster and its group.
pub(crate) fn selected_service(state: &State) -> Option<(&ClusterState, GroupKey, &Service)> {
    // On the screen of a node, the key undoes a change of nodes.
    let selection = Some(Selection::of(state)).filter(|_| !matches!(state.screens.last(), Some(Screen::Node(_))))?;
    let one = state.clusters.get(selection.cluster)?;
    let service = one.world.services.get(selection.service_id().ok()?)?;
    Some((one, GroupKey::of(service), service))
}
