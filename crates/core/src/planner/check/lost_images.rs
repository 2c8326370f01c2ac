//! Warns if an update could not be rolled back, because the registry no longer has the current image.

use super::CheckResult;
use super::rollback_without_registry::is_on_all_nodes;
use crate::finding::{Code, Severity};
use crate::image::registry::{Fact, FactQuery, FactSource, LookupError};
use crate::planner::{Draft, Inputs, about};
use crate::reference::{ImageRef, same};

pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>) -> CheckResult {
    let mut checked = CheckResult::default();
    let Inputs { world, group, facts, .. } = *input;
    for step in draft.steps.iter().filter(|step| step.action.is_active() && !input.is_rollback()) {
        let Some((image, service)) = step.image().zip(input.service(step)) else { continue };
        let (Ok(old), Ok(new)) = (ImageRef::parse(&image.from.image), ImageRef::parse(&image.to.image)) else {
            continue;
        };
        // A failing image is no rollback target, so skip failing services. Query only a registry that has just
        // answered, so that an unreachable registry cannot delay the plan.
        let has_answered = |text: &&str| matches!(facts.image(text), Fact::Known { via: FactSource::Registry, .. });
        let is_asked = old.host == new.host && [&new.text, new.without_digest()].iter().any(has_answered);
        let matters =
            is_asked && !same(&old.text, &new.text) && !world.state(&service.id).is_trouble() && !step.is_job();
        let Some(digest) = old.digest.as_ref().filter(|_| matters) else { continue };

        // This HEAD request does not count towards the registry's pull rate limit.
        let reference = old.by_digest(digest);
        if facts.head(&reference).failed() == Some(&LookupError::NotFound) {
            checked.wants.extend((!world.knows_history(&service.id)).then(|| FactQuery::Tasks(service.id.clone())));
            if !is_on_all_nodes(world, facts, group, service, &old) {
                let message = format!(
                    "cannot be rolled back: the registry no longer has {}, and some nodes have no copy",
                    old.short(false)
                );
                let hint = "push the old image again from a node that runs it, or accept that you cannot roll back";
                checked.findings.push(about(service, Severity::Warning, Code::OldImageGone, message).hint(hint));
            }
        }
        checked.wants.push(FactQuery::Digest(reference));
    }
    checked
}
