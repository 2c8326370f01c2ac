//! Builds the permanent fix for a new replica count: `deploy.replicas` for a stack file, or a command for a standalone
//! service.

use super::{FixFormat, PermanentFix, scalar};
use crate::plan::{Plan, Step};
use crate::swarm::{Service, member_of};
use crate::text::sanitize::clean;
use crate::world::World;

/// Builds the stack file lines or Docker commands that make a plan's replica counts permanent. Returns `None` for a
/// pgEdge database, whose spec has no replica count.
pub(super) fn fix(plan: &Plan, world: &World) -> Option<PermanentFix> {
    let set = plan.active().filter_map(|(_, step)| {
        let to = step.replicas()?.to;
        Some((step, to, world.services.get(step.service()?.id)?))
    });
    let set: Vec<(&Step, u64, &Service)> = set.collect();
    let form = FixFormat::of(&plan.group);
    let text = match form {
        _ if set.is_empty() => return None,
        FixFormat::PgedgeApi => return None,
        FixFormat::StackFile => {
            let line = |(_, to, service): &(&Step, u64, &Service)| {
                format!("\n  {}:\n    deploy:\n      replicas: {to}", scalar(&member_of(service)))
            };
            format!("services:{}", set.iter().map(line).collect::<String>())
        }
        FixFormat::Docker => set.iter().map(|(step, ..)| step.command()).collect::<Vec<_>>().join("\n"),
    };
    let holds = set.iter().map(|(_, _, service)| clean(&member_of(service))).collect();
    Some(PermanentFix { form, holds, text, notes: Vec::new() })
}
