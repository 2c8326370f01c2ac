//! The errors that the new tasks of a deploy keep logging. They are shown, and decide nothing.

use std::cmp::Reverse;
use std::time::Duration;

use futures_util::future::join_all;
use pinnace_core::change::ChangeEventKind;
use pinnace_core::diagnosis::last_words::LogTail;
use pinnace_core::plan::StepState;
use pinnace_core::swarm::logs::{LogEntry, LogOrigin};
use pinnace_core::swarm::postmortem::NewError;
use pinnace_core::swarm::{Task, TaskState};
use pinnace_core::time::Time;

use super::run::ChangeRun;
use crate::docker::{Docker, to_mask};
use crate::logs::last_lines;

/// The most time that this adds to a deploy.
const PATIENCE: Duration = Duration::from_secs(3);
/// The most tasks of each side whose logs are read, and the most lines of each.
const SAMPLED: usize = 3;
const TAIL: u32 = 1000;

impl ChangeRun {
    pub(super) async fn look_for_new_errors(&mut self) {
        if !self.record.plan.deploys_file() || self.record.plan.restored_release().is_some() {
            return;
        }
        let mut steps = self.steps_in(|state| state == StepState::Done);
        steps.retain(|(_, step)| step.settles() && step.rolls_out() && step.effect.restarts + step.effect.starts > 0);
        let docker = self.cluster.docker.clone();
        let all_up = self.progress.all_up_since(&self.record.plan);
        let found =
            steps.iter().map(|(_, step)| tokio::time::timeout(PATIENCE, new_error(&docker, &step.name, all_up)));
        for ((unit, _), found) in steps.iter().zip(join_all(found).await) {
            if let Ok(Some(error)) = found {
                self.emit(ChangeEventKind::Erring { unit: *unit, error });
            }
        }
    }
}

/// An error that has not come since `all_up` was for want of a part that was still starting.
async fn new_error(docker: &Docker, name: &str, all_up: Option<Time>) -> Option<NewError> {
    let read = docker.service_named(name).await.ok()?.filter(|read| read.service.unreadable_log.is_none())?;
    let mut tasks = docker.tasks_of(&read.service.id).await.ok()?;
    tasks.sort_by_key(|task| Reverse(task.created));
    let (mut new, mut old): (Vec<&Task>, Vec<&Task>) = tasks.iter().partition(|task| read.service.is_up_to_date(task));
    new.retain(|task| task.is_up());
    // An earlier try of this release may have had the same error, so only the tasks that were replaced just now count.
    let began = new.iter().filter_map(|task| task.created).min()?;
    old.retain(|task| task.lingers() || (task.state == TaskState::Shutdown && task.since >= Some(began)));

    let now = docker.clock().now();
    let lately = now.before(now.since(began) / 2).max(all_up.unwrap_or(began));
    let (variables, command) = to_mask(read.container_spec());
    let lines = logs(docker, &new).await?;
    let (entries, tail) = (Vec::from_iter(&lines), LogTail::read(texts(&lines), &variables, &command));
    // Most logs have no error, and the old ones are not read then.
    tail.recurring_error(&entries)?;
    let old_lines = logs(docker, &old).await;
    let found =
        tail.new_error(&entries, &LogTail::read(texts(old_lines.as_deref().unwrap_or_default()), &[], &[]), lately)?;
    Some(NewError { text: found.words.text, count: found.count, is_compared: old_lines.is_some() })
}

/// `None` if no log could be read.
async fn logs(docker: &Docker, tasks: &[&Task]) -> Option<Vec<LogEntry>> {
    let read = join_all(tasks.iter().take(SAMPLED).map(|task| last_lines(docker, &task.id, TAIL))).await;
    let is_own = |log: &Vec<LogEntry>| log.iter().all(|line| line.origin != LogOrigin::Engine);
    let logs: Vec<Vec<LogEntry>> = read.into_iter().flatten().filter(is_own).collect();
    (!logs.is_empty()).then(|| logs.into_iter().flatten().collect())
}

fn texts(lines: &[LogEntry]) -> Vec<&str> {
    lines.iter().map(|line| line.text.as_str()).collect()
}
