//! Tables with a row for each service. On a terminal, a stack's name stands once above its services.

use pinnace_core::swarm::{GroupKey, GroupKind, Naming, Service};

use crate::out::{Fit, Table, Text, Tone};

pub struct ServiceTable {
    pub table: Table,
    naming: Naming,
    /// The group of the last row.
    group: Option<GroupKey>,
}

impl ServiceTable {
    /// `columns` follow that of the names.
    pub fn new(naming: Naming, heading: &'static str, columns: &[(&'static str, Fit)]) -> Self {
        Self { table: Table::new(0, &[&[(heading, Fit::Name)], columns].concat()), naming, group: None }
    }

    /// Returns the first cell of a service's row, and adds the heading of its group if that begins here. Only a terminal gets the `sign`.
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
