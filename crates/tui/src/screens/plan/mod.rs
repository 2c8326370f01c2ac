//! The plan screen, on which the operator reviews a plan, sets its options and applies it.
//!
//! The plan is rebuilt until all its queries are answered. From then on it is frozen, and new data can only mark it as
//! stale. Start reading at [`PlanState`]. The other files are:
//!
//! - `readiness.rs` decides whether the plan can be applied, and which keys work.
//! - `groups.rs` handles one action that needs a plan for each of several groups.
//! - `options.rs`, `parts.rs` and `left_out.rs` handle the operator's choices.
//! - `waiting.rs` lets a plan follow a change that is still being watched.
//! - `view.rs`, `pane.rs`, `title.rs`, `summary.rs`, `status.rs` and `pin_changes.rs` draw the screen.
//!
//! The layout is shared with the change screen, in `widgets/change_page.rs`.

mod groups;
mod left_out;
mod options;
mod pane;
mod parts;
mod pin_changes;
pub(crate) mod readiness;
mod status;
mod summary;
mod title;
mod view;
mod waiting;

use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::admission::{Acknowledgement, Consent, Freshness, Need, Request, plan_needs};
use pinnace_core::finding::{Code, Finding, Guess, Severity};
use pinnace_core::image::registry::{Fact, FactQuery};
use pinnace_core::plan::Hotfix;
use pinnace_core::plan::{
    Goal, PlanOptions, ReplicaTarget, SavedPlan, Scope, Step, StepAction, StepKind, Values, Via, identity,
};
use pinnace_core::planner::{PlanDraft, check, plan};
use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, GroupKind};
use pinnace_core::text::command::{Command, Flag};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use ratatui::Frame;

use self::groups::OtherGroups;
use self::readiness::check_action;
use self::view::read_warnings;
use crate::action::{Action, KeyContext};
use crate::clipboard::copy;
use crate::model::Model;
use crate::model::changes::PauseMode;
use crate::model::clusters::{ClusterId, ClusterState, forget_image};
use crate::model::pace::{Pace, cost_of_plans};
use crate::model::selection::{FixSource, SelectedReplicas, Selection};
use crate::model::unavailable::Unavailable;
use crate::motion;
use crate::msg::Effect;
use crate::prompts::{ActionToConfirm, Confirmation, FooterInputPurpose, TextDialog};
use crate::screens::{ActionOutcome, Click, Intent, Resolution, Screen, ScreenNews, commands, resolve_common};
use crate::widgets::change_page::charted_group;
use crate::widgets::hint;
use crate::widgets::step_table::effects;

/// A plan under review, with the operator's choices.
#[derive(Clone, Debug)]
pub struct PlanState {
    pub cluster: ClusterId,
    pub goal: Goal,
    /// The edits of a hotfix. Further edits join them, so that all go out in one rollout.
    pub(crate) edits: Vec<Hotfix>,
    /// The group's epoch and the time when the plan was last compared with the swarm.
    looked: Option<(u64, Time)>,
    pace: Pace,
    /// The plan on the screen. It is frozen once all its queries are answered.
    pub shown: PlanDraft,
    /// When the plan began waiting for answers to its queries, or `None` if it is not waiting.
    pub waits: Option<Time>,
    /// Whether the displayed plan still matched the state of the swarm when that was last checked.
    pub fresh: Freshness,
    pub warnings: AcknowledgementState,
    /// The risks to data that the operator has accepted by typing a service's name.
    pub(crate) acknowledged: Vec<Acknowledgement>,
    /// How many warnings have been visible so far, counted from the first. The operator must see all warnings before
    /// acknowledging them.
    pub(crate) read_warnings: usize,
    /// Whether the operator has accepted rollback images that no registry could verify.
    pub unchecked: AcknowledgementState,
    /// Whether the change will pause after each step.
    pub stepping: PauseMode,
    pub options: PlanOptions,
    /// The operator's reason for the change; may be empty.
    pub why: String,
    /// The cluster name that the operator typed to confirm a change on a protected cluster.
    pub(crate) named: Option<String>,
    /// The index of the selected step or finding. The findings are numbered after the steps.
    pub at: usize,
    /// The index of the selected part of the selected step, or `None` if the cursor is on the step itself.
    part: Option<usize>,
    /// The index of the selected option, or `None` unless the pane shows the options checklist.
    chosen_option: Option<usize>,
    /// The indices of the steps that the operator unfolded.
    pub unfolded: BTreeSet<usize>,
    /// The queries that must be answered to check whether the displayed plan is still up to date.
    pub second: BTreeSet<FactQuery>,
    /// The plans for the other groups, if the action spans several groups.
    pub others: OtherGroups,
    pub(crate) follows: Option<waiting::EndedWatch>,
}

