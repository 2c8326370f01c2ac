//! The change screen, which follows a plan that is being applied, was left unfinished, or has ended.
//!
//! Start at [`ChangeScreenState`] for the keys, and at [`shown`] for the data, which comes from this console or from
//! the journal. An *order* is an operator's command to a change, such as continue or roll back. An order to an
//! unfinished change that does not run in this console takes the change over.
//!
//! `batch.rs` handles several plans that were applied together, and `view.rs` draws the screen. The layout is shared
//! with the plan screen, in `widgets/change_page.rs`.

mod batch;
mod view;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use pinnace_core::admission::{Consent, Request, admit};
use pinnace_core::change::{
    ChangeState, ExecutionPolicy, OperatorCommand, Progress, Question, StepProgress, TaskLine, default_policy,
};
use pinnace_core::diagnosis::cause;
use pinnace_core::diagnosis::spread::UnevenSpread;
use pinnace_core::finding::{Code, Finding, Severity};
use pinnace_core::history::failed_here;
use pinnace_core::image::registry::FactQuery;
use pinnace_core::journal::{ChangeEntry, GroupHistory};
use pinnace_core::plan::{NodeAction, Plan, Scope, Step, StepAction, StepState, Values};
use pinnace_core::reference::image_at;
use pinnace_core::refresh::{self, RefreshUndo};
use pinnace_core::rollout::{CommandContext, contradicted, edited_by_others, has_effect, offer};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, GroupKind, Task};
use pinnace_core::text::problem::Problem;
use pinnace_core::text::problem::not_started;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::{Time, age};
use ratatui::Frame;

use crate::action::{Action, KeyContext};
use crate::clipboard::copy;
use crate::model::Model;
use crate::model::changes::{ChangeKey, ChangeStage, FailedTaskLog, LocalChange, StopRequest, find, runs_unattended};
use crate::model::clusters::ClusterId;
use crate::model::selection::{FixSource, Selection};
use crate::model::unavailable::Unavailable;
use crate::motion;
use crate::msg::{Effect, Msg};
use crate::prompts::{ActionToConfirm, Confirmation, FooterInputPurpose, LiveContent, TextDialog};
use crate::screens::commands::{self, NO_RETURN};
use crate::screens::{ActionOutcome, Click, Intent, Resolution, Screen, ScreenNews, local_if, resolve_common};
use crate::widgets::change_page::charted_group;
use crate::widgets::step_table::StepPlace;
use crate::widgets::{hint, step_table};
use pinnace_pages::plan::summary::has_nothing_to_undo;

#[derive(Clone, Debug)]
pub struct ChangeScreenState {
    pub cluster: ClusterId,
    pub group: GroupKey,
    pub id: ChangeKey,
    /// The row that the operator selected, in any plan of the batch. With `None`, the cursor follows the step that
    /// needs attention.
    pub(crate) chosen: Option<StepPlace>,
    /// The log of the first task that failed in the selected step.
    pub failed: Option<FailedTaskLog>,
    /// The operator's reason for taking the change over; may be empty.
    pub why: String,
    /// The cluster name that the operator typed to confirm a takeover on a protected cluster.
    pub(crate) named: Option<String>,
    /// All plans that were applied together with this change's plan, in order. Empty if the plan was applied alone.
    pub(crate) batch: Arc<[(ClusterId, Plan)]>,
    /// The index of this change's plan in `batch`.
    pub(crate) place: usize,
}

impl ChangeScreenState {
    pub(crate) fn new(cluster: ClusterId, group: GroupKey, id: ChangeKey) -> Self {
        Self {
            cluster,
            group,
            id,
            chosen: None,
            failed: None,
            why: String::new(),
            named: None,
            batch: Arc::default(),
            place: 0,
        }
    }

    /// Returns the newest starting or running task of the selected step, while this console is carrying out that step.
    fn new_task<'a>(&self, seen: &'a ShownChange<'_>) -> Option<&'a TaskLine> {
        let step = seen.progress.steps.get(self.selected_step(seen)?)?;
        let is_moving = seen.is_running() && step.ended.is_none() && seen.progress.asking.is_none();
        let is_up = |task: &&TaskLine| {
            task.fresh && task.service.is_empty() && matches!(task.state.as_str(), "starting" | "running")
        };
        step.tasks.iter().filter(is_up).max_by_key(|task| task.since).filter(|_| is_moving)
    }

