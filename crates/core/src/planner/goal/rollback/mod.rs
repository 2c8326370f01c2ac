//! Rollback plans: their steps and their pins.

mod dead_ends;
mod named_targets;
pub(super) mod parts;
mod root_causes;
mod targets;

use std::collections::{BTreeMap, BTreeSet};

use crate::change::ChangeRecord;
use crate::diagnosis::cause::is_innocent;
use crate::finding::{Code, Finding, Severity};
use crate::history::{
    CandidateSource, DockerRollback, RollbackTarget, RunVerdict, claimed_by, describe_edits, evidence, in_force,
    is_known_beside_journal, queries, steps, undoes_rollback,
};
use crate::image::registry::FactQuery;
use crate::pins::{PinDoc, PinScope, means};
use crate::plan::{PlanKind, RollbackChoice, Scope, Step, StepAction, StepParts, Target};
use crate::planner::check::image_check_input::ImageCheckReason;
use crate::planner::check::other_causes::other_edit;
use crate::planner::goal::rollback::dead_ends::{DeadEnd, DeadEndCause};
use crate::planner::goal::rollback::parts::is_last_resort;
use crate::planner::goal::rollback::targets::Targets;
use crate::planner::{Planner, about, check};
use crate::reference::{ImageRef, is_named, same, short};
use crate::swarm::id::ChangeId;
use crate::swarm::{Database, GroupKind, STACK_IMAGE, Service, member_of};
use crate::text::hint::{Control, Hint};
use crate::{pinning, pins};

/// Says that a failing service was deployed again with a tag that may name another build now.
fn built_again(service: &Service) -> Option<Finding> {
    let image = ImageRef::parse(service.image()).ok().filter(|image| image.digest.is_none() && !image.is_id())?;
    let previous = service.previous.as_ref()?;
    if previous.image != image.text || previous.force_count() == service.places.force_count() {
        return None;
    }
    let message = format!(
        "it was deployed again by the tag {}: if that was built again, the swarm has no name for the earlier build",
        image.short(true)
    );
    let hint = format!(
        "find its id with `docker images --filter dangling=true` on its node, then `pinnace apply {} --pin ID --unverified`",
        service.name
    );
    Some(Finding::new(Severity::Info, Code::RunsByTag, member_of(service), message).hint(hint))
}

/// Says which parts a rollback leaves as they are.
fn stays(parts: &StepParts) -> Option<String> {
    Some(parts.describe(false)).filter(|words| !words.is_empty()).map(|words| format!("stays as it is now: {words}"))
}

