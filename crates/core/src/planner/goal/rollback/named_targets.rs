//! The targets of a rollback to a revision, a change or an image that the operator named.

use std::collections::BTreeSet;

use super::targets::Targets;
use crate::finding::{Code, Finding, Severity};
use crate::history::{
    CandidateSource, RollbackCandidate, RollbackTarget, before_rewrite, earlier, queries, revisions, steps,
};
use crate::image::registry::FactQuery;
use crate::plan::{ImageStep, Restore, Scope, StepState};
use crate::planner::{Planner, about};
use crate::reference::Digest;
use crate::reference::tag::constancy;
use crate::swarm::Service;
use crate::swarm::id::ChangeId;
use crate::text::sanitize::clean;

impl Planner<'_> {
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
        self.undo_beside_specs(scope, entry);
        for service in self.in_scope(scope) {
            let (steps, wants) = steps(self.world, self.group, &service);
            self.wants.extend(wants);
            let step = steps.into_iter().find(|step| step.entry.slot.change == entry.slot.change);
            let planned = entry.record.as_ref().and_then(|record| record.plan.image_update(&service.id));
            if let Some(placed) =
                planned.filter(|placed| placed.image.rewrite.is_some() && !self.options.rollback.image_only)
            {
                self.want_history(&service);
                if !matches!(entry.step_state(placed.at), StepState::Untouched | StepState::RolledBack) {
                    let way = before_rewrite(self.world, self.group, &service, entry, placed.image);
                    ways.push((service, way));
                }
            } else if let Some((planned, restore)) =
                planned.and_then(|placed| Some((placed.image, placed.image.restore()?)))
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
