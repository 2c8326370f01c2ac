//! Reads and prints diagnoses, for `why`, `status`, `report` and a failed change.

use pinnace_core::diagnosis::service_report::{Attention, survey_queries};
use pinnace_core::diagnosis::{Diagnosis, NextStep, ServiceReport};
use pinnace_core::history::DockerRollback;
use pinnace_core::image::registry::Facts;
use pinnace_core::report::chart;
use pinnace_core::report::incidents::Incident;
use pinnace_core::report::summary::{Condition, Status, old_version};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::world::{Observation, World};

use crate::cli::connect::session::Session;
use crate::out::{Document, Tone};

/// The indentation of the lines under a service's name.
pub const INDENT: usize = 2;

/// Reads the logs and other facts that are needed to build a `ServiceReport` for each of these services.
pub async fn read(session: &Session, world: &mut World, ids: &[ServiceId]) -> Facts {
    let mut facts = Facts::default();
    let _ = session.cluster.learn(world, &mut facts, |world, facts| survey_queries(world, facts, ids)).await;
    facts
}

/// Diagnoses the services that failed during a change, and returns each diagnosis with the service's name. Errors are
/// ignored, because the outcome of the change does not depend on a diagnosis.
pub async fn after_failure(session: &Session, ids: &[ServiceId]) -> Vec<(String, Diagnosis)> {
    if ids.is_empty() {
        return Vec::new();
    }
    let Ok(mut world) = session.cluster.world().await else { return Vec::new() };
    let facts = session.cluster.diagnose(&mut world, ids, Attention::All).await;
    let services = ids.iter().filter_map(|id| world.services.get(id));
    let reports = services.map(|service| ServiceReport::of(&world, &facts, service));
    let diagnosed = reports.filter(|report| report.diagnosis.is_some());
    diagnosed.map(|report| (report.service.name.clone(), report.into_diagnosis())).collect()
}

/// Adds a line with the service's name, state and task count, followed by its symptom.
pub fn add_headline(document: &mut Document, world: &World, service: &Service, diagnosis: Option<&Diagnosis>) {
    let Some(health) = world.health(&service.id) else { return };
    let status = Status::of(world, service);
    let state = tone(status.condition).of(status.word);
    let tasks = format!(", {}/{} tasks running", health.running, health.desired);
    document.paragraph("", Tone::Strong.of(&service.name) + ": " + state + tasks);
    let rollback = DockerRollback::of(world, &GroupKey::of(service), service).map(|rollback| rollback.describe());
    for line in
        diagnosis.map(|found| found.symptom.clone()).into_iter().chain(old_version(world, service)).chain(rollback)
    {
        document.paragraph("  ", line);
    }
}

/// Adds a diagnosis: the log excerpt, then `facts`, then the causes, and finally the next step as a hint.
pub fn add(document: &mut Document, diagnosis: &Diagnosis, facts: &[(&'static str, String)]) {
    let causes = diagnosis.cause_lines();
    document.labelled(INDENT, &[&diagnosis.log_lines(), facts, &causes].concat());
    add_next(document, diagnosis.next.as_ref());
}

/// Returns a labelled line for each service in an incident, except the service that is blamed.
pub fn other_services(incident: &Incident<'_, '_>) -> Vec<(&'static str, String)> {
    let mut lines = Vec::new();
    for (label, reports) in [("same deploy", &incident.alike), ("affects", &incident.affected)] {
        for (nth, report) in reports.iter().enumerate() {
            let crash = report.diagnosis.as_ref().filter(|_| report.fails());
            let crash = crash.map(|found| match &found.last_words {
                Some(words) => format!("{}: {words}", found.symptom),
                None => found.symptom.clone(),
            });
            let what = crash.or_else(|| Some(report.concerns.first()?.text.clone())).unwrap_or_default();
            lines.push((if nth == 0 { label } else { "" }, format!("{}: {what}", report.service.name)));
        }
    }
    lines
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

pub async fn read_chart(session: &Session, world: &mut World, stack: &GroupKey) {
    let (cluster, now) = (&session.cluster, session.cluster.docker.clock().now());
    if let Ok(events) = cluster.logged_events(&world.engine.swarm).await {
        world.apply(Observation::Events(events), now);
    }
    let _ = cluster.learn(world, &mut Facts::default(), |world, _| chart::queries(world, stack, now)).await;
}
