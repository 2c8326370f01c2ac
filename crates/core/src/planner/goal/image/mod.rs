//! Builds the step that gives a service an image, for any goal: its spec edits, registry credentials, pace and effect
//! on tasks. Start at `push_step`.
//!
//! The *pace* is how fast, and in which order, a rollback replaces tasks. `earlier_orders` finds the update order that
//! an earlier image had. `builds` identifies the running build of an image without a digest, `rebuilt` handles images
//! that were rebuilt on their node, and `leftover_hold` cleans up after an abandoned canary.

pub(super) mod builds;
mod earlier_orders;
pub(super) mod leftover_hold;
pub(super) mod rebuilt;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use crate::history::external_deploy_detection::workload_queries;
use crate::history::landings;
use crate::image::registry::FactQuery;
use crate::plan::StepParts;
use crate::plan::{
    CandidateNode, CredentialOrigin, CredentialPolicy, ImageStep, Note, Pace, PaceChoice, PlanKind, Step, StepAction,
    StepKind, TaskImpact, UpdateOrderOption, edits, forbids_start_first, has_start_first, with_order,
};
use crate::planner::goal::image::leftover_hold::without_leftover_hold;
use crate::planner::task_match::matches_beside_platforms;
use crate::planner::task_match::matches_target;
use crate::planner::{Draft, Inputs, check};
use crate::reference::ImageRef;
use crate::swarm::{
    EditableFields, FailureAction, PORTS, Service, ServiceMode, SpecDifference, Task, TaskState, UPDATE_POLICY,
    UntouchedHash,
};

/// Adds a step that keeps the service's current image, so that the plan can show the reasons in `why`.
pub(super) fn keep(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, action: StepAction, why: Vec<Note>) {
    push_step(input, draft, service, &service.editable_fields, action, why, None);
}

/// Adds a step that updates a service to `target`. At first the step's only notes are `reasons`. The other notes, and
/// the findings about nodes and policies, are added once all steps are known.
pub(crate) fn push_step(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    target: &EditableFields,
    action: StepAction,
    reasons: Vec<Note>,
    chosen: Option<ChosenParts>,
) {
    let (parts, mut result) = chosen.map(|chosen| (Box::new(chosen.parts), chosen.result)).unzip();
    let freed = if action.is_active() { without_leftover_hold(input, draft, service, target) } else { None };
    let target = freed.as_ref().map_or(target, |(target, _)| target);
    if let Some((_, policy)) = &freed {
        result.get_or_insert_with(|| service.clone()).policy = policy.clone();
    }
    let moves = !edits(&service.editable_fields, target).is_empty()
        || parts.as_ref().is_some_and(|parts| parts.restore.is_some());
    let action = if !moves && action != StepAction::Blocked { StepAction::None } else { action };
    let replaced = if action.is_active() { with_update_order(input, service, target) } else { target.clone() };
    let credentials =
        if action.is_active() { credentials(input, draft, service, &target.image) } else { CredentialOrigin::Stored };
    let lands = if action == StepAction::None { Vec::new() } else { lands(input, draft, service, &target.image) };
    draft.wants.extend(workload_queries(input.world, service));
    let mut image = ImageStep { credentials, lands, parts, ..super::image_step(input, service, &replaced) };
    for edit in image.edits.iter_mut().filter(|edit| edit.path == UPDATE_POLICY) {
        // A rollback keeps this edit. It replaces tasks too, and would otherwise cause the clash that the edit
        // prevents.
        edit.kept = input.switches_to_stop_first(service) || freed.is_some();
    }

    if action == StepAction::Rollback {
        image.pace = pace(input, draft, service, target, &image);
    } else if action.is_active() && input.spreads() && service.policy.start_first {
        image.pace = Some(Pace::spreading(service));
    }
    if let Some(pace) = image.pace {
        let result = result.get_or_insert_with(|| service.clone());
        result.policy = pace.policy(&result.policy);
    }
    draft.projected.extend(result.map(|result| (service.id.clone(), result)));
    let subject = draft.subject(service);
    image.engine_rolls_back = subject.policy.on_failure == FailureAction::Rollback;
    let effect = if action == StepAction::None {
        TaskImpact::default()
    } else {
        effect(subject, target, &tasks_for(input, service, &image))
    };
    if action.is_active() && effect.stays > 0 {
        // Only the task history shows whether the tasks also match the rest of the service's spec.
        draft.want_history(input, service);
    }
    draft.targets.insert(service.id.clone(), target.clone());
    let mut step = Step { effect, ..super::service_step(input.world, service, action, StepKind::Image(image)) };
    step.add_notes(reasons);
    draft.steps.push(step);
}

