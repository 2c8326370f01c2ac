//! The suspects that a service's own spec and tasks show: its deploy, and what its tasks lack.

use std::time::Duration;

use super::suspect::{Cause, DeployRecord, Suspect, Weight};
use super::trouble::{AT_ONCE, Trouble, VERY_RECENT};
use crate::swarm::postmortem::Topic;
use crate::swarm::reason::{Reason, missing_bind_source, reports_full_disk, reports_out_of_memory};
use crate::swarm::{HealthState, Task, TaskState};
use crate::time::Time;
use crate::timeline::limits::{SETTLED, UNATTENDED};

pub(super) fn find<'a>(trouble: &Trouble<'a>) -> Vec<Suspect<'a>> {
    let Trouble { world, service, health, .. } = *trouble;
    let mut found = Vec::new();
    let mut add = |weight, cause| found.push(Suspect { weight, cause });
    if matches!(health.state, HealthState::NodeDown | HealthState::Pending | HealthState::Paused)
        || (health.state.is_trouble()
            && world.tasks(&service.id).iter().any(|task| {
                task.was_evicted() && trouble.failures.first().is_none_or(|failed| failed.since < task.since)
            }))
    {
        let is_unplaced =
            world.tasks(&service.id).iter().any(|task| task.is_unplaced() && task.desired <= TaskState::Complete);
        if is_unplaced || health.state == HealthState::NodeDown {
            for node in health.left.iter().filter_map(|id| world.nodes.get(id)) {
                add(Weight::BehindTheProof, Cause::NodeAway(node));
            }
        }
        if is_unplaced || (!world.nodes.is_empty() && !world.candidates(service).iter().any(|node| node.takes_tasks()))
        {
            add(Weight::Proven, Cause::Placement);
        }
    }
    if let Some(attempts) = health.gave_up {
        add(Weight::GaveUp, Cause::RestartsUsedUp(attempts));
    }
    let resource = trouble.failures.first().and_then(|task| resource(trouble, task));
    let lacks_memory =
        matches!(resource, Some(Suspect { cause: Cause::Memory { .. }, weight }) if weight > Weight::Faint);
    found.extend(resource);
    found.extend(deploy(trouble, lacks_memory));
    found
}

fn resource<'a>(trouble: &Trouble<'a>, task: &'a Task) -> Option<Suspect<'a>> {
    let (error, postmortem) = (task.error.as_str(), trouble.postmortem());
    let was_out_of_memory = postmortem.and_then(|found| found.was_out_of_memory);
    let (weight, cause) = if reports_full_disk(error) {
        (Weight::Proven, Cause::Disk { is_certain: true })
    } else if let Some(path) = missing_bind_source(error) {
        (Weight::Proven, Cause::BindSource(path))
    } else if let Some(volume) = postmortem.and_then(|found| found.stale_volume.as_ref()) {
        (if task.exited_with_error() { Weight::Plausible } else { Weight::Proven }, Cause::Volume(volume))
    } else if task.lacked_its_image() {
        (Weight::Proven, Cause::Image)
    } else if task.reason() == Reason::PortTaken {
        (Weight::Proven, Cause::Port)
    } else if was_out_of_memory == Some(true) {
        (Weight::Proven, Cause::Memory { is_certain: true })
    } else if trouble.topic() == Topic::Memory || reports_out_of_memory(error) {
        (Weight::Named, Cause::Memory { is_certain: false })
    } else if trouble.topic() == Topic::Disk {
        (Weight::Named, Cause::Disk { is_certain: false })
    } else if task.exit_code == Some(137) && !task.was_unhealthy() {
        // The engine sometimes misses that the kernel killed a container which had only just started.
        let weight = match (trouble.service.memory_limit, was_out_of_memory) {
            (Some(_), Some(_)) if trouble.failures.len() == 1 => return None,
            (Some(_), _) => Weight::Named,
            (None, None) => Weight::Faint,
            (None, Some(_)) => return None,
        };
        (weight, Cause::Memory { is_certain: false })
    } else {
        return None;
    };
    Some(Suspect { weight, cause })
}

