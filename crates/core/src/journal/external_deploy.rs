//! External deploys: images that ran well in a service but were not deployed by a change, recorded when
//! observed.
//!
//! A record of kind `seen` holds the observations of one group at one time, one step per service. It has no
//! ticket, because nothing was changed and nothing was claimed. A watching console writes the same record to
//! its local log.

use serde_json::Value;

use crate::change::ChangeRecord;
use crate::plan::{ImageStep, PlanKind, SpecImage, Step, StepAction, StepKind, UnknownKeys, VERSION};
use crate::reference::Digest;
use crate::swarm::{ChangeId, EditableFields, ServiceId, SpecField, UntouchedHash};
use crate::time::Time;

/// One external deploy: a service that was observed running well with its image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExternalDeploy {
    /// The id of the record that holds the observation.
    pub record: ChangeId,
    pub service_id: ServiceId,
    /// The service's name.
    pub service: String,
    /// The member that the service belonged to.
    pub member: String,
    /// The host names of its tasks' nodes, joined by commas.
    pub node: String,
    /// The editable fields of its spec: image, platforms and force counter.
    pub editable_fields: EditableFields,
    /// The image's digest; `None` if only a tag was known.
    pub digest: Option<Digest>,
    /// The hash of all other fields of its spec.
    pub rest: UntouchedHash,
    /// The hash of its task template; `None` if an older pinnace recorded it.
    pub template: Option<UntouchedHash>,
    /// Set if it had completed as a job.
    pub is_job: bool,
    /// The time of the observation, by the observing machine's clock.
    pub at: Option<Time>,
    /// The operator on whose behalf it was recorded; empty if the record does not say.
    pub by: String,
}

impl ExternalDeploy {
    /// Returns the step that holds the observation in a record.
    pub(crate) fn unit(&self) -> Step {
        let image = SpecImage { image: self.editable_fields.image.clone(), digest: self.digest.clone() };
        let mut extra = UnknownKeys::new();
        for (key, place) in [("platforms", &self.editable_fields.platforms), ("force", &self.editable_fields.force)] {
            extra.insert(key.to_owned(), serde_json::to_value(place).unwrap_or(Value::Null));
        }
        extra.extend(self.template.iter().map(|hash| ("template".to_owned(), hash.0.as_str().into())));
        let mut step = ImageStep::new(self.service_id.clone(), image.clone(), image, self.rest.clone());
        step.fared.is_job = self.is_job;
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
            is_job: image.fared.is_job,
            at: Some(record.plan.created),
            by: record.extra.get("by").and_then(Value::as_str).unwrap_or_default().to_owned(),
        })
    }
}

/// Returns the external deploys in a record; empty if the record is of another kind, or of another protocol
/// version.
pub fn sightings(record: &ChangeRecord) -> Vec<ExternalDeploy> {
    if record.plan.kind != PlanKind::ExternalDeploy || record.v > VERSION {
        return Vec::new();
    }
    record.plan.steps.iter().filter_map(|step| ExternalDeploy::read(record, step)).collect()
}
