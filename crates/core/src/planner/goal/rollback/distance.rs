//! How far back a target lies: its age, and the deploys and releases that a rollback to it passes over.

use crate::finding::{Code, Severity};
use crate::history::{CandidateSource, RollbackTarget, SkippedDeploy, is_previous};
use crate::image::registry::FactQuery;
use crate::plan::Note;
use crate::planner::goal::releases::release_age;
use crate::planner::{Draft, Inputs, about};
use crate::reference::{apart, same};
use crate::swarm::Service;
use crate::text::{Control, Hint, clean, quoted};
use crate::time::age;

/// Gives the last step the age of its target.
pub(super) fn tell_age(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, way: &RollbackTarget) {
    if let Some((step, age)) = draft.steps.last_mut().zip(age_note(input, service, way)) {
        step.note(age);
    }
}

fn age_note(input: &Inputs<'_>, service: &Service, way: &RollbackTarget) -> Option<Note> {
    match way.revision.as_ref().map_or(&way.source, |revision| &revision.source) {
        CandidateSource::Release(number) => release_age(input, *number),
        CandidateSource::Registry => None,
        _ => Some(Note::TargetLastUsed(way.name_beside(service), input.now.since(way.last_use()?))),
    }
}

/// Checks a target that the operator did not choose.
pub(super) fn check(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, way: &RollbackTarget) {
    let Inputs { world, group, .. } = *input;
    if is_previous(service, way) {
        return;
    }
    let releases = world.releases(group);
    if let Some((release, last)) = releases.passed(&service.name).next()
        && last.crashed_later
        && releases.present(&service.name).is_some_and(|present| present.state != last.spec.state)
    {
        let message = format!("release {} is passed over: it was later seen in a crash loop", release.number);
        draft.findings.push(about(service, Severity::Info, Code::SkipsDeploy, message));
    }

    if !world.knows_service_events() {
        draft.wants.insert(FactQuery::EngineEvents);
        return;
    }
    let name = |image: &str| clean(&apart(image, &way.places.image).0);
    let choose = |how: String| "if it did, choose it with " + Control::Candidates.or(how);
    let (what, hint) = match SkippedDeploy::find(world, group, service, way) {
        None => return,
        Some(SkippedDeploy::Previous(previous)) if same(&previous.places.image, &way.places.image) => {
            ("the previous spec".to_owned(), choose(format!("--to {}", previous.id())))
        }
        Some(SkippedDeploy::Previous(previous)) => {
            (name(&previous.places.image), choose(format!("--to {}", previous.id())))
        }

        Some(SkippedDeploy::Image(image)) => {
            (name(&image), choose(format!("pinnace rollback {} --to {}", quoted(&service.name), quoted(&image))))
        }
        Some(SkippedDeploy::Edit(at)) => (
            format!("an update from {} ago", age(input.now.since(at))),
            Hint::from("no copy of it is left: if you need it, deploy that stack file again"),
        ),
    };
    let message = format!("this goes back past {what}, which may have worked");
    draft.findings.push(about(service, Severity::Warning, Code::SkipsDeploy, message).hint(hint));
}
