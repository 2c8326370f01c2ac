//! The planning of a proposal: the steps that a stack file or a hotfix needs.

mod decisions;
mod images;
mod ports;
mod remedies;
mod tasks;
mod undo;

use std::collections::BTreeMap;

use crate::finding::{Code, Finding, Severity};
use crate::history::{RunVerdict, is_failing, last_step_on, revisions, unread};
use crate::plan::{
    CredentialOrigin, DeploySource, ImageStep, ObjectStep, PartChange, PartEdit, PlannedGate, Proposal,
    ProposedService, Remark, ReplicaTarget, Replicas, Rewrite, ServiceFate, SpecImage, Step, StepAction, StepKind,
    StepState, TaskImpact, edits,
};
use crate::planner::check::{planned_update, replicas};
use crate::planner::{Planner, about, ignored_labels};
use crate::swarm::{Database, EditableFields, FailureAction, GroupKey, MOUNTS, Service, ServiceMode, member_of};
use crate::text::name_list::join_names;
use crate::text::sanitize::{clean, quoted};

impl<'a> Planner<'a> {
    pub(crate) fn deploy(&mut self, proposal: &'a Proposal) {
        self.resources(proposal);
        let (mut unchanged, mut failing, mut numbers) = (Vec::new(), Vec::new(), BTreeMap::new());
        for proposed in &proposal.services {
            let after = &proposed.after;
            if let ServiceFate::Created(spec) = &proposed.fate {
                self.create(after, spec);
                continue;
            }
            let Some(service) = self.proposed_for(proposed) else { continue };
            if let ServiceFate::Changed { rewrite, .. } = &proposed.fate {
                self.weigh_decisions(service, proposed, rewrite);
                let Some(count) = rewrite.replicas().filter(|_| rewrite.changes.len() == 1) else {
                    self.rewrite(service, proposed, rewrite);
                    continue;
                };
                numbers.insert(service.name.clone(), ReplicaTarget::Count(count.to));
            } else {
                unchanged.push(service.name.clone());
                if self.note_trouble(service) {
                    failing.push(service.name.clone());
                }
            }
            if proposed.has_login {
                self.send_login(service);
            }
        }
        self.scale(&numbers);
        self.steps.sort_by_cached_key(|step| (step.stage(), step.name.clone()));
        for service in proposal.removed.iter().filter_map(|id| self.world.services.get(id)) {
            let message = "the file does not have it, so it is removed with its logs; no rollback brings it back";
            let hint = "deploy without `--prune` to keep it";
            self.findings.push(about(service, Severity::Warning, Code::ServiceRemoval, message).hint(hint));
            let ends = self.world.health(&service.id).map_or(0, |health| health.running);
            let removal = ObjectStep::RemoveService { service: service.id.clone() };
            self.steps.push(object_step(service, removal, TaskImpact { ends, ..TaskImpact::default() }));
        }
        if proposal.sends_logins && proposal.services.iter().all(|service| !service.has_login) {
            let message = "you have no login for the registries of this file, so unchanged services get none";
            self.raise(Severity::Info, Code::LoginSent, message, "");
        }
        if self.deploys_file() {
            self.check_file_images(proposal);
            self.pin_file_images(proposal);
            self.check_ports(proposal);
        }
        self.source = Some(DeploySource { files: proposal.files.clone(), unchanged, failing });
    }

    /// Says that an unchanged service is in trouble. Returns whether a deploy gave it this spec, and did not see it work.
    fn note_trouble(&mut self, service: &Service) -> bool {
        if !self.world.state(&service.id).is_trouble() {
            return false;
        }
        let history = self.world.history(self.group);
        self.wants.extend(unread(history, history.newest_first()));
        let is_left = last_step_on(history, service)
            .is_some_and(|(plan, state)| plan.deploy.is_some() && state != StepState::Done);
        let message =
            if is_left { "it has not worked since it was deployed" } else { "it is in trouble, and stays as it is" };
        let finding = about(service, Severity::Info, Code::AlreadyFailing, message);
        self.findings.push(finding.service_hint(|name| format!("`pinnace why {name}` shows the cause")));
        is_left
    }

    fn resources(&mut self, proposal: &Proposal) {
        for (name, object) in &proposal.resources {
            self.steps.push(Step::new(name, StepAction::Update, StepKind::Object(object.clone())));
        }
        for name in &proposal.altered_configs {
            let message = format!("the config {} has other content in the swarm, which never changes one", clean(name));
            self.raise(Severity::Error, Code::EngineRefuses, message, "give the new content a new `name` in the file");
        }
        if !proposal.kept_secrets.is_empty() {
            let names = clean(&join_names(&proposal.kept_secrets, 4));
            let message =
                format!("a secret cannot be read, so the engine compares {names} first; other content ends the deploy");
            self.raise(Severity::Info, Code::SecretUnread, message, "");
        }
    }

