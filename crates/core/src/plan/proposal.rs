//! What a stack file, a release or a hotfix would make of a group, without the values. Those stay in the engine's client that proposed it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Rebuilt;
use crate::plan::{ObjectStep, Resource, Rewrite, Scope, Step};
use crate::swarm::{GroupKey, Service, ServiceId, ServiceMode, SpecContent};
use crate::text::problem::Problem;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Proposal {
    /// The names of the stack files, or that of the release; empty for a hotfix.
    pub files: Vec<String>,
    pub release: Option<ProposedRelease>,
    pub rotation: Rotation,
    /// What is done with networks, secrets and configs, by their names.
    pub resources: Vec<(String, ObjectStep)>,
    /// The secrets that exist already. Their content cannot be read.
    pub kept_secrets: Vec<String>,
    /// What the engine would refuse, each with the name of its service, secret or config.
    pub refusals: Vec<(String, Problem)>,
    pub services: Vec<ProposedService>,
    pub removed: Vec<ServiceId>,
    /// Set by `--with-registry-auth`.
    pub sends_logins: bool,
    pub sites: Vec<ProposedSite>,
}

/// A site that has to work afterwards, and how it answers now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProposedSite {
    /// Its address without credentials and query.
    pub name: String,
    /// The last wrong answer, if it gave one.
    pub fault: Option<String>,
    /// Set if it gave a good one.
    pub has_worked: bool,
    /// An answer that is not wrong, and says nothing about the application.
    pub no_proof: Option<String>,
}

/// What of a release an operator wants back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReleaseChoice {
    pub group: GroupKey,
    pub scope: Scope,
    pub number: u64,
    /// Set to remove the services that the release does not have.
    pub prune: bool,
    /// The names of the parts that stay as they are, as in a [`PartChoice`](super::PartChoice).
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
    /// The names in `without` that mean no part which differs.
    pub unknown_parts: Vec<String>,
    /// The networks that come back with another subnet, because theirs is taken.
    pub moved_networks: Vec<String>,
    /// The services that need a login for their image, which the operator does not have.
    pub without_login: Vec<String>,
}

/// Something that a spec of a release names, and that was removed since.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostResource {
    pub service: String,
    pub resource: Resource,
    pub name: String,
    /// Set if another one has its name now.
    pub is_replaced: bool,
    /// What a network was, and the one with its name is not: `internal`, `encrypted`.
    pub lost_protection: Vec<&'static str>,
}

/// What a deploy does about the versions of its configs and secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rotation {
    /// The secrets that get a new version if the engine refuses the file's content for the current one.
    pub compared: Vec<String>,
    /// The versions that the file does not use, by name.
    pub superseded: Vec<(Resource, String)>,
}

/// Its only fraction, a policy's ratio of failures, comes from JSON and is never NaN.
impl Eq for Proposal {}

#[derive(Clone, Debug, PartialEq)]
pub struct ProposedService {
    /// The service as the engine would have it.
    pub after: Service,
    pub content: SpecContent,
    pub fate: ServiceFate,
    /// Unset if the file leaves the number of replicas out.
    pub names_replicas: bool,
    /// Set if the operator's login is sent with it.
    pub has_login: bool,
    /// The whole names of the services in its `depends_on`.
    pub depends_on: Vec<String>,
    pub emptied: Vec<EmptiedValue>,
    pub failed_lookup: Option<FailedLookup>,
    /// Set if it has an id in place of the file's tag.
    pub rebuilt: Option<Rebuilt>,
}

impl ProposedService {
    /// Returns its image as the file names it.
    pub(crate) fn named_image(&self) -> &str {
        self.rebuilt.as_ref().map_or(self.after.image(), |rebuilt| &rebuilt.name)
    }
}

/// A value that is empty for want of a variable, wholly or in part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EmptiedValue {
    pub variable: String,
    /// In words: `environment DB_URL`.
    pub part: String,
    pub gap: VariableGap,
    /// Set if the running service has what would be missing.
    pub is_live: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum VariableGap {
    #[default]
    Unset,
    /// As a CI system sets one for a secret that it does not have.
    Empty,
    /// This `.env` has it, and was not read.
    Unread(String),
    /// Its value in this file uses another variable, which is not set.
    Incomplete(String),
    /// The same for a `$word`, which may not be meant as a variable.
    Cut(String),
}

/// Why Docker got no digest for an image.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailedLookup {
    Denied,
    NotFound,
    Unavailable,
}

#[derive(Clone, Debug, PartialEq)]
pub enum ServiceFate {
    /// It holds the hash of the spec.
    Created(String),
    Unchanged,
    Changed {
        before: Box<Service>,
        rewrite: Box<Rewrite>,
    },
}

/// What a plan keeps of its proposal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeploySource {
    /// Empty for a hotfix. A restore has `release 3` here, so that programs without releases take it for a deploy.
    pub files: Vec<String>,
    /// The number of the release that is restored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release: Option<u64>,
    /// The parts that its restore leaves as they are. Whoever resumes it has to arrive at the same specs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<String>,
    /// The services of the files that keep their specs.
    pub unchanged: Vec<String>,
    /// Those of them whose spec never worked, if the deploy changes nothing. To repeat a failed deploy is no success.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failing: Vec<String>,
    /// The services that are left as they are, whatever the files say.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub skipped: Vec<String>,
    /// The `depends_on` of the services that have one, by whole names.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub depends_on: BTreeMap<String, Vec<String>>,
}

impl Proposal {
    /// Returns whether it also asks for a step of an earlier plan that needs no values.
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
    /// The label in which a later version has the name from the stack file.
    pub const VERSION_OF: &str = "pinnace.version-of";

    /// Splits the name of a later version, such as `shop_nginx.v2`, into its base and its number.
    pub fn split_name(name: &str) -> Option<(&str, u32)> {
        let (base, number) = name.rsplit_once(".v")?;
        Some((base, number.parse().ok()?))
    }
}