/// Whether the operator has accepted a risk of the plan, such as its warnings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcknowledgementState {
    Missing,
    Given,
}

impl AcknowledgementState {
    /// Returns the opposite state, for a key that toggles it.
    #[must_use]
    pub fn turned(self) -> Self {
        match self {
            Self::Missing => Self::Given,
            Self::Given => Self::Missing,
        }
    }
}

impl PlanState {
    /// Plans a goal from the data known now. The plan is incomplete if it still has open queries.
    pub fn new(cluster: ClusterId, goal: Goal, cluster_state: &ClusterState, now: Time) -> Self {
        let options = PlanOptions::offered_for(&goal);
        let shown = plan(&goal, &options, &cluster_state.world, &cluster_state.facts, now);
        let mut state = Self {
            cluster,
            goal,
            shown,
            waits: Some(now),
            fresh: Freshness::Incomplete,
            warnings: AcknowledgementState::Missing,
            acknowledged: Vec::new(),
            read_warnings: 0,
            unchecked: AcknowledgementState::Missing,
            stepping: PauseMode::Off,
            options,
            why: String::new(),
            named: None,
            at: 0,
            part: None,
            chosen_option: None,
            unfolded: BTreeSet::new(),
            second: BTreeSet::new(),
            others: OtherGroups::default(),
            follows: None,
            edits: Vec::new(),
            looked: None,
            pace: Pace::done_at(now),
        };
        state.completed();
        state
    }

