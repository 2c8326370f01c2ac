//! Reports how far back a rollback goes: the age of its target, and the deploys and releases that it skips.

use crate::finding::{Code, Severity};
use crate::history::{CandidateSource, RollbackTarget};
use crate::history::{PassedDeploy, Past, PastDeployOutcome, passed, revision_of};
use crate::image::registry::FactQuery;
use crate::plan::Note;
use crate::plan::Step;
use crate::planner::goal::releases::release_age;
use crate::planner::{Draft, Inputs, about};
use crate::reference::{apart, is_named};
use crate::swarm::ChangeId;
use crate::swarm::Service;
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::{Hint, clean};
use crate::time::age;

pub(super) fn tell_age(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, way: &RollbackTarget) {
    if let Some((step, age)) = draft.steps.last_mut().zip(age_note(input, service, way)) {
        step.note(age);
    }
}

fn age_note(input: &Inputs<'_>, service: &Service, way: &RollbackTarget) -> Option<Note> {
    match way.revision.as_ref().map_or(&way.source, |revision| &revision.source) {
        CandidateSource::Release(number) => release_age(input, *number),
        CandidateSource::Registry => None,
        _ if input
            .world
            .running_tasks(&service.id)
            .any(|task| task.image == way.editable_fields.image && task.image != service.image()) =>
        {
            None
        }
        _ => {
            let lead = if way.editable_fields.image == service.image() { "" } else { "image " };
            Some(Note::TargetLastUsed(format!("{lead}{}", way.name_beside(service)), input.now.since(way.last_use()?)))
        }
    }
}

/// Reports the deploys and releases that an automatically chosen rollback target skips. Warns if a skipped deploy may
/// have worked.
pub(super) fn check(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, way: &RollbackTarget) {
    let Inputs { world, group, .. } = *input;
    if way.is_previous_spec(service) {
        return;
    }
    let releases = world.releases(group);
    if let Some((release, last)) = releases.passed(&service.name).next()
        && last.crashed_later
        && releases.present(&service.name).is_some_and(|present| present.state != last.spec.state)
    {
        let message =
            format!("release {} is skipped: the service later went into a crash loop with it", release.number);
        draft.findings.push(about(service, Severity::Info, Code::SkipsDeploy, message));
    }

    if !world.knows_service_events() {
        draft.wants.insert(FactQuery::EngineEvents);
        return;
    }
    let past = input.past(service);
    let (doubtful, bad): (Vec<_>, Vec<_>) = passed(&past, way).into_iter().partition(|passed| passed.may_have_worked);
    let reasons = describe_passed(input, &past, service, way, bad.iter().chain(doubtful.iter().skip(1)));
    if !reasons.is_empty() {
        let message = format!("the rollback skips {}", reasons.join("; and "));
        draft.findings.push(about(service, Severity::Info, Code::SkipsDeploy, message));
    }
    let Some(PassedDeploy { deploy, .. }) = doubtful.first() else { return };
    let has_target_image = is_named(deploy.image, &way.editable_fields.image);
    let name = clean(&apart(deploy.image, &way.editable_fields.image).0);
    let choose = |target: String| {
        "if it did work, choose it with " + Command::Rollback(service.name.clone(), vec![Flag::To(target)])
    };
    let (what, hint) = match revision_of(&past, deploy).filter(|_| deploy.is_previous_spec()) {
        Some(previous) if has_target_image => ("the previous spec".to_owned(), choose(previous.id())),
        Some(previous) => (name, choose(previous.id())),
        None if has_target_image || is_named(deploy.image, service.image()) => (
            format!("an update from {} ago", age(input.now.since(deploy.at))),
            Hint::from("no copy of that spec is left: if you need it, deploy that stack file again"),
        ),
        None => (name, choose(deploy.image.to_owned())),
    };
    let message = format!("the rollback skips {what}, which may have worked");
    draft.findings.push(about(service, Severity::Warning, Code::SkipsDeploy, message).hint(hint));
}

/// Describes each image that a rollback skips, with the reason, such as "which failed here".
fn describe_passed<'p, 'a: 'p>(
    input: &Inputs<'_>,
    past: &Past<'a>,
    service: &Service,
    way: &RollbackTarget,
    passed: impl Iterator<Item = &'p PassedDeploy<'p, 'a>>,
) -> Vec<String> {
    let failing = input.world.earlier_tasks_with_errors(&service.id);
    let mut named = vec![service.image(), &way.editable_fields.image];
    let mut all = Vec::new();
    for PassedDeploy { deploy, standing, .. } in passed {
        if named.iter().any(|image| is_named(deploy.image, image)) {
            continue;
        }
        named.push(deploy.image);
        let logged_errors = failing.iter().any(|task| past.deploy_of(task).is_some_and(|own| own.at == deploy.at));
        let why = match standing {
            _ if logged_errors => "kept logging errors",
            PastDeployOutcome::Failed => "failed here",
            PastDeployOutcome::RolledBack => "was rolled back",
            PastDeployOutcome::Unknown => "is not known to have worked",
            PastDeployOutcome::Worked | PastDeployOutcome::LikelyWorked => "may have worked",
        };
        all.push(clean(&format!("{}, which {why}", apart(deploy.image, &way.editable_fields.image).0)));
    }
    all
}

/// Adds a finding if rolling back `change` also undoes a later deploy of the service. Call this right after adding the
/// service's step, which must be the draft's last step.
pub(super) fn name_later_deploy(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, change: &ChangeId) {
    let past = input.past(service);
    let Some(later) = past.deploy_in_effect_after(change) else { return };
    let Some(step) = draft.steps.last().and_then(Step::image).filter(|step| step.service == service.id) else { return };
    let undoes_image = later.images().is_some() && !step.keeps_image();
    let undoes_part = step.other_parts().iter().any(|part| past.may_have_changed(later, &part.key));
    if !undoes_image && !undoes_part {
        return;
    }
    let name = match later.change {
        Some(own) => own.entry.ticket.name(),
        None => format!("another tool's update from {} ago", age(input.now.since(later.at))),
    };
    let message = format!("the rollback also undoes {name}, which came later");
    draft.findings.push(about(service, Severity::Info, Code::SkipsDeploy, message));
}
