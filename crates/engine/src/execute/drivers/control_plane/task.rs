//! Watches the services of a request while the control plane's task runs. Once a service has its new image, it is
//! judged like a service that pinnace updated itself.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::ChangeEventKind;
use pinnace_core::plan::{GateWait, ImageStep, SpecImage, Step};
use pinnace_core::reference::{short, without_digest};
use pinnace_core::swarm::databases::control_plane::{Delegation, INSTANCE, is_open, names_instance, task_cause};
use pinnace_core::swarm::{Service, is_postgres};
use pinnace_core::text::command::{Command, Flag};
use pinnace_core::text::hint::Hint;
use pinnace_core::text::problem::Problem;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::{TaskInputs, masked_lines};
use tokio::sync::Mutex;

use super::super::image::ImageMemory;
use super::super::spec_edit::{self, SpecEditor};
use super::LOOK;
use crate::databases::ControlPlane;
use crate::docker::ServiceRevision;
use crate::execute::edited_object::VersionedSpec as _;
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};
use crate::execute::watch::{Observer, Posted, Watch, WatchEnd, converge};

/// A control plane task, with the state learned from its log so far.
struct ControlPlaneTaskWatch<'a> {
    api: ControlPlane,
    request: &'a Delegation,
    id: String,
    /// Maps the index of each step to its instance id, or to its service name if there is no instance id.
    instances: BTreeMap<usize, String>,
    /// The index of the step that the task's log mentioned last.
    current: usize,
    /// The id of the last log entry read. `looked` is the time of the last attempt to read the log, and `heard` of the
    /// last success.
    after: Option<String>,
    looked: Option<Duration>,
    heard: Duration,
    state: ControlPlaneTaskState,
}

#[derive(Clone, PartialEq, Eq)]
enum ControlPlaneTaskState {
    Open,
    Completed,
    /// The task failed. Holds the index of the affected step, and the reason.
    Failed(usize, Problem),
    /// pinnace has stopped watching the task, because one of the request's steps has failed.
    Abandoned,
}

impl ControlPlaneTaskWatch<'_> {
    fn step_in(&self, message: &str) -> Option<usize> {
        self.instances.iter().find(|(_, id)| names_instance(message, id)).map(|(at, _)| *at)
    }

    async fn follow(&mut self, run: &mut ChangeRun) -> Result<(), LeaseLost> {
        if self.state != ControlPlaneTaskState::Open || self.looked.is_some_and(|last| run.now() < last + LOOK) {
            return Ok(());
        }
        self.looked = Some(run.now());
        let log = match self.api.log(&self.request.database, &self.id, self.after.as_deref()).await {
            Ok(log) => log,
            Err(why) if run.now().saturating_sub(self.heard) > run.options.stuck => return Err(LeaseLost::Stuck(why)),
            Err(why) => {
                match ControlPlane::find(&run.cluster, self.request.service.as_ref()).await {
                    Ok(other) => self.api = other,
                    Err(_) => run.trouble(&why),
                }
                return Ok(());
            }
        };
        self.heard = run.now();
        let entries = log["entries"].as_array().into_iter().flatten();
        let messages: Vec<String> =
            entries.map(|entry| entry["message"].as_str().unwrap_or_default().to_owned()).collect();
        for (message, masked) in messages.iter().zip(masked_lines(&messages, &TaskInputs::default())) {
            self.current = self.step_in(message).unwrap_or(self.current);
            run.emit(ChangeEventKind::Logged { unit: self.current, text: clean(&masked) });
            // The log has this line for every instance, so report it only for the primary.
            let leads = run.record.plan.steps[self.current].member_rule().is_some_and(|rule| rule.switches_over);
            if leads && message.starts_with("updating resource swarm.switchover::") {
                run.note(self.current, "the control plane is performing a switchover");
            }
        }
        self.after = log["last_entry_id"].as_str().map(str::to_owned).or(self.after.take());
        match log["task_status"].as_str() {
            Some("completed") => self.state = ControlPlaneTaskState::Completed,
            Some(status) if !is_open(&log["task_status"]) && status != "unknown" => {
                let error = self.api.error(&self.request.database, &self.id).await;
                let at = error.as_ref().and_then(|error| self.step_in(error)).unwrap_or(self.current);
                let cause = error.map_or_default(|error| format!(": {}", task_cause(&error)));
                let end = if status == "canceled" { "was cancelled" } else { "failed" };
                let hint = Hint::cause(&run.name_of(at));
                self.state = ControlPlaneTaskState::Failed(
                    at,
                    Problem::new(format!("the control plane's task {end}{cause}"), hint),
                );
            }
            _ => {}
        }
        Ok(())
    }
}

