//! Updates a group's pins to match the targets of a rollback.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::RollbackTarget;
use crate::pins::{PinDoc, PinScope};
use crate::plan::{Plan, Target};
use crate::planner::goal::pins::following_pin;
use crate::planner::{Draft, Inputs};
use crate::swarm::{ChangeId, Service};
use crate::{pinning, pins};

/// Sets the pins that apply after a rollback. If a whole change is undone, the pins from before that change are
/// restored. Otherwise only the pins of the services that are rolled back are edited, to match their targets.
pub(crate) fn pins_back(input: &Inputs<'_>, draft: &mut Draft<'_>, ways: &[(Service, RollbackTarget)]) {
    if let Some(plan) = whole_change(input, ways) {
        return draft.pins_after.clone_from(&plan.pins_before);
    }
    let mut text = input.pins_before.clone().unwrap_or_default();
    let mut older: BTreeMap<&ChangeId, PinDoc> = BTreeMap::new();
    let going: BTreeSet<_> = ways.iter().map(|(service, _)| &service.id).collect();
    let mut restored = BTreeMap::new();
    for (service, way) in ways {
        let Some(change) = &way.undoes else { continue };
        let doc = older
            .entry(change)
            .or_insert_with(|| read(input.plan_of(change).and_then(|plan| plan.pins_before.as_ref())));
        for key in pins::keys_of(input.group, service).into_iter().filter(|key| *key != PinScope::Group) {
            if pinning::covered_by(&key, input.group, input.world).iter().all(|covered| going.contains(&covered.id)) {
                restored.insert(key.clone(), doc.pins.get(&key).cloned());
            }
        }
    }
    let doc = pins::read(&text);
    let edits = restored.iter().map(|(key, image)| (key.clone(), image.as_deref())).collect();
    pins::edit_as_read(&mut text, &doc, edits);
    let doc = pins::read(&text);
    let edits = ways
        .iter()
        .filter_map(|(service, way)| following_pin(input, &doc, service, &way.editable_fields.image))
        .collect();
    pins::edit_as_read(&mut text, &doc, edits);
    if pins::read(&text).pins != input.pins.pins {
        draft.pins_after = Some(text);
    }
}

/// Returns the plan of the change that is rolled back, provided that all its steps are rolled back and the pins have
/// not been edited since.
fn whole_change<'a>(input: &Inputs<'a>, ways: &[(Service, RollbackTarget)]) -> Option<&'a Plan> {
    let change = ways.first()?.1.undoes.as_ref()?;
    let plan = input.plan_of(change)?;
    let going: BTreeSet<_> = ways.iter().map(|(service, _)| Target::Service(&service.id)).collect();
    let all_same = ways.iter().all(|(_, way)| way.undoes.as_ref() == Some(change));
    let whole = plan.active().all(|(_, step)| going.contains(&step.target()));
    let is_in_force = read(plan.pins_after.as_ref()).means_as(&input.pins);
    (all_same && whole && is_in_force).then_some(plan)
}

fn read(text: Option<&String>) -> PinDoc {
    text.map_or_default(|text| pins::read(text))
}
