//! Finds all updates of one refresh in the journal, and builds the goals that roll them back.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::{Remark, RemarkKind};
use crate::journal::{ChangeEntry, GroupHistory};
use crate::plan::{Goal, Plan, RollbackChoice, Scope, StepState};
use crate::reference::short;
use crate::swarm::{GroupKey, Service};
use crate::text::command::Command;
use crate::text::grouped_as_met;
use crate::time::Time;
use crate::world::World;

#[derive(Clone, Debug)]
pub struct RefreshUndo {
    /// One rollback for each group, in the opposite order to that in which `pinnace refresh` updated the groups.
    pub goals: Vec<Goal>,
    /// Remarks about services that are not rolled back, because their image has changed again since the refresh.
    pub remarks: Vec<Remark>,
}

/// Returns the start time of the `pinnace refresh` run that made `plan`, which identifies that run. Plans from older
/// versions of pinnace lack this time, so each of them counts as a separate run.
pub fn began(plan: &Plan) -> Time {
    plan.refresh_began.unwrap_or(plan.created)
}

/// Returns the time that identifies a refresh that starts `now`. If the last refresh is unfinished, the new one
/// continues it, so that both are undone together.
pub fn next_began(world: &World, now: Time) -> Time {
    world.unfinished_refresh(now).map_or(now, |refresh| refresh.began)
}

/// Lists the changes that `pinnace refresh` made, newest first. Changes whose plan has not been read from the journal
/// are left out.
fn updates(world: &World) -> Vec<(&ChangeEntry, &Plan)> {
    let entries = world.histories().flat_map(GroupHistory::newest_first);
    let plans = entries.filter_map(|entry| Some((entry, &entry.record.as_ref()?.plan)));
    let mut all: Vec<_> = plans.filter(|(_, plan)| plan.refresh).collect();
    all.sort_by_key(|(entry, _)| Reverse(entry.ticket.created));
    all
}

/// Returns the start time of the most recent refresh that updated, or began to update, a service for which
/// `is_chosen` is true.
pub fn last_refresh(world: &World, is_chosen: impl Fn(&Service) -> bool) -> Option<Time> {
    let has_updated = |(entry, plan): &(&ChangeEntry, &Plan)| {
        let is_open = !entry.ticket.labels.state.is_terminal();
        let kept = plan.image_updates().filter(|placed| is_open || may_have_stayed(entry, placed.at));
        kept.filter_map(|placed| world.services.get(&placed.image.service)).any(&is_chosen)
    };
    updates(world).into_iter().find(has_updated).map(|(_, plan)| began(plan))
}

fn may_have_stayed(entry: &ChangeEntry, step: usize) -> bool {
    !matches!(entry.step_state(step), StepState::Untouched | StepState::RolledBack)
}

impl RefreshUndo {
    /// Lists the groups in which the refresh has left a change unfinished, if that change updates only chosen services.
    /// Such a change has to be rolled back first, because it blocks all other changes of its group.
    pub fn unfinished_groups(world: &World, refresh: Time, is_chosen: impl Fn(&Service) -> bool) -> BTreeSet<GroupKey> {
        let is_meant = |(entry, plan): &(&ChangeEntry, &Plan)| {
            let mut services = plan.image_updates().filter_map(|placed| world.services.get(&placed.image.service));
            began(plan) == refresh && !entry.ticket.labels.state.is_terminal() && services.all(&is_chosen)
        };
        updates(world).into_iter().filter(is_meant).map(|(_, plan)| plan.group.clone()).collect()
    }

    pub fn of(world: &World, refresh: Time, is_chosen: impl Fn(&Service) -> bool) -> Self {
        let (mut undone, mut remarks) = (Vec::new(), Vec::new());
        for (entry, plan) in updates(world).into_iter().filter(|(_, plan)| began(plan) == refresh) {
            for placed in plan.image_updates().filter(|placed| may_have_stayed(entry, placed.at)) {
                let Some(service) = world.services.get(&placed.image.service).filter(|service| is_chosen(service))
                else {
                    continue;
                };
                if service.image() == placed.image.to.image {
                    undone.push((plan.group.clone(), (entry.ticket.change.clone(), service.name.clone())));
                } else if service.image() != placed.image.from.image {
                    remarks.push(Remark {
                        kind: RemarkKind::LeftOut,
                        services: vec![service.name.clone()],
                        text: format!("the service has since been changed to {}", short(service.image())),
                        hint: Command::Revisions(service.name.clone()).lists("its earlier images"),
                        is_reminder: false,
                    });
                }
            }
        }
        let goals = grouped_as_met(undone).into_iter().map(|(group, updates)| {
            let (mut changes, names): (Vec<_>, _) = updates.into_iter().unzip();
            changes.dedup();
            Goal::Back { group, scope: Scope::Services(names), to: Some(RollbackChoice::Refresh(changes)) }
        });
        Self { goals: goals.collect(), remarks }
    }
}
