//! Decides which steps pull their image first, start with a canary, or are checked by a probe. Start at
//! `add_precautions`.

use crate::finding::{Code, Finding, Severity};
use crate::plan::{Canary, NoWayBack, PlannedGate, Pull, Replaced, SpecImage, Step, StepAction};
use crate::planner::{Draft, Inputs, about};
use crate::reference::ImageRef;
use crate::swarm::label_mistakes::{LabelMistake, mistakes};
use crate::swarm::safety_labels::PROBE_LABEL;
use crate::swarm::{Database, HealthCheck, NodeId, Probe, Service, TaskState, admits, candidates};
use crate::text::plural;
use crate::timeline::Workload;

/// Returns the reason why the step cannot use a canary of `tasks` tasks. `None` if a canary is possible.
pub fn forbids_canary(step: &Step, service: &Service, tasks: u64) -> Option<String> {
    Some(match step.effect.restarts {
        _ if step.action == StepAction::Rollback => "a rollback does not use a canary".to_owned(),
        _ if service.mode.is_job() => "an update runs a job again instead of replacing tasks".to_owned(),
        _ if step.expects.workload != Workload::Server => "the service's tasks are meant to exit".to_owned(),
        _ if step.rewrite().is_some_and(|rewrite| rewrite.replaces != Replaced::ForTemplate) => {
            "the update does not change what the tasks run".to_owned()
        }
        _ if Database::of(service).is_some() => {
            "two versions of a database must not run side by side for long".to_owned()
        }
        _ if step.image().is_some_and(|image| image.no_way_back == Some(NoWayBack::Data)) => {
            "the first new task changes the data, so a canary could not be rolled back".to_owned()
        }
        restarts if restarts <= tasks => {
            format!(
                "the update replaces only {restarts} {}, so a canary would be the whole update",
                plural(usize::from(restarts != 1) + 1, "task")
            )
        }
        _ => return None,
    })
}

pub fn label_findings(
    service: &Service,
    severity: Severity,
    is_chosen: fn(&LabelMistake) -> bool,
) -> impl Iterator<Item = Finding> {
    mistakes(service).into_iter().filter(is_chosen).map(move |LabelMistake { problem, holds_updates, .. }| {
        let effect = if holds_updates { ", so a refresh skips the service" } else { "" };
        about(service, severity, Code::LabelIgnored, format!("{}{effect}", problem.why)).hint(problem.hint)
    })
}

/// Returns a finding for each label that should protect changes to the service, but has no effect because of a mistake.
pub(crate) fn ignored_labels(service: &Service, severity: Severity) -> impl Iterator<Item = Finding> {
    label_findings(service, severity, |mistake| mistake.warns_in_plans)
}

pub(crate) fn add_precautions(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let options = &input.options.care;
    let tasks = options.canary.or(options.canary_for.map(|_| 1));
    let asked = tasks.map(|tasks| Canary { tasks, release_after: options.canary_for });
    let mut refusals = Vec::new();
    for step in draft.steps.iter_mut().filter(|step| step.action.is_active() && step.image().is_some()) {
        let Some(present) = input.service(step) else { continue };
        let subject = draft.projected.get(&present.id).unwrap_or(present);
        // If the step writes a new spec, use that spec's labels, ports and networks.
        let service = if step.rewrite().is_some() { subject } else { present };
        // A mistake in a label must not hold up a rollback.
        let severity = if input.is_rollback() { Severity::Info } else { Severity::Warning };
        draft.findings.extend(ignored_labels(service, severity));
        let pull = pull(input, step, service).unwrap_or_default();
        let probe = probe(input, step, service, &mut draft.findings);
        let health_check = has_health_check(input, step, subject);
        let mut canary = asked.or(probe.as_ref().map(|_| Canary { tasks: 1, release_after: Some(0) }));
        if let Some(why) = canary.and_then(|canary| forbids_canary(step, service, canary.tasks)) {
            canary = None;
            if asked.is_some() && step.settles() {
                refusals.push(about(present, Severity::Error, Code::NoCanary, why));
            }
        }

        if let Some(image) = step.image_mut() {
            // Docker's automatic rollback would return to the spec with the canary's hold, so it is turned off during a
            // canary.
            image.engine_rolls_back &= canary.is_none();
            image.health_check = health_check;
        }
        step.add_gates(pull.map(PlannedGate::Pull));
        step.add_gates(probe.map(PlannedGate::Probe));
        step.add_gates(canary.map(PlannedGate::Canary));
    }
    let has_canary = draft.steps.iter().any(|step| step.canary().is_some());
    let (severity, hint) = if has_canary {
        (Severity::Warning, "this service is updated without a canary")
    } else {
        (Severity::Error, "plan without a canary")
    };
    draft.findings.extend(refusals.into_iter().map(|finding| Finding { severity, ..finding }.hint(hint)));
}

