//! The names by which output calls services.

use super::{GroupKey, GroupKind, Service, member_of};
use crate::text::clean;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Naming {
    /// Without the stack, which a title or a heading names.
    Short,
    /// As Docker does, so that a search in a log finds them.
    Full,
}

impl Naming {
    pub fn of(self, service: &Service) -> String {
        self.choose(&GroupKey::of(service), &member_of(service), &service.name)
    }

    /// The instances of a database share the name of their member, so they keep their own.
    pub fn choose(self, group: &GroupKey, member: &str, name: &str) -> String {
        clean(if self == Self::Short && group.kind == GroupKind::Stack { member } else { name })
    }
}
