//! Chooses how to apply the pins of a pgEdge database: by updating the Swarm services directly, or through pgEdge's
//! control plane.
//!
//! Both options are planned, so that a plan never recommends an option that would be refused.

use super::{PlanDraft, plan_as_asked};
use crate::finding::{Code, Finding, Severity};
use crate::image::registry::Facts;
use crate::plan::{Goal, PlanOptions, Via};
use crate::swarm::databases::Effort;
use crate::text::Hint;
use crate::text::command::Flag;
use crate::time::Time;
use crate::world::World;

/// Plans a pin edit in two ways, as direct service updates and through pgEdge's control plane, and returns the plan
/// that the options and settings select. Returns `None` if the goal offers no such choice.
pub(super) fn plan(goal: &Goal, options: &PlanOptions, world: &World, facts: &Facts, now: Time) -> Option<PlanDraft> {
    let Goal::Pins { group, .. } = goal else { return None };
    world.control_plane_query(group, Effort::Plan, facts).filter(|_| options.spec_file.is_none())?;
    let by = |via| plan_as_asked(goal, &PlanOptions { via: Some(via), ..options.clone() }, world, facts, now);
    let (mut direct, mut delegated) = (by(Via::Direct), by(Via::ControlPlane));
    let refusal = first_error(&delegated).map(|finding| finding.message.clone());
    let by_setting = facts.control_plane().and_then(|setting| setting.is_default);
    let is_delegated = match (options.via, by_setting) {
        (Some(via), _) => via == Via::ControlPlane,
        (None, Some(is_default)) => is_default,
        (None, None) => options.is_interactive && refusal.is_none(),
    };

    if is_delegated {
        let lacks_setting = direct.plan.findings.iter().any(|finding| finding.is(Code::SpockSetting));
        let offer = (first_error(&direct).is_none() && !lacks_setting)
            .then(|| Flag::ViaDirect + " updates the services directly");
        if options.is_interactive && delegated.plan.is_delegated() {
            let message = "the control plane applies this change, and stores it in the database spec";
            say_way(&mut delegated, message, offer.unwrap_or_default());
        }
        return Some(delegated);
    }

    direct.wants.append(&mut delegated.wants);
    let obstacle = refusal.filter(|_| first_error(&direct).is_none());
    let obstacle = obstacle.map(|why| format!("this change cannot be stored in the database spec: {why}"));
    if let Some(obstacle) = &obstacle {
        for finding in direct.plan.findings.iter_mut().filter(|finding| finding.is(Code::WillBeOverwritten)) {
            (finding.hint, finding.shared_hint) =
                (if options.is_interactive { Hint::default() } else { obstacle.clone().into() }, None);
        }
    }
    if options.is_interactive && direct.plan.active().next().is_some() {
        say_way(&mut direct, "pinnace updates the services directly", obstacle.unwrap_or_default().into());
    }
    Some(direct)
}

fn first_error(draft: &PlanDraft) -> Option<&Finding> {
    draft.plan.findings.iter().find(|finding| finding.severity == Severity::Error)
}

/// Adds a finding that says whether pinnace or pgEdge's control plane applies the change. It is listed before all other
/// info findings.
fn say_way(draft: &mut PlanDraft, message: &str, hint: Hint) {
    let findings = &mut draft.plan.findings;
    let at = findings.iter().position(|finding| finding.severity == Severity::Info).unwrap_or(findings.len());
    findings
        .insert(at, Finding::new(Severity::Info, Code::UpdateWay, draft.plan.group.to_string(), message).hint(hint));
}
