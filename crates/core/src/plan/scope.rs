//! The services of a group that a plan is about.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::swarm::{Service, member_of};

/// A selection of a group's services.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Scope {
    /// All services of the group.
    Group,
    /// The services of the member with this name.
    Member(String),
    /// The service with this name.
    Service(String),
    /// The services with these names, each chosen by the operator.
    Services(BTreeSet<String>),
}

impl Scope {
    pub fn holds(&self, service: &Service) -> bool {
        self.names(&member_of(service), &service.name)
    }

    /// Returns whether a service of this member and name is in the scope, also when it no longer exists.
    pub fn names(&self, member: &str, service: &str) -> bool {
        match self {
            Self::Group => true,
            Self::Member(name) => name == member,
            Self::Service(name) => name == service,
            Self::Services(names) => names.contains(service),
        }
    }
}
