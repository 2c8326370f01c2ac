//! Values that may be secret, and are therefore kept only in the client's memory.
//!
//! These are the specs, registry credentials and site addresses of proposals, and the templates of *endangered* tasks.
//! A task is endangered if it has the engine's copy of an earlier revision, and a crash loop is about to push the task
//! out of the task history.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::credentials::Redacted;
use crate::http::NamedSites;
use pinnace_core::plan::Resource;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::time::Time;
use pinnace_core::timeline::ENDANGERED_KEPT;

/// The maximum number of specs kept for one service. Without a limit, each deploy or hotfix previewed in a long-running
/// console would add more.
const KEPT: usize = 32;

/// The values that a plan's steps need but that must stay out of the plan, such as full specs and registry credentials.
/// The values for a deploy are keyed by the name of their service or resource.
#[derive(Default)]
pub(super) struct HeldSpecs {
    services: BTreeMap<String, Vec<Value>>,
    pub logins: BTreeMap<String, Redacted>,
    pub sites: Vec<NamedSites>,
    pub resources: BTreeMap<(Resource, String), Value>,
    /// The JSON templates of tasks that a crash loop may push out of the task history, each with the time when the
    /// engine last listed the task.
    endangered: BTreeMap<(ServiceId, Box<str>), Time>,
}

impl HeldSpecs {
    /// Returns the specs that were proposed for a service, and the specs that they would replace. The newest proposal
    /// is last.
    pub fn specs(&self, service: &str) -> Vec<Value> {
        self.services.get(service).cloned().unwrap_or_default()
    }

    /// Remembers task templates that a crash loop may push out of Docker's task history, so that a rollback can still
    /// use them. Each template is kept for twice the time during which the planner offers it as a rollback target.
    pub(super) fn rescue<'a>(&mut self, templates: impl Iterator<Item = (&'a ServiceId, &'a str)>, now: Time) {
        self.endangered.retain(|_, listed| now.since(*listed) < ENDANGERED_KEPT * 2);
        self.endangered.extend(templates.map(|(service, text)| ((service.clone(), text.into()), now)));
    }

    pub(super) fn rescued(&self, service: &ServiceId) -> Vec<Value> {
        let own = self.endangered.keys().filter(|(id, _)| id == service);
        own.filter_map(|(_, text)| serde_json::from_str(text).ok()).collect()
    }

    pub fn add(&mut self, service: &str, present: Option<Value>, proposed: Value) {
        let specs = self.services.entry(service.to_owned()).or_default();
        specs.extend(present.into_iter().chain([proposed]));
        specs.drain(..specs.len().saturating_sub(KEPT));
    }
}
