//! The state of the plan screen. A complete plan never changes automatically; it only becomes stale.

use crate::clusters::ClusterId;
use std::collections::BTreeSet;
use std::time::Duration;

pub use pinnace_core::admission::Freshness;
use pinnace_core::admission::{Consent, Request};
use pinnace_core::check;
use pinnace_core::export;
use pinnace_core::finding::{Code, Guess};
use pinnace_core::image::digest_of;
use pinnace_core::plan::{Goal, PlanDraft, PlanOptions, identity, plan, plural};
use pinnace_core::plan::{Plan, PlanKind, Scope, Unit, UnitAction, UnitObject, at_most};
use pinnace_core::registry::FactQuery;
use pinnace_core::registry::{Fact, Facts};
use pinnace_core::time::Time;

use crate::availability::Unavailable;
use crate::screens::plan::groups::OtherGroups;
use crate::selection::Selection;
use crate::state::ClusterState;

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
    /// The acknowledgement of the plan's warnings.
    pub warnings: AcknowledgementState,
    /// The number of warnings that were on the screen, from the first one on.
    pub(crate) read_warnings: usize,
    /// The acknowledgement that no registry confirms the images of a rollback.
    pub unchecked: AcknowledgementState,
    /// The choice to pause after each unit.
    pub stepping: PauseMode,
    /// The operator's options for the plan.
    pub manner: PlanOptions,
    /// The operator's reason for the change; may be empty.
    pub why: String,
    /// The name that the operator typed for the cluster.
    pub(crate) named: Option<String>,
    /// The index of the chosen unit or finding; the findings follow the units.
    pub at: usize,
    /// The indices of the units that the operator folded or unfolded, contrary to the default.
    pub folded: BTreeSet<usize>,
    /// The queries that the staleness check of a complete plan still needs.
    pub second: BTreeSet<FactQuery>,
    /// The plans of the same action for other groups.
    pub others: OtherGroups,
}

/// The state of an acknowledgement by the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcknowledgementState {
    /// A pending acknowledgement.
    Missing,
    /// A given acknowledgement.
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

/// The choice to pause a change after each unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PauseMode {
    /// A pause after each unit, with a question to the operator.
    On,
    /// No pauses.
    Off,
}

