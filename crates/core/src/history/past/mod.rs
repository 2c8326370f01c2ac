//! Reconstructs the list of a service's deploys, newest first. This module finds out what happened, and `evidence`
//! judges whether each deploy worked.
//!
//! Each deploy has a *revision*: a task template with its image. Core knows a revision as a list of *parts*, such as
//! one environment variable, without their values. The values are read from Docker's copies or from a release only when
//! a rollback step runs (`docker/restore.rs` in the engine crate). The engine's client holds on to a copy that a crash
//! loop would push out of the task history.
//!
//! No single source knows every deploy, so two kinds of *signs* are merged:
//!
//! - A *write* shows that one revision replaced another. Writes come from the journal, Docker's events, the local log
//!   and the previous spec.
//! - A *sighting* shows that the service had a revision at some time. Sightings come from tasks, recorded external
//!   deploys and releases.
//!
//! Signs of the same deploy become one entry.
//!
//! Start at `Past::of`. `copies.rs` collects the restorable revisions, `signs.rs` reads the sources, and `order.rs`
//! merges the signs. `queries.rs` lists what must be read first. `docker_rollback.rs` describes Docker's own last
//! rollback, and `earlier_fields.rs` reconstructs spec fields as of an earlier change. `revision.rs` defines which
//! edits create a new revision, and `candidate_source.rs` names the source of a rollback target for users.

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
use crate::swarm::{ChangeId, GroupKey, PartKey, Service, SpecDifference, Task, UpdateState};
use crate::world::World;

pub(crate) struct Past<'a> {
    pub(super) world: &'a World,
    pub(super) group: GroupKey,
    pub(super) service: &'a Service,
    /// Sorted newest first, and never empty. The first deploy produced the current spec.
    pub deploys: Vec<Deploy<'a>>,
    pub(super) copies: Vec<RevisionCopy<'a>>,
}

impl<'a> Past<'a> {
    /// Reconstructs a service's deploys from the data read so far. `past_queries` returns what is still missing.
    pub fn of(world: &'a World, service: &'a Service) -> Self {
        let group = GroupKey::of(service);
        let copies = copies::copies(world, &group, service);
        let deploys = Signs { world, group: &group, service, copies: &copies }.deploys();
        Self { world, group, service, deploys, copies }
    }

    pub(super) fn history(&self) -> &'a GroupHistory {
        self.world.history(&self.group)
    }

    /// Iterates over pairs of a deploy and the deploy before it, newest first.
    pub(super) fn pairs(&self) -> impl Iterator<Item = (&Deploy<'a>, &Deploy<'a>)> {
        self.deploys.iter().zip(&self.deploys[1..])
    }

    /// Returns a deploy's revision without a verdict, or `None` if no copy of the revision is left.
    pub(super) fn copy_of(&self, deploy: &Deploy<'_>) -> Option<&Revision> {
        if let Template::Copy(at) = deploy.template { Some(&self.copies[at].revision) } else { None }
    }

    /// Returns the revision that the service had just before the most recent deploy of `revision`. Deploys whose spec
    /// is no longer available are skipped.
    pub(super) fn revision_before(&self, revision: &Revision) -> Option<&Revision> {
        let id = revision.id();
        let copies = self.deploys.iter().filter_map(|deploy| self.copy_of(deploy));
        copies.skip_while(|copy| copy.id() != id).find(|copy| copy.id() != id)
    }

    /// True if the deploy changed this part of the spec. Also true if the specs from before and after the deploy are no
    /// longer available to compare.
    pub(crate) fn may_have_changed(&self, deploy: &Deploy<'_>, part: &PartKey) -> bool {
        let copies = self.copy_of(deploy).and_then(|after| Some((self.revision_before(after)?, after)));
        copies.is_none_or(|(before, after)| before.differences(after).iter().any(|changed| changed.key == part))
    }

    /// Returns the newest deploy that came after `change` and has not been rolled back. Returns `None` if the service
    /// still has the result of `change`.
    pub(crate) fn deploy_in_effect_after(&self, change: &ChangeId) -> Option<&Deploy<'a>> {
        let is_of_change = |deploy: &Deploy<'_>| deploy.change.is_some_and(|own| own.entry.ticket.change == *change);
        let later = &self.deploys[..self.deploys.iter().position(is_of_change)?];
        later
            .iter()
            .find(|deploy| deploy.replaces_tasks() && deploy.rollback.is_none() && self.rollback_of(deploy).is_none())
    }

    /// Returns the last deploy that replaced the tasks. Returns `None` if it is unknown what the service ran before
    /// that deploy, or if Docker has since rolled the service back.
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

    /// True if the task belongs to the deploy just before the current one.
    pub(crate) fn is_of_deploy_before(&self, task: &Task) -> bool {
        self.deploys.get(1).is_some_and(|before| before.tasks().any(|own| own.id == task.id))
    }

    /// Returns the deploy that introduced the service's current image.
    pub(crate) fn arrival_of_image(&self) -> &Deploy<'a> {
        let with_image = self.deploys.iter().take_while(|deploy| same(deploy.image, self.service.image()));
        with_image.last().unwrap_or(&self.deploys[0])
    }

    /// Lists the newest deploy of each distinct image, starting with the current image.
    pub fn images(&self) -> Vec<&Deploy<'a>> {
        let mut all: Vec<&Deploy<'a>> = Vec::new();
        for deploy in &self.deploys {
            if !all.iter().any(|newer| same(newer.image, deploy.image)) {
                all.push(deploy);
            }
        }
        all
    }

    /// True if the last deploy was a rollback, whether by pinnace or by Docker.
    pub(crate) fn has_gone_back(&self) -> bool {
        self.service.rollback().is_some() || self.deploys[0].rollback.is_some()
    }

    /// True if the last deploy rolled back an update that Docker had paused, because a task of that update failed.
    pub(crate) fn undoes_failed_rollout(&self) -> bool {
        let last = self.pairs().next();
        last.is_some_and(|(last, before)| last.rollback.is_some() && before.rollout == Some(&UpdateState::Paused))
    }

    /// True if the service is back on the revision that `deploy` replaced, whether through a rollback or another
    /// deploy.
    pub(crate) fn has_returned_from(&self, deploy: &Deploy<'_>) -> bool {
        let present = &self.deploys[0];
        let replaced = self.pairs().find(|(own, _)| std::ptr::eq(*own, deploy)).map(|(_, before)| before);
        replaced.is_some_and(|before| same(before.image, present.image) && before.template == present.template)
    }

    /// Returns what a deploy changed besides the image. If no edits are listed for the deploy, they are derived from
    /// the task templates before and after it, where those are still available.
    pub(crate) fn edits_of(&self, deploy: &Deploy<'_>) -> Vec<SpecDifference> {
        let replaced =
            self.pairs().find(|(own, _)| std::ptr::eq(*own, deploy)).and_then(|(_, before)| self.copy_of(before));
        match replaced.zip(self.copy_of(deploy)) {
            Some((before, after)) if deploy.edits.is_empty() => before.template.differences(&after.template),
            _ => deploy.edits.clone(),
        }
    }

    /// Returns the rollback that directly followed `deploy`, if there was one.
    pub(super) fn rollback_of(&self, deploy: &Deploy<'_>) -> Option<&Deploy<'a>> {
        let (next, _) = self.pairs().find(|(_, before)| std::ptr::eq(*before, deploy))?;
        (next.rollback.is_some() && next.replaced.is_some()).then_some(next)
    }

    /// True if the service was rolled back from `image`, and that rollback is still in effect.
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
