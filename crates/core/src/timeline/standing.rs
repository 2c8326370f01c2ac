//! Judges whether an image or a revision has worked in a service. Tasks and the journal provide clues, and only
//! [`Evidence::weigh`] turns the clues into a verdict.

use std::time::Duration;

use super::limits::{LONGEST_PULL, UNATTENDED, time_to_outlive};
use super::{Run, RunState, Timeline, Workload};
use crate::reference::same;
use crate::swarm::reason::Fault;
use crate::swarm::{Task, candidates};
use crate::time::{Time, age};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Clue {
    /// When the failure happened, or until when the revision is known to have worked.
    pub at: Option<Time>,
    pub sign: Sign,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sign {
    /// A task stayed up for `uptime`. Unless `is_proven` is true, the task may have spent that time pulling the image.
    Lasted {
        uptime: Duration,
        is_proven: bool,
    },
    Completed {
        uptime: Duration,
    },
    /// The revision was seen working, for an unknown length of time.
    Seen,
    /// The revision failed. To outweigh the failure, a task has to stay up for at least `needed`.
    Failed {
        needed: Duration,
        blames_image: bool,
    },
    /// A node could not pull the image. The image may have been deleted, or the registry may not have answered.
    NoImage,
    /// No node accepted the revision's task, although all eligible nodes were available.
    Unplaced,
}

impl Clue {
    pub fn seen(at: Option<Time>) -> Self {
        Self { at, sign: Sign::Seen }
    }

    /// Creates the evidence that a failed pinnace change gives against its image. The tasks may not show this failure,
    /// because a change can fail a probe or another check while its tasks stay up.
    pub(crate) fn failed_change(at: Option<Time>) -> Self {
        Self { at, sign: Sign::Failed { needed: LONGEST_PULL, blames_image: true } }
    }

    pub fn is_failure(&self) -> bool {
        matches!(self.sign, Sign::Failed { .. })
    }

    /// True if the clue applies to the image itself, regardless of the rest of the revision.
    pub(crate) fn concerns_image(&self) -> bool {
        !matches!(self.sign, Sign::Failed { blames_image: false, .. } | Sign::Unplaced)
    }

    pub(crate) fn is_proof(&self) -> bool {
        matches!(self.sign, Sign::Lasted { is_proven: true, .. } | Sign::Completed { .. } | Sign::Seen)
    }

    pub(super) fn uptime(&self) -> Option<Duration> {
        if let Sign::Lasted { uptime, .. } | Sign::Completed { uptime } = self.sign { Some(uptime) } else { None }
    }
}

impl<'a> Timeline<'a> {
    /// Returns evidence that a task's revision works, if the task stayed up or completed.
    pub(crate) fn credit(&self, run: &Run<'_>) -> Option<Clue> {
        let uptime = run.uptime.at_most;
        let healthy = run.uptime.at_least.saturating_sub(self.service.health_start.unwrap_or_default());
        let sign = match run.state {
            RunState::Completed => Sign::Completed { uptime },
            _ if self.workload != Workload::Server => return None,
            RunState::Lost if run.task.has_running_container() && run.crash_time.is_zero() => Sign::Seen,
            _ if !run.has_lasted => return None,
            RunState::Running => Sign::Lasted { uptime, is_proven: true },
            // The task may have waited for its image or a node, and then crashed immediately.
            RunState::Crashed if healthy < LONGEST_PULL => return None,
            RunState::Crashed => Sign::Lasted { uptime, is_proven: healthy >= UNATTENDED },
            _ => Sign::Lasted { uptime, is_proven: healthy >= LONGEST_PULL },
        };
        Some(Clue { at: if run.is_running() { Some(self.setting.listed_at) } else { run.task.since }, sign })
    }

    /// Iterates over the tasks that certainly or probably worked.
    pub(crate) fn good_tasks(&self) -> impl Iterator<Item = &'a Task> + Clone {
        self.runs.iter().filter(|run| self.credit(run).is_some()).map(|run| run.task)
    }

    /// Iterates over the tasks that certainly worked, excluding tasks that may have spent their time pulling the image.
    pub(crate) fn proven_tasks(&self) -> impl Iterator<Item = &'a Task> {
        self.runs.iter().filter(|run| self.credit(run).is_some_and(|clue| clue.is_proof())).map(|run| run.task)
    }

    /// Lists each task with the evidence that it gives for or against its revision. Inconclusive tasks are omitted.
    pub(crate) fn clues(&self) -> Vec<(&'a Task, Clue)> {
        let mut good_templates: Vec<&Task> = self.good_tasks().collect();
        good_templates.dedup_by(|task, other| task.rest == other.rest);
        let was_edited = self.service.previous_template.is_some()
            || self.tasks.windows(2).any(|pair| !pair[0].shares_template(&pair[1]));
        let mut clues = Vec::new();
        for run in &self.runs {
            let failed = |fault| {
                // An edit that came with the image, such as a wrong environment variable, is just as likely to be the
                // cause.
                let has_good_template = good_templates.iter().any(|good| good.shares_template(run.task));
                let blames_image = fault == Fault::Program && (!was_edited || has_good_template);
                Sign::Failed { needed: time_to_outlive(run.crash_time), blames_image }
            };
            let sign = match run.state {
                RunState::Crashed if !run.has_lasted => failed(Fault::Program),
                RunState::NeverStarted(reason) => match reason.fault() {
                    Fault::Node => continue,
                    Fault::Registry => Sign::NoImage,
                    fault => failed(fault),
                },
                RunState::Waiting | RunState::Stopped if !run.task.error.is_empty() && !self.misses_a_node() => {
                    Sign::Unplaced
                }
                _ => {
                    clues.extend(self.credit(run).map(|clue| (run.task, clue)));
                    continue;
                }
            };
            clues.push((run.task, Clue { at: run.task.since.or(run.task.created), sign }));
        }
        clues
    }

    /// Returns what is to blame, such as the program or the node, for the failures of tasks that were created with
    /// `image` at or after `since`. Among several faults, the one most closely related to the image is returned.
    pub(crate) fn fault(&self, image: &str, since: Option<Time>) -> Option<Fault> {
        let runs = self.runs.iter().filter(|run| run.task.created >= since && same(image, &run.task.image));
        runs.filter(|run| run.has_failed()).map(|run| run.task.reason().fault()).min()
    }

    fn misses_a_node(&self) -> bool {
        self.runs.iter().any(Run::is_displaced)
            || candidates(self.service, self.setting.nodes.values()).iter().any(|node| !node.takes_tasks())
    }
}

