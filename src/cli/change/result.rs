//! Collects the result of a change that a command has applied: the outcome, the state of the swarm afterwards, the exit
//! code and the JSON output.

use std::collections::BTreeSet;

use pinnace_core::change::{ChangeState, Progress, StepProgress};
use pinnace_core::diagnosis::service_report::Attention;
use pinnace_core::diagnosis::{Diagnosis, ServiceReport};
use pinnace_core::image::registry::FactQuery;
use pinnace_core::plan::{Plan, StepState};
use pinnace_core::report::outcome::{EndedChange, Outcome, Verdict, running};
use pinnace_core::swarm::Naming;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::text::problem::Problem;
use pinnace_core::wire::v1::{ChangeOutput, DeployOutput, NewErrorEntry};
use pinnace_engine::execute::RunOutcome;

use crate::cli::Exit;
use crate::cli::args::OnErrors;
use crate::cli::connect::session::Session;

/// The hint for a command that failed because a service logs new errors.
pub(super) const ON_ERRORS: &str =
    "when a deploy causes new errors, `--on-errors roll-back` rolls it back, and `--on-errors report` lets it pass";

pub struct ChangeResult<'a> {
    pub plan: &'a Plan,
    pub progress: Progress,
    run: RunOutcome,
    pub outcome: Outcome,
    /// The diagnosis of each failed service, with the service's name.
    pub diagnoses: Vec<(String, Diagnosis)>,
    /// The names of the services that the change created.
    pub created: Vec<String>,
    /// A summary of what runs after the change. `None` if the swarm was not read or could not be read.
    pub running: Option<String>,
}

impl<'a> ChangeResult<'a> {
    pub async fn read(session: &Session, plan: &'a Plan, mut progress: Progress, run: RunOutcome, json: bool) -> Self {
        let is_left_open = |step: &StepProgress| {
            matches!(run, RunOutcome::Unfinished(_))
                && matches!(step.state, StepState::Updating | StepState::RollingBack)
        };
        let mut failed = Vec::new();
        let mut created = Vec::new();
        for (at, step) in plan.steps.iter().enumerate() {
            let mut id = step.service().map(|service| service.id.clone());
            // The plan has no id for a service that it creates or only watches, so look the service up by name.
            if (step.creates_service() || step.only_watches())
                && progress.carries(at)
                && let Ok(service) = session.cluster.docker.service(&step.name).await
            {
                id = Some(service.id);
                created.extend(step.creates_service().then_some(service.name));
            }
            if progress.steps[at].failure.is_some() || is_left_open(&progress.steps[at]) {
                failed.extend(id);
            }
        }
        let mut diagnoses = diagnose(session, &failed).await;
        for (planned, step) in plan.steps.iter().zip(&progress.steps) {
            diagnoses.extend(step.diagnosis.clone().map(|found| (planned.name.clone(), *found)));
        }
        // The executor records only the failures that it sees. A step that it left unfinished may have failed under the
        // change's previous owner, so the state of the step's service decides.
        for (planned, step) in plan.steps.iter().zip(&mut progress.steps).filter(|(_, step)| is_left_open(step)) {
            if let Some((_, found)) = diagnoses.iter().find(|(name, found)| *name == planned.name && found.is_wrong) {
                step.failure.get_or_insert_with(|| Problem::new(&found.symptom, ""));
            }
        }

        let naming = if json { Naming::Short } else { session.out.naming() };
        let running =
            if plan.deploys_file() || !json { read_running(session, plan, &progress, naming).await } else { None };
        let state = if let RunOutcome::Ended(state) = run { Some(state) } else { None };
        let mut judged = progress.clone();
        if session.on_errors == Some(OnErrors::Report) {
            judged.effects.values_mut().filter(|effect| !effect.crashes()).for_each(|effect| effect.harm = None);
        }
        let mut outcome = EndedChange { plan, progress: &judged, state, edited: &BTreeSet::new() }.outcome(naming);
        // `--on-errors` does not cover crashes.
        if let Some((_, effect)) =
            judged.broken_service().filter(|(_, effect)| session.has_safeguards && !effect.crashes())
        {
            if let Some(job) = judged.started_job(plan).filter(|_| effect.is_outage() && session.on_errors.is_none()) {
                let name = naming.choose(&plan.group, &job.member, &job.name);
                let why = format!("the new version was kept, because the old one may not fit the data after {name}");
                outcome.next.insert(0, why.into());
            }
            // A job may have broken a service that the deploy did not change.
            if effect.culprits.is_empty() {
                outcome.next.push("`--on-errors report` lets a deploy pass despite new errors".into());
            } else if session.on_errors != Some(OnErrors::RollBack) && outcome.verdict != Verdict::Failed {
                outcome.next.push(ON_ERRORS.into());
            }
        }
        Self { plan, progress, run, outcome, diagnoses, created, running }
    }

