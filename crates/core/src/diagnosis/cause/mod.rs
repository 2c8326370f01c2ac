//! What is wrong, and why: the one diagnosis that rows, panels, verbs and rollbacks read.
//!
//! `trouble` says what has to be explained. `chain` and `ranking` find what may be to blame, `prepare` collects the facts about it,
//! `rules` turns those into signs, and `suspect::decide` says which suspects hold. `erring` does the same for logged errors.

mod chain;
mod complaint;
pub mod erring;
mod prepare;
mod queries;
mod ranking;
mod rules;
mod suspect;
mod symptom;
mod trouble;
mod used_service;
mod words;

pub use queries::{queries, watch_queries};
pub(crate) use ranking::{breaks_others, fails_although_running, is_innocent, may_undo_last_deploy};
pub use ranking::{causes, is_suspect_node, outgrows_memory_limit, root_cause, way_back, way_before_last_deploy};
pub use symptom::{Symptom, short_error};

use self::suspect::{Cause, Objection};
pub(super) use self::trouble::Trouble;
use super::next_step::{mend_root, step};
use super::rejections;
use crate::diagnosis::{Diagnosis, NextStep, SuspectKind};
use crate::image::registry::Facts;
use crate::swarm::id::ServiceId;
use crate::swarm::postmortem::{Postmortem, Topic};
use crate::swarm::{GroupKey, HealthState, Node, Service, Task};
use crate::text::command::Command;
use crate::text::name_list::{counted, join_names};
use crate::timeline::limits::NEW_REVISION;
use crate::world::World;

/// The most suspects that are named.
const SUSPECTS: usize = 4;

/// Diagnoses a service; `None` if it is well, had no failure lately, no node rejects it, and no other service fails for it.
pub fn diagnose(world: &World, facts: &Facts, service: &Service) -> Option<Diagnosis> {
    let root = causes(world).roots.get(&service.id);
    let mut victims = root.map(|root| names(world, &root.victims)).unwrap_or_default();
    let is_wrong = world.state(&service.id).is_trouble();
    // Its own errors say more than that others pass them on.
    if !is_wrong
        && let Some(root) = root.filter(|_| !victims.is_empty() || world.recurring_error(&service.id).is_none())
    {
        victims.extend(names(world, &root.erring));
        let next = Some(mend_root(&service.name, root.remedy.clone()));
        return Some(Diagnosis { is_wrong: true, symptom: blame(&victims), next, victims, ..Diagnosis::default() });
    }
    let trouble = Trouble::of(world, service);
    // Recent crashes say more than the nodes that it avoids.
    let has_crashed =
        trouble.as_ref().is_some_and(|trouble| trouble.failures.iter().any(|task| task.exited_with_error()));
    if !has_crashed && let Some(rejected) = rejections::diagnose(world, facts, service) {
        return Some(rejected);
    }
    let trouble = trouble?;
    let mut diagnosis = Diagnosis { is_wrong, symptom: symptom::of_trouble(&trouble), victims, ..Diagnosis::default() };
    // A hold is its own reason, and without tasks nothing is known yet.
    if trouble.health.state == HealthState::HeldLong || !world.knows_history(&service.id) {
        return Some(diagnosis);
    }
    match trouble.postmortem().map(|found| &found.last_words) {
        Some(Ok(Some(words))) => {
            diagnosis.last_words = Some(words.text.clone());
            diagnosis.excerpt.clone_from(&words.excerpt);
            diagnosis.main_line = words.main;
            diagnosis.quotes_error = words.topic != Topic::NoError;
        }
        Some(Err(why)) => diagnosis.no_last_words = Some(format!("cannot be read: {why}")),
        _ => {}
    }
    let suspects = ranking::rank(&trouble);
    let holding = suspects.iter().take_while(|suspect| suspect.holds());
    let mut worded: Vec<_> = holding.take(SUSPECTS).map(|suspect| trouble.word(facts, suspect)).collect();
    if worded.is_empty() {
        worded.push(trouble.not_known(&suspects));
    }
    // What a deploy took away, its rollback brings back.
    let is_by_deploy = chain::blames_deploy(&suspects)
        && matches!(
            suspects[0].cause,
            Cause::Memory | Cause::ProgramMemory | Cause::BindSource(_) | Cause::Image | Cause::Port
        )
        && worded[0].suspect.kind != SuspectKind::Login;
    if is_wrong || trouble.health.state == HealthState::Updating {
        let mended = worded.iter().find(|worded| !is_by_deploy || worded.suspect.kind == SuspectKind::Deploy);
        diagnosis.next = mended.map(|worded| worded.next.clone());
    }
    diagnosis.next = diagnosis.next.map(|next| for_member(world, service, next));
    if world.has_recovered_in_pause(service) {
        let text = "its new tasks work now, so finish the update";
        diagnosis.next = Some(step(text, Command::FinishUpdate(service.name.clone())));
    }
    diagnosis.suspects = worded.into_iter().map(|worded| worded.suspect).collect();
    Some(diagnosis)
}

