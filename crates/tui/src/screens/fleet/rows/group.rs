//! Builds the rows of one group, and caches them so that an event only rebuilds the rows of its own group.
//!
//! Start reading at `gather`. [`RowCache`] holds the cached rows and drift.

use std::cell::{LazyCell, OnceCell};
use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use pinnace_core::diagnosis::cause::causes;
use pinnace_core::diagnosis::cause::has_own_errors;
use pinnace_core::diagnosis::concerns::Concern;
use pinnace_core::diagnosis::running_logs::is_unchecked;
use pinnace_core::diagnosis::{ServiceReport, concerns};
use pinnace_core::history::{drift, returned};
use pinnace_core::journal::ChangeEntry;
use pinnace_core::pins::{self, PinDoc};
use pinnace_core::plan::Step;
use pinnace_core::report::incidents::incidents;
use pinnace_core::report::summary::{Condition, LastChange, Status, Summary};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, GroupKind, HealthState, Service, is_postgres};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use pinnace_core::timeline::Health;
use pinnace_core::world::World;

use crate::model::changes;
use crate::screens::fleet::order::{FleetOrder, ServiceLoss};
use crate::screens::fleet::rows::service::{is_old, missing, row};
use crate::screens::fleet::rows::{FleetRow, FleetRowId, FleetRowsInput, Fold, GroupRow, ServiceRow, is_updating};

/// A group with at least one service that matches the filter. The members are read lazily, because most groups of a
/// large swarm have not changed since their rows were built.
pub(super) struct ListedGroup<'a> {
    pub key: &'a GroupKey,
    /// The ids of all of the group's services, including those that the filter hides.
    ids: &'a [ServiceId],
    /// True if the filter hides none of the services. Only then is the cache used.
    is_whole: bool,
    pub summary: Arc<GroupSummary>,
    members: OnceCell<GroupMembers<'a>>,
}

/// The totals of a group that decide its position in the list and how many of its rows are shown.
#[derive(Debug)]
pub(super) struct GroupSummary {
    class: Urgency,
    breaks_other_groups: bool,
    /// True if a service of the group logs errors for which no other service is blamed.
    has_own_errors: bool,
    /// The worst loss that any of the group's services has or causes.
    loss: ServiceLoss,
    /// The number of services, missing ones included.
    pub count: usize,
    /// The number of services that are not healthy or no longer exist.
    pub unhealthy: usize,
    /// The services that do not run their pinned image, each with that pinned image.
    pub drifted: Vec<(ServiceId, String)>,
}

/// The services of a group that pass the filter.
pub(super) struct GroupMembers<'a> {
    pub services: Vec<GroupMember<'a>>,
    pub missing: Vec<(&'a ChangeEntry, &'a Step)>,
    pub pins: Option<PinDoc>,
}

/// An existing service of a group, with the facts that decide its urgency.
pub(super) struct GroupMember<'a> {
    pub service: &'a Service,
    /// The service's report. Computing the report is the most expensive part of building the heading and the row, so it
    /// is computed lazily and used for both.
    report: OnceCell<ServiceReport<'a>>,
    health: Option<&'a Health>,
    /// True if the service again runs a version that was rolled back earlier.
    has_returned: bool,
    /// The worst loss among the services that fail because of this service.
    caused: ServiceLoss,
    /// How urgent the service's concerns are, such as a full disk, together with the errors that it makes others log.
    concerns: Urgency,
}

/// How urgently a group or service needs attention, in display order. A healthy update is not urgent, so that it moves
/// no rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Urgency {
    Trouble,
    Unfinished,
    /// The tasks are running, but something is wrong, unknown, or waiting for a decision.
    Doubtful,
    /// A log has errors that fail no service. These come and go, so they are shown but reorder nothing.
    Noisy,
    Healthy,
}

/// Which of a group's services are listed, and in which order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct GroupLayout {
    open: bool,
    /// True if the group's healthy services are listed too.
    all: bool,
    order: FleetOrder,
}

