//! When a logged error began, against the deploy of its revision. The tasks that the deploy replaced are the control group.

use std::time::Duration;

use super::limits::{DEFAULT_WAIT, RECENT, SETTLED, UNATTENDED, USUAL_START};
use crate::swarm::Task;
use crate::swarm::postmortem::{LoggedError, Stretch};

/// A stretch without the error proves something if it would have had so many at today's rate.
const EXPECTED: usize = 5;
/// An error in fewer than one of so many requests or records is rare.
const RARE: usize = 20;
/// Failed requests are no news unless their share has grown by this factor.
const GROWTH: usize = 10;

/// The order is that in which the errors of one service matter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ErrorOnset {
    /// It came from the first requests or jobs on, and the previous revision did not log it.
    WithDeploy,
    PossiblyWithDeploy,
    /// The revision worked at first.
    Later,
    Unknown,
    Rare,
    /// The previous revision logged it too.
    Older,
}

impl ErrorOnset {
    pub(crate) fn of(error: &LoggedError) -> Self {
        let Some(past) = &error.past else { return Self::Unknown };
        if past.before.read().is_some_and(|before| was_logged(error, before)) {
            return Self::Older;
        }

        // A silent start says nothing: the program may not have been ready.
        let excused = if past.has_worked { Duration::ZERO } else { USUAL_START };
        let was_well =
            would_show(error, Stretch { duration: past.start.duration.saturating_sub(excused), ..past.start });
        // A leak of connections or memory often takes a minute.
        let has_proven_itself = was_well && past.has_worked && past.start.duration > DEFAULT_WAIT;
        if has_proven_itself || (error.requests.is_none() && past.start.duration > RECENT) {
            return Self::Later;
        }

        if is_rare(error) {
            Self::Rare
        } else if past.is_start_whole && !was_well && past.before.read().is_some_and(|before| would_show(error, before))
        {
            Self::WithDeploy
        } else {
            Self::PossiblyWithDeploy
        }
    }
}

impl LoggedError {
    pub fn came_with_deploy(&self) -> bool {
        ErrorOnset::of(self) == ErrorOnset::WithDeploy
    }
}

fn was_logged(error: &LoggedError, stretch: Stretch) -> bool {
    match (error.requests, stretch.requests) {
        (Some(now), Some(then)) if error.is_status && then.failed > 0 => {
            then.failed * now.all * GROWTH > now.failed * then.all
        }
        _ => stretch.errors > 0,
    }
}

fn would_show(error: &LoggedError, stretch: Stretch) -> bool {
    if let Some((now, then)) = error.requests.zip(stretch.requests) {
        return then.all * now.failed >= EXPECTED * now.all;
    }
    let expected = stretch.duration.as_millis() / error.interval().as_millis().max(1);
    stretch.duration >= SETTLED && expected >= EXPECTED as u128
}

fn is_rare(error: &LoggedError) -> bool {
    match error.requests {
        Some(requests) => requests.failed * RARE < requests.all,
        None => error.count * RARE < error.records,
    }
}

/// The tasks whose logs say whether an error came with a revision.
pub struct ComparedTasks<'a> {
    /// The first one of the revision that Docker still has.
    pub first: &'a Task,
    /// Of those that the revision replaced, the one that started last.
    pub before: Option<&'a Task>,
}

impl<'a> ComparedTasks<'a> {
    /// `None` if the task is not among those of its service.
    pub fn of(id: &str, tasks: &'a [Task]) -> Option<Self> {
        let task = tasks.iter().find(|task| task.id == id)?;
        let started = || tasks.iter().filter(|other| other.container.is_some() && other.created <= task.created);
        let is_same = |other: &&Task| other.image == task.image && other.rest == task.rest;

        let before = started().filter(|other| !is_same(other)).max_by_key(|other| other.created);
        let own = started().filter(is_same).filter(|own| before.is_none_or(|before| own.created > before.created));
        Some(Self { first: own.min_by_key(|own| own.created).unwrap_or(task), before })
    }

