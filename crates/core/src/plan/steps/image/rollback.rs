//! Rollback plans: their steps and their pins.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::planning::other_edit;
use crate::check::image_check_input::{ImageCheckInput, ImageCheckReason};
use crate::finding::{Code, Finding, Severity};
use crate::history::{
    CandidateSource, RollbackTarget, RunVerdict, TargetSearch, claimed_by, describe_edits, earlier, evidence, in_force,
    is_known_beside_journal, journal_way, queries, steps, undoes_rollback, way_back,
};
use crate::id::ChangeId;
use crate::image::{Digest, ImageRef};
use crate::image_tag::constancy;
use crate::pins::{PinDoc, PinScope, means};
use crate::plan::planner::Planner;
use crate::plan::{ChangeRecord, RollbackChoice, Scope, Step, StepAction, Target};
use crate::registry::FactQuery;
use crate::swarm::{GroupKind, STACK_IMAGE, Service, SpecDifference, member_of};
use crate::{check, pins};

/// The time within which updates of several services count as one, such as those of a stack deploy.
const TOGETHER: Duration = Duration::from_secs(600);

/// Warns about a rollback to an image that is not known to have run in the service.
fn not_known_to_run(case: &ImageCheckInput<'_>) -> Finding {
    let message = format!("{} is not known to have run here", case.image.short(false));
    case.all(Severity::Warning, Code::NotKnownToRun, message)
        .hint("choose an image that ran (`B`), or make sure of this one: `h` shows the history, `l` the logs")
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
        let ways = match to {
            Some(RollbackChoice::Change(change)) => self.before_change(scope, change),
            Some(RollbackChoice::Image(text)) => self.chosen(scope, text),
            None => self.immediately_before(scope),
        };
        for (service, way) in &ways {
            if to.is_none() {
                self.wants.extend(way.digest_queries(self.world, self.facts, self.group, service));
            }
            self.back_unit(service, way);
        }
        if to.is_none() {
            // Without a target, an edit of something else may be what the operator wants undone.
            let world = self.world;
            let is_left = |service: &&Service| scope.holds(service) && ways.iter().all(|(one, _)| one.id != service.id);
            let left = world.members(self.group).filter(is_left);
            self.findings.extend(left.filter_map(|service| other_edit(world, service, None)));
        }
        self.pins_back(&ways);
    }

    pub(crate) fn back_unit(&mut self, service: &Service, way: &RollbackTarget) {
        let text = &way.places.image;
        let past = evidence(self.world, self.group, service, text);
        let reason = way.describe(&past);
        let Ok(image) = ImageRef::parse(text) else {
            return self.push(service, &service.places.clone(), StepAction::Blocked, vec![reason]);
        };
        let fact = self.facts.image(&image.text);
        if !fact.answered() {
            self.wants.insert(FactQuery::Image(image.text.clone()));
        }
        if image.digest.is_none()
            && let Some(fact) = fact.known()
        {
            let message = format!(
                "rolls back to a tag without a digest: a node that pulls it gets what the tag names now, @{}",
                fact.digest.short()
            );
            self.findings.push(Finding::new(Severity::Info, Code::RunsByTag, service.name.clone(), message));
        }
        let in_force = in_force(self.group, self.world);
        let unknown = past.verdict == RunVerdict::NotKnown;
        let is_new = way.source == CandidateSource::Registry;
        let never_ran = is_new || unknown;
        // What the service had before is a rollback, also without proof that it ran; a pin may name what it never had.
        let is_update = is_new || (unknown && matches!(way.source, CandidateSource::Pin(_)));
        // In another instance it runs on other data: the checks apply as for a new image.
        let by = if never_ran || past.in_sibling { ImageCheckReason::Pin(&in_force) } else { ImageCheckReason::Back };
        let (world, facts) = (self.world, self.facts);
        let case = ImageCheckInput { group: self.group, services: vec![service], world, facts, image: &image, by };
        let mut found = check::about_image(&case);
        if way.source != CandidateSource::Registry {
            if unknown {
                found.push(not_known_to_run(&case));
            }
            found.extend(check::failed_before(&case));
            // A tag that was chosen from the registry's list is nobody's claim.
            self.check_provenance(service, &image);
        }
        let unchecked = found.iter().any(|finding| finding.is(Code::NotVerified));
        let unchecked =
            fact.failed().filter(|_| unchecked).map(|why| check::rollback_without_registry::reason(&image, why));
        self.findings.extend(found);
        if fact.failed().is_some() {
            // Without the registry's answer, the service's history decides whether a rollback to this image
            // is allowed.
            self.wants.extend(self.unread(service));
        }
        let mut reasons = vec![reason];
        if way.source == CandidateSource::EnginePrevious {
            // An edit of the task template has a warning, and a stack deploy writes the image into a label too.
            let is_news = |part: &&SpecDifference| !part.is_in_template() && part.names != [STACK_IMAGE];
            let others: Vec<SpecDifference> = service.previous_differs.iter().filter(is_news).cloned().collect();
            if !others.is_empty() {
                reasons.push(format!("also changed, and not restored: {}", describe_edits(&others)));
            }
        }
        self.push(service, &way.places, if is_update { StepAction::Update } else { StepAction::Rollback }, reasons);
        if let Some(unit) =
            self.steps.last_mut().filter(|unit| unit.action != StepAction::None).and_then(Step::image_mut)
        {
            unit.unchecked = unchecked;
            unit.undoes_rollback = undoes_rollback(self.world, self.group, service, text);
        }
    }

    pub(crate) fn in_scope<'b>(&self, scope: &'b Scope) -> Vec<Service>
    where
        Self: 'b,
    {
        self.world.members(self.group).filter(|service| scope.holds(service)).cloned().collect()
    }

    /// Returns the targets that ran immediately before what runs now.
    ///
    /// Of several services, only those that were changed together are rolled back: those of the newest
    /// change that is still in effect, else those in trouble, else those of the newest update.
    fn immediately_before(&mut self, scope: &Scope) -> Vec<(Service, RollbackTarget)> {
        if let Scope::Services(names) = scope {
            // Each of them was chosen, whatever changed last in the others.
            let each = names.iter().flat_map(|name| self.immediately_before(&Scope::Service(name.clone())));
            let found: Vec<_> = each.collect();
            self.join_no_way_back(!found.is_empty());
            return found;
        }
        let services = self.in_scope(scope);
        let mut ways: Vec<(u64, Service, RollbackTarget)> = Vec::new();
        let mut stands: BTreeMap<u64, ChangeId> = BTreeMap::new();
        let mut others: Vec<Service> = Vec::new();
        for service in services {
            match journal_way(self.world, self.facts, self.group, &service) {
                Ok(Some(TargetSearch::Found(way))) => {
                    let seq = way.undoes.as_ref().map_or(0, |change| self.seq(change));
                    ways.push((seq, service, *way));
                }
                Ok(Some(TargetSearch::AlreadyRolledBack(change))) => {
                    stands.insert(self.seq(&change), change);
                }
                Ok(_) => others.push(service),
                Err(change) => {
                    self.wants.insert(FactQuery::Record(change));
                }
            }
        }
        let newest = ways.iter().map(|(seq, ..)| *seq).max().unwrap_or(0);
        let newest_back = stands.keys().next_back().copied().unwrap_or(0);
        if newest > newest_back {
            return ways
                .into_iter()
                .filter(|(seq, ..)| *seq == newest)
                .map(|(_, service, way)| (service, way))
                .collect();
        }
        if newest_back > 0 && !others.iter().any(|service| self.in_trouble(service)) {
            others.clear();
        }
        let (found, no_way) = self.outside_the_journal(others);
        if found.is_empty() && self.wants.is_empty() {
            self.nowhere(scope, stands.values().next_back(), &no_way);
        }
        found
    }

    fn seq(&self, change: &ChangeId) -> u64 {
        self.world.history(self.group).find(change).map_or(0, |entry| entry.slot.seq)
    }

    /// Returns targets from the engine's previous spec or from old tasks, and the names of the services
    /// without a target.
    fn outside_the_journal(&mut self, services: Vec<Service>) -> (Vec<(Service, RollbackTarget)>, Vec<String>) {
        let (mut ways, mut no_way) = (Vec::new(), Vec::new());
        for service in services {
            match way_back(self.world, self.facts, self.group, &service) {
                TargetSearch::Found(way) => ways.push((service, *way)),
                TargetSearch::Needs(wants) => self.wants.extend(wants),
                TargetSearch::AlreadyRolledBack(_) | TargetSearch::NoneKnown => no_way.push(service.name),
            }
        }
        let troubled: Vec<_> = ways.iter().filter(|(service, _)| self.in_trouble(service)).cloned().collect();
        if !troubled.is_empty() {
            return (troubled, no_way);
        }
        let last = ways.iter().filter_map(|(_, way)| way.at).max();
        ways.retain(|(_, way)| match (way.at, last) {
            (Some(at), Some(last)) => last.since(at) < TOGETHER,
            _ => true,
        });
        (ways, no_way)
    }

    fn in_trouble(&self, service: &Service) -> bool {
        self.world.health(&service.id).is_some_and(|health| health.state.is_trouble())
    }

    fn nowhere(&mut self, scope: &Scope, stands: Option<&ChangeId>, no_way: &[String]) {
        let subject = match scope {
            Scope::Group => self.group.to_string(),
            Scope::Member(name) | Scope::Service(name) => name.clone(),
            Scope::Services(names) => names.iter().cloned().collect::<Vec<_>>().join(", "),
        };
        let finding = if let Some(change) = stands {
            Finding::new(
                Severity::Info,
                Code::NothingToDo,
                subject,
                format!("nothing to do: the newest change, {change}, already rolled back and is in force"),
            )
            .hint("choose another target with `--to CHANGE` or `--to IMAGE`; `pinnace history SERVICE` lists them")
        } else {
            let what = if no_way.is_empty() {
                "no such service".to_owned()
            } else {
                format!("no earlier image is known to have run well in {}", no_way.join(", "))
            };
            Finding::new(Severity::Info, Code::NoWayBack, subject, format!("nothing to do: {what}"))
                .hint("`pinnace history SERVICE` (`B`) lists what it had: choose with `--to IMAGE`, or pin the image it should run")
        };
        self.findings.push(finding);
    }

    /// Joins the findings about chosen services without a way back into one; `others_go` is set if others have one.
    fn join_no_way_back(&mut self, others_go: bool) {
        let world = self.world;
        let is_joined = |one: &Finding| one.is(Code::NoWayBack) && world.service_named(&one.subject).is_some();
        let (without, rest) = std::mem::take(&mut self.findings).into_iter().partition(is_joined);
        self.findings = rest;
        let without: Vec<Finding> = without;
        let Some(hint) = without.first().map(|one| one.hint.clone()) else { return };
        let names = without.iter().map(|one| one.subject.as_str()).collect::<Vec<_>>().join(", ");
        let outcome = if others_go { "left out" } else { "nothing to do" };
        let message = format!("{outcome}: no earlier image is known to have run well in {names}");
        self.findings.push(Finding::new(Severity::Info, Code::NoWayBack, self.group.to_string(), message).hint(hint));
    }

    /// Returns the targets that restore the state before a chosen change.
    fn before_change(&mut self, scope: &Scope, change: &ChangeId) -> Vec<(Service, RollbackTarget)> {
        let history = self.world.history(self.group);
        let Some(entry) = history.find(change) else {
            let finding = Finding::new(
                Severity::Error,
                Code::NoWayBack,
                change.to_string(),
                format!("{} has no change with this id", self.group),
            );
            self.findings.push(finding.hint("run `pinnace history` to list the changes"));
            return Vec::new();
        };
        let mut ways = Vec::new();
        for service in self.in_scope(scope) {
            let (steps, wants) = steps(self.world, self.group, &service);
            self.wants.extend(wants);
            let step = steps.into_iter().find(|step| step.entry.slot.change == entry.slot.change);
            if let Some(step) = step.filter(|step| step.before.image != service.image()) {
                let (at, change) = (step.at(), entry.slot.change.clone());
                let source = CandidateSource::Change(change.clone());
                ways.push((service, RollbackTarget { places: step.before, source, undoes: Some(change), at }));
            }
        }
        ways
    }

    /// Returns the targets for a named image: one of a service's history, or a tag of its repository.
    fn chosen(&mut self, scope: &Scope, text: &str) -> Vec<(Service, RollbackTarget)> {
        let mut ways = Vec::new();
        for service in self.in_scope(scope) {
            let all = earlier(self.world, self.group, &service, self.facts, self.now);
            let found = all.into_iter().find(|one| one.is_meant(text));
            self.wants.extend(self.unread(&service));
            match found {
                Some(one) if one.is_now => {}
                Some(one) => {
                    let (places, source, at) = (one.places, one.source, one.last);
                    ways.push((service, RollbackTarget { places, source, undoes: None, at }));
                }
                None => self.wants.extend(self.tags_to_read(&service, text)),
            }
        }
        if ways.is_empty() && self.wants.is_empty() && !self.refuses_as_ambiguous(text) {
            let finding = Finding::new(
                Severity::Error,
                Code::NoWayBack,
                text.to_owned(),
                "no service that has another image now is known to have run it, and no change has this id",
            );
            self.findings.push(finding.hint("run `pinnace history SERVICE` to list its images"));
        }
        ways
    }

    /// Adds an error if the ids of several changes of the group begin with a text; returns whether they do.
    pub(crate) fn refuses_as_ambiguous(&mut self, text: &str) -> bool {
        let Err(several) = crate::journal::find_change([self.world.history(self.group)], text) else { return false };
        let finding = Finding::new(Severity::Error, Code::NoWayBack, text.to_owned(), several.to_string());
        self.findings.push(finding.hint("name one by its whole id"));
        true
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

    /// Returns the look-ups of tag lists that may contain an image that is not known yet; empty if the text
    /// is a digest or a floating tag.
    fn tags_to_read(&self, service: &Service, text: &str) -> BTreeSet<FactQuery> {
        let tag = text.rsplit_once(':').filter(|(left, _)| *left != "sha256").map_or(text, |(_, tag)| tag);
        if Digest::parse(text).is_some() || text.starts_with('@') || constancy(tag).floats() {
            return BTreeSet::new();
        }
        let mut wants = queries(self.world, self.group, service, self.facts);
        wants.retain(|want| matches!(want, FactQuery::Tags(_)));
        wants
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
        let about = |code, message: String| {
            Finding::new(Severity::Warning, code, member_of(service), message).on([service.name.clone()])
        };
        let mut found = Vec::new();
        match is_known_beside_journal(self.world, self.group, service, &image.text) {
            Ok(true) => {}
            Ok(false) => {
                let by = by().unwrap_or_else(|| "an entry that is not read".to_owned());
                let message = format!("only the journal says that {} was here: {by}", image.without_digest());
                let hint = "make sure of the image and of who wrote the entry: `i` shows the image, `h` the change";
                found.push(about(Code::OnlyInJournal, message).hint(hint));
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
            found.push(about(Code::OtherRepository, message).hint(hint));
        }
        self.findings.extend(found);
    }
}
