//! Checks the conditions under which a service is updated: the available nodes, any rollout in progress, the update
//! policy, and the tool that owns the service.
//!
//! Start at `check`. `one_shot.rs` handles services whose tasks are meant to exit.

pub mod one_shot;

use std::collections::BTreeMap;

use crate::finding::{Code, Finding, FindingWithoutSubject, Severity};
use crate::planner::check::{ReplacementOrder, room};
use crate::reference::is_equivalent;
use crate::swarm::rollout_end::is_rollout_finished;
use crate::swarm::{
    Availability, COMPONENT, EditableFields, FailureAction, GroupKey, GroupKind, Node, NodeId, NodeLoads, NodeState,
    RestartCondition, STACK_IMAGE, Service, ServiceMode, Task, UpdateState, candidates, demanded_label,
    unsatisfiable_constraints,
};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::{Hint, quoted};
use crate::time::Time;
use crate::timeline::Timeline;
use crate::world::World;

/// One service's update, as the input to the checks of nodes and update policy.
pub(crate) struct PlannedUpdate<'a> {
    pub service: &'a Service,
    pub target: &'a EditableFields,
    pub order: ReplacementOrder,
    /// True if the update is a rollback.
    pub back: bool,
    /// True if the update replaces tasks, so that the scheduler places them again.
    pub restarts: bool,
    /// True if the plan replaces tasks at a different pace than the service's update policy specifies. The step's notes
    /// then describe the risks of that pace.
    pub has_own_pace: bool,
}

pub(crate) fn check(update: &PlannedUpdate<'_>, world: &World, loads: &NodeLoads<'_>) -> Vec<Finding> {
    let PlannedUpdate { service, target, order, back, restarts, has_own_pace } = *update;
    let tasks = world.tasks(&service.id);
    let found = [
        unplaceable(service, world.services.get(&service.id), &world.nodes),
        nodes(service, &world.candidates(service)),
        room::check(service, target, order, world, loads),
        reruns(service, tasks),
        if restarts && !has_own_pace { one_shot::rolls_back(service, tasks) } else { None },
        if restarts { exits(service, world) } else { None },
    ];
    let mut findings = Vec::new();
    for found in found.into_iter().flatten() {
        // During an incident a rollback must not need an acknowledgement.
        let severity = if back && found.severity == Severity::Warning { Severity::Info } else { found.severity };
        findings.push(FindingWithoutSubject { severity, ..found }.about(&[service], world));
    }
    if !has_own_pace && let Some(danger) = policy(service) {
        let severity = if back { Severity::Info } else { Severity::Warning };
        let finding = FindingWithoutSubject::new(severity, Code::DangerousPolicy, danger, "").about(&[service], world);
        findings.push(finding.service_hint(|name| {
            format!(
                "first run `docker service update --update-parallelism 1 --update-failure-action pause {}`",
                quoted(name)
            )
        }));
    }
    findings
}

/// Reports placement constraints that no node satisfies. Returns `None` if a node satisfies the constraints, or if no
/// nodes are known. `present` is the service before the plan is applied.
pub fn unplaceable(
    service: &Service,
    present: Option<&Service>,
    nodes: &BTreeMap<NodeId, Node>,
) -> Option<FindingWithoutSubject> {
    if nodes.is_empty() || !candidates(service, nodes.values()).is_empty() {
        return None;
    }
    let impossible = unsatisfiable_constraints(service, nodes);
    let named = match impossible.iter().map(|(constraint, _)| *constraint).collect::<Vec<_>>() {
        // Each constraint matches some node, but no node matches all of them.
        all if all.is_empty() => service.constraints.join(" and "),
        some => some.join(", "),
    };
    let spelled: Vec<_> = impossible.iter().filter_map(|(_, spelling)| spelling.as_ref()).collect();
    let hint = match spelled.as_slice() {
        [] => placement_remedy(service, present, &impossible),
        fitting => {
            let fitting = fitting.iter().map(|fitting| format!("`{fitting}`")).collect::<Vec<_>>().join(", ");
            format!("Docker compares constraints with the exact text that a node reports: write {fitting}")
        }
    };
    Some(FindingWithoutSubject::new(Severity::Error, Code::NoNodeFits, format!("no node satisfies {named}"), hint))
}

/// Returns a hint on how to make a service schedulable: remove or correct its constraints, or label a node.
fn placement_remedy(service: &Service, present: Option<&Service>, impossible: &[(&str, Option<String>)]) -> String {
    let unmet: Vec<String> = match impossible {
        [] => service.constraints.clone(),
        some => some.iter().map(|(constraint, _)| (*constraint).to_owned()).collect(),
    };
    // A constraint that this plan adds is not on the service yet, so it cannot be removed.
    let remedy = if present.is_some_and(|present| unmet.iter().all(|rule| present.constraints.contains(rule))) {
        let flags = unmet.iter().cloned().map(Flag::ConstraintRemove).collect();
        format!("remove the constraint: {}", Command::Set(service.name.clone(), flags))
    } else {
        "correct the constraint".to_owned()
    };
    let labels: Vec<String> = unmet.iter().filter_map(|constraint| demanded_label(constraint)).collect();
    if labels.is_empty() || impossible.iter().any(|(constraint, _)| demanded_label(constraint).is_none()) {
        return remedy;
    }
    format!("{remedy}; or label a node: {}", Command::LabelNode("NODE".to_owned(), labels))
}

