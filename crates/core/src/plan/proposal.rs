//! Describes what a stack file, a release or a hotfix would change in a group. Such a description is a [`Proposal`].
//!
//! The engine crate makes proposals in `docker/proposed/`. For a stack file, it captures the writes of the user's own
//! `docker stack deploy`, and compares them with the swarm. The values may be secret, so they stay in the memory of
//! that engine client. The planner (`planner/goal/deploy/`) gets only names and hashes.
//!
//! A changed service becomes an image step with a `Rewrite`, so that checks, gates and evidence need no separate form
//! for deploys. The step's `Expectation` names the kind of workload and its dependencies, and `rollout/excuse.rs`
//! decides which of its crashes the deploy waits out.
//!
//! An unchanged service that must keep working becomes a step that only watches. So does a site that must respond. The
//! site's full URL stays in the client's memory (`sites/` in the engine crate).

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ProposedRemoval, Rebuilt, Removal};
use crate::plan::{ObjectStep, Resource, Rewrite, Scope, Step};
use crate::swarm::{GroupKey, Service, ServiceId, ServiceMode, SpecContent};
use crate::text::problem::Problem;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Proposal {
    /// The names of the stack files, or the name of the release; empty for a hotfix.
    pub files: Vec<String>,
    pub release: Option<ProposedRelease>,
    pub rotation: Rotation,
    /// The networks, secrets and configs to create or relabel, each with its name.
    pub resources: Vec<(String, ObjectStep)>,
    /// The networks that exist with other options than the file states, each with the file's keys that differ.
    pub differing_networks: Vec<(String, Vec<&'static str>)>,
    /// What else the file states and Docker would not apply, each with the name of its service, secret or config.
    pub ignored: Vec<(String, Problem)>,
    /// The names of the secrets that already exist. Docker does not reveal their content.
    pub kept_secrets: Vec<String>,
    /// The writes that Docker would reject, each with the name of its service, secret or config.
    pub refusals: Vec<(String, Problem)>,
    pub services: Vec<ProposedService>,
    pub removed: Vec<ServiceId>,
    /// True if `--with-registry-auth` was given.
    pub sends_logins: bool,
    /// True for a hotfix that names an image. That image becomes the service's pin.
    pub pins_image: bool,
    /// The config or secret that the services are moved to, by name.
    pub rotates: Option<String>,
    pub removal: Option<ProposedRemoval>,
    pub sites: Vec<ProposedSite>,
}

/// A website that must work after the deploy, and how it responds before the deploy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProposedSite {
    /// The site's URL, without credentials and query string.
    pub name: String,
    /// The site's last bad response; `None` if there was no bad response.
    pub fault: Option<String>,
    /// True if the site gave at least one good response.
    pub has_worked: bool,
    /// Set if the site's response was not an error, but did not prove that the application works either. An example is
    /// a redirect to another host.
    pub no_proof: Option<String>,
}

/// Selects a release (a stored snapshot of a group's specs) to restore, and which of its services and settings to
/// include.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReleaseChoice {
    pub group: GroupKey,
    pub scope: Scope,
    pub number: u64,
    /// True to remove the services that are not in the release.
    pub prune: bool,
    /// The parts of the specs that keep their current values, such as `environment.DB_URL`. The names have the same
    /// form as in a [`PartChoice`](super::PartChoice).
    pub without: Vec<String>,
}

impl ReleaseChoice {
    pub fn whole(group: GroupKey, number: u64) -> Self {
        Self { group, scope: Scope::Group, number, prune: false, without: Vec::new() }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProposedRelease {
    pub choice: ReleaseChoice,
    pub lost: Vec<LostResource>,
    /// The names in `ReleaseChoice::without` that match no differing part.
    pub unknown_parts: Vec<String>,
    /// The networks that are recreated with a different subnet, because their original subnet is in use.
    pub moved_networks: Vec<String>,
    /// The services whose image needs registry credentials that the operator does not have.
    pub without_login: Vec<String>,
}

/// A network, secret or config that a release refers to, and that has since been removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostResource {
    pub service: String,
    pub resource: Resource,
    pub name: String,
    /// True if a different resource of the same name exists.
    pub is_replaced: bool,
    /// The properties (`internal`, `encrypted`) that the original network had, and that its replacement lacks.
    pub lost_protection: Vec<&'static str>,
}

/// Docker cannot edit the content of a config or secret, so a deploy creates a new version under a new name. This lists
/// the objects that are involved.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rotation {
    /// The secrets whose files are checked against the current version. A secret gets a new version if Docker reports
    /// that the content differs.
    pub compared: Vec<String>,
    /// The config and secret versions that the stack file no longer uses, by name.
    pub superseded: Vec<(Resource, String)>,
}

/// The only float in a proposal, an update policy's failure ratio, comes from JSON and is never NaN.
impl Eq for Proposal {}

