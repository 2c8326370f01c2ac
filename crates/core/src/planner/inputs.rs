//! What a plan is made from. No stage can change it.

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
    /// Set if the goal is the edit of the pins that an update of a refresh comes to.
    pub is_refresh: bool,
    /// The text of the pins in force, and what it means, with the pins of a database's spec that the goal clears.
    pub pins_before: Option<String>,
    pub pins: PinDoc,
    /// The group's hold, if this is a rollback or the hold is no longer in the spec.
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
        let mut in_force = pins.map(pins::read).unwrap_or_default();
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

    pub(super) fn members_in(&self, scope: &Scope) -> impl Iterator<Item = &'a Service> {
        self.members().filter(|service| scope.holds(service))
    }

    /// Returns the service of a step, as it is now.
    pub(super) fn service(&self, step: &Step) -> Option<&'a Service> {
        self.world.services.get(step.service()?.id)
    }

    /// Returns the plan of one of the group's changes, if its record is read.
    pub(super) fn plan_of(&self, change: &ChangeId) -> Option<&'a Plan> {
        Some(&self.history.find(change)?.record.as_ref()?.plan)
    }

    /// Creates a finding about the group as a whole.
    pub(super) fn finding(&self, severity: Severity, code: Code, message: impl Into<String>) -> Finding {
        Finding::new(severity, code, self.group.to_string(), message)
    }

    pub(super) fn past<'s>(&'s self, service: &'s Service) -> Past<'s> {
        Past::of(self.world, service)
    }

    pub(super) fn restores_release(&self) -> bool {
        self.proposal.is_some_and(|proposal| proposal.release.is_some())
    }

    /// Names where the proposed specs come from.
    pub(super) fn source(&self) -> &'static str {
        if self.restores_release() { "the release" } else { "the file" }
    }

    /// A release counts as a file.
    pub(super) fn deploys_file(&self) -> bool {
        self.proposal.is_some_and(|proposal| !proposal.files.is_empty())
    }

    /// Returns the key that pins this service and no other: the one in force if it does, otherwise a new
    /// one.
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

    /// Returns whether the plan switches a service to start-first: the operator chose it, the service's
    /// policy does not have it yet, and nothing forbids it.
    pub(super) fn switches_to_start_first(&self, service: &Service) -> bool {
        self.options.replacing == UpdateOrderOption::StartFirst
            && !service.policy.start_first
            && forbids_start_first(service).is_none()
    }

    /// Returns whether the plan switches a service to stop-first: the operator chose it, and the service needs it.
    pub(super) fn switches_to_stop_first(&self, service: &Service) -> bool {
        self.options.replacing == UpdateOrderOption::StopFirst && self.can_switch_to_stop_first(service)
    }

    /// A proposed spec is written with the policy that it has.
    pub(super) fn can_switch_to_stop_first(&self, service: &Service) -> bool {
        self.proposal.is_none() && needs_stop_first(service)
    }

    /// Returns the name of a node, with its id if others have the same host name.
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