impl PlanState {
    /// Makes a plan from what is known now; it may be incomplete.
    pub fn new(cluster: ClusterId, goal: Goal, one: &ClusterState, now: Time) -> Self {
        let manner = PlanOptions::default();
        let shown = plan(&goal, &manner, &one.world, &one.facts, now);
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
            manner,
            why: String::new(),
            named: None,
            at: 0,
            folded: BTreeSet::new(),
            second: BTreeSet::new(),
            others: OtherGroups::default(),
        };
        state.completed();
        state
    }

    /// Returns the request to apply the plan.
    pub(crate) fn request(&self) -> Request<'_> {
        Request::Apply { draft: &self.shown, freshness: &self.fresh }
    }

    /// Returns what the operator has agreed to. That includes leaving blocked units out, which the last question names.
    pub(crate) fn consent(&self) -> Consent {
        Consent {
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

    /// Plans again after new observations or facts: an incomplete plan is replaced, a complete one is only compared.
    pub fn look(&mut self, one: &ClusterState, now: Time) {
        let draft = plan(&self.goal, &self.manner, &one.world, &one.facts, now);
        if self.fresh == Freshness::Incomplete {
            self.shown = draft;
            return self.completed();
        }
        self.second.clone_from(&draft.wants);
        self.fresh = Freshness::of(&self.shown.plan, &draft, &one.world);
    }

    /// Plans again with another option or goal. Warnings have to be
    /// acknowledged again; the operator's other choices stay.
    pub fn choose(&mut self, one: &ClusterState, now: Time) {
        let needed_pauses = self.needs_pauses();
        self.shown = plan(&self.goal, &self.manner, &one.world, &one.facts, now);
        if self.needs_pauses() && !needed_pauses {
            self.stepping = PauseMode::On;
        }
        (self.warnings, self.read_warnings) = (AcknowledgementState::Missing, 0);
        self.at = self.at.min(self.len().saturating_sub(1));
        self.fresh = if self.shown.wants.is_empty() { Freshness::UpToDate } else { Freshness::Incomplete };
    }

    /// Plans again on the operator's request; keeps the options, the reason and the cursor.
    pub fn again(&mut self, one: &ClusterState, now: Time) {
        let (manner, why) = (self.manner.clone(), std::mem::take(&mut self.why));
        *self = Self { at: self.at, why, ..Self::new(self.cluster, self.goal.clone(), one, now) };
        if manner != self.manner {
            self.manner = manner;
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
        self.at = self.shown.plan.units.iter().position(|unit| unit.action != UnitAction::None).unwrap_or(0);
        if self.needs_pauses() {
            self.stepping = PauseMode::On;
        }
    }

    fn needs_pauses(&self) -> bool {
        self.shown.plan.findings.iter().any(|finding| finding.is(Code::RolesUnknown))
    }

    /// Returns the code of the error that the key for overrides allows next: the one under the cursor, else the first.
    pub(crate) fn next_guess(&self) -> Option<&str> {
        let plan = &self.shown.plan;
        let chosen = self.at.checked_sub(plan.units.len()).and_then(|at| plan.findings.get(at));
        let mut all = chosen.into_iter().chain(self.each().flat_map(|one| &one.shown.plan.findings));
        all.find(|finding| finding.guess == Some(Guess::Blocks)).map(|finding| finding.code.as_str())
    }

    /// Returns the queries for what has to be learned, for the plan itself or for its staleness check.
    pub fn queries(&self) -> &BTreeSet<FactQuery> {
        if self.fresh == Freshness::Incomplete { &self.shown.wants } else { &self.second }
    }

    /// Moves the chosen unit by `by` positions; the order is part of the plan's id, so the id changes.
    pub(crate) fn move_unit(&mut self, by: isize) {
        let units = &mut self.shown.plan.units;
        let Some(to) = self.at.checked_add_signed(by).filter(|to| *to < units.len() && self.at < units.len()) else {
            return;
        };
        units.swap(self.at, to);
        self.manner.order = units.iter().map(|unit| unit.service_id.clone()).collect();
        self.shown.plan.id = identity(&self.shown.plan);
        self.at = to;
        self.folded.clear();
    }

    /// Returns whether a unit's reasons and effects are shown; `is_short` is set if few units are listed.
    pub fn is_open(&self, at: usize, is_short: bool) -> bool {
        let active = self.shown.plan.units.get(at).is_some_and(|unit| unit.action != UnitAction::None);
        (active && is_short) != self.folded.contains(&at)
    }

    /// Returns the service and new image of the unit under the cursor, or of
    /// the first unit that the finding there names.
    pub(crate) fn selection<'a>(&'a self, one: Option<&ClusterState>) -> Selection<'a> {
        let plan = &self.shown.plan;
        let selection = Selection::new(self.cluster, Unavailable::NothingPlanned).with_group(&plan.group);
        let named = || {
            let finding = plan.findings.get(self.at.checked_sub(plan.units.len())?)?;
            plan.units.iter().find(|unit| finding.services.contains(&unit.service))
        };
        match plan.units.get(self.at).or_else(named).or(plan.units.first()) {
            Some(unit) if unit.object == UnitObject::Node => {
                Selection { node: Some(unit.service_id.clone()), missing: Unavailable::NoService, ..selection }
            }
            Some(unit) => selection
                .with_scope(Scope::Service(unit.service.clone()))
                .with_service(one, &unit.service_id, &unit.service)
                .with_image_after(plan, unit),
            None => selection,
        }
    }

    /// Returns the number of cursor positions: units and findings.
    pub fn len(&self) -> usize {
        self.shown.plan.units.len() + self.shown.plan.findings.len()
    }

    /// Returns whether the plan has neither units nor findings.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// The time for which a registry's answer shows a new plan that the registry is up.
const CONFIRMED: Duration = Duration::from_secs(5);

/// Drops the facts about a goal's images that may be out of date, so that they are looked up again.
pub(crate) fn forget_old(goal: &Goal, one: &mut ClusterState, now: Time) {
    let draft = plan(goal, &PlanOptions::default(), &one.world, &one.facts, now);
    let mut images: BTreeSet<String> = draft.plan.units.iter().map(|unit| unit.to.image.clone()).collect();
    // The present image only says whether another one is the same build: what is known of it is good enough.
    let present = draft.plan.units.iter().map(|unit| &unit.from.image);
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

/// Drops the facts about an image if they may be out of date.
pub(crate) fn forget_image(one: &mut ClusterState, image: &str, now: Time) {
    if is_old(&one.facts, image, now) {
        one.facts.forget(image);
    }
}

/// Returns whether the facts about an image may be out of date: after a minute for a tag, which may move; after five
/// seconds for a failed look-up, which may succeed the next time. A known digest never ages.
fn is_old(facts: &Facts, image: &str, now: Time) -> bool {
    match facts.image(image) {
        Fact::Known { at, .. } => digest_of(image).is_none() && now.since(*at).as_secs() >= 60,
        Fact::Failed { at, .. } => now.since(*at).as_secs() >= 5,
        Fact::Unknown | Fact::Pending => false,
    }
}

/// Summarizes the effect of a plan in one line.
pub(crate) fn headline(plan: &Plan) -> String {
    let active: Vec<&Unit> = plan.active().map(|(_, unit)| unit).collect();
    let sum = |count: fn(&Unit) -> u64| active.iter().map(|unit| count(unit)).fold(0, u64::saturating_add);
    let (starts, stays) =
        (sum(|unit| unit.effect.restarts.saturating_add(unit.effect.starts)), sum(|unit| unit.effect.stays));
    let ends = sum(|unit| unit.effect.ends);
    if plan.has_nothing_to_do() {
        return "nothing to do".to_owned();
    }
    if active.is_empty() {
        let blocked = plan.units.iter().filter(|unit| unit.action == UnitAction::Blocked).count();
        return match blocked {
            0 => "pins only: no service changes".to_owned(),
            _ => format!("nothing to apply: errors block {blocked} {}", plural(blocked, "unit")),
        };
    }
    if plan.kind == PlanKind::Nodes || active.iter().any(|unit| unit.object == UnitObject::Node) {
        return format!("{}{}", plan.describe_nodes(), leaving(&active));
    }
    let count = active.len();
    let tasks = |count: u64, verb: &str| {
        let verb = if count == 1 { format!("{verb}s") } else { verb.to_owned() };
        format!("{count} {} {verb}", plural(usize::try_from(count).unwrap_or(2), "task"))
    };
    let stays = if stays == 0 { String::new() } else { format!(", {}", tasks(stays, "stay")) };
    let most = active.iter().map(|unit| unit.effect.at_most()).max().unwrap_or_default();
    let effect = match (starts, ends) {
        (0, 1..) => tasks(ends, "end"),
        (0, 0) if stays.is_empty() => "no task runs".to_owned(),
        _ => format!("{most}{starts} {} to start", plural(usize::try_from(starts).unwrap_or(2), "task")),
    };
    let ends = if starts > 0 && ends > 0 { format!(", {}", tasks(ends, "end")) } else { String::new() };
    format!("{count} {} · {effect}{ends}{stays}", plural(count, "service"))
}

/// Describes how many tasks have to leave the nodes of a drain; empty for any other change of nodes.
fn leaving(units: &[&Unit]) -> String {
    if units.iter().all(|unit| unit.tasks.is_empty()) {
        return String::new();
    }
    let sum = |count: fn(&Unit) -> u64| units.iter().map(|unit| count(unit)).sum::<u64>();
    let (stop, stay) = (sum(|unit| unit.effect.restarts), sum(|unit| unit.effect.stays));
    let noun = plural(usize::try_from(stop).unwrap_or(2), "task");
    let stay = if stay == 0 { String::new() } else { format!(", {stay} of jobs run on") };
    let most = units.iter().map(|unit| at_most(&unit.tasks)).max().unwrap_or_default();
    format!(" · {most}{stop} {noun} to stop{stay}")
}

/// Formats the plan as `docker` commands, one line for each active unit.
pub(crate) fn docker_lines(plan: &Plan) -> String {
    let lines: Vec<_> = plan.active().map(|(_, unit)| export::docker_command(unit)).collect();
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_headline_counts_what_the_units_count() {
        let headline = |effect: serde_json::Value| {
            let image = serde_json::json!({"image": "", "digest": null});
            let unit = serde_json::json!({"service": "a", "service_id": "a", "member": "a", "node": "", "action": "new",
                "from": image, "to": image, "reasons": [], "rest": "", "effect": effect});
            let plan = serde_json::json!({"v": 1, "id": "", "created": "", "group": "stack/s", "parent": 0, "kind": "pin",
                "units": [unit], "findings": []});
            headline(&serde_json::from_value(plan).unwrap())
        };
        let impact =
            |restarts: u64, may_keep: bool| serde_json::json!({"restarts": restarts, "stays": 0, "may_keep": may_keep});
        assert_eq!(headline(impact(3, true)), "1 service · up to 3 tasks to start");
        assert_eq!(headline(impact(3, false)), "1 service · 3 tasks to start");
        assert_eq!(headline(impact(0, false)), "1 service · no task runs");
    }
}
