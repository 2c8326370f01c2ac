//! Warns if a step's new tasks may be scheduled on a node that has rejected the service's tasks before.
//!
//! This is likely, because the scheduler prefers the node that runs the fewest tasks of the service.

use crate::diagnosis::rejections::{queries, remedy};
use crate::finding::{Code, Severity};
use crate::image::registry::FactQuery;
use crate::plan::{CredentialOrigin, Step};
use crate::planner::check::CheckResult;
use crate::planner::{Draft, Inputs, about};
use crate::reference::{same, without_digest};
use crate::swarm::ServiceMode;
use crate::world::rejections::{Lack, Rejections};

pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>) -> CheckResult {
    let (world, mut checked) = (input.world, CheckResult::default());
    let starts_tasks = |step: &&Step| step.action.is_active() && step.effect.restarts + step.effect.starts > 0;
    for step in
        draft.steps.iter().filter(starts_tasks).filter(|step| step.image().is_some() || step.replicas().is_some())
    {
        let Some(service) = input.service(step) else { continue };
        // Skip unhealthy services: the diagnosis covers them, and this step may be the repair. A global service is
        // already unhealthy if a node rejects it.
        if world.state(&service.id).is_trouble() || !matches!(service.mode, ServiceMode::Replicated(1..)) {
            continue;
        }
        let target = draft.subject(service);
        // Adding a digest to the same tag does not count as a new image.
        let new_image = step.image().map(|image| image.to.image.as_str());
        let image = new_image.filter(|image| without_digest(image) != service.image()).unwrap_or(service.image());
        let may_repeat = same(image, service.image()) || !target.names.mounts.is_empty();
        let has_choice = world.candidates(target).len() > 1 || target.constraints != service.constraints;
        if may_repeat && has_choice && !world.knows_history(&service.id) {
            checked.wants.push(FactQuery::Tasks(service.id.clone()));
        }
        let mut rejections = Rejections::of_target(world, target, image).on_nodes_for(target);
        if step.image().is_some_and(|image| image.credentials == CredentialOrigin::Operator) {
            rejections.0.retain(|rejection| rejection.lack != Lack::Image);
        }
        let Some(remedy) = remedy(input.facts, service, &rejections) else { continue };
        checked.wants.extend(queries(world, input.facts, service, &rejections));
        let severity = if input.is_rollback() { Severity::Info } else { Severity::Warning };
        let message = format!("earlier tasks were rejected, and new ones may be too: {}", rejections.describe());
        checked.findings.push(about(service, severity, Code::NodeRejects, message).hint(remedy.to_string()));
    }
    checked
}
