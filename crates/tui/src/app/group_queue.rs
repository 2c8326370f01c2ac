//! Applies several plans one after another, for an action that covers several groups or clusters.
//!
//! The [`Queue`] exists only in this console, so plans that have not started are dropped when the console exits.
//! `begin` starts the first plan, and `advance` starts the others.

use std::collections::BTreeSet;
use std::sync::Arc;

use pinnace_core::admission::{Admitted, Freshness};
use pinnace_core::change::{ChangeState, ExecutionPolicy, Progress, Question, default_policy};
use pinnace_core::finding::Severity;
use pinnace_core::image::registry::FactQuery;
use pinnace_core::plan::{Plan, Target};
use pinnace_core::planner::plan;
use pinnace_core::queue::{Fate, Queue, QueueEntry};
use pinnace_core::report::outcome::Verdict;
use pinnace_core::world::ConnectionState;

use crate::app::State;
use crate::app::stack::OpenScreen;
use crate::model::Model;
use crate::model::changes::{ChangeKey, ChangeStage, LocalChange, PauseMode, StopRequest};
use crate::model::clusters::{ClusterId, at_work};
use crate::msg::Effect;
use crate::screens::change::{ChangeScreenState, shown};
use crate::screens::plan::PlanState;
use crate::screens::plan::readiness::admitted;

#[derive(Clone, Debug)]
pub struct GroupQueue {
    queue: Queue,
    /// The plan screen for each queue entry, which holds the operator's options and confirmations.
    screens: Vec<PlanState>,
    /// The index of the most recently started plan.
    current: usize,
    /// All plans that the plan screen showed, so that the change screen can list them together.
    batch: Vec<(ClusterId, Plan)>,
    /// True once the operator has asked to stop the running change.
    is_stopped: bool,
}

impl GroupQueue {
    fn waiting(&self) -> impl Iterator<Item = &QueueEntry> {
        self.queue.entries().iter().filter(|entry| entry.fate == Fate::Waits)
    }

    fn is_current(&self, change: &LocalChange) -> bool {
        let plan = &self.queue.entries()[self.current].plan;
        change.plan.group == plan.group && change.plan.id == plan.id
    }

    /// Updates the queue if the running change has ended. Returns true if no change is running.
    fn note_end(&mut self, model: &Model) -> bool {
        let Some(at) = self.queue.running() else { return true };
        let name = self.queue.entries()[at].name();
        let changes = &model.clusters[self.screens[at].cluster].local_changes;
        let Some(change) = changes.iter().rev().find(|change| self.is_current(change)) else {
            self.queue.refuse(at, "the console lost track of the change".to_owned());
            return true;
        };
        match &change.stage {
            ChangeStage::Refused { why, .. } => self.queue.refuse(at, why.clone()),
            ChangeStage::Over { .. } => {
                self.queue.end(at, &change.progress, change.progress.ended.as_ref().map(|(state, _)| *state));
            }
            stage => {
                self.is_stopped |= matches!(stage, ChangeStage::Running { stop, .. } if *stop != StopRequest::No);
                return false;
            }
        }
        if self.is_stopped {
            self.queue.stop(format!("you stopped after {name}"));
        } else if self.screens[at].stepping == PauseMode::On {
            self.queue.stop(format!("paused after {name}, because you chose to pause after each step"));
        }
        true
    }

    /// Checks that a queued plan is still up to date and may be applied. Returns `None` while the data for that check
    /// is still loading.
    fn admit(&mut self, at: usize, model: &Model) -> Option<Result<Admitted, String>> {
        let screen = &mut self.screens[at];
        let cluster_state = &model.clusters[screen.cluster];
        // Wait until our copy of the journal shows the end of the group's previous change.
        let is_own =
            |change: &&LocalChange| change.plan.group == *screen.goal.group() && change.progress.ended.is_some();
        let ended = cluster_state
            .local_changes
            .iter()
            .rfind(is_own)
            .filter(|_| cluster_state.world.link == ConnectionState::Live);
        let is_behind = ended.is_some_and(|change| {
            let newest = cluster_state.world.history(screen.goal.group()).newest().map(|entry| &entry.ticket);
            newest.is_none_or(|ticket| (ticket.seq, ticket.labels.state.is_terminal()) < (change.plan.parent + 1, true))
        });
        if is_behind || cluster_state.world.link == ConnectionState::Connecting {
            return None;
        }
        let again = plan(&screen.goal, &screen.options, &cluster_state.world, &cluster_state.facts, model.now);
        screen.second.clone_from(&again.wants);
        screen.fresh = self.queue.freshness(at, &again, &cluster_state.world);
        match &screen.fresh {
            Freshness::Checking => return None,
            Freshness::Stale(why) if again.plan.refresh => return Some(Err(why.clone())),
            Freshness::UpToDate if again.plan.refresh => screen.shown = again,
            _ => {}
        }
        screen.shown.plan.refresh_waiting = self.queue.waiting_after(at);
        Some(admitted(model, screen))
    }

