//! The driver for steps that pgEdge's control plane carries out. Start at [`forward`].
//!
//! pinnace sends the request (`request.rs`) and watches the services as it does after its own updates (`task.rs`). If a
//! step fails, pinnace cancels the control plane's task. A rollback updates the Docker service directly, because it
//! must work when the control plane does not.
//!
//! `pinnace_core::swarm::databases::control_plane` defines the request (`Delegation`), and interprets the messages of
//! the control plane's tasks.

mod request;
mod task;

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::{ChangeEventKind, StepPhase};
use pinnace_core::plan::{DelegatedStep, Direction, GateWait, SpecImage, Step, StepState, edits};
use pinnace_core::swarm::EditableFields;
use pinnace_core::swarm::databases::control_plane::Delegation;
use pinnace_core::text::command::Command;
use pinnace_core::text::problem::Problem;

use self::request::RequestEnd;
use super::{Begun, Driver, service, spec_edit};
use crate::databases::ControlPlane;
use crate::docker::{Docker, DockerError};
use crate::execute::gates::Gates;
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};
use crate::execute::watch::{WatchEnd, converge};

/// The interval for polling the control plane.
const LOOK: Duration = Duration::from_secs(1);

#[async_trait]
impl Driver for DelegatedStep {
    async fn begin<'a>(&'a self, run: &mut ChangeRun, turn: Turn<'a>) -> Begun<'a> {
        match turn.direction {
            Direction::Forward => forward(&self.request, run).await.map(|()| None),
            Direction::Back => back(self, run, turn).await.map(|()| None),
        }
    }

    async fn moved(&self, docker: &Docker, step: &Step) -> Result<Option<String>, DockerError> {
        let image = &self.image;
        Ok(service::other_image(&docker.get_for_update(&image.service).await?, &step.name, &image.from.image))
    }
}

/// Returns the steps that one control plane request carries out, with their indexes in the plan.
fn steps_of(request: &Delegation, run: &ChangeRun) -> Vec<(usize, Step)> {
    let mut steps = run.steps_in(|_| true);
    steps.retain(|(_, step)| step.via() == Some(request));
    steps
}

async fn forward(request: &Delegation, run: &mut ChangeRun) -> Result<(), LeaseLost> {
    let mut steps = steps_of(request, run);
    steps.retain(|(at, _)| run.state_of(*at).is_open());
    let Some((first, step)) = steps.first().cloned() else { return Ok(()) };
    let places: Vec<usize> = steps.iter().map(|(at, _)| *at).collect();
    run.emit(ChangeEventKind::Phase { unit: first, phase: StepPhase::Check, direction: Direction::Forward });
    let has_failure = !run.steps_in(|state| state != StepState::Done && !state.is_open()).is_empty();
    if has_failure && run.state_of(first) == StepState::Untouched {
        let problem = Problem::new("this update depends on an earlier one that failed", "plan again").not_started();
        return refuse(run, &places, &problem).await;
    }
    if run.stops_for_others(first, &step).await? {
        return Ok(());
    }
    for (at, step) in &steps {
        let turn = Turn::forward(*at, step);
        if run.state_of(*at) != StepState::Untouched {
            continue;
        }
        match Gates::before(run, turn).await? {
            None => {}
            Some(WatchEnd::Failed(problem)) => return refuse(run, &places, &problem).await,
            Some(end) => return spec_edit::not_posted(run, turn, end).await,
        }
    }
    let mut known = (run.state_of(first) == StepState::Untouched).then(BTreeSet::new);
    if let Some(known) = &mut known {
        for image in steps.iter().filter_map(|(_, step)| step.image()) {
            known.extend(run.cluster.docker.tasks_of(&image.service).await.into_iter().flatten().map(|task| task.id));
        }
    }
    match request::post(request, run, &places).await? {
        RequestEnd::Interrupted => Ok(()),
        RequestEnd::Accepted(api, id) => {
            task::watch(run, request, (*api, id), steps, known).await?;
            abandon_after_failure(request, run).await
        }
        RequestEnd::Ended(StepState::RolledBack, problem) => refuse(run, &places, &problem).await,
        RequestEnd::Ended(state, problem) => {
            run.fail(first, problem);
            run.mark_all(&places, state).await
        }
    }
}

