//! The task with the last revision that did not fail, which a crash loop is about to push out of the engine's history.
//!
//! The world keeps that task, and the engine client its template, so that a rollback that was offered stays possible.

use super::limits::SETTLED;
use crate::swarm::{Task, TaskState};
use std::collections::HashMap;
use std::time::Duration;

/// The time for which it is offered after the engine listed it last.
pub const ENDANGERED_KEPT: Duration = Duration::from_secs(3600);

/// Returns it among the stored tasks of one service; `None` if none of them has ended on its own since.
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

/// Returns whether a later task with the same image and template has ended on its own.
pub(crate) fn has_failed_since(kept: &Task, tasks: &[Task]) -> bool {
    let is_alike = |task: &&Task| (&task.image, &task.rest) == (&kept.image, &kept.rest);
    tasks.iter().filter(is_alike).any(|task| has_ended_alone(task) && task.created >= kept.created)
}

fn has_ended_alone(task: &Task) -> bool {
    task.failed() || task.state == TaskState::Complete
}
