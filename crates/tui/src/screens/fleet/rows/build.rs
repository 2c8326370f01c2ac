//! The choice of the fleet's rows, and of the lines that each may take.

use std::sync::Arc;

use pinnace_core::swarm::GroupKind;

use crate::filter::FleetFilter;
use crate::screens::fleet::order::FleetOrder;
use crate::screens::fleet::rows::group::{GroupMember, ListedGroup, Urgency, gather};
use crate::screens::fleet::rows::service::{missing, row};
use crate::screens::fleet::rows::{FleetRow, FleetRowsInput, FleetSummary, Fold, RowCache};

/// Builds the rows: groups in trouble first, the worst before the others, then those with an unfinished change, then those
/// that are updating, then the others; each by name.
pub fn build(view: &FleetRowsInput<'_>) -> Vec<FleetRow> {
    rows_of(view, gather(view))
}

/// Builds the rows like [`build`], and the summary of the whole cluster; without a filter from the same groups.
pub(crate) fn build_with_summary(view: &FleetRowsInput<'_>) -> (Vec<FleetRow>, FleetSummary) {
    let none = FleetFilter::default();
    let all = FleetRowsInput { filter: &none, ..*view };
    let groups = gather(&all);
    let summary = FleetSummary { drifted: groups.iter().flat_map(ListedGroup::drifted).cloned().collect() };
    let rows = if view.filter.is_empty() { rows_of(view, groups) } else { build(view) };
    (rows, summary)
}

fn rows_of<'a>(view: &FleetRowsInput<'a>, mut groups: Vec<ListedGroup<'a>>) -> Vec<FleetRow> {
    if view.flat.is_some() {
        return flat(view, &groups);
    }
    groups.sort_by_key(ListedGroup::place);
    if view.order != FleetOrder::Trouble {
        return sorted(view, &groups);
    }
    let squeeze = if view.filter.is_empty() { fitting(view, &groups) } else { Density::ALL[0] };
    let mut rows = Vec::new();
    let (loud, quiet): (Vec<_>, Vec<_>) = groups.iter().partition(|group| group.class() != Urgency::Healthy);
    for group in loud {
        group.rows(view, squeeze, &mut rows);
    }
    quiet_rows(view, &quiet, squeeze, &mut rows);
    rows
}

/// Returns all rows, sorted by a column; equal groups keep trouble first. Nothing is left out, as the operator compares.
fn sorted<'a>(view: &FleetRowsInput<'a>, groups: &[ListedGroup<'a>]) -> Vec<FleetRow> {
    let value = |group: &&ListedGroup<'a>| {
        if matches!(view.order, FleetOrder::Name | FleetOrder::Tasks) {
            let tasks = group.members(view).healths().map(|health| health.desired).sum();
            return view.order.value(&group.key.name, tasks, "", None);
        }
        let of = |GroupMember { service, .. }: &GroupMember<'a>| {
            view.order.value("", 0, service.image(), view.world.health(&service.id).and_then(|health| health.since))
        };
        group.members(view).services.iter().map(of).min().unwrap_or((i64::MAX, String::new()))
    };
    let mut groups: Vec<_> = groups.iter().collect();
    groups.sort_by_cached_key(value);
    let mut rows = Vec::new();
    for group in groups {
        group.rows(view, Density::ALL[0], &mut rows);
    }
    rows
}

