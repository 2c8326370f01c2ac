//! The first stage of planning, which turns a goal into steps. Start at `draft_steps`.
//!
//! Each kind of goal has its own module: `pins`, `redeploy`, `deploy`, `rollback`, `drift`, `scale`, `finish` and
//! `node`. `image` builds the step that most of them use. `journal` and `releases` request the history that a plan
//! needs, and `left_out` handles the services that the operator skips. Finally, `control_plane` may hand the steps to
//! pgEdge's control plane.

mod control_plane;
pub(super) mod deploy;
mod drift;
mod finish;
pub(crate) mod image;
mod journal;
pub(super) mod left_out;
pub(crate) mod node;
mod pins;
mod redeploy;
pub(super) mod releases;
mod rollback;
pub(crate) mod scale;

use crate::finding::{Code, Severity};
use crate::history::evidence;
use crate::plan::{
    Goal, ImageRecord, ImageStep, PlanKind, RollbackChoice, SpecImage, Step, StepAction, StepKind, edits,
};
use crate::planner::goal::left_out::leave_out;
use crate::planner::{Draft, Inputs};
use crate::swarm::{EditableFields, Service, member_of};
use crate::timeline::Workload;
use crate::world::World;

pub(super) fn draft_steps<'a>(input: &Inputs<'a>) -> Draft<'a> {
    let mut draft = Draft { pins_after: input.pins_before.clone(), ..Draft::default() };
    journal::require_journal(input, &mut draft);
    releases::require_releases(input, &mut draft);
    add_steps(input, &mut draft);
    releases::require_service(input, &mut draft);
    releases::mention_former_release(input, &mut draft);
    if let Err(problem) = control_plane::ask_control_plane(input, &mut draft) {
        draft.findings.push(input.finding(Severity::Error, Code::ControlPlaneRefuses, problem.why).hint(problem.hint));
    }
    draft
}

fn add_steps(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    match input.goal {
        Goal::Back { group, scope, to: None }
            if input.ends_hold.as_ref().is_some_and(|hold| hold.is_all_of(input.world, group, scope)) => {}
        Goal::Back { scope, to, .. } => match (input.kind, to) {
            (PlanKind::Nodes, _) => node::nodes_back(input, draft, to.as_ref()),
            (PlanKind::Scale, Some(RollbackChoice::Change(change))) => scale::unscale(input, draft, scope, change),
            _ => rollback::back(input, draft, scope, to.as_ref()),
        },
        Goal::Pins { text, set, .. } => pins::edit_pins(input, draft, text, set),
        Goal::Redeploy { scope, by, .. } => redeploy::redeploy(input, draft, scope, *by),
        Goal::Finish { service, .. } => finish::finish(input, draft, service),
        Goal::Drift { scope, how, .. } => drift::resolve_drift(input, draft, scope, *how),
        Goal::Nodes { nodes, action, .. } => node::nodes(input, draft, nodes, *action),
        Goal::Labels { node, labels, .. } => node::labels::label_node(input, draft, node, labels),
        Goal::Scale { replicas, .. } => {
            let mut replicas = replicas.clone();
            replicas.retain(|name, _| {
                !input.world.service_named(name).is_some_and(|service| leave_out(input, draft, service))
            });
            scale::scale(input, draft, &replicas);
        }
        Goal::Deploy { proposal, .. } => deploy::deploy(input, draft, proposal),
        Goal::Permanent { .. } | Goal::Refresh { .. } => {}
    }
}

fn service_step(world: &World, service: &Service, action: StepAction, kind: StepKind) -> Step {
    let hosts = world.all_hosts(service).join(",");
    Step { member: member_of(service), hosts, ..Step::new(&service.name, action, kind) }
}

/// Builds the spec edits that change the service's current image and related fields to `target`.
fn image_step(input: &Inputs<'_>, service: &Service, target: &EditableFields) -> ImageStep {
    let past = evidence(input.world, service, service.image());
    let is_job = input.world.timeline(service).workload == Workload::Job;
    let from = SpecImage::new(service.image());
    ImageStep {
        edits: edits(&service.editable_fields, target),
        track_record: ImageRecord { ran: past.is_good() && !past.in_sibling, failed: past.has_failed(), is_job },
        ..ImageStep::new(service.id.clone(), from, SpecImage::new(&target.image), service.rest.clone())
    }
}
