//! The guided tour of the demo: tracks the completed steps, and draws the line with the next instruction.
//!
//! A step is complete when the operator has performed it, by any means. Reading an instruction never completes a step.

use pinnace_core::admission::Freshness;
use pinnace_core::finding::Severity;
use ratatui::Frame;
use ratatui::layout::Rect;

use crate::action::{Action, KeyContext};
use crate::app::stack::{OpenScreen, is_narrowed, leave_action};
use crate::app::{State, resolve};
use crate::config::StyleRole;
use crate::model::Model;
use crate::model::tour::TourStep;
use crate::model::unavailable::Unavailable;
use crate::screens::fleet::FocusedPane;
use crate::screens::fleet::rows::FleetRow;
use crate::screens::pins::PinsState;
use crate::screens::pins::text::EditedPins;
use crate::screens::plan::PlanState;
use crate::widgets::line_builder::{LineBuilder, draw};
use pinnace_pages::wrap::width;

/// The instruction that the tour currently shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TourInstruction {
    /// The key to press and its label, or `None` if there is no key to press.
    pub key: Option<(String, &'static str)>,
    /// The instruction, one sentence.
    pub text: String,
}

/// Hides the tour, or shows it again.
pub(super) fn toggle(model: &mut Model) {
    let Some(tour) = &mut model.tour else { return };
    tour.away = !tour.away;
    if tour.away {
        let key = model.key(model.focus.screen, Action::Tour);
        model.say(Severity::Info, "the tour is hidden", format!("press {key} to show it again"));
    }
}

/// Marks the tour steps that the operator has completed.
pub(super) fn advance(state: &mut State) {
    if state.model.tour.is_none() {
        return;
    }
    let done: Vec<TourStep> = TourStep::ALL.into_iter().filter(|step| is_done(state, *step)).collect();
    if let Some(tour) = &mut state.model.tour {
        tour.done.extend(done);
    }
}

fn is_done(state: &State, step: TourStep) -> bool {
    let any = |wanted: &dyn Fn(&OpenScreen) -> bool| state.screens.iter().any(wanted);
    let changes = || state.model.clusters.iter().flat_map(|(_, cluster)| &cluster.local_changes);
    let begun = || changes().filter(|change| change.change().is_some());
    match step {
        TourStep::Logs => any(&|screen| matches!(screen, OpenScreen::Logs(_))),
        TourStep::Plan => any(&|screen| matches!(screen, OpenScreen::Plan(_))),
        TourStep::Apply => changes().next().is_some(),
        TourStep::Watch => begun().any(|work| work.progress.ended.is_some()),
    }
}

/// Returns the next instruction, with the keys of the current keymap.
pub fn instruction(state: &State) -> Option<TourInstruction> {
    let tour = state.model.tour.as_ref()?;
    let Some(step) = tour.next() else {
        let (action, text) = match (state.model.all_clusters, state.screens.is_empty()) {
            (true, _) => (Action::Tour, "try anything; the demo changes nothing real"),
            (false, true) => (Action::AllClusters, "the other clusters have databases"),
            (false, false) => (leave_action(state), "there is more to fix in the list"),
        };
        return Some(TourInstruction { key: key(state, action), text: text.to_owned() });
    };
    if step == TourStep::Watch {
        return Some(TourInstruction { key: None, text: step.describe().to_owned() });
    }
    if let Some((action, key)) = ways(state, step).iter().find_map(|action| Some((*action, key(state, *action)?))) {
        let text = match action {
            Action::Acknowledge => "the plan has warnings: read them first",
            Action::Refresh => "the plan is out of date",
            Action::ClearFilter | Action::NextTrouble => "then choose a service with a problem",
            Action::Plan | Action::Rollback => "this opens a plan; nothing changes yet",

            _ => step.describe(),
        };
        return Some(TourInstruction { key: Some(key), text: text.to_owned() });
    }
    // The step is not possible here, so suggest leaving the editor or going back one screen.
    let out = [Action::LeaveEditor, leave_action(state)].into_iter().find_map(|action| key(state, action));
    let text = if out.is_some() { format!("then {}", onward(step)) } else { onward(step).to_owned() };
    Some(TourInstruction { key: out, text })
}

/// Returns the actions that lead toward a tour step from the current screen, the best first.
fn ways(state: &State, step: TourStep) -> &'static [Action] {
    let on_well = || !state.fleet.row().is_some_and(FleetRow::is_trouble);
    let is_stale = |plan: &PlanState| matches!(plan.fresh, Freshness::Stale(_));

    let edited = |pins: &PinsState| pins.text().is_some_and(EditedPins::is_edited);
    match (step, state.screens.last()) {
        (_, None) if state.fleet.pane != FocusedPane::Services => &[],
        (TourStep::Logs | TourStep::Plan, None) if on_well() => &[Action::NextTrouble, Action::ClearFilter],
        (TourStep::Logs, _) => &[Action::Logs],
        (TourStep::Plan | TourStep::Apply, Some(OpenScreen::Pins(pins))) if edited(pins) => &[Action::Plan],

        (TourStep::Apply, Some(OpenScreen::Plan(plan))) if is_stale(plan) => &[Action::Refresh],
        (TourStep::Apply, Some(OpenScreen::Plan(_))) => &[Action::Apply, Action::Acknowledge],
        (TourStep::Plan | TourStep::Apply, None | Some(OpenScreen::Pins(_) | OpenScreen::Service(_))) => {
            &[Action::Rollback]
        }

        _ => &[],
    }
}

fn onward(step: TourStep) -> &'static str {
    match step {
        TourStep::Logs => "read the log of a service with a problem",
        TourStep::Plan => "open a plan",
        TourStep::Apply | TourStep::Watch => "apply a plan",
    }
}

/// Returns the key and the label of an action, or `None` if the action is unavailable or has no key.
fn key(state: &State, action: Action) -> Option<(String, &'static str)> {
    let context = state.context();
    if action == Action::Back && context == KeyContext::Fleet {
        return None;
    }
    // A plan that has just appeared can be applied in a moment.
    if !matches!(resolve(state, action), Ok(_) | Err(Unavailable::ShownJustNow)) {
        return None;
    }
    let keys = state.model.config.keymap.keys_for(context, action)?;
    let leaves = action == Action::ClearFilter && !state.screens.is_empty() && !is_narrowed(state);
    Some((keys.to_string(), if leaves { Action::Back.label() } else { action.label() }))
}

/// Draws the tour's line. Does nothing outside the demo.
pub fn view(frame: &mut Frame<'_>, area: Rect, state: &State) {
    let (Some(tour), Some(text)) = (&state.model.tour, instruction(state)) else { return };
    let room = usize::from(area.width);
    let mut pen = LineBuilder::new(state.model.theme(), room);
    let step = tour.next().and_then(|next| TourStep::ALL.iter().position(|step| *step == next));
    let progress = step.map_or("done".to_owned(), |at| format!("{}/{}", at + 1, TourStep::ALL.len()));
    pen.gap(1).put(StyleRole::Accent, &format!("Tour {progress}")).gap(2);
    if let Some((key, label)) = &text.key {
        pen.put(StyleRole::Key, key).put(StyleRole::KeyLabel, &format!(" {label}: "));
    }
    pen.put(StyleRole::Text, &text.text);

    let key = state.model.config.keymap.keys_for(state.context(), Action::Tour);
    if let Some(hides) = key.map(|key| format!("{key} hides it")).filter(|hides| width(hides) + 3 <= pen.room()) {
        pen.until(room - width(&hides) - 1).put(StyleRole::Dim, &hides);
    }
    draw(frame, area, 0, &pen.line());
}
