//! Handles rollbacks to an image that its registry cannot verify.
//!
//! Such a rollback is allowed if the digest has run in the service. It needs a separate acknowledgement (`!` in the
//! console, or `--unverified`).

use super::local_images::{confirmed, is_on_no_node, whereabouts};
use crate::finding::{Code, FindingWithoutSubject, Severity};
use crate::history::{evidence, landings, ran_here};
use crate::image::registry::lookup_diagnosis::failure;
use crate::image::registry::{Facts, LookupError};
use crate::planner::check::image_check_input::ImageCheckInput;
use crate::reference::ImageRef;
use crate::swarm::{GroupKey, Service};
use crate::text::command::Flag;
use crate::world::World;

/// Returns the finding for a rollback whose target image could not be looked up.
///
/// The nodes may still have the image cached if it is the previous spec's image, or a digest that ran in the service.
/// The finding is then a warning that needs a separate acknowledgement. For any other image, the finding remains an
/// error.
///
/// If the registry reports the image as missing, the warning also requires that every node that may get a task has run
/// the image. The previous spec of a failing service is exempt from this requirement.
pub(crate) fn assess(case: &ImageCheckInput<'_>, service: &Service, why: &LookupError) -> FindingWithoutSubject {
    let finding = failure(case.image, why, true);
    if finding.severity != Severity::Error {
        return finding;
    }
    if (why.is_missing() || *why == LookupError::ImageId) && is_on_no_node(case, service) {
        let message = finding.message + &whereabouts(case, service);
        return FindingWithoutSubject::new(
            Severity::Error,
            finding.code,
            message,
            "build or push the image again, or choose another image",
        );
    }
    if let Some(local) = super::local_images::assess(case, service) {
        return local;
    }
    let ran = case.image.digest.is_some() && ran_here(case.world, service, &case.image.text);
    let is_gone = why.is_missing() && !is_on_all_nodes(case.world, case.facts, case.group, service, case.image);
    let is_last_hope = is_previous(service, case.image) && case.world.is_unsettled(service);
    let may_be_cached = (ran || has_copy(case.world, service, case.image)) && !is_gone;
    if !is_last_hope && !may_be_cached {
        return finding;
    }
    let message = format!("{}{}", reason(case.image, why), whereabouts(case, service));
    let hint = "use " + Flag::Unverified + " to continue without the registry";
    FindingWithoutSubject::new(Severity::Warning, Code::NotVerified, message, hint)
}

/// True if every node that may get one of the service's tasks has already run the image, and so needs no registry.
pub(super) fn is_on_all_nodes(
    world: &World,
    facts: &Facts,
    group: &GroupKey,
    service: &Service,
    image: &ImageRef,
) -> bool {
    let nodes = confirmed(landings(world, group, service, &image.text), world, facts, &image.text);
    !nodes.is_empty() && nodes.iter().all(|node| node.ran)
}

fn is_previous(service: &Service, image: &ImageRef) -> bool {
    image.text != service.image() && service.previous.as_ref().is_some_and(|previous| previous.image == image.text)
}

/// True if a rollback to `image` is worth trying without the registry, because the nodes may still have the image. It
/// must be the previous spec's image, or a digest that probably ran in the service before.
pub(crate) fn has_copy(world: &World, service: &Service, image: &ImageRef) -> bool {
    let past = evidence(world, service, &image.text);
    if is_previous(service, image) {
        return world.is_unsettled(service) || !past.has_failed();
    }
    image.text != service.image() && image.digest.is_some() && past.likely_ran
}

/// Explains in one clause why the registry could not verify an image.
pub fn reason(image: &ImageRef, why: &LookupError) -> String {
    let host = &image.host;
    match why {
        LookupError::NotFound if image.digest.is_some() => format!("{host} no longer has the image"),
        _ => why.sentence(host, "such image"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::planner::check::image_check_input::ImageCheckReason;
    use crate::sample;
    use crate::swarm::{Task, TaskState};
    use crate::world::{Observation, World};

    /// Returns the severity and code for a rollback to an image whose tasks ended in `state` on the given `nodes`.
    fn said(text: &str, why: &LookupError, state: &TaskState, nodes: &[&str]) -> (Severity, &'static str) {
        let service = sample::service("web", "r.io/web:2");
        let group = GroupKey::of(&service);
        let mut world = World::default();
        world.apply(Observation::Nodes(["a", "b"].map(sample::node).to_vec()), sample::NOW);
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        let old = |node: &&str| Task {
            image: text.into(),
            desired: TaskState::Shutdown,
            ..sample::task(node, &service, node, state.clone(), 60)
        };
        world.apply(
            Observation::Tasks { service: service.id.clone(), tasks: nodes.iter().map(old).collect() },
            sample::NOW,
        );
        let image = ImageRef::parse(text).unwrap();
        let (services, facts) = (vec![&service], Facts::default());
        let case = ImageCheckInput {
            group: &group,
            services,
            world: &world,
            facts: &facts,
            image: &image,
            by: ImageCheckReason::Back,
        };
        let said = assess(&case, &service, why);
        assert!(!said.hint.is_empty());
        (said.severity, said.code.name())
    }

    #[test]
    fn a_digest_that_ran_takes_another_key_and_all_else_stays_an_error() {
        let digest = format!("r.io/web:1@sha256:{}", "1".repeat(64));
        let accept = (Severity::Warning, "not-verified");
        let gone = (Severity::Error, "image-not-found");
        let down = LookupError::Unreachable("connection refused".into());
        let lost = (Severity::Error, "registry-unreachable");
        for (text, why, state, nodes, expected) in [
            (&*digest, &down, TaskState::Shutdown, &["a"][..], accept),
            (&digest, &LookupError::Status { code: 503, reason: String::new() }, TaskState::Shutdown, &["a"], accept),
            (&digest, &LookupError::Denied, TaskState::Shutdown, &["a"], accept),
            (&digest, &down, TaskState::Rejected, &["a"], lost),
            (&digest, &down, TaskState::Shutdown, &[], lost),
            ("r.io/web:1", &down, TaskState::Shutdown, &["a"], lost),
            (&digest, &LookupError::NotFound, TaskState::Shutdown, &["a", "b"], accept),
            (&digest, &LookupError::NotFound, TaskState::Shutdown, &["a"], gone),
            ("r.io/web:1", &LookupError::NotFound, TaskState::Shutdown, &["a", "b"], gone),
            // The service pulls with its own credentials, so this is an ordinary warning that needs no separate
            // acknowledgement.
            (&digest, &LookupError::NoCredentials, TaskState::Shutdown, &["a"], (Severity::Warning, "no-credentials")),
        ] {
            assert_eq!(said(text, why, &state, nodes), expected, "{text} {why:?} {state} {nodes:?}");
        }
    }
}
