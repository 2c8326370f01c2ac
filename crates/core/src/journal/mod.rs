//! The journal: tickets, records and local log events, folded into the history of a group.
//!
//! The protocol is described in `docs/development/journal-format.md`. This module only defines values; the engine crate reads
//! and writes them.

mod audit;
mod concurrent_changes;
mod external_deploy;
mod external_event;
mod group_history;
mod hold;
pub mod local_log;
mod observations;
mod prune;
mod question;
mod release;
mod sentences;
mod service_changes;
mod temporary_policy;
mod ticket;
mod watched_time;

pub(crate) use audit::AuditedContent;
pub use audit::{AuditedConfig, FaultyEntry, JournalPlace, JournalRepair, audit};
pub(crate) use concurrent_changes::touched_services;
pub use concurrent_changes::{Interference, may_touch};
pub use external_deploy::{ExternalDeploy, sightings};
pub(crate) use external_event::{EventAspect, EventTime, KnownEvents, add_events, is_well, may_be_same_revision};
pub use external_event::{EventService, ExternalEvent, ExternalEventKind, ServiceAction, unknown_events};
pub use group_history::{AmbiguousId, ChangeEntry, GroupHistory, OwnerState, UnreadableRecord, find_change};
pub use prune::{JournalEntryContent, StoredConfig, doomed};
pub use release::{
    CrashMark, GroupReleases, Release, ReleaseFault, ReleaseLoss, ReleasedService, SkippedRelease, SpecOutline,
    SpecStanding,
};
pub(crate) use service_changes::{JournaledStep, ServiceChange};
pub use temporary_policy::TemporaryPolicy;
pub use ticket::{
    ChangeTicket, OperatorCommandEntry, STILL, TAKEOVER, TicketContent, TicketIdleTimer, operator_name, ticket_name,
};
pub use watched_time::{UnwatchedTime, WatchedTime, unwatched};

use crate::plan::Direction;

/// The common prefix of the names of all journal configs.
pub const PREFIX: &str = "pinnace.";
/// The prefix of a record's config name.
pub const RECORD: &str = "pinnace.r.";
/// The prefix of a ticket's config name.
pub const TICKET: &str = "pinnace.s.";
/// The prefix of a log's config name.
pub const LOG: &str = "pinnace.l.";
/// The label of every ticket with the protocol version.
pub const LABEL_V: &str = "pinnace.v";
/// The label of a ticket with the hash of its group's text.
pub const LABEL_GROUP: &str = "pinnace.group";
/// The label of a record of external deploys with the hash of its group's text.
pub const LABEL_SEEN: &str = "pinnace.seen";

/// The largest size of a record's JSON, in bytes: the engine's limit for a config's data, before base64.
pub const RECORD_LIMIT: usize = 1_023_999;

/// A POST that a ticket announces before it is made, as `unit:index:direction`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, derive_more::Display)]
#[display("{unit}:{index}:{direction}")]
pub struct UpdateIntent {
    /// The step's index in the plan.
    pub unit: usize,
    /// The service's version index that the POST is made at.
    pub index: u64,
    pub direction: Direction,
}

impl UpdateIntent {
    /// Parses the ticket's text; `None` if it is empty or malformed.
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

#[cfg(test)]
mod tests {
    use crate::text::hash::sorted_hash;

    /// Records on other managers hold this hash.
    #[test]
    fn the_order_of_keys_does_not_matter() {
        let hash = |text: &str| sorted_hash(&serde_json::from_str(text).unwrap());
        let one = hash(r#"{"b": [1, {"d": "é\n", "c": null}], "a": 1.5}"#);
        assert_eq!(one, hash(r#"{"a": 1.5, "b": [1, {"c": null, "d": "é\n"}]}"#));
        assert_eq!(one, "2b597108e25e7d54cabd7c51fea6363ec73007c18dabdc1ae30f86489289ec60");
    }
}
