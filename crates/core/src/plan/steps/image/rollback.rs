//! Rollback plans: their steps and their pins.

use std::collections::{BTreeMap, BTreeSet};

use super::other_causes::other_edit;
use crate::history::{
    CandidateSource, RollbackTarget, RunVerdict, claimed_by, describe_edits, evidence, in_force,
    is_known_beside_journal, queries, steps, undoes_rollback,
};
use crate::image::ImageRef;
use crate::image::registry::FactQuery;
use crate::pins;
use crate::pins::{PinDoc, PinScope, means};
use crate::plan::check;
use crate::plan::check::image_check_input::{ImageCheckInput, ImageCheckReason};
use crate::plan::finding::{Code, Finding, Severity};
use crate::plan::planner::{Planner, about};
use crate::plan::steps::revision::planning::is_last_resort;
use crate::plan::{ChangeRecord, RollbackChoice, Scope, Step, StepAction, StepParts, Target};
use crate::swarm::id::ChangeId;
use crate::swarm::{Database, GroupKind, STACK_IMAGE, Service, SpecDifference, member_of};

/// Warns about a rollback to an image that is not known to have run in the service.
fn not_known_to_run(case: &ImageCheckInput<'_>) -> Finding {
    let message = format!("{} is not known to have run here", case.image.short(false));
    case.all(Severity::Warning, Code::NotKnownToRun, message)
        .hint("choose an image that ran (`B`), or make sure of this one: `h` shows the history, `l` the logs")
}

