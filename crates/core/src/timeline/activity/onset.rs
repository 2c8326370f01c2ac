//! Decides whether a logged error began with the deploy of the current revision. The tasks that the deploy replaced
//! serve as the control group.

use std::time::Duration;

use super::stretch::ErrorPast;
use super::{BaselineQuery, LoggedError, SPAN, Stretch};
use crate::swarm::Task;
use crate::time::Time;
use crate::timeline::limits::{GROWTH, RECENT, UNATTENDED, USUAL_START};

/// When an error began, relative to the last deploy. The variants are ordered from most to least important.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ErrorOnset {
    /// The error began with the deploy: it has occurred ever since the new revision handled its first requests or jobs,
    /// and the previous revision did not log it.
    WithDeploy,
    /// The revision worked at first, or the logs do not show when the error began.
    #[default]
    Unknown,
    /// The previous revision also logged the error.
    Older,
}

impl ErrorOnset {
    pub(crate) fn of(error: &LoggedError) -> Self {
        let Some(past) = &error.past else { return Self::Unknown };
        if past.before.read().is_some_and(|before| was_logged(error, before)) {
            return Self::Older;
        }

        let is_from_start = past.is_start_whole && !began_later(error, past);
        if is_from_start && error.would_show_before() { Self::WithDeploy } else { Self::Unknown }
    }
}

impl LoggedError {
    /// True if the error may have begun with the deploy, and a log that would show this is missing or too short.
    pub(crate) fn is_uncompared(&self) -> bool {
        ErrorOnset::of(self) == ErrorOnset::Unknown && self.past.is_some_and(|past| !began_later(self, &past))
    }

    /// True if the replaced tasks logged enough that the error would have appeared, had they had the same fault.
    pub(crate) fn would_show_before(&self) -> bool {
        self.past.and_then(|past| past.before.read()).is_some_and(|before| self.would_show(before))
    }
}

/// True if the revision's log shows a time without the error, in which the error would have appeared.
fn began_later(error: &LoggedError, past: &ErrorPast) -> bool {
    // A silent start proves nothing, because the program may not have been ready.
    let excused = if past.has_worked { Duration::ZERO } else { USUAL_START };
    let was_well = error.would_show(Stretch { duration: past.start.duration.saturating_sub(excused), ..past.start });
    // Even a rare error would have appeared during a long stretch after the start.
    was_well || (error.requests.is_none() && past.start.duration > RECENT)
}

fn was_logged(error: &LoggedError, stretch: Stretch) -> bool {
    match (error.requests, stretch.requests) {
        // A path that mostly worked and now always fails has a new fault, regardless of what caused the occasional
        // earlier failures.
        (Some(now), Some(then)) if now.failed == now.all && 2 * then.failed < then.all => false,
        (Some(now), Some(then)) => stretch.errors * now.all * GROWTH > now.failed * then.all,
        _ => stretch.errors > 0,
    }
}

/// The tasks whose logs are compared to decide whether an error began with a revision.
pub struct ComparedTasks<'a> {
    /// The revision's tasks that Docker still lists, oldest first. Never empty.
    pub own: Vec<&'a Task>,
    /// The tasks that the revision replaced, newest first.
    pub replaced: Vec<&'a Task>,
}

impl<'a> ComparedTasks<'a> {
    /// Selects the tasks that have the same revision as the task `id`, and the tasks that this revision replaced.
    /// Returns `None` if `tasks` does not contain that task.
    pub fn of(id: &str, tasks: &'a [Task], query: Option<BaselineQuery>) -> Option<Self> {
        let task = tasks.iter().find(|task| task.id == id)?;
        let mut started: Vec<&Task> =
            tasks.iter().filter(|other| other.container.is_some() || other.id == id).collect();
        started.sort_by_key(|task| task.created);
        let restart = query.filter(|query| query.is_restart).map(|query| query.first_write);
        let is_own = |other: &Task| is_same_revision(other, task) && other.created >= restart;

        let last_other = started.iter().rposition(|other| !is_own(other) && other.created <= task.created);
        let (earlier, later) = started.split_at(last_other.map_or(0, |at| at + 1));
        let mut own: Vec<&Task> = later.iter().copied().filter(|other| is_own(other)).collect();
        own.extend(own.is_empty().then_some(task));
        let Some((before, others)) = earlier.split_last() else { return Some(Self { own, replaced: Vec::new() }) };

        let end =
            query.map(|query| query.first_write).into_iter().chain(own[0].created).min().map(|end| end.before(SPAN));
        let was_beside =
            |other: &&&Task| is_same_revision(other, before) && (!other.state.is_over() || other.since >= end);
        let replaced = [before].into_iter().chain(others.iter().rev().filter(was_beside)).copied().collect();
        Some(Self { own, replaced })
    }

    /// True if this revision ran for less than `UNATTENDED`. The deploy that replaced it may then have been an attempt
    /// to fix it.
    pub fn was_brief(&self) -> bool {
        let replaced = self.own.iter().filter_map(|task| task.since).max();
        self.own[0].created.zip(replaced).is_some_and(|(deployed, replaced)| replaced.since(deployed) < UNATTENDED)
    }

    /// Returns when the change began. The log before that time is the baseline that the new tasks are compared with.
    ///
    /// This is the query's `first_write` if that lies after the creation of a replaced task, and no later than the
    /// creation of the first new task. Otherwise, `first_write` belongs to another change, such as a later restart, and
    /// the creation time of the first new task is used.
    pub fn first_write(&self, query: Option<BaselineQuery>) -> Time {
        let is_of_change = |write: &Time| {
            Some(*write) <= self.own[0].created && self.replaced.iter().any(|task| task.created < Some(*write))
        };
        query.map(|query| query.first_write).filter(is_of_change).or(self.own[0].created).unwrap_or_default()
    }
}

fn is_same_revision(one: &Task, other: &Task) -> bool {
    one.image == other.image && one.rest == other.rest
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    #[test]
    fn the_first_task_of_a_revision_is_compared_with_the_last_one_before_it() {
        let service = sample::service("web", "r/web:2");
        for (tags, first, before) in [("2", 0, None), ("112", 2, Some(1)), ("1222", 1, Some(0)), ("2122", 2, Some(1))] {
            let task = |(tag, at): (char, i64)| Task {
                image: format!("r/web:{tag}").into(),
                created: Some(Time(at)),
                container: Some("c".into()),
                ..sample::task(&at.to_string(), &service, "a", crate::swarm::TaskState::Running, 0)
            };
            let tasks: Vec<Task> = tags.chars().zip(0..).map(task).collect();
            let found = ComparedTasks::of(&tasks[tasks.len() - 1].id, &tasks, None).unwrap();
            let expected = (&tasks[first], before.map(|at: usize| &tasks[at]));
            assert_eq!((found.own[0], found.replaced.first().copied()), expected, "{tags}");
        }
    }
}