    /// Returns the request to apply this plan, which `admit` has to approve before the change can start.
    pub(crate) fn request(&self) -> Request<'_> {
        Request::Apply { draft: &self.shown, freshness: &self.fresh }
    }

    /// Returns what the operator has agreed to. Skipping blocked steps counts as agreed, because the final confirmation
    /// names those steps.
    pub(crate) fn consent(&self) -> Consent {
        Consent {
            acknowledged: self.acknowledged.clone(),
            warnings: self.warnings == AcknowledgementState::Given,
            unverified: self.unchecked == AcknowledgementState::Given,
            partial: true,
            cluster: self.named.clone(),
            reason: self.why.clone(),
        }
    }

    /// Lists the services whose data the plan puts at risk, and that the operator has not named yet.
    pub(crate) fn services_to_name(&self) -> Vec<String> {
        let mut needs = plan_needs(&self.shown, &self.consent()).into_iter();
        needs.find_map(|need| if let Need::DataAtRisk(names) = need { Some(names) } else { None }).unwrap_or_default()
    }

    /// Starts or stops the timer that shows how long the plan has been waiting for answers.
    pub(crate) fn note_wait(&mut self, now: Time) {
        let is_waiting = matches!(self.fresh, Freshness::Incomplete | Freshness::Checking);
        self.waits = is_waiting.then(|| self.waits.unwrap_or(now));
    }

    /// Updates the screen after new data has arrived. A plan that still had unanswered queries is planned again. A
    /// complete plan stays as it is, and is only checked for being out of date, unless it was waiting for a change that
    /// has ended.
    pub fn look(&mut self, cluster_state: &ClusterState, now: Time) {
        self.looked = Some((cluster_state.epochs.of(self.goal.group()), now));
        if self.fresh == Freshness::Incomplete {
            self.shown = self.draft(cluster_state, now);
            return self.completed();
        }
        let draft = plan(&self.goal, &self.options, &cluster_state.world, &cluster_state.facts, now);
        if self.shown.plan.waits_for_change() && !draft.plan.waits_for_change() {
            return self.again(cluster_state, now);
        }
        self.second.clone_from(&draft.wants);
        self.fresh = Freshness::of(&self.shown.plan, &draft, &cluster_state.world);
    }

    /// False if the plan is complete, and there is no news for its group. What other groups do is noticed within `NEIGHBOURS`.
    fn may_have_changed(&self, cluster_state: &ClusterState, now: Time) -> bool {
        const NEIGHBOURS: Duration = Duration::from_secs(10);
        let group = self.goal.group();
        let is_quiet = |(epoch, at)| epoch == cluster_state.epochs.of(group) && now.since(at) < NEIGHBOURS;
        self.fresh != Freshness::UpToDate || group.kind == GroupKind::Nodes || !self.looked.is_some_and(is_quiet)
    }

    /// Plans again with another option or goal. Warnings have to be
    /// acknowledged again; the operator's other choices stay.
    pub fn choose(&mut self, cluster_state: &ClusterState, now: Time) {
        let needed_pauses = self.needs_pauses();
        self.shown = self.draft(cluster_state, now);
        if self.needs_pauses() && !needed_pauses {
            self.stepping = PauseMode::On;
        }
        (self.warnings, self.read_warnings) = (AcknowledgementState::Missing, 0);
        self.acknowledged.clear();
        self.at = self.at.min(self.len().saturating_sub(1));
        self.fresh = if self.shown.wants.is_empty() { Freshness::UpToDate } else { Freshness::Incomplete };
    }

    /// Replaces the plan with a fresh one, keeping the options, the reason and the cursor.
    pub fn again(&mut self, cluster_state: &ClusterState, now: Time) {
        let (options, why) = (self.options.clone(), std::mem::take(&mut self.why));
        *self = Self {
            at: self.at,
            part: self.part,
            why,
            follows: self.follows.take(),
            edits: std::mem::take(&mut self.edits),
            ..Self::new(self.cluster, self.goal.clone(), cluster_state, now)
        };
        if options != self.options {
            self.options = options;
            self.choose(cluster_state, now);
        }
    }

    /// Freezes the plan once all its queries are answered, and places the cursor. Also turns on pauses between steps if
    /// it is unknown which database nodes are primaries.
    fn completed(&mut self) {
        if !self.shown.wants.is_empty() {
            return;
        }
        self.fresh = Freshness::UpToDate;
        if self.chosen_part().is_none() {
            let steps = &self.shown.plan.steps;
            let active = steps.iter().position(|step| step.action != StepAction::None);
            // If the plan only offers parts to restore, start on the first part.
            let offer = steps.iter().position(|step| !step.parts().is_empty()).filter(|_| active.is_none());
            (self.at, self.part) = (active.or(offer).unwrap_or(0), offer.map(|_| 0));
        }
        if self.needs_pauses() {
            self.stepping = PauseMode::On;
        }
    }

    /// True if the plan is meant to go through pgEdge's control plane, even if the control plane would refuse the
    /// change.
    pub(crate) fn is_delegated(&self) -> bool {
        let plan = &self.shown.plan;
        let is_by_setting =
            || plan.is_delegated() || plan.findings.iter().any(|finding| finding.is(Code::ControlPlaneRefuses));
        self.options.via.map_or_else(is_by_setting, |via| via == Via::ControlPlane)
    }

    /// True if a finding advises applying the change through pgEdge's control plane.
    fn advises_control_plane(&self) -> bool {
        let advice = Command::With(Flag::ViaControlPlane);
        self.shown.plan.findings.iter().any(|finding| finding.hint.command() == Some(&advice))
    }

    fn pulls_first(&self) -> bool {
        self.options
            .care
            .pull_first
            .unwrap_or_else(|| self.shown.plan.image_updates().any(|placed| placed.step.pull().is_some()))
    }

    fn needs_pauses(&self) -> bool {
        self.shown.plan.findings.iter().any(|finding| finding.is(Code::RolesUnknown))
    }

    fn has_findings(&self, model: &Model) -> bool {
        !view::finding_places(model, self).is_empty()
    }

    fn chosen_finding(&self) -> Option<&Finding> {
        self.shown.plan.decisive_findings().nth(self.at.checked_sub(self.shown.plan.steps.len())?)
    }

    /// Returns the step under the cursor, or else a step that the selected finding is about, or else the first step.
    fn chosen_step(&self) -> Option<&Step> {
        let steps = &self.shown.plan.steps;
        let named = || {
            let finding = self.chosen_finding()?;
            steps.iter().find(|step| finding.services.contains(&step.name))
        };
        steps.get(self.at).or_else(named).or(steps.first())
    }

    /// Returns the code of the next error that the override key would allow: the error under the cursor, or else the
    /// first overridable error.
    pub(crate) fn next_overridable_error(&self) -> Option<&str> {
        let mut all = self.chosen_finding().into_iter().chain(self.each().flat_map(|plan| &plan.shown.plan.findings));
        all.find(|finding| finding.guess == Some(Guess::Blocks)).map(|finding| finding.code.as_str())
    }

    /// Returns the queries that are still unanswered: those needed to complete the plan or, once it is complete, to
    /// check that it is still up to date.
    pub fn queries(&self) -> &BTreeSet<FactQuery> {
        if self.fresh == Freshness::Incomplete { &self.shown.wants } else { &self.second }
    }

    /// Moves the selected step by `by` positions. The order is part of the plan's id, so the id changes.
    pub(crate) fn move_unit(&mut self, by: isize) {
        let steps = &mut self.shown.plan.steps;
        let Some(to) = self.at.checked_add_signed(by).filter(|to| *to < steps.len() && self.at < steps.len()) else {
            return;
        };
        steps.swap(self.at, to);
        self.options.order = steps.iter().filter_map(Step::service).map(|of| of.id.clone()).collect();
        self.shown.plan.id = identity(&self.shown.plan);
        self.at = to;
        self.unfolded.clear();
    }

    /// Returns the number of steps and findings.
    pub fn len(&self) -> usize {
        self.shown.plan.steps.len() + self.shown.plan.decisive_findings().count()
    }

    /// True if the plan has neither steps nor findings.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Opens the screen with one plan per goal. Returns `None` if there are no goals.
    pub(crate) fn open(model: &mut Model, goals: Vec<(ClusterId, Goal)>) -> Option<Self> {
        for (cluster, goal) in &goals {
            forget_old(goal, &mut model.clusters[*cluster], model.now);
        }
        let plans =
            goals.into_iter().map(|(cluster, goal)| Self::new(cluster, goal, &model.clusters[cluster], model.now));
        Self::of_groups(plans.collect())
    }

    /// Changes the planned replica count of the named service. Does nothing unless this is a scaling plan.
    pub(crate) fn set_replicas(&mut self, model: &Model, service: String, target: ReplicaTarget) {
        if let Goal::Scale { replicas, .. } = &mut self.goal {
            replicas.insert(service, target);
            self.choose(&model.clusters[self.cluster], model.now);
        }
    }
}

