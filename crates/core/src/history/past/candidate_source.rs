//! Where a rollback target is known from.

use crate::journal::GroupHistory;
use crate::pins::PinScope;
use crate::swarm::ChangeId;

/// The source from which an image of a service is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CandidateSource {
    /// A change in the journal; holds its id.
    Change(ChangeId),
    EnginePrevious,
    /// An old task in the service's task history.
    OldTask,
    /// An observation of the running image; holds the operator who recorded it.
    Seen(String),
    /// The release with this number.
    Release(u64),
    /// The pin in force that covers the service.
    Pin(PinScope),
    /// The service's current spec.
    Now,
    /// A tag in the registry; the image never ran here.
    Registry,
}

impl CandidateSource {
    /// Returns the word that JSON uses.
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

    /// Describes the source in a phrase, such as "by change …".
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
