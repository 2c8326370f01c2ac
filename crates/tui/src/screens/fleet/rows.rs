//! Builds the fleet screen's rows for one cluster, as a pure function of the observed state and the operator's folds.
//!
//! Rows that need attention come first, so that the first page shows them and their errors without a key press. Healthy
//! groups and services are hidden if that makes room. Rows move only when a problem begins or ends. A successful update
//! moves no row, and neither do logged errors that fail no service.
//!
//! Start reading at [`build`]. `group.rs` builds and caches the rows of a group, `service.rs` builds the row of a
//! service, and `list_rows.rs` indexes the finished list.

pub(crate) mod group;
pub(crate) mod list_rows;
mod service;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use pinnace_core::history::returned::Returned;
use pinnace_core::image::registry::Facts;
use pinnace_core::report::summary::{LastChange, Status, Summary};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, GroupKind, HealthState};
use pinnace_core::time::Time;
use pinnace_core::world::{Membership, World};

use self::group::{Density, GroupMember, ListedGroup, RowCache, Urgency, gather};
use crate::filter::FleetFilter;
use crate::model::clusters::ClusterId;
use crate::screens::fleet::order::{FleetOrder, ServiceLoss, SortValue};
use pinnace_pages::badges::Badge;

/// Identifies a row within its cluster's list. The id stays the same while rows are added, removed and moved.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FleetRowId {
    /// The heading of the cluster.
    Cluster,
    Group(GroupKey),
    Service(ServiceId),
    /// A service that no longer exists, identified by its group and name.
    Missing(GroupKey, String),
    /// The line that replaces a group's hidden healthy services.
    More(GroupKey),
    /// The line that replaces the hidden healthy groups.
    Rest,
}

impl FleetRowId {
    pub(crate) fn service(&self) -> Option<&ServiceId> {
        match self {
            Self::Service(id) => Some(id),
            Self::Cluster | Self::Group(_) | Self::Missing(..) | Self::More(_) | Self::Rest => None,
        }
    }
}

/// One row of the service list. Ages are not stored, because they are computed when the row is drawn.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FleetRow {
    /// The heading of a cluster, while all clusters are listed.
    Cluster(ClusterRow),
    /// The heading of a stack or database.
    Group(Arc<GroupRow>),
    /// A service, including its detail line.
    Service(Arc<ServiceRow>),
    /// A line that replaces a group's hidden healthy services.
    HiddenServices { group: GroupKey, services: usize },
    /// A line that replaces the hidden healthy groups.
    HiddenGroups {
        groups: usize,
        /// The total number of services in the hidden groups.
        services: usize,
    },
}

impl FleetRow {
    pub fn id(&self) -> FleetRowId {
        match self {
            Self::Cluster(_) => FleetRowId::Cluster,
            Self::Group(row) => FleetRowId::Group(row.group.clone()),
            Self::Service(row) => match &row.service {
                Some(id) => FleetRowId::Service(id.clone()),
                None => FleetRowId::Missing(row.group.clone(), row.name.clone()),
            },
            Self::HiddenServices { group, .. } => FleetRowId::More(group.clone()),
            Self::HiddenGroups { .. } => FleetRowId::Rest,
        }
    }

    /// Compares the row with an id, without allocating as [`Self::id`] does.
    pub(crate) fn is(&self, id: &FleetRowId) -> bool {
        match (self, id) {
            (Self::Group(row), FleetRowId::Group(group)) => row.group == *group,
            (Self::Service(row), FleetRowId::Service(id)) => row.service.as_ref() == Some(id),
            (Self::Service(row), FleetRowId::Missing(group, name)) => {
                row.service.is_none() && row.name == *name && row.group == *group
            }
            (Self::HiddenServices { group, .. }, FleetRowId::More(of)) => group == of,
            (Self::Cluster(_), FleetRowId::Cluster) | (Self::HiddenGroups { .. }, FleetRowId::Rest) => true,
            _ => false,
        }
    }

    /// Returns the group that the row belongs to; `None` for [`Self::Cluster`] and [`Self::HiddenGroups`].
    pub fn group(&self) -> Option<&GroupKey> {
        match self {
            Self::Group(row) => Some(&row.group),
            Self::Service(row) => Some(&row.group),
            Self::HiddenServices { group, .. } => Some(group),
            Self::Cluster(_) | Self::HiddenGroups { .. } => None,
        }
    }

