//! Plans the steps for a *proposal*, which describes what a stack file, a release or a hotfix would make of a group.
//! Start at `deploy`.
//!
//! The engine crate (`docker::proposed`) captures the writes of the user's own `docker stack deploy` and compares them
//! with the swarm. The values stay in the client's memory, and the planner only gets names and hashes.
//!
//! A changed service gets an ordinary image step with a `Rewrite`, so that checks, gates and evidence need no second
//! kind of step. The step's `Expectation` names the service's workload and the services that it needs. An unchanged
//! service that has to work gets a step that only watches (`unchanged`), and so does a site that has to respond
//! (`sites`).
//!
//! The other modules:
//!
//! - `jobs` handles jobs and periodic services.
//! - `logins` sends registry credentials.
//! - `resources` creates networks, secrets and configs.
//! - `tasks` and `side_effects` predict the effects of a new spec.
//! - `release` adds the findings for restoring a release.
//! - `removal` says what the removal of a stack or a service takes with it.
//! - `undo` helps to roll a deploy back.

mod jobs;
mod logins;
mod release;
mod removal;
mod resources;
mod side_effects;
mod sites;
mod tasks;
mod unchanged;
pub(super) mod undo;

use std::collections::BTreeMap;

use super::{image_step, service_step};
use crate::finding::{Code, Finding, Severity};
use crate::history::{has_own_trouble, is_failing, revisions, unread};
use crate::pins::{self, PinScope};
use crate::plan::{
    CredentialOrigin, DeploySource, ImageStep, Note, ObjectStep, PlannedGate, Proposal, ProposedService, Replaced,
    ReplicaTarget, Replicas, Rewrite, ServiceFate, Step, StepAction, StepKind, TaskImpact,
};
use crate::planner::check::{planned_update, replicas};
use crate::planner::goal::deploy::tasks::{effect_of, wanted_tasks};
use crate::planner::goal::image::{credentials, rebuilt};
use crate::planner::goal::pins::following_pin;
use crate::planner::goal::scale::scale;
use crate::planner::object_steps::object_step;
use crate::planner::order::precautions::probe;
use crate::planner::{Draft, Inputs, NAMED, about, ignored_labels, label_findings};
use crate::swarm::label_mistakes::LabelMistake;
use crate::swarm::{EditableFields, FailureAction, GroupKey, MOUNTS, Service, ServiceMode, member_of};
use crate::text::command::Command;
use crate::text::{clean, join_names, quoted};
use crate::timeline::{RunVerdict, Workload};

