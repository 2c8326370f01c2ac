//! The rules about a service's own spec and tasks: its deploy, its nodes, and what its tasks lack.

use super::suspect::{Cause, Link, Objection, Suspect};
use super::trouble::{AT_ONCE, Trouble};
use crate::swarm::postmortem::Topic;
use crate::swarm::reason::{Reason, missing_bind_source, reports_full_disk, reports_out_of_memory};
use crate::swarm::{HealthState, TaskState};
use crate::time::Time;
use crate::timeline::RunState;
use crate::timeline::limits::{LONGEST_PULL, SETTLED, UNATTENDED};

pub(super) fn find<'a>(trouble: &Trouble<'a>) -> Vec<Suspect<'a>> {
    if trouble.health.repeats() {
        return vec![Suspect::new(Cause::RepeatedJob, Link::Proven)];
    }
    let mut found = placement(trouble);
    found.extend(
        trouble.health.gave_up.map(|attempts| Suspect::new(Cause::RestartsUsedUp(attempts), Link::KeepsItDown)),
    );
    found.extend(resource(trouble));
    let memory = found.iter().find(|suspect| matches!(suspect.cause, Cause::Memory)).and_then(|suspect| suspect.link);
    found.extend(deploy(trouble, memory));
    found
}

fn placement<'a>(trouble: &Trouble<'a>) -> Vec<Suspect<'a>> {
    let Trouble { world, service, health, .. } = *trouble;
    let tasks = world.tasks(&service.id);
    let last_failure = trouble.failures.first().and_then(|task| task.since);
    let was_evicted =
        health.state.is_trouble() && tasks.iter().any(|task| task.was_evicted() && last_failure < task.since);
    let mut found = Vec::new();
    if !was_evicted && !matches!(health.state, HealthState::NodeDown | HealthState::Pending | HealthState::Paused) {
        return found;
    }
    let is_unplaced = tasks.iter().any(|task| task.is_unplaced() && task.desired <= TaskState::Complete);
    if is_unplaced || health.state == HealthState::NodeDown {
        let left = health.left.iter().filter_map(|id| world.nodes.get(id));
        found.extend(left.map(|node| Suspect::new(Cause::NodeAway(node), Link::ExplainsEngineError)));
    }
    // The engine counts any end of a new task as a failure, also for a drain.
    let message = service.update.as_ref().filter(|_| service.is_rollout_paused()).map_or("", |update| &update.message);
    let left = trouble
        .timeline
        .runs
        .iter()
        .find(|run| message.contains(&run.task.id) && !run.has_failed() && run.state != RunState::Completed);
    let node = left.and_then(|run| world.nodes.get(run.task.node.as_ref()?));
    found.extend(node.map(|node| Suspect::new(Cause::PausedBy(node), Link::KeepsItDown)));
    if is_unplaced || (!world.nodes.is_empty() && !world.candidates(service).iter().any(|node| node.takes_tasks())) {
        found.push(Suspect::new(Cause::Placement, Link::Proven));
    }
    found
}

fn resource<'a>(trouble: &Trouble<'a>) -> Option<Suspect<'a>> {
    let task = *trouble.failures.first()?;
    let postmortem = trouble.postmortem();
    let was_out_of_memory = postmortem.and_then(|found| found.was_out_of_memory);
    // The engine sometimes misses that the kernel killed a container which had only just started.
    let hit_its_limit = task.exit_code == Some(137)
        && !task.was_unhealthy()
        && trouble.service.memory_limit.is_some()
        && (was_out_of_memory.is_none() || trouble.run_of(task).is_some_and(|run| run.uptime.at_most < SETTLED));
    let stale_volume = postmortem.and_then(|found| found.stale_volume.as_ref()).filter(|_| !task.exited_with_error());
    let (cause, link) = match task.reason() {
        _ if reports_full_disk(&task.error) => (Cause::Disk, Link::Proven),
        _ if let Some(path) = missing_bind_source(&task.error) => (Cause::BindSource(path), Link::Proven),
        _ if let Some(volume) = stale_volume => (Cause::Volume(volume), Link::Proven),
        _ if task.lacked_its_image() => (Cause::Image, Link::Proven),
        Reason::PortTaken => (Cause::Port, Link::Proven),
        _ if was_out_of_memory == Some(true) => (Cause::Memory, Link::Proven),
        _ if trouble.topic() == Topic::Disk => (Cause::Disk, Link::Named),
        _ if trouble.topic() == Topic::Memory || reports_out_of_memory(&task.error) || hit_its_limit => {
            (Cause::Memory, Link::Named)
        }
        _ => return None,
    };
    Some(Suspect::new(cause, link))
}

