//! Combines what Patroni and pgEdge's control plane report about a service as a database member.
//!
//! A pgEdge database has both reports, because each of its db nodes is a Patroni cluster.

use std::time::Duration;

use super::World;
use crate::swarm::databases::control_plane::{InstanceTrouble, ManagedDatabase};
use crate::swarm::databases::patroni::{MemberState, Survey, SurveySource};
use crate::swarm::{GroupKey, Service, is_postgres, member_of};
use crate::time::Time;

/// How long the control plane may need to see that a restarted db node works: PostgreSQL starts, Spock connects, and
/// the control plane polls every 5 s. Two reports within this time count as describing the same state.
const CATCHES_UP: Duration = Duration::from_secs(30);

/// A service's role and replication state within its database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Membership {
    /// `primary`, `replica` or `unknown`.
    pub role: String,
    pub streams: Option<bool>,
    /// How many bytes of WAL the member is behind the primary.
    pub lag: Option<u64>,
    /// The role, state and lag, formatted for display.
    pub text: String,
    /// Why the member needs attention; `None` if it is fine.
    pub trouble: Option<String>,
    /// True if `trouble` is about a Spock subscription. The fault may then lie with another service.
    pub(crate) is_about_replication: bool,
    /// True if the member's own PostgreSQL is down. Any other trouble may be caused by the rest of its cluster.
    pub(crate) is_down: bool,
    /// True if trouble is not reported yet, because the member's db node has only just restarted.
    pub(crate) is_starting: bool,
    /// How Patroni's view was obtained; `None` if the control plane reported the role.
    source: Option<SurveySource>,
    pub at: Time,
}

impl Membership {
    pub fn source_label(&self) -> &'static str {
        self.source.map_or("control plane", SurveySource::label)
    }

    /// True if the database role and state are worth showing. False if the only source is the service's log, and the
    /// log shows neither a role nor a problem.
    pub fn has_news(&self) -> bool {
        self.role != "unknown" || self.trouble.is_some() || self.source != Some(SurveySource::Log)
    }
}

impl World {
    /// Returns a service's role and replication state; `None` if no database report covers the service.
    ///
    /// The reports of Patroni and pgEdge's control plane are combined, because Patroni knows more but the control plane
    /// is queried more often.
    pub fn membership(&self, service: &Service) -> Option<Membership> {
        if !self.has_database_reports() {
            return None;
        }
        let group = GroupKey::of(service);
        let managed = self.managed(&group).and_then(|managed| self.by_control_plane(managed, service));
        let patroni = self.survey(&group).and_then(|survey| self.by_patroni(survey, service));
        match (managed, patroni) {
            (Some(managed), Some(patroni)) if managed.at.since(patroni.at) < CATCHES_UP => {
                let says_more = patroni.source != Some(SurveySource::Log) || managed.role == "unknown";
                let (is_starting, is_down) = (managed.is_starting, managed.is_down || patroni.is_down);
                let (first, second) = if says_more { (patroni, managed) } else { (managed, patroni) };
                let worse = if first.trouble.is_some() { first.clone() } else { second };
                Some(Membership {
                    trouble: worse.trouble,
                    is_about_replication: worse.is_about_replication,
                    is_down,
                    is_starting,
                    ..first
                })
            }
            (managed, patroni) => managed.or(patroni),
        }
    }

    fn by_control_plane(&self, managed: &ManagedDatabase, service: &Service) -> Option<Membership> {
        let (instance, group) = (managed.instance(service)?, GroupKey::of(service));
        let is_starting = |db_node: &str| {
            let instances = self.members(&group).filter(|other| is_postgres(other) && member_of(other) == db_node);
            let mut starts = instances.flat_map(|other| self.running_tasks(&other.id)).filter_map(|task| task.since);
            starts.any(|start| managed.at.since(start) < CATCHES_UP)
        };
        let trouble = managed.trouble(instance, is_starting);
        let has_role = !instance.role.is_empty() && instance.error.is_none();
        Some(Membership {
            role: if has_role { instance.role.clone() } else { "unknown".to_owned() },
            streams: None,
            lag: None,
            text: instance.describe(),
            is_about_replication: matches!(trouble, Some(InstanceTrouble::NotReplicated(_))),
            is_down: matches!(trouble, Some(InstanceTrouble::Error(_))),
            is_starting: trouble.is_none() && managed.trouble(instance, |_| false).is_some(),
            trouble: trouble.map(|trouble| trouble.describe()),
            source: None,
            at: managed.at,
        })
    }

    fn by_patroni(&self, survey: &Survey, service: &Service) -> Option<Membership> {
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
            is_about_replication: false,
            is_down: cluster.is_down(member),
            is_starting: false,
            source: Some(if is_logged { SurveySource::Log } else { survey.source }),
            at: member.logged.filter(|_| is_logged).unwrap_or(survey.at),
        })
    }

    /// Completes `survey`, a snapshot of the group's Patroni clusters. Where Patroni did not respond, the members'
    /// states are taken from the report of pgEdge's control plane.
    pub(crate) fn with_instances(&self, group: &GroupKey, mut survey: Survey) -> Survey {
        let managed = self.managed(group).filter(|managed| survey.at.since(managed.at) < CATCHES_UP);
        let silent = survey.clusters.iter_mut().filter(|cluster| !cluster.has_answered);
        for member in silent.flat_map(|cluster| &mut cluster.members).filter(|member| !member.is_primary()) {
            let instance = || managed?.instance(self.services.get(member.service.as_ref()?)?);
            member.state = match (instance(), member.state) {
                (Some(instance), _) if instance.error.is_some() => MemberState::Down,
                (Some(instance), MemberState::Unknown) if instance.takes_writes() => MemberState::Primary,
                (Some(instance), MemberState::Unknown) if instance.role == "replica" => MemberState::Replica,
                (_, state) => state,
            };
        }
        survey
    }

    /// True if another member of a service's Patroni cluster needs attention. The order in which the members recover
    /// then decides whether rows are lost.
    pub(crate) fn has_failing_peer(&self, service: &Service) -> bool {
        let members = self.patroni_members(&GroupKey::of(service));
        let Some(own) = members.iter().find(|member| member.id == service.id && member.is_certain) else {
            return false;
        };
        let mut peers = members.iter().filter(|member| member.id != own.id && member.db_node == own.db_node);
        peers.any(|peer| self.state(&peer.id).is_trouble())
    }
}
