//! The last line of a deploy, which is often all that is read of a pipeline's log: what runs now.

use std::collections::BTreeMap;

use pinnace_core::change::Progress;
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::plan::{Plan, StepState};
use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::{HealthState, Service, member_of};
use pinnace_core::text::name_list::join_names;
use pinnace_core::text::sanitize::clean;
use pinnace_core::timeline::{JobState, Workload};

use crate::cli::connect::session::Session;

/// The most names in a list.
const NAMED: usize = 6;

/// Describes the services of the plan, and any other of its stack that was left out or is in trouble. `None` if the swarm cannot be read.
pub(super) async fn describe(session: &Session, plan: &Plan, progress: &Progress) -> Option<String> {
    let mut world = session.cluster.world().await.ok()?;
    let jobs = plan.steps.iter().filter(|step| step.is_job()).filter_map(|step| world.service_named(&step.name));
    let histories = jobs.map(|job| FactQuery::Tasks(job.id.clone())).collect();
    session.cluster.learn(&histories, &mut world, &mut Facts::default()).await.ok()?;
    let steps: BTreeMap<_, _> = plan
        .active()
        .filter(|(_, step)| step.changes_service() || step.only_watches())
        .map(|(at, step)| (&step.name, (at, step)))
        .collect();
    let is_done = plan.active().all(|(at, _)| progress.steps[at].state == StepState::Done);
    let is_skipped =
        |service: &Service| plan.deploy.as_ref().is_some_and(|source| source.skipped.contains(&service.name));
    let mut servers: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let mut jobs = Vec::new();
    for service in world.members(&plan.group) {
        let health = world.health(&service.id)?;
        let image =
            ImageRef::parse(service.image()).map_or_else(|_| service.image().to_owned(), |image| image.short(true));
        match steps.get(&service.name) {
            Some((at, step)) if step.is_job() => {
                let state = match world.timeline(service).job_state() {
                    JobState::Completed if !progress.carries(*at) => continue,
                    JobState::Completed if is_done => "has completed",
                    JobState::Completed => "has completed, and that migration stays",
                    JobState::Running => "is still running",
                    JobState::Pending => "has not started, and will once it has a node",
                    JobState::Retrying => "has failed, and Docker keeps retrying it",
                    JobState::Failed => "has failed, and Docker does not retry it",
                };
                jobs.push(format!("the job {} ({image}) {state}", step.member));
            }
            step if health.state.is_trouble()
                || is_skipped(service)
                || step.is_some_and(|(_, step)| !step.watches_client()) =>
            {
                let state = match health.state {
                    state if health.workload == Workload::Periodic && !state.is_trouble() => " (periodic)".to_owned(),
                    HealthState::Ok => String::new(),
                    HealthState::Finished => " (finished)".to_owned(),
                    _ => format!(" ({}, {}/{} tasks)", health.label(), health.running, health.desired),
                };
                servers.entry(format!("{image}{state}")).or_default().push(member_of(service));
            }
            _ => {}
        }
    }
    let mut parts = Vec::new();
    for (what, mut names) in servers {
        names.sort();
        parts.push(format!("{} on {what}", join_names(&names, NAMED)));
    }
    jobs.sort();
    parts.extend(jobs);
    (!parts.is_empty()).then(|| clean(&parts.join("; ")))
}