/// `memory` is what links the failures to a lack of memory.
fn deploy<'a>(trouble: &Trouble<'a>, memory: Option<Link>) -> Option<Suspect<'a>> {
    let Some(write) = trouble.deploy.clone() else {
        let is_linked = trouble.survivors().is_empty() && failed_from_first_task(trouble, trouble.service.created?);
        let objection = names_outside_host(trouble).then_some(Objection::OtherHost);
        return is_linked.then(|| Suspect { objection, ..Suspect::new(Cause::FirstDeploy, Link::FailedFromFirstTask) });
    };
    if trouble.is_replaced && !trouble.is_taken_back {
        return Some(Suspect::new(Cause::EarlierRevision, Link::EndedWithIt));
    }
    let mut edited = write.edits.iter().flat_map(|edit| &edit.names);
    let names_edit = trouble.last_words().is_some_and(|words| edited.any(|name| words.variables.contains(name)));
    let was_paused_by_failure = trouble.service.is_rollout_paused() && !trouble.failures.is_empty();
    let is_from_start = trouble.is_taken_back || was_paused_by_failure || failed_from_first_task(trouble, write.at);
    let is_recent = trouble.began.since(write.at) <= UNATTENDED;
    // A leak takes its time in each task, while too much data ends them at once.
    let leaks = memory.is_some() && write.images.is_some() && trouble.crash_times().any(|time| time >= AT_ONCE);
    let is_told = memory == Some(Link::Proven) || trouble.topic() == Topic::Memory;
    let link = if leaks && (is_from_start || (is_told && trouble.is_start_forgotten && is_recent)) {
        Some(Link::ExplainsEngineError)
    } else if names_edit && (is_from_start || is_recent) {
        Some(Link::NamedEdit)
    } else if is_from_start {
        Some(Link::FailedFromFirstTask)
    } else {
        (trouble.topic() == Topic::Defect && is_recent).then_some(Link::Defect)
    };
    let objection = if !trouble.is_after(write.at) || trouble.failed_before_deploy() {
        Some(Objection::TroubleIsOlder)
    } else if !is_from_start && !trouble.is_start_forgotten {
        Some(Objection::RanWell(trouble.quiet_time(write.at)))
    } else if !is_from_start && trouble.passed_monitor() {
        Some(Objection::PassedMonitor)
    } else if names_edit {
        None
    } else if !trouble.survivors().is_empty() {
        Some(Objection::WorksForOthers)
    } else {
        let is_elsewhere = names_outside_host(trouble) || (write.edits.is_empty() && may_be_cut_off(trouble));
        is_elsewhere.then_some(Objection::OtherHost)
    };
    Some(Suspect { cause: Cause::Deploy(write), link, objection })
}

/// Returns whether the trouble began no later after a write than its tasks crash now. The first of them also pulled the image.
fn failed_from_first_task(trouble: &Trouble<'_>, written: Time) -> bool {
    let Some(first) = trouble.failures.last() else {
        // A drain pauses a rollout too, and then all tasks run.
        return trouble.health.running < trouble.health.desired && trouble.began.since(written) < AT_ONCE;
    };
    let is_first = first.created.is_some_and(|created| created.since(written) < AT_ONCE);
    let later = trouble.crash_times().filter(|time| *time < LONGEST_PULL).max();
    (is_first && trouble.run_of(first).is_some_and(|run| run.never_came_up))
        || trouble.quiet_time(written) < later.map_or(AT_ONCE, |time| 2 * time + SETTLED)
}

fn names_outside_host(trouble: &Trouble<'_>) -> bool {
    trouble.last_words().is_some_and(|words| matches!(&words.addresses[..], [(_, host)] if host.contains('.')))
}

/// Returns whether its tasks get no answer from a service, and have tried from one node only. An image does not change that route.
fn may_be_cut_off(trouble: &Trouble<'_>) -> bool {
    trouble.topic() == Topic::Timeout && !trouble.named_services().is_empty() && trouble.failing_nodes().len() == 1
}
