//! The past of a service: one list of its deploys, from the journal, Docker's events, this machine's log, the previous spec, tasks,
//! recordings and releases. It says what happened; how a deploy fared is for `evidence` to say.

pub(super) mod candidate_source;
mod copies;
mod deploy;
pub(super) mod docker_rollback;
pub(super) mod earlier_fields;
mod order;
pub(super) mod queries;
pub(super) mod revision;
mod signs;
#[cfg(test)]
pub(super) mod tests;

use copies::RevisionCopy;
pub(crate) use deploy::{Deploy, RollbackBy};
pub(super) use deploy::{Source, Template, Trace};
pub(super) use order::ROUNDING;
use signs::Signs;

use super::Revision;
use crate::journal::GroupHistory;
use crate::reference::same;
use crate::swarm::{ChangeId, GroupKey, PartKey, Service, SpecDifference, Task};
use crate::world::World;

pub(crate) struct Past<'a> {
    pub(super) world: &'a World,
    pub(super) group: GroupKey,
    pub(super) service: &'a Service,
    /// The newest first. The first one brought the present spec.
    pub deploys: Vec<Deploy<'a>>,
    pub(super) copies: Vec<RevisionCopy<'a>>,
}

impl<'a> Past<'a> {
    /// Builds it from what was read so far.
    pub fn of(world: &'a World, service: &'a Service) -> Self {
        let group = GroupKey::of(service);
        let copies = copies::copies(world, &group, service);
        let deploys = Signs { world, group: &group, service, copies: &copies }.deploys();
        Self { world, group, service, deploys, copies }
    }

    pub(super) fn history(&self) -> &'a GroupHistory {
        self.world.history(&self.group)
    }

    /// Iterates over each deploy with the one before it.
    pub(super) fn pairs(&self) -> impl Iterator<Item = (&Deploy<'a>, &Deploy<'a>)> {
        self.deploys.iter().zip(&self.deploys[1..])
    }

    /// Returns the revision of a deploy if it has a copy, without a verdict.
    pub(super) fn copy_of(&self, deploy: &Deploy<'_>) -> Option<&Revision> {
        if let Template::Copy(at) = deploy.template { Some(&self.copies[at].revision) } else { None }
    }

    /// Returns the revision that the service had before it last got this one, as far as there are copies.
    pub(super) fn revision_before(&self, revision: &Revision) -> Option<&Revision> {
        let id = revision.id();
        let copies = self.deploys.iter().filter_map(|deploy| self.copy_of(deploy));
        copies.skip_while(|copy| copy.id() != id).find(|copy| copy.id() != id)
    }

    /// Returns whether a deploy has changed a part besides the image, or may have, since its copies are gone.
    pub(crate) fn may_have_changed(&self, deploy: &Deploy<'_>, part: &PartKey) -> bool {
        let copies = self.copy_of(deploy).and_then(|after| Some((self.revision_before(after)?, after)));
        copies.is_none_or(|(before, after)| before.differences(after).iter().any(|changed| changed.key == part))
    }

    /// Returns the newest deploy after a change that still stands; `None` if the service has what that change left.
    pub(crate) fn standing_after(&self, change: &ChangeId) -> Option<&Deploy<'a>> {
        let is_of_change = |deploy: &Deploy<'_>| deploy.change.is_some_and(|own| own.entry.ticket.change == *change);
        let later = &self.deploys[..self.deploys.iter().position(is_of_change)?];
        later
            .iter()
            .find(|deploy| deploy.replaces_tasks() && deploy.rollback.is_none() && self.rollback_of(deploy).is_none())
    }

    /// Returns the last deploy that replaced the tasks; `None` if it left no trace, or if Docker's own rollback came after it.
    pub fn last_deploy(&self) -> Option<&Deploy<'a>> {
        if self.service.rollback().is_some() && !self.service.has_new_revision() {
            return None;
        }
        let mut traced = self.deploys.iter().take_while(|deploy| deploy.replaced.is_some());
        traced.find(|deploy| deploy.replaces_tasks())
    }

    pub(crate) fn deploy_of(&self, task: &Task) -> Option<&Deploy<'a>> {
        self.deploys.iter().find(|deploy| deploy.tasks().any(|own| own.id == task.id))
    }

    /// Returns whether a task is of the deploy that the present one replaced.
    pub(crate) fn is_of_deploy_before(&self, task: &Task) -> bool {
        self.deploys.get(1).is_some_and(|before| before.tasks().any(|own| own.id == task.id))
    }

    /// Returns the deploy since which the service has its image.
    pub(crate) fn arrival_of_image(&self) -> &Deploy<'a> {
        let with_image = self.deploys.iter().take_while(|deploy| same(deploy.image, self.service.image()));
        with_image.last().unwrap_or(&self.deploys[0])
    }

    /// Lists the newest deploy of each image, the present one first.
    pub fn images(&self) -> Vec<&Deploy<'a>> {
        let mut all: Vec<&Deploy<'a>> = Vec::new();
        for deploy in &self.deploys {
            if !all.iter().any(|newer| same(newer.image, deploy.image)) {
                all.push(deploy);
            }
        }
        all
    }

    /// Returns whether the last deploy took something back, whoever made it.
    pub(crate) fn has_gone_back(&self) -> bool {
        self.service.rollback().is_some() || self.deploys[0].rollback.is_some()
    }

    /// Returns whether the service is back on the revision that a deploy replaced, whether by a rollback or by another deploy.
    pub(crate) fn has_returned_from(&self, deploy: &Deploy<'_>) -> bool {
        let present = &self.deploys[0];
        let replaced = self.pairs().find(|(own, _)| std::ptr::eq(*own, deploy)).map(|(_, before)| before);
        replaced.is_some_and(|before| same(before.image, present.image) && before.template == present.template)
    }

    /// Returns what a deploy changed besides the image. If its write left no trace, the copies on both sides of it still show that.
    pub(crate) fn edits_of(&self, deploy: &Deploy<'_>) -> Vec<SpecDifference> {
        let replaced =
            self.pairs().find(|(own, _)| std::ptr::eq(*own, deploy)).and_then(|(_, before)| self.copy_of(before));
        match replaced.zip(self.copy_of(deploy)) {
            Some((before, after)) if deploy.edits.is_empty() => before.template.differences(&after.template),
            _ => deploy.edits.clone(),
        }
    }

    /// Returns the rollback that ended a deploy.
    pub(super) fn rollback_of(&self, deploy: &Deploy<'_>) -> Option<&Deploy<'a>> {
        let (next, _) = self.pairs().find(|(_, before)| std::ptr::eq(*before, deploy))?;
        (next.rollback.is_some() && next.replaced.is_some()).then_some(next)
    }

    /// Returns whether the rollbacks that still stand have replaced an image, so that a change to it takes them back.
    pub(crate) fn would_undo_rollback(&self, image: &str) -> bool {
        for (deploy, before) in self.pairs() {
            if deploy.is_of_undone_change() || same(deploy.image, before.image) {
                continue;
            }
            if self.rollback_of(before).is_none() {
                return false;
            }
            if same(before.image, image) {
                return true;
            }
        }
        false
    }
}

pub(crate) fn last_deploy<'a>(world: &'a World, service: &'a Service) -> Option<Deploy<'a>> {
    Past::of(world, service).last_deploy().cloned()
}
