//! Converts a change from the journal to the form that `pinnace history` prints, as text or as JSON.

use pinnace_core::journal::ChangeEntry;
use pinnace_core::plan::{ImageStep, SpecImage, Step, StepState};
use pinnace_core::wire::v1::{HistoryChange, HistoryCommand, HistoryUnit};

pub fn change(entry: &ChangeEntry) -> HistoryChange {
    let labels = &entry.ticket.labels;
    let units = entry.record.iter().flat_map(|record| record.plan.steps.iter().enumerate());
    let units = units.map(|(at, step)| unit(step, entry.step_state(at)));
    HistoryChange {
        id: entry.ticket.change.clone(),
        group: labels.group.clone(),
        seq: entry.ticket.seq,
        at: entry.ticket.created.or(labels.at),
        operator: labels.by.clone(),
        reason: Some(labels.why.clone()).filter(|why| !why.is_empty()),
        kind: entry.record.as_ref().map(|record| record.plan.kind.as_str().to_owned()),
        outcome: entry.journaled_outcome().to_owned(),
        owner: entry.missing_owner().map(str::to_owned),
        units: units.collect(),
        orders: labels.orders().into_iter().map(HistoryCommand::from).collect(),
    }
}

pub(super) fn unit(step: &Step, state: StepState) -> HistoryUnit {
    let (value_before, value_after) = step.plain_values().map(|values| (values.from, values.to)).unzip();
    let of = step.service();
    HistoryUnit {
        service: step.name.clone(),
        member: step.member.clone(),
        action: step.action_str().to_owned(),
        from: of.map_or_else(|| SpecImage::new(""), |of| of.from.clone()),
        to: of.map_or_else(|| SpecImage::new(""), |of| of.to.clone()),
        versions: step.image().and_then(|image| image.versions.as_deref().cloned()),
        value_before,
        value_after,
        restored: step.image().and_then(ImageStep::restored_parts),
        changes: step.change_lines(),
        outcome: state.label().to_owned(),
    }
}
