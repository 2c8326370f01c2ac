//! Stores external deploys: images that were observed working in a service, but that pinnace did not deploy.
//!
//! A record of kind `seen` holds the observations of one group at one time, with one step per service. The record has
//! no ticket, because nothing was changed or claimed. A watching console writes the same kind of record to its local
//! log.

use serde_json::Value;

use crate::change::ChangeRecord;
use crate::plan::{ImageStep, PlanKind, SpecImage, Step, StepAction, StepKind, UnknownKeys, VERSION};
use crate::reference::Digest;
use crate::swarm::{ChangeId, EditableFields, ServiceId, SpecField, UntouchedHash};
use crate::time::Time;

/// An observation that a service worked with an image or revision that another tool deployed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExternalDeploy {
    /// The id of the journal record that stores this observation.
    pub record: ChangeId,
    pub service_id: ServiceId,
    pub service: String,
    /// The service's name within its group, such as `api` for `shop_api`.
    pub member: String,
    /// The host names of the nodes that ran the service's tasks, joined by commas.
    pub node: String,
    /// The image, the platforms and the force counter in the service's spec.
    pub editable_fields: EditableFields,
    /// The image's digest; `None` if the image was known only by its tag.
    pub digest: Option<Digest>,
    /// The hash of the service's spec without the editable fields.
    pub rest: UntouchedHash,
    /// The hash of the service's task template. `None` if an older pinnace wrote the record.
    pub template: Option<UntouchedHash>,
    /// True if the service was a one-off service that had completed.
    pub is_job: bool,
    /// When the service was observed, by the observing machine's clock.
    pub at: Option<Time>,
    /// The operator who recorded the observation, or empty if the record names none.
    pub by: String,
}

impl ExternalDeploy {
    /// Converts the observation to a plan step that does nothing. The journal stores an external deploy in this form.
    pub(crate) fn unit(&self) -> Step {
        let image = SpecImage { image: self.editable_fields.image.clone(), digest: self.digest.clone() };
        let mut extra = UnknownKeys::new();
        for (key, place) in [("platforms", &self.editable_fields.platforms), ("force", &self.editable_fields.force)] {
            extra.insert(key.to_owned(), serde_json::to_value(place).unwrap_or(Value::Null));
        }
        extra.extend(self.template.iter().map(|hash| ("template".to_owned(), hash.0.as_str().into())));
        let mut step = ImageStep::new(self.service_id.clone(), image.clone(), image, self.rest.clone());
        step.track_record.is_job = self.is_job;
        let (member, hosts) = (self.member.clone(), self.node.clone());
        Step { member, hosts, extra, ..Step::new(&self.service, StepAction::None, StepKind::Image(step)) }
    }

    fn read(record: &ChangeRecord, step: &Step) -> Option<Self> {
        let place = |key: &str| -> Option<SpecField> { serde_json::from_value(step.extra.get(key)?.clone()).ok() };
        let image = step.image()?;
        let editable_fields = EditableFields {
            image: image.to.image.clone(),
            platforms: place("platforms")?,
            force: place("force")?,
            update: None,
        };
        Some(Self {
            record: record.change.clone(),
            service_id: image.service.clone(),
            service: step.name.clone(),
            member: step.member.clone(),
            node: step.hosts.clone(),
            editable_fields,
            digest: image.to.digest.clone(),
            rest: image.rest.clone(),
            template: step.extra.get("template").and_then(Value::as_str).map(|hash| UntouchedHash(hash.to_owned())),
            is_job: image.track_record.is_job,
            at: Some(record.plan.created),
            by: record.extra.get("by").and_then(Value::as_str).unwrap_or_default().to_owned(),
        })
    }
}

/// Returns the external deploys in a record. Empty if the record is of another kind, or has a newer format.
pub fn sightings(record: &ChangeRecord) -> Vec<ExternalDeploy> {
    if record.plan.kind != PlanKind::ExternalDeploy || record.v > VERSION {
        return Vec::new();
    }
    record.plan.steps.iter().filter_map(|step| ExternalDeploy::read(record, step)).collect()
}
