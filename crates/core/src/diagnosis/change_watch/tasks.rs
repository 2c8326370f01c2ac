//! Checks whether the tasks of a watched service crash. Each step already judges the tasks of its own service, so this
//! module covers the time after the step, and the services that have no step.

use super::look::{Look, WatchVerdict, still_failing};
use super::scope::WatchedChange;
use crate::change::{Harm, NewsKind, Repair, RepairEnd, ServiceEffect};
use crate::diagnosis::cause::crash_error;
use crate::swarm::{HealthState, Service};
use crate::text::clean;
use crate::time::Time;
use crate::timeline::limits::SETTLED;
use crate::timeline::{Health, Run, Workload};
use crate::world::World;

/// Judges from a service's tasks whether a change has harmed the service. Returns `None` if the tasks show nothing to
/// report, in which case the service is judged by its log.
pub(super) fn judge(look: &Look<'_>) -> Option<WatchVerdict> {
    let Look { world, service, change, .. } = *look;
    let health = world.health(&service.id).filter(|health| health.workload == Workload::Server)?;
    if look.touched.is_none() && was_failing(world, service, change) {
        return earlier_trouble(look, health);
    }
    if !has_begun_to_crash(world, service, change) || has_recovered(look, health) {
        return None;
    }

    let culprits = look.culprits_of_crash();
    let is_certain = !culprits.is_empty() && is_down_since(look, health, look.end_of_grace());
    if look.may_wait && !culprits.is_empty() && !is_certain {
        return Some(look.wait_for_recovery(look.end_of_grace()));
    }
    let how = describe_failure(look, health);
    let effect = if is_certain {
        let harm = Harm::Crashes(format!("began to crash after this change: {how}"));
        ServiceEffect { harm: Some(harm), culprits, ..ServiceEffect::default() }
    } else {
        let open = if culprits.is_empty() { "" } else { ", and had not recovered when the watch ended" };
        ServiceEffect { warnings: vec![format!("crashed during this change{open}: {how}")], ..ServiceEffect::default() }
    };
    Some(effect.into())
}

/// Says that a changed service works again, if its tasks were failing and nothing in `effect` speaks against the new
/// tasks.
pub(super) fn add_recovery(look: &Look<'_>, effect: &mut ServiceEffect) {
    let health = look.world.health(&look.service.id).filter(|health| health.workload == Workload::Server);
    let is_well = effect.news().iter().all(|(kind, _)| *kind == NewsKind::Good)
        && health.is_some_and(|health| has_recovered(look, health));
    if is_well && look.touched.is_some_and(|touched| touched.has_recovered) {
        effect.repair.get_or_insert_with(|| Repair { end: RepairEnd::Helped, text: WORKS_AGAIN.to_owned() });
    }
}

/// True if a service was already failing when the change began. The plan's list of failing services is not enough,
/// because a service may begin to fail between planning and applying.
fn was_failing(world: &World, service: &Service, change: &WatchedChange) -> bool {
    let began = change.began.unwrap_or_default();
    let runs = world.timeline(service).runs;
    let had_crashed = runs.iter().any(|run| run.has_failed() && run.task.since < Some(began));
    let had_settled = |run: &Run<'_>| {
        run.task.created <= Some(began.before(SETTLED)) && (run.is_running() || run.task.since >= Some(began))
    };
    change.failing.contains(&service.name) || (had_crashed && !runs.iter().any(had_settled))
}

pub(super) fn has_begun_to_crash(world: &World, service: &Service, change: &WatchedChange) -> bool {
    let since = match change.touched.get(&service.name) {
        Some(touched) if touched.may_relapse => touched.done_at,
        None if !was_failing(world, service, change) => change.began,
        _ => return false,
    };
    world.timeline(service).has_failed_since(since)
}

fn has_recovered(look: &Look<'_>, health: &Health) -> bool {
    let timeline = look.world.timeline(look.service);
    health.state == HealthState::Ok
        && timeline.have_all_run_for(timeline.repair_watch_of_change(look.change.began).length(SETTLED))
}

/// True if a task of the service crashed after `time`, or if a task is still missing once `time` has passed. A
/// replacement task that is running does not count as down, because it may stay up.
fn is_down_since(look: &Look<'_>, health: &Health, time: Time) -> bool {
    let is_missing = look.now >= time && health.running < health.desired;
    is_missing || look.world.timeline(look.service).has_failed_since(Some(time))
}

/// Judges whether a service that was failing before the change has recovered.
fn earlier_trouble(look: &Look<'_>, health: &Health) -> Option<WatchVerdict> {
    let repair =
        |end, text| Some(ServiceEffect { repair: Some(Repair { end, text }), ..ServiceEffect::default() }.into());
    if has_recovered(look, health) {
        // An error in its log may have outlasted the crashes.
        let logs_errors = look.former.is_some() || look.world.recurring_error(&look.service.id).is_some();
        return if logs_errors { None } else { repair(RepairEnd::Helped, WORKS_AGAIN.to_owned()) };
    }
    if !health.state.is_trouble() && health.restarted.is_none() {
        return None;
    }

    let how = describe_failure(look, health);
    // A change to another service cannot fix a pending task or a paused update.
    let crashes = health.state.is_loop() || matches!(health.state, HealthState::Failing | HealthState::Ok);
    if !look.prompted_change || !crashes {
        let may_be_recovering = crashes && look.is_close() && !is_down_since(look, health, look.watch_began);
        if may_be_recovering && look.may_wait && look.now < look.end_of_repair() {
            return Some(look.wait_for_recovery(look.end_of_repair()));
        }
        let warning = if health.is_up_again() { TOO_EARLY.to_owned() } else { still_failing(&how) };
        return Some(ServiceEffect { warnings: vec![warning], ..ServiceEffect::default() }.into());
    }
    if health.gave_up.is_some() || health.is_left_down {
        repair(RepairEnd::Failed, "still down, because Docker does not restart it".to_owned())
    } else if is_down_since(look, health, look.end_of_repair()) {
        repair(RepairEnd::Failed, format!("still failing, so this change did not fix the cause: {how}"))
    } else if look.may_wait {
        Some(look.wait_for_recovery(look.end_of_repair()))
    } else {
        repair(RepairEnd::Unknown, TOO_EARLY.to_owned())
    }
}

const WORKS_AGAIN: &str = "works again";
const TOO_EARLY: &str = "too early to tell whether the crashes have stopped";

fn describe_failure(look: &Look<'_>, health: &Health) -> String {
    let logged = crash_error(look.world, look.service).map(|words| words.message.as_str());
    clean(logged.unwrap_or_else(|| if health.state.is_trouble() { health.label() } else { "a task has restarted" }))
}
