//! Describes what runs after a change. This line is often the only part of a pipeline's log that anybody reads.

use std::collections::BTreeMap;

use crate::change::Progress;
use crate::plan::{ImageStep, Plan, PlanKind, Step, StepState, TaskForecast};
use crate::reference::{apart, digest_of, same, short_named, without_digest};
use crate::swarm::ServiceId;
use crate::swarm::{HealthState, Naming, Service};
use crate::swarm::{IMAGE, NODE_ROLE, REPLICAS};
use crate::text::name_list::counted;
use crate::text::{clean, join_names};
use crate::timeline::{Health, JobState, Workload};
use crate::world::World;

/// The maximum number of services to name for one image.
const NAMED: usize = 6;
/// The maximum number of changed settings to name for one service.
const SETTINGS: usize = 3;

/// Describes the current state of a plan's services or nodes. After a deploy, the stack's skipped and failing services
/// are included too.
///
/// The task histories of the plan's jobs must already be in `world`.
pub fn running(world: &World, plan: &Plan, progress: &Progress, naming: Naming) -> Option<String> {
    let parts = if plan.kind == PlanKind::Nodes { nodes(world, plan) } else { services(world, plan, progress, naming) };
    (!parts.is_empty()).then(|| clean(&parts.join("; ")))
}

fn nodes(world: &World, plan: &Plan) -> Vec<String> {
    let mut parts = Vec::new();
    for (_, step) in plan.active() {
        let part = match step.node().and_then(|edited| world.nodes.get(&edited.node)) {
            Some(node) if step.edits().iter().any(|edit| edit.path == NODE_ROLE) => {
                format!("{} is a {}", step.member, node.role)
            }
            Some(node) => format!("{} is {}", step.member, node.availability.label()),
            None => format!("{} is not in the swarm", step.member),
        };
        if !parts.contains(&part) {
            parts.push(part);
        }
    }
    parts.extend(moved_services(world, plan));
    parts
}

/// Describes the services that are not healthy after a node change moved or started their tasks.
fn moved_services(world: &World, plan: &Plan) -> Vec<String> {
    let tasks = plan.active().flat_map(|(_, step)| step.forecast());
    let services: BTreeMap<_, _> = tasks.map(|task| (&task.service, task)).collect();
    let describe = |(name, task): (&String, &TaskForecast)| {
        let health = world.health(&task.service_id)?;
        match health.state {
            HealthState::Ok | HealthState::Finished => None,
            own if own.is_trouble() && task.was_failing => Some(format!("{name} was already failing, and still is")),
            _ => Some(format!("{name}{}", state(health, true))),
        }
    };
    services.into_iter().filter_map(describe).collect()
}

fn services(world: &World, plan: &Plan, progress: &Progress, naming: Naming) -> Vec<String> {
    let steps: BTreeMap<&String, (usize, &Step)> = plan.active().map(|(at, step)| (&step.name, (at, step))).collect();
    let mut servers = Servers::new();
    let mut jobs = Vec::new();
    for service in world.members(&plan.group) {
        let Some(health) = world.health(&service.id) else { continue };
        let step = steps.get(&service.name).filter(|(_, step)| {
            step.changes_service() || step.only_watches() || step.finishes_update() || step.fixes_missing_credentials()
        });
        if let Some((at, _)) = step.filter(|(_, step)| step.is_job()) {
            let state = job_state(world, service, plan, progress, *at);
            jobs.extend(
                state.map(|state| format!("the job {} ({}) {state}", naming.of(service), short_named(service.image()))),
            );
            continue;
        }
        let is_changed = step.is_some_and(|(_, step)| !step.watches_client());
        let is_skipped = plan.deploy.as_ref().is_some_and(|source| source.skipped.contains(&service.name));
        let was_held = plan.ends_hold.as_ref().is_some_and(|hold| hold.service == service.name);
        if is_changed || is_skipped || was_held || (plan.deploys_file() && health.state.is_trouble()) {
            let counts_tasks = step.is_some_and(|(_, step)| step.replicas().is_some());
            let before = step.and_then(|(_, step)| step.image()).filter(|_| health.state == HealthState::Held);
            let what = match before.map(|image| apart(service.image(), &image.from.image)) {
                Some((new, old)) if new != old => format!("{new} as a canary, and {old} in the other tasks"),
                _ => {
                    let settings = step.map_or_default(|(at, step)| settings(step, progress.state(*at)));
                    let build = step.map_or_default(|(_, step)| build_of_same_tag(step, service));
                    let others = if health.state.is_trouble() { other_image(world, service) } else { String::new() };
                    format!("{}{build}{settings}{}{others}", short_named(service.image()), state(health, counts_tasks))
                }
            };
            servers.entry((health.state != HealthState::Ok, what)).or_default().push(naming.of(service));
        }
    }

    let mut parts = describe_servers(servers);
    jobs.sort();
    parts.extend(jobs);
    parts
}

