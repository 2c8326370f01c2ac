//! Warns about a new major version that nobody asked for, and about an old major version on migrated data. These rules
//! hold for any program. `data_step.rs` has the more exact rules for known products.

use crate::finding::{Code, Finding, Severity};
use crate::history::tag_versions;
use crate::image::registry::FactQuery;
use crate::plan::{Goal, ImageStep};
use crate::planner::check::CheckResult;
use crate::planner::check::data_step::named_product;
use crate::planner::{Draft, Inputs, NAMED, about};
use crate::reference::ImageRef;
use crate::reference::tag::{Version, leading};
use crate::swarm::Service;
use crate::text::{clean, join_names};
use crate::timeline::{RunState, Workload};
use crate::world::exposure::Data;

pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>) -> CheckResult {
    let mut checked = CheckResult::default();
    for step in draft.steps.iter().filter(|step| step.action.is_active() && !step.is_job()) {
        let Some((service, image)) = input.service(step).zip(step.image()) else { continue };
        let Some(change) = VersionChange::of(input, service, image) else { continue };
        if change.new.major() > change.old.major() {
            checked.findings.extend(moved_to_new_major(input, draft.subject(service), &change));
        } else if change.new.major() < change.old.major() && change.old.numbers().len() > 1 {
            // A tag with a single number is more often a pipeline's counter than a major version.
            checked.findings.extend(on_migrated_data(input, service, &change, &mut checked.wants));
        }
    }
    checked
}

/// The versions of the old and the new image of a step.
struct VersionChange {
    /// The new image.
    image: ImageRef,
    /// True if both images have the same tag.
    is_moved_tag: bool,
    old: Version,
    new: Version,
}

impl VersionChange {
    fn of(input: &Inputs<'_>, service: &Service, step: &ImageStep) -> Option<Self> {
        let (from, to) = (ImageRef::parse(&step.from.image).ok()?, ImageRef::parse(&step.to.image).ok()?);
        let is_moved_tag = from.without_digest() == to.without_digest();
        let (old, new) = if is_moved_tag {
            let versions = tag_versions(input.world, input.facts, service, &from, to.digest.as_ref()?)?;
            (leading(&versions.from?)?, leading(&versions.to?)?)
        } else {
            (leading(from.tag.as_ref()?)?, leading(to.tag.as_ref()?)?)
        };
        from.same_repository(&to).then_some(Self { image: to, is_moved_tag, old, new })
    }
}

/// Warns if a deploy or a restart would upgrade a service's data only because the service's tag has moved.
fn moved_to_new_major(input: &Inputs<'_>, service: &Service, change: &VersionChange) -> Option<Finding> {
    let VersionChange { image, is_moved_tag, old, new } = change;
    let has_own_rules = named_product(service, image).is_some_and(|product| product.data_step.is_some());
    let is_on_the_side =
        (input.deploys_file() && !input.restores_release()) || matches!(input.goal, Goal::Redeploy { .. });
    if !is_moved_tag || has_own_rules || !is_on_the_side {
        return None;
    }
    let tag = image.tag_or_latest();
    let message = format!(
        "`{tag}` has moved from {old} to {new}: a new major version may convert the data, and no rollback undoes that"
    );
    let hint = if input.deploys_file() {
        "back up the data first; to keep the current build, add `pinnace.update: hold` to the service's `deploy.labels`"
    } else {
        "back up the data first"
    };
    Data::of(service)
        .is_mounted()
        .then(|| about(service, Severity::Warning, Code::MajorJump, clean(&message)).hint(hint))
}

/// Warns if a working service would return to an older major version, although a job has run since that version did. A
/// failing service gets no warning, because the older version can hardly do worse.
fn on_migrated_data(
    input: &Inputs<'_>,
    service: &Service,
    change: &VersionChange,
    wants: &mut Vec<FactQuery>,
) -> Option<Finding> {
    let (world, VersionChange { image, old, new, .. }) = (input.world, change);
    if world.state(&service.id).is_trouble() || world.logs_errors_since_deploy(&service.id) {
        return None;
    }
    let may_be_job = |member: &&Service| matches!(Workload::of_spec(member), None | Some(Workload::Job));
    let unread = input.members().filter(may_be_job).chain([service]).filter(|one| !world.knows_history(&one.id));
    wants.extend(unread.map(|one| FactQuery::Tasks(one.id.clone())));

    let with_older = world.tasks(&service.id).iter().filter(|task| task.image == image.text);
    let older_started = with_older.filter_map(|task| task.created).max();
    let has_run_since = |job: &&Service| {
        let timeline = world.timeline(job);
        let mut since =
            timeline.runs.iter().filter(|run| run.task.created > older_started && run.task.image != image.text);
        timeline.workload == Workload::Job && since.any(|run| run.state == RunState::Completed)
    };
    let jobs: Vec<&str> = input.members().filter(may_be_job).filter(has_run_since).map(|job| &*job.name).collect();
    if jobs.is_empty() {
        return None;
    }
    let jobs = join_names(&jobs, NAMED);
    let message = format!("{old} works, and {new} may not work with the data that {jobs} may have migrated since");
    let hint = format!("stay on {old}, or first restore a backup from before the migration");
    Some(about(service, Severity::Warning, Code::MigratedSince, clean(&message)).hint(hint))
}
