//! Stores the tasks of one service between reads, and remembers what was learned from tasks that Docker has since
//! forgotten.
//!
//! Start at [`TaskLog`], which receives task lists through `put_history` and `put_running`.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::mem::discriminant;
use std::sync::Arc;
use std::time::Duration;

use arcstr::ArcStr;

use super::endangered::{ENDANGERED_KEPT, endangered_task, has_failed_since};
use super::limits::{SLACK, UNATTENDED, USUAL_START};
use super::standing::Sign;
use super::{Clue, CrashCount, Timeline, TimelineContext};
use crate::swarm::{Service, Task, TaskState, UntouchedHash, tasks_by_slot};
use crate::time::Time;
use crate::timeline::activity::EarlierRun;

/// The maximum number of clues (evidence that a revision worked or failed) to remember per service. A revision
/// typically has about three.
const CLUES: usize = 24;
/// With this many tasks or more, reassessing a service is slow enough to delay a key press in the console.
const MANY: usize = 500;
const MINUTE: i64 = 60_000;
const HOUR: i64 = 60 * MINUTE;

#[derive(Clone, Debug, Default)]
pub(crate) struct TaskLog {
    /// The running tasks, or all tasks once the task history has been read.
    pub tasks: Vec<Task>,
    pub history_at: Option<Time>,
    pub listed_at: Time,
    pub remembered: Vec<RememberedClue>,
    /// How long the most recently observed task took to get from `starting` to `running`.
    pub last_start: Option<Duration>,
    /// The task whose template a rollback would need but a crash loop may push out of Docker's task history (see
    /// [`endangered_task`]), and when Docker last listed that task.
    endangered: Option<(Box<Task>, Time)>,
    /// The crashes up to `counted_until`, as `(minute, count)`. Later crashes are still in `tasks`.
    crashes: Vec<(i64, u64)>,
    counted_until: Time,
    /// The start of the period for which all of the service's tasks are known. Earlier crashes may have been missed.
    watched_since: Time,
}

#[derive(Clone, Debug)]
pub(crate) struct RememberedClue {
    pub image: ArcStr,
    pub template: Option<Arc<UntouchedHash>>,
    pub clue: Clue,
}

impl RememberedClue {
    /// True if this clue makes `other` redundant: it has the same revision and kind, and is at least as recent and as
    /// long.
    fn covers(&self, other: &Self) -> bool {
        let kind = |clue: &Clue| (discriminant(&clue.sign), clue.is_proof(), clue.concerns_image());
        (&self.image, &self.template, kind(&self.clue)) == (&other.image, &other.template, kind(&other.clue))
            && self.clue.at >= other.clue.at
            && self.clue.uptime() >= other.clue.uptime()
    }
}

