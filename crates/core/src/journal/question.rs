//! Stores a change's open question, and the answers given so far, in its ticket.

use std::collections::BTreeSet;

use super::{ChangeTicket, TicketContent, sentences};
use crate::change::{ChangeRisk, OpenQuestion, Question};
use crate::plan::{Plan, StepState};

const QUESTION: &str = "pinnace.question";
const ANSWERED: &str = "pinnace.answered";

impl TicketContent {
    pub fn question(&self) -> Option<OpenQuestion> {
        self.json(QUESTION).or_else(|| sentences::question(self))
    }

    /// Stores or clears the change's open question. The change's stored summary becomes the question's text, or
    /// `summary` if no question is open.
    pub fn set_question(&mut self, open: Option<OpenQuestion>, summary: String) {
        self.summary = open.as_ref().map_or(summary, |open| format!("waits for an answer: {}", open.text));
        self.set_json(QUESTION, open);
    }

    /// Returns the open question if it asks the operator to accept a `ChangeRisk`, such as a conflicting change or an
    /// absent node.
    pub fn halt(&self, plan: &Plan) -> Option<OpenQuestion> {
        self.json(QUESTION).or_else(|| sentences::halt(self, plan)).filter(|open| open.concern.is_some())
    }

    pub fn answered(&self) -> BTreeSet<ChangeRisk> {
        self.json(ANSWERED).unwrap_or_default()
    }

    pub fn set_answered(&mut self, concerns: &BTreeSet<ChangeRisk>) {
        self.set_json(ANSWERED, (!concerns.is_empty()).then_some(concerns));
    }
}

impl ChangeTicket {
    /// Returns the index of the step that is held after its canary, if the change is waiting for a decision about that
    /// step. Any operator may make the decision, whether or not the change's owner is alive.
    pub fn held_unit(&self) -> Option<usize> {
        let labels = &self.labels;
        let Question::Held { unit } = labels.question()?.question else { return None };
        let stands = labels.units.get(unit) == Some(&StepState::Updating) && labels.hold(unit).stands();
        (stands && !labels.state.is_terminal()).then_some(unit)
    }
}
