//! A held change that stands in the way of a plan, and that the plan therefore ends.

use serde::{Deserialize, Serialize};

use super::goal::Scope;
use crate::id::ChangeId;
use crate::sanitize::clean;
use crate::swarm::{GroupKey, Service};
use crate::world::World;

/// A held change that a plan ends before its first step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndedHold {
    pub change: ChangeId,
    /// The name of its service.
    pub service: String,
    /// Set if the hold is still in the spec; otherwise another client has replaced it.
    pub stands: bool,
}

impl EndedHold {
    /// Returns the hold in which a group's change waits for a decision.
    pub fn of(world: &World, group: &GroupKey) -> Option<Self> {
        let slot = &world.history(group).unfinished()?.slot;
        slot.held_unit()?;
        let id = slot.labels.policies().into_iter().rfind(|policy| policy.is_hold())?.service;
        let service = world.services.get(&id);
        let name = service.map_or("a removed service", |service| &service.name).to_owned();
        Some(Self { change: slot.change.clone(), service: name, stands: service.is_some_and(Service::is_held) })
    }

    /// Returns whether a rollback of a part of the group means nothing but this hold.
    pub fn is_all_of(&self, world: &World, group: &GroupKey, scope: &Scope) -> bool {
        let mut others = world.members(group).filter(|one| scope.holds(one) && one.name != self.service);
        self.stands && !others.any(|one| *scope != Scope::Group || world.state(&one.id).is_trouble())
    }

    pub fn describe(&self) -> String {
        let name = clean(&self.service);
        if self.stands {
            format!("take the canary of {name} back")
        } else {
            format!("end the hold of {name}, which another client superseded")
        }
    }
}
