//! Warns about an image that has failed before or is failing now, in the same service or in another service.

use super::image_check_input::{ImageCheckInput, ImageCheckReason};
use crate::finding::{Code, Finding, FindingWithoutSubject, Severity};
use crate::history::{FailedBuilds, Reversal, RolledBack, evidence, failed_here};
use crate::image::registry::Facts;
use crate::reference::{ImageRef, same};
use crate::swarm::{GroupKey, GroupKind, HealthState, Service, member_of};
use crate::text::{Hint, join_names};
use crate::timeline::Workload;
use crate::world::World;

/// The maximum number of services to list in a message.
const NAMES: usize = 3;

/// Warns about each service in which the image has failed before.
///
/// Unless the plan is a rollback, also warns if the image was rolled back in the service. The operator of that rollback
/// may have seen a fault that the tasks do not show.
pub(crate) fn failed_before(case: &ImageCheckInput<'_>) -> Vec<Finding> {
    let texts = texts(case);
    let found = case.each(|service| {
        let what = if has_failed(case, &texts, service) {
            "failed here before"
        } else if case.by != ImageCheckReason::Back
            && !texts.iter().any(|text| same(text, service.image()))
            && matches!(
                RolledBack::of(case.world, case.group, service)
                    .find(case.image, case.facts.digest(&case.image.text).as_ref()),
                Some(Reversal::Ordered | Reversal::WithOtherEdits)
            )
        {
            "was rolled back here"
        } else {
            return None;
        };
        let message = format!("{} {what}", case.image.short(false));
        Some(FindingWithoutSubject::new(Severity::Warning, Code::FailedHere, message, ""))
    });
    found.into_iter().map(|finding| finding.service_hint(Hint::earlier_failure)).collect()
}

/// Warns if the image is failing or has failed in another service of the swarm.
///
/// Skips services in which the image has already run well or failed, because their own history is better evidence.
pub(super) fn fails_elsewhere(case: &ImageCheckInput<'_>) -> Vec<Finding> {
    let texts = texts(case);
    let is_it = |image: &str| texts.iter().any(|text| same(text, image));
    // A job runs a different command from the image, so its failure says little about other services.
    let is_server =
        |other: &Service| case.world.health(&other.id).is_some_and(|health| health.workload == Workload::Server);
    let failing: Vec<&Service> = case
        .world
        .crashing()
        .filter(|other| is_it(other.image()) && is_server(other) && is_to_blame(case.world, other))
        .collect();
    let failed: Vec<&Service> = match case.group.kind {
        GroupKind::Database => case.world.members(case.group).filter(|other| has_failed(case, &texts, other)).collect(),
        _ => Vec::new(),
    };
    let remembered = failed_in_others(case.world, case.facts, case.image, |other| {
        // The services being checked get a separate finding about their own failures.
        case.services.iter().all(|own| own.id != other.id)
    });
    if failing.is_empty() && failed.is_empty() && remembered.is_empty() {
        return Vec::new();
    }
    case.each(|service| {
        let is_known_here = |text: &String| {
            let past = evidence(case.world, service, text);
            past.has_failed() || (past.is_good() && !past.in_sibling)
        };
        if is_it(service.image()) || texts.iter().any(is_known_here) {
            return None;
        }
        let keeps_ending = |other: &&Service| case.world.state(&other.id) == HealthState::Restarting;
        let others: Vec<&Service> = remembered.iter().map(|(other, _)| *other).collect();
        let (verb, others) = match failing.as_slice() {
            [] if failed.is_empty() && remembered.iter().any(|(_, how)| *how == Reversal::Replaced) => {
                ("failed before", &others)
            }
            [] if failed.is_empty() => ("was rolled back", &others),
            [] => ("failed before", &failed),
            all if all.iter().all(keeps_ending) => ("keeps exiting with code 0", &failing),
            _ => ("is failing", &failing),
        };
        let names: Vec<String> = others.iter().map(|other| name_in(case.group, other)).collect();
        // The other service may have had the build under another tag.
        let lead = if failing.is_empty() && failed.is_empty() { "the build of " } else { "" };
        let message = format!("{lead}{} {verb} in {}", case.image.short(false), join_names(&names, NAMES));
        let hint = "check the other service's logs first, or pin another image";
        Some(FindingWithoutSubject::new(Severity::Warning, Code::FailsElsewhere, message, hint))
    })
}