    pub fn service(&self) -> Option<&ServiceRow> {
        match self {
            Self::Service(row) => Some(row),
            _ => None,
        }
    }

    /// Returns the row's contribution to the total number of services. A group's services are counted in the group's
    /// heading, not in their own rows.
    pub(crate) fn services(&self) -> usize {
        match self {
            Self::Group(row) => row.services,
            Self::Service(row) => usize::from(!row.nested),
            Self::HiddenGroups { services, .. } => *services,
            Self::Cluster(_) | Self::HiddenServices { .. } => 0,
        }
    }

    /// Returns the number of screen lines that the row takes.
    pub fn lines(&self) -> usize {
        1 + usize::from(self.service().is_some_and(ServiceRow::has_line_below))
    }

    /// True if the row needs attention: a failing service, a service that runs a version which was rolled back earlier,
    /// or an unfinished change.
    pub fn is_trouble(&self) -> bool {
        match self {
            Self::Group(row) => row.unfinished.is_some(),
            Self::Service(row) => row.state.is_trouble() || row.waits_for_operator(),
            Self::Cluster(_) | Self::HiddenServices { .. } | Self::HiddenGroups { .. } => false,
        }
    }

    /// True if the row is a folded heading that hides a service needing attention, or the heading of a cluster that has
    /// a problem and no known services.
    pub(crate) fn hides_trouble(&self) -> bool {
        match self {
            Self::Cluster(row) => row.needs_attention && (!row.open || row.services == 0),
            Self::Group(row) => !row.open && row.unhealthy + row.returned > 0,
            _ => false,
        }
    }
}

/// The heading of a cluster in the list of all clusters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterRow {
    pub cluster: ClusterId,
    /// True if the rows of the cluster are listed below.
    pub open: bool,
    /// True if the cluster is unreachable or has a problem. In a flat list, problems that have their own row are
    /// ignored.
    pub needs_attention: bool,
    /// The number of services that pass the filter.
    pub services: usize,
}

/// The heading of a stack or database, with totals over its services.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupRow {
    pub group: GroupKey,
    /// True if the group's services are listed below.
    pub open: bool,
    /// The worst state of the group's services.
    pub status: Status,
    pub running: u64,
    /// The number of tasks that the group's services should be running.
    pub desired: u64,
    /// The number of services that pass the filter, missing ones included.
    pub services: usize,
    /// The number of the group's listed services that need attention.
    pub unhealthy: usize,
    /// When any of the group's services last changed.
    pub changed: Option<Time>,
    /// The distinct images in the services' specs. For a database, only the Postgres services count.
    pub images: Vec<String>,
    /// The number of services that do not run their pinned image.
    pub drifted: usize,
    /// The number of services that again run a version which was rolled back earlier.
    pub returned: usize,
    /// True if the log of a running service has not been read.
    pub has_unchecked: bool,
    /// If one deploy broke several of the group's services, the number of those services and the time of the deploy.
    pub bad_deploy: Option<(usize, Option<Time>)>,
    /// The description of the group's unfinished change, if it has one.
    pub unfinished: Option<String>,
    /// True if the cluster is unreachable, so the row shows the last known state.
    pub is_old: bool,
    /// The cluster's title. Only set in a flat list.
    pub cluster: Option<String>,
}

/// The row of a service. The service may be *missing*: part of the group's last change, but no longer in the swarm.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct ServiceRow {
    pub group: GroupKey,
    /// The service's Docker id, or `None` for a missing service.
    pub service: Option<ServiceId>,
    /// The service's name in Docker, including the stack prefix.
    pub name: String,
    /// The service's name within its group. In a pgEdge database, this is the name of the db node.
    pub member: String,
    /// The name shown in the row: `member`, or the full name for a service without a group. In a list without group
    /// headings, the label includes the group's name.
    pub label: String,
    /// The hostname of the node that runs a database service. `None` for other services, and if several nodes run the
    /// service.
    pub host: Option<String>,
    /// True if the row is indented below the heading of a group.
    pub nested: bool,
    pub state: HealthState,
    pub summary: Summary,
    /// How much of the service is unavailable to its users.
    pub loss: ServiceLoss,
    /// True if other services fail because of this service.
    pub is_root: bool,
    /// True if the service logs errors for which no other service is blamed.
    pub has_own_errors: bool,
    /// The image in the service's spec. For a missing service, the image after its last change.
    pub image: String,
    /// The published ports, formatted for display.
    pub ports: String,
    pub marks: Vec<Badge>,
    /// The text of the most notable badge in `marks`, ignoring any that would repeat the line below the row. The
    /// details pane shows the other badges.
    pub news: Option<&'static str>,
    /// True if the cluster is unreachable, so the row shows the last known state.
    pub is_old: bool,
    pub last_change: LastChange,
    pub note: Option<RowNote>,
    /// The cluster's title. Only set in a flat list.
    pub cluster: Option<String>,
}

