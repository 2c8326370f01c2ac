//! Reports what the restore of a release leaves unchanged or cannot bring back. The steps themselves are planned like
//! those of any deploy.

use crate::finding::{Code, Finding, Severity};
use crate::history::{self, CandidateSource, RollbackTarget, returned};
use crate::image::registry::FactQuery;
use crate::journal::{Release, SpecOutline};
use crate::plan::{
    LostResource, Pace, PaceChoice, Proposal, ProposedRelease, ProposedService, Resource, Rotation, ServiceFate,
    TaskImpact,
};
use crate::planner::check::image_check_input::ImageCheckReason;
use crate::planner::check::{data_step, old_passwords};
use crate::planner::goal::releases::release_age;
use crate::planner::{Draft, Inputs, about};
use crate::reference::{ImageRef, short};
use crate::swarm::{GroupKind, STACK, Service};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::{clean, join_names, quoted};
use crate::timeline::Workload;

/// The maximum number of services or job runs that one finding lists by name.
const NAMED: usize = 10;

/// Adds the findings for a plan that restores a release (a stored snapshot of a group's specs), such as a secret that
/// no longer exists. Returns the names of the release's services that are not restored.
pub(super) fn explain(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    proposal: &Proposal,
    restored: &ProposedRelease,
) -> Vec<String> {
    draft.findings.extend(restored.lost.iter().filter_map(|lost| lost_resource(input, lost)));
    for name in &restored.unknown_parts {
        let finding = Finding::new(
            Severity::Error,
            Code::PartMissing,
            clean(name),
            "this plan restores no setting with that name",
        );
        draft.findings.push(finding.hint("use a name that the plan lists, such as an environment variable"));
    }
    for name in &restored.moved_networks {
        let message = "the network gets a new subnet, because another network now uses its addresses";
        draft.findings.push(Finding::new(Severity::Info, Code::PartMissing, clean(name), message));
    }
    for proposed in &proposal.services {
        let service = &proposed.after;
        if proposed.fate != ServiceFate::Unchanged {
            if input.world.state(&service.id).is_trouble() && !input.world.knows_service_events() {
                // Docker's events show whether a deploy since the release has worked.
                draft.wants.insert(FactQuery::EngineEvents);
            }
            draft.findings.extend(doubts(input, proposed, restored.choice.number));
        }
        draft.findings.extend(newer_data(input, service));
        let host = ImageRef::parse(service.image()).map_or_default(|image| image.host);
        if restored.without_login.contains(&service.name) {
            let message =
                format!("the image needs registry credentials for {host}, and releases do not store credentials");
            let hint = format!("run {}", Command::Login(host.clone()));
            draft.findings.push(about(service, Severity::Error, Code::PartMissing, message).hint(hint));
        } else if proposed.has_login {
            let message = format!("releases do not store registry credentials, so the service gets yours for {host}");
            draft.findings.push(about(service, Severity::Info, Code::PartMissing, message));
        }
    }
    let scope = &restored.choice.scope;
    let Some(release) = input.world.releases(input.group).find(restored.choice.number) else { return Vec::new() };
    let mut left_out = Vec::new();
    for service in release.services.iter().filter(|service| !service.is_restored()) {
        let SpecOutline { name, short_name, .. } = &service.spec;
        if scope.names(short_name, name) {
            let message = match service.workload {
                Workload::Job => "left out: a restore does not run or recreate jobs",
                _ => "left out: the service was never seen working in this release",
            };
            draft.findings.push(Finding::new(Severity::Info, Code::LeftOut, clean(short_name), message));
            left_out.push(name.clone());
        }
    }
    let newer = input.members_in(scope).filter(|service| release.service(&service.name).is_none());
    let newer: Vec<&String> = newer.map(|service| &service.name).collect();
    if !newer.is_empty() && !restored.choice.prune {
        let message = format!("services that are not in the release keep running: {}", join_names(&newer, NAMED));
        let hint = Command::Rollback(input.group.to_string(), vec![Flag::Release(release.number), Flag::Prune])
            + " removes them";
        draft.findings.push(input.finding(Severity::Info, Code::LeftOut, message).hint(hint));
    }
    let jobs = jobs_since(input, draft, release);
    if !jobs.is_empty() {
        let message = format!("jobs have run since this release, and are not undone: {}", join_names(&jobs, NAMED));
        let hint = "if they are migrations, make sure that the release works with the current schema";
        draft.findings.push(input.finding(Severity::Info, Code::MigratedSince, clean(&message)).hint(hint));
    }
    left_out
}

/// Warns if the spec stored in release `number` may no longer work, because a password has changed since then, or
/// because the service later went into a crash loop with that spec.
fn doubts(input: &Inputs<'_>, proposed: &ProposedService, number: u64) -> Vec<Finding> {
    let service = &proposed.after;
    let releases = input.world.releases(input.group);
    let present = releases.present(&service.name).map_or_default(|spec| spec.content.all_parts());
    let now = input.world.services.get(&service.id);
    let revisions = now.map_or_default(|now| history::revisions(input.world, now));
    let way =
        revisions.iter().find(|revision| revision.source == CandidateSource::Release(number)).map(RollbackTarget::from);
    let target = proposed.content.all_parts();
    let mut found =
        Vec::from_iter(old_passwords::check(input, now.unwrap_or(service), way.as_ref(), &present, &target));
    if releases
        .find(number)
        .and_then(|release| release.service(&service.name))
        .is_some_and(|stored| stored.crashed_later)
    {
        let message = format!("the service was in a crash loop with release {number}");
        let hint = Command::Releases(Some(input.group.to_string())).lists("the other releases");
        found.push(about(service, Severity::Warning, Code::FailedHere, message).hint(hint));
    }
    found
}