/// Fails the steps at the given indexes and marks them as rolled back, because their services were never touched.
async fn refuse(run: &mut ChangeRun, places: &[usize], problem: &Problem) -> Result<(), LeaseLost> {
    for at in places {
        run.fail(*at, problem.clone());
        run.mark(*at, StepState::RolledBack, None).await?;
    }
    Ok(())
}

/// If a step of the request has failed, cancels the control plane's task and fails the steps still in progress. The
/// other instances of the same db node fail too, because the spec has one image per db node.
async fn abandon_after_failure(request: &Delegation, run: &mut ChangeRun) -> Result<(), LeaseLost> {
    let steps = steps_of(request, run);
    let has_failed = |at: usize| matches!(run.state_of(at), StepState::Failed | StepState::Superseded);
    let Some((culprit, failed)) = steps.iter().find(|(at, _)| has_failed(*at)) else { return Ok(()) };
    cancel(request, run, *culprit).await?;
    for (at, step) in &steps {
        let is_peer = run.state_of(*at) == StepState::Done && step.member == failed.member && step.updates_image();
        let Some(image) = step.image().filter(|_| is_peer || run.state_of(*at) == StepState::Updating) else {
            continue;
        };
        let now = spec_edit::read(image, run, &mut 0).await?;
        let hint = Command::Why(failed.name.clone()) + " has more details";
        if now.is_some_and(|now| now.service.image() != image.from.image) {
            run.fail(*at, Problem::new(format!("it was updated together with {}, which failed", failed.name), hint));
            run.mark(*at, StepState::Failed, None).await?;
        } else {
            refuse(
                run,
                &[*at],
                &Problem::new("the control plane's task ended before it reached this service", hint).not_started(),
            )
            .await?;
        }
    }
    Ok(())
}

/// Cancels the request's control plane task if it is still running, and waits for it to end. A running task would
/// mistake the rollback for its own success.
async fn cancel(request: &Delegation, run: &mut ChangeRun, at: usize) -> Result<(), LeaseLost> {
    let (database, began) = (&request.database, run.now());
    loop {
        run.keeper.fresh().await?;
        let has_ended = async {
            let api = ControlPlane::find(&run.cluster, request.service.as_ref()).await?;
            let is_ours = api.spec(database).await?.layout().means_as(&request.after);
            match api.newest_task(database).await? {
                Some((task, true)) if is_ours => api.cancel(database, &task).await,
                _ => Ok(true),
            }
        };
        let note = match has_ended.await {
            Ok(false) if run.now() < began + run.options.stuck => {
                run.show_wait(
                    at,
                    Some(GateWait::Cluster("cancelling the control plane's task".to_owned())),
                    Vec::new(),
                );
                tokio::time::sleep(LOOK).await;
                continue;
            }
            Ok(true) if run.now() < began + LOOK => return Ok(()),
            Ok(true) => "the control plane's task was cancelled".to_owned(),
            Ok(false) => "the control plane's task is still being cancelled".to_owned(),
            Err(why) => format!("the control plane's task may still be running: {why}"),
        };
        run.show_wait(at, None, Vec::new());
        run.note(at, note);
        return Ok(());
    }
}

/// Rolls a service back to its original image through Docker, whichever image the control plane has given it.
async fn back(delegated: &DelegatedStep, run: &mut ChangeRun, turn: Turn<'_>) -> Result<(), LeaseLost> {
    let DelegatedStep { request, image } = delegated;
    if run.state_of(turn.at) == StepState::Failed && !run.progress.ordered_back {
        abandon_after_failure(request, run).await?;
    } else {
        cancel(request, run, turn.at).await?;
    }

    let mut step = turn.step.clone();
    let now = spec_edit::read(image, run, &mut 0).await?.map(|now| now.service);
    let is_theirs = |now: &_| run.state_of(turn.at) != StepState::Done || request.allows(now);
    if let Some((now, own)) = now.filter(|now| now.image() != image.from.image && is_theirs(now)).zip(step.image_mut())
    {
        let before = EditableFields { image: image.from.image.clone(), ..now.editable_fields.clone() };
        (own.to, own.edits) = (SpecImage::new(now.image()), edits(&before, &now.editable_fields));
    }
    let Some(image) = step.image().filter(|image| !image.edits.is_empty()) else {
        return run.mark(turn.at, StepState::RolledBack, None).await;
    };
    let posted = image.begin(run, Turn { step: &step, ..turn }).await?;
    converge(run, Vec::from_iter(posted)).await
}