    /// Returns the selection within the screen's own change, ignoring the other plans of the batch.
    fn own_selection<'a>(&self, model: &'a Model) -> Selection<'a> {
        let shown = shown(model, self);
        let cluster_state = &model.clusters[self.cluster];
        let missing = if shown.is_none() { Unavailable::Reading } else { Unavailable::NoService };
        let mut selection = Selection::new(self.cluster, missing).with_group(&self.group).with_scope(Scope::Group);
        selection.change = match &self.id {
            ChangeKey::Change(change) => Some(change.clone()),
            ChangeKey::Plan(_) => None,
        };
        selection.fix = match &shown {
            Some(seen) if seen.progress.ended.as_ref().is_some_and(|(ended, _)| *ended != ChangeState::Done) => {
                Err(Unavailable::NotDone)
            }
            seen => seen.as_ref().and_then(|seen| seen.plan).map(FixSource::Plan).ok_or(Unavailable::Reading),
        };
        let Some((seen, plan)) = shown.as_ref().and_then(|seen| Some((seen, seen.plan?))) else { return selection };
        match self.selected_step(seen).and_then(|at| plan.steps.get(at)) {
            Some(step) => selection.with_step(cluster_state, step).with_image_after(plan, step),
            None => selection,
        }
    }

    /// Builds the request for permission to take over an unfinished change with the command `order`. Returns `None` if
    /// the change has ended, runs in this console, or its plan has not been read.
    pub(crate) fn takeover<'a>(&'a self, seen: &'a ShownChange<'a>, order: OperatorCommand) -> Option<Request<'a>> {
        let ChangeKey::Change(change) = &self.id else { return None };
        seen.is_left_open().then_some(Request::TakeOver { change, plan: seen.plan?, progress: &seen.progress, order })
    }

    /// Returns the operator's consent to a takeover. Warnings count as acknowledged, because every takeover is
    /// confirmed in a dialog that names the risks.
    pub(crate) fn consent(&self) -> Consent {
        Consent { warnings: true, cluster: self.named.clone(), reason: self.why.clone(), ..Consent::default() }
    }

    /// Decides whether an operator's command is sent to the change at once, needs confirmation, or is unavailable. A
    /// command needs confirmation if it skips a failure, takes the change over, undoes a rollback or may lose data.
    fn resolve_order(&self, model: &Model, action: Action, order: OperatorCommand) -> Resolution {
        if action != Action::ResumeRollBack {
            check_order(model, self, order)?;
        }
        let seen = shown(model, self).ok_or(Unavailable::NotHere)?;
        if seen.is_newer() {
            return Err(Unavailable::Obstacle(NEWER.to_owned()));
        }
        let risks_data = || seen.plan.is_some_and(|plan| !seen.progress.with_changed_data(plan).is_empty());
        let is_asked = seen.is_left_open()
            || match order {
                OperatorCommand::Continue => !matches!(
                    seen.progress.asking,
                    Some(Question::StepPause | Question::Stopped | Question::Held { .. })
                ),
                OperatorCommand::RollBack => seen.is_rollback() || risks_data(),
                _ => false,
            };
        Ok(if is_asked { Intent::Confirm(ActionToConfirm::OperatorCommand(order)) } else { Intent::Order(order) })
    }

    /// Returns when the batch of updates (a refresh) that includes this change began. Returns `None` while the change
    /// is running, and if the screen shows only one update, such as one that was opened from the history.
    fn finished_refresh(&self, seen: &ShownChange<'_>) -> Option<Time> {
        seen.plan.filter(|plan| plan.refresh && self.batch.len() > 1 && seen.has_ended()).map(refresh::began)
    }

    /// Returns the services that are unevenly spread over the nodes, if this change activated a node and has ended.
    fn uneven(&self, model: &Model) -> Option<UnevenSpread> {
        let plan = shown(model, self).filter(ShownChange::has_ended)?.plan?;
        let activates = plan.active().any(|(_, step)| step.node_action() == Some(NodeAction::Activate));
        activates.then(|| UnevenSpread::of(&model.clusters[self.cluster].world))?
    }

    /// True if the footer should list a command. While the change waits for a decision, a command is hidden if another
    /// command has the same effect. No command is listed for a change that another console is running and that needs no
    /// answer.
    fn offers(&self, model: &Model, order: OperatorCommand) -> bool {
        let seen = shown(model, self).filter(|seen| seen.is_left_open() || seen.progress.asking.is_some());
        // A change that another console is running needs no command, and the screen already names the keys.
        let is_elsewhere = |seen: &ShownChange<'_>| seen.is_left_open() && seen.entry.is_some_and(runs_unattended);
        seen.is_none_or(|seen| is_offered(order, &seen) && !is_elsewhere(&seen))
    }
}

/// The data that the change screen shows, combined from this console's own state and from the journal.
#[derive(Clone, Debug)]
pub struct ShownChange<'a> {
    /// The plan; `None` until the change's record is read.
    pub plan: Option<&'a Plan>,
    /// The progress: live if this console runs the change, else read from the journal.
    pub progress: Cow<'a, Progress>,
    /// How far this console has got with the change. `None` if the change belongs to another process and is known only
    /// from the journal.
    pub stage: Option<&'a ChangeStage>,
    /// The change's journal entry, or `None` until the entry is written.
    pub entry: Option<&'a ChangeEntry>,
    /// All changes of the group.
    pub history: &'a GroupHistory,
    /// The offset of local time, in seconds east of UTC.
    pub offset: i32,
    /// The indexes of the steps whose services another tool edited, either before the step began or after it ended.
    pub edited: BTreeSet<usize>,
    /// The indexes of the steps whose live services differ from the state in the journal. Empty while a process is
    /// running the change, because the observed services may then be older than the journal.
    pub contradicted: BTreeSet<usize>,
    /// Details that are not in the journal. `None` unless this console ran the change.
    pub local: Option<&'a LocalChange>,
}

