//! Looks up what pinnace's stack deploys and hotfixes left in a service, and what the service had before them.

use std::time::Duration;

use crate::history::evidence::revisions::{before_relabelling, revisions, revisions_in};
use crate::history::past::Past;
use crate::history::past::earlier_fields::undone;
use crate::history::{CandidateSource, RollbackTarget};
use crate::journal::{ChangeEntry, GroupHistory, JournaledStep, ServiceChange};
use crate::plan::{ObjectStep, PartChange, Plan, Rewrite, Step, StepState};
use crate::swarm::{GroupKey, Service, SpecCopy};
use crate::time::Time;
use crate::world::World;

/// How long after the end of a change a service's removal may be noticed and still be attributed to the change.
const NOTICED: Duration = Duration::from_secs(10);

/// Returns the rollback target that undoes a pinnace deploy or hotfix. If no copy of the earlier revision is left, the
/// target cannot restore the task template, only the image and the other `EditableFields`.
pub(crate) fn before_rewrite(past: &Past<'_>, change: &ServiceChange<'_>) -> RollbackTarget {
    let ServiceChange { entry, image: step, .. } = *change;
    let mut all = revisions_in(past);
    all.extend(all.first().and_then(|present| before_relabelling(past.service, present)));
    let find = |copy: &SpecCopy| all.iter().find(|revision| revision.is(&step.from.image, copy));
    let copy = step.rewrite.as_ref().map(|rewrite| &rewrite.from.revision);
    let revision = copy.and_then(|copy| find(copy).or_else(|| find(&SpecCopy { outer: None, ..copy.clone() })));
    RollbackTarget {
        editable_fields: revision.map_or_else(
            || undone(&past.service.editable_fields, &step.edits, &step.from.image),
            |found| found.editable_fields.clone(),
        ),
        source: CandidateSource::Change(entry.ticket.change.clone()),
        undoes: Some(entry.ticket.change.clone()),
        at: entry.ticket.created,
        revision: revision.cloned().map(Box::new),
    }
}

/// Lists the hotfixes and rotations since a stack file last changed the service, newest first. Whatever that deploy kept
/// of earlier ones is in the file.
fn since_file<'a>(world: &'a World, group: &GroupKey, service: &Service) -> Vec<ServiceChange<'a>> {
    let done = world.history(group).updates_of(&service.id).filter(|change| change.state == StepState::Done);
    done.take_while(|change| !change.plan.deploys_file() || change.plan.restored_release().is_some())
        .filter(|change| change.plan.is_hotfix())
        .collect()
}

/// Returns the versions of configs and secrets that the service was rotated to, and still uses. They are found by name,
/// because a new version had no id yet when the plan hashed the spec.
pub(crate) fn rotations_in_effect<'a>(world: &'a World, group: &GroupKey, service: &Service) -> Vec<&'a str> {
    let versions = since_file(world, group, service).into_iter().filter_map(|change| change.plan.rotates());
    versions.filter(|name| service.names.references.iter().any(|own| own.name == *name)).collect()
}

/// The edits that hotfixes made to a service's spec.
#[derive(Default)]
pub(crate) struct Hotfixes<'a> {
    pub in_effect: Vec<&'a PartChange>,
    /// The edits that a later update may or may not have replaced.
    pub in_doubt: Vec<&'a PartChange>,
}

/// Returns the hotfix edits that may still be in a service's spec. Only the changes that have been read from the
/// journal so far are considered. An image is left out, because it is pinned, and so are [`rotations_in_effect`].
pub(crate) fn hotfixes<'a>(world: &'a World, group: &GroupKey, service: &Service) -> Hotfixes<'a> {
    let mut found = Hotfixes::default();
    let mut before: Option<&SpecCopy> = None;
    let is_rotated = !rotations_in_effect(world, group, service).is_empty();
    for change in since_file(world, group, service) {
        let Some(rewrite) = &change.image.rewrite else { continue };
        if change.plan.rotates().is_some() {
            if is_rotated {
                before = Some(&rewrite.from.revision);
            }
            continue;
        }
        let is_current = |copy: &SpecCopy| match before {
            Some(later) => later.template == copy.template,
            None => world.has_parts(service, &SpecCopy { outer: None, ..copy.clone() }),
        };
        if is_current(&rewrite.to.revision) {
            found.in_effect.extend(rewrite.beside_image());
            before = Some(&rewrite.from.revision);
        } else if let Some(edits) = surviving_edits(world, service, rewrite) {
            found.in_effect.extend(edits);
        } else if !is_current(&rewrite.from.revision) {
            found.in_doubt.extend(rewrite.beside_image());
        }
    }
    found.in_doubt.retain(|edit| found.in_effect.iter().all(|known| known.key != edit.key));
    for edits in [&mut found.in_effect, &mut found.in_doubt] {
        edits.sort_by_key(|change| &change.key);
        edits.dedup_by_key(|change| change.key.clone());
    }
    found
}

