//! The table of a service's needs: each is met, unmet or not checked. `cause::needs` has the checks that find a need
//! unmet. This module adds the evidence that a need is met, and names what would check the others.

use crate::swarm::postmortem::LastWords;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use strum::VariantArray;

use super::calls::callees;
use super::cause::{Need, crash_error, needs};
use super::concerns::ConcernKind;
use super::error_names::known_dropped_keys;
use super::remedy::step;
use super::{NEIGHBOURS, NextStep, ServiceReport, SuspectKind, connections};
use crate::image::registry::Facts;
use crate::swarm::routing::is_routed;
use crate::swarm::{STACK, Service, ServiceMode, Task, TaskState, has_started};
use crate::text::command::Command;
use crate::timeline::activity::{Period, SPAN};
use crate::world::World;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum NeedState {
    Unmet,
    NotChecked,
    Met,
}

/// The state of one need. A need that is unmet in several ways has an entry for each.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NeedEntry {
    /// In JSON, one of `image`, `room`, `ports`, `mounts`, `calls`, `callers`, `file` or `start-and-stop`.
    pub need: Need,
    /// In JSON, one of `met`, `unmet` or `not-checked`.
    pub state: NeedState,
    /// What is wrong. Empty unless the need is unmet.
    pub text: String,
    /// The remedy for an unmet need, or the way to check a need that was not checked.
    pub next: Option<NextStep>,
    /// True if the service's diagnosis or one of its concerns already reports this.
    #[serde(skip)]
    pub is_reported: bool,
}

impl NeedEntry {
    fn unmet(need: Need, text: &str, next: Option<NextStep>, is_reported: bool) -> Self {
        Self { need, state: NeedState::Unmet, text: text.to_owned(), next, is_reported }
    }
}

/// Returns the needs that are unmet although they explain no failure, such as routing labels in the wrong place.
pub fn standing(world: &World, facts: &Facts, report: &ServiceReport<'_>) -> Vec<NeedEntry> {
    let (service, explained) = (report.service, report.attribution.explained_names());
    let all = needs::standing(world, facts, service).into_iter();
    all.filter(|(_, worded)| !explained.contains(&worded.suspect.subject.as_str()))
        .map(|(need, worded)| NeedEntry::unmet(need, &worded.suspect.text, worded.remedy.step(world, service), false))
        .collect()
}

/// Returns the table, with the unmet needs first and the met needs last.
pub fn of(world: &World, facts: &Facts, report: &ServiceReport<'_>) -> Vec<NeedEntry> {
    let mut table = [reported(world, report), standing(world, facts, report)].concat();
    for &need in Need::VARIANTS {
        if table.iter().all(|entry| entry.need != need) {
            let next = missing_check(world, report, need);
            let state = if next.is_some() { NeedState::NotChecked } else { NeedState::Met };
            table.push(NeedEntry { need, state, text: String::new(), next, is_reported: false });
        }
    }
    table.sort_by_key(|entry| (entry.state, entry.need));
    table
}

fn reported(world: &World, report: &ServiceReport<'_>) -> Vec<NeedEntry> {
    let mut found = Vec::new();
    for (need, text, remedy) in report.attribution.unmet_needs(report.is_wrong()) {
        found.push(NeedEntry::unmet(need, &text, remedy.and_then(|remedy| remedy.step(world, report.service)), true));
    }
    // Only the diagnosis of nodes that reject a running service has a next step without any failure.
    if let Some(rejected) = report.diagnosis.as_ref().filter(|found| found.last_failure.is_none() && !found.is_wrong)
        && let (Some(first), Some(_)) = (rejected.suspects.first(), &rejected.next)
        && report.attribution.has_no_suspects()
    {
        let need =
            if matches!(first.kind, SuspectKind::Image | SuspectKind::Login) { Need::Image } else { Need::Mounts };
        found.push(NeedEntry::unmet(need, &first.text, rejected.next.clone(), true));
    }
    let tasks = || world.tasks(&report.service.id).iter();
    let own = || tasks().filter(|task| report.service.is_revision_of(task));
    if report.fails() && own().any(Task::was_unhealthy) && found.iter().all(|entry| entry.need != Need::StartAndStop) {
        found.push(NeedEntry::unmet(Need::StartAndStop, "the health check fails", report.next.clone(), true));
    }
    if found.is_empty() && tasks().any(|task| task.is_unplaced() && task.desired <= TaskState::Complete) {
        let next = step("see why each node is ruled out", Command::WhyPending(report.service.name.clone()));
        found.push(NeedEntry::unmet(Need::Room, "no node can run the task", Some(next), true));
    }
    for concern in &report.concerns {
        let need = match concern.kind {
            ConcernKind::DiskFull | ConcernKind::MemoryLimit | ConcernKind::CpuLimit => Need::Room,
            ConcernKind::DataLeft => Need::Mounts,
            _ => continue,
        };
        found.push(NeedEntry::unmet(need, &format!("the service {}", concern.text), Some(concern.next.clone()), true));
    }
    found
}

