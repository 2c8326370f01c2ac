//! A plan in the making. The first two stages write it, and the checks read it.

use std::collections::{BTreeMap, BTreeSet};

use crate::finding::Finding;
use crate::image::registry::{self, FactQuery};
use crate::pins::{self, PinDoc};
use crate::plan::{Acceptance, DeploySource, ProposedService, Step};
use crate::planner::Inputs;
use crate::swarm::databases::control_plane::ManagedDatabase;
use crate::swarm::databases::{DatabaseQuery, DatabaseReport};
use crate::swarm::{EditableFields, PortClaims, Service, ServiceId};

#[derive(Default)]
pub(crate) struct Draft<'a> {
    pub steps: Vec<Step>,
    pub accepts: Vec<Acceptance>,
    pub findings: Vec<Finding>,
    pub wants: BTreeSet<FactQuery>,
    pub pins_after: Option<String>,
    /// The services that a rollback gives another template or pace, as they are then.
    pub projected: BTreeMap<ServiceId, Service>,
    /// The image, platforms and force counter that each service gets from its step.
    pub targets: BTreeMap<ServiceId, EditableFields>,
    /// The services whose step only adds the digest of the build that runs.
    pub kept_builds: BTreeSet<ServiceId>,
    /// The names in the operator's choice of parts that were found.
    pub used_choices: BTreeSet<String>,
    /// What the control plane says of the group.
    pub managed: Option<&'a ManagedDatabase>,
    /// Its service in the swarm.
    pub control_plane: Option<ServiceId>,
    pub source: Option<DeploySource>,
    /// Set if it undoes a deploy, whose services go back together as they came.
    pub undoes_deploy: bool,
    /// The ports that services have afterwards, by their names, if a deploy or its rollback sets them.
    pub claimed_ports: BTreeMap<String, PortClaims>,
}

impl Draft<'_> {
    /// Makes the plan wait for a fact, unless it is answered.
    pub(super) fn want(&mut self, input: &Inputs<'_>, query: FactQuery) {
        self.want_all(input, [query]);
    }

    pub(super) fn want_all(&mut self, input: &Inputs<'_>, queries: impl IntoIterator<Item = FactQuery>) {
        self.wants.extend(queries.into_iter().filter(|query| !registry::is_answered(query, input.facts)));
    }

    /// Makes the plan wait for the task history of a service, unless it is known.
    pub(super) fn want_history(&mut self, input: &Inputs<'_>, service: &Service) {
        if !input.world.knows_history(&service.id) {
            self.wants.insert(FactQuery::Tasks(service.id.clone()));
        }
    }

    /// Returns whether a node cannot pull a service's image any more; until it answered, the plan waits for it.
    pub(super) fn is_image_gone(&mut self, input: &Inputs<'_>, service: &Service) -> bool {
        self.want(input, FactQuery::Image(service.image().to_owned()));
        input.facts.why_unpullable(service.image(), input.world.candidates(service)).is_some()
    }

    /// Returns whether the operator has credentials for a registry; adds a look-up if that is not known
    /// yet.
    pub(super) fn has_login(&mut self, input: &Inputs<'_>, host: &str) -> bool {
        self.want(input, FactQuery::Login(host.to_owned()));
        input.facts.login(host).known().copied().unwrap_or(false)
    }

    /// Returns the answer to a query about a database; until it is there, the plan waits for it.
    pub(super) fn report<'a>(&mut self, input: &Inputs<'a>, query: DatabaseQuery) -> Option<&'a DatabaseReport> {
        let report = input.facts.database(&query);
        self.want(input, FactQuery::Database(query));
        report
    }

    /// Lets the chosen steps change places with each other; all others keep theirs.
    pub(super) fn sort_among<K: Ord>(&mut self, key: impl Fn(&Step) -> Option<K>) {
        let places: Vec<usize> = (0..self.steps.len()).filter(|at| key(&self.steps[*at]).is_some()).collect();
        let mut chosen: Vec<Step> = places.iter().map(|at| self.steps[*at].clone()).collect();
        chosen.sort_by_key(key);
        places.into_iter().zip(chosen).for_each(|(at, step)| self.steps[at] = step);
    }

    /// Returns a service with the template and the policy that its step goes by.
    pub(super) fn subject<'a>(&'a self, service: &'a Service) -> &'a Service {
        self.projected.get(&service.id).unwrap_or(service)
    }

    /// Iterates over the services of a proposal that are not left out.
    pub(super) fn proposed<'a>(&self, input: &Inputs<'a>) -> impl Iterator<Item = &'a ProposedService> {
        let skipped = self.source.as_ref().map_or(&[][..], |source| &source.skipped);
        input
            .proposal
            .into_iter()
            .flat_map(|proposal| &proposal.services)
            .filter(|service| !skipped.contains(&service.after.name))
    }

    pub(super) fn pins_afterwards(&self) -> PinDoc {
        self.pins_after.as_deref().map(pins::read).unwrap_or_default()
    }

    /// Returns whether the control plane carries the steps out.
    pub(super) fn is_delegated(&self) -> bool {
        self.steps.iter().any(|step| step.via().is_some())
    }
}
