//! Plans the steps that verify that sites still respond after a deploy.

use crate::plan::{Note, ObjectStep, ProposedSite, Step, StepAction, StepKind};
use crate::planner::Draft;

/// Adds a step for each website that must work after the deploy. If the deploy changes nothing, a website that has just
/// responded correctly needs no step.
pub(super) fn add(draft: &mut Draft<'_>, sites: &[ProposedSite]) {
    let is_idle = draft.steps.iter().all(|step| step.action == StepAction::None);
    for site in sites.iter().filter(|site| !is_idle || site.fault.is_some()) {
        let mut step = Step::new(&site.name, StepAction::Update, StepKind::Object(ObjectStep::Verify));
        step.expects.was_failing = !site.has_worked;
        step.note(match (&site.fault, &site.no_proof) {
            (Some(fault), _) if !site.has_worked => Note::SiteFails(fault.clone()),
            (_, Some(answer)) => Note::SiteProvesNothing(answer.clone()),
            _ => Note::SiteIsAsked,
        });
        draft.steps.push(step);
    }
}
