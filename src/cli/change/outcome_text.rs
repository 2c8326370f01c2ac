//! Lays out the end of a change: what became of each service, the verdict, what runs now, and the next commands.

use pinnace_core::change::{READ_THE_LOGS, StepProgress};
use pinnace_core::diagnosis::Diagnosis;
use pinnace_core::plan::{NodeAction, Step, StepState, Target};
use pinnace_core::report::outcome::{NextAction, Verdict};
use pinnace_core::text::grouped_as_met;
use pinnace_core::text::name_list::join_names;
use pinnace_core::text::sanitize::quoted;
use pinnace_core::time::span;
use pinnace_core::timeline::Surplus;
use pinnace_core::timeline::limits::RECENT;

use super::progress_text::{describe_state, is_logged};
use super::result::ChangeResult;
use crate::cli::connect::session::Session;
use crate::out::{Document, Stream, Tone};

/// The most services that share a line.
const NAMED: usize = 6;

/// Beside JSON, only the next commands are printed.
pub fn print(session: &Session, result: &ChangeResult<'_>, json: bool) {
    let out = &session.out;
    let change = result.plan.change_name();
    let is_done = result.outcome.verdict == Verdict::Done;
    if !json {
        out.print(&services(session, result));
        let (stream, document) = verdict(session, result);
        if !is_done {
            out.gap();
        }
        out.print_to(stream, &document);
        if let Some(running) = &result.running {
            let mut document = Document::default();
            document.paragraph(Tone::Strong.of("now:") + " ", running);
            out.print(&document);
        }
    }
    if out.has_failed() {
        out.remark(&format!("change {change} ran without its output: {}", result.label()));
    }
    if is_done {
        return;
    }
    // The program's own error says more than the advice for its kind of failure.
    let is_needless = |step: &Step, hint: &str| {
        let says_more = |found: &Diagnosis| found.quotes_error || (hint == READ_THE_LOGS && !found.excerpt.is_empty());
        hint.is_empty() || result.diagnosis(&step.name).is_some_and(says_more)
    };
    let mut steps = result.plan.steps.iter().zip(&result.progress.steps);
    let advice = steps.find_map(|(step, progress)| progress.failure.as_ref().filter(|it| !is_needless(step, &it.hint)));
    if let Some(failure) = advice
        && !json
    {
        out.hint(&session.with_option(&failure.hint));
    }
    for action in &result.outcome.next {
        out.hint(&command(session, result, *action));
    }
}

/// Lists the services that failed, with their errors. A terminal, which has kept no line of the progress, gets the others too.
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
        // Then the diagnosis is about the revision that came back, whose error may be another one.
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
                format!("{}: still in trouble after the rollback", step.named(naming)),
            );
        }
        lines.extend(diagnosis.iter().flat_map(|found| Diagnosis { next: None, ..(*found).clone() }.lines()));
        document.labelled(6, &lines);
    }
    if !is_logged(session) {
        let results = steps().filter_map(|(step, progress)| Some((final_state(step, progress)?, step.named(naming))));
        for ((tone, text), mut names) in grouped_as_met(results) {
            names.dedup();
            let sign = if tone == Tone::Good { "  ✓ " } else { "  ! " };
            document.paragraph(tone.of(sign), Tone::Plain.prose(format!("{}: {text}", join_names(&names, NAMED))));
        }
    }
    let errors =
        steps().filter_map(|(step, progress)| Some((progress.new_error.as_ref()?.describe(), step.named(naming))));
    for (text, names) in grouped_as_met(errors) {
        document.paragraph(Tone::Warning.of("  ! "), format!("{}: {text}", join_names(&names, NAMED)));
    }
    if !result.created.is_empty()
        && matches!(result.outcome.verdict, Verdict::Failed | Verdict::Partial | Verdict::Undone)
    {
        document.paragraph(
            Tone::Warning.of("  ! "),
            format!("what this deploy created stays: {}", result.created.join(", ")),
        );
    }
    document
}

