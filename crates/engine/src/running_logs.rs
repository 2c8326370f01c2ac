//! Reads the logs of a service's running tasks, and those of earlier tasks to find out when its errors began.
//!
//! The lines are counted into an `Activity`: requests, errors and other lines per second. The *baseline* is the
//! activity of the tasks that the current revision replaced. Start at `Cluster::observe_logs`.

use futures_util::FutureExt as _;
use futures_util::future::join_all;
use pinnace_core::diagnosis::last_words::LogCounter;
use pinnace_core::diagnosis::running_logs::TASKS;
use pinnace_core::swarm::Task;
use pinnace_core::text::TaskInputs;
use pinnace_core::timeline::activity::{
    Activity, Baseline, BaselineQuery, ComparedTasks, EarlierRun, LogQuery, LogReading, Origin, QueriedTask, Unread,
};
use pinnace_core::world::Observation;
use tokio::time::Instant;

use crate::cluster::Cluster;
use crate::logs::counting::{Counted, LogEnd, TaskLogReader};

/// The number of lines first requested from a running task. For most logs, these lines cover the counted period. For
/// busier logs, they give the rate of logging.
const LINES_FOR_RATE: u32 = 200;
/// The number of lines in a quick sample of a service's logs, shared among all its tasks.
const SAMPLED_LINES: u32 = 200;
/// The number of log lines first requested from a replaced task, for comparison with the new tasks. The number is large
/// because the task's last minutes may have been too quiet for a comparison.
const COMPARED_LINES: u32 = 1000;

impl Cluster {
    /// Answers a log query. Lines that were read by the deadline are counted, and the rest of the log is unknown.
    pub(crate) async fn observe_logs(&self, query: &LogQuery, deadline: Instant) -> Vec<Observation> {
        let running = join_all(query.tasks.iter().map(|task| self.running_task(task, query, deadline)));
        let (running, earlier) = tokio::join!(running.boxed(), self.earlier_tasks(query, deadline).boxed());
        let (tasks, baseline) = earlier.unzip();
        let reading = LogReading {
            query: query.clone(),
            is_cut: running.iter().flatten().any(|(_, is_cut)| *is_cut),
            tasks: running.into_iter().map(|read| read.map(|(activity, _)| activity)).collect(),
            baseline,
        };
        let tasks = tasks.flatten().map(|tasks| Observation::Tasks { service: query.service.clone(), tasks });
        tasks.into_iter().chain([Observation::Logs(Box::new(reading))]).collect()
    }

    /// Counts the requests and errors in the log of one running task. Returns the counts, and true if some of the
    /// requested lines could not be read.
    async fn running_task(
        &self,
        task: &QueriedTask,
        query: &LogQuery,
        deadline: Instant,
    ) -> Result<(Activity, bool), Unread> {
        let log = TaskLogReader { docker: &self.docker, task, ended: None, deadline };
        let end = if query.is_sample {
            log.sample(SAMPLED_LINES / u32::try_from(query.tasks.len()).unwrap_or(1)).boxed()
        } else {
            log.span_before(self.docker.clock().now(), LINES_FOR_RATE).boxed()
        };
        let LogEnd { parts, is_cut } = end.await?;
        let mut activity = Activity::default();
        if let Some(lines_an_hour) = query.search {
            add_counts(&mut activity, log.search(lines_an_hour).boxed().await);
        }
        Ok((self.add_quoted(activity, &task.id, parts).await?, is_cut))
    }

    /// Adds parts of a task's log to `activity`, with example lines for the errors. If there are examples, the task's
    /// spec is read in order to mask secrets in them.
    pub(crate) async fn add_quoted(
        &self,
        mut activity: Activity,
        task: &str,
        parts: Vec<Counted>,
    ) -> Result<Activity, Unread> {
        for mut part in parts {
            if !part.counter.finish() {
                activity.add(part.into_activity(LogCounter::counts));
                continue;
            }
            let count = |inputs: &TaskInputs| part.into_activity(|counter| counter.quoted(inputs));
            activity.add(
                self.docker
                    .activity_with_examples(task, count)
                    .boxed()
                    .await
                    .map_err(|fault| Unread::Fault(fault.why()))?,
            );
        }
        Ok(activity)
    }

    /// Reads the baseline, which is what the service's earlier tasks logged. Also returns all tasks of the service, if
    /// they could be listed. `None` if the query asks for no baseline.
    async fn earlier_tasks(&self, query: &LogQuery, deadline: Instant) -> Option<(Option<Vec<Task>>, Baseline)> {
        let (asked, newest) = query.baseline.zip(query.tasks.last())?;
        let unknown = Baseline { first_write: asked.first_write, ..Baseline::default() };
        let all = match self.docker.tasks_of(&query.service).await {
            Ok(all) => all,
            Err(fault) => return Some((None, Baseline { log: Some(Err(Unread::Fault(fault.why()))), ..unknown })),
        };
        let Some(tasks) = ComparedTasks::of(&newest.id, &all, Some(asked)) else { return Some((Some(all), unknown)) };

        let earlier = EarlierLogs { cluster: self, deadline };
        let mut baseline = earlier.baseline(&tasks, Some(asked)).await;
        if query.tasks.iter().all(|task| task.id != tasks.own[0].id) {
            baseline.first_task = Some(earlier.start_of(tasks.own[0]).await);
        }
        baseline.last_working = earlier.last_working(&all, &tasks, &baseline).await.map(Box::new);
        baseline.earlier_runs = earlier.runs(&all, &tasks, &baseline).await;
        Some((Some(all), baseline))
    }
}