/// Collects the groups that match the filter, using cached summaries where possible.
pub(super) fn gather<'a>(view: &FleetRowsInput<'a>) -> Vec<ListedGroup<'a>> {
    let listed = |(key, ids): (&'a GroupKey, &'a [ServiceId])| {
        let is_whole = view.filter.is_empty() || view.lists_whole(key);
        if is_whole && let Some(summary) = view.cache.borrow_mut().group(key) {
            return Some(ListedGroup { key, ids, is_whole, summary, members: OnceCell::new() });
        }
        let members = GroupMembers::read(view, key);
        if members.services.is_empty() && members.missing.is_empty() {
            return None;
        }
        let summary = Arc::new(members.summary(view, key));
        if is_whole {
            view.cache.borrow_mut().keep_group(key, &summary);
        }
        Some(ListedGroup { key, ids, is_whole, summary, members: OnceCell::from(members) })
    };
    view.world.groups().filter_map(listed).collect()
}

fn urgency_of_concerns(world: &World, service: &Service) -> Urgency {
    let of = |concern: Concern| {
        if concern.needs_attention || !concern.kind.is_from_log() { Urgency::Doubtful } else { Urgency::Noisy }
    };
    let root = causes(world).roots.get(&service.id);
    let victims = root.into_iter().flat_map(|root| &root.logging_errors).filter_map(|id| world.services.get(id));
    victims.chain([service]).flat_map(|service| concerns::of(world, service)).map(of).min().unwrap_or(Urgency::Healthy)
}

impl<'a> GroupMember<'a> {
    fn report(&self, view: &FleetRowsInput<'a>) -> ServiceReport<'a> {
        self.report.get_or_init(|| ServiceReport::of(view.world, view.facts, self.service)).clone()
    }

    pub(super) fn urgency(&self) -> Urgency {
        match self.health.map(|health| health.state) {
            _ if self.has_returned || self.caused != ServiceLoss::None => Urgency::Trouble,
            Some(state) if state.is_trouble() => Urgency::Trouble,
            Some(HealthState::Ok | HealthState::Finished | HealthState::Stopped) => self.concerns,
            Some(state) if is_updating(state) => self.concerns,
            _ => Urgency::Doubtful,
        }
    }
}

impl<'a> GroupMembers<'a> {
    fn read(view: &FleetRowsInput<'a>, key: &GroupKey) -> Self {
        let passes = |(_, step): &(&ChangeEntry, &Step)| {
            view.filter.passes_missing(key, &step.name, &step.member, &step.values(str::to_owned).to)
        };
        let missing = view.world.missing(key).into_iter().filter(passes).collect();
        let pins = view.world.pins(key).ok().flatten().map(pins::read);
        let passes = |service: &&Service| view.passes(key, || pins.as_ref(), service);
        let returned = returned::in_group(view.world, key).services;
        let member = |service: &'a Service| GroupMember {
            service,
            report: OnceCell::new(),
            health: view.world.health(&service.id),
            concerns: urgency_of_concerns(view.world, service),
            has_returned: returned.contains_key(&service.id),
            caused: ServiceLoss::caused_by(view.world, &service.id),
        };
        let services = view.world.members(key).filter(passes).map(member).collect();
        Self { services, missing, pins }
    }