/// Returns the service's tasks, for predicting which of them a step keeps. Docker replaces any task whose published
/// ports differ from the step's result, so such a task is marked as having a different template.
pub(crate) fn tasks_for<'a>(input: &Inputs<'a>, service: &Service, step: &ImageStep) -> Cow<'a, [Task]> {
    let tasks = input.world.tasks(&service.id);
    if !service.previous_differs.iter().any(|part| part.path == PORTS) {
        return tasks.into();
    }
    let restores_ports = step.parts.iter().flat_map(|parts| parts.others(true)).any(|part| part.key.path == PORTS);
    let other = Arc::new(UntouchedHash(PORTS.to_owned()));
    let mut tasks = tasks.to_vec();
    for task in tasks.iter_mut().filter(|task| (task.created < service.last_update()) != restores_ports) {
        task.rest = Some(Arc::clone(&other));
    }
    tasks.into()
}

fn pace(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    target: &EditableFields,
    step: &ImageStep,
) -> Option<Pace> {
    let start_first = match input.options.replacing {
        UpdateOrderOption::StartFirst if forbids_start_first(service).is_none() => Some(true),
        UpdateOrderOption::StopFirst => Some(false),
        _ if can_free_stalled_update(input, service) => Some(false),
        _ => None,
    };
    let choice = PaceChoice { all_at_once: input.options.rollback.all_at_once, start_first };
    // A one-off service that has finished has no tasks to replace.
    if input.world.timeline(service).has_finished() {
        return None;
    }
    let pace = Pace::toward(
        service,
        earlier_orders::earlier_orders(input.world, input.group, service, &target.image),
        choice,
    )?;
    // Docker's own rollback waits a minute for a task that has no node. See `Task::AWAITED_STOP`.
    let is_slow = input.world.tasks(&service.id).iter().any(Task::waits_for_node);
    // Docker's own rollback restores the registry credentials of the previous spec, which matters unless the image
    // needs none.
    let mut keeps_login = || match (step.credentials, ImageRef::parse(&target.image)) {
        (CredentialOrigin::Previous, _) => true,
        (CredentialOrigin::Stored, Ok(image)) => {
            !draft.has_login(input, &image.host)
                && (step.keeps_image() || input.facts.image(&image.text).known().is_some())
        }
        _ => false,
    };
    Some(pace.with_means(service, || {
        !is_slow && !service.may_act_on_failure() && is_previous_spec(service, target, step) && keeps_login()
    }))
}

/// True if a start-first update is stuck because no node has room, and a stop-first rollback can make room while other
/// tasks keep serving.
fn can_free_stalled_update(input: &Inputs<'_>, service: &Service) -> bool {
    let running = input.world.running_tasks(&service.id).count() as u64;
    let keeps_serving = (1..running).contains(&service.policy.rollback.parallelism);
    service.policy.start_first && keeps_serving && input.world.tasks(&service.id).iter().any(Task::waits_for_node)
}

/// Returns the nodes on which the service's new tasks may run. Empty until the service's task history is known.
fn lands(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, image: &str) -> Vec<CandidateNode> {
    if !input.world.knows_history(&service.id) {
        return Vec::new();
    }
    // Indexing the locations of all images costs about as much as looking up ten images one by one.
    let nodes = if draft.steps.len() < 10 {
        landings(input.world, input.group, service, image)
    } else {
        let image_places = input.image_places.get_or_init(|| crate::history::ImagePlaces::of(input.world, input.group));
        image_places.landings(input.world, service, image)
    };
    if image != service.image() && nodes.iter().any(|node| node.until.is_some() && node.node == input.world.engine.host)
    {
        draft.want(input, FactQuery::Local(image.to_owned()));
    }
    check::local_images::confirmed(nodes, input.world, input.facts, image)
}

/// Returns `target` with the update order (start-first or stop-first) that the service should have after the step.
fn with_update_order(input: &Inputs<'_>, service: &Service, target: &EditableFields) -> EditableFields {
    if input.switches_to_start_first(service) {
        return with_order(target, "start-first");
    }
    // Do not restore an earlier start-first policy if two tasks of the service must not run at once.
    let clashes = has_start_first(target) == Some(true) && forbids_start_first(service).is_some();
    let own = if input.world.has_leftover_hold(service) { target } else { &service.editable_fields };
    let present = EditableFields { update: own.update.clone(), ..target.clone() };
    match input.switches_to_stop_first(service) {
        true => with_order(&present, "stop-first"),
        false if clashes => present,
        false => target.clone(),
    }
}

