//! Lists the images that a clean-up must keep: running images, and images that a rollback may need.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;

use crate::history::{CandidateSource, ImageRunOutcome, earlier, queries};
use crate::image::registry::{FactQuery, Facts};
use crate::journal::SpecOutline;
use crate::reference::ImageRef;
use crate::swarm::{GroupKey, Service, TaskState};
use crate::world::World;

/// An image that must be kept, with the services that need the image.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct NeededImage {
    /// True if a service's current spec or a running task uses the image.
    pub runs: bool,
    pub services: BTreeSet<String>,
    /// The tags under which services have used the image.
    pub tags: BTreeSet<String>,
}

/// Returns the swarm queries to answer before calling [`needed_images`].
pub fn needed_image_queries(world: &World, services: &[&Service]) -> BTreeSet<FactQuery> {
    let nothing = Facts::default();
    let all = services.iter().flat_map(|service| queries(world, &GroupKey::of(service), service, &nothing));
    // The caller reads the releases of all groups at once, including groups that have no service left.
    all.filter(|query| query.is_for_cluster() && !matches!(query, FactQuery::Releases { .. })).collect()
}

/// Returns the images that `services` and the `released` specs run or could be rolled back to, and that a cleanup must
/// therefore keep. Earlier images are included unless they never worked.
///
/// The key is `repository@digest`, or the reference as written if no digest is known.
pub fn needed_images(world: &World, services: &[&Service], released: &[SpecOutline]) -> BTreeMap<String, NeededImage> {
    let mut all: BTreeMap<String, NeededImage> = BTreeMap::new();
    for service in services {
        let had = earlier(world, service, &Facts::default(), world.heard.unwrap_or_default());
        let had = had.iter().filter(|candidate| {
            candidate.source != CandidateSource::Registry && candidate.run_outcome != ImageRunOutcome::Failed
        });
        let tasks = world.tasks(&service.id).iter().filter(|task| task.state == TaskState::Running);
        let now = tasks.map(|task| task.image.as_str()).chain([service.image()]).map(|image| (image, true));
        // Docker's own rollback uses the previous spec, whether or not that spec worked.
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
