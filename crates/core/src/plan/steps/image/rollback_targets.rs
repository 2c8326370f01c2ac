//! The services that a rollback is about, and what each of them goes back to.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::other_causes::COPY_IS_GONE;
use crate::history::{
    CandidateSource, RollbackCandidate, RollbackTarget, RunVerdict, TargetSearch, earlier, has_own_trouble,
    image_way_back, journal_way, queries, revisions, steps, way_back,
};
use crate::image::Digest;
use crate::image::registry::FactQuery;
use crate::image::tag::constancy;
use crate::plan::finding::{Code, Finding, Severity};
use crate::plan::planner::{Planner, about};
use crate::plan::{ImageStep, Restore, Scope};
use crate::swarm::id::ChangeId;
use crate::swarm::{GroupKind, HealthState, Service, member_of};
use crate::text::name_list::join_names;
use crate::text::sanitize::clean;

/// The time within which the updates of healthy services count as the last one of their group.
const TOGETHER: Duration = Duration::from_secs(600);
/// The time within which a healthy service counts as deployed with a failing one.
const SAME_DEPLOY: Duration = Duration::from_secs(120);
/// The most services that a finding names.
const NAMED: usize = 6;

/// Services with what they go back to.
pub(super) type Targets = Vec<(Service, RollbackTarget)>;

/// A part of a rollback's scope that has nothing to go back to.
pub(super) struct DeadEnd {
    scope: Scope,
    /// The change that has rolled it back already.
    rolled_back_by: Option<ChangeId>,
    services: Vec<String>,
}

