//! The change histories of all groups, with an index of the few histories that the console checks on every key press
//! and frame.

use std::collections::{BTreeMap, BTreeSet};

use crate::journal::{ChangeEntry, GroupHistory};
use crate::time::Time;

/// The change history of each group, by the group's hash.
#[derive(Clone, Debug, Default)]
pub(super) struct Histories {
    all: BTreeMap<String, GroupHistory>,
    /// The hashes of the groups that have an unfinished change, or a change whose plan has not been read from the
    /// journal yet.
    open: BTreeSet<String>,
    /// When the newest change of any refresh began, and the hash of its group.
    last_refresh: Option<(Time, String)>,
}

impl Histories {
    pub(super) fn get(&self, hash: &str) -> Option<&GroupHistory> {
        self.all.get(hash)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&String, &GroupHistory)> {
        self.all.iter()
    }

    pub(super) fn open(&self) -> impl Iterator<Item = &GroupHistory> {
        self.open.iter().filter_map(|hash| self.all.get(hash))
    }

    /// Returns the newest change of any refresh, unless its group has since been rolled back, as `--undo` does.
    pub(super) fn last_refresh(&self) -> Option<&ChangeEntry> {
        let (_, hash) = self.last_refresh.as_ref()?;
        let is_of_refresh = |entry: &&ChangeEntry| entry.ticket.labels.is_of_refresh();
        let mut changes = self.get(hash)?.newest_first();
        changes.find(|entry| is_of_refresh(entry) || entry.ticket.may_be_rollback()).filter(is_of_refresh)
    }

    /// Edits a group's history, creating it if needed, and keeps the index of open histories up to date.
    pub(super) fn edit(&mut self, hash: String, edit: impl FnOnce(&mut GroupHistory)) {
        let history = self.all.entry(hash.clone()).or_default();
        edit(history);
        let of_refresh = history.newest_first().find(|entry| entry.ticket.labels.is_of_refresh());
        let began = of_refresh.and_then(|entry| entry.ticket.created);
        self.last_refresh = self.last_refresh.take().max(began.map(|began| (began, hash.clone())));
        if history.unfinished().is_some() || history.unread_record().is_some() {
            self.open.insert(hash);
        } else {
            self.open.remove(&hash);
        }
    }

    pub(super) fn edit_each(&mut self, chosen: impl Fn(&GroupHistory) -> bool, edit: impl Fn(&mut GroupHistory)) {
        let hashes: Vec<_> = self.iter().filter(|(_, history)| chosen(history)).map(|(hash, _)| hash.clone()).collect();
        for hash in hashes {
            self.edit(hash, &edit);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::ChangeTicket;
    use crate::sample::NOW;

    #[test]
    fn a_group_is_open_while_its_change_runs_or_its_record_is_unread() {
        let mut histories = Histories::default();
        let learn = |histories: &mut Histories, state: &str| {
            let labels = [("pinnace.v", "1"), ("pinnace.change", "c"), ("pinnace.state", state)];
            let labels = labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
            let ticket = ChangeTicket::read("cfg", 1, None, "pinnace.s.0123.1", &labels).unwrap();
            histories.edit("0123".to_owned(), |history| history.learn_ticket(ticket, Some(NOW)));
        };
        learn(&mut histories, "running");
        histories.edit_each(|_| true, |history| history.learn_record(&"c".into(), None));
        assert_eq!(histories.open().count(), 1, "it runs");
        learn(&mut histories, "done");
        assert_eq!(histories.open().count(), 0, "it has ended, and has no record to read");
        histories.edit_each(|_| true, GroupHistory::forget_missing);
        assert_eq!(histories.open().count(), 1, "its record is to be read again");
        histories.edit_each(|_| true, |history| history.learn_all(Vec::new(), Some(NOW)));
        assert_eq!(histories.open().count(), 0, "it was pruned");
    }
}
