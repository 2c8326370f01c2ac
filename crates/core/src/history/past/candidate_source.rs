//! Names the source of a rollback target, so that users can see how pinnace knows about it.

use crate::journal::GroupHistory;
use crate::pins::PinScope;
use crate::swarm::ChangeId;

/// Where pinnace learned about an image that a service can be rolled back to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CandidateSource {
    /// The journal record of the change with this id.
    Change(ChangeId),
    EnginePrevious,
    OldTask,
    /// An observation of the running image. The text names the operator or source that recorded it.
    Seen(String),
    Release(u64),
    /// The current pin that applies to the service.
    Pin(PinScope),
    /// The service's current spec.
    Now,
    /// A tag in the registry. The service is not known to have run the image.
    Registry,
}

impl CandidateSource {
    pub fn label(&self) -> &'static str {
        match self {
            Self::Change(_) => "change",
            Self::EnginePrevious => "previous-spec",
            Self::OldTask => "task",
            Self::Seen(_) => "external",
            Self::Release(_) => "release",
            Self::Pin(_) => "pin",
            Self::Now => "spec",
            Self::Registry => "registry",
        }
    }

    pub fn change(&self) -> Option<&ChangeId> {
        if let Self::Change(change) = self { Some(change) } else { None }
    }

    /// Describes the source in a phrase such as "known from change shop#3".
    pub fn describe(&self, history: &GroupHistory) -> String {
        match self {
            Self::Change(change) => format!("known from change {}", history.name_of(change)),
            Self::EnginePrevious => "known from the service's previous spec".to_owned(),
            Self::OldTask => "known from the service's task history".to_owned(),
            Self::Seen(by) => format!("recorded by {by}"),
            Self::Release(number) => format!("kept in release {number}"),
            Self::Pin(key) => format!("known from {key}"),
            Self::Now => "known from the service's spec".to_owned(),
            Self::Registry => "known from the registry's tags".to_owned(),
        }
    }
}