impl ShownChange<'_> {
    /// Returns the index of the step that needs attention.
    ///
    /// The candidates, in order, are the step that a question is about, the step in progress, the first failed or
    /// superseded step, the first step with an unfinished phase, and the first active step.
    pub(crate) fn focus(&self) -> Option<usize> {
        if let Some(Question::Failed { unit } | Question::Superseded { unit } | Question::Stuck { unit }) =
            self.progress.asking
        {
            return Some(unit);
        }
        let at = |wanted: &dyn Fn(StepState) -> bool| self.progress.steps.iter().position(|unit| wanted(unit.state));
        at(&|state| matches!(state, StepState::Updating | StepState::RollingBack))
            .or_else(|| at(&|state| matches!(state, StepState::Failed | StepState::Superseded)))
            .or_else(|| self.progress.steps.iter().position(|unit| !unit.phases.is_empty() && unit.ended.is_none()))
            .or_else(|| self.plan.and_then(|plan| plan.active().next().map(|(at, _)| at)))
    }

    /// True if the step has updated its canary tasks, and waits for an operator to continue.
    fn is_held(&self, step: &StepProgress) -> bool {
        step.state == StepState::Updating
            && step.hold.stands()
            && (self.progress.asking.is_some() || self.is_left_open())
    }

    /// Returns a label to show in place of a step's recorded state, if that state would mislead. For example, an
    /// updating step is shown as `unknown` unless this console is watching the step.
    fn unusual_state(&self, step: &StepProgress) -> Option<&'static str> {
        match step.state {
            _ if self.is_held(step) => Some("held"),
            StepState::Updating | StepState::RollingBack if self.is_left_open() => Some("unknown"),
            StepState::Updating | StepState::RollingBack if self.has_ended() => Some("outcome unknown"),
            _ => step.is_too_early().then_some("too early"),
        }
    }

    /// Returns the step whose rolling update Docker will finish even if the change is stopped.
    pub(crate) fn unstoppable(&self) -> Option<&Step> {
        let is_rolling = |(at, step): &(usize, &Step)| {
            let Some(progress) = step.image().and(self.progress.steps.get(*at)) else { return false };
            progress.state == StepState::Updating
                && step.effect.restarts > 1
                && (step.canary().is_none() || progress.hold.is_released())
        };
        self.plan?.active().find(is_rolling).map(|(_, step)| step)
    }

    /// True if it is worth telling the operator how to put this change into the database spec of pgEdge's control
    /// plane. False if the control plane carried out the whole change itself, or if the plan found that the control
    /// plane would refuse.
    pub(crate) fn may_go_into_spec(&self) -> bool {
        let is_done = matches!(self.progress.ended, Some((ChangeState::Done, _)));
        let has_no_remedy = |finding: &Finding| finding.is(Code::WillBeOverwritten) && finding.hint.is_empty();
        !self.plan.is_some_and(|plan| (is_done && plan.is_delegated()) || plan.findings.iter().any(has_no_remedy))
    }

    /// True if pressing the stop key would have an effect. The first press prevents the remaining work, if there is
    /// any. A second press detaches this console from the change.
    fn is_stop_useful(&self) -> bool {
        let is_left = |(at, _): (usize, &Step)| {
            self.progress.steps.get(at).is_some_and(|step| step.state == StepState::Untouched)
        };
        !matches!(self.stage, Some(ChangeStage::Running { stop: StopRequest::No, .. }))
            || self.progress.held().is_some()
            || self.plan.is_some_and(|plan| plan.active().any(is_left))
    }

    /// True if the change was made by a newer pinnace, so this version cannot resume it.
    pub(crate) fn is_newer(&self) -> bool {
        self.entry.is_some_and(|entry| {
            entry.record.as_ref().is_some_and(|record| entry.ticket.resumable_policy(record).is_none())
        })
    }

    /// True if this console is carrying out the change.
    pub(crate) fn is_running(&self) -> bool {
        matches!(self.stage, Some(ChangeStage::Running { .. }))
    }

    /// True if the change is itself a rollback. Rolling such a change back undoes the rollback.
    pub(crate) fn is_rollback(&self) -> bool {
        self.plan.is_some_and(Plan::is_rollback)
    }

    /// True if the change returns at least one service to an earlier state. A rollback plan does not always do that,
    /// because it may only undo an earlier rollback, or deploy an image that never ran.
    pub(crate) fn returns(&self) -> bool {
        self.plan.is_some_and(|plan| plan.is_rollback() && returns(plan))
    }

    /// True if the change is over. From then on, the change accepts no commands, and undoing it takes a new plan.
    pub(crate) fn has_ended(&self) -> bool {
        self.entry.is_some_and(|entry| entry.ticket.labels.state.is_terminal())
            && (self.progress.ended.is_some()
                || self.stage.is_none_or(|stage| matches!(stage, ChangeStage::Over { .. })))
    }

    /// True if the change is unfinished and does not run in this console.
    pub(crate) fn is_left_open(&self) -> bool {
        let ours = self.stage.is_some_and(|stage| !matches!(stage, ChangeStage::Over { .. }));
        // This console learns that its own change has ended before the journal shows the end.
        let has_ended =
            self.progress.ended.as_ref().is_some_and(|(state, _)| self.entry.is_none() || state.is_terminal());
        let over = has_ended || self.entry.is_some_and(|entry| entry.ticket.labels.state.is_terminal());
        !ours && !over
    }
}

