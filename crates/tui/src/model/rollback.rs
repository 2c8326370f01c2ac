//! Finds the selected service's rollback target, so that the footer can show it before the operator presses `R`.

use std::borrow::Cow;
use std::collections::BTreeSet;

use pinnace_core::diagnosis::cause::console_rollback_target;
use pinnace_core::history::{
    CandidateSource, DockerRollback, RollbackTarget, TargetSearch, evidence, images_had, offers_parts, revisions,
    undoes_rollback,
};
use pinnace_core::image::registry::FactQuery;
use pinnace_core::reference::{apart, same};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, HealthState, Service};
use pinnace_core::text::name_list::join_names;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::{Time, age};

use crate::model::Model;
use crate::model::clusters::{ClusterId, ClusterState};
use crate::model::selection::Selection;

/// The target of a rollback of the selected service, as the footer shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RollbackTargetSummary {
    /// The target image, in the shortest form that distinguishes it from the current image. A trailing `?` means that
    /// the target may be another tag of the current build. The plan checks this by comparing digests.
    pub image: String,
    /// True if an earlier rollback replaced the target image, so that returning to the image undoes that rollback.
    pub undoes_rollback: bool,

    /// A note on the target's origin, such as `replaced 4m ago` or `from release 3`. May be empty.
    pub note: String,
    /// The other settings that the rollback restores, or `None` if it restores only the image.
    pub parts: Option<UndoneParts>,
}

/// What a rollback restores besides the image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UndoneParts {
    /// The names of the restored settings, such as `DB_URL` or `command`. Never empty.
    pub names: Vec<String>,
    /// True if the rollback also changes the image.
    pub with_image: bool,
}

impl RollbackTargetSummary {
    /// Describes the rollback, for example `Roll back to 2.8.0 (replaced 4m ago), and undo REDIS_URL.`
    pub(crate) fn describe(&self) -> String {
        let verb = if self.undoes_rollback { "Undo the rollback, and return" } else { "Roll back" };
        let note = if self.note.is_empty() { String::new() } else { format!(" ({})", self.note) };
        match &self.parts {
            None => format!("{verb} to {}{note}.", self.image),
            Some(parts) if parts.with_image => {
                format!("{verb} to {}{note}, and undo {}.", self.image, join_names(&parts.names, 3))
            }
            Some(parts) => format!("Undo the change to {}.", join_names(&parts.names, 3)),
        }
    }
}

/// The result of searching for the selected service's rollback target. The result is cached, because the footer and
/// several availability checks need it.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct SelectedRollback {
    cluster: ClusterId,
    service: ServiceId,
    /// When the search was made.
    pub(crate) at: Time,
    pub(crate) search: TargetSearch,
    /// True if there is no clear rollback target, so the operator must choose among earlier images. Either no image is
    /// proven to have worked, or the last change was already a rollback.
    pub(crate) is_choice: bool,
    /// True if the service has been unhealthy since an edit that changed more than its image.
    pub(crate) has_other_edit: bool,
    /// True if the service never had another image, but a rollback plan can restore other settings.
    pub(crate) offers_parts: bool,
    /// True if the service's only problem is a leftover from a canary: the endless update delay that was set to pause
    /// the rollout.
    pub(crate) ends_hold: bool,
    pub(crate) summary: Option<RollbackTargetSummary>,
}

fn search(
    model: &Model,
    cluster: ClusterId,
    (cluster_state, group, service): (&ClusterState, GroupKey, &Service),
) -> SelectedRollback {
    let ends_hold = cluster_state.world.state(&service.id) == HealthState::HeldLong
        && cluster_state.world.has_leftover_hold(service);
    let search = if ends_hold {
        TargetSearch::NoneKnown
    } else {
        console_rollback_target(&cluster_state.world, &cluster_state.facts, service)
    };
    let has_none = matches!(search, TargetSearch::NoneKnown | TargetSearch::AlreadyRolledBack(_));
    let summary = match &search {
        TargetSearch::Found(target) => Some(summary(model.now, cluster_state, service, target)),
        _ => None,
    };
    let has_other_edit = cluster_state.world.other_edit(service).is_some();
    // A plan could only retry the update that Docker has rolled back.
    let would_undo = cluster_state.world.state(&service.id).is_trouble()
        && DockerRollback::of(&cluster_state.world, &group, service).is_some();
    let is_choice = has_none
        && !ends_hold
        && (would_undo || (!has_other_edit && images_had(&cluster_state.world, service).len() > 1));
    let is_without_image = search == TargetSearch::NoneKnown && !is_choice && !has_other_edit;
    SelectedRollback {
        cluster,
        service: service.id.clone(),
        at: model.now,
        is_choice,
        offers_parts: is_without_image && offers_parts(&cluster_state.world, service),
        has_other_edit,
        ends_hold,
        search,
        summary,
    }
}