/// Adds only the counts of `parts` to `activity`. No line is quoted, so nothing needs to be masked.
fn add_counts(activity: &mut Activity, parts: Vec<Counted>) {
    for part in parts {
        activity.add(part.into_activity(LogCounter::counts));
    }
}

/// Reads the logs of a service's earlier tasks, which may have ended.
#[derive(Clone, Copy)]
struct EarlierLogs<'a> {
    cluster: &'a Cluster,
    deadline: Instant,
}

impl<'a> EarlierLogs<'a> {
    fn log(self, task: &Task, queried: &'a QueriedTask) -> TaskLogReader<'a> {
        let ended = task.since.filter(|_| task.state.is_over());
        TaskLogReader { docker: &self.cluster.docker, task: queried, ended, deadline: self.deadline }
    }

    async fn start_of(self, task: &Task) -> Activity {
        let start = self.log(task, &task.into()).start().boxed().await;
        start.map_or_default(|start| start.into_activity(LogCounter::counts))
    }

    async fn baseline(self, tasks: &ComparedTasks<'_>, asked: Option<BaselineQuery>) -> Baseline {
        let first_write = tasks.first_write(asked);
        let read = async |task: &Task| {
            let LogEnd { parts, .. } =
                self.log(task, &task.into()).span_before(first_write, COMPARED_LINES).boxed().await?;
            if parts.iter().all(Counted::is_empty) {
                return Err(Unread::Empty);
            }
            let mut activity = Activity::default();
            add_counts(&mut activity, parts);
            Ok(activity)
        };
        let mut reads = Vec::new();
        for task in tasks.replaced.iter().take(TASKS) {
            reads.push(read(task).boxed());
        }
        let logs: Vec<Result<Activity, Unread>> = join_all(reads).await;
        // One readable task is enough to show how the revision behaved.
        let log = if logs.iter().any(Result::is_ok) {
            Some(Ok(Activity::sum(logs.iter().flatten())))
        } else {
            logs.into_iter().next()
        };
        Baseline { deployed: tasks.own[0].created.unwrap_or_default(), first_write, log, ..Baseline::default() }
    }

    /// Finds an older log to compare the new tasks with, if the log in `baseline` shows that the replaced revision did
    /// no work. The search skips each such revision that was replaced soon after its deploy. Returns `None` if no
    /// revision was skipped.
    async fn last_working(self, all: &[Task], tasks: &ComparedTasks<'_>, baseline: &Baseline) -> Option<Baseline> {
        let mut found: Option<Baseline> = None;
        let mut replaced = tasks.replaced.first().map(|task| task.id.clone());
        while found.as_ref().unwrap_or(baseline).read().is_some_and(|log| log.is_idle() || log.refuses_all())
            && let Some(idle) =
                replaced.and_then(|id| ComparedTasks::of(&id, all, None)).filter(ComparedTasks::was_brief)
        {
            found = Some(self.baseline(&idle, None).boxed().await);
            replaced = idle.replaced.first().map(|task| task.id.clone());
        }
        found
    }

    /// Uses the logs to classify earlier revisions as working or failing, from the previous revision backwards. The
    /// search continues past a revision only if that revision was short-lived and logged errors, either new ones or
    /// ones inherited from an earlier revision.
    async fn runs(self, all: &[Task], tasks: &ComparedTasks<'_>, baseline: &Baseline) -> Vec<EarlierRun> {
        let mut runs = Vec::new();
        // Tasks of revisions that only inherited their errors. They count as failed if the search finds the deploy that
        // introduced the errors.
        let mut heirs: Vec<String> = Vec::new();
        let mut earlier = tasks.replaced.first().map(|task| task.id.clone()).zip(baseline.read().cloned());
        while let Some((id, end)) = earlier.take() {
            let suspect = ComparedTasks::of(&id, all, None).filter(|tasks| end.has_errors() && tasks.was_brief());
            if let Some(tasks) = suspect
                && let Some(before) = tasks.replaced.first()
            {
                let control = self.baseline(&tasks, None).boxed().await;
                let mut log = if end.has_start { Activity::default() } else { self.start_of(tasks.own[0]).await };
                log.add(end);
                if let Some(origin) = log.origin_of_errors(&control) {
                    if origin == Origin::ItsDeploy {
                        runs.extend(heirs.drain(..).map(|task| EarlierRun::Erred { task, had_new_image: false }));
                        runs.push(EarlierRun::Erred { task: id, had_new_image: tasks.own[0].image != before.image });
                    } else {
                        heirs.push(id);
                    }
                    earlier = control.read().map(|log| (before.id.clone(), log.clone()));
                    continue;
                }
            }
            runs.push(EarlierRun::Worked(heirs.first().cloned().unwrap_or(id)));
        }
        runs
    }
}
