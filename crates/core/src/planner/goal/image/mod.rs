//! The planning of steps about images: for edited pins, for a redeploy, and for drift.

mod builds;
mod leftover_hold;
mod no_way_back;
pub(crate) mod notes;
mod stored_login;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use crate::finding::{Code, Finding, Severity};
use crate::history::drift::Drift;
use crate::history::{CandidateSource, RollbackTarget, drift, in_force, landings, ran_here};
use crate::image::registry::{Fact, FactQuery, FactSource, ResolvedImage};
use crate::pinning::{EffectiveImage, ImageOrigin, effective};
use crate::pins::{PinDoc, PinScope};
use crate::plan::{
    CandidateNode, CredentialOrigin, CredentialPolicy, DriftResolution, ImageStep, Pace, PaceChoice, PlanKind,
    RedeployImage, Scope, SpecImage, Step, StepAction, StepKind, TaskImpact, UpdateOrderOption, edits,
    forbids_start_first, has_start_first, needs_stop_first, with_order,
};
use crate::planner::check::image_check_input::ImageCheckReason;
use crate::planner::check::planned_update::one_shot;
use crate::planner::goal::rollback::parts::ChosenParts;
use crate::planner::{Planner, about, check};
use crate::reference::{ImageRef, apart, is_equivalent};
use crate::swarm::{
    EditableFields, FailureAction, GroupKey, PORTS, Service, ServiceMode, SpecDifference, SpecField, Task, TaskState,
    UPDATE_POLICY, UntouchedHash, admits, candidates, member_of, with_image,
};
use crate::{image, pinning, pins};