/// A new plan assumes that a registry is up if the registry answered within this time.
const CONFIRMED: Duration = Duration::from_secs(5);

/// Drops the facts about a goal's images, secrets and configs that may be out of date, so that they are looked up again.
pub(crate) fn forget_old(goal: &Goal, cluster_state: &mut ClusterState, now: Time) {
    if matches!(goal, Goal::Back { .. }) {
        cluster_state.facts.expire_for_next_plan();
    }
    cluster_state.facts.forget_databases(goal.group());
    let draft = plan(goal, &PlanOptions::offered_for(goal), &cluster_state.world, &cluster_state.facts, now);
    let mut images: BTreeSet<String> =
        draft.plan.steps.iter().filter_map(Step::service).map(|of| of.to.image.clone()).collect();
    // The current image only matters for telling whether the new one is the same build, so only failed lookups are
    // repeated.
    let present = draft.plan.steps.iter().filter_map(Step::service).map(|of| &of.from.image);
    images.extend(present.filter(|image| cluster_state.facts.image(image).failed().is_some()).cloned());
    if let Goal::Pins { group, text, .. } = goal.as_edit(&cluster_state.world).as_ref().unwrap_or(goal) {
        images.extend(
            check::images(group, &pinnace_core::pins::read(text), &cluster_state.world, &cluster_state.facts)
                .into_keys(),
        );
    }
    for image in images {
        forget_image(cluster_state, &image, now);
        // A digest's content never changes, but the registry may have gone down since, and the nodes have to pull from
        // it.
        if matches!(cluster_state.facts.image(&image), Fact::Known { at, .. } if now.since(*at) >= CONFIRMED) {
            cluster_state.facts.renew(&FactQuery::Image(image));
        }
    }
}

