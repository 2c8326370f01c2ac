//! Descriptions of changes that other clients carry out, as the journal has them.

use pinnace_core::change::WAITS;
use pinnace_core::journal::{ChangeEntry, ChangeState, OwnerState, STILL, StepState, operator_name, short_id};
use pinnace_core::plan::plural;
use pinnace_core::sanitize::clean;

/// Describes an unfinished change in one line, for the row of its group.
pub fn describe(entry: &ChangeEntry) -> String {
    if entry.slot.is_foreign() {
        return "unfinished change of a newer pinnace; update this one".to_owned();
    }
    let labels = &entry.slot.labels;
    let id = short_id(&entry.slot.change);
    let by = operator_name(&labels.by);
    match entry.owner {
        OwnerState::Released => format!("change {id} is unfinished"),
        OwnerState::Overdue | OwnerState::Unresponsive => format!("unfinished, owner {by} unresponsive"),
        OwnerState::Owned => {
            if let Some(question) = labels.sum.strip_prefix(WAITS) {
                return format!("change by {by} waits for an answer: {}", clean(question));
            }
            let done = labels.units.iter().filter(|step| **step == StepState::Done).count();
            let all = entry.units();
            format!("change by {by}: {done} of {all} {} done", plural(all, "unit"))
        }
    }
}

/// Returns whether another console carries a change out, as far as its signs of life show, and waits for nobody.
pub(crate) fn runs_elsewhere(entry: &ChangeEntry) -> bool {
    let labels = &entry.slot.labels;
    labels.state == ChangeState::Running && entry.missing_owner().is_none() && !labels.sum.starts_with(WAITS)
}

/// Describes who holds an unfinished change, in a sentence that ends with `begun` (its start time in words, may
/// be empty). The second sentence, if any, is its open question or advice on taking it over.
pub(crate) fn holder(entry: &ChangeEntry, begun: &str) -> (String, Option<String>) {
    let by = clean(&entry.slot.labels.by);
    let question = entry.slot.labels.sum.strip_prefix(WAITS).map(clean);
    match entry.owner {
        OwnerState::Released => {
            (format!("Detached by {by}{begun}."), question.map(|asked| format!("It stopped: {asked}.")))
        }
        OwnerState::Overdue | OwnerState::Unresponsive => (
            format!("Owner unresponsive: {by}{begun}."),
            Some(
                "It may have ended, or no write of it was answered. If it still runs, taking the change over stops it there."
                    .to_owned(),
            ),
        ),
        OwnerState::Owned => (
            format!("In progress, owned by {by}{begun}."),
            Some(match question {
                Some(asked) => format!("It waits for an answer there: {asked}."),
                None => "Nothing is needed here. If you take the change over, it stops there:".to_owned(),
            }),
        ),
    }
}

/// Describes what the takeover of a change waits for, and until when.
pub(crate) fn takeover(change: Option<&ChangeEntry>) -> String {
    let may_live = |entry: &&ChangeEntry| matches!(entry.owner, OwnerState::Owned | OwnerState::Overdue);
    let Some(entry) = change.filter(may_live) else {
        return "Taking the change over: journaling that this console has it now".to_owned();
    };
    let (by, most) = (clean(&entry.slot.labels.by), STILL.as_secs());
    format!(
        "Waiting for a sign of life of {by}, who may still run this change; after {most} s without one, it is yours"
    )
}