    fn summary(&self, view: &FleetRowsInput<'_>, key: &GroupKey) -> GroupSummary {
        let class = self.services.iter().map(GroupMember::urgency).min().unwrap_or(Urgency::Healthy);
        let has_halted = view.world.history(key).unfinished().is_some_and(|entry| !changes::runs_unattended(entry));
        let class = if has_halted { class.min(Urgency::Unfinished) } else { class };
        let class = if self.missing.is_empty() { class } else { Urgency::Trouble };
        let caused = self.services.iter().map(|member| member.caused).min().unwrap_or(ServiceLoss::None);
        let loss =
            self.services.iter().map(|member| ServiceLoss::of(view.world, &member.service.id)).fold(caused, Ord::min);
        let roots = self.services.iter().filter_map(|member| causes(view.world).roots.get(&member.service.id));
        let mut victims = roots.flat_map(|root| root.victims.iter().chain(&root.logging_errors));
        let loud = self.services.iter().filter(|member| member.urgency() != Urgency::Healthy).count();
        let due = |GroupMember { service, .. }: &GroupMember<'_>| {
            Some((service.id.clone(), view.due(key, self.pins.as_ref(), service)?))
        };
        GroupSummary {
            class,
            breaks_other_groups: victims.any(|id| !view.world.member_ids(key).contains(id)),
            has_own_errors: self
                .services
                .iter()
                .any(|member| member.concerns == Urgency::Doubtful && has_own_errors(view.world, member.service)),
            loss: if self.missing.is_empty() { loss } else { ServiceLoss::Whole },
            count: self.services.len() + self.missing.len(),
            unhealthy: loud + self.missing.len(),
            drifted: self.services.iter().filter_map(due).collect(),
        }
    }

    pub(super) fn healths(&self) -> impl Iterator<Item = &Health> {
        self.services.iter().filter_map(|member| member.health)
    }

    pub(super) fn heading(&self, view: &FleetRowsInput<'a>, key: &GroupKey, open: bool) -> GroupRow {
        // A finished job is not missing any tasks.
        let unfinished = || self.healths().filter(|health| health.state != HealthState::Finished);
        let missing = (!self.missing.is_empty()).then(|| (HealthState::Missing, HealthState::Missing.into()));
        let statuses = self
            .services
            .iter()
            .map(|member| (view.world.state(&member.service.id), Status::of(view.world, member.service)));
        let worst = statuses.chain(missing).min_by_key(|(state, status)| (status.condition, *state));
        let images: BTreeSet<_> = self
            .services
            .iter()
            .map(|member| member.service)
            .filter(|service| key.kind != GroupKind::Database || is_postgres(service))
            .map(Service::image)
            .collect();
        let has_drifted =
            |GroupMember { service, .. }: &&GroupMember<'_>| view.due(key, self.pins.as_ref(), service).is_some();
        GroupRow {
            group: key.clone(),
            open,
            status: worst.map_or(HealthState::Unknown.into(), |(_, status)| status),
            changed: self.services.iter().filter_map(|member| LastChange::time(view.world, member.service)).max(),
            running: unfinished().map(|health| health.running).sum(),
            desired: unfinished().map(|health| health.desired).sum(),
            services: self.services.len() + self.missing.len(),
            unhealthy: self.healths().filter(|health| health.state.is_trouble()).count() + self.missing.len(),
            images: images.into_iter().map(str::to_owned).collect(),
            drifted: self.services.iter().filter(has_drifted).count(),
            returned: self.services.iter().filter(|member| member.has_returned).count(),
            has_unchecked: self.services.iter().any(|member| is_unchecked(view.world, member.service)),
            bad_deploy: open.then(|| self.bad_deploy(view)).flatten(),
            unfinished: view.world.history(key).unfinished().map(changes::describe),
            is_old: is_old(view.world),
            cluster: view.flat.map(clean),
        }
    }

    fn bad_deploy(&self, view: &FleetRowsInput<'a>) -> Option<(usize, Option<Time>)> {
        // A deploy cannot be blamed for a service whose past tasks have not been read.
        let is_read = |member: &&GroupMember<'_>| view.world.knows_history(&member.service.id);
        let loud = self.services.iter().filter(|member| member.urgency() != Urgency::Healthy).filter(is_read);
        let loud: Vec<&GroupMember<'a>> = loud.collect();
        if loud.len() < 2 {
            return None;
        }
        let reports: Vec<_> = loud.iter().map(|member| member.report(view)).collect();
        let incident = incidents(view.world, &reports).into_iter().find(|incident| !incident.alike.is_empty())?;
        Some((1 + incident.alike.len(), LastChange::time(view.world, incident.head.service)))
    }

    /// Builds rows for the services that are at least as urgent as `least`, for the service under the cursor, and for
    /// missing services.
    pub(super) fn service_rows(
        &self,
        view: &FleetRowsInput<'a>,
        key: &GroupKey,
        least: Urgency,
    ) -> Vec<Arc<ServiceRow>> {
        let mut rows = Vec::new();
        for member in &self.services {
            if member.urgency() <= least || view.is_on(&member.service.id) {
                rows.push(view.cached_row(key, self.pins.as_ref(), member));
            }
        }
        for (entry, step) in &self.missing {
            rows.push(Arc::new(missing(view, key, entry, step)));
        }
        rows
    }

    /// Builds a group's heading and the rows below it. A standalone service has no heading.
    fn rows(&self, view: &FleetRowsInput<'a>, key: &GroupKey, layout: GroupLayout) -> Vec<FleetRow> {
        let mut rows = Vec::new();
        if key.kind != GroupKind::Service {
            rows.push(FleetRow::Group(Arc::new(self.heading(view, key, layout.open))));
        }
        if !layout.open {
            return rows;
        }
        let least = if layout.all { Urgency::Healthy } else { Urgency::Noisy };
        let mut own = self.service_rows(view, key, least);
        let left_out = self.services.len() + self.missing.len() - own.len();
        // Put the worst first. The sort is stable, so equal rows keep their order.
        let noisy = self.services.iter().filter(|member| member.urgency() == Urgency::Noisy);
        let noisy: HashSet<_> = noisy.map(|member| &member.service.id).collect();
        own.sort_by_key(|row| {
            if row.service.as_ref().is_some_and(|id| noisy.contains(id)) {
                return (true, ServiceLoss::None, true, true);
            }
            // A healthy update must not move the row.
            let is_explained = row.summary.explanation.is_some() && row.summary.status.condition != Condition::Changing;
            let is_news = row.waits_for_operator() || is_explained;
            (!row.is_root, row.loss, !row.has_own_errors, !is_news)
        });
        if view.order != FleetOrder::Trouble {
            own.sort_by_cached_key(|row| {
                view.order.value(&row.label, row.summary.desired, &row.image, row.last_change.at)
            });
        }
        rows.extend(own.into_iter().map(FleetRow::Service));
        if left_out > 0 {
            rows.push(FleetRow::HiddenServices { group: key.clone(), services: left_out });
        }
        rows
    }
}