/// The actions that only this screen has, without cursor movement.
pub(crate) const ACTIONS: &[Action] = &[
    Action::Apply,
    Action::EndWatch,
    Action::Copy,
    Action::Details,
    Action::Acknowledge,
    Action::AcceptUnverified,
    Action::LeaveOut,
    Action::Options,
    Action::StepMode,
    Action::Reason,
    Action::Credentials,
    Action::StartFirst,
    Action::StopFirst,
    Action::Override,
    Action::Newest,
    Action::Via,
    Action::Canary,
    Action::PullFirst,
    Action::WholeDeploy,
    Action::AllAtOnce,
    Action::Values,
    Action::SavePlan,
    Action::DetailsPane,
    Action::MoveUnitDown,
    Action::MoveUnitUp,
    Action::ToggleFold,
    Action::MarkAll,
    Action::NextTrouble,
    Action::PreviousTrouble,
    Action::PickImage,
    Action::Variables,
];

impl PlanState {
    /// Returns the edits that this plan makes to `service`, if it is a draft that further edits can join.
    pub(crate) fn edits_of(&self, service: &ServiceId) -> Vec<Hotfix> {
        let mut steps = self.shown.plan.steps.iter().filter(|step| step.action != StepAction::None);
        let (Some(step), None, false) = (steps.next(), steps.next(), self.has_others()) else { return Vec::new() };
        match (&self.goal, step.image().filter(|image| image.service == *service)) {
            (Goal::Deploy { .. }, Some(_)) => self.edits.clone(),
            (Goal::Pins { .. }, Some(image)) => vec![Hotfix::Image { image: image.to.image.clone(), platforms: None }],
            _ => Vec::new(),
        }
    }
}

impl Screen for PlanState {
    fn context(&self) -> KeyContext {
        KeyContext::Plan
    }

    fn selection<'a>(&'a self, model: &'a Model) -> Selection<'a> {
        let cluster_state = &model.clusters[self.cluster];
        let plan = &self.shown.plan;
        let selection = Selection::new(self.cluster, Unavailable::NothingPlanned).with_group(&plan.group);
        let fix =
            if self.fresh == Freshness::Incomplete { Err(Unavailable::Reading) } else { Ok(FixSource::Plan(plan)) };
        let selection = Selection { fix, ..selection };
        match self.chosen_step() {
            Some(Step { kind: StepKind::Node(step), .. }) => {
                Selection { node: Some(step.node.clone()), missing: Unavailable::NoService, ..selection }
            }
            Some(unit) => Selection {
                replicas: match self.goal {
                    Goal::Scale { .. } => SelectedReplicas::Planned(unit.replicas().map(|replicas| replicas.to)),
                    _ => SelectedReplicas::Fixed,
                },
                ..selection
            }
            .with_scope(Scope::Service(unit.name.clone()))
            .with_step(cluster_state, unit)
            .with_image_after(plan, unit),
            None => selection,
        }
    }

    fn resolve(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
        // A rollback never waits for a watch.
        if action == Action::Apply && self.shown.plan.goes_back() && self.watched_change(model).is_ok() {
            return Ok(Intent::Local(Action::EndWatch));
        }
        check_action(model, self, action)?;
        match action {
            // The first options take the longest to rule out, and the footer asks for each frame.
            Action::Options if options::offered(model, self).next_back().is_none() => {
                Err(Unavailable::Obstacle("this plan has no options".to_owned()))
            }
            Action::Variables if self.edits_of(selection.service_id()?).is_empty() => {
                Err(Unavailable::Obstacle("only the update of a single service can take more edits".to_owned()))
            }
            Action::Back if self.chosen_option.is_some() => Ok(Intent::Local(action)),
            Action::Apply => Ok(Intent::Confirm(ActionToConfirm::Apply)),
            // An unfinished change blocks the plan.
            Action::History => Ok(commands::open_change(model, self.cluster, self.goal.group())
                .unwrap_or_else(|| commands::open_history(model, selection))),
            _ => resolve_common(model, selection, action),
        }
    }