/// `None` if the step was not begun, its failure says it all, or it only made way for others.
fn final_state(step: &Step, progress: &StepProgress) -> Option<(Tone, String)> {
    let is_minor = step.watches_client() || (step.object().is_some() && !step.changes_service() && !step.verifies());
    let tone = match progress.state {
        StepState::Untouched | StepState::Failed => return None,
        StepState::Done
            if is_minor || (progress.checked.is_none() && (step.node().is_some() || step.replicas().is_some())) =>
        {
            return None;
        }
        // Its note has said why it was not asked.
        StepState::Done if step.verifies() && !progress.notes.is_empty() => return None,
        StepState::Updating if progress.hold.stands() => return None,
        StepState::RolledBack if progress.is_refused => return None,
        StepState::Done | StepState::RolledBack if !progress.is_too_early() => Tone::Good,
        _ => Tone::Warning,
    };
    Some((tone, describe_state(step, progress)))
}

fn verdict(session: &Session, result: &ChangeResult<'_>) -> (Stream, Document) {
    let outcome = &result.outcome;
    let change = result.plan.change_name();
    let text = format!("{} ({change})", outcome.headline);
    let mut document = Document::default();
    let stream = match outcome.verdict {
        Verdict::Done => {
            let now = session.cluster.docker.clock().now();
            let took = result.progress.begun.map(|begun| format!(" in {}", span(now.since(begun)))).unwrap_or_default();
            let kept = result.progress.release.map(|number| format!(", kept as release {number}")).unwrap_or_default();
            let rest = match outcome.next.first() {
                Some(action) => format!("{took}{kept}; {}", command(session, result, *action)),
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

fn command(session: &Session, result: &ChangeResult<'_>, action: NextAction) -> String {
    let plan = result.plan;
    let cluster = session.option();
    let change = plan.change_name();
    let group = quoted(&plan.group.to_string());
    match action {
        NextAction::SeeCause(at) => {
            let step = &plan.steps[at];
            match step.target() {
                Target::Nothing if !result.created.contains(&step.name) && !step.only_watches() => {
                    format!("`pinnace status {group}{cluster}` shows the stack")
                }
                _ => format!("`pinnace why {}{cluster}` has more details", quoted(&step.name)),
            }
        }
        NextAction::RollBack if plan.active().all(|(_, step)| step.node_action() == Some(NodeAction::Drain)) => {
            format!("`pinnace rollback {change}{cluster}` ends the drain, and moves no task back")
        }
        NextAction::RollBack => format!("`pinnace rollback {change}{cluster}` undoes it"),
        NextAction::RestartAll => match &plan.steps[..] {
            [only] => format!("`pinnace redeploy {}{cluster}` restarts all its tasks", quoted(&only.name)),
            _ => format!("`pinnace redeploy {group}{cluster}` restarts all tasks"),
        },
        NextAction::ChooseRevision(at) => {
            format!("`pinnace history {}{cluster}` lists what it can go back to", quoted(&plan.steps[at].name))
        }
        NextAction::KeepWatching => {
            format!("`pinnace wait {group}{cluster} --settle {}` keeps watching", RECENT.as_secs())
        }
        NextAction::DecideCanary(at) => {
            let back = if result.progress.carries_beside_hold() {
                format!(
                    "it undoes the whole change; `pinnace rollback {}{cluster}` rolls back only the canary",
                    quoted(&plan.steps[at].name)
                )
            } else {
                "it rolls back the canary".to_owned()
            };
            format!("`pinnace resume {change}{cluster} --continue` updates the rest; with `--roll-back` {back}")
        }
        NextAction::RemoveJob(at) => {
            format!("`docker service rm {}` stops that; {}", quoted(&plan.steps[at].name), Surplus::REMEDY)
        }
        NextAction::DeployFix => "if the old version cannot start after a migration, deploy a fixed new one".to_owned(),
        NextAction::DeployAgain => "the same `pinnace deploy` finishes it".to_owned(),
        NextAction::Resume => {
            format!("`pinnace resume {change}{cluster}` lists the choices: --continue, --roll-back or --keep")
        }
    }
}
