//! What databases said about themselves, and which of them can be asked.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::World;
use crate::image::registry::{FactQuery, Facts};
use crate::swarm::databases::control_plane::{ManagedDatabase, is_control_plane};
use crate::swarm::databases::patroni::{self, MemberService, Source, Survey};
use crate::swarm::databases::{DatabaseQuery, DatabaseReport, Effort, Respondent};
use crate::swarm::{GroupKey, GroupKind, Service, ServiceId};
use crate::time::Time;

/// The time for which an answer that was asked for is worth more than logs that agree with it.
const KEPT: Duration = Duration::from_secs(300);
/// The interval at which a database is looked at.
const WATCH: Duration = Duration::from_secs(60);
/// The same while an operator is at the keys, unless there are more than [`FEW`] databases.
const WATCH_CLOSELY: Duration = Duration::from_secs(10);
const FEW: usize = 8;

#[derive(Clone, Debug, Default)]
pub(super) struct Databases {
    /// The services that may run Patroni, for each group that has any, and for each of pgEdge's databases.
    members: BTreeMap<GroupKey, Vec<MemberService>>,
    /// The services of the control plane.
    control_planes: BTreeSet<ServiceId>,
    /// What Patroni said last, and what the control plane did.
    surveys: BTreeMap<GroupKey, Arc<DatabaseReport>>,
    managed: BTreeMap<GroupKey, Arc<DatabaseReport>>,
}

impl World {
    /// Finds out anew who can be asked about these groups.
    pub(super) fn find_databases(&mut self, groups: &BTreeSet<GroupKey>) {
        for group in groups {
            let members = patroni::members(self.members(group));
            if members.is_empty() {
                self.databases.surveys.remove(group);
            }
            if members.is_empty() && group.kind != GroupKind::Database {
                self.databases.members.remove(group);
            } else {
                self.databases.members.insert(group.clone(), members);
            }
        }
    }

    /// Notes what services that were read anew, and their groups, change about that.
    pub(super) fn note_databases(&mut self, services: &[ServiceId], groups: &BTreeSet<GroupKey>) {
        let mut open: BTreeSet<GroupKey> =
            self.database_groups().filter(|group| groups.contains(group)).cloned().collect();
        for service in services.iter().filter_map(|id| self.services.get(id)) {
            if is_control_plane(service) {
                self.databases.control_planes.insert(service.id.clone());
            } else if patroni::may_be_member(service) {
                open.insert(GroupKey::of(service));
            }
        }
        self.find_databases(&open);
    }

    /// Returns the groups about which somebody could be asked until now.
    pub(super) fn database_groups(&self) -> impl Iterator<Item = &GroupKey> {
        self.databases.members.keys()
    }

    /// Stores a report; returns the services whose health it may change.
    pub(super) fn take_report(&mut self, group: GroupKey, report: Arc<DatabaseReport>) -> Vec<ServiceId> {
        let is_worth_more = |(known, new): (&Survey, &Survey)| {
            new.source == Source::Log
                && matches!(known.source, Source::Exec | Source::Job)
                && new.at.since(known.at) < KEPT
                && known.agrees_with(new)
        };
        if self.survey(&group).zip(report.survey()).is_some_and(is_worth_more) {
            return Vec::new();
        }
        let touched = self.member_ids(&group).to_vec();
        let is_managed = matches!(*report, DatabaseReport::Managed(_));
        let reports = if is_managed { &mut self.databases.managed } else { &mut self.databases.surveys };
        reports.insert(group, report);
        touched
    }

    /// Returns the services of a group that may be members of a Patroni cluster.
    pub(crate) fn patroni_members(&self, group: &GroupKey) -> &[MemberService] {
        self.databases.members.get(group).map_or(&[], Vec::as_slice)
    }

    /// Returns the query for the Patroni of a group; `None` if it has none.
    pub fn patroni_query(&self, group: &GroupKey, effort: Effort) -> Option<DatabaseQuery> {
        self.member_ids(group).first()?;
        let members = Some(self.patroni_members(group)).filter(|members| !members.is_empty())?;
        Some(DatabaseQuery { group: group.clone(), effort, to: Respondent::Patroni(members.to_vec()) })
    }

    /// Returns the query for the control plane of a group; `None` if none is known.
    pub(crate) fn control_plane_query(&self, group: &GroupKey, effort: Effort, facts: &Facts) -> Option<DatabaseQuery> {
        self.member_ids(group).first().filter(|_| group.kind == GroupKind::Database)?;
        self.databases.members.get(group)?;
        let mut found = self.databases.control_planes.iter().filter_map(|id| self.services.get(id));
        let runs = |service: &&Service| is_control_plane(service) && service.running != Some(0);
        let service = found.clone().find(runs).or_else(|| found.next()).map(|service| service.id.clone());
        let is_known = service.is_some() || facts.control_plane().is_some();
        let to = Respondent::ControlPlane { service, spec_file: None };
        is_known.then(|| DatabaseQuery { group: group.clone(), effort, to })
    }

    /// Returns the queries about all databases. Where a control plane answers, that is enough for watching.
    pub fn database_queries(&self, effort: Effort, facts: &Facts) -> Vec<DatabaseQuery> {
        let mut queries = Vec::new();
        for group in self.database_groups() {
            let managed = self.control_plane_query(group, effort, facts);
            let is_silent = self.has_control_plane(group) && self.managed(group).is_none();
            let needs_patroni = effort > Effort::Watch || managed.is_none() || is_silent;
            queries.extend(managed);
            queries.extend(self.patroni_query(group, effort).filter(|_| needs_patroni));
        }
        queries
    }

    /// Returns the queries that keep what is known of the databases fresh, without any side effect.
    pub fn watch_databases(&self, facts: &mut Facts, is_close: bool, now: Time) -> BTreeSet<FactQuery> {
        let queries = self.database_queries(Effort::Watch, facts);
        let interval = if is_close && queries.len() <= FEW { WATCH_CLOSELY } else { WATCH };
        queries.into_iter().map(|query| facts.renew_database(query, interval, now)).collect()
    }

    /// Returns what the respondent of a query said last.
    pub fn database_report(&self, query: &DatabaseQuery) -> Option<&DatabaseReport> {
        let reports = match query.to {
            Respondent::Patroni(_) => &self.databases.surveys,
            Respondent::ControlPlane { .. } => &self.databases.managed,
        };
        reports.get(&query.group).map(|report| &**report)
    }

    /// Returns what Patroni last said of a group.
    pub fn survey(&self, group: &GroupKey) -> Option<&Survey> {
        self.databases.surveys.get(group)?.survey()
    }

    /// Returns what the control plane last said of a group.
    pub fn managed(&self, group: &GroupKey) -> Option<&ManagedDatabase> {
        self.databases.managed.get(group)?.managed()
    }

    /// Returns whether a control plane was asked about a group, with or without an answer.
    pub fn has_control_plane(&self, group: &GroupKey) -> bool {
        self.databases.managed.contains_key(group)
    }

    /// Returns whether any database has been heard of.
    pub(super) fn has_database_reports(&self) -> bool {
        !self.databases.surveys.is_empty() || !self.databases.managed.is_empty()
    }
}
