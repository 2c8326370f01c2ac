//! The endpoints `/images/json` and `DELETE /images/{id}`, for the images that the answering node has pulled.

use std::collections::BTreeMap;

use serde_json::json;

use super::{EngineCall, HandlerResult};
use crate::world::{ApiError, World};

/// The size that is reported for every image, in bytes. Simulated nodes store no layers to measure.
const SIZE: u64 = 48_000_000;

/// Lists the images that the node has pulled. As in containerd's image store, an image's id is its digest.
///
/// With a filter the list is empty, because pinnace filters only to find local builds, and the simulator has none.
pub(super) fn list(world: &World, call: &EngineCall) -> String {
    let mut names: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    let held =
        super::info::own(world, call).filter(|_| call.asked.value("filters").is_empty()).map(|node| &node.images);
    for (name, digest) in held.into_iter().flatten() {
        let named = crate::reference(name).map(|image| format!("{}/{}@{digest}", image.host, image.repository));
        names.entry(digest).or_default().extend(named);
    }
    let images = names.into_iter().map(|(id, mut names)| {
        names.dedup();
        json!({ "Id": id, "ParentId": "", "RepoTags": [], "RepoDigests": names, "Created": world.now() / 1_000_000_000 - 86_400,
            "Size": SIZE, "SharedSize": 0, "Labels": {}, "Containers": -1 })
    });
    json!(images.collect::<Vec<_>>()).to_string()
}

pub(super) fn remove(world: &mut World, call: &EngineCall, id: &str) -> HandlerResult {
    let node = super::info::own(world, call).filter(|node| node.images.values().any(|held| **held == *id));
    let node = node.map(|node| node.id.clone()).ok_or_else(|| ApiError::new(404, format!("No such image: {id}")))?;
    world.remove_image(&node, id);
    Ok((200, json!([{ "Deleted": id }]).to_string()))
}