#[derive(Clone, Debug, PartialEq)]
pub struct ProposedService {
    /// The service as it would be after the deploy.
    pub after: Service,
    pub content: SpecContent,
    pub fate: ServiceFate,
    /// True if the stack file specifies the number of replicas.
    pub names_replicas: bool,
    /// True if the operator's registry credentials are sent with the service's spec.
    pub has_login: bool,
    /// The full names of the services in this service's `depends_on`.
    pub depends_on: Vec<String>,
    pub dropped: Vec<super::DroppedKey>,
    pub emptied: Vec<EmptiedValue>,
    pub failed_lookup: Option<FailedLookup>,
    /// Set if the image was rebuilt on its node, so the spec has an image id instead of the stack file's tag.
    pub rebuilt: Option<Rebuilt>,
    /// True if the service's tag has moved, and the label `pinnace.update=hold` keeps the service on its current build.
    pub is_build_held: bool,
}

impl ProposedService {
    /// Returns the image as the stack file names it, even if the spec gets an image id instead.
    pub(crate) fn named_image(&self) -> &str {
        self.rebuilt.as_ref().map_or(self.after.image(), |rebuilt| &rebuilt.name)
    }
}

/// A value in a stack file that is wholly or partly empty, because a variable to interpolate has no value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EmptiedValue {
    pub variable: String,
    /// The affected part of the spec, for display, such as `environment DB_URL`.
    pub part: String,
    /// True if the stack file passes `variable` on as an environment variable of the same name, as in
    /// `DB_URL: ${DB_URL}`.
    pub is_passed_through: bool,
    pub gap: VariableGap,
    /// True if the running service has a value here, which the deploy would erase.
    pub is_live: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum VariableGap {
    #[default]
    Unset,
    /// The variable is set but empty, which is how CI systems pass a secret that they do not have.
    Empty,
    /// The variable is defined in this `.env` file, which was not read.
    Unread(String),
    /// The variable's value in this file refers to another variable, which is not set.
    Incomplete(String),
    /// The variable's value in this env file contains a `$` that was probably meant literally. The text after the `$`
    /// was read as an unset variable, which cut the value short.
    Cut(String),
}

/// Why Docker could not resolve an image to a digest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailedLookup {
    Denied,
    NotFound,
    Unavailable,
}

#[derive(Clone, Debug, PartialEq)]
pub enum ServiceFate {
    /// The service is new. The string is the hash of its spec.
    Created(String),
    Unchanged,
    Changed {
        before: Box<Service>,
        rewrite: Box<Rewrite>,
    },
}

/// The part of a [`Proposal`] that is stored with the plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeploySource {
    /// The names of the stack files; empty for a hotfix. When a release is restored, this holds a name such as
    /// `release 3`.
    pub files: Vec<String>,
    /// The number of the release that is restored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release: Option<u64>,
    /// The parts of the specs that the operator excluded when restoring a release. They are stored so that a process
    /// that resumes the change computes the same specs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<String>,
    /// True if the stack had no service before, so that there is no version to roll back to.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_first: bool,
    /// The services in the stack files whose specs do not change.
    pub unchanged: Vec<String>,
    /// The unchanged services whose spec has never worked. Filled only if the deploy changes nothing, so that repeating
    /// a failed deploy does not count as a success.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failing: Vec<String>,
    /// The services that are left as they are, whatever the stack files specify.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub skipped: Vec<String>,
    /// The `depends_on` list of each service that has one. All service names are full names.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub depends_on: BTreeMap<String, Vec<String>>,
    /// The keys that Docker dropped, for each service that has any.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub dropped: BTreeMap<String, Vec<super::DroppedKey>>,
    /// The config or secret that a rotation moves the services to, by name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rotates: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub removal: Option<Removal>,
}

impl Proposal {
    /// True if `step`, which comes from an earlier plan, is still what the stack file, release or hotfix asks for.
    ///
    /// Only steps that need no values from a spec are checked: scaling, removing or waiting for a service, and steps
    /// for an unchanged service. Any other step returns true.
    pub fn asks_for(&self, step: &Step) -> bool {
        let own = self.services.iter().find(|service| service.after.name == step.name);
        match (step.replicas(), step.object()) {
            (Some(count), _) => own.is_some_and(|own| own.after.mode == ServiceMode::Replicated(count.to)),
            (_, Some(ObjectStep::RemoveService { service, .. })) => self.removed.contains(service),
            (_, Some(ObjectStep::Watch { image, template, .. })) => {
                own.is_some_and(|own| own.after.image() == image && own.after.template == *template)
            }
            (_, None) if step.rewrite().is_none() => own.is_some_and(|own| own.fate == ServiceFate::Unchanged),
            _ => true,
        }
    }
}

impl Rotation {
    /// The label on a versioned config or secret, such as `shop_nginx.v2`, that holds its original name from the stack
    /// file.
    pub const VERSION_OF: &str = "pinnace.version-of";

    /// Returns the name that all versions of a config or secret have in common.
    pub fn base_of(name: &str) -> &str {
        Self::split_name(name).map_or(name, |(base, _)| base)
    }

    /// Splits the name of a versioned config or secret into its base and its number. For example, `shop_nginx.v2` gives
    /// `shop_nginx` and 2.
    pub fn split_name(name: &str) -> Option<(&str, u32)> {
        let (base, number) = name.rsplit_once(".v")?;
        Some((base, number.parse().ok()?))
    }
}
