//! The planning of one service: its target, the reasons, and the effect on its tasks.

use super::edits::edits;
use super::options::{
    CredentialPolicy, UpdateOrderOption, forbids_start_first, has_start_first, needs_stop_first, with_order,
};
use super::planner::Planner;
use crate::check::planned_update::PlannedUpdate;
use crate::check::{self, ReplacementOrder};
use crate::finding::{Code, Finding};
use crate::history::{evidence, failed_here, ran_here};
use crate::history::{landings, redone};
use crate::image::{ImageRef, is_equivalent};
use crate::pins::{EffectiveImage, ImageOrigin};
use crate::plan::{CandidateNode, CredentialOrigin, PlanKind, SpecImage, TaskImpact, Unit, UnitAction, UnitObject};
use crate::registry::FactQuery;
use crate::registry::{Fact, FactSource, ResolvedImage};
use crate::swarm::{EditableFields, FailureAction, HealthState, NodeLoads, Service, ServiceMode, Task, TaskState};
use crate::swarm::{UPDATE_POLICY, admits, candidates, member_of, with_image};

impl Planner<'_> {
    /// Plans a service whose effective image differs from that of the document in force, or that is no
    /// longer pinned.
    pub(super) fn wish(&mut self, service: &Service, effective: &EffectiveImage, floating: bool) {
        let version = effective.version.as_deref().unwrap_or_default();
        let reason = match &effective.origin {
            ImageOrigin::Pin(key) => format!("by {key}"),
            ImageOrigin::Manifest(key) => format!("by {key}: the manifest's image for {version}"),
            ImageOrigin::FallBack => format!("no longer pinned: falls back to the manifest's image for {version}"),
            ImageOrigin::Runs => "no longer pinned: keeps its image".to_owned(),
        };
        let stays = |work: &mut Self, action, reasons| work.push(service, &service.places.clone(), action, reasons);
        if effective.asking {
            self.wants.insert(FactQuery::Versions);
        }
        let image = match &effective.origin {
            ImageOrigin::Runs => return stays(self, UnitAction::None, vec![reason]),
            _ => effective.image.as_deref().and_then(|text| ImageRef::parse(text).ok()),
        };
        let Some(image) = image else { return stays(self, UnitAction::Blocked, vec![reason]) };
        if is_equivalent(service.image(), &image.text) {
            if let Some(said) = check::running_image_checks::by_tag(&image) {
                let finding = Finding::new(said.severity, Code::RunsByTag, member_of(service), said.message);
                self.findings.push(finding.hint(said.hint));
            }
            return stays(self, UnitAction::None, vec![reason, "already has this image".into()]);
        }
        let fact = self.facts.image(&image.text);
        if !fact.answered() {
            self.wants.insert(FactQuery::Image(image.text.clone()));
        }
        let known: Option<&ResolvedImage> = fact.known();
        let target_text = match (&image.digest, known) {
            (None, Some(fact)) if !floating => image.pinned(&fact.digest),
            _ => image.text.clone(),
        };
        if is_equivalent(service.image(), &target_text) {
            return stays(self, UnitAction::None, vec![reason, "already has this image".into()]);
        }
        if let Fact::Known { via: FactSource::Registry, .. } = fact
            && !self.facts.engine(&image.text).answered()
        {
            // Nodes pull as the engine does, so the engine's answer counts as well.
            self.wants.insert(FactQuery::Engine(image.text.clone()));
        }
        let platforms = known.and_then(|fact| fact.platforms.as_deref());
        let target = self.keep_tasks(service, with_image(&service.places, &target_text, platforms));
        let ran = ran_here(self.world, self.group, service, &target_text);
        // Only the way back to a pin after drift is a rollback: an edit of the pins is an update, whatever ran before.
        let action = match (check::blocks(&image, fact, ran), ran && self.kind == PlanKind::Rollback) {
            (true, _) => UnitAction::Blocked,
            (false, true) => UnitAction::Rollback,
            (false, false) => UnitAction::Update,
        };
        self.push(service, &target, action, vec![reason]);
    }

    /// Returns the target with the platforms that the previous spec had, if tasks of that spec still run with the target's
    /// image, and the target's platforms refuse no node. Only then does the engine surely keep these tasks: with other
    /// platforms it also compares credentials, which no client can read.
    fn keep_tasks(&self, service: &Service, target: EditableFields) -> EditableFields {
        let Some(previous) = service.previous.as_ref().filter(|previous| previous.image == target.image) else {
            return target;
        };
        let restored = EditableFields { platforms: previous.platforms.clone(), ..target.clone() };
        let stays = |target| effect(service, target, self.world.tasks(&service.id)).stays;
        let mut nodes = candidates(service, self.world.nodes.values()).into_iter();
        if stays(&restored) > stays(&target) && nodes.all(|node| admits(&target, node)) { restored } else { target }
    }

    /// Adds a unit. Its findings about nodes and policy are added once all units are known.
    pub(super) fn push(
        &mut self,
        service: &Service,
        target: &EditableFields,
        action: UnitAction,
        reasons: Vec<String>,
    ) {
        let moves = !edits(&service.places, target).is_empty();
        let action = if !moves && action != UnitAction::Blocked { UnitAction::None } else { action };
        let replaced = if action.is_active() { self.replaced(service, target) } else { target.clone() };
        let credentials =
            if action.is_active() { self.credentials(service, &target.image) } else { CredentialOrigin::Stored };
        let effect = if action == UnitAction::None {
            TaskImpact::default()
        } else {
            effect(service, target, self.world.tasks(&service.id))
        };
        if action.is_active() && effect.stays > 0 && !self.world.knows_history(&service.id) {
            // Only with the history is it known whether the rest of the tasks' specs is that of the service.
            self.wants.insert(FactQuery::Tasks(service.id.clone()));
        }
        let mut edits = edits(&service.places, &replaced);
        for edit in edits.iter_mut().filter(|edit| edit.path == UPDATE_POLICY) {
            // The way back replaces tasks as well, and would be the clash that this edit prevents.
            edit.kept = self.switches_to_stop_first(service);
        }
        self.units.push(Unit {
            object: UnitObject::Service,
            service: service.name.clone(),
            service_id: service.id.clone(),
            member: member_of(service),
            node: self.world.all_hosts(service).join(","),
            action,
            from: SpecImage::new(service.image()),
            to: SpecImage::new(&target.image),
            reasons,
            effect,
            edits,
            rest: service.rest.clone(),
            engine_rolls_back: service.policy.on_failure == FailureAction::Rollback,
            credentials,
            notes: if action.is_active() { self.notes(service, target, credentials) } else { Vec::new() },
            lands: self.lands(service, target, action),
            unchecked: None,
            from_ran: self.runs_well(service),
            from_failed: self.is_failing(service),
            undoes_rollback: false,
            changes_data: false,
            tasks: Vec::new(),
            extra: serde_json::Map::new(),
        });
    }

    /// Returns whether the service's present image is proven to have run in it and did not fail since.
    pub(super) fn runs_well(&self, service: &Service) -> bool {
        let past = evidence(self.world, self.group, service, service.image());
        past.is_good() && !past.in_sibling
    }

    /// Returns whether the service's present image is known to fail in it.
    pub(super) fn is_failing(&self, service: &Service) -> bool {
        failed_here(self.world, self.group, service, service.image())
    }

    /// Returns the nodes that the unit's tasks may run on; empty before the service's task history is
    /// known.
    fn lands(&self, service: &Service, target: &EditableFields, action: UnitAction) -> Vec<CandidateNode> {
        if action == UnitAction::None || !self.world.knows_history(&service.id) {
            return Vec::new();
        }
        landings(self.world, self.group, service, &target.image)
    }

    /// Adds the findings about the circumstances of a unit: its nodes, a running rollout, the update
    /// policy, the owner.
    pub(super) fn place_findings(&mut self, at: usize, loads: &NodeLoads<'_>) {
        let unit = &self.units[at];
        // The checks of another number of replicas are made with its unit.
        if unit.action == UnitAction::None || !unit.edits_image() {
            return;
        }
        let Some(service) = self.world.services.get(&unit.service_id) else { return };
        // A task that stays needs no room beside it, as on the way back from an update that never found any. One that
        // fails makes room by itself.
        let state = self.world.state(&service.id);
        let fails = state.is_loop() || matches!(state, HealthState::Failing | HealthState::Paused);
        let target = redone(&service.places, &unit.edits, &unit.to.image);
        let starts_first =
            has_start_first(&target).unwrap_or(service.policy.start_first && target.update == service.places.update);
        let order = match (service.policy.start_first && starts_first, unit.starts_first()) {
            _ if unit.effect.restarts == 0 || fails => ReplacementOrder::StopFirst,
            (true, _) => ReplacementOrder::StartFirst,
            (false, true) => ReplacementOrder::StartFirstChosen,
            (false, false) => ReplacementOrder::StopFirst,
        };
        let (back, restarts) = (self.kind == PlanKind::Rollback, unit.effect.restarts > 0);
        let update = PlannedUpdate { service, target: &target, order, back, restarts };
        let found = check::planned_update::check(self.group, &update, self.world, loads);
        self.findings.extend(found);
        if restarts {
            self.findings.extend(check::database_order::check(service, starts_first, self.world));
        }
    }
}

