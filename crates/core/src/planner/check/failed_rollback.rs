//! Recognizes a plan that undoes a rollback which has broken its service.

use crate::diagnosis::cause::image_to_go_forward_to;
use crate::finding::{Code, Severity};
use crate::planner::{Draft, Inputs};
use crate::reference::same;

/// The warnings that an image was rolled back, or is not proven to work.
const DOUBTS: [Code; 4] = [Code::FailedHere, Code::BringsBack, Code::NoWayBack, Code::NotKnownToRun];

/// Drops the doubts about an image that a service returns to because its rollback failed. The diagnosis advises this
/// step, and the service has nothing to lose.
pub(in crate::planner) fn drop_doubts(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let goes_forward = |name: &String| {
        let image = draft.steps.iter().find(|step| step.name == *name).and_then(|step| step.image());
        let advised = input.world.service_named(name).and_then(|service| image_to_go_forward_to(input.world, service));
        image.zip(advised).is_some_and(|(image, advised)| same(&image.to.image, advised))
    };
    draft.findings.retain(|finding| {
        let is_doubt = finding.severity == Severity::Warning && DOUBTS.into_iter().any(|code| finding.is(code));
        !(is_doubt && !finding.services.is_empty() && finding.services.iter().all(goes_forward))
    });
}
