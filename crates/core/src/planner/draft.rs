//! The unfinished plan that the planner's stages share. `goal` and `order` write the draft, the checks only read it,
//! and `conclusion` completes it.

use std::collections::{BTreeMap, BTreeSet};

use crate::finding::Finding;
use crate::history::redone;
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
    /// The services whose step changes their task template or update policy, with those changes applied.
    pub projected: BTreeMap<ServiceId, Service>,
    /// The image, platforms, force-update counter and update policy that each service has after its step.
    pub targets: BTreeMap<ServiceId, EditableFields>,
    /// The services whose step only adds the digest of the running image to the spec.
    pub kept_builds: BTreeSet<ServiceId>,
    /// The values of `--with` and `--without` that name an existing part of a spec. Any other value is reported as an
    /// error.
    pub used_choices: BTreeSet<String>,
    /// The group's database, as reported by pgEdge's control plane. `None` if there is no such report.
    pub managed: Option<&'a ManagedDatabase>,
    /// The Swarm service that runs pgEdge's control plane, if known.
    pub control_plane: Option<ServiceId>,
    pub source: Option<DeploySource>,
    /// True if the plan rolls back a deploy. The services are then rolled back in parallel, as they were deployed.
    pub undoes_deploy: bool,
    /// The ports that each service publishes after the change, by service name. Only a deploy or its rollback fills
    /// this in.
    pub claimed_ports: BTreeMap<String, PortClaims>,
}

impl Draft<'_> {
    /// Adds `query` to the plan's open queries, unless the answer is already known.
    pub(super) fn want(&mut self, input: &Inputs<'_>, query: FactQuery) {
        self.want_all(input, [query]);
    }

    pub(super) fn want_all(&mut self, input: &Inputs<'_>, queries: impl IntoIterator<Item = FactQuery>) {
        self.wants.extend(queries.into_iter().filter(|query| !registry::is_answered(query, input.facts)));
    }

    /// Requests the task history of a service, unless the history is already known.
    pub(super) fn want_history(&mut self, input: &Inputs<'_>, service: &Service) {
        if !input.world.knows_history(&service.id) {
            self.wants.insert(FactQuery::Tasks(service.id.clone()));
        }
    }

    /// True if a node can no longer pull the service's image. Requests the registry's answer if that is still missing.
    pub(super) fn is_image_gone(&mut self, input: &Inputs<'_>, service: &Service) -> bool {
        self.want(input, FactQuery::Image(service.image().to_owned()));
        input.facts.why_unpullable(service.image(), input.world.candidates(service)).is_some()
    }

    /// True if the operator has credentials for the registry `host`. If that is not known yet, requests the fact and
    /// returns false.
    pub(super) fn has_login(&mut self, input: &Inputs<'_>, host: &str) -> bool {
        self.want(input, FactQuery::Login(host.to_owned()));
        input.facts.login(host).known().copied().unwrap_or(false)
    }

    /// Returns the database report that answers `query`. If the report is not known yet, adds the query to the plan and
    /// returns `None`.
    pub(super) fn report<'a>(&mut self, input: &Inputs<'a>, query: DatabaseQuery) -> Option<&'a DatabaseReport> {
        let report = input.facts.database(&query);
        self.want(input, FactQuery::Database(query));
        report
    }

    /// Sorts only the steps for which `key` returns `Some`. All other steps keep their positions.
    pub(super) fn sort_among<K: Ord>(&mut self, key: impl Fn(&Step) -> Option<K>) {
        let places: Vec<usize> = (0..self.steps.len()).filter(|at| key(&self.steps[*at]).is_some()).collect();
        let mut chosen: Vec<Step> = places.iter().map(|at| self.steps[*at].clone()).collect();
        chosen.sort_by_key(key);
        places.into_iter().zip(chosen).for_each(|(at, step)| self.steps[at] = step);
    }

    /// Returns the service with the task template and update policy that apply during its step.
    pub(super) fn subject<'a>(&'a self, service: &'a Service) -> &'a Service {
        self.projected.get(&service.id).unwrap_or(service)
    }

    /// Returns the service that `step` creates.
    pub(super) fn created_by<'a>(&self, input: &Inputs<'a>, step: &Step) -> Option<&'a Service> {
        let mut all = self.proposed(input).map(|proposed| &proposed.after);
        step.creates_service().then(|| all.find(|service| service.name == step.name))?
    }

    /// Like [`Self::subject`], but also with the image that `step` gives the service.
    pub(super) fn after_step(&self, step: &Step, service: &Service) -> Service {
        let mut after = self.subject(service).clone();
        if let Some(image) = step.image() {
            after.editable_fields = redone(&after.editable_fields, &image.edits, &image.to.image);
        }
        after
    }

    /// Iterates over the services that the stack file, release or hotfix defines, except the skipped ones. Empty if the
    /// goal is not a deploy.
    pub(super) fn proposed<'a>(&self, input: &Inputs<'a>) -> impl Iterator<Item = &'a ProposedService> {
        let skipped = self.source.as_ref().map_or(&[][..], |source| &source.skipped);
        input
            .proposal
            .into_iter()
            .flat_map(|proposal| &proposal.services)
            .filter(|service| !skipped.contains(&service.after.name))
    }

    pub(super) fn pins_afterwards(&self) -> PinDoc {
        self.pins_after.as_deref().map_or_default(pins::read)
    }

    /// True if pgEdge's control plane carries out the steps instead of pinnace.
    pub(super) fn is_delegated(&self) -> bool {
        self.steps.iter().any(|step| step.via().is_some())
    }
}
