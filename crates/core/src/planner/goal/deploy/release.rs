//! What the restore of a release leaves as it is, and what it lacks. Its steps are those of any deploy.

use crate::finding::{Code, Finding, Severity};
use crate::journal::{Release, SpecOutline};
use crate::plan::{LostResource, Pace, PaceChoice, Proposal, ProposedRelease, Resource, Rotation, TaskImpact};
use crate::planner::check::data_step;
use crate::planner::check::image_check_input::ImageCheckReason;
use crate::planner::{Draft, Inputs, about};
use crate::reference::{ImageRef, short};
use crate::swarm::{GroupKind, STACK, Service};
use crate::text::{clean, join_names, quoted};
use crate::timeline::Workload;

/// The most services or runs that a finding names.
const NAMED: usize = 10;

/// Adds the findings about a restore, and returns the services of the release that it leaves out.
pub(super) fn explain(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    proposal: &Proposal,
    restored: &ProposedRelease,
) -> Vec<String> {
    draft.findings.extend(restored.lost.iter().filter_map(|lost| lost_resource(input, lost)));
    for proposed in &proposal.services {
        let service = &proposed.after;
        draft.findings.extend(newer_data(input, service));
        let host = ImageRef::parse(service.image()).map(|image| image.host).unwrap_or_default();
        if restored.without_login.contains(&service.name) {
            let message = format!("its image needs a login for {host}, which no release keeps");
            let hint = format!("run `docker login {}`", quoted(&host));
            draft.findings.push(about(service, Severity::Error, Code::PartMissing, message).hint(hint));
        } else if proposed.has_login {
            let message = format!("no release keeps a login, so it gets yours for {host}");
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
                Workload::Job => "left out: a job is neither run nor created again",
                _ => "left out: it was not seen working in this release",
            };
            draft.findings.push(Finding::new(Severity::Info, Code::LeftOut, clean(short_name), message));
            left_out.push(name.clone());
        }
    }
    let newer = input.members_in(scope).filter(|service| release.service(&service.name).is_none());
    let newer: Vec<&String> = newer.map(|service| &service.name).collect();
    if !newer.is_empty() && !restored.choice.prune {
        let message = format!("services that the release does not have stay: {}", join_names(&newer, NAMED));
        let hint = format!(
            "`pinnace rollback {} --release {} --prune` removes them",
            quoted(&input.group.to_string()),
            release.number
        );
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

/// Returns the pace of a server, which is that of any rollback. A canary's hold and release have policies of their own.
pub(super) fn pace(input: &Inputs<'_>, service: &Service, after: &Service, effect: TaskImpact) -> Option<Pace> {
    let care = &input.options.care;
    if effect.restarts == 0 || care.canary.or(care.canary_for).is_some() {
        return None;
    }
    Some(Pace::toward(service, after.policy.orders(), PaceChoice::default())?.with_means(after, || false))
}

/// Holds a database that comes back against the last version that ran: its volume has outlived the service.
fn newer_data(input: &Inputs<'_>, service: &Service) -> Option<Finding> {
    let is_removed = !input.world.services.contains_key(&service.id);
    let (_, last) = input.world.releases(input.group).worked(&service.name).next().filter(|_| is_removed)?;
    let removed = Service { places: last.places.clone(), ..service.clone() };
    let image = ImageRef::parse(service.image()).ok()?;
    let case = input.image_case(&removed, &image, ImageCheckReason::Back);
    Some(data_step::check(&case, &removed)?.about(&[service], input.world))
}

/// Names the jobs with their images, from later releases and from the tasks that Docker still has.
fn jobs_since(input: &Inputs<'_>, draft: &mut Draft<'_>, release: &Release) -> Vec<String> {
    let mut runs = Vec::new();
    for later in input.world.releases(input.group).kept.iter().filter(|later| later.number > release.number) {
        for job in later.services.iter().filter(|service| service.workload == Workload::Job) {
            if release.standing_of(&job.spec).is_none() {
                runs.push((later.stored, format!("{} {}", job.spec.name, short(&job.spec.places.image))));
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
    // Without it, the next deploy of the stack would not take a network for its own.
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
        (Resource::Network, true) => return None,
        (_, true) => {
            (Severity::Warning, "was created again since", "make sure that its content fits this release".to_owned())
        }
        (Resource::Network, false) => (
            Severity::Error,
            "was removed",
            format!("create it again: `docker network create --driver overlay{label} {name}`"),
        ),
        (_, false) => {
            (Severity::Error, "was removed", format!("create it again: `docker {word} create{label} {name} FILE`"))
        }
    };
    let finding =
        Finding::new(severity, Code::PartMissing, clean(&lost.service), clean(&format!("its {word} {name} {what}")));
    Some(finding.hint(clean(&hint)).on([lost.service.clone()]))
}
