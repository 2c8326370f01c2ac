//! The rollback target of the selected service, shown in the footer before `R` is pressed.

use std::borrow::Cow;
use std::collections::BTreeSet;

use pinnace_core::diagnosis::cause::way_before_last_deploy;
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
    /// The image, in the shortest form that tells it from the present one. A question mark says that it may be another tag of the
    /// same build: a plan looks their digests up.
    pub image: String,
    /// Set if a rollback replaced the image: the key takes that rollback back.
    pub undoes_rollback: bool,

    /// When another image replaced it, or when its task ended if only an old task shows it.
    pub note: String,
    /// `None` if only the image goes back.
    pub parts: Option<UndoneParts>,
}

/// What a rollback restores besides the image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UndoneParts {
    /// Their names, at least one: `DB_URL`, `command`.
    pub names: Vec<String>,
    /// Set if the image goes back too.
    pub with_image: bool,
}

impl RollbackTargetSummary {
    /// Says what a rollback would do: `Roll back to 2.8.0 (replaced 4m ago), and undo REDIS_URL.`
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

/// The rollback of the selected service. It is kept: the footer and the availability of several
/// actions need it.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct SelectedRollback {
    cluster: ClusterId,
    service: ServiceId,
    /// The time of the search.
    pub(crate) at: Time,
    /// The result of the search.
    pub(crate) search: TargetSearch,
    /// Set if the service has no rollback target of its own and other images to choose from: none is proven to have run, or the
    /// last change already rolled back.
    pub(crate) is_choice: bool,
    /// Set if the service has not run well since an edit of more than its image.
    pub(crate) has_other_edit: bool,
    /// Set if the service never had another image, and a plan offers the other parts that changed.
    pub(crate) offers_parts: bool,
    /// Set if all that is wrong is the delay of an earlier hold.
    pub(crate) ends_hold: bool,
    pub(crate) summary: Option<RollbackTargetSummary>,
}

fn search(
    model: &Model,
    cluster: ClusterId,
    (one, group, service): (&ClusterState, GroupKey, &Service),
) -> SelectedRollback {
    let ends_hold = one.world.state(&service.id) == HealthState::HeldLong && one.world.has_leftover_hold(service);
    let search =
        if ends_hold { TargetSearch::NoneKnown } else { way_before_last_deploy(&one.world, &one.facts, service) };
    let has_none = matches!(search, TargetSearch::NoneKnown | TargetSearch::AlreadyRolledBack(_));
    let summary = match &search {
        TargetSearch::Found(target) => Some(summary(model.now, one, service, target)),
        _ => None,
    };
    let has_other_edit = one.world.other_edit(service).is_some();
    // Its plan could only try what Docker rolled back.
    let would_undo =
        one.world.state(&service.id).is_trouble() && DockerRollback::of(&one.world, &group, service).is_some();
    let is_choice =
        has_none && !ends_hold && (would_undo || (!has_other_edit && images_had(&one.world, service).len() > 1));
    let is_without_image = search == TargetSearch::NoneKnown && !is_choice && !has_other_edit;
    SelectedRollback {
        cluster,
        service: service.id.clone(),
        at: model.now,
        is_choice,
        offers_parts: is_without_image && offers_parts(&one.world, service),
        has_other_edit,
        ends_hold,
        search,
        summary,
    }
}

fn summary(now: Time, one: &ClusterState, service: &Service, way: &RollbackTarget) -> RollbackTargetSummary {
    let world = &one.world;
    let source = match way.source {
        CandidateSource::OldTask => "from an old task",
        _ => "",
    };
    let past = evidence(world, service, &way.editable_fields.image);
    let ago = match way.at {
        _ if let CandidateSource::Release(number) = way.source => format!("from release {number}"),
        _ if past.in_sibling => "runs on another db node".to_owned(),
        // The task itself tells when it ended; a change only tells when its image replaced this one.
        Some(at) if way.source == CandidateSource::OldTask => format!("ran until {} ago", age(now.since(at))),
        Some(at) => format!("replaced {} ago", age(now.since(at))),
        None => String::new(),
    };
    let note = [ago.as_str(), source].into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ");
    let (image, _) = apart(&way.editable_fields.image, service.image());
    let doubt = if way.may_be_present_build(world, &one.facts, service) { "?" } else { "" };
    RollbackTargetSummary {
        image: clean(&format!("{image}{doubt}")),
        undoes_rollback: undoes_rollback(world, service, &way.editable_fields.image),

        note,
        parts: undone_parts(one, service, way),
    }
}

fn undone_parts(one: &ClusterState, service: &Service, way: &RollbackTarget) -> Option<UndoneParts> {
    let target = way.revision.as_deref()?;
    let names = revisions(&one.world, service).first()?.part_names(target);
    (!names.is_empty()).then(|| UndoneParts {
        names: names.iter().map(|name| clean(name)).collect(),
        with_image: !same(&way.editable_fields.image, service.image()),
    })
}

/// Returns the rollback of the selected service; `None` if no service is selected.
pub(crate) fn selected_rollback<'a>(model: &'a Model, selection: &Selection<'_>) -> Option<Cow<'a, SelectedRollback>> {
    let (cluster, selected) = (selection.cluster, selected_service(model, selection)?);
    let known = model.rollback.as_ref().filter(|known| known.cluster == cluster && known.service == selected.2.id);
    // The selection can move before the message that moved it is done.
    Some(known.map_or_else(|| Cow::Owned(search(model, cluster, selected)), Cow::Borrowed))
}

/// Returns the rollback target of the selected service, once it is known.
pub(crate) fn target_summary(model: &Model, selection: &Selection<'_>) -> Option<RollbackTargetSummary> {
    if super::root_cause::offer(model, selection).is_some() {
        return None;
    }
    selected_rollback(model, selection)?.summary.clone()
}

/// Returns the queries that must be answered before the target is known.
pub(crate) fn target_queries(model: &Model) -> BTreeSet<FactQuery> {
    match &model.rollback {
        Some(SelectedRollback { search: TargetSearch::Needs(wants), .. }) => wants.clone(),
        _ => BTreeSet::new(),
    }
}

/// Returns the service that a rollback here is about, with its cluster and its group.
pub(crate) fn selected_service<'a>(
    model: &'a Model,
    selection: &Selection<'_>,
) -> Option<(&'a ClusterState, GroupKey, &'a Service)> {
    let one = model.clusters.get(selection.cluster).filter(|_| !selection.rolls_back_nodes)?;
    let service = one.world.services.get(selection.service_id().ok()?)?;
    Some((one, GroupKey::of(service), service))
}