/// True if the plan rolls at least one service back, as opposed to only undoing earlier rollbacks.
fn returns(plan: &Plan) -> bool {
    plan.active().any(|(_, step)| step.action == StepAction::Rollback && !step.undoes_rollback())
}

/// True if the command should be listed among the operator's choices. For example, "continue" and "roll back" are
/// hidden if no step is left for them, because they would then do the same as "keep as is".
pub(crate) fn is_offered(order: OperatorCommand, shown: &ShownChange<'_>) -> bool {
    match order {
        _ if shown.is_newer() => false,
        OperatorCommand::KeepAsIs if shown.progress.held().is_some() && shown.edited.is_empty() => false,
        OperatorCommand::Continue | OperatorCommand::RollBack => {
            context(shown).is_none_or(|context| has_effect(order, context))
        }
        _ => true,
    }
}

/// Describes what an operator's command would do. The text names images rather than directions such as "forward" or
/// "back".
pub fn describe(order: OperatorCommand, shown: &ShownChange<'_>) -> String {
    let Some(context) = context(shown) else {
        return match order {
            OperatorCommand::Continue => "finish the change".to_owned(),
            OperatorCommand::RollBack => "roll back the services that were changed".to_owned(),
            _ => "keep every service as is, and end the change".to_owned(),
        };
    };
    offer(order, context)
}

fn context<'a>(shown: &'a ShownChange<'_>) -> Option<CommandContext<'a>> {
    let plan = shown.plan?;
    let past = match shown.progress.asking {
        Some(Question::Stuck { unit }) if !shown.is_left_open() => Some(unit),
        _ => None,
    };
    let ShownChange { progress, history, offset, edited, contradicted, .. } = shown;
    Some(CommandContext { plan, progress, history, edited, contradicted, past, asks: true, offset: *offset })
}

/// The actions that only this screen has, without cursor movement.
pub(crate) const ACTIONS: &[Action] = &[
    Action::ContinuePastFailure,
    Action::ResumeContinue,
    Action::ResumeRollBack,
    Action::ResumeKeep,
    Action::Stop,
    Action::Details,
    Action::DetailsPane,
    Action::Copy,
    Action::NextTrouble,
    Action::PreviousTrouble,
];

impl Screen for ChangeScreenState {
    fn context(&self) -> KeyContext {
        KeyContext::Change
    }

    fn selection<'a>(&'a self, model: &'a Model) -> Selection<'a> {
        let selected = self.at_cursor(model);
        let selection = selected.own_selection(model);
        match self.chosen.and_then(|place| self.batch.get(place.plan)?.1.steps.get(place.step)) {
            Some(step) => selection.with_step(&model.clusters[selected.cluster], step),
            None => selection,
        }
    }

    fn resolve(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
        let seen = || shown(model, self).ok_or(Unavailable::Reading);
        match action {
            Action::Rollback if let Some(refresh) = self.finished_refresh(&seen()?) => {
                let goals = RefreshUndo::of(&model.clusters[self.cluster].world, refresh, |_| true).goals;
                if goals.is_empty() {
                    return Err(Unavailable::Obstacle("no update of this refresh is left to roll back".to_owned()));
                }
                Ok(Intent::Plan(goals.into_iter().map(|goal| (self.cluster, goal)).collect()))
            }
            Action::Rollback if seen()?.has_ended() => match commands::undo_change(model, selection)? {
                (entry, _) if entry.left_nothing() => {
                    Err(Unavailable::Obstacle("this change has nothing left to roll back".to_owned()))
                }
                (_, plan) => Ok(plan),
            },
            Action::Rollback | Action::ResumeRollBack => self.resolve_order(model, action, OperatorCommand::RollBack),
            Action::ContinuePastFailure | Action::ResumeContinue => {
                self.resolve_order(model, action, OperatorCommand::Continue)
            }
            Action::ResumeKeep => self.resolve_order(model, action, OperatorCommand::KeepAsIs),
            Action::Stop => check_order(model, self, OperatorCommand::Stop).map(|()| Intent::Local(action)),
            Action::NextTrouble | Action::PreviousTrouble => local_if(
                seen()?.progress.steps.iter().any(|step| step.failure.is_some()),
                action,
                Unavailable::NothingWrong,
            ),
            Action::Details => seen().map(|_| Intent::Local(action)),
            Action::Redeploy if self.group.kind == GroupKind::Nodes => {
                commands::spread(self.cluster, self.uneven(model).as_ref())
            }
            _ => resolve_common(model, selection, action),
        }
    }