impl<'a> ListedGroup<'a> {
    pub(super) fn is_healthy(&self) -> bool {
        self.summary.class == Urgency::Healthy
    }

    /// True if the group is listed before the healthy ones.
    pub(super) fn is_ranked(&self) -> bool {
        self.summary.class < Urgency::Noisy
    }

    /// Returns the group's sort key. The most urgent groups come first, and among those the groups with the worst
    /// outage. Next, a group that causes problems comes before one that only suffers from them. The name breaks ties.
    pub(super) fn place(&self) -> (Urgency, ServiceLoss, bool, &'a str, &'a GroupKey) {
        let is_blamed = self.is_ranked() && (self.summary.breaks_other_groups || self.summary.has_own_errors);
        (self.summary.class.min(Urgency::Noisy), self.summary.loss, !is_blamed, &self.key.name, self.key)
    }

    pub(super) fn members(&self, view: &FleetRowsInput<'a>) -> &GroupMembers<'a> {
        self.members.get_or_init(|| GroupMembers::read(view, self.key))
    }

    /// True if the cursor is on one of the group's services.
    pub(super) fn is_kept(&self, view: &FleetRowsInput<'_>) -> bool {
        view.kept.and_then(FleetRowId::service).is_some_and(|kept| self.ids.iter().any(|id| id == kept))
    }

    /// True if the cursor is on the group's heading.
    pub(super) fn has_cursor(&self, view: &FleetRowsInput<'_>) -> bool {
        matches!(view.kept, Some(FleetRowId::Group(group)) if group == self.key)
    }

    fn layout(&self, view: &FleetRowsInput<'_>, density: Density) -> GroupLayout {
        let is_lone = self.key.kind == GroupKind::Service;
        let fold = view.folds.groups.get(self.key);
        let is_open = || !view.filter.is_empty() || density.well_open || !self.is_healthy() || self.is_kept(view);
        let open = is_lone || fold.map_or_else(is_open, |fold| *fold == Fold::Open);
        let all = is_lone || fold == Some(&Fold::Open) || density.siblings || self.is_healthy();
        GroupLayout { open, all, order: view.order }
    }

    pub(super) fn rows(&self, view: &FleetRowsInput<'a>, density: Density, rows: &mut Vec<FleetRow>) {
        let layout = self.layout(view, density);
        // Bypass the cache if the rows depend on a filter, or on a cursor that keeps an otherwise hidden service
        // listed.
        if !self.is_whole || (!layout.all && self.is_kept(view)) {
            return rows.extend(self.members(view).rows(view, self.key, layout));
        }
        if let Some(known) = view.cache.borrow().group_rows(self.key, layout) {
            return rows.extend_from_slice(known);
        }
        let built = self.members(view).rows(view, self.key, layout);
        rows.extend_from_slice(&built);
        view.cache.borrow_mut().keep_group_rows(self.key, layout, built);
    }
}

/// A level of detail for the service list. Healthy rows are hidden as needed so that all problems fit on the first
/// page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Density {
    /// True if healthy groups are unfolded.
    pub well_open: bool,
    /// True if a group with a problem also lists its healthy services.
    pub siblings: bool,
}

