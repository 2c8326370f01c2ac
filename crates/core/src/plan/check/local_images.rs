//! Images that are built on the nodes, and are in no registry: allowed after a separate acknowledgement (`!`, `--unverified`).
//!
//! A registry answers alike for such an image and for a mistyped tag. So an image counts as local only if something says so: it
//! ran in the service, the engine has it, or the service's present image came from no registry either.

use super::image_check_input::{FindingWithoutSubject, ImageCheckInput, ImageCheckReason};
use crate::history::{describe, nodes_by_text};
use crate::image::ImageRef;
use crate::image::registry::{FactQuery, Facts, LookupError};
use crate::plan::CandidateNode;
use crate::plan::finding::{Code, Severity};
use crate::swarm::Service;
use crate::text::hint::Control;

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
        return Vec::new();
    }
    let present = ImageRef::parse(service.image()).ok().filter(|present| present.digest.is_none());
    [FactQuery::Local(case.image.text.clone())].into_iter().chain(present.map(|it| FactQuery::Image(it.text))).collect()
}

/// Returns the warning about a local image; `None` for any other.
pub(crate) fn assess(case: &ImageCheckInput<'_>, service: &Service) -> Option<FindingWithoutSubject> {
    let why = absence(case.image, case.facts)?;
    let world = case.world;
    let is_here = case.facts.exists(&FactQuery::Local(case.image.text.clone())).known().copied();
    let runs_local = || {
        let Ok(present) = ImageRef::parse(service.image()) else { return false };
        // A registry that is named and does not answer may well have it.
        let is_absent = absence(&present, case.facts)
            .is_some_and(|why| *why == LookupError::NotFound || present.host == "docker.io");
        let has_started =
            world.tasks(&service.id).iter().any(|task| task.image == present.text && task.had_its_image());
        is_absent && (has_started || world.health(&service.id).is_some_and(|health| health.fresh > 0))
    };
    let has_other_nodes = world.candidates(service).iter().any(|node| node.id != world.engine.node);
    let is_local = match is_here {
        _ if case.by == ImageCheckReason::Back => true,
        Some(true) => true,
        Some(false) if !has_other_nodes => false,
        _ => case.ran_in(service) || runs_local(),
    };
    let here = match is_here {
        Some(true) => format!("; {} has it", world.engine.host),
        Some(false) => format!("; {} does not have it", world.engine.host),
        None => String::new(),
    };
    if !is_local {
        return None;
    }
    let cause = why.sentence(&case.image.host, "such image");
    let nodes = nodes_by_text(world, case.group, service, &case.image.text);
    let mut others: Vec<String> = nodes.iter().map(|node| node.node.clone()).collect();
    others.retain(|node| is_here.is_none() || *node != world.engine.host);
    let elsewhere = match others.as_slice() {
        _ if nodes.iter().any(|node| node.ran) => format!("; {}", where_it_ran(case, service)),
        [] => String::new(),
        others => format!("; it is not known to be on {}", crate::text::name_list::join_names(others, 4)),
    };
    let message = format!("{} is taken for a local image ({cause}){here}{elsewhere}", case.image.text);
    let hint = Control::AcceptUnverified.press_or_add("--unverified")
        + " to go on without a registry: a node that lacks the image cannot start it";
    Some(FindingWithoutSubject::new(Severity::Warning, Code::NotVerified, message, hint))
}

/// Says on which of a service's nodes the image is known to have been.
pub(super) fn where_it_ran(case: &ImageCheckInput<'_>, service: &Service) -> String {
    let lands = nodes_by_text(case.world, case.group, service, &case.image.text);
    // Findings are compared for equality, so a finding must not contain an age; the plan shows the age on
    // its own line.
    let lands: Vec<CandidateNode> = lands.iter().map(|land| CandidateNode { until: None, ..land.clone() }).collect();
    describe(&lands, case.world.heard.unwrap_or_default())
}
