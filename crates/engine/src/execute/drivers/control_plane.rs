//! The driver of steps that pgEdge's control plane carries out: compare its spec, post, follow its task, and verify in the swarm.
//!
//! A request has no precondition and cannot be fenced. Doubt is settled by reading the spec back; the same request again is harmless.
//! The way back is direct, because it must work when the API does not.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::{ChangeEventKind, StepPhase};
use pinnace_core::plan::{DelegatedStep, Direction, SpecImage, Step, StepState};
use pinnace_core::swarm::databases::control_plane::{Delegation, is_open};
use pinnace_core::text::command::Command;
use pinnace_core::text::command::Flag;
use pinnace_core::text::hint::Hint;
use pinnace_core::text::problem::Problem;
use pinnace_core::text::sanitize::clean;

use super::{Begun, Driver, service, spec_edit};
use crate::databases::{ControlPlane, NotAccepted};
use crate::docker::{Docker, DockerError};
use crate::execute::gates::Gates;
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};
use crate::execute::watch::{Posted, converge};
use pinnace_core::text::masked_lines;

/// The interval between two reads of a task's log.
const LOOK: Duration = Duration::from_secs(1);
/// How often a request is sent whose answer got lost.
const POSTS: u32 = 3;

enum RequestEnd {
    Completed,
    /// The steps get this state, for this reason.
    Ended(StepState, Problem),
    /// An order arrived; the task goes on.
    Interrupted,
}

#[async_trait]
impl Driver for DelegatedStep {
    async fn begin<'a>(&'a self, run: &mut ChangeRun, turn: Turn<'a>) -> Begun<'a> {
        let sharing = run.record.plan.active().filter(|(_, step)| step.via() == turn.step.via());
        let steps: Vec<(usize, Step)> = sharing.map(|(at, step)| (at, step.clone())).collect();
        match turn.direction {
            Direction::Forward => forward(&self.request, run, steps).await.map(|()| None),
            Direction::Back => back(&self.request, run, steps).await.map(|()| None),
        }
    }

    async fn moved(&self, docker: &Docker, step: &Step) -> Result<Option<String>, DockerError> {
        let image = &self.image;
        Ok(service::other_image(&docker.get_for_update(&image.service).await?, &step.name, &image.from.image))
    }
}

async fn forward(request: &Delegation, run: &mut ChangeRun, mut steps: Vec<(usize, Step)>) -> Result<(), LeaseLost> {
    steps.retain(|(at, _)| run.state_of(*at).is_open());
    let Some((first, step)) = steps.first().cloned() else { return Ok(()) };
    run.emit(ChangeEventKind::Phase { unit: first, phase: StepPhase::Check, direction: Direction::Forward });
    if run.stops_for_others(first, &step).await? {
        return Ok(());
    }
    for (at, step) in &steps {
        let turn = Turn::forward(*at, step);
        if run.state_of(*at) == StepState::Untouched
            && let Some(end) = Gates::before(run, turn).await?
        {
            return spec_edit::not_posted(run, turn, end).await;
        }
    }
    let mut known = (run.state_of(first) == StepState::Untouched).then(BTreeSet::new);
    if let Some(known) = &mut known {
        for image in steps.iter().filter_map(|(_, step)| step.image()) {
            known.extend(run.cluster.docker.tasks_of(&image.service).await.into_iter().flatten().map(|task| task.id));
        }
    }
    let places: Vec<usize> = steps.iter().map(|(at, _)| *at).collect();
    match carry_out(request, run, &places).await? {
        RequestEnd::Interrupted => Ok(()),
        RequestEnd::Completed => verify(request, run, steps, known).await,
        RequestEnd::Ended(state, problem) => {
            run.fail(first, problem);
            run.mark_all(&places, state).await
        }
    }
}

