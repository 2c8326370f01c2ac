//! Plans the image updates that follow from an edit of a group's pins.

use std::collections::BTreeSet;

use crate::finding::{Code, Finding};
use crate::history::ran_here;
use crate::image::registry::{Fact, FactQuery, FactSource, ResolvedImage};
use crate::pinning::{ImageOrigin, effective};
use crate::pins::{PinDoc, PinScope};
use crate::plan::{Goal, Note, PlanKind, StepAction};
use crate::planner::check::image_check_input::ImageCheckReason;
use crate::planner::goal::image::{effect, keep, push_step, rebuilt};
use crate::planner::goal::left_out::{leave_out, pins_without};
use crate::planner::{Draft, Inputs, check};
use crate::reference::{ImageRef, is_equivalent};
use crate::swarm::{EditableFields, GroupKey, Service, admits, candidates, member_of, with_image};
use crate::world::World;
use crate::{pinning, pins};

impl Goal {
    /// Converts a `Goal::Refresh`, which lists new images for some services, into an edit of the group's pins that sets
    /// those images. Returns `None` for any other goal.
    pub fn as_edit(&self, world: &World) -> Option<Self> {
        let Self::Refresh { group, images, .. } = self else { return None };
        let in_force = world.pins(group).ok().flatten().unwrap_or_default();
        Some(pinning::goal(world, group, in_force, images.iter().map(|(name, image)| (name.as_str(), image.as_str()))))
    }
}

/// Plans a step for each service whose pin is changed by the edited pin document `text`. `set` holds the pins that the
/// operator set explicitly, whose services get a step even if the pin is unchanged.
pub(crate) fn edit_pins(input: &Inputs<'_>, draft: &mut Draft<'_>, text: &str, set: &BTreeSet<PinScope>) {
    let before = &input.pins;
    let text = pins_without(input, text, &input.options.left_out);
    let text = pinning::with_whole_commits(input.group, text, input.world, input.facts);
    let after = pins::read(&text);
    if !before.means_as(&after) {
        draft.pins_after = Some(text);
    }
    let mut touched = BTreeSet::new();
    for service in input.members() {
        let is_set = after.effective(input.group, service).is_some_and(|(key, _)| set.contains(key));
        if leave_out(input, draft, service) || (!is_set && pins_alike(before, &after, input.group, service)) {
            continue;
        }
        touched.insert(service.name.clone());

        pin(input, draft, service, &after);
    }
    if !touched.is_empty() {
        draft.wants.extend(check::edit_queries(input.group, before, &after, input.world, input.facts));
    }
    let beside = !before.has_same_options(&after);
    for placed in check::edit(input.group, before, &after, input.world, input.facts) {
        let is_edited = beside || placed.key.is_none_or(|key| before.pins.get(&key) != after.pins.get(&key));
        if is_edited || placed.finding.services.iter().any(|service| touched.contains(service)) {
            draft.findings.push(placed.finding);
        }
    }
    draft.findings.extend(pinning::edit_findings(input.group, before, &after, set, input.world));
}