/// Lists the services in which the build of `image` has failed. Only services that pass `is_other` are
/// included.
pub(super) fn failed_in_others<'a>(
    world: &'a World,
    facts: &Facts,
    image: &ImageRef,
    is_other: impl Fn(&Service) -> bool,
) -> Vec<(&'a Service, Reversal)> {
    let mut found = FailedBuilds::of(world, image).warning_services(image, facts.digest(&image.text).as_ref());
    found.retain(|(service, _)| is_other(service));
    found
}

/// Returns the references under which a service may have had the image: as written, and with the digest if known.
fn texts(case: &ImageCheckInput<'_>) -> Vec<String> {
    let pinned = case.fact().map(|fact| case.image.pinned(&fact.digest));
    [Some(case.image.text.clone()), pinned].into_iter().flatten().collect()
}

/// True if any reference in `texts`, other than the service's current image, has failed in the service before.
fn has_failed(case: &ImageCheckInput<'_>, texts: &[String], service: &Service) -> bool {
    texts.iter().any(|text| text != service.image() && failed_here(case.world, service, text))
}

/// True if a container of the failing service has crashed, so the image may be the cause. A task that a node rejected,
/// for example for a missing bind mount source or a failed pull, never started a container.
fn is_to_blame(world: &World, service: &Service) -> bool {
    let timeline = world.timeline(service);
    let mut clues = timeline.clues().into_iter().filter(|(task, _)| service.is_revision_of(task));
    timeline.runs.iter().any(|run| run.is_current && run.has_crashed())
        && clues.any(|(_, clue)| clue.is_failure() && clue.concerns_image())
}

