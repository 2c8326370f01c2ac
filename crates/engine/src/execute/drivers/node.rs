//! The driver for steps on a node. If a drain or a label change moves tasks, the step waits until they run on their new
//! nodes.
//!
//! `pinnace_core::rollout` (`node.rs`) judges whether the step is done, and `removal_obstacle` in
//! `pinnace_core::planner` (`check/nodes.rs`) decides whether a node can be removed.

use std::collections::{BTreeMap, BTreeSet};

use async_trait::async_trait;
use pinnace_core::plan::{Direction, EditedObject, NodeStep, SpecEdit, Step};
use pinnace_core::planner::{REJOIN, removal_obstacle};
use pinnace_core::rollout::{Convergence, NodeObservation, assess_node, node_overtaken};
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::{Node, Service, Task, UntouchedHash, nodes_by_id};
use pinnace_core::text::problem::Problem;

use super::spec_edit::SpecEditor;
use crate::docker::{Docker, DockerError, NodeRevision, SpecEditState, TaskFilter};
use crate::execute::edited_object::Preparation;
use crate::execute::edited_object::VersionedSpec;
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};
use crate::execute::watch::{Watch, WatchEnd};

/// The maximum number of services whose task histories are read in one poll, to explain why a replacement task is not
/// running.
const EXPLAINED: usize = 8;
/// A node step counts as stuck this many times sooner than other steps, so that the operator is asked early about
/// replacement tasks that do not start.
const EARLY: u32 = 4;

/// The names of the services that have tasks on the node and are not in the plan.
type Names = BTreeMap<ServiceId, String>;

#[async_trait]
impl VersionedSpec for NodeRevision {
    type Id = NodeId;
    const NOUN: &str = "node";
    const OVERTAKEN_HINT: &str = "find out who changed the node, then plan again";

    async fn read(docker: &Docker, id: &NodeId) -> Result<Self, DockerError> {
        docker.node_for_update(id).await
    }

    async fn post(&self, docker: &Docker, turn: Turn<'_>, _: &Preparation) -> Result<(), DockerError> {
        docker.post_node(self, turn.step.edits(), turn.direction).await
    }

    async fn post_as_read(&self, docker: &Docker) -> Result<(), DockerError> {
        docker.post_node_as_read(self).await
    }

    fn index(&self) -> u64 {
        self.index
    }

    fn state(&self, step: &Step) -> SpecEditState {
        self.edit_state(step.edits())
    }

    fn rest_before(&self, _: &[SpecEdit]) -> UntouchedHash {
        self.node.rest.clone()
    }

    fn object(&self) -> EditedObject<'_> {
        EditedObject::Node(&self.node)
    }
}

#[async_trait]
impl SpecEditor for NodeStep {
    type Revision = NodeRevision;
    type Memory = Names;

    fn id(&self) -> &NodeId {
        &self.node
    }

    fn moved(&self, now: &NodeRevision, name: &str, is_before: bool) -> Option<String> {
        if is_before && !self.removes() {
            return None;
        }
        let why = if is_before { removal_obstacle(&now.node)?.why } else { node_overtaken(&now.node, self) };
        Some(format!("node {name}: {why}"))
    }

    fn overtaken(&self, now: &NodeRevision, _: Direction) -> String {
        node_overtaken(&now.node, self)
    }

    fn removal(&self) -> Option<Problem> {
        self.removes().then(|| Problem::new("a removed node cannot be restored", REJOIN))
    }

    async fn forbids(
        &self,
        _: &mut ChangeRun,
        turn: Turn<'_>,
        now: &NodeRevision,
    ) -> Result<Option<Problem>, LeaseLost> {
        if !self.removes() || turn.direction == Direction::Back {
            return Ok(None);
        }
        Ok(removal_obstacle(&now.node).map(|problem| problem.causing("not removed")))
    }

    fn begin_watch(&self, run: &ChangeRun, watch: &mut Watch<'_>, _: Option<BTreeSet<String>>) -> Names {
        if run.options.mode.asks {
            // The node itself is fine. Tell an operator who is waiting to shut it down early that only a replacement
            // task is failing.
            watch.patience /= EARLY;
        }
        Names::new()
    }

