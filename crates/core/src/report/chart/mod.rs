//! The activity chart of a stack, which shows what each service did in the last 15 minutes and lists the events of that
//! time.
//!
//! Commands, the console and the report all use the same data and layout. The chart shows only facts. It reads the logs
//! separately, within a fixed budget (see `chart_logs.rs` in the engine crate), and no verdict depends on that reading.
//! The events come from `history::events::recent`, which also supplies the events of a diagnosis.
//!
//! Start at [`Chart::of`]. `queries` decides what has to be read, `rows` and `events` build the data, which is also the
//! JSON output, and `layout` turns the data into lines of text.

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
    /// The start of the chart's first time slice.
    pub from: Time,
    /// When the logs were read, which is within the chart's last time slice.
    pub until: Time,
    pub slice_seconds: u64,
    /// The chart's rows, sorted by service name.
    pub services: Vec<ChartRow>,
    /// The names of the services that have no row because the stack is too large.
    pub left_out: Vec<String>,
    /// The events, oldest first.
    pub events: Vec<ChartEvent>,
    /// False until the stack's logs have been read.
    #[serde(skip)]
    pub is_read: bool,
}

impl Chart {
    /// Builds the chart of a stack from the tasks and logs that have been read so far.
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

    /// Prepares the chart for a report that will be shared. Removes the events before `since`, except ongoing failures,
    /// and removes text from logs unless `quotes` is true.
    #[must_use]
    pub(crate) fn for_report(mut self, since: Time, quotes: bool) -> Self {
        self.events.retain(|event| event.at >= since || (event.is_failure() && !event.is_over));
        for event in self.events.iter_mut().filter(|_| !quotes) {
            event.quote = None;
        }
        self
    }
}