impl ServiceRow {
    /// True if the service needs attention regardless of its health: it makes other services fail, its change is
    /// unfinished, or it runs a version that was rolled back earlier.
    fn waits_for_operator(&self) -> bool {
        self.is_root || matches!(self.note, Some(RowNote::Running(_) | RowNote::Unfinished(_) | RowNote::Returned(_)))
    }

    pub(super) fn is_explained(&self) -> bool {
        self.summary.old_version.is_some() || self.summary.explanation.is_some()
    }

    /// True if the row has a detail line. A healthy update shows its progress in the last column instead, because an
    /// extra line would move all rows below.
    pub(super) fn has_line_below(&self) -> bool {
        let has_note = self.note.as_ref().is_some_and(|note| !matches!(note, RowNote::Running(_)));
        (self.is_explained() && !is_updating(self.state)) || has_note || self.news.is_some()
    }
}

pub(super) fn is_updating(state: HealthState) -> bool {
    matches!(state, HealthState::Updating | HealthState::Starting)
}

/// A note that is shown on the line below a service's row, instead of the summary of the service's health.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RowNote {
    /// Describes a running change of a service without a group. For a group, the heading shows the change.
    Running(String),
    /// Describes a halted change of a service without a group.
    Unfinished(String),
    /// A version that was rolled back earlier has been deployed again.
    Returned(Box<Returned>),
    /// The service was removed after the change with this summary.
    Gone(String),
    /// The service's role in a database, shown only while there is no problem to explain.
    Role(Box<Membership>),
}

/// The operator's choice to expand or collapse a heading in the list. Without such a choice, a heading is expanded or
/// collapsed depending on the available space.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fold {
    Open,
    Closed,
}

/// The headings that the operator has explicitly folded or unfolded in one cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Folds {
    /// The fold of the whole cluster, which applies while all clusters are listed.
    pub cluster: Option<Fold>,
    pub groups: BTreeMap<GroupKey, Fold>,
    /// Whether the operator has expanded the line that stands in for the hidden healthy groups.
    pub rest: Option<Fold>,
}

#[derive(Clone, Copy, Debug)]
pub struct FleetRowsInput<'a> {
    pub world: &'a World,
    /// The cached registry answers about images.
    pub facts: &'a Facts,
    /// The results of earlier passes that are still valid: finished rows, and which services differ from their pins.
    pub cache: &'a RefCell<RowCache>,
    pub folds: &'a Folds,
    pub filter: &'a FleetFilter,
    pub order: FleetOrder,
    /// The row under the cursor. A service or group under the cursor is never hidden.
    pub kept: Option<&'a FleetRowId>,
    /// The cluster's title if the list is flat, and otherwise `None`. A flat list mixes several clusters and has no
    /// group headings.
    pub flat: Option<&'a str>,
    /// The height of a page in lines.
    pub page: usize,
    pub now: Time,
}

impl FleetRowsInput<'_> {
    /// True if the cursor is on this service's row.
    fn is_on(&self, service: &ServiceId) -> bool {
        self.kept.and_then(FleetRowId::service) == Some(service)
    }
}

/// Builds a cluster's rows. The default order is failing groups (worst first), groups with a halted change, groups that
/// are running but have a concern, and then the rest. Ties are sorted by name.
pub fn build(view: &FleetRowsInput<'_>) -> Vec<FleetRow> {
    rows_of(view, gather(view))
}

