//! Which steps pull first, have a canary and are probed; and the end of a hold that stands in a plan's way.

use super::goal::Scope;
use super::planner::Planner;
use super::steps::image::care::{Canary, Care, Pull};
use super::steps::image::notes::{policy_note, unchecked_risk};
use super::{EndedHold, Plan, PlanKind, Remark, Step, StepAction};
use crate::change::{PROBE_LABEL, Probe};
use crate::plan::finding::{Code, Finding, Severity};
use crate::swarm::id::NodeId;
use crate::swarm::world::World;
use crate::swarm::{Database, FailureAction, GroupKey, Service, TaskState, admits, candidates};
use crate::text::name_list::plural;

/// Returns why a step can have no canary of so many tasks.
pub fn forbids_canary(step: &Step, service: &Service, tasks: u64) -> Option<String> {
    Some(match step.effect.restarts {
        _ if step.action == StepAction::Rollback => "a rollback goes to what worked, without a hold".to_owned(),
        _ if service.mode.is_job() => "it is a job: an update runs it again, and replaces no task".to_owned(),
        _ if Database::of(service).is_some() => {
            "it is a database: its versions must not run side by side for long".to_owned()
        }
        restarts if restarts <= tasks => {
            format!("it replaces {restarts} {}, so none would wait", plural(usize::from(restarts != 1) + 1, "task"))
        }
        _ => return None,
    })
}

impl EndedHold {
    /// Returns the hold in which a group's change waits for a decision.
    pub fn of(world: &World, group: &GroupKey) -> Option<Self> {
        let slot = &world.history(group).unfinished()?.slot;
        slot.held_unit()?;
        let id = slot.labels.policies().into_iter().rfind(crate::journal::TemporaryPolicy::is_hold)?.service;
        let service = world.services.get(&id);
        let name = service.map_or("a removed service", |service| &service.name).to_owned();
        Some(Self { change: slot.change.clone(), service: name, stands: service.is_some_and(Service::is_held) })
    }

    /// Returns whether a rollback of a part of the group means nothing but this hold.
    pub fn is_all_of(&self, world: &World, group: &GroupKey, scope: &Scope) -> bool {
        let mut others = world.members(group).filter(|one| scope.holds(one) && one.name != self.service);
        self.stands && !others.any(|one| *scope != Scope::Group || world.state(&one.id).is_trouble())
    }
}

impl Plan {
    /// Describes what is done before the first step, a line each.
    pub(super) fn opening(&self) -> Vec<String> {
        let pulls = self.image_updates().filter_map(|placed| placed.image.care.pull.as_ref());
        let nodes: std::collections::BTreeSet<&NodeId> = pulls.flat_map(|pull| &pull.nodes).collect();
        let pull = (!nodes.is_empty())
            .then(|| format!("pull on {} {} before any task stops", nodes.len(), plural(nodes.len(), "node")));
        self.ends_hold.iter().map(|hold| format!("first {}", hold.describe())).chain(pull).collect()
    }
}

