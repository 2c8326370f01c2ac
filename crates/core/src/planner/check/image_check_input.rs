//! The input of every check: one image and the services that would run it.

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

/// The reason why the services would run the image.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ImageCheckReason<'a> {
    /// A pin of this document that names the image.
    Pin(&'a PinDoc),
    /// The version manifest, used by a pin of this document or after a pin was cleared.
    Manifest(&'a PinDoc),
    /// A rollback to the image; also used for images that run already.
    Back,
}

/// One image and the services of a group that would run it.
pub struct ImageCheckInput<'a> {
    pub group: &'a GroupKey,
    pub services: Vec<&'a Service>,
    pub world: &'a World,
    pub facts: &'a Facts,
    pub image: &'a ImageRef,
    pub by: ImageCheckReason<'a>,
}

impl<'a> ImageCheckInput<'a> {
    /// Builds a finding about all services of the case, without a hint.
    pub fn all(&self, severity: Severity, code: Code, message: impl Into<String>) -> Finding {
        FindingWithoutSubject::new(severity, code, message, "").about(&self.services, self.world)
    }

    /// Returns the document that asks for the image; `None` for a rollback.
    pub(super) fn pins(&self) -> Option<&'a PinDoc> {
        if let ImageCheckReason::Pin(doc) | ImageCheckReason::Manifest(doc) = self.by { Some(doc) } else { None }
    }

    /// Returns the registry's answer for the reference, if known: digest and platforms.
    pub fn fact(&self) -> Option<&'a ResolvedImage> {
        self.facts.image(&self.image.text).known()
    }

    pub fn image_info(&self) -> Option<&'a ImageInfo> {
        let digest = self.image.digest.as_ref().or(self.fact().map(|fact| &fact.digest))?;
        self.facts.image_info(&self.image.by_digest(digest)).known().map(AsRef::as_ref)
    }

    /// Returns whether the image is proven to have run in this service; always `true` for a rollback.
    pub(crate) fn ran_in(&self, service: &Service) -> bool {
        let ran = |text: &str| ran_here(self.world, service, text);
        self.by == ImageCheckReason::Back
            || ran(&self.image.text)
            || self.fact().is_some_and(|fact| ran(&self.image.pinned(&fact.digest)))
    }

    /// Returns whether the image ran in all services of the case before.
    pub(crate) fn ran_here(&self) -> bool {
        self.services.iter().all(|service| self.ran_in(service))
    }

    /// Applies a check to each service and returns the findings. Services with the same result share one finding.
    pub fn each(&self, look: impl Fn(&Service) -> Option<FindingWithoutSubject>) -> Vec<Finding> {
        let found = grouped_as_met(self.services.iter().filter_map(|service| Some((look(service)?, *service))));
        found.into_iter().map(|(said, services)| said.about(&services, self.world)).collect()
    }
}

/// Names services by their members and hosts, both sorted: `n1 on host-1, host-2`. Without known hosts, by
/// members only.
pub fn subject(services: &[&Service], world: &World) -> String {
    let members: BTreeSet<String> = services.iter().map(|service| member_of(service)).collect();
    let hosts: BTreeSet<String> = services.iter().flat_map(|service| world.all_hosts(service)).collect();
    let members = members.into_iter().collect::<Vec<_>>().join(", ");
    let hosts = hosts.into_iter().collect::<Vec<_>>().join(", ");
    if hosts.is_empty() { members } else { format!("{members} on {hosts}") }
}

impl FindingWithoutSubject {
    /// Makes it a finding about these services.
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