/// Whether an image or a revision is known to have worked in a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunVerdict {
    Ran,
    /// A task or a change failed with this image or revision, and no successful run outweighs the failure.
    FailedHere,
    NotKnown,
}

/// What the tasks and the journal show about whether an image or a revision works in a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Evidence {
    pub verdict: RunVerdict,
    /// The longest uptime of a task that certainly worked. `None` if there is no such task, or if its uptime is
    /// unknown.
    pub longest: Option<Duration>,
    /// True if the image has worked, but failed after its last successful run.
    pub failed_last: bool,
    /// True if the only proof is that the image runs in another instance of the same database.
    pub in_sibling: bool,
    /// True if a node could not pull the image after its last run. The image may have been deleted, or the registry may
    /// not have answered.
    pub was_missing: bool,
    /// True if a task lasted longer than the failed tasks, although it may have spent that time waiting to start. This
    /// is no proof that the image works, but it is enough to act on during an outage.
    pub likely_ran: bool,
}

impl Evidence {
    /// Combines the clues about one image or revision into a verdict.
    ///
    /// A revision that fails after it has worked may be failing for an external reason, so it still counts as having
    /// run. A revision that never worked is blamed for its failures.
    pub(crate) fn weigh(clues: &[Clue]) -> Self {
        let newest =
            |counts: &dyn Fn(&Clue) -> bool| clues.iter().filter(|clue| counts(clue)).map(|clue| clue.at).max();
        let needs = |clue: &Clue| if let Sign::Failed { needed, .. } = clue.sign { Some(needed) } else { None };
        let needed = clues.iter().filter_map(needs).max();
        let failed = newest(&Clue::is_failure);
        let is_good = |clue: &Clue| match clue.sign {
            Sign::Lasted { uptime, .. } => Some(uptime) >= needed,
            Sign::Completed { .. } => true,
            Sign::Seen => Some(clue.at) > failed,
            _ => false,
        };
        let worked = newest(&is_good);
        let proofs = clues.iter().filter(|clue| is_good(clue) && clue.is_proof());
        let missing = newest(&|clue| clue.sign == Sign::NoImage);
        let never_started = worked.is_none() && missing.or(newest(&|clue| clue.sign == Sign::Unplaced)).is_some();
        let verdict = match proofs.clone().next() {
            Some(_) => RunVerdict::Ran,
            None if (failed.is_some() && failed >= worked) || never_started => RunVerdict::FailedHere,
            None => RunVerdict::NotKnown,
        };
        Self {
            verdict,
            longest: proofs.filter_map(Clue::uptime).max(),
            failed_last: verdict == RunVerdict::Ran && failed > worked,
            in_sibling: false,
            was_missing: missing > worked,
            likely_ran: clues.iter().any(|clue| is_good(clue) && clue.uptime().is_some()),
        }
    }

