//! The selection: everything under the cursor of a screen.
//!
//! Code that acts on "this service" or "this image" reads it, and so works the same on every screen.

use pinnace_core::pins;
use pinnace_core::pins::{PinDoc, PinOptions};
use pinnace_core::plan::{Plan, Scope, Step, StepService};
use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::id::{ChangeId, NodeId, ServiceId};
use pinnace_core::swarm::{GroupKey, Service, member_of};
use pinnace_core::world::World;

use crate::model::clusters::{ClusterId, ClusterState};
use crate::model::unavailable::Unavailable;

/// Everything under the cursor of a screen, from the cluster down to the task.
#[derive(Clone, Debug)]
pub struct Selection<'a> {
    pub cluster: ClusterId,
    pub node: Option<NodeId>,
    pub group: Option<GroupKey>,
    /// The part of the group that a plan made here covers; none if no plan can be made.
    pub scope: Option<Scope>,
    pub service: Option<SelectedService>,
    /// The task, by id.
    pub task: Option<String>,
    pub image: Option<SelectedImage<'a>>,
    pub change: Option<ChangeId>,
    /// The reason why the selection has no more than this.
    pub(crate) missing: Unavailable,
    /// True if a rollback here is about nodes, although a service is selected.
    pub(crate) rolls_back_nodes: bool,
    /// The id of the node that would have to be activated for the service's pending tasks.
    pub(crate) lacking_node: Option<NodeId>,
    pub(crate) replicas: SelectedReplicas,
    /// What a permanent fix is made from, or why there is none.
    pub(crate) fix: Result<FixSource<'a>, Unavailable>,
}

/// The service under the cursor, which may no longer exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SelectedService {
    /// The id; none once the service no longer exists.
    pub id: Option<ServiceId>,
    /// The name, also when the service no longer exists.
    pub name: String,
    /// The member name within the group; none if unknown.
    pub member: Option<String>,
}

/// The image under the cursor.
#[derive(Clone, Debug)]
pub struct SelectedImage<'a> {
    /// The reference, as written.
    pub text: String,
    /// The id of the service that the image is for, if known.
    pub service: Option<ServiceId>,
    /// The pins that may name the base image and the contract.
    pub pins: PinDocRevision<'a>,
}

