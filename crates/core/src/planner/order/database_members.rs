//! The order in which the members of a database are updated, and what a plan says about it.

use crate::finding::{Code, Finding, Severity};
use crate::plan::Step;
use crate::planner::Planner;
use crate::reference::ImageRef;
use crate::swarm::safety_labels::READY_LABEL;
use crate::swarm::{Database, GroupKind, HealthCheck, MemberRole, ROLE, Service};
use crate::text::name_list::join_names;
use crate::world::exposure::Exposure;

/// The most members that a finding names.
const NAMED: usize = 4;

impl<'a> Planner<'a> {
    /// Sorts the steps: the members of a database with known replicas first and the primary last; then the services that the
    /// operator ordered are moved to the front.
    pub(crate) fn order(&mut self) {
        if self.steps.iter().any(|step| step.via().is_some()) {
            return;
        }
        let Self { world, managed, .. } = *self;
        let role = |step: &Step| {
            let service = step.service().and_then(|of| world.services.get(of.id));
            service.map_or(MemberRole::Unknown, |service| Exposure::of(world, service).role(managed))
        };
        if self.group.kind == GroupKind::Database {
            self.steps
                .sort_by_cached_key(|step| (step.member.clone(), role(step), step.hosts.clone(), step.name.clone()));
        } else {
            // The members change places with each other; all other services keep theirs.
            for places in self.databases(|_| true) {
                let mut members: Vec<Step> = places.iter().map(|at| self.steps[*at].clone()).collect();
                members.sort_by_key(role);
                places.into_iter().zip(members).for_each(|(at, step)| self.steps[at] = step);
            }
        }
        let order = &self.options.order;
        if !order.is_empty() {
            self.steps.sort_by_key(|step| order.iter().position(|id| step.is_on(id)).unwrap_or(order.len()));
        }
    }

    /// Returns the places of the chosen steps for each database of which several are members.
    fn databases(&self, is_chosen: impl Fn(&Step) -> bool) -> Vec<Vec<usize>> {
        let mut all: Vec<(Database<'a>, Vec<usize>)> = Vec::new();
        for (at, step) in self.steps.iter().enumerate().filter(|(_, step)| step.image().is_some() && is_chosen(step)) {
            let Some(database) = self.service(step).and_then(Database::of).filter(|one| !one.is_sentinel()) else {
                continue;
            };
            match all.iter_mut().find(|(first, _)| first.is_peer_of(&database)) {
                Some((_, places)) => places.push(at),
                None => all.push((database, vec![at])),
            }
        }
        all.into_iter().map(|(_, places)| places).filter(|places| places.len() > 1).collect()
    }

    fn service(&self, step: &Step) -> Option<&'a Service> {
        self.world.services.get(step.service()?.id)
    }

    /// Adds a finding if the plan restarts several members of a database.
    pub(crate) fn note_members(&mut self) {
        let is_watched = |step: &Step| step.via().is_some() || step.is_member();
        for places in self.databases(|step| step.action.is_active() && step.effect.restarts > 0 && !is_watched(step)) {
            let members: Vec<(&Step, &Service)> =
                places.iter().map(|at| &self.steps[*at]).filter_map(|step| Some((step, self.service(step)?))).collect();
            let found = match self.group.kind {
                GroupKind::Database => self.unknown_primary(&members),
                _ => self.unwatched_members(&members),
            };
            self.findings.extend(found);
        }
    }

    /// Reports instances of a pgEdge database of which any has no role.
    fn unknown_primary(&self, members: &[(&Step, &Service)]) -> Option<Finding> {
        members
            .iter()
            .find(|(_, service)| Exposure::of(self.world, service).role(self.managed) == MemberRole::Unknown)?;
        let message = "the primary instance is not known";
        let hint = format!(
            "move the primary to the end (`shift-down`), or set the service label `{ROLE}` to `primary` or `replica`"
        );
        Some(Finding::new(Severity::Info, Code::RolesUnknown, self.group.to_string(), message).hint(hint))
    }

    /// Warns that the members of a database in a stack restart without a look at their roles or their replication.
    fn unwatched_members(&self, members: &[(&Step, &Service)]) -> Option<Finding> {
        // What is down has nothing to lose by the order.
        members.iter().find(|(_, service)| self.world.health(&service.id).is_none_or(|health| health.running > 0))?;
        let names: Vec<&str> = members.iter().map(|(step, _)| step.member.as_str()).collect();
        let has_labels = members.iter().any(|(_, service)| MemberRole::of(service) == MemberRole::Primary);
        let unknown = if has_labels {
            "their roles are known from labels only, and their replication is unknown"
        } else {
            "their roles and their replication are unknown"
        };
        let checks: Vec<Option<bool>> = members.iter().map(|(step, one)| self.has_health_check(step, one)).collect();
        let health = match checks.iter().filter(|check| **check == Some(false)).count() {
            0 if checks.contains(&None) => "; no health check is known, so a member counts as up once it starts",
            0 => "",
            all if all == checks.len() => "; they have no health check, so a member counts as up once it starts",
            _ => "; some have no health check, and count as up once they start",
        };
        let message = format!("they seem to be members of one database: {unknown}{health}");
        let label = if has_labels { String::new() } else { format!("; the label `{ROLE}=primary` puts one last") };
        let hint = format!(
            "pause after each (`--step`; the console does) until it has caught up, or let `{READY_LABEL}` check that{label}"
        );
        Some(Finding::new(Severity::Warning, Code::RolesUnknown, join_names(&names, NAMED), message).hint(hint))
    }

    /// Returns whether the new tasks of a step have a health check, of the spec or of the image; `None` if that is not known.
    pub(super) fn has_health_check(&self, step: &Step, service: &Service) -> Option<bool> {
        if service.health_check != HealthCheck::Inherited {
            return Some(service.health_check != HealthCheck::Disabled);
        }
        let to = &step.image()?.to;
        let image = ImageRef::parse(&to.image).ok()?;
        let info = self.facts.image_info(&image.by_digest(to.digest.as_ref()?)).known()?;
        Some(info.config.health.first().is_some_and(|kind| kind != "NONE"))
    }
}
