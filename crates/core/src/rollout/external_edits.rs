//! Detects edits by other tools to a change's services and nodes, before their step begins or after it has ended.

use std::collections::BTreeSet;

use crate::change::{Progress, StepProgress};
use crate::journal::ChangeEntry;
use crate::plan::{Direction, EditedObject, HeldValues, Plan, PlanKind, Step, StepState};
use crate::time::SwarmTime;
use crate::world::World;

/// Returns the indexes of the steps whose service or node another tool changed, before the step began or after it
/// ended. Empty if `plan` is `None`.
pub fn edited_by_others(plan: Option<&Plan>, progress: &Progress, world: &World) -> BTreeSet<usize> {
    let Some(plan) = plan.filter(|_| progress.seq > 0) else { return BTreeSet::new() };
    let mut later = world.history(&plan.group).newest_first().take_while(|entry| entry.ticket.seq > progress.seq);
    let is_external =
        |entry: &ChangeEntry| entry.record.as_ref().is_some_and(|record| record.plan.kind == PlanKind::ExternalDeploy);
    // A value that a later pinnace change has set is not an edit by another tool.
    if !later.all(is_external) {
        return BTreeSet::new();
    }
    let claimed = claimed(plan, progress, world);
    let is_edited = |at: usize, planned: &Step| {
        let object = world.object(planned.target());
        object.zip(progress.steps.get(at)).is_some_and(|(object, step)| {
            let compared = compare(plan, progress, at, object);
            is_edited_by_others((planned, step), object, compared, claimed)
        })
    };
    plan.active().filter(|(at, planned)| is_edited(*at, planned)).map(|(at, _)| at).collect()
}

/// Returns the indexes of the steps whose progress in the journal does not match the actual service or node. Use this
/// for a change that no process is applying.
///
/// For example, a step is marked as done but the service has its old image, or another tool has made an update that the
/// step had not begun.
pub fn contradicted(plan: Option<&Plan>, progress: &Progress, world: &World) -> BTreeSet<usize> {
    let Some(plan) = plan else { return BTreeSet::new() };
    let claimed = claimed(plan, progress, world);
    let is_contradicted = |at: usize, planned: &Step| {
        let object = world.object(planned.target());
        object.zip(progress.steps.get(at)).is_some_and(|(object, step)| {
            contradicts(step.state, compare(plan, progress, at, object), object.written(), claimed)
        })
    };
    plan.active().filter(|(at, planned)| is_contradicted(*at, planned)).map(|(at, _)| at).collect()
}

fn claimed(plan: &Plan, progress: &Progress, world: &World) -> Option<SwarmTime> {
    world.history(&plan.group).newest_first().find(|entry| entry.ticket.seq == progress.seq)?.ticket.claimed()
}

fn is_after_claim(written: Option<SwarmTime>, claimed: Option<SwarmTime>) -> bool {
    written.zip(claimed).is_some_and(|(written, claimed)| written > claimed)
}

/// True if a service or node contradicts the step's `state`: it has the old value although the step was applied, or the
/// new value although the step was not. `held` says whether it currently has the old value, the new value, both or
/// neither.
fn contradicts(state: StepState, held: HeldValues, written: Option<SwarmTime>, claimed: Option<SwarmTime>) -> bool {
    let is_other = match state {
        StepState::Untouched | StepState::RolledBack => held.after && !held.before,
        StepState::Updating | StepState::Done | StepState::Failed => held.before && !held.after,
        StepState::RollingBack | StepState::Superseded => false,
    };
    // A finished step can still show its old value if the observation is from before the change.
    let is_finished = matches!(state, StepState::Done | StepState::Failed);
    is_other && (!is_finished || is_after_claim(written, claimed))
}

/// True if `object` has the step's new value, or the new value of a later step that has begun.
pub fn has_target(plan: &Plan, progress: &Progress, step: usize, object: EditedObject<'_>) -> bool {
    compare(plan, progress, step, object).after
}

