//! What databases said about themselves, and which of them can be asked.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::World;
use crate::image::registry::{FactQuery, Facts};
use crate::swarm::databases::control_plane::{ManagedDatabase, is_control_plane};
use crate::swarm::databases::patroni::{self, Source, Survey};
use crate::swarm::databases::{DatabaseQuery, DatabaseReport, Effort, Respondent};
use crate::swarm::{GroupKey, GroupKind, Service, ServiceId, is_postgres};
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
    /// Who can be asked about each group. The control plane's service is added when it is asked.
    respondents: BTreeMap<GroupKey, Respondent>,
    /// The services of the control plane.
    control_planes: BTreeSet<ServiceId>,
    reports: BTreeMap<GroupKey, Arc<DatabaseReport>>,
}

/// What is known of a service as a member of a database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Membership {
    /// `primary`, `replica` or `unknown`.
    pub role: String,
    pub streams: Option<bool>,
    /// The bytes by which it is behind.
    pub lag: Option<u64>,
    /// All of that in words.
    pub text: String,
    /// Why it needs attention.
    pub trouble: Option<String>,
    pub source: &'static str,
    pub at: Time,
}

impl World {
    /// Finds out anew who can be asked about these groups.
    pub(super) fn find_databases(&mut self, groups: &BTreeSet<GroupKey>) {
        for group in groups {
            let respondent = if group.kind == GroupKind::Database {
                Some(Respondent::ControlPlane { service: None, spec_file: None })
            } else {
                Some(patroni::members(self.members(group))).filter(|all| !all.is_empty()).map(Respondent::Patroni)
            };
            if let Some(respondent) = respondent {
                self.databases.respondents.insert(group.clone(), respondent);
            } else if self.databases.respondents.remove(group).is_some() {
                self.databases.reports.remove(group);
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
            } else if patroni::may_be_member(service) || is_postgres(service) {
                open.insert(GroupKey::of(service));
            }
        }
        self.find_databases(&open);
    }

    /// Returns the groups about which somebody could be asked until now.
    pub(super) fn database_groups(&self) -> impl Iterator<Item = &GroupKey> {
        self.databases.respondents.keys()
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
        self.databases.reports.insert(group, report);
        touched
    }

    /// Returns the query about a group's database; `None` if nobody can be asked.
    pub fn database_query(&self, group: &GroupKey, effort: Effort, facts: &Facts) -> Option<DatabaseQuery> {
        self.member_ids(group).first()?;
        let mut to = self.databases.respondents.get(group)?.clone();
        if let Respondent::ControlPlane { service, .. } = &mut to {
            let mut found = self.databases.control_planes.iter().filter_map(|id| self.services.get(id));
            let runs = |service: &&Service| is_control_plane(service) && service.running != Some(0);
            *service = found.clone().find(runs).or_else(|| found.next()).map(|service| service.id.clone());
            if service.is_none() && facts.control_plane().is_none() {
                return None;
            }
        }
        Some(DatabaseQuery { group: group.clone(), effort, to })
    }

    /// Returns the queries about all databases that can be asked.
    pub fn database_queries(&self, effort: Effort, facts: &Facts) -> Vec<DatabaseQuery> {
        self.database_groups().filter_map(|group| self.database_query(group, effort, facts)).collect()
    }

    /// Returns the queries that keep what is known of the databases fresh, without any side effect.
    pub fn watch_databases(&self, facts: &mut Facts, is_close: bool, now: Time) -> BTreeSet<FactQuery> {
        let queries = self.database_queries(Effort::Watch, facts);
        let interval = if is_close && queries.len() <= FEW { WATCH_CLOSELY } else { WATCH };
        queries.into_iter().map(|query| facts.renew_database(query, interval, now)).collect()
    }

    /// Returns what was last heard of a group's database.
    pub fn database_report(&self, group: &GroupKey) -> Option<&DatabaseReport> {
        self.databases.reports.get(group).map(|report| &**report)
    }

    pub(crate) fn survey(&self, group: &GroupKey) -> Option<&Survey> {
        self.database_report(group)?.survey()
    }

    /// Returns what the control plane last said of a group.
    pub fn managed(&self, group: &GroupKey) -> Option<&ManagedDatabase> {
        self.database_report(group)?.managed()
    }

    /// Returns what is known of a service as a member of a database.
    pub fn membership(&self, service: &Service) -> Option<Membership> {
        if self.databases.reports.is_empty() {
            return None;
        }
        let group = GroupKey::of(service);
        if let Some(managed) = self.managed(&group) {
            let instance = managed.instance(service)?;
            let role = if instance.role.is_empty() { "unknown" } else { &instance.role };
            let words = [role, &instance.state, &instance.version];
            let known: Vec<_> = words.into_iter().filter(|word| !["", "unknown"].contains(word)).collect();
            let text = if known.is_empty() { "it reports no state".to_owned() } else { known.join(", ") };
            let (role, source, at) = (role.to_owned(), "control plane", managed.at);
            let trouble = (managed.is_degraded() && instance.state != "available")
                .then(|| format!("the control plane calls it {}, and its database degraded", instance.state));
            return Some(Membership { role, streams: None, lag: None, text, trouble, source, at });
        }
        let survey = self.survey(&group)?;
        let is_replaced = self.tasks(&service.id).iter().any(|task| task.created > Some(survey.at));
        let (cluster, member) = survey.find(&service.id).filter(|_| !is_replaced)?;
        let is_logged = member.logged.is_some() && member.streams.is_none();
        let paused = if cluster.is_paused { ", Patroni paused" } else { "" };
        let citus = if cluster.is_citus { ", Citus (not supported)" } else { "" };
        Some(Membership {
            role: member.role().to_owned(),
            streams: member.streams,
            lag: member.lag,
            text: format!("{}{paused}{citus}", member.describe()),
            trouble: cluster.trouble(member),
            source: if is_logged { Source::Log } else { survey.source }.label(),
            at: member.logged.filter(|_| is_logged).unwrap_or(survey.at),
        })
    }
}