/// Returns the name to show for `service` in a message about `group`. A db node is shown as `n2` within its own
/// database, and as `n2 of database/storefront` elsewhere.
fn name_in(group: &GroupKey, service: &Service) -> String {
    let other = GroupKey::of(service);
    match other.kind {
        GroupKind::Service | GroupKind::Stack => service.name.clone(),
        _ if other == *group => member_of(service),
        _ => format!("{} of {other}", member_of(service)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pins::PinDoc;
    use crate::planner::check::image_check_input::ImageCheckReason;
    use crate::sample;
    use crate::swarm::{COMPONENT, DATABASE, DB_NODE, ServiceMode, Task, TaskState, UpdateState, UpdateStatus};
    use crate::world::Observation;

    const BAD: &str = "r.io/pg:bad";

    fn instance(database: &str, member: &str, image: &str) -> Service {
        let mut service = sample::service(&format!("pg-{database}-{member}"), image);
        for (key, value) in [(DATABASE, database), (COMPONENT, "postgres"), (DB_NODE, member)] {
            service.labels.insert(key.into(), value.into());
        }
        service
    }

    /// Returns a task that ended `seconds_ago` seconds ago.
    fn ended(service: &Service, state: TaskState, error: &str, seconds_ago: i64) -> Task {
        let id = format!("{}-{seconds_ago}", service.name);
        let task = sample::task(&id, service, "a", state, seconds_ago);
        Task { desired: TaskState::Shutdown, error: error.into(), ..task }
    }

    fn world(services: &[Service]) -> World {
        let mut world = World::default();
        world.apply(Observation::Nodes(vec![sample::node("a")]), sample::NOW);
        world.apply(Observation::Services(services.to_vec()), sample::NOW);
        world
    }

    fn learn(world: &mut World, service: &Service, tasks: Vec<Task>) {
        world.apply(Observation::Tasks { service: service.id.clone(), tasks }, sample::NOW);
    }

    /// Checks `image` for all instances of the database `s`, and returns each finding's subject and message.
    fn said(world: &World, image: &str) -> Vec<String> {
        let group = GroupKey::parse("database/s").unwrap();
        let (image, facts, doc) = (ImageRef::parse(image).unwrap(), Facts::default(), PinDoc::default());
        let services = world.members(&group).collect();
        let by = ImageCheckReason::Pin(&doc);
        let case = ImageCheckInput { group: &group, services, world, facts: &facts, image: &image, by };
        let found = failed_before(&case).into_iter().chain(fails_elsewhere(&case));
        found.map(|finding| format!("{}: {}", finding.subject, finding.message)).collect()
    }

    #[test]
    fn an_image_that_fails_in_another_service_is_named_with_it() {
        let digest = |digit: &str| format!("@sha256:{}", digit.repeat(64));
        let (one, two) = (digest("1"), digest("2"));
        let exited = (TaskState::Failed, "task: non-zero exit (3)");
        let warning = ["n1: bad is failing in n2 of database/other"];
        for (runs, (state, error), pinned, expected) in [
            (BAD.to_owned(), exited.clone(), BAD.to_owned(), &warning[..]),
            (format!("{BAD}{one}"), exited.clone(), format!("{BAD}{one}"), &warning),
            (format!("r.io/pg:latest{one}"), exited.clone(), format!("{BAD}{one}"), &warning),
            (format!("{BAD}{two}"), exited.clone(), format!("{BAD}{one}"), &[]),
            ("r.io/pg:2".into(), exited, BAD.into(), &[]),
            // The node or its connection to the registry is at fault, not the image.
            (BAD.into(), (TaskState::Rejected, "No such image: r.io/pg:bad"), BAD.into(), &[]),
            (BAD.into(), (TaskState::Rejected, "invalid mount config for type \"bind\""), BAD.into(), &[]),
            (BAD.into(), (TaskState::Failed, "starting container failed: port is already allocated"), BAD.into(), &[]),
        ] {
            let (here, other) = (instance("s", "n1", "r.io/pg:1"), instance("other", "n2", &runs));
            let mut world = world(&[here, other.clone()]);
            let tasks = [5, 15, 25, 35].map(|ago| ended(&other, state.clone(), error, ago));
            learn(&mut world, &other, tasks.to_vec());
            assert_eq!(said(&world, &pinned), expected, "{runs} {error}");
        }
    }

    #[test]
    fn an_image_that_paused_a_rollout_or_keeps_ending_is_named_too() {
        let (here, other) = (instance("s", "n1", "r.io/pg:1"), instance("other", "n2", BAD));
        let mut world = world(&[here, other.clone()]);
        let tasks = [5, 35, 65].map(|ago| ended(&other, TaskState::Complete, "", ago));
        learn(&mut world, &other, tasks.to_vec());
        assert_eq!(said(&world, BAD), ["n1: bad keeps exiting with code 0 in n2 of database/other"]);

        let update =
            UpdateStatus { state: UpdateState::Paused, message: String::new(), started: None, completed: None };
        let paused = Service { update: Some(update), mode: ServiceMode::Replicated(2), ..other };
        let before = Service { editable_fields: sample::editable_fields("r.io/pg:1"), ..paused.clone() };
        world.apply(Observation::SomeServices(vec![paused.clone()]), sample::NOW);
        let runs = sample::task("old", &before, "a", TaskState::Running, 900);
        learn(
            &mut world,
            &paused,
            vec![runs.clone(), ended(&paused, TaskState::Failed, "task: non-zero exit (3)", 300)],
        );
        assert_eq!(world.state(&paused.id), HealthState::Paused);
        assert_eq!(said(&world, BAD), ["n1: bad is failing in n2 of database/other"]);
        // A rollout can be paused because of a node, not the image.
        learn(&mut world, &paused, vec![runs]);
        assert_eq!(said(&world, BAD), [""; 0]);
    }

    #[test]
    fn a_service_that_waits_for_a_node_says_nothing_about_its_image() {
        let (here, other) = (instance("s", "n1", "r.io/pg:1"), instance("other", "n2", BAD));
        let mut world = world(&[here, other.clone()]);
        let mut task = sample::task("t", &other, "a", TaskState::Pending, 600);
        (task.node, task.error) = (None, "no suitable node".into());
        learn(&mut world, &other, vec![task]);
        assert_eq!(said(&world, BAD), [""; 0]);
    }

    #[test]
    fn a_service_that_runs_the_failing_image_already_is_not_warned_about() {
        let (here, other) = (instance("s", "n1", BAD), instance("other", "n2", BAD));
        let mut world = world(&[here, other.clone()]);
        let tasks = [5, 15, 25, 35].map(|ago| ended(&other, TaskState::Failed, "task: non-zero exit (3)", ago));
        learn(&mut world, &other, tasks.to_vec());
        assert_eq!(said(&world, BAD), [""; 0]);
    }

    #[test]
    fn all_instances_that_get_an_image_that_failed_in_one_are_warned_about() {
        let members = ["n1", "n2", "n3"].map(|member| instance("s", member, "r.io/pg:1"));
        let mut world = world(&members);
        let failed =
            Task { image: BAD.into(), ..ended(&members[0], TaskState::Failed, "task: non-zero exit (3)", 600) };
        learn(&mut world, &members[0], vec![sample::task("now", &members[0], "a", TaskState::Running, 500), failed]);
        assert_eq!(said(&world, BAD), ["n1 on a: bad failed here before", "n2, n3: bad failed before in n1"]);
    }
}
