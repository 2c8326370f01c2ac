//! The state of the change screen, and the changes that this console carries out.

use crate::clusters::ClusterId;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::change::{ChangeEvent, CommandContext, OperatorCommand, Progress, Question, offer};
pub use pinnace_core::change::{image_at, unit_name};
use pinnace_core::journal::{ChangeEntry, GroupHistory, UnitState};
use pinnace_core::plan::{Plan, Scope, TaskForecast, Unit, UnitAction, UnitObject};
use pinnace_core::sanitize::clean;
use pinnace_core::swarm::GroupKey;
use pinnace_core::time::Time;

use crate::availability::Unavailable;
use crate::screens::change::advance::ChangeAdvance;
use crate::screens::change::failed_task::FailedTaskLog;
use crate::selection::Selection;
use crate::state::ClusterState;
use pinnace_core::admission::{Consent, Request};

/// A change that this console carries out or carried out.
#[derive(Clone, Debug)]
pub struct LocalChange {
    /// The plan that the change carries out.
    pub plan: Box<Plan>,
    /// The time at which the change was requested here.
    pub since: Time,
    /// The stage that the change has reached in this console.
    pub stage: ChangeStage,
    /// The state of each unit, the open question and the outcome, folded from the change's events.
    pub progress: Progress,
    /// The largest share of the work that was done at any time, in thousandths: what is shown never goes back.
    pub reached: u64,
    /// Set if the plan was not made from the draft of the group's pins, which then stays.
    pub keeps_draft: bool,
    /// The ids of the services that needed attention when the change was requested; `None` if it was taken over.
    pub troubled_before: Option<BTreeSet<String>>,
    /// The groups that were to follow this change and did not, with the reason.
    pub not_applied: Option<String>,
}

/// The stage of a change in this console.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeStage {
    /// A requested change that is not in the journal yet, so it has no id.
    Claiming,
    /// An unfinished change that this console is about to take over.
    TakingOver {
        /// The change's id in the journal.
        change: String,
    },
    /// A change that did not start: nothing was posted to the engine, and it has no id.
    Refused {
        /// The reason.
        why: String,
        /// The remedy, as a hint to the operator; may be empty.
        hint: String,
    },
    /// A change that is running in this console.
    Running {
        /// The change's id in the journal.
        change: String,
        /// The stop that the operator requested.
        stop: StopRequest,
    },
    /// A change that ended, or that this console gave up.
    Over {
        /// The change's id in the journal.
        change: String,
        /// The outcome in one line.
        text: String,
    },
}

/// The stop requested of a running change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopRequest {
    /// No stop.
    No,
    /// A stop after the current unit.
    AfterUnit,
    /// A release of the change: this console gives it up, and another client can finish it.
    Detached,
}

/// The identity of the change on a screen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeId {
    /// The plan's id, until the change has an id.
    Plan(String),
    /// The change's id in the journal.
    Change(String),
}

/// The state of the change screen: which change it shows, and the chosen unit.
#[derive(Clone, Debug)]
pub struct ChangeScreenState {
    pub cluster: ClusterId,
    pub group: GroupKey,
    /// The change shown.
    pub id: ChangeId,
    /// The index of the unit that the operator chose; `None` follows the unit that needs attention.
    pub unit: Option<usize>,
    /// The log of the first task that failed in that unit.
    pub failed: Option<FailedTaskLog>,
    /// The operator's reason for taking the change over; may be empty.
    pub why: String,
    /// The name that the operator typed for the cluster.
    pub(crate) named: Option<String>,
}

impl ChangeScreenState {
    /// Makes the screen of a change, which follows the unit that needs attention.
    pub(crate) fn new(cluster: ClusterId, group: GroupKey, id: ChangeId) -> Self {
        Self { cluster, group, id, unit: None, failed: None, why: String::new(), named: None }
    }

    /// Returns the request to take the change over; `None` unless it was left unfinished and its plan is known.
    pub(crate) fn takeover<'a>(&'a self, seen: &'a ShownChange<'a>, order: OperatorCommand) -> Option<Request<'a>> {
        let ChangeId::Change(change) = &self.id else { return None };
        seen.is_left_open().then_some(Request::TakeOver { change, plan: seen.plan?, progress: &seen.progress, order })
    }

    /// Returns what the operator has agreed to. That includes the risks, which the question before every takeover names.
    pub(crate) fn consent(&self) -> Consent {
        Consent { warnings: true, cluster: self.named.clone(), reason: self.why.clone(), ..Consent::default() }
    }

    /// Returns the change, and the service and image of the unit under the cursor. The scope is the whole group.
    pub(crate) fn selection<'a>(&self, shown: Option<&ShownChange<'a>>, one: Option<&ClusterState>) -> Selection<'a> {
        let missing = if shown.is_none() { Unavailable::Reading } else { Unavailable::NoService };
        let mut selection = Selection::new(self.cluster, missing).with_group(&self.group).with_scope(Scope::Group);
        selection.change = match &self.id {
            ChangeId::Change(change) => Some(change.clone()),
            ChangeId::Plan(_) => None,
        };
        let Some((seen, plan)) = shown.and_then(|seen| Some((seen, seen.plan?))) else { return selection };
        match self.unit.or(seen.focus()).and_then(|at| plan.units.get(at)) {
            Some(unit) => selection.with_service(one, &unit.service_id, &unit.service).with_image_after(plan, unit),
            None => selection,
        }
    }
}

