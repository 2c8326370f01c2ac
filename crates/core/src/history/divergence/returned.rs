//! Detects images and edits that were rolled back and then deployed again.
//!
//! A rollback is an operator's decision. If another tool deploys the rolled-back image or edit again, that image or
//! edit has *returned*. The service then needs attention until a pinnace change accepts what returned, or deploys it on
//! purpose. Start at [`in_group`].
//!
//! A ticket shows whether its change is a rollback, so at first only the records of rollbacks are read. The records of
//! later changes are needed only once something has returned.

use std::collections::{BTreeMap, BTreeSet};

use crate::change::{ChangeState, OperatorCommand};
use crate::history::{revisions, unread};
use crate::image::registry::FactQuery;
use crate::journal::{ChangeEntry, GroupHistory, operator_name};
use crate::pins::{self, means};
use crate::plan::{Acceptance, ImageStep, PlacedImageStep, Plan, PlanKind, PlannedPart, StepAction, StepState};
use crate::reference::tag::guess_mutability;
use crate::reference::{ImageRef, apart, same};
use crate::swarm::{ChangeId, GroupKey, PartsHash, Service, ServiceId, SpecContent, SpecCopy, SpecPart};
use crate::text::{clean, join_names};
use crate::time::Time;
use crate::world::World;

/// The maximum number of spec parts that one message lists by name.
const NAMED: usize = 3;

/// Who rolled something back, when and why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RollbackDecision {
    /// The change that rolled back: either a rollback command, or a change that an operator ordered to undo itself.
    pub change: ChangeId,
    /// The operator who rolled back, as stored in the journal, such as `ann from 10.0.0.7 on manager-1`. Empty if
    /// unknown.
    pub by: String,
    pub at: Option<Time>,
    /// The reason that the operator gave, or empty if none was given.
    pub why: String,
}

impl RollbackDecision {
    /// Describes the rollback in a clause such as `ann rolled it back 5m ago: checkout fails`. `when` formats the time.
    pub fn describe(&self, when: impl FnOnce(Time) -> String) -> String {
        let by = Some(operator_name(&self.by)).filter(|by| !by.is_empty()).unwrap_or_else(|| "somebody".to_owned());
        let when = self.at.map_or_default(|at| format!(" {}", when(at)));
        let why = if self.why.is_empty() { String::new() } else { format!(": {}", clean(&self.why)) };
        format!("{by} rolled it back{when}{why}")
    }
}

/// An image, other spec parts, or both, that were rolled back in a service and then deployed again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Returned {
    pub decision: RollbackDecision,
    /// The image that was rolled back and then deployed again. `None` if this happened only to other parts of the spec.
    pub image: Option<String>,
    /// The names of the spec parts that returned besides the image, such as `environment.DB_URL`.
    pub parts: Vec<String>,
    /// The rolled-back revision whose spec parts were deployed again. `None` if only the image was deployed again.
    revision: Option<SpecCopy>,
    /// A short description of what was deployed again, such as `the change to DB_URL`.
    what: String,
}

impl Returned {
    /// Describes in one sentence what was deployed again, and who had rolled it back. `when` formats the time of the
    /// rollback.
    pub fn describe(&self, when: impl FnOnce(Time) -> String) -> String {
        format!("{} is back, although {}", self.what, self.decision.describe(when))
    }

    /// Builds the entry that a plan stores when an operator decides to keep the redeployed image or revision despite
    /// the earlier rollback.
    pub(crate) fn acceptance(&self, service: &Service) -> Acceptance {
        Acceptance {
            service: service.id.clone(),
            name: service.name.clone(),
            rollback: self.decision.change.clone(),
            image: self.image.clone(),
            revision: self.revision.clone(),
        }
    }
}

/// The services of a group in which a rolled-back image or edit has been deployed again, according to the journal
/// records read so far.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupReturns {
    pub services: BTreeMap<ServiceId, Returned>,
    /// Queries for the journal records that must be read before `services` is complete.
    pub wants: BTreeSet<FactQuery>,
}