/// Builds a cluster's rows, and also returns the pinned image of every drifted service, regardless of the filter.
/// Without a filter, both results come from one pass over the groups.
pub(crate) fn build_with_drift(view: &FleetRowsInput<'_>) -> (Vec<FleetRow>, BTreeMap<ServiceId, String>) {
    let none = FleetFilter::default();
    let all = FleetRowsInput { filter: &none, ..*view };
    let groups = gather(&all);
    let drifted = groups.iter().flat_map(|group| &group.summary.drifted).cloned().collect();
    let rows = if view.filter.is_empty() { rows_of(view, groups) } else { build(view) };
    (rows, drifted)
}

fn rows_of<'a>(view: &FleetRowsInput<'a>, mut groups: Vec<ListedGroup<'a>>) -> Vec<FleetRow> {
    if view.flat.is_some() {
        return flat(view, &groups);
    }
    groups.sort_by_key(ListedGroup::place);
    if view.order != FleetOrder::Trouble {
        return sorted(view, &groups);
    }
    let density = if view.filter.is_empty() { fitting(view, &groups) } else { Density::ALL[0] };
    let mut rows = Vec::new();
    let (loud, quiet): (Vec<_>, Vec<_>) = groups.iter().partition(|group| group.is_ranked());
    for group in loud {
        group.rows(view, density, &mut rows);
    }
    quiet_rows(view, &quiet, density, &mut rows);
    rows
}

/// Returns all rows sorted by the chosen column, with problems first among equal groups. No rows are hidden, because
/// the operator sorts in order to compare.
fn sorted<'a>(view: &FleetRowsInput<'a>, groups: &[ListedGroup<'a>]) -> Vec<FleetRow> {
    let value = |group: &&ListedGroup<'a>| {
        if matches!(view.order, FleetOrder::Name | FleetOrder::Tasks) {
            let tasks = group.members(view).healths().map(|health| health.desired).sum();
            return view.order.value(&group.key.name, tasks, "", None);
        }
        let of = |GroupMember { service, .. }: &GroupMember<'a>| {
            view.order.value("", 0, service.image(), LastChange::time(view.world, service))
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

/// Returns a cluster's rows for a flat list: the rows that need attention, and the row under the cursor. With a filter,
/// or if the operator unfolded the cluster, all other matching services follow.
fn flat<'a>(view: &FleetRowsInput<'a>, groups: &[ListedGroup<'a>]) -> Vec<FleetRow> {
    let is_filtered = !view.filter.is_empty();
    let has_all = is_filtered || view.folds.cluster == Some(Fold::Open);
    let mut rows = Vec::new();
    for group in groups {
        let is_unfinished = view.world.history(group.key).unfinished().is_some();
        let is_lone = group.key.kind == GroupKind::Service;
        let members = group.members(view);
        if is_unfinished && !is_lone {
            rows.push(FleetRow::Group(Arc::new(members.heading(view, group.key, false))));
        }
        let has_all = has_all || (is_unfinished && is_lone);
        let least = if has_all { Urgency::Healthy } else { Urgency::Trouble };
        rows.extend(members.service_rows(view, group.key, least).into_iter().map(FleetRow::Service));
    }
    rows.sort_by_cached_key(|row| (!row.is_trouble(), view.order.in_flat_list(row)));
    rows
}

pub fn total_lines<'a>(rows: impl IntoIterator<Item = &'a FleetRow>) -> usize {
    rows.into_iter().map(FleetRow::lines).sum()
}

/// Returns the most detailed level of [`Density::ALL`] at which all problems fit on the first page.
fn fitting<'a>(view: &FleetRowsInput<'a>, groups: &[ListedGroup<'a>]) -> Density {
    let loud: Vec<_> = groups.iter().filter(|group| !group.is_healthy()).collect();
    // If even one line per failing service does not fit, no level does, so skip the trial layouts.
    if loud.iter().map(|group| group.summary.unhealthy).sum::<usize>() > view.page {
        return Density::LEAST;
    }
    let siblings_fit = loud.iter().map(|group| group.summary.count).sum::<usize>() <= view.page;
    // A list far longer than the page cannot fit with all groups open, so it is not laid out that way.
    let is_long = groups.iter().map(|group| group.summary.count + 1).sum::<usize>() > view.page * 2;
    for density in Density::ALL {
        if (density.well_open && is_long) || (density.siblings && !siblings_fit) {
            continue;
        }
        let mut rows = Vec::new();
        for group in groups.iter().filter(|group| density.well_open || !group.is_healthy()) {
            group.rows(view, density, &mut rows);
        }
        if total_lines(&rows) + usize::from(loud.len() < groups.len() && !density.well_open) <= view.page {
            return density;
        }
    }
    Density::LEAST
}

