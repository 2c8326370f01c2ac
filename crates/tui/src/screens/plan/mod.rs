//! The plan screen: review, options and apply.

mod groups;
mod left_out;
mod parts;
pub(crate) mod readiness;
mod view;
mod waiting;

use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::admission::{Consent, Freshness, Request};
use pinnace_core::finding::{Code, Finding, Guess, Severity};
use pinnace_core::image::registry::{Fact, FactQuery};
use pinnace_core::plan::{
    CredentialOrigin, CredentialPolicy, Goal, PlanOptions, RedeployImage, ReplicaTarget, RollbackOptions, SavedPlan,
    Scope, Step, StepAction, StepKind, UpdateOrderOption, Values, Via, identity,
};
use pinnace_core::planner::{PlanDraft, check, plan};
use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::GroupKind;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use ratatui::Frame;
use ratatui::layout::Rect;

use self::groups::OtherGroups;
use self::readiness::{check_action, is_blocked};
use self::view::{item_at, read_warnings};
use crate::action::{Action, KeyContext};
use crate::clipboard::copy;
use crate::model::Model;
use crate::model::changes::PauseMode;
use crate::model::clusters::{ClusterId, ClusterState, forget_image};
use crate::model::selection::{FixSource, SelectedReplicas, Selection};
use crate::model::unavailable::Unavailable;
use crate::msg::Effect;
use crate::prompts::{ActionToConfirm, Confirmation, FooterInputPurpose, TextDialog};
use crate::screens::{ActionOutcome, Click, FooterPlace, Intent, News, Resolution, Screen, commands, resolve_common};
use crate::widgets::hint;
use crate::widgets::unit_details::effects;
use crate::wrap::middle;

/// A plan under review, with the operator's choices.
#[derive(Clone, Debug)]
pub struct PlanState {
    pub cluster: ClusterId,
    /// The goal that the plan is made for.
    pub goal: Goal,
    /// The plan shown; fixed once nothing is left to learn.
    pub shown: PlanDraft,
    /// The time since which it waits for answers; `None` while it waits for none.
    pub waits: Option<Time>,
    /// The result of the last staleness check.
    pub fresh: Freshness,
    pub warnings: AcknowledgementState,
    /// The number of warnings that were on the screen, from the first one on.
    pub(crate) read_warnings: usize,
    /// The acknowledgement that no registry confirms the images of a rollback.
    pub unchecked: AcknowledgementState,
    /// The choice to pause after each step.
    pub stepping: PauseMode,
    /// The operator's options for the plan.
    pub options: PlanOptions,
    /// The operator's reason for the change; may be empty.
    pub why: String,
    /// The name that the operator typed for the cluster.
    pub(crate) named: Option<String>,
    /// The index of the chosen step or finding; the findings follow the steps.
    pub at: usize,
    /// The index of the chosen part of that step; `None` on the step itself.
    part: Option<usize>,
    /// The indices of the steps that the operator unfolded.
    pub unfolded: BTreeSet<usize>,
    /// The queries that the staleness check of a complete plan still needs.
    pub second: BTreeSet<FactQuery>,
    /// The plans of the same action for other groups.
    pub others: OtherGroups,
    pub(crate) follows: Option<waiting::EndedWatch>,
}