/// Reports eligible nodes that accept no new tasks. On such a node, an update would stop the old task and never start
/// the new task.
///
/// The finding is an error if none of the `candidates` accepts tasks. If at least one candidate accepts tasks, a global
/// service gets a warning, and other services get no finding.
pub fn nodes(service: &Service, candidates: &[&Node]) -> Option<FindingWithoutSubject> {
    let global = matches!(service.mode, ServiceMode::Global | ServiceMode::GlobalJob);
    // A drained or down node runs no task of a global service, and gets the new spec when it returns.
    let has_others = candidates.iter().any(|node| node.takes_tasks());
    let is_left_out = |node: &Node| {
        global && (node.availability == Availability::Drain || (has_others && node.state == NodeState::Down))
    };
    let mut candidates: Vec<&Node> = candidates.iter().copied().filter(|node| !is_left_out(node)).collect();
    candidates.sort_by(|one, other| one.hostname.cmp(&other.hostname));
    let away: Vec<_> = candidates.iter().filter(|node| !node.takes_tasks()).collect();
    if away.is_empty() {
        return None;
    }
    let names: Vec<_> =
        away.iter().map(|node| format!("{} ({}, {})", node.hostname, node.state, node.availability)).collect();
    let severity = match (away.len() == candidates.len(), global) {
        (true, _) => Severity::Error,
        (false, true) => Severity::Warning,
        (false, false) => return None,
    };
    let verb = if names.len() == 1 { "accepts" } else { "accept" };
    let names = names.join(", ");
    let message = format!("{names} {verb} no new tasks: the old task would stop and the new one stay pending");
    let hint = match away.iter().find(|node| node.state == NodeState::Ready) {
        Some(node) => format!("make the node available first: {}", Command::ActivateNode(node.hostname.clone())),
        None => "bring the node back first: start its machine, or the Docker daemon on it".to_owned(),
    };
    Some(FindingWithoutSubject::new(severity, Code::NodeNotReady, message, hint))
}

pub(crate) fn rollout(service: &Service, tasks: &[Task], back: bool, now: Time) -> Option<FindingWithoutSubject> {
    let (what, hint) = match service.update.as_ref()?.state {
        _ if Timeline::of_tasks(service, tasks).is_paused_by_its_end() => return None,
        UpdateState::Updating if is_rollout_finished(service, tasks, now) => return None,
        UpdateState::Updating | UpdateState::RollbackStarted if back => ("is running", ""),
        UpdateState::Updating | UpdateState::RollbackStarted => {
            ("is running", "wait for the rollout to end, or continue: every task that differs is then replaced")
        }
        UpdateState::Paused | UpdateState::RollbackPaused => ("is paused", ""),
        _ => return None,
    };
    let message = format!("the service's last rollout {what}; this plan replaces it");
    let severity = if back { Severity::Info } else { Severity::Warning };
    Some(FindingWithoutSubject::new(severity, Code::RolloutActive, message, hint))
}

fn reruns(service: &Service, tasks: &[Task]) -> Option<FindingWithoutSubject> {
    if service.mode == ServiceMode::Replicated(0) {
        return None;
    }
    let message = if service.mode.is_job() {
        "the service is a job: this change runs it again from the start"
    } else if service.restart == RestartCondition::None {
        "the service has restart condition `none`: this change runs it again"
    } else if Timeline::of_tasks(service, tasks).has_finished() {
        "the service has completed: this change runs it again"
    } else {
        return None;
    };
    let hint = "leave the service out if it is not safe to run twice";
    Some(FindingWithoutSubject::new(Severity::Warning, Code::WillRunAgain, message, hint))
}

/// Warns if the service's tasks already keep exiting with code 0. If the new tasks do the same, the change counts as
/// failed.
fn exits(service: &Service, world: &World) -> Option<FindingWithoutSubject> {
    // Tasks that Docker did not replace exited only once, for example during a reboot.
    let crashes = world.health(&service.id).filter(|health| !health.is_left_down)?.crashes.as_ref()?;
    // A single exit may be intentional, for example to load a new configuration.
    if !crashes.is_without_failure() || crashes.count < 2 {
        return None;
    }
    let message = "the tasks keep exiting with code 0: if the new tasks do too, they count as failed";
    let hint = "if these exits are normal, add `--on-failure continue` to keep the new tasks";
    Some(FindingWithoutSubject::new(Severity::Warning, Code::KeepsExiting, message, hint))
}

