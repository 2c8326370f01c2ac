//! Adds the notes that describe a step's side effects: restarts on each node, downtime, Docker's reaction to a failure,
//! registry credentials, the update order, and what a later rollback would do.

use std::collections::BTreeMap;
use std::time::Duration;

use super::runs_none;
use crate::finding::{Code, Finding};
use crate::history::{evidence, has_own_trouble};
use crate::image::registry::LookupError;
use crate::plan::{
    AllAtOnceCost, CredentialChoice, CredentialOrigin, CredentialPolicy, FailurePolicy, ImageStep, NoWayBack, Note,
    OrderEffect, Pace, PaceChoice, PaceMeans, PartChange, PlanKind, Step, StepAction, TargetDoubt, TaskImpact,
    UpdateOrderOption, forbids_start_first,
};
use crate::planner::check::planned_update::one_shot;
use crate::planner::conclusion::duration::{batches, estimate, monitor_period};
use crate::planner::goal::image::tasks_for;
use crate::planner::order::precautions::pull;
use crate::planner::task_match::matches_target;
use crate::planner::{Draft, Inputs};

use crate::reference::{ImageRef, digest_of};
use crate::swarm::{EditableFields, FailureAction, PORTS, Service, ServiceMode, Task, TaskState, member_of};

use crate::timeline::{RunVerdict, Workload};
use crate::world::World;

/// Adds notes and time estimates to the steps. `planned[i]` is true if step `i` was active before errors blocked any
/// steps.
pub(super) fn annotate(input: &Inputs<'_>, draft: &mut Draft<'_>, planned: &[bool]) {
    let unknown = super::duration::of_unknown_length(input, draft);
    let mut steps = std::mem::take(&mut draft.steps);
    let last = steps.iter().rposition(|step| step.action.is_active());
    let delays: Vec<Option<RolloutDelay>> = steps.iter().map(|step| delay_of(input, draft, step)).collect();
    let total = delays.iter().flatten().map(|delay| delay.least).fold(Duration::ZERO, Duration::saturating_add);
    let mut builds = BTreeMap::new();
    for (at, step) in steps.iter_mut().enumerate().filter(|(at, _)| planned[*at]) {
        note_effects(input, draft, step, step.action.is_active() && Some(at) != last);
        if !step.action.is_active() {
            continue;
        }
        step.add_notes(super::overwrites::notes(input, draft, step));
        if let Some(RolloutDelay { each, waits, least }) = delays[at] {
            let is_rollback = !input.spreads() && step.image().is_some_and(|image| image.pace.is_some());
            step.note(Note::Delay { is_rollback, each, waits, least, whole_change: total });
        }
        if let Some(image) = step.image_mut() {
            image.versions = super::builds::versions(input, draft, image);
        }
        if let Some(image) = step.image() {
            let goes_back = (input.is_rollback() && step.action == StepAction::Rollback) || input.restores_release();
            let notes = builds.entry((image.from.image.clone(), image.to.image.clone(), goes_back));
            step.add_notes(notes.or_insert_with(|| super::builds::notes(input, draft, image, goes_back)).clone());
        }
        let service = input.service(step).map(|service| draft.subject(service));
        step.seconds = (!unknown.contains(&step.name)).then(|| estimate(step, service, input.world).as_secs());
        step.monitor_seconds = monitor_period(step, service, input.world).map(|time| time.as_secs());
    }
    draft.steps = steps;
}

