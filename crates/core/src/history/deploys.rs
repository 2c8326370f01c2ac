//! Which writes were one deploy: a change of pinnace, or the updates that another tool made together.
//!
//! `docker stack deploy` writes every service, changed or not, and so overwrites the previous specs of the deploy before. The time of
//! that one is then known only from tasks.

use std::collections::BTreeSet;

use super::candidates::replaced_targets;
use super::docker_rollback::DockerRollback;
use super::edit_description::describe_edits;
use crate::change::ChangeState;
use crate::image::registry::FactQuery;
use crate::journal::ChangeEntry;
use crate::plan::{Step, StepState};
use crate::reference::{apart, same};
use crate::swarm::{ChangeId, GroupKey, STACK_IMAGE, Service, SpecDifference, Task};
use crate::time::Time;
use crate::timeline::limits::{CERTAIN_DEPLOY, POSSIBLE_DEPLOY, RECENT};
use crate::world::{ServiceEventKind, World};

/// An update that gave a service another revision.
#[derive(Clone, Debug)]
pub(crate) struct Write<'a> {
    pub at: Time,
    /// The images before and after it, if they differ.
    pub images: Option<(&'a str, &'a str)>,
    pub edits: Vec<SpecDifference>,
}

impl<'a> Write<'a> {
    /// Any later write overwrites the previous spec. Then tasks may still show the deploy, or the engine's events.
    pub fn last(world: &'a World, service: &'a Service) -> Option<Self> {
        if service.has_new_revision() {
            let edits = service.previous_differs.iter().filter(|part| part.replaces_tasks()).cloned().collect();
            return Some(Self::new(service.last_update()?, &service.previous.as_ref()?.image, service.image(), edits));
        }
        if service.rollback().is_some() {
            return None;
        }
        let (own, others): (Vec<&Task>, Vec<&Task>) =
            world.tasks(&service.id).iter().partition(|task| service.is_revision_of(task));
        if let Some(old) = others.into_iter().max_by_key(|task| task.created) {
            return Self::between(
                old,
                own.into_iter().filter(|task| task.created > old.created).min_by_key(|task| task.created)?,
            );
        }
        world.service_events().iter().rev().find_map(|event| match &event.kind {
            ServiceEventKind::Image { from, to } if event.service == service.id && same(to, service.image()) => {
                Some(Self::new(event.at, from, to, Vec::new()))
            }
            _ => None,
        })
    }

    pub fn between(old: &'a Task, new: &'a Task) -> Option<Self> {
        let edits =
            new.parts.as_ref().zip(old.parts.as_ref()).map(|(new, old)| new.differences(old)).unwrap_or_default();
        Some(Self::new(new.created?, &old.image, &new.image, edits))
    }

    /// Returns the words after "changed" or "deploy"; `lead` stands before edits that came without another image.
    pub fn describe(&self, lead: &str) -> String {
        let edits = describe_edits(&self.edits);
        match self.images.map(|(from, to)| apart(from, to)) {
            Some((from, to)) if self.edits.is_empty() => format!(" from {from} to {to}"),
            Some((from, to)) => format!(" from {from} to {to}, with {edits}"),
            None if self.edits.is_empty() => String::new(),
            None => format!("{lead} {edits}"),
        }
    }

    fn new(at: Time, from: &'a str, to: &'a str, edits: Vec<SpecDifference>) -> Self {
        Self { at, images: (from != to).then_some((from, to)), edits }
    }
}

/// Whether two writes by other tools were one deploy. Docker does not say.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Together {
    No,
    Possibly,
    Certainly,
}

impl Together {
    /// Decides by their times. The writes to other services of the stack may fill the pause between them.
    pub(crate) fn of_writes(one: Time, other: Time, others: impl IntoIterator<Item = Time>) -> Self {
        if one.apart(other) <= CERTAIN_DEPLOY {
            return Self::Certainly;
        }
        let between = others.into_iter().filter(|at| (one.min(other)..one.max(other)).contains(at));
        let mut times: Vec<Time> = between.chain([one, other]).collect();
        times.sort();
        if times.windows(2).all(|pair| pair[1].since(pair[0]) <= CERTAIN_DEPLOY) {
            Self::Certainly
        } else if one.apart(other) <= POSSIBLE_DEPLOY {
            Self::Possibly
        } else {
            Self::No
        }
    }

    /// Decides whether a service got its revision in the deploy of another.
    pub(crate) fn of_services(world: &World, group: &GroupKey, service: &Service, other: &Service) -> Self {
        Update::of(world, group, service).goes_with(&Update::of(world, group, other), world.members(group))
    }
}

