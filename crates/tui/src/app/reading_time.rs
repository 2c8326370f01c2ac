//! Prevents a plan or a question from being confirmed before the operator could have read it.
//!
//! Keys that arrive sooner were probably meant for something else. For example, the operator may type a word on the
//! main screen in the belief that the filter is open.

use std::time::Duration;

use pinnace_core::admission::Freshness;
use pinnace_core::time::Time;

use crate::app::stack::OpenScreen;
use crate::app::{Dialog, State};
use crate::screens::plan::PlanState;

/// The time that a plan or a question must be on the screen, with no key pressed, before it can be confirmed.
const LEAST: Duration = Duration::from_millis(500);

/// Tracks how long the current plan and the current question have been on the screen.
#[derive(Clone, Debug, Default)]
pub struct ReadingTime {
    plan: Option<ShownSubject>,
    question: Option<ShownSubject>,
}

/// Identifies a plan or question on the screen. `since` is when it appeared, or when the last premature key was
/// pressed.
#[derive(Clone, Debug)]
struct ShownSubject {
    id: String,
    since: Time,
}

impl ReadingTime {
    /// Restarts the reading time after a key press, unless the time has already elapsed.
    pub(super) fn note_key(&mut self, now: Time) {
        let subjects = [&mut self.plan, &mut self.question].into_iter().flatten();
        for subject in subjects.filter(|subject| now.since(subject.since) < LEAST) {
            subject.since = now;
        }
    }
}

/// Restarts the reading time if a different plan or question has appeared on the screen. The operator cannot confirm
/// either until that time has passed.
pub(super) fn after_message(state: &mut State) {
    let question = match &state.modal {
        Some(Dialog::Ask(question)) => Some(format!("{} {}", question.title, question.lines.join(" "))),
        _ => None,
    };
    let plan = state.screens.iter().rev().find_map(|screen| match screen {
        OpenScreen::Plan(plan) => Some(id_of(plan)),
        _ => None,
    });
    // A plan that was read stays read below another screen, but a covered plan cannot start its reading time.
    let is_on_top = matches!(state.screens.last(), Some(OpenScreen::Plan(_)));
    note(&mut state.reading_time.question, question, true, state.model.now);
    note(&mut state.reading_time.plan, plan.flatten(), is_on_top, state.model.now);
}

fn note(shown: &mut Option<ShownSubject>, id: Option<String>, is_on_top: bool, now: Time) {
    if shown.as_ref().map(|shown| &shown.id) != id.as_ref() {
        *shown = id.filter(|_| is_on_top).map(|id| ShownSubject { id, since: now });
    }
}

/// Returns a string that changes whenever the displayed plans change. Returns `None` while any plan is incomplete.
fn id_of(screen: &PlanState) -> Option<String> {
    let id = |plan: &PlanState| {
        let findings = plan.shown.plan.findings.len();
        (plan.fresh != Freshness::Incomplete).then(|| format!("{} {findings} ", plan.shown.plan.id))
    };
    screen.each().map(id).collect()
}

/// Returns the earliest time at which the displayed question or plan can be confirmed. Returns `None` if there is no
/// need to wait.
pub fn ends_at(state: &State) -> Option<Time> {
    let subject = match (&state.modal, state.screens.last()) {
        (Some(Dialog::Ask(_)), _) => state.reading_time.question.as_ref(),
        (None, Some(OpenScreen::Plan(_))) => state.reading_time.plan.as_ref(),
        _ => None,
    };
    let subject = subject.filter(|subject| state.model.now.since(subject.since) < LEAST)?;
    Some(Time(subject.since.0 + i64::try_from(LEAST.as_millis()).unwrap_or_default()))
}