/// Returns the step that would check a need, or `None` if there is evidence that the need is met.
fn missing_check(world: &World, report: &ServiceReport<'_>, need: Need) -> Option<NextStep> {
    let (service, name) = (report.service, report.service.name.clone());
    let tasks = || world.tasks(&service.id).iter().filter(|task| service.is_revision_of(task));
    let has_run = tasks().any(|task| has_started(&task.state, &task.error));
    let test = || step("test the connections", Command::Connections(name.clone()));
    let wait = || match service.mode {
        ServiceMode::Replicated(0) => step("start a task", Command::Scale(name.clone(), 1)),
        _ => step("wait for a task to start", Command::Wait(name.clone(), Vec::new())),
    };
    match need {
        Need::Image => (!has_run && !tasks().any(Task::had_its_image))
            .then(|| step("look the image up", Command::Inspect(service.image().to_owned()))),
        Need::Room if !tasks().any(|task| task.node.is_some()) => Some(wait()),
        Need::Room => {
            let mut nodes = tasks().filter_map(|task| task.node.as_ref());
            // An error about something else shows that the task had room to get that far.
            let has_other_error = error_of(world, service).is_some_and(LastWords::is_about_peer);
            let is_open = report.is_wrong() && !has_other_error && report.attribution.unmet_needs(true).is_empty();
            (is_open && nodes.any(|node| world.node_usage(node).is_none()))
                .then(|| step("measure the disks", Command::MeasureNodes(name.clone())))
        }
        Need::Ports | Need::Mounts | Need::StartAndStop => (!has_run).then(wait),
        Need::Calls => {
            let calls_any = world.used_by(service).next().is_some();
            let error = error_of(world, service);
            let may_fail = calls_any && (error.is_some() || !world.is_serving(&service.id));
            let misses_name = || !connections::unresolved(world, service).is_empty();
            (may_fail || error.is_some_and(LastWords::is_about_peer) || misses_name()).then(test)
        }
        Need::Callers => (!is_reached(world, service)).then(test),
        Need::File => {
            let stack = service.label(STACK).filter(|_| known_dropped_keys(world, service).is_none())?;
            Some(step("compare with the stack file", Command::PlanDeploy(stack.to_owned())))
        }
    }
}

/// Returns the error with which a service crashes, or which it keeps logging.
fn error_of<'a>(world: &'a World, service: &'a Service) -> Option<&'a LastWords> {
    let crash = world.state(&service.id).is_trouble().then(|| crash_error(world, service)).flatten();
    crash.or(world.recurring_error(&service.id).map(|error| &error.words))
}

/// True if the service has no known callers, or its log or its callers show that calls arrive.
fn is_reached(world: &World, service: &Service) -> bool {
    let clients: Vec<_> = world.clients_of(service).take(NEIGHBOURS).collect();
    let misses_it = |client: &&Service| {
        let named = error_of(world, client).map(|words| callees(world, client, words));
        named.is_some_and(|named| named.is_empty() || named.iter().any(|own| own.id == service.id))
    };
    let has_requests =
        world.running_log(&service.id).is_some_and(|log| log.sum().tally(Period::ending(log.read, SPAN)).requests > 0);
    let has_visitors = !service.names.ports.is_empty() || is_routed(&service.labels);
    let has_callers = has_visitors || !clients.is_empty();
    let works = world.is_serving(&service.id) && !clients.iter().any(misses_it) && (has_requests || !has_visitors);
    !has_callers || works
}
