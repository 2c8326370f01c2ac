//! The read-only inputs that all stages of the planner share.

use std::cell::OnceCell;

use crate::finding::{Code, Finding, Severity};
use crate::history::ImagePlaces;
use crate::history::Past;
use crate::image::registry::Facts;
use crate::journal::GroupHistory;
use crate::pins::{PinDoc, PinScope};
use crate::plan::{
    DriftResolution, EndedHold, Goal, Plan, PlanKind, PlanOptions, Proposal, RollbackChoice, Scope, Step,
    UpdateOrderOption, forbids_start_first, needs_stop_first,
};
use crate::swarm::{ChangeId, GroupKey, GroupKind, Node, NodeNames, Service, member_of};
use crate::time::Time;
use crate::world::World;
use crate::{pinning, pins};

pub(crate) struct Inputs<'a> {
    pub goal: &'a Goal,
    pub group: &'a GroupKey,
    pub options: &'a PlanOptions,
    pub world: &'a World,
    pub facts: &'a Facts,
    pub history: &'a GroupHistory,
    /// The current time, for displayed ages only.
    pub now: Time,
    pub kind: PlanKind,
    /// True if `pinnace refresh` planned this update. `goal` is then the equivalent edit of the pins.
    pub is_refresh: bool,
    /// The text of the group's current pin document. The field `pins` is the parsed document, plus any pins in a pgEdge
    /// database spec that the goal clears.
    pub pins_before: Option<String>,
    pub pins: PinDoc,
    /// An unfinished change that is holding a rollout, for example at a canary, and that has to end before this plan
    /// starts. Only set if this plan is a rollback, or if the service's spec no longer holds the rollout.
    pub ends_hold: Option<EndedHold>,
    pub proposal: Option<&'a Proposal>,
    pub image_places: OnceCell<ImagePlaces>,
}

impl<'a> Inputs<'a> {
    pub(super) fn new(goal: &'a Goal, options: &'a PlanOptions, world: &'a World, facts: &'a Facts, now: Time) -> Self {
        let group = goal.group();
        let history = world.history(group);
        let kind = kind_of(goal, history);
        let pins = world.pins(group).ok().flatten().filter(|_| kind != PlanKind::Nodes);
        let mut in_force = pins.map_or_default(pins::read);
        if let (Goal::Pins { text, set, .. }, GroupKind::Database) = (goal, group.kind) {
            in_force = pinning::with_cleared_spec_pins(world, group, in_force, &pins::read(text), set);
        }
        Self {
            goal,
            group,
            options,
            world,
            facts,
            history,
            now,
            kind,
            is_refresh: false,
            pins_before: pins.map(str::to_owned),
            pins: in_force,
            ends_hold: EndedHold::of(world, group).filter(|hold| matches!(goal, Goal::Back { .. }) || !hold.stands),
            proposal: if let Goal::Deploy { proposal, .. } = goal { Some(proposal) } else { None },
            image_places: OnceCell::new(),
        }
    }

    pub(super) fn is_rollback(&self) -> bool {
        self.kind == PlanKind::Rollback
    }

    pub(super) fn allows(&self, code: Code) -> bool {
        self.options.allow.contains(code.name())
    }

    pub(super) fn members(&self) -> impl Iterator<Item = &'a Service> + use<'a> {
        self.world.members(self.group)
    }

    /// Iterates over the group's services that the stack file, release or hotfix does not define.
    pub(super) fn members_not_proposed(&self) -> impl Iterator<Item = &'a Service> + use<'a> {
        let proposed = self.proposal.map_or(&[][..], |proposal| &proposal.services);
        self.members().filter(move |service| proposed.iter().all(|one| one.after.name != service.name))
    }

