//! Finds the *endangered task*: the task with the last revision that did not fail, which a crash loop is about to push
//! out of the engine's task history.
//!
//! The world keeps this task and the engine client keeps its template, so that a rollback that was offered stays
//! possible.

use super::limits::SETTLED;
use crate::swarm::{Task, TaskState};
use std::collections::HashMap;
use std::time::Duration;

/// How long pinnace keeps an endangered task (see `endangered_task`) as a rollback target after Docker last listed the
/// task.
pub const ENDANGERED_KEPT: Duration = Duration::from_secs(3600);

/// Returns the last task that stayed up and was stopped normally before later tasks began to end on their own, or
/// `None` if there is no such task.
///
/// The task is endangered because a crash loop soon pushes it out of Docker's task history, although a rollback needs
/// its template.
pub fn endangered_task<'t>(tasks: impl Iterator<Item = &'t Task> + Clone) -> Option<&'t Task> {
    let was_stopped =
        |task: &&Task| task.state == TaskState::Shutdown && task.error.is_empty() && task.exit_code.is_some();
    let mut candidates = tasks.clone().filter(was_stopped).filter(|task| task.lifetime() >= SETTLED).peekable();
    // In a long crash loop no candidate is left, and the failures need not be grouped.
    candidates.peek()?;
    let mut failed = HashMap::new();
    for task in tasks.filter(|task| has_ended_alone(task)) {
        let newest = failed.entry((&task.image, &task.rest)).or_insert(task.created);
        *newest = task.created.max(*newest);
    }
    let last_failure = *failed.values().max()?;
    candidates
        .filter(|task| task.created < last_failure)
        .filter(|task| failed.get(&(&task.image, &task.rest)).is_none_or(|failed| *failed < task.created))
        .max_by_key(|task| (task.created, &task.id))
}

/// True if a later task with the same image and template as `kept` has ended on its own.
pub(crate) fn has_failed_since(kept: &Task, tasks: &[Task]) -> bool {
    let is_alike = |task: &&Task| (&task.image, &task.rest) == (&kept.image, &kept.rest);
    tasks.iter().filter(is_alike).any(|task| has_ended_alone(task) && task.created >= kept.created)
}

fn has_ended_alone(task: &Task) -> bool {
    task.failed() || task.state == TaskState::Complete
}
