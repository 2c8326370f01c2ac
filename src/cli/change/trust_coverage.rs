//! Reports which images the `[[trust]]` rules cover. A rule whose pattern misses the intended images would let them
//! pass unsigned.

use pinnace_core::image::registry::signature::TrustRule;
use pinnace_core::reference::ImageRef;
use pinnace_core::world::World;

use crate::cli::connect::session::Session;

#[derive(serde::Serialize, schemars::JsonSchema)]
pub(in crate::cli) struct TrustCoverage {
    pub repositories: Vec<String>,
    pub images: usize,
}

impl TrustCoverage {
    pub fn of(rule: &TrustRule, images: &[ImageRef]) -> Self {
        Self {
            repositories: rule.repositories.clone(),
            images: images.iter().filter(|image| rule.covers(image)).count(),
        }
    }
}

/// Warns of each `[[trust]]` pattern that matches neither one of `images` nor an image in the swarm.
pub(super) fn warn_of_idle_rules(session: &Session, world: &World, mut images: Vec<ImageRef>) {
    images.extend(world.services.values().filter_map(|service| ImageRef::parse(service.image()).ok()));
    for pattern in session.config.settings.trust.iter().flat_map(|rule| rule.unmatched(&images)) {
        let hint =
            if pattern.ends_with('*') { "" } else { "; hint: add `/*` to match the repositories under this path" };
        session
            .out
            .warn(&format!("`{pattern}` in `[[trust]]` matches no image in this check or in this swarm{hint}"), "");
    }
}
