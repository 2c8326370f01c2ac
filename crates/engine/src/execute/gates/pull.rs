//! The gate that pulls a change's images in advance, before any task is stopped. A helper job runs on each node that
//! may get a task.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::{ChangeEventKind, OperatorCommand, StepPhase, TaskLine, for_failure};
use pinnace_core::plan::{Direction, GateWait, Step, StepState};
use pinnace_core::reference::ImageRef;
use pinnace_core::rollout::AssignedNode;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::reason::Reason;
use pinnace_core::swarm::{Node, Task, TaskState};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::problem::Problem;
use pinnace_core::time::span;

use super::Gate;
use crate::docker::TaskFilter;
use crate::execute::edited_object::read_before_step;
use crate::execute::jobs::HelperJobs;
use crate::execute::lease::LeaseLost;
use crate::execute::pull_failures::explain_pull;
use crate::execute::run::{ChangeRun, Turn};
use crate::execute::watch::BY_ITSELF;

const LOOK: Duration = Duration::from_millis(250);
const AT_ONCE: usize = 16;

pub(super) struct PullGate;

struct NodePull {
    image: String,
    node: Node,
    /// The indexes of the steps that need this image on this node.
    steps: Vec<usize>,
    is_required: bool,
    state: PullState,
}

#[derive(PartialEq)]
enum PullState {
    Queued,
    Running { job: ServiceId, since: Duration },
    Pulled,
    LeftOut,
}

enum PullEnd {
    Pulled(Vec<NodePull>),
    Failed { at: usize, problem: Problem },
    CalledOff,
}

#[async_trait]
impl Gate for PullGate {
    /// Before the first step that needs a pull, pulls the images of all remaining steps, so that the nodes work in
    /// parallel.
    async fn prepare(&self, run: &mut ChangeRun, turn: Turn<'_>) -> Result<bool, LeaseLost> {
        let mut steps = run.steps_in(|state| state == StepState::Untouched);
        steps.retain(|(_, step)| step.pull().is_some());
        if steps.iter().any(|(at, _)| *at < turn.at) {
            return Ok(true);
        }
        let began = run.now();
        let outcome = match read_before_step("the nodes", || run.cluster.docker.nodes()).await {
            Ok(nodes) => follow(run, by_node(&steps, &nodes)).await?,
            Err(problem) => PullEnd::Failed { at: turn.at, problem },
        };
        run.remove_jobs(HelperJobs::ExceptBackups).await;
        for (at, _) in &steps {
            run.show_wait(*at, None, Vec::new());
        }
        let pulls = match outcome {
            PullEnd::Pulled(pulls) => pulls,
            PullEnd::CalledOff => return Ok(false),
            PullEnd::Failed { at, problem } => {
                run.fail(at, problem.causing("no task was stopped"));
                run.mark(at, StepState::RolledBack, run.doubt).await?;
                run.emit(ChangeEventKind::Ordered { order: OperatorCommand::KeepAsIs });
                return Ok(false);
            }
        };
        let took = span(run.now().saturating_sub(began));
        for (at, _) in steps {
            let count = pulls.iter().filter(|pull| pull.steps.contains(&at) && pull.state == PullState::Pulled).count();
            if count > 0 {
                run.note(at, format!("image pulled in advance on {count} {}, in {took}", plural(count, "node")));
            }
        }
        Ok(true)
    }
}

async fn follow(run: &mut ChangeRun, mut pulls: Vec<NodePull>) -> Result<PullEnd, LeaseLost> {
    let docker = run.cluster.docker.clone();
    let prefix = run.announce_job("pull").await?;
    let steps: BTreeSet<usize> = pulls.iter().flat_map(|pull| pull.steps.clone()).collect();
    for &unit in &steps {
        run.emit(ChangeEventKind::Phase { unit, phase: StepPhase::Verify, direction: Direction::Forward });
    }
    loop {
        let mut jobs = Vec::new();
        for (nth, pull) in pulls.iter_mut().enumerate().filter(|(_, node_pull)| node_pull.is_open()).take(AT_ONCE) {
            if pull.state == PullState::Queued
                && let Some(problem) = pull.start(run, &format!("{prefix}-{}", nth + 1)).await?
            {
                return Ok(PullEnd::Failed { at: pull.steps[0], problem });
            }
            if let PullState::Running { job, .. } = &pull.state {
                jobs.push(job.clone());
            }
        }
        if !pulls.iter().any(NodePull::is_open) {
            return Ok(PullEnd::Pulled(pulls));
        }
        for at in &steps {
            let own = pulls.iter().filter(|pull| pull.steps.contains(at));
            let open: Vec<_> =
                own.clone().filter(|pull| pull.is_open()).map(|pull| pull.node.hostname.clone()).collect();
            let lines: Vec<_> = own.map(NodePull::line).collect();
            run.show_wait(*at, (!open.is_empty()).then_some(GateWait::Pulls { open, all: lines.len() }), lines);
        }
        if run.is_called_off_after(LOOK, Direction::Forward).await? {
            return Ok(PullEnd::CalledOff);
        }
        let read = tokio::try_join!(docker.tasks(TaskFilter::History(&jobs)), docker.nodes());
        match &read {
            Ok(_) => run.trouble(""),
            Err(fault) => run.report_fault(fault),
        }
        let (tasks, nodes) = read.unwrap_or_default();
        for pull in &mut pulls {
            if let Some(problem) = pull.judge(run, &tasks, &nodes).await {
                return Ok(PullEnd::Failed { at: pull.steps[0], problem });
            }
        }
    }
}

