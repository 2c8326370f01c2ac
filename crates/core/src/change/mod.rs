//! The model of a change, which is a plan that is being applied. Its events fold into its progress; plan
//! and progress decide the next step.

mod advance;
mod effect;
mod event;
mod failure_hints;
mod next;
mod policy;
mod progress;
mod question;
mod record;
mod state;
mod wait;

pub use advance::{ChangeAdvance, WHOLE, replaced_tasks};
pub use effect::{Harm, NewError, NewsKind, Repair, RepairEnd, ServiceEffect};
pub use event::{ChangeEvent, ChangeEventKind, StepPhase, TaskLine};
pub use failure_hints::{READ_THE_LOGS, for_failure};
pub(crate) use next::failed_members;
pub use next::{Decision, next, next_to_provide, taken_with};
pub use policy::{ExecutionPolicy, OnFailure, PolicyChoice, default_policy};
pub use progress::{Progress, StepProgress};
pub use question::{Concern, OpenQuestion, OperatorCommand, Question, SentCommand};
pub use record::ChangeRecord;
pub use state::{ChangeState, HoldState, StepMark};
pub(crate) use wait::{NAMED, SilentNode, Successor};
pub use wait::{NextTask, Wait};
