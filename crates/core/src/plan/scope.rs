//! Selects the services of a group that a plan applies to.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::swarm::{Service, member_of};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Scope {
    Group,
    /// The services of one member: a db node of a database, or a stack's service by its short name.
    Member(String),
    Service(String),
    /// The services with these names, each chosen by the operator.
    Services(BTreeSet<String>),
}

impl Scope {
    pub fn holds(&self, service: &Service) -> bool {
        self.names(&member_of(service), &service.name)
    }

    /// True if the scope includes a service, given only its names, so the service need not exist any more. `member` is
    /// its name within the group, such as `api`, and `service` its full name, such as `shop_api`.
    pub fn names(&self, member: &str, service: &str) -> bool {
        match self {
            Self::Group => true,
            Self::Member(name) => name == member,
            Self::Service(name) => name == service,
            Self::Services(names) => names.contains(service),
        }
    }
}
