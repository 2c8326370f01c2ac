//! What a stack file or a hotfix would make of a group, without the values. Those stay in the engine's client that proposed it.

use serde::{Deserialize, Serialize};

use crate::plan::{ObjectStep, Rewrite, Step};
use crate::swarm::{Service, ServiceId, ServiceMode, SpecContent};

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Proposal {
    /// The names of the stack files; empty for a hotfix.
    pub files: Vec<String>,
    /// What is done with networks, secrets and configs, by their names.
    pub resources: Vec<(String, ObjectStep)>,
    /// The secrets that exist already. Their content cannot be read.
    pub kept_secrets: Vec<String>,
    /// The configs that exist with other content.
    pub altered_configs: Vec<String>,
    pub services: Vec<ProposedService>,
    pub removed: Vec<ServiceId>,
    /// Set by `--with-registry-auth`.
    pub sends_logins: bool,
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
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeploySource {
    /// Empty for a hotfix.
    pub files: Vec<String>,
    /// The services of the files that keep their specs.
    pub unchanged: Vec<String>,
    /// Those of them that have not worked since an earlier deploy left them. To repeat that deploy is no success.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failing: Vec<String>,
}

impl Proposal {
    /// Returns whether it also asks for the scaling or the removal that an earlier plan has yet to make. Those need no values.
    pub fn asks_for(&self, step: &Step) -> bool {
        let own = self.services.iter().find(|service| service.after.name == step.name);
        match (step.replicas(), step.object()) {
            (Some(count), _) => own.is_some_and(|own| own.after.mode == ServiceMode::Replicated(count.to)),
            (_, Some(ObjectStep::RemoveService { service })) => self.removed.contains(service),
            _ => true,
        }
    }
}
