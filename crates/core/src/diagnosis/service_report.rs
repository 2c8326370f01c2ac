//! What is wrong with a service, and what to do. Verbs, console, handover and planner only show this, so that they cannot disagree.

use std::collections::BTreeSet;

use super::cause::{self, diagnose};
use super::concerns::{self, Concern, ConcernKind};
use super::remedy::step;
use super::running_logs::BUDGET;
use super::{Attribution, Diagnosis, NEIGHBOURS, NextStep, Remedy, circumstances, rejections};
use crate::image::registry::{FactQuery, Facts};
use crate::swarm::{GroupKey, HealthState, Service};
use crate::text::command::Command;
use crate::world::World;
use crate::world::rejections::Rejections;

#[derive(Clone, Debug)]
pub struct ServiceReport<'a> {
    pub service: &'a Service,
    /// `None` if it is well, had no failure lately, and no other fails for it.
    pub diagnosis: Option<Diagnosis>,
    pub concerns: Vec<Concern>,
    /// Who is blamed for its crashes, or else for its logged errors. The remedy also takes the concerns into account.
    pub attribution: Attribution<'a>,
    /// That remedy in words.
    pub next: Option<NextStep>,
}

impl<'a> ServiceReport<'a> {
    pub fn of(world: &'a World, facts: &Facts, service: &'a Service) -> Self {
        let (mut diagnosis, crashes) = diagnose(world, facts, service).unzip();
        let (crashes, errors) = (crashes.unwrap_or_default(), Attribution::of_errors(world, service));
        if let Some(diagnosis) = &mut diagnosis {
            diagnosis.next = crashes.remedy.as_ref().and_then(|remedy| remedy.step(world, service));
        }
        let concerns = concerns::of(world, service);
        let logged = errors.as_ref().and_then(|errors| errors.remedy.clone());
        let remedy = choose_remedy(world, service, &concerns, crashes.remedy.clone(), logged);
        let remedy = remedy.map(|remedy| cause::with_peers(world, remedy));
        let next = remedy.as_ref().and_then(|remedy| remedy.step(world, service));
        let blamed = errors.filter(|_| !world.state(&service.id).is_trouble()).unwrap_or(crashes);
        Self { service, diagnosis, concerns, attribution: blamed.with_remedy(remedy), next }
    }

    /// Returns its diagnosis with the step of the whole report. One that runs may have a next step too.
    pub fn into_diagnosis(self) -> Diagnosis {
        Diagnosis { next: self.next, ..self.diagnosis.unwrap_or_default() }
    }

    /// Returns whether it is in trouble, or why others are.
    pub fn fails(&self) -> bool {
        self.diagnosis.as_ref().is_some_and(|diagnosis| diagnosis.is_wrong)
    }

    /// Says what is blamed for its present trouble or its logged errors, and why.
    pub fn describe_cause(&self) -> Option<String> {
        let of_tasks = self.diagnosis.as_ref().filter(|found| found.is_wrong).and_then(Diagnosis::describe_cause);
        of_tasks.or_else(|| self.attribution.describe_error_cause())
    }

    /// Returns whether tasks fail: its own, or those of another service because of it. Logged errors change no exit code.
    pub fn has_failing_tasks(&self, world: &World) -> bool {
        let breaks_others =
            || cause::causes(world).roots.get(&self.service.id).is_some_and(|root| !root.victims.is_empty());
        self.fails() && (world.state(&self.service.id).is_trouble() || breaks_others())
    }

    /// Returns whether it has anything to say, also about failures that are over.
    pub fn has_news(&self) -> bool {
        self.diagnosis.is_some() || !self.concerns.is_empty()
    }

    /// Returns whether anything is wrong with it now, also if its tasks run.
    pub fn is_wrong(&self) -> bool {
        self.fails() || !self.concerns.is_empty()
    }
}

/// Chooses between the remedies for a service's failed tasks, for what it or its servers lack, and for its logged errors, in that order.
/// To read a log comes last.
fn choose_remedy(
    world: &World,
    service: &Service,
    own: &[Concern],
    crashes: Option<Remedy>,
    errors: Option<Remedy>,
) -> Option<Remedy> {
    if matches!(world.state(&service.id), HealthState::Held | HealthState::HeldLong)
        && let Some(open) = world.history(&GroupKey::of(service)).unfinished()
    {
        return Some(step("continue or roll back the canary", Command::Resume(open.ticket.name(), Vec::new())).into());
    }
    if crashes.as_ref().is_some_and(|remedy| !remedy.only_reads_log()) {
        return crashes;
    }

    let mut lacks = own.to_vec();
    if let Some(error) = world.recurring_error(&service.id) {
        lacks.extend(world.named_in(service, &error.words).into_iter().flat_map(|server| concerns::of(world, server)));
    }
    if crashes.is_some() || !own.is_empty() {
        // The errors about an empty database name tables, and no host.
        let of_servers = world.used_by(service).take(NEIGHBOURS).flat_map(|server| concerns::of(world, server));
        lacks.extend(of_servers.filter(|concern| concern.kind == ConcernKind::DataLeft));
    }
    // A release that needs more than its limits is rolled back before it gets higher ones.
    let is_release_blamed = matches!(errors, Some(Remedy::RollBack(_)));
    let counts = |kind: ConcernKind| !(kind.is_from_log() || (is_release_blamed && kind.is_limit()));
    let lack = lacks.into_iter().find(|concern| counts(concern.kind)).map(|concern| Remedy::Other(concern.next));

    let undo = cause::causes(world).roots.get(&service.id).and_then(|root| root.undo);
    let for_clients = undo.map(|undo| Remedy::for_root(service, Some(undo)));
    let own_log = (!own.is_empty()).then(|| Remedy::ReadLog(service.id.clone()));
    [lack, crashes, errors, for_clients, own_log].into_iter().flatten().min_by_key(Remedy::only_reads_log)
}

/// Of which services the failures are looked into.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Attention {
    /// Those with which something is wrong now.
    Wrong,
    /// Also those that are well again.
    All,
}

/// Returns what the reports of these services have yet to read, besides their running logs and their usage.
pub fn queries<'a>(
    world: &'a World,
    facts: &Facts,
    services: &[&'a Service],
    attention: Attention,
) -> BTreeSet<FactQuery> {
    let is_in_trouble = |service: &Service| world.state(&service.id).is_trouble();
    let mut meant = services.to_vec();
    if attention == Attention::Wrong {
        meant.retain(|service| is_in_trouble(service) || !concerns::of(world, service).is_empty());
    }
    meant.sort_by_key(|service| world.state(&service.id));

    let mut wants = concerns::queries(world, services);
    let unread = meant.iter().take(BUDGET).filter(|service| !world.knows_history(&service.id));
    wants.extend(unread.map(|service| FactQuery::Tasks(service.id.clone())));
    wants.extend(cause::queries(world, facts, meant.iter().copied()));
    if attention == Attention::All {
        for service in meant.iter().take(BUDGET).filter(|service| !is_in_trouble(service)) {
            wants.extend(rejections::queries(world, facts, service, &Rejections::of(world, service)));
        }
    }
    // They may be victims, or share a node. No registry is waited for on their account.
    let with_others = meant.iter().copied().chain(world.failing().filter(|other| is_in_trouble(other)));
    wants.extend(cause::queries(world, facts, with_others).into_iter().filter(FactQuery::is_for_cluster));
    wants.extend(circumstances::queries(world, facts, meant, None));
    wants
}
