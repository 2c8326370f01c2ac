//! JSON pointers to the spec fields that pinnace edits, and the values that those fields get for a new image.

use serde_json::Value;

use super::{EditableFields, SpecField};
use crate::reference::Platform;

pub const IMAGE: &str = "/TaskTemplate/ContainerSpec/Image";
pub const REPLICAS: &str = "/Mode/Replicated/Replicas";
/// The JSON pointer of a service's force counter. Incrementing the counter restarts the tasks.
pub const FORCE: &str = "/TaskTemplate/ForceUpdate";
pub const UPDATE_POLICY: &str = "/UpdateConfig";
pub const ROLLBACK_POLICY: &str = "/RollbackConfig";
pub const MODE: &str = "/Mode";
/// The JSON pointer of the label in which `docker stack deploy` records the image from the stack file.
pub const STACK_IMAGE_LABEL: &str = "/Labels/com.docker.stack.image";
pub const CONSTRAINTS: &str = "/TaskTemplate/Placement/Constraints";
pub const MEMORY_LIMIT: &str = "/TaskTemplate/Resources/Limits/MemoryBytes";
pub const CPU_LIMIT: &str = "/TaskTemplate/Resources/Limits/NanoCPUs";
pub const AVAILABILITY: &str = "/Availability";
pub(crate) const NODE_ROLE: &str = "/Role";
/// The JSON pointer of a whole node spec. An edit with this pointer removes the node.
pub const WHOLE_NODE: &str = "";
pub const PLACEMENT: &str = "/TaskTemplate/Placement";
pub const PLATFORMS: &str = "/TaskTemplate/Placement/Platforms";

/// Returns the platform filter for an image, or `None` if its platforms are unknown.
///
/// The platforms are written as `{Architecture, OS}` without variants, sorted and without duplicates. The Docker CLI
/// writes this form, and the scheduler compares these two values. For 32-bit ARM the CLI omits the architecture,
/// because such a node reports `armv7l`, which never equals `arm` (moby/swarmkit#2294).
pub fn platform_filter(platforms: Option<&[Platform]>) -> Option<Value> {
    let mut list: Vec<&Platform> =
        platforms.unwrap_or_default().iter().filter(|platform| !platform.is_unknown()).collect();
    list.sort();
    list.dedup();
    let written = |platform: &&Platform| match platform.architecture.as_str() {
        "arm" => serde_json::json!({ "OS": platform.os }),
        architecture => serde_json::json!({ "Architecture": architecture, "OS": platform.os }),
    };
    (!list.is_empty()).then(|| list.iter().map(written).collect())
}

/// Returns a copy of `now` with a new image and its platforms.
pub(crate) fn with_image(now: &EditableFields, image: &str, platforms: Option<&[Platform]>) -> EditableFields {
    let target = match platform_filter(platforms) {
        Some(value) => SpecField { path: PLATFORMS.to_owned(), value: Some(value), alone: now.platforms.alone },
        None if now.platforms.path == PLATFORMS => SpecField { value: None, ..now.platforms.clone() },
        None => now.platforms.clone(),
    };
    EditableFields { image: image.to_owned(), platforms: target, ..now.clone() }
}
