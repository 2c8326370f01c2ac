//! A group while its rows are built, and the cache of rows and drift, so that an event needs this work only for its group.

use std::cell::OnceCell;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use pinnace_core::diagnosis::cause::causes;
use pinnace_core::diagnosis::cause::has_own_errors;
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

use crate::model::changes;
use crate::screens::fleet::order::{FleetOrder, ServiceLoss};
use crate::screens::fleet::rows::service::{is_old, missing, row};
use crate::screens::fleet::rows::{FleetRow, FleetRowId, FleetRowsInput, Fold, GroupRow, ServiceRow, is_updating};

/// A group that passes the filter. Its members are read when a row needs them: thousands of groups have not changed since
/// their rows were built.
pub(super) struct ListedGroup<'a> {
    pub key: &'a GroupKey,
    /// The ids of all its services.
    ids: &'a [ServiceId],
    pub summary: Arc<GroupSummary>,
    members: OnceCell<GroupMembers<'a>>,
}

/// What the layout of the list needs to know of a group.
#[derive(Debug)]
pub(super) struct GroupSummary {
    class: Urgency,
    breaks_other_groups: bool,
    /// True if one of its services logs errors for which no other is blamed.
    has_own_errors: bool,
    /// The largest loss by one of its services.
    loss: ServiceLoss,
    /// The number of services, missing ones included.
    pub count: usize,
    /// The number of services that are not healthy or no longer exist.
    pub troubled: usize,
    /// The ids of the services that do not run the image of their pin, each with the image that it demands.
    pub drifted: Vec<(ServiceId, String)>,
}

/// The services of a group that pass the filter.
pub(super) struct GroupMembers<'a> {
    pub services: Vec<GroupMember<'a>>,
    pub missing: Vec<(&'a ChangeEntry, &'a Step)>,
    pub pins: Option<PinDoc>,
}

/// A service with its health; `None` if that is not known.
pub(super) struct GroupMember<'a> {
    pub service: &'a Service,
    /// Heading and row both may need it, and it is most of their cost.
    report: OnceCell<ServiceReport<'a>>,
    health: Option<&'a Health>,
    /// True if it has again what was rolled back.
    has_returned: bool,
    /// What other services lose because of it.
    caused: ServiceLoss,
    /// True if it has a concern, or others log errors because of it.
    has_concern: bool,
}

/// The urgency of a group or service, in display order. An update that goes well is not urgent, so that it moves no row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Urgency {
    Trouble,
    Unfinished,
    /// Its tasks run, but something is wrong, not known, or waits for a decision.
    Doubtful,
    Healthy,
}

/// How much of a group is listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct GroupLayout {
    open: bool,
    /// True if its healthy services are listed too.
    all: bool,
    order: FleetOrder,
}

/// Returns the groups that pass the filter.
pub(super) fn gather<'a>(view: &FleetRowsInput<'a>) -> Vec<ListedGroup<'a>> {
    let is_kept = view.filter.is_empty();
    let listed = |(key, ids): (&'a GroupKey, &'a [ServiceId])| {
        if is_kept && let Some(summary) = view.cache.borrow_mut().group(key) {
            return Some(ListedGroup { key, ids, summary, members: OnceCell::new() });
        }
        let members = GroupMembers::read(view, key);
        if members.services.is_empty() && members.missing.is_empty() {
            return None;
        }
        let summary = Arc::new(members.summary(view, key));
        if is_kept {
            view.cache.borrow_mut().keep_group(key, &summary);
        }
        Some(ListedGroup { key, ids, summary, members: OnceCell::from(members) })
    };
    view.world.groups().filter_map(listed).collect()
}

