//! The planning of steps about images: for edited pins, for a redeploy, and for drift.

use crate::check::ReplacementOrder;
use crate::check::image_check_input::{ImageCheckInput, ImageCheckReason};
use crate::check::planned_update::PlannedUpdate;
use crate::finding::{Code, Finding, Severity};
use crate::history::drift::Drift;
use crate::history::{CandidateSource, RollbackTarget, describe_edits, drift, in_force, landings, ran_here, redone};
use crate::image::{ImageRef, apart, is_equivalent, short};
use crate::name_list::plural;
use crate::pins::{EffectiveImage, ImageOrigin, effective};
use crate::plan::edits::edits;
use crate::plan::options::{
    CredentialPolicy, UpdateOrderOption, forbids_start_first, has_start_first, needs_stop_first, with_order,
};
use crate::plan::planner::Planner;
use crate::plan::{
    CandidateNode, CredentialOrigin, DriftResolution, ImageStep, PlanKind, RedeployImage, Scope, SpecImage, Step,
    StepAction, StepKind, TaskImpact,
};
use crate::registry::{Fact, FactQuery, FactSource, ResolvedImage};
use crate::sanitize::{clean, quoted};
use crate::swarm::{
    EditableFields, FailureAction, GroupKey, HealthState, NodeLoads, Service, ServiceMode, SpecField, Task, TaskState,
    UPDATE_POLICY, UpdateState, admits, candidates, member_of, with_image,
};
use crate::world::{OtherEdit, World};
use crate::{check, pins};

