//! What is known of the Patroni clusters of a group at one time, and the words for it.

use serde::{Deserialize, Serialize};

use crate::swarm::id::{NodeId, ServiceId};
use crate::text::size::size;
use crate::time::Time;

/// One look at the services of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Survey {
    pub at: Time,
    pub source: Source,
    /// Empty if no service turned out to be a member.
    pub clusters: Vec<PatroniCluster>,
    /// Why Patroni did not answer; `None` if it did, or if it was not asked.
    pub silence: Option<String>,
}

/// Where an answer came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "kebab-case")]
pub enum Source {
    Port,
    Exec,
    Job,
    /// The logs show roles, and nothing of replication.
    Log,
}

impl Source {
    pub fn label(self) -> &'static str {
        self.into()
    }
}

/// The members with one scope.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts, in every combination")]
pub struct PatroniCluster {
    /// Empty if no member answered.
    pub scope: String,
    /// Set if it is a part of a pgEdge database.
    pub db_node: Option<String>,
    /// Set if a member answered; otherwise the logs are all that is known.
    pub has_answered: bool,
    /// Set if it is known that nobody holds the leader's lock.
    pub is_leaderless: bool,
    pub is_paused: bool,
    /// Set while the DCS is down, and the primary stays only because every member answers it.
    pub is_failsafe: bool,
    /// Set for a group of a Citus cluster, for which there are no rules.
    pub is_citus: bool,
    pub is_synchronous: bool,
    /// Set if commits wait while there is no synchronous standby.
    pub is_strict: bool,
    pub members: Vec<Member>,
}

/// The state of a member's server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MemberState {
    /// It takes writes, or leads a standby cluster.
    Primary,
    Replica,
    /// It has no container, or Patroni says that PostgreSQL does not run.
    Down,
    #[default]
    Unknown,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts, in every combination")]
pub struct Member {
    /// `None` for a member that runs elsewhere.
    pub service: Option<ServiceId>,
    /// The whole name of that service.
    pub service_name: Option<String>,
    /// The name of its service within the stack, else Patroni's.
    pub title: String,
    /// Patroni's name for it.
    pub name: Option<String>,
    /// Its task, if that has a container.
    pub task: Option<String>,
    pub node: Option<NodeId>,
    pub state: MemberState,
    /// Set if only its log shows that it is down.
    pub fails_to_start: bool,
    /// The time of the log line that shows its state, if nothing better does.
    pub logged: Option<Time>,
    /// The last time at which its log calls it the leader.
    pub led: Option<Time>,
    pub holds_lock: bool,
    /// Set if its Patroni answered, whatever it says of its server.
    pub has_answered: bool,
    /// When its server started, in Patroni's words.
    pub started: Option<String>,
    /// Set if that was a moment ago. A promotion starts no server, so a primary has then likely crashed.
    pub has_just_started: bool,
    /// Set if it was seen to fail as the primary, whatever it does at this moment.
    pub has_failed: bool,
    /// Whether its upstream server lists it as streaming; `None` if that did not answer, or if it is not meant to stream.
    pub streams: Option<bool>,
    /// The position in the WAL that it has written, or has received and replayed.
    pub position: Option<u64>,
    /// The position up to which a replica has received the WAL.
    pub received: Option<u64>,
    /// The bytes by which it is behind the primary.
    pub lag: Option<u64>,
    pub is_synchronous: bool,
    /// Set if its tags forbid it to lead.
    pub is_nofailover: bool,
    /// Among equally current members, the higher one is to lead.
    pub priority: i64,
    /// Set if it replays from the archive.
    pub is_nostream: bool,
    /// Set if it was seen to replay later than it receives. No answer shows that setting.
    pub is_delayed: bool,
    /// Set if it has replayed WAL that the primary's history does not have.
    pub has_diverged: bool,
}

impl Survey {
    pub fn find(&self, service: &ServiceId) -> Option<(&PatroniCluster, &Member)> {
        self.clusters.iter().find_map(|cluster| Some((cluster, cluster.member(service)?)))
    }

    pub(crate) fn members(&self) -> impl Iterator<Item = &Member> {
        self.clusters.iter().flat_map(|cluster| &cluster.members)
    }

    /// Returns whether a later look at the logs leaves these answers plausible: the same tasks, and the same primary.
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

    /// Returns the member that is the primary, or holds the lock without being one.
    pub fn leader(&self) -> Option<&Member> {
        self.primary().or_else(|| self.members.iter().find(|member| member.holds_lock))
    }

    /// Returns the holder of the lock if its server is down, only reads while it recovers from a crash, or was seen to crash.
    pub fn failing_leader(&self) -> Option<&Member> {
        self.leader()
            .filter(|member| member.has_failed || matches!(member.state, MemberState::Down | MemberState::Replica))
    }

    /// Forgets up to so many members that have no service here and do not stream. Patroni lists a stopped member until its key
    /// expires.
    pub fn forget_stopped(&mut self, mut count: usize) {
        self.members.retain(|member| {
            let is_stopped = count > 0 && member.service.is_none() && !member.holds_lock && !member.works();
            count -= usize::from(is_stopped);
            !is_stopped
        });
    }

    /// Returns why a member needs attention although its task may run.
    pub(crate) fn trouble(&self, member: &Member) -> Option<String> {
        if self.is_failsafe {
            return Some("Patroni cannot reach its DCS, and is in failsafe mode".to_owned());
        }
        if self.is_leaderless {
            return Some("the cluster has no primary".to_owned());
        }
        (self.is_down(member) || member.streams == Some(false)).then(|| member.describe())
    }

    /// True if Patroni's API or the member's log says that its PostgreSQL does not run.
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

    /// Returns whether it is the primary, streams, or runs as a replica that is not expected to. A delayed one replays all that it
    /// has before it connects again.
    pub(crate) fn works(&self) -> bool {
        let need_not_stream = (self.is_nostream || self.is_delayed) && !self.has_diverged;
        self.is_primary() || self.streams == Some(true) || (need_not_stream && self.state == MemberState::Replica)
    }

    /// Returns the word for its role.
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
        format!("{role}{stream}{}", self.lag.map(|lag| format!(", lag {}", size(lag))).unwrap_or_default())
    }
}