/// Says that a failing service was deployed again with a tag that may name another build now.
fn built_again(service: &Service) -> Option<Finding> {
    let image = ImageRef::parse(service.image()).ok().filter(|image| image.digest.is_none() && !image.is_id())?;
    service
        .previous
        .as_ref()
        .filter(|previous| previous.image == image.text && previous.force_count() != service.places.force_count())?;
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
            return self.unscale(scope, change);
        }
        if !self.world.history(self.group).knows_sightings() {
            // What others deployed and a console saw running is a proof like any other.
            self.wants.insert(FactQuery::ExternalDeploys(self.group.clone()));
        }
        // Members that do not stream count as failing.
        self.survey(self.group, |service| scope.names(&service.member, &service.name));
        let mut ways = match to {
            Some(RollbackChoice::Change(change)) => self.before_change(scope, change),
            Some(RollbackChoice::Image(text)) => self.chosen(scope, text),
            Some(RollbackChoice::Revision(id)) => self.named_revision(scope, id),
            None => self.default_targets(scope),
        };
        for (service, way) in &ways {
            if to.is_none() && way.places.image != service.image() {
                self.wants.extend(way.digest_queries(self.world, self.facts, self.group, service));
            }
            self.back_unit(service, way);
        }
        if to.is_none() {
            // Without a target, an edit of something else may be what the operator wants undone.
            let world = self.world;
            let is_left = |service: &&Service| scope.holds(service) && ways.iter().all(|(one, _)| one.id != service.id);
            // A service whose way back is gone has said so.
            let is_said =
                self.findings.iter().any(|finding| finding.is(Code::NoWayBack) && finding.severity == Severity::Error);
            let left = world.members(self.group).filter(is_left).filter(|_| !is_said);
            self.findings.extend(left.filter_map(|service| other_edit(world, service, None)));
            let left = world.members(self.group).filter(is_left);
            self.findings.extend(left.filter(|service| world.state(&service.id).is_trouble()).filter_map(built_again));
            if let ([service], []) = (self.in_scope(scope).as_slice(), ways.as_slice()) {
                self.offer_parts(scope, service);
            }
            self.join_failing();
        }
        self.check_choices();
        // A pin goes back only with its image.
        let keeps_image = |service: &Service| {
            self.steps.iter().filter_map(Step::image).any(|step| step.service == service.id && step.keeps_image())
        };
        ways.retain(|(service, _)| !keeps_image(service));
        self.pins_back(&ways);
    }

    /// Lists the parts that changed in a service without an earlier image. None of them is taken unless the operator says so.
    fn offer_parts(&mut self, scope: &Scope, service: &Service) {
        self.want_history(service);
        let way = RollbackTarget {
            places: service.places.clone(),
            source: CandidateSource::Now,
            undoes: None,
            at: None,
            revision: None,
        };
        let Some(chosen) = self.choose_parts(service, &way) else { return };
        let is_moot = |finding: &Finding| {
            let is_its = finding.subject == service.name || !matches!(scope, Scope::Services(_));
            is_its && [Code::NoWayBack, Code::NothingToDo, Code::OtherEdit].into_iter().any(|code| finding.is(code))
        };
        if chosen.parts.restore.is_some() {
            self.findings.retain(|finding| !is_moot(finding));
        } else if let Some(finding) =
            self.findings.iter_mut().find(|one| one.is(Code::NoWayBack) || (one.is(Code::NothingToDo) && is_moot(one)))
        {
            let how = if self.options.rollback.image_only {
                "`--with all` instead of `--image-only`"
            } else {
                "`*` (`--with all`)"
            };
            finding.hint = format!("{} changed: {how} takes that back", chosen.parts.describe(false));
        }
        let reasons = stays(&chosen.parts).into_iter().collect();
        self.push_with_parts(service, &chosen.places.clone(), StepAction::Rollback, reasons, Some(chosen));
    }

    /// Marks the steps that are posted one after another and watched together: in an incident, all but those of databases.
    fn join_failing(&mut self) {
        let world = self.world;
        let joins = |step: &Step| {
            let service =
                step.image().filter(|image| image.pace.is_some()).and_then(|image| world.services.get(&image.service));
            service
                .filter(|service| Database::of(service).is_none())
                .map(|service| world.state(&service.id).is_trouble())
        };
        let troubled: Vec<bool> = self.steps.iter().filter_map(joins).collect();
        if troubled.len() > 1 && troubled.contains(&true) && self.options.order.is_empty() {
            for step in self.steps.iter_mut().filter(|step| joins(step).is_some()) {
                step.image_mut()
                    .and_then(|image| image.pace.as_mut())
                    .into_iter()
                    .for_each(|pace| pace.together = true);
            }
        }
    }

    /// Plans the rollback of one service.
    pub(crate) fn back_unit(&mut self, service: &Service, way: &RollbackTarget) {
        let chosen = self.choose_parts(service, way);
        let places = chosen.as_ref().map_or(&way.places, |chosen| &chosen.places).clone();
        let past = evidence(self.world, self.group, service, &places.image);
        let mut reasons = vec![way.describe(&past)];
        let Ok(image) = ImageRef::parse(&places.image) else {
            return self.push(service, &service.places.clone(), StepAction::Blocked, reasons);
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
        self.check_revision(service, way, keeps_image || !unknown);
        reasons.extend(chosen.as_ref().and_then(|chosen| stays(&chosen.parts)));
        if way.source == CandidateSource::OldTask && way.revision.is_some() && !service.names.ports.is_empty() {
            reasons.push("tasks keep no copy of ports: those stay, and a task that had others restarts".to_owned());
        }
        if way.source == CandidateSource::EnginePrevious {
            // A stack deploy writes the image into a label too.
            let is_listed =
                |path: &str| chosen.iter().flat_map(|chosen| &chosen.parts.list).any(|part| part.key.path == path);
            let is_news = |part: &&SpecDifference| {
                !part.is_in_template() && part.names != [STACK_IMAGE] && !is_listed(&part.path)
            };
            let others: Vec<SpecDifference> = service.previous_differs.iter().filter(is_news).cloned().collect();
            if !others.is_empty() {
                reasons.push(format!("also changed, and not restored: {}", describe_edits(&others)));
            }
        }
        let action = if is_update { StepAction::Update } else { StepAction::Rollback };
        self.push_with_parts(service, &places, action, reasons, chosen);
        if let Some(unit) =
            self.steps.last_mut().filter(|unit| unit.action != StepAction::None).and_then(Step::image_mut)
        {
            let undoes_image = !keeps_image && undoes_rollback(self.world, self.group, service, &places.image);
            // The change that is named was a rollback if it restored a revision.
            let of_change =
                way.undoes.as_ref().and_then(|change| self.world.history(self.group).find(change)?.record.as_ref());
            let undone = of_change.and_then(|record| record.plan.image_update(&service.id)).map(|placed| placed.image);
            unit.undoes_rollback =
                undoes_image || undone.is_some_and(|step| step.restore().is_some() && !step.undoes_rollback);
        }
    }

    /// Adds the findings about the image of a rollback.
    fn check_image(&mut self, service: &Service, way: &RollbackTarget, image: &ImageRef) {
        let (world, facts) = (self.world, self.facts);
        let (fact, past) = (facts.image(&image.text), evidence(world, self.group, service, &image.text));
        self.want(FactQuery::Image(image.text.clone()));
        if let Some(fact) = fact.known().filter(|_| image.digest.is_none()) {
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
        let is_new = way.source == CandidateSource::Registry || unknown || past.in_sibling;
        let by = if is_new { ImageCheckReason::Pin(&in_force) } else { ImageCheckReason::Back };
        let case = ImageCheckInput { group: self.group, services: vec![service], world, facts, image, by };
        let mut found = check::about_image(&case);
        if way.source != CandidateSource::Registry {
            // What the service had stays within reach, also if it is older than the rules of trust.
            found.retain(|finding| !finding.is(Code::NotSigned));
            found.extend(unknown.then(|| not_known_to_run(&case)));
            found.extend(check::failed_before(&case).into_iter().filter(|_| !has_run));
            // A tag that was chosen from the registry's list is nobody's claim.
            self.check_provenance(service, image);
        }
        let queries = check::local_images::queries(&case, service).into_iter();
        self.wants.extend(queries.filter(|query| is_new && !check::is_answered(query, facts)));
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
        let (severity, code, message) = match way.revision.as_ref().map(|revision| revision.verdict) {
            _ if self.has_nothing_to_lose(service, way) => (
                Severity::Info,
                Code::NotKnownToRun,
                "nothing shows any more whether the previous spec worked; if it did not, the copy of what did is gone",
            ),
            Some(RunVerdict::NotKnown) if is_unsaid => {
                (Severity::Warning, Code::NotKnownToRun, "this revision is not known to have run")
            }
            Some(RunVerdict::FailedHere) => (Severity::Warning, Code::FailedHere, "this revision failed here before"),
            _ => return,
        };
        let hint = if severity == Severity::Info {
            ""
        } else {
            "make sure of it: `B` lists the revisions, `l` shows the logs"
        };
        self.findings.push(about(service, severity, code, message).hint(hint));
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
        let mut older: BTreeMap<ChangeId, PinDoc> = BTreeMap::new();
        for (service, way) in ways {
            if let Some(change) = &way.undoes {
                let doc = older.entry(change.clone()).or_insert_with(|| self.doc_before(change));
                for key in pins::keys_of(self.group, service).into_iter().filter(|key| *key != PinScope::Group) {
                    let alone = self.alone(&key, ways);
                    text = match doc.pins.get(&key) {
                        Some(image) if alone => pins::set(&text, &key, image),
                        None if alone => pins::clear(&text, &key),
                        _ => text,
                    };
                }
            }
            let doc = pins::read(&text);
            let covered = doc.effective(self.group, service).map(|(_, image)| image.to_owned());
            // Without a pin there is nothing to keep in step: a rollback makes none that nobody asked for.
            if covered.is_some_and(|image| !means(&image, &way.places.image)) {
                text = pins::set(&text, &self.own_key(&doc, service), &way.places.image);
            }
        }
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

    /// Returns whether every service that a key covers is rolled back, so that the key may change.
    fn alone(&self, key: &PinScope, ways: &[(Service, RollbackTarget)]) -> bool {
        let covered = |service: &&Service| pins::covers(key, self.group, service);
        self.world
            .members(self.group)
            .filter(covered)
            .all(|service| ways.iter().any(|(going, _)| going.id == service.id))
    }

    /// Returns the key that pins this service and no other: the one in force if it does, otherwise a new
    /// one.
    pub(crate) fn own_key(&self, doc: &PinDoc, service: &Service) -> PinScope {
        let others = || self.world.members(self.group).filter(|other| other.id != service.id);
        let in_force = doc.effective(self.group, service).map(|(key, _)| key);
        let own = in_force.filter(|key| !others().any(|other| pins::covers(key, self.group, other)));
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
                let hint = "make sure of the image and of who wrote the entry: `i` shows the image, `h` the change";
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
            let hint = "make sure that this repository is meant: `i` shows the image";
            self.findings.push(about(service, Severity::Warning, Code::OtherRepository, message).hint(hint));
        }
    }
}