/// The image and spec parts that rollbacks restored in a service. The next deploy of an unfixed stack file would undo
/// them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Restored {
    pub image: Option<String>,
    /// For each rollback, a description of the spec parts that it restored besides the image.
    pub parts: Vec<String>,
}

/// A step that rolled a service back. The step's change is a rollback command, restores a stored release, or was undone
/// on an operator's order.
#[derive(Clone, Copy)]
struct RollbackStep<'a> {
    history: &'a GroupHistory,
    entry: &'a ChangeEntry,
    step: &'a ImageStep,
}

/// True if the change's ticket alone shows that the change may have rolled something back.
fn ticket_suggests_rollback(entry: &ChangeEntry) -> bool {
    let labels = &entry.ticket.labels;
    match labels.state {
        _ if entry.ticket.is_foreign() => false,
        ChangeState::RolledBackByUser => labels.units.contains(&StepState::RolledBack),
        ChangeState::Done | ChangeState::Partial => entry.ticket.may_be_rollback(),
        _ => false,
    }
}

/// Iterates over the steps that rolled a service back, newest first. Changes with unread records are skipped.
fn rollback_steps(history: &GroupHistory) -> impl Iterator<Item = RollbackStep<'_>> {
    let read = history.newest_first().filter_map(|entry| Some((entry, &entry.record.as_ref()?.plan)));
    read.filter(|(entry, _)| ticket_suggests_rollback(entry)).flat_map(move |(entry, plan)| {
        let is_rollback = plan.goes_back();
        let took_out = move |placed: &PlacedImageStep<'_>| match entry.step_state(placed.at) {
            // Cancelling a rollback is no decision against the revision that it would have restored.
            StepState::RolledBack => is_ordered_back(entry) && !is_rollback,
            StepState::Done if is_rollback && !is_ordered_back(entry) => {
                (placed.step.action == StepAction::Rollback || placed.image.rewrite.is_some())
                    && !placed.image.undoes_rollback
            }
            _ => false,
        };
        plan.image_updates().filter(took_out).map(move |placed| RollbackStep { history, entry, step: placed.image })
    })
}

fn is_ordered_back(entry: &ChangeEntry) -> bool {
    entry.ticket.labels.state == ChangeState::RolledBackByUser
}

/// True if two image references point to the same build. If either lacks a digest, equal tags count only if the tag is
/// not a moving tag.
fn is_same_build(one: &str, other: &str) -> bool {
    let by_tag = || {
        let (one, other) = (ImageRef::parse(one).ok()?, ImageRef::parse(other).ok()?);
        let is_fixed = !guess_mutability(one.tag.as_deref()?).floats();
        Some(one.same_repository(&other) && one.tag == other.tag && is_fixed)
    };
    same(one, other) || (!(one.contains('@') && other.contains('@')) && by_tag() == Some(true))
}

fn is_same_revision(one: &SpecCopy, other: &SpecCopy) -> bool {
    one.template == other.template && one.outer.iter().zip(&other.outer).all(|(one, other)| one == other)
}

impl<'a> RollbackStep<'a> {
    /// Returns the image that was rolled back and the image that was restored, in that order. Returns `None` if the
    /// step did not change the image.
    fn images(self) -> Option<(&'a str, &'a str)> {
        let (from, to) = (self.step.from.image.as_str(), self.step.to.image.as_str());
        (!is_same_build(from, to)).then(|| if is_ordered_back(self.entry) { (to, from) } else { (from, to) })
    }

    /// Lists the spec parts that the step restored besides the image.
    fn parts(self) -> Vec<PlannedPart> {
        if is_ordered_back(self.entry) { Vec::new() } else { self.step.other_parts() }
    }