/// Chooses the registry credentials for an update to `target`: the operator's, the previous spec's, or those stored
/// with the service.
pub(crate) fn credentials(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    target: &str,
) -> CredentialOrigin {
    let (Ok(from), Ok(to)) = (ImageRef::parse(service.image()), ImageRef::parse(target)) else {
        return CredentialOrigin::Stored;
    };
    let moves = from.host != to.host;
    let previous = service.previous.as_ref().and_then(|previous| ImageRef::parse(&previous.image).ok());
    match (input.options.sending, input.kind) {
        (CredentialPolicy::Operator, _) if draft.has_login(input, &to.host) => CredentialOrigin::Operator,
        // A rollback never needs the operator's credentials, because Docker keeps those of the previous spec.
        (_, PlanKind::Rollback) if moves && previous.is_some_and(|previous| previous.host == to.host) => {
            CredentialOrigin::Previous
        }
        (CredentialPolicy::Auto, PlanKind::Pin | PlanKind::Redeploy) => {
            let has_login = draft.has_login(input, &to.host);
            if moves { for_new_registry(input, draft, &from, &to, has_login) } else { CredentialOrigin::Stored }
        }
        _ => CredentialOrigin::Stored,
    }
}

/// Chooses the credentials for a service that moves to another registry. A public image needs none. The credentials of
/// a private image must not stay, because the nodes would present them to the new registry, which would refuse them.
fn for_new_registry(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    from: &ImageRef,
    to: &ImageRef,
    has_login: bool,
) -> CredentialOrigin {
    let mut is_public = |image: &ImageRef| {
        let query = FactQuery::Public(image.text.clone());
        let answer = input.facts.exists(&query).known().copied();
        draft.want(input, query);
        answer
    };
    if is_public(to) != Some(true) {
        if has_login { CredentialOrigin::Operator } else { CredentialOrigin::Stored }
    } else if is_public(from) == Some(false) {
        CredentialOrigin::Dropped
    } else {
        CredentialOrigin::Stored
    }
}

/// True if the step's result is exactly the service's previous spec, so that Docker's own rollback would have the same
/// effect.
fn is_previous_spec(service: &Service, target: &EditableFields, step: &ImageStep) -> bool {
    let Some(previous) = &service.previous else { return false };
    let text = service.compared.as_ref().map_or(&service.template, |specs| &specs.previous.text);
    let taken = |path: &str| {
        let parts = step.parts.iter().flat_map(|parts| parts.others(true));
        parts.filter(|part| part.key.path == path).count()
    };
    let is_restored = |part: &SpecDifference| part.is_in_template() || taken(&part.path) >= part.names.len().max(1);
    (&previous.image, &previous.platforms.value, previous.force_count())
        == (&target.image, &target.platforms.value, target.force_count())
        && step.restore().map_or(Some(&service.template), |restore| restore.to.copy.text.as_ref()) == Some(text)
        && service.previous_differs.iter().all(is_restored)
        && step.edits.iter().all(|edit| edit.path != UPDATE_POLICY)
}

/// Counts the tasks that an update to `target` restarts and keeps. A task is kept if it is running and already matches
/// the target.
pub(crate) fn effect(service: &Service, target: &EditableFields, tasks: &[Task]) -> TaskImpact {
    let wanted: Vec<_> = tasks.iter().filter(|task| task.desired == TaskState::Running).collect();
    let count = match service.mode {
        ServiceMode::Replicated(replicas) => replicas,
        // Docker's count of desired tasks omits the tasks of a global service that are waiting to restart.
        ServiceMode::Global => {
            let nodes: BTreeSet<_> =
                tasks.iter().filter(|task| task.desired <= TaskState::Running).map(|task| &task.node).collect();
            service.desired.unwrap_or(0).max(nodes.len() as u64)
        }
        _ => service.desired.unwrap_or(wanted.len() as u64),
    };
    let running = wanted.iter().filter(|task| task.state == TaskState::Running);
    let (stay, go): (Vec<&Task>, Vec<&Task>) = running.partition(|task| matches_target(task, service, target));
    let stays = stay.len() as u64;
    TaskImpact {
        restarts: count.saturating_sub(stays),
        stays,
        // The engine may keep a task that differs only by its platforms.
        may_keep: go.iter().any(|task| matches_beside_platforms(task, service, target)),
        ..TaskImpact::default()
    }
}

/// The settings that a rollback restores, for a service that differs from its target in more than the image.
pub(crate) struct ChosenParts {
    pub parts: StepParts,
    /// The image, platforms and force-update counter that the service has after the rollback.
    pub editable_fields: EditableFields,
    /// The service as it is after the rollback. Only the fields that checks and notes read are updated.
    pub result: Service,
}
