//! The page of a change that has ended: the result for each service, and the effects on the others.
//!
//! `ending` has the verdict and the hints that close the page. `aftermath` describes the present state of the change's
//! services, for as long as the console shows the change.

pub mod aftermath;
pub mod ending;

use std::collections::BTreeMap;

use pinnace_core::change::{NewsKind, Progress, ServiceEffect, StepProgress};
use pinnace_core::diagnosis::Diagnosis;
use pinnace_core::plan::{Plan, Step, StepState};
use pinnace_core::report::outcome::{Outcome, Verdict, effect_lines};
use pinnace_core::swarm::Naming;
use pinnace_core::text::grouped_as_met;
use pinnace_core::text::name_list::join_names;

use crate::{Doc, Tone, service};

/// The maximum number of service names on one line.
const NAMED: usize = 6;

pub struct Ended<'a> {
    pub plan: &'a Plan,
    pub progress: &'a Progress,
    pub outcome: &'a Outcome,
    /// The diagnosis of each failed service, with the service's name.
    pub diagnoses: &'a [(String, Diagnosis)],
    /// The names of the services that the change created.
    pub created: &'a [String],
}

impl Ended<'_> {
    fn diagnosis(&self, step: &Step) -> Option<&Diagnosis> {
        self.diagnoses.iter().find(|(name, _)| *name == step.name).map(|(_, found)| found)
    }
}

/// Lists the services that failed, with their errors. Unless the progress `is_logged` above, the other
/// services are listed too.
pub fn build(result: &Ended<'_>, naming: Naming, is_logged: bool) -> Doc {
    let steps = || result.plan.active().map(|(at, step)| (step, &result.progress.steps[at]));
    let mut doc = Doc::default();
    for (step, progress) in steps() {
        let Some(failure) = &progress.failure else { continue };
        doc.paragraph(
            Tone::Bad.of("  ✖ "),
            Tone::Strong.of(step.named(naming) + ": ") + Tone::Plain.prose(&failure.why),
        );
        let diagnosis = result.diagnosis(step);
        // If the service still fails after the rollback, the diagnosis describes the restored revision, which may have
        // a different error.
        let fails_again = progress.state == StepState::RolledBack
            && !progress.is_refused
            && diagnosis.is_some_and(|found| found.is_wrong);
        let mut lines = Doc::default();
        if !is_logged && (fails_again || diagnosis.is_none_or(|found| found.excerpt.is_empty())) {
            lines.fact("last output", progress.output.iter().map(|line| &line.text));
        }
        if fails_again {
            doc.indented(6, std::mem::take(&mut lines));
            doc.paragraph(
                Tone::Warning.of("  ! "),
                format!("{}: still failing after the rollback", step.named(naming)),
            );
        }
        lines.append(diagnosis.map_or_default(service::diagnosis));
        doc.indented(6, lines);
        for note in progress.notes_after_failure.iter().filter(|_| !is_logged) {
            doc.paragraph(Tone::Quiet.of("  · "), Tone::Plain.prose(format!("{}: {note}", step.named(naming))));
        }
    }
    if !is_logged {
        let results = steps().filter_map(|(step, progress)| Some((final_state(step, progress)?, step.named(naming))));
        for ((tone, text), mut names) in grouped_as_met(results) {
            names.dedup();
            let sign = if tone == Tone::Good { "  ✓ " } else { "  ! " };
            doc.paragraph(tone.of(sign), Tone::Plain.prose(format!("{}: {text}", join_names(&names, NAMED))));
        }
    }
    add_effects(&mut doc, &result.progress.effects, |service| result.plan.name_service(service, naming));
    if result.outcome.verdict == Verdict::Done {
        explain_pass(&mut doc, &result.progress.effects);
    }
    if !result.created.is_empty()
        && matches!(result.outcome.verdict, Verdict::Failed | Verdict::Partial | Verdict::Undone)
    {
        doc.paragraph(
            Tone::Warning.of("  ! "),
            format!("created by this deploy and not removed: {}", result.created.join(", ")),
        );
    }
    doc
}

/// Adds a line for each effect that the change had on a service. Harmful effects come last.
pub fn add_effects(doc: &mut Doc, effects: &BTreeMap<String, ServiceEffect>, named: impl Fn(&str) -> String) {
    for (kind, text) in effect_lines(effects, named) {
        let sign = match kind {
            NewsKind::Good => Tone::Good.of("  ✓ "),
            NewsKind::Doubtful => Tone::Warning.of("  ! "),
            NewsKind::Bad => Tone::Bad.of("  ✖ "),
        };
        doc.paragraph(sign, text);
    }
}

/// Explains why a change succeeded despite the errors that [`add_effects`] has listed.
pub fn explain_pass(doc: &mut Doc, effects: &BTreeMap<String, ServiceEffect>) {
    // A change can succeed with a broken service only under `--on-errors report`.
    let reason = |effect: &ServiceEffect| {
        if effect.is_broken() { Some("`--on-errors report` was given") } else { effect.why_tolerated() }
    };
    let reasons = effects.iter().filter_map(|(name, effect)| Some((reason(effect)?, name)));
    for (reason, names) in grouped_as_met(reasons) {
        let text = format!("passed despite the errors of {}: {reason}", join_names(&names, NAMED));
        doc.paragraph(Tone::Quiet.of("  · "), Tone::Plain.prose(text));
    }
}

/// Describes the final state of a step. Returns `None` if the step needs no line: it never began, its failure is
/// printed separately, or it only prepared for other steps.
fn final_state(step: &Step, progress: &StepProgress) -> Option<(Tone, String)> {
    let is_minor = step.watches_client() || (step.object().is_some() && !step.changes_service() && !step.verifies());
    let tone = match progress.state {
        StepState::Untouched | StepState::Failed => return None,
        StepState::Done
            if is_minor || (progress.checked.is_none() && (step.node().is_some() || step.replicas().is_some())) =>
        {
            return None;
        }
        // The step's note has already explained why the site was not requested.
        StepState::Done if step.verifies() && !progress.notes.is_empty() => return None,
        StepState::Updating if progress.hold.stands() => return None,
        StepState::RolledBack if progress.is_refused => return None,
        StepState::Done if progress.is_no_success() => Tone::Warning,
        StepState::Done | StepState::RolledBack if !progress.is_too_early() => Tone::Good,
        _ => Tone::Warning,
    };
    Some((tone, describe_state(step, progress)))
}

/// Describes the state of a step. For a completed step, describes what was checked.
pub fn describe_state(step: &Step, progress: &StepProgress) -> String {
    match (progress.state, &progress.checked, &progress.doubt) {
        (StepState::Done, Some(checked), Some(doubt)) => format!("{doubt}; {checked}"),
        (StepState::Done, Some(checked), None) => checked.clone(),
        (state, ..) => step.state_word(state, progress.is_refused).replace('-', " "),
    }
}