    /// Returns the revision that was rolled back and the revision that was restored, in that order. Returns `None` if
    /// only the image was rolled back.
    fn revisions(self) -> Option<[&'a SpecCopy; 2]> {
        if self.parts().is_empty() { None } else { self.step.revisions() }
    }

    fn decision(self) -> RollbackDecision {
        let (ticket, labels) = (&self.entry.ticket, &self.entry.ticket.labels);
        let (by, at, why) = if is_ordered_back(self.entry) {
            // The ticket's reason explains the original change. An order to roll back carries no reason.
            let order = labels.orders().into_iter().rfind(|order| order.order == OperatorCommand::RollBack.code());
            order.map_or((String::new(), ticket.written, String::new()), |order| {
                (order.by, Some(order.at), String::new())
            })
        } else {
            (labels.by.clone(), ticket.created.or(labels.at), labels.why.clone())
        };
        RollbackDecision { change: ticket.change.clone(), by, at, why }
    }

    /// True if the rollback was aimed at this service. False if the service was rolled back only because it had been
    /// deployed together with a failing service.
    fn is_against(self, service: &Service) -> bool {
        self.entry.record.as_ref().is_some_and(|record| !record.plan.takes_along(service))
    }

    fn later(self) -> impl Iterator<Item = &'a ChangeEntry> {
        self.history.newest_first().take_while(move |entry| entry.ticket.seq > self.entry.ticket.seq)
    }

    /// True if a later change deliberately overrode this rollback. `brings` tests whether a step that was applied to
    /// the service deployed the rolled-back version. `accepts` tests whether the plan of a successful change accepted
    /// that version.
    fn is_revoked(self, brings: impl Fn(&ImageStep) -> bool, accepts: impl Fn(&Plan) -> bool) -> bool {
        self.later().any(|entry| {
            let Some(plan) = entry.record.as_ref().map(|record| &record.plan) else { return false };
            let is_taken = |placed: &PlacedImageStep<'_>| {
                let state = entry.step_state(placed.at);
                !matches!(state, StepState::Untouched | StepState::RolledBack | StepState::Superseded)
            };
            plan.image_update(&self.step.service).filter(is_taken).is_some_and(|placed| brings(placed.image))
                || (entry.ticket.labels.state == ChangeState::Done && accepts(plan))
        })
    }

    /// True if an operator deployed, accepted or pinned the rolled-back image after this rollback.
    fn is_image_wanted(self, service: &Service, image: &str) -> bool {
        let is_it = |other: &str| is_same_build(other, image);
        let accepts = |plan: &Plan| {
            let is_pinned = |text: &Option<String>| {
                let doc = text.as_deref().map_or_default(pins::read);
                doc.effective(&plan.group, service).is_some_and(|(_, pin)| means(pin, image))
            };
            plan.accepts
                .iter()
                .any(|acceptance| acceptance.service == service.id && acceptance.image.as_deref().is_some_and(is_it))
                || (plan.kind == PlanKind::Pin && is_pinned(&plan.pins_after) && !is_pinned(&plan.pins_before))
        };
        self.is_revoked(|step| is_it(&step.to.image) && !is_it(&step.from.image), accepts)
    }

    fn is_revision_wanted(self, revision: &SpecCopy) -> bool {
        let is_it = |other: &SpecCopy| is_same_revision(other, revision);
        let accepts = |acceptance: &Acceptance| {
            acceptance.service == self.step.service && acceptance.revision.as_ref().is_some_and(is_it)
        };
        let brings = |step: &ImageStep| step.revisions().is_some_and(|[_, to]| is_it(to));
        self.is_revoked(brings, |plan| plan.accepts.iter().any(accepts))
    }

    /// Checks whether the image or spec parts that this step rolled back have been deployed again. Ignores anything
    /// that a later pinnace change deployed or accepted, provided that the change's journal record has been read.
    fn returned(self, world: &World, service: &Service) -> Option<Returned> {
        let image = self.images().filter(|(out, restored)| {
            is_same_build(service.image(), out)
                && !same(service.image(), restored)
                && !self.is_image_wanted(service, out)
        });
        let is_back = |[out, restored]: &[&SpecCopy; 2]| {
            world.has_parts(service, out) && !world.has_parts(service, restored) && !self.is_revision_wanted(out)
        };
        let revision = self.revisions().filter(is_back).map(|[out, _]| out.clone());
        if (image.is_none() && revision.is_none()) || !self.is_against(service) {
            return None;
        }
        let parts = if revision.is_some() { self.parts() } else { Vec::new() };
        let words: Vec<&str> =
            parts.iter().map(|part| if part.key.name.is_empty() { &*part.word } else { &*part.key.name }).collect();
        let edit = revision.as_ref().map(|_| format!("the change to {}", join_names(&words, NAMED)));
        let what: Vec<String> = image.map(|(out, restored)| apart(out, restored).0).into_iter().chain(edit).collect();
        Some(Returned {
            decision: self.decision(),
            image: image.map(|_| service.image().to_owned()),
            parts: parts.iter().map(PlannedPart::name).collect(),
            revision,
            what: clean(&what.join(" with ")),
        })
    }

    /// True if pinnace has deployed a stack file to the service since this rollback. What the service kept of the
    /// rollback is then in that file.
    fn is_followed_by_file(self, service: &Service) -> bool {
        let done = self.later().filter(|entry| entry.ticket.labels.state == ChangeState::Done);
        let plans = done.filter_map(|entry| Some(&entry.record.as_ref()?.plan));
        plans.filter(|plan| plan.deploys_file() && plan.restored_release().is_none()).any(|plan| {
            plan.image_update(&service.id).is_some()
                || plan.deploy.as_ref().is_some_and(|source| source.unchanged.contains(&service.name))
        })
    }

    /// Returns the image and spec parts that this step restored, if they are still relevant: the service has them and
    /// the stack file may not, or the rolled-back version has replaced them again.
    fn restored(self, world: &World, service: &Service) -> Option<Restored> {
        let returned = self.returned(world, service);
        if returned.is_none() && self.is_followed_by_file(service) {
            return None;
        }
        let image = self.images().map(|(_, restored)| restored).filter(|restored| {
            is_same_build(service.image(), restored) || returned.as_ref().is_some_and(|back| back.image.is_some())
        });
        let stands = |[_, restored]: [&SpecCopy; 2]| {
            world.has_parts(service, restored) || returned.as_ref().is_some_and(|back| back.revision.is_some())
        };
        let parts = self.revisions().is_some_and(stands).then(|| PlannedPart::join(&self.parts()));
        (image.is_some() || parts.is_some())
            .then(|| Restored { image: image.map(str::to_owned), parts: parts.into_iter().collect() })
    }
}