/// Gets the request into the spec, unless it is there, and follows its task.
async fn carry_out(request: &Delegation, run: &mut ChangeRun, places: &[usize]) -> Result<RequestEnd, LeaseLost> {
    let (first, database, clock) = (places[0], &request.database, run.cluster.docker.clock());
    let refused =
        |why: String| RequestEnd::Ended(StepState::RolledBack, Problem::new(why, "plan again").causing("not started"));
    let (began, mut posts) = (clock.boottime(), 0);
    loop {
        let read = async {
            let api = ControlPlane::find(&run.cluster, request.service.as_ref()).await?;
            let (spec, task) = (api.spec(database).await?, api.newest_task(database).await?);
            Ok::<_, String>((api, spec, task))
        };
        let (api, spec, task) = match read.await {
            Ok(read) => read,
            Err(why) if run.state_of(first) == StepState::Untouched => return Ok(refused(why)),
            Err(why) if clock.boottime().saturating_sub(began) > run.options.stuck => {
                return Err(LeaseLost::Stuck(why));
            }
            Err(why) => {
                run.trouble(&why);
                if is_interrupted(run).await? {
                    return Ok(RequestEnd::Interrupted);
                }
                continue;
            }
        };
        run.trouble("");
        let (layout, is_same) = (spec.layout(), spec.rest() == request.rest);
        let is_announced = run.state_of(first) == StepState::Updating;
        let has_landed = layout.means_as(&request.after) && !(layout.means_as(&request.before) && posts == 0);
        if is_announced
            && has_landed
            && let Some((task, _)) = task
        {
            return follow(&api, run, database, &task, first).await;
        }
        if !is_same || !(layout.means_as(&request.before) || layout.means_as(&request.after)) {
            let problem = Problem::new(
                "the database's spec has changed since the plan was made",
                "find out who changed it, then plan again",
            );
            return Ok(RequestEnd::Ended(StepState::Superseded, problem));
        }
        if posts == POSTS {
            return Err(LeaseLost::Stuck("the control plane neither accepts nor refuses the update".to_owned()));
        }
        if !is_announced {
            run.mark_all(places, StepState::Updating).await?;
            // The spec is compared again, so that nothing but that read comes before the request.
            continue;
        }
        run.emit(ChangeEventKind::Phase { unit: first, phase: StepPhase::Update, direction: Direction::Forward });
        run.keeper.fresh().await?;
        posts += 1;
        match api.post(request, spec).await {
            Ok(task) => return follow(&api, run, database, &task, first).await,
            Err(NotAccepted::Refused(why)) if posts == 1 => return Ok(refused(why)),
            Err(NotAccepted::Refused(why) | NotAccepted::Unknown(why)) => run.trouble(&why),
        }
        tokio::time::sleep(LOOK).await;
    }
}

/// Waits a moment; returns whether an order ends the wait for the control plane.
async fn is_interrupted(run: &mut ChangeRun) -> Result<bool, LeaseLost> {
    // The order to stop does not, like on a way back: the task is under way.
    Ok(run.is_called_off_after(LOOK, Direction::Back).await? || run.progress.going_back)
}

async fn follow(
    api: &ControlPlane,
    run: &mut ChangeRun,
    database: &str,
    task: &str,
    unit: usize,
) -> Result<RequestEnd, LeaseLost> {
    let clock = run.cluster.docker.clock();
    let (mut after, mut heard) = (None::<String>, clock.boottime());
    loop {
        match api.log(database, task, after.as_deref()).await {
            Ok(log) => {
                heard = clock.boottime();
                run.trouble("");
                let entries = log["entries"].as_array().into_iter().flatten();
                let messages: Vec<String> =
                    entries.map(|entry| entry["message"].as_str().unwrap_or_default().to_owned()).collect();
                for message in masked_lines(&messages, &[], &[]) {
                    run.emit(ChangeEventKind::Logged { unit, text: clean(&message) });
                }
                after = log["last_entry_id"].as_str().map(str::to_owned).or(after);
                match log["task_status"].as_str() {
                    Some("completed") => return Ok(RequestEnd::Completed),
                    Some(status) if !is_open(&log["task_status"]) && status != "unknown" => {
                        let why = api.error(database, task).await.map(|error| format!(": {error}")).unwrap_or_default();
                        let why = format!("the control plane's task is {}{why}", clean(status));
                        return Ok(RequestEnd::Ended(StepState::Failed, Problem::new(why, spec_stays(database))));
                    }
                    _ => {}
                }
            }
            Err(why) if clock.boottime().saturating_sub(heard) > run.options.stuck => {
                return Err(LeaseLost::Stuck(why));
            }
            Err(why) => run.trouble(&why),
        }
        if is_interrupted(run).await? {
            return Ok(RequestEnd::Interrupted);
        }
    }
}