    fn run(&mut self, model: &mut Model, action: Action, effects: &mut Vec<Effect>) -> ActionOutcome {
        let Some(seen) = shown(model, self) else { return ActionOutcome::NotMine };
        let cursor = self.cursor(&seen);
        match action {
            Action::Stop => stop(model, self, effects),
            Action::Details => return ActionOutcome::show(unit_text(model, &self.at_cursor(model))),
            Action::DetailsPane => return ActionOutcome::Then(Intent::Console(action)),
            Action::Copy => {
                let id = match &self.id {
                    ChangeKey::Change(id) => id.to_string(),
                    ChangeKey::Plan(id) => id.clone(),
                };
                copy(model, &id, effects);
            }
            Action::NextTrouble | Action::PreviousTrouble => {
                let failed = |at: &usize| seen.progress.steps.get(*at).is_some_and(|unit| unit.failure.is_some());
                let steps = seen.progress.steps.len();
                let next = (1..=steps).map(|step| (cursor.step + step) % steps).find(failed);
                self.chosen = next.map(|step| StepPlace { plan: self.place, step, part: None }).or(self.chosen);
            }
            _ => {
                let places = view::cursor_places(model, self, &seen);
                let here = places.iter().position(|place| *place == cursor).unwrap_or(0);
                let Some(row) = motion::moved(action, here, places.len(), model.page()) else {
                    return ActionOutcome::NotMine;
                };
                self.chosen = places.get(row).copied();
            }
        }
        ActionOutcome::Handled
    }

    fn draw(&self, frame: &mut Frame<'_>, model: &Model) {
        view::view(frame, model, self);
    }

    fn keys(&self, model: &Model, _: &Selection<'_>) -> Vec<Action> {
        let is_over_with_nothing_to_undo = shown(model, self)
            .is_some_and(|seen| seen.has_ended() && seen.plan.is_some_and(|plan| has_nothing_to_undo(&[plan])));
        let keys = [
            (Action::Redeploy, self.uneven(model).is_some()),
            (Action::Stop, shown(model, self).is_some_and(|seen| seen.is_stop_useful())),
            (Action::ContinuePastFailure, self.offers(model, OperatorCommand::Continue)),
            (Action::Rollback, self.offers(model, OperatorCommand::RollBack) && !is_over_with_nothing_to_undo),
            (Action::ResumeKeep, self.offers(model, OperatorCommand::KeepAsIs)),
            (Action::MakePermanent, shown(model, self).is_none_or(|seen| seen.may_go_into_spec())),
            (Action::Logs, true),
            (Action::Details, true),
            (Action::History, true),
        ];
        keys.into_iter().filter(|(_, is_wanted)| *is_wanted).map(|(action, _)| action).collect()
    }

    fn object(&self, model: &Model, _: &Selection<'_>, action: Action) -> Option<String> {
        let seen = shown(model, self)?;
        let object = match action {
            Action::Redeploy => "to rebalance",
            Action::Stop if matches!(seen.stage, Some(ChangeStage::Running { stop: StopRequest::AfterUnit, .. })) => {
                "(detach now)"
            }
            Action::Rollback if self.finished_refresh(&seen).is_some() => "all updates",
            Action::Rollback if seen.progress.has_applied_more_than_canary() && seen.progress.held().is_some() => "all",
            Action::Rollback if seen.progress.held().is_some() => "the canary",
            Action::Rollback if seen.returns() => "(undo it)",
            _ => return None,
        };
        Some(object.to_owned())
    }

    fn followed_tasks(&self, model: &Model) -> Vec<String> {
        let seen = shown(model, self);
        seen.as_ref().and_then(|seen| self.new_task(seen)).map(|task| task.id.clone()).into_iter().collect()
    }

    fn receive(&mut self, model: &mut Model, msg: &mut Msg) {
        match msg {
            Msg::ChangeStarted { cluster, plan, change }
                if self.cluster == *cluster && self.id == ChangeKey::Plan(plan.clone()) =>
            {
                self.id = ChangeKey::Change(change.clone());
            }

            Msg::TaskLog { task, lines }
                if let Some(failed) = self.failed.as_mut().filter(|failed| failed.task == *task) =>
            {
                failed.lines = Some(lines.clone());
                if lines.is_ok() {
                    model.clusters[self.cluster].failed_logs.keep(&self.id, failed);
                }
            }
            _ => {}
        }
    }

