//! Prints the end of a change: the result for each service, the verdict, what is running, and the suggested next
//! commands.

use pinnace_core::change::{NewsKind, ServiceEffect, StepProgress};
use pinnace_core::diagnosis::Diagnosis;
use pinnace_core::finding::Code;
use pinnace_core::journal::KeptRelease;
use pinnace_core::plan::{Step, StepState};
use pinnace_core::report::outcome::{Verdict, effect_lines};
use pinnace_core::swarm::GroupKind;
use pinnace_core::text::grouped_as_met;
use pinnace_core::text::hint::Hint;
use pinnace_core::text::name_list::join_names;
use pinnace_core::time::span;

use super::progress_text::{describe_state, is_logged};
use super::result::ChangeResult;
use crate::cli::connect::session::Session;
use crate::out::Printer;
use crate::out::{Document, Stream, Tone};
use pinnace_core::report::outcome::Outcome;
use std::collections::BTreeMap;
use std::time::Duration;

/// The maximum number of service names on one line.
const NAMED: usize = 6;

/// Prints the outcome of a change. With `json`, only the hints are printed, on stderr.
pub fn print(session: &Session, result: &ChangeResult<'_>, json: bool) {
    let out = &session.out;
    let change = result.plan.change_name();
    let is_done = result.outcome.verdict == Verdict::Done;
    if !json {
        out.print(&services(session, result));
        if !(is_done && session.is_nested) {
            let now = session.cluster.docker.clock().now();
            // Omit the duration if the plan first ended a canary hold: that happens before the change begins, and would
            // not be counted.
            let begun = result.progress.begun.filter(|_| result.plan.ends_hold.is_none());
            let ending = Ending {
                outcome: &result.outcome,
                subject: &change,
                took: begun.map(|begun| now.since(begun)),
                release: result.progress.release.map(|number| KeptRelease {
                    number,
                    is_new: true,
                    cannot_restore: result.progress.not_in_release.clone(),
                }),
                running: result.running.as_deref(),
            };
            ending.print(out);
        }
    }
    if out.has_failed() {
        out.remark(&format!("the output of change {change} could not be written; outcome: {}", result.label()));
    }
    let mut hints = if is_done { Vec::new() } else { hints_after_failure(session, result, json) };
    hints.extend(undone_by_control_plane(result).filter(|_| is_done));
    hints.extend(result.outcome.left_to_do.iter().cloned());
    for (at, hint) in hints.iter().enumerate() {
        if !hints[..at].contains(hint) {
            out.hint(hint);
        }
    }
}

/// Repeats the plan's warning that pgEdge's control plane will restore the previous image, because the change bypassed
/// the database spec. Returns `None` if the plan has no such warning, or is not for a database.
fn undone_by_control_plane(result: &ChangeResult<'_>) -> Option<Hint> {
    let plan = &result.plan;
    let finding = plan.findings.iter().find(|finding| finding.is(Code::WillBeOverwritten))?;
    (plan.group.kind == GroupKind::Database)
        .then(|| Hint::from(format!("{}; ", finding.message)) + finding.hint.clone())
}

fn hints_after_failure(session: &Session, result: &ChangeResult<'_>, json: bool) -> Vec<Hint> {
    // Drop the generic advice for a failure if the diagnosis quotes the service's own error, which is more useful.
    let is_needless = |step: &Step, hint: &Hint| {
        let says_more =
            |found: &Diagnosis| found.quotes_error || (hint.only_points_to_logs() && !found.excerpt.is_empty());
        hint.is_empty() || result.diagnosis(&step.name).is_some_and(says_more)
    };
    let mut steps = result.plan.steps.iter().zip(&result.progress.steps);
    let advice = steps
        .find_map(|(step, progress)| progress.failure.as_ref().filter(|failure| !is_needless(step, &failure.hint)));
    let advice = advice.filter(|_| !json).map(|failure| session.out.invocation.place_flags(&failure.hint).into());
    advice.into_iter().chain(result.outcome.next.iter().cloned()).collect()
}