/// Adds as many healthy groups as fit on the page, and then one line for the remaining groups.
fn quiet_rows<'a>(view: &FleetRowsInput<'a>, quiet: &[&ListedGroup<'a>], density: Density, rows: &mut Vec<FleetRow>) {
    let open_rest = view.folds.rest == Some(Fold::Open) || !view.filter.is_empty() || density.well_open;
    let mut noisy = Vec::new();
    quiet
        .iter()
        .filter(|group| !group.is_healthy())
        .take(view.page)
        .for_each(|group| group.rows(view, density, &mut noisy));
    let left = view.page.saturating_sub(total_lines(rows.iter().chain(&noisy)));
    let mut shown = if open_rest || quiet.iter().filter(|group| group.is_healthy()).count() <= left {
        quiet.len()
    } else {
        left.saturating_sub(1)
    };
    let (mut groups, mut services) = (0, 0);
    for group in quiet {
        // A group that the operator opened is always listed, and so is one that logs errors.
        let opened = view.folds.groups.get(group.key) == Some(&Fold::Open);
        if opened || !group.is_healthy() || group.is_kept(view) || group.has_cursor(view) || shown > 0 {
            shown = shown.saturating_sub(group.is_healthy().into());
            group.rows(view, density, rows);
        } else {
            groups += 1;
            services += group.summary.count;
        }
    }
    if groups > 0 {
        rows.push(FleetRow::HiddenGroups { groups, services });
    }
}

impl FleetOrder {
    /// Returns the sort key of a row in a flat list. Rows that are equal in the chosen column are ordered by freshness
    /// (current data first), then by the largest loss, then by the most urgent state, then by name.
    pub(crate) fn in_flat_list(self, row: &FleetRow) -> (SortValue, bool, ServiceLoss, HealthState, String) {
        match row {
            FleetRow::Service(row) => {
                let value = self.value(&row.label, row.summary.desired, &row.image, row.last_change.at);
                // An unfinished change of a healthy service is as urgent as one of a group.
                let state = if row.waits_for_operator() { row.state.min(HealthState::Updating) } else { row.state };
                let state = if row.is_root { HealthState::Failing } else { state };
                (value, row.is_old, row.loss, state, row.label.to_lowercase())
            }
            FleetRow::Group(row) => {
                let value = self.value(&row.group.name, row.desired, "", None);
                (value, row.is_old, ServiceLoss::None, HealthState::Updating, row.group.name.to_lowercase())
            }
            _ => (SortValue::default(), false, ServiceLoss::None, HealthState::Unknown, String::new()),
        }
    }
}

#[cfg(test)]
mod tests {
    use pinnace_core::diagnosis::cause::short_error;
    use pinnace_core::image::registry::{Fact, LookupError};
    use pinnace_core::sample;
    use pinnace_core::sample::NOW;
    use pinnace_core::swarm::{DATABASE, STACK, Service, ServiceMode, Task, TaskState, UpdateState, UpdateStatus};
    use pinnace_core::world::Observation;

    use super::*;
    use crate::screens::fleet::rows::list_rows::ListRows;

    /// Builds a world of services, each with `up` or an error; the name before the underscore is the stack.
    fn world(services: &[(&str, &str)]) -> World {
        let mut world = World::default();
        let mut all: Vec<(Service, Vec<Task>)> = Vec::new();
        for (name, how) in services {
            let mut service = sample::service(name, "reg/app:1.7");
            if let Some((stack, _)) = name.split_once('_') {
                service.labels.insert(STACK.into(), stack.into());
            }
            let mut tasks = vec![sample::task(&format!("{name}-t"), &service, "mgr-1", TaskState::Running, 3600)];
            if *how != "up" {
                tasks[0].state = TaskState::Rejected;
                tasks[0].desired = TaskState::Shutdown;
                tasks[0].error = (*how).into();
                service.previous = Some(sample::editable_fields("reg/app:1.6"));
                service.running = Some(0);
            }
            all.push((service, tasks));
        }
        world.apply(Observation::Nodes(vec![sample::node("mgr-1")]), NOW);
        world.apply(Observation::Services(all.iter().map(|(service, _)| service.clone()).collect()), NOW);
        for (service, tasks) in all {
            world.apply(Observation::Tasks { service: service.id, tasks }, NOW);
        }
        world
    }