pub(crate) fn deploy(input: &Inputs<'_>, draft: &mut Draft<'_>, proposal: &Proposal) {
    resources::add(input, draft, proposal);
    let is_first = input.members().next().is_none();
    let mut source = DeploySource {
        files: proposal.files.clone(),
        is_first,
        rotates: proposal.rotates.clone(),
        ..DeploySource::default()
    };
    let mut numbers = BTreeMap::new();
    let mut workloads = BTreeMap::new();
    if input.deploys_file() {
        draft.wants.extend(unread(input.history, input.history.newest_first()));
    }
    if let Some(restored) = &proposal.release {
        source.release = Some(restored.choice.number);
        source.without.clone_from(&restored.choice.without);
        source.skipped = release::explain(input, draft, proposal, restored);
    }
    for proposed in &proposal.services {
        let name = &proposed.after.name;
        if !proposed.depends_on.is_empty() {
            source.depends_on.insert(name.clone(), proposed.depends_on.clone());
        }
        if !proposed.dropped.is_empty() {
            source.dropped.insert(name.clone(), proposed.dropped.clone());
        }
        if input.options.left_out.contains(name) {
            continue;
        }
        if input.deploys_file() {
            // These labels only concern a refresh, so they do not stop a deploy.
            let only_holds = |mistake: &LabelMistake| mistake.holds_updates && !mistake.warns_in_plans;
            draft.findings.extend(label_findings(&proposed.after, Severity::Info, only_holds));
        }
        if proposed.is_build_held {
            let message = "keeps its build, although its tag has moved, because it has the label `pinnace.update=hold`";
            let hint = "to deploy the new build, remove the label, or write the new version into the file";
            draft.findings.push(about(&proposed.after, Severity::Info, Code::NotUpdated, message).hint(hint));
        }
        let workload = jobs::workload(input, draft, &proposed.after);
        workloads.insert(name, workload);
        // The job may have looked like a long-running service when the release was stored.
        if workload == Workload::Job && input.restores_release() {
            source.skipped.push(name.clone());
            continue;
        }
        if let ServiceFate::Created(spec) = &proposed.fate {
            create(input, draft, &proposed.after, spec, workload);
            continue;
        }
        let Some(service) = proposed_for(input, draft, proposed) else { continue };
        match &proposed.fate {
            ServiceFate::Changed { .. } if workload == Workload::Job && jobs::is_outdated(input, service, proposed) => {
                jobs::leave_alone(input, draft, service);
                source.skipped.push(name.clone());
            }
            ServiceFate::Changed { rewrite, .. } => match rewrite.replicas().filter(|_| rewrite.changes.len() == 1) {
                Some(count) => {
                    numbers.insert(name.clone(), ReplicaTarget::Count(count.to));
                    logins::send(input, draft, service, proposed);
                }
                None => push_rewrite(input, draft, service, proposed, rewrite, workload),
            },
            _ if workload == Workload::Job && jobs::is_due_again(input, service) => {
                jobs::run_again(input, draft, service, proposed);
            }
            _ => {
                source.unchanged.push(name.clone());
                // A change that only sends registry credentials is meant to fix the failing service.
                let is_fix =
                    if input.deploys_file() { logins::repairs(input, service, proposed) } else { proposed.has_login };
                if !is_fix && unchanged::watch_or_report(input, draft, service, workload) {
                    source.failing.push(name.clone());
                }
                logins::send(input, draft, service, proposed);
            }
        }
    }
    scale(input, draft, &numbers);
    for step in draft.steps.iter_mut().filter(|step| step.changes_service() || step.only_watches()) {
        step.expects.workload = workloads.get(&step.name).copied().unwrap_or_default();
        step.add_notes(jobs::run_note(input, step));
    }
    draft.steps.sort_by_cached_key(|step| (step.stage(), step.name.clone()));
    if let Some(restored) = &proposal.release {
        release::finish_steps(input, draft, restored);
    }
    for name in &input.options.left_out {
        draft.findings.push(Finding::new(Severity::Info, Code::LeftOut, clean(name), "left out by `--skip`"));
        source.skipped.push(name.clone());
    }
    for service in removed(input, proposal) {
        let has_releases = input.world.keeps_releases() || input.world.starts_releases();
        let way_back = if has_releases { "only a release can restore it" } else { "no rollback can restore it" };
        let message = format!("not in {}, so the service and its logs are removed; {way_back}", input.source());
        let hint = "leave out `--prune` to keep it";
        let warning = about(service, Severity::Warning, Code::ServiceRemoval, message).hint(hint);
        draft.findings.extend(proposal.removal.is_none().then_some(warning));
        let ends = input.world.health(&service.id).map_or(0, |health| health.running);
        let removal = ObjectStep::RemoveService { service: service.id.clone(), makes_way_for: None };
        let mut step = object_step(service, removal, TaskImpact { ends, ..TaskImpact::default() });
        step.expects.workload = jobs::workload(input, draft, service);
        step.hosts = input.world.hosts(service).join(",");
        draft.steps.push(step);
    }
    if let Some(proposed) = &proposal.removal {
        source.removal = Some(removal::explain(input, draft, &Vec::from_iter(removed(input, proposal)), proposed));
        pin_file_images(input, draft, proposal);
    }
    draft.findings.extend(not_in_file(input, proposal));
    sites::add(draft, &proposal.sites);
    if proposal.sends_logins && proposal.services.iter().all(|service| !service.has_login) {
        let message = "you are not logged in to this file's registries, so unchanged services get no credentials";
        draft.findings.push(input.finding(Severity::Info, Code::LoginSent, message));
    }
    if draft.steps.iter().any(Step::changes_service) {
        source.failing.clear();
    }
    draft.source = Some(source);
    if proposal.pins_image {
        pin_hotfix_image(input, draft);
    }
    if input.deploys_file() {
        pin_file_images(input, draft, proposal);
        let results = draft.proposed(input).map(|proposed| &proposed.after);
        draft.claimed_ports = results.map(|after| (after.name.clone(), after.port_claims())).collect();
    }
}