    /// Starts to apply the queued plan at index `at`, and returns the screen that shows its progress. Also clears the
    /// operator's marks from the rows of the plan's services and nodes.
    fn apply(
        &mut self,
        at: usize,
        state: &mut State,
        admitted: Admitted,
        effects: &mut Vec<Effect>,
    ) -> ChangeScreenState {
        let screen = &self.screens[at];
        let (cluster, plan) = (screen.cluster, screen.shown.plan.clone());
        let was_shown =
            |(own, shown): &(ClusterId, Plan)| *own == cluster && shown.id == self.queue.entries()[at].plan.id;
        let place = self.batch.iter().position(was_shown).unwrap_or(0);
        if let Some((_, shown)) = self.batch.get_mut(place) {
            shown.clone_from(&plan);
        }
        self.queue.begin(at, plan.clone());
        self.current = at;

        let mode = ExecutionPolicy { step: screen.stepping == PauseMode::On, ..default_policy(&plan.group, true) };
        let progress = Progress::new(plan.steps.len());
        let keeps_draft = !state.screens.iter().any(|screen| matches!(screen, OpenScreen::Pins(_)));
        let local = LocalChange::new(Box::new(plan.clone()), ChangeStage::Claiming, progress, state.model.now);
        state.model.clusters[cluster].begin(LocalChange { keeps_draft, ..local });
        let marks = &mut state.fleet.list_mut(cluster, state.model.active).marks;
        for unit in &plan.steps {
            match unit.target() {
                Target::Service(id) => drop(marks.services.remove(id)),
                Target::Node(id) => drop(marks.nodes.remove(id)),
                Target::Nothing => {}
            }
        }
        effects.push(Effect::Execute { cluster, admitted, mode });
        let screen = ChangeScreenState::new(cluster, plan.group, ChangeKey::Plan(plan.id));
        ChangeScreenState { batch: Arc::from(self.batch.clone()), place, ..screen }
    }

    /// Shows a notice about how the queue of plans ended. The next key press clears the notice, so any lines that must
    /// stay visible are also stored with the queue's last change.
    fn report(&self, model: &mut Model) {
        let entries = self.queue.entries();
        let (severity, text, hint, lines) = if entries[0].plan.refresh || self.screens[0].goal.undoes_refresh() {
            let severity = if self.queue.verdict() == Verdict::Done { Severity::Info } else { Severity::Warning };
            let unfinished = entries.iter().filter(|entry| !entry.describe().is_empty());
            let mut lines: Vec<_> = unfinished
                .map(|entry| (Severity::Warning, format!("{}: {}", entry.name(), entry.describe())))
                .collect();
            lines.insert(0, (severity, format!("Refresh: {}.", self.queue.summary())));
            (severity, format!("refresh: {}", self.queue.summary()), "", lines)
        } else if let Some(why) = self.queue.why_stopped() {
            let left: Vec<String> = entries[self.current + 1..].iter().map(QueueEntry::name).collect();
            // Shorten the list, so that the names do not push the reason off the screen.
            let names = if left.len() > 2 {
                format!("{} and {} more groups", left[0], left.len() - 1)
            } else {
                left.join(", ")
            };
            let hint = "plan them again: their services are still marked, unless you cleared the marks";
            let line = (Severity::Warning, format!("Not applied to {names}: {why}."));
            (Severity::Warning, format!("not applied to {names}: {why}"), hint, vec![line])
        } else if self.is_all_done(model) {
            (Severity::Info, format!("the changes of all {} groups succeeded", entries.len()), "", Vec::new())
        } else {
            return;
        };
        model.say(severity, text, hint);
        let mut changes = model.clusters[self.screens[self.current].cluster].local_changes.iter_mut().rev();
        if let Some(change) = changes.find(|change| self.is_current(change)) {
            change.queue_end = lines;
        }
    }

    /// True if all changes succeeded. Only the last change is checked, because an earlier failure would have stopped
    /// the queue.
    fn is_all_done(&self, model: &Model) -> bool {
        let mut changes = model.clusters[self.screens[self.current].cluster].local_changes.iter().rev();
        let last = changes.find(|change| self.is_current(change)).and_then(|change| change.progress.ended.as_ref());
        last.is_some_and(|(state, _)| *state == ChangeState::Done)
    }
}