#[derive(Default)]
pub(crate) struct NewestDeploy<'a> {
    /// The change, if pinnace made it.
    pub change: Option<&'a ChangeId>,
    /// Set if that change was a stack file or a hotfix, and stands: it says all that it did.
    pub is_proposed: bool,
    /// Set if that change restored a release, and stands.
    pub is_restore: bool,
    /// The services that still have an image from it.
    pub updated: Vec<&'a Service>,
    /// Those that it created, or of which it left the image.
    pub edited: Vec<&'a Service>,
    /// Those that Docker or the change itself took back.
    pub taken_back: Vec<&'a Service>,
}

/// The last update that gave a service another revision, or other labels.
struct Update<'a> {
    service: &'a Service,
    at: Option<Time>,
    has_new_image: bool,
    is_taken_back: bool,
}

impl<'a> NewestDeploy<'a> {
    /// # Errors
    /// The queries that must be answered first.
    pub fn of(world: &'a World, group: &GroupKey) -> Result<Self, BTreeSet<FactQuery>> {
        let history = world.history(group);
        let (mut deploy, mut ended) = (Self::default(), None);
        for entry in history.newest_first() {
            if entry.record.is_none() && !history.is_gone(entry) {
                return Err([FactQuery::Record(entry.slot.change.clone())].into());
            }
            if let Some(found) = Self::of_change(world, entry) {
                if deploy.change.is_none() {
                    (deploy, ended) = (found, entry.slot.written);
                } else if found.is_proposed {
                    deploy = found;
                }
                // A rollback that did not finish leaves the rest of a stack file's deploy to the next one.
                if entry.slot.labels.state == ChangeState::Done
                    || entry.record.as_ref().is_some_and(|record| !record.plan.is_rollback())
                {
                    break;
                }
            }
        }
        let written: Vec<&Service> = world.members(group).filter(|service| service.last_update() >= ended).collect();
        let unread = written.iter().filter(|service| service.previous.is_some() && !world.knows_history(&service.id));
        let wants: BTreeSet<_> = unread.map(|service| FactQuery::Tasks(service.id.clone())).collect();
        if !wants.is_empty() {
            return Err(wants);
        }
        let mut updates: Vec<_> = written.into_iter().map(|service| Update::of(world, group, service)).collect();
        // A step that starts no task can end its change within the same millisecond.
        let is_own = |service: &Service| deploy.updated.iter().any(|own| own.id == service.id);
        updates.retain(|update| update.at > ended || (update.at == ended && !is_own(update.service)));
        let Some(newest) = updates.iter().max_by_key(|update| update.at) else { return Ok(deploy) };
        deploy = Self::default();
        for update in
            updates.iter().filter(|update| update.goes_with(newest, world.members(group)) == Together::Certainly)
        {
            if update.is_taken_back {
                deploy.taken_back.push(update.service);
            } else if update.has_new_image {
                deploy.updated.push(update.service);
            } else {
                deploy.edited.push(update.service);
            }
        }
        Ok(deploy)
    }

    /// `None` if the change gave no service another revision, as a restart or a scaling does.
    fn of_change(world: &'a World, entry: &'a ChangeEntry) -> Option<Self> {
        let mut deploy = Self { change: Some(&entry.slot.change), ..Self::default() };
        for placed in entry.record.as_ref()?.plan.image_updates() {
            let Some(service) = world.services.get(&placed.image.service) else { continue };
            match entry.step_state(placed.at) {
                _ if placed.image.only_restarts() => {}
                StepState::Untouched => {}
                StepState::RolledBack if !entry.record.as_ref()?.plan.is_rollback() => deploy.taken_back.push(service),
                _ => deploy.updated.push(service),
            }
        }
        let plan = &entry.record.as_ref()?.plan;
        let is_standing_deploy = plan.deploy.is_some() && !entry.left_nothing() && plan.changes_services();
        deploy.is_restore = is_standing_deploy && plan.goes_back() && !plan.steps.iter().any(Step::undoes_rollback);
        deploy.is_proposed = is_standing_deploy && !deploy.is_restore;
        (is_standing_deploy || deploy.updated.len() + deploy.taken_back.len() > 0).then_some(deploy)
    }
}

