//! The rows of services as they were built last, and their drift, so that an event needs this work only for its group.

use std::cell::RefCell;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use pinnace_core::swarm::GroupKey;
use pinnace_core::time::Time;

use crate::screens::fleet::rows::group::{GroupLayout, GroupSummary};
use crate::screens::fleet::rows::{FleetRow, ServiceRow};

/// The time after which all rows are built again: some of them show what is news for a day.
const KEPT: Duration = Duration::from_secs(3600);

/// The number of services whose rows are built anew at a time, besides those on the screen: no key waits for thousands.
const AT_A_TIME: usize = 150;
/// The same while an operator waits for the next frame.
const AWAITED: usize = 20;

/// Rows by the ids of their services. They only save work: with an empty cache, the same rows are built.
#[derive(Clone, Debug, Default)]
pub struct RowCache {
    rows: HashMap<String, Arc<ServiceRow>>,
    /// The images that pins demand of services which have others; `None` for a service without drift.
    due: HashMap<String, Option<String>>,
    /// The groups, as they are without a filter.
    groups: HashMap<GroupKey, CachedGroup>,
    /// The groups on the screen: their rows are never old.
    in_view: HashSet<GroupKey>,
    /// The number of services whose rows may still be built anew this time.
    left: usize,
    since: Time,
    /// True if the rows are those of a flat list: only there do they name their group and their cluster.
    is_flat: bool,
    /// True if some rows are still old.
    is_behind: bool,
    /// The number of rows that were built, for tests.
    built: usize,
}

/// A group with its rows as they were listed last.
#[derive(Clone, Debug)]
struct CachedGroup {
    /// True if something in it changed since.
    is_old: bool,
    summary: Arc<GroupSummary>,
    rows: Option<(GroupLayout, Vec<FleetRow>)>,
}

impl RowCache {
    /// Notes that all rows are out of date.
    pub(crate) fn outdate_all(&mut self) {
        self.rows.clear();
        self.due.clear();
        self.groups.values_mut().for_each(|known| known.is_old = true);
    }

    /// Notes that the rows of a group and of its services, given by their ids, are out of date.
    pub(crate) fn outdate<'a>(&mut self, group: &GroupKey, services: impl IntoIterator<Item = &'a String>) {
        if let Some(known) = self.groups.get_mut(group) {
            known.is_old = true;
        }
        for id in services {
            self.rows.remove(id);
            self.due.remove(id);
        }
    }

    /// Returns what is known of a group; `None` if it has to be read. Of many old groups, some are returned as they were: then the
    /// rows have to be built once more.
    pub(super) fn group(&mut self, group: &GroupKey) -> Option<Arc<GroupSummary>> {
        let known = self.groups.get(group)?;
        if known.is_old && (self.left > 0 || self.in_view.contains(group)) {
            self.left = self.left.saturating_sub(known.summary.count);
            return None;
        }
        self.is_behind |= known.is_old;
        Some(Arc::clone(&known.summary))
    }

    /// Returns whether something in a group changed since its rows were built.
    pub(crate) fn is_old(&self, group: &GroupKey) -> bool {
        self.groups.get(group).is_none_or(|known| known.is_old)
    }

    pub(super) fn keep_group(&mut self, group: &GroupKey, summary: &Arc<GroupSummary>) {
        let known = CachedGroup { is_old: false, summary: Arc::clone(summary), rows: None };
        self.groups.insert(group.clone(), known);
    }

    /// Returns the rows of a group, if they were last listed in this layout.
    pub(super) fn group_rows(&self, group: &GroupKey, layout: GroupLayout) -> Option<&[FleetRow]> {
        let (known, rows) = self.groups.get(group)?.rows.as_ref()?;
        (*known == layout).then_some(rows)
    }

    pub(super) fn keep_group_rows(&mut self, group: &GroupKey, layout: GroupLayout, rows: Vec<FleetRow>) {
        if let Some(known) = self.groups.get_mut(group) {
            known.rows = Some((layout, rows));
        }
    }

    /// Returns the number of rows that were built so far.
    pub fn built(&self) -> usize {
        self.built
    }

    /// Prepares the cache for building the rows: forgets what is too old, and what was built for the other kind of list.
    pub(crate) fn begin(&mut self, now: Time, is_flat: bool, is_awaited: bool, in_view: HashSet<GroupKey>) {
        if now.since(self.since) >= KEPT || self.is_flat != is_flat {
            *self = Self { since: now, is_flat, built: self.built, ..Self::default() };
        }
        let left = if is_awaited { AWAITED } else { AT_A_TIME };
        (self.in_view, self.left, self.is_behind) = (in_view, left, false);
    }

    /// Returns whether some rows are still old, so that they have to be built once more.
    pub(crate) fn is_behind(&self) -> bool {
        self.is_behind
    }

    /// Returns the image that a service should have, if it drifted; `find` works it out if that is not known.
    pub(super) fn due(cache: &RefCell<Self>, service: &str, find: impl FnOnce() -> Option<String>) -> Option<String> {
        if let Some(known) = cache.borrow().due.get(service) {
            return known.clone();
        }
        let due = find();
        cache.borrow_mut().due.insert(service.to_owned(), due.clone());
        due
    }

    /// Returns the row of a service with at most this many lines below it; `build` makes it if it is not known.
    pub(super) fn row(
        cache: &RefCell<Self>,
        service: &str,
        lines: usize,
        build: impl FnOnce() -> ServiceRow,
    ) -> Arc<ServiceRow> {
        let known = cache.borrow().rows.get(service).cloned();
        if let Some(row) = known.as_ref().filter(|row| row.lines == lines.min(row.all_lines())) {
            return Arc::clone(row);
        }
        let is_new = known.is_none();
        let mut row = known.unwrap_or_else(|| Arc::new(build()));
        let lines = lines.min(row.all_lines());
        Arc::make_mut(&mut row).lines = lines;
        let mut cache = cache.borrow_mut();
        cache.built += usize::from(is_new);
        cache.rows.insert(service.to_owned(), Arc::clone(&row));
        row
    }
}