    fn follow_up(&mut self, model: &mut Model, news: ScreenNews, effects: &mut Vec<Effect>) {
        if !news.is_on_top {
            return;
        }
        let Some(seen) = shown(model, self) else { return };

        // Request the log of the step's first failed task as soon as there is one, unless the log was read before.
        let Some(step) = self.selected_step(&seen) else { return };
        let state = seen.progress.steps.get(step).map(|progress| progress.state);
        let is_known = self.failed.as_ref().is_some_and(|known| known.unit == step);
        if is_known || matches!(state, None | Some(StepState::Untouched | StepState::Done)) {
            return;
        }
        if let Some(kept) = model.clusters[self.cluster].failed_logs.find(&self.id, step) {
            self.failed = Some(kept.clone());
        } else if let Some(log) = first_failed(model, self, step) {
            effects.push(Effect::ReadTaskLog { cluster: self.cluster, task: log.task.clone() });
            self.failed = Some(log);
        }
    }

    fn in_view(&self, model: &Model, cluster: ClusterId) -> Vec<ServiceId> {
        model.clusters[cluster].world.member_ids(&self.group).to_vec()
    }

    fn wanted_facts(&self, model: &Model, _: ClusterId) -> BTreeSet<FactQuery> {
        let entry = shown(model, self).and_then(|shown| shown.entry).filter(|entry| entry.record.is_none());
        // The process that runs a change compares the canary with the old tasks. If a command exited and left the
        // canary held, the console has to request the comparison.
        let held = |seen: ShownChange<'_>| {
            let at = seen.progress.held().filter(|at| seen.progress.steps[*at].comparison.is_none())?;
            Some(FactQuery::Comparison(seen.plan?.steps.get(at)?.comparison_query()?))
        };
        let record = entry.map(|entry| FactQuery::Record(entry.ticket.change.clone()));
        let cluster_state = &model.clusters[self.cluster];
        let failed = self.failed.as_ref().and_then(|log| {
            cluster_state.world.services.get(shown(model, self)?.plan?.steps.get(log.unit)?.service()?.id)
        });
        record
            .into_iter()
            .chain(shown(model, self).and_then(held))
            .chain(cause::queries(&cluster_state.world, &cluster_state.facts, failed))
            .collect()
    }

    fn charted(&self, model: &Model) -> Option<(ClusterId, GroupKey)> {
        let seen = shown(model, self)?;
        Some((self.cluster, charted_group(&model.clusters[self.cluster].world, seen.plan?)?))
    }

    fn line(&self, what: FooterInputPurpose) -> Option<&str> {
        what.is_reason().then_some(&self.why)
    }

    fn take_line(&mut self, _: &mut Model, _: FooterInputPurpose, text: &str) {
        text.clone_into(&mut self.why);
    }

    fn click(&mut self, model: &mut Model, column: u16, row: u16) -> Option<Click> {
        view::click(model, self, column, row)
    }
}

/// The message for a command to a change that contains a step of an unknown kind.
const NEWER: &str = "a newer pinnace made this change; upgrade pinnace first";

/// The message for a rollback that would change nothing, because other tools have replaced the change's values.
const REPLACED: &str = "nothing to roll back: no service still has this change's values";

/// Checks that the change on the screen can accept an operator's command now.
fn check_order(model: &Model, screen: &ChangeScreenState, order: OperatorCommand) -> Result<(), Unavailable> {
    let seen = shown(model, screen).ok_or(Unavailable::Reading)?;
    if seen.is_left_open() {
        return match order {
            _ if model.guard(screen.cluster).read_only().is_some() => Err(Unavailable::ReadOnly),
            _ if seen.is_newer() => Err(Unavailable::Obstacle(NEWER.to_owned())),
            OperatorCommand::Stop => Err(Unavailable::ForeignChange),
            _ if seen.plan.is_none() => Err(Unavailable::Reading),
            _ => Ok(()),
        };
    }
    let stop = match seen.stage {
        Some(ChangeStage::Claiming | ChangeStage::TakingOver { .. }) => return Err(Unavailable::Starting),
        Some(ChangeStage::Running { stop, .. }) if seen.progress.ended.is_none() => *stop,
        Some(ChangeStage::Running { .. } | ChangeStage::Refused { .. } | ChangeStage::Over { .. }) | None => {
            return Err(Unavailable::Ended);
        }
    };
    let asking = seen.progress.asking.as_ref();
    match order {
        OperatorCommand::RollBack if seen.plan.is_some_and(Plan::is_irreversible) => {
            Err(Unavailable::Obstacle(NO_RETURN.to_owned()))
        }
        OperatorCommand::RollBack if asking.is_some() && !seen.edited.is_empty() && !is_offered(order, &seen) => {
            Err(Unavailable::Obstacle(REPLACED.to_owned()))
        }
        OperatorCommand::Stop if asking.is_some() => Err(Unavailable::Asking),
        OperatorCommand::Stop if stop == StopRequest::Detached => Err(Unavailable::Ended),
        OperatorCommand::RollBack if asking.is_none() && seen.progress.going_back => Err(Unavailable::RollingBack),
        OperatorCommand::Stop | OperatorCommand::RollBack => Ok(()),
        _ if asking.is_some_and(|question| question.choices().contains(&order)) => Ok(()),
        _ => Err(Unavailable::NotAsking),
    }
}

