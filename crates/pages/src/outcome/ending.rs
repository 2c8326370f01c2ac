//! The end of an outcome's page: the verdict, what is running, and the hints.

use std::time::Duration;

use pinnace_core::change::{OnErrors, ServiceEffect};
use pinnace_core::diagnosis::Diagnosis;
use pinnace_core::finding::Code;
use pinnace_core::journal::KeptRelease;
use pinnace_core::plan::{Plan, Step};
use pinnace_core::report::outcome::{EndedChange, Outcome, Verdict};
use pinnace_core::swarm::{GroupKind, Naming};
use pinnace_core::text::command::{Command, Flag};
use pinnace_core::text::hint::Hint;
use pinnace_core::time::span;

use super::Ended;
use crate::{Doc, Tone};

/// The hint for a command that failed because a service logs new errors.
const ON_ERRORS: &str =
    "when a deploy causes new errors, `--on-errors roll-back` rolls it back, and `--on-errors report` lets it pass";

/// Words the verdict on a change or on `pinnace wait`. `subject` is the name of the change or the target, and `release`
/// is the release that stores the result.
pub fn verdict(outcome: &Outcome, subject: &str, took: Option<Duration>, release: Option<KeptRelease>) -> Doc {
    let text = format!("{} ({subject})", outcome.headline);
    let mut doc = Doc::default();
    match outcome.verdict {
        Verdict::Done => {
            let took = took.map_or_default(|took| format!(" in {}", span(took)));
            let kept = release.map_or_default(|release| format!(", {release}"));
            let end = outcome.next.first().map_or_else(|| format!(" ({subject})"), |next| format!("; {next}"));
            doc.paragraph(Tone::Good.of("Done") + " ", Tone::Plain.prose(format!("{took}{kept}{end}").trim_start()));
        }
        Verdict::Undone => doc.paragraph(Tone::Good.of("Done:") + " ", text),
        Verdict::Held => doc.paragraph(Tone::Warning.of("Held:") + " ", text),
        Verdict::TooEarly | Verdict::Unfinished => doc.warning(&text),
        Verdict::Failed | Verdict::Partial | Verdict::NeedsAttention => doc.error(&text),
    }
    doc
}

/// Returns the hints that follow the verdict. After a success, the verdict itself names the next step.
pub fn hints(ended: &Ended<'_>) -> Vec<Hint> {
    let next = if ended.outcome.verdict == Verdict::Done {
        Vec::from_iter(undone_by_control_plane(ended.plan))
    } else {
        ended.outcome.next.clone()
    };
    [next, ended.outcome.left_to_do.clone()].concat()
}

/// Returns the general advice for a step's failure, unless the diagnosis quotes the service's own error, which is more
/// useful.
pub fn advice<'a>(ended: &Ended<'a>) -> Option<&'a Hint> {
    let is_useful = |(step, hint): &(&Step, &Hint)| {
        let says_more =
            |found: &Diagnosis| found.quotes_error || (hint.only_points_to_logs() && !found.excerpt.is_empty());
        !hint.is_empty() && !ended.diagnosis(step).is_some_and(says_more)
    };
    let steps = ended.plan.steps.iter().zip(&ended.progress.steps);
    let mut hints = steps.filter_map(|(step, progress)| Some((step, &progress.failure.as_ref()?.hint)));
    hints.find(is_useful).map(|(_, hint)| hint).filter(|_| ended.outcome.verdict != Verdict::Done)
}

/// Repeats the plan's warning that pgEdge's control plane will restore the previous image, because the change bypassed
/// the database spec.
fn undone_by_control_plane(plan: &Plan) -> Option<Hint> {
    let finding = plan.findings.iter().find(|finding| finding.is(Code::WillBeOverwritten))?;
    (plan.group.kind == GroupKind::Database)
        .then(|| Hint::from(format!("{}; ", finding.message)) + finding.hint.clone())
}

/// Adds the hints about `--on-errors` to the outcome of a command that has this option. `chosen` is its value.
pub fn offer_on_errors(outcome: &mut Outcome, change: &EndedChange<'_>, chosen: Option<OnErrors>, naming: Naming) {
    // `--on-errors` does not cover crashes.
    let Some((_, effect)) = change.progress.broken_service().filter(|(_, effect)| !effect.crashes()) else { return };
    if let Some(job) = change.progress.started_job(change.plan).filter(|_| effect.is_outage() && chosen.is_none()) {
        let name = job.named(naming);
        let why = format!("the new version was kept, because the old one may not fit the data after {name}");
        outcome.next.insert(0, why.into());
    }
    // A job may have broken a service that the deploy did not change.
    if effect.culprits.is_empty() {
        outcome.next.push("`--on-errors report` lets a deploy pass despite new errors".into());
    } else if chosen != Some(OnErrors::RollBack) && outcome.verdict != Verdict::Failed {
        outcome.next.push(ON_ERRORS.into());
    }
}

/// Builds the outcome of a deploy by another tool, after which `service` logs new errors.
pub fn of_new_errors(target: &str, service: &str, effect: &ServiceEffect) -> Outcome {
    let undo = Command::Rollback(target.to_owned(), vec![Flag::LastDeploy]) + " undoes the deploy";
    let next = vec![effect.instead_of_undo(service).unwrap_or(undo), ON_ERRORS.into()];
    Outcome { next, ..Outcome::broke("deploy", service, effect) }
}