/// Returns the edits of `rewrite` that later updates have left alone. The journal has no values, so the result is `None`
/// once Docker has no copy of the task template that `rewrite` produced.
fn surviving_edits<'a>(world: &World, service: &Service, rewrite: &'a Rewrite) -> Option<Vec<&'a PartChange>> {
    let all = revisions(world, service);
    let result = all.iter().find(|revision| revision.copy(false).template == rewrite.to.revision.template);
    let later = result?.differences(all.first()?);
    // A revision has one part for all limits and one for all constraints, while a hotfix edits them one by one.
    let is_replaced = |edit: &PartChange| {
        later.iter().any(|part| {
            let is_same_field = part.key.path == edit.key.path;
            (is_same_field && (part.key.name.is_empty() || part.key.name == edit.key.name))
                || part.settings().iter().any(|changed| changed.setting == edit.word)
        })
    };
    Some(rewrite.beside_image().filter(|edit| edit.key.is_in_template() && !is_replaced(edit)).collect())
}

/// True if a pinnace deploy created or removed the named service at the time `at`. If a deploy was running then but its
/// plan has not been read from the journal, that deploy is assumed to be responsible.
pub(in crate::history) fn is_by_deploy(world: &World, group: &GroupKey, service: &str, at: Time) -> bool {
    world.history(group).newest_first().any(|ChangeEntry { ticket, record, .. }| {
        let was_open = ticket.created <= Some(at) && ticket.ended().is_none_or(|ended| at.since(ended) <= NOTICED);
        was_open
            && record.as_ref().map_or(ticket.may_be_deploy(), |record| {
                record
                    .plan
                    .active()
                    .any(|(_, step)| step.name == service && step.object().is_some() && !step.writes_nothing())
            })
    })
}

/// Returns the last plan that created the service or set its spec, with the state of that step.
pub(crate) fn last_step_on<'a>(history: &'a GroupHistory, service: &Service) -> Option<(&'a Plan, StepState)> {
    last_step(history, |step| step.name == service.name && (step.image().is_some() || step.creates_service()))
}

/// Returns the state of the service's step in the last pinnace deploy that either gave the service its current
/// revision, or waited for that revision to work.
pub(crate) fn last_deploy_of(world: &World, service: &Service) -> Option<StepState> {
    let is_meant = |step: &Step| match (step.object(), step.image().zip(step.rewrite())) {
        _ if step.name != service.name || step.watches_client() => false,
        (Some(ObjectStep::CreateService { image, .. }), _) => image == service.image() && !service.has_new_revision(),
        (Some(ObjectStep::Watch { image, template, .. }), _) => {
            image == service.image() && *template == service.template
        }
        (_, Some((image, rewrite))) => {
            let revision = SpecCopy { outer: None, ..rewrite.to.revision.clone() };
            step.needs_settling() && image.to.image == service.image() && world.has_parts(service, &revision)
        }
        _ => false,
    };
    last_step(world.history(&GroupKey::of(service)), is_meant).map(|(_, state)| state)
}

fn last_step(history: &GroupHistory, is_meant: impl Fn(&Step) -> bool) -> Option<(&Plan, StepState)> {
    history.steps().filter(|journaled| is_meant(journaled.step)).find_map(
        |JournaledStep { plan, step, state, .. }| {
            // Pinning the running image needs no update, but is a decision too.
            let state = if step.action.is_active() { state } else { StepState::Done };
            (!matches!(state, StepState::Untouched | StepState::RolledBack)).then_some((plan, state))
        },
    )
}
