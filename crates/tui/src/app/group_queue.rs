//! The changes of one action on several groups, one after another: the next begins only after the one before ended well.
//! The groups may be of different clusters. They wait in this console alone; without it, the rest is not applied.
//!
//! Each group has a change of its own, because a change is an entry in one swarm's journal: it has one owner and one way back, and no
//! cluster depends on another one.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use pinnace_core::admission::{Admitted, Freshness};
use pinnace_core::change::{ChangeState, ExecutionPolicy, Progress, Question, default_policy};
use pinnace_core::finding::Severity;
use pinnace_core::image::registry::FactQuery;
use pinnace_core::plan::{Plan, Target};
use pinnace_core::swarm::GroupKey;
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

/// The groups of one action that are changed one after another.
#[derive(Clone, Debug)]
pub struct GroupQueue {
    /// The cluster of the group whose change runs.
    cluster: ClusterId,
    /// The group whose change runs, and the id of its plan.
    current: (GroupKey, String),
    /// The number of groups whose changes began.
    begun: usize,
    /// The plans of the groups that wait.
    pub waiting: VecDeque<PlanState>,
    /// The plans of all groups, for the table of each change.
    batch: Arc<[(ClusterId, Plan)]>,
    /// Set once the operator stopped the change that runs.
    is_stopped: bool,
}

/// The next step of a queue.
enum QueueStep {
    /// The change runs, or the next plan is compared with the swarm.
    Wait,
    /// The next plan can be applied.
    Begin(Admitted),
    /// All groups are changed.
    End,
    /// The rest is not applied, for this reason.
    GiveUp(String),
}

impl GroupQueue {
    /// Names the groups that wait.
    fn names(&self, state: &State) -> String {
        self.waiting
            .iter()
            .map(|plan| state.model.name_of(plan.cluster, plan.goal.group()))
            .collect::<Vec<_>>()
            .join(", ")
    }

    fn is_current(&self, change: &LocalChange) -> bool {
        change.plan.group == self.current.0 && change.plan.id == self.current.1
    }

    fn step(&mut self, state: &State) -> QueueStep {
        let one = &state.model.clusters[self.cluster];
        let name = state.model.name_of(self.cluster, &self.current.0);
        let Some(change) = one.local_changes.iter().rev().find(|change| self.is_current(change)) else {
            return QueueStep::GiveUp(format!("the change of {name} is not known any more"));
        };
        match (&change.stage, &change.progress.ended) {
            (ChangeStage::Refused { why, .. }, _) => {
                return QueueStep::GiveUp(format!("the change of {name} did not start: {why}"));
            }
            (ChangeStage::Over { .. }, Some((ChangeState::Done, _))) => {}
            (ChangeStage::Over { .. }, Some((outcome, _))) => {
                return QueueStep::GiveUp(format!("the change of {name} ended: {}", outcome.label()));
            }
            (ChangeStage::Over { .. }, None) => {
                return QueueStep::GiveUp(format!("the change of {name} is unfinished"));
            }
            (stage, _) => {
                self.is_stopped |= matches!(stage, ChangeStage::Running { stop, .. } if *stop != StopRequest::No);
                return QueueStep::Wait;
            }
        }
        let Some(next) = self.waiting.front_mut() else { return QueueStep::End };
        if self.is_stopped {
            return QueueStep::GiveUp(format!("you stopped after {name}"));
        }
        if next.stepping == PauseMode::On {
            return QueueStep::GiveUp(format!("paused after {name}, as you chose for each step"));
        }
        let one = &state.model.clusters[next.cluster];
        next.look(one, state.model.now);
        if next.fresh == Freshness::Checking || one.world.link == ConnectionState::Connecting {
            return QueueStep::Wait;
        }
        admitted(&state.model, next).map_or_else(QueueStep::GiveUp, QueueStep::Begin)
    }
}

/// Applies the plans: the first now, the others one after another.
pub(super) fn begin(state: &mut State, screen: PlanState, effects: &mut Vec<Effect>) {
    let batch: Arc<[_]> =
        screen.each().filter(|_| screen.has_others()).map(|plan| (plan.cluster, plan.shown.plan.clone())).collect();
    let mut plans = screen.into_applied();
    let Some(first) = plans.pop_front() else { return };
    let admitted = match admitted(&state.model, &first) {
        Ok(admitted) => admitted,
        Err(why) => return state.model.say(Severity::Warning, format!("not applied: {why}"), ""),
    };
    let queue = GroupQueue {
        cluster: first.cluster,
        current: id_of(&first),
        begun: 1,
        waiting: plans,
        batch,
        is_stopped: false,
    };
    let screen = apply(state, first, admitted, &queue, effects);
    // The way back from the new change leads past the ended one that it came from.
    let is_left = |screen: &OpenScreen| match screen {
        OpenScreen::Plan(_) | OpenScreen::Pins(_) | OpenScreen::Outdated(_) | OpenScreen::Chooser(_) => true,
        OpenScreen::Change(change) => shown(&state.model, change).is_some_and(|change| change.has_ended()),
        _ => false,
    };
    let left: Vec<bool> = state.screens.iter().map(is_left).collect();
    let mut left = left.into_iter();
    state.screens.retain(|_| !left.next().unwrap_or_default());
    state.push(screen);
    if !queue.waiting.is_empty() {
        state.queues.push(queue);
    }
}

