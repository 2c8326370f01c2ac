//! The input that all image checks share: one image, and the services that would run it.

use std::collections::BTreeSet;

use crate::finding::{Code, Finding, FindingWithoutSubject, Severity};
use crate::history::ran_here;
use crate::image::registry::{Facts, ImageInfo, ResolvedImage};
use crate::pins::PinDoc;
use crate::planner::Inputs;
use crate::reference::ImageRef;
use crate::swarm::{GroupKey, Service, member_of};
use crate::text::grouping::grouped_as_met;
use crate::world::World;

/// Why the services would run the image that is being checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ImageCheckReason<'a> {
    /// A pin in the given document names the image.
    Pin(&'a PinDoc),
    /// The image comes from pgEdge's version manifest (its list of default images), either through a `manifest` pin in
    /// the given document or because a pin was cleared.
    Manifest(&'a PinDoc),
    /// The services are being rolled back to the image, or already run the image.
    Back,
}

/// An image to check, and the services of one group that would run it.
pub struct ImageCheckInput<'a> {
    pub group: &'a GroupKey,
    pub services: Vec<&'a Service>,
    pub world: &'a World,
    pub facts: &'a Facts,
    pub image: &'a ImageRef,
    pub by: ImageCheckReason<'a>,
}

impl<'a> ImageCheckInput<'a> {
    /// Builds a finding that applies to all services being checked. The finding has no hint.
    pub fn all(&self, severity: Severity, code: Code, message: impl Into<String>) -> Finding {
        FindingWithoutSubject::new(severity, code, message, "").about(&self.services, self.world)
    }

    /// Returns the pin document that requests the image, or `None` for a rollback.
    pub(super) fn pins(&self) -> Option<&'a PinDoc> {
        if let ImageCheckReason::Pin(doc) | ImageCheckReason::Manifest(doc) = self.by { Some(doc) } else { None }
    }

    /// Returns the image's digest and platforms, if the registry lookup has succeeded.
    pub fn fact(&self) -> Option<&'a ResolvedImage> {
        self.facts.image(&self.image.text).known()
    }

    pub fn image_info(&self) -> Option<&'a ImageInfo> {
        let digest = self.image.digest.as_ref().or(self.fact().map(|fact| &fact.digest))?;
        self.facts.image_info(&self.image.by_digest(digest)).known().map(AsRef::as_ref)
    }

    /// True if the image is proven to have run in `service`. Always true for a rollback.
    pub(crate) fn ran_in(&self, service: &Service) -> bool {
        let ran = |text: &str| ran_here(self.world, service, text);
        self.by == ImageCheckReason::Back
            || ran(&self.image.text)
            || self.fact().is_some_and(|fact| ran(&self.image.pinned(&fact.digest)))
    }

    /// True if the image has run before in every service being checked.
    pub(crate) fn ran_here(&self) -> bool {
        self.services.iter().all(|service| self.ran_in(service))
    }

    /// Runs the check `look` for each service. Services with the same result share one finding.
    pub fn each(&self, look: impl Fn(&Service) -> Option<FindingWithoutSubject>) -> Vec<Finding> {
        let found = grouped_as_met(self.services.iter().filter_map(|service| Some((look(service)?, *service))));
        found.into_iter().map(|(finding, services)| finding.about(&services, self.world)).collect()
    }
}

/// Formats a finding's subject from the services' member names and hosts, such as `n1 on host-1, host-2`. The hosts are
/// omitted if none are known.
pub fn subject(services: &[&Service], world: &World) -> String {
    let members: BTreeSet<String> = services.iter().map(|service| member_of(service)).collect();
    let hosts: BTreeSet<String> = services.iter().flat_map(|service| world.all_hosts(service)).collect();
    let members = members.into_iter().collect::<Vec<_>>().join(", ");
    let hosts = hosts.into_iter().collect::<Vec<_>>().join(", ");
    if hosts.is_empty() { members } else { format!("{members} on {hosts}") }
}

impl FindingWithoutSubject {
    pub(crate) fn about(self, services: &[&Service], world: &World) -> Finding {
        let names = services.iter().map(|service| service.name.clone());
        Finding::new(self.severity, self.code, subject(services, world), self.message).hint(self.hint).on(names)
    }
}

impl<'a> Inputs<'a> {
    pub(in crate::planner) fn image_case(
        &self,
        service: &'a Service,
        image: &'a ImageRef,
        by: ImageCheckReason<'a>,
    ) -> ImageCheckInput<'a> {
        ImageCheckInput { group: self.group, services: vec![service], world: self.world, facts: self.facts, image, by }
    }
}
