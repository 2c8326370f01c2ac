//! The drivers, one for each kind of step. The loop decides which step is taken; its driver takes it.

mod control_plane;
mod image;
mod node;
mod policies;
mod scale;
pub(super) mod service;
pub(super) mod spec_edit;

use futures_util::future::{BoxFuture, FutureExt as _, err, ok};

use super::lease::LeaseLost;
use super::run::{ChangeRun, Turn};
use crate::docker::{Docker, DockerError};
use pinnace_core::journal::{Direction, StepState, UpdateIntent};
use pinnace_core::plan::{Step, StepKind, UnknownStep};

/// What the executor asks of a kind of step. A kind that writes nothing implements only `act`.
pub(super) trait Driver: Sync {
    /// Takes the step, or takes it back, and marks its result in the slot. Returns without a result when an order interrupts it,
    /// and can be called again for a step that an earlier owner has begun.
    fn act<'a>(&'a self, run: &'a mut ChangeRun, turn: Turn<'a>) -> BoxFuture<'a, Result<(), LeaseLost>>;

    /// Describes how the target differs from what the plan saw, before the change is claimed; `None` if it does not.
    fn moved<'a>(&'a self, _: &'a Docker, _: &'a Step) -> BoxFuture<'a, Result<Option<String>, DockerError>> {
        ok(None).boxed()
    }

    /// Marks a step that is done if its result has been lost since; asked after a takeover.
    fn recheck<'a>(&'a self, _: &'a mut ChangeRun, _: Turn<'a>) -> BoxFuture<'a, Result<(), LeaseLost>> {
        ok(()).boxed()
    }

    /// Makes sure that an announced write can no longer be carried out, and returns whether it was. `index` is the version that
    /// the write was announced for.
    fn fence<'a>(&'a self, _: &'a mut ChangeRun, _: Turn<'a>, _index: u64) -> BoxFuture<'a, Result<bool, LeaseLost>> {
        ok(false).boxed()
    }
}

pub(super) fn driver(step: &Step) -> &dyn Driver {
    match &step.kind {
        StepKind::Image(step) => step,
        StepKind::ControlPlane(step) => step,
        StepKind::Scale(step) => step,
        StepKind::Node(step) => step,
        StepKind::Unknown(step) => step,
    }
}

/// A change with such a step is neither planned nor taken over.
impl Driver for UnknownStep {
    fn act<'a>(&'a self, _: &'a mut ChangeRun, _: Turn<'a>) -> BoxFuture<'a, Result<(), LeaseLost>> {
        err(LeaseLost::Stuck("only a newer pinnace knows this step".to_owned())).boxed()
    }
}

impl ChangeRun {
    /// Takes a step, or takes it back.
    pub(super) async fn take_step(&mut self, at: usize, direction: Direction) -> Result<(), LeaseLost> {
        let Some(step) = self.record.plan.steps.get(at).cloned() else { return Ok(()) };
        let mut together = Vec::new();
        if step.goes_together() && direction == Direction::Forward && !self.options.mode.step {
            together = self.steps_in(StepState::is_open);
            together.retain(|(_, step)| step.goes_together());
        }
        // The identical write at the same index needs no fence. Everything else does not start until the fence is confirmed.
        if let Some(post) = self.doubt {
            together.sort_by_key(|(at, _)| *at != post.unit);
            if post.unit != together.first().map_or(at, |(at, _)| *at) || post.direction != direction {
                self.settle_doubt().await?;
            }
        }
        if together.is_empty() {
            driver(&step).act(self, Turn { at, step: &step, direction }).await?;
        } else {
            let turns =
                together.iter().filter_map(|(at, step)| Some((step.image()?, Turn { at: *at, step, direction })));
            spec_edit::act(self, &turns.collect::<Vec<_>>()).await?;
        }
        self.restore_settled_policies().await
    }

    /// Fences the write in doubt, and returns whether it was carried out. Required before a terminal or detached slot write.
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