/// Builds the confirmation dialog for a risky command, such as continuing past a failure or taking a change over.
pub(crate) fn question(model: &Model, screen: &ChangeScreenState, order: OperatorCommand) -> Option<Confirmation> {
    let seen = shown(model, screen)?;
    let title = match (&seen.progress.asking, seen.is_left_open()) {
        (_, true) => "Take over this change?".to_owned(),
        _ if order == OperatorCommand::RollBack && seen.returns() => "Undo this rollback?".to_owned(),
        _ if order == OperatorCommand::RollBack => "Roll back this change?".to_owned(),
        (Some(Question::Failed { unit } | Question::Superseded { unit } | Question::Stuck { unit }), _) => {
            let unit = seen.plan.and_then(|plan| plan.steps.get(*unit)).map_or_default(Step::short_name);
            format!("Continue past {unit}?")
        }
        _ => "Continue?".to_owned(),
    };
    let mut lines = vec![format!("This will {}.", describe(order, &seen))];
    if order == OperatorCommand::RollBack && seen.is_rollback() {
        let failed = failed_images(model, screen, &seen).into_iter();
        lines.extend(failed.map(|image| format!("{image} failed here before.")));
    }
    if seen.is_left_open()
        && let Some(entry) = seen.entry.filter(|entry| entry.ticket.labels.state == ChangeState::Running)
    {
        lines.push(format!(
            "{} may still be running this change, and would lose control of it.",
            clean(&entry.ticket.labels.by)
        ));
    }
    lines.push(String::new());
    lines.push(model.how_to_answer("confirm"));
    Some(Confirmation { what: ActionToConfirm::OperatorCommand(order), title, lines })
}

/// Returns the images that this rollback replaced and that are known to have failed. Undoing the rollback would deploy
/// them again.
fn failed_images(model: &Model, screen: &ChangeScreenState, seen: &ShownChange<'_>) -> BTreeSet<String> {
    let world = &model.clusters[screen.cluster].world;
    let steps = seen.plan.into_iter().flat_map(|plan| plan.active().filter_map(|(_, step)| step.service()));
    let failed = steps.filter(|unit| {
        let service = world.services.get(unit.id);
        service.is_some_and(|service| failed_here(world, service, &unit.from.image))
    });
    failed.map(|unit| image_at(&unit.from.image)).collect()
}

/// Sends an operator's command to the running change. If the change does not run in this console, takes the change over
/// with that command.
pub(crate) fn order(model: &mut Model, screen: &ChangeScreenState, order: OperatorCommand, effects: &mut Vec<Effect>) {
    let Some(seen) = shown(model, screen) else { return };
    let ChangeKey::Change(change) = screen.id.clone() else { return };
    if !seen.is_left_open() {
        effects.push(Effect::OperatorCommand { cluster: screen.cluster, change, order });
        return;
    }
    let Some(request) = screen.takeover(&seen, order) else { return };
    let admitted = match admit(request, model.guard(screen.cluster), &screen.consent()) {
        Ok(admitted) => admitted,
        Err(needs) => return model.say(Severity::Warning, not_started(&needs[0].to_string()), ""),
    };
    let Some(plan) = seen.plan else { return };
    let progress = seen
        .entry
        .map_or_else(|| seen.progress.into_owned(), |entry| Progress::of_ticket(&entry.ticket, plan.steps.len()));
    let local = LocalChange::new(Box::new(plan.clone()), ChangeStage::TakingOver { change }, progress, model.now);
    // If the plan could not tell which instance is the primary, pause after each step, as the original run did.
    let roles_unknown = local.plan.findings.iter().any(|finding| finding.code == Code::RolesUnknown.name());
    let mode = ExecutionPolicy { step: roles_unknown, ..default_policy(&screen.group, true) };
    model.clusters[screen.cluster].begin(local);
    effects.push(Effect::Execute { cluster: screen.cluster, admitted, mode });
}

/// Requests a stop after the current step. A second call detaches this console from the change.
fn stop(model: &mut Model, screen: &ChangeScreenState, effects: &mut Vec<Effect>) {
    let (cluster, cluster_state) = (screen.cluster, &mut model.clusters[screen.cluster]);
    let Some(local) = cluster_state.local_change(&screen.id) else { return };
    let ChangeStage::Running { change, stop } = &mut local.stage else { return };
    let order = match stop {
        StopRequest::No => OperatorCommand::Stop,
        StopRequest::AfterUnit | StopRequest::Detached => OperatorCommand::Detach,
    };
    *stop = if order == OperatorCommand::Stop { StopRequest::AfterUnit } else { StopRequest::Detached };
    effects.push(Effect::OperatorCommand { cluster, change: change.clone(), order });
    if order == OperatorCommand::Detach {
        model.say(Severity::Info, "detached from the change; you can resume it from any manager node", "");
    }
}

