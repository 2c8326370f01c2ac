//! Plans the resolution of drift, which means that a service's image differs from its pin. Either the service returns
//! to the pinned image, or the pin is changed to the service's image.

use std::collections::BTreeSet;

use crate::finding::{Code, Severity};
use crate::history::drift::Drift;
use crate::history::unread;
use crate::history::{CandidateSource, RollbackTarget, drift};
use crate::pinning::effective;
use crate::plan::{DriftResolution, Scope};
use crate::planner::goal::left_out::leave_out;
use crate::planner::goal::pins::pin;
use crate::planner::goal::rollback::{check_provenance, roll_back};
use crate::planner::{Draft, Inputs, about};
use crate::reference::{ImageRef, apart};
use crate::swarm::Service;
use crate::{pinning, pins};

pub(crate) fn resolve_drift(input: &Inputs<'_>, draft: &mut Draft<'_>, scope: &Scope, how: DriftResolution) {
    let mut drifted: Vec<(&Service, Drift)> = Vec::new();
    for service in input.members_in(scope) {
        if input.pins.effective(input.group, service).is_none() {
            continue;
        }
        // The digest that a pin resolved to is in the record of the change that set the pin.
        draft.wants.extend(unread(input.history, input.history.unread_changes()));
        if let Some(drift) = drift::of(input.world, input.group, &input.pins, service)
            && !leave_out(input, draft, service)
            && !(how == DriftResolution::Back && super::rollback::spare_job(input, draft, scope, service))
        {
            drifted.push((service, drift));
        }
    }
    if how == DriftResolution::Accept {
        accept_returned(input, draft, scope);
    }
    if drifted.is_empty()
        && draft.findings.is_empty()
        && draft.steps.is_empty()
        && draft.accepts.is_empty()
        && draft.wants.is_empty()
    {
        let message = "nothing to do: every pinned service has its pinned image";
        let hint = "edit the pins to change an image";
        return draft.findings.push(input.finding(Severity::Info, Code::NothingToDo, message).hint(hint));
    }
    for (service, drift) in &drifted {
        let (due, has) = apart(&drift.due, &drift.has);
        let key = &drift.key;
        let message = if how == DriftResolution::Back {
            back_to_pin(input, draft, service, drift);
            format!("the {key} was replaced {}", drift.brief())
        } else {
            format!("{key} changes from {due} to {has}; the service was {}", drift.describe())
        };
        draft.findings.push(about(service, Severity::Info, Code::Drifted, message));
    }
    if how == DriftResolution::Accept && !drifted.is_empty() {
        accept(input, draft, &drifted);
    }
}

/// Finds the services in `scope` to which a rolled-back revision was deployed again, and adds the operator's acceptance
/// of those deploys to the plan.
fn accept_returned(input: &Inputs<'_>, draft: &mut Draft<'_>, scope: &Scope) {
    let world = input.world;
    let found = crate::history::returned::in_group(world, input.group);
    draft.wants.extend(found.wants);
    for service in input.members_in(scope) {
        let Some(returned) = found.services.get(&service.id) else { continue };
        let description = returned.describe(|at| format!("on {} {} UTC", at.date(0), &at.clock(0)[..5]));
        draft.findings.push(about(service, Severity::Info, Code::Drifted, format!("accepts that {description}")));
        draft.accepts.push(returned.acceptance(service));
    }
}

fn back_to_pin(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, drift: &Drift) {
    if let Some(editable_fields) = drift.editable_fields.clone() {
        let source = CandidateSource::Pin(drift.key.clone());
        let target = RollbackTarget { editable_fields, source, undoes: None, at: drift.right, revision: None };
        return roll_back(input, draft, service, &target);
    }

    let effective = effective(input.group, &input.pins, &input.pins, service, input.world, input.facts);
    if let Some(image) = effective.image.as_deref().and_then(|text| ImageRef::parse(text).ok()) {
        check_provenance(input, draft, service, &image);
    }
    pin(input, draft, service, &input.pins);
}

/// Writes the running images into the pins. If all services that a pin covers drifted to the same
/// image, that pin is changed; otherwise each service gets its own pin.
fn accept(input: &Inputs<'_>, draft: &mut Draft<'_>, drifted: &[(&Service, Drift)]) {
    let mut text = input.pins_before.clone().unwrap_or_default();
    let (mut edits, mut keys) = (Vec::new(), BTreeSet::new());
    for (service, drift) in drifted {
        let same = |other: &Service| {
            drifted.iter().any(|(drifting, _)| drifting.id == other.id && drifting.image() == service.image())
        };
        let mut covered = pinning::covered_by(&drift.key, input.group, input.world).into_iter();
        let key = if covered.all(same) { drift.key.clone() } else { input.own_key(&input.pins, service) };
        if keys.insert(key.clone()) {
            edits.push((key, Some(service.image())));
        }
    }
    pins::edit_as_read(&mut text, &input.pins, edits);
    draft.pins_after = Some(text);
}