/// A change with everything that its screen shows.
#[derive(Clone, Debug)]
pub struct ShownChange<'a> {
    /// The plan; `None` until the change's record is read.
    pub plan: Option<&'a Plan>,
    /// The progress: live if this console runs the change, else read from the journal.
    pub progress: Cow<'a, Progress>,
    /// The largest share of the work that was done at any time, in thousandths; 0 for a change of another client.
    pub reached: u64,
    /// The stage in this console; `None` for a change of another client, known from the journal only.
    pub stage: Option<&'a ChangeStage>,
    /// The change's entry in the journal, once it has one.
    pub entry: Option<&'a ChangeEntry>,
    /// All changes of the group.
    pub history: &'a GroupHistory,
    /// The offset of local time in seconds east of UTC.
    pub offset: i32,
    /// The units whose services another client changed, before they began or after they ended.
    pub edited: BTreeSet<usize>,
    /// The units whose services have the other value than the journal says, if nobody carries the change out.
    pub contradicted: BTreeSet<usize>,
    /// The ids of the services that needed attention when this console requested the change.
    pub troubled_before: Option<&'a BTreeSet<String>>,
}

/// Finds the newest change of this console with this identity.
pub fn find<'a>(changes: &'a [LocalChange], id: &ChangeId) -> Option<&'a LocalChange> {
    changes.iter().rev().find(|change| change.is(id))
}

impl LocalChange {
    /// Creates a change that was requested just now.
    pub(crate) fn new(plan: Box<Plan>, stage: ChangeStage, progress: Progress, now: Time) -> Self {
        Self {
            plan,
            since: now,
            stage,
            progress,
            reached: 0,
            keeps_draft: false,
            troubled_before: None,
            not_applied: None,
        }
    }

    /// Applies an event of the change.
    pub(crate) fn apply(&mut self, event: &ChangeEvent) {
        self.progress.apply(event);
        self.reached =
            self.reached.max(ChangeAdvance::of(&self.plan, &self.progress, (self.since, Duration::MAX)).share);
    }

    /// Returns the change's id in the journal, once it has one.
    pub fn change(&self) -> Option<&str> {
        match &self.stage {
            ChangeStage::Claiming | ChangeStage::Refused { .. } => None,
            ChangeStage::TakingOver { change }
            | ChangeStage::Running { change, .. }
            | ChangeStage::Over { change, .. } => Some(change),
        }
    }

    /// Returns whether `id` identifies this change.
    pub fn is(&self, id: &ChangeId) -> bool {
        match id {
            ChangeId::Plan(plan) => self.change().is_none() && self.plan.id == *plan,
            ChangeId::Change(change) => self.change() == Some(change),
        }
    }

    /// Returns whether the change was requested and has not started yet.
    pub(crate) fn is_starting(&self) -> bool {
        matches!(self.stage, ChangeStage::Claiming | ChangeStage::TakingOver { .. })
    }

    /// Returns whether this console is starting or running the change. A change that has its outcome only writes its log.
    pub(crate) fn is_at_work(&self) -> bool {
        self.is_starting() || (matches!(self.stage, ChangeStage::Running { .. }) && self.progress.ended.is_none())
    }
}