/// Watches one of the services that a control plane request updates.
struct RequestedServiceWatch<'a> {
    task: Arc<Mutex<ControlPlaneTaskWatch<'a>>>,
    request: &'a Delegation,
    /// The service's step, updated with the image that the control plane actually chose.
    image: ImageStep,
    /// The ids of the Docker tasks from before the request. `None` if another process sent the request.
    known: Option<BTreeSet<String>>,
    /// The state that is kept while the service's rollout is watched, as for any other image update. `None` until the
    /// control plane has updated the service.
    memory: Option<ImageMemory>,
    has_converged: bool,
}

impl RequestedServiceWatch<'_> {
    /// True once the control plane has updated the service's spec, or has ended its task without needing to. `is_open`
    /// says whether that task is still running. Fails if the resulting image is not the planned one.
    fn has_arrived(
        &mut self,
        run: &mut ChangeRun,
        at: usize,
        service: &Service,
        is_open: bool,
    ) -> Result<bool, Problem> {
        let (image, is_planned) = (clean(service.image()), service.image() == self.image.to.image);
        if service.image() == self.image.from.image {
            if is_open || is_planned {
                return Ok(!is_open);
            }
            // The spec lists the tag, and the service already has that tag with its digest.
            if self.request.after.pin(service).is_some() && self.request.allows(service) {
                self.image.to = self.image.from.clone();
                return Ok(true);
            }
            let hint = self.name_planned_image(run, service);
            return Err(Problem::new(
                format!("the control plane's task completed, but the service's image is {image}"),
                hint,
            ));
        }
        if is_planned {
            run.note(at, "the control plane is restarting the service");
        } else if service.image() == without_digest(&self.image.to.image) && self.request.allows(service) {
            run.note(at, "the control plane is restarting the service");
            self.image.to = SpecImage::new(service.image());
        } else if self.request.allows(service) {
            let why = format!(
                "the control plane chose {}, but the plan showed {}",
                short(&image),
                short(&self.image.to.image)
            );
            return Err(Problem::new(why, self.name_planned_image(run, service)));
        } else {
            let hint = "the control plane retries failed work, so its next task may deploy that image again";
            return Err(Problem::new(
                format!("the control plane deployed {image}, which is not in the new spec"),
                hint,
            ));
        }
        Ok(true)
    }

    /// Returns a hint with the command that pins the planned image, so that the control plane cannot choose another.
    fn name_planned_image(&self, run: &ChangeRun, service: &Service) -> Hint {
        let (plan, image) = (&run.record.plan, &self.image.to.image);
        let steps = plan.steps.iter().filter(|step| step.image().is_some_and(|own| own.to.image == *image));
        let members: BTreeSet<&String> = steps.map(|step| &step.member).collect();
        let mut flags = if is_postgres(service) && self.request.after.nodes.keys().all(|name| members.contains(name)) {
            vec![Flag::Pin(image.clone())]
        } else {
            members.into_iter().map(|member| Flag::Pin(format!("{member}={image}"))).collect()
        };
        flags.push(Flag::ViaControlPlane);
        Command::Apply(plan.group.to_string(), flags) + " deploys the planned image"
    }

    async fn judge(&mut self, run: &mut ChangeRun, watch: &mut Watch<'_>, is_open: bool) -> Option<WatchEnd> {
        let service = match spec_edit::read(&self.image, run, &mut 0).await {
            Ok(Some(now)) => now.service,
            Ok(None) => return Some(WatchEnd::Superseded(ServiceRevision::removed())),
            Err(lost) => return Some(WatchEnd::Lost(lost)),
        };
        if self.memory.is_none() {
            match self.has_arrived(run, watch.turn.at, &service, is_open) {
                Ok(true) => watch.began = run.now(),
                Ok(false) => {
                    run.show_wait(watch.turn.at, Some(GateWait::Turn), Vec::new());
                    watch.rest = Some(LOOK);
                    return None;
                }
                Err(problem) => return Some(WatchEnd::Failed(problem)),
            }
            self.memory = Some(self.image.begin_watch(run, watch, self.known.take()));
        } else if service.image() != self.image.to.image {
            return Some(WatchEnd::Superseded(ServiceRevision::overtaken(format!(
                "the service's image is now {}",
                clean(service.image())
            ))));
        }
        self.image.observe(run, watch, self.memory.as_mut()?).await
    }
}

