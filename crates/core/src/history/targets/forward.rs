//! Finds the way forward after a rollback that made things worse, for example because the newer version had migrated
//! the database.

use crate::history::Revision;
use crate::history::evidence::of_image;
use crate::history::past::{Deploy, Past};
use crate::reference::same;
use crate::swarm::reason::Fault;

pub(crate) struct WayForward<'a> {
    /// The image that the rollback replaced.
    pub image: &'a str,
    /// The value of `--to` that restores what the rollback replaced.
    pub target: String,
}

impl<'a> Past<'a> {
    /// Returns the newer and the older image if `deploy` returned to an older image, by a rollback or in any other way.
    pub(crate) fn step_back(&self, deploy: &Deploy<'a>) -> Option<(&'a str, &'a str)> {
        let (newer, older) = deploy.images()?;
        let arrival = |image: &str| self.deploys.iter().rposition(|other| same(other.image, image));
        let is_first_known = arrival(older).is_some_and(|at| self.deploys[at].at == deploy.at);
        (arrival(older) > arrival(newer) || (is_first_known && deploy.rollback.is_some())).then_some((newer, older))
    }

    /// Returns the way to undo the last deploy, if somebody chose to return to an older image although the newer image
    /// is not known to have failed.
    pub(crate) fn way_forward(&self) -> Option<WayForward<'a>> {
        let Self { world, service, .. } = *self;
        let (back, replaced) = self.pairs().next()?;
        let (image, _) = self.step_back(back)?;
        let had_errors = back.change.is_some_and(|change| change.plan.before.with_errors.contains(&service.name))
            || world.earlier_tasks_with_errors(&service.id).iter().any(|task| same(&task.image, image));
        let was_automatic = service.is_rolled_back_by_engine() || back.is_of_undone_change();
        let has_failed = of_image(self, image).has_failed()
            || self.undoes_failed_rollout()
            || world.timeline(service).fault(image, Some(replaced.at)) == Some(Fault::Spec);
        if was_automatic || had_errors || has_failed {
            return None;
        }
        let target = self.copy_of(replaced).map_or_else(|| image.to_owned(), Revision::id);
        Some(WayForward { image, target })
    }
}
