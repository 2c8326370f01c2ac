//! Stops a service that a deploy added, after the rest of that deploy has been rolled back.
//!
//! The write has no version index in the ticket, because it is safe to repeat. The step's state announces it.

use pinnace_core::change::{ChangeEventKind, StepPhase};
use pinnace_core::diagnosis::service_report::Attention;
use pinnace_core::diagnosis::{Diagnosis, ServiceReport};
use pinnace_core::plan::StepState;
use pinnace_core::swarm::TaskState;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::timeline::limits::USUAL_START;

use crate::cluster::Cluster;
use crate::execute::edited_object::{RETRY, TRIES};
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};

pub(super) async fn stop(run: &mut ChangeRun, turn: Turn<'_>) -> Result<(), LeaseLost> {
    let (docker, unit, name) = (run.cluster.docker.clone(), turn.at, &turn.step.name);
    // Docker deletes the tasks of a stopped service, together with their logs.
    if run.progress.steps[unit].failure.is_some()
        && let Some(diagnosis) = Box::pin(diagnose(&run.cluster, name)).await
    {
        run.emit(ChangeEventKind::Diagnosed { unit, diagnosis: Box::new(diagnosis) });
    }
    run.mark(unit, StepState::RollingBack, None).await?;
    run.emit(ChangeEventKind::Phase { unit, phase: StepPhase::Update, direction: turn.direction });
    for _ in 0..TRIES {
        let Some(now) = run.retry_read(|| docker.service_named(name)).await? else {
            return run.mark(unit, StepState::RolledBack, None).await;
        };
        run.keeper.fresh().await?;
        match docker.stop_service(&now).await {
            Ok(()) => {
                await_last_task(run, &now.service.id).await?;
                return run.mark(unit, StepState::RolledBack, None).await;
            }
            Err(fault) if fault.is_final() => {
                run.fail(unit, fault.as_refusal());
                return run.mark(unit, StepState::Failed, None).await;
            }
            Err(fault) => run.report_fault(&fault),
        }
        tokio::time::sleep(RETRY).await;
    }
    Err(LeaseLost::Stuck(format!("Docker has not confirmed or rejected the stop of {name}")))
}

/// Diagnoses a service that is about to be stopped. The result has no advice, because the stop ends the problem.
async fn diagnose(cluster: &Cluster, name: &str) -> Option<Diagnosis> {
    let mut world = cluster.world().await.ok()?;
    let id = world.service_named(name)?.id.clone();
    let facts = cluster.diagnose(&mut world, std::slice::from_ref(&id), Attention::All).await;
    let diagnosis = ServiceReport::of(&world, &facts, world.services.get(&id)?).diagnosis?;
    Some(Diagnosis { is_wrong: false, next: None, ..diagnosis })
}

/// Waits for a limited time until no task of the service runs. A task on a node that is down never reports its end.
async fn await_last_task(run: &mut ChangeRun, service: &ServiceId) -> Result<(), LeaseLost> {
    let deadline = run.now() + USUAL_START;
    while let Ok(tasks) = run.cluster.docker.tasks_of(service).await
        && tasks.iter().any(|task| task.state == TaskState::Running)
        && run.now() < deadline
    {
        run.report_slow_ticket().await?;
        tokio::time::sleep(RETRY).await;
    }
    Ok(())
}
