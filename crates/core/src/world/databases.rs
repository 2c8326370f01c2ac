//! Stores the reports from Patroni and pgEdge's control plane, and builds the queries for new reports.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::World;
use crate::image::registry::{FactQuery, Facts};
use crate::swarm::databases::control_plane::{ManagedDatabase, is_control_plane};
use crate::swarm::databases::patroni::{self, MemberService, Survey, SurveySource};
use crate::swarm::databases::{DatabaseQuery, DatabaseReport, Effort, Respondent};
use crate::swarm::{GroupKey, GroupKind, Service, ServiceId};
use crate::time::Time;

/// How long a Patroni status that came from an exec or a helper job takes precedence over a newer status that was only
/// inferred from logs. If the two disagree, the newer status is used at once.
const KEPT: Duration = Duration::from_secs(300);
/// How often a database's status is queried in the background.
const WATCH: Duration = Duration::from_secs(60);
/// How often a watched database is queried while an operator is using the console, unless there are more than [`FEW`]
/// databases.
const WATCH_CLOSELY: Duration = Duration::from_secs(10);
const FEW: usize = 8;

#[derive(Clone, Debug, Default)]
pub(super) struct Databases {
    /// The services that may run Patroni, by group. Every pgEdge database has an entry, even without such services.
    members: BTreeMap<GroupKey, Vec<MemberService>>,
    /// The services that run pgEdge's control plane.
    control_planes: BTreeSet<ServiceId>,
    /// The latest report from Patroni for each group.
    surveys: BTreeMap<GroupKey, Arc<DatabaseReport>>,
    managed: BTreeMap<GroupKey, Arc<DatabaseReport>>,
}

impl World {
    /// Recomputes which services of these groups may be Patroni members.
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

    /// Updates the known control planes and Patroni members after `services` were read again. `groups` are the groups
    /// that the reading affected.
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

    /// Iterates over the groups that are known to be pgEdge databases or to have possible Patroni members.
    pub(super) fn database_groups(&self) -> impl Iterator<Item = &GroupKey> {
        self.databases.members.keys()
    }

    /// Stores a database report, and returns the services whose health it may change.
    pub(super) fn take_report(&mut self, group: GroupKey, report: Arc<DatabaseReport>) -> Vec<ServiceId> {
        let is_worth_more = |(known, new): (&Survey, &Survey)| {
            new.source == SurveySource::Log
                && matches!(known.source, SurveySource::Exec | SurveySource::Job)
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

    /// Returns the query for a group's Patroni; `None` if the group has no possible Patroni members.
    pub fn patroni_query(&self, group: &GroupKey, effort: Effort) -> Option<DatabaseQuery> {
        self.member_ids(group).first()?;
        let members = Some(self.patroni_members(group)).filter(|members| !members.is_empty())?;
        Some(DatabaseQuery { group: group.clone(), effort, to: Respondent::Patroni(members.to_vec()) })
    }

    /// Returns the query for a group's control plane; `None` unless the group is a pgEdge database with a known control
    /// plane.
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

    /// Returns the queries for all databases. With `Effort::Watch`, Patroni is queried only if the database has no
    /// control plane that responds.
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

    /// Returns the queries that keep the database reports up to date. These queries use only published ports and logs,
    /// and so run nothing in the swarm. Set `is_close` while an operator is active, to query more often.
    pub fn watch_databases(&self, facts: &mut Facts, is_close: bool, now: Time) -> BTreeSet<FactQuery> {
        let queries = self.database_queries(Effort::Watch, facts);
        let interval = if is_close && queries.len() <= FEW { WATCH_CLOSELY } else { WATCH };
        queries.into_iter().map(|query| facts.renew_database(query, interval, now)).collect()
    }

    /// Returns the latest report from the Patroni or control plane that a query addresses.
    pub fn database_report(&self, query: &DatabaseQuery) -> Option<&DatabaseReport> {
        let reports = match query.to {
            Respondent::Patroni(_) => &self.databases.surveys,
            Respondent::ControlPlane { .. } => &self.databases.managed,
        };
        reports.get(&query.group).map(|report| &**report)
    }

    /// Returns the latest state of a group's Patroni clusters.
    pub fn survey(&self, group: &GroupKey) -> Option<&Survey> {
        self.databases.surveys.get(group)?.survey()
    }

    /// Returns the control plane's latest description of a group's database.
    pub fn managed(&self, group: &GroupKey) -> Option<&ManagedDatabase> {
        self.databases.managed.get(group)?.managed()
    }

    /// True if a control plane was queried about a group, whether or not it responded.
    pub fn has_control_plane(&self, group: &GroupKey) -> bool {
        self.databases.managed.contains_key(group)
    }

    /// True if a report from Patroni or a control plane is stored for any group.
    pub(super) fn has_database_reports(&self) -> bool {
        !self.databases.surveys.is_empty() || !self.databases.managed.is_empty()
    }
}