    pub fn diagnosis(&self, service: &str) -> Option<&Diagnosis> {
        self.diagnoses.iter().find(|(name, _)| name == service).map(|(_, diagnosis)| diagnosis)
    }

    pub fn exit(&self) -> Exit {
        self.outcome.verdict.into()
    }

    /// Returns the value of the `outcome` field in the JSON output.
    pub fn label(&self) -> &'static str {
        match &self.run {
            RunOutcome::Ended(ChangeState::Done) if self.outcome.verdict == Verdict::TooEarly => "too-early",
            RunOutcome::Ended(_) if self.outcome.verdict == Verdict::NeedsAttention => "needs-attention",
            RunOutcome::Ended(state) => state.label(),
            RunOutcome::Detached if self.progress.held().is_some() => "held",
            RunOutcome::Detached => "detached",
            RunOutcome::Lost(_) => "taken-over",
            RunOutcome::Unfinished(_) => "unfinished",
        }
    }

    pub fn to_json(&self) -> ChangeOutput<'_> {
        let held = if self.run == RunOutcome::Detached { self.progress.held() } else { None };
        let deploy = self.plan.deploy.is_some().then(|| DeployOutput {
            created: &self.created,
            now: self.running.as_deref(),
            new_errors: NewErrorEntry::all(&self.progress.effects),
        });
        ChangeOutput {
            comparison: held.and_then(|at| self.progress.steps[at].comparison.as_ref()),
            deploy,
            ..ChangeOutput::new(self.plan, &self.progress, self.label(), &self.diagnoses)
        }
    }
}

/// Diagnoses the services that failed during a change, and returns each diagnosis with the service's name. Errors are
/// ignored, because the outcome of the change does not depend on a diagnosis.
pub(super) async fn diagnose(session: &Session, ids: &[ServiceId]) -> Vec<(String, Diagnosis)> {
    if ids.is_empty() {
        return Vec::new();
    }
    let Ok(mut world) = session.cluster.world().await else { return Vec::new() };
    let facts = session.cluster.diagnose(&mut world, ids, Attention::All).await;
    let services = ids.iter().filter_map(|id| world.services.get(id));
    let reports = services.map(|service| ServiceReport::of(&world, &facts, service));
    let diagnosed = reports.filter(|report| report.diagnosis.is_some());
    diagnosed.map(|report| (report.service.name.clone(), report.into_diagnosis())).collect()
}

async fn read_running(session: &Session, plan: &Plan, progress: &Progress, naming: Naming) -> Option<String> {
    let mut world = session.cluster.world().await.ok()?;
    let jobs = plan.steps.iter().filter(|step| step.is_job()).filter_map(|step| world.service_named(&step.name));
    let histories: Vec<_> = jobs.map(|job| FactQuery::Tasks(job.id.clone())).collect();
    session.cluster.read(&mut world, histories).await.ok()?;
    running(&world, plan, progress, naming)
}