    fn rows(world: &World, folds: &Folds, filter: &str, page: usize) -> Vec<FleetRow> {
        rows_with(world, &Facts::default(), folds, filter, FleetOrder::Trouble, page)
    }

    fn rows_with(
        world: &World,
        facts: &Facts,
        folds: &Folds,
        filter: &str,
        order: FleetOrder,
        page: usize,
    ) -> Vec<FleetRow> {
        let filter = FleetFilter::read(filter);
        build(&FleetRowsInput {
            world,
            facts,
            cache: &RefCell::default(),
            folds,
            filter: &filter,
            order,
            kept: None,
            flat: None,
            page,
            now: NOW,
        })
    }

    /// Formats each row in short: `v shop`, `> shop`, `failing web +2`, `more 3`, `rest 9 in 4`.
    fn words(rows: &[FleetRow]) -> Vec<String> {
        let word = |row: &FleetRow| match row {
            FleetRow::Cluster(_) => "cluster".to_owned(),
            FleetRow::Group(row) => format!("{} {}", if row.open { "v" } else { ">" }, row.group.name),
            FleetRow::Service(row) if !row.has_line_below() => format!("{} {}", row.state.label(), row.label),
            FleetRow::Service(row) => format!("{} {} +1", row.state.label(), row.label),
            FleetRow::HiddenServices { services, .. } => format!("more {services}"),
            FleetRow::HiddenGroups { groups, services } => format!("rest {services} in {groups}"),
        };
        rows.iter().map(word).collect()
    }

    const BAD: &str = "No such image: reg/app:1.7";

    #[test]
    fn a_small_fleet_is_open_trouble_first() {
        let world = world(&[("b_web", "up"), ("b_api", BAD), ("a_web", "up"), ("lone", "up")]);
        assert_eq!(
            words(&rows(&world, &Folds::default(), "", 20)),
            ["v b", "failing api +1", "ok web", "v a", "ok web", "ok lone"]
        );
    }

    /// The tasks of a crash loop run between their crashes, so their number must not move rows.
    #[test]
    fn what_does_not_run_comes_first_whatever_runs_between_two_crashes() {
        let mut world = world(&[("a_part", "up"), ("b_loop", "up"), ("c_down", BAD), ("d_well", "up")]);
        let mut change = |name: &str, tasks: &dyn Fn(&Service) -> Vec<Task>| -> Vec<String> {
            let service =
                Service { mode: ServiceMode::Replicated(2), ..world.services[format!("{name}-id").as_str()].clone() };
            let tasks = tasks(&service);
            world.apply(Observation::SomeServices(vec![service.clone()]), NOW);
            world.apply(Observation::Tasks { service: service.id, tasks }, NOW);
            words(&rows(&world, &Folds::default(), "", 30)).into_iter().filter(|row| row.starts_with("v ")).collect()
        };
        let task = |service: &Service, slot: u64, state: TaskState, ago: i64| Task {
            slot: Some(slot),
            ..sample::task(&format!("{slot}-{ago}"), service, "mgr-1", state, ago)
        };
        change("a_part", &|service| {
            let mut waits = task(service, 2, TaskState::Pending, 900);
            waits.error = "no suitable node".into();
            vec![task(service, 1, TaskState::Running, 900), waits]
        });
        for running in 0..=2 {
            let groups = change("b_loop", &|service| {
                let crash = |(slot, ago)| Task {
                    desired: TaskState::Shutdown,
                    created: Some(Time(NOW.0 - (ago + 20) * 1000)),
                    ..task(service, slot, TaskState::Failed, ago)
                };
                let mut tasks: Vec<Task> = [(1, 60), (1, 30), (2, 60), (2, 30)].into_iter().map(crash).collect();
                tasks.extend((1..=running).map(|slot| task(service, slot, TaskState::Running, 2)));
                tasks
            });
            assert_eq!(groups, ["v b", "v c", "v a", "v d"], "{running} run");
        }
    }

