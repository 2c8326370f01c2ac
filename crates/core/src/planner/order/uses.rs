//! Which services of a plan use which. It also has those of a stack file that get no step, since others are reached through them.

use std::collections::BTreeMap;

use super::handover;
use crate::plan::{Stage, Step, StepAction};
use crate::planner::{Draft, Inputs};
use crate::swarm::{Database, Service};
use crate::timeline::Workload;

pub(super) struct Party<'a> {
    /// As it is afterwards.
    pub service: &'a Service,
    pub step: Option<&'a Step>,
    /// The parties in its `depends_on`.
    pub declared: Vec<usize>,
    /// The servers whose names are in its variables or arguments.
    pub named: Vec<usize>,
    /// Set if it takes the port of a service that is removed, as after a rename.
    is_successor: bool,
}

impl Party<'_> {
    pub(super) fn is_job(&self) -> bool {
        self.step.is_some_and(|step| step.expects.workload == Workload::Job)
    }

    pub(super) fn is_new(&self) -> bool {
        self.step.is_some_and(Step::creates_service) && !self.is_successor
    }

    pub(super) fn is_database(&self) -> bool {
        !self.is_job() && Database::server(self.service).is_some()
    }

    pub(super) fn is_disturbed(&self) -> bool {
        self.step.is_some_and(Step::disturbs)
    }

    pub(super) fn used(&self) -> impl Iterator<Item = usize> {
        self.declared.iter().chain(&self.named).copied()
    }
}

/// Periodic services come last whatever they use, so their steps are left out.
pub(super) fn parties<'a>(input: &Inputs<'a>, draft: &'a Draft<'_>) -> Vec<Party<'a>> {
    let proposed: BTreeMap<_, _> = draft.proposed(input).map(|proposed| (&proposed.after.name, proposed)).collect();
    let mut all: BTreeMap<_, _> = proposed.iter().map(|(name, proposed)| (*name, (&proposed.after, None))).collect();
    for step in draft.steps.iter().filter(|step| step.stage() == Stage::Services && step.action != StepAction::None) {
        let service = proposed.get(&step.name).map(|proposed| &proposed.after);
        let service = service.or_else(|| Some(draft.subject(input.world.service_named(&step.name)?)));
        all.extend(service.map(|service| (&step.name, (service, Some(step)))));
    }
    let places: BTreeMap<&String, usize> = all.keys().copied().zip(0..).collect();
    let mut servers: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for (at, (service, step)) in all.values().enumerate() {
        if !step.is_some_and(Step::is_job) {
            service.names.aliases.iter().for_each(|alias| servers.entry(alias).or_default().push(at));
        }
    }
    let removed: Vec<&Service> = handover::removed(input, draft).collect();
    let mut parties = Vec::new();
    for (own, (name, (service, step))) in all.into_iter().enumerate() {
        let declared = proposed.get(name).into_iter().flat_map(|proposed| &proposed.depends_on);
        let named = service.names.hosts.iter().filter_map(|host| servers.get(&host)).flatten();
        parties.push(Party {
            service,
            step,
            declared: declared.filter_map(|name| places.get(name)).copied().filter(|at| *at != own).collect(),
            named: named.copied().filter(|at| *at != own).collect(),
            is_successor: removed.iter().any(|holder| handover::takes_port(input, draft, name, holder)),
        });
    }
    parties
}