impl TaskLog {
    pub fn timeline<'a>(&'a self, service: &'a Service, setting: TimelineContext<'a>) -> Timeline<'a> {
        Timeline::new(
            service,
            &self.tasks,
            TimelineContext { listed_at: self.listed_at, has_history: self.history_at.is_some(), ..setting },
        )
    }

    /// True if `listed` is a long task history that adds nothing to a recently stored history. Processing it again can
    /// then be skipped.
    pub(crate) fn is_repeated_by(&self, listed: &[Task], now: Time) -> bool {
        listed.len() >= MANY
            && listed.len() == self.tasks.len()
            && self.history_at.is_some_and(|at| now.since(at) < USUAL_START)
            && self.tasks.iter().zip(listed).all(|(known, listed)| repeats(known, listed))
    }

    /// Stores a complete task history. Returns true if the history continues the previous history without a gap.
    pub(crate) fn put_history(
        &mut self,
        service: &Service,
        mut listed: Vec<Task>,
        setting: TimelineContext<'_>,
    ) -> bool {
        // Select before `complete` corrects the times, because the engine client selects by the times as listed.
        self.keep_endangered(&listed, setting.now);
        self.complete(service, &mut listed);
        // The engine removes the oldest tasks first. If a known ended task is still listed, no newer task is missing.
        let known: HashSet<&str> = self.tasks.iter().map(|task| task.id.as_str()).collect();
        let is_continued = listed.iter().any(|task| task.state.is_over() && known.contains(task.id.as_str()));
        for slot in tasks_by_slot(service, &listed) {
            if self.history_at.is_none() || !slot.iter().any(|task| known.contains(task.id.as_str())) {
                let oldest = slot.last().and_then(|task| task.created);
                self.watched_since = self.watched_since.max(oldest.unwrap_or_default());
            }
        }
        self.history_at = Some(setting.now);
        self.replace(service, listed, setting);
        is_continued
    }

    /// Stores the list of tasks that should be running. Returns true if those tasks have changed.
    pub(crate) fn put_running(
        &mut self,
        service: &Service,
        mut listed: Vec<Task>,
        setting: TimelineContext<'_>,
    ) -> bool {
        // A task that is being removed never appears in this list. While that task runs, the history is read again.
        let is_kept = |task: &&Task| match task.desired {
            TaskState::Running => false,
            TaskState::Remove => task.state == TaskState::Running,
            _ => true,
        };
        let by_id: HashMap<&str, &Task> = listed.iter().map(|task| (task.id.as_str(), task)).collect();
        let mut replaced = self.tasks.iter().filter(|task| !is_kept(task));
        let is_repeated = |task: &Task| by_id.get(task.id.as_str()).is_some_and(|listed| repeats(task, listed));
        if replaced.clone().count() == listed.len() && replaced.all(is_repeated) {
            self.listed_at = setting.now;
            return false;
        }
        let kept = self.tasks.iter().filter(is_kept).filter(|task| !by_id.contains_key(task.id.as_str()));
        let mut tasks: Vec<Task> = kept.cloned().collect();
        self.complete(service, &mut listed);
        tasks.append(&mut listed);
        self.replace(service, tasks, setting);
        true
    }

    /// Notes that an update at the time `at` replaced the spec `old`. If the rollout of `old` had finished, running
    /// tasks whose template is unknown are assumed to have the template of `old`.
    pub(crate) fn note_update(&mut self, old: &Service, at: Option<Time>) {
        if old.is_rollout_paused() || old.update.as_ref().is_some_and(|update| update.state.is_in_progress()) {
            return;
        }
        let template = Arc::new(old.template.clone());
        for task in self.tasks.iter_mut().filter(|task| task.since < at && task.is_up()) {
            task.rest.get_or_insert_with(|| Arc::clone(&template));
        }
    }

    /// Remembers whether a replaced task worked, according to the task's log. Docker's task history does not show this,
    /// and does not even keep the task's start time.
    pub(crate) fn note_earlier_run(&mut self, run: &EarlierRun) {
        let (id, sign) = match run {
            EarlierRun::Worked(task) => (task, Sign::Seen),
            EarlierRun::Erred { task, had_new_image } => {
                (task, Sign::Failed { needed: UNATTENDED, blames_image: *had_new_image })
            }
        };
        if let Some(task) = self.tasks.iter().find(|task| task.id == *id && task.state == TaskState::Shutdown) {
            remember(&mut self.remembered, task, Clue { at: task.since, sign });
        }
    }

    /// Replaces the task list. For tasks that have disappeared or stopped, remembers their crashes and whether their
    /// revision worked.
    fn replace(&mut self, service: &Service, mut next: Vec<Task>, setting: TimelineContext<'_>) {
        next.shrink_to_fit();
        let before = std::mem::replace(&mut self.tasks, next);
        let listed_at = std::mem::replace(&mut self.listed_at, setting.now);
        if before.is_empty() {
            return;
        }
        let is_up: HashMap<&str, bool> = self.tasks.iter().map(|task| (task.id.as_str(), task.is_up())).collect();
        let is_gone = |task: &Task| is_up.get(task.id.as_str()).is_none_or(|is_up| task.is_up() && !is_up);
        if !before.iter().any(is_gone) {
            return;
        }
        let timeline = Timeline::new(service, &before, TimelineContext { listed_at, ..setting });
        for (task, clue) in timeline.clues().into_iter().filter(|(task, _)| is_gone(task)) {
            remember(&mut self.remembered, task, clue);
        }

        // While an engine starts, its tasks can briefly be missing. Crashes are therefore counted up to a time, not one
        // by one.
        let crashed = timeline.runs.iter().filter(|run| run.has_crashed()).map(|run| run.task);
        let Some(until) = crashed.clone().filter(|task| is_gone(task)).filter_map(|task| task.since).max() else {
            return;
        };
        for at in crashed.filter_map(|task| task.since).filter(|at| self.counted_until < *at && *at <= until) {
            match self.crashes.iter_mut().rfind(|(minute, _)| *minute == at.0 / MINUTE) {
                Some((_, count)) => *count += 1,
                None => self.crashes.push((at.0 / MINUTE, 1)),
            }
        }
        self.counted_until = self.counted_until.max(until);
        self.crashes.retain(|(minute, _)| *minute >= (setting.now.0 - HOUR) / MINUTE);
    }

    /// Counts the crashes in the last hour, of any revision.
    pub fn last_hour(&self, timeline: &Timeline<'_>) -> CrashCount {
        let since = Time(timeline.setting.now.0 - HOUR);
        let forgotten = self.crashes.iter().filter(|(minute, _)| *minute >= since.0 / MINUTE).map(|(_, count)| count);
        let is_counted = |at: Option<Time>| at > Some(since.max(self.counted_until));
        let listed = timeline.runs.iter().filter(|run| run.has_crashed() && is_counted(run.task.since)).count();
        CrashCount { count: forgotten.sum::<u64>() + listed as u64, is_complete: self.watched_since <= since }
    }

    fn keep_endangered(&mut self, tasks: &[Task], now: Time) {
        let kept = self.endangered(now).filter(|kept| !has_failed_since(kept, tasks));
        match endangered_task(tasks.iter())
            .filter(|task| kept.is_none_or(|kept| kept.created <= task.created || kept.id == task.id))
        {
            Some(task) => self.endangered = Some((Box::new(task.clone()), now)),
            None if kept.is_none() => self.endangered = None,
            None => {}
        }
    }

    /// Returns the last task that worked before a crash loop, whose template a rollback would need. The task is
    /// remembered for a limited time after Docker drops it from the task history.
    pub fn endangered(&self, now: Time) -> Option<&Task> {
        let (task, listed) = self.endangered.as_ref()?;
        (now.since(*listed) < ENDANGERED_KEPT).then_some(task)
    }

    /// Fills in newly listed tasks with what was already known about them, and corrects their timestamps.
    ///
    /// Docker rewrites task timestamps after a leader election, and the timestamps of ended tasks after their engine
    /// restarts (seen on Docker 28.5). pinnace therefore keeps the first timestamp that it saw, capped at the latest
    /// possible time.
    pub fn complete(&mut self, service: &Service, tasks: &mut [Task]) {
        let known: HashMap<&str, &Task> = self.tasks.iter().map(|task| (task.id.as_str(), task)).collect();
        let successors = successor_times(tasks);
        for (task, successor) in tasks.iter_mut().zip(successors) {
            task.since = task.since.into_iter().chain(latest_since(service, task, successor)).min();
            let Some(known) = known.get(task.id.as_str()) else { continue };
            if task.rest.is_none() {
                (task.rest, task.parts) = (known.rest.clone(), known.parts.clone());
            }
            if known.state == task.state {
                task.since = task.since.into_iter().chain(known.since).min();
            } else if known.state == TaskState::Starting && task.is_up() {
                self.last_start = task.since.zip(known.since).map(|(up, began)| up.since(began));
            }
        }
    }
}

