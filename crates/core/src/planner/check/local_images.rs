//! Images that are built on the nodes, and are in no registry: allowed after a separate acknowledgement (`!`, `--unverified`),
//! unless the only node that can run one has built it.
//!
//! A registry answers alike for such an image and for a mistyped tag. So an image counts as local only if something says so: it
//! ran in the service, the engine has it, or the service's present image came from no registry either.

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

/// Returns why no registry has an image without a digest. Docker Hub asks for a login for a name that it does not know, and a
/// swarm without a registry may not reach it at all.
fn absence<'f>(image: &ImageRef, facts: &'f Facts) -> Option<&'f LookupError> {
    use LookupError::{Denied, ImageId, NoCredentials, NotFound, Unreachable};
    match facts.image(&image.text).failed()? {
        _ if image.digest.is_some() => None,
        why @ (NotFound | ImageId | Unreachable(_)) => Some(why),
        why @ (Denied | NoCredentials) if image.host == "docker.io" => Some(why),
        _ => None,
    }
}

/// Returns the queries that show whether an image is local, including those that are answered.
pub(crate) fn queries(case: &ImageCheckInput<'_>, service: &Service) -> Vec<FactQuery> {
    if absence(case.image, case.facts).is_none() {
        // A rollback may then depend on what the nodes have, and a build under any name needs no registry.
        let may_be_here = case.by == ImageCheckReason::Back || case.image.digest.is_none();
        let is_unverified = may_be_here && case.facts.image(&case.image.text).failed().is_some();
        return Vec::from_iter(is_unverified.then(|| FactQuery::Local(case.image.text.clone())));
    }
    let present = ImageRef::parse(service.image()).ok().filter(|present| present.digest.is_none());
    [FactQuery::Local(case.image.text.clone())].into_iter().chain(present.map(|it| FactQuery::Image(it.text))).collect()
}

/// Returns the info about an image that needs no registry, because the only node of a service has built it.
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

/// Returns the finding about a local image; `None` for any other.
pub(crate) fn assess(case: &ImageCheckInput<'_>, service: &Service) -> Option<FindingWithoutSubject> {
    if let Some(built) = built_here(case, service) {
        return Some(built);
    }
    let why = absence(case.image, case.facts)?;
    let world = case.world;
    let is_here = case.facts.is_here(&case.image.text);
    let runs_local = || {
        let Ok(present) = ImageRef::parse(service.image()) else { return false };
        // A registry that is named and does not answer may well have it.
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

/// Lets the connected engine's answer replace what old tasks suggest about its node: the image may have been pruned since.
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

/// Returns whether the service can run only on the connected node, and that lacks the image.
pub(super) fn is_on_no_node(case: &ImageCheckInput<'_>, service: &Service) -> bool {
    case.facts.is_here(&case.image.text) == Some(false) && is_bound_here(case.world, service)
}

/// Says what is known of the image on the service's nodes, as clauses that follow another one.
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
