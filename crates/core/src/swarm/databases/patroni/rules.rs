//! Decides when a Patroni member may be stopped, and when a restarted member counts as recovered.
//!
//! The plan only states a [`MemberRule`]. Which member is the primary is read when the step runs. A switchover is
//! therefore part of whichever step stops the primary, and not a separate step.

use std::cmp::Reverse;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Member, MemberService, MemberState, PatroniCluster};
use crate::finding::Code;
use crate::swarm::ServiceId;
use crate::swarm::databases::Situation;
use crate::text::size::size;
use crate::text::{Hint, Problem, quoted};

/// The conditions under which a step may stop a Patroni member's task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(clippy::struct_excessive_bools, reason = "each is a key of its own in the format")]
pub struct MemberRule {
    pub service: ServiceId,
    /// The member's role when the plan was made.
    pub role: PlannedRole,
    /// The services in the member's Patroni cluster.
    pub cluster: Vec<MemberService>,
    /// True if the plan expects a switchover before the step.
    pub switches_over: bool,
    /// True if Patroni responded when the plan was made. In that case, the operator cannot choose to continue without
    /// Patroni later.
    #[serde(rename = "reached")]
    pub was_reached: bool,
    /// True if the plan warns that Patroni cannot be reached.
    #[serde(rename = "blind")]
    pub is_blind: bool,
    /// True if the member may be stopped even though other members are not streaming.
    pub allows_not_whole: bool,
    /// True if the primary may be stopped even though no replica can take over.
    pub allows_no_replica: bool,
    /// True if the member may be stopped while Patroni cannot reach its DCS and is in failsafe mode.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allows_no_dcs: bool,
    /// For a step that scales to 0, the number of members that are already at 0 when the step runs. Patroni still lists
    /// such members until their keys in the DCS expire.
    #[serde(default)]
    pub stopped: usize,
}

impl MemberRule {
    /// Returns the name of the member's pgEdge db node, such as `n1`. `None` unless the member is a pgEdge instance.
    pub fn db_node(&self) -> Option<&str> {
        self.cluster.first()?.db_node.as_deref()
    }
}

/// The role of a Patroni member in a plan. Members are updated in the order of the variants.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::IntoStaticStr, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum PlannedRole {
    /// The most recent leader of a cluster in which no member accepts writes. This member has the newest rows, so it
    /// must be up before another member is promoted.
    #[strum(serialize = "last primary")]
    LastPrimary,
    Broken,
    Replica,
    #[strum(serialize = "sync replica")]
    Synchronous,
    #[strum(serialize = "member")]
    Unknown,
    Primary,
}

impl PlannedRole {
    pub(crate) fn of(cluster: &PatroniCluster, member: &Member) -> Self {
        let led_last = member.led.is_some() && cluster.members.iter().all(|other| other.led <= member.led);
        let has_leader = cluster.members.iter().any(|other| other.is_primary() || other.is_silent_leader());
        match member.state {
            _ if cluster.failing_leader() == Some(member) => Self::LastPrimary,
            _ if member.is_primary() || member.is_silent_leader() => Self::Primary,
            _ if led_last && !has_leader && (cluster.is_leaderless || member.state == MemberState::Down) => {
                Self::LastPrimary
            }
            _ if member.is_lost() => Self::Broken,
            MemberState::Replica if member.is_synchronous => Self::Synchronous,
            MemberState::Replica => Self::Replica,
            _ => Self::Unknown,
        }
    }

    pub fn label(self) -> &'static str {
        self.into()
    }
}