/// The state of an acknowledgement by the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcknowledgementState {
    /// A pending acknowledgement.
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
    /// Makes a plan from what is known now; it may be incomplete.
    pub fn new(cluster: ClusterId, goal: Goal, one: &ClusterState, now: Time) -> Self {
        let options = PlanOptions::offered_for(&goal);
        let shown = plan(&goal, &options, &one.world, &one.facts, now);
        let mut state = Self {
            cluster,
            goal,
            shown,
            waits: Some(now),
            fresh: Freshness::Incomplete,
            warnings: AcknowledgementState::Missing,
            read_warnings: 0,
            unchecked: AcknowledgementState::Missing,
            stepping: PauseMode::Off,
            options,
            why: String::new(),
            named: None,
            at: 0,
            part: None,
            unfolded: BTreeSet::new(),
            second: BTreeSet::new(),
            others: OtherGroups::default(),
            follows: None,
        };
        state.completed();
        state
    }

    /// Returns the request to apply the plan.
    pub(crate) fn request(&self) -> Request<'_> {
        Request::Apply { draft: &self.shown, freshness: &self.fresh }
    }

    /// Returns what the operator has agreed to. That includes leaving blocked steps out, which the last question names.
    pub(crate) fn consent(&self) -> Consent {
        Consent {
            acknowledged: Vec::new(),
            warnings: self.warnings == AcknowledgementState::Given,
            unverified: self.unchecked == AcknowledgementState::Given,
            partial: true,
            cluster: self.named.clone(),
            reason: self.why.clone(),
        }
    }

    /// Notes since when the plan waits for answers.
    pub(crate) fn note_wait(&mut self, now: Time) {
        let is_waiting = matches!(self.fresh, Freshness::Incomplete | Freshness::Checking);
        self.waits = is_waiting.then(|| self.waits.unwrap_or(now));
    }

    /// Plans again after new observations or facts: an incomplete plan is replaced, a complete one is only compared,
    /// unless the change that it waited for has ended.
    pub fn look(&mut self, one: &ClusterState, now: Time) {
        if self.fresh == Freshness::Incomplete {
            self.shown = self.draft(one, now);
            return self.completed();
        }
        let draft = plan(&self.goal, &self.options, &one.world, &one.facts, now);
        if self.shown.plan.waits_for_change() && !draft.plan.waits_for_change() {
            return self.again(one, now);
        }
        self.second.clone_from(&draft.wants);
        self.fresh = Freshness::of(&self.shown.plan, &draft, &one.world);
    }

    /// Plans again with another option or goal. Warnings have to be
    /// acknowledged again; the operator's other choices stay.
    pub fn choose(&mut self, one: &ClusterState, now: Time) {
        let needed_pauses = self.needs_pauses();
        self.shown = self.draft(one, now);
        if self.needs_pauses() && !needed_pauses {
            self.stepping = PauseMode::On;
        }
        (self.warnings, self.read_warnings) = (AcknowledgementState::Missing, 0);
        self.at = self.at.min(self.len().saturating_sub(1));
        self.fresh = if self.shown.wants.is_empty() { Freshness::UpToDate } else { Freshness::Incomplete };
    }

    /// Plans again on the operator's request; keeps the options, the reason and the cursor.
    pub fn again(&mut self, one: &ClusterState, now: Time) {
        let (options, why) = (self.options.clone(), std::mem::take(&mut self.why));
        *self = Self {
            at: self.at,
            part: self.part,
            why,
            follows: self.follows.take(),
            ..Self::new(self.cluster, self.goal.clone(), one, now)
        };
        if options != self.options {
            self.options = options;
            self.choose(one, now);
        }
    }

    /// Fixes a plan that has nothing left to learn, and sets its defaults: the cursor,
    /// and pauses if the roles of database nodes are unknown.
    fn completed(&mut self) {
        if !self.shown.wants.is_empty() {
            return;
        }
        self.fresh = Freshness::UpToDate;
        if self.chosen_part().is_none() {
            let steps = &self.shown.plan.steps;
            let active = steps.iter().position(|step| step.action != StepAction::None);
            // A plan that only offers parts waits for the choice of one.
            let offer = steps.iter().position(|step| !step.parts().is_empty()).filter(|_| active.is_none());
            (self.at, self.part) = (active.or(offer).unwrap_or(0), offer.map(|_| 0));
        }
        if self.needs_pauses() {
            self.stepping = PauseMode::On;
        }
    }

    /// Returns whether the plan goes through the control plane, or says why it cannot.
    pub(crate) fn is_delegated(&self) -> bool {
        let plan = &self.shown.plan;
        let is_by_setting = || {
            plan.steps.iter().any(|step| step.via().is_some())
                || plan.findings.iter().any(|one| one.is(Code::ControlPlaneRefuses))
        };
        self.options.via.map_or_else(is_by_setting, |via| via == Via::ControlPlane)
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

    fn chosen_finding(&self) -> Option<&Finding> {
        self.shown.plan.decisive_findings().nth(self.at.checked_sub(self.shown.plan.steps.len())?)
    }

    /// Returns the step under the cursor, else one that the finding there is about, else the first.
    fn chosen_step(&self) -> Option<&Step> {
        let steps = &self.shown.plan.steps;
        let named = || {
            let finding = self.chosen_finding()?;
            steps.iter().find(|step| finding.services.contains(&step.name))
        };
        steps.get(self.at).or_else(named).or(steps.first())
    }

    /// Returns the code of the error that the key for overrides allows next: the one under the cursor, else the first.
    pub(crate) fn next_guess(&self) -> Option<&str> {
        let mut all = self.chosen_finding().into_iter().chain(self.each().flat_map(|one| &one.shown.plan.findings));
        all.find(|finding| finding.guess == Some(Guess::Blocks)).map(|finding| finding.code.as_str())
    }

    /// Returns the queries for what has to be learned, for the plan itself or for its staleness check.
    pub fn queries(&self) -> &BTreeSet<FactQuery> {
        if self.fresh == Freshness::Incomplete { &self.shown.wants } else { &self.second }
    }

    /// Moves the chosen step by `by` positions; the order is part of the plan's id, so the id changes.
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

    /// Returns whether the plan has neither steps nor findings.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Makes the plans for the goals of one action; `None` without any.
    pub(crate) fn open(model: &mut Model, goals: Vec<(ClusterId, Goal)>) -> Option<Self> {
        for (cluster, goal) in &goals {
            forget_old(goal, &mut model.clusters[*cluster], model.now);
        }
        let plans =
            goals.into_iter().map(|(cluster, goal)| Self::new(cluster, goal, &model.clusters[cluster], model.now));
        Self::of_groups(plans.collect())
    }

    /// Plans another number of replicas for a service, by its name.
    pub(crate) fn set_replicas(&mut self, model: &Model, service: String, target: ReplicaTarget) {
        if let Goal::Scale { replicas, .. } = &mut self.goal {
            replicas.insert(service, target);
            self.choose(&model.clusters[self.cluster], model.now);
        }
    }
}

