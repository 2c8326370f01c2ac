//! Which steps pull first, have a canary and are probed; and the end of a hold that stands in a plan's way.

use crate::finding::{Code, Finding, Severity};
use crate::plan::{Canary, EndedHold, NoWayBack, PlanKind, PlannedGate, Pull, Replaced, Scope, Step, StepAction};
use crate::planner::{Planner, about};
use crate::swarm::id::NodeId;
use crate::swarm::safety_labels::{self, PROBE_LABEL};
use crate::swarm::{Database, GroupKey, MemberRole, Probe, Service, TaskState, admits, candidates};
use crate::text::name_list::plural;
use crate::world::World;

/// Returns why a step can have no canary of so many tasks.
pub fn forbids_canary(step: &Step, service: &Service, tasks: u64) -> Option<String> {
    Some(match step.effect.restarts {
        _ if step.action == StepAction::Rollback => "a rollback goes to what worked, without a hold".to_owned(),
        _ if service.mode.is_job() => "it is a job: an update runs it again, and replaces no task".to_owned(),
        _ if step.rewrite().is_some_and(|rewrite| rewrite.replaces != Replaced::ForTemplate) => {
            "its tasks run the same afterwards".to_owned()
        }
        _ if Database::of(service).is_some() => {
            "it is a database: its versions must not run side by side for long".to_owned()
        }
        _ if step.image().is_some_and(|image| image.no_way_back == Some(NoWayBack::Data)) => {
            "its first new task changes the data, so a canary could not be taken back".to_owned()
        }
        restarts if restarts <= tasks => {
            format!("it replaces {restarts} {}, so none would wait", plural(usize::from(restarts != 1) + 1, "task"))
        }
        _ => return None,
    })
}

pub fn ignored_labels(service: &Service, severity: Severity) -> impl Iterator<Item = Finding> {
    let mistakes = safety_labels::mistakes(service).into_iter().chain(MemberRole::mistake(service));
    mistakes.map(move |mistake| about(service, severity, Code::LabelIgnored, mistake.why).hint(mistake.hint))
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

impl Planner<'_> {
    /// Lets the plan end the group's hold, if it is a rollback or the hold is no longer in the spec.
    pub(crate) fn end_hold(&mut self, is_rollback: bool) {
        self.ends_hold = EndedHold::of(self.world, self.group).filter(|hold| is_rollback || !hold.stands);
    }

    /// The end of a hold takes its service back, so the plan has nothing else to do or to say about that one.
    pub(crate) fn leave_held_service(&mut self) {
        if let Some(EndedHold { service, stands: true, .. }) = &self.ends_hold {
            self.steps.retain(|step| step.name != *service);
            self.findings.retain(|finding| finding.services != std::slice::from_ref(service));
        }
    }

    pub(crate) fn take_care(&mut self) {
        let options = &self.options.care;
        let tasks = options.canary.or(options.canary_for.map(|_| 1));
        let asked = tasks.map(|tasks| Canary { tasks, release_after: options.canary_for });
        let mut refusals = Vec::new();
        for at in 0..self.steps.len() {
            let step = self.steps[at].clone();
            let Some(service) = step.image().and_then(|image| self.world.services.get(&image.service)) else {
                continue;
            };
            if !step.action.is_active() {
                continue;
            }
            // The labels, ports and networks of a new spec count.
            let proposed = step.rewrite().and_then(|_| self.projected.get(&service.id)).cloned();
            let service = proposed.as_ref().unwrap_or(service);
            // A label does not hold up a rollback.
            let severity = if self.kind == PlanKind::Rollback { Severity::Info } else { Severity::Warning };
            self.findings.extend(ignored_labels(service, severity));
            let pull = self.pull(&step, service).unwrap_or_default();
            let probe = self.probe(&step, service);
            let health_check = self.has_health_check(&step, self.subject(&service.id).unwrap_or(service));
            let mut canary = asked.or(probe.as_ref().map(|_| Canary { tasks: 1, release_after: Some(0) }));
            if let Some(why) = canary.and_then(|canary| forbids_canary(&step, service, canary.tasks)) {
                canary = None;
                if asked.is_some() && step.needs_settling() {
                    refusals.push((step, why));
                }
            }
            let step = &mut self.steps[at];
            if let Some(image) = step.image_mut() {
                // The engine's rollback would return to the hold, so it is off meanwhile.
                image.engine_rolls_back &= canary.is_none();
                image.health_check = health_check;
            }
            step.add_gates(pull.map(PlannedGate::Pull));
            step.add_gates(probe.map(PlannedGate::Probe));
            step.add_gates(canary.map(PlannedGate::Canary));
        }
        let has_canary = self.steps.iter().any(|step| step.canary().is_some());
        let (severity, hint) = if has_canary {
            (Severity::Warning, "it is updated without one")
        } else {
            (Severity::Error, "plan without a canary")
        };
        for (step, why) in refusals {
            self.findings.push(Finding::new(severity, Code::NoCanary, step.member, why).hint(hint).on([step.name]));
        }
    }

    /// Returns the pull before a step, if one is wanted; or why there can be none.
    pub(crate) fn pull(&self, step: &Step, service: &Service) -> Result<Option<Pull>, &'static str> {
        let Some(image) = step.image() else { return Ok(None) };
        let chosen = self.options.care.pull_first;
        let by_default = self.kind != PlanKind::Rollback && Database::of(service).is_some() && !image.keeps_image();
        if step.effect.restarts == 0 || !chosen.unwrap_or(by_default) {
            return Ok(None);
        }
        if self.kind == PlanKind::Rollback {
            return Err("a rollback never waits for that");
        }
        let is_served = |text: &str| self.facts.image(text).known().is_some();
        let target = &image.to.image;
        if chosen.is_none() && !is_served(target) && !target.split('@').next().is_some_and(is_served) {
            return Err("no registry gives it to you, and the service's credentials cannot be read");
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
        Ok(Some(Pull { nodes: nodes.map(|node| node.id.clone()).collect(), is_required: chosen.is_some() }))
    }

    /// Returns the probe of a step. A label does not hold up a rollback.
    pub(crate) fn probe(&mut self, step: &Step, service: &Service) -> Option<Probe> {
        let chosen = self.options.care.probe.as_deref();
        let text = if self.kind == PlanKind::Rollback { chosen } else { chosen.or(service.safety_label(PROBE_LABEL)) }?;
        let (why, hint) = match Probe::read(text) {
            Ok(None) => return None,
            Ok(_) if service.mode.is_job() || step.effect.restarts + step.effect.starts == 0 => return None,
            Ok(Some(probe)) if probe.host_port(service).is_some() || !service.names.networks.is_empty() => {
                return Some(Probe { published: probe.host_port(service).and_then(|port| port.published), ..probe });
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
