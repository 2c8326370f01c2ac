//! The probe as a gate: tasks that have converged count only once each of them passes it.

use std::time::Duration;

use pinnace_core::change::{HoldState, Probe, ProbeAnswer, Verdict};
use pinnace_core::journal::Direction;
use pinnace_core::plan::ImageStep;
use pinnace_core::text::problem::Problem;

use super::spec_edit::watch::Watch;
use crate::docker::Job;
use crate::execute::run::ChangeRun;

/// The interval between two probes while they fail, and while they pass or decide nothing in a hold.
const FAILING: Duration = Duration::from_secs(1);
const HELD: Duration = Duration::from_secs(10);
/// The time for which a task may answer wrongly. One that may be starting has the time after which a step is stuck.
const GRACE: Duration = Duration::from_secs(10);
/// The most old tasks that are asked for comparison.
pub(super) const CONTROLS: usize = 2;

/// What the probes of one watch have shown.
#[derive(Default)]
pub(super) struct ProbeMemory {
    /// The new tasks that were asked last, and when.
    asked: Option<(Vec<String>, Duration)>,
    /// Their answers, and those of some old tasks.
    pub answers: [Vec<ProbeAnswer>; 2],
    /// Why the last probe says nothing about the new tasks.
    pub doubt: Option<String>,
    failing_since: Option<Duration>,
    has_passed: bool,
    pub failure: Option<Problem>,
}

impl ProbeMemory {
    pub(super) fn passes(&self) -> bool {
        self.asked.is_some() && self.failing_since.is_none()
    }

    fn worst(&self) -> Option<ProbeAnswer> {
        self.answers[0].iter().copied().filter(|answer| !answer.passes()).min()
    }
}

impl ChangeRun {
    /// Judges a step by its probe too. `old` are running tasks of the image before. In a hold, a probe that decides nothing lets the
    /// verdict pass, and leaves its doubt in the memory.
    pub(super) async fn ask_probe(
        &mut self,
        watch: &Watch<'_>,
        memory: &mut ProbeMemory,
        verdict: Verdict,
        old: Vec<String>,
    ) -> Verdict {
        let (at, hold) = (watch.turn.at, self.progress.hold(watch.turn.at));
        let applies =
            watch.turn.direction == Direction::Forward && verdict == Verdict::Converged && hold != HoldState::Overruled;
        let step = watch.turn.step.image().filter(|_| applies && !watch.up.value.is_empty());
        let Some((step, probe)) = step.and_then(|step| Some((step, step.care.probe.as_ref()?))) else { return verdict };
        let now = self.cluster.docker.clock().boottime();
        let is_due = memory.asked.as_ref().is_none_or(|(tasks, last)| {
            let interval = if memory.passes() || self.progress.asking.is_some() { HELD } else { FAILING };
            *tasks != watch.up.value || (now >= *last + interval && (hold.stands() || !memory.passes()))
        });
        if is_due {
            self.probe_once(watch, (step, probe), memory, old).await;
        }
        let Some(since) = memory.failing_since else { return verdict };
        let may_start = !memory.has_passed && memory.worst().is_some_and(ProbeAnswer::may_be_starting);
        let is_late = now.saturating_sub(since) >= if may_start { self.options.stuck } else { GRACE };
        let why = memory.worst().map(|answer| format!("probe {probe} of a new task: {answer}"));
        match (memory.doubt.clone(), why) {
            (Some(text), _) if hold.stands() && (is_late || hold == HoldState::Ordered) => {
                if !self.progress.steps[at].notes.contains(&text) {
                    self.note(at, text);
                }
                verdict
            }
            (None, Some(why)) if is_late => {
                memory.failure = Some(Problem::new(why, "`l` (`pinnace logs`) shows what the task said"));
                verdict
            }
            (doubt, why) => Verdict::Pending { stuck: doubt.is_some(), waits: why.or(doubt).unwrap_or_default() },
        }
    }

    async fn probe_once(
        &mut self,
        watch: &Watch<'_>,
        (step, probe): (&ImageStep, &Probe),
        memory: &mut ProbeMemory,
        old: Vec<String>,
    ) {
        let (new, change) = (watch.up.value.clone(), self.record.change.to_string());
        let name = format!("pinnace-{change}-probe");
        // A lost lease is found by the watch.
        let answers = if self.announce_job(name.clone()).await.is_ok() && self.keeper.fresh().await.is_ok() {
            let job = Job { name, change, image: Some(self.options.probe_image.clone()), ..Job::default() };
            self.cluster.probe(probe, (&step.service, &[new.clone(), old].concat()), job).await
        } else {
            Err("the journal takes no write".to_owned())
        };
        let now = self.cluster.docker.clock().boottime();
        let (of_new, of_old) = answers.as_deref().map_or((&[][..], &[][..]), |all| all.split_at(new.len()));
        memory.answers = [of_new.to_vec(), of_old.to_vec()];
        let same = memory.worst().filter(|worst| !of_old.is_empty() && of_old.iter().all(|answer| answer == worst));
        memory.doubt = match &answers {
            Err(why) => Some(format!("the probe cannot be asked: {why}")),
            Ok(_) => same.map(|answer| format!("probe {probe} decides nothing: the old tasks fail it too ({answer})")),
        };
        let is_same = memory.asked.replace((new.clone(), now)).is_some_and(|(tasks, _)| tasks == new);
        let passes = answers.is_ok() && memory.worst().is_none();
        memory.has_passed = passes || (memory.has_passed && is_same);
        memory.failing_since = (!passes).then(|| memory.failing_since.filter(|_| is_same).unwrap_or(now));
    }
}
