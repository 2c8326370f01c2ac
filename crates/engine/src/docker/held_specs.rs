//! The values of proposals, which only the memory of one client has.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::credentials::Redacted;
use pinnace_core::plan::Resource;

/// The most specs that are kept of one service, in a console that proposes again and again.
const KEPT: usize = 32;

/// All are by name.
#[derive(Default)]
pub(super) struct HeldSpecs {
    services: BTreeMap<String, Vec<Value>>,
    pub logins: BTreeMap<String, Redacted>,
    pub resources: BTreeMap<(Resource, String), Value>,
}

impl HeldSpecs {
    /// Returns the proposed specs of a service and those that they would replace, the newest last.
    pub fn specs(&self, service: &str) -> Vec<Value> {
        self.services.get(service).cloned().unwrap_or_default()
    }

    pub fn add(&mut self, service: &str, present: Option<Value>, proposed: Value) {
        let specs = self.services.entry(service.to_owned()).or_default();
        specs.extend(present.into_iter().chain([proposed]));
        specs.drain(..specs.len().saturating_sub(KEPT));
    }
}
