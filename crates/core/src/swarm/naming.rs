//! Chooses between the short and the full name of a service in output.

use super::{GroupKey, GroupKind, Service, member_of};
use crate::text::clean;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Naming {
    /// The name without the stack's prefix, for use where a title or heading already names the stack.
    Short,
    /// Docker's full service name, so that searching a log for the service finds it.
    Full,
}

impl Naming {
    pub fn of(self, service: &Service) -> String {
        self.choose(&GroupKey::of(service), &member_of(service), &service.name)
    }

    /// Returns the short name `member` or the full `name`. Only stacks use short names, because several instances of a
    /// database can share one member name.
    pub fn choose(self, group: &GroupKey, member: &str, name: &str) -> String {
        clean(if self == Self::Short && group.kind == GroupKind::Stack { member } else { name })
    }
}
