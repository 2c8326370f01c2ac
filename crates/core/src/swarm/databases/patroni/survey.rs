//! The state of a group's Patroni clusters at one time, and how to describe that state.

use serde::{Deserialize, Serialize};

use crate::swarm::id::{NodeId, ServiceId};
use crate::text::size::size;
use crate::time::Time;

/// A snapshot of the Patroni clusters in one group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Survey {
    pub at: Time,
    pub source: SurveySource,
    /// Empty if no service turned out to be a Patroni member.
    pub clusters: Vec<PatroniCluster>,
    /// Why Patroni did not respond. `None` if Patroni responded or was not queried.
    pub silence: Option<String>,
}

/// How the data in a Patroni survey was obtained.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "kebab-case")]
pub enum SurveySource {
    Port,
    Exec,
    Job,
    /// From the members' logs, which show roles but nothing about replication.
    Log,
}

impl SurveySource {
    pub fn label(self) -> &'static str {
        self.into()
    }
}

/// The Patroni members that share one scope, which is Patroni's name for a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts, in every combination")]
pub struct PatroniCluster {
    /// Patroni's name for the cluster; empty if no member responded.
    pub scope: String,
    /// In a pgEdge database, each Patroni cluster serves as one logical "db node". This is the name of that db node;
    /// `None` outside such a database.
    pub db_node: Option<String>,
    /// True if at least one member's API responded. Otherwise everything here comes from logs.
    pub has_answered: bool,
    /// True if it is known that no member holds the leader lock.
    pub is_leaderless: bool,
    pub is_paused: bool,
    /// True while Patroni's DCS is down, and the primary keeps its role only because it can reach every member.
    pub is_failsafe: bool,
    /// True for one group of a Citus cluster, which pinnace has no rules for.
    pub is_citus: bool,
    pub is_synchronous: bool,
    /// True with `synchronous_mode_strict`, where commits wait while there is no synchronous standby.
    pub is_strict: bool,
    pub members: Vec<Member>,
}

/// The state of PostgreSQL in a Patroni member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MemberState {
    /// The member takes writes, or leads a standby cluster.
    Primary,
    Replica,
    /// The member has no container, or its PostgreSQL is not running.
    Down,
    #[default]
    Unknown,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts, in every combination")]
pub struct Member {
    /// `None` for a member that runs outside this swarm.
    pub service: Option<ServiceId>,
    /// The full name of the member's service; `None` for a member outside this swarm.
    pub service_name: Option<String>,
    /// The name to display: the service's short name, or else the member's name in Patroni.
    pub title: String,
    /// The member's name in Patroni, if known.
    pub name: Option<String>,
    /// The id of the member's task; `None` unless the task has a container.
    pub task: Option<String>,
    pub node: Option<NodeId>,
    pub state: MemberState,
    /// True if Patroni did not respond, and the member's log shows that PostgreSQL keeps failing to start.
    pub fails_to_start: bool,
    /// The time of the log line that the member's state is based on; `None` if Patroni responded, or there is no such
    /// line.
    pub logged: Option<Time>,
    /// The last time at which the member's log showed it as the leader.
    pub led: Option<Time>,
    pub holds_lock: bool,
    /// True if the member's Patroni API responded, whatever the state of PostgreSQL.
    pub has_answered: bool,
    /// When the member's PostgreSQL started, as the text that Patroni reports.
    pub started: Option<String>,
    /// True if PostgreSQL started a moment ago. A promotion does not restart PostgreSQL, so on a primary this suggests
    /// a crash.
    pub has_just_started: bool,
    /// True if the member was seen to fail as the primary, whatever its current state.
    pub has_failed: bool,
    /// Whether the upstream server lists the member as streaming. `None` if the primary did not respond, or if the
    /// member is not meant to stream.
    pub streams: Option<bool>,
    /// The WAL position that the member has written as a primary, or has received and replayed as a replica.
    pub position: Option<u64>,
    pub received: Option<u64>,
    /// How many bytes of WAL the member is behind the primary.
    pub lag: Option<u64>,
    pub is_synchronous: bool,
    /// True if the member's Patroni tags forbid it to become the primary.
    pub is_nofailover: bool,
    /// The member's `failover_priority` tag. Among equally current members, the highest priority becomes the primary.
    pub priority: i64,
    /// True if the member replays WAL from the archive instead of streaming.
    pub is_nostream: bool,
    /// True if the member was seen to replay WAL with a delay. Patroni's API does not show whether a delay is
    /// configured.
    pub is_delayed: bool,
    /// True if the member has replayed WAL that is not in the primary's history.
    pub has_diverged: bool,
}

