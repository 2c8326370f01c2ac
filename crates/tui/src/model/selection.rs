//! The selection describes what is under a screen's cursor.
//!
//! Code that acts on "this service" or "this image" reads the [`Selection`], and therefore works the same on every
//! screen.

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
    /// The part of the group that a plan for this selection covers, or `None` if no plan can be made.
    pub scope: Option<Scope>,
    pub service: Option<SelectedService>,
    pub task: Option<String>,
    pub image: Option<SelectedImage<'a>>,
    pub change: Option<ChangeId>,
    /// The reason to report when an action needs something that the selection does not have.
    pub(crate) missing: Unavailable,
    /// True if the rollback key applies to a change to nodes, such as a drain, rather than to the selected service.
    pub(crate) rolls_back_nodes: bool,
    /// The node that must be activated before the service's pending tasks can be scheduled.
    pub(crate) lacking_node: Option<NodeId>,
    pub(crate) replicas: SelectedReplicas,
    /// The source of the permanent fix, or the reason why this selection has no fix.
    pub(crate) fix: Result<FixSource<'a>, Unavailable>,
}

/// The service under the cursor, which may no longer exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SelectedService {
    /// `None` if the service no longer exists.
    pub id: Option<ServiceId>,
    /// The service's name, which is known even if the service no longer exists.
    pub name: String,
    /// The service's short name within its group, if known.
    pub member: Option<String>,
}

#[derive(Clone, Debug)]
pub struct SelectedImage<'a> {
    /// The image reference, as written.
    pub text: String,
    /// The service that the image is meant for, if known.
    pub service: Option<ServiceId>,
    /// The version of the group's pins that specifies this image's base image and contract (the rules that it must
    /// satisfy).
    pub pins: PinDocRevision<'a>,
}

/// The version of a group's pin document that applies to a selected image. The document is parsed only when the image's
/// rules are needed.
#[derive(Clone, Copy, Debug)]
pub enum PinDocRevision<'a> {
    None,
    InForce,
    Edited(&'a PinDoc),
    After(&'a Plan),
}

impl<'a> Selection<'a> {
    /// Creates an empty selection in a cluster. `missing` is the reason to report when an action needs something that
    /// was not added.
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

    pub(crate) fn with_group(mut self, group: &GroupKey) -> Self {
        self.group = Some(group.clone());
        self
    }

    pub(crate) fn with_scope(mut self, scope: Scope) -> Self {
        self.scope = Some(scope);
        self
    }

    /// Selects a service. `name` is used only if the service no longer exists.
    pub(crate) fn with_service(mut self, cluster_state: &ClusterState, id: &ServiceId, name: &str) -> Self {
        let service = cluster_state.world.services.get(id);
        self.service = Some(SelectedService {
            id: service.map(|service| service.id.clone()),
            name: service.map_or(name, |service| &service.name).to_owned(),
            member: service.map(member_of),
        });
        self
    }

    /// Selects the service of a plan step, if the step has a service.
    pub(crate) fn with_step(self, cluster_state: &ClusterState, step: &Step) -> Self {
        match step.service() {
            Some(of) => self.with_service(cluster_state, of.id, &step.name),
            None => self,
        }
    }

    /// Selects the image that a service currently has.
    pub(crate) fn with_image_of(mut self, service: Option<&Service>) -> Self {
        self.image = service.map(|service| SelectedImage {
            text: service.image().to_owned(),
            service: Some(service.id.clone()),
            pins: PinDocRevision::InForce,
        });
        self
    }

    /// Selects the image that a plan step would deploy.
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

    /// Returns the selected service, even if it no longer exists.
    pub fn service(&self) -> Result<&SelectedService, Unavailable> {
        self.service.as_ref().ok_or_else(|| self.missing.clone())
    }

    /// Returns the id of the selected service.
    ///
    /// # Errors
    ///
    /// Fails if no service is selected, or if the service no longer exists.
    pub fn service_id(&self) -> Result<&ServiceId, Unavailable> {
        self.service()?.id.as_ref().ok_or(Unavailable::Gone)
    }

    /// Returns the group and scope that a plan for this selection covers.
    pub(crate) fn planned(&self) -> Result<(GroupKey, Scope), Unavailable> {
        let group = self.group()?.clone();
        Ok((group, self.scope.clone().ok_or(Unavailable::NotHere)?))
    }

    /// Parses the selected image's reference.
    ///
    /// # Errors
    ///
    /// Fails if no image is selected, or if the reference is invalid.
    pub(crate) fn image_ref(&self) -> Result<ImageRef, Unavailable> {
        let is_gone = self.service.as_ref().is_some_and(|service| service.id.is_none());
        let missing = || if is_gone { Unavailable::Gone } else { self.missing.clone() };
        let text = &self.image.as_ref().filter(|image| !image.text.is_empty()).ok_or_else(missing)?.text;
        ImageRef::parse(text)
            .map_err(|error| Unavailable::Obstacle(format!("`{text}` is not an image reference: {error}")))
    }

    /// Returns the base image and the contract (a set of rules for images) that the group's pins specify for the
    /// selected image.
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

/// The replica count that the scaling keys start from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SelectedReplicas {
    /// The count in the service's spec.
    Present,
    /// The replica count in the displayed scaling plan, or `None` if the plan has no count for the service.
    Planned(Option<u64>),
    /// Scaling is unavailable, because the displayed plan is not a scaling plan.
    Fixed,
}

/// The source of a permanent fix: text that the operator copies into a stack file or another tool, so that the next
/// deploy keeps a change.
#[derive(Clone, Copy, Debug)]
pub(crate) enum FixSource<'a> {
    /// The selected group's current pins.
    InForce,
    Edited {
        doc: &'a PinDoc,
        in_force: &'a PinDoc,
    },
    Plan(&'a Plan),
}