#[async_trait]
impl Observer for RequestedServiceWatch<'_> {
    async fn observe(&mut self, run: &mut ChangeRun, watch: &mut Watch<'_>) -> Option<WatchEnd> {
        let task = Arc::clone(&self.task);
        let mut task = task.lock().await;
        if let Err(lost) = task.follow(run).await {
            return Some(WatchEnd::Lost(lost));
        }
        let end = match &task.state {
            ControlPlaneTaskState::Failed(at, problem) if *at == watch.turn.at => WatchEnd::Failed(problem.clone()),
            ControlPlaneTaskState::Failed(..) | ControlPlaneTaskState::Abandoned => return Some(WatchEnd::Interrupted),
            _ if self.has_converged => WatchEnd::Converged,
            state => self.judge(run, watch, *state == ControlPlaneTaskState::Open).await?,
        };
        self.has_converged = matches!(end, WatchEnd::Converged);
        if !self.has_converged {
            task.state = ControlPlaneTaskState::Abandoned;
        }
        // No step is done before the control plane's task ends, because the task may still fail.
        (task.state != ControlPlaneTaskState::Open).then_some(end)
    }

    async fn explain(&self, run: &ChangeRun, turn: Turn<'_>, problem: Problem) -> Problem {
        match &self.memory {
            Some(memory) => self.image.explain(run, turn, memory, problem).await,
            None => problem,
        }
    }
}

/// Watches the steps of a request until the control plane's task has ended and all steps have converged, or until a
/// step fails.
pub(super) async fn watch(
    run: &mut ChangeRun,
    request: &Delegation,
    (api, id): (ControlPlane, String),
    mut steps: Vec<(usize, Step)>,
    known: Option<BTreeSet<String>>,
) -> Result<(), LeaseLost> {
    let mut instances = BTreeMap::new();
    for (at, step) in &mut steps {
        let Some(image) = step.image_mut() else { continue };
        // The control plane decides what is written, so compare only the image and not the planned edits.
        image.edits.clear();
        let now = spec_edit::read(&*image, run, &mut 0).await?;
        let id = now.as_ref().and_then(|now| now.service.label(INSTANCE)).unwrap_or(&step.name);
        instances.insert(*at, id.to_owned());
    }
    let (current, heard) = (steps.first().map_or(0, |(at, _)| *at), run.now());
    let task = ControlPlaneTaskWatch {
        api,
        request,
        id,
        instances,
        current,
        after: None,
        looked: None,
        heard,
        state: ControlPlaneTaskState::Open,
    };
    let task = Arc::new(Mutex::new(task));
    let mut posted = Vec::new();
    for (at, step) in &steps {
        let Some(image) = step.image().cloned() else { continue };
        let observer = RequestedServiceWatch {
            task: Arc::clone(&task),
            request,
            image,
            known: known.clone(),
            memory: None,
            has_converged: false,
        };
        posted.push(Posted { watch: Watch::begin(run, Turn::forward(*at, step)), observer: Box::new(observer) });
    }
    converge(run, posted).await
}