    async fn observe(&self, run: &mut ChangeRun, watch: &mut Watch<'_>, names: &mut Names) -> Option<WatchEnd> {
        let read = match NodeReading::take(&run.cluster.docker, self, watch.turn, names).await {
            Ok(Some(read)) => read,
            Ok(None) if self.removes() => {
                watch.note(run, REJOIN.to_owned());
                return Some(WatchEnd::Converged);
            }
            Ok(None) => return Some(WatchEnd::Superseded(NodeRevision::removed())),
            Err(fault) => {
                run.report_fault(&fault);
                return None;
            }
        };
        run.trouble("");
        let now = run.now();
        let look = read.look(self, watch.turn, names);
        let verdict = assess_node(&look);
        watch.show(run, look.lines(), String::new(), &verdict);
        watch.up.set(look.up().into_iter().map(str::to_owned).collect(), now);
        match verdict {
            Convergence::Converged => {
                watch.moves_on(run, None, now);
                if !watch.up.value.is_empty() && !watch.has_settled::<NodeRevision>(run, &self.node, now).await {
                    return None;
                }
                if look.is_drain() {
                    watch.note(run, look.describe_rest());
                }
                Some(WatchEnd::Converged)
            }
            Convergence::Pending(wait) => watch.waits_for(run, wait, now),
            Convergence::Superseded { what } => Some(WatchEnd::Superseded(NodeRevision::overtaken(what))),
            // Docker never rolls back a change to a node.
            Convergence::Failed { cause, .. }
            | Convergence::RolledBackByEngine(cause)
            | Convergence::PausedWithoutFault(cause) => Some(WatchEnd::Failed(cause)),
        }
    }
}

/// A snapshot of a node, its tasks, and the tasks that replace them on other nodes.
struct NodeReading {
    revision: NodeRevision,
    nodes: BTreeMap<NodeId, Node>,
    services: BTreeMap<ServiceId, Service>,
    on_it: Vec<Task>,
    moved: Vec<Task>,
}

impl NodeReading {
    /// Reads the node and the tasks that the step affects. Returns `None` if the node no longer exists.
    async fn take(
        docker: &Docker,
        step: &NodeStep,
        turn: Turn<'_>,
        names: &mut Names,
    ) -> Result<Option<Self>, DockerError> {
        let ids = Vec::from_iter(step.tasks.iter().map(|task| task.service_id.clone()).collect::<BTreeSet<_>>());
        let services = async { if ids.is_empty() { Ok(Vec::new()) } else { docker.services(Some(&ids)).await } };
        let (revision, nodes, on_it, services) = tokio::join!(
            docker.node_for_update(&step.node),
            docker.nodes(),
            docker.tasks(TaskFilter::On(&step.node)),
            services
        );
        let revision = match revision {
            Err(fault) if fault.is_not_found() => return Ok(None),
            read => read?,
        };
        let services = services?.into_iter().map(|service| (service.id.clone(), service)).collect();
        let mut read = Self { revision, services, nodes: nodes_by_id(nodes?), on_it: on_it?, moved: Vec::new() };
        learn_names(docker, names, &read.on_it, &ids).await?;
        if read.look(step, turn, names).moves_tasks() && !read.services.is_empty() {
            let ids: Vec<ServiceId> = read.services.keys().cloned().collect();
            read.moved = docker.tasks(TaskFilter::RunningOf(&ids)).await?;
            // The list of running tasks omits a replacement that has failed or may not start yet.
            let mut missing = read.look(step, turn, names).missing_services();
            missing.truncate(EXPLAINED);
            if !missing.is_empty() {
                let stored = docker.tasks(TaskFilter::History(&missing)).await?;
                read.moved.retain(|task| !missing.contains(&task.service));
                read.moved.extend(stored);
            }
        }
        Ok(Some(read))
    }

    fn look<'a>(&'a self, step: &'a NodeStep, turn: Turn<'_>, names: &'a Names) -> NodeObservation<'a> {
        let Self { revision, nodes, services, on_it, moved } = self;
        let (spot, direction) = (revision.fields(turn), turn.direction);
        NodeObservation { node: &revision.node, step, direction, spot, nodes, on_it, names, services, moved }
    }
}

/// Looks up the service names for tasks that the plan did not foresee, such as the next task of a crash loop. Each name
/// is requested only once.
async fn learn_names(
    docker: &Docker,
    names: &mut Names,
    tasks: &[Task],
    planned: &[ServiceId],
) -> Result<(), DockerError> {
    let left = tasks.iter().filter(|task| !task.state.is_over()).map(|task| &task.service);
    let unknown: BTreeSet<&ServiceId> = left.filter(|id| !names.contains_key(*id) && !planned.contains(id)).collect();
    let unknown: Vec<ServiceId> = unknown.into_iter().cloned().collect();
    if !unknown.is_empty() {
        let found = docker.services(Some(&unknown)).await?;
        // Use the id as the name of a service that no longer exists.
        names.extend(unknown.iter().map(|id| (id.clone(), id.to_string())));
        names.extend(found.into_iter().map(|service| (service.id, service.name)));
    }
    Ok(())
}