/// Whether a Patroni member may be stopped, or what has to happen first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StopDecision {
    /// The member may stop. The text describes the consequence, if there is one.
    Clear(Option<&'static str>),
    /// Another member, which this service runs, has to be updated first.
    First(ServiceId),
    /// A switchover has to happen first. Each service comes with its Patroni name, and the best candidate is first.
    SwitchOver { leader: (ServiceId, String), candidates: Vec<(ServiceId, String)> },
    /// It is too early to tell whether the primary is crashing, so the step waits. If the primary is crashing, the
    /// rollback has to start with the primary.
    Unsettled(&'static str),
    /// The member must not stop while this problem lasts.
    Blocked(Code, Problem),
}

/// Whether a restarted Patroni member has recovered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberCheck {
    /// The member has recovered. The text describes the evidence.
    Passed(&'static str),
    /// The member has not recovered yet. The problem describes what is missing, and what to do if the member does not
    /// recover.
    Waits(Problem),
}

impl Member {
    /// True if the member holds the leader lock but does not respond, so that it may still take writes.
    fn is_silent_leader(&self) -> bool {
        self.holds_lock && self.state == MemberState::Unknown
    }

    /// True if the member is of no use to its cluster, so that a restart cannot make things worse.
    fn is_lost(&self) -> bool {
        self.state == MemberState::Down || (self.streams == Some(false) && !self.works())
    }

    /// Returns a hint that points to the member's PostgreSQL log.
    fn where_to_look(&self) -> Hint {
        match &self.service_name {
            Some(name) => Hint::server_logs(name),
            None => format!("check the log of {}, which runs outside this swarm", self.title).into(),
        }
    }

    /// Returns the member's service id and its name in Patroni; `None` if either is unknown.
    pub fn named(&self) -> Option<(ServiceId, String)> {
        self.service.clone().zip(self.name.clone())
    }
}

impl PatroniCluster {
    /// Returns the member with the newest rows, if the cluster has no member that takes writes.
    pub(crate) fn last_primary(&self) -> Option<&Member> {
        self.members.iter().find(|member| PlannedRole::of(self, member) == PlannedRole::LastPrimary)
    }

    /// Decides whether the member in `rule` may be stopped now, or what has to happen first.
    pub fn way(&self, rule: &MemberRule, now: &Situation) -> StopDecision {
        let Some(member) = self.member(&rule.service) else { return StopDecision::Clear(None) };
        // A log may not mention a role at all, which is not a sign of a fault.
        let is_alone = self.members.len() == 1 && !self.has_answered && member.state != MemberState::Down;
        let is_failing = now.goes_back && self.failing_leader() == Some(member);
        let leads = (member.is_primary() || member.is_silent_leader() || is_alone) && !is_failing;
        if self.is_paused && !now.is_drain && !(now.goes_back && member.state == MemberState::Down) {
            let why = "Patroni is paused, and would leave PostgreSQL stopped after the restart";
            return StopDecision::Blocked(
                Code::PatroniPaused,
                Problem::new(why, "run `patronictl resume` in a member, then plan again"),
            );
        }
        // A member without a container has stopped answering already.
        if self.is_failsafe && !rule.allows_no_dcs && member.task.is_some() {
            let why = "Patroni cannot reach its DCS, and is in failsafe mode: if any member stops, all writes stop";
            return StopDecision::Blocked(Code::DcsDown, Problem::new(why, "fix the DCS first"));
        }
        let may_crash = |member: &Member| {
            !member.has_failed && (member.has_just_started || (member.is_silent_leader() && member.has_answered))
        };
        if now.goes_back && !now.has_lasted && self.members.len() > 1 && self.leader().is_some_and(may_crash) {
            return StopDecision::Unsettled("PostgreSQL may have crashed on the primary; watching for another crash");
        }
        let is_waiting = |other: &&Member| now.waiting.iter().any(|service| other.is(service));
        let role = |member: &Member| PlannedRole::of(self, member);
        let first = self.members.iter().filter(is_waiting).min_by_key(|other| role(other)).filter(|_| !now.is_drain);
        let is_urgent = |other: &&Member| leads || role(other) < role(member).min(PlannedRole::Replica);
        if let Some(service) = first.filter(is_urgent).and_then(|other| other.service.clone()) {
            return StopDecision::First(service);
        }
        if now.has_switched && !leads && self.primary().is_none() {
            return StopDecision::Blocked(
                Code::ClusterNotWhole,
                self.not_whole("no member has become the primary".to_owned()),
            );
        }
        let is_tolerant = now.goes_back || now.is_drain || rule.allows_not_whole || is_alone;
        let mut others = self.members.iter().filter(|other| !other.is(&rule.service));
        match self.gap().filter(|_| !is_tolerant && !member.is_lost()) {
            Some(gap) if !leads || others.any(Member::works) => {
                StopDecision::Blocked(Code::ClusterNotWhole, self.not_whole(gap))
            }
            _ if leads => self.successor(member, rule, now),
            _ => StopDecision::Clear(None),
        }
    }

    /// True if a former primary has not become a replica yet after a switchover. Patroni may be rewinding its data, and
    /// stopping the member then would ruin the data.
    ///
    /// During a rollback or drain, the outgoing build may never stream, so PostgreSQL only has to run as a replica.
    pub fn is_rejoining(&self, service: &ServiceId, now: &Situation) -> bool {
        let Some(member) = self.member(service).filter(|member| member.task.is_some()) else { return false };
        let has_successor = self.primary().is_some_and(|primary| !primary.is(service));
        let has_rejoined =
            if now.goes_back || now.is_drain { member.state == MemberState::Replica } else { member.works() };
        has_successor && !has_rejoined
    }

    /// Describes why the cluster is degraded; `None` if it has a primary and all members work.
    fn gap(&self) -> Option<String> {
        if self.primary().is_none() {
            let why = if self.is_leaderless { "the cluster has no primary" } else { "the primary does not respond" };
            return Some(why.to_owned());
        }
        let broken = self.members.iter().filter(|member| !member.works());
        let broken: Vec<String> = broken.map(|member| format!("{}: {}", member.title, member.describe())).collect();
        (!broken.is_empty()).then(|| format!("the cluster is degraded ({})", broken.join("; ")))
    }

    fn not_whole(&self, why: String) -> Problem {
        let diverged = self.members.iter().find(|member| member.has_diverged);
        let hint = match (diverged, self.members.iter().find(|member| !member.works())) {
            (Some(member), _) => self.reinit(member).into(),
            (None, Some(member)) => Hint::from("fix that first: ") + member.where_to_look(),
            (None, None) => "fix that first".into(),
        };
        Problem::new(why, hint)
    }

    /// Decides whether the primary may stop, and to which replicas it should switch over first.
    fn successor(&self, primary: &Member, rule: &MemberRule, now: &Situation) -> StopDecision {
        let others = || self.members.iter().filter(|other| !other.is(&rule.service));
        let is_in = |list: &[ServiceId], member: &Member| list.iter().any(|service| member.is(service));
        // If all members stop, the last one to stop has to be the primary, because the next start assumes that it has
        // all rows.
        let last = now.waiting.last().filter(|_| now.is_scale && others().all(|other| is_in(&now.waiting, other)));
        let can_lead = |other: &&Member| {
            other.streams == Some(true)
                && !other.is_nofailover
                && !other.is_delayed
                && (other.is_synchronous || !self.is_synchronous)
                && (!is_in(&now.waiting, other) || last.is_some_and(|last| other.is(last)))
        };
        let mut able: Vec<&Member> = others().filter(can_lead).collect();
        able.sort_by_key(|other| (!is_in(&now.passed, other), Reverse(other.priority), other.lag));
        let candidates: Vec<_> = able.into_iter().filter_map(Member::named).collect();
        let why = match primary.named() {
            _ if others().next().is_none() && rule.stopped > 0 => {
                return StopDecision::Clear(Some(
                    "this is the last running member: writes stop until the cluster starts again",
                ));
            }
            _ if others().next().is_none() => {
                return StopDecision::Clear(Some("this is the only member: writes stop until it is back"));
            }
            _ if now.has_failed => "the new image has failed in another member",
            Some(leader) if !candidates.is_empty() => return StopDecision::SwitchOver { leader, candidates },
            _ if !others().any(Member::works) => "no replica is streaming",
            _ if others().all(|other| other.is_nofailover) => {
                return StopDecision::Clear(Some(
                    "all replicas are `nofailover`: writes stop until the primary is back",
                ));
            }
            _ if self.is_synchronous => "no synchronous replica can take over",
            _ => "no streaming replica can take over",
        };
        if rule.allows_no_replica {
            return StopDecision::Clear(Some("the primary stops without a switchover, as allowed"));
        }
        let why = format!("{why}: if the primary stops, a stale member may be promoted, which loses rows");
        StopDecision::Blocked(Code::NoReplicaStreams, self.not_whole(why))
    }

    /// Checks whether a restarted member has recovered. The primary must list the member as streaming, and the member
    /// must reach `mark`, a WAL position that the primary reported just before. Health endpoints and equal timelines
    /// are not used, because they prove neither condition.
    pub fn gate(&self, service: &ServiceId, mark: Option<u64>) -> MemberCheck {
        let logs = self.member(service).map_or_else(|| "check the PostgreSQL log".into(), Member::where_to_look);
        let waits = |why: &str, hint: Hint| MemberCheck::Waits(Problem::new(why, hint));
        let Some(member) = self.member(service).filter(|member| member.position.is_some()) else {
            let is_down = self.member(service).is_some_and(|member| member.state == MemberState::Down);
            return waits(if is_down { "PostgreSQL is not running" } else { "Patroni does not respond" }, logs);
        };
        let Some(primary) = self.primary() else { return waits("the cluster has no responding primary", logs) };
        let mark = mark.into_iter().chain(primary.position).min();
        match member.streams {
            _ if member.is_primary() => MemberCheck::Passed("runs as the primary"),
            Some(true) if mark.is_some() && member.position >= mark => {
                MemberCheck::Passed("is streaming, and has caught up")
            }
            _ if member.is_delayed && member.works() => {
                MemberCheck::Passed("replays with a delay, like a delayed replica, and was not seen to catch up")
            }
            None if member.works() => MemberCheck::Passed("runs, and replays from the archive"),
            Some(true) => waits(&format!("the replica is {} behind the primary", size(member.lag.unwrap_or(0))), logs),
            _ if member.has_diverged => waits("the replica has diverged from the primary", self.reinit(member).into()),
            _ => waits("the replica is not streaming", logs),
        }
    }

    fn reinit(&self, member: &Member) -> String {
        let name = quoted(member.name.as_deref().unwrap_or("MEMBER"));
        format!(
            "`patronictl reinit {} {name}`, run in any member, replaces that replica's data with a copy of the \
                 primary's",
            quoted(&self.scope)
        )
    }
}