impl Planner<'_> {
    /// Lets the plan end the group's hold, if it is a rollback or the hold is no longer in the spec.
    pub(super) fn end_hold(&mut self, is_rollback: bool) {
        self.ends_hold = EndedHold::of(self.world, self.group).filter(|hold| is_rollback || !hold.stands);
    }

    /// Gives the steps their precautions.
    pub(super) fn take_care(&mut self) {
        if let Some(held) = self.ends_hold.as_ref().filter(|hold| hold.stands).map(|hold| hold.service.clone()) {
            self.steps.retain(|step| step.name != held);
            self.findings.retain(|finding| finding.services != std::slice::from_ref(&held));
        }
        let (world, mut refusals) = (self.world, Vec::new());
        for at in 0..self.steps.len() {
            let step = self.steps[at].clone();
            let Some(service) =
                step.image().filter(|_| step.action.is_active()).and_then(|image| world.services.get(&image.service))
            else {
                continue;
            };
            let (pull, probe) = (self.pull(at, service), self.probe(&step, service));
            let options = &self.options.care;
            let asked = options
                .canary
                .or(options.canary_for.map(|_| 1))
                .map(|tasks| Canary { tasks, release_after: options.canary_for });
            let wanted = asked.or(probe.as_ref().map(|_| Canary { tasks: 1, release_after: Some(0) }));
            let obstacle = wanted.and_then(|canary| forbids_canary(&step, service, canary.tasks));
            let canary = wanted.filter(|_| obstacle.is_none());
            refusals.extend(obstacle.filter(|_| asked.is_some()).map(|why| (step.clone(), why)));
            let health_check = self.has_health_check(&step, self.subject(&service.id).unwrap_or(service));
            let step = &mut self.steps[at];
            if canary.is_some() && service.policy.on_failure == FailureAction::Rollback {
                // The engine's rollback would return to the hold, so it is off meanwhile.
                let note = policy_note(service, step.effect.restarts);
                step.notes.retain(|other| Some(other) != note.as_ref());
            }
            if canary.is_none()
                && self.kind != PlanKind::Rollback
                && step.image().is_some_and(|image| !image.keeps_image())
            {
                step.remarks.extend(unchecked_risk(service, step.effect.restarts, health_check));
            }
            if let Some(image) = step.image_mut() {
                image.engine_rolls_back &= canary.is_none();
                *image.care = Care { pull, canary, probe, health_check };
            }
        }
        let has_canary = self.steps.iter().filter_map(Step::image).any(|image| image.care.canary.is_some());
        let (severity, hint) = if has_canary {
            (Severity::Warning, "it is updated without one")
        } else {
            (Severity::Error, "plan without a canary")
        };
        let refusal = |(step, why): (Step, String)| {
            Finding::new(severity, Code::NoCanary, step.member, why).hint(hint).on([step.name])
        };
        self.findings.extend(refusals.into_iter().map(refusal));
    }

    fn pull(&mut self, at: usize, service: &Service) -> Option<Pull> {
        let (step, chosen) = (&self.steps[at], self.options.care.pull_first);
        let image = step.image().filter(|_| step.effect.restarts > 0)?;
        if !chosen.unwrap_or(Database::of(service).is_some() && !image.keeps_image()) {
            return None;
        }
        let is_served = |text: &str| self.facts.image(text).known().is_some();
        let target = &image.to.image;
        let obstacle = match self.kind {
            PlanKind::Rollback if chosen.is_none() => return None,
            PlanKind::Rollback => Some("a rollback never waits for that"),
            _ if chosen.is_some() || is_served(target) || target.split('@').next().is_some_and(is_served) => None,
            _ => Some("no registry gives it to you, and the service's credentials cannot be read"),
        };
        if let Some(why) = obstacle {
            self.steps[at].remark(Remark::fact(format!("the image is not pulled first: {why}")));
            return None;
        }
        let places = crate::history::redone(&service.places, &image.edits, target);
        let runs_it = |node: &NodeId| {
            let mut tasks = self.world.tasks(&service.id).iter();
            image.to.digest.is_some()
                && tasks.any(|task| {
                    task.state == TaskState::Running && task.image == *target && task.node.as_ref() == Some(node)
                })
        };
        let nodes = candidates(service, self.world.nodes.values()).into_iter();
        let nodes = nodes.filter(|node| node.takes_tasks() && admits(&places, node) && !runs_it(&node.id));
        Some(Pull { nodes: nodes.map(|node| node.id.clone()).collect(), is_required: chosen.is_some() })
    }

    /// Returns the probe of a step. A label does not hold up a rollback.
    fn probe(&mut self, step: &Step, service: &Service) -> Option<Probe> {
        let chosen = self.options.care.probe.as_deref();
        let text = chosen.or_else(|| service.label(PROBE_LABEL).filter(|_| self.kind != PlanKind::Rollback))?;
        let on_host = |port: u16| {
            let target = format!(":{port}/tcp (host)");
            service
                .names
                .ports
                .iter()
                .find(|entry| entry.ends_with(&target) || *entry == &target[1..])
                .map(|entry| entry.strip_suffix(&target).and_then(|port| port.parse().ok()))
        };
        let (why, hint) = match Probe::read(text) {
            Ok(None) => return None,
            Ok(_) if service.mode.is_job() || step.effect.restarts == 0 => return None,
            Ok(Some(probe)) if on_host(probe.port).is_some() || !service.names.networks.is_empty() => {
                return Some(Probe { published: on_host(probe.port).flatten(), ..probe });
            }
            Ok(Some(probe)) => (
                format!(
                    "{probe} cannot be reached: the service has no network, and does not publish that port in host mode"
                ),
                "give it a network, or plan with `--probe off`",
            ),
            Err(why) => (format!("`{PROBE_LABEL}`: {why}"), "mend the label, or plan with `--probe`"),
        };
        let severity = if chosen.is_some() { Severity::Error } else { Severity::Warning };
        self.findings
            .push(Finding::new(severity, Code::NoProbe, step.member.clone(), why).hint(hint).on([step.name.clone()]));
        None
    }
}