/// Starts the first plan of the plan screen, and queues the others.
pub(super) fn begin(state: &mut State, screen: PlanState, effects: &mut Vec<Effect>) {
    let batch =
        screen.each().filter(|_| screen.has_others()).map(|plan| (plan.cluster, plan.shown.plan.clone())).collect();
    let mut screens = screen.into_applied();
    let mut queue = Queue::default();
    for screen in &screens {
        queue.push(
            state.model.name_of(screen.cluster, screen.goal.group()),
            Some(&screen.goal),
            screen.shown.plan.clone(),
        );
    }
    let Some(first) = screens.first_mut() else { return };
    first.shown.plan.refresh_waiting = queue.waiting_after(0);
    let admitted = match admitted(&state.model, first) {
        Ok(admitted) => admitted,
        Err(why) => return state.model.say(Severity::Warning, format!("not applied: {why}"), ""),
    };
    let mut queue = GroupQueue { queue, screens, current: 0, batch, is_stopped: false };
    let screen = queue.apply(0, state, admitted, effects);
    // Close the screens that led here, so that going back skips the plan and any ended change.
    let is_left = |screen: &OpenScreen| match screen {
        OpenScreen::Plan(_) | OpenScreen::Pins(_) | OpenScreen::Outdated(_) | OpenScreen::Chooser(_) => true,
        OpenScreen::Change(change) => shown(&state.model, change).is_some_and(|change| change.has_ended()),
        _ => false,
    };
    let left: Vec<bool> = state.screens.iter().map(is_left).collect();
    let mut left = left.into_iter();
    state.screens.retain(|_| !left.next().unwrap_or_default());
    state.push(OpenScreen::Change(screen));
    if queue.screens.len() > 1 {
        state.queues.push(queue);
    }
}

/// Starts the next plan of each queue whose current change has ended.
pub(super) fn advance(state: &mut State, effects: &mut Vec<Effect>) {
    'queues: for mut queue in std::mem::take(&mut state.queues) {
        while queue.note_end(&state.model) {
            let Some(at) = queue.queue.next_turn() else {
                queue.report(&mut state.model);
                continue 'queues;
            };
            match queue.admit(at, &state.model) {
                None => break,
                Some(Err(why)) => queue.queue.refuse(at, why),
                Some(Ok(admitted)) => {
                    let before = &queue.screens[queue.current];
                    let (cluster, group) = (before.cluster, before.goal.group().clone());
                    let screen = queue.apply(at, state, admitted, effects);
                    // The change screen switches to the next change, even while a log covers it. A closed screen is not
                    // reopened.
                    let shown = state.screens.iter_mut().find_map(|screen| match screen {
                        OpenScreen::Change(shown) if shown.cluster == cluster && shown.group == group => Some(shown),
                        _ => None,
                    });
                    if let Some(shown) = shown {
                        let chosen = shown.chosen.filter(|_| !shown.batch.is_empty());
                        *shown = ChangeScreenState { chosen, ..screen };
                    }
                }
            }
        }
        state.queues.push(queue);
    }
}

/// Returns the queries that a cluster must answer before the next queued plan can start.
pub(super) fn queries(state: &State, cluster: ClusterId) -> BTreeSet<FactQuery> {
    let next = state.queues.iter().filter_map(|queue| Some(&queue.screens[queue.queue.next_turn()?]));
    next.filter(|plan| plan.cluster == cluster).flat_map(|plan| plan.queries().clone()).collect()
}

/// Describes the queued plans that quitting would drop. Returns `None` if no plan is waiting.
pub(super) fn left_by_quitting(state: &State) -> Option<String> {
    let waiting: Vec<&QueueEntry> = state.queues.iter().flat_map(GroupQueue::waiting).collect();
    let what = if waiting.first()?.plan.refresh { "The other updates" } else { "The remaining plans" };
    let names: Vec<String> = waiting.into_iter().map(QueueEntry::name).collect();
    Some(format!("{what} would not be applied: {}.", names.join(", ")))
}

/// Returns the text of the quit confirmation. `change` is the first line, and describes what quitting would interrupt.
pub(super) fn lines_before_quitting(state: &State, change: String) -> Vec<String> {
    let left = left_by_quitting(state);
    if left.as_ref() == Some(&change) {
        return vec![change];
    }
    let first = if is_step_in_progress(&state.model) { "pinnace finishes the current step first. " } else { "" };
    let resume = format!("{first}You can resume the change later from any manager.");
    [change, resume].into_iter().chain(left).collect()
}

/// True if a running change is in the middle of a step. A change that is waiting for the operator's answer counts only
/// if the question is about a stuck step.
fn is_step_in_progress(model: &Model) -> bool {
    at_work(model).any(|(_, local)| matches!(local.progress.asking, None | Some(Question::Stuck { .. })))
}
