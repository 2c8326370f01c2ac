//! Judges earlier deploys as rollback targets, and finds those that a rollback must not skip without asking.

use crate::history::evidence::of_image;
use crate::history::evidence::revisions::{has_own_trouble, revision_of};
use crate::history::past::{Deploy, Past, Template};
use crate::history::{Revision, RollbackTarget};
use crate::plan::StepState;
use crate::reference::is_named;
use crate::swarm::UpdateState;
use crate::timeline::limits::SETTLED;
use crate::timeline::{Clue, RunVerdict};

/// Whether an earlier deploy worked, which decides whether it is a good rollback target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PastDeployOutcome {
    Worked,
    LikelyWorked,
    Unknown,
    Failed,
    RolledBack,
}

impl PastDeployOutcome {
    /// Judges a deploy by its image alone, across all task templates that the image ran with.
    pub(in crate::history) fn of_image(past: &Past<'_>, deploy: &Deploy<'_>) -> Self {
        if let Some(rollback) = past.rollback_of(deploy) {
            // A failed change may have rolled this deploy back only because of another service.
            if !rollback.is_of_undone_change() || !has_own_trouble(past.world, past.service) {
                return Self::RolledBack;
            }
        }
        let evidence = of_image(past, deploy.image);
        if evidence.is_good() {
            Self::Worked
        } else if evidence.has_failed() {
            Self::Failed
        } else if evidence.likely_ran && evidence.verdict == RunVerdict::NotKnown {
            Self::LikelyWorked
        } else {
            Self::Unknown
        }
    }

    /// Judges whether a deploy worked by its whole revision (the task template), rather than by its image alone.
    pub(super) fn of_whole(revision: &Revision) -> Self {
        match revision.verdict {
            RunVerdict::FailedHere => Self::Failed,
            _ if revision.is_rolled_back => Self::RolledBack,
            RunVerdict::Ran if revision.is_recent && revision.is_proven => Self::Worked,
            RunVerdict::Ran if revision.is_recent => Self::LikelyWorked,
            _ => Self::Unknown,
        }
    }

    /// True if the deploy worked or likely worked. A rollback should not skip a likely success to reach an older,
    /// proven one.
    pub(super) fn has_worked(self) -> bool {
        matches!(self, Self::Worked | Self::LikelyWorked)
    }
}

/// A deploy that a rollback would skip, because it lies between the current deploy and the target.
pub(crate) struct PassedDeploy<'p, 'a> {
    pub deploy: &'p Deploy<'a>,
    pub standing: PastDeployOutcome,
    /// True if the deploy may have worked, so a rollback must ask before skipping it.
    pub may_have_worked: bool,
}

/// Lists the deploys that a rollback to `target` would skip, newest first.
pub(crate) fn passed<'p, 'a>(past: &'p Past<'a>, target: &RollbackTarget) -> Vec<PassedDeploy<'p, 'a>> {
    let mut all = Vec::new();
    for deploy in &past.deploys[1..] {
        let has_target_image = is_named(deploy.image, &target.editable_fields.image);
        let has_target_parts = target
            .revision
            .as_deref()
            .is_none_or(|revision| past.copy_of(deploy).is_some_and(|copy| !copy.has_other_parts(revision)));
        if (has_target_image && has_target_parts) || deploy.until < target.last_use() {
            break;
        }

        let standing = if has_failed(past, deploy) {
            PastDeployOutcome::Failed
        } else if past.rollback_of(deploy).is_some() {
            PastDeployOutcome::RolledBack
        } else if !has_target_image && !is_named(deploy.image, past.service.image()) {
            PastDeployOutcome::of_image(past, deploy)
        } else if target.revision.is_some() && deploy.template != Template::Copy(0) && is_edit(deploy) {
            PastDeployOutcome::Unknown
        } else {
            continue;
        };
        // A deploy that was replaced before it could settle is not worth asking about.
        let is_brief = deploy.tasks().next().is_some()
            && deploy.until < Some(deploy.at.after(SETTLED))
            && deploy.rollout != Some(&UpdateState::Completed);
        let may_have_worked = !is_brief && may_have_worked(standing, deploy.rollout, deploy.is_previous_spec());
        all.push(PassedDeploy { deploy, standing, may_have_worked });
    }
    all
}

fn may_have_worked(standing: PastDeployOutcome, rollout: Option<&UpdateState>, is_previous_spec: bool) -> bool {
    match (standing, rollout) {
        (PastDeployOutcome::Worked, _) => true,
        (PastDeployOutcome::Failed | PastDeployOutcome::RolledBack, _) => false,
        (_, Some(state)) => *state == UpdateState::Completed,
        (_, None) => is_previous_spec,
    }
}

/// True if a deploy may have changed settings besides the image. This is assumed for the deploy that produced Docker's
/// previous spec, and for any deploy that has neither a known image change nor a pinnace change behind it.
fn is_edit(deploy: &Deploy<'_>) -> bool {
    deploy.is_previous_spec() || (deploy.images().is_none() && deploy.change.is_none())
}

/// True if the journal or the tasks show that a deploy failed. The rollout state is ignored, because Docker also
/// completes a rollout whose tasks crash after the monitor period.
fn has_failed(past: &Past<'_>, deploy: &Deploy<'_>) -> bool {
    if deploy.change.is_some_and(|change| change.state == StepState::Failed) {
        return true;
    }
    if let Some(revision) = revision_of(past, deploy) {
        return PastDeployOutcome::of_whole(&revision) == PastDeployOutcome::Failed;
    }
    let remembered = past.world.task_log(&past.service.id).remembered.iter().map(|known| known.clue);
    let mut failures = remembered.filter(Clue::is_failure);
    !deploy.or_earlier && failures.any(|clue| (Some(deploy.at)..deploy.until).contains(&clue.at))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::past::tests::{story, tag};

    #[test]
    fn a_deploy_is_skipped_unless_it_failed_or_nothing_speaks_for_it() {
        for (told, expected) in [
            ("1 ran, tool 2", None),
            ("1 ran, tool 2, tool 3", Some("2")),
            ("1 ran, tool 2 paused, tool 3", None),
            ("1 ran, tool 2 crashed, tool 3", None),
            ("1 ran, tool 2 completed, tool 3 paused, tool 4", Some("2")),
            ("1 ran, tool 2 updating, tool 3 paused, tool 4", None),
            ("1 ran, pin 2, tool 3 crashed, tool 4", Some("2")),
            ("1 ran, undone 2, tool 3 crashed, tool 4", None),
            ("0 ran, tool 1 ran, tool 2 crashed, tool 3", None),
        ] {
            let sample = story(told);
            let past = Past::of(&sample.world, &sample.service);
            let first = past.deploys.iter().find(|deploy| tag(deploy.image) == "1").unwrap();
            let found = passed(&past, &past.image_target(first)).into_iter().find(|passed| passed.may_have_worked);
            assert_eq!(found.map(|passed| tag(passed.deploy.image)), expected, "{told}");
        }
    }
}
