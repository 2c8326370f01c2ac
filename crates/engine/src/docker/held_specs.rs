//! The values of proposals and of endangered tasks, which only the memory of one client has.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::credentials::Redacted;
use crate::http::NamedSites;
use pinnace_core::plan::Resource;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::time::Time;
use pinnace_core::timeline::ENDANGERED_KEPT;

/// The most specs that are kept of one service, in a console that proposes again and again.
const KEPT: usize = 32;

/// Proposals are by name.
#[derive(Default)]
pub(super) struct HeldSpecs {
    services: BTreeMap<String, Vec<Value>>,
    pub logins: BTreeMap<String, Redacted>,
    pub sites: Vec<NamedSites>,
    pub resources: BTreeMap<(Resource, String), Value>,
    /// The templates as JSON, each with the time when the engine listed it last.
    endangered: BTreeMap<(ServiceId, Box<str>), Time>,
}

impl HeldSpecs {
    /// Returns the proposed specs of a service and those that they would replace, the newest last.
    pub fn specs(&self, service: &str) -> Vec<Value> {
        self.services.get(service).cloned().unwrap_or_default()
    }

    /// Keeps the templates of endangered tasks, for longer than plans offer them.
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
