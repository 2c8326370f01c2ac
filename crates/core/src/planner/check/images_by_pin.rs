//! Groups the services of a pin document by pin and image, so that each image is checked only once per pin.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::finding::{Code, Finding, Severity};
use crate::image::registry::Facts;
use crate::pinning::{EffectiveImage, ImageOrigin, effective, requested_versions};
use crate::pins::{PinDoc, PinScope};
use crate::planner::check::image_check_input::{ImageCheckInput, ImageCheckReason};
use crate::planner::check::{about_image, data_step, image_check_input};
use crate::reference::ImageRef;
use crate::swarm::{GroupKey, GroupKind, Service, is_postgres};
use crate::text::command::Command;
use crate::text::hint::Hint;
use crate::world::World;

/// A set of services that share a pin, with the image that the pin resolves to, or the reason why it cannot be
/// resolved.
pub(super) struct PinnedImage<'a> {
    /// The pin that sets the image, or `None` if the services' pin was cleared.
    pub key: Option<PinScope>,
    /// The pin that was cleared. Set only if `key` is `None`.
    cleared: Option<PinScope>,
    /// The image and where it comes from, or the problem that prevents choosing an image.
    pub effective: EffectiveImage,
    /// The parsed reference; `None` if the image is unknown or malformed.
    pub image: Option<ImageRef>,
    /// The byte offset and message of the parse error, if the reference is malformed.
    pub mistake: Option<(usize, String)>,
    pub services: Vec<&'a Service>,
}

/// Groups the services of `group` by their pin and resulting image. Omits services that have no pin in either `doc` or
/// `before`.
pub(super) fn pinned_images<'a>(
    group: &GroupKey,
    doc: &PinDoc,
    before: &PinDoc,
    world: &'a World,
    facts: &Facts,
) -> Vec<PinnedImage<'a>> {
    let mut found: Vec<PinnedImage<'a>> = Vec::new();
    // A document can have thousands of pins, so index `found` by pin and image.
    let mut places: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for service in world.members(group) {
        let effective = effective(group, doc, before, service, world, facts);
        let key = match &effective.origin {
            ImageOrigin::Pin(key) | ImageOrigin::Manifest(key) => Some(key.clone()),
            ImageOrigin::Spec(_) | ImageOrigin::FallBack | ImageOrigin::Runs => None,
        };
        let cleared = if key.is_none() { before.effective(group, service).map(|(key, _)| key.clone()) } else { None };
        if key.is_none() && cleared.is_none() {
            continue;
        }
        let alike = places.entry((key.clone(), cleared.clone(), effective.image.clone())).or_default();
        if let Some(at) = alike.iter().find(|at| found[**at].effective == effective) {
            found[*at].services.push(service);
            continue;
        }
        alike.push(found.len());
        let read = effective.image.as_deref().map(ImageRef::parse);
        let mistake = read.as_ref().and_then(|read| read.as_ref().err()).map(|error| (error.at, error.to_string()));
        let image = read.and_then(Result::ok);
        found.push(PinnedImage { key, cleared, effective, image, mistake, services: vec![service] });
    }
    found
}

impl PinnedImage<'_> {
    /// Returns the byte range of the pin's value in the document. For a cleared pin, returns the range of the section's
    /// name.
    pub fn place(&self, doc: &PinDoc) -> Range<usize> {
        let header = self.cleared.as_ref().and_then(|key| doc.headers.get(key));
        let place = self.key.as_ref().and_then(|key| doc.place.get(key)).or(header);
        place.cloned().unwrap_or(0..0)
    }

    pub fn findings(&self, group: &GroupKey, doc: &PinDoc, world: &World, facts: &Facts) -> Vec<Finding> {
        let names = || self.services.iter().map(|service| service.name.clone());
        let subject = image_check_input::subject(&self.services, world);
        let text = self.effective.image.clone().unwrap_or_default();
        if let Some((_, message)) = &self.mistake {
            let finding = Finding::new(Severity::Error, Code::ReferenceSyntax, format!("`{text}`"), message);
            return vec![finding.hint("write `[registry[:port]/]repository[:tag][@sha256:…]`").on(names())];
        }
        let mut found = Vec::new();
        let age = self.effective.problem.as_ref().and_then(|_| {
            let versions = self
                .services
                .iter()
                .filter(|service| is_postgres(service))
                .find_map(|service| requested_versions(doc, service, world))?;
            facts.versions().known()?.hint_of_age(&versions.postgres)
        });
        match (&self.effective.origin, &self.effective.problem) {
            (ImageOrigin::Manifest(_), Some(problem)) => {
                let hint = if facts.versions().known().is_some() {
                    "set `postgres_version` and `spock_version` to versions in the manifest, or pin an image"
                } else {
                    "correct the version manifest or its address, or pin an image"
                };
                let hint = age.map_or_else(|| hint.to_owned(), |age| format!("{age}; or {hint}"));
                let finding = Finding::new(Severity::Error, Code::VersionUnknown, subject, problem);
                found.push(finding.hint(hint).on(names()));
            }
            (ImageOrigin::FallBack | ImageOrigin::Runs, _) => found.extend(self.falls_back(subject, age.as_deref())),
            _ => {}
        }
        // Skip the image checks if the service only keeps its current image after its pin was cleared.
        if let (Some(image), false) = (&self.image, self.effective.origin == ImageOrigin::Runs) {
            let by = if matches!(self.effective.origin, ImageOrigin::Pin(_) | ImageOrigin::Spec(_)) {
                ImageCheckReason::Pin(doc)
            } else {
                ImageCheckReason::Manifest(doc)
            };
            let case = ImageCheckInput { group, services: self.services.clone(), world, facts, image, by };
            found.extend(about_image(&case));
            found.extend(case.each(|service| data_step::check(&case, service)));
        }
        found
    }

    /// Reports which image the services use after their pin is cleared. `age` is the hint to show if pgEdge's version
    /// manifest, which lists the default images, is too old.
    fn falls_back(&self, subject: String, age: Option<&str>) -> Option<Finding> {
        let (image, version) = (self.effective.image.as_deref()?, self.effective.version.as_deref());
        let message = match (version, &self.effective.problem) {
            (Some(version), _) => {
                format!("the pin is cleared: the service falls back to {image}, the manifest image for {version}")
            }
            (None, Some(problem))
                if self.services.iter().any(|service| GroupKey::of(service).kind == GroupKind::Database) =>
            {
                format!("the pin is cleared: the service keeps running {image} ({problem})")
            }
            (None, _) => format!("the pin is cleared: the service keeps running {image}"),
        };
        let hint = |name: &str| match age {
            Some(age) => Hint::from(age),
            None => {
                "if you do not want that image, roll back with " + Command::rollback(name) + ", or pin another image"
            }
        };
        let names = self.services.iter().map(|service| service.name.clone());
        Some(Finding::new(Severity::Info, Code::FallsBack, subject, message).on(names).service_hint(hint).on([]))
    }
}