impl Planner<'_> {
    /// Plans a service whose effective image differs from that of the document in force, or that is no
    /// longer pinned.
    pub(crate) fn wish(&mut self, service: &Service, effective: &EffectiveImage, floating: bool) {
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
            ImageOrigin::Runs => return stays(self, StepAction::None, vec![reason]),
            _ => effective.image.as_deref().and_then(|text| ImageRef::parse(text).ok()),
        };
        let Some(image) = image else { return stays(self, StepAction::Blocked, vec![reason]) };
        if is_equivalent(service.image(), &image.text) {
            if let Some(said) = check::running_image_checks::by_tag(&image) {
                let finding = Finding::new(said.severity, Code::RunsByTag, member_of(service), said.message);
                self.findings.push(finding.hint(said.hint));
            }
            return stays(self, StepAction::None, vec![reason, "already has this image".into()]);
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
            return stays(self, StepAction::None, vec![reason, "already has this image".into()]);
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
            (true, _) => StepAction::Blocked,
            (false, true) => StepAction::Rollback,
            (false, false) => StepAction::Update,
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

    /// Adds a step. Its findings about nodes and policy are added once all steps are known.
    pub(crate) fn push(
        &mut self,
        service: &Service,
        target: &EditableFields,
        action: StepAction,
        reasons: Vec<String>,
    ) {
        let moves = !edits(&service.places, target).is_empty();
        let action = if !moves && action != StepAction::Blocked { StepAction::None } else { action };
        let replaced = if action.is_active() { self.replaced(service, target) } else { target.clone() };
        let credentials =
            if action.is_active() { self.credentials(service, &target.image) } else { CredentialOrigin::Stored };
        let effect = if action == StepAction::None {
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
        let (from, to) = (SpecImage::new(service.image()), SpecImage::new(&target.image));
        let image = ImageStep {
            edits,
            fared: self.fared(service),
            engine_rolls_back: service.policy.on_failure == FailureAction::Rollback,
            credentials,
            lands: self.lands(service, target, action),
            ..ImageStep::new(service.id.clone(), from, to, service.rest.clone())
        };
        self.steps.push(Step {
            member: member_of(service),
            hosts: self.world.all_hosts(service).join(","),
            reasons,
            notes: if action.is_active() { self.notes(service, target, credentials) } else { Vec::new() },
            effect,
            ..Step::new(&service.name, action, StepKind::Image(image))
        });
    }

    /// Returns the nodes that the step's tasks may run on; empty before the service's task history is
    /// known.
    fn lands(&self, service: &Service, target: &EditableFields, action: StepAction) -> Vec<CandidateNode> {
        if action == StepAction::None || !self.world.knows_history(&service.id) {
            return Vec::new();
        }
        landings(self.world, self.group, service, &target.image)
    }

    /// Adds the findings about the circumstances of a step: its nodes, a running rollout, the update
    /// policy, the owner.
    pub(crate) fn place_findings(&mut self, at: usize, loads: &NodeLoads<'_>) {
        let unit = &self.steps[at];
        // The checks of another number of replicas are made with its step.
        let Some(image) = unit.image().filter(|_| unit.action != StepAction::None) else {
            return;
        };
        let Some(service) = self.world.services.get(&image.service) else { return };
        // A task that stays needs no room beside it, as on the way back from an update that never found any. One that
        // fails makes room by itself.
        let state = self.world.state(&service.id);
        let fails = state.is_loop() || matches!(state, HealthState::Failing | HealthState::Paused);
        let target = redone(&service.places, &image.edits, &image.to.image);
        let starts_first =
            has_start_first(&target).unwrap_or(service.policy.start_first && target.update == service.places.update);
        let order = match (service.policy.start_first && starts_first, image.starts_first()) {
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

    /// Returns whether the plan switches a service to start-first: the operator chose it, the service's
    /// policy does not have it yet, and nothing forbids it.
    pub(crate) fn switches_to_start_first(&self, service: &Service) -> bool {
        self.options.replacing == UpdateOrderOption::StartFirst
            && !service.policy.start_first
            && forbids_start_first(service).is_none()
    }

    /// Returns the target with the chosen update order.
    pub(crate) fn replaced(&self, service: &Service, target: &EditableFields) -> EditableFields {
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
    pub(crate) fn switches_to_stop_first(&self, service: &Service) -> bool {
        self.options.replacing == UpdateOrderOption::StopFirst && needs_stop_first(service)
    }

    /// Returns the source of the registry credentials for an update.
    pub(crate) fn credentials(&mut self, service: &Service, target: &str) -> CredentialOrigin {
        let (Ok(from), Ok(to)) = (ImageRef::parse(service.image()), ImageRef::parse(target)) else {
            return CredentialOrigin::Stored;
        };
        let moves = from.host != to.host;
        let previous = || service.previous.as_ref().and_then(|previous| ImageRef::parse(&previous.image).ok());
        match (self.options.sending, self.kind) {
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
    pub(crate) fn has_login(&mut self, host: &str) -> bool {
        let fact = self.facts.login(host);
        if !fact.answered() {
            self.wants.insert(crate::registry::FactQuery::Login(host.to_owned()));
        }
        fact.known().copied().unwrap_or(false)
    }

    /// Plans a restart of the tasks of the services in a scope.
    pub(crate) fn again(&mut self, scope: &Scope, by: RedeployImage) {
        let services: Vec<Service> =
            self.world.members(self.group).filter(|service| scope.holds(service)).cloned().collect();
        for service in &services {
            self.again_one(service, by);
        }
        if services.is_empty() {
            let finding = Finding::new(Severity::Info, Code::NothingToDo, self.group.to_string(), "no such service");
            self.findings.push(finding.hint("run `pinnace status` to list the services"));
        }
    }

    fn again_one(&mut self, service: &Service, by: RedeployImage) {
        let stays =
            |work: &mut Self, action, why: &str| work.push(service, &service.places.clone(), action, vec![why.into()]);
        if matches!(service.mode, ServiceMode::Replicated(0)) {
            return stays(self, StepAction::None, "stopped: no task restarts");
        }
        let Ok(image) = ImageRef::parse(service.image()) else {
            return stays(self, StepAction::Blocked, "its image is not a valid reference");
        };
        // Each node resolves a bare tag on its own: a redeploy pins the digest.
        let asks = by == RedeployImage::Tag || image.digest.is_none();
        let named = if asks { ImageRef::parse(image.without_digest()).unwrap_or(image.clone()) } else { image.clone() };
        let fact = self.facts.image(&named.text);
        if !fact.answered() {
            self.wants.insert(FactQuery::Image(named.text.clone()));
        }
        let known = fact.known();
        let (target, reason) = match known.filter(|_| asks).map(|fact| named.pinned(&fact.digest)) {
            Some(text) if text != image.text => {
                let platforms = known.and_then(|fact| fact.platforms.clone());
                let same = image.digest.as_ref().is_none_or(|digest| known.is_some_and(|fact| fact.digest == *digest));
                let why = if same {
                    "redeploys, with the digest that its tag names now"
                } else {
                    "redeploys, with the image that its tag names now"
                };
                (with_image(&service.places, &text, platforms.as_deref()), why)
            }
            Some(_) => (once_more(&service.places), "redeploys: its tag still names the same image"),
            None if by == RedeployImage::Tag => {
                (service.places.clone(), "the image that its tag names now is not known")
            }
            None if image.digest.is_none() => (once_more(&service.places), "redeploys, by tag only"),
            None => (once_more(&service.places), "redeploys, with the same digest"),
        };
        let doc = Self::doc(self.pins_before.as_ref());
        let same = target.image == service.image();
        let by = if same { ImageCheckReason::Back } else { ImageCheckReason::Pin(&doc) };
        let (world, facts) = (self.world, self.facts);
        let case = ImageCheckInput { group: self.group, services: vec![service], world, facts, image: &named, by };
        self.findings.extend(check::about_image(&case));
        let ran = same || ran_here(self.world, self.group, service, &target.image);
        let is_blocked = check::blocks(&named, self.facts.image(&named.text), ran);
        let action = if is_blocked { StepAction::Blocked } else { StepAction::Update };
        self.push(service, &target, action, vec![reason.to_owned()]);
        self.pin_along(service, &target.image);
    }

    /// Updates a pin that names another image, so that it does not contradict the redeploy.
    fn pin_along(&mut self, service: &Service, image: &str) {
        let text = self.pins_after.clone().unwrap_or_default();
        let doc = pins::read(&text);
        let covered = doc.effective(self.group, service).map(|(_, image)| image.to_owned());
        if covered.is_some_and(|pin| pin != pins::MANIFEST && !pins::means(&pin, image)) {
            self.pins_after = Some(pins::set(&text, &self.own_key(&doc, service), image));
        }
    }

    /// Plans how the drift of the services of a scope is resolved.
    pub(crate) fn settle(&mut self, scope: &Scope, how: DriftResolution) {
        let in_force = in_force(self.group, self.world);
        let mut drifted: Vec<(Service, Drift)> = Vec::new();
        for service in self.in_scope(scope) {
            if in_force.effective(self.group, &service).is_none() {
                continue;
            }
            // The digest that a pin resolved to is in the record of the change that set the pin.
            self.wants.extend(self.unread_steps(&service));
            if let Some(drift) = drift::of(self.world, self.group, &in_force, &service) {
                drifted.push((service, drift));
            }
        }
        if drifted.is_empty() && self.wants.is_empty() {
            let message = "nothing to do: every pinned service has the image of its pin";
            let finding = Finding::new(Severity::Info, Code::NothingToDo, self.group.to_string(), message);
            self.findings.push(finding.hint("edit the pins to change an image"));
            return;
        }
        for (service, drift) in &drifted {
            self.tell(service, drift, how);
            if how == DriftResolution::Back {
                self.back_to_pin(service, drift);
            }
        }
        if how == DriftResolution::Accept {
            self.accept(&drifted);
        }
    }

    fn tell(&mut self, service: &Service, drift: &Drift, how: DriftResolution) {
        let ((due, has), key) = (apart(&drift.due, &drift.has), &drift.key);
        let message = match how {
            DriftResolution::Back => format!("rolls back from {has} to {due} ({key}); it was {}", drift.describe()),
            DriftResolution::Accept => {
                format!("{key} changes from {due} to {has}; the service was {}", drift.describe())
            }
        };
        let finding = Finding::new(Severity::Info, Code::Drifted, member_of(service), message);
        self.findings.push(finding.on([service.name.clone()]));
    }

    fn back_to_pin(&mut self, service: &Service, drift: &Drift) {
        if let Some(places) = drift.places.clone() {
            let source = CandidateSource::Pin(drift.key.clone());
            return self.back_unit(service, &RollbackTarget { places, source, undoes: None, at: drift.right });
        }
        let in_force = in_force(self.group, self.world);
        let floating = in_force.rules_for(self.group, service).floating.unwrap_or(false);
        let effective = effective(self.group, &in_force, &in_force, service, self.world, self.facts);
        if let Some(image) = effective.image.as_deref().and_then(|text| ImageRef::parse(text).ok()) {
            self.check_provenance(service, &image);
        }
        self.wish(service, &effective, floating);
    }

    /// Writes the running images into the pins. If all services that a pin covers drifted to the same
    /// image, that pin is changed; otherwise each service gets its own pin.
    fn accept(&mut self, drifted: &[(Service, Drift)]) {
        let mut text = self.pins_before.clone().unwrap_or_default();
        for (service, drift) in drifted {
            let doc = pins::read(&text);
            let same =
                |other: &Service| drifted.iter().any(|(one, _)| one.id == other.id && one.image() == service.image());
            let mut covered = self.world.members(self.group).filter(|it| pins::covers(&drift.key, self.group, it));
            let key = if covered.all(same) { drift.key.clone() } else { self.own_key(&doc, service) };
            text = pins::set(&text, &key, service.image());
        }
        self.pins_after = Some(text);
    }

    /// Adds these warnings for the steps that replace tasks.
    pub(crate) fn other_causes(&mut self) {
        let world = self.world;
        for unit in self.steps.iter().filter(|step| step.effect.restarts > 0).filter_map(Step::image) {
            let Some(service) = world.services.get(&unit.service) else { continue };
            let is_rollback = self.kind == PlanKind::Rollback;
            if !world.knows_history(&service.id) && (is_rollback || world.state(&service.id).is_trouble()) {
                self.wants.insert(FactQuery::Tasks(service.id.clone()));
            }
            let goes_back = is_rollback && !unit.keeps_image();
            let about_target = || edit_since(world, service, unit).or_else(|| not_the_image(world, service));
            self.findings.extend(other_edit(world, service, Some(unit)).or_else(|| goes_back.then(about_target)?));
        }
        // No plan is the way out of a rollout that such an edit has paused.
        for finding in self.findings.iter_mut().filter(|finding| finding.is(Code::RolloutActive)) {
            let Some(service) = finding.services.first().and_then(|name| world.service_named(name)) else { continue };
            match world.other_edit(service).filter(|_| service.is_rollout_paused()) {
                Some(edit) if finding.severity == Severity::Error => {
                    finding.hint = format!("{} changed: {}", edited(&edit), way_out(service, &edit, false));
                }
                Some(_) => finding.hint.clear(),
                None => {}
            }
        }
    }
}

/// Counts the tasks that restart and that stay: a task stays if it runs and matches the target.
pub(crate) fn effect(service: &Service, target: &EditableFields, tasks: &[Task]) -> TaskImpact {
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

pub(crate) fn matches_target(task: &Task, service: &Service, target: &EditableFields) -> bool {
    task.places.platforms.value == target.platforms.value && matches_beside_platforms(task, service, target)
}

/// Returns whether a task differs from the target at most by its platforms.
pub(crate) fn matches_beside_platforms(task: &Task, service: &Service, target: &EditableFields) -> bool {
    let same_force = number(task.places.force.value.as_ref()) == number(target.force.value.as_ref());
    let same_rest = match (&task.rest, &service.template) {
        (Some(task), template) => **task == *template,
        (None, _) => true,
    };
    task.image == target.image && same_force && same_rest
}

pub(crate) fn number(value: Option<&serde_json::Value>) -> u64 {
    value.and_then(serde_json::Value::as_u64).unwrap_or(0)
}

/// Returns the same fields with the force counter incremented, so that the tasks restart.
fn once_more(now: &EditableFields) -> EditableFields {
    let count = super::planning::number(now.force.value.as_ref());
    EditableFields { force: SpecField { value: Some((count + 1).into()), ..now.force.clone() }, ..now.clone() }
}

/// Warns about an edit of more than the image after which a service has not run well; `unit` is what the plan does to it.
pub(crate) fn other_edit(world: &World, service: &Service, unit: Option<&ImageStep>) -> Option<Finding> {
    let edit = world.other_edit(service)?;
    let effect = unit.map_or_else(|| "no image rollback undoes that".to_owned(), |_| risk(world, service));
    let message = format!("{} changed, and no task is known to have run well since; {effect}", edited(&edit));
    Some(warning(Code::OtherEdit, service, message, way_out(service, &edit, unit.is_some())))
}

/// Warns about a rollback to an image that ran with another template than the present one.
fn edit_since(world: &World, service: &Service, step: &ImageStep) -> Option<Finding> {
    let edit = world.edit_since(service, &step.to.image)?;
    let message =
        format!("{} changed since {} ran; {}", edited(&edit), clean(&short(&step.to.image)), risk(world, service));
    let hint = if edit.docker_undoes {
        way_out(service, &edit, true)
    } else {
        "make sure that this image works with it, or restore both with `docker service update`".to_owned()
    };
    Some(warning(Code::OtherEdit, service, message, hint))
}

fn edited(edit: &OtherEdit) -> String {
    if edit.parts.is_empty() { "more than the image".to_owned() } else { describe_edits(&edit.parts) }
}

/// Describes what a plan that leaves the edit in place may do to a service.
fn risk(world: &World, service: &Service) -> String {
    match world.health(&service.id).map_or(0, |health| health.running) {
        0 => "this plan does not undo that, so its new tasks may fail too".to_owned(),
        1 => "this plan does not undo that, and may cost the only running task".to_owned(),
        running => format!("this plan does not undo that, and may cost the {running} tasks that run"),
    }
}

/// Says how an edit is undone. `is_posted` is set if the plan updates the service, which overwrites its previous spec.
fn way_out(service: &Service, edit: &OtherEdit, is_posted: bool) -> String {
    let rollback = format!("`docker service rollback {}` undoes that edit", quoted(&service.name));
    match (edit.docker_undoes, is_posted) {
        (true, true) => format!("{rollback}, but not after this plan is applied"),
        (true, false) => rollback,
        (false, _) => {
            "undo that edit with `docker service update`, or deploy the earlier stack file: Docker's previous \
                       spec is no way back"
                .to_owned()
        }
    }
}

/// Warns about a rollback of a service in trouble whose image runs well in some of its tasks.
fn not_the_image(world: &World, service: &Service) -> Option<Finding> {
    let state = world.state(&service.id);
    // A rollout of the image that has not ended is reason enough to go back.
    let is_over = |state: &UpdateState| matches!(state, UpdateState::Completed | UpdateState::RollbackCompleted);
    let is_rolling_out = service.update.as_ref().is_some_and(|update| !is_over(&update.state))
        && service.previous.as_ref().is_some_and(|previous| previous.image != service.image());
    let lacks_tasks = state.is_trouble() || state == HealthState::Starting;
    if !lacks_tasks || is_rolling_out {
        return None;
    }
    let good = Some(world.runs_well_in(service)).filter(|count| *count > 0)?;
    let message = format!(
        "{} runs well in {good} {}, so the image may not be the cause; this plan replaces {} too",
        clean(&short(service.image())),
        plural(good, "task"),
        if good == 1 { "it" } else { "them" }
    );
    let group = quoted(&GroupKey::of(service).to_string());
    let hint = format!("find the cause first: `l` shows the logs, `pinnace status {group}` the last error");
    Some(warning(Code::NotTheImage, service, message, hint))
}

fn warning(code: Code, service: &Service, message: String, hint: String) -> Finding {
    Finding::new(Severity::Warning, code, member_of(service), message).hint(hint).on([service.name.clone()])
}