/// Lists the services that failed, with their errors. On a terminal, where no progress lines remain visible, the other
/// services are listed too.
fn services(session: &Session, result: &ChangeResult<'_>) -> Document {
    let naming = session.out.naming();
    let steps = || result.plan.active().map(|(at, step)| (step, &result.progress.steps[at]));
    let mut document = Document::default();
    for (step, progress) in steps() {
        let Some(failure) = &progress.failure else { continue };
        document.paragraph(
            Tone::Bad.of("  ✖ "),
            Tone::Strong.of(step.named(naming) + ": ") + Tone::Plain.prose(&failure.why),
        );
        let diagnosis = result.diagnosis(&step.name);
        // If the service still fails after the rollback, the diagnosis describes the restored revision, which may have
        // a different error.
        let fails_again = progress.state == StepState::RolledBack
            && !progress.is_refused
            && diagnosis.is_some_and(|found| found.is_wrong);
        let mut lines = Vec::new();
        if !is_logged(session) && (fails_again || diagnosis.is_none_or(|found| found.excerpt.is_empty())) {
            let labels = std::iter::once("last output").chain(std::iter::repeat(""));
            lines.extend(labels.zip(progress.output.iter().map(|line| line.text.clone())));
        }
        if fails_again {
            document.labelled(6, &std::mem::take(&mut lines));
            document.paragraph(
                Tone::Warning.of("  ! "),
                format!("{}: still failing after the rollback", step.named(naming)),
            );
        }
        lines.extend(diagnosis.iter().flat_map(|found| found.lines()));
        document.labelled(6, &lines);
        for note in progress.notes_after_failure.iter().filter(|_| !is_logged(session)) {
            document.paragraph(Tone::Quiet.of("  · "), Tone::Plain.prose(format!("{}: {note}", step.named(naming))));
        }
    }
    if !is_logged(session) {
        let results = steps().filter_map(|(step, progress)| Some((final_state(step, progress)?, step.named(naming))));
        for ((tone, text), mut names) in grouped_as_met(results) {
            names.dedup();
            let sign = if tone == Tone::Good { "  ✓ " } else { "  ! " };
            document.paragraph(tone.of(sign), Tone::Plain.prose(format!("{}: {text}", join_names(&names, NAMED))));
        }
    }
    add_effects(&mut document, &result.progress.effects, |service| result.plan.name_service(service, naming));
    if result.outcome.verdict == Verdict::Done {
        explain_pass(&mut document, &result.progress.effects);
    }
    if !result.created.is_empty()
        && matches!(result.outcome.verdict, Verdict::Failed | Verdict::Partial | Verdict::Undone)
    {
        document.paragraph(
            Tone::Warning.of("  ! "),
            format!("created by this deploy and not removed: {}", result.created.join(", ")),
        );
    }
    document
}

/// Adds a line for each effect that the change had on a service. Harmful effects come last.
pub(super) fn add_effects(
    document: &mut Document,
    effects: &BTreeMap<String, ServiceEffect>,
    named: impl Fn(&str) -> String,
) {
    for (kind, text) in effect_lines(effects, named) {
        let sign = match kind {
            NewsKind::Good => Tone::Good.of("  ✓ "),
            NewsKind::Doubtful => Tone::Warning.of("  ! "),
            NewsKind::Bad => Tone::Bad.of("  ✖ "),
        };
        document.paragraph(sign, text);
    }
}

/// Explains why a change succeeded despite the errors that [`add_effects`] has listed.
pub(super) fn explain_pass(document: &mut Document, effects: &BTreeMap<String, ServiceEffect>) {
    // A change can succeed with a broken service only under `--on-errors report`.
    let reason = |effect: &ServiceEffect| {
        if effect.is_broken() { Some("`--on-errors report` was given") } else { effect.why_tolerated() }
    };
    let reasons = effects.iter().filter_map(|(name, effect)| Some((reason(effect)?, name)));
    for (reason, names) in grouped_as_met(reasons) {
        let text = format!("passed despite the errors of {}: {reason}", join_names(&names, NAMED));
        document.paragraph(Tone::Quiet.of("  · "), Tone::Plain.prose(text));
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

/// The closing lines of a change or of `pinnace wait`: the verdict, and what is running.
pub(super) struct Ending<'a> {
    pub outcome: &'a Outcome,
    /// The name of the change, or the target of `pinnace wait`.
    pub subject: &'a str,
    pub took: Option<Duration>,
    /// The release that stores the result, if one was stored.
    pub release: Option<KeptRelease>,
    pub running: Option<&'a str>,
}

impl Ending<'_> {
    pub fn print(&self, out: &Printer) {
        let (stream, document) = self.verdict();
        if self.outcome.verdict != Verdict::Done {
            out.gap();
        }
        out.print_to(stream, &document);
        if let Some(running) = self.running {
            let mut document = Document::default();
            document.paragraph(Tone::Strong.of("now:") + " ", running);
            out.print(&document);
        }
    }

    fn verdict(&self) -> (Stream, Document) {
        let Self { outcome, subject: change, .. } = self;
        let text = format!("{} ({change})", outcome.headline);
        let mut document = Document::default();
        let stream = match outcome.verdict {
            Verdict::Done => {
                let took = self.took.map_or_default(|took| format!(" in {}", span(took)));
                let kept = self.release.as_ref().map_or_default(|release| format!(", {release}"));
                let rest = match outcome.next.first() {
                    Some(next) => format!("{took}{kept}; {next}"),
                    None => format!("{took}{kept} ({change})"),
                };
                document.paragraph(Tone::Good.of("Done") + " ", Tone::Plain.prose(rest.trim_start()));
                Stream::Output
            }
            Verdict::Undone => {
                document.paragraph(Tone::Good.of("Done:") + " ", text);
                Stream::Output
            }
            Verdict::Held => {
                document.paragraph(Tone::Warning.of("Held:") + " ", text);
                Stream::Output
            }
            Verdict::TooEarly | Verdict::Unfinished => {
                document.warning(&text);
                Stream::Error
            }
            Verdict::Failed | Verdict::Partial | Verdict::NeedsAttention => {
                document.error(&text);
                Stream::Error
            }
        };
        (stream, document)
    }
}