impl Density {
    pub(crate) const LEAST: Self = Self { well_open: false, siblings: false };
    pub(crate) const ALL: [Self; 3] =
        [Self { well_open: true, siblings: true }, Self { well_open: false, siblings: true }, Self::LEAST];
}

/// How long rows are cached before all are rebuilt. Some rows show a notice that expires after a day.
const KEPT: Duration = Duration::from_secs(3600);

/// The number of services whose rows are rebuilt in one pass, so that a key press never waits for thousands. Visible
/// rows are always rebuilt.
const AT_A_TIME: usize = 20;

/// Caches the rows of services and groups. The cache only saves work: an empty cache leads to the same rows.
#[derive(Clone, Debug, Default)]
pub struct RowCache {
    rows: HashMap<ServiceId, Arc<ServiceRow>>,
    /// The pinned image of each drifted service, or `None` for a service that has not drifted.
    due: HashMap<ServiceId, Option<String>>,
    /// The cached groups. They are not used for a group of which the filter hides a part.
    groups: HashMap<GroupKey, CachedGroup>,
    /// The visible groups, whose rows are always rebuilt at once.
    in_view: HashSet<GroupKey>,
    /// How many more off-screen services may be rebuilt in the current pass.
    left: usize,
    since: Time,
    /// True if the rows were built for a flat list, where each row names its group and cluster.
    is_flat: bool,
    /// True if the last rebuild reached its limit, and left some off-screen rows out of date.
    is_behind: bool,
    /// The number of rows built so far, for tests.
    built: usize,
}

/// A group's cached summary, and its rows in the layout that was last used.
#[derive(Clone, Debug)]
struct CachedGroup {
    /// True if the group has changed since it was cached.
    is_old: bool,
    summary: Arc<GroupSummary>,
    rows: Option<(GroupLayout, Vec<FleetRow>)>,
}

impl RowCache {
    /// Marks all cached rows as out of date.
    pub(crate) fn outdate_all(&mut self) {
        self.rows.clear();
        self.due.clear();
        self.groups.values_mut().for_each(|known| known.is_old = true);
    }

