//! What is missing in a world because it could not be read. It is unknown, which is not the same as absent.

use std::collections::BTreeSet;

use super::World;
use crate::plan::plural;
use crate::problem::Problem;
use crate::swarm::GroupKey;

/// A list of the engine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ApiList {
    Nodes,
    Services,
    /// That of the tasks that should run.
    Tasks,
}

impl ApiList {
    /// Returns the noun for one entry.
    fn noun(self) -> &'static str {
        match self {
            Self::Nodes => "node",
            Self::Services => "service",
            Self::Tasks => "task",
        }
    }

    /// Describes a number of entries that could not be understood: `2 services could not be read`.
    fn describe(self, count: usize) -> String {
        format!("{count} {} could not be read", plural(count, self.noun()))
    }
}

impl World {
    /// Returns the reason why the journal is not known, if it could not be read.
    pub fn journal_fault(&self) -> Option<&Problem> {
        self.journal_fault.as_ref().filter(|_| !self.slots_read)
    }

    /// Stores the number of entries of a list that could not be understood; it affects no group.
    pub(super) fn note_unreadable(&mut self, list: ApiList, count: usize) -> BTreeSet<GroupKey> {
        self.unreadable.insert(list, count);
        BTreeSet::new()
    }

    /// Describes the entries of the engine's lists that could not be understood, and are therefore missing here.
    pub fn unreadable(&self) -> impl Iterator<Item = String> {
        self.unreadable.iter().filter(|(_, count)| **count > 0).map(|(list, count)| list.describe(*count))
    }
}
