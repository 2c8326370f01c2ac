//! Remarks, which explain why a refresh does not update a service.

use schemars::JsonSchema;
use serde::Serialize;
use sha2::{Digest as _, Sha256};

use crate::text::grouped_as_met;
use crate::text::hash::hex;
use crate::text::hint::Hint;

/// The category of a remark, which is a message of `pinnace refresh` about some services. Remarks are listed in the
/// order of these variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RemarkKind {
    /// The service needs attention, and was last changed by an earlier `pinnace refresh`.
    Down,
    /// A registry has not answered, so an update may have been missed.
    Failed,
    /// The update was skipped, and needs either the operator's decision or a different image.
    LeftOut,
    /// A label on the service forbids all updates, or allows only smaller updates than the available one.
    Held,
    /// The update is postponed, for example because the build is too recent. A later `pinnace refresh` may apply the
    /// update.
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
    /// True if the remark only says that an update is skipped because the same build was rolled back earlier.
    /// `pinnace refresh --quiet` never prints such a remark.
    pub(super) is_reminder: bool,
}

/// How often repeated runs of `pinnace refresh --quiet` print the same remark.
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

    /// Returns a short hash of the text and the hint, by which a later `pinnace refresh` recognizes a remark that it
    /// has already printed.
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
