//! Corrects the evidence about the image of a database member. A member's task stays up as long as Patroni does, even
//! if PostgreSQL does not work.

use super::Clues;
use crate::history::past::Past;
use crate::journal::ServiceChange;
use crate::plan::StepState;
use crate::reference::same;
use crate::swarm::{Service, is_postgres};
use crate::timeline::limits::UNATTENDED;
use crate::timeline::{Clue, Sign};
use crate::world::World;

/// True if a database member has not started or does not replicate, and nothing shows that it has worked since its
/// image changed.
pub(crate) fn fails_since_new_image(past: &Past<'_>) -> bool {
    let Past { world, service, .. } = *past;
    let Some(deploy) = past.deploys.first().filter(|deploy| deploy.images().is_some()) else { return false };
    if past.has_gone_back() || deploy.change.as_ref().is_some_and(|change| change.state == StepState::Done) {
        return false;
    }

    let has_never_started = world.postmortem(&service.id).is_some_and(|(found, _)| {
        let is_only_task = deploy.tasks().map(|task| &task.id).eq([&found.task]);
        is_only_task && found.starts.has_never_started()
    });
    // Nothing records when a subscription went down. Nobody leaves one down for long, so only a recent deploy is
    // suspected.
    let is_recent = world.heard.is_some_and(|now| now.since(deploy.at) < UNATTENDED);
    match world.membership(service) {
        Some(member) if member.is_about_replication && is_recent => true,
        // The log may have been read before PostgreSQL came up.
        Some(member) if member.trouble.is_none() => has_never_started && world.state(&service.id).is_trouble(),
        _ => has_never_started,
    }
}

/// True if the pgEdge control plane deployed a different build than the step had planned, so the planned build was
/// never tried.
pub(super) fn got_other_build(world: &World, service: &Service, change: &ServiceChange<'_>) -> bool {
    let (from, to) = (&change.image.from.image, &change.image.to.image);
    let since = || world.tasks(&service.id).iter().filter(|task| task.created >= change.began());
    change.step.via().is_some()
        && since().any(|task| !same(from, &task.image))
        && !since().any(|task| same(to, &task.image))
}

impl Clues<'_> {
    /// Requires stronger evidence that an image worked for a database member, whose task can be up while PostgreSQL is
    /// down. A task must have stayed up for an hour (`UNATTENDED`), unless the member currently has this image and
    /// shows no problem.
    pub(super) fn doubt_health_check(&mut self) {
        let Past { world, service, .. } = *self.past;
        let is_current = same(self.image, service.image());
        if is_current && fails_since_new_image(self.past) {
            self.found = vec![Clue::failed_change(world.heard)];
            return;
        }
        let may_work = is_current
            && world.membership(service).is_none_or(|member| member.trouble.is_none() && !member.is_starting);
        for clue in self.found.iter_mut().filter(|_| is_postgres(service) && !may_work) {
            if let Sign::Lasted { uptime, is_proven } = &mut clue.sign {
                *is_proven &= *uptime >= UNATTENDED;
            }
        }
    }
}