fn summary(now: Time, cluster_state: &ClusterState, service: &Service, way: &RollbackTarget) -> RollbackTargetSummary {
    let world = &cluster_state.world;
    let source = match way.source {
        CandidateSource::OldTask => "from an old task",
        _ => "",
    };
    let past = evidence(world, service, &way.editable_fields.image);
    let ago = match way.at {
        _ if let CandidateSource::Release(number) = way.source => format!("from release {number}"),
        _ if past.in_sibling => "runs on another db node".to_owned(),
        // An old task records when it ended. A change only records when the image was replaced.
        Some(at) if way.source == CandidateSource::OldTask => format!("ran until {} ago", age(now.since(at))),
        Some(at) => format!("replaced {} ago", age(now.since(at))),
        None => String::new(),
    };
    let note = [ago.as_str(), source].into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ");
    let (image, _) = apart(&way.editable_fields.image, service.image());
    let doubt = if way.may_be_present_build(world, &cluster_state.facts, service) { "?" } else { "" };
    RollbackTargetSummary {
        image: clean(&format!("{image}{doubt}")),
        undoes_rollback: undoes_rollback(world, service, &way.editable_fields.image),

        note,
        parts: undone_parts(cluster_state, service, way),
    }
}

fn undone_parts(cluster_state: &ClusterState, service: &Service, way: &RollbackTarget) -> Option<UndoneParts> {
    let target = way.revision.as_deref()?;
    let names = revisions(&cluster_state.world, service).first()?.part_names(target);
    (!names.is_empty()).then(|| UndoneParts {
        names: names.iter().map(|name| clean(name)).collect(),
        with_image: !same(&way.editable_fields.image, service.image()),
    })
}

/// Returns the rollback search for the selected service, from the cache if possible. Returns `None` if no service is
/// selected.
pub(crate) fn selected_rollback<'a>(model: &'a Model, selection: &Selection<'_>) -> Option<Cow<'a, SelectedRollback>> {
    let (cluster, selected) = (selection.cluster, selected_service(model, selection)?);
    let known = model.rollback.as_ref().filter(|known| known.cluster == cluster && known.service == selected.2.id);
    // The selection can move before the cache is updated at the end of the message.
    Some(known.map_or_else(|| Cow::Owned(search(model, cluster, selected)), Cow::Borrowed))
}

/// Returns the selected service's rollback target. Returns `None` if no target is known, or if the rollback key would
/// instead roll back another service that causes this service's failure.
pub(crate) fn target_summary(model: &Model, selection: &Selection<'_>) -> Option<RollbackTargetSummary> {
    if super::root_cause::offer(model, selection).is_some() {
        return None;
    }
    selected_rollback(model, selection)?.summary.clone()
}

/// Returns the queries that must be answered before the selected service's rollback target is known.
pub(crate) fn target_queries(model: &Model) -> BTreeSet<FactQuery> {
    match &model.rollback {
        Some(SelectedRollback { search: TargetSearch::Needs(wants), .. }) => wants.clone(),
        _ => BTreeSet::new(),
    }
}

/// Returns the service that the rollback key applies to, with its cluster and group.
pub(crate) fn selected_service<'a>(
    model: &'a Model,
    selection: &Selection<'_>,
) -> Option<(&'a ClusterState, GroupKey, &'a Service)> {
    let cluster_state = model.clusters.get(selection.cluster).filter(|_| !selection.rolls_back_nodes)?;
    let service = cluster_state.world.services.get(selection.service_id().ok()?)?;
    Some((cluster_state, GroupKey::of(service), service))
}
