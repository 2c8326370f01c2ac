//! The log readings behind a stack's activity chart.
//!
//! No verdict depends on these readings, so a diagnosis is the same whether or not anyone looks at the chart.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use super::World;
use crate::swarm::{GroupKey, ServiceId, Task};
use crate::time::Time;
use crate::timeline::activity::{
    Activity, ChartReading, LoggedError, Period, RefusalSeries, Tally, chart_start, slices,
};

/// The maximum number of stacks whose chart readings are kept. The least recently read stack is dropped first.
const KEPT_STACKS: usize = 4;

#[derive(Clone, Debug, Default)]
pub(super) struct ChartLogs(HashMap<GroupKey, StackLogs>);

#[derive(Clone, Debug, Default)]
pub(crate) struct StackLogs {
    pub read: Time,
    pub services: HashMap<ServiceId, ChartedLog>,
}

/// The chart data from one service's logs. The totals are computed when a reading arrives, so that a frame only has to
/// draw them.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChartedLog {
    pub tasks: BTreeMap<String, Activity>,
    /// For each time slice of the chart, the counts of what was logged, and how much of the slice the readings cover.
    pub slices: Vec<(Tally, Duration)>,
    /// For each kind of error, its latest series of occurrences.
    pub errors: Vec<LoggedError>,
    pub refusals: Vec<RefusalSeries>,
    /// True if the logs were too large to be read back to the start of the chart.
    pub is_cut: bool,
}

impl ChartedLog {
    fn sum_up(&mut self, restarts: &[Time], deploys: &[Time], now: Time) {
        let from = chart_start(now);
        self.tasks.retain(|_, task| task.end() >= Some(from));
        for task in self.tasks.values_mut() {
            // Keep the time just before the chart, which shows whether an error began within the chart. Also keep the
            // last line, where the next reading starts.
            let oldest = chart_start(from).min(task.cursor().unwrap_or(from));
            task.forget(Period::ending(Time(oldest.0 - 1), Duration::MAX));
        }
        let sum = Activity::sum(self.tasks.values());
        let slice = |period| (self.tasks.values().map(|task| task.tally(period)).sum(), sum.covered(period));
        self.slices = slices(from).map(slice).collect();
        self.refusals = sum.refusal_series(&Vec::from_iter(self.tasks.values()), deploys, now);
        self.errors = sum.errors_between(restarts, now);
        for error in &mut self.errors {
            error.count_silence(&sum, now);
        }
    }
}

impl World {
    pub(super) fn take_chart_reading(&mut self, reading: ChartReading, now: Time) {
        let ChartReading { query, tasks, cut } = reading;
        let mut stack = self.chart_logs.0.remove(&query.group).unwrap_or_default();
        for (asked, read) in query.tasks.into_iter().zip(tasks) {
            let log = stack.services.entry(asked.service.clone()).or_default();
            log.is_cut |= cut.contains(&asked.service);
            if let Ok(activity) = read {
                log.tasks.entry(asked.task.id).or_default().add(activity);
            }
        }
        stack.services.retain(|id, _| self.services.contains_key(id));
        let tasks = stack.services.keys().flat_map(|id| self.tasks(id));
        let restarts: Vec<Time> = tasks.filter_map(|task| task.created).filter(|at| *at >= query.from).collect();
        for (id, log) in &mut stack.services {
            log.sum_up(&restarts, &self.revision_starts(id), now);
        }
        stack.read = now;

        let all = &mut self.chart_logs.0;
        if let Some((oldest, _)) =
            all.iter().min_by_key(|(group, stack)| (stack.read, *group)).filter(|_| all.len() >= KEPT_STACKS)
        {
            all.remove(&oldest.clone());
        }
        all.insert(query.group, stack);
    }

    /// Lists the times at which a service got its first task of another revision, oldest first.
    fn revision_starts(&self, service: &ServiceId) -> Vec<Time> {
        let mut tasks: Vec<&Task> = self.tasks(service).iter().collect();
        tasks.sort_by_key(|task| task.created);
        let revisions = tasks.chunk_by(|last, next| last.image == next.image && last.shares_template(next));
        revisions.filter_map(|tasks| tasks[0].created).collect()
    }

    pub(crate) fn chart_logs(&self, group: &GroupKey) -> Option<&StackLogs> {
        self.chart_logs.0.get(group)
    }
}
