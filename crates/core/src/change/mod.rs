//! The model of a change, which is a plan that is being applied. Its events fold into its progress; plan
//! and progress decide the next step.

pub mod admission;
mod advance;
mod choice_descriptions;
mod comparison;
mod conflict_descriptions;
mod event;
mod external_edits;
mod failure_hints;
mod next;
mod probe;
mod progress;
mod pull_diagnosis;
mod service_observation;
mod verdict;

pub use crate::journal::HoldState;
pub use advance::{ChangeAdvance, WHOLE};
pub use choice_descriptions::{CommandContext, contradiction_note, offer};
pub use comparison::{Comparison, ComparisonQuery, LogCount, Side, describe_spread};
pub use conflict_descriptions::{MEDDLED, OTHER_REVISION, meddled, node_overtaken, overtaken, replicas_set};
pub use event::{ChangeEvent, ChangeEventKind, OperatorCommand, Question, SentCommand, StepPhase, TaskLine, WAITS};
pub use external_edits::{contradicted, edited_by_others, has_target};
pub use failure_hints::{after, stuck};
pub use next::{Decision, ExecutionPolicy, OnFailure, next};
pub(crate) use probe::PROBE_LABEL;
pub use probe::{Probe, ProbeAnswer};
pub use progress::{Progress, StepProgress};
pub use pull_diagnosis::{AssignedNode, ImageLookups, cause};
pub use service_observation::{EditedFieldsState, ReplicaChange, ServiceObservation};
pub use verdict::Verdict;
pub(crate) use verdict::waiting;
