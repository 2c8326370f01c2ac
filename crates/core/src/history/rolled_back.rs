//! The images that were rolled back in a service: no update offers them, and no stack file should bring them back.

use std::collections::{BTreeMap, BTreeSet};

use super::service_steps::unread;
use crate::image::registry::FactQuery;
use crate::image::{Digest, ImageRef};
use crate::journal::StepState;
use crate::swarm::world::World;
use crate::swarm::{GroupKey, Service};

/// The images of one service.
#[derive(Clone, Debug, Default)]
pub struct RolledBack(Vec<ImageRef>);

impl RolledBack {
    /// Returns the queries for the records of a group that are not read yet.
    pub fn queries(world: &World, group: &GroupKey) -> BTreeSet<FactQuery> {
        let history = world.history(group);
        let mut queries = unread(history, history.newest_first());
        queries.extend((!world.knows_journal() && world.journal_fault().is_none()).then_some(FactQuery::Journal));
        queries
    }

    /// Finds them in the journal, where the newest word about an image counts, and in the engine's own last rollback.
    pub fn of(world: &World, group: &GroupKey, service: &Service) -> Self {
        let mut is_back = BTreeMap::from([(service.image(), false)]);
        if let Some(previous) = service.previous.as_ref().filter(|_| service.rollback().is_some()) {
            is_back.entry(&previous.image).or_insert(true);
        }
        for entry in world.history(group).newest_first() {
            let Some(plan) = entry.record.as_ref().map(|record| &record.plan) else { continue };
            let Some(placed) = plan.image_update(&service.id) else { continue };
            let (from, to) = (placed.image.from.image.as_str(), placed.image.to.image.as_str());
            let words: &[(&str, bool)] = match (entry.step_state(placed.at), plan.is_rollback()) {
                (StepState::Done, true) => &[(to, false), (from, true)],
                (StepState::Done, false) => &[(to, false)],
                (StepState::RolledBack, false) if from != to => &[(to, true)],
                _ => &[],
            };
            for (image, word) in words {
                is_back.entry(image).or_insert(*word);
            }
        }
        is_back.retain(|_, is_back| *is_back);
        Self(is_back.into_keys().filter_map(|image| ImageRef::parse(image).ok()).collect())
    }

    /// Returns whether an image is one of them: by digest if both are known, since a tag may have been built again.
    pub fn has(&self, image: &ImageRef, digest: Option<&Digest>) -> bool {
        self.0.iter().any(|back| match back.digest.as_ref().zip(digest) {
            Some((theirs, ours)) => theirs == ours,
            None => back.same_repository(image) && back.tag_or_latest() == image.tag_or_latest(),
        })
    }
}