impl NodePull {
    fn is_open(&self) -> bool {
        matches!(self.state, PullState::Queued | PullState::Running { .. })
    }

    fn line(&self) -> TaskLine {
        let state = match self.state {
            PullState::Queued | PullState::Running { .. } => "pulling",
            PullState::Pulled => "pulled",
            PullState::LeftOut => "left out",
        };
        TaskLine { node: self.node.hostname.clone(), state: state.to_owned(), fresh: true, ..TaskLine::default() }
    }

    async fn start(&mut self, run: &mut ChangeRun, name: &str) -> Result<Option<Problem>, LeaseLost> {
        let login = match ImageRef::parse(&self.image) {
            Ok(image) => run.cluster.credentials().header(&image).await.ok().flatten(),
            Err(_) => None,
        };
        run.keeper.fresh().await?;
        let docker = &run.cluster.docker;
        match docker.start_pull((name, &run.record.change), &self.image, &self.node.id, login.as_ref()).await {
            Ok(job) => self.state = PullState::Running { job, since: run.now() },
            Err(fault) if self.is_required => {
                let why = format!("cannot start a helper service to pull the image: {}", fault.why());
                return Ok(Some(Problem::new(why, "plan without pulling first")));
            }
            Err(fault) => {
                self.state = PullState::LeftOut;
                run.note(self.steps[0], format!("the image was not pulled in advance: {}", fault.why()));
            }
        }
        Ok(None)
    }

    async fn judge(&mut self, run: &ChangeRun, tasks: &[Task], nodes: &[Node]) -> Option<Problem> {
        use TaskState::{Complete, Failed, Ready, Rejected, Running, Shutdown, Starting};
        let PullState::Running { job, since } = &self.state else { return None };
        let host = self.node.hostname.clone();
        let limit = run.options.stuck.saturating_mul(BY_ITSELF);
        match tasks.iter().find(|task| task.service == *job) {
            Some(Task { state: Rejected, error, .. }) => {
                let problem = Problem::new(
                    format!("{host} cannot pull the image: {error}"),
                    for_failure(error, &run.name_of(self.steps[0])),
                );
                if Reason::of(error) != Reason::Pull {
                    return Some(problem);
                }
                let node = AssignedNode { name: host, platform: Some(self.node.platform.clone()) };
                return Some(explain_pull(&run.cluster, &self.image, &node, None, problem).await);
            }
            Some(Task { state: Ready | Starting | Running | Complete | Failed, .. }) => self.state = PullState::Pulled,
            // The node was briefly drained or down, and Docker does not replace the task.
            Some(Task { state: Shutdown, .. }) => self.state = PullState::LeftOut,
            _ if nodes.iter().any(|node| node.id == self.node.id && !node.takes_tasks()) => {
                self.state = PullState::LeftOut;
            }
            _ if run.now().saturating_sub(*since) > limit => {
                let hint = "check that node's connection to the registry; a pull may take up to five times `--stuck`";
                return Some(Problem::new(format!("{host} has not pulled the image in {}", span(limit)), hint));
            }
            _ => {}
        }
        None
    }
}

/// Returns one pull for each distinct pair of image and node that the steps need.
fn by_node(steps: &[(usize, Step)], nodes: &[Node]) -> Vec<NodePull> {
    let mut pulls: Vec<NodePull> = Vec::new();
    for (at, step) in steps {
        let Some((planned, image)) = step.pull().zip(step.image()) else { continue };
        for node in nodes.iter().filter(|node| planned.nodes.contains(&node.id) && node.takes_tasks()) {
            match pulls.iter_mut().find(|pull| pull.image == image.to.image && pull.node.id == node.id) {
                Some(pull) => pull.steps.push(*at),
                None => pulls.push(NodePull {
                    image: image.to.image.clone(),
                    node: node.clone(),
                    steps: vec![*at],
                    is_required: planned.is_required,
                    state: PullState::Queued,
                }),
            }
        }
    }
    pulls.sort_by(|one, other| one.node.hostname.cmp(&other.node.hostname));
    pulls
}