/// Adds the step that gives `service` the image that `doc` pins for it. The step changes nothing if the service already
/// has that image, or is no longer pinned.
pub(crate) fn pin(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, doc: &PinDoc) {
    let effective = effective(input.group, doc, &input.pins, service, input.world, input.facts);
    let floating = doc.rules_for(input.group, service).floating.unwrap_or(false);
    let version = effective.version.clone().unwrap_or_default();
    let reason = match &effective.origin {
        ImageOrigin::Pin(key) | ImageOrigin::Spec(key) => Note::Pinned(key.clone()),
        ImageOrigin::Manifest(key) => Note::PinnedToManifest(key.clone(), version),
        ImageOrigin::FallBack => Note::FallsBackToManifest(version),
        ImageOrigin::Runs => Note::Unpinned,
    };
    if effective.asking {
        draft.wants.insert(FactQuery::Versions);
    }
    if effective.origin == ImageOrigin::Runs {
        return keep(input, draft, service, StepAction::None, vec![reason]);
    }
    let image = effective.image.as_deref().and_then(|text| ImageRef::parse(text).ok());
    let Some(image) = image else { return keep(input, draft, service, StepAction::Blocked, vec![reason]) };
    if rebuilt::update(input, draft, service, &image, &reason) {
        return;
    }
    if is_equivalent(service.image(), &image.text) {
        if let Some(warning) = check::running_image_checks::by_tag(&image) {
            let finding = Finding::new(warning.severity, Code::RunsByTag, member_of(service), warning.message);
            draft.findings.push(finding.hint(warning.hint));
        }
        return keep(input, draft, service, StepAction::None, vec![reason, Note::HasImage]);
    }
    let fact = input.facts.image(&image.text);
    draft.want(input, FactQuery::Image(image.text.clone()));
    let known: Option<&ResolvedImage> = fact.known();
    let target_text = match (&image.digest, known) {
        (None, Some(fact)) if !floating => image.pinned(&fact.digest),
        _ => image.text.clone(),
    };
    if is_equivalent(service.image(), &target_text) {
        return keep(input, draft, service, StepAction::None, vec![reason, Note::HasImage]);
    }
    if let Fact::Known { via: FactSource::Registry, .. } = fact {
        // Nodes pull images the way Docker Engine does, so ask the engine about the image as well.
        draft.want(input, FactQuery::Engine(image.text.clone()));
    }
    let platforms = known.and_then(|fact| fact.platforms.as_deref());
    let target = keep_tasks(input, service, with_image(&service.editable_fields, &target_text, platforms));
    let ran = ran_here(input.world, service, &target_text);
    let mut is_blocked = check::blocks(&image, fact, ran);
    if is_blocked {
        let case = input.image_case(service, &image, ImageCheckReason::Pin(doc));
        draft.want_all(input, check::local_images::queries(&case, service));
        let as_local = case.each(|service| check::local_images::assess(&case, service));
        is_blocked = as_local.is_empty();
        // For a pin edit, the images are already checked along with the pin document.
        draft.findings.extend(as_local.into_iter().filter(|_| input.kind != PlanKind::Pin));
    }
    // Only the return to a pin after drift counts as a rollback. A pin edit is an update, even if the image ran before.
    let action = match (is_blocked, ran && input.is_rollback()) {
        (true, _) => StepAction::Blocked,
        (false, true) => StepAction::Rollback,
        (false, false) => StepAction::Update,
    };
    push_step(input, draft, service, &target, action, vec![reason], None);
}

/// Avoids needless restarts when a service returns to its previous image while some tasks still run that image. Returns
/// `target` with the previous spec's platforms if Docker would then keep more tasks. Leaves `target` unchanged if its
/// own platforms exclude a node.
///
/// Only identical platforms guarantee that Docker keeps a task. Otherwise Docker also compares the registry
/// credentials, which no client can read.
fn keep_tasks(input: &Inputs<'_>, service: &Service, target: EditableFields) -> EditableFields {
    let Some(previous) = service.previous.as_ref().filter(|previous| previous.image == target.image) else {
        return target;
    };
    let restored = EditableFields { platforms: previous.platforms.clone(), ..target.clone() };
    let stays = |target| effect(service, target, input.world.tasks(&service.id)).stays;
    let mut nodes = candidates(service, input.world.nodes.values()).into_iter();
    if stays(&restored) > stays(&target) && nodes.all(|node| admits(&target, node)) { restored } else { target }
}

/// True if two pin documents agree on every setting that decides which image `service` runs.
fn pins_alike(one: &PinDoc, other: &PinDoc, group: &GroupKey, service: &Service) -> bool {
    let [one, other] = [one, other].map(|doc| {
        let (_, image) = doc.effective(group, service)?;
        let versions = [&doc.postgres_version, &doc.spock_version].map(|text| text.as_deref().unwrap_or_default());
        let floating = doc.rules_for(group, service).floating.unwrap_or(false);
        Some((image, floating, if image == pins::MANIFEST { versions } else { [""; 2] }))
    });
    one == other
}

/// Returns the pin edit that makes the service's pin match `image`. `None` if the pin already matches, or if the
/// service has no pin.
pub(crate) fn following_pin<'i>(
    input: &Inputs<'_>,
    doc: &PinDoc,
    service: &Service,
    image: &'i str,
) -> Option<(PinScope, Option<&'i str>)> {
    let (_, pin) = doc.effective(input.group, service)?;
    (!pins::means(pin, image)).then(|| (input.own_key(doc, service), Some(image)))
}