    /// Returns whether the revision was replaced so soon after its deploy that the next one may be an attempt to fix it.
    pub fn was_brief(&self, last: &Task) -> bool {
        self.first.created.zip(last.since).is_some_and(|(deployed, replaced)| replaced.since(deployed) < UNATTENDED)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::postmortem::{ErrorPast, PreviousLog, Requests};
    use crate::time::Time;

    fn lasting(seconds: u64, errors: usize) -> Stretch {
        Stretch { errors, duration: Duration::from_secs(seconds), requests: None }
    }

    fn serving(seconds: u64, failed: usize, all: usize) -> Stretch {
        Stretch { requests: Some(Requests { failed, all }), ..lasting(seconds, failed) }
    }

    #[test]
    fn the_start_and_the_previous_revision_decide() {
        use ErrorOnset::{Later, Older, PossiblyWithDeploy, Rare, WithDeploy};
        let line = LoggedError { count: 21, last: Time(60_000), records: 42, ..LoggedError::default() };
        let status =
            |failed, all| LoggedError { is_status: true, requests: Some(Requests { failed, all }), ..line.clone() };
        for (case, error, start, has_worked, before, expected) in [
            ("from the start", line.clone(), lasting(2, 0), false, Some(lasting(600, 0)), WithDeploy),
            ("logged before", line.clone(), lasting(2, 0), false, Some(lasting(600, 1)), Older),
            ("no old task", line.clone(), lasting(2, 0), false, None, PossiblyWithDeploy),
            ("a brief old task", line.clone(), lasting(2, 0), false, Some(lasting(12, 0)), PossiblyWithDeploy),
            ("after many jobs", line.clone(), lasting(200, 0), true, Some(lasting(600, 0)), Later),
            ("after some jobs", line.clone(), lasting(20, 0), true, Some(lasting(600, 0)), PossiblyWithDeploy),
            ("like a leak", line.clone(), lasting(50, 0), true, Some(lasting(600, 0)), PossiblyWithDeploy),
            ("after a silence", line.clone(), lasting(90, 0), false, Some(lasting(600, 0)), PossiblyWithDeploy),
            ("after hours", line.clone(), lasting(7200, 0), false, Some(lasting(600, 0)), Later),
            (
                "few lines",
                LoggedError { records: 900, ..line.clone() },
                lasting(2, 0),
                false,
                Some(lasting(600, 0)),
                Rare,
            ),
            ("first requests", status(41, 44), serving(7200, 0, 0), true, Some(serving(9, 0, 180)), WithDeploy),
            ("far more", status(41, 44), serving(2, 0, 1), true, Some(serving(600, 2, 180)), WithDeploy),
            ("as many", status(10, 44), serving(2, 0, 1), true, Some(serving(600, 30, 180)), Older),
            ("no old request", status(41, 44), serving(2, 0, 0), true, Some(serving(600, 0, 0)), PossiblyWithDeploy),
            ("later requests", status(41, 44), serving(200, 0, 30), true, Some(serving(600, 0, 180)), Later),
            ("soon after", status(41, 44), serving(20, 0, 30), true, Some(serving(600, 0, 180)), PossiblyWithDeploy),
            ("few requests", status(3, 190), serving(2, 0, 9), true, Some(serving(600, 0, 900)), Rare),
        ] {
            let before = before.map_or(PreviousLog::Gone, PreviousLog::Read);
            let past = ErrorPast { start, is_start_whole: true, has_worked, before, ..ErrorPast::default() };
            assert_eq!(ErrorOnset::of(&LoggedError { past: Some(past), ..error.clone() }), expected, "{case}");
            let unread = LoggedError { past: Some(ErrorPast { is_start_whole: false, ..past }), ..error };
            assert_ne!(ErrorOnset::of(&unread), WithDeploy, "{case}");
        }
    }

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
            let found = ComparedTasks::of(&tasks[tasks.len() - 1].id, &tasks).unwrap();
            assert_eq!((found.first, found.before), (&tasks[first], before.map(|at: usize| &tasks[at])), "{tags}");
        }
    }
}
