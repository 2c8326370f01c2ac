//! Edits by other clients of services and nodes that no unit of a change is updating: before a unit begins, and after it ended.

use std::collections::BTreeSet;

use super::event::UnitStep;
use super::progress::{Progress, UnitProgress};
use crate::journal::{ChangeEntry, Direction, UnitState};
use crate::plan::{EditedObject, HeldValues, Plan, PlanKind, Step};
use crate::time::Time;
use crate::world::World;

/// Returns the units whose services or nodes another client changed, before they began or after they ended; none without the
/// plan.
pub fn edited_by_others(plan: Option<&Plan>, progress: &Progress, world: &World) -> BTreeSet<usize> {
    let Some(plan) = plan.filter(|_| progress.seq > 0) else { return BTreeSet::new() };
    let mut later = world.history(&plan.group).newest_first().take_while(|entry| entry.slot.seq > progress.seq);
    let is_external =
        |entry: &ChangeEntry| entry.record.as_ref().is_some_and(|record| record.plan.kind == PlanKind::ExternalDeploy);
    // What a later change of pinnace set is no edit by another client.
    if !later.all(is_external) {
        return BTreeSet::new();
    }
    let clock_offset = world.services.values().next().map_or(0, |service| service.clock_offset);
    let is_edited = |at: usize, planned: &Step| {
        let object = world.object(planned.target());
        object.zip(progress.units.get(at)).is_some_and(|(object, unit)| {
            let compared = compare(plan, progress, at, object);
            is_edited_by_others((planned, unit), object, compared, clock_offset)
        })
    };
    plan.active().filter(|(at, planned)| is_edited(*at, planned)).map(|(at, _)| at).collect()
}

/// Returns the units whose services or nodes have the other value than the journal says, in a change that nobody carries out:
/// an update that was not carried out or was reversed, or one that another client made.
pub fn contradicted(plan: Option<&Plan>, progress: &Progress, world: &World) -> BTreeSet<usize> {
    let Some(plan) = plan else { return BTreeSet::new() };
    let entry = world.history(&plan.group).newest_first().find(|entry| entry.slot.seq == progress.seq);
    let claimed = entry.and_then(|entry| entry.slot.created);
    let is_contradicted = |at: usize, planned: &Step| {
        let object = world.object(planned.target());
        object.zip(progress.units.get(at)).is_some_and(|(object, unit)| {
            contradicts(unit.state, compare(plan, progress, at, object), object.written(), claimed)
        })
    };
    plan.active().filter(|(at, planned)| is_contradicted(*at, planned)).map(|(at, _)| at).collect()
}

/// Returns whether an object has the other value of a unit than its state says. `claimed` is the engine's time of the claim.
fn contradicts(state: UnitState, held: HeldValues, written: Option<Time>, claimed: Option<Time>) -> bool {
    let is_other = match state {
        UnitState::Untouched | UnitState::RolledBack => held.after && !held.before,
        UnitState::Updating | UnitState::Done | UnitState::Failed => held.before && !held.after,
        UnitState::RollingBack | UnitState::Superseded => false,
    };
    // The earlier value of a finished unit can be that of an observation from before the change.
    let is_finished = matches!(state, UnitState::Done | UnitState::Failed);
    is_other && (!is_finished || written.zip(claimed).is_some_and(|(written, claimed)| written > claimed))
}

/// Returns whether the object of a unit has the value that the unit leads to, or that of a later unit which was begun.
pub fn has_target(plan: &Plan, progress: &Progress, unit: usize, object: EditedObject<'_>) -> bool {
    compare(plan, progress, unit, object).after
}

