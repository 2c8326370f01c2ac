//! The one judgement of an image or a revision. Tasks and the journal give clues, and [`Evidence::weigh`] decides.

use std::time::Duration;

use super::limits::{LONGEST_PULL, UNATTENDED, time_to_outlive};
use super::{Run, RunState, Timeline, Workload};
use crate::reference::same;
use crate::swarm::reason::Fault;
use crate::swarm::{Task, candidates};
use crate::time::{Time, age};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Clue {
    /// When it failed, or until when it ran.
    pub at: Option<Time>,
    pub sign: Sign,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sign {
    /// Without proof, the time may have been spent on a pull.
    Lasted {
        uptime: Duration,
        is_proven: bool,
    },
    Completed {
        uptime: Duration,
    },
    /// It was seen working, which does not say for how long.
    Seen,
    /// Only a run of the `needed` length outweighs it.
    Failed {
        needed: Duration,
        blames_image: bool,
    },
    /// A node could not get the image. It may be gone, or its registry may not have answered.
    NoImage,
    /// No node took its task, although none was away.
    Unplaced,
}

impl Clue {
    pub fn seen(at: Option<Time>) -> Self {
        Self { at, sign: Sign::Seen }
    }

    /// The failure of a change. That may have been at a probe or a gate, while the tasks stayed up.
    pub(crate) fn failed_change(at: Option<Time>) -> Self {
        Self { at, sign: Sign::Failed { needed: LONGEST_PULL, blames_image: true } }
    }

    pub fn is_failure(&self) -> bool {
        matches!(self.sign, Sign::Failed { .. })
    }

    /// Returns whether it also says something about the image, whatever else the revision had.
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
    /// Returns what speaks for the revision of a run, if anything does.
    pub(crate) fn credit(&self, run: &Run<'_>) -> Option<Clue> {
        let uptime = run.uptime.at_most;
        let healthy = run.uptime.at_least.saturating_sub(self.service.health_start.unwrap_or_default());
        let sign = match run.state {
            RunState::Completed => Sign::Completed { uptime },
            _ if self.workload != Workload::Server => return None,
            RunState::Lost if run.task.has_running_container() && run.crash_time.is_zero() => Sign::Seen,
            _ if !run.has_lasted => return None,
            RunState::Running => Sign::Lasted { uptime, is_proven: true },
            // It may have waited for its image or a node, and then crashed at once.
            RunState::Crashed if healthy < LONGEST_PULL => return None,
            RunState::Crashed => Sign::Lasted { uptime, is_proven: healthy >= UNATTENDED },
            _ => Sign::Lasted { uptime, is_proven: healthy >= LONGEST_PULL },
        };
        Some(Clue { at: if run.is_running() { Some(self.setting.listed_at) } else { run.task.since }, sign })
    }

    /// Iterates over the tasks that work or worked, at least likely.
    pub(crate) fn good_tasks(&self) -> impl Iterator<Item = &'a Task> + Clone {
        self.runs.iter().filter(|run| self.credit(run).is_some()).map(|run| run.task)
    }

    /// Iterates over the tasks that are proven to have worked.
    pub(crate) fn proven_tasks(&self) -> impl Iterator<Item = &'a Task> {
        self.runs.iter().filter(|run| self.credit(run).is_some_and(|clue| clue.is_proof())).map(|run| run.task)
    }

    /// Lists what each task says about its revision.
    pub(crate) fn clues(&self) -> Vec<(&'a Task, Clue)> {
        let mut good_templates: Vec<&Task> = self.good_tasks().collect();
        good_templates.dedup_by(|task, other| task.rest == other.rest);
        let was_edited = self.service.previous_template.is_some()
            || self.tasks.windows(2).any(|pair| !pair[0].shares_template(&pair[1]));
        let mut clues = Vec::new();
        for run in &self.runs {
            let failed = |fault| {
                // An edit that came with the image, such as a wrong variable, is as likely the cause.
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

    /// Returns whose fault it is that tasks failed which were created with an image since then; of several, the nearest to the image.
    pub(crate) fn fault(&self, image: &str, since: Option<Time>) -> Option<Fault> {
        let runs = self.runs.iter().filter(|run| run.task.created >= since && same(image, &run.task.image));
        runs.filter(|run| run.has_failed()).map(|run| run.task.reason().fault()).min()
    }

    fn misses_a_node(&self) -> bool {
        self.runs.iter().any(Run::is_displaced)
            || candidates(self.service, self.setting.nodes.values()).iter().any(|node| !node.takes_tasks())
    }
}

/// What is known about the runs of an image or a revision in a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunVerdict {
    Ran,
    /// A task or a change failed with it, and no run outweighs that.
    FailedHere,
    NotKnown,
}

/// The evidence about an image or a revision in a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Evidence {
    pub verdict: RunVerdict,
    /// The longest proven run; `None` without one, or if its length is not known.
    pub longest: Option<Duration>,
    /// Set if the image ran, and failed after its last proven run.
    pub failed_last: bool,
    /// Set if the only proof is that the image runs in another instance of the same database.
    pub in_sibling: bool,
    /// Set if a node could not get the image after its last run. It may be gone, or its registry may not have answered.
    pub was_missing: bool,
    /// Set if a task outlived the failures, although its life may have been a wait. In an outage that is enough to go by.
    pub likely_ran: bool,
}

impl Evidence {
    /// What fails after it has lasted may fail because something else is wrong. What never lasted has failed by itself.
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

    /// Returns whether the image is proven to have run, did not fail afterwards, and was not missing on a node.
    pub fn is_good(&self) -> bool {
        self.verdict == RunVerdict::Ran && !self.failed_last && !self.was_missing
    }

    /// Returns whether a task is known to have lasted, and none failed afterwards. A change may be done after a second.
    pub(crate) fn ran_healthy(&self) -> bool {
        self.is_good() && self.longest.is_some()
    }

    /// Returns whether the image failed: always, or after its last proven run.
    pub fn has_failed(&self) -> bool {
        self.verdict == RunVerdict::FailedHere || self.failed_last
    }

    /// Describes the evidence in a clause, such as "ran here (at least 41d)".
    pub fn describe(&self) -> String {
        let span = self.longest.map(|span| format!(" (at least {})", age(span))).unwrap_or_default();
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