/// Finds the services of a group in which a rolled-back image or edit has been deployed again. The cost grows with the
/// number of rollbacks, not with the number of services.
pub fn in_group(world: &World, group: &GroupKey) -> GroupReturns {
    let history = world.history(group);
    if history.newest().is_none() || world.member_ids(group).is_empty() {
        return GroupReturns::default();
    }
    let wants = unread(history, history.newest_first().filter(|entry| ticket_suggests_rollback(entry)));
    let mut found = GroupReturns { services: BTreeMap::new(), wants };
    for step in rollback_steps(history) {
        let Some(service) = world.services.get(&step.step.service) else { continue };
        let Some(returned) = step.returned(world, service) else { continue };
        // Any later change may have accepted what returned, so its record must be read first.
        let wants = unread(history, step.later());
        if wants.is_empty() {
            found.services.entry(service.id.clone()).or_insert(returned);
        }
        found.wants.extend(wants);
    }
    found
}

fn of_service<'a>(history: &'a GroupHistory, service: &'a Service) -> impl Iterator<Item = RollbackStep<'a>> {
    rollback_steps(history).filter(|step| step.step.service == service.id)
}

/// Checks whether a rolled-back image or edit has been deployed to `service` again. Returns `None` until the journal
/// records of all later changes are read, because one of those changes may have accepted it.
pub fn of(world: &World, group: &GroupKey, service: &Service) -> Option<Returned> {
    let history = world.history(group);
    let is_known = |step: &RollbackStep<'_>| unread(history, step.later()).is_empty();
    of_service(history, service).find_map(|step| step.returned(world, service).filter(|_| is_known(&step)))
}