/// Returns whether an object has an earlier value than that of a step, and whether it has the new one. Several steps can have
/// one target: a node that is drained with others is paused first.
fn compare(plan: &Plan, progress: &Progress, at: usize, object: EditedObject<'_>) -> HeldValues {
    let Some(planned) = plan.units.get(at) else { return HeldValues::default() };
    let held = || {
        plan.active()
            .filter(|(_, step)| step.target() == planned.target())
            .map(|(other, step)| (other, step.held_by(object)))
    };
    HeldValues {
        before: held().any(|(other, held)| other <= at && held.before),
        after: held().any(|(other, held)| (other == at || (other > at && progress.carries(other))) && held.after),
    }
}

/// Returns whether another client changed a unit's object: since the plan was made if the unit has not begun, else since it
/// ended. `object` may be a little older than `unit`.
fn is_edited_by_others(
    (planned, unit): (&Step, &UnitProgress),
    object: EditedObject<'_>,
    HeldValues { before: is_before, after: is_after }: HeldValues,
    clock_offset: i64,
) -> bool {
    let (is_expected, is_reverse) = match unit.state {
        UnitState::Untouched => return !is_before || planned.spec().is_some_and(|spec| spec.rest != object.rest()),
        // Its rollback gave it the old value, and failed then.
        UnitState::Failed if unit.direction == Direction::Back => (is_before, is_after),
        UnitState::Done | UnitState::Failed => (is_after, is_before),
        UnitState::RolledBack => (is_before, is_after),
        UnitState::Updating | UnitState::RollingBack => return !is_before && !is_after,
        UnitState::Superseded => return false,
    };
    if is_expected || object.engine_went_back() {
        return false;
    }
    // The other value of the unit can be that of an observation from before its update.
    !is_reverse || is_written_after_update(unit, object.written(), clock_offset)
}

