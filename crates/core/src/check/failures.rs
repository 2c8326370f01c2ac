//! Findings about services in which an image failed before, or fails now.

use super::image_check_input::{FindingWithoutSubject, ImageCheckInput, ImageCheckReason};
use crate::finding::{Code, Finding, Severity};
use crate::history::{evidence, failed_here, was_rolled_back};
use crate::image::same;
use crate::name_list::join_names;
use crate::swarm::{GroupKey, GroupKind, HealthState, Service, Task, has_crashed, member_of};
use crate::world::World;

/// The most services that a message names.
const NAMES: usize = 3;

/// Warns about the services in which the image failed before. Unless the plan is a rollback, also about those in which it
/// was rolled back: whoever did that saw a fault that no task shows.
pub(crate) fn failed_before(case: &ImageCheckInput<'_>) -> Vec<Finding> {
    let texts = texts(case);
    case.each(|service| {
        let is_rolled_back = || {
            case.by != ImageCheckReason::Back
                && !texts.iter().any(|text| same(text, service.image()))
                && texts.iter().any(|text| was_rolled_back(case.world, case.group, service, text))
        };
        let what = if has_failed(case, &texts, service) {
            "failed here before"
        } else {
            is_rolled_back().then_some("was rolled back here")?
        };
        let message = format!("{} {what}", case.image.short(false));
        let hint = "find the reason first: press `h` for the history, `l` for the logs";
        Some(FindingWithoutSubject::new(Severity::Warning, Code::FailedHere, message, hint))
    })
}

/// Warns about an image that fails now in another service of the swarm, or failed before in another instance of the same
/// database. A service in which the image itself ran well or failed has better evidence.
pub(super) fn fails_elsewhere(case: &ImageCheckInput<'_>) -> Vec<Finding> {
    let texts = texts(case);
    let is_it = |image: &str| texts.iter().any(|text| same(text, image));
    let failing: Vec<&Service> =
        case.world.failing().filter(|other| is_it(other.image()) && is_to_blame(case.world, other)).collect();
    let failed: Vec<&Service> = match case.group.kind {
        GroupKind::Database => case.world.members(case.group).filter(|other| has_failed(case, &texts, other)).collect(),
        _ => Vec::new(),
    };
    if failing.is_empty() && failed.is_empty() {
        return Vec::new();
    }
    case.each(|service| {
        let is_known_here = |text: &String| {
            let past = evidence(case.world, case.group, service, text);
            past.has_failed() || (past.is_good() && !past.in_sibling)
        };
        if is_it(service.image()) || texts.iter().any(is_known_here) {
            return None;
        }
        let keeps_ending = |other: &&Service| case.world.state(&other.id) == HealthState::Restarting;
        let (verb, others) = match failing.as_slice() {
            [] => ("failed before", &failed),
            all if all.iter().all(keeps_ending) => ("keeps ending with exit code 0", &failing),
            _ => ("fails now", &failing),
        };
        let names: Vec<String> = others.iter().map(|other| name_in(case.group, other)).collect();
        let message = format!("{} {verb} in {}", case.image.short(false), join_names(&names, NAMES));
        let hint = "find the reason in the logs of that service first, or pin another image";
        Some(FindingWithoutSubject::new(Severity::Warning, Code::FailsElsewhere, message, hint))
    })
}

/// Returns the texts by which services may name the image: as written, and with its digest if that is known.
fn texts(case: &ImageCheckInput<'_>) -> Vec<String> {
    let pinned = case.fact().map(|fact| case.image.pinned(&fact.digest));
    [Some(case.image.text.clone()), pinned].into_iter().flatten().collect()
}

/// Returns whether an image that a service does not run now failed in it before.
fn has_failed(case: &ImageCheckInput<'_>, texts: &[String], service: &Service) -> bool {
    texts.iter().any(|text| text != service.image() && failed_here(case.world, case.group, service, text))
}

/// Returns whether the image of a failing service may be why it fails: a container of it ended. A node that rejects a task,
/// such as for a missing folder, or cannot get the image, never started one.
fn is_to_blame(world: &World, service: &Service) -> bool {
    let crashed = |task: &&Task| {
        same(&task.image, service.image()) && has_crashed(service, task) && !task.was_refused_by_its_node()
    };
    let now = world.heard.unwrap_or_default();
    !world.without_other_edits(&service.id, world.tasks(&service.id), now, crashed).is_empty()
}

/// Names a service for the operator of a group: `n2`, or `n2 of database/storefront` in another group.
fn name_in(group: &GroupKey, service: &Service) -> String {
    let other = GroupKey::of(service);
    match other.kind {
        GroupKind::Service => service.name.clone(),
        _ if other == *group => member_of(service),
        _ => format!("{} of {other}", member_of(service)),
    }
}

#[cfg(test)]
#[path = "failures_tests.rs"]
mod tests;
