//! Ties the changes of one refresh together in the journal.
//!
//! Each ticket of a refresh says how many updates are still to come. If the newest such ticket promises more, and
//! nobody is applying them, the refresh was cut short.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ChangeEntry, OWNER_SILENCE_LIMIT, TicketContent};
use crate::change::ChangeState;
use crate::plan::{Plan, WaitingUpdates};
use crate::text::command::Command;
use crate::text::hint::Hint;
use crate::text::name_list::counted;
use crate::time::{Time, age};

const LABEL: &str = "pinnace.refresh-run";
/// For how long a refresh that was cut short is reported, and is continued by the next refresh.
const RESUMABLE: Duration = Duration::from_secs(7 * 24 * 3600);

/// What the ticket of one update says about its refresh.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct RefreshPlace {
    began: Time,
    #[serde(flatten)]
    waiting: WaitingUpdates,
}

impl TicketContent {
    pub fn set_refresh(&mut self, plan: &Plan) {
        self.set_json(LABEL, plan.refresh_began.map(|began| RefreshPlace { began, waiting: plan.refresh_waiting }));
    }

    pub(crate) fn is_of_refresh(&self) -> bool {
        self.extra.contains_key(LABEL)
    }
}

/// A refresh that has not applied all of its updates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnfinishedRefresh {
    /// The time that identifies the refresh.
    pub began: Time,
    /// The number of updates that have not started.
    pub not_started: usize,
    /// True if no process is applying the refresh any longer.
    #[serde(skip)]
    pub is_cut_short: bool,
}

impl UnfinishedRefresh {
    /// `last` is the newest change that any refresh has made.
    pub(crate) fn after(last: &ChangeEntry, now: Time) -> Option<Self> {
        let ticket = &last.ticket;
        let RefreshPlace { began, waiting } = ticket.labels.json(LABEL)?;
        let idle = now.since(ticket.written?);
        let not_started = match ticket.labels.state {
            ChangeState::RolledBackByUser => 0,
            ChangeState::Failed => waiting.all.saturating_sub(waiting.with_same_image),
            _ => waiting.all,
        };
        let has_ended = ticket.labels.state.is_terminal();
        // Planning the next update takes a moment. A stop shows at once that no update follows.
        let is_left = has_ended && (idle >= OWNER_SILENCE_LIMIT || ticket.labels.was_stopped());
        let is_cut_short = is_left || last.missing_owner().is_some();
        (idle < RESUMABLE && (not_started > 0 || !has_ended)).then_some(Self { began, not_started, is_cut_short })
    }

    pub fn describe(&self, now: Time) -> String {
        let (ago, updates) = (age(now.since(self.began)), counted(self.not_started, "update"));
        format!("the refresh from {ago} ago is unfinished: {updates} not started")
    }

    pub fn hint() -> Hint {
        "run the same refresh again to finish it; " + Command::UndoRefresh + " rolls it back"
    }
}
