//! Handles *local images*, which are built on the nodes and exist in no registry.
//!
//! A local image needs a separate acknowledgement (`!` in the console, or `--unverified`), unless it was built on the
//! only node that can run the service.
//!
//! A registry gives the same answer for a local image as for a mistyped tag. An image therefore counts as local only
//! with further evidence: the image ran in the service, the connected Docker daemon has the image, or the service's
//! current image is not in a registry either.

use super::image_check_input::{ImageCheckInput, ImageCheckReason};
use crate::finding::{Code, FindingWithoutSubject, Severity};
use crate::history::rebuilt::is_bound_here;
use crate::history::{describe_nodes, nodes_by_text};
use crate::image::registry::{FactQuery, Facts, LocalOrigin, LookupError};
use crate::plan::CandidateNode;
use crate::reference::ImageRef;
use crate::swarm::Service;
use crate::text::command::Flag;
use crate::world::World;

/// Returns the lookup error if it suggests that no registry has the image. Always `None` for a reference with a digest.
///
/// "Not found" is not the only such error: Docker Hub asks for credentials when a name is unknown, and a swarm without
/// a registry may not reach Docker Hub at all.
fn absence<'f>(image: &ImageRef, facts: &'f Facts) -> Option<&'f LookupError> {
    use LookupError::{Denied, ImageId, NoCredentials, NotFound, Unreachable};
    match facts.image(&image.text).failed()? {
        _ if image.digest.is_some() => None,
        why @ (NotFound | ImageId | Unreachable(_)) => Some(why),
        why @ (Denied | NoCredentials) if image.host == "docker.io" => Some(why),
        _ => None,
    }
}

/// Returns the queries that show whether an image is local, including queries that are already answered.
pub(crate) fn queries(case: &ImageCheckInput<'_>, service: &Service) -> Vec<FactQuery> {
    if absence(case.image, case.facts).is_none() {
        // After any failed lookup, ask the Docker daemon: a rollback may depend on a cached copy, and a local build can
        // have any name.
        let may_be_here = case.by == ImageCheckReason::Back || case.image.digest.is_none();
        let is_unverified = may_be_here && case.facts.image(&case.image.text).failed().is_some();
        return Vec::from_iter(is_unverified.then(|| FactQuery::Local(case.image.text.clone())));
    }
    let present = ImageRef::parse(service.image()).ok().filter(|present| present.digest.is_none());
    [FactQuery::Local(case.image.text.clone())]
        .into_iter()
        .chain(present.map(|image| FactQuery::Image(image.text)))
        .collect()
}

/// Returns an informational finding if the image needs no registry, because it is a local build on the only node that
/// can run the service.
pub(crate) fn built_here(case: &ImageCheckInput<'_>, service: &Service) -> Option<FindingWithoutSubject> {
    let local = case.facts.local_build(&case.image.text)?;
    if !is_bound_here(case.world, service) || case.facts.needs_signature(case.image) {
        return None;
    }
    let place = if local.origin == LocalOrigin::Built { "was built on" } else { "was found only on" };
    let message =
        format!("{} {place} {}, the only node that can run it", case.image.short(true), case.world.engine.host);
    Some(FindingWithoutSubject::new(Severity::Info, Code::NotVerified, message, ""))
}

/// Returns a finding if the image seems to be local, which means that it exists only on nodes and not in a registry.
/// Returns `None` if there is no evidence of that.
pub(crate) fn assess(case: &ImageCheckInput<'_>, service: &Service) -> Option<FindingWithoutSubject> {
    if let Some(built) = built_here(case, service) {
        return Some(built);
    }
    let why = absence(case.image, case.facts)?;
    let world = case.world;
    let is_here = case.facts.is_here(&case.image.text);
    let runs_local = || {
        let Ok(present) = ImageRef::parse(service.image()) else { return false };
        // If the image names a registry that does not answer, that registry may well have the image.
        let is_absent = absence(&present, case.facts)
            .is_some_and(|why| *why == LookupError::NotFound || present.host == "docker.io");
        let has_started =
            world.tasks(&service.id).iter().any(|task| task.image == present.text && task.had_its_image());
        is_absent && (has_started || world.health(&service.id).is_some_and(|health| health.fresh > 0))
    };
    let is_local = case.by == ImageCheckReason::Back
        || is_here == Some(true)
        || (!is_on_no_node(case, service) && (case.ran_in(service) || runs_local()));
    if !is_local {
        return None;
    }
    let cause = why.sentence(&case.image.host, "such image");
    let message = format!("{} is treated as a local image ({cause}){}", case.image.text, whereabouts(case, service));
    let hint =
        "use " + Flag::Unverified + " to continue without a registry: tasks cannot start on nodes without the image";
    Some(FindingWithoutSubject::new(Severity::Warning, Code::NotVerified, message, hint))
}

/// Corrects the current node's entry in `nodes` with the Docker daemon's answer about `image`. Old tasks are weaker
/// evidence, because the image may have been pruned since.
pub(crate) fn confirmed(
    mut nodes: Vec<CandidateNode>,
    world: &World,
    facts: &Facts,
    image: &str,
) -> Vec<CandidateNode> {
    if let Some(is_here) = facts.is_here(image)
        && let Some(own) = nodes.iter_mut().find(|node| node.node == world.engine.host)
    {
        own.ran = is_here;
        own.until = None;
    }
    nodes
}

/// True if the service can run only on the current node, and that node does not have the image.
pub(super) fn is_on_no_node(case: &ImageCheckInput<'_>, service: &Service) -> bool {
    case.facts.is_here(&case.image.text) == Some(false) && is_bound_here(case.world, service)
}

/// Describes which of the service's nodes have the image. Each clause starts with a semicolon, so the result can be
/// appended to a message.
pub(super) fn whereabouts(case: &ImageCheckInput<'_>, service: &Service) -> String {
    let world = case.world;
    let mut nodes = nodes_by_text(world, case.group, service, &case.image.text);
    // Findings are compared for equality, so a finding must not contain an age; the plan shows the age on its own line.
    for node in &mut nodes {
        node.until = None;
    }
    let mut clauses = vec![String::new()];
    let answer =
        case.facts.is_here(&case.image.text).filter(|_| nodes.iter().any(|node| node.node == world.engine.host));
    if let Some(is_here) = answer {
        clauses.push(format!(
            "{} {}",
            world.engine.host,
            if is_here { "has the image" } else { "does not have the image" }
        ));
        nodes.retain(|node| node.node != world.engine.host);
    }
    if !nodes.is_empty() {
        clauses.push(describe_nodes(&nodes, nodes.len() == 1 && answer.is_none(), world.heard.unwrap_or_default()));
    }
    clauses.join("; ")
}