    fn run(&mut self, model: &mut Model, action: Action, effects: &mut Vec<Effect>) -> ActionOutcome {
        if let Some(at) = self.chosen_option {
            let offered: Vec<Action> = options::offered(model, self).collect();
            if let Some(to) = motion::moved(action, at, offered.len(), offered.len()) {
                self.chosen_option = Some(to);
                return ActionOutcome::Handled;
            }
            match action {
                Action::ToggleFold => {
                    let option = offered.get(at).filter(|option| check_action(model, self, **option).is_ok());
                    return option.map_or(ActionOutcome::Handled, |option| self.run(model, *option, effects));
                }
                _ if options::OPTIONS.contains(&action) => {}
                // Any other key applies to the plan, so close the checklist.
                _ => self.chosen_option = None,
            }
            if matches!(action, Action::Options | Action::Back) {
                return ActionOutcome::Handled;
            }
        } else {
            let (read, _) = read_warnings(model, self);
            self.each_mut(|plan| plan.read_warnings = read);
        }
        match action {
            Action::Options => self.chosen_option = Some(0),
            Action::Copy => {
                let is_one = self.clusters().len() == 1;
                let lines = self.each().map(|plan| {
                    let name = clean(&model.clusters[plan.cluster].name);
                    let cluster = if is_one { String::new() } else { format!("# cluster {name}\n") };
                    let commands: Vec<_> = plan.shown.plan.active().map(|(_, step)| step.command()).collect();
                    cluster + &commands.join("\n")
                });
                let text = lines.collect::<Vec<_>>().join("\n");
                copy(model, &text, effects);
            }
            Action::Details => return ActionOutcome::show(details(model, self)),
            Action::EndWatch => self.end_watch(model, effects),
            Action::Acknowledge => acknowledge(model, self),
            // These choices apply to the plans of all groups on the screen.
            Action::AcceptUnverified => {
                let consent = self.unchecked.turned();
                self.each_mut(|plan| plan.unchecked = consent);
            }
            Action::StepMode => {
                let mode = if self.stepping == PauseMode::On { PauseMode::Off } else { PauseMode::On };
                self.each_mut(|plan| plan.stepping = mode);
            }
            Action::Reason => return ActionOutcome::prompt(FooterInputPurpose::Reason),
            Action::Credentials
            | Action::StartFirst
            | Action::StopFirst
            | Action::Override
            | Action::Newest
            | Action::Via
            | Action::Canary
            | Action::PullFirst
            | Action::WholeDeploy
            | Action::AllAtOnce => options::choose(model, self, action),
            Action::Values => {
                let Some(step) = self.step_with_values() else { return ActionOutcome::NotMine };
                return ActionOutcome::Then(Intent::ShowValues { cluster: self.cluster, step: Box::new(step.clone()) });
            }
            Action::MarkAll => self.each_mut(|plan| plan.take_all_parts(model)),
            Action::SavePlan => {
                let (goal, options, plan) = (self.goal.clone(), self.options.clone(), self.shown.plan.clone());
                let name = format!("{}-{}", plan.group.name, plan.id);
                effects.push(Effect::SavePlan { name, text: SavedPlan::new(goal, options, plan).write() });
            }
            Action::DetailsPane => return ActionOutcome::Then(Intent::Console(action)),
            Action::LeaveOut => self.toggle_step(model),
            Action::MoveUnitDown => self.move_unit(1),
            Action::MoveUnitUp => self.move_unit(-1),
            Action::ToggleFold => {
                if !self.toggle_part(model) && !self.unfolded.remove(&self.at) {
                    self.unfolded.insert(self.at);
                }
            }
            Action::NextTrouble | Action::PreviousTrouble => self.next_finding(model, action == Action::NextTrouble),
            _ => return ActionOutcome::handled(self.scroll(model, action)),
        }
        ActionOutcome::Handled
    }

    fn draw(&self, frame: &mut Frame<'_>, model: &Model) {
        view::view(frame, model, self);
    }

