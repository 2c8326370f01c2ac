//! Writes the events of a change to pinnace's own diagnostic log.

use pinnace_core::change::{ChangeEventKind, ChangeRecord};

pub(super) fn log_event(record: &ChangeRecord, event: &ChangeEventKind) {
    let (change, plan) = (&record.change, &record.plan);
    let name = |unit: &usize| plan.steps.get(*unit).map_or("", |unit| unit.name.as_str());
    match event {
        ChangeEventKind::Begun { seq, by, .. } => {
            tracing::info!("change {change}: number {seq} of {}, by {by}", plan.group);
        }
        ChangeEventKind::Unit { unit, state } => tracing::info!("change {change}: {}: {}", name(unit), state.label()),
        ChangeEventKind::Phase { unit, phase, .. } => {
            tracing::info!("change {change}: {}: {} …", name(unit), phase.label());
        }
        ChangeEventKind::Tasks { unit, wait: Some(wait), .. } => {
            tracing::debug!("change {change}: {}: waits: {wait}", name(unit));
        }
        ChangeEventKind::Failed { unit, why, hint, .. } => {
            tracing::warn!("change {change}: {}: failed: {why}; hint: {hint}", name(unit));
        }
        ChangeEventKind::Noted { unit, text } => tracing::info!("change {change}: {}: {text}", name(unit)),
        ChangeEventKind::Logged { unit, text } | ChangeEventKind::Checked { unit, text } => {
            tracing::info!("change {change}: {}: {text}", name(unit));
        }
        ChangeEventKind::Trouble { text } if text.is_empty() => tracing::info!("change {change}: the problem is over"),
        ChangeEventKind::Trouble { text } => tracing::warn!("change {change}: {text}"),
        ChangeEventKind::Asked { question } => tracing::info!("change {change} asks: {}", question.worded(plan).text),
        ChangeEventKind::Hold { unit, state } => tracing::info!("change {change}: {}: hold: {state:?}", name(unit)),
        ChangeEventKind::Preferred { unit } => tracing::info!("change {change}: {} goes first", name(unit)),
        ChangeEventKind::Tasks { .. }
        | ChangeEventKind::Repairs { .. }
        | ChangeEventKind::Halted { .. }
        | ChangeEventKind::Quoted { .. }
        | ChangeEventKind::Diagnosed { .. }
        | ChangeEventKind::Awaits { .. }
        | ChangeEventKind::Watched { .. }
        | ChangeEventKind::Marked { .. }
        | ChangeEventKind::Repeats { .. }
        | ChangeEventKind::Announced { .. }
        | ChangeEventKind::Compared { .. } => {}
        ChangeEventKind::Kept { release, .. } => tracing::info!("change {change} is kept as release {release}"),
        ChangeEventKind::Withdrawn => tracing::info!("change {change} asks no more"),
        ChangeEventKind::Ordered { order } => tracing::info!("change {change}: order: {}", order.code()),
        ChangeEventKind::Lost { why } => tracing::warn!("change {change}: lost the claim: {why}"),
        ChangeEventKind::Ended { text, .. } => tracing::info!("change {change} ended: {text}"),
    }
}
