//! Requests the stored releases that a plan needs, reports the releases that it cannot use, and announces that the plan
//! turns releases on.

use crate::finding::{Code, Severity};
use crate::plan::{Goal, Note, PlanKind, Scope, Step};
use crate::planner::check::other_causes::enable_releases_hint;
use crate::planner::{Draft, Inputs};
use crate::text::clean;
use crate::text::command::Command;

/// The maximum number of skipped releases that a plan names.
const NAMED: usize = 3;

/// Requests the group's releases (snapshots of working specs) if the plan needs them. A rollback may use a release as
/// its target. Any other plan for a failing group must say whether a release is available for a rollback.
pub(super) fn require_releases(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let goes_back = matches!(input.goal, Goal::Back { .. }) || input.restores_release();
    if goes_back || input.members().any(|service| input.world.is_unsettled(service)) {
        draft.wants.extend(input.world.release_query(input.group));
    }
    if !goes_back {
        return;
    }
    let releases = input.world.releases(input.group);
    let failure = releases.failure.iter().map(|why| format!("the releases cannot be read: {why}"));
    let more = releases.skipped.len().saturating_sub(NAMED);
    let more = (more > 0).then(|| format!("{} skipped", crate::text::name_list::counted(more, "more release")));
    for message in failure.chain(releases.skipped.iter().take(NAMED).map(ToString::to_string)).chain(more) {
        let hint = Command::Releases(Some(input.group.to_string())).lists("all releases");
        draft.findings.push(input.finding(Severity::Info, Code::ReleaseSkipped, message).hint(hint));
    }
}

/// Refuses a rollback if all services in its scope have been removed, unless the plan recreates a service. The hint
/// names a release that can restore the services.
pub(super) fn require_service(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let scope = match (input.goal, input.proposal.and_then(|proposal| proposal.release.as_ref())) {
        (Goal::Back { scope, .. }, _) if input.kind != PlanKind::Nodes => scope,
        (_, Some(release)) => &release.choice.scope,
        _ => return,
    };
    if input.members_in(scope).next().is_some() || draft.steps.iter().any(Step::creates_service) {
        return;
    }
    let name = if let Scope::Service(name) = scope { name.clone() } else { input.group.to_string() };
    let hint = match input.world.releases(input.group).last_with(scope) {
        Some(release) => Command::restore(&name, release.number) + " restores it",
        None => "deploy it again" + enable_releases_hint(input.world),
    };
    draft.findings.retain(|finding| !finding.is(Code::NoWayBack) && !finding.is(Code::NothingToDo));
    let message = clean(&format!("{name} was removed, so there is nothing to roll back"));
    draft.findings.push(input.finding(Severity::Error, Code::NoWayBack, message).hint(hint).on([name]));
}

/// Names the newest release from before the group was removed, if a rollback has found nothing else to restore.
pub(super) fn mention_former_release(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let Goal::Back { scope, .. } = input.goal else { return };
    let former = input.world.releases(input.group).last_with(scope).filter(|release| release.predates_group);
    if let Some(release) = former.filter(|_| draft.steps.iter().all(|step| !step.action.is_active())) {
        let message =
            format!("release {} is not used, because it is from before the services were removed", release.number);
        let hint = Command::restore(&input.group.to_string(), release.number) + " restores it anyway";
        draft.findings.push(input.finding(Severity::Info, Code::ReleaseSkipped, message).hint(hint));
    }
}

/// Announces that applying the plan turns releases on. The executor does that only for a plan with this finding.
pub(in crate::planner) fn announce_start(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    if input.world.starts_releases() && draft.steps.iter().any(|step| step.action.is_active()) {
        let message = "turns on releases: encrypted copies of working specs, for rollbacks";
        draft.findings.push(input.finding(Severity::Info, Code::ReleasesOn, message));
    }
}

pub(super) fn release_age(input: &Inputs<'_>, number: u64) -> Option<Note> {
    let stored = input.world.releases(input.group).find(number)?.stored?;
    Some(Note::ReleaseAge(number, input.now.since(stored)))
}
