//! Plans a redeploy, which restarts services with their current image or with the newest build of their tag.

use crate::finding::{Code, Severity};
use crate::history::past_queries;
use crate::history::ran_here;
use crate::history::rebuilt::local_name;
use crate::image::registry::FactQuery;
use crate::plan::{NoWayBack, Note, RedeployImage, RedeployedBuild, Scope, Step, StepAction};
use crate::planner::check::image_check_input::ImageCheckReason;
use crate::planner::goal::image::builds::build_to_keep;
use crate::planner::goal::image::{keep, push_step, rebuilt};
use crate::planner::goal::left_out::leave_out;
use crate::planner::goal::pins::following_pin;
use crate::planner::{Draft, Inputs, check};
use crate::reference::ImageRef;
use crate::swarm::{Service, ServiceMode, with_image};
use crate::text::command::Command;
use crate::{image, pins};

pub(crate) fn redeploy(input: &Inputs<'_>, draft: &mut Draft<'_>, scope: &Scope, by: RedeployImage) {
    for service in input.members_in(scope) {
        if !leave_out(input, draft, service) {
            redeploy_service(input, draft, service, by);
        }
    }
    pin_along(input, draft);
    if draft.steps.is_empty() {
        let hint = Command::Status(None).lists("the services");
        draft.findings.push(input.finding(Severity::Info, Code::NothingToDo, "no such service").hint(hint));
    }
}

fn redeploy_service(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, by: RedeployImage) {
    if matches!(service.mode, ServiceMode::Replicated(0)) {
        return keep(input, draft, service, StepAction::None, vec![Note::Stopped]);
    }
    let Ok(image) = ImageRef::parse(service.image()) else {
        return keep(input, draft, service, StepAction::Blocked, vec![Note::InvalidImage]);
    };
    if by == RedeployImage::Tag
        && let Some(tag) = local_name(service, input.world)
        && rebuilt::update(input, draft, service, &tag, &Note::Redeploys(RedeployedBuild::Newest))
    {
        return;
    }
    if by != RedeployImage::Tag && rebuilt::restart(input, draft, service) {
        return;
    }
    // Each node resolves a bare tag separately, so a redeploy adds the digest.
    let asks = by == RedeployImage::Tag || image.digest.is_none();
    let named = if asks { ImageRef::parse(image.without_digest()).unwrap_or(image.clone()) } else { image.clone() };
    let kept = if asks && by != RedeployImage::Tag { build_to_keep(input, draft, service, &image) } else { None };
    let keeps_build = kept.is_some();
    let named = kept.unwrap_or(named);
    let has_moved = keeps_build && named.digest.is_some();
    let fact = input.facts.image(&named.text);
    draft.want(input, FactQuery::Image(named.text.clone()));
    let resolved = if asks { fact.known() } else { None };
    let (target, build) = match resolved {
        Some(now) if named.pinned(&now.digest) != image.text => {
            let build = if has_moved {
                RedeployedBuild::RunningBuild
            } else if image.digest.as_ref().is_none_or(|digest| *digest == now.digest) {
                RedeployedBuild::ResolvedDigest
            } else {
                RedeployedBuild::Newest
            };
            (with_image(&service.editable_fields, &named.pinned(&now.digest), now.platforms.as_deref()), build)
        }
        Some(_) => (service.editable_fields.with_restart(), RedeployedBuild::TagUnmoved),
        None if by == RedeployImage::Tag => (service.editable_fields.clone(), RedeployedBuild::Unknown),
        None if image.digest.is_none() => (service.editable_fields.with_restart(), RedeployedBuild::TagOnly),
        None => (service.editable_fields.with_restart(), RedeployedBuild::SameDigest),
    };
    let same = keeps_build || target.image == service.image();
    let needs_registry = by == RedeployImage::Tag;
    let by = if same { ImageCheckReason::Back } else { ImageCheckReason::Pin(&input.pins) };
    let case = input.image_case(service, &named, by);
    let ran = same || ran_here(input.world, service, &target.image);
    draft.want_all(input, check::local_images::queries(&case, service));
    let mut is_blocked = check::blocks(&named, fact, ran);
    match fact.failed() {
        Some(why) if is_blocked && needs_registry => {
            draft.findings.extend(case.each(|_| Some(image::failure(&named, why, ran))));
        }
        _ => {
            let found = check::about_image(&case);
            is_blocked &= !found.iter().any(|finding| finding.is(Code::NotVerified));
            draft.findings.extend(found);
        }
    }
    if fact.failed().is_some() && !needs_registry {
        // Without an answer from the registry, the service's history shows which nodes have the image.
        draft.wants.extend(past_queries(input.world, input.group, service));
    }
    let action = if is_blocked { StepAction::Blocked } else { StepAction::Update };
    let mut reasons = vec![Note::Redeploys(build)];
    if input.spreads() && service.policy.start_first {
        reasons.push(Note::SpreadsStopFirst);
    }
    push_step(input, draft, service, &target, action, reasons, None);
    if has_moved && let Some(step) = draft.steps.last_mut().and_then(Step::image_mut) {
        step.no_way_back = Some(NoWayBack::TagMoved);
    }
}

/// Updates the pins to match the redeployed images, so that the redeploy does not show up as drift.
fn pin_along(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let mut edits = Vec::new();
    for step in draft.steps.iter().filter(|step| step.action != StepAction::None).filter_map(Step::image) {
        if let Some(service) = input.world.services.get(&step.service)
            && input.pins.effective(input.group, service).is_some_and(|(_, pin)| pin != pins::MANIFEST)
        {
            edits.extend(following_pin(
                input,
                &input.pins,
                service,
                step.rebuilt.as_ref().map_or(&step.to.image, |image| &image.name),
            ));
        }
    }
    if let Some(text) = &mut draft.pins_after {
        pins::edit_as_read(text, &input.pins, edits);
    }
}