/// Describes the current image and state of services that another tool has deployed.
pub fn running_services(world: &World, services: &[ServiceId], naming: Naming) -> Option<String> {
    let mut servers = Servers::new();
    for service in services.iter().filter_map(|id| world.services.get(id)) {
        let Some(health) = world.health(&service.id) else { continue };
        let others = if health.state.is_trouble() { other_image(world, service) } else { String::new() };
        let what = format!("{}{}{others}", short_named(service.image()), state(health, false));
        servers.entry((health.state != HealthState::Ok, what)).or_default().push(naming.of(service));
    }
    (!servers.is_empty()).then(|| clean(&describe_servers(servers).join("; ")))
}

/// Service names, grouped by two values: whether their state is anything but `ok`, and the description of their image
/// and state.
type Servers = BTreeMap<(bool, String), Vec<String>>;

fn describe_servers(servers: Servers) -> Vec<String> {
    let mut parts = Vec::new();
    for ((is_not_running, what), mut names) in servers {
        names.sort();
        let verb = match (is_not_running, names.len()) {
            (false, 1) => "runs",
            (false, _) => "run",
            (true, 1) => "has",
            (true, _) => "have",
        };
        parts.push(format!("{} {verb} {what}", join_names(&names, NAMED)));
    }
    parts
}

/// Returns a suffix such as `, with 2 tasks still on 2.8.0` if running tasks use an image other than the spec's.
/// Otherwise empty.
fn other_image(world: &World, service: &Service) -> String {
    let Some(other) = world.running_tasks(&service.id).find(|task| !same(&task.image, service.image())) else {
        return String::new();
    };
    let count = world.running_tasks(&service.id).filter(|task| task.image == other.image).count();
    format!(", with {} still on {}", counted(count, "task"), apart(&other.image, service.image()).0)
}

/// Returns `@` and the short digest if the step deployed a new digest for the same tag. Otherwise empty.
fn build_of_same_tag(step: &Step, service: &Service) -> String {
    let has_moved = |image: &ImageStep| {
        !image.keeps_image() && without_digest(&image.from.image) == without_digest(&image.to.image)
    };
    let digest = digest_of(service.image()).filter(|_| step.image().is_some_and(has_moved));
    digest.map_or_default(|digest| format!("@{}", digest.short()))
}

/// Returns a suffix that names the settings that a step changed, since the image name alone would not show the change.
fn settings(step: &Step, state: StepState) -> String {
    let Some(image) = step.image() else { return String::new() };
    let edited =
        step.rewrite().into_iter().flat_map(|rewrite| &rewrite.changes).map(|change| (&change.key, &change.word));
    let restored = step.parts().iter().filter(|part| part.is_taken).map(|part| (&part.key, &part.word));
    let mut names: Vec<&String> = Vec::new();
    for (key, word) in edited.chain(restored).filter(|(key, _)| key.path != IMAGE && key.path != REPLICAS) {
        let name = if key.path.ends_with("/Env") { &key.name } else { word };
        if !names.contains(&name) {
            names.push(name);
        }
    }
    match state {
        _ if names.is_empty() => String::new(),
        StepState::Done if step.rewrite().is_some() => {
            format!(" with changed settings ({})", join_names(&names, SETTINGS))
        }
        StepState::Done => format!(" with earlier settings ({})", join_names(&names, SETTINGS)),
        StepState::RolledBack if image.keeps_image() => " with its earlier settings".to_owned(),
        _ => String::new(),
    }
}

fn state(health: &Health, counts_tasks: bool) -> String {
    match health.state {
        state if health.workload == Workload::Periodic && !state.is_trouble() => " (periodic)".to_owned(),
        HealthState::Ok if counts_tasks => format!(" ({}/{} tasks)", health.running, health.desired),
        HealthState::Ok => String::new(),
        HealthState::Finished => " (finished)".to_owned(),
        _ => format!(" ({}, {}/{} tasks)", health.label(), health.running, health.desired),
    }
}

/// Describes the state of a job, such as `has completed`. Returns `None` if the job has completed but this change did
/// not run it.
fn job_state(world: &World, job: &Service, plan: &Plan, progress: &Progress, at: usize) -> Option<&'static str> {
    let is_done = plan.active().all(|(at, _)| progress.state(at) == StepState::Done);
    Some(match world.timeline(job).job_state() {
        JobState::Completed if !progress.carries(at) => return None,
        JobState::Completed if is_done => "has completed",
        JobState::Completed => "has completed, and its effects are not rolled back",
        JobState::Running => "is still running",
        JobState::Pending => "is waiting for a node",
        JobState::Retrying => "has failed, and Docker keeps retrying it",
        JobState::Repeating => "has completed, and Docker keeps starting it again",
        JobState::Failed if job.mode.is_job() => "has failed; Docker runs it again after each leader election",
        JobState::Failed => "has failed, and Docker does not retry it",
    })
}