impl<'a> Update<'a> {
    fn of(world: &World, group: &GroupKey, service: &'a Service) -> Self {
        let is_taken_back = DockerRollback::of(world, group, service).is_some()
            || (service.is_relabelled() && service.rollback().is_some());
        let has_new_image = service.previous.as_ref().is_some_and(|previous| previous.image != service.image());
        let last = Self { service, at: service.last_update(), has_new_image, is_taken_back };
        if is_taken_back || service.is_relabelled() || (service.has_new_revision() && service.update.is_some()) {
            return last;
        }
        if service.has_scheduler() && !service.has_new_revision() {
            return Self::of_scheduled(world, group, service).unwrap_or(Self { at: service.created, ..last });
        }
        let tasks = world.tasks(&service.id);
        let own = tasks.iter().filter(|task| service.is_revision_of(task));
        if let Some(old) = tasks.iter().filter(|task| !service.is_revision_of(task)).max_by_key(|task| task.created) {
            let at = own.clone().filter(|task| task.created > old.created).filter_map(|task| task.created).min();
            // It has again what it had before a revision that failed.
            let is_taken_back = old.failed() && own.into_iter().any(|task| task.created < old.created);
            let at = if is_taken_back { old.created } else { at.or(last.at) };
            return Self { service, at, has_new_image: old.image != service.image(), is_taken_back };
        }
        match replaced_targets(world, group, service).first() {
            _ if service.has_new_revision() => last,
            Some(before) => Self { at: before.at, has_new_image: true, ..last },
            None => Self { at: service.created, ..last },
        }
    }

    /// A scheduler overwrites the previous spec, and starts the first task only at the service's next turn. Unless an event dates the
    /// deploy, it lies between the last sign of another spec and the first of the present one, where the other services were written.
    fn of_scheduled(world: &World, group: &GroupKey, service: &'a Service) -> Option<Self> {
        if let Some((_, at)) = world.replaced_images(&service.id).last() {
            return Some(Self { service, at: Some(at), has_new_image: true, is_taken_back: false });
        }
        let mut own = Vec::new();
        let mut others = Vec::new();
        for task in world.tasks(&service.id) {
            let signs = if service.is_revision_of(task) { &mut own } else { &mut others };
            signs.push((task.created, task.image.as_str()));
        }
        let releases = world.releases(group);
        let present = releases.present(&service.name).map(|spec| spec.state);
        for (release, spec) in releases.targets(&service.name) {
            let signs = if Some(spec.state) == present { &mut own } else { &mut others };
            signs.push((release.reached, &spec.places.image));
        }
        let (after, image) = others.into_iter().max()?;
        let before = own.into_iter().map(|(at, _)| at).filter(|at| *at > after).min().unwrap_or(service.last_update());
        let writes = world.members(group).filter(|other| !other.has_scheduler()).map(Service::last_update);
        let at = writes.filter(|written| (after..=before).contains(written)).max().unwrap_or(before);
        Some(Self { service, at, has_new_image: image != service.image(), is_taken_back: false })
    }

    fn is_by_stack_deploy(&self) -> bool {
        !self.is_taken_back
            && self.service.previous_differs.iter().any(|part| part.names.iter().any(|name| name == STACK_IMAGE))
    }

    /// Returns whether a later write left the service as it was.
    fn is_overwritten(&self) -> bool {
        self.service.previous.is_some()
            && !self.service.has_new_revision()
            && self.service.previous_differs.is_empty()
            && !self.service.is_forced()
    }

    fn goes_with<'w>(&self, other: &Self, stack: impl Iterator<Item = &'w Service>) -> Together {
        let Some((own, others)) = self.at.zip(other.at) else { return Together::No };
        if self.is_overwritten() && !other.is_overwritten() {
            return Together::No;
        }
        // A second stack deploy would have overwritten the previous specs of the first.
        if self.is_by_stack_deploy() && other.is_by_stack_deploy() && own.apart(others) <= RECENT {
            return Together::Certainly;
        }
        match Together::of_writes(own, others, stack.filter_map(Service::last_update)) {
            // The write that overwrote it may have been that deploy.
            Together::Possibly if self.is_overwritten() => Together::No,
            together => together,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_are_one_deploy_by_the_pauses_between_them() {
        for (later, others, expected) in [
            (10, &[][..], Together::Certainly),
            (20, &[], Together::Possibly),
            (25, &[8, 16, 500], Together::Certainly),
            (120, &[8, 16], Together::Possibly),
            (121, &[60], Together::No),
        ] {
            let others = others.iter().map(|seconds: &i64| Time(seconds * 1000));
            assert_eq!(Together::of_writes(Time(0), Time(later * 1000), others), expected, "{later} s");
        }
    }
}
