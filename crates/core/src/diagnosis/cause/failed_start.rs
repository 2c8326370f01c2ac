//! Explains a rolled-back update of a database member whose PostgreSQL did not start.
//!
//! Patroni keeps such a task running until the rollback stops it, so the task list shows no failure. Only the task's log does.

use super::quote;
use crate::diagnosis::Diagnosis;
use crate::image::registry::FactQuery;
use crate::reference::short;
use crate::swarm::{GroupKey, Service, Task};
use crate::time::Time;
use crate::timeline::limits::RECENT;
use crate::world::World;

fn is_updated_member(world: &World, service: &Service) -> bool {
    let is_recent = |(now, update): (Time, Time)| now.since(update) < RECENT;
    service.previous.is_some()
        && world.heard.zip(service.last_update()).is_some_and(is_recent)
        && world.patroni_members(&GroupKey::of(service)).iter().any(|member| member.id == service.id)
}

fn replaced_task<'a>(world: &'a World, service: &'a Service) -> Option<&'a Task> {
    let replaced = world.tasks(&service.id).iter().filter(|task| !service.is_revision_of(task));
    replaced.max_by_key(|task| task.created)
}

pub(super) fn query(world: &World, service: &Service) -> Option<FactQuery> {
    if !is_updated_member(world, service) {
        return None;
    }
    if !world.knows_history(&service.id) {
        return Some(FactQuery::Tasks(service.id.clone()));
    }
    let task = replaced_task(world, service)?;
    let is_read = world.postmortem(&service.id).is_some_and(|(found, _)| found.task == task.id);
    let after = world.last_log_read(&service.id);
    (!is_read).then(|| FactQuery::Postmortem { service: service.id.clone(), task: task.id.clone(), after })
}

pub(super) fn diagnose(world: &World, service: &Service) -> Option<Diagnosis> {
    let (found, _) = world.postmortem(&service.id).filter(|(found, _)| found.starts.keeps_failing())?;
    let task =
        replaced_task(world, service).filter(|task| task.id == found.task && is_updated_member(world, service))?;
    let symptom = format!("PostgreSQL did not start with {}, which has since been replaced", short(&task.image));
    let mut diagnosis = Diagnosis { symptom, ..Diagnosis::default() };
    quote(&mut diagnosis, found.last_words.as_ref().ok()?.as_ref()?);
    Some(diagnosis)
}
