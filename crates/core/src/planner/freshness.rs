//! Detects a stale plan, by comparing it with a new plan for the same goal, and describes the first difference.

use crate::finding::Severity;
use crate::plan::{Plan, PlanKind, Step, StepAction, TaskForecast, Values, identity, risks};
use crate::reference::{digest_of, short};
use crate::text::sanitize::clean;
use crate::world::World;

/// Explains in one clause why the plan `old` is stale, for example "another tool edited web". `new` is a fresh plan for
/// the same goal. Returns `None` if `old` is still valid.
pub fn moved(old: &Plan, new: &Plan, world: &World) -> Option<String> {
    if old.id == new.id || id_as_update(old).is_some_and(|id| id == new.id) {
        return old.steps.iter().zip(&new.steps).find_map(|(step, now)| also_stopped(step, now));
    }
    if old.parent != new.parent {
        let newest = world.history(&new.group).newest();
        return Some(newest.map_or("the change history is different now".to_owned(), |entry| {
            format!("change {} by {} is newer than the plan", entry.ticket.name(), clean(&entry.ticket.labels.by))
        }));
    }
    for step in &old.steps {
        // A node can have two steps (a pause and a drain), which differ in their edits.
        let is_same = |other: &&Step| other.target() == step.target();
        let exact = new.steps.iter().filter(is_same).find(|other| other.edits() == step.edits());
        let Some(now) = exact.or_else(|| new.steps.iter().find(is_same)) else {
            let there = world.object(step.target()).is_some();
            let what = if there { "no longer needs a change" } else { "no longer exists" };
            return Some(format!("{} {what}", clean(&step.name)));
        };
        if let Some(what) = step_difference(step, now, new) {
            return Some(what);
        }
    }
    if new.steps.len() > old.steps.len() {
        return Some("the plan now affects more services".to_owned());
    }
    let same = old.pins_before == new.pins_before;
    Some(if same { "the plan changed".to_owned() } else { "the pins have changed".to_owned() })
}

/// Returns the id that a saved pin or redeploy plan would have if its rollback steps were labelled as updates. Returns
/// `None` if the plan has no rollback step.
///
/// Such a plan may call a step a rollback merely because the image ran before. The step has the same effect under
/// either label, so the label alone must not make the plan stale.
fn id_as_update(plan: &Plan) -> Option<String> {
    let is_misnamed = |step: &Step| step.action == StepAction::Rollback;
    if !matches!(plan.kind, PlanKind::Pin | PlanKind::Redeploy) || !plan.steps.iter().any(is_misnamed) {
        return None;
    }
    let mut plan = plan.clone();
    plan.steps.iter_mut().filter(|step| is_misnamed(step)).for_each(|step| step.action = StepAction::Update);
    Some(identity(&plan))
}

/// Compares a drain's original `step` with the same step in a fresh plan, `now`. Returns a message if the drain would
/// stop a service that the original step did not list.
///
/// Comparing plan ids is not enough, because the id ignores tasks that simply move to another node.
fn also_stopped(step: &Step, now: &Step) -> Option<String> {
    let is_named = |task: &TaskForecast| step.forecast().iter().any(|known| known.service_id == task.service_id);
    let stops = |task: &&TaskForecast| task.fate.stops() && !task.was_failing;
    let task = now.forecast().iter().filter(stops).find(|task| !is_named(task))?;
    Some(format!("{} {} would now also stop {}", node_edit(step), clean(&step.name), clean(&task.service)))
}

fn node_edit(step: &Step) -> &'static str {
    if step.labels_node() { "relabelling" } else { "draining" }
}

fn step_difference(step: &Step, now: &Step, new: &Plan) -> Option<String> {
    let name = clean(&step.name);
    let services = step.service().zip(now.service());
    if let Some((_, now)) = services.filter(|(then, now)| then.from != now.from) {
        return Some(format!("{name} now runs {}", clean(&short(&now.from.image))));
    }
    if now.action == StepAction::Blocked && step.action != StepAction::Blocked {
        let mut errors = new.findings.iter().filter(|finding| finding.severity == Severity::Error);
        let cause = errors.find(|finding| finding.services.is_empty() || finding.services.contains(&step.name));
        let cause = cause.map_or_default(|finding| format!(": {}", clean(&finding.message)));
        return Some(format!("{name} is now blocked{cause}"));
    }
    if let Some((_, now)) = services.filter(|(then, now)| then.to != now.to) {
        let to = digest_of(&now.to.image).map_or_else(|| now.to.image.clone(), |d| format!("@{}", d.short()));
        return Some(format!("the target image of {name} is now {}", clean(&to)));
    }
    if let (Some(Values { from: then, .. }), Some(Values { from: has, .. })) = (step.plain_values(), now.plain_values())
        && then != has
    {
        return Some(format!("{name} now has {has} instead of {then}"));
    }
    if now.spec() != step.spec() {
        return Some(format!("another tool edited {name}"));
    }
    if let Some(what) = also_stopped(step, now) {
        return Some(what);
    }
    if risks(now.forecast()) != risks(step.forecast()) {
        return Some(format!("{} {name} would now affect its tasks differently", node_edit(step)));
    }
    if now.image().map(|image| image.credentials) != step.image().map(|image| image.credentials) {
        return Some(format!("the registry credentials for {name} changed"));
    }
    let (before, now) = (step.action, now.action);
    (now != before).then(|| format!("the action for {name} is now “{}” instead of “{}”", now.label(), before.label()))
}