fn spec_stays(database: &str) -> Hint {
    let apply = Command::Apply(format!("database/{database}"), vec![Flag::ViaControlPlane]);
    "the control plane's spec keeps the new image: " + apply + " makes what runs last"
}

/// Watches the services as after any update. Where the spec has no pin, the control plane's manifest may name another build.
async fn verify(
    request: &Delegation,
    run: &mut ChangeRun,
    steps: Vec<(usize, Step)>,
    known: Option<BTreeSet<String>>,
) -> Result<(), LeaseLost> {
    let mut watched = Vec::new();
    for (at, mut step) in steps {
        let Some(image) = step.image_mut() else { continue };
        let now = spec_edit::read(&*image, run, &mut 0).await?.map(|now| now.service);
        if let Some(now) = now.filter(|now| now.image() != image.to.image) {
            let is_pinned = request.after.pin(&now).is_some_and(|pin| !now.image().starts_with(pin));
            if is_pinned || (now.image() == image.from.image && request.after.pin(&now).is_none()) {
                let why = format!("the control plane's task completed, and the service has {}", clean(now.image()));
                run.fail(
                    at,
                    Problem::new(
                        why,
                        "read its spec (" + Command::Pins(now.name.clone()) + "), and the log of that task",
                    ),
                );
                run.mark(at, StepState::Failed, None).await?;
                continue;
            }
            run.note(at, format!("the control plane chose {}", clean(now.image())));
            (image.to, image.edits) = (SpecImage::new(now.image()), Vec::new());
        }
        watched.push((at, step));
    }
    let posted = watched
        .iter()
        .filter_map(|(at, step)| Some(spec_edit::watched(step.image()?, run, Turn::forward(*at, step), known.clone())));
    let posted: Vec<Posted<'_>> = posted.collect();
    converge(run, posted).await
}

/// Gives the services of a request their images again. Its task is cancelled first, or it would undo that.
async fn back(request: &Delegation, run: &mut ChangeRun, mut steps: Vec<(usize, Step)>) -> Result<(), LeaseLost> {
    steps.retain(|(at, _)| run.progress.carries(*at) && !run.progress.not_back.contains(at));
    let Some((first, _)) = steps.first() else { return Ok(()) };
    run.keeper.fresh().await?;
    let cancelled = async {
        let api = ControlPlane::find(&run.cluster, request.service.as_ref()).await?;
        let is_ours = api.spec(&request.database).await?.layout().means_as(&request.after);
        if is_ours && let Some((task, true)) = api.newest_task(&request.database).await? {
            api.cancel(&request.database, &task).await?;
        }
        Ok::<(), String>(())
    };
    if let Err(why) = cancelled.await {
        run.note(*first, format!("its task may still be running: {why}"));
    }
    run.note(*first, spec_stays(&request.database));
    for (at, step) in &steps {
        match step.image().filter(|image| !image.edits.is_empty()) {
            Some(image) => {
                let posted = image.begin(run, Turn { at: *at, step, direction: Direction::Back }).await?;
                converge(run, Vec::from_iter(posted)).await?;
            }
            None => run.mark(*at, StepState::RolledBack, None).await?,
        }
        if run.progress.order.is_some() || run.doubt.is_some() {
            break;
        }
    }
    Ok(())
}
