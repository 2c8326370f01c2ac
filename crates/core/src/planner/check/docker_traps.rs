//! Reports two things that `docker stack deploy` does silently: replacing unset variables with empty strings, and
//! deploying an image whose digest could not be resolved.

use super::CheckResult;
use crate::finding::{Code, Finding, Severity};
use crate::image::registry::FactQuery;
use crate::plan::{EmptiedValue, FailedLookup, ProposedService, ServiceFate, VariableGap};
use crate::planner::{Draft, Inputs, NAMED, about};
use crate::reference::tag::guess_mutability;
use crate::reference::{ImageRef, is_equivalent, without_digest};
use crate::text::passwords::suggests_secret;
use crate::text::{clean, grouped_as_met, join_names, quoted};

pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>) -> CheckResult {
    let mut checked = CheckResult::default();
    for proposed in draft.proposed(input) {
        checked.findings.extend(unresolved(input, proposed, &mut checked.wants));
        let is_told = |value: &&EmptiedValue| value.is_live || proposed.fate != ServiceFate::Unchanged;
        let values = proposed.emptied.iter().filter(is_told);
        let mut report = |is_warning: bool, message: String, hint: String| {
            let severity = if is_warning { Severity::Warning } else { Severity::Info };
            let finding = about(&proposed.after, severity, Code::UnsetVariable, clean(&message));
            checked.findings.push(finding.hint(clean(&hint)));
        };
        let mut passed_through = Vec::new();
        // Many programs take an empty password as none.
        let is_new = matches!(proposed.fate, ServiceFate::Created(_));
        let is_secret =
            |value: &EmptiedValue| [&value.variable, &value.part].into_iter().any(|name| suggests_secret(name));
        let does_harm = |value: &EmptiedValue| value.is_live || (is_new && is_secret(value));
        for ((variable, gap, does_harm), values) in
            grouped_as_met(values.map(|value| ((&value.variable, &value.gap, does_harm(value)), value)))
        {
            let (what, hint) = describe(variable, gap);
            let message = match &values[..] {
                _ if matches!(gap, VariableGap::Cut(_) | VariableGap::Incomplete(_)) => format!("{variable} {what}"),
                [value] if value.is_passed_through => {
                    passed_through.push(((gap, does_harm), variable.as_str()));
                    continue;
                }
                _ => {
                    let parts: Vec<&String> = values.iter().map(|value| &value.part).collect();
                    format!("{variable} {what}, and would be missing from the service's {}", join_names(&parts, NAMED))
                }
            };
            report(does_harm || matches!(gap, VariableGap::Cut(_)), message, hint);
        }
        for ((gap, does_harm), variables) in grouped_as_met(passed_through) {
            let (message, hint) = without_values(&variables, gap);
            report(does_harm, message, hint);
        }
    }
    checked
}

/// Returns one message and one hint that cover all unset or empty variables that a service passes through to its tasks.
fn without_values(variables: &[&str], gap: &VariableGap) -> (String, String) {
    if let [variable] = variables {
        let (what, hint) = describe(variable, gap);
        return (format!("{variable} {what}, so the tasks get no value for it"), hint);
    }
    let allow = "write `${NAME:-}` for any that may be empty";
    let (what, hint) = match gap {
        VariableGap::Empty => ("are empty", format!("check the names of the CI secrets that set them; {allow}")),
        VariableGap::Unread(file) => (
            "are not set",
            format!("{file} sets them, but Docker does not read that file: add `--env-file {}`", quoted(file)),
        ),
        _ => ("are not set", format!("set the variables, or load them with `--env-file`; {allow}")),
    };
    (format!("{} {what}, so the tasks get no values for them", variables.join(", ")), hint)
}

fn describe(variable: &str, gap: &VariableGap) -> (&'static str, String) {
    let allow = format!("write `${{{variable}:-}}` if it may be empty");
    match gap {
        VariableGap::Unset => ("is not set", format!("set the variable, or load it with `--env-file`; {allow}")),
        VariableGap::Empty => ("is empty", format!("check the name of the CI secret that sets it; {allow}")),
        VariableGap::Unread(file) => (
            "is not set",
            format!("{file} sets it, but Docker does not read that file: add `--env-file {}`", quoted(file)),
        ),
        VariableGap::Cut(file) => (
            "is cut short at a `$`: the rest is read as a variable, which is not set",
            format!("put the value in single quotes in {file}, so that `$` is taken literally"),
        ),
        VariableGap::Incomplete(file) => (
            "is incomplete: its value uses a variable that is unset or empty",
            format!("correct the value in {file}; in single quotes, `$` is taken literally"),
        ),
    }
}

/// Reports a tag that Docker could not resolve. The deploy must not succeed with the old build if the tag has moved, so
/// pinnace asks the registry itself.
fn unresolved(input: &Inputs<'_>, proposed: &ProposedService, wants: &mut Vec<FactQuery>) -> Option<Finding> {
    let failure = proposed.failed_lookup?;
    let image = ImageRef::parse(proposed.after.image()).ok()?;
    let (what, hint) = match failure {
        FailedLookup::Denied => (
            "did not let Docker look up",
            "if the image is private, run `docker login`; if no registry has it, add `--resolve-image changed`",
        ),
        // Other findings cover a wrong tag, and an image that was built on the nodes.
        FailedLookup::NotFound if image.digest.is_none() => return None,
        FailedLookup::NotFound => ("does not have", ""),
        FailedLookup::Unavailable => {
            ("failed when Docker looked up", "`--resolve-image changed` queries the registry less often")
        }
    };
    let tag = image.without_digest();
    let follows_tag = failure != FailedLookup::NotFound && !proposed.after.holds_its_build();
    if follows_tag && image.digest.is_some() {
        wants.push(FactQuery::Image(tag.to_owned()));
    }
    let may_have_moved = follows_tag && guess_mutability(image.tag_or_latest()).floats();
    let service = input.world.services.get(&proposed.after.id);
    let is_running = service.is_some_and(|service| is_equivalent(without_digest(service.image()), tag));
    let (severity, result) = match (&image.digest, input.facts.digest(tag)) {
        (None, _) if may_have_moved && is_running => {
            (Severity::Warning, "the service may keep its build, although the tag may have a new build")
        }
        (None, _) => (Severity::Info, "the service gets no digest, and a new build under that tag is not noticed"),
        (Some(own), Some(newest)) if follows_tag && *own != newest => {
            (Severity::Error, "the tag has a new build, which the service would not get")
        }
        (Some(_), None) if may_have_moved => {
            (Severity::Warning, "the service keeps its digest, although the tag may have a new build")
        }
        (Some(_), _) => (Severity::Info, "the service keeps its digest"),
    };
    let message = format!("{} {what} {}: {result}", image.host, image.short(true));
    Some(about(&proposed.after, severity, Code::NotResolved, clean(&message)).hint(hint))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn several_unset_variables_share_one_message() {
        let message = |variables: &[&str]| without_values(variables, &VariableGap::Unset).0;
        assert_eq!(message(&["A"]), "A is not set, so the tasks get no value for it");
        assert_eq!(message(&["A", "B"]), "A, B are not set, so the tasks get no values for them");
    }
}
