//! Finds out why a node could not pull an image.

use std::time::Duration;

use pinnace_core::image::registry::{Fact, LookupError, ResolvedImage};
use pinnace_core::reference::ImageRef;
use pinnace_core::rollout::{AssignedNode, ImageLookups, cause};
use pinnace_core::text::problem::Problem;

use crate::cluster::Cluster;

/// The longest that one registry lookup may delay a change.
const REGISTRY_LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

/// Looks up an image in its registry, with a short timeout so that the change is not held up.
pub(crate) async fn look_up(cluster: &Cluster, image: &ImageRef) -> Fact<ResolvedImage> {
    tokio::time::timeout(REGISTRY_LOOKUP_TIMEOUT, cluster.image(&image.text)).await.unwrap_or_else(|_| Fact::Failed {
        why: LookupError::Unreachable(format!("no answer in {} s", REGISTRY_LOOKUP_TIMEOUT.as_secs())),
        at: cluster.docker.clock().now(),
    })
}

/// Adds the likely cause to a failed pull by querying the registry from this machine. Most engines report every pull
/// failure as `No such image`.
pub(crate) async fn explain_pull(
    cluster: &Cluster,
    image: &str,
    host: &AssignedNode,
    scaled: Option<&str>,
    problem: Problem,
) -> Problem {
    let Ok(image) = ImageRef::parse(image) else { return problem };
    let ours = look_up(cluster, &image).await;
    let bare = match &ours {
        Fact::Known { .. } => {
            tokio::time::timeout(REGISTRY_LOOKUP_TIMEOUT, cluster.without_credentials(&image)).await.unwrap_or_default()
        }
        _ => Fact::Unknown,
    };
    cause(&image, &ImageLookups { ours, bare }, host, scaled)
        .map(|cause| cause.causing(&problem.why))
        .unwrap_or(problem)
}
