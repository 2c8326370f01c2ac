//! Reads the writes and sightings of a service from each source, for `order.rs` to merge. Start at `Signs::deploys`.

use super::copies::RevisionCopy;
use super::deploy::{Deploy, RollbackBy, Source, Template, Trace};
use super::order::{DeployEntry, NEVER, Order, Sighting};
use crate::history::{DockerRollback, Revision};
use crate::journal::{ExternalEvent, ExternalEventKind, ServiceAction, ServiceChange};
use crate::plan::StepState;
use crate::reference::same;
use crate::swarm::{FORCE, GroupKey, RollbackOrigin, Service, SpecCopy, SpecDifference, Task, UpdateState};
use crate::time::Time;
use crate::timeline::limits::WRITE_TOLERANCE;
use crate::timeline::limits::{RECENT, SLACK};
use crate::world::{ServiceEventKind, World};

pub(super) struct Signs<'a, 'c> {
    pub world: &'a World,
    pub group: &'c GroupKey,
    pub service: &'a Service,
    pub copies: &'c [RevisionCopy<'a>],
}

impl<'a> Signs<'a, '_> {
    /// Merges all sources into the service's deploys, newest first.
    pub fn deploys(&self) -> Vec<Deploy<'a>> {
        let Self { world, service, .. } = *self;
        let mut order = Order(self.of_journal());
        let logged = world.events().iter().rev().filter_map(|event| self.of_local_log(event));
        for write in self.of_spec().into_iter().chain(logged).chain(self.of_image_events()) {
            order.add_write(write);
        }
        self.add_rollouts(&mut order);

        let at = service.updated.max(order.0.last().map(|entry| entry.deploy.at)).unwrap_or_default();
        let end = DeployEntry {
            deploy: Deploy { replaced: Some(service.image()), at, ..Deploy::default() },
            latest: NEVER,
            replaced_template: self.template_of(|_| true),
            replaced_sources: vec![Source::Spec],
            ..DeployEntry::default()
        };
        let mut deploys = order.finish(end, self.sightings(), self.copies);

        // Use the spec's own reference, because a source may know the same build by another tag.
        deploys[0].image = service.image();
        if let ([first], None, None, Some(created)) =
            (&mut deploys[..], &service.previous, &service.update, service.created)
        {
            first.at = created;
            first.or_earlier = false;
        }
        deploys
    }

    fn template_of(&self, is_it: impl Fn(&Revision) -> bool) -> Template {
        match self.copies.iter().position(|copy| is_it(&copy.revision)) {
            Some(at) => Template::Copy(at),
            None if self.copies.is_empty() => Template::Unknown,
            None => Template::Lost,
        }
    }

    fn journaled_template(&self, image: &str, copy: &SpecCopy) -> Template {
        match self.template_of(|revision| revision.is(image, copy)) {
            Template::Lost => {
                self.template_of(|revision| revision.is(image, &SpecCopy { outer: None, ..copy.clone() }))
            }
            template => template,
        }
    }

    /// Returns the updates that pinnace's changes made to the service, oldest first. The updates are ordered by change
    /// number, not by time.
    fn of_journal(&self) -> Vec<DeployEntry<'a>> {
        let mut entries = Vec::new();
        for change in self.world.history(self.group).updates_of(&self.service.id) {
            let is_written = match change.state {
                StepState::Untouched => false,
                StepState::Updating => same(&change.image.to.image, self.service.image()),
                _ => !change.entry.ticket.labels.is_refused(change.at),
            };
            if !is_written || change.image.only_restarts() {
                continue;
            }
            if change.state == StepState::RolledBack {
                entries.push(self.undoing(change));
            }
            entries.push(self.of_change(change));
        }
        entries.reverse();
        entries
    }

    fn of_change(&self, change: ServiceChange<'a>) -> DeployEntry<'a> {
        let (ticket, step) = (&change.entry.ticket, change.image);
        let mut entry = DeployEntry::new(Deploy {
            image: &step.to.image,
            replaced: Some(&step.from.image),
            at: ticket.created.or(ticket.labels.at).unwrap_or_default(),
            change: Some(change),
            rollback: change.is_rollback().then_some(RollbackBy::Pinnace),
            traces: vec![Trace::Journal],
            sources: vec![Source::After(change)],
            ..Deploy::default()
        });
        entry.latest = ticket.ended().unwrap_or(NEVER).after(WRITE_TOLERANCE);
        entry.replaced_sources.push(Source::Before(change));
        if let Some([from, to]) = step.revisions() {
            entry.deploy.template = self.journaled_template(&step.to.image, to);
            entry.replaced_template = self.journaled_template(&step.from.image, from);
        }
        entry
    }

    /// Returns the entry for the update with which `change` rolled back its own step.
    fn undoing(&self, change: ServiceChange<'a>) -> DeployEntry<'a> {
        let mut entry = self.of_change(change);
        entry.deploy.image = &change.image.from.image;
        entry.deploy.replaced = Some(&change.image.to.image);
        entry.deploy.at = change.entry.ticket.written.unwrap_or(entry.deploy.at);
        entry.is_dated_at_end = true;
        entry.deploy.rollback = (!change.is_rollback()).then_some(RollbackBy::Pinnace);
        std::mem::swap(&mut entry.deploy.template, &mut entry.replaced_template);
        std::mem::swap(&mut entry.deploy.sources, &mut entry.replaced_sources);
        entry
    }

    /// Derives a deploy from the service's current and previous spec, or returns `None` if the last update was not a
    /// deploy. Every update overwrites the previous spec, so earlier deploys cannot be found this way.
    fn of_spec(&self) -> Option<DeployEntry<'a>> {
        let service = self.service;
        let rollback = DockerRollback::of(self.world, self.group, service);
        let mut deploy = Deploy {
            image: service.image(),
            template: self.template_of(|_| true),
            at: service.last_update()?,
            or_earlier: service.update.is_none(),
            rollback: rollback.as_ref().map(|_| RollbackBy::Docker),
            traces: vec![Trace::Spec],
            ..Deploy::default()
        };
        if let Some(rollback) = rollback.filter(|rollback| rollback.by == RollbackOrigin::Engine) {
            // After an automatic rollback, Docker keeps the start time of the failed update, but no previous spec.
            deploy.replaced = rollback.image.or((!rollback.edits.is_empty()).then(|| service.image()));
            let mut entry = DeployEntry::new(deploy);
            entry.deploy.at = service.update.as_ref()?.completed.or(service.updated)?;
            entry.latest = entry.deploy.at.after(WRITE_TOLERANCE);
            entry.is_dated_at_end = true;
            return Some(entry);
        }
        if !service.has_new_revision() && !service.is_relabelled() {
            return None;
        }
        deploy.replaced = Some(&service.previous.as_ref()?.image);
        deploy.edits = replacing_tasks(&service.previous_differs);
        let replaced_template = match deploy.template {
            Template::Copy(_) if service.has_new_revision() && self.copies.len() > 1 => Template::Copy(1),
            template => template,
        };
        Some(DeployEntry {
            replaced_template,
            replaced_sources: vec![Source::PreviousSpec],
            ..DeployEntry::new(deploy)
        })
    }

    fn of_local_log(&self, event: &'a ExternalEvent) -> Option<DeployEntry<'a>> {
        if *event.service()?.id != self.service.id {
            return None;
        }
        let mut entry = DeployEntry::new(Deploy {
            at: event.at,
            or_earlier: event.is_seen_time,
            traces: vec![Trace::LocalLog],
            sources: vec![Source::LocalLog],
            ..Deploy::default()
        });
        entry.replaced_sources.push(Source::LocalLog);
        let deploy = &mut entry.deploy;
        match &event.what {
            ExternalEventKind::Deployed { from, to, edits, .. } if !from.is_empty() => {
                deploy.image = to;
                deploy.replaced = Some(from);
                deploy.edits = replacing_tasks(edits);
            }
            ExternalEventKind::Service { action: ServiceAction::Edited, image, edits, .. }
                if !replacing_tasks(edits).is_empty() =>
            {
                deploy.image = image;
                deploy.replaced = Some(image);
                deploy.edits = replacing_tasks(edits);
            }
            // The event is dated at the end of the rollback.
            ExternalEventKind::EngineRolledBack { to, .. } => {
                deploy.image = to;
                deploy.rollback = Some(RollbackBy::Docker);
                entry.earliest = event.at.before(RECENT);
            }
            _ => return None,
        }
        Some(entry)
    }

    fn of_image_events(&self) -> impl Iterator<Item = DeployEntry<'a>> {
        let events = self.world.service_events().iter().rev().filter(|event| event.service == self.service.id);
        events.filter_map(|event| {
            let ServiceEventKind::Image { from, to } = &event.kind else { return None };
            let deploy = Deploy {
                image: to,
                replaced: Some(from),
                at: event.at,
                traces: vec![Trace::ImageEvent],
                sources: vec![Source::DockerEvents],
                ..Deploy::default()
            };
            Some(DeployEntry { replaced_sources: vec![Source::DockerEvents], ..DeployEntry::new(deploy) })
        })
    }

    fn add_rollouts(&self, order: &mut Order<'a>) {
        let mut current = None;
        for event in self.world.remembered_events().iter().filter(|event| event.service == self.service.id) {
            let ServiceEventKind::Rollout(state) = &event.kind else { continue };
            if matches!(state, UpdateState::Updating | UpdateState::RollbackStarted) {
                current = order.find_rollout(event.at, state);
                if current.is_none() && !self.is_no_deploy(event.at) {
                    current = Some(order.add_rollout(event.at, self.service.image()));
                }
            }
            if let Some(at) = current {
                order.set_rollout(at, state);
            }
        }
    }

    /// True if the rollout that started at `began` needs no entry of its own, because it was the service's last update
    /// or happened during a pinnace change. If such a rollout was a deploy, the previous spec or the journal already
    /// shows it.
    fn is_no_deploy(&self, began: Time) -> bool {
        let is_last_write = self.service.rollback().is_none() && Some(began.after(SLACK)) >= self.service.last_update();
        is_last_write || self.world.history(self.group).newest_first().any(|entry| entry.ticket.was_open_at(began))
    }

    fn sightings(&self) -> Vec<Sighting<'a>> {
        let Self { world, group, service, copies } = *self;
        let mut all = Vec::new();
        let mut add = |image: &'a str, template, at: Option<Time>, source| {
            all.push(Sighting { image, template, at: at.unwrap_or_default(), source });
        };
        for (at, copy) in copies.iter().enumerate() {
            for task in &copy.tasks {
                add(&task.image, Template::Copy(at), task.created, Source::Task(task));
            }
        }
        let has_no_copy = |task: &&Task| copies.is_empty() || task.parts.is_none() || task.rest.is_none();
        for task in world.tasks(&service.id).iter().filter(|task| !task.image.is_empty()).filter(has_no_copy) {
            add(&task.image, Template::Unknown, task.created, Source::Task(task));
        }
        for seen in world.history(group).sightings_of(&service.id) {
            let template = seen.template.as_ref().map(|_| self.template_of(|revision| revision.is_seen_in(seen)));
            add(&seen.editable_fields.image, template.unwrap_or_default(), seen.at, Source::Recorded(seen));
        }
        for (release, spec) in world.releases(group).targets(&service.name) {
            let template = self.template_of(|revision| revision.is_in(spec));
            add(&spec.editable_fields.image, template, release.reached, Source::Release(release, spec));
        }

        // No other revision can have come after the last write, even if a clock claims so.
        let last_write = if service.has_new_revision() { service.last_update() } else { service.updated };
        for sighting in &mut all {
            let is_present = matches!(sighting.template, Template::Unknown | Template::Copy(0));
            if !is_present || !same(sighting.image, service.image()) {
                sighting.at = sighting.at.min(Time(last_write.unwrap_or(NEVER).0 - 1));
            }
        }
        all
    }
}

fn replacing_tasks(edits: &[SpecDifference]) -> Vec<SpecDifference> {
    edits.iter().filter(|edit| edit.replaces_tasks() && edit.path != FORCE).cloned().collect()
}
