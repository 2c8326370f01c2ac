//! The releases that a plan has to know, and those that it has to do without.

use crate::finding::{Code, Severity};
use crate::plan::Goal;
use crate::planner::{Draft, Inputs};
use crate::text::quoted;

/// A way back may lead to a release. Any other plan of a group in trouble has to say whether one is left.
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
    for message in failure.chain(releases.skipped.iter().take(3).map(ToString::to_string)) {
        let hint = format!("`pinnace releases {}` lists all of them", quoted(&input.group.to_string()));
        draft.findings.push(input.finding(Severity::Info, Code::ReleaseSkipped, message).hint(hint));
    }
}
