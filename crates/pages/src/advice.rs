//! The next steps that do not come from a diagnosis: for unfinished changes, and for what other tools have left behind.

use pinnace_core::change::ChangeState;
use pinnace_core::diagnosis::NextStep;
use pinnace_core::history::{changed_since_good, drift, returned};
use pinnace_core::journal::ChangeEntry;
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::text::command::{Command, Flag};
use pinnace_core::world::World;

use crate::Input;

pub(crate) fn step(text: impl Into<String>, command: Command) -> NextStep {
    NextStep { text: text.into(), command: Some(command) }
}

fn has_owner(entry: &ChangeEntry) -> bool {
    entry.ticket.labels.state == ChangeState::Running && entry.missing_owner().is_none()
}

pub(crate) fn for_unfinished(entry: &ChangeEntry) -> NextStep {
    let (name, labels, state) = (entry.ticket.name(), &entry.ticket.labels, entry.outcome());
    let text = if has_owner(entry) {
        format!("change {name} by {} is {state}; wait for it, or take over", labels.by)
    } else {
        format!("a change to {} is {state}; continue or end it", labels.group)
    };
    step(text, Command::Resume(name, Vec::new()))
}

/// Returns the step for a group's unfinished change, unless its owner is at work on it.
pub(crate) fn for_waiting_change(world: &World, group: &GroupKey) -> Option<NextStep> {
    world.history(group).unfinished().filter(|entry| !has_owner(entry)).map(for_unfinished)
}

/// Returns the steps for a rolled-back revision that runs again, for drift from a pin, and for a canary's update delay.
pub(crate) fn for_leftovers(input: &Input<'_>, service: &Service, has_drifted: bool) -> Vec<NextStep> {
    let (world, name, group) = (input.world, &service.name, GroupKey::of(service));
    let apply = |flag| Command::Apply(group.to_string(), vec![flag]);
    let mut steps = Vec::new();
    if let Some(back) = returned::of(world, &group, service) {
        // For a healthy service, a plain rollback restores only the image.
        let has_changed = changed_since_good(world, service).is_some_and(|changed| changed.has_parts);
        let (undo, command) = if has_changed || back.parts.is_empty() {
            ("roll it back", Command::rollback(name))
        } else {
            ("choose a revision to roll back to", Command::Revisions(name.clone()))
        };
        steps.push(step(format!("{name} is running a revision that was rolled back earlier; {undo}"), command));
        steps.push(step("or keep it", apply(Flag::AcceptDrift)));
    } else if has_drifted {
        let is_gone = drift::here(world, &group, service).is_some_and(|drift| input.facts.is_gone(&drift.due));
        steps.extend((!is_gone).then(|| step("restore the pinned images", apply(Flag::Drift))));
        steps.push(step("pin the running images", apply(Flag::AcceptDrift)));
    }
    if world.has_leftover_hold(service) {
        steps.push(step(format!("remove the update delay that a canary left on {name}"), Command::rollback(name)));
    }
    steps
}
