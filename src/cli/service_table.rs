//! Tables with one row per service. On a terminal, the name of a stack is printed once, above its services.

use pinnace_core::swarm::{GroupKey, GroupKind, Naming, Service};

use crate::out::{Shrink, Text, TextTable, Tone};

pub struct ServiceTable {
    pub table: TextTable,
    naming: Naming,
    /// The group of the previous row, used to print each group's heading only once.
    group: Option<GroupKey>,
}

impl ServiceTable {
    /// Creates a table whose first column has the service names under `heading`, followed by `columns`.
    pub fn new(naming: Naming, heading: &'static str, columns: &[(&'static str, Shrink)]) -> Self {
        Self { table: TextTable::new(0, &[&[(heading, Shrink::Name)], columns].concat()), naming, group: None }
    }

    /// Returns the name cell for a service's row. If the service starts a new group, the group's heading is added to
    /// the table first. The `sign` is shown only on a terminal.
    pub fn name_cell(&mut self, service: &Service, sign: Text) -> Text {
        let group = GroupKey::of(service);
        if self.naming == Naming::Full {
            return Text::from(&service.name);
        }
        if group.kind == GroupKind::Service {
            self.group = None;
            return sign + &service.name;
        }
        if self.group.as_ref() != Some(&group) {
            self.table.line("", Tone::Strong.of(&group.name));
        }
        self.group = Some(group);
        Text::from("  ") + sign + self.naming.of(service)
    }
}