    /// Marks the cached rows of a group and of the given services as out of date.
    pub(crate) fn outdate<'a>(&mut self, group: &GroupKey, services: impl IntoIterator<Item = &'a ServiceId>) {
        if let Some(known) = self.groups.get_mut(group) {
            known.is_old = true;
        }
        for id in services {
            self.rows.remove(id);
            self.due.remove(id);
        }
    }

    /// Returns a group's cached summary, or `None` if the caller must rebuild the summary. Once this pass has rebuilt
    /// its quota of services, the outdated summary of an off-screen group is returned, and another pass is needed.
    fn group(&mut self, group: &GroupKey) -> Option<Arc<GroupSummary>> {
        let known = self.groups.get(group)?;
        if known.is_old && self.in_view.contains(group) {
            return None;
        }
        if known.is_old && self.left > 0 {
            self.left = self.left.saturating_sub(known.summary.count);
            return None;
        }
        self.is_behind |= known.is_old;
        Some(Arc::clone(&known.summary))
    }

    /// True if the group is not cached, or has changed since its rows were built.
    pub(crate) fn is_old(&self, group: &GroupKey) -> bool {
        self.groups.get(group).is_none_or(|known| known.is_old)
    }

    fn keep_group(&mut self, group: &GroupKey, summary: &Arc<GroupSummary>) {
        let known = CachedGroup { is_old: false, summary: Arc::clone(summary), rows: None };
        self.groups.insert(group.clone(), known);
    }

    /// Returns a group's cached rows if they were built for the same layout.
    fn group_rows(&self, group: &GroupKey, layout: GroupLayout) -> Option<&[FleetRow]> {
        let (known, rows) = self.groups.get(group)?.rows.as_ref()?;
        (*known == layout).then_some(rows)
    }

    fn keep_group_rows(&mut self, group: &GroupKey, layout: GroupLayout, rows: Vec<FleetRow>) {
        if let Some(known) = self.groups.get_mut(group) {
            known.rows = Some((layout, rows));
        }
    }

    pub fn built(&self) -> usize {
        self.built
    }

    /// Prepares the cache for one rebuild of the list, and limits how many off-screen services get new rows in that
    /// rebuild. If the operator is waiting for a frame (`is_awaited`), none do.
    ///
    /// Clears the cache if it has expired, or if the list switched to or from the flat view.
    pub(crate) fn begin(&mut self, now: Time, is_flat: bool, is_awaited: bool, in_view: HashSet<GroupKey>) {
        if now.since(self.since) >= KEPT || self.is_flat != is_flat {
            *self = Self { since: now, is_flat, built: self.built, ..Self::default() };
        }
        let old = in_view.iter().filter_map(|group| self.groups.get(group)).filter(|known| known.is_old);
        let left = if is_awaited { 0 } else { AT_A_TIME.saturating_sub(old.map(|known| known.summary.count).sum()) };
        (self.in_view, self.left, self.is_behind) = (in_view, left, false);
    }

    /// True if some rows are still out of date, so another pass is needed.
    pub(crate) fn is_behind(&self) -> bool {
        self.is_behind
    }
}

impl<'a> FleetRowsInput<'a> {
    fn passes<'p>(&self, group: &GroupKey, pins: impl Fn() -> Option<&'p PinDoc>, service: &Service) -> bool {
        self.filter.passes((self.world, self.facts), group, service, || self.due(group, pins(), service).is_some())
    }

    /// True if the filter hides nothing of the group.
    fn lists_whole(&self, group: &GroupKey) -> bool {
        let pins = LazyCell::new(|| self.world.pins(group).ok().flatten().map(pins::read));
        self.world.members(group).all(|service| self.passes(group, || pins.as_ref(), service))
            && self.world.missing(group).is_empty()
    }

    /// Returns the service's pinned image if the service runs a different image.
    pub(super) fn due(&self, group: &GroupKey, pins: Option<&PinDoc>, service: &Service) -> Option<String> {
        let pins = pins?;
        let mut cache = self.cache.borrow_mut();
        let known = cache.due.entry(service.id.clone());
        known.or_insert_with(|| Some(drift::of(self.world, group, pins, service)?.due)).clone()
    }

    fn cached_row(&self, group: &GroupKey, pins: Option<&PinDoc>, member: &GroupMember<'a>) -> Arc<ServiceRow> {
        let service = member.service;
        if let Some(known) = self.cache.borrow().rows.get(&service.id) {
            return Arc::clone(known);
        }
        let summary = Summary::with_report(self.world, self.facts, service, self.now, || member.report(self));
        let row = Arc::new(row(self, group, pins, service, summary));
        self.cache.borrow_mut().built += 1;
        self.cache.borrow_mut().rows.insert(service.id.clone(), Arc::clone(&row));
        row
    }
}