/// Names the services of the stack that the file does not have, and that the deploy leaves running.
fn not_in_file(input: &Inputs<'_>, proposal: &Proposal) -> Option<Finding> {
    let left = input.members_not_proposed().filter(|service| !proposal.removed.contains(&service.id));
    let names: Vec<&String> = left.map(|service| &service.name).collect();
    if names.is_empty() || !input.deploys_file() || input.restores_release() {
        return None;
    }
    let message = format!("services that are not in the file keep running: {}", join_names(&names, NAMED));
    Some(input.finding(Severity::Info, Code::NotInFile, clean(&message)).hint("`--prune` removes them"))
}

fn removed<'a>(input: &Inputs<'a>, proposal: &Proposal) -> impl Iterator<Item = &'a Service> {
    let services = proposal.removed.iter().filter_map(|id| input.world.services.get(id));
    services.filter(|service| !input.options.left_out.contains(&service.name))
}

/// Returns the existing service that `proposed` updates. If the update is impossible, for example because it changes
/// the service's mode, adds an error and returns `None`.
fn proposed_for<'a>(input: &Inputs<'a>, draft: &mut Draft<'_>, proposed: &ProposedService) -> Option<&'a Service> {
    let after = &proposed.after;
    let before = if let ServiceFate::Changed { before, .. } = &proposed.fate { before } else { after };
    let rename = if input.restores_release() { "" } else { "rename the service in the file, or " };
    let (why, hint) = match input.world.services.get(&after.id) {
        _ if GroupKey::of(before) != *input.group => {
            ("a service of this name exists outside the stack", format!("{rename}remove the existing service"))
        }
        _ if std::mem::discriminant(&before.mode) != std::mem::discriminant(&after.mode) => (
            "Docker cannot change the mode of an existing service",
            format!("{rename}remove the existing service first: `docker service rm {}`", quoted(&after.name)),
        ),
        Some(service) if after.is_held() && input.world.has_leftover_hold(service) => (
            "the service is still held by an earlier canary, so only its first tasks would be updated",
            format!("end the canary first: {}", Command::rollback(&after.name)),
        ),
        Some(service)
            if service.has_scheduler()
                || (&service.rest, &service.editable_fields) == (&before.rest, &before.editable_fields) =>
        {
            return Some(service);
        }
        _ => ("another tool has changed the service in the meantime", "run the command again".to_owned()),
    };
    draft.findings.push(Finding::new(Severity::Error, Code::EngineRefuses, member_of(after), why).hint(hint));
    None
}

fn push_rewrite(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    proposed: &ProposedService,
    rewrite: &Rewrite,
    workload: Workload,
) {
    let (world, after) = (input.world, &proposed.after);
    draft.want_history(input, service);
    let origin_worked = match revisions(world, service).first() {
        Some(present) if present.verdict == RunVerdict::Ran => present.is_proven.then_some(true),
        Some(present) if is_failing(world, service, present) => Some(false),
        _ => None,
    };
    let mut effect = effect_of(input, service, after, rewrite.replaces);
    let has_login =
        proposed.has_login && (effect.restarts + effect.starts > 0 || logins::side_effect(input, service).is_none());
    if has_login && rewrite.replaces != Replaced::ForTemplate {
        effect = logins::add_restarts(input, service, proposed, effect);
    }
    let mut image = ImageStep {
        engine_rolls_back: after.policy.on_failure == FailureAction::Rollback,
        credentials: match (input.deploys_file(), has_login) {
            (true, true) => CredentialOrigin::Operator,
            (true, false) if !input.restores_release() => CredentialOrigin::Stored,
            _ => credentials(input, draft, service, after.image()),
        },
        rewrite: Some(Box::new(Rewrite { origin_worked, ..rewrite.clone() })),
        ..image_step(input, service, &EditableFields { update: None, ..after.editable_fields.clone() })
    };
    image.track_record.is_job = workload == Workload::Job;
    let mounts = || rewrite.changes.iter().filter(|change| change.key.path == MOUNTS);
    if let Some(Replicas { from, to }) = rewrite.replicas() {
        check_replicas(input, draft, after, from, to);
    } else if let (Some(_), ServiceMode::Replicated(count)) = (mounts().next(), &after.mode) {
        check_replicas(input, draft, after, *count, *count);
    }
    let mut result = after.clone();
    image.undoes_rollback = input.restores_release() && release::undoes_rollback(input, service, proposed);
    if input.restores_release() && workload == Workload::Server {
        image.pace = release::pace(input, service, after, effect);
    }
    if let Some(pace) = image.pace {
        result.policy = pace.policy(&after.policy);
        image.engine_rolls_back = false;
    }
    draft.projected.insert(service.id.clone(), result);
    draft.targets.insert(service.id.clone(), after.editable_fields.clone());
    let mut step = Step { effect, ..service_step(world, service, StepAction::Update, StepKind::Image(image)) };
    step.expects.was_failing = input.deploys_file()
        && workload == Workload::Server
        && has_own_trouble(world, service)
        && !unchanged::is_on_trial(input, service);
    step.expects.has_served = workload == Workload::Server && jobs::has_served(input, service, after);
    step.add_notes(side_effects::notes(input, draft, service, after, rewrite));
    draft.steps.push(step);
    if let Some(image) = &proposed.rebuilt {
        rebuilt::mark_last_step(input, draft, image);
    }
}