impl Survey {
    pub fn find(&self, service: &ServiceId) -> Option<(&PatroniCluster, &Member)> {
        self.clusters.iter().find_map(|cluster| Some((cluster, cluster.member(service)?)))
    }

    pub(crate) fn members(&self) -> impl Iterator<Item = &Member> {
        self.clusters.iter().flat_map(|cluster| &cluster.members)
    }

    /// True if `logs`, a later survey that is based only on logs, shows the same tasks and the same primary. This
    /// survey is then still plausible.
    pub(crate) fn agrees_with(&self, logs: &Self) -> bool {
        logs.members().all(|now| {
            let then = now.service.as_ref().and_then(|service| self.find(service));
            then.is_some_and(|(_, then)| {
                then.task == now.task && (now.state == MemberState::Unknown || then.is_primary() == now.is_primary())
            })
        })
    }
}

impl PatroniCluster {
    pub fn member(&self, service: &ServiceId) -> Option<&Member> {
        self.members.iter().find(|member| member.is(service))
    }

    pub fn primary(&self) -> Option<&Member> {
        self.members.iter().find(|member| member.is_primary())
    }

    /// Returns the primary or, if there is none, the member that holds the leader lock.
    pub fn leader(&self) -> Option<&Member> {
        self.primary().or_else(|| self.members.iter().find(|member| member.holds_lock))
    }

    /// Returns the holder of the leader lock if its PostgreSQL is down, is read-only during crash recovery, or was seen
    /// to crash.
    pub fn failing_leader(&self) -> Option<&Member> {
        self.leader()
            .filter(|member| member.has_failed || matches!(member.state, MemberState::Down | MemberState::Replica))
    }

    /// Removes up to `count` members that have no service in this swarm and are not streaming. Patroni lists a stopped
    /// member until its key expires.
    pub fn forget_stopped(&mut self, mut count: usize) {
        self.members.retain(|member| {
            let is_stopped = count > 0 && member.service.is_none() && !member.holds_lock && !member.works();
            count -= usize::from(is_stopped);
            !is_stopped
        });
    }

    /// Returns why a member needs attention even though its task may be running; `None` if the member is fine.
    pub(crate) fn trouble(&self, member: &Member) -> Option<String> {
        if self.is_failsafe {
            return Some("Patroni cannot reach its DCS, and is in failsafe mode".to_owned());
        }
        if self.is_leaderless {
            return Some("the cluster has no primary".to_owned());
        }
        (self.is_down(member) || member.streams == Some(false)).then(|| member.describe())
    }

    /// True if Patroni's API or the member's log shows that the member's PostgreSQL is not running.
    pub(crate) fn is_down(&self, member: &Member) -> bool {
        member.fails_to_start || (self.has_answered && member.state == MemberState::Down)
    }
}

impl Member {
    pub fn is(&self, service: &ServiceId) -> bool {
        self.service.as_ref() == Some(service)
    }

    pub fn is_primary(&self) -> bool {
        self.state == MemberState::Primary
    }

    /// True if the member is the primary, is streaming, or runs as a replica that need not stream. A delayed replica
    /// need not stream, because it replays all of its WAL before it reconnects.
    pub(crate) fn works(&self) -> bool {
        let need_not_stream = (self.is_nostream || self.is_delayed) && !self.has_diverged;
        self.is_primary() || self.streams == Some(true) || (need_not_stream && self.state == MemberState::Replica)
    }

    pub fn role(&self) -> &'static str {
        match self.state {
            MemberState::Primary => "primary",
            MemberState::Replica => "replica",
            MemberState::Down | MemberState::Unknown => "unknown",
        }
    }

    /// Describes role, replication and lag: `replica, streams, lag 0 B`.
    pub fn describe(&self) -> String {
        let role = match self.state {
            MemberState::Primary => return "primary".to_owned(),
            MemberState::Down => return "PostgreSQL is not running".to_owned(),
            MemberState::Unknown => "role unknown",
            MemberState::Replica if self.is_synchronous => "synchronous replica",
            MemberState::Replica => "replica",
        };
        let stream = match self.streams {
            Some(true) => ", streams",
            Some(false) if self.has_diverged => ", has diverged",
            Some(false) => ", not streaming",
            None if self.is_nostream => ", replays from the archive",
            None if self.state == MemberState::Unknown => "",
            None => ", streaming state unknown",
        };
        format!("{role}{stream}{}", self.lag.map_or_default(|lag| format!(", lag {}", size(lag))))
    }
}
