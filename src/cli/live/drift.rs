//! Finds the services whose image has drifted from their pin.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::history::drift;
use pinnace_core::image::registry::Facts;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::world::World;

use crate::cli::Failure;
use crate::cli::connect::session::Session;

/// Returns the pinned image of each service that has drifted from its pin. `only` limits the search to one group.
pub async fn read(
    session: &Session,
    world: &mut World,
    only: Option<&GroupKey>,
) -> Result<BTreeMap<ServiceId, String>, Failure> {
    let (mut asked, mut drifted) = (BTreeSet::new(), BTreeMap::new());
    let wants = |world: &World, _: &Facts| {
        let mut wants = BTreeSet::new();
        drifted.clear();
        for (group, _) in world.groups().filter(|(group, _)| only.is_none_or(|only| only == *group)) {
            drifted.extend(drift::in_group(world, group, &mut wants));
        }
        wants.retain(|want| asked.insert(want.clone()));
        wants
    };
    session.cluster.learn(world, &mut Facts::default(), wants).await?;
    Ok(drifted)
}