impl<'a> GroupMember<'a> {
    fn report(&self, view: &FleetRowsInput<'a>) -> ServiceReport<'a> {
        self.report.get_or_init(|| ServiceReport::of(view.world, view.facts, self.service)).clone()
    }

    pub(super) fn urgency(&self) -> Urgency {
        match self.health.map(|health| health.state) {
            _ if self.has_returned || self.caused != ServiceLoss::None => Urgency::Trouble,
            Some(state) if state.is_trouble() => Urgency::Trouble,
            _ if self.has_concern => Urgency::Doubtful,
            Some(HealthState::Ok | HealthState::Finished | HealthState::Stopped) => Urgency::Healthy,
            Some(state) if is_updating(state) => Urgency::Healthy,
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
        let has_drifted = |service: &Service| view.due(key, pins.as_ref(), service).is_some();
        let passes =
            |service: &&Service| view.filter.passes((view.world, view.facts), key, service, || has_drifted(service));
        let returned = returned::in_group(view.world, key).services;
        let member = |service: &'a Service| GroupMember {
            service,
            report: OnceCell::new(),
            health: view.world.health(&service.id),
            has_concern: !concerns::of(view.world, service).is_empty()
                || causes(view.world).roots.contains_key(&service.id),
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
        let mut victims = roots.flat_map(|root| root.victims.iter().chain(&root.erring));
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
                .any(|member| member.has_concern && has_own_errors(view.world, member.service)),
            loss: if self.missing.is_empty() { loss } else { ServiceLoss::Whole },
            count: self.services.len() + self.missing.len(),
            troubled: loud + self.missing.len(),
            drifted: self.services.iter().filter_map(due).collect(),
        }
    }

    pub(super) fn healths(&self) -> impl Iterator<Item = &Health> {
        self.services.iter().filter_map(|member| member.health)
    }

    pub(super) fn heading(&self, view: &FleetRowsInput<'a>, key: &GroupKey, open: bool) -> GroupRow {
        // What ran to its end lacks no task.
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
            troubled: self.healths().filter(|health| health.state.is_trouble()).count() + self.missing.len(),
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
        // No deploy is blamed for a service of which nothing was read.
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

    /// Builds the rows of the services that are at least this urgent, under the cursor, or missing.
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

    /// Builds the rows of the group: its heading, unless it is a lone service, and what is listed below.
    fn rows(&self, view: &FleetRowsInput<'a>, key: &GroupKey, layout: GroupLayout) -> Vec<FleetRow> {
        let mut rows = Vec::new();
        if key.kind != GroupKind::Service {
            rows.push(FleetRow::Group(Arc::new(self.heading(view, key, layout.open))));
        }
        if !layout.open {
            return rows;
        }
        let least = if layout.all { Urgency::Healthy } else { Urgency::Doubtful };
        let mut own = self.service_rows(view, key, least);
        let left_out = self.services.len() + self.missing.len() - own.len();
        // The worst first. The sort is stable: equal rows keep the order of the members.
        own.sort_by_key(|row| {
            // An update that goes well moves no row.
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

    /// Returns the group's place among the others: the most urgent first, of those the largest loss, a root before its victims, then by name.
    pub(super) fn place(&self) -> (Urgency, ServiceLoss, bool, &'a str, &'a GroupKey) {
        let is_blamed = self.summary.breaks_other_groups || self.summary.has_own_errors;
        (self.summary.class, self.summary.loss, !is_blamed, &self.key.name, self.key)
    }

    pub(super) fn members(&self, view: &FleetRowsInput<'a>) -> &GroupMembers<'a> {
        self.members.get_or_init(|| GroupMembers::read(view, self.key))
    }

    /// Returns whether the cursor is on one of the group's services.
    pub(super) fn is_kept(&self, view: &FleetRowsInput<'_>) -> bool {
        view.kept.and_then(FleetRowId::service).is_some_and(|kept| self.ids.iter().any(|id| id == kept))
    }

    /// Returns whether the cursor is on the heading of the group.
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
        // The service under the cursor is listed among those left out, and a filter leaves out others.
        if !view.filter.is_empty() || (!layout.all && self.is_kept(view)) {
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

/// The density of the list: what is left out so that all trouble fits on the first page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Density {
    /// True if healthy groups are open.
    pub well_open: bool,
    /// True if healthy services are listed beside those in trouble.
    pub siblings: bool,
}

impl Density {
    pub(crate) const LEAST: Self = Self { well_open: false, siblings: false };
    pub(crate) const ALL: [Self; 3] =
        [Self { well_open: true, siblings: true }, Self { well_open: false, siblings: true }, Self::LEAST];
}

/// The time after which all rows are built again: some of them show what is news for a day.
const KEPT: Duration = Duration::from_secs(3600);

/// The number of services whose rows are built anew at a time, unless more are on the screen: no key waits for thousands.
const AT_A_TIME: usize = 20;

/// Rows by the ids of their services. They only save work: with an empty cache, the same rows are built.
#[derive(Clone, Debug, Default)]
pub struct RowCache {
    rows: HashMap<ServiceId, Arc<ServiceRow>>,
    /// The images that pins demand of services which have others; `None` for a service without drift.
    due: HashMap<ServiceId, Option<String>>,
    /// The groups, as they are without a filter.
    groups: HashMap<GroupKey, CachedGroup>,
    /// The groups on the screen: their rows are never old.
    in_view: HashSet<GroupKey>,
    /// The number of services out of sight whose rows may still be built anew this time.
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
    pub(crate) fn outdate<'a>(&mut self, group: &GroupKey, services: impl IntoIterator<Item = &'a ServiceId>) {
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

    /// Returns whether something in a group changed since its rows were built.
    pub(crate) fn is_old(&self, group: &GroupKey) -> bool {
        self.groups.get(group).is_none_or(|known| known.is_old)
    }

    fn keep_group(&mut self, group: &GroupKey, summary: &Arc<GroupSummary>) {
        let known = CachedGroup { is_old: false, summary: Arc::clone(summary), rows: None };
        self.groups.insert(group.clone(), known);
    }

    /// Returns the rows of a group, if they were last listed in this layout.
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

    /// Prepares the cache for building the rows: forgets what is too old, and what was built for the other kind of list.
    pub(crate) fn begin(&mut self, now: Time, is_flat: bool, is_awaited: bool, in_view: HashSet<GroupKey>) {
        if now.since(self.since) >= KEPT || self.is_flat != is_flat {
            *self = Self { since: now, is_flat, built: self.built, ..Self::default() };
        }
        let old = in_view.iter().filter_map(|group| self.groups.get(group)).filter(|known| known.is_old);
        let left = if is_awaited { 0 } else { AT_A_TIME.saturating_sub(old.map(|known| known.summary.count).sum()) };
        (self.in_view, self.left, self.is_behind) = (in_view, left, false);
    }

    /// Returns whether some rows are still old, so that they have to be built once more.
    pub(crate) fn is_behind(&self) -> bool {
        self.is_behind
    }
}

impl<'a> FleetRowsInput<'a> {
    /// Returns the image that the pins in force demand of a service, if it has drifted.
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
