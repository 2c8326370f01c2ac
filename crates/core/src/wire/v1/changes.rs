//! The `--json` output of the commands that change a swarm.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

use crate::change::{Harm, NewError, Progress, ServiceEffect};
use crate::diagnosis::Diagnosis;
use crate::plan::Plan;
use crate::swarm::{CanaryComparison, ChangeId};
use crate::text::Problem;
use crate::time::Time;
use crate::wire::PrintedPlan;

/// The `--json` output of a command that applied a change: the plan, the outcome, and the details of each step.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ChangeOutput<'a> {
    pub plan: PrintedPlan,
    /// `done`, `too-early`, `needs-attention`, `failed`, `rolled-back`, `partial`, `detached`, `held`, `taken-over` or
    /// `unfinished`.
    pub outcome: &'static str,
    /// The state of each step, in the order of the plan: `untouched`, `updating`, `done`, `rolling-back`,
    /// `rolled-back`, `failed` or `superseded`.
    pub units: Vec<&'static str>,
    pub checked: Vec<StepCheck<'a>>,
    /// The failed steps. If the outcome is `unfinished`, a step in progress whose service is failing is listed too,
    /// with an empty `hint`.
    pub failures: Vec<StepFailure<'a>>,
    pub notes: Vec<StepNoteEntry<'a>>,
    /// The phases that each step went through. For a step that was rolled back, these are the phases of the rollback.
    pub steps: Vec<StepTime<'a>>,
    /// For a held change, how the canary's tasks compare with the old tasks.
    pub comparison: Option<&'a CanaryComparison>,
    pub repairs: Vec<RepairEntry<'a>>,
    pub broken: Vec<BrokenEntry<'a>>,
    #[serde(flatten)]
    pub deploy: Option<DeployOutput<'a>>,
}

/// The fields that only `pinnace deploy` adds to a [`ChangeOutput`].
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct DeployOutput<'a> {
    /// The newly created services.
    pub created: &'a [String],
    /// A description of what is running after the deploy. `null` if the swarm cannot be read.
    pub now: Option<&'a str>,
    /// The errors that tasks have kept logging since the deploy.
    pub new_errors: Vec<NewErrorEntry>,
}

/// A check that was made before a step counted as done.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct StepCheck<'a> {
    pub service: &'a str,
    pub text: &'a str,
}

/// The reason why a step failed, with a hint and any diagnosis.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct StepFailure<'a> {
    pub service: &'a str,
    pub why: &'a str,
    pub hint: &'a str,
    pub diagnosis: Option<&'a Diagnosis>,
    /// The last log lines of one of the step's new tasks.
    pub output: Vec<&'a str>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct StepNoteEntry<'a> {
    pub service: &'a str,
    pub note: &'a str,
}

/// The start time and duration of one phase of a step, such as `update` or `settle`.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct StepTime<'a> {
    pub service: &'a str,
    /// `verify`, `recheck`, `update`, `converge` (tasks are starting) or `settle` (tasks are being watched).
    pub step: &'static str,
    pub at: Time,
    pub seconds: Option<f64>,
}

/// A service that worked before a change, and that the change broke.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct BrokenEntry<'a> {
    pub service: &'a str,
    /// How the service was harmed: `crashes`, `errors` or `refusals`.
    pub kind: &'static str,
    pub text: String,
}

impl<'a> BrokenEntry<'a> {
    fn of((service, effect): (&'a String, &ServiceEffect)) -> Option<Self> {
        let kind = match effect.harm.as_ref()? {
            Harm::Crashes(_) => "crashes",
            Harm::Errors => "errors",
            Harm::Refusals { .. } => "refusals",
        };
        Some(Self { service, kind, text: effect.describe_harm()? })
    }
}

/// Whether a change helped a service that was already failing before the change.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RepairEntry<'a> {
    pub service: &'a str,
    /// `helped`, `failed` or `unknown`.
    pub result: &'static str,
    pub text: &'a str,
}