/// Corrects the next step for a member of a database. Its tasks may run while its server does not, so no failure points to a deploy.
fn for_member(world: &World, service: &Service, next: NextStep) -> NextStep {
    let has_new_image = service.rollback().is_none()
        && service.last_update() >= world.heard.map(|now| now.before(NEW_REVISION))
        && service.previous.as_ref().is_some_and(|previous| previous.image != service.image());
    let is_broken = || world.membership(service).is_some_and(|member| member.trouble.is_some());
    if matches!(next.command, Some(Command::Logs(_))) && has_new_image && is_broken() {
        return step("if that began with its image, go back", Command::rollback(&GroupKey::of(service).to_string()));
    }
    with_peers(world, service, next)
}

/// Members of a database that fail together go back together, in their order, whichever service the step is advised for.
pub(super) fn with_peers(world: &World, service: &Service, next: NextStep) -> NextStep {
    let Some(Command::Rollback(name, _)) = &next.command else { return next };
    let Some(member) = world.service_named(name).filter(|member| world.has_troubled_peer(member)) else { return next };
    let text = if member.id == service.id {
        "roll its cluster back".to_owned()
    } else {
        format!("roll the cluster of {name} back")
    };
    step(text, Command::rollback(&GroupKey::of(member).to_string()))
}

/// Says what speaks against the last deploy of a service as the cause of its trouble. That the trouble is older says nothing
/// against a rollback that `goes_further` back.
pub(crate) fn doubt_about_deploy(world: &World, service: &Service, goes_further: bool) -> Option<String> {
    let trouble = Trouble::of(world, service).filter(|trouble| trouble.health.state.is_trouble())?;
    let deploy = ranking::rank(&trouble).into_iter().find(|suspect| matches!(suspect.cause, Cause::Deploy(_)))?;
    match deploy.objection {
        Some(Objection::TroubleIsOlder | Objection::UnprovenImage) if goes_further => None,
        _ => words::doubt(&deploy),
    }
}

/// Diagnoses a node that failures have in common; `None` for any other.
pub fn diagnose_node(world: &World, facts: &Facts, node: &Node) -> Option<Diagnosis> {
    let victims = causes(world).nodes.get(&node.id)?;
    let mut found = diagnose(world, facts, world.services.get(victims.first()?)?)?;
    found.suspects.retain(|suspect| suspect.subject == node.hostname);
    let symptom = format!("tasks of {} fail on it", counted(victims.len(), "service"));
    Some(Diagnosis {
        is_wrong: true,
        symptom,
        next: Some(words::spare_node(node, true)),
        victims: names(world, victims),
        ..found
    })
}

/// Returns the task whose log may say why a service is in trouble.
pub fn witness<'a>(world: &'a World, service: &'a Service) -> Option<&'a Task> {
    Trouble::of(world, service)?.witness()
}

/// Returns what a task of the present trouble left behind, once that was read.
pub fn postmortem<'a>(world: &'a World, service: &'a Service) -> Option<&'a Postmortem> {
    Trouble::of(world, service)?.postmortem()
}

/// Says that a service is the root of these: `likely breaks api, worker`.
pub fn blame<S: AsRef<str>>(victims: &[S]) -> String {
    format!("likely breaks {}", join_names(victims, 3))
}

fn names(world: &World, services: &[ServiceId]) -> Vec<String> {
    let mut names: Vec<String> = services.iter().filter_map(|id| Some(world.services.get(id)?.name.clone())).collect();
    names.sort();
    names
}