    pub(super) fn members_in(&self, scope: &Scope) -> impl Iterator<Item = &'a Service> {
        self.members().filter(|service| scope.holds(service))
    }

    /// Returns the current state of the step's service. `None` if the step is not about an existing service.
    pub(super) fn service(&self, step: &Step) -> Option<&'a Service> {
        self.world.services.get(step.service()?.id)
    }

    /// Returns the plan of an earlier change to this group. `None` if the change's journal record has not been read.
    pub(super) fn plan_of(&self, change: &ChangeId) -> Option<&'a Plan> {
        Some(&self.history.find(change)?.record.as_ref()?.plan)
    }

    /// Creates a finding whose subject is the whole group, rather than one service.
    pub(super) fn finding(&self, severity: Severity, code: Code, message: impl Into<String>) -> Finding {
        Finding::new(severity, code, self.group.to_string(), message)
    }

    pub(super) fn past<'s>(&'s self, service: &'s Service) -> Past<'s> {
        Past::of(self.world, service)
    }

    pub(super) fn restores_release(&self) -> bool {
        self.proposal.is_some_and(|proposal| proposal.release.is_some())
    }

    /// Returns "the release" or "the file", for messages that mention where the proposed specs come from.
    pub(super) fn source(&self) -> &'static str {
        if self.restores_release() { "the release" } else { "the file" }
    }

    /// True if the plan deploys a stack file or restores a release (a stored snapshot of specs). False for a hotfix,
    /// which edits a service without a file.
    pub(super) fn deploys_file(&self) -> bool {
        self.proposal.is_some_and(|proposal| !proposal.files.is_empty())
    }

    /// Returns a pin key that covers `service` and no other service. If the service's current pin in `doc` covers only
    /// that service, its key is reused.
    pub(super) fn own_key(&self, doc: &PinDoc, service: &Service) -> PinScope {
        let in_force = doc.effective(self.group, service).map(|(key, _)| key);
        let own = in_force.filter(|key| pinning::covered_by(key, self.group, self.world).len() == 1);
        own.cloned().unwrap_or_else(|| match self.group.kind {
            GroupKind::Service | GroupKind::Nodes => PinScope::Group,
            GroupKind::Stack => PinScope::Service(member_of(service)),
            GroupKind::Database => PinScope::Service(service.name.clone()),
        })
    }

    pub(super) fn spreads(&self) -> bool {
        matches!(self.goal, Goal::Redeploy { spreads: true, .. })
    }

    /// True if the plan switches the service to start-first: the operator asked for that order, the service has a
    /// different order, and its old and new tasks can run side by side.
    pub(super) fn switches_to_start_first(&self, service: &Service) -> bool {
        self.options.replacing == UpdateOrderOption::StartFirst
            && !service.policy.start_first
            && forbids_start_first(service).is_none()
    }

    /// True if the plan changes the service's update order to `stop-first`: the operator asked for that order, and the
    /// service's old and new tasks could clash if they ran side by side.
    pub(super) fn switches_to_stop_first(&self, service: &Service) -> bool {
        self.options.replacing == UpdateOrderOption::StopFirst && self.can_switch_to_stop_first(service)
    }

    /// True if the plan may change the service's update order from `start-first` to `stop-first`, because old and new
    /// tasks could clash. A deploy never does so, because it writes the new spec with that spec's own update policy.
    pub(super) fn can_switch_to_stop_first(&self, service: &Service) -> bool {
        self.proposal.is_none() && needs_stop_first(service)
    }

    /// Returns the node's host name, with the node's id added if other nodes have the same host name.
    pub(super) fn node_name(&self, node: &Node) -> String {
        NodeNames::new(self.world.nodes.values()).of(node)
    }
}

fn kind_of(goal: &Goal, history: &GroupHistory) -> PlanKind {
    let undone = |change: &ChangeId| Some(history.find(change)?.record.as_ref()?.plan.kind);
    match goal {
        _ if goal.group().kind == GroupKind::Nodes => PlanKind::Nodes,
        Goal::Back { to: Some(RollbackChoice::Change(id)), .. } if undone(id) == Some(PlanKind::Scale) => {
            PlanKind::Scale
        }
        Goal::Back { .. } | Goal::Drift { how: DriftResolution::Back, .. } => PlanKind::Rollback,
        Goal::Pins { .. }
        | Goal::Refresh { .. }
        | Goal::Permanent { .. }
        | Goal::Deploy { .. }
        | Goal::Drift { .. } => PlanKind::Pin,
        Goal::Redeploy { .. } | Goal::Finish { .. } => PlanKind::Redeploy,
        Goal::Nodes { .. } | Goal::Labels { .. } => PlanKind::Nodes,
        Goal::Scale { .. } => PlanKind::Scale,
    }
}
