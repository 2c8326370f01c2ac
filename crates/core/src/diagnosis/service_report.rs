//! What is wrong with a service, and what to do. Verbs, console, handover and planner only show this, so that they cannot disagree.

use std::collections::BTreeSet;

use super::cause::{self, diagnose};
use super::concerns::{self, Concern, ConcernKind};
use super::next_step::{mend_root, step};
use super::running_logs::BUDGET;
use super::{Diagnosis, NEIGHBOURS, NextStep, circumstances, rejections};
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
    pub next: Option<NextStep>,
}

impl<'a> ServiceReport<'a> {
    pub fn of(world: &World, facts: &Facts, service: &'a Service) -> Self {
        let diagnosis = diagnose(world, facts, service);
        let next = next_step(world, service, diagnosis.as_ref()).map(|next| cause::with_peers(world, service, next));
        Self { service, diagnosis, concerns: concerns::of(world, service), next }
    }

    /// Returns its diagnosis with the step of the whole report. One that runs may have a next step too.
    pub fn into_diagnosis(self) -> Diagnosis {
        Diagnosis { next: self.next, ..self.diagnosis.unwrap_or_default() }
    }

    /// Returns whether it is in trouble, or why others are.
    pub fn fails(&self) -> bool {
        self.diagnosis.as_ref().is_some_and(|diagnosis| diagnosis.is_wrong)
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
    pub(crate) fn is_wrong(&self) -> bool {
        self.fails() || !self.concerns.is_empty()
    }
}

/// Returns what to do about a service. The remedy for a known cause comes first; then what it lacks itself, then what its server lacks, and then its log.
fn next_step(world: &World, service: &Service, diagnosis: Option<&Diagnosis>) -> Option<NextStep> {
    if matches!(world.state(&service.id), HealthState::Held | HealthState::HeldLong)
        && let Some(open) = world.history(&GroupKey::of(service)).unfinished()
    {
        return Some(step("continue or roll back its canary", Command::Resume(open.ticket.name(), Vec::new())));
    }
    let diagnosed = diagnosis.and_then(|found| found.next.clone());
    if diagnosed.as_ref().is_some_and(|next| !matches!(next.command, Some(Command::Logs(_)))) {
        return diagnosed;
    }

    let mut all = concerns::of(world, service);
    if let Some(error) = world.recurring_error(&service.id) {
        all.extend(world.named_in(service, &error.words).into_iter().flat_map(|server| concerns::of(world, server)));
    }
    if diagnosed.is_some() || !all.is_empty() {
        // The errors about an empty database name tables, and no host.
        let of_servers = world.used_by(service).take(NEIGHBOURS).flat_map(|server| concerns::of(world, server));
        all.extend(of_servers.filter(|concern| concern.kind == ConcernKind::DataLeft));
    }
    let lack = all.iter().find(|concern| !concern.kind.is_from_log());
    let for_clients = || {
        let remedy = cause::causes(world).roots.get(&service.id)?.remedy.clone()?;
        Some(mend_root(&service.name, Some(remedy)))
    };
    let own = all.first().map(|concern| concern.next.clone());
    let is_remedy = |next: &NextStep| !matches!(next.command, Some(Command::Logs(_)));
    let remedy = lack.map(|concern| concern.next.clone()).or(diagnosed).or(own.clone().filter(is_remedy));
    remedy.or_else(for_clients).or(own)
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