/// The source of the pins for a selected image; they are read only when its rules are requested.
#[derive(Clone, Copy, Debug)]
pub enum PinDocRevision<'a> {
    /// No pins.
    None,
    InForce,
    Edited(&'a PinDoc),
    After(&'a Plan),
}

impl<'a> Selection<'a> {
    /// Starts a selection in a cluster; `missing` is the reason given for each part that is not added.
    pub(crate) fn new(cluster: ClusterId, missing: Unavailable) -> Self {
        Self {
            cluster,
            node: None,
            group: None,
            scope: None,
            service: None,
            task: None,
            image: None,
            change: None,
            missing,
            rolls_back_nodes: false,
            lacking_node: None,
            replicas: SelectedReplicas::Present,
            fix: Ok(FixSource::InForce),
        }
    }

    /// Adds a group.
    pub(crate) fn with_group(mut self, group: &GroupKey) -> Self {
        self.group = Some(group.clone());
        self
    }

    /// Adds the part of the group that a plan covers.
    pub(crate) fn with_scope(mut self, scope: Scope) -> Self {
        self.scope = Some(scope);
        self
    }

    /// Adds a service by its id, and by its name if it no longer exists.
    pub(crate) fn with_service(mut self, one: &ClusterState, id: &ServiceId, name: &str) -> Self {
        let service = one.world.services.get(id);
        self.service = Some(SelectedService {
            id: service.map(|service| service.id.clone()),
            name: service.map_or(name, |service| &service.name).to_owned(),
            member: service.map(member_of),
        });
        self
    }

    /// Adds the service of a step, if it has one.
    pub(crate) fn with_step(self, one: &ClusterState, step: &Step) -> Self {
        match step.service() {
            Some(of) => self.with_service(one, of.id, &step.name),
            None => self,
        }
    }

    /// Adds the current image of a live service.
    pub(crate) fn with_image_of(mut self, service: Option<&Service>) -> Self {
        self.image = service.map(|service| SelectedImage {
            text: service.image().to_owned(),
            service: Some(service.id.clone()),
            pins: PinDocRevision::InForce,
        });
        self
    }

    /// Adds the image that a step of a plan brings.
    pub(crate) fn with_image_after(mut self, plan: &'a Plan, step: &Step) -> Self {
        let image = |of: StepService<'_>| SelectedImage {
            text: of.to.image.clone(),
            service: Some(of.id.clone()),
            pins: PinDocRevision::After(plan),
        };
        self.image = step.service().map(image);
        self
    }

    pub fn group(&self) -> Result<&GroupKey, Unavailable> {
        self.group.as_ref().ok_or_else(|| self.missing.clone())
    }

    /// Returns the service, also when it no longer exists.
    pub fn service(&self) -> Result<&SelectedService, Unavailable> {
        self.service.as_ref().ok_or_else(|| self.missing.clone())
    }

    /// Returns the id of the service.
    ///
    /// # Errors
    /// Returns the reason why none is selected, or that the service no longer exists.
    pub fn service_id(&self) -> Result<&ServiceId, Unavailable> {
        self.service()?.id.as_ref().ok_or(Unavailable::Gone)
    }

    /// Returns the group and the part of it that a plan made here covers.
    pub(crate) fn planned(&self) -> Result<(GroupKey, Scope), Unavailable> {
        let group = self.group()?.clone();
        Ok((group, self.scope.clone().ok_or(Unavailable::NotHere)?))
    }

    /// Returns the image, parsed.
    ///
    /// # Errors
    /// Returns the reason why none is selected, or the error in its reference.
    pub(crate) fn image_ref(&self) -> Result<ImageRef, Unavailable> {
        let is_gone = self.service.as_ref().is_some_and(|service| service.id.is_none());
        let missing = || if is_gone { Unavailable::Gone } else { self.missing.clone() };
        let text = &self.image.as_ref().filter(|image| !image.text.is_empty()).ok_or_else(missing)?.text;
        ImageRef::parse(text)
            .map_err(|error| Unavailable::Obstacle(format!("`{text}` is not an image reference: {error}")))
    }

    /// Returns the base image and the contract that the pins name for the image.
    pub fn rules(&self, world: &World) -> PinOptions {
        let Some(image) = &self.image else { return PinOptions::default() };
        let Some(service) = image.service.as_ref().and_then(|id| world.services.get(id)) else {
            return PinOptions::default();
        };
        let own = GroupKey::of(service);
        let group = self.group.as_ref().unwrap_or(&own);
        match image.pins {
            PinDocRevision::None => PinOptions::default(),
            PinDocRevision::InForce => {
                let text = world.pins(group).ok().flatten().unwrap_or_default();
                pins::read(text).rules_for(group, service)
            }
            PinDocRevision::Edited(doc) => doc.rules_for(group, service),
            PinDocRevision::After(plan) => {
                pins::read(plan.pins_after.as_deref().unwrap_or_default()).rules_for(&plan.group, service)
            }
        }
    }
}

/// The number of replicas that the keys for scaling start from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SelectedReplicas {
    /// The number in the service's spec.
    Present,
    /// The number in the plan that is shown, if it has one for the service.
    Planned(Option<u64>),
    /// None: a plan is shown that is about something else.
    Fixed,
}

/// What a permanent fix is made from.
#[derive(Clone, Copy, Debug)]
pub(crate) enum FixSource<'a> {
    /// The pins in force of the selected group.
    InForce,
    Edited {
        doc: &'a PinDoc,
        in_force: &'a PinDoc,
    },
    Plan(&'a Plan),
}
