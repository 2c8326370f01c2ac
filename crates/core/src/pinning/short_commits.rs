//! Expands pins whose tag is an abbreviated commit hash. A plan always stores the full tag.

use super::covered_by;
use crate::history::images_had;
use crate::image::registry::Facts;
use crate::image::registry::typed_tag::TypedTag;
use crate::pins::{self, PinDoc, PinScope};
use crate::reference::ImageRef;
use crate::reference::commit::may_be_shortened;
use crate::swarm::{GroupKey, Service};
use crate::world::World;

/// Finds the full tag that the abbreviated tag of `image` stands for, among the repository's tags and the earlier
/// images of `services`.
///
/// Returns `TypedTag::Unknown` unless a lookup of the tag as typed has already failed.
pub(crate) fn read_typed(image: &ImageRef, services: &[&Service], world: &World, facts: &Facts) -> TypedTag {
    let Some(typed) = image.tag.as_deref().filter(|tag| image.digest.is_none() && may_be_shortened(tag)) else {
        return TypedTag::Unknown;
    };
    let listed = facts.tags(image.repository());
    if facts.image(&image.text).failed().is_none() || (facts.is_gone(&image.text) && !listed.answered()) {
        return TypedTag::Unknown;
    }
    let mut had = Vec::new();
    for service in services {
        let images = images_had(world, service).into_iter().filter_map(|text| ImageRef::parse(text).ok());
        had.extend(images.filter(|other| other.same_repository(image)).filter_map(|other| other.tag));
    }
    TypedTag::read(typed, had.iter().map(String::as_str), listed.known().map(AsRef::as_ref))
}

/// Returns the full image reference for each pin in `doc` whose tag is an abbreviated commit hash.
pub fn whole_commits(group: &GroupKey, doc: &PinDoc, world: &World, facts: &Facts) -> Vec<(PinScope, String)> {
    let mut whole = Vec::new();
    for (key, text) in doc.pins.iter().filter(|(_, text)| facts.image(text).failed().is_some()) {
        let Ok(image) = ImageRef::parse(text) else { continue };
        let tag = read_typed(&image, &covered_by(key, group, world), world, facts).tag();
        whole.extend(
            tag.map(|tag| (key.clone(), format!("{}:{tag}", image.repository()))).filter(|(_, whole)| whole != text),
        );
    }
    whole
}

/// Returns the pin document `text` with each abbreviated commit hash replaced by the full tag.
pub fn with_whole_commits(group: &GroupKey, mut text: String, world: &World, facts: &Facts) -> String {
    let doc = pins::read(&text);
    let whole = whole_commits(group, &doc, world, facts);
    pins::edit_as_read(&mut text, &doc, whole.iter().map(|(key, image)| (key.clone(), Some(image.as_str()))).collect());
    text
}
