//! The watch over a unit that changes a node: its tasks have to leave it, and to run elsewhere.

use std::collections::{BTreeMap, BTreeSet};

use super::watch_state::{UnitWatch, state_of_edits};
use super::{ConvergeResult, SHOWN};
use crate::docker::{DockerError, NodeRevision, TaskFilter};
use crate::execute::run::ChangeRun;
use crate::execute::unit::removed;
use pinnace_core::change::{ChangeEventKind, NodeObservation, UnitVerdict, assess_node};
use pinnace_core::plan::{REJOIN, Unit};
use pinnace_core::swarm::{Node, Service, Task, nodes_by_id};

/// The most services without a running successor whose stored tasks are read in one step.
const EXPLAINED: usize = 8;

/// One reading of a node with everything that its drain waits for.
struct NodeReading {
    revision: NodeRevision,
    nodes: BTreeMap<String, Node>,
    services: BTreeMap<String, Service>,
    on_it: Vec<Task>,
    moved: Vec<Task>,
}

impl NodeReading {
    fn look<'a>(&'a self, watch: &'a UnitWatch) -> NodeObservation<'a> {
        NodeObservation {
            node: &self.revision.node,
            unit: &watch.unit,
            direction: watch.direction,
            spot: state_of_edits(self.revision.edit_state(&watch.unit.edits), watch.direction),
            nodes: &self.nodes,
            on_it: &self.on_it,
            names: &watch.names,
            services: &self.services,
            moved: &self.moved,
        }
    }
}

impl ChangeRun {
    /// Reads and assesses a node once; returns the result if the watch ends.
    pub(super) async fn node_step(&mut self, watch: &mut UnitWatch) -> Option<ConvergeResult> {
        let read = match self.read_node(watch).await {
            Ok(Some(read)) => read,
            Ok(None) if watch.unit.removes_node() => {
                self.emit(ChangeEventKind::Noted { unit: watch.at, text: REJOIN.to_owned() });
                return Some(ConvergeResult::Converged);
            }
            Ok(None) => return Some(ConvergeResult::Superseded(removed(&watch.unit))),
            Err(fault) => {
                self.trouble(&fault.to_string());
                return None;
            }
        };
        self.trouble("");
        let now = self.cluster.docker.clock().boottime();
        let look = read.look(watch);
        let (verdict, is_drain) = (assess_node(&look), look.is_drain());
        let up: Vec<String> = look.up().into_iter().map(str::to_owned).collect();
        let (mut lines, rest) = (look.lines(), look.describe_rest());
        lines.truncate(SHOWN);
        let waits = if let UnitVerdict::Pending { waits, .. } = &verdict { waits.clone() } else { String::new() };
        self.show(watch.at, lines, String::new(), waits);
        if up != watch.up.0 {
            watch.up = (up, now);
        }
        match verdict {
            UnitVerdict::Converged => {
                self.moves_on(watch, String::new(), now);
                if !is_drain {
                    return Some(ConvergeResult::Converged);
                }
                if !watch.up.0.is_empty() && !self.has_settled(watch, now).await {
                    return None;
                }
                self.emit(ChangeEventKind::Noted { unit: watch.at, text: rest });
                Some(ConvergeResult::Converged)
            }
            UnitVerdict::Pending { waits, stuck } => self.waits_for(watch, now, waits, stuck),
            UnitVerdict::Superseded { what } => Some(ConvergeResult::Superseded(what)),
            // The engine never undoes a change of a node.
            UnitVerdict::Failed { why }
            | UnitVerdict::RolledBackByEngine { why }
            | UnitVerdict::PausedWithoutFault { why } => Some(ConvergeResult::Failed { why, hint: String::new() }),
        }
    }

    /// Learns the names of the services of tasks that the plan did not foresee, such as the next one of a crash loop. Each is
    /// asked for once.
    async fn learn_names(&self, watch: &mut UnitWatch, tasks: &[Task]) -> Result<(), DockerError> {
        let is_planned = |id: &str| watch.unit.tasks.iter().any(|forecast| forecast.service_id == *id);
        let left = tasks.iter().filter(|task| !task.state.is_over()).map(|task| task.service.as_str());
        let unknown: BTreeSet<&str> = left.filter(|id| !watch.names.contains_key(*id) && !is_planned(id)).collect();
        if unknown.is_empty() {
            return Ok(());
        }
        let unknown: Vec<String> = unknown.into_iter().map(str::to_owned).collect();
        let found = self.cluster.docker.services(Some(&unknown)).await?;
        // What no longer exists is called by its id.
        watch.names.extend(unknown.into_iter().map(|id| (id.clone(), id)));
        watch.names.extend(found.into_iter().map(|service| (service.id, service.name)));
        Ok(())
    }

    async fn read_node(&self, watch: &mut UnitWatch) -> Result<Option<NodeReading>, DockerError> {
        let (docker, unit) = (&self.cluster.docker, &watch.unit);
        let ids = services_of(unit);
        let services = async { if ids.is_empty() { Ok(Vec::new()) } else { docker.services(Some(&ids)).await } };
        let (revision, nodes, on_it, services) = tokio::join!(
            docker.node_for_update(&unit.service_id),
            docker.nodes(),
            docker.tasks(TaskFilter::On(&unit.service_id)),
            services
        );
        let revision = match revision {
            Ok(revision) => revision,
            Err(fault) if fault.is_not_found() => return Ok(None),
            Err(fault) => return Err(fault),
        };
        let services: BTreeMap<String, Service> =
            services?.into_iter().map(|service| (service.id.clone(), service)).collect();
        let nodes = nodes_by_id(nodes?);
        let on_it = on_it?;
        self.learn_names(watch, &on_it).await?;
        let mut read = NodeReading { revision, nodes, services, on_it, moved: Vec::new() };
        if read.look(watch).is_drain() && !read.services.is_empty() {
            let ids: Vec<String> = read.services.keys().cloned().collect();
            read.moved = docker.tasks(TaskFilter::RunningOf(&ids)).await?;
            // A successor that may not start yet, or that failed, is in no list of running tasks.
            let mut missing = read.look(watch).missing_services();
            missing.truncate(EXPLAINED);
            if !missing.is_empty() {
                let stored = docker.tasks(TaskFilter::History(&missing)).await?;
                read.moved.retain(|task| !missing.iter().any(|id| *id == task.service));
                read.moved.extend(stored);
            }
        }
        Ok(Some(read))
    }
}

/// Returns the services of the tasks on a unit's node, as planned.
fn services_of(unit: &Unit) -> Vec<String> {
    let ids: BTreeSet<&String> = unit.tasks.iter().map(|task| &task.service_id).collect();
    ids.into_iter().cloned().collect()
}
