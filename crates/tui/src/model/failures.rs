//! The failures that a plan could fix: those of its own services, and those that are blamed on one of its services or nodes.

use std::collections::BTreeSet;

use pinnace_core::diagnosis::ServiceReport;
use pinnace_core::diagnosis::cause::causes;
use pinnace_core::image::registry::Facts;
use pinnace_core::plan::{NodeAction, Plan, Step};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{Naming, Service};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;

#[derive(Clone, Debug, Default)]
pub struct Failures {
    pub services: Vec<FailingService>,
    /// The error of the first service. There is room to show only one.
    pub error: String,
}

#[derive(Clone, Debug)]
pub struct FailingService {
    pub id: ServiceId,
    /// The name without that of the plan's stack.
    pub name: String,
}

impl Failures {
    pub(crate) fn of(world: &World, facts: &Facts, plan: &Plan) -> Self {
        let mut seen = BTreeSet::new();
        let affected = plan.active().flat_map(|(_, step)| affected_by(world, step));
        let failing = affected.filter(|id| is_failing(world, id) && seen.insert(*id));
        let failing: Vec<&Service> = failing.filter_map(|id| world.services.get(id)).collect();
        let named = |service: &&Service| FailingService {
            id: service.id.clone(),
            name: plan.name_service(&service.name, Naming::Short),
        };
        Self {
            services: failing.iter().map(named).collect(),
            error: failing.first().map(|service| error_of(world, facts, service)).unwrap_or_default(),
        }
    }

    /// Adds the failures of a later plan.
    pub(crate) fn joined(mut self, later: Self) -> Self {
        if self.services.is_empty() {
            return later;
        }
        self.services.extend(later.services);
        self
    }
}

pub(crate) fn is_failing(world: &World, service: &ServiceId) -> bool {
    world.state(service).is_trouble() || world.recurring_error(service).is_some()
}

fn affected_by<'a>(world: &'a World, step: &'a Step) -> Vec<&'a ServiceId> {
    let mut ids = Vec::new();
    if let Some(service) = step.service() {
        // More or fewer tasks do not repair a service, but they may help its clients.
        ids.extend(step.replicas().is_none().then_some(service.id));
        ids.extend(causes(world).roots.get(service.id).iter().flat_map(|root| root.victims.iter().chain(&root.erring)));
    } else if step.node_action() == Some(NodeAction::Activate) {
        ids.extend(step.forecast().iter().map(|task| &task.service_id));
    } else if let Some(node) = step.node() {
        ids.extend(causes(world).nodes.get(&node.node).into_iter().flatten());
    }
    ids
}

/// Prefers the program's own words to what Docker reports.
pub(crate) fn error_of(world: &World, facts: &Facts, service: &Service) -> String {
    let last_words = ServiceReport::of(world, facts, service).diagnosis.and_then(|diagnosis| diagnosis.last_words);
    let logged = || world.recurring_error(&service.id).map(|error| clean(&error.words.message));
    let reported = || {
        let health = world.health(&service.id)?;
        health.error.as_ref().map(|error| &error.text).or(health.waits.as_ref()).map(|text| clean(text))
    };
    last_words.or_else(logged).or_else(reported).unwrap_or_default()
}