fn note_effects(input: &Inputs<'_>, draft: &Draft<'_>, step: &mut Step, others_follow: bool) {
    let is_rollback = input.is_rollback();
    let is_jump = |finding: &Finding| finding.is(Code::MajorJump) && finding.services.contains(&step.name);
    let jumps = step.action.is_active() && !is_rollback && draft.findings.iter().any(is_jump);
    let Some(image) = step.image_mut() else { return };
    image.changes_data = (jumps && !image.keeps_image()) || image.no_way_back == Some(NoWayBack::Data);
    let image = image.clone();
    let Some(service) = input.world.services.get(&image.service) else { return };
    // For a job or a periodic service, the step's row already describes the effect.
    if step.expects.workload != Workload::Server {
        return;
    }
    if step.via().is_none() {
        note_rollout(input, draft, step, &image, service);
        note_undo(input, step, service, others_follow);
    }
    if let Err(why) = pull(input, step, service) {
        step.note(Note::NotPulledFirst(why.to_string()));
    }
    if step.probe().is_some() && image.health_check == Some(false) && step.effect.restarts > 0 {
        step.note(Note::RequestsBeforeProbe);
    }
    // Stack files do not get this note, because a CI pipeline would print it on every deploy.
    if !is_rollback && step.canary().is_none() && !image.keeps_image() && !input.deploys_file() {
        step.add_notes(unchecked_risk(draft.subject(service), step.effect.restarts, image.health_check));
    }
    // Promoting a canary overwrites the previous spec, and tasks keep no copy of ports and service labels.
    let changes = image.rewrite.iter().flat_map(|rewrite| &rewrite.changes);
    let outer = changes.filter(|change| [PORTS, "/Labels"].contains(&change.key.path.as_str()));
    let lost = PartChange::join(outer);
    if step.canary().is_some() && !lost.is_empty() {
        step.note(Note::CanaryLosesParts(lost));
    }
    // A rollback is never undone automatically.
    if !is_rollback && others_follow && !step.is_job() && image.why_kept().is_some() && image.no_way_back.is_none() {
        step.note(Note::KeptAfterOthersFail { is_whole_spec: image.rewrite.is_some() });
    }
}

fn note_rollout(input: &Inputs<'_>, draft: &Draft<'_>, step: &mut Step, image: &ImageStep, service: &Service) {
    let Some(target) = draft.targets.get(&service.id) else { return };
    let subject = draft.subject(service);
    let tasks = &*tasks_for(input, service, image);
    let policy = if image.rewrite.is_some() { &subject.policy } else { &service.policy };
    let keeps_start_first = policy.start_first && !input.switches_to_stop_first(service);
    let by_policy = keeps_start_first || input.switches_to_start_first(service);
    let starts_first = image.pace.map_or(by_policy, |pace| pace.start_first);
    let effect = step.effect;
    step.note(tasks_note(input.world, subject, target, tasks, effect));
    if service.mode != ServiceMode::Replicated(0) && step.needs_settling() {
        step.note(downtime_note(input, service, target, starts_first));
    }
    let end = if effect.restarts > 0 { one_shot::forecast(subject, tasks, effect.restarts) } else { None };
    // The other tasks serve while the canary starts, and the canary serves while they restart.
    let is_split = step.canary().is_some_and(|canary| canary.tasks < effect.restarts);
    let stops_all = effect.stays == 0 && batches(&subject.policy, effect.restarts) == 1 && !starts_first && !is_split;
    // A cluster keeps serving while one member restarts. If it cannot, a separate finding reports that.
    let has_others = step.role().is_some() || step.labelled_members().any(|rule| rule.others().next().is_some());
    let serves_alone = !has_others && end.is_none() && !service.mode.is_job() && !is_down(input.world, service);
    if input.options.rollback.all_at_once
        && let Some(pace) = image.pace
    {
        step.note(Note::AllAtOnce(all_at_once_cost(input, service, pace, effect)));
    } else if stops_all && serves_alone {
        step.note(Note::Outage);
    } else if serves_alone && !starts_first && effect.restarts > 0 {
        step.note(Note::Rolling);
    }
    let way_back = Pace::toward(subject, service.policy.orders(), PaceChoice::default());
    if let Some(pace) = way_back
        && !pace.start_first
        && subject.policy.start_first
        && starts_first
        && serves_alone
        && batches(&pace.policy(&service.policy), effect.restarts) == 1
    {
        step.note(Note::StopFirstRollback);
    }
    if let Some(pace) = image.pace.filter(|pace| pace.by != PaceMeans::UpdatePolicy) {
        let skipped_delay = Some(service.policy.delay).filter(|own| *own > Duration::from_nanos(pace.delay));
        step.note(Note::Pace { by: pace.by, skipped_delay });
    }
    match end {
        Some(end) => step.note(end),
        // Docker's automatic rollback is turned off while a canary is held.
        None if step.canary().is_some() && service.policy.on_failure == FailureAction::Rollback => {}
        None => step.add_notes(failure_policy(subject, effect.restarts).map(Note::FailurePolicy)),
    }
    step.add_notes(order_effect(input, service, by_policy).map(Note::Order));
    step.add_notes(credentials_note(input, image));
}

