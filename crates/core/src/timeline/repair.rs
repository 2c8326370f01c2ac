//! Decides how long to watch new tasks that replace crashed tasks, before the repair counts as successful.

use std::time::Duration;

use super::limits::{DEFAULT_WAIT, SETTLED, SLACK, time_to_outlive};
use super::{Run, Timeline, Workload};
use crate::swarm::{RestartCondition, TaskState};
use crate::time::{Time, span};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct RepairWatch {
    /// How long the earlier tasks ran before they crashed. Zero if no task crashed.
    crash_time: Duration,
}

impl Timeline<'_> {
    /// Works out how long the running tasks must stay up to show that the crashes are fixed. The time depends on how
    /// long earlier tasks, of any revision, ran before they crashed. Crashes that the running tasks have already
    /// outlived are ignored.
    pub fn repair_watch(&self) -> RepairWatch {
        self.repair_watch_of_change(None)
    }

    /// Works out how long the running tasks must stay up to show that the change that started at `began` has fixed the
    /// crashes.
    ///
    /// Older tasks that crashed during the change are ignored, because the change may have restarted a service that
    /// those tasks used.
    pub fn repair_watch_of_change(&self, began: Option<Time>) -> RepairWatch {
        let was_disturbed = |run: &Run<'_>| began.is_some() && run.task.created < began && run.task.since >= began;
        let crash_times = self.slots().filter(|_| self.workload == Workload::Server).filter_map(|slot| {
            let at = slot.iter().position(|run| run.is_current && run.is_running())?;
            let crashes = slot[at + 1..].iter().take_while(|run| !run.has_lasted).filter(|run| run.has_crashed());
            let crashes = crashes.filter(|run| !was_disturbed(run) && !self.was_stopped_cleanly(run));
            crashes.map(|run| run.crash_time).max().filter(|time| slot[at].uptime.at_least < time_to_outlive(*time))
        });
        RepairWatch { crash_time: crash_times.max().unwrap_or_default() }
    }

    /// True if a task ran for a while, exited with 0 and was not restarted, as happens in a reboot. Such an exit is not
    /// a crash, so the next task need not stay up longer to prove a fix.
    pub(super) fn was_stopped_cleanly(&self, run: &Run<'_>) -> bool {
        run.task.state == TaskState::Complete
            && self.service.restart != RestartCondition::Any
            && run.uptime.at_most >= DEFAULT_WAIT
    }

    pub(crate) fn have_all_run_for(&self, time: Duration) -> bool {
        self.runs.iter().filter(|run| run.is_running()).all(|run| run.uptime.at_least >= time)
    }

    /// True if the current revision has tasks, and all of them are running and have outlived the earlier crashed tasks.
    pub(crate) fn has_recovered(&self) -> bool {
        let needed = self.repair_watch().length(SETTLED);
        let newest: Vec<_> = self.last_runs().filter(|run| run.is_current).collect();
        !newest.is_empty() && newest.iter().all(|run| run.is_running() && run.uptime.at_least >= needed)
    }

    /// True if a running task has not yet been up for as long as the earlier tasks were when they crashed.
    pub(super) fn is_too_early(&self) -> bool {
        let uptime = self.runs.iter().filter(|run| run.is_running()).map(|run| run.uptime.at_least).min();
        uptime.is_some_and(|uptime| self.repair_watch().doubt(uptime.max(SLACK)).is_some())
    }

    /// Predicts how much longer than usual this service's new tasks would have to stay up after a change, to show that
    /// the current crashes are fixed. The usual time is the default settle time.
    pub(crate) fn extra_watch(&self) -> Duration {
        let open =
            self.incidents().into_iter().filter(|incident| self.workload == Workload::Server && !incident.is_over());
        let crashes =
            open.filter_map(|incident| incident.crashes().next()).filter(|run| !self.was_stopped_cleanly(run));
        let crash_time = crashes.map(|run| run.crash_time).max().unwrap_or_default();
        RepairWatch { crash_time }.length(SETTLED).saturating_sub(SETTLED)
    }
}

impl RepairWatch {
    /// Returns how long the new tasks must stay up, unless the operator has chosen a time. A `settle` time of zero
    /// disables the watch.
    pub fn length(self, settle: Duration) -> Duration {
        let needed = time_to_outlive(self.crash_time);
        if needed > SETTLED && !settle.is_zero() { settle.max(needed.min(DEFAULT_WAIT)) } else { settle }
    }

    pub fn describe(length: Duration) -> String {
        format!("earlier tasks crashed; watching the new ones for {}", span(length))
    }

    /// Returns a "too early to tell" message if the new tasks' uptime, `watched`, proves nothing yet, because earlier
    /// tasks ran for about as long or longer before they crashed.
    ///
    /// Tasks that crashed sooner than the default settle time are ignored. An operator who shortens that time accepts
    /// missing such crashes.
    pub fn doubt(self, watched: Duration) -> Option<String> {
        (self.crash_time >= SETTLED && !watched.is_zero() && watched < self.crash_time + SLACK)
            .then(|| format!("too early to tell: earlier tasks ran for {} before they crashed", span(self.crash_time)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    #[test]
    fn a_repair_is_watched_until_it_has_outlived_the_crashes() {
        let service = sample::service("web", "r/web:1");
        for (before, seconds, is_too_early) in [
            ("old-stopped:900", 10, false),
            ("old-crashed:1 old-crashed:1", 10, false),
            ("old-crashed:25 old-crashed:25 old-stopped:20", 50, false),
            ("old-crashed:90 old-crashed:90", 120, false),
            ("old-crashed:200 old-crashed:200", 120, true),
            ("old-crashed:86400", 10, false),
            ("old-crashed:25 old-crashed:25 old-stopped:900", 10, false),
            ("old-unhealthy:90 old-unhealthy:90", 10, false),
        ] {
            let tasks = sample::story(&service, &format!("{before} running:1"));
            let watch = sample::timeline(&service, &tasks).repair_watch();
            let length = watch.length(SETTLED);
            assert_eq!((length.as_secs(), watch.doubt(length).is_some()), (seconds, is_too_early), "{before}");
            let planned = sample::story(&service, &before.replace("old-", ""));
            assert_eq!(SETTLED + sample::timeline(&service, &planned).extra_watch(), length, "{before}");
        }
    }
}
