//! Plans updates and rollbacks for a local image that was rebuilt on its node under the same tag. Such an image has no
//! digest, so the steps refer to it by image id.

use super::{keep, push_step};
use crate::finding::{Code, Severity};
use crate::history::rebuilt::{id_behind, local_name};
use crate::image::registry::FactQuery;
use crate::plan::{NoWayBack, Note, Rebuilt, RedeployedBuild, Step, StepAction};
use crate::planner::{Draft, Inputs, about};
use crate::reference::{ImageRef, is_equivalent, short_named};
use crate::swarm::{Service, with_image};

/// Plans an update to the local build that `tag` points to, if the service runs a local build of that tag. Returns true
/// if a step was added.
pub(crate) fn update(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    tag: &ImageRef,
    reason: &Note,
) -> bool {
    let Inputs { world, facts, .. } = *input;
    let is_its_tag = local_name(service, world).is_some_and(|own| is_equivalent(&own.with_tag(), &tag.with_tag()));
    if !is_its_tag || facts.needs_signature(tag) {
        return false;
    }
    draft.want_all(input, Rebuilt::queries(service, world, facts));
    let Some(rebuilt) = Rebuilt::of(service, world, facts) else { return false };
    if rebuilt.is_new_to(service) {
        let target = with_image(&service.editable_fields, rebuilt.id.as_str(), None);
        push_step(input, draft, service, &target, StepAction::Update, vec![reason.clone()], None);
        mark_last_step(input, draft, &rebuilt);
    } else {
        keep(input, draft, service, StepAction::None, vec![reason.clone(), Note::HasImage]);
    }
    true
}

/// Plans a restart that keeps the running local build, if the service's tag has since been rebuilt. Returns true if a
/// step was added.
pub(crate) fn restart(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service) -> bool {
    let Inputs { world, facts, .. } = *input;
    draft.want_all(input, Rebuilt::queries(service, world, facts));
    let Some(Rebuilt { name, replaced_id: Some(id), .. }) = Rebuilt::of(service, world, facts) else { return false };
    draft.want(input, FactQuery::Local(id.to_string()));
    if facts.is_here(id.as_str()) == Some(false) {
        let message =
            format!("{} now points to a newer build, and Docker no longer has the running one", short_named(&name));
        let finding = about(service, Severity::Warning, Code::BuildUnknown, message);
        draft.findings.push(finding.hint("add `--newest` to use the newer build"));
        return false;
    }
    let target = with_image(&service.editable_fields, id.as_str(), None);
    push_step(
        input,
        draft,
        service,
        &target,
        StepAction::Update,
        vec![Note::Redeploys(RedeployedBuild::RunningBuild)],
        None,
    );
    if let Some(step) = draft.steps.last_mut().and_then(Step::image_mut) {
        step.no_way_back = Some(NoWayBack::TagMoved);
        step.rebuilt = Some(Box::new(Rebuilt { name, id, replaced_id: None }));
    }
    true
}

/// Marks the draft's last step as an update to a rebuilt local image. Also records the earlier build for a rollback, or
/// notes that Docker no longer has that build.
pub(crate) fn mark_last_step(input: &Inputs<'_>, draft: &mut Draft<'_>, rebuilt: &Rebuilt) {
    let Some(step) = draft.steps.last_mut() else { return };
    let Some(image) = step.image_mut().filter(|image| !image.keeps_image()) else { return };
    let replaced_id = rebuilt.replaced_id.as_ref().map(ToString::to_string);
    let earlier = replaced_id.clone().unwrap_or_else(|| image.from.image.clone());
    let risk = if input.facts.is_here(&earlier) == Some(false) {
        image.no_way_back = Some(NoWayBack::TagMoved);
        Some(Note::EarlierBuildGone)
    } else {
        replaced_id.filter(|_| image.engine_rolls_back).map(Note::DockerRollsBackToTag)
    };
    image.rebuilt = Some(Box::new(rebuilt.clone()));
    step.note(Note::Rebuilt(short_named(&rebuilt.name)));
    step.add_notes(risk);
    draft.want(input, FactQuery::Local(earlier));
}

/// Returns the image id that a rollback must use instead of `tag`, because the tag has since been rebuilt. Adds an
/// error if Docker no longer has that image.
pub(crate) fn earlier_build(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, tag: &str) -> Option<String> {
    let id = id_behind(input.world, input.group, service, tag)?.to_owned();
    draft.want(input, FactQuery::Local(id.clone()));
    if input.facts.is_here(&id) == Some(false) {
        let message =
            format!("{} now points to a newer build, and Docker no longer has the earlier one", short_named(tag));
        draft.findings.push(
            about(service, Severity::Error, Code::NoWayBack, message)
                .hint("rebuild the earlier version, and deploy it"),
        );
    }
    Some(id)
}
