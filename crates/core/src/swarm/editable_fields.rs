//! The fields of a service spec that a change edits, and their values for a new image.

use serde_json::Value;

use super::{EditableFields, SpecField};
use crate::reference::Platform;

/// The JSON pointer of the image reference in a service spec.
pub const IMAGE: &str = "/TaskTemplate/ContainerSpec/Image";
/// The JSON pointer of the number of replicas in a service spec.
pub const REPLICAS: &str = "/Mode/Replicated/Replicas";
/// The JSON pointer of the counter in a service spec whose increase restarts the tasks.
pub const FORCE: &str = "/TaskTemplate/ForceUpdate";
/// The JSON pointer of the update policy in a service spec.
pub const UPDATE_POLICY: &str = "/UpdateConfig";
pub const ROLLBACK_POLICY: &str = "/RollbackConfig";
pub const MODE: &str = "/Mode";
/// The JSON pointer of the image as the stack file names it.
pub const STACK_IMAGE_LABEL: &str = "/Labels/com.docker.stack.image";
pub const CONSTRAINTS: &str = "/TaskTemplate/Placement/Constraints";
pub const MEMORY_LIMIT: &str = "/TaskTemplate/Resources/Limits/MemoryBytes";
pub const CPU_LIMIT: &str = "/TaskTemplate/Resources/Limits/NanoCPUs";
/// The JSON pointer in a node spec of the setting whether the node takes tasks.
pub const AVAILABILITY: &str = "/Availability";
/// The JSON pointer of the role in a node spec.
pub(crate) const NODE_ROLE: &str = "/Role";
/// The JSON pointer of a whole node spec, which an edit names to remove the node.
pub const WHOLE_NODE: &str = "";
/// The JSON pointer of the rules by which the scheduler chooses nodes.
pub const PLACEMENT: &str = "/TaskTemplate/Placement";
/// The JSON pointer of the platforms that the scheduler filters nodes by.
pub const PLATFORMS: &str = "/TaskTemplate/Placement/Platforms";

/// Returns the editable fields of a spec after a change to this image and its platforms. Unknown
/// platforms remove the platform filter from the spec.
///
/// The platforms are written as `{Architecture, OS}` without variants, sorted and without duplicates: the `docker`
/// client writes this form, and the scheduler compares these two values. For 32-bit ARM the client leaves the
/// architecture out, because a node reports `armv7l` there, which never equals `arm` (moby/swarmkit#2294).
pub(crate) fn with_image(now: &EditableFields, image: &str, platforms: Option<&[Platform]>) -> EditableFields {
    let mut list: Vec<&Platform> =
        platforms.unwrap_or_default().iter().filter(|platform| !platform.is_unknown()).collect();
    list.sort();
    list.dedup();
    let written = |platform: &&Platform| match platform.architecture.as_str() {
        "arm" => serde_json::json!({ "OS": platform.os }),
        architecture => serde_json::json!({ "Architecture": architecture, "OS": platform.os }),
    };
    let value = (!list.is_empty()).then(|| list.iter().map(written).collect::<Value>());
    let target = match value {
        Some(value) => SpecField { path: PLATFORMS.to_owned(), value: Some(value), alone: now.platforms.alone },
        None if now.platforms.path == PLATFORMS => SpecField { value: None, ..now.platforms.clone() },
        None => now.platforms.clone(),
    };
    EditableFields { image: image.to_owned(), platforms: target, ..now.clone() }
}