fn is_written_after_update(unit: &UnitProgress, written: Option<Time>, clock_offset: i64) -> bool {
    let update = unit.phases.iter().find(|(step, _)| *step == UnitStep::Update).or(unit.phases.first());
    let engine_at = |at: &Time| Time(at.0.saturating_add(clock_offset));
    update.zip(written).is_some_and(|((_, began), written)| written > engine_at(began))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::{AVAILABILITY, Availability, Node, Service};
    use serde_json::Value;

    fn plan(units: &[Value]) -> Plan {
        let plan = serde_json::json!({"v": 2, "id": "", "created": "", "group": "stack/s", "parent": 0, "kind": "pin",
            "units": units, "findings": []});
        serde_json::from_value(plan).unwrap()
    }

    /// Returns the plan of one service, and its unit's progress.
    fn planned() -> (Plan, Progress) {
        let planned = serde_json::json!({"service": "api", "service_id": "api-id", "member": "api", "node": "",
            "action": "new", "from": {"image": "r/api:1", "digest": null}, "to": {"image": "r/api:2", "digest": null},
            "reasons": [], "rest": "rest"});
        (plan(&[planned]), Progress::new(1))
    }

    #[test]
    fn a_service_contradicts_the_journal_if_it_has_the_other_value() {
        let (plan, progress) = planned();
        for (state, image, written, wanted) in [
            (UnitState::Untouched, "r/api:1", 0, false),
            (UnitState::Untouched, "r/api:2", 2000, true),
            (UnitState::Updating, "r/api:1", 0, true),
            (UnitState::Updating, "r/api:2", 2000, false),
            (UnitState::Done, "r/api:2", 2000, false),
            (UnitState::Done, "r/api:1", 2000, true),
            // An observation from before the change, and another image: that is an edit by another client.
            (UnitState::Done, "r/api:1", 900, false),
            (UnitState::Done, "r/api:3", 2000, false),
            (UnitState::Failed, "r/api:1", 2000, true),
            (UnitState::RolledBack, "r/api:1", 2000, false),
            (UnitState::RolledBack, "r/api:2", 2000, true),
            (UnitState::RollingBack, "r/api:1", 2000, false),
        ] {
            let compared = compare(&plan, &progress, 0, EditedObject::Service(&sample::service("api", image)));
            let is_contradicted = contradicts(state, compared, Some(Time(written)), Some(Time(1000)));
            assert_eq!(is_contradicted, wanted, "{state:?} {image} {written}");
        }
    }

    #[test]
    fn only_what_the_change_did_not_write_is_an_edit_by_others() {
        let (plan, progress) = planned();
        let mut unit = progress.units[0].clone();
        let is_edited = |unit: &UnitProgress, service: &Service| {
            let object = EditedObject::Service(service);
            is_edited_by_others((&plan.units[0], unit), object, compare(&plan, &progress, 0, object), 0)
        };
        unit.phases = vec![(UnitStep::Check, Time(900)), (UnitStep::Update, Time(1000))];
        for (state, image, written, wanted) in [
            (UnitState::Untouched, "r/api:1", 0, false),
            (UnitState::Untouched, "r/api:2", 0, true),
            (UnitState::Updating, "r/api:1", 2000, false),
            (UnitState::Updating, "r/api:2", 2000, false),
            (UnitState::Updating, "r/api:3", 2000, true),
            (UnitState::Failed, "r/api:2", 1001, false),
            (UnitState::Failed, "r/api:3", 2000, true),
            // An observation from before the update, and an edit after it.
            (UnitState::Failed, "r/api:1", 0, false),
            (UnitState::Failed, "r/api:1", 2000, true),
            (UnitState::RolledBack, "r/api:1", 1001, false),
            (UnitState::RolledBack, "r/api:2", 500, false),
            (UnitState::RolledBack, "r/api:2", 2000, true),
        ] {
            unit.state = state;
            let service = Service { updated: Some(Time(written)), ..sample::service("api", image) };
            assert_eq!(is_edited(&unit, &service), wanted, "{state:?} {image} {written}");
        }
        (unit.state, unit.direction) = (UnitState::Failed, Direction::Back);
        let service = |image: &str| Service { updated: Some(Time(2000)), ..sample::service("api", image) };
        assert!(!is_edited(&unit, &service("r/api:1")), "the rollback failed, but gave it the old image");
        assert!(is_edited(&unit, &service("r/api:2")));
        unit.state = UnitState::Untouched;
        let scaled = Service { rest: crate::swarm::UntouchedHash("other".into()), ..sample::service("api", "r/api:1") };
        assert!(is_edited(&unit, &scaled));
    }

    /// Both nodes of a drain are paused before the first is drained.
    #[test]
    fn a_node_is_compared_with_all_units_that_edit_it() {
        let unit = |from: &str, to: &str| {
            let image = serde_json::json!({"image": "", "digest": null});
            serde_json::json!({"object": "node", "service": "a", "service_id": "a-id", "member": "a", "node": "",
                "action": "new", "from": image, "to": image, "reasons": [], "rest": "rest",
                "edits": [{"path": AVAILABILITY, "before": from, "after": to}]})
        };
        let plan = plan(&[unit("active", "pause"), unit("pause", "drain")]);
        for (letters, availability, wanted) in [
            ("--", Availability::Active, [(true, false), (true, false)]),
            ("d-", Availability::Pause, [(false, true), (true, false)]),
            ("dd", Availability::Drain, [(false, true), (false, true)]),
            ("dd", Availability::Pause, [(false, true), (true, false)]),
            ("dd", Availability::Active, [(true, false), (true, false)]),
            ("dU", Availability::Pause, [(false, true), (true, false)]),
            ("UU", Availability::Active, [(true, false), (true, false)]),
        ] {
            let mut progress = Progress::new(2);
            for (unit, letter) in progress.units.iter_mut().zip(letters.chars()) {
                unit.state = UnitState::from_letter(letter).unwrap();
            }
            let node = Node { availability, ..sample::node("a") };
            let compared = [0, 1].map(|at| compare(&plan, &progress, at, EditedObject::Node(&node)));
            assert_eq!(compared.map(|held| (held.before, held.after)), wanted, "{letters} {:?}", node.availability);
        }
    }
}