fn policy(service: &Service) -> Option<&'static str> {
    if matches!(service.mode, ServiceMode::Replicated(0 | 1)) {
        None
    } else if service.policy.parallelism == 0 {
        Some("the update policy replaces all tasks at once (parallelism 0)")
    } else if service.policy.on_failure == FailureAction::Continue {
        Some("the update policy continues after failures: all tasks could go down (failure action continue)")
    } else {
        None
    }
}

/// Reports that `docker stack deploy` or the pgEdge control plane will restore its own image. The finding is
/// informational, so it needs no acknowledgement.
///
/// Returns `None` if the update keeps the current tag, or sets the tag from the stack file.
pub(crate) fn owner(group: &GroupKey, service: &Service, target: &EditableFields) -> Option<Finding> {
    let named = |text: &str| text.split('@').next().unwrap_or(text).to_owned();
    let is_target = |text: &str| is_equivalent(&named(text), &named(&target.image));
    let is_managed = service.label(COMPONENT).is_some() || service.label(STACK_IMAGE).is_some();
    if !is_managed || is_target(service.image()) || service.label(STACK_IMAGE).is_some_and(is_target) {
        return None;
    }
    let info = |message| Finding::new(Severity::Info, Code::WillBeOverwritten, group.to_string(), message);
    Some(match group.kind {
        GroupKind::Database => {
            info("the pgEdge control plane's next update may restore the image in the database spec")
                .hint(Hint::permanent_fix(&group.name) + " the `orchestrator_opts.swarm.image` for the database spec")
        }
        GroupKind::Stack => info("the next `docker stack deploy` may restore the stack file's image")
            .hint(Command::WriteStackFile(group.name.clone()) + " updates the file"),
        GroupKind::Service | GroupKind::Nodes => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::TaskState;
    use crate::world::Observation;

    #[test]
    fn only_an_image_that_the_stack_file_does_not_name_is_overwritten() {
        let mut service = sample::service("shop_web", "r/web:1@sha256:0a");
        service.labels.insert("com.docker.stack.namespace".into(), "shop".into());
        service.labels.insert(STACK_IMAGE.into(), "r/web:0".into());
        for (image, is_overwritten) in
            [("r/web:1", false), ("r/web:1@sha256:0b", false), ("r/web:0", false), ("r/web:2", true)]
        {
            let target = EditableFields { image: image.to_owned(), ..service.editable_fields.clone() };
            assert_eq!(owner(&GroupKey::of(&service), &service, &target).is_some(), is_overwritten, "{image}");
        }
    }

    #[test]
    fn no_plan_of_any_kind_starts_tasks_that_fit_nowhere() {
        let mut service = sample::service("pay_worker", "r/worker:1");
        service.constraints = vec!["node.labels.disk==nvme".to_owned()];
        let mut world = World::default();
        world.apply(Observation::Nodes(vec![sample::node("a")]), sample::NOW);
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        let (order, target) = (ReplacementOrder::StopFirst, &service.editable_fields);
        let update =
            PlannedUpdate { service: &service, target, order, back: true, restarts: true, has_own_pace: false };
        let found = check(&update, &world, &world.loads());
        let [finding] = &found[..] else { panic!("{found:?}") };
        assert_eq!((finding.severity, finding.is(Code::NoNodeFits)), (Severity::Error, true));
        let hint = &finding.hint;
        assert!(hint.contains("`pinnace set pay_worker --constraint-rm node.labels.disk==nvme`"), "{hint}");
        assert!(hint.contains("`pinnace node label NODE disk=nvme`"), "{hint}");
    }

    #[test]
    fn tasks_that_exit_before_the_change_too_are_named_in_its_plan() {
        let service = sample::service("cron", "r/cron:1");
        let found = |exit: i64, ends: &[i64]| {
            let state = if exit == 0 { TaskState::Complete } else { TaskState::Failed };
            let ended = ends.iter().map(|ago| crate::swarm::Task {
                desired: TaskState::Shutdown,
                exit_code: Some(exit),
                ..sample::task(&ago.to_string(), &service, "a", state.clone(), *ago)
            });
            let mut world = World::default();
            world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
            world.apply(Observation::Tasks { service: service.id.clone(), tasks: ended.collect() }, sample::NOW);
            let (order, target) = (ReplacementOrder::StopFirst, &service.editable_fields);
            let update =
                PlannedUpdate { service: &service, target, order, back: false, restarts: true, has_own_pace: false };
            let found = check(&update, &world, &world.loads());
            found.iter().any(|one| one.is(Code::KeepsExiting))
        };
        assert_eq!([found(0, &[20, 10]), found(0, &[10]), found(1, &[20, 10])], [true, false, false]);
    }
}