    #[test]
    fn a_paused_rollout_is_not_taken_to_serve_before_its_crashes_are_read() {
        let mut world = world(&[("b_down", BAD)]);
        let update =
            UpdateStatus { state: UpdateState::Paused, message: String::new(), started: None, completed: None };
        let mut paused = Service { update: Some(update), ..sample::service("a_paused", "reg/app:1.7") };
        paused.labels.insert(STACK.into(), "a".into());
        let tasks = vec![sample::task("t", &paused, "mgr-1", TaskState::Running, 900)];
        world.apply(Observation::SomeServices(vec![paused.clone()]), NOW);
        assert_eq!(words(&rows(&world, &Folds::default(), "", 30))[0], "v a");
        world.apply(Observation::Tasks { service: paused.id, tasks }, NOW);
        assert_eq!(words(&rows(&world, &Folds::default(), "", 30))[0], "v b", "it does serve");
    }

    #[test]
    fn what_is_well_makes_room_step_by_step() {
        let mut services = vec![("m_bad", BAD), ("m_w1", "up"), ("m_w2", "up"), ("m_w3", "up"), ("z_bad", BAD)];
        services.extend([("a_1", "up"), ("b_1", "up"), ("c_1", "up"), ("d_1", "up"), ("e_1", "up")]);
        let world = world(&services);
        for (page, expected) in [
            (30, &["v m", "failing bad +1", "ok w1", "ok w2", "ok w3", "v z", "failing bad +1", "v a", "ok 1"][..]),
            (14, &["v m", "failing bad +1", "ok w1", "ok w2", "ok w3", "v z", "failing bad +1", "> a", "> b"]),
            (11, &["v m", "failing bad +1", "ok w1", "ok w2", "ok w3", "v z", "failing bad +1", "> a", "rest 4 in 4"]),
            (8, &["v m", "failing bad +1", "more 3", "v z", "failing bad +1", "rest 5 in 5"]),
            (6, &["v m", "failing bad +1", "more 3", "v z", "failing bad +1", "rest 5 in 5"]),
        ] {
            let got = words(&rows(&world, &Folds::default(), "", page));
            assert_eq!(got[..expected.len()], *expected, "{page}");
        }
    }

    #[test]
    fn everything_left_out_can_be_reached() {
        let mut services: Vec<(String, &str)> =
            (0..36).map(|at| (format!("s{:02}_{}", at / 3, at % 3), "up")).collect();
        services.extend((0..4).map(|at| (format!("bad_{at}"), BAD)));
        let services: Vec<(&str, &str)> = services.iter().map(|(name, how)| (name.as_str(), *how)).collect();
        let world = world(&services);
        let first = rows(&world, &Folds::default(), "", 19);
        assert!(total_lines(&first) <= 19, "all of it on one page");
        assert_eq!(first.iter().filter(|row| row.is_trouble() && row.lines() > 1).count(), 4);
        let mut folds = Folds { rest: Some(Fold::Open), ..Folds::default() };
        folds.groups.extend(world.groups().map(|(key, _)| (key.clone(), Fold::Open)));
        let all = rows(&world, &folds, "", 19);
        assert_eq!(all.iter().filter_map(FleetRow::service).count(), 40);
    }

    #[test]
    fn folds_are_the_operators() {
        let world = world(&[("b_api", BAD), ("b_web", "up"), ("a_web", "up")]);
        let mut folds = Folds::default();
        for (group, _) in world.groups() {
            folds.groups.insert(group.clone(), Fold::Closed);
        }
        assert_eq!(words(&rows(&world, &folds, "", 20)), ["> b", "> a"]);
    }

    #[test]
    fn a_filter_shows_all_that_passes() {
        let world = world(&[("b_api", BAD), ("b_web", "up"), ("a_web", "up")]);
        assert_eq!(words(&rows(&world, &Folds::default(), "web", 3)), ["v a", "ok web", "v b", "ok web"]);
        assert_eq!(words(&rows(&world, &Folds::default(), "state:failing", 3)), ["v b", "failing api +1"]);
    }

    #[test]
    fn a_failing_row_says_what_changed_what_is_wrong_and_why() {
        let world = world(&[("b_api", BAD)]);
        let mut facts = Facts::default();
        let told = |facts: &Facts| {
            let rows = rows_with(&world, facts, &Folds::default(), "", FleetOrder::Trouble, 20);
            rows.into_iter().find_map(|row| row.service().cloned()).unwrap()
        };
        let row = told(&facts);
        assert_eq!(row.last_change.parts, "image");
        let brief = |facts: &Facts| told(facts).summary.explanation.unwrap().brief;
        assert_eq!(brief(&facts), "No such image");
        facts.learn("reg/app:1.7", Fact::Failed { why: LookupError::NotFound, at: NOW });
        assert!(brief(&facts).ends_with("has no such image, so no node can pull it"));
        facts.learn("reg/app:1.7", Fact::Failed { why: LookupError::Denied, at: NOW });
        assert!(brief(&facts).ends_with("refuses the credentials used here"));
    }