/// Lists the images that were rolled back in a service, newest first. Images that an operator has since deployed,
/// accepted or pinned are left out.
pub fn rolled_back_images(world: &World, group: &GroupKey, service: &Service) -> Vec<(ImageRef, RollbackDecision)> {
    let of = |step: RollbackStep<'_>| {
        let (image, _) = step.images().filter(|(image, _)| !step.is_image_wanted(service, image))?;
        Some((ImageRef::parse(image).ok()?, step.decision()))
    };
    of_service(world.history(group), service).filter(|step| step.is_against(service)).filter_map(of).collect()
}

fn each_restored<'a>(world: &'a World, group: &GroupKey) -> impl Iterator<Item = (&'a ServiceId, Restored)> {
    rollback_steps(world.history(group)).filter_map(|step| {
        let service = world.services.get(&step.step.service)?;
        Some((&service.id, step.restored(world, service)?))
    })
}

/// True if a rollback restored an image or spec parts in the group, which deploying an unfixed stack file would undo.
pub fn has_restored(world: &World, group: &GroupKey) -> bool {
    each_restored(world, group).next().is_some()
}

/// Returns what rollbacks restored in each service of a group. If several rollbacks restored an image, the newest
/// rollback counts.
pub(crate) fn restored(world: &World, group: &GroupKey) -> BTreeMap<ServiceId, Restored> {
    let mut all: BTreeMap<ServiceId, Restored> = BTreeMap::new();
    for (service, Restored { image, mut parts }) in each_restored(world, group) {
        let known = all.entry(service.clone()).or_default();
        known.image = known.image.take().or(image);
        parts.retain(|words| !known.parts.contains(words));
        known.parts.extend(parts);
    }
    all
}

/// Describes the rolled-back spec parts that deploying `image` and `spec` would bring back. Returns `None` if there are
/// none.
pub(crate) fn brought_back(
    world: &World,
    group: &GroupKey,
    service: &Service,
    image: &str,
    spec: &SpecContent,
) -> Option<String> {
    of_service(world.history(group), service).filter(|step| step.is_against(service)).find_map(|step| {
        let [out, _] = step.revisions().filter(|[_, restored]| world.has_parts(service, restored))?;
        // The parts were rolled back together with an image, and a third image may fix the problem.
        if !step.step.keeps_image() && !same(image, &step.step.from.image) && !same(image, &step.step.to.image) {
            return None;
        }

        let is_whole = PartsHash::of(&spec.template.parts) == out.template
            && out.outer.as_ref().is_none_or(|outer| PartsHash::of(&spec.outer.parts) == *outer);
        // If the spec has other edits too, only Docker's copy of the revision shows whether a part has the same value.
        let copy = revisions(world, service).into_iter().find(|revision| revision.is(&step.step.from.image, out));
        let parts = step.parts();
        let parts = parts.iter().filter(|part| {
            let Some(copy) = copy.as_ref().filter(|_| part.key.is_in_template()) else { return is_whole };
            // A restore lists each resource limit separately, while a revision has one part for all limits.
            let is_it = |own: &&SpecPart| own.key.name == part.key.name && part.key.path.starts_with(&own.key.path);
            let [had, gets] = [&copy.template, &spec.template].map(|template| template.parts.iter().find(is_it));
            had == gets
        });
        let words = crate::text::name_list::join_parts(parts.map(|part| (part.word.as_str(), part.key.name.as_str())));
        (!words.is_empty()).then(|| clean(&words))
    })
}