impl Planner<'_> {
    /// Plans a rollback of the services in a scope.
    pub(crate) fn back(&mut self, scope: &Scope, to: Option<&RollbackChoice>) {
        if let Some(RollbackChoice::Change(change)) = to
            && self.is_scale(change)
        {
            self.kind = PlanKind::Scale;
            return self.unscale(scope, change);
        }
        if !self.world.history(self.group).knows_sightings() {
            // What others deployed and a console saw running is a proof like any other.
            self.wants.insert(FactQuery::ExternalDeploys(self.group.clone()));
        }
        if to.is_none() && self.end_leftover_holds(scope) {
            return;
        }
        // Members that do not stream count as failing.
        self.survey(self.group, |service| scope.names(&service.member, &service.name));
        if to.is_none() {
            self.want_causes(scope);
        }
        let mut dead_ends = Vec::new();
        let mut ways = match to {
            Some(RollbackChoice::Change(change)) => self.before_change(scope, change),
            Some(RollbackChoice::Image(text)) => self.chosen(scope, text),
            Some(RollbackChoice::Revision(id)) => self.named_revision(scope, id),
            None => self.default_targets(scope, &mut dead_ends),
        };
        for (service, way) in &ways {
            if self.leave_out(service) {
                continue;
            }
            if to.is_none() && way.places.image != service.image() {
                self.wants.extend(way.digest_queries(self.world, self.facts, self.group, service));
                self.findings.extend(self.skipped_image(service, way));
            }
            if to.is_none() {
                self.check_cause(scope, service);
            }
            self.roll_back(service, way);
        }
        if to.is_none() {
            self.explain_left_out(scope, &ways, dead_ends);
            self.join_failing();
        }
        self.check_choices();
        let failed = &self.options.rollback.failed;
        let others: Vec<String> =
            self.steps.iter().map(|step| step.name.clone()).filter(|name| !failed.contains(name)).collect();
        if !failed.is_empty() && !others.is_empty() {
            self.findings.retain(|finding| !finding.is(Code::SameDeploy));
            let message = "what goes back only with the rest of the deploy does not count as failed";
            self.findings
                .push(Finding::new(Severity::Info, Code::SameDeploy, self.group.to_string(), message).on(others));
        }
        // A pin goes back only with its image.
        for step in self.steps.iter().filter_map(Step::image).filter(|step| step.keeps_image()) {
            ways.retain(|(service, _)| service.id != step.service);
        }
        self.pins_back(&ways);
    }

    /// Names the previous spec's image if a target is older, and nothing is known against it: a crash loop may have pushed its proof out.
    fn skipped_image(&self, service: &Service, way: &RollbackTarget) -> Option<Finding> {
        let image = &service.previous.as_ref()?.image;
        let is_skipped =
            service.rollback().is_none() && !is_named(image, &way.places.image) && !is_named(image, service.image());
        (is_skipped && evidence(self.world, self.group, service, image).verdict == RunVerdict::NotKnown).then(|| {
            let message = format!("this goes back past {}, which is not known to have run", short(image));
            about(service, Severity::Info, Code::NotKnownToRun, message)
                .hint("if that one worked, choose it with " + Control::Candidates.or("--to"))
        })
    }

    /// Says why services stay as they are. An edit of something else than the image may be what the operator wants undone, so
    /// a single service gets a step that lists its changed parts. None of them is taken unless the operator says so.
    fn explain_left_out(&mut self, scope: &Scope, ways: &Targets, dead_ends: Vec<DeadEnd>) {
        let world = self.world;
        let mut left: Vec<&Service> = world.members(self.group).filter(|service| scope.holds(service)).collect();
        left.retain(|service| ways.iter().all(|(going, _)| going.id != service.id));
        let failing = left.iter().copied().filter(|service| world.state(&service.id).is_trouble());
        self.findings.extend(failing.filter_map(built_again));
        let mut offer = None;
        let edited =
            dead_ends.iter().filter(|end| end.cause == DeadEndCause::ImageStayed).flat_map(|end| &end.services);
        let offered: Vec<&Service> = match (&left[..], &ways[..]) {
            ([only], []) => vec![only],
            _ => {
                edited.filter_map(|name| world.service_named(name)).filter(|one| !self.is_spared(scope, one)).collect()
            }
        };
        let mut restores = false;
        for service in offered {
            self.want_history(service);
            let places = service.places.clone();
            let way = RollbackTarget { places, source: CandidateSource::Now, undoes: None, at: None, revision: None };
            if let Some(chosen) = self.choose_parts(service, &way) {
                let image_only = self.options.rollback.image_only;
                let how = if image_only {
                    "`--with all` instead of `--image-only`".into()
                } else {
                    Control::MarkAll.or("--with all")
                };
                offer = Some(Hint::from(chosen.parts.describe(false)) + " changed: " + how + " takes that back");
                restores |= chosen.parts.restore.is_some();
                let reasons = stays(&chosen.parts).into_iter().collect();
                self.push_with_parts(service, &chosen.places.clone(), StepAction::Rollback, reasons, Some(chosen));
            }
        }
        if restores {
            return;
        }
        let findings = self.dead_end_findings(scope, dead_ends, !ways.is_empty(), offer.as_ref());
        // An error says already that the way back is gone.
        if findings.iter().all(|finding| finding.severity != Severity::Error) {
            self.findings.extend(
                left.iter()
                    .filter(|service| !is_innocent(world, service))
                    .filter_map(|service| other_edit(world, service, None)),
            );
        }
        self.findings.extend(findings);
    }

    /// Marks the steps that are posted one after another and watched together: in an incident, all but those of databases.
    fn join_failing(&mut self) {
        let mut paces = Vec::new();
        let mut is_incident = false;
        for image in self.steps.iter_mut().filter_map(Step::image_mut) {
            if let Some(pace) = &mut image.pace
                && self.world.services.get(&image.service).is_some_and(|service| Database::of(service).is_none())
            {
                is_incident |= self.world.state(&image.service).is_trouble();
                paces.push(pace);
            }
        }
        if is_incident && paces.len() > 1 && self.options.order.is_empty() {
            for pace in paces {
                pace.together = true;
            }
        }
    }

    pub(crate) fn roll_back(&mut self, service: &Service, way: &RollbackTarget) {
        let chosen = self.choose_parts(service, way);
        let places = chosen.as_ref().map_or(&way.places, |chosen| &chosen.places).clone();
        let past = evidence(self.world, self.group, service, &places.image);
        let mut reasons = vec![way.describe(&past, self.world.history(self.group))];
        let Ok(image) = ImageRef::parse(&places.image) else {
            return self.push(service, &service.places, StepAction::Blocked, reasons);
        };
        let unknown = past.verdict == RunVerdict::NotKnown;
        // What the service had before is a rollback, also without proof that it ran; a pin may name what it never had.
        let is_update =
            way.source == CandidateSource::Registry || (unknown && matches!(way.source, CandidateSource::Pin(_)));
        let keeps_image = chosen.is_some() && places.image == service.image();
        // The image has to fit the nodes that the service may use afterwards, and the data that it has now.
        let placed =
            chosen.as_ref().map(|one| Service { constraints: one.result.constraints.clone(), ..service.clone() });
        if !keeps_image {
            self.check_image(placed.as_ref().unwrap_or(service), way, &image);
        }
        if let Some(rollback) = DockerRollback::of(self.world, self.group, service)
            && way
                .revision
                .as_ref()
                .map_or_else(|| rollback.image.is_some_and(|out| same(out, &places.image)), |one| one.is_rolled_back)
        {
            let message = format!("{}, and this plan brings that back", rollback.describe());
            let hint =
                "find the reason first, in the history (" + Hint::history() + ") and the logs (" + Hint::logs() + ")";
            self.findings.push(about(service, Severity::Warning, Code::FailedHere, message).hint(hint));
        } else {
            self.check_revision(service, way, keeps_image || !unknown);
        }
        reasons.extend(chosen.as_ref().and_then(|chosen| stays(&chosen.parts)));
        if way.source == CandidateSource::OldTask && way.revision.is_some() && !service.names.ports.is_empty() {
            reasons.push("tasks keep no copy of ports: those stay, and a task that had others restarts".to_owned());
        }
        if way.source == CandidateSource::EnginePrevious {
            // A stack deploy writes the image into a label too.
            let mut others = service.previous_differs.clone();
            others.retain(|part| !part.is_in_template() && part.names != [STACK_IMAGE]);
            if let Some(chosen) = &chosen {
                others.retain(|other| chosen.parts.list.iter().all(|part| part.key.path != other.path));
            }
            if !others.is_empty() {
                reasons.push(format!("also changed, and not restored: {}", describe_edits(&others)));
            }
        }
        let action = if is_update { StepAction::Update } else { StepAction::Rollback };
        self.push_with_parts(service, &places, action, reasons, chosen);
        self.restore_settings(service, way);
        if let Some(step) =
            self.steps.last_mut().filter(|step| step.action != StepAction::None).and_then(Step::image_mut)
        {
            let undoes_image = !keeps_image && undoes_rollback(self.world, self.group, service, &places.image);
            // The change that is named was a rollback if it restored a revision.
            let of_change =
                way.undoes.as_ref().and_then(|change| self.world.history(self.group).find(change)?.record.as_ref());
            let undone = of_change.and_then(|record| record.plan.image_update(&service.id)).map(|placed| placed.image);
            step.undoes_rollback =
                undoes_image || undone.is_some_and(|step| step.restore().is_some() && !step.undoes_rollback);
        }
    }

    fn check_image(&mut self, service: &Service, way: &RollbackTarget, image: &ImageRef) {
        let Self { world, facts, .. } = *self;
        let (fact, past) = (facts.image(&image.text), evidence(world, self.group, service, &image.text));
        self.want(FactQuery::Image(image.text.clone()));
        if image.digest.is_none()
            && let Some(fact) = fact.known()
        {
            let message = format!(
                "rolls back to a tag without a digest: a node that pulls it gets what the tag names now, @{}",
                fact.digest.short()
            );
            self.findings.push(Finding::new(Severity::Info, Code::RunsByTag, service.name.clone(), message));
        }
        let in_force = in_force(self.group, world);
        let has_run = way.revision.as_ref().is_some_and(|revision| revision.verdict == RunVerdict::Ran);
        let unknown = past.verdict == RunVerdict::NotKnown && !has_run && !self.has_nothing_to_lose(service, way);
        // In another instance it runs on other data: the checks apply as for a new image.
        let is_unproven = way.source == CandidateSource::Registry || unknown || past.in_sibling;
        let is_new = is_unproven
            && !(fact.failed().is_some()
                && check::rollback_without_registry::has_copy(world, self.group, service, image));
        let by = if is_new { ImageCheckReason::Pin(&in_force) } else { ImageCheckReason::Back };
        let case = self.check_input(service, image, by);
        let mut found = check::beside_signature(&case);
        if way.source == CandidateSource::Registry {
            // What the service had needs none: it stays within reach, also if it is older than the rules of trust.
            found.extend(check::signatures::check(&case));
        } else {
            if unknown {
                let message = format!("{} is not known to have run here", image.short(false));
                let hint = "choose an image that ran ("
                    + Control::Candidates.or("--to")
                    + "), or make sure of this one: "
                    + Hint::history()
                    + " shows the history, "
                    + Hint::logs()
                    + " the logs";
                found.push(case.all(Severity::Warning, Code::NotKnownToRun, message).hint(hint));
            }
            if !has_run {
                found.extend(check::failed_before(&case));
            }
            // A tag that was chosen from the registry's list is nobody's claim.
            self.check_provenance(service, image);
        }
        self.want_all(check::local_images::queries(&case, service));
        self.findings.extend(found);
        if fact.failed().is_some() {
            // Without the registry's answer, the service's history decides whether a rollback to this image is allowed.
            self.wants.extend(self.unread(service));
        }
    }

    /// Returns whether going to the previous spec without proof risks nothing: no task runs well, and there is no data.
    fn has_nothing_to_lose(&self, service: &Service, way: &RollbackTarget) -> bool {
        is_last_resort(way) && self.world.runs_well_in(service) == 0 && Database::of(service).is_none()
    }

    /// Says that a revision is not known to have run, or failed. `is_unsaid` is unset if a warning about its image says so.
    fn check_revision(&mut self, service: &Service, way: &RollbackTarget, is_unsaid: bool) {
        if self.has_nothing_to_lose(service, way) {
            let message = "it is not known whether this revision worked";
            return self.findings.push(about(service, Severity::Info, Code::NotKnownToRun, message));
        }
        let (code, message) = match way.revision.as_ref().map(|revision| revision.verdict) {
            Some(RunVerdict::NotKnown) if is_unsaid => (Code::NotKnownToRun, "this revision is not known to have run"),
            Some(RunVerdict::FailedHere) => (Code::FailedHere, "this revision failed here before"),
            _ => return,
        };
        let hint =
            "make sure of it: " + Hint::revisions() + " lists the revisions, " + Hint::logs() + " shows the logs";
        self.findings.push(about(service, Severity::Warning, code, message).hint(hint));
    }

    pub(crate) fn in_scope(&self, scope: &Scope) -> Vec<Service> {
        self.world.members(self.group).filter(|service| scope.holds(service)).cloned().collect()
    }

    /// Returns the look-ups that are still needed to know how an image fared in a service; tag lists are
    /// not among them.
    pub(crate) fn unread(&self, service: &Service) -> BTreeSet<FactQuery> {
        let mut wants = queries(self.world, self.group, service, self.facts);
        wants.retain(|want| !matches!(want, FactQuery::Tags(_)));
        wants
    }

    /// Returns the look-ups of records that are still needed to know the changes of a service.
    pub(crate) fn unread_steps(&self, service: &Service) -> BTreeSet<FactQuery> {
        steps(self.world, self.group, service).1
    }

    /// Sets the pin document that goes with the targets: the one before the change that is rolled back,
    /// else pins that make the targets effective. If no change is undone, only the pins of the targets change.
    fn pins_back(&mut self, ways: &[(Service, RollbackTarget)]) {
        if let Some(record) = self.whole_change(ways) {
            let before = record.plan.pins_before.clone();
            self.pins_after = before;
            return;
        }
        let mut text = self.pins_before.clone().unwrap_or_default();
        let mut older: BTreeMap<&ChangeId, PinDoc> = BTreeMap::new();
        let going: BTreeSet<_> = ways.iter().map(|(service, _)| &service.id).collect();
        let mut restored = BTreeMap::new();
        for (service, way) in ways {
            let Some(change) = &way.undoes else { continue };
            let doc = older.entry(change).or_insert_with(|| self.doc_before(change));
            for key in pins::keys_of(self.group, service).into_iter().filter(|key| *key != PinScope::Group) {
                if pinning::covered_by(&key, self.group, self.world).iter().all(|covered| going.contains(&covered.id)) {
                    restored.insert(key.clone(), doc.pins.get(&key).cloned());
                }
            }
        }
        let doc = pins::read(&text);
        pins::edit_as_read(
            &mut text,
            &doc,
            restored.iter().map(|(key, image)| (key.clone(), image.as_deref())).collect(),
        );
        let (doc, mut edits) = (pins::read(&text), Vec::new());
        for (service, way) in ways {
            // Without a pin there is nothing to keep in step: a rollback makes none that nobody asked for.
            if doc.effective(self.group, service).is_some_and(|(_, image)| !means(image, &way.places.image)) {
                edits.push((self.own_key(&doc, service), Some(way.places.image.as_str())));
            }
        }
        pins::edit_as_read(&mut text, &doc, edits);
        if pins::read(&text).pins != Self::doc(self.pins_before.as_ref()).pins {
            self.pins_after = Some(text);
        }
    }

    /// Returns the record of the change that is rolled back, if all its steps are and no later change edited the pins.
    fn whole_change(&self, ways: &[(Service, RollbackTarget)]) -> Option<&ChangeRecord> {
        let change = ways.first()?.1.undoes.as_ref()?;
        let record = self.world.history(self.group).find(change)?.record.as_ref()?;
        let going: BTreeSet<_> = ways.iter().map(|(service, _)| Target::Service(&service.id)).collect();
        let all_same = ways.iter().all(|(_, way)| way.undoes.as_ref() == Some(change));
        let whole = record.plan.active().all(|(_, step)| going.contains(&step.target()));
        let is_in_force = Self::doc(record.plan.pins_after.as_ref()).means_as(&Self::doc(self.pins_before.as_ref()));
        (all_same && whole && is_in_force).then_some(record)
    }

    fn doc_before(&self, change: &ChangeId) -> PinDoc {
        let record = self.world.history(self.group).find(change).and_then(|entry| entry.record.as_ref());
        Self::doc(record.and_then(|record| record.plan.pins_before.as_ref()))
    }

    /// Returns the key that pins this service and no other: the one in force if it does, otherwise a new
    /// one.
    pub(crate) fn own_key(&self, doc: &PinDoc, service: &Service) -> PinScope {
        let in_force = doc.effective(self.group, service).map(|(key, _)| key);
        let own = in_force.filter(|key| pinning::covered_by(key, self.group, self.world).len() == 1);
        own.cloned().unwrap_or_else(|| match self.group.kind {
            GroupKind::Service | GroupKind::Nodes => PinScope::Group,
            GroupKind::Stack => PinScope::Service(member_of(service)),
            GroupKind::Database => PinScope::Service(service.name.clone()),
        })
    }

    /// Warns if only the journal knows that a service had an image, and if the image is of another repository than the
    /// present one.
    pub(crate) fn check_provenance(&mut self, service: &Service, image: &ImageRef) {
        let by = || claimed_by(self.world, self.group, service, &image.text);
        match is_known_beside_journal(self.world, self.group, service, &image.text) {
            Ok(true) => {}
            Ok(false) => {
                let by = by().unwrap_or_else(|| "an entry that is not read".to_owned());
                let message = format!("only the journal says that {} was here: {by}", image.without_digest());
                let hint = "make sure of the image and of who wrote the entry: "
                    + Control::Inspect.or("pinnace inspect IMAGE")
                    + " shows the image, "
                    + Hint::history()
                    + " the change";
                self.findings.push(about(service, Severity::Warning, Code::OnlyInJournal, message).hint(hint));
            }
            Err(wants) => self.wants.extend(wants),
        }
        if let Ok(present) = ImageRef::parse(service.image())
            && !present.same_repository(image)
        {
            let (to, from) = (image.repository(), present.repository());
            let by = by().map(|by| format!(" (known from {by})")).unwrap_or_default();
            let message = format!("goes back to another repository: {to} instead of {from}{by}");
            let hint = "make sure that this repository is meant: "
                + Control::Inspect.or("pinnace inspect IMAGE")
                + " shows the image";
            self.findings.push(about(service, Severity::Warning, Code::OtherRepository, message).hint(hint));
        }
    }
}
