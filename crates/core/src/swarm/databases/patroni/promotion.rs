//! Watches a member that has become the primary with a new build. A build can work well as a replica, and crash once it
//! takes writes.

use std::time::Duration;

use super::{MemberState, PatroniCluster};
use crate::swarm::id::ServiceId;

/// How long the new primary must work before the old primary is stopped. This is three rounds of Patroni's loop.
pub const NEW_PRIMARY: Duration = Duration::from_secs(30);
/// How many readings may find the new primary unresponsive before it counts as failed.
const LAPSES: u32 = 3;

pub struct Promotion {
    pub service: ServiceId,
    since: Duration,
    /// The member's task id and PostgreSQL's start time, recorded when the member was first seen as the primary.
    server: Option<(Option<String>, Option<String>)>,
    lapses: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PromotionCheck {
    Watching,
    Passed,
    /// The new primary has failed, for this reason.
    Failed(&'static str),
}

impl Promotion {
    pub fn new(service: ServiceId, now: Duration) -> Self {
        Self { service, since: now, server: None, lapses: 0 }
    }

    /// Judges the new primary by the latest state of its cluster. Patroni restarts a crashed PostgreSQL, so a new start
    /// time counts as a failure too.
    pub fn check(&mut self, cluster: &PatroniCluster, now: Duration) -> PromotionCheck {
        let Some(member) = cluster.member(&self.service) else { return PromotionCheck::Failed("it is gone") };
        let server = (member.task.clone(), member.started.clone());
        if self.server.is_none() && member.is_primary() {
            (self.server, self.since) = (Some(server.clone()), now);
        }
        let is_over = now >= self.since + NEW_PRIMARY;
        match (&self.server, member.state) {
            (_, MemberState::Down) => PromotionCheck::Failed("PostgreSQL stopped"),
            (None, _) if is_over => PromotionCheck::Failed("it never accepted writes"),
            (Some(_), MemberState::Unknown) => {
                self.lapses += 1;
                if self.lapses > LAPSES {
                    PromotionCheck::Failed("PostgreSQL does not respond")
                } else {
                    PromotionCheck::Watching
                }
            }
            (Some(first), _) if *first != server => PromotionCheck::Failed("PostgreSQL restarted"),
            (Some(_), MemberState::Replica) => PromotionCheck::Failed("it lost the primary role"),
            (Some(_), MemberState::Primary) if is_over => PromotionCheck::Passed,
            _ => PromotionCheck::Watching,
        }
    }
}
