//! The images that a clean-up must spare: those that run, and those that a rollback may need.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::history::{CandidateSource, ImageRunOutcome, earlier, queries};
use crate::image::registry::{FactQuery, Facts};
use crate::journal::SpecOutline;
use crate::reference::ImageRef;
use crate::swarm::{GroupKey, Service, TaskState};
use crate::world::World;

/// An image, and who needs it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct NeededImage {
    /// Set if a service or a task has it now.
    pub runs: bool,
    pub services: BTreeSet<String>,
    /// The tags under which services had it.
    pub tags: BTreeSet<String>,
}

/// Returns the queries to the swarm that [`needed_images`] needs.
pub fn needed_image_queries(world: &World, services: &[&Service]) -> BTreeSet<FactQuery> {
    let nothing = Facts::default();
    let all = services.iter().flat_map(|service| queries(world, &GroupKey::of(service), service, &nothing));
    // Releases are read for all groups at once, also for those that have no service left.
    all.filter(|query| query.is_for_cluster() && !matches!(query, FactQuery::Releases { .. })).collect()
}

/// Returns the images by `repository@digest`, or by their text if no digest is known. Of the earlier ones, only those are left out
/// that never worked.
pub fn needed_images(world: &World, services: &[&Service], released: &[SpecOutline]) -> BTreeMap<String, NeededImage> {
    let mut all: BTreeMap<String, NeededImage> = BTreeMap::new();
    for service in services {
        let had = earlier(world, service, &Facts::default(), world.heard.unwrap_or_default());
        let had = had.iter().filter(|candidate| {
            candidate.source != CandidateSource::Registry && candidate.fared != ImageRunOutcome::Failed
        });
        let tasks = world.tasks(&service.id).iter().filter(|task| task.state == TaskState::Running);
        let now = tasks.map(|task| task.image.as_str()).chain([service.image()]).map(|image| (image, true));
        // Docker's own rollback goes to the previous spec, however that fared.
        let before = had
            .map(|candidate| &candidate.editable_fields)
            .chain(&service.previous)
            .map(|editable_fields| (editable_fields.image.as_str(), false));
        for (image, runs) in now.chain(before) {
            add(&mut all, image, &service.name, runs);
        }
    }
    for spec in released {
        add(&mut all, &spec.editable_fields.image, &spec.name, false);
    }
    all
}

fn add(all: &mut BTreeMap<String, NeededImage>, image: &str, service: &str, runs: bool) {
    let Ok(image) = ImageRef::parse(image) else { return };
    let name = image.digest.as_ref().map_or_else(|| image.text.clone(), |digest| image.by_digest(digest));
    let needed = all.entry(name).or_default();
    needed.runs |= runs;
    needed.services.insert(service.to_owned());
    needed.tags.extend(image.tag);
}
