//! The origin of the image that a service has: since when, by whom, and by which change.

use super::service_update::likely_client;
use super::steps;
use crate::journal::ExternalEventKind;
use crate::plan::StepState;
use crate::reference::same;
use crate::swarm::{ChangeId, GroupKey, Service};
use crate::time::Time;
use crate::world::World;

/// The origin of a service's present image.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeployOrigin {
    /// The time of the change that brought the image, or the earliest time at which the service is known to have had it.
    pub since: Option<Time>,
    /// Set if the service may have had the image before.
    pub is_least: bool,
    /// The operator, or the likely client; empty if that is not known.
    pub by: String,
    pub change: Option<ChangeId>,
}

/// Returns the origin of the image that a service has now, from the journal, the events and the engine's previous spec.
pub(crate) fn deploy_origin(world: &World, group: &GroupKey, service: &Service) -> DeployOrigin {
    let is = |image: &str| same(image, service.image());
    let (changes, _) = steps(world, group, service);
    // A change with the same image before and after it is a restart.
    let brought = changes.iter().find(|step| match step.state {
        StepState::Done => is(&step.after.image) && !is(&step.before.image),
        StepState::RolledBack => is(&step.before.image) && !is(&step.after.image),
        _ => false,
    });
    let event = world.events().iter().rev().find(|event| {
        matches!(&event.what, ExternalEventKind::Deployed { service_id, to, .. } if *service_id == service.id && is(to))
    });
    if let Some(event) = event.filter(|event| brought.is_none_or(|step| step.at() < Some(event.at))) {
        let by = if event.by.is_empty() { likely_client(service).to_owned() } else { event.by.clone() };
        return DeployOrigin { since: Some(event.at), is_least: event.is_seen_time, by, change: None };
    }
    if let Some(step) = brought {
        let (by, change) = (step.entry.slot.labels.by.clone(), Some(step.entry.slot.change.clone()));
        return DeployOrigin { since: step.at(), is_least: false, by, change };
    }
    let updated = service.last_update();
    if service.previous.as_ref().is_some_and(|previous| !is(&previous.image)) {
        return DeployOrigin { since: updated, is_least: false, by: likely_client(service).to_owned(), change: None };
    }
    // The last update was about something else, or there was none.
    let first_task =
        world.tasks(&service.id).iter().filter(|task| is(&task.image)).filter_map(|task| task.created).min();
    let since = first_task.into_iter().chain(updated).min();
    let is_new = service.previous.is_none();
    DeployOrigin { since: if is_new { service.created } else { since }, is_least: !is_new, ..DeployOrigin::default() }
}