/// The time for which a registry's answer shows a new plan that the registry is up.
const CONFIRMED: Duration = Duration::from_secs(5);

/// Drops the facts about a goal's images, secrets and configs that may be out of date, so that they are looked up again.
pub(crate) fn forget_old(goal: &Goal, one: &mut ClusterState, now: Time) {
    if matches!(goal, Goal::Back { .. }) {
        one.facts.forget_secrets();
    }
    one.facts.forget_databases(goal.group());
    let draft = plan(goal, &PlanOptions::offered_for(goal), &one.world, &one.facts, now);
    let mut images: BTreeSet<String> =
        draft.plan.steps.iter().filter_map(Step::service).map(|of| of.to.image.clone()).collect();
    // The present image only says whether another one is the same build: what is known of it is good enough.
    let present = draft.plan.steps.iter().filter_map(Step::service).map(|of| &of.from.image);
    images.extend(present.filter(|image| one.facts.image(image).failed().is_some()).cloned());
    if let Goal::Pins { group, text, .. } = goal {
        images.extend(check::images(group, &pinnace_core::pins::read(text), &one.world, &one.facts).into_keys());
    }
    for image in images {
        forget_image(one, &image, now);
        // What a digest names never changes, but its registry may have gone down since, and the nodes have to pull from it.
        if matches!(one.facts.image(&image), Fact::Known { at, .. } if now.since(*at) >= CONFIRMED) {
            one.facts.renew(&FactQuery::Image(image));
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
];

/// The keys that lead out of a plan that changes nothing.
const WAYS_OUT: &[Action] = &[Action::EndWatch, Action::Rollback, Action::Candidates, Action::PickImage];

/// The keys that stay in front of the one that chooses a part.
const DECISIONS: &[Action] = &[Action::Apply, Action::Acknowledge];

fn replaces_several(screen: &PlanState) -> bool {
    screen.shown.plan.active().any(|(_, step)| step.effect.restarts > 1)
}

impl Screen for PlanState {
    fn context(&self) -> KeyContext {
        KeyContext::Plan
    }

    fn title(&self) -> String {
        let (group, all) = (clean(&self.goal.group().name), self.each().count());
        if self.clusters().len() > 1 {
            format!("{group} › plan {} of {all}", self.others.before.len() + 1)
        } else if self.has_others() {
            format!("{all} groups › plan")
        } else {
            format!("{group} › plan")
        }
    }

    fn selection<'a>(&'a self, model: &'a Model) -> Selection<'a> {
        let one = &model.clusters[self.cluster];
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
            .with_step(one, unit)
            .with_image_after(plan, unit),
            None => selection,
        }
    }

    fn resolve(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
        check_action(model, self, action)?;
        match action {
            Action::Apply => Ok(Intent::Confirm(ActionToConfirm::Apply)),
            // An unfinished change blocks the plan.
            Action::History => Ok(commands::open_change(model, self.cluster, self.goal.group())
                .unwrap_or_else(|| commands::open_history(model, selection))),
            _ => resolve_common(model, selection, action),
        }
    }

    fn run(&mut self, model: &mut Model, action: Action, effects: &mut Vec<Effect>) -> ActionOutcome {
        let page = usize::from(model.body().height);
        let (read, _) = read_warnings(model, self, model.body());
        self.each_mut(|plan| plan.read_warnings = read);
        match action {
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
            // What is decided here is decided for all groups on the screen.
            Action::AcceptUnverified => {
                let said = self.unchecked.turned();
                self.each_mut(|plan| plan.unchecked = said);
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
            | Action::AllAtOnce => choose(model, self, action),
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
            Action::NextTrouble | Action::PreviousTrouble => self.next_finding(action == Action::NextTrouble),
            _ => return ActionOutcome::handled(self.scroll(action, page / 3)),
        }
        ActionOutcome::Handled
    }

    fn draw(&self, frame: &mut Frame<'_>, area: Rect, model: &Model) {
        view::view(frame, area, model, self);
    }

    fn label(&self, _: &Model, _: &Selection<'_>, action: Action) -> Option<String> {
        let label = match action {
            Action::Copy => "copy commands",
            Action::ToggleFold if self.chosen_part()?.1.is_taken => "leave out",
            Action::ToggleFold => "restore",
            Action::MarkAll => "restore all",
            Action::AcceptUnverified if self.unchecked == AcknowledgementState::Given => "verified only",
            Action::LeaveOut if self.has_left_out(self.chosen_step()?) => "take it in",
            Action::LeaveOut => return Some(format!("leave out {}", middle(&clean(&self.chosen_step()?.member), 16))),
            Action::WholeDeploy if self.options.rollback.whole_deploy => "failing only",
            Action::AllAtOnce if self.options.rollback.all_at_once => "own pace",
            Action::Via if self.is_delegated() => "direct",
            Action::Canary if self.options.care.canary.is_some() => "no canary",
            Action::PullFirst if self.pulls_first() => "no pull first",
            Action::StepMode if self.stepping == PauseMode::On => "no pauses",
            Action::Acknowledge if self.warnings == AcknowledgementState::Given => "withdraw acknowledgement",
            Action::StartFirst if self.options.replacing == UpdateOrderOption::StartFirst => "own order",
            Action::StopFirst if self.options.replacing == UpdateOrderOption::StopFirst => "own order",
            Action::Override if self.next_guess().is_none() => "withdraw override",
            Action::Newest if matches!(self.goal, Goal::Redeploy { by: RedeployImage::Tag, .. }) => "same images",
            _ => return None,
        };
        Some(label.to_owned())
    }

    fn footer_place(&self, _: &Model, action: Action, is_possible: bool) -> FooterPlace {
        // Errors block every step, or there is nothing to do.
        let is_idle = || self.each().all(|one| is_blocked(&one.shown.plan) || one.is_left_out());
        match (action, is_possible) {
            (Action::Apply | Action::Acknowledge, false) if is_idle() => FooterPlace::Hidden,
            (Action::ToggleFold, true) if self.chosen_part().is_some() => FooterPlace::Leading(DECISIONS),
            (Action::MarkAll, true) => FooterPlace::Leading(&[Action::Apply, Action::Acknowledge, Action::ToggleFold]),
            (Action::EndWatch, true) => FooterPlace::Leading(&[]),
            (Action::SavePlan | Action::Copy, false) if self.shown.plan.deploy.is_some() => FooterPlace::Hidden,
            (Action::MarkAll, false) => FooterPlace::Hidden,
            // With one task to replace, it changes nothing.
            (Action::AllAtOnce, true) if !self.options.rollback.all_at_once && !self.each().any(replaces_several) => {
                FooterPlace::Hidden
            }
            // The choice of a part is the way out.
            _ if WAYS_OUT.contains(&action) && self.chosen_part().is_some() => FooterPlace::Usual,
            // No image helps a plan that sets the number of replicas.
            (_, true) if WAYS_OUT.contains(&action) && is_idle() && !matches!(self.goal, Goal::Scale { .. }) => {
                FooterPlace::Leading(WAYS_OUT)
            }
            (
                Action::Via
                | Action::Canary
                | Action::PullFirst
                | Action::StepMode
                | Action::Credentials
                | Action::StartFirst
                | Action::Newest
                | Action::MoveUnitDown
                | Action::MoveUnitUp,
                false,
            ) => FooterPlace::Hidden,
            // No file describes nodes.
            (Action::CopyFix, false) if self.goal.group().kind == GroupKind::Nodes => FooterPlace::Hidden,
            _ => FooterPlace::Usual,
        }
    }

    fn follow_up(&mut self, model: &mut Model, news: News, _: &mut Vec<Effect>) {
        if news.knowledge {
            self.each_mut(|plan| {
                plan.look(&model.clusters[plan.cluster], model.now);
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
        item_at(model, self, model.body(), (column, row)).map(Click::item)
    }
}

/// Acknowledges the warnings of all groups, or takes that back. Those that were not on the screen yet are shown first.
fn acknowledge(model: &mut Model, plan: &mut PlanState) {
    let body = model.body();
    let is_given = plan.warnings == AcknowledgementState::Given;
    let next = read_warnings(model, plan, body).1.filter(|_| !is_given);
    let Some(steps) = next else {
        if is_given {
            model.say(Severity::Warning, "acknowledgement withdrawn", "press the same key to acknowledge again");
        }
        let said = plan.warnings.turned();
        return plan.each_mut(|plan| plan.warnings = said);
    };
    let motion = if steps < 0 { Action::Up } else { Action::Down };
    for _ in 0..steps.unsigned_abs() {
        plan.scroll(motion, 1);
    }
    model.say(Severity::Info, "these warnings were not on the screen yet", "read them, then acknowledge");
}

/// Toggles an option of the plan, and plans again.
fn choose(model: &mut Model, plan: &mut PlanState, action: Action) {
    let now = model.now;
    let sends = plan.shown.plan.image_updates().any(|placed| placed.image.credentials == CredentialOrigin::Operator);
    let sending = if sends { CredentialPolicy::Stored } else { CredentialPolicy::Operator };
    let order = if action == Action::StopFirst { UpdateOrderOption::StopFirst } else { UpdateOrderOption::StartFirst };
    let replacing = if plan.options.replacing == order { UpdateOrderOption::AsItIs } else { order };
    let (pulls, canary) = (plan.pulls_first(), plan.options.care.canary.xor(Some(1)));
    let guess = plan.next_guess().map(str::to_owned);
    let RollbackOptions { whole_deploy, all_at_once, .. } = plan.options.rollback;
    let is_same = matches!(plan.goal, Goal::Redeploy { by: RedeployImage::Same, .. });
    plan.each_mut(|plan| {
        let one = &mut model.clusters[plan.cluster];
        match (action, &mut plan.goal) {
            (Action::Credentials, _) => plan.options.sending = sending,
            (Action::StartFirst | Action::StopFirst, _) => plan.options.replacing = replacing,
            (Action::Via, _) => {
                plan.options.via = Some(if plan.is_delegated() { Via::Direct } else { Via::ControlPlane });
            }
            (Action::Canary, _) => plan.options.care.canary = canary,
            (Action::PullFirst, _) => plan.options.care.pull_first = Some(!pulls),
            (Action::WholeDeploy, _) => plan.options.rollback.whole_deploy = !whole_deploy,
            (Action::AllAtOnce, _) => plan.options.rollback.all_at_once = !all_at_once,
            (Action::Override, _) if guess.is_none() => plan.options.allow.clear(),
            (Action::Override, _) => plan.options.allow.extend(guess.clone()),
            (_, Goal::Redeploy { by, .. }) => {
                *by = if is_same { RedeployImage::Tag } else { RedeployImage::Same };
                forget_old(&plan.goal, one, now);
            }
            _ => {}
        }
        plan.choose(one, now);
    });
}

/// Builds the text with all details of the chosen finding, or of the chosen step with the findings about it.
fn details(model: &Model, screen: &PlanState) -> Option<TextDialog> {
    let plan = &screen.shown.plan;
    let Some(step) = plan.steps.get(screen.at) else {
        let finding = screen.chosen_finding()?;
        let lines = vec![
            clean(&finding.subject),
            clean(&finding.message),
            hint::text(&finding.hint, &model.config.keymap, KeyContext::Plan),
        ];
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
    for finding in
        plan.findings.iter().filter(|one| one.services.contains(&step.name) || !one.services.iter().any(has_step))
    {
        lines.push(clean(&format!("{:<8} {}: {}", finding.severity.to_string(), finding.code, finding.message)));
        lines.extend(
            (!finding.hint.is_empty())
                .then(|| format!("         {}", hint::text(&finding.hint, &model.config.keymap, KeyContext::Plan))),
        );
    }
    lines.extend(view::pin_changes(plan));
    lines.push(format!("plan     {}", plan.id));
    Some(TextDialog::new(clean(&step.name), lines))
}

/// Returns the question before the plan is applied: if steps are left out, or if the cluster is protected and nothing else was
/// asked.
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
    let protected = clusters.filter(|one| is_first_question && one.guard == WriteProtection::Protected);
    lines.extend(protected.map(|one| format!("Cluster {} is protected: confirm the change.", clean(&one.name))));
    if lines.is_empty() {
        return None;
    }
    let count = screen.each().map(|plan| plan.shown.plan.active().count()).sum();
    let what = if screen.has_others() {
        format!("{} groups, one after another", screen.each().filter(|plan| !plan.is_left_out()).count())
    } else {
        screen.shown.plan.aim()
    };
    let title = format!("Apply {count} {}: {what}?", plural(count, "step"));
    lines.push(String::new());
    lines.push(model.how_to_answer("apply"));
    Some(Confirmation { what: ActionToConfirm::Apply, title, lines })
}