impl ShownChange<'_> {
    /// Returns the unit that needs attention: the one a question is about, else the one in progress, the first
    /// that failed or was superseded, the first with a phase that has not ended, or the first active one.
    pub(crate) fn focus(&self) -> Option<usize> {
        if let Some(Question::Failed { unit } | Question::Superseded { unit } | Question::Stuck { unit }) =
            self.progress.asking
        {
            return Some(unit);
        }
        let at = |wanted: &dyn Fn(UnitState) -> bool| self.progress.units.iter().position(|unit| wanted(unit.state));
        at(&|state| matches!(state, UnitState::Updating | UnitState::RollingBack))
            .or_else(|| at(&|state| matches!(state, UnitState::Failed | UnitState::Superseded)))
            .or_else(|| self.progress.units.iter().position(|unit| !unit.phases.is_empty() && unit.ended.is_none()))
            .or_else(|| self.plan.and_then(|plan| plan.active().next().map(|(at, _)| at)))
    }

    /// Returns whether the change is running in this console.
    pub(crate) fn is_running(&self) -> bool {
        matches!(self.stage, Some(ChangeStage::Running { .. }))
    }

    /// Returns whether the change is a rollback: rolling it back would restore what it replaces.
    pub(crate) fn is_rollback(&self) -> bool {
        self.plan.is_some_and(Plan::is_rollback)
    }

    /// Returns whether the change brings back what ran before: a rollback can also go to an image that never did.
    pub(crate) fn returns(&self) -> bool {
        self.plan.is_some_and(|plan| plan.is_rollback() && returns(plan))
    }

    /// Returns whether a service needed attention when the change began, as far as this console or the plan knows.
    pub(crate) fn needed_attention_before(&self, service: &String) -> bool {
        if let Some(known) = self.troubled_before {
            return known.contains(service);
        }
        let mut units = self.plan.into_iter().flat_map(|plan| &plan.units);
        units.any(|unit| {
            let was_failing = |task: &TaskForecast| task.service_id == *service && task.was_failing;
            (unit.service_id == *service && unit.from_failed) || unit.tasks.iter().any(was_failing)
        })
    }

    /// Returns whether the change is over, so that only a new plan can take it back.
    pub(crate) fn has_ended(&self) -> bool {
        self.entry.is_some_and(|entry| entry.slot.labels.state.is_terminal())
            && (self.progress.ended.is_some()
                || self.stage.is_none_or(|stage| matches!(stage, ChangeStage::Over { .. })))
    }

    /// Returns whether the change is unfinished and does not run in this console.
    pub(crate) fn is_left_open(&self) -> bool {
        let ours = self.stage.is_some_and(|stage| !matches!(stage, ChangeStage::Over { .. }));
        let over = self.entry.map_or(self.progress.ended.is_some(), |entry| entry.slot.labels.state.is_terminal());
        !ours && !over
    }
}

/// Returns the open change of a group: the one that this console runs, else an unfinished one in the journal.
pub(crate) fn open_in(cluster: &ClusterState, group: &GroupKey) -> Option<ChangeId> {
    let mut newest_first = cluster.local_changes.iter().rev();
    if let Some(local) = newest_first.find(|local| local.plan.group == *group && local.is_at_work()) {
        let id = local.change().map(|change| ChangeId::Change(change.to_owned()));
        return Some(id.unwrap_or_else(|| ChangeId::Plan(local.plan.id.clone())));
    }
    let entry = cluster.world.history(group).unfinished()?;
    Some(ChangeId::Change(entry.slot.change.clone()))
}

/// Returns what a unit changes, before and after, in full: its image or another value.
pub(crate) fn in_full(unit: &Unit) -> (String, String) {
    unit.value_edit().unwrap_or_else(|| (clean(&unit.from.image), clean(&unit.to.image)))
}

/// Returns whether what a unit changes needs little room, so that more of its name can be shown: a value, or an image that
/// stays.
pub(crate) fn has_short_edit(unit: &Unit) -> bool {
    unit.value_edit().is_some() || unit.from.image == unit.to.image
}

/// Describes the target images of a plan in a few words.
pub fn target(plan: &Plan) -> String {
    let mut active = plan.active().map(|(_, unit)| unit);
    let Some(first) = active.next() else { return "pins only".to_owned() };
    if first.object == UnitObject::Node {
        return plan.describe_nodes();
    }
    if let Some((_, to)) = first.value_edit() {
        let others = active.count();
        let more = if others == 0 { String::new() } else { format!(" and {others} more") };
        return format!("{} to {to}{more}", clean(&first.member));
    }
    let same = active.all(|unit| unit.to.image == first.to.image);
    let more = if same { "" } else { " and others" };
    format!("{}{}{more}", plan.image_verb(), image_at(&first.to.image))
}

/// Returns whether a plan brings any service back to what it ran before, and not to what a rollback replaced.
fn returns(plan: &Plan) -> bool {
    plan.active().any(|(_, unit)| unit.action == UnitAction::Rollback && !unit.undoes_rollback)
}

/// Returns whether an order differs from keeping everything as it is: if nothing is left to update or to roll back, it only
/// ends the change too, and one key for that is enough.
pub(crate) fn is_offered(order: OperatorCommand, shown: &ShownChange<'_>) -> bool {
    match order {
        OperatorCommand::Continue => !describe(order, shown).contains("end the change"),
        OperatorCommand::RollBack => {
            !shown.plan.is_some_and(Plan::removes_nodes) && !describe(order, shown).contains("end the change")
        }
        _ => true,
    }
}

/// Describes what an order would do. The text names images, never directions (forward, back).
pub fn describe(order: OperatorCommand, shown: &ShownChange<'_>) -> String {
    let Some(plan) = shown.plan else {
        return match order {
            OperatorCommand::Continue => "finish the change".to_owned(),
            OperatorCommand::RollBack => "roll back what it changed".to_owned(),
            _ => "keep every service as is, and end the change".to_owned(),
        };
    };
    let past = match shown.progress.asking {
        Some(Question::Stuck { unit }) if !shown.is_left_open() => Some(unit),
        _ => None,
    };
    let ShownChange { progress, history, offset, edited, contradicted, .. } = shown;
    offer(order, CommandContext { plan, progress, history, edited, contradicted, past, asks: true, offset: *offset })
}