/// True if the service serves no requests. A task in a crash loop does not count, because it only runs for a moment.
fn is_down(world: &World, service: &Service) -> bool {
    let has_lasting_task = || world.timeline(service).runs.iter().any(|run| run.is_running() && run.has_lasted);
    runs_none(world, service) || (has_own_trouble(world, service) && !has_lasting_task())
}

/// Adds a note that describes what is rolled back, if anything, when the step fails.
fn note_undo(input: &Inputs<'_>, step: &mut Step, service: &Service, others_follow: bool) {
    if input.is_rollback() {
        return step.note(Note::RollbackFailure { others_follow });
    }
    if let Some(why) = step.image().and_then(|image| image.no_way_back) {
        return step.note(Note::NoWayBack(why));
    }
    if step.is_job() {
        return step.note(Note::JobStays);
    }
    if step.expects.was_failing {
        return step.note(Note::AlreadyFailing);
    }
    let reruns_job = input.world.timeline(service).has_finished();
    let is_restart = input.kind == PlanKind::Redeploy && step.image().is_some_and(|image| image.from == image.to);
    if (step.rewrite().is_some() || is_restart) && !reruns_job {
        return step.note(Note::RestoresSpec);
    }
    let image = service.image();
    let past = evidence(input.world, service, image);
    let doubt = if past.has_failed() {
        Some(TargetDoubt::Failed)
    } else if past.verdict == RunVerdict::NotKnown {
        Some(TargetDoubt::NotKnownToRun)
    } else if digest_of(image).is_none() && !ImageRef::parse(image).is_ok_and(|image| image.is_id()) {
        Some(TargetDoubt::TagOnly)
    } else {
        None
    };
    step.note(Note::RollsBackTo { image: image.to_owned(), doubt, service: member_of(service), reruns_job });
    if Pace::of(service, PaceChoice::default()).is_some_and(|pace| pace.by != PaceMeans::UpdatePolicy) {
        step.note(Note::RollbackPolicy);
    }
}

fn all_at_once_cost(input: &Inputs<'_>, service: &Service, pace: Pace, effect: TaskImpact) -> AllAtOnceCost {
    let running = input.world.health(&service.id).map_or(0, |health| health.running);
    match (running.saturating_sub(effect.stays), effect.stays) {
        _ if !pace.all_at_once => AllAtOnceCost::RefusedForDatabase,
        (0, _) => AllAtOnceCost::Nothing,
        (going, _) if pace.start_first => AllAtOnceCost::Room(going),
        _ if is_down(input.world, service) => AllAtOnceCost::Nothing,
        (_, 0) => AllAtOnceCost::Outage,
        (_, stays) => AllAtOnceCost::FewerTasks { stays, running },
    }
}

/// Notes which tasks restart, and which stay because they already match the target.
fn tasks_note(world: &World, service: &Service, target: &EditableFields, all: &[Task], effect: TaskImpact) -> Note {
    if effect.restarts + effect.stays > 0 && runs_none(world, service) {
        return Note::StartsFromNone(effect.restarts);
    }
    let tasks = all.iter().filter(|task| task.desired == TaskState::Running);
    let (stay, go): (Vec<&Task>, Vec<&Task>) =
        tasks.partition(|task| task.state == TaskState::Running && matches_target(task, service, target));
    let hosts = |tasks: &[&Task]| {
        let nodes = tasks.iter().filter_map(|task| world.nodes.get(task.node.as_ref()?));
        let mut names: Vec<String> = nodes.map(|node| node.hostname.clone()).collect();
        names.sort_unstable();
        names.dedup();
        names
    };
    // Between two attempts of a crash loop, some tasks have no node. List no nodes then, because a partial list would
    // look complete.
    let restarting_on = if go.len() as u64 == effect.restarts { hosts(&go) } else { Vec::new() };
    Note::Restarts { effect, restarting_on, staying_on: hosts(&stay) }
}