fn remember(remembered: &mut Vec<RememberedClue>, task: &Task, clue: Clue) {
    let clue = RememberedClue { image: task.image.clone(), template: task.rest.clone(), clue };
    if !remembered.iter().any(|known| known.covers(&clue)) {
        remembered.retain(|known| !clue.covers(known));
        remembered.drain(..remembered.len().saturating_sub(CLUES - 1));
        remembered.reserve_exact(1);
        remembered.push(clue);
    }
}

/// True if `listed` adds nothing to the known task. A later timestamp for the same state does not count as new.
fn repeats(known: &Task, listed: &Task) -> bool {
    (&known.id, &known.state, &known.desired, &known.node, &known.error, &known.message, &known.container)
        == (&listed.id, &listed.state, &listed.desired, &listed.node, &listed.error, &listed.message, &listed.container)
        && known.since <= listed.since
        && (known.rest.is_some() || listed.rest.is_none())
}

/// Returns an upper bound for the time at which a task entered its current state, or `None` if no bound is known.
/// `successor` is when the next task in the same slot was created.
fn latest_since(service: &Service, task: &Task, successor: Option<Time>) -> Option<Time> {
    if task.state == TaskState::Running {
        // A rollout is complete once all its tasks run.
        return service.update.as_ref()?.completed.filter(|completed| task.created.is_some_and(|at| at < *completed));
    }
    // The task was told to stop when its replacement was created.
    let told = successor.filter(|_| task.state.is_over() && !service.policy.start_first)?;
    Some(told.after(service.stop_grace + SLACK))
}

