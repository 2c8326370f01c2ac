//! The drivers, one for each kind of step. The loop decides which step is taken; its driver takes it.

mod control_plane;
mod image;
mod node;
mod object;
mod policies;
mod scale;
mod service;
mod site;
mod spec_edit;

use crate::execute::watch::{Posted, converge};
use async_trait::async_trait;
use pinnace_core::change::{OpenQuestion, OperatorCommand, Question, StepMark, taken_with};
use pinnace_core::journal::UpdateIntent;
use pinnace_core::plan::{Direction, Step, StepKind, StepState, UnknownStep};

use super::lease::LeaseLost;
use super::run::{ChangeRun, Turn};
use crate::docker::{Docker, DockerError};

type Begun<'a> = Result<Option<Posted<'a>>, LeaseLost>;

/// What the executor asks of a kind of step. A kind that writes nothing implements only `begin`.
#[async_trait]
pub(super) trait Driver: Sync {
    /// Takes the step, or takes it back, and returns it if it has to be watched. Otherwise it marks the result in the ticket, unless an
    /// order interrupts it. It can be called again for a step that an earlier owner has begun.
    async fn begin<'a>(&'a self, run: &mut ChangeRun, turn: Turn<'a>) -> Begun<'a>;

    /// Describes how the target differs from what the plan saw, before the change is claimed; `None` if it does not.
    async fn moved(&self, _: &Docker, _: &Step) -> Result<Option<String>, DockerError> {
        Ok(None)
    }

    /// Marks a step that is done if its result has been lost since; asked after a takeover.
    async fn recheck(&self, _: &mut ChangeRun, _: Turn<'_>) -> Result<(), LeaseLost> {
        Ok(())
    }

    /// Makes sure that an announced write can no longer be carried out, and returns whether it was. `index` is the version that
    /// the write was announced for.
    async fn fence(&self, _: &mut ChangeRun, _: Turn<'_>, _index: u64) -> Result<bool, LeaseLost> {
        Ok(false)
    }
}

pub(super) fn driver(step: &Step) -> &dyn Driver {
    match &step.kind {
        StepKind::Image(step) => step,
        StepKind::ControlPlane(step) => step,
        StepKind::Scale(step) => step,
        StepKind::Node(step) => step,
        StepKind::Object(_) if step.verifies() => &site::SiteDriver,
        StepKind::Object(step) => step,
        StepKind::Unknown(step) => step,
    }
}

/// A change with such a step is neither planned nor taken over.
#[async_trait]
impl Driver for UnknownStep {
    async fn begin<'a>(&'a self, _: &mut ChangeRun, _: Turn<'a>) -> Begun<'a> {
        Err(LeaseLost::Stuck("this step needs a newer version of pinnace".to_owned()))
    }
}

impl ChangeRun {
    /// Takes a step, or takes it back. Those that go with it are posted one after another, and watched together. An order lets those
    /// end that were posted.
    pub(super) async fn take_step(&mut self, at: usize, direction: Direction) -> Result<(), LeaseLost> {
        let record = self.record.clone();
        let mut together = taken_with(&record.plan, &self.progress, self.options.mode, at, direction);
        // The identical write at the same index needs no fence. Everything else does not start until the fence is confirmed.
        if let Some(post) = self.doubt {
            together.sort_by_key(|at| *at != post.unit);
            if together.first() != Some(&post.unit) || post.direction != direction {
                self.settle_doubt().await?;
            }
        }
        let mut posted = Vec::new();
        for at in together {
            let turn = Turn { at, step: &record.plan.steps[at], direction };
            if direction == Direction::Back && self.progress.steps[at].is_serving() && !record.plan.is_rollback() {
                self.add_mark(at, StepMark::StayedUp);
            }
            let begun = driver(turn.step).begin(self, turn).await?;
            if begun.is_none() && self.undoes_wave(turn) {
                posted.retain(|posted: &Posted<'_>| posted.watch.turn.step.is_job());
                return converge(self, posted).await;
            }
            // The loop decides what follows from a step that did not begin.
            let is_refused = begun.is_none() && turn.step.wave.is_some() && !record.plan.is_rollback();
            posted.extend(begun);
            self.take_orders();
            if self.progress.order.is_some()
                || self.doubt.is_some()
                || (direction == Direction::Forward && (self.progress.going_back || is_refused))
            {
                break;
            }
        }
        converge(self, posted).await?;
        self.restore_settled_policies().await
    }

    /// Stops the change before a step whose values only the process had that planned it.
    fn stops_for_values(&mut self, turn: Turn<'_>) -> bool {
        let lacks_them = !self.cluster.docker.has_values(turn.step);
        if lacks_them {
            let verb = if self.record.plan.is_hotfix() { "set" } else { "deploy" };
            let name = &turn.step.name;
            let text = match self.record.plan.restored_release() {
                Some(number) => format!(
                    "release {number} no longer matches the planned spec of {name}: end this change, and plan again"
                ),
                None => {
                    format!(
                        "the journal lacks the new values for {name}: run the same {verb} command again to continue"
                    )
                }
            };
            self.halt(OpenQuestion::new(Question::Stopped, None, &text), OperatorCommand::Stop);
        }
        lacks_them
    }

    /// Fences the write in doubt, and returns whether it was carried out. Required before a terminal or detached ticket write.
    pub(super) async fn settle_doubt(&mut self) -> Result<bool, LeaseLost> {
        let Some(UpdateIntent { unit: at, index, direction }) = self.doubt else { return Ok(false) };
        let Some(step) = self.record.plan.steps.get(at).cloned() else { return Ok(false) };
        let landed = driver(&step).fence(self, Turn { at, step: &step, direction }, index).await?;
        self.doubt = None;
        Ok(landed)
    }

    /// Marks the finished steps whose results were lost since: with them the change cannot end as done. The order that follows
    /// passes them.
    pub(super) async fn find_reversed(&mut self) -> Result<(), LeaseLost> {
        for (at, step) in self.steps_in(|state| state == StepState::Done) {
            driver(&step).recheck(self, Turn::forward(at, &step)).await?;
        }
        Ok(())
    }
}