fn downtime_note(input: &Inputs<'_>, service: &Service, target: &EditableFields, starts_first: bool) -> Note {
    if starts_first {
        return Note::StartFirst;
    }
    let image = ImageRef::parse(&target.image).ok();
    let pull_bytes = image.and_then(|image| input.facts.image_size(&image, image.digest.as_ref()?));
    if is_down(input.world, service) {
        return Note::StartsAfterPull { pull_bytes };
    }
    Note::TaskDowntime {
        stop: service.stop_grace,
        pull_bytes,
        last_start: input.world.task_log(&service.id).last_start.filter(|took| took.as_secs() > 0),
        is_only_task: service.mode == ServiceMode::Replicated(1),
    }
}

/// Describes the result of the update order (start-first or stop-first) that the operator asked for. `None` if the
/// service's policy is unaffected by the request.
fn order_effect(input: &Inputs<'_>, service: &Service, starts_first: bool) -> Option<OrderEffect> {
    match (input.options.replacing, service.policy.start_first) {
        // The rollback uses stop-first only temporarily, and the service keeps its policy.
        (UpdateOrderOption::StopFirst, true) if input.restores_release() || (starts_first && input.is_rollback()) => {
            None
        }
        (UpdateOrderOption::StopFirst, true) if starts_first => Some(OrderEffect::CannotClash),
        (UpdateOrderOption::StopFirst, true) => Some(OrderEffect::BecomesStopFirst {
            docker_rolls_back: service.policy.on_failure == FailureAction::Rollback,
        }),
        (UpdateOrderOption::StartFirst, false) => Some(match forbids_start_first(service) {
            Some(why) if !starts_first => OrderEffect::StartFirstRefused(why.to_string()),
            _ => OrderEffect::BecomesStartFirst,
        }),
        _ => None,
    }
}

fn credentials_note(input: &Inputs<'_>, step: &ImageStep) -> Option<Note> {
    let target = &step.to.image;
    let host = ImageRef::parse(target).ok()?.host;
    let has_login = input.facts.login(&host).known().copied().unwrap_or(false);
    let moves = ImageRef::parse(&step.from.image).is_ok_and(|from| from.host != host);
    let is_asked = input.options.sending == CredentialPolicy::Operator;
    let choice = match step.credentials {
        CredentialOrigin::Operator => CredentialChoice::Yours,
        CredentialOrigin::Previous => CredentialChoice::Previous,
        CredentialOrigin::Dropped => CredentialChoice::Dropped,
        CredentialOrigin::Stored if is_asked && !has_login => CredentialChoice::YouHaveNone,
        CredentialOrigin::Stored if input.is_rollback() => return None,
        CredentialOrigin::Stored if has_login => CredentialChoice::YoursUnused,
        CredentialOrigin::Stored if moves && input.facts.image(target).failed() != Some(&LookupError::ImageId) => {
            CredentialChoice::NoneKnown
        }
        CredentialOrigin::Stored => return None,
    };
    let is_usual = input.deploys_file() || (step.credentials == CredentialOrigin::Stored && !is_asked);
    Some(Note::Credentials { choice, host, is_usual })
}

fn delay_of(input: &Inputs<'_>, draft: &Draft<'_>, step: &Step) -> Option<RolloutDelay> {
    let service = draft.subject(input.world.services.get(&step.image()?.service)?);
    let policy = &service.policy;
    let batches = batches(policy, step.effect.restarts);
    // A change does not wait for the delay after the last batch. The monitor period ends early when a one-off service
    // exits.
    let waits = batches.saturating_sub(1);
    let is_one_shot = input.world.timeline(service).has_finished();
    let monitor = if is_one_shot { Duration::ZERO } else { policy.monitor };
    let least = policy.delay.saturating_mul(waits).saturating_add(monitor);
    let is_delayed = step.action.is_active() && batches > 0 && !policy.delay.is_zero();
    is_delayed.then_some(RolloutDelay { each: policy.delay, waits, least })
}