/// Returns the rows of a flat list: those that need an operator, and that under the cursor; with a filter, all that pass it. The
/// others follow if the operator unfolded the cluster.
fn flat<'a>(view: &FleetRowsInput<'a>, groups: &[ListedGroup<'a>]) -> Vec<FleetRow> {
    let is_filtered = !view.filter.is_empty();
    let lines = if is_filtered { 2 } else { view.page.saturating_sub(1).min(2) };
    let has_all = is_filtered || view.folds.cluster == Some(Fold::Open);
    let mut rows = Vec::new();
    for group in groups {
        let is_unfinished = view.world.history(group.key).unfinished().is_some();
        let is_lone = group.key.kind == GroupKind::Service;
        let members = group.members(view);
        if is_unfinished && !is_lone {
            rows.push(FleetRow::Group(Arc::new(members.heading(view, group.key, false))));
        }
        for member @ GroupMember { service, .. } in &members.services {
            let is_wrong = member.urgency() == Urgency::Trouble || (is_unfinished && is_lone);
            if is_wrong || has_all || view.is_on(&service.id) {
                let build = || row(view, group.key, members.pins.as_ref(), service);
                rows.push(FleetRow::Service(RowCache::row(view.cache, &service.id, lines, build)));
            }
        }
        rows.extend(members.missing.iter().map(|(entry, unit)| {
            let mut row = missing(view, group.key, entry, unit);
            row.lines = row.lines.min(lines);
            FleetRow::Service(Arc::new(row))
        }));
    }
    rows.sort_by_cached_key(|row| (!row.is_trouble(), view.order.in_flat_list(row)));
    rows
}

/// Counts the lines of all rows.
pub fn total_lines<'a>(rows: impl IntoIterator<Item = &'a FleetRow>) -> usize {
    rows.into_iter().map(FleetRow::lines).sum()
}

/// The density of the list: what is left out so that all trouble fits on the first page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Density {
    /// True if healthy groups are open.
    pub well_open: bool,
    /// True if healthy services are listed beside those in trouble.
    pub siblings: bool,
    /// The most detail lines below a row.
    pub lines: usize,
}

impl Density {
    const ALL: [Self; 5] = [
        Self { well_open: true, siblings: true, lines: 2 },
        Self { well_open: false, siblings: true, lines: 2 },
        Self { well_open: false, siblings: false, lines: 2 },
        Self { well_open: false, siblings: false, lines: 1 },
        Self { well_open: false, siblings: false, lines: 0 },
    ];
}

/// Returns the first level of [`Density::ALL`] at which all trouble fits on the first page.
fn fitting<'a>(view: &FleetRowsInput<'a>, groups: &[ListedGroup<'a>]) -> Density {
    let loud = |group: &&ListedGroup<'a>| group.class() != Urgency::Healthy;
    let quiet = !groups.iter().all(|group| loud(&group));
    // If the first lines alone do not fit, no level does: nothing is laid out to find that out.
    if groups.iter().filter(loud).map(ListedGroup::troubled).sum::<usize>() > view.page {
        return Density::ALL[4];
    }
    let fits = |squeeze: &&Density| {
        if squeeze.siblings && groups.iter().filter(loud).map(ListedGroup::count).sum::<usize>() > view.page {
            return false;
        }
        let mut rows = Vec::new();
        for group in groups.iter().filter(|group| squeeze.well_open || loud(group)) {
            group.rows(view, **squeeze, &mut rows);
        }
        total_lines(&rows) + usize::from(quiet && !squeeze.well_open) <= view.page
    };
    // A list far longer than the page cannot fit at the first level, so it is not laid out there.
    let many = groups.iter().map(|group| group.count() + 1).sum::<usize>() > view.page * 2;
    let from = usize::from(many);
    Density::ALL[from..].iter().find(fits).copied().unwrap_or(Density::ALL[4])
}

/// Adds the healthy groups: as many as the page has room for, then one line for the rest.
fn quiet_rows<'a>(view: &FleetRowsInput<'a>, quiet: &[&ListedGroup<'a>], squeeze: Density, rows: &mut Vec<FleetRow>) {
    let open_rest = view.folds.rest == Some(Fold::Open) || !view.filter.is_empty() || squeeze.well_open;
    let left = view.page.saturating_sub(total_lines(&*rows));
    let mut shown = if open_rest || quiet.len() <= left { quiet.len() } else { left.saturating_sub(1) };
    let (mut groups, mut services) = (0, 0);
    for group in quiet {
        // A group that the operator opened is always listed.
        let opened = view.folds.groups.get(group.key) == Some(&Fold::Open);
        if opened || group.is_kept(view) || group.has_cursor(view) || shown > 0 {
            shown = shown.saturating_sub(1);
            group.rows(view, squeeze, rows);
        } else {
            groups += 1;
            services += group.count();
        }
    }
    if groups > 0 {
        rows.push(FleetRow::HiddenGroups { groups, services });
    }
}
