//! The model of a change, which is a plan that is being applied. Its events fold into its progress; plan
//! and progress decide the next step.

pub mod admission;
mod advance;
pub mod awaited;
mod choice_descriptions;
mod comparison;
mod conflict_descriptions;
mod event;
mod external_edits;
mod failure_hints;
mod next;
mod policy;
mod probe;
mod progress;
mod pull_diagnosis;
mod question;
mod service_observation;
mod verdict;
mod wait;

pub use crate::journal::HoldState;
pub use advance::{ChangeAdvance, WHOLE};
pub use choice_descriptions::{CommandContext, contradiction_note, has_effect, offer};
pub use comparison::{Comparison, ComparisonQuery, LogCount, Side, describe_spread};
pub use conflict_descriptions::{OTHER_REVISION, meddled, node_overtaken, overtaken, replicas_set};
pub use event::{ChangeEvent, ChangeEventKind, StepPhase, TaskLine};
pub use external_edits::{contradicted, edited_by_others, has_target};
pub use failure_hints::for_failure;
pub use next::{Decision, next, taken_with};
pub use policy::{ExecutionPolicy, OnFailure, PolicyChoice};
pub use probe::{Probe, ProbeAnswer};
pub use progress::{Progress, StepProgress};
pub use pull_diagnosis::{AssignedNode, ImageLookups, cause};
pub use question::{Concern, OpenQuestion, OperatorCommand, Question, SentCommand};
pub use service_observation::{EditedFieldsState, ReplicaChange, ServiceObservation};
pub use verdict::Verdict;
pub(crate) use wait::{NAMED, Successor};
pub use wait::{NextTask, Wait};