    /// Returns the service that a proposal is for, unless it cannot be made to that service.
    fn proposed_for(&mut self, proposed: &ProposedService) -> Option<&'a Service> {
        let after = &proposed.after;
        let before = if let ServiceFate::Changed { before, .. } = &proposed.fate { before } else { after };
        let (why, hint) = match self.world.services.get(&after.id) {
            _ if GroupKey::of(before) != *self.group => (
                "a service of this name exists outside the stack",
                "rename it in the file, or remove that service".to_owned(),
            ),
            _ if std::mem::discriminant(&before.mode) != std::mem::discriminant(&after.mode) => (
                "the engine does not change the mode of a service",
                format!("rename it in the file, or remove it first: `docker service rm {}`", quoted(&after.name)),
            ),
            Some(service) if after.is_held() && self.world.has_leftover_hold(service) => (
                "it still has the hold of a canary, so only its first tasks would change",
                format!("end that first: `pinnace rollback {}`", quoted(&after.name)),
            ),
            Some(service) if (&service.rest, &service.places) == (&before.rest, &before.places) => {
                return Some(service);
            }
            _ => ("another client has changed it meanwhile", "make the edit again".to_owned()),
        };
        self.findings.push(Finding::new(Severity::Error, Code::EngineRefuses, member_of(after), why).hint(hint));
        None
    }

    fn rewrite(&mut self, service: &'a Service, proposed: &'a ProposedService, rewrite: &Rewrite) {
        let (world, after) = (self.world, &proposed.after);
        self.want_history(service);
        let origin_worked = match revisions(world, self.group, service).first() {
            Some(present) if present.verdict == RunVerdict::Ran => present.is_proven.then_some(true),
            Some(present) if is_failing(world, service, present) => Some(false),
            _ => None,
        };
        let (from, to) = (SpecImage::new(service.image()), SpecImage::new(after.image()));
        let image = ImageStep {
            edits: edits(&service.places, &EditableFields { update: None, ..after.places.clone() }),
            fared: self.fared(service),
            engine_rolls_back: after.policy.on_failure == FailureAction::Rollback,
            credentials: match (self.deploys_file(), proposed.has_login) {
                (true, true) => CredentialOrigin::Operator,
                (true, false) => CredentialOrigin::Stored,
                (false, _) => self.credentials(service, after.image()),
            },
            rewrite: Some(Box::new(Rewrite { origin_worked, ..rewrite.clone() })),
            ..ImageStep::new(service.id.clone(), from, to, service.rest.clone())
        };
        let effect = self.effect_of(service, after, rewrite.replaces);
        let mounts = || rewrite.changes.iter().filter(|change| change.key.path == MOUNTS);
        if let Some(Replicas { from, to }) = rewrite.replicas() {
            self.check_replicas(after, from, to);
        } else if let (Some(_), ServiceMode::Replicated(count)) = (mounts().next(), &after.mode) {
            self.check_replicas(after, *count, *count);
        }
        let has_data = |change: &&PartChange| service.storage.iter().any(|mount| mount.target == change.key.name);
        let is_other = |change: &&PartChange| change.how == PartEdit::Removed || change.values.is_some();
        if Database::of(service).is_some()
            && let Some(mount) = mounts().filter(is_other).find(has_data)
        {
            let message = format!(
                "it is a database, and the file replaces its mount {}: it may start on other data",
                mount.key.name
            );
            let hint = "make sure where the newest data is";
            self.findings.push(about(service, Severity::Warning, Code::DatabaseMounts, message).hint(hint));
        }
        self.projected.insert(service.id.clone(), after.clone());
        self.targets.insert(service.id.clone(), after.places.clone());
        let step = Step::new(&service.name, StepAction::Update, StepKind::Image(image));
        self.steps.push(Step { member: member_of(service), hosts: world.all_hosts(service).join(","), effect, ..step });
    }

    fn check_replicas(&mut self, service: &'a Service, from: u64, to: u64) {
        let world = self.world;
        self.findings.extend(replicas::check(self.group, replicas::PlannedReplicas { service, from, to }, world));
        if to > from {
            let (_, warning) = replicas::place(service, to - from, world, &mut world.loads());
            self.findings.extend(warning.map(|warning| warning.about(&[service], world)));
        }
    }

    fn create(&mut self, service: &'a Service, spec: &str) {
        let starts = self.wanted_tasks(service);
        let creation = ObjectStep::CreateService { image: service.image().to_owned(), spec: spec.to_owned() };
        let mut step = object_step(service, creation, TaskImpact { starts, ..TaskImpact::default() });
        let probe = self.probe(&step, service);
        step.add_gates(probe.map(PlannedGate::Probe));
        step.notes.push("it stays, even if the deploy fails".to_owned());
        self.findings.extend(ignored_labels(service, Severity::Warning));
        if let Some(nowhere) = planned_update::unplaceable(service, &self.world.nodes).filter(|_| starts > 0) {
            self.findings.push(Finding { severity: Severity::Warning, ..nowhere.about(&[service], self.world) });
        } else if let ServiceMode::Replicated(count) = service.mode {
            self.check_replicas(service, 0, count);
        }
        self.steps.push(step);
    }

    fn send_login(&mut self, service: &Service) {
        let mut step = object_step(service, ObjectStep::Login { service: service.id.clone() }, TaskImpact::default());
        step.remark(Remark::risk("the login overwrites the previous spec, which is Docker's way back"));
        if service.mode.is_job() {
            step.effect.starts = self.wanted_tasks(service);
            step.remark(Remark::risk("the login runs the job again"));
        }
        let harm = if service.is_rollout_paused() {
            Some("its rollout is paused, and the login would continue it")
        } else {
            (self.world.state(&service.id).is_trouble() && service.has_new_revision())
                .then_some("it is in trouble, and the login may overwrite the last copy of what worked")
        };
        let hint = "roll it back first, unless a login is what it lacks";
        self.findings.extend(harm.map(|harm| about(service, Severity::Warning, Code::LoginSent, harm).hint(hint)));
        self.steps.push(step);
    }
}

fn object_step(service: &Service, object: ObjectStep, effect: TaskImpact) -> Step {
    Step {
        member: member_of(service),
        effect,
        ..Step::new(&service.name, StepAction::Update, StepKind::Object(object))
    }
}