impl Planner<'_> {
    /// Plans the services whose effective pin differs between the edited document and the one in force.
    pub(crate) fn pins(&mut self, text: &str, set: &BTreeSet<PinScope>) {
        let before = Self::doc(self.pins_before.as_ref());
        let after = pins::read(text);
        if !before.means_as(&after) {
            self.pins_after = Some(text.to_owned());
        }
        let mut touched = BTreeSet::new();
        for service in self.world.members(self.group) {
            let is_set = after.effective(self.group, service).is_some_and(|(key, _)| set.contains(key));
            if self.leave_out(service) || (!is_set && pins_alike(&before, &after, self.group, service)) {
                continue;
            }
            touched.insert(service.name.clone());
            let effective = effective(self.group, &after, &before, service, self.world, self.facts);
            let floating = after.rules_for(self.group, service).floating.unwrap_or(false);
            self.pin(service, &effective, floating);
        }
        if !touched.is_empty() {
            self.wants.extend(check::queries(self.group, &after, self.world, self.facts));
        }
        let beside = !before.same_beside(&after);
        for placed in check::document(self.group, &after, self.world, self.facts) {
            let is_edited = beside || placed.key.is_none_or(|key| before.pins.get(&key) != after.pins.get(&key));
            if is_edited || placed.finding.services.iter().any(|service| touched.contains(service)) {
                self.findings.push(placed.finding);
            }
        }
        self.findings.extend(pinning::edit_findings(self.group, &before, &after, set, self.world));
    }

    /// Plans a service whose effective image differs from that of the document in force, or that is no
    /// longer pinned.
    fn pin(&mut self, service: &Service, effective: &EffectiveImage, floating: bool) {
        let version = effective.version.as_deref().unwrap_or_default();
        let reason = match &effective.origin {
            ImageOrigin::Pin(key) => format!("by {key}"),
            ImageOrigin::Manifest(key) => format!("by {key}: the manifest's image for {version}"),
            ImageOrigin::FallBack => format!("no longer pinned: falls back to the manifest's image for {version}"),
            ImageOrigin::Runs => "no longer pinned: keeps its image".to_owned(),
        };
        if effective.asking {
            self.wants.insert(FactQuery::Versions);
        }
        if effective.origin == ImageOrigin::Runs {
            return self.push(service, &service.places, StepAction::None, vec![reason]);
        }
        let image = effective.image.as_deref().and_then(|text| ImageRef::parse(text).ok());
        let Some(image) = image else { return self.push(service, &service.places, StepAction::Blocked, vec![reason]) };
        if is_equivalent(service.image(), &image.text) {
            if let Some(said) = check::running_image_checks::by_tag(&image) {
                let finding = Finding::new(said.severity, Code::RunsByTag, member_of(service), said.message);
                self.findings.push(finding.hint(said.hint));
            }
            return self.push(
                service,
                &service.places,
                StepAction::None,
                vec![reason, "already has this image".into()],
            );
        }
        let fact = self.facts.image(&image.text);
        self.want(FactQuery::Image(image.text.clone()));
        let known: Option<&ResolvedImage> = fact.known();
        let target_text = match (&image.digest, known) {
            (None, Some(fact)) if !floating => image.pinned(&fact.digest),
            _ => image.text.clone(),
        };
        if is_equivalent(service.image(), &target_text) {
            return self.push(
                service,
                &service.places,
                StepAction::None,
                vec![reason, "already has this image".into()],
            );
        }
        if let Fact::Known { via: FactSource::Registry, .. } = fact {
            // Nodes pull as the engine does, so the engine's answer counts as well.
            self.want(FactQuery::Engine(image.text.clone()));
        }
        let platforms = known.and_then(|fact| fact.platforms.as_deref());
        let target = self.keep_tasks(service, with_image(&service.places, &target_text, platforms));
        let ran = ran_here(self.world, self.group, service, &target_text);
        // Only the way back to a pin after drift is a rollback: an edit of the pins is an update, whatever ran before.
        let is_blocked = check::blocks(&image, fact, ran) && !self.takes_as_local(service, &image);
        let action = match (is_blocked, ran && self.kind == PlanKind::Rollback) {
            (true, _) => StepAction::Blocked,
            (false, true) => StepAction::Rollback,
            (false, false) => StepAction::Update,
        };
        self.push(service, &target, action, vec![reason]);
    }

    /// Returns whether an image that no registry confirms counts as a local one, and adds the warning about that.
    fn takes_as_local(&mut self, service: &Service, image: &ImageRef) -> bool {
        let doc = Self::doc(self.pins_after.as_ref());
        let case = self.check_input(service, image, ImageCheckReason::Pin(&doc));
        self.want_all(check::local_images::queries(&case, service));
        let Some(warning) = check::local_images::assess(&case, service) else { return false };
        // The images of edited pins are checked with their document.
        if self.kind != PlanKind::Pin {
            self.findings.push(warning.about(&[service], self.world));
        }
        true
    }

    /// Marks the steps whose images no registry confirms: they need an acknowledgement of their own.
    pub(crate) fn mark_unverified(&mut self) {
        let found = self.findings.iter().filter(|finding| finding.is(Code::NotVerified));
        let names: BTreeSet<&String> = found.flat_map(|finding| &finding.services).collect();
        for step in self.steps.iter_mut().filter(|step| step.action != StepAction::None && names.contains(&step.name)) {
            let Some(step) = step.image_mut() else { continue };
            let Ok(image) = ImageRef::parse(&step.to.image) else { continue };
            let why = self.facts.image(&image.text).failed();
            step.unchecked = why.map(|why| check::rollback_without_registry::reason(&image, why));
        }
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

    /// Adds a step that leaves the template as it is.
    pub(crate) fn push(
        &mut self,
        service: &Service,
        target: &EditableFields,
        action: StepAction,
        reasons: Vec<String>,
    ) {
        self.push_with_parts(service, target, action, reasons, None);
    }

    /// Adds a step. Its notes, and its findings about nodes and policy, are added once all steps are known.
    pub(super) fn push_with_parts(
        &mut self,
        service: &Service,
        target: &EditableFields,
        action: StepAction,
        reasons: Vec<String>,
        chosen: Option<ChosenParts>,
    ) {
        let (parts, result) = chosen.map(|chosen| (Box::new(chosen.parts), chosen.result)).unzip();
        let (freed, own_policy) =
            if action.is_active() { self.without_leftover_hold(service, target).unzip() } else { (None, None) };
        let target = freed.as_ref().unwrap_or(target);
        let result = match own_policy {
            Some(policy) => Some(Service { policy, ..result.unwrap_or_else(|| service.clone()) }),
            None => result,
        };
        let moves =
            !edits(&service.places, target).is_empty() || parts.as_ref().is_some_and(|parts| parts.restore.is_some());
        let action = if !moves && action != StepAction::Blocked { StepAction::None } else { action };
        let replaced = if action.is_active() { self.replaced(service, target) } else { target.clone() };
        let credentials =
            if action.is_active() { self.credentials(service, &target.image) } else { CredentialOrigin::Stored };
        let mut edits = edits(&service.places, &replaced);
        for edit in edits.iter_mut().filter(|edit| edit.path == UPDATE_POLICY) {
            // The way back replaces tasks as well, and would be the clash that this edit prevents.
            edit.kept = self.switches_to_stop_first(service) || freed.is_some();
        }
        let (from, to) = (SpecImage::new(service.image()), SpecImage::new(&target.image));
        let mut image = ImageStep {
            edits,
            fared: self.fared(service),
            credentials,
            lands: self.lands(service, target, action),
            parts,
            ..ImageStep::new(service.id.clone(), from, to, service.rest.clone())
        };
        if action == StepAction::Rollback {
            image.pace = self.pace(service, target, &image);
        }
        if result.is_some() || image.pace.is_some() {
            let own = &result.as_ref().unwrap_or(service).policy;
            let policy = image.pace.map_or_else(|| own.clone(), |pace| pace.policy(own));
            self.projected.insert(service.id.clone(), Service { policy, ..result.unwrap_or_else(|| service.clone()) });
        }
        let subject = self.subject(&service.id).unwrap_or(service);
        image.engine_rolls_back = subject.policy.on_failure == FailureAction::Rollback;
        let effect = if action == StepAction::None {
            TaskImpact::default()
        } else {
            effect(subject, target, &self.tasks_for(service, &image))
        };
        if action.is_active() && effect.stays > 0 {
            // Only with the history is it known whether the rest of the tasks' specs is that of the service.
            self.want_history(service);
        }
        self.targets.insert(service.id.clone(), target.clone());
        self.steps.push(Step {
            member: member_of(service),
            hosts: self.world.all_hosts(service).join(","),
            reasons,
            effect,
            ..Step::new(&service.name, action, StepKind::Image(image))
        });
    }

    /// Returns the tasks of a service as a step meets them. One with other ports than the step leaves is replaced whatever its
    /// template is, so that counts as another one.
    pub(super) fn tasks_for(&self, service: &Service, step: &ImageStep) -> Cow<'_, [Task]> {
        let tasks = self.world.tasks(&service.id);
        if !service.previous_differs.iter().any(|part| part.path == PORTS) {
            return tasks.into();
        }
        let restores_ports = step.parts.iter().flat_map(|parts| parts.others(true)).any(|part| part.key.path == PORTS);
        let other = Arc::new(UntouchedHash(PORTS.to_owned()));
        let mut tasks = tasks.to_vec();
        for task in tasks.iter_mut().filter(|task| (task.created < service.last_update()) != restores_ports) {
            task.rest = Some(Arc::clone(&other));
        }
        tasks.into()
    }

    fn pace(&mut self, service: &Service, target: &EditableFields, step: &ImageStep) -> Option<Pace> {
        let start_first = match self.options.replacing {
            UpdateOrderOption::StartFirst if forbids_start_first(service).is_none() => Some(true),
            UpdateOrderOption::StopFirst => Some(false),
            _ => None,
        };
        let choice = PaceChoice { all_at_once: self.options.rollback.all_at_once, start_first };
        // A one-shot that has run has no tasks to replace.
        if one_shot::has_finished(service, self.world.tasks(&service.id)) {
            return None;
        }
        let pace = Pace::of(service, choice)?;
        // See `Task::AWAITED_STOP`.
        let is_slow =
            self.world.tasks(&service.id).iter().any(|task| task.desired <= TaskState::Running && task.is_unplaced());
        // The engine's rollback brings back the credentials of the previous spec, which matters unless none are needed.
        let mut keeps_login = || match (step.credentials, ImageRef::parse(&target.image)) {
            (CredentialOrigin::Previous, _) => true,
            (CredentialOrigin::Stored, Ok(image)) => {
                !self.has_login(&image.host) && (step.keeps_image() || self.facts.image(&image.text).known().is_some())
            }
            _ => false,
        };
        Some(pace.with_means(service, || !is_slow && is_previous_spec(service, target, step) && keeps_login()))
    }

    /// Returns the nodes that the step's tasks may run on; empty before the service's task history is
    /// known.
    fn lands(&self, service: &Service, target: &EditableFields, action: StepAction) -> Vec<CandidateNode> {
        if action == StepAction::None || !self.world.knows_history(&service.id) {
            return Vec::new();
        }
        // Finding all images costs about as much as finding ten, one by one.
        let nodes = if self.steps.len() < 10 {
            landings(self.world, self.group, service, &target.image)
        } else {
            let places = self.image_places.get_or_init(|| crate::history::ImagePlaces::of(self.world, self.group));
            places.landings(self.world, service, &target.image)
        };
        check::local_images::confirmed(nodes, self.world, self.facts, &target.image)
    }

    /// Returns whether the plan switches a service to start-first: the operator chose it, the service's
    /// policy does not have it yet, and nothing forbids it.
    pub(crate) fn switches_to_start_first(&self, service: &Service) -> bool {
        self.options.replacing == UpdateOrderOption::StartFirst
            && !service.policy.start_first
            && forbids_start_first(service).is_none()
    }

    /// Returns the target with the chosen update order.
    fn replaced(&self, service: &Service, target: &EditableFields) -> EditableFields {
        if self.switches_to_start_first(service) {
            return with_order(target, "start-first");
        }
        // An earlier policy does not come back if it would let two tasks clash.
        let clashes = has_start_first(target) == Some(true) && forbids_start_first(service).is_some();
        let own = if self.world.has_leftover_hold(service) { target } else { &service.places };
        let present = EditableFields { update: own.update.clone(), ..target.clone() };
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
        let previous = service.previous.as_ref().and_then(|previous| ImageRef::parse(&previous.image).ok());
        match (self.options.sending, self.kind) {
            (CredentialPolicy::Operator, _) if self.has_login(&to.host) => CredentialOrigin::Operator,
            // A rollback never needs the operator's credentials: the engine keeps those of the previous
            // spec.
            (_, PlanKind::Rollback) if moves && previous.is_some_and(|previous| previous.host == to.host) => {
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
        self.want(FactQuery::Login(host.to_owned()));
        self.facts.login(host).known().copied().unwrap_or(false)
    }

    pub(crate) fn redeploy(&mut self, scope: &Scope, by: RedeployImage) {
        let services = self.in_scope(scope);
        let doc = Self::doc(self.pins_before.as_ref());
        for service in &services {
            if !self.leave_out(service) {
                self.redeploy_service(service, by, &doc);
            }
        }
        self.pin_along(&doc);
        if services.is_empty() {
            self.raise(
                Severity::Info,
                Code::NothingToDo,
                "no such service",
                "run `pinnace status` to list the services",
            );
        }
    }

    fn redeploy_service(&mut self, service: &Service, by: RedeployImage, doc: &PinDoc) {
        if matches!(service.mode, ServiceMode::Replicated(0)) {
            return self.push(service, &service.places, StepAction::None, vec!["stopped: no task restarts".into()]);
        }
        let Ok(image) = ImageRef::parse(service.image()) else {
            return self.push(
                service,
                &service.places,
                StepAction::Blocked,
                vec!["its image is not a valid reference".into()],
            );
        };
        // Each node resolves a bare tag on its own: a redeploy pins the digest.
        let asks = by == RedeployImage::Tag || image.digest.is_none();
        let named = if asks { ImageRef::parse(image.without_digest()).unwrap_or(image.clone()) } else { image.clone() };
        let kept = if asks && by != RedeployImage::Tag { self.build_to_keep(service, &image) } else { None };
        let keeps_build = kept.is_some();
        let named = kept.unwrap_or(named);
        let has_moved = keeps_build && named.digest.is_some();
        let fact = self.facts.image(&named.text);
        self.want(FactQuery::Image(named.text.clone()));
        let resolved = if asks { fact.known() } else { None };
        let (target, reason) = match resolved {
            Some(now) if named.pinned(&now.digest) != image.text => {
                let why = if has_moved {
                    "redeploys the build that runs; its tag names another one now"
                } else if image.digest.as_ref().is_none_or(|digest| *digest == now.digest) {
                    "redeploys, with the digest that its tag names now"
                } else {
                    "redeploys, with the image that its tag names now"
                };
                (with_image(&service.places, &named.pinned(&now.digest), now.platforms.as_deref()), why)
            }
            Some(_) => (with_restart(&service.places), "redeploys: its tag still names the same image"),
            None if by == RedeployImage::Tag => {
                (service.places.clone(), "the image that its tag names now is not known")
            }
            None if image.digest.is_none() => (with_restart(&service.places), "redeploys, by tag only"),
            None => (with_restart(&service.places), "redeploys, with the same digest"),
        };
        let same = keeps_build || target.image == service.image();
        let needs_registry = by == RedeployImage::Tag;
        let by = if same { ImageCheckReason::Back } else { ImageCheckReason::Pin(doc) };
        let case = self.check_input(service, &named, by);
        let ran = same || ran_here(self.world, self.group, service, &target.image);
        let mut is_blocked = check::blocks(&named, fact, ran);
        match fact.failed() {
            Some(why) if is_blocked && needs_registry => {
                self.findings.extend(case.each(|_| Some(image::failure(&named, why, ran))));
            }
            _ => {
                let found = check::about_image(&case);
                is_blocked &= !found.iter().any(|finding| finding.is(Code::NotVerified));
                self.findings.extend(found);
            }
        }
        if fact.failed().is_some() && !needs_registry {
            // Without the registry's answer, the service's history says where the image is.
            self.wants.extend(self.unread(service));
        }
        let action = if is_blocked { StepAction::Blocked } else { StepAction::Update };
        self.push(service, &target, action, vec![reason.to_owned()]);
        if has_moved && let Some(step) = self.steps.last_mut().and_then(Step::image_mut) {
            step.no_way_back = Some(crate::plan::NoWayBack::TagMoved);
        }
    }

    /// Updates the pins that name other images, so that they do not contradict the redeploy.
    fn pin_along(&mut self, doc: &PinDoc) {
        let mut edits = Vec::new();
        for step in self.steps.iter().filter(|step| step.action != StepAction::None).filter_map(Step::image) {
            if let Some(service) = self.world.services.get(&step.service)
                && doc
                    .effective(self.group, service)
                    .is_some_and(|(_, pin)| pin != pins::MANIFEST && !pins::means(pin, &step.to.image))
            {
                edits.push((self.own_key(doc, service), Some(step.to.image.as_str())));
            }
        }
        if let Some(text) = &mut self.pins_after {
            pins::edit_as_read(text, doc, edits);
        }
    }

    pub(crate) fn resolve_drift(&mut self, scope: &Scope, how: DriftResolution) {
        let in_force = in_force(self.group, self.world);
        let mut drifted: Vec<(Service, Drift)> = Vec::new();
        for service in self.in_scope(scope) {
            if in_force.effective(self.group, &service).is_none() {
                continue;
            }
            // The digest that a pin resolved to is in the record of the change that set the pin.
            self.wants.extend(self.unread_steps(&service));
            if let Some(drift) = drift::of(self.world, self.group, &in_force, &service)
                && !self.leave_out(&service)
            {
                drifted.push((service, drift));
            }
        }
        if how == DriftResolution::Accept {
            self.accept_returned(scope);
        }
        if drifted.is_empty() && self.steps.is_empty() && self.accepts.is_empty() && self.wants.is_empty() {
            let message = "nothing to do: every pinned service has the image of its pin";
            return self.raise(Severity::Info, Code::NothingToDo, message, "edit the pins to change an image");
        }
        for (service, drift) in &drifted {
            let (due, has) = apart(&drift.due, &drift.has);
            let key = &drift.key;
            let message = if how == DriftResolution::Back {
                self.back_to_pin(service, drift);
                format!("rolls back from {has} to {due} ({key}); it was {}", drift.describe())
            } else {
                format!("{key} changes from {due} to {has}; the service was {}", drift.describe())
            };
            self.findings.push(about(service, Severity::Info, Code::Drifted, message));
        }
        if how == DriftResolution::Accept && !drifted.is_empty() {
            self.accept(&drifted);
        }
    }

    /// Accepts what the services of a scope have again although it was rolled back.
    fn accept_returned(&mut self, scope: &Scope) {
        let world = self.world;
        let found = crate::history::returned::in_group(world, self.group);
        self.wants.extend(found.wants);
        for service in world.members(self.group).filter(|service| scope.holds(service)) {
            let Some(returned) = found.services.get(&service.id) else { continue };
            let told = returned.describe(|at| format!("on {} {} UTC", at.date(0), &at.clock(0)[..5]));
            self.findings.push(about(service, Severity::Info, Code::Drifted, format!("accepts that {told}")));
            self.accepts.push(returned.acceptance(service));
        }
    }

    fn back_to_pin(&mut self, service: &Service, drift: &Drift) {
        if let Some(places) = drift.places.clone() {
            let source = CandidateSource::Pin(drift.key.clone());
            return self
                .roll_back(service, &RollbackTarget { places, source, undoes: None, at: drift.right, revision: None });
        }
        let in_force = in_force(self.group, self.world);
        let floating = in_force.rules_for(self.group, service).floating.unwrap_or(false);
        let effective = effective(self.group, &in_force, &in_force, service, self.world, self.facts);
        if let Some(image) = effective.image.as_deref().and_then(|text| ImageRef::parse(text).ok()) {
            self.check_provenance(service, &image);
        }
        self.pin(service, &effective, floating);
    }

    /// Writes the running images into the pins. If all services that a pin covers drifted to the same
    /// image, that pin is changed; otherwise each service gets its own pin.
    fn accept(&mut self, drifted: &[(Service, Drift)]) {
        let mut text = self.pins_before.clone().unwrap_or_default();
        let doc = pins::read(&text);
        let (mut edits, mut keys) = (Vec::new(), BTreeSet::new());
        for (service, drift) in drifted {
            let same =
                |other: &Service| drifted.iter().any(|(one, _)| one.id == other.id && one.image() == service.image());
            let mut covered = pinning::covered_by(&drift.key, self.group, self.world).into_iter();
            let key = if covered.all(same) { drift.key.clone() } else { self.own_key(&doc, service) };
            if keys.insert(key.clone()) {
                edits.push((key, Some(service.image())));
            }
        }
        pins::edit_as_read(&mut text, &doc, edits);
        self.pins_after = Some(text);
    }
}

/// Returns whether two documents agree on all that decides which image a service runs.
fn pins_alike(one: &PinDoc, other: &PinDoc, group: &GroupKey, service: &Service) -> bool {
    let [one, other] = [one, other].map(|doc| {
        let (_, image) = doc.effective(group, service)?;
        let versions = [&doc.postgres_version, &doc.spock_version].map(|text| text.as_deref().unwrap_or_default());
        let floating = doc.rules_for(group, service).floating.unwrap_or(false);
        Some((image, floating, if image == pins::MANIFEST { versions } else { [""; 2] }))
    });
    one == other
}

/// Returns whether a step gives a service exactly the engine's previous spec.
fn is_previous_spec(service: &Service, target: &EditableFields, step: &ImageStep) -> bool {
    let Some(previous) = &service.previous else { return false };
    let text = service.compared.as_ref().map_or(&service.template, |specs| &specs.previous.text);
    let taken = |path: &str| {
        let parts = step.parts.iter().flat_map(|parts| parts.others(true));
        parts.filter(|part| part.key.path == path).count()
    };
    let is_restored = |part: &SpecDifference| part.is_in_template() || taken(&part.path) >= part.names.len().max(1);
    (&previous.image, &previous.platforms.value, previous.force_count())
        == (&target.image, &target.platforms.value, target.force_count())
        && step.restore().map_or(Some(&service.template), |restore| restore.to.copy.text.as_ref()) == Some(text)
        && service.previous_differs.iter().all(is_restored)
        && step.edits.iter().all(|edit| edit.path != UPDATE_POLICY)
}

/// Counts the tasks that restart and that stay: a task stays if it runs and matches the target.
pub(crate) fn effect(service: &Service, target: &EditableFields, tasks: &[Task]) -> TaskImpact {
    let wanted: Vec<_> = tasks.iter().filter(|task| task.desired == TaskState::Running).collect();
    let count = match service.mode {
        ServiceMode::Replicated(replicas) => replicas,
        // The engine does not count the tasks of a global service that wait for their restart.
        ServiceMode::Global => {
            let nodes: BTreeSet<_> =
                tasks.iter().filter(|task| task.desired <= TaskState::Running).map(|task| &task.node).collect();
            service.desired.unwrap_or(0).max(nodes.len() as u64)
        }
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
    task.image == target.image
        && task.places.force_count() == target.force_count()
        && task.rest.as_ref().is_none_or(|rest| **rest == service.template)
}

/// Returns the same fields with the force counter incremented, so that the tasks restart.
fn with_restart(now: &EditableFields) -> EditableFields {
    let count = now.force_count();
    EditableFields { force: SpecField { value: Some((count + 1).into()), ..now.force.clone() }, ..now.clone() }
}
