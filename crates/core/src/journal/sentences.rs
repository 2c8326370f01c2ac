//! Parses information that earlier versions of pinnace stored only as sentences. The strings here must match what those
//! versions wrote, so do not update them when the product's wording changes.

use super::{ChangeTicket, TicketContent};
use crate::change::{ChangeRisk, OpenQuestion, Question};
use crate::finding::Code;
use crate::plan::{Plan, StepState};
use crate::swarm::{ChangeId, GroupKey};

/// Parses the unanswered question from the summary of a change that an earlier pinnace stored. Only the question
/// whether to continue after a canary affects any decision, so all others become `Question::Stopped`.
pub(super) fn question(labels: &TicketContent) -> Option<OpenQuestion> {
    let text = labels.summary.strip_prefix("waits for an answer: ")?;
    let held = (0..labels.units.len()).find(|at| labels.units[*at] == StepState::Updating && labels.hold(*at).stands());
    let question = match held {
        Some(unit) if text.ends_with(" is held: release the rest, or take the canary back") => Question::Held { unit },
        _ => Question::Stopped,
    };
    Some(OpenQuestion::new(question, None, text))
}

pub(super) fn halt(labels: &TicketContent, plan: &Plan) -> Option<OpenQuestion> {
    let open = question(labels)?;
    let concern = if open.text.starts_with("Patroni cannot be reached (") {
        // The member's name came last in the text and may be cut off. Without Patroni, members are updated in plan
        // order.
        let (step, _) = plan.active().find(|(at, step)| {
            step.members().next().is_some()
                && matches!(labels.units.get(*at), Some(StepState::Untouched | StepState::Updating))
        })?;
        ChangeRisk::WithoutPatroni(step)
    } else if let Some((host, _)) = open.text.split_once(" no longer runs tasks") {
        ChangeRisk::AbsentHost(host.to_owned())
    } else {
        ChangeRisk::OtherChange(named_change(&open.text)?)
    };
    Some(OpenQuestion { concern: Some(concern), ..open })
}

fn named_change(text: &str) -> Option<ChangeId> {
    Some(text.strip_prefix("change ")?.split_once(" of ")?.0.into())
}

impl Plan {
    /// True if the plan already has a warning that the concurrent change `change` affects the same tasks.
    pub fn warns_of(&self, change: &ChangeId) -> bool {
        if !self.concurrent.is_empty() {
            return self.concurrent.contains(change);
        }
        let mut warnings = self.findings.iter().filter(|finding| finding.is(Code::ConcurrentChange));
        warnings.any(|finding| named_change(&finding.message).as_ref() == Some(change))
    }
}

impl ChangeTicket {
    /// True if the change may be of the given kind, such as `rollback`. If the ticket has no kind label, the summary is
    /// searched for `kind`.
    fn may_be(&self, kind: &str) -> bool {
        self.labels.kind().map_or_else(|| self.labels.summary.contains(kind), |own| own == kind)
    }

    pub(crate) fn may_be_rollback(&self) -> bool {
        // Earlier versions labelled the restore of a release as a deploy.
        self.may_be("rollback") || self.labels.summary.starts_with("restore release ")
    }

    pub(crate) fn may_be_deploy(&self) -> bool {
        self.labels.kind().is_none_or(|kind| matches!(kind, "pin" | "rollback"))
    }

    pub(crate) fn may_be_drain(&self) -> bool {
        self.group() == Some(GroupKey::nodes()) && self.may_be("drain")
    }
}
