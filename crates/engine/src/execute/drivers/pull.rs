//! The pull of a change's images on all nodes that may get a task, before its first task stops.

use std::time::Duration;

use pinnace_core::change::{AssignedNode, ChangeEventKind, OperatorCommand, StepPhase, TaskLine};
use pinnace_core::image::ImageRef;
use pinnace_core::journal::{Direction, StepState};
use pinnace_core::plan::Pull;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{Node, Task, TaskState};
use pinnace_core::text::name_list::{join_names, plural};
use pinnace_core::text::problem::Problem;
use pinnace_core::time::span;

use super::service::{explain_pull, patiently};
use super::spec_edit::watch::{BY_ITSELF, failure};
use crate::docker::TaskFilter;
use crate::execute::lease::LeaseLost;
use crate::execute::run::ChangeRun;

const LOOK: Duration = Duration::from_millis(250);
/// The most pulls at a time.
const AT_ONCE: usize = 16;

/// The pull of one image on one node.
struct NodePull {
    image: String,
    node: Node,
    /// The steps that need it.
    steps: Vec<usize>,
    is_required: bool,
    /// Its job, and when that was made.
    job: Option<(ServiceId, Duration)>,
    /// The word for its end.
    end: Option<&'static str>,
}

const PULLED: &str = "pulled";

impl ChangeRun {
    /// Pulls for all steps that have not begun; returns whether they may.
    pub(super) async fn pull_first(&mut self) -> Result<bool, LeaseLost> {
        let untouched =
            self.record.plan.image_updates().filter(|placed| self.state_of(placed.at) == StepState::Untouched);
        let wanted: Vec<(usize, String, Pull)> = untouched
            .filter_map(|one| Some((one.at, one.image.to.image.clone(), one.image.care.pull.clone()?)))
            .collect();
        if self.has_pulled || wanted.is_empty() {
            return Ok(true);
        }
        let began = self.cluster.docker.clock().boottime();
        let ended = match patiently("the nodes", || self.cluster.docker.nodes()).await {
            Ok(nodes) => self.follow_pulls(by_node(&wanted, &nodes)).await?,
            Err(problem) => Err((wanted[0].0, problem)),
        };
        self.clear_helpers(false).await?;
        for (at, ..) in &wanted {
            self.waits(*at, "");
        }
        match ended {
            Ok(None) => return Ok(false),
            Ok(Some(pulls)) => {
                let took = span(self.cluster.docker.clock().boottime().saturating_sub(began));
                for (unit, ..) in wanted {
                    let count = pulls.iter().filter(|one| one.steps.contains(&unit) && one.end == Some(PULLED)).count();
                    let text = format!("pulled first on {count} {}, in {took}", plural(count, "node"));
                    (count > 0).then(|| self.note(unit, text));
                }
                self.has_pulled = true;
            }
            Err((at, problem)) => {
                self.fail(at, problem.causing("no task was stopped"));
                self.mark(at, StepState::RolledBack, self.doubt).await?;
                self.emit(ChangeEventKind::Ordered { order: OperatorCommand::KeepAsIs });
            }
        }
        Ok(self.has_pulled)
    }

    /// Runs the pulls to their end; `None` if an order comes first, and `Err` with the step that cannot have its image.
    async fn follow_pulls(
        &mut self,
        mut pulls: Vec<NodePull>,
    ) -> Result<Result<Option<Vec<NodePull>>, (usize, Problem)>, LeaseLost> {
        let (docker, prefix) = (self.cluster.docker.clone(), format!("pinnace-{}-pull", self.record.change));
        self.announce_job(prefix.clone()).await?;
        for unit in pulls.iter().flat_map(|one| one.steps.clone()).collect::<std::collections::BTreeSet<_>>() {
            self.emit(ChangeEventKind::Phase { unit, phase: StepPhase::Verify, direction: Direction::Forward });
        }
        loop {
            for (nth, pull) in pulls.iter_mut().enumerate().filter(|(_, one)| one.end.is_none()).take(AT_ONCE) {
                if pull.job.is_none()
                    && let Some(problem) = self.start_pull(pull, &format!("{prefix}-{}", nth + 1)).await?
                {
                    return Ok(Err((pull.steps[0], problem)));
                }
            }
            if pulls.iter().all(|one| one.end.is_some()) {
                return Ok(Ok(Some(pulls)));
            }
            self.show_pulls(&pulls);
            tokio::time::sleep(LOOK).await;
            self.report_slow_slot().await?;
            self.take_orders();
            if self.progress.order.is_some() || self.progress.going_back {
                return Ok(Ok(None));
            }
            let open: Vec<ServiceId> =
                pulls.iter().filter(|one| one.end.is_none()).filter_map(|one| Some(one.job.clone()?.0)).collect();
            let read = tokio::try_join!(docker.tasks(TaskFilter::History(&open)), docker.nodes());
            self.trouble(&read.as_ref().err().map(ToString::to_string).unwrap_or_default());
            let (tasks, nodes) = read.unwrap_or_default();
            for pull in pulls.iter_mut().filter(|one| one.end.is_none()) {
                if let Some(problem) = self.judge_pull(pull, &tasks, &nodes).await {
                    return Ok(Err((pull.steps[0], problem)));
                }
            }
        }
    }

