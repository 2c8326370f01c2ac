//! Finds the failures that a plan could fix: failures of the plan's own services, and failures that are blamed on its
//! services or nodes.

use std::collections::BTreeSet;

use pinnace_core::diagnosis::ServiceReport;
use pinnace_core::diagnosis::cause::causes;
use pinnace_core::image::registry::Facts;
use pinnace_core::plan::{NodeAction, Plan, Step};
use pinnace_core::report::fixes::addresses;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{Naming, Service};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;

/// The maximum number of failing services that are diagnosed to find one that the plan addresses.
const JUDGED: usize = 4;

#[derive(Clone, Debug, Default)]
pub struct Failures {
    pub services: Vec<FailingService>,
    /// The first service's error. The summary has room for only one error.
    pub error: String,
    /// True if something links the plan to the first service's failure.
    pub is_addressed: bool,
}

#[derive(Clone, Debug)]
pub struct FailingService {
    pub id: ServiceId,
    /// The service's name, without the prefix of the plan's stack.
    pub name: String,
}

impl Failures {
    pub fn of(world: &World, facts: &Facts, plan: &Plan) -> Self {
        let mut seen = BTreeSet::new();
        let affected = plan.active().flat_map(|(_, step)| affected_by(world, step));
        let failing = affected.filter(|id| is_failing(world, id) && seen.insert(*id));
        let mut failing: Vec<&Service> = failing.filter_map(|id| world.services.get(id)).collect();
        let is_addressed = |service: &&Service| addresses(world, plan, &ServiceReport::of(world, facts, service));
        let addressed = failing.iter().take(JUDGED).position(is_addressed);
        if let Some(at) = addressed {
            failing[..=at].rotate_right(1);
        }
        let named = |service: &&Service| FailingService {
            id: service.id.clone(),
            name: plan.name_service(&service.name, Naming::Short),
        };
        Self {
            services: failing.iter().map(named).collect(),
            error: failing.first().map_or_default(|service| error_of(world, facts, service)),
            is_addressed: addressed.is_some(),
        }
    }

    /// Appends the failing services of a later plan. The first service's error is kept.
    #[must_use]
    pub fn joined(mut self, later: Self) -> Self {
        if self.services.is_empty() {
            return later;
        }
        self.services.extend(later.services);
        self
    }
}

pub fn is_failing(world: &World, service: &ServiceId) -> bool {
    world.state(service).is_trouble() || world.recurring_error(service).is_some()
}

fn affected_by<'a>(world: &'a World, step: &'a Step) -> Vec<&'a ServiceId> {
    let mut ids = Vec::new();
    if let Some(service) = step.service() {
        // Scaling does not repair a service, but it may help the service's clients.
        ids.extend(step.replicas().is_none().then_some(service.id));
        ids.extend(
            causes(world).roots.get(service.id).iter().flat_map(|root| root.victims.iter().chain(&root.logging_errors)),
        );
    } else if step.node_action() == Some(NodeAction::Activate) {
        ids.extend(step.forecast().iter().map(|task| &task.service_id));
    } else if let Some(node) = step.node() {
        ids.extend(causes(world).nodes.get(&node.node).into_iter().flatten());
    }
    ids
}

/// Returns a service's error message, preferring the program's own log to the error that Docker reports. Empty if no
/// error is known.
pub fn error_of(world: &World, facts: &Facts, service: &Service) -> String {
    let last_words = ServiceReport::of(world, facts, service).diagnosis.and_then(|diagnosis| diagnosis.last_words);
    let logged = || world.recurring_error(&service.id).map(|error| clean(&error.words.message));
    let reported = || {
        let health = world.health(&service.id)?;
        health.error.as_ref().map(|error| &error.text).or(health.waits.as_ref()).map(|text| clean(text))
    };
    last_words.or_else(logged).or_else(reported).unwrap_or_default()
}
