//! Prints the end of a change: the result for each service, the verdict, what is running, and the suggested next
//! commands.

use std::time::Duration;

use pinnace_core::diagnosis::Diagnosis;
use pinnace_core::finding::Code;
use pinnace_core::journal::KeptRelease;
use pinnace_core::plan::Step;
use pinnace_core::report::outcome::{Outcome, Verdict};
use pinnace_core::swarm::GroupKind;
use pinnace_core::text::hint::Hint;
use pinnace_core::time::span;
use pinnace_pages::outcome::{self, Ended};
use pinnace_pages::{Doc, Tone};

use super::progress_text::is_logged;
use super::result::ChangeResult;
use crate::cli::connect::session::Session;
use crate::out::{Printer, Stream};

/// Prints the outcome of a change. With `json`, only the hints are printed, on stderr.
pub fn print(session: &Session, result: &ChangeResult<'_>, json: bool) {
    let out = &session.out;
    let change = result.plan.change_name();
    let is_done = result.outcome.verdict == Verdict::Done;
    if !json {
        let ChangeResult { plan, progress, diagnoses, created, .. } = result;
        let ended = Ended { plan, progress, verdict: result.outcome.verdict, diagnoses, created };
        out.print(&outcome::build(&ended, out.naming(), is_logged(session)));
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
            let mut document = Doc::default();
            document.paragraph(Tone::Strong.of("now:") + " ", running);
            out.print(&document);
        }
    }

    fn verdict(&self) -> (Stream, Doc) {
        let Self { outcome, subject: change, .. } = self;
        let text = format!("{} ({change})", outcome.headline);
        let mut document = Doc::default();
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
