//! Tracks a change, which is a plan that is being applied, and decides what the change does next.
//!
//! The journal stores a change as two Docker configs, so any manager can finish the change. The *record* never changes,
//! and holds the plan and the failure policy. The *ticket* holds the current state of the change and of each step. A
//! process *claims* a change to become its only owner.
//!
//! The executor emits a [`ChangeEvent`] for everything that happens, and [`Progress::apply`] accumulates the events.
//! [`next()`] takes the plan, the progress and the policy, and returns a [`Decision`]. The executor's main loop
//! (`execute/main_loop.rs` in the engine crate) then hands each step to its driver. A *takeover*, in which another
//! process continues an unfinished change, runs the same loop with the record's policy and the ticket's progress.
//!
//! This module does not judge tasks. `rollout` does that, for one running step at a time.
//!
//! Start at [`Progress`] and [`next()`].
//!
//! - `event`, `progress` and `state`: what has happened so far.
//! - `next` and `policy`: what happens next, especially after a failure.
//! - `question`: the questions to the operator, and the commands that answer them.
//! - `wait` and `failure_hints`: why a step is not done, and what the operator can do.
//! - `effect`: whether the change broke or repaired a service.
//! - `outage`: whether a deploy that causes an outage without a crash is rolled back.
//! - `advance`: the numbers for a progress bar.
//! - `record`: the stored record.

mod advance;
mod effect;
mod event;
mod failure_hints;
mod next;
mod outage;
mod policy;
mod progress;
mod question;
mod record;
mod state;
mod wait;

pub use advance::{ChangeAdvance, WHOLE, replaced_tasks};
pub use effect::{Harm, NewError, NewsKind, Repair, RepairEnd, ServiceEffect};
pub use event::{ChangeEvent, ChangeEventKind, StepPhase, TaskLine};
pub use failure_hints::for_failure;
pub(crate) use next::failed_members;
pub use next::{Decision, next, next_to_provide, taken_with};
pub use policy::{ExecutionPolicy, OnErrors, OnFailure, PolicyChoice, default_policy};
pub use progress::{Progress, StepProgress};
pub use question::{ChangeRisk, OpenQuestion, OperatorCommand, Question, SentCommand};
pub use record::ChangeRecord;
pub use state::{ChangeState, HoldState, StepMark};
pub(crate) use wait::{NAMED, SilentNode, Successor};
pub use wait::{NextTask, Wait};