impl Planner<'_> {
    /// Returns the targets of a rollback that names none. If services fail, it is about those, whatever changed last.
    pub(super) fn default_targets(&mut self, scope: &Scope, dead_ends: &mut Vec<DeadEnd>) -> Targets {
        if let Scope::Services(names) = scope {
            // Each of them was chosen, whatever changed last in the others.
            let scopes = names.iter().cloned().map(Scope::Service);
            return scopes.flat_map(|scope| self.default_targets(&scope, dead_ends)).collect();
        }
        let world = self.world;
        let services = self.in_scope(scope);
        let is_alone = services.len() == 1;
        let fails = |service: &&Service| {
            if is_alone {
                return world.is_unsettled(service);
            }
            // A member that does not come up counts as being updated for a while.
            let is_broken = world.state(&service.id) == HealthState::Updating
                && world.membership(service).is_some_and(|member| member.trouble.is_some());
            is_broken || has_own_trouble(world, service)
        };
        let (mut ways, mut without) = (Targets::new(), Vec::new());
        for service in services.iter().filter(fails) {
            match self.search(service) {
                TargetSearch::Found(way) => ways.push((service.clone(), *way)),
                TargetSearch::Needs(wants) => self.wants.extend(wants),
                TargetSearch::AlreadyRolledBack(_) | TargetSearch::NoneKnown => without.push(service.name.clone()),
            }
        }
        let restores = ways.iter().any(|(_, way)| way.revision.is_some());
        // The instances of a database keep one image: they go back together, as they were changed.
        let is_decided = if is_alone || self.group.kind == GroupKind::Database {
            restores
        } else {
            services.iter().any(|one| fails(&one))
        };
        if !is_decided {
            return self.immediately_before(scope, dead_ends);
        }
        if !without.is_empty() && self.wants.is_empty() {
            dead_ends.push(DeadEnd { scope: scope.clone(), rolled_back_by: None, services: without });
        }
        let (peers, others): (Vec<_>, Vec<_>) =
            services.iter().filter(|service| !fails(service)).partition(|one| self.shares_build(one, &ways));
        for peer in peers {
            let way = if let TargetSearch::Found(way) = self.search(peer) {
                Some(*way)
            } else {
                self.same_deploy(peer, &ways)
            };
            ways.extend(way.map(|way| (peer.clone(), way)));
        }
        let others: Targets = others
            .into_iter()
            .filter_map(|service| Some((service.clone(), self.same_deploy(service, &ways)?)))
            .collect();
        if self.options.rollback.whole_deploy {
            ways.extend(others);
        } else if !others.is_empty() {
            let names: Vec<String> = others.iter().map(|(service, _)| member_of(service)).collect();
            let names = join_names(&names, NAMED);
            let message = format!("likely the same deploy also changed {names}; this plan leaves what runs alone");
            self.raise(Severity::Info, Code::SameDeploy, message, "`A` (`--whole-deploy`) rolls all of it back");
        }
        ways
    }

    /// Returns whether a member of a Patroni cluster has the image that another one is rolled back from. As the primary, it
    /// does not show that it cannot stream.
    fn shares_build(&self, service: &Service, failing: &Targets) -> bool {
        let Some((cluster, _)) = self.world.survey(self.group).and_then(|survey| survey.find(&service.id)) else {
            return false;
        };
        failing.iter().any(|(other, way)| {
            other.image() == service.image() && way.places.image != other.image() && cluster.member(&other.id).is_some()
        })
    }

    fn search(&self, service: &Service) -> TargetSearch {
        let whole = || way_back(self.world, self.facts, self.group, service);
        if !self.options.rollback.image_only {
            return whole();
        }
        match image_way_back(self.world, self.facts, self.group, service) {
            TargetSearch::NoneKnown => match whole() {
                TargetSearch::Found(way) if way.places.image == service.image() => TargetSearch::NoneKnown,
                other => other,
            },
            other => other,
        }
    }

    /// Returns what a healthy service had before the deploy that changed the failing ones; `None` if that did not change it.
    fn same_deploy(&mut self, service: &Service, failing: &Targets) -> Option<RollbackTarget> {
        match journal_way(self.world, self.facts, self.group, service) {
            Ok(Some(TargetSearch::Found(way))) if failing.iter().any(|(_, other)| other.undoes == way.undoes) => {
                return Some(*way);
            }
            // It has what a change gave it, and the others do not fail for that change.
            Ok(Some(TargetSearch::AlreadyRolledBack(_) | TargetSearch::Found(_))) => return None,
            Ok(_) => {}
            Err(change) => self.want(FactQuery::Record(change)),
        }
        if service.previous.is_none() || service.rollback().is_some() {
            return None;
        }
        let at = service.last_update()?;
        let mut times =
            failing.iter().filter(|(_, way)| way.undoes.is_none()).filter_map(|(other, _)| other.last_update());
        times.find(|other| other.since(at).max(at.since(*other)) <= SAME_DEPLOY)?;
        self.want_history(service);
        let all = revisions(self.world, self.group, service);
        // Tasks may give the copy, but only the previous spec shows that the last update changed anything.
        let is_changed = service.previous_template.is_some()
            || service.previous.as_ref().is_some_and(|old| old.image != service.image());
        all.get(1).filter(|previous| is_changed && previous.verdict != RunVerdict::FailedHere).map(RollbackTarget::from)
    }

    /// Returns the target for a revision that the operator named by its id.
    pub(super) fn named_revision(&mut self, scope: &Scope, id: &str) -> Targets {
        let mut ways = Targets::new();
        let mut is_present = false;
        for service in self.in_scope(scope) {
            self.wants.extend(self.unread(&service));
            let all = revisions(self.world, self.group, &service);
            match all.iter().position(|revision| revision.id() == id) {
                Some(0) => is_present = true,
                Some(at) => ways.push((service, RollbackTarget::from(&all[at]))),
                None => {}
            }
        }
        if ways.is_empty() && is_present {
            let message = "nothing to do: that is the present revision";
            self.findings.push(Finding::new(Severity::Info, Code::NothingToDo, clean(id), message));
        } else if ways.is_empty() && self.wants.is_empty() {
            let finding =
                Finding::new(Severity::Error, Code::NoWayBack, clean(id), "the engine has no copy of this revision");
            self.findings.push(
                finding.hint("`pinnace history SERVICE` lists what is left; `--to IMAGE` restores an image alone"),
            );
        }
        ways
    }

    /// Returns the revision that a change replaced in a service; adds an error if its copy is gone.
    fn replaced_revision(&mut self, service: &Service, step: &ImageStep, restore: &Restore) -> Option<RollbackTarget> {
        self.wants.extend(self.unread(service));
        let all = revisions(self.world, self.group, service);
        let at = all.iter().position(|revision| revision.is(&step.from.image, &restore.from.copy));
        if at.is_none() && self.wants.is_empty() {
            let message = "the engine's copy of the revision before that change is gone";
            let finding = about(service, Severity::Error, Code::NoWayBack, message);
            self.findings.push(finding.hint("deploy it again; `--to IMAGE` restores its image alone"));
        }
        at.filter(|at| *at > 0).map(|at| RollbackTarget::from(&all[at]))
    }

    /// Returns the targets that ran immediately before what runs now.
    ///
    /// Of several services, only those that were changed together are rolled back: those of the newest
    /// change that is still in effect, else those in trouble, else those of the newest update.
    fn immediately_before(&mut self, scope: &Scope, dead_ends: &mut Vec<DeadEnd>) -> Targets {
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
                Err(change) => self.want(FactQuery::Record(change)),
            }
        }
        let newest = ways.iter().map(|(seq, ..)| *seq).max().unwrap_or(0);
        let newest_back = stands.keys().next_back().copied().unwrap_or(0);
        if newest > newest_back {
            ways.retain(|(seq, ..)| *seq == newest);
            return ways.into_iter().map(|(_, service, way)| (service, way)).collect();
        }
        if newest_back > 0 && !others.iter().any(|service| self.in_trouble(service)) {
            others.clear();
        }
        // The others go back to the engine's previous spec, or to that of an old task.
        let mut found = Targets::new();
        let mut no_way = Vec::new();
        for service in others {
            match self.search(&service) {
                TargetSearch::Found(way) => found.push((service, *way)),
                TargetSearch::Needs(wants) => self.wants.extend(wants),
                TargetSearch::AlreadyRolledBack(_) | TargetSearch::NoneKnown => no_way.push(service.name),
            }
        }
        if found.iter().any(|(service, _)| self.in_trouble(service)) {
            found.retain(|(service, _)| self.in_trouble(service));
        } else if let Some(last) = found.iter().filter_map(|(_, way)| way.at).max() {
            found.retain(|(_, way)| way.at.is_none_or(|at| last.since(at) < TOGETHER));
        }
        if found.is_empty() && self.wants.is_empty() {
            let rolled_back_by = stands.into_values().next_back();
            dead_ends.push(DeadEnd { scope: scope.clone(), rolled_back_by, services: no_way });
        }
        found
    }

    fn seq(&self, change: &ChangeId) -> u64 {
        self.world.history(self.group).find(change).map_or(0, |entry| entry.slot.seq)
    }

    fn in_trouble(&self, service: &Service) -> bool {
        self.world.health(&service.id).is_some_and(|health| health.state.is_trouble())
    }

    /// Says why services have no way back. `others_go` is set if others have one; `offer` is what could be undone instead.
    pub(super) fn dead_end_findings(
        &self,
        scope: &Scope,
        dead_ends: Vec<DeadEnd>,
        others_go: bool,
        offer: Option<&str>,
    ) -> Vec<Finding> {
        let mut findings = Vec::new();
        // Services that were chosen one by one share a finding.
        let is_choice = matches!(scope, Scope::Services(_));
        let mut chosen = Vec::new();
        let mut chosen_hint = None;
        let outcome = if others_go { "left out" } else { "nothing to do" };
        let none_known = |names: &[String]| match names {
            [] => "nothing to do: no such service".to_owned(),
            _ => format!("{outcome}: no earlier image is known to have run well in {}", names.join(", ")),
        };
        for DeadEnd { scope, rolled_back_by, services } in dead_ends {
            let subject = match scope {
                Scope::Member(name) | Scope::Service(name) => name,
                Scope::Group | Scope::Services(_) => self.group.to_string(),
            };
            if let Some(change) = rolled_back_by {
                let message =
                    format!("nothing to do: the newest change, {change}, already rolled back and is in force");
                let hint = offer.unwrap_or(
                    "choose another target with `--to CHANGE` or `--to IMAGE`; `pinnace history SERVICE` lists them",
                );
                findings.push(Finding::new(Severity::Info, Code::NothingToDo, subject, message).hint(hint));
                continue;
            }
            let parts_are_lost = services.iter().filter_map(|name| self.failed_revisions_differ(name)).max();
            let choose = "`pinnace history SERVICE` (`B`) lists what it had: choose with `--to IMAGE`, or pin the image it should run";
            let hint = match (offer, parts_are_lost) {
                (Some(offer), _) => offer.to_owned(),
                // Images are in the journal, and other parts are not.
                (None, Some(true)) => COPY_IS_GONE.to_owned(),
                (None, Some(false)) => {
                    format!("{choose}; if more than the image changed, the copy of what worked is gone")
                }
                (None, None) => choose.to_owned(),
            };
            if is_choice && self.world.service_named(&subject).is_some() {
                chosen.push(subject);
                chosen_hint.get_or_insert(hint);
            } else if parts_are_lost == Some(true) {
                let severity = if others_go { Severity::Info } else { Severity::Error };
                let message =
                    format!("{outcome}: every revision of {} that the engine still has failed", services.join(", "));
                findings.push(Finding::new(severity, Code::NoWayBack, subject, message).hint(hint));
            } else {
                findings.push(Finding::new(Severity::Info, Code::NoWayBack, subject, none_known(&services)).hint(hint));
            }
        }
        if let Some(hint) = chosen_hint {
            let finding = Finding::new(Severity::Info, Code::NoWayBack, self.group.to_string(), none_known(&chosen));
            findings.push(finding.hint(hint));
        }
        findings
    }

    /// Returns whether the revisions of a service differ in more than their images, if it was updated and all of them failed.
    fn failed_revisions_differ(&self, name: &str) -> Option<bool> {
        let service = self.world.service_named(name)?;
        let all = revisions(self.world, self.group, service);
        if service.previous.is_none() || all.iter().any(|revision| revision.verdict != RunVerdict::FailedHere) {
            return None;
        }
        let present = all.first()?;
        Some(all.iter().any(|revision| present.has_other_parts(revision)))
    }

    /// Returns the targets that restore the state before a chosen change.
    pub(super) fn before_change(&mut self, scope: &Scope, change: &ChangeId) -> Targets {
        let history = self.world.history(self.group);
        let Some(entry) = history.find(change) else {
            let message = format!("{} has no change with this id", self.group);
            let finding = Finding::new(Severity::Error, Code::NoWayBack, change.to_string(), message);
            self.findings.push(finding.hint("run `pinnace history` to list the changes"));
            return Vec::new();
        };
        let mut ways = Vec::new();
        for service in self.in_scope(scope) {
            let (steps, wants) = steps(self.world, self.group, &service);
            self.wants.extend(wants);
            let step = steps.into_iter().find(|step| step.entry.slot.change == entry.slot.change);
            let planned = entry.record.as_ref().and_then(|record| record.plan.image_update(&service.id));
            if let Some((planned, restore)) = planned.and_then(|placed| Some((placed.image, placed.image.restore()?)))
                && !self.options.rollback.image_only
            {
                let way = self.replaced_revision(&service, planned, restore);
                ways.extend(
                    way.map(|way| (service, RollbackTarget { undoes: Some(entry.slot.change.clone()), ..way })),
                );
            } else if let Some(step) = step.filter(|step| step.before.image != service.image()) {
                let (at, change) = (step.at(), entry.slot.change.clone());
                let source = CandidateSource::Change(change.clone());
                ways.push((
                    service,
                    RollbackTarget { places: step.before, source, undoes: Some(change), at, revision: None },
                ));
            }
        }
        ways
    }

    /// Returns the targets for a named image: one of a service's history, or a tag of its repository.
    pub(super) fn chosen(&mut self, scope: &Scope, text: &str) -> Targets {
        let mut ways = Vec::new();
        for service in self.in_scope(scope) {
            let all = earlier(self.world, self.group, &service, self.facts, self.now);
            let found = all.into_iter().find(|one| one.is_meant(text));
            self.wants.extend(self.unread(&service));
            match found {
                Some(one) if one.is_now => {}
                Some(RollbackCandidate { places, source, last: at, .. }) => {
                    ways.push((service, RollbackTarget { places, source, undoes: None, at, revision: None }));
                }
                None => self.wants.extend(self.tags_to_read(&service, text)),
            }
        }
        if ways.is_empty() && self.wants.is_empty() && !self.refuses_as_ambiguous(text) {
            let message = "no service that has another image now is known to have run it, and no change has this id";
            let finding = Finding::new(Severity::Error, Code::NoWayBack, text.to_owned(), message);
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
}
