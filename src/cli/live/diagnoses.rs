//! Reads and prints diagnoses, for `why`, `status`, `report` and a failed change.

use pinnace_core::diagnosis::Diagnosis;
use pinnace_core::diagnosis::cause::diagnose;
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::swarm::Service;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::world::World;

use crate::cli::connect::session::Session;

/// Reads what the diagnoses of the chosen services in trouble need.
pub async fn read(session: &Session, world: &mut World, is_chosen: impl Fn(&Service) -> bool) -> Facts {
    let chosen = world.afflicted().filter(|service| is_chosen(service) && world.state(&service.id).is_trouble());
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
    services.filter_map(|service| Some((service.name.clone(), of(session, &world, &facts, service)?))).collect()
}

pub fn of(session: &Session, world: &World, facts: &Facts, service: &Service) -> Option<Diagnosis> {
    diagnose(world, facts, service).map(|found| in_cluster(session, found))
}

/// Lets the command of the next step name the cluster, as this one did.
pub fn in_cluster(session: &Session, mut diagnosis: Diagnosis) -> Diagnosis {
    if let Some(next) = diagnosis.next.as_mut().filter(|next| next.command.starts_with("pinnace ")) {
        next.command += &session.option();
    }
    diagnosis
}

pub fn print(session: &Session, lines: &[(&str, String)]) {
    for (label, text) in lines {
        session.out.entry(14, &format!("  {label:<11} {text}"));
    }
}
