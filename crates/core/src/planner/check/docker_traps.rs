//! What `docker stack deploy` does without a word: it empties unset variables, and goes on without a digest.

use super::Checked;
use crate::finding::{Code, Finding, Severity};
use crate::plan::{EmptiedValue, FailedLookup, ProposedService, ServiceFate, VariableGap};
use crate::planner::{Draft, Inputs, NAMED, about};
use crate::reference::ImageRef;
use crate::text::{clean, grouped_as_met, join_names, quoted};

pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>) -> Checked {
    let mut checked = Checked::default();
    for proposed in draft.proposed(input) {
        checked.findings.extend(unresolved(input, proposed));
        let is_told = |value: &&EmptiedValue| value.is_live || proposed.fate != ServiceFate::Unchanged;
        let values = proposed.emptied.iter().filter(is_told);
        for ((variable, gap, is_live), parts) in
            grouped_as_met(values.map(|value| ((&value.variable, &value.gap, value.is_live), &value.part)))
        {
            let (what, hint) = describe(variable, gap);
            let message = clean(&match &parts[..] {
                _ if matches!(gap, VariableGap::Cut(_) | VariableGap::Incomplete(_)) => format!("{variable} {what}"),
                [part] if **part == format!("environment {variable}") => {
                    format!("{variable} {what}, so its tasks get no value for it")
                }
                _ => format!("{variable} {what}, and would be missing from its {}", join_names(&parts, NAMED)),
            });
            let severity =
                if is_live || matches!(gap, VariableGap::Cut(_)) { Severity::Warning } else { Severity::Info };
            checked.findings.push(about(&proposed.after, severity, Code::UnsetVariable, message).hint(clean(&hint)));
        }
    }
    checked
}

fn describe(variable: &str, gap: &VariableGap) -> (&'static str, String) {
    let allow = format!("write `${{{variable}:-}}` if it may be empty");
    match gap {
        VariableGap::Unset => ("is not set", format!("set it, or name its file with `--env-file`; {allow}")),
        VariableGap::Empty => ("is empty", format!("check the name of its secret in the pipeline; {allow}")),
        VariableGap::Unread(file) => {
            ("is not set", format!("{file} has it, but Docker does not read that: add `--env-file {}`", quoted(file)))
        }
        VariableGap::Cut(file) => (
            "is cut short at a `$`: what follows is read as a variable, which is not set",
            format!("put its value in single quotes in {file}, which keep a `$` as it is"),
        ),
        VariableGap::Incomplete(file) => (
            "is incomplete: it uses a variable that is not set or empty",
            format!("correct it in {file}; single quotes keep a `$` as it is"),
        ),
    }
}

fn unresolved(input: &Inputs<'_>, proposed: &ProposedService) -> Option<Finding> {
    let failure = proposed.failed_lookup?;
    let image = ImageRef::parse(proposed.after.image()).ok()?;
    let (what, hint) = match failure {
        FailedLookup::Denied if input.proposal?.sends_logins => {
            ("did not let Docker look up", "check your `docker login`")
        }
        FailedLookup::Denied => ("did not let Docker look up", "if the image is private, add `--with-registry-auth`"),
        // Other findings speak of a wrong tag, or of an image that was built on the nodes.
        FailedLookup::NotFound if image.digest.is_none() => return None,
        FailedLookup::NotFound => ("does not have", ""),
        FailedLookup::Unavailable => {
            ("failed when Docker looked up", "`--resolve-image changed` asks the registry less often")
        }
    };
    let result = if image.digest.is_some() { "the service keeps its digest" } else { "the service gets no digest" };
    let message =
        format!("{} {what} {}: {result}, and a new build under that tag is not noticed", image.host, image.short(true));
    Some(about(&proposed.after, Severity::Info, Code::NotResolved, clean(&message)).hint(hint))
}
