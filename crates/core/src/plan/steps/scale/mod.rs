//! The step that sets the number of replicas of a service.

use serde_json::Value;

use super::Describe;
use crate::plan::{
    CandidateNode, Direction, EditedObject, HeldValues, ImageRecord, Inverse, SpecChange, SpecEdit, SpecImage, Step,
    StepAction, StepKind, StepService, Target, TaskWords, Values,
};
use crate::swarm::{ServiceId, ServiceMode, UntouchedHash};
use crate::text::quoted;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScaleStep {
    pub service: ServiceId,
    pub edit: SpecEdit,
    /// The hash of the service's spec without the image, the platforms and the force counter.
    pub rest: UntouchedHash,
    /// The service's image, which scaling does not change.
    pub image: SpecImage,
    /// Whether the service's image was known to work or to fail when the plan was made.
    pub track_record: ImageRecord,
    /// The nodes with room for new tasks.
    pub lands: Vec<CandidateNode>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Replicas {
    pub from: u64,
    pub to: u64,
}

impl ScaleStep {
    /// Returns the replica counts before and after, swapped for `Back`. An absent count means 1, as it does to Docker.
    pub fn replicas(&self, direction: Direction) -> Replicas {
        let [from, to] =
            [&self.edit.before, &self.edit.after].map(|value| value.as_ref().and_then(Value::as_u64).unwrap_or(1));
        if direction == Direction::Forward { Replicas { from, to } } else { Replicas { from: to, to: from } }
    }
}

impl Describe for ScaleStep {
    fn target(&self) -> Target<'_> {
        Target::Service(&self.service)
    }

    fn special_label(&self, action: StepAction) -> Option<&'static str> {
        match self.replicas(Direction::Forward) {
            _ if action != StepAction::Update => None,
            Replicas { to: 0, .. } => Some("stop"),
            Replicas { from: 0, .. } => Some("start"),
            _ => Some("scale"),
        }
    }

    fn values(&self, _: &dyn Fn(&str) -> String) -> Values {
        let Replicas { from, to } = self.replicas(Direction::Forward);
        Values { from: counted_replicas(from), to: counted_replicas(to) }
    }

    fn inverse(&self) -> Inverse {
        Inverse::Restore
    }

    fn command(&self, step: &Step) -> String {
        format!("docker service scale {}", quoted(&format!("{}={}", step.name, self.replicas(Direction::Forward).to)))
    }

    fn task_words(&self, direction: Direction) -> TaskWords {
        match self.replicas(direction) {
            // Any task that still runs in a stopped service is about to end.
            Replicas { from: 0, .. } if direction == Direction::Forward => TaskWords { target: "new", other: "ends" },
            Replicas { from, to } if to < from => TaskWords { target: "stays", other: "ends" },
            _ => TaskWords { target: "new", other: "stays" },
        }
    }

    fn service(&self) -> Option<StepService<'_>> {
        Some(StepService {
            id: &self.service,
            from: &self.image,
            to: &self.image,
            track_record: self.track_record,
            lands: &self.lands,
        })
    }

    fn spec(&self) -> Option<SpecChange<'_>> {
        Some(SpecChange { edits: std::slice::from_ref(&self.edit), rest: &self.rest })
    }

    fn held_by(&self, object: EditedObject<'_>) -> HeldValues {
        let has =
            |count| matches!(object, EditedObject::Service(service) if service.mode == ServiceMode::Replicated(count));
        let Replicas { from, to } = self.replicas(Direction::Forward);
        HeldValues { before: has(from), after: has(to) }
    }
}

impl Step {
    pub fn replicas(&self) -> Option<Replicas> {
        if let StepKind::Scale(scale) = &self.kind { Some(scale.replicas(Direction::Forward)) } else { None }
    }
}

/// Formats a number of replicas: `1 replica`, `3 replicas`.
pub fn counted_replicas(count: u64) -> String {
    if count == 1 { "1 replica".to_owned() } else { format!("{count} replicas") }
}