/// Collects the data for the change screen, from this console's own changes or else from the journal. Returns `None` if
/// the change is in neither.
pub fn shown<'a>(model: &'a Model, screen: &ChangeScreenState) -> Option<ShownChange<'a>> {
    let cluster = &model.clusters[screen.cluster];
    let (history, offset) = (cluster.world.history(&screen.group), model.offset);
    let entry = match &screen.id {
        ChangeKey::Change(change) => history.newest_first().find(|entry| entry.ticket.change == *change),
        ChangeKey::Plan(_) => None,
    };
    let local = find(&cluster.local_changes, &screen.id);
    let (plan, progress, is_abandoned) = if let Some(local) = local {
        let given_up = matches!(local.stage, ChangeStage::Over { .. }) && local.progress.ended.is_none();
        // After this console has detached, only the journal shows what other operators do with the change.
        let progress = match entry {
            Some(entry) if given_up => Cow::Owned(Progress::of_ticket(&entry.ticket, local.plan.steps.len())),
            _ => Cow::Borrowed(&local.progress),
        };
        (Some(&*local.plan), progress, given_up)
    } else {
        let entry = entry?;
        let plan = entry.record.as_ref().map(|record| &record.plan);
        let steps = plan.map_or(entry.ticket.labels.units.len(), |plan| plan.steps.len());
        (plan, Cow::Owned(Progress::of_ticket(&entry.ticket, steps)), entry.missing_owner().is_some())
    };
    let edited = edited_by_others(plan, &progress, &cluster.world);
    // While a process is running the change, the observed services may be older than the journal.
    let contradicted = if is_abandoned { contradicted(plan, &progress, &cluster.world) } else { BTreeSet::new() };
    let stage = local.map(|local| &local.stage);
    Some(ShownChange { plan, progress, stage, entry, history, offset, edited, contradicted, local })
}

/// Returns the first known task that ran and failed with the step's new image. The task's log is not read yet.
fn first_failed(model: &Model, screen: &ChangeScreenState, unit: usize) -> Option<FailedTaskLog> {
    let seen = shown(model, screen)?;
    let step = seen.plan?.steps.get(unit)?;
    let planned = step.service()?;
    // The tasks that a rollback replaces may have the same image.
    let replaced = step.image().and_then(|image| image.restore()?.from.copy.text.as_ref());
    let began = seen.progress.begun;
    let world = &model.clusters[screen.cluster].world;
    let is_its = |task: &&Task| {
        // A task without an exit code has no container, and so no log.
        task.failed()
            && task.exit_code.is_some()
            && task.image == planned.to.image
            && task.since >= began
            && (task.created >= began || step.image().is_none_or(|image| !image.keeps_image()))
            && replaced.is_none_or(|text| task.rest.as_deref() != Some(text))
    };
    let tasks = world.tasks(planned.id);
    let task = tasks.iter().filter(is_its).min_by_key(|task| task.since)?;
    let is_first = tasks.iter().any(|other| other.slot == task.slot && other.created < began);
    let node = task.node.as_ref().and_then(|node| world.nodes.get(node)).map(|node| clean(&node.hostname));
    let slot = task.slot.map(|slot| format!("slot {slot}"));
    let name = slot.into_iter().chain(node).collect::<Vec<_>>().join(" on ");
    Some(FailedTaskLog { unit, task: task.id.clone(), name, error: clean(&task.error), is_first, lines: None })
}

pub(crate) fn unit_text(model: &Model, screen: &ChangeScreenState) -> Option<TextDialog> {
    let seen = shown(model, screen)?;
    let at = screen.selected_step(&seen).unwrap_or(0);
    let step = seen.progress.steps.get(at)?;
    let mut lines = Vec::new();
    let planned = seen.plan.and_then(|plan| plan.steps.get(at));
    if let Some(planned) = planned {
        let Values { from, to } = planned.values(clean);
        lines.extend([format!("from     {from}"), format!("to       {to}")]);
    }
    lines.push(format!("state    {}", step.state.word(step.is_refused)));
    if let Some(Problem { why, hint, .. }) = &step.failure {
        lines.extend([
            format!("failed   {}", clean(why)),
            format!("next     {}", hint::text(hint, model, KeyContext::Change)),
        ]);
    }
    let wait = step.wait.as_ref().map_or_default(ToString::to_string);
    for (name, text) in [("engine", &step.update), ("pending", &wait)] {
        if !text.is_empty() {
            lines.push(format!("{name:<8} {}", clean(text)));
        }
    }
    for (phase, began, took) in step.steps() {
        let took = took.map_or_default(|took| format!(", {}", age(took)));
        lines.push(format!(
            "phase    {} at {}{took}",
            phase.label_in(planned, step.direction),
            began.clock(model.offset)
        ));
    }
    for task in &step.tasks {
        lines.push(format!("task     {} {} {} {}", clean(&task.id), clean(&task.node), task.state, clean(&task.error)));
    }
    lines.push(format!("by       {}", clean(&seen.progress.by)));
    if let Some(step) = planned {
        lines.extend([String::new(), "Original plan:".to_owned()]);
        lines.extend(step_table::effects(step, model.now));
    }
    let title = planned.map_or_else(|| format!("step {}", at + 1), |step| clean(&step.name));
    Some(TextDialog { live_content: Some(LiveContent::Step(at)), ..TextDialog::new(title, lines) })
}