fn deploy<'a>(trouble: &Trouble<'a>, lacks_memory: bool) -> Option<Suspect<'a>> {
    if trouble.is_replaced && !trouble.is_taken_back {
        return Some(Suspect { weight: Weight::LastDeploy, cause: Cause::EarlierRevision(trouble.deploy.clone()?) });
    }
    let Some(deploy) = trouble.deploy.clone().filter(|deploy| trouble.is_after(deploy.at)) else {
        if !trouble.survivors().is_empty() {
            return None;
        }
        let is_known =
            failed_from_the_start(trouble) && record(trouble, trouble.service.created?) == DeployRecord::FailedAtOnce;
        let weight = if is_known { Weight::LastDeploy } else { Weight::Remote };
        let is_possible = is_known || (!trouble.failures.is_empty() && trouble.may_never_have_worked());
        return is_possible.then_some(Suspect { weight, cause: Cause::FirstDeploy { is_known } });
    };
    let record = if trouble.failed_before_deploy() { DeployRecord::FailedBefore } else { record(trouble, deploy.at) };
    let is_recent = trouble.began.since(deploy.at) <= UNATTENDED;
    let mut edited = deploy.edits.iter().flat_map(|edit| &edit.names);
    let is_named = trouble.last_words().is_some_and(|words| edited.any(|name| words.variables.contains(name)));
    let leaks = lacks_memory && !deploy.edits.iter().any(|edit| edit.path.contains("/Resources"));
    let weight = match record {
        DeployRecord::RanWell(_) | DeployRecord::PassedMonitor | DeployRecord::Forgotten if !is_recent => {
            Weight::Remote
        }
        DeployRecord::RanWell(_) if leaks && trouble.failures.len() == 1 => Weight::BehindTheProof,
        DeployRecord::RanWell(_) => Weight::Faint,
        DeployRecord::FailedBefore => Weight::LastDeploy,
        _ if leaks => Weight::BehindTheProof,
        DeployRecord::FailedAtOnce if is_named => Weight::NamedEdit,
        DeployRecord::PassedMonitor | DeployRecord::Forgotten if is_named => Weight::BeganWithIt,
        DeployRecord::PassedMonitor if trouble.began.since(deploy.at) <= VERY_RECENT => Weight::Faint,
        DeployRecord::PassedMonitor => Weight::Remote,
        DeployRecord::Forgotten => Weight::LastDeploy,
        // So few tasks may have lived equally long by chance.
        DeployRecord::Wears(_) if trouble.health.gave_up.is_some() => Weight::Plausible,
        DeployRecord::FailedAtOnce | DeployRecord::Wears(_) => Weight::BeganWithIt,
    };
    Some(Suspect { weight, cause: Cause::Deploy(deploy, record) })
}

/// Returns whether the first task that failed did so at its start, or no later than its successors do.
fn failed_from_the_start(trouble: &Trouble<'_>) -> bool {
    let Some(first) = trouble.failures.last() else { return false };
    if first.since > Some(trouble.began) {
        // The engine has forgotten the first one, of which only the end was seen.
        return trouble
            .service
            .created
            .is_some_and(|created| trouble.began.since(created) < SETTLED.max(first.lifetime()));
    }
    let is_alike =
        |next: &&Task| next.id != first.id && next.series() == first.series() && first.lifetime() <= next.lifetime();
    trouble.run_of(first).is_some_and(|run| run.never_came_up)
        || first.lifetime() < SETTLED
        || trouble.failures.iter().any(is_alike)
}

fn record(trouble: &Trouble<'_>, deployed: Time) -> DeployRecord {
    let (service, quiet) = (trouble.service, trouble.quiet_time(deployed));
    let is_of_deploy = |task: &&Task| task.created.is_some_and(|created| created.since(deployed) < AT_ONCE);
    if quiet < AT_ONCE
        || trouble.is_taken_back
        || trouble
            .failures
            .last()
            .is_some_and(|first| trouble.run_of(first).is_some_and(|run| run.never_came_up) && is_of_deploy(first))
    {
        return DeployRecord::FailedAtOnce;
    }
    // A slow leak's earlier failures are older than the present trouble.
    let slot = trouble.failures.first().map(|task| task.series());
    let ended = trouble.world.tasks(&service.id).iter().filter(|task| Some(task.series()) == slot && task.failed());
    let lives: Vec<Duration> = ended.filter(|task| service.is_revision_of(task)).map(Task::lifetime).collect();
    if let (Some(shortest), Some(longest), [_, _, ..]) = (lives.iter().min(), lives.iter().max(), &lives[..])
        && *longest < 2 * *shortest
        && *shortest >= AT_ONCE
        && quiet <= lives.iter().sum()
    {
        return DeployRecord::Wears(*shortest);
    }
    if !trouble.is_start_forgotten {
        DeployRecord::RanWell(quiet)
    } else if trouble.passed_monitor() {
        DeployRecord::PassedMonitor
    } else {
        DeployRecord::Forgotten
    }
}