/// Counts the tasks that restart and that stay: a task stays if it runs and matches the target.
pub(super) fn effect(service: &Service, target: &EditableFields, tasks: &[Task]) -> TaskImpact {
    let wanted: Vec<_> = tasks.iter().filter(|task| task.desired == TaskState::Running).collect();
    let count = match service.mode {
        ServiceMode::Replicated(replicas) => replicas,
        _ => service.desired.unwrap_or(wanted.len() as u64),
    };
    let running = wanted.iter().filter(|task| task.state == TaskState::Running);
    let (stay, go): (Vec<&Task>, Vec<&Task>) = running.partition(|task| matches_target(task, service, target));
    let stays = stay.len() as u64;
    TaskImpact {
        restarts: count.saturating_sub(stays),
        stays,
        // The engine may keep a task that differs only by its platforms.
        may_keep: go.iter().any(|task| matches_beside_platforms(task, service, target)),
        ..TaskImpact::default()
    }
}

impl Planner<'_> {
    /// Returns whether the plan switches a service to start-first: the operator chose it, the service's
    /// policy does not have it yet, and nothing forbids it.
    pub(super) fn switches_to_start_first(&self, service: &Service) -> bool {
        self.manner.replacing == UpdateOrderOption::StartFirst
            && !service.policy.start_first
            && forbids_start_first(service).is_none()
    }

    /// Returns the target with the chosen update order.
    pub(super) fn replaced(&self, service: &Service, target: &EditableFields) -> EditableFields {
        if self.switches_to_start_first(service) {
            return with_order(target, "start-first");
        }
        // An earlier policy does not come back if it would let two tasks clash.
        let clashes = has_start_first(target) == Some(true) && forbids_start_first(service).is_some();
        let present = EditableFields { update: service.places.update.clone(), ..target.clone() };
        match self.switches_to_stop_first(service) {
            true => with_order(&present, "stop-first"),
            false if clashes => present,
            false => target.clone(),
        }
    }

    /// Returns whether the plan switches a service to stop-first: the operator chose it, and the service needs it.
    pub(super) fn switches_to_stop_first(&self, service: &Service) -> bool {
        self.manner.replacing == UpdateOrderOption::StopFirst && needs_stop_first(service)
    }

    /// Returns the source of the registry credentials for an update.
    pub(super) fn credentials(&mut self, service: &Service, target: &str) -> CredentialOrigin {
        let (Ok(from), Ok(to)) = (ImageRef::parse(service.image()), ImageRef::parse(target)) else {
            return CredentialOrigin::Stored;
        };
        let moves = from.host != to.host;
        let previous = || service.previous.as_ref().and_then(|previous| ImageRef::parse(&previous.image).ok());
        match (self.manner.sending, self.kind) {
            (CredentialPolicy::Operator, _) if self.has_login(&to.host) => CredentialOrigin::Operator,
            // A rollback never needs the operator's credentials: the engine keeps those of the previous
            // spec.
            (_, PlanKind::Rollback) if moves && previous().is_some_and(|previous| previous.host == to.host) => {
                CredentialOrigin::Previous
            }
            (CredentialPolicy::Auto, PlanKind::Pin | PlanKind::Redeploy) if self.has_login(&to.host) && moves => {
                CredentialOrigin::Operator
            }
            _ => CredentialOrigin::Stored,
        }
    }

    /// Returns whether the operator has credentials for a registry; adds a look-up if that is not known
    /// yet.
    pub(super) fn has_login(&mut self, host: &str) -> bool {
        let fact = self.facts.login(host);
        if !fact.answered() {
            self.wants.insert(crate::registry::FactQuery::Login(host.to_owned()));
        }
        fact.known().copied().unwrap_or(false)
    }
}

pub(super) fn matches_target(task: &Task, service: &Service, target: &EditableFields) -> bool {
    task.places.platforms.value == target.platforms.value && matches_beside_platforms(task, service, target)
}

/// Returns whether a task differs from the target at most by its platforms.
pub(super) fn matches_beside_platforms(task: &Task, service: &Service, target: &EditableFields) -> bool {
    let same_force = number(task.places.force.value.as_ref()) == number(target.force.value.as_ref());
    let same_rest = match (&task.rest, &service.template) {
        (Some(task), template) => **task == *template,
        (None, _) => true,
    };
    task.image == target.image && same_force && same_rest
}

pub(super) fn number(value: Option<&serde_json::Value>) -> u64 {
    value.and_then(serde_json::Value::as_u64).unwrap_or(0)
}