/// Checks whether the service or node `object` has its old value, and whether it has the new value of the step at index
/// `at`.
///
/// Several steps can edit one object: a node that is drained together with others is paused first. The old value of an
/// earlier step therefore counts as old, and the new value of a later step that has begun counts as new.
fn compare(plan: &Plan, progress: &Progress, at: usize, object: EditedObject<'_>) -> HeldValues {
    let Some(planned) = plan.steps.get(at) else { return HeldValues::default() };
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

/// True if another tool changed a step's service or node. Before the step begins, `object` should match the plan's old
/// values; after the step ends, it should match the step's result. Allows for `object` having been read slightly
/// earlier than the step's progress, `unit`.
fn is_edited_by_others(
    (planned, unit): (&Step, &StepProgress),
    object: EditedObject<'_>,
    HeldValues { before: is_before, after: is_after }: HeldValues,
    claimed: Option<SwarmTime>,
) -> bool {
    let (is_expected, is_reverse) = match unit.state {
        StepState::Untouched => {
            // The control plane writes whole specs, even for db nodes whose turn has not come.
            return !is_before
                || (planned.via().is_none() && planned.spec().is_some_and(|spec| spec.rest != object.rest()));
        }
        // The step's rollback restored the old value before it failed.
        StepState::Failed if unit.direction == Direction::Back => (is_before, is_after),
        StepState::Done | StepState::Failed => (is_after, is_before),
        StepState::RolledBack => (is_before, is_after),
        StepState::Updating | StepState::RollingBack => return !is_before && !is_after,
        StepState::Superseded => return false,
    };
    if is_expected || object.engine_went_back() {
        return false;
    }
    if !is_reverse {
        return true;
    }
    // The opposite value may come from an observation made before the step's update.
    match unit.posted_at {
        Some(index) => object.index() > index,
        // The control plane posted the update, so its version index is not known here.
        None => planned.via().is_some() && unit.ended.is_some() && is_after_claim(object.written(), claimed),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::sample;
    use crate::swarm::{AVAILABILITY, Availability, Node, Service};

    fn plan(units: &[Value]) -> Plan {
        let plan = serde_json::json!({"v": 2, "id": "", "created": "", "group": "stack/s", "parent": 0, "kind": "pin",
            "units": units, "findings": []});
        serde_json::from_value(plan).unwrap()
    }

    /// Returns a plan for one service, and the plan's progress.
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
            (StepState::Untouched, "r/api:1", 0, false),
            (StepState::Untouched, "r/api:2", 2000, true),
            (StepState::Updating, "r/api:1", 0, true),
            (StepState::Updating, "r/api:2", 2000, false),
            (StepState::Done, "r/api:2", 2000, false),
            (StepState::Done, "r/api:1", 2000, true),
            // An observation from before the change, and another image: that is an edit by another tool.
            (StepState::Done, "r/api:1", 900, false),
            (StepState::Done, "r/api:3", 2000, false),
            (StepState::Failed, "r/api:1", 2000, true),
            (StepState::RolledBack, "r/api:1", 2000, false),
            (StepState::RolledBack, "r/api:2", 2000, true),
            (StepState::RollingBack, "r/api:1", 2000, false),
        ] {
            let compared = compare(&plan, &progress, 0, EditedObject::Service(&sample::service("api", image)));
            let is_contradicted =
                contradicts(state, compared, Some(SwarmTime::from_millis(written)), Some(SwarmTime::from_millis(1000)));
            assert_eq!(is_contradicted, wanted, "{state:?} {image} {written}");
        }
    }

    #[test]
    fn only_what_the_change_did_not_write_is_an_edit_by_others() {
        let (plan, progress) = planned();
        let mut unit = progress.steps[0].clone();
        let is_edited = |unit: &StepProgress, service: &Service| {
            let object = EditedObject::Service(service);
            is_edited_by_others((&plan.steps[0], unit), object, compare(&plan, &progress, 0, object), None)
        };
        unit.posted_at = Some(1000);
        for (state, image, index, wanted) in [
            (StepState::Untouched, "r/api:1", 0, false),
            (StepState::Untouched, "r/api:2", 0, true),
            (StepState::Updating, "r/api:1", 2000, false),
            (StepState::Updating, "r/api:2", 2000, false),
            (StepState::Updating, "r/api:3", 2000, true),
            (StepState::Failed, "r/api:2", 1001, false),
            (StepState::Failed, "r/api:3", 2000, true),
            // An observation from before the update, and an edit after it.
            (StepState::Failed, "r/api:1", 1000, false),
            (StepState::Failed, "r/api:1", 2000, true),
            (StepState::RolledBack, "r/api:1", 1001, false),
            (StepState::RolledBack, "r/api:2", 500, false),
            (StepState::RolledBack, "r/api:2", 2000, true),
        ] {
            unit.state = state;
            let service = Service { index, ..sample::service("api", image) };
            assert_eq!(is_edited(&unit, &service), wanted, "{state:?} {image} {index}");
        }
        (unit.state, unit.direction) = (StepState::Failed, Direction::Back);
        let service = |image: &str| Service { index: 2000, ..sample::service("api", image) };
        assert!(!is_edited(&unit, &service("r/api:1")), "the rollback failed, but gave it the old image");
        assert!(is_edited(&unit, &service("r/api:2")));
        unit.state = StepState::Untouched;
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
            for (unit, letter) in progress.steps.iter_mut().zip(letters.chars()) {
                unit.state = StepState::from_letter(letter).unwrap();
            }
            let node = Node { availability, ..sample::node("a") };
            let compared = [0, 1].map(|at| compare(&plan, &progress, at, EditedObject::Node(&node)));
            assert_eq!(compared.map(|held| (held.before, held.after)), wanted, "{letters} {:?}", node.availability);
        }
    }
}
