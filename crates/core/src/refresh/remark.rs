//! What a refresh says of the services that it does not update.

use serde::Serialize;
use sha2::{Digest as _, Sha256};

use crate::text::grouped_as_met;
use crate::text::hash::hex;
use crate::text::hint::Hint;

/// In the order in which they are listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum RemarkKind {
    /// The service is failing, and its last change was an earlier refresh.
    Down,
    /// A registry has not answered, so an update may have been missed.
    Failed,
    /// It needs a decision, or another image.
    LeftOut,
    /// A label allows no update, or no larger one.
    Held,
    /// A later refresh may take it.
    Waits,
    /// The image has to be built again.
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
    /// By their whole names.
    pub services: Vec<String>,
    pub text: String,
    pub hint: Hint,
    /// Set if it only repeats that a build was rolled back in these services.
    pub(super) is_reminder: bool,
}

/// How often a quiet refresh mentions a remark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Urgency {
    Never,
    Once,
    EveryRun,
}

impl Remark {
    pub fn urgency(&self) -> Urgency {
        match self.kind {
            _ if self.is_reminder => Urgency::Never,
            RemarkKind::Down | RemarkKind::Failed => Urgency::EveryRun,
            RemarkKind::LeftOut | RemarkKind::Base => Urgency::Once,
            // Without a hint there is nothing to decide: no update is withheld, or a later refresh takes it.
            RemarkKind::Held | RemarkKind::Waits if !self.hint.is_empty() => Urgency::Once,
            RemarkKind::Held | RemarkKind::Waits | RemarkKind::Note => Urgency::Never,
        }
    }

    /// Returns a short text that stays the same from run to run, as long as the remark does.
    pub fn hash(&self) -> String {
        hex(&Sha256::digest(format!("{}\n{}", self.text, self.hint))[..8])
    }

    /// Sorts remarks, and joins those that say the same of different services.
    pub fn gathered(remarks: Vec<Self>) -> Vec<Self> {
        let alike = grouped_as_met(remarks.into_iter().map(|it| ((it.kind, it.text.clone(), it.hint.to_string()), it)));
        let join = |mut first: Self, other: Self| {
            first.services.extend(other.services);
            first
        };
        let mut all: Vec<Self> = alike.into_iter().filter_map(|(_, same)| same.into_iter().reduce(join)).collect();
        all.sort_by_key(|remark| remark.kind);
        all
    }
}
