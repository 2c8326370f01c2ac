//! The journal: slots, records and local log events, folded into the history of a group.
//!
//! The protocol is described in `docs/journal.md`. This module only defines values; the engine crate reads
//! and writes them.

mod audit;
mod external_deploy;
mod external_event;
mod group_history;
mod hold;
pub mod local_log;
mod prune;
mod question;
mod sentences;
mod slot;
mod temporary_policy;
mod vanished_groups;
mod watched_time;

pub use audit::{AuditedConfig, FaultyEntry, JournalPlace, JournalRepair, audit};
pub use external_deploy::{ExternalDeploy, sightings};
pub(crate) use external_event::{EventAspect, EventTime, KnownEvents, add_events, is_well, may_be_same_revision};
pub use external_event::{EventService, ExternalEvent, ExternalEventKind, ServiceAction, unknown_events};
pub use group_history::{AmbiguousId, ChangeEntry, GroupHistory, OwnerState, UnreadableRecord, find_change};
pub use hold::HoldState;
pub use prune::{JournalEntryContent, StoredConfig, doomed};
pub use slot::{
    ChangeSlot, OperatorCommandEntry, STILL, SlotContent, SlotIdleTimer, TAKEOVER, operator_name, slot_name,
};
pub use temporary_policy::TemporaryPolicy;
pub use vanished_groups::{VanishedGroup, vanished_groups};
pub use watched_time::{UnwatchedTime, WatchedTime, unwatched};

use serde::{Deserialize, Serialize};

use crate::swarm::hex;

/// The newest version of the journal's protocol that this program knows. Objects of a higher version are displayed, but
/// never resumed, closed or pruned.
pub const VERSION: u32 = DEPLOY_VERSION;
/// The oldest version. It is written for everything that needs nothing newer, so that older programs can finish it.
pub(crate) const FIRST_VERSION: u32 = 1;
/// The version with tagged steps, restored revisions and temporary policies.
pub(crate) const TAGGED_VERSION: u32 = 3;
/// The version that lists the gates of each step, and holds the policy of the execution.
pub(crate) const GATED_VERSION: u32 = 4;
/// The version with deploys, hotfixes, the labels of nodes, and updates that go together.
pub(crate) const DEPLOY_VERSION: u32 = 5;
/// The common prefix of the names of all journal configs.
pub const PREFIX: &str = "pinnace.";
/// The prefix of a record's config name.
pub const RECORD: &str = "pinnace.r.";
/// The prefix of a slot's config name.
pub const SLOT: &str = "pinnace.s.";
/// The prefix of a log's config name.
pub const LOG: &str = "pinnace.l.";
/// The label of every slot with the protocol version.
pub const LABEL_V: &str = "pinnace.v";
/// The label of a slot with the hash of its group's text.
pub const LABEL_GROUP: &str = "pinnace.group";
/// The label of a record of external deploys with the hash of its group's text.
pub const LABEL_SEEN: &str = "pinnace.seen";

/// The largest size of a record's JSON, in bytes: the engine's limit for a config's data, before base64.
pub const RECORD_LIMIT: usize = 1_023_999;

/// Returns the name by which people know a change, `shop#3`, as one word for a shell.
pub fn change_name(group: &str, number: u64) -> String {
    format!("{}#{number}", crate::text::sanitize::quoted(group))
}

/// The state of a step; a slot stores one letter per step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum StepState {
    /// The initial state: the service was not touched.
    #[default]
    #[serde(rename = "-")]
    Untouched,
    /// The update is being posted, or its rollout is being watched.
    #[serde(rename = "p")]
    Updating,
    /// Converged on the target.
    #[serde(rename = "d")]
    Done,
    /// The rollback is being posted, or its rollout is being watched.
    #[serde(rename = "u")]
    RollingBack,
    /// Rolled back to the original values.
    #[serde(rename = "U")]
    RolledBack,
    /// Failed; the service may have the new spec.
    #[serde(rename = "f")]
    Failed,
    /// Superseded: another client changed the service.
    #[serde(rename = "o")]
    Superseded,
}