/// An error that a service's new tasks log.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct NewErrorEntry {
    pub service: String,
    pub text: String,
    pub count: usize,
    /// True if an older log lacks the error, although it is long enough to have shown it.
    pub compared: bool,
    /// True if the deploy is blamed for the error.
    pub blamed: bool,
    /// The total number of requests to the failing paths.
    pub requests: Option<usize>,
    /// The job that was running when the error began.
    pub job: Option<String>,
}

/// The `--json` output of a command whose plan was not applied.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct UnstartedOutput {
    pub plan: PrintedPlan,
    /// `nothing-to-do` or `not-started`.
    pub outcome: &'static str,
}

/// The output of `pinnace resume` for a change that has ended.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct EndedChangeOutput<'a> {
    pub change: &'a ChangeId,
    /// Always `nothing-to-do`.
    pub outcome: &'static str,
    pub state: &'static str,
}

/// The output of `pinnace resume` if no option says how to proceed. Lists the available choices.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ResumeOffer<'a> {
    pub change: &'a ChangeId,
    /// Always `not-started`.
    pub outcome: &'static str,
    pub plan: PrintedPlan,
    pub choices: Vec<ResumeChoiceEntry>,
}

/// The output of `pinnace resume` for an update that Docker has paused, if no option says how to proceed. Lists the
/// available choices.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct UpdateOffer<'a> {
    pub service: &'a str,
    /// Always `not-started`.
    pub outcome: &'static str,
    pub choices: Vec<ResumeChoiceEntry>,
}

/// An option that `pinnace resume` offers, and the effect that the option would have.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ResumeChoiceEntry {
    pub option: String,
    pub effect: String,
}

impl<'a> ChangeOutput<'a> {
    /// Builds the output from a change's plan and progress. `diagnoses` pairs the name of each failed service with its
    /// diagnosis.
    pub fn new(
        plan: &'a Plan,
        progress: &'a Progress,
        outcome: &'static str,
        diagnoses: &'a [(String, Diagnosis)],
    ) -> Self {
        let repairs = progress.effects.iter().filter_map(|(service, effect)| {
            let repair = effect.repair.as_ref()?;
            Some(RepairEntry { service, result: repair.end.into(), text: &repair.text })
        });
        let mut all = Self {
            plan: PrintedPlan::of(plan),
            outcome,
            units: progress.letters().iter().map(|state| state.label()).collect(),
            checked: Vec::new(),
            failures: Vec::new(),
            notes: Vec::new(),
            steps: Vec::new(),
            comparison: None,
            repairs: repairs.collect(),
            broken: progress.effects.iter().filter_map(BrokenEntry::of).collect(),
            deploy: None,
        };
        for (planned, step) in plan.steps.iter().zip(&progress.steps) {
            let service = planned.name.as_str();
            all.checked.extend(step.checked.iter().map(|text| StepCheck { service, text }));
            if let Some(Problem { why, hint, .. }) = &step.failure {
                let diagnosis = diagnoses.iter().find(|(name, _)| name == service).map(|(_, found)| found);
                let output = step.output.iter().map(|line| line.text.as_str()).collect();
                all.failures.push(StepFailure { service, why, hint, diagnosis, output });
            }
            let notes = step.notes.iter().map(|note| &**note).chain(step.doubt.as_deref());
            all.notes.extend(notes.map(|note| StepNoteEntry { service, note }));
            for (phase, at, took) in step.steps() {
                all.steps.push(StepTime {
                    service,
                    step: phase.as_str(),
                    at,
                    seconds: took.map(|took| took.as_secs_f64()),
                });
            }
        }
        all
    }
}

impl NewErrorEntry {
    /// Collects the new errors of all services. `effects` is keyed by service name.
    pub fn all(effects: &BTreeMap<String, ServiceEffect>) -> Vec<Self> {
        let errors = effects.iter().filter_map(|(service, effect)| {
            let NewError { text, count, is_compared, requests, job, .. } = effect.new_error.clone()?;
            Some(Self {
                service: service.clone(),
                text,
                count,
                compared: is_compared,
                blamed: effect.harm == Some(Harm::Errors),
                requests,
                job,
            })
        });
        errors.collect()
    }
}
