//! Counts the services that need attention. `status` and `why` take their exit code from this count, and `status` also
//! its verdict, so the two cannot disagree.

use std::collections::BTreeSet;

use super::summary::Status;
use crate::diagnosis::cause::causes;
use crate::diagnosis::concerns::despite_running;
use crate::history::returned;
use crate::swarm::{GroupKey, Service, ServiceId};
use crate::world::World;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    pub needing_attention: usize,
    /// The number of other services that run with a lesser problem, such as a limit or an error on one path.
    pub with_problems: usize,
    pub all: usize,
}

impl Tally {
    /// A service needs attention if it is failing, or runs a revision that was rolled back earlier. A service that
    /// makes others fail counts only if none of its victims is counted, so that one incident is not counted twice.
    pub fn of(world: &World, services: &[&Service]) -> Self {
        let ids: BTreeSet<&ServiceId> = services.iter().map(|service| &service.id).collect();
        let mut tally = Self { all: services.len(), ..Self::default() };
        for service in services {
            let victims = causes(world).roots.get(&service.id).map_or(&[][..], |root| &root.victims);
            let breaks_others = !victims.is_empty() && !victims.iter().any(|victim| ids.contains(victim));
            if Status::needs_attention(world, service)
                || breaks_others
                || returned::of(world, &GroupKey::of(service), service).is_some()
            {
                tally.needing_attention += 1;
            } else if despite_running(world, service).is_some() {
                tally.with_problems += 1;
            }
        }
        tally
    }

    pub fn is_wrong(self) -> bool {
        self.needing_attention > 0
    }
}
