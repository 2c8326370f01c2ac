//! The activity chart of a stack: what each service did in the last 15 minutes, and what happened when. It only shows facts.
//!
//! `queries` says what has to be read, `rows` and `events` make the data, which is also the JSON, and `layout` turns that into lines.

mod events;
mod layout;
mod queries;
mod rows;

use serde::{Deserialize, Serialize};

pub use self::events::{ChartCall, ChartEvent, ChartEventKind};
pub use self::layout::{ChartLine, EventLine};
pub use self::queries::{is_current, log_query, task_queries, was_read, watch_queries};
pub use self::rows::{ChartRow, ChartSlice, SliceState};
use crate::swarm::GroupKey;
use crate::time::Time;
use crate::timeline::activity::{SLICE, chart_start};
use crate::world::World;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chart {
    pub stack: String,
    /// The start of the first slice.
    pub from: Time,
    /// When the logs were read. That is within the last slice.
    pub until: Time,
    pub slice_seconds: u64,
    /// By name.
    pub services: Vec<ChartRow>,
    /// The services of a large stack that have no row.
    pub left_out: Vec<String>,
    /// The oldest first.
    pub events: Vec<ChartEvent>,
    /// Unset while the logs have yet to be read.
    #[serde(skip)]
    pub is_read: bool,
}

impl Chart {
    /// Makes the chart from what was read so far.
    pub fn of(world: &World, group: &GroupKey, now: Time) -> Self {
        let logs = world.chart_logs(group);
        let until = logs.map_or(now, |logs| logs.read);
        let from = chart_start(until);
        let (charted, left_out) = queries::services(world, group);
        let mut events = events::of_stack(world, group, &charted, from);
        let mut services = Vec::new();
        for service in charted {
            let log = logs.and_then(|logs| logs.services.get(&service.id));
            for event in events::failures(world, service, log, from) {
                events::add_once(&mut events, event);
            }
            services.push(ChartRow::of(world, service, log, from, until));
        }
        events.sort_by_key(|event| (event.at, event.kind));
        Self {
            stack: crate::text::clean(&group.name),
            from,
            until,
            slice_seconds: SLICE.as_secs(),
            services,
            left_out: left_out.into_iter().map(rows::short_name).collect(),
            events,
            is_read: logs.is_some(),
        }
    }

    /// Prepares it for a report that is passed on: without the events from before a time, and with texts from logs only on request.
    #[must_use]
    pub(crate) fn for_report(mut self, since: Time, quotes: bool) -> Self {
        self.events.retain(|event| event.at >= since || (event.is_failure() && !event.is_over));
        for event in self.events.iter_mut().filter(|_| !quotes) {
            event.quote = None;
        }
        self
    }
}