    /// True if the image is proven to have run, and has neither failed nor been unavailable to a node since.
    pub fn is_good(&self) -> bool {
        self.verdict == RunVerdict::Ran && !self.failed_last && !self.was_missing
    }

    /// True if a task is known to have stayed up or completed, and none failed afterwards. A successful change alone is
    /// not enough, because a change may finish after a second.
    pub(crate) fn ran_healthy(&self) -> bool {
        self.is_good() && self.longest.is_some()
    }

    /// True if the image has always failed, or failed after its last successful run.
    pub fn has_failed(&self) -> bool {
        self.verdict == RunVerdict::FailedHere || self.failed_last
    }

    /// Describes the evidence in a clause, such as "ran here (at least 41d)".
    pub fn describe(&self) -> String {
        let span = self.longest.map_or_default(|span| format!(" (at least {})", age(span)));
        match self.verdict {
            RunVerdict::Ran if self.in_sibling => "runs in another db node of this database".to_owned(),
            RunVerdict::Ran if self.failed_last => format!("ran here{span} and failed afterwards"),
            RunVerdict::Ran => format!("ran here{span}"),
            RunVerdict::FailedHere => "failed here".to_owned(),
            RunVerdict::NotKnown => "not known to have run here".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    #[test]
    fn what_the_tasks_of_an_image_say_about_it() {
        let service = sample::service("web", "r/web:1");
        for (story, expected) in [
            ("running:9", "unknown"),
            ("running:10", "worked"),
            ("stopped:5+30", "unknown"),
            ("stopped:60", "likely"),
            ("stopped:300", "worked"),
            ("crashed:40", "failed"),
            ("crashed:40 running:79", "failed"),
            ("crashed:40 running:80", "worked"),
            ("crashed:40 evicted:35 running:35", "failed"),
            ("crashed:400 crashed:400 running:390", "failed"),
            ("crashed:45 crashed:1 crashed:1", "failed"),
            ("crashed:86400", "worked"),
            ("crashed:86400 crashed:1", "worked, then failed"),
            ("crashed:86400 crashed:1 stopped:20", "worked"),
            ("crashed:1 crashed:1 stopped:200", "likely"),
            ("unhealthy:90 stopped:60", "failed"),
            ("unhealthy:90 running:10", "worked"),
            ("exited:3", "failed"),
            ("no-image:1", "failed"),
            ("stopped:900 no-image:1", "worked"),
            ("evicted:5", "unknown"),
            ("no-network:1", "unknown"),
            ("no-secret:1", "unknown"),
            ("no-config:1", "unknown"),
        ] {
            let next = if story.contains("running") { "" } else { " old-running:1" };
            let tasks = sample::story(&service, &format!("old-stopped:900+30 {story}{next}"));
            let clues = sample::timeline(&service, &tasks).clues().into_iter();
            let clues = clues.filter(|(task, clue)| task.image == service.image() && clue.concerns_image());
            let evidence = Evidence::weigh(&clues.map(|(_, clue)| clue).collect::<Vec<_>>());
            let word = match evidence.verdict {
                RunVerdict::Ran if evidence.failed_last => "worked, then failed",
                RunVerdict::Ran => "worked",
                RunVerdict::FailedHere => "failed",
                RunVerdict::NotKnown if evidence.likely_ran => "likely",
                RunVerdict::NotKnown => "unknown",
            };
            assert_eq!(word, expected, "{story}");
        }
    }
}