/// Returns, for each task, when the next task in the same slot was created.
fn successor_times(tasks: &[Task]) -> Vec<Option<Time>> {
    let mut newest_first: Vec<(usize, &Task)> = tasks.iter().enumerate().collect();
    newest_first.sort_by_key(|(_, task)| (task.series(), Reverse(task.created)));
    let mut times = vec![None; tasks.len()];
    for (&(next_at, next), &(at, task)) in newest_first.iter().zip(newest_first.iter().skip(1)) {
        if next.series() == task.series() {
            times[at] = if next.created > task.created { next.created } else { times[next_at] };
        }
    }
    times
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::sample;
    use crate::swarm::TaskState;
    use crate::world::{Observation, World};

    const EVERY: i64 = 30;

    /// Returns the five tasks that the engine still knows when the crash with this number just happened.
    fn history(service: &Service, newest: i64) -> Vec<Task> {
        let crash = |nth: i64| {
            let at = Time(sample::NOW.0 + nth * EVERY * 1000);
            Task {
                desired: TaskState::Shutdown,
                created: Some(Time(at.0 - EVERY * 1000)),
                since: Some(at),
                ..sample::task(&format!("t{nth}"), service, "a", TaskState::Failed, 0)
            }
        };
        ((newest - 4).max(0)..=newest).map(crash).collect()
    }

    /// Returns the crash count after reading the history at each of these crashes.
    fn counted(read: impl Iterator<Item = i64>) -> CrashCount {
        let service = sample::service("web", "r/web:1");
        let mut world = World::default();
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        for newest in read {
            let now = Time(sample::NOW.0 + newest * EVERY * 1000 + 500);
            world.apply(Observation::Tasks { service: service.id.clone(), tasks: history(&service, newest) }, now);
        }
        world.health(&service.id).unwrap().crashes.as_ref().unwrap().last_hour
    }

    #[test]
    fn a_loop_is_counted_beyond_what_the_engine_remembers() {
        let count = |count, is_complete| CrashCount { count, is_complete };
        assert_eq!(counted([40].into_iter()), count(5, false), "one look knows five");
        assert_eq!(counted((0..=40).step_by(4)), count(41, false), "watched, but not for an hour");
        assert_eq!(counted((0..=200).step_by(4)), count(121, true), "watched throughout");
        assert_eq!(counted((0..=200).step_by(20)), count(31, false), "most of them were missed");
    }

    #[test]
    fn a_successor_is_the_next_younger_task_of_the_same_slot() {
        let service = sample::service("web", "r/web:1");
        let task = |(slot, created): (u64, Option<i64>)| Task {
            slot: Some(slot),
            created: created.map(Time),
            ..sample::task("t", &service, "a", TaskState::Failed, 0)
        };
        let tasks = [(1, Some(5)), (2, Some(6)), (1, Some(9)), (1, Some(5)), (1, None), (1, Some(7))].map(task);
        let expected = [Some(7), None, None, Some(7), Some(5), Some(9)].map(|at| at.map(Time));
        assert_eq!(super::successor_times(&tasks), expected);
    }

    fn last_hour(service: &Service, lists: &[&[Task]]) -> u64 {
        let (mut log, nodes) = (TaskLog::default(), BTreeMap::new());
        let setting = TimelineContext::at(sample::NOW, &nodes);
        for tasks in lists {
            log.put_history(service, tasks.to_vec(), setting);
        }
        log.last_hour(&log.timeline(service, setting)).count
    }

    #[test]
    fn each_crash_counts_once_whatever_follows() {
        let (old, new) = (sample::service("web", "r/web:1"), sample::service("web", "r/web:2"));
        let five = history(&old, 4);
        assert_eq!(last_hour(&old, &[&five, &five[3..], &five]), 5, "some were missing for a moment");
        let six = [&five[..], &history(&new, 5)[4..]].concat();
        assert_eq!(last_hour(&new, &[&five, &six]), 6, "an update takes none back");
        assert_eq!(last_hour(&new, &[&six[4..]]), 2);
        assert_eq!(last_hour(&new, &[&six, &[sample::task("well", &new, "a", TaskState::Running, 5)]]), 6);
    }
}
