//! Finds the dependencies between the services of a plan. Start at `parties`. Services in a stack file that have no
//! step are included too, because a dependency may lead through them.

use std::collections::{BTreeMap, BTreeSet};

use super::handover;
use crate::history::unread;
use crate::image::registry::FactQuery;
use crate::plan::{DeploySource, Stage, Step, StepAction};
use crate::planner::{Draft, Inputs};
use crate::swarm::{Database, GroupKind, Service};

pub(super) struct ServiceWithDependencies<'a> {
    /// The service as it is after the change.
    pub service: &'a Service,
    pub step: Option<&'a Step>,
    /// The indexes of the services that this service lists in `depends_on`.
    pub declared: Vec<usize>,
    /// The indexes of the long-running services whose host names appear in this service's environment variables or
    /// arguments.
    pub named: Vec<usize>,
    /// True if this service takes over the port of a removed service, as happens after a rename.
    is_successor: bool,
}

impl ServiceWithDependencies<'_> {
    pub(super) fn is_job(&self) -> bool {
        self.step.is_some_and(Step::is_job)
    }

    pub(super) fn is_new(&self) -> bool {
        // A service that a rolled-back deploy added is still there, with 0 replicas.
        let starts = |step: &Step| {
            let replicas = step.replicas().or_else(|| step.rewrite()?.replicas());
            step.creates_service() || replicas.is_some_and(|replicas| replicas.from == 0)
        };
        self.step.is_some_and(starts) && !self.is_successor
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

/// Returns what the journal stores about the group's last deploy from a stack file. Docker does not store `depends_on`,
/// so later plans read the dependencies from there.
fn last_file<'a>(input: &Inputs<'a>) -> Option<&'a DeploySource> {
    input.history.newest_first().find_map(|entry| entry.record.as_ref()?.plan.stack_files())
}

/// Returns queries for the unread journal records that [`last_file`] searches.
pub(super) fn unread_dependencies(input: &Inputs<'_>) -> BTreeSet<FactQuery> {
    if input.group.kind == GroupKind::Stack {
        unread(input.history, input.history.newest_first()).into_iter().collect()
    } else {
        BTreeSet::new()
    }
}

/// Returns the plan's services, sorted by name, each with its step and dependencies. The steps of periodic services are
/// omitted, because they run last regardless of dependencies.
pub(super) fn parties<'a>(input: &Inputs<'a>, draft: &'a Draft<'_>) -> Vec<ServiceWithDependencies<'a>> {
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
    let last_file = last_file(input);
    let mut parties = Vec::new();
    for (own, (name, (service, step))) in all.into_iter().enumerate() {
        let declared = match proposed.get(name).filter(|_| !input.restores_release()) {
            Some(proposed) => Some(&proposed.depends_on),
            None => last_file.and_then(|source| source.depends_on.get(name)),
        };
        let declared = declared.into_iter().flatten();
        let named = service.names.hosts.iter().filter_map(|host| servers.get(&host)).flatten();
        parties.push(ServiceWithDependencies {
            service,
            step,
            declared: declared.filter_map(|name| places.get(name)).copied().filter(|at| *at != own).collect(),
            named: named.copied().filter(|at| *at != own).collect(),
            is_successor: removed.iter().any(|holder| handover::takes_port(input, draft, name, holder)),
        });
    }
    parties
}