impl StepState {
    /// Returns its word for a reader, who must not take a refusal for a rollback.
    pub fn word(self, is_refused: bool) -> &'static str {
        if is_refused && self == Self::RolledBack { "refused" } else { self.label() }
    }

    const ALL: [(Self, char, &'static str); 7] = [
        (Self::Untouched, '-', "untouched"),
        (Self::Updating, 'p', "updating"),
        (Self::Done, 'd', "done"),
        (Self::RollingBack, 'u', "rolling-back"),
        (Self::RolledBack, 'U', "rolled-back"),
        (Self::Failed, 'f', "failed"),
        (Self::Superseded, 'o', "superseded"),
    ];

    /// Returns whether the step has no result yet.
    pub fn is_open(self) -> bool {
        matches!(self, Self::Untouched | Self::Updating | Self::RollingBack)
    }

    /// Returns the letter that a slot stores.
    pub fn letter(self) -> char {
        Self::ALL.iter().find(|(state, ..)| *state == self).map_or('-', |(_, letter, _)| *letter)
    }

    /// Returns the state's name, in lower case with hyphens.
    pub fn label(self) -> &'static str {
        Self::ALL.iter().find(|(state, ..)| *state == self).map_or("untouched", |(.., word)| word)
    }

    /// Returns the state of a letter; `None` if the letter is unknown.
    pub(crate) fn from_letter(letter: char) -> Option<Self> {
        Self::ALL.iter().find(|(_, l, _)| *l == letter).map(|(state, ..)| *state)
    }
}

/// The direction of a POST: forward to the plan's target, or back to the original values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Direction {
    /// Forward to the target.
    #[default]
    #[serde(rename = "to")]
    Forward,
    /// Back to the original values.
    #[serde(rename = "back")]
    Back,
}

/// A POST that a slot announces before it is made, as `unit:index:direction`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct UpdateIntent {
    /// The step's index in the plan.
    pub unit: usize,
    /// The service's version index that the POST is made at.
    pub index: u64,
    pub direction: Direction,
}

impl UpdateIntent {
    /// Parses the slot's text; `None` if it is empty or malformed.
    pub fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split(':');
        let unit = parts.next()?.parse().ok()?;
        let index = parts.next()?.parse().ok()?;
        let direction = match parts.next()? {
            "to" => Direction::Forward,
            "back" => Direction::Back,
            _ => return None,
        };
        Some(Self { unit, index, direction })
    }
}

impl std::fmt::Display for UpdateIntent {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let direction = match self.direction {
            Direction::Forward => "to",
            Direction::Back => "back",
        };
        write!(f, "{}:{}:{direction}", self.unit, self.index)
    }
}

/// The state of a change, as its slot stores it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ChangeState {
    /// An owner holds the change.
    Running,
    /// Released unfinished; any manager may resume the change.
    Detached,
    /// Every step is at its target.
    Done,
    /// A step failed, and no step has the new spec.
    Failed,
    /// Rolled back on an operator's order.
    #[serde(rename = "undone")]
    RolledBackByUser,
    /// Partial: the change ended, and steps have the new spec that should not have it, or not all steps
    /// have it.
    #[serde(rename = "left")]
    Partial,
    /// Abandoned: the change was closed before it began.
    #[serde(rename = "void")]
    Abandoned,
}

impl ChangeState {
    const ALL: [(Self, &'static str); 7] = [
        (Self::Running, "running"),
        (Self::Detached, "detached"),
        (Self::Done, "done"),
        (Self::Failed, "failed"),
        (Self::RolledBackByUser, "undone"),
        (Self::Partial, "left"),
        (Self::Abandoned, "void"),
    ];

    /// Returns the state's word for screens and JSON. Stored slots have other words for three states.
    pub fn label(self) -> &'static str {
        match self {
            Self::RolledBackByUser => "rolled-back",
            Self::Partial => "partial",
            Self::Abandoned => "abandoned",
            _ => self.as_str(),
        }
    }

    /// Returns the state's name as a slot stores it.
    pub fn as_str(self) -> &'static str {
        Self::ALL.iter().find(|(state, _)| *state == self).map_or("running", |(_, word)| word)
    }

    /// Returns the state of a name; `None` if the name is unknown.
    pub fn from_word(word: &str) -> Option<Self> {
        Self::ALL.iter().find(|(_, w)| *w == word).map(|(state, _)| *state)
    }

    /// Returns whether the state is terminal. A terminal slot is never written again.
    pub fn is_terminal(self) -> bool {
        !matches!(self, Self::Running | Self::Detached)
    }
}

/// Returns the SHA-256 of a JSON value with sorted keys, in hexadecimal.
pub fn sorted_hash(value: &serde_json::Value) -> String {
    use sha2::{Digest as _, Sha256};
    // `serde_json` sorts the keys of each object, unless a dependency turned its feature `preserve_order` on: a test notices.
    hex(&Sha256::digest(value.to_string().as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::sorted_hash;

    /// Records on other managers hold this hash.
    #[test]
    fn the_order_of_keys_does_not_matter() {
        let hash = |text: &str| sorted_hash(&serde_json::from_str(text).unwrap());
        let one = hash(r#"{"b": [1, {"d": "é\n", "c": null}], "a": 1.5}"#);
        assert_eq!(one, hash(r#"{"a": 1.5, "b": [1, {"c": null, "d": "é\n"}]}"#));
        assert_eq!(one, "2b597108e25e7d54cabd7c51fea6363ec73007c18dabdc1ae30f86489289ec60");
    }
}