    #[test]
    fn errors_are_told_without_the_image() {
        for (text, image, told) in [
            ("No such image: reg/app:1.7", "reg/app:1.7", "No such image"),
            ("No such image: reg/app:1.7@sha256:11", "reg/app:1.7@sha256:11", "No such image"),
            ("task: non-zero exit (137)", "reg/app:1.7", "task: non-zero exit (137)"),
            (
                "pull access denied for reg/app:1.7, repository gone",
                "reg/app:1.7",
                "pull access denied, repository gone",
            ),
            ("manifest for r/a:9 not found: manifest unknown", "r/a:9", "manifest not found: manifest unknown"),
            (
                r#"failed to resolve reference "r/a:9": r/a:9: not found"#,
                "r/a:9",
                "failed to resolve reference: not found",
            ),
            ("evil\u{1b}[2J text", "x", "evil text"),
        ] {
            assert_eq!(short_error(text, image), told, "{text}");
        }
    }

    #[test]
    fn lone_services_of_a_database_are_grouped_by_it() {
        let mut world = World::default();
        let mut one = sample::service("postgres-abc", "reg/pg:17");
        one.labels.insert(DATABASE.into(), "storefront".into());
        world.apply(Observation::Nodes(vec![sample::node("mgr-1")]), NOW);
        world.apply(Observation::Services(vec![one]), NOW);
        let rows = rows(&world, &Folds::default(), "", 20);
        assert!(matches!(&rows[0], FleetRow::Group(row) if row.group.to_string() == "database/storefront"));
    }

    #[test]
    fn a_sorted_fleet_keeps_its_groups_together_and_leaves_nothing_out() {
        let world = world(&[("b_web", "up"), ("b_api", BAD), ("a_web", "up"), ("a_db", "up"), ("lone", "up")]);
        let sorted = |order| words(&rows_with(&world, &Facts::default(), &Folds::default(), "", order, 3));
        assert_eq!(
            sorted(FleetOrder::Name),
            ["v a", "ok db", "ok web", "v b", "failing api +1", "ok web", "ok lone"],
            "by name"
        );
        assert_eq!(
            sorted(FleetOrder::Tasks),
            ["v b", "failing api +1", "ok web", "v a", "ok db", "ok web", "ok lone"],
            "the most tasks first; equal groups keep trouble first"
        );
    }

    #[test]
    fn lines_and_rows_are_found_without_counting() {
        let service = |at: usize| format!("app_{at:02}");
        let names: Vec<String> = (0..9).map(service).collect();
        let how = |at: usize| if at.is_multiple_of(2) { "No such image: reg/app:1.7" } else { "up" };
        let services: Vec<_> = names.iter().enumerate().map(|(at, name)| (name.as_str(), how(at))).collect();
        let rows = rows(&world(&services), &Folds::default(), "", 60);
        let list = ListRows::from(rows.clone());
        assert!(rows.iter().map(FleetRow::lines).max() > Some(1) && rows.len() > 9);
        for start in 0..=rows.len() {
            let rest = &rows[start..];
            let totals = list.totals(start..rows.len());
            let unhealthy = rest.iter().filter(|row| row.is_trouble()).count();
            assert_eq!((totals.rows, totals.lines, totals.unhealthy), (rest.len(), total_lines(rest), unhealthy));
            let mut expected: Vec<usize> = Vec::new();
            rest.iter().enumerate().for_each(|(at, row)| expected.extend(vec![start + at; row.lines()]));
            expected.push(rows.len());
            let found: Vec<usize> = (0..expected.len()).map(|line| list.at_line(start, line)).collect();
            assert_eq!(found, expected, "from row {start}");
        }
        let id = rows[5].id();
        assert_eq!([0, 5, 99].map(|likely| list.place_of(&id, likely)), [Some(5); 3]);
        assert_eq!(list.place_of(&FleetRowId::Rest, 0), None);
        assert_eq!(ListRows::default().at_line(0, 0), 0);
    }
}