/// Completes the steps that restore a stored release. Each step that changes a service gets a note with the release's
/// age. Networks that need a new subnet are created last among the networks, so that they cannot take a subnet that
/// another network is about to get back.
///
/// If another stack takes one of the release's subnets after the restore is planned but before it begins, the tasks
/// never start. The operator then has to remove the restored stack, and restore the release again.
pub(super) fn finish_steps(input: &Inputs<'_>, draft: &mut Draft<'_>, restored: &ProposedRelease) {
    draft
        .steps
        .sort_by_key(|step| (step.stage(), step.object().is_some() && restored.moved_networks.contains(&step.name)));
    if let Some(age) = release_age(input, restored.choice.number) {
        for step in draft.steps.iter_mut().filter(|step| step.changes_service()) {
            step.note(age.clone());
        }
    }
}

/// True if the release brings back an image or settings that an earlier rollback removed from the service.
pub(super) fn undoes_rollback(input: &Inputs<'_>, service: &Service, proposed: &ProposedService) -> bool {
    let Inputs { world, group, .. } = *input;
    let image = proposed.after.image();
    (image != service.image() && history::undoes_rollback(world, service, image))
        || returned::brought_back(world, group, service, image, &proposed.content).is_some()
}

/// Returns how fast a long-running service's tasks are replaced when a stored release is restored. The pace is that of
/// any other rollback. Returns `None` if no task restarts, or with a canary, which has its own update policies.
pub(super) fn pace(input: &Inputs<'_>, service: &Service, after: &Service, effect: TaskImpact) -> Option<Pace> {
    let care = &input.options.care;
    if effect.restarts == 0 || care.canary.or(care.canary_for).is_some() {
        return None;
    }
    let choice = PaceChoice::for_restore(input.options.replacing, input.options.rollback.all_at_once);
    Some(Pace::toward(service, after.policy.orders(), choice)?.with_means(after, || false))
}

/// Checks the image of a removed database against the last version that ran. The database's volume has outlived the
/// service, and may hold data in a newer format.
fn newer_data(input: &Inputs<'_>, service: &Service) -> Option<Finding> {
    let is_removed = !input.world.services.contains_key(&service.id);
    let (_, last) = input.world.releases(input.group).passed(&service.name).next().filter(|_| is_removed)?;
    let removed = Service { editable_fields: last.spec.editable_fields.clone(), ..service.clone() };
    let image = ImageRef::parse(service.image()).ok()?;
    let case = input.image_case(&removed, &image, ImageCheckReason::Back);
    Some(data_step::check(&case, &removed)?.about(&[service], input.world))
}

/// Lists the jobs that have run since `release`, each with its image. The runs are found in later releases and in
/// Docker's task history.
fn jobs_since(input: &Inputs<'_>, draft: &mut Draft<'_>, release: &Release) -> Vec<String> {
    let mut runs = Vec::new();
    for later in input.world.releases(input.group).kept.iter().filter(|later| later.number > release.number) {
        for job in later.services.iter().filter(|service| service.workload == Workload::Job) {
            if release.standing_of(&job.spec).is_none() {
                runs.push((later.stored, format!("{} {}", job.spec.name, short(&job.spec.editable_fields.image))));
            }
        }
    }
    for service in input.members() {
        if super::jobs::workload(input, draft, service) == Workload::Job {
            let tasks = input.world.tasks(&service.id).iter();
            let since = tasks.filter(|task| task.created > release.stored && task.had_its_image());
            runs.extend(since.map(|task| (task.created, format!("{} {}", service.name, short(&task.image)))));
        }
    }
    runs.sort();
    let mut seen = std::collections::BTreeSet::new();
    runs.into_iter().map(|(_, run)| run).filter(|run| seen.insert(run.clone())).collect()
}

fn lost_resource(input: &Inputs<'_>, lost: &LostResource) -> Option<Finding> {
    let word = lost.resource.word();
    let name = quoted(&lost.name);
    // Without the stack label, the next deploy would not recognize the network as part of the stack.
    let mut label = match input.group.kind {
        GroupKind::Stack if lost.name.starts_with(&format!("{}_", input.group.name)) => {
            format!(" --label {}", quoted(&format!("{STACK}={}", input.group.name)))
        }
        _ => String::new(),
    };
    if let Some((base, _)) = Rotation::split_name(&lost.name).filter(|_| lost.resource != Resource::Network) {
        label = format!("{label} --label {}", quoted(&format!("{}={base}", Rotation::VERSION_OF)));
    }
    let (severity, what, hint) = match (lost.resource, lost.is_replaced) {
        (Resource::Network, true) if lost.lost_protection.is_empty() => return None,
        (Resource::Network, true) => (
            Severity::Warning,
            &*format!("is no longer {}", lost.lost_protection.join(" or ")),
            format!("run `docker network rm {name}` first, and the restore recreates the network as it was"),
        ),
        (_, true) => (
            Severity::Warning,
            "has been recreated since this release",
            "make sure that its content works with this release".to_owned(),
        ),
        (Resource::Network, false) => (
            Severity::Error,
            "was removed",
            format!(
                "recreate the network with its original options, such as `--internal`: `docker network create \
                 --driver overlay{label} {name}`"
            ),
        ),
        (_, false) => {
            (Severity::Error, "was removed", format!("recreate it: `docker {word} create{label} {name} FILE`"))
        }
    };
    let finding =
        Finding::new(severity, Code::PartMissing, clean(&lost.service), clean(&format!("the {word} {name} {what}")));
    Some(finding.hint(clean(&hint)).on([lost.service.clone()]))
}
