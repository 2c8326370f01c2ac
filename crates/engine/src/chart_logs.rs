//! Reads the logs of a stack's tasks for the activity chart.
//!
//! The chart reads the logs separately from the diagnosis, and no verdict depends on what the chart reads. The amount
//! is limited to a fixed budget, however much the tasks have logged.

use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::join_all;
use pinnace_core::timeline::activity::{Activity, ChartQuery, ChartReading, ChartedTask, Unread};
use tokio::time::Instant;

use crate::cluster::Cluster;
use crate::logs::counting::{Allowance, Counted, TaskLogReader};

/// The limit on the log lines and bytes that one chart reads, across all tasks.
const BUDGET: Allowance = Allowance { lines: 40_000, bytes: 8 << 20 };
/// The number of lines requested from each task in the first round. For most tasks, these lines cover the whole chart.
/// For busier tasks, they give the average line length for the second round.
const FIRST_LINES: u32 = 200;
/// The timeout for each of the two rounds of reading. If a node is slower, its part of the chart is shown as unread.
const PATIENCE: Duration = Duration::from_secs(4);

impl Cluster {
    /// Reads the logs for a chart in two rounds. The first reads the last lines of each task. In the second, the tasks
    /// that have more lines share the rest of the budget.
    pub(crate) async fn read_chart_logs(&self, query: &ChartQuery) -> ChartReading {
        let deadline = Instant::now() + PATIENCE;
        let most = BUDGET.shared_by(2 * query.tasks.len());
        let first = Allowance { lines: most.lines.min(FIRST_LINES), ..most };
        let ends = query.tasks.iter().map(|task| self.log(task, deadline).back_to(query.from, first, None).boxed());
        let ends: Vec<Result<Counted, Unread>> = join_all(ends).await;

        let left = ends.iter().flatten().fold(BUDGET, Allowance::after);
        let needs: Vec<u32> =
            ends.iter().map(|end| end.as_ref().map_or(0, |end| end.estimate_since(query.from))).collect();
        let deadline = Instant::now() + PATIENCE;
        let tasks = query.tasks.iter().zip(ends).zip(shares(left.lines, &needs));
        let reads =
            tasks.map(|((task, end), lines)| self.complete(task, end, query, left.part(lines), deadline).boxed());
        let reads: Vec<Result<(Activity, bool), Unread>> = join_all(reads).await;

        let is_cut = |read: &Result<(Activity, bool), Unread>| read.as_ref().is_ok_and(|(_, is_cut)| *is_cut);
        let cut = query
            .tasks
            .iter()
            .zip(&reads)
            .filter(|(_, read)| is_cut(read))
            .map(|(task, _)| task.service.clone())
            .collect();
        ChartReading { query: query.clone(), cut, tasks: reads.into_iter().map(|read| Ok(read?.0)).collect() }
    }

    fn log<'a>(&'a self, task: &'a ChartedTask, deadline: Instant) -> TaskLogReader<'a> {
        TaskLogReader { docker: &self.docker, task: &task.task, ended: task.ended, deadline }
    }

    /// Reads further back in a task's log if the lines read so far (`end`) do not reach the start of the chart. Returns
    /// the task's activity, and a flag that is true if earlier lines are still missing.
    async fn complete(
        &self,
        task: &ChartedTask,
        end: Result<Counted, Unread>,
        query: &ChartQuery,
        share: Allowance,
        deadline: Instant,
    ) -> Result<(Activity, bool), Unread> {
        let mut parts = vec![end?];
        if parts[0].is_cut {
            let earlier = self.log(task, deadline).back_to(query.from, share, Some(&parts[0])).await;
            parts.splice(..0, earlier);
        }
        let is_cut = parts.iter().all(|part| part.is_cut);
        Ok((self.add_quoted(Activity::default(), &task.task.id, parts).await?, is_cut))
    }
}

/// Divides a budget of lines among logs. Each log gets what it needs, or an equal share if there is not enough. Any
/// remainder is split among the logs with a need above zero, because their tasks may have been busier earlier than
/// estimated.
fn shares(mut lines: u32, needs: &[u32]) -> Vec<u32> {
    let mut needy: Vec<usize> = (0..needs.len()).filter(|log| needs[*log] > 0).collect();
    needy.sort_by_key(|log| needs[*log]);
    let count = u32::try_from(needy.len()).unwrap_or(u32::MAX);
    let mut shares = vec![0; needs.len()];
    for (log, waiting) in needy.iter().zip((1..=count).rev()) {
        shares[*log] = needs[*log].min(lines / waiting);
        lines -= shares[*log];
    }
    for log in needy {
        shares[log] += lines / count;
    }
    shares
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quiet_log_leaves_its_share_to_the_busy_ones() {
        assert_eq!(shares(1000, &[5000, 100, 0, 9000]), [450, 100, 0, 450]);
        assert_eq!(shares(1000, &[100, 0, 300]), [400, 0, 600]);
        assert_eq!(shares(1000, &[0]), [0]);
    }
}