/// Decides on which nodes to pull the new image before the step starts. Returns `None` if the step does not call for
/// such a pull. An error means that a pull is called for but has to be skipped, and explains why.
pub(crate) fn pull(input: &Inputs<'_>, step: &Step, service: &Service) -> Result<Option<Pull>, &'static str> {
    let Some(image) = step.image() else { return Ok(None) };
    let chosen = input.options.care.pull_first;
    let by_default = !input.is_rollback() && Database::server(service).is_some() && !image.keeps_image();
    if step.effect.restarts == 0 || !chosen.unwrap_or(by_default) {
        return Ok(None);
    }
    if input.is_rollback() {
        return Err("a rollback does not wait for a pull");
    }
    let is_served = |text: &str| input.facts.image(text).known().is_some();
    let target = &image.to.image;
    if chosen.is_none() && !is_served(target) && !target.split('@').next().is_some_and(is_served) {
        return Err("you cannot pull it, and pinnace cannot read the service's registry credentials");
    }
    let editable_fields = crate::history::redone(&service.editable_fields, &image.edits, target);
    let runs_it = |node: &NodeId| {
        let mut tasks = input.world.tasks(&service.id).iter();
        image.to.digest.is_some()
            && tasks.any(|task| {
                task.state == TaskState::Running && task.image == *target && task.node.as_ref() == Some(node)
            })
    };
    let nodes = candidates(service, input.world.nodes.values()).into_iter();
    let nodes = nodes.filter(|node| node.takes_tasks() && admits(&editable_fields, node) && !runs_it(&node.id));
    Ok(Some(Pull { nodes: nodes.map(|node| node.id.clone()).collect(), is_required: chosen.is_some() }))
}

/// Returns the step's probe, from `--probe` or else from the service's `pinnace.probe` label. Adds a finding if the
/// probe cannot be run. A rollback ignores the label, so that the label cannot hold it up.
pub(crate) fn probe(input: &Inputs<'_>, step: &Step, service: &Service, findings: &mut Vec<Finding>) -> Option<Probe> {
    let chosen = input.options.care.probe.as_deref();
    let text = if input.is_rollback() { chosen } else { chosen.or(service.safety_label(PROBE_LABEL)) }?;
    let (why, hint) = match Probe::read(text) {
        Ok(None) => return None,
        Ok(_) if service.mode.is_job() || step.expects.workload != Workload::Server => return None,
        Ok(_) if step.effect.restarts + step.effect.starts == 0 && !step.only_watches() => return None,
        Ok(Some(probe)) if chosen.is_some() && probe.masked() != probe => (
            format!("{probe} contains a secret, which the journal would store"),
            "put the URL in the service's label `pinnace.probe` instead",
        ),
        Ok(Some(probe)) if probe.host_port(service).is_some() || !service.names.networks.is_empty() => {
            // The secrets in a label stay in the label, where the gate reads them again.
            let probe = probe.masked();
            return Some(Probe { published: probe.host_port(service).and_then(|port| port.published), ..probe });
        }
        Ok(Some(probe)) => (
            format!(
                "{probe} cannot be reached: the service has no network, and does not publish that port in host mode"
            ),
            "attach the service to a network, or use `--probe off`",
        ),
        Err(why) => (format!("`{PROBE_LABEL}`: {why}"), "fix the label, or use `--probe`"),
    };
    let severity = if chosen.is_some() { Severity::Error } else { Severity::Warning };
    findings.push(Finding::new(severity, Code::NoProbe, step.member.clone(), why).hint(hint).on([step.name.clone()]));
    None
}

/// Returns whether the step's new tasks have a health check, from either the spec or the image. `None` if that is not
/// known.
pub(crate) fn has_health_check(input: &Inputs<'_>, step: &Step, service: &Service) -> Option<bool> {
    if service.health_check != HealthCheck::Inherited {
        return Some(service.health_check != HealthCheck::Disabled);
    }
    let info = input.facts.image_info(&new_build(step, service)?).known()?;
    Some(info.config.health.first().is_some_and(|kind| kind != "NONE"))
}

/// Returns a reference by digest to the image that the service has after the step. `None` if the digest is unknown.
pub(super) fn new_build(step: &Step, service: &Service) -> Option<String> {
    let to = step.image().map_or_else(|| SpecImage::new(service.image()), |image| image.to.clone());
    Some(ImageRef::parse(&to.image).ok()?.by_digest(&to.digest?))
}