fn check_replicas(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, from: u64, to: u64) {
    let world = input.world;
    let mut findings = replicas::check(input.group, service, from, to, world);
    // A stack file that has both replicas and a mount is assumed to combine them on purpose.
    for finding in findings.iter_mut().filter(|finding| input.deploys_file() && finding.is(Code::SharedStorage)) {
        finding.severity = Severity::Info;
    }
    draft.findings.extend(findings);
    if to > from {
        let (_, warning) = replicas::place(service, to - from, world, &mut world.loads());
        draft.findings.extend(warning.map(|warning| warning.about(&[service], world)));
    }
}

fn create(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, spec: &str, workload: Workload) {
    let starts = wanted_tasks(input, service);
    let creation = ObjectStep::CreateService { image: service.image().to_owned(), spec: spec.to_owned() };
    let mut step = object_step(service, creation, TaskImpact { starts, ..TaskImpact::default() });
    step.expects.workload = workload;
    let probe = probe(input, &step, service, &mut draft.findings);
    step.add_gates(probe.map(PlannedGate::Probe));
    draft.findings.extend(jobs::warn_if_maybe_job(service));
    if input.members().next().is_none() || input.restores_release() || workload == Workload::Job {
        step.note(Note::CreatedStays);
    } else {
        step.note(Note::CreatedStops { is_global: service.mode == ServiceMode::Global });
    }
    draft.findings.extend(ignored_labels(service, Severity::Warning));
    // Only 0 replicas means that no task is wanted. A global service that fits no node starts no task either, but not
    // on purpose.
    let wants_tasks = service.mode != ServiceMode::Replicated(0);
    if let Some(nowhere) = planned_update::unplaceable(service, None, &input.world.nodes).filter(|_| wants_tasks) {
        draft.findings.push(Finding { severity: Severity::Warning, ..nowhere.about(&[service], input.world) });
    } else if let ServiceMode::Replicated(count) = service.mode {
        check_replicas(input, draft, service, 0, count);
    }
    draft.steps.push(step);
}

fn pin_hotfix_image(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let services = draft.proposed(input).map(|proposed| &proposed.after);
    let edits = services.map(|after| (input.own_key(&input.pins, after), Some(after.image()))).collect();
    pins::edit_as_read(draft.pins_after.get_or_insert_default(), &input.pins, edits);
}

/// Updates the existing pins to the stack file's images, and drops the pins of removed services. An unpinned service
/// stays unpinned.
fn pin_file_images(input: &Inputs<'_>, draft: &mut Draft<'_>, proposal: &Proposal) {
    let doc = &input.pins;
    let mut edits: Vec<_> = draft
        .proposed(input)
        .filter_map(|proposed| following_pin(input, doc, &proposed.after, proposed.named_image()))
        .collect();
    for service in removed(input, proposal) {
        let keys = [member_of(service), service.name.clone()].map(PinScope::Service);
        edits.extend(keys.into_iter().filter(|key| doc.pins.contains_key(key)).map(|key| (key, None)));
    }
    if let Some(text) = &mut draft.pins_after {
        pins::edit_as_read(text, doc, edits);
    }
}