    fn keys(&self, _: &Model, _: &Selection<'_>) -> Vec<Action> {
        if self.chosen_option.is_some() {
            return vec![Action::ToggleFold, Action::Apply];
        }
        let is_idle = self.each().all(PlanState::is_left_out);
        let is_scale = matches!(self.goal, Goal::Scale { .. });
        // A different image does not help a plan that waits for another change, or that only scales.
        let needs_other_image = is_idle && !is_scale && !self.shown.plan.waits_for_change();
        let has_finding =
            |code| self.each().any(|plan| plan.shown.plan.findings.iter().any(|finding| finding.is(code)));
        let keys = [
            (Action::EndWatch, true),
            (Action::Refresh, self.each().any(|plan| matches!(plan.fresh, Freshness::Stale(_)))),
            (Action::Apply, !is_idle && self.each().all(|plan| plan.fresh != Freshness::Incomplete)),
            (Action::Acknowledge, !is_idle && self.warnings == AcknowledgementState::Missing),
            (Action::AcceptUnverified, self.unchecked == AcknowledgementState::Missing),
            (Action::Via, self.advises_control_plane() && !self.is_delegated()),
            (Action::ToggleFold, self.chosen_part().is_some()),
            (Action::MarkAll, true),
            (Action::WholeDeploy, has_finding(Code::SameDeploy) && !self.options.rollback.whole_deploy),
            (Action::StopFirst, is_idle),
            (Action::Override, is_idle),
            (Action::ScaleUp, is_scale),
            (Action::ScaleDown, is_scale),
            (Action::Rollback, needs_other_image && !self.shown.plan.is_rollback()),
            (Action::PickImage, needs_other_image),
            (Action::History, self.shown.plan.waits_for_change()),
            (Action::Variables, !self.edits.is_empty()),
            (Action::LeaveOut, true),
            (Action::Options, true),
            (Action::Details, true),
            (Action::Reason, true),
            (Action::Copy, true),
        ];
        keys.into_iter().filter(|(_, is_wanted)| *is_wanted).map(|(action, _)| action).collect()
    }

    fn object(&self, _: &Model, _: &Selection<'_>, action: Action) -> Option<String> {
        match action {
            Action::Copy => Some("commands".to_owned()),
            Action::LeaveOut if self.has_left_out(self.chosen_step()?) => Some("(undo)".to_owned()),
            _ => None,
        }
    }

    fn follow_up(&mut self, model: &mut Model, news: ScreenNews, _: &mut Vec<Effect>) {
        // In a long series, complete plans are checked less often. Each is checked again at its turn.
        let cost = cost_of_plans(self.each().count());
        let is_due = self.pace.is_due(news.knowledge, cost, model.now);
        if is_due || news.knowledge {
            self.each_mut(|plan| {
                if (is_due || plan.fresh != Freshness::UpToDate)
                    && plan.may_have_changed(&model.clusters[plan.cluster], model.now)
                {
                    plan.look(&model.clusters[plan.cluster], model.now);
                }
                plan.note_wait(model.now);
            });
        }
    }

    fn refresh(&mut self, model: &Model) {
        self.each_mut(|plan| plan.again(&model.clusters[plan.cluster], model.now));
    }

    fn shown_clusters(&self, _: &Model) -> Vec<ClusterId> {
        self.clusters().into_iter().collect()
    }

    fn in_view(&self, model: &Model, cluster: ClusterId) -> Vec<ServiceId> {
        if self.goal.group().kind == GroupKind::Nodes {
            let tasks = self.shown.plan.steps.iter().flat_map(Step::forecast);
            return tasks.map(|task| task.service_id.clone()).collect::<BTreeSet<_>>().into_iter().collect();
        }
        let plans = self.each().filter(|plan| plan.cluster == cluster);
        plans.flat_map(|plan| model.clusters[cluster].world.member_ids(plan.goal.group())).cloned().collect()
    }

    fn wanted_facts(&self, _: &Model, cluster: ClusterId) -> BTreeSet<FactQuery> {
        self.each().filter(|plan| plan.cluster == cluster).flat_map(Self::queries).cloned().collect()
    }

    fn charted(&self, model: &Model) -> Option<(ClusterId, GroupKey)> {
        // The chart must not hold up the answers that the plan waits for.
        let is_wanted = self.fresh != Freshness::Incomplete;
        let group = is_wanted.then(|| charted_group(&model.clusters[self.cluster].world, &self.shown.plan))??;
        Some((self.cluster, group))
    }

    fn images(&self) -> Vec<String> {
        self.shown.plan.steps.iter().filter_map(Step::service).map(|of| of.to.image.clone()).collect()
    }

    fn line(&self, what: FooterInputPurpose) -> Option<&str> {
        what.is_reason().then_some(&self.why)
    }

    fn take_line(&mut self, _: &mut Model, _: FooterInputPurpose, text: &str) {
        self.each_mut(|plan| text.clone_into(&mut plan.why));
    }

    fn click(&mut self, model: &mut Model, column: u16, row: u16) -> Option<Click> {
        let place = view::place_at(model, self, column, row)?;
        self.go_to_place(place);
        None
    }
}