/// Describes how Docker reacts if an update that restarts `restarts` tasks fails. `None` for a job or a stopped
/// service.
fn failure_policy(service: &Service, restarts: u64) -> Option<FailurePolicy> {
    let tasks = match service.mode {
        ServiceMode::Replicated(0) | ServiceMode::ReplicatedJob(_) | ServiceMode::GlobalJob => return None,
        ServiceMode::Replicated(count) => count,
        _ => service.desired.unwrap_or(2).max(restarts),
    };
    Some(FailurePolicy {
        tasks,
        parallelism: service.policy.parallelism,
        action: service.policy.on_failure.clone(),
        is_default: !service.policy.explicit,
        lost: lost_unnoticed(service, restarts),
    })
}

/// Returns how many tasks a broken image can take down before Docker pauses or rolls back the update, if the service
/// has no health check. Returns `None` if no more than the first batch is at risk.
fn lost_unnoticed(service: &Service, restarts: u64) -> Option<u64> {
    let policy = &service.policy;
    // Docker stops the next task as soon as the new task runs, regardless of the monitor period (observed on Docker
    // Engine 20.10).
    let is_late = policy.parallelism > 0
        && restarts > policy.parallelism
        && policy.delay.is_zero()
        && service.health_start.is_none()
        && !policy.start_first
        && matches!(policy.on_failure, FailureAction::Pause | FailureAction::Rollback);
    is_late.then(|| (2 * policy.parallelism).min(restarts))
}

/// Returns a note if a broken image could replace several tasks because there is no health check. `health_check` is
/// `None` if it is unknown whether the image has a health check.
fn unchecked_risk(service: &Service, restarts: u64, health_check: Option<bool>) -> Option<Note> {
    if health_check == Some(true) || service.mode.is_job() {
        return None;
    }
    let lost = lost_unnoticed(service, restarts)?;
    Some(Note::NoHealthCheck { is_certain: health_check.is_some(), lost, restarts })
}

#[derive(Clone, Copy)]
struct RolloutDelay {
    /// The update delay after each batch of tasks.
    each: Duration,
    /// The number of update delays that the change waits for: one fewer than the number of batches.
    waits: u32,
    /// The minimum duration of the update, without the time to pull, stop or start tasks.
    least: Duration,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{Goal, PlanOptions, RedeployImage, Scope};
    use crate::planner::plan;
    use crate::sample;
    use crate::swarm::{GroupKey, UpdatePolicy};
    use crate::time::Time;
    use crate::world::{Observation, World};

    #[test]
    fn no_more_tasks_may_be_down_than_restart() {
        let policy = UpdatePolicy { parallelism: 1, on_failure: FailureAction::Pause, ..UpdatePolicy::default() };
        let service = Service { mode: ServiceMode::Replicated(3), policy, ..sample::service("web", "r/web:1") };
        for (restarts, expected) in [(3, Some(2)), (2, Some(2)), (1, None)] {
            assert_eq!(failure_policy(&service, restarts).unwrap().lost, expected, "{restarts}");
        }
    }

    #[test]
    fn the_time_of_a_start_has_no_wait_for_a_node_in_it() {
        let web = sample::service("web", "r/web:1");
        let mut world = World::default();
        world.apply(Observation::Services(vec![web.clone()]), sample::NOW);
        let goal =
            Goal::Redeploy { group: GroupKey::of(&web), scope: Scope::Group, by: RedeployImage::Same, spreads: false };
        let mut away = |state, seconds_ago| {
            let created = Some(Time(sample::NOW.0 - 600_000));
            let task = Task { created, ..sample::task("1", &web, "a", state, seconds_ago) };
            world.apply(Observation::Running { of: None, tasks: vec![task] }, sample::NOW);
            let facts = sample::unanswered(&["r/web:1"]);
            let step = plan(&goal, &PlanOptions::default(), &world, &facts, sample::NOW).plan.steps.remove(0);
            step.notes.into_iter().find(|note| note.code == "task-downtime").map_or_default(|note| note.text)
        };
        // The task may have been pending for most of the ten minutes since its creation.
        assert_eq!(away(TaskState::Running, 5), "downtime: up to 10s to stop, then a pull if not cached, then startup");
        away(TaskState::Starting, 42);
        assert!(away(TaskState::Running, 5).ends_with("then startup (37s last time)"));
    }
}
