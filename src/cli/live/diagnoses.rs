//! Reads and prints diagnoses, for `why`, `status`, `report` and a failed change.

use pinnace_core::diagnosis::cause::diagnose;
use pinnace_core::diagnosis::circumstances::next_step;
use pinnace_core::diagnosis::{Diagnosis, NextStep};
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::report::summary::Condition;
use pinnace_core::swarm::Service;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::world::World;

use crate::cli::connect::session::Session;

use crate::out::{Document, Tone};

/// The indentation below the name of a service.
pub const INDENT: usize = 2;

/// Reads what the diagnoses of the chosen services in trouble need.
pub async fn read(session: &Session, world: &mut World, is_chosen: impl Fn(&Service) -> bool) -> Facts {
    let chosen = world.failing().filter(|service| is_chosen(service) && world.state(&service.id).is_trouble());
    let (ids, mut facts): (Vec<ServiceId>, _) = (chosen.map(|service| service.id.clone()).collect(), Facts::default());
    session.cluster.learn_causes(&ids, world, &mut facts).await;
    facts
}

/// Reads the same for services that may be well again.
pub async fn read_named(session: &Session, world: &mut World, ids: &[ServiceId]) -> Facts {
    let mut facts = Facts::default();
    let unread = ids.iter().filter(|id| !world.knows_history(id)).cloned().map(FactQuery::Tasks).collect();
    if session.cluster.learn(&unread, world, &mut facts).await.is_ok() {
        session.cluster.learn_causes(ids, world, &mut facts).await;
    }
    facts
}

/// Diagnoses the services at which a change failed, by name. The outcome of the change does not depend on it.
pub async fn after_failure(session: &Session, ids: &[ServiceId]) -> Vec<(String, Diagnosis)> {
    if ids.is_empty() {
        return Vec::new();
    }
    let Ok(mut world) = session.cluster.world().await else { return Vec::new() };
    let facts = read_named(session, &mut world, ids).await;
    let services = ids.iter().filter_map(|id| world.services.get(id));
    services.filter_map(|service| Some((service.name.clone(), diagnose(&world, &facts, service)?))).collect()
}

/// Returns what to do about a service, also about one that runs.
pub fn next(world: &World, facts: &Facts, service: &Service) -> Option<NextStep> {
    next_step(world, service, diagnose(world, facts, service).as_ref())
}

/// Adds the lines of a diagnosis, with further facts between its log and its causes. Its next step comes last, as a hint.
pub fn add(document: &mut Document, diagnosis: &Diagnosis, facts: &[(&'static str, String)]) {
    let causes = Diagnosis { next: None, ..diagnosis.clone() }.cause_lines();
    document.labelled(INDENT, &[&diagnosis.log_lines(), facts, &causes].concat());
    add_next(document, diagnosis.next.as_ref());
}

pub fn add_next(document: &mut Document, next: Option<&NextStep>) {
    if let Some(next) = next {
        document.hint(INDENT, &next.to_string());
    }
}

pub fn tone(condition: Condition) -> Tone {
    match condition {
        Condition::Failing => Tone::Bad,
        Condition::AtRisk => Tone::Warning,
        Condition::Changing | Condition::Unknown => Tone::Plain,
        Condition::Ok => Tone::Good,
        Condition::Finished | Condition::Stopped => Tone::Quiet,
    }
}
