//! Builds the permanent fix for the selection: the lines to add to a stack file or database spec, so that the next
//! deploy keeps a change.

use pinnace_core::history::returned;
use pinnace_core::pinning::export;
use pinnace_core::pinning::export::PermanentFix;
use pinnace_core::pins;
use pinnace_core::plan::{Plan, PlanKind};
use pinnace_core::swarm::GroupKind;

use crate::model::Model;
use crate::model::clusters::ClusterState;
use crate::model::selection::{FixSource, Selection};
use crate::model::unavailable::Unavailable;

fn can_keep(plan: &Plan) -> bool {
    if plan.active().any(|(_, step)| step.labels_node()) {
        return true;
    }
    // No file describes a swarm's nodes, and a database spec has no replica count.
    if plan.group.kind == GroupKind::Nodes || (plan.kind == PlanKind::Scale && plan.group.kind == GroupKind::Database) {
        return false;
    }
    plan.pins_after.is_some() || plan.active().next().is_some()
}

/// Checks whether the selection has a permanent fix to show: text that makes the next deploy keep pinnace's changes.
/// The check is approximate, because it must be cheap enough for the footer to run on every frame.
pub(crate) fn check(model: &Model, selection: &Selection<'_>) -> Result<(), Unavailable> {
    let is_there = match selection.fix.clone()? {
        FixSource::InForce => {
            let world = &model.clusters[selection.cluster].world;
            in_force(model, selection)?.is_some() || returned::has_restored(world, selection.group()?)
        }
        FixSource::Edited { doc, in_force } => !doc.pins.is_empty() || !in_force.pins.is_empty(),
        FixSource::Plan(plan) => can_keep(plan),
    };
    if is_there { Ok(()) } else { Err(Unavailable::NoPins) }
}

pub(crate) fn build(model: &Model, selection: &Selection<'_>) -> Result<PermanentFix, Unavailable> {
    let ClusterState { world, facts, .. } = &model.clusters[selection.cluster];
    let fix = match selection.fix.clone()? {
        FixSource::InForce => {
            let doc = pins::read(in_force(model, selection)?.unwrap_or_default());
            export::of_pins(selection.group()?, &doc, &doc, world, facts)
        }
        FixSource::Edited { doc, in_force } => export::of_pins(selection.group()?, doc, in_force, world, facts),
        FixSource::Plan(plan) => export::of_plan(plan, world, facts),
    };
    fix.ok_or(Unavailable::NoPins)
}

fn in_force<'a>(model: &'a Model, selection: &Selection<'_>) -> Result<Option<&'a str>, Unavailable> {
    model.clusters[selection.cluster].world.pins(selection.group()?).map_err(|_| Unavailable::Reading)
}
