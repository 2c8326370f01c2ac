//! Checks for unfinished changes. An unfinished change in the plan's own group blocks the plan. A change elsewhere that
//! affects the same tasks causes a warning.

use crate::finding::Finding;
use crate::finding::{Code, Severity};
use crate::image::registry::FactQuery;
use crate::journal::{ChangeEntry, ChangeTicket, Interference, may_touch, touched_services};
use crate::planner::check::CheckResult;
use crate::planner::{Draft, Inputs};
use crate::reference::{apart, same};
use crate::text::clean;
use crate::text::command::Command;
use crate::text::hint::Hint;

pub(crate) fn check(input: &Inputs<'_>, draft: &Draft<'_>) -> CheckResult {
    let mut checked = CheckResult::default();

    // A change that has not started does not block the plan. The next claim closes such a change if its owner is gone.
    if let Some(ChangeEntry { ticket, .. }) = input.history.unfinished()
        && input.ends_hold.is_none()
        && (!ticket.is_unbegun() || ticket.is_foreign())
    {
        let message = format!(
            "change {} by {} is not finished ({})",
            ticket.name(),
            ticket.labels.by,
            ticket.labels.state.label()
        );
        checked.findings.push(if input.options.follows_unfinished {
            let message = format!("{message}; a deploy would wait for it, or take it over if it was interrupted");
            input.finding(Severity::Info, Code::ChangeUnfinished, message)
        } else {
            let finding = input.finding(Severity::Error, Code::ChangeUnfinished, message).hint(wait_or_end(ticket));
            finding.on(draft.steps.iter().map(|step| step.name.clone()))
        });
    }
    checked.findings.extend(ended_canary(input));
    if touched_services(&draft.steps).is_empty() {
        return checked;
    }
    for history in input.world.histories() {
        let Some(entry) = history.unfinished().filter(|entry| may_touch(input.group, &entry.ticket)) else { continue };
        let ChangeEntry { ticket, record, .. } = entry;
        if record.is_none() && !history.is_gone(entry) {
            checked.wants.push(FactQuery::Record(ticket.change.clone()));
        } else if let Some(found) = Interference::of_change(input.group, &draft.steps, ticket, record.as_ref()) {
            let hint = wait_or_end(ticket);
            checked.findings.push(input.finding(Severity::Warning, Code::ConcurrentChange, found.text).hint(hint));
            checked.concurrent.push(ticket.change.clone());
        }
    }
    checked
}

fn wait_or_end(ticket: &ChangeTicket) -> Hint {
    // A change that is waiting for an answer, such as a held canary, never ends by itself.
    let lead = if ticket.labels.question().is_some() {
        "end that change first with "
    } else {
        "wait for that change to finish; if it was interrupted, end it with "
    };
    lead + Command::Resume(ticket.name(), Vec::new())
}

/// If the plan ends an earlier change that is paused after its canary, reports the image that the canary tasks are
/// rolled back to.
fn ended_canary(input: &Inputs<'_>) -> Option<Finding> {
    let hold = input.ends_hold.as_ref().filter(|hold| hold.stands)?;
    let service = input.world.service_named(&hold.service)?;
    let waiting = input.world.running_tasks(&service.id).find(|task| !same(&task.image, service.image()))?;
    let (from, to) = apart(service.image(), &waiting.image);
    let message = format!("the canary of {} is rolled back from {from} to {to}", clean(&service.name));
    Some(input.finding(Severity::Info, Code::ChangeUnfinished, message))
}
