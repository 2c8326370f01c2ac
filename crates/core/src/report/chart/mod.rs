//! The activity chart of a stack, which shows what each service did in the last 15 minutes and lists the events of that
//! time.
//!
//! Commands, the console and the report all use the same data and layout. The chart shows only facts. It reads the logs
//! separately, within a fixed budget (see `chart_logs.rs` in the engine crate), and no verdict depends on that reading.
//! The events come from `history::events::recent`, which also supplies the events of a diagnosis.
//!
//! Scaling down deletes tasks together with their logs. Once Docker has also forgotten that event, the chart's counts
//! lack those tasks without saying so.
//!
//! Start at [`Chart::of`]. `queries` decides what has to be read. `rows` and `events` build the data, which is also the
//! JSON output, with the events that `changes`, `crashes` and `errors` find. `headline`, `grid` and `event_lines` turn
//! the data into text.

mod changes;
mod crashes;
mod errors;
mod event_lines;
mod events;
mod grid;
mod headline;
mod queries;
mod rows;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::event_lines::EventLine;
pub use self::events::{ChartCall, ChartEvent, ChartEventKind};
pub use self::grid::ChartLine;
pub use self::queries::{is_current, queries, services, was_read_since, watch_queries};
pub use self::rows::{ChartRow, ChartSlice, SliceState};
use super::summary::{Condition, Status};
use crate::swarm::GroupKey;
use crate::time::Time;
use crate::timeline::activity::{SLICE, chart_start};
use crate::world::{ChartedLog, World};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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
    /// How many of the services in `left_out` are failing.
    #[serde(default)]
    pub failing_left_out: usize,
    /// The events, oldest first.
    pub events: Vec<ChartEvent>,
    /// False until the stack's logs have been read.
    #[serde(skip)]
    pub is_read: bool,
    /// When the chart was built, which may be long after the logs were read.
    #[serde(skip)]
    now: Time,
    /// The number of services that are being updated, with or without a row.
    #[serde(skip)]
    changing: usize,
    /// The services whose rows [`Self::without_quiet_rows`] has removed, each with its state if that is worth saying.
    #[serde(skip)]
    quiet: Vec<String>,
}

impl Chart {
    /// Builds the chart of a stack from the tasks and logs that have been read so far.
    pub fn of(world: &World, group: &GroupKey, now: Time) -> Self {
        let logs = world.chart_logs(group);
        let until = logs.map_or(now, |logs| logs.read);
        let from = chart_start(until);
        let (charted, left_out) = queries::services(world, group);
        let mut events = changes::of_stack(world, group, &charted, from);
        let (mut services, unread) = (Vec::new(), ChartedLog::default());
        for service in charted {
            let log = logs.and_then(|logs| logs.services.get(&service.id)).unwrap_or(&unread);
            let gaps = world.unread_periods(service, &log.tasks, until);
            let crashes = crashes::of(world, service, &events, from);
            events.extend(errors::of(world, service, log, &gaps, &crashes, from));
            events.extend(crashes);
            services.push(ChartRow::of(world, service, log, &gaps, from, until));
        }

        let others: Vec<Condition> = left_out.iter().map(|service| Status::of(world, service).condition).collect();
        let all =
            services.iter().map(|row| row.is_changing).chain(others.iter().map(|own| *own == Condition::Changing));
        Self {
            stack: crate::text::clean(&group.name),
            from,
            until,
            slice_seconds: SLICE.as_secs(),
            changing: all.filter(|is_changing| *is_changing).count(),
            services,
            left_out: left_out.into_iter().map(rows::short_name).collect(),
            failing_left_out: others.iter().filter(|condition| **condition <= Condition::AtRisk).count(),
            events: events::merged(events),
            is_read: logs.is_some(),
            now,
            quiet: Vec::new(),
        }
    }

    fn has_events(&self, row: &ChartRow) -> bool {
        self.events.iter().any(|event| event.subjects.contains(&row.member))
    }

    /// Returns a copy in which the services without traffic, errors or events share one line.
    #[must_use]
    pub fn without_quiet_rows(&self) -> Self {
        let (quiet, others): (Vec<&ChartRow>, Vec<&ChartRow>) =
            self.services.iter().partition(|row| row.is_quiet() && !self.has_events(row));
        let (quiet, services) = (quiet.into_iter().map(ChartRow::describe_quiet), others.into_iter().cloned());
        Self { quiet: quiet.collect(), services: services.collect(), ..self.clone() }
    }

    /// Prepares the chart for a report that will be shared. Removes the events before `since`, except ongoing failures,
    /// and removes text from logs unless `quotes` is true.
    #[must_use]
    pub(crate) fn for_report(mut self, since: Time, quotes: bool) -> Self {
        self.events.retain(|event| event.at >= since || event.goes_on());
        for event in self.events.iter_mut().filter(|_| !quotes) {
            event.quote = None;
        }
        self
    }
}