/// Toggles the acknowledgement of all groups' warnings. If some warnings have not been visible yet, scrolls to them
/// instead.
fn acknowledge(model: &mut Model, plan: &mut PlanState) {
    if plan.warnings == AcknowledgementState::Given {
        model.say(Severity::Warning, "acknowledgement withdrawn", "press the same key to acknowledge again");
    } else if let (_, Some(unread)) = read_warnings(model, plan) {
        plan.go_to_place(unread);
        return model.say(Severity::Info, "you have not seen these warnings yet", "read them, then acknowledge");
    }
    let consent = plan.warnings.turned();
    plan.each_mut(|plan| (plan.warnings, plan.acknowledged) = (consent, Vec::new()));
}

/// Builds the details dialog for the selected finding, or for the selected step and its findings.
fn details(model: &Model, screen: &PlanState) -> Option<TextDialog> {
    let plan = &screen.shown.plan;
    let Some(step) = plan.steps.get(screen.at) else {
        let finding = screen.chosen_finding()?;
        let lines =
            vec![clean(&finding.subject), clean(&finding.message), hint::text(&finding.hint, model, KeyContext::Plan)];
        return Some(TextDialog::new(format!("{} {}", finding.severity, clean(&finding.code)), lines));
    };
    let Values { from, to } = step.values(clean);
    let mut lines = vec![
        format!("action   {}", plan.action_label(step)),
        format!("from     {from}"),
        format!("to       {to}"),
        format!("host     {}", clean(&step.hosts)),
    ];
    lines.extend(step.parts().iter().map(|part| format!("part     {}: {}", clean(&part.name()), part.fate())));
    lines.extend(step.reasons().map(|reason| format!("reason   {}", clean(&reason.text))));
    lines.extend(effects(step, model.now));
    let has_step = |name: &String| plan.steps.iter().any(|step| step.name == *name);
    for finding in plan
        .findings
        .iter()
        .filter(|finding| finding.services.contains(&step.name) || !finding.services.iter().any(has_step))
    {
        lines.push(clean(&format!("{:<8} {}: {}", finding.severity.to_string(), finding.code, finding.message)));
        lines.extend(
            (!finding.hint.is_empty())
                .then(|| format!("         {}", hint::text(&finding.hint, model, KeyContext::Plan))),
        );
    }
    lines.extend(pin_changes::describe(plan).map(|changes| format!("pins     {changes}")));
    lines.push(format!("plan     {}", plan.id));
    Some(TextDialog::new(clean(&step.name), lines))
}

/// Builds the last confirmation dialog before a plan is applied, or returns `None` if none is needed. The dialog is
/// needed if blocked steps will be skipped, or if the cluster is protected and the operator has been asked nothing
/// else.
pub(crate) fn question(model: &Model, screen: &PlanState, is_first_question: bool) -> Option<Confirmation> {
    let mut lines = Vec::new();
    let steps = screen.each().flat_map(|plan| &plan.shown.plan.steps);
    let blocked: Vec<_> =
        steps.filter(|step| step.action == StepAction::Blocked).map(|step| clean(&step.name)).collect();
    if !blocked.is_empty() {
        let pronoun = if blocked.len() == 1 { "it" } else { "them" };
        lines.push(format!("Left out, because an error blocks {pronoun}: {}", blocked.join(", ")));
    }
    let clusters = screen.clusters().into_iter().map(|cluster| &model.clusters[cluster]);
    let protected = clusters.filter(|cluster| is_first_question && cluster.guard == WriteProtection::Protected);
    lines
        .extend(protected.map(|cluster| format!("Cluster {} is protected: confirm the change.", clean(&cluster.name))));
    if lines.is_empty() {
        return None;
    }
    let count = screen.each().map(|plan| plan.shown.plan.active().count()).sum();
    let what = if screen.has_others() {
        let noun = if screen.shown.plan.refresh { "update" } else { "group" };
        let count = screen.each().filter(|plan| !plan.is_left_out()).count();
        format!("{count} {}, one after another", plural(count, noun))
    } else {
        screen.shown.plan.aim()
    };
    let title = format!("Apply {count} {}: {what}?", plural(count, "step"));
    lines.push(String::new());
    lines.push(model.how_to_answer("apply"));
    Some(Confirmation { what: ActionToConfirm::Apply, title, lines })
}