fn id_of(plan: &PlanState) -> (GroupKey, String) {
    (plan.shown.plan.group.clone(), plan.shown.plan.id.clone())
}

/// Starts a plan as a change, and returns the change's screen. Its services lose their marks.
fn apply(
    state: &mut State,
    screen: PlanState,
    admitted: Admitted,
    queue: &GroupQueue,
    effects: &mut Vec<Effect>,
) -> OpenScreen {
    let (cluster, plan) = (screen.cluster, screen.shown.plan);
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
    let (group, id) = (plan.group.clone(), ChangeKey::Plan(plan.id.clone()));
    effects.push(Effect::Execute { cluster, admitted, mode });
    OpenScreen::Change(ChangeScreenState { batch: queue.batch.clone(), ..ChangeScreenState::new(cluster, group, id) })
}

/// Begins the changes of the groups whose turn has come.
pub(super) fn advance(state: &mut State, effects: &mut Vec<Effect>) {
    for mut queue in std::mem::take(&mut state.queues) {
        match queue.step(state) {
            QueueStep::Wait => state.queues.push(queue),
            QueueStep::End => {
                state.model.say(Severity::Info, format!("the changes of all {} groups succeeded", queue.begun), "");
            }
            QueueStep::GiveUp(why) if queue.waiting.is_empty() => drop(why),
            QueueStep::GiveUp(why) => {
                let hint = "plan them again: their services are still marked, unless you cleared the marks";
                // The reason must not be out of sight behind many names.
                let names = match queue.waiting.front().filter(|_| queue.waiting.len() > 2) {
                    Some(next) => {
                        let name = state.model.name_of(next.cluster, next.goal.group());
                        format!("{name} and {} more groups", queue.waiting.len() - 1)
                    }
                    None => queue.names(state),
                };
                state.model.say(Severity::Warning, format!("not applied to {names}: {why}"), hint);
                // The next key removes that message, and the outcome of the last change must not stand for all.
                let mut changes = state.model.clusters[queue.cluster].local_changes.iter_mut().rev();
                if let Some(change) = changes.find(|change| queue.is_current(change)) {
                    change.not_applied = Some(format!("{names}: {why}"));
                }
            }
            QueueStep::Begin(admitted) => {
                let Some(next) = queue.waiting.pop_front() else { continue };
                let (cluster, (group, _)) = (queue.cluster, std::mem::replace(&mut queue.current, id_of(&next)));
                (queue.cluster, queue.begun) = (next.cluster, queue.begun + 1);
                let screen = apply(state, next, admitted, &queue, effects);
                // Who watches the changes sees the next one; who left them stays where he is.
                let is_watched = |top: &&mut OpenScreen| matches!(top, OpenScreen::Change(top) if top.cluster == cluster && top.group == group);
                if let Some(top) = state.screens.last_mut().filter(is_watched) {
                    *top = screen;
                }
                state.queues.push(queue);
            }
        }
    }
}

/// Returns the queries to a cluster that must be answered before the next group's turn.
pub(super) fn queries(state: &State, cluster: ClusterId) -> BTreeSet<FactQuery> {
    let next = state.queues.iter().filter_map(|queue| queue.waiting.front());
    next.filter(|plan| plan.cluster == cluster).flat_map(|plan| plan.queries().clone()).collect()
}

/// Describes the groups that would not be changed if the console ended now; `None` without any.
pub(super) fn left_by_quitting(state: &State) -> Option<String> {
    let waiting = state.queues.iter().filter(|queue| !queue.waiting.is_empty());
    let names: Vec<String> = waiting.map(|queue| queue.names(state)).collect();
    (!names.is_empty()).then(|| format!("The plans of other groups would not be applied: {}.", names.join(", ")))
}

/// Returns the lines of the question before quitting, after the one about the running change.
pub(super) fn lines_before_quitting(state: &State, change: String) -> Vec<String> {
    let left = left_by_quitting(state);
    if left.as_ref() == Some(&change) {
        return vec![change];
    }
    let first = if is_unit_in_work(&state.model) { "pinnace finishes the current step first. " } else { "" };
    let resume = format!("{first}Any manager can resume the change later.");
    [change, resume].into_iter().chain(left).collect()
}

/// Returns whether a running change has a step that has not ended: while it waits for an answer, only one that is stuck.
fn is_unit_in_work(model: &Model) -> bool {
    at_work(model).any(|(_, local)| matches!(local.progress.asking, None | Some(Question::Stuck { .. })))
}