    async fn start_pull(&mut self, pull: &mut NodePull, name: &str) -> Result<Option<Problem>, LeaseLost> {
        let login = match ImageRef::parse(&pull.image) {
            Ok(image) => self.cluster.credentials().header(&image).await.ok().flatten(),
            Err(_) => None,
        };
        self.keeper.fresh().await?;
        match self
            .cluster
            .docker
            .start_pull((name, &self.record.change), &pull.image, &pull.node.id, login.as_ref())
            .await
        {
            Ok(job) => pull.job = Some((job, self.cluster.docker.clock().boottime())),
            Err(fault) if pull.is_required => {
                return Ok(Some(Problem::new(
                    format!("no job can pull: {}", fault.why()),
                    "plan without pulling first",
                )));
            }
            Err(fault) => {
                pull.end = Some("left out");
                self.note(pull.steps[0], format!("the image is not pulled first: {}", fault.why()));
            }
        }
        Ok(None)
    }

    async fn judge_pull(&self, pull: &mut NodePull, tasks: &[Task], nodes: &[Node]) -> Option<Problem> {
        let ((job, since), host) = (pull.job.as_ref()?, pull.node.hostname.clone());
        let limit = self.options.stuck * BY_ITSELF;
        match tasks.iter().find(|task| task.service == *job).map(|task| (&task.state, task)) {
            Some((TaskState::Rejected, task)) => {
                let problem = failure(format!("{host} cannot pull the image: {}", task.error));
                let node = AssignedNode { name: host, platform: Some(pull.node.platform.clone()) };
                return Some(explain_pull(&self.cluster, &pull.image, &node, problem).await);
            }
            Some((
                TaskState::Ready | TaskState::Starting | TaskState::Running | TaskState::Complete | TaskState::Failed,
                _,
            )) => pull.end = Some(PULLED),
            _ if nodes.iter().any(|node| node.id == pull.node.id && !node.takes_tasks()) => pull.end = Some("left out"),
            _ if self.cluster.docker.clock().boottime().saturating_sub(*since) > limit => {
                return Some(Problem::new(
                    format!("{host} has not pulled the image in {}", span(limit)),
                    "look at that node's way to the registry; `--stuck` allows five times its value",
                ));
            }
            _ => {}
        }
        None
    }

    fn show_pulls(&mut self, pulls: &[NodePull]) {
        for unit in 0..self.progress.steps.len() {
            let own: Vec<&NodePull> = pulls.iter().filter(|one| one.steps.contains(&unit)).collect();
            let open: Vec<&str> =
                own.iter().filter(|one| one.end.is_none()).map(|one| one.node.hostname.as_str()).collect();
            let waits = if open.is_empty() {
                String::new()
            } else {
                format!("pulling on {}; {} of {} done", join_names(&open, 4), own.len() - open.len(), own.len())
            };
            let line = |one: &&NodePull| TaskLine {
                node: one.node.hostname.clone(),
                state: one.end.unwrap_or("pulling").to_owned(),
                fresh: true,
                ..TaskLine::default()
            };
            if self.progress.steps[unit].waits != waits {
                self.emit(ChangeEventKind::Tasks {
                    unit,
                    tasks: own.iter().map(line).collect(),
                    update: String::new(),
                    waits,
                });
            }
        }
    }
}

/// Returns each pull that the steps need, once.
fn by_node(wanted: &[(usize, String, Pull)], nodes: &[Node]) -> Vec<NodePull> {
    let mut pulls: Vec<NodePull> = Vec::new();
    for (at, image, Pull { nodes: ids, is_required }) in wanted {
        for node in nodes.iter().filter(|node| ids.contains(&node.id) && node.takes_tasks()) {
            match pulls.iter_mut().find(|one| one.image == *image && one.node.id == node.id) {
                Some(pull) => pull.steps.push(*at),
                None => pulls.push(NodePull {
                    image: image.clone(),
                    node: node.clone(),
                    steps: vec![*at],
                    is_required: *is_required,
                    job: None,
                    end: None,
                }),
            }
        }
    }
    pulls.sort_by(|one, other| one.node.hostname.cmp(&other.node.hostname));
    pulls
}
