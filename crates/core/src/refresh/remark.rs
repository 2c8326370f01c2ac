//! Remarks, which explain why a refresh does not update a service.

use serde::Serialize;
use sha2::{Digest as _, Sha256};

use crate::text::grouped_as_met;
use crate::text::hash::hex;
use crate::text::hint::Hint;

/// The category of a remark in a refresh. Remarks are listed in the order of these variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum RemarkKind {
    /// The service is failing, and its last change was an earlier refresh.
    Down,
    /// A registry has not answered, so an update may have been missed.
    Failed,
    /// The update was skipped, and needs either the operator's decision or a different image.
    LeftOut,
    /// A service label forbids updates, or forbids an update this large.
    Held,
    /// The update is postponed, and a later refresh may apply it.
    Waits,
    /// The base image has a newer build, so the service's image should be rebuilt.
    Base,
    Note,
}

impl RemarkKind {
    pub fn label(self) -> &'static str {
        ["failing", "unknown", "left out", "held", "waits", "base", "note"][self as usize]
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remark {
    pub kind: RemarkKind,
    /// The full names of the services that the remark applies to.
    pub services: Vec<String>,
    pub text: String,
    pub hint: Hint,
    /// True if the remark is only a reminder that a build was rolled back in these services.
    pub(super) is_reminder: bool,
}

/// How often a quiet refresh mentions a remark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RemarkFrequency {
    Never,
    Once,
    EveryRun,
}

impl Remark {
    pub fn urgency(&self) -> RemarkFrequency {
        match self.kind {
            _ if self.is_reminder => RemarkFrequency::Never,
            RemarkKind::Down | RemarkKind::Failed => RemarkFrequency::EveryRun,
            RemarkKind::LeftOut | RemarkKind::Base => RemarkFrequency::Once,
            // A remark without a hint needs no decision: either no update is withheld, or a later refresh applies it.
            RemarkKind::Held | RemarkKind::Waits if !self.hint.is_empty() => RemarkFrequency::Once,
            RemarkKind::Held | RemarkKind::Waits | RemarkKind::Note => RemarkFrequency::Never,
        }
    }

    /// Returns a short hash of the text and the hint, which identifies the same remark in a later refresh.
    pub fn hash(&self) -> String {
        hex(&Sha256::digest(format!("{}\n{}", self.text, self.hint))[..8])
    }

    /// Merges remarks that differ only in their services, and sorts the result by kind.
    pub fn gathered(remarks: Vec<Self>) -> Vec<Self> {
        let alike = grouped_as_met(
            remarks.into_iter().map(|remark| ((remark.kind, remark.text.clone(), remark.hint.to_string()), remark)),
        );
        let join = |mut first: Self, other: Self| {
            first.services.extend(other.services);
            first
        };
        let mut all: Vec<Self> = alike.into_iter().filter_map(|(_, same)| same.into_iter().reduce(join)).collect();
        all.sort_by_key(|remark| remark.kind);
        all
    }
}
