//! Finds the actions that would let a pending task start when no node fits. Start at [`find`], which calls one method
//! of [`RemedySearch`] for each kind of remedy.

use std::mem::discriminant;

use super::last_nodes::{LastNodes, demanded_id};
use super::{JudgedNode, NodeVerdict, PlacementInput, is_global};
use crate::diagnosis::NextStep;
use crate::diagnosis::cause::{default_rollback_target, is_suspect_node};
use crate::diagnosis::remedy::{advice, step};
use crate::history::{TargetSearch, node_conditions};
use crate::image::registry::Facts;
use crate::reference::short;
use crate::swarm::{
    GroupKey, GroupKind, Node, NodeState, OwnTasks, ResourceKind, SchedulerRefusal, Service, ServiceId, Shortage,
    demanded_label, member_of, share_slot, unsatisfiable_constraints,
};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::{clean, join_names, quoted};

/// The maximum number of nodes that one remedy names.
const MOST: usize = 3;

/// A remedy, with the nodes on which it would let the task start. `nodes` is empty if the task could start anywhere.
struct Advice<'a> {
    remedy: NextStep,
    nodes: Vec<&'a JudgedNode<'a>>,
}

impl NextStep {
    fn on<'a>(self, nodes: impl IntoIterator<Item = &'a JudgedNode<'a>>) -> Advice<'a> {
        Advice { remedy: self, nodes: nodes.into_iter().collect() }
    }

    fn anywhere<'a>(self) -> Advice<'a> {
        self.on([])
    }
}

/// Finds the remedies for a pending task, the most promising first. A remedy for a particular node covers every reason
/// why that node is refused.
pub(super) fn find(input: &PlacementInput<'_>, judged: &[JudgedNode<'_>], has_no_node: bool) -> Vec<NextStep> {
    // The task of a global service is bound to its node, so no other node can help.
    let could_help = |judged: &&JudgedNode<'_>| match judged.verdict {
        NodeVerdict::NoTask => has_no_node,
        NodeVerdict::Refused => {
            !is_global(input.service) || input.waiting.iter().any(|task| task.node.as_ref() == Some(&judged.node.id))
        }
        _ => false,
    };
    let last = LastNodes::find(input);
    let mut refused: Vec<_> = judged.iter().filter(could_help).collect();
    refused.retain(|judged| !last.rejoined.contains_key(&judged.node.id));
    refused.retain(|judged| last.has_data(judged.node) || !is_suspect_node(input.world, &judged.node.id));
    refused.sort_by_key(|judged| !last.contains(judged.node));
    let search = RemedySearch { input, service: input.service, refused, last };
    let mut found = Vec::new();
    found.extend(search.stop_first());
    found.extend(search.rollback());
    found.extend(search.last_update());
    found.extend(search.active_nodes());
    found.extend(search.other_image());
    found.extend(search.constraints());
    found.extend(search.resources());
    found.extend(search.ports());
    found.extend(search.maximum());
    found.extend(search.plugins());
    // Advice to label another node must not hide what keeps the task off the nodes that already satisfy the
    // constraints.
    if let Some(nearest) = search.nearest().filter(|nearest| found.is_empty() || search.is_only_way(nearest)) {
        found.push(search.obstacles(nearest));
    }
    let leads_to_data = |advice: &Advice<'_>| advice.nodes.iter().any(|judged| search.last.has_data(judged.node));
    if !found.iter().any(leads_to_data)
        && let Some(judged) = search.refused().find(|judged| search.last.has_data(judged.node))
    {
        found.push(search.obstacles(judged));
    }
    found.sort_by_key(|advice| !leads_to_data(advice));
    found.into_iter().map(|advice| search.with_caveats(advice)).collect()
}

struct RemedySearch<'a> {
    input: &'a PlacementInput<'a>,
    service: &'a Service,
    /// The nodes that the scheduler rejects for the task, but that a remedy could make usable. The nodes where the task
    /// last ran come first, then the nodes that are closest to fitting.
    refused: Vec<&'a JudgedNode<'a>>,
    last: LastNodes<'a>,
}

impl<'a> RemedySearch<'a> {
    fn with_caveats(&self, advice: Advice<'_>) -> NextStep {
        let Advice { remedy, nodes } = advice;
        let mut sentences = vec![remedy.text];
        sentences.extend(self.last.describe_data(&nodes));
        for judged in nodes {
            if self.last.has_data(judged.node) && is_suspect_node(self.input.world, &judged.node.id) {
                sentences.push(format!("However, tasks are failing on {}: investigate that first", judged.name));
            }
        }
        NextStep { text: sentences.join(". "), ..remedy }
    }

    fn refused(&self) -> impl Iterator<Item = &'a JudgedNode<'a>> {
        self.refused.iter().copied()
    }

    /// Iterates over the refused nodes whose refusals all match the predicate.
    fn refused_only(&self, is_it: impl Fn(&SchedulerRefusal) -> bool) -> impl Iterator<Item = &'a JudgedNode<'a>> {
        self.refused().filter(move |judged| judged.refusals.iter().all(&is_it))
    }

    /// True if a node runs an old task that stays up until its pending replacement has started, as happens with the
    /// update order `start-first`.
    fn has_old_task(&self, judged: &JudgedNode<'_>) -> bool {
        let mut tasks = self.input.world.tasks(&self.service.id).iter();
        tasks.any(|old| {
            let runs = old.is_up();
            let is_replaced = self.input.waiting.iter().any(|new| share_slot(self.service, old, new));
            runs && is_replaced && old.node.as_ref() == Some(&judged.node.id)
        })
    }

    /// Proposes the update order `stop-first` if only the service's own old task is in the way of the new task.
    fn stop_first(&self) -> Option<Advice<'a>> {
        let service = self.service;
        let fits = |judged: &&JudgedNode<'_>| {
            let refusal = self.input.loads.refusal(judged.node, service, &service.editable_fields, OwnTasks::Leave);
            refusal.is_none() && self.has_old_task(judged)
        };
        let held = self.refused().find(fits)?.refusals.iter().map(|refusal| match refusal {
            SchedulerRefusal::HostModePort(port) => format!("port {port}"),
            SchedulerRefusal::MaxPerNode(most) => format!("its slot (max {most} per node)"),
            _ => "its reserved resources".to_owned(),
        });
        let (held, nodes) = (held.collect::<Vec<_>>().join(" and "), names(self.refused().filter(fits))?);
        Some(step(format!("switch the update order to stop-first: with start-first, the old task on {nodes} keeps {held} until the \
                 new one runs. Each task is then down while it is replaced"
            ),
            // Without `--force`, Docker stops the old task but leaves the waiting task pending (seen on Docker 28.5).
            docker_update("--update-order stop-first --force", service),
        ).on(self.refused().filter(fits)))
    }

    /// True if adding a node to the swarm could help. It cannot for a global service, or for a service that is
    /// constrained to one host.
    fn takes_new_nodes(&self) -> bool {
        let names_host = |text: &String| {
            let key = text.split_once("==").map(|(key, _)| key.trim().to_lowercase());
            matches!(key.as_deref(), Some("node.id" | "node.hostname"))
        };
        !is_global(self.service) && !self.service.constraints.iter().any(names_host)
    }

    /// True if a node would have enough resources for the task if it ran no other tasks.
    fn is_large(&self, judged: &JudgedNode<'_>) -> bool {
        let (needed, offered) = (&self.service.needs.reserved, judged.node.offer.resources.as_ref());
        judged.shortages().all(|short| offered.is_some_and(|offered| offered.of(&short.kind) >= needed.of(&short.kind)))
    }

    /// Proposes a rollback if the current image does not support the platform of nodes that the rollback target
    /// supports.
    fn rollback(&self) -> Option<Advice<'a>> {
        let service = self.service;
        self.refused().find(|judged| judged.refusals.contains(&SchedulerRefusal::Platform))?;
        let (world, facts) = (self.input.world, Facts::default());
        let TargetSearch::Found(target) = default_rollback_target(world, &facts, service) else {
            return None;
        };
        let fits = |judged: &&JudgedNode<'_>| {
            self.input.loads.refusal(judged.node, service, &target.editable_fields, OwnTasks::Stay).is_none()
        };
        let nodes = names(self.refused().filter(fits))?;
        let image = clean(&short(&target.editable_fields.image));
        let text = format!("roll back to {image}, which is built for the platform of {nodes}");
        Some(step(text, Command::rollback(&service.name)).on(self.refused().filter(fits)))
    }

    /// Proposes undoing the last update if it changed the placement requirements, and some node meets the previous
    /// requirements.
    fn last_update(&self) -> Option<Advice<'a>> {
        let service = self.service;
        let (rules, editable_fields) = (service.previous_placement.as_ref()?, service.previous.as_ref()?);
        let before = Service { constraints: rules.constraints.clone(), needs: rules.needs.clone(), ..service.clone() };
        let fits = |judged: &&JudgedNode<'_>| {
            self.input.loads.refusal(judged.node, &before, editable_fields, OwnTasks::Stay).is_none()
        };
        let nodes = names(self.refused().filter(fits))?;
        let also = if editable_fields.image == service.image() {
            String::new()
        } else {
            format!(" (this also restores the image {})", clean(&short(&editable_fields.image)))
        };
        Some(
            step(
                format!(
                    "undo the last update, which changed the service's requirements: the previous spec could run on \
             {nodes}{also}"
                ),
                Command::Rollback(service.name.clone(), vec![Flag::LastDeploy]),
            )
            .on(self.refused().filter(fits)),
        )
    }

    fn other_image(&self) -> Option<Advice<'a>> {
        let nodes: Vec<_> = self.refused_only(|refusal| *refusal == SchedulerRefusal::Platform).collect();
        let mut platforms: Vec<String> = nodes.iter().map(|judged| judged.node.platform.to_string()).collect();
        platforms.sort();
        platforms.dedup();
        let names = names(nodes.iter().copied())?;
        let service = self.service;
        let group = GroupKey::of(service);
        let member = if group.kind == GroupKind::Service { String::new() } else { format!("{}=", member_of(service)) };
        let text = format!("use an image that is built for {} ({names})", platforms.join(", "));
        Some(step(text, Command::Plan(group.to_string(), vec![Flag::Pin(format!("{member}IMAGE"))])).on(nodes))
    }

    /// Proposes activating or bringing back the nodes that would fit if they were available. A node that is down is
    /// proposed only if no other node would fit, or if it has the service's data.
    fn active_nodes(&self) -> Vec<Advice<'a>> {
        let nodes = self.refused_only(|refusal| *refusal == SchedulerRefusal::Unavailable);
        let (ready, mut down): (Vec<_>, Vec<_>) = nodes.partition(|judged| judged.node.state == NodeState::Ready);
        if !ready.is_empty() || down.iter().any(|judged| self.last.has_data(judged.node)) {
            down.retain(|judged| self.last.has_data(judged.node));
        }
        let mut found = Vec::new();
        if let Some(names) = names(down.iter().copied()) {
            let text = format!("bring {names} back online: nothing else keeps the task from running there");
            found.push(advice(text).on(down));
        }
        for judged in ready.into_iter().take(MOST) {
            let condition = node_conditions(self.input.world, judged.node)
                .into_iter()
                .find(|condition| condition.since().is_some());
            let known = condition.map(|condition| condition.describe(self.input.world.heard.unwrap_or_default()));
            let why = known.unwrap_or_else(|| judged.node.standing().to_owned());
            let text = format!("activate {} ({why}): nothing else keeps the task from running there", judged.name);
            found.push(step(text, Command::ActivateNode(node_argument(judged))).on([judged]));
        }
        found
    }

    fn constraints(&self) -> Vec<Advice<'a>> {
        let service = self.service;
        let impossible = unsatisfiable_constraints(service, &self.input.world.nodes);
        let mut found: Vec<Advice<'a>> = Vec::new();
        let replace = |old: &str, new: &str| {
            let flags = vec![Flag::ConstraintRemove(old.to_owned()), Flag::ConstraintAdd(new.to_owned())];
            Command::Set(service.name.clone(), flags)
        };
        for (constraint, spelling) in &impossible {
            let Some(spelling) = spelling else { continue };
            let text = format!(
                "write `{spelling}` instead of `{constraint}`: Docker compares the exact text that a node reports"
            );
            found.push(step(text, replace(constraint, spelling)).anywhere());
        }
        for constraint in &service.constraints {
            if let Some(node) = demanded_id(constraint).and_then(|id| self.last.rejoined.get(id))
                && let Some(judged) = self.refused().find(|judged| judged.node.id == node.id)
            {
                let text =
                    format!("use the new ID of {} in the constraint: the node has rejoined the swarm", node.hostname);
                found.push(step(text, replace(constraint, &format!("node.id=={}", node.id))).on([judged]));
            }
        }
        if !found.is_empty() {
            return found;
        }
        if let Some(judged) = self.refused_only(lacks_label).next() {
            let labels = judged.refusals.iter().filter_map(|refusal| match refusal {
                SchedulerRefusal::Constraint(text) => demanded_label(text),
                _ => None,
            });
            let labels: Vec<String> = labels.collect();
            let add_to = |node: String| Command::LabelNode(node, labels.clone());
            let (labels, host) = (labels.join(", "), &judged.name);
            // Use a placeholder for the node, because a command that can be pasted must not guess where the data is.
            if self.last.is_data_unlocated() && self.input.world.nodes.len() > 1 {
                let text = format!("add the label {labels} to the node that has the service's data");
                return vec![step(text, add_to("NODE".to_owned())).anywhere()];
            }
            let text = if self.last.has_rejoined(judged.node) {
                format!("add the label {labels} to {host}, which lost its labels when it rejoined the swarm")
            } else if self.last.contains(judged.node) {
                format!("add the label {labels} to {host}, where the task last ran")
            } else {
                format!("if the service should run on {host}, add the label {labels}")
            };
            found.push(step(text, add_to(node_argument(judged))).on([judged]));
            return found;
        }
        for (constraint, _) in &impossible {
            found.push(
                advice(format!(
                    "no node satisfies {constraint}: correct the constraint, or bring back the node that it refers to"
                ))
                .anywhere(),
            );
        }
        if found.is_empty() && self.input.world.candidates(service).is_empty() {
            let all = service.constraints.join(" and ");
            found.push(advice(format!("no node satisfies {all} at once: correct or remove a constraint")).anywhere());
        }
        found
    }

    /// Proposes freeing resources on the node with the smallest shortage, and names the service that reserves the most
    /// there. If that cannot be enough on any node, proposes only a lower reservation.
    fn resources(&self) -> Option<Advice<'a>> {
        let only = || self.refused_only(|refusal| matches!(refusal, SchedulerRefusal::Resources(_)));
        let large = only().find(|judged| self.is_large(judged));
        let judged = large.or_else(|| only().next())?;
        let short: Vec<&Shortage> = judged.shortages().collect();
        let kind = &short.first()?.kind;
        let reserved = self.input.loads.reserved_by(judged.node).map(|(id, reserved)| (reserved.of(kind), id));
        let most = reserved.filter(|(amount, _)| *amount > 0).max();
        let by = most.and_then(|(amount, id)| {
            let name = &self.input.world.services.get(id)?.name;
            Some(format!(" ({name} reserves {} there)", kind.describe(amount)))
        });
        let amounts: Vec<_> = short.iter().map(|short| short.kind.describe(short.by)).collect();
        let option = |short: &&Shortage| match short.kind {
            ResourceKind::Cpu => Some("--reserve-cpu CPUS"),
            ResourceKind::Memory => Some("--reserve-memory SIZE"),
            ResourceKind::Generic(_) => None,
        };
        let options: Vec<_> = short.iter().filter_map(option).collect();
        let command = (options.len() == short.len()).then(|| docker_update(&options.join(" "), self.service));
        let (amounts, name, by) = (amounts.join(" and "), &judged.name, by.unwrap_or_default());
        let lower = "lower the service's reservation (this restarts its tasks)";
        let text = if large.is_some() {
            format!("free {amounts} on {name}{by}, or {lower}")
        } else if self.refused().any(|other| satisfies_constraints(other) && self.is_large(other)) {
            format!("{lower}: {name} is too small, even without other tasks")
        } else {
            format!("{lower}: no eligible node is large enough, even without other tasks")
        };
        Some(NextStep { command, ..advice(text) }.on([judged]))
    }

    /// Proposes freeing a host-mode port that another service uses. If the service's own tasks use the port, proposes
    /// waiting, adding a node or running fewer tasks.
    fn ports(&self) -> Option<Advice<'a>> {
        let own = &self.service.id;
        let only = || self.refused_only(|refusal| matches!(refusal, SchedulerRefusal::HostModePort(_)));
        let users = |judged: &JudgedNode<'_>| -> Vec<(String, &ServiceId)> {
            let ports = self.service.needs.ports.iter();
            let users = ports.flat_map(|port| self.input.loads.publishers(judged.node, port).map(move |id| (port, id)));
            users.map(|(port, id)| (port.to_string(), id)).collect()
        };
        if let Some(judged) = only().find(|judged| users(judged).iter().all(|(_, id)| *id != own)) {
            let free = users(judged).into_iter().map(|(port, id)| {
                let user = self.input.world.services.get(id).map_or(id.as_str(), |user| &user.name);
                format!("free port {port} on {}: {user} uses it", judged.name)
            });
            return Some(advice(free.collect::<Vec<_>>().join("; ")).on([judged]));
        }
        let is_leaving = |judged: &&JudgedNode<'_>| self.input.loads.tasks(judged.node, self.service) == 0;
        let judged = only().find(is_leaving).or_else(|| only().next())?;
        let (port, _) = users(judged).into_iter().find(|(_, id)| *id == own)?;
        let text = if is_leaving(&judged) {
            format!("wait: the old task on {} is stopping, and holds port {port} until it exits", judged.name)
        } else if self.takes_new_nodes() {
            format!("add a node, or run fewer tasks: only one task per node can publish port {port}")
        } else if only().any(|judged| self.has_old_task(judged)) {
            return None;
        } else {
            format!("run fewer tasks: only one task per node can publish port {port}")
        };
        Some(advice(text).on(is_leaving(&judged).then_some(judged)))
    }

    fn maximum(&self) -> Option<Advice<'a>> {
        self.refused_only(|refusal| matches!(refusal, SchedulerRefusal::MaxPerNode(_))).next()?;
        let (service, most) = (self.service, self.service.needs.max_per_node);
        let tasks = if most == 1 { "1 task" } else { &format!("{most} tasks") };
        let add = if self.takes_new_nodes() { "add a node, or " } else { "" };
        Some(
            step(
                format!("{add}raise the limit of {tasks} per node"),
                docker_update(&format!("--replicas-max-per-node {}", most + 1), service),
            )
            .anywhere(),
        )
    }

    fn plugins(&self) -> Option<Advice<'a>> {
        let judged = self.refused_only(|refusal| matches!(refusal, SchedulerRefusal::Plugin(_))).next()?;
        let missing = judged.refusals.iter().filter_map(|refusal| match refusal {
            SchedulerRefusal::Plugin((kind, name)) => Some(format!("{} plugin {name}", kind.to_lowercase())),
            _ => None,
        });
        let missing: Vec<_> = missing.collect();
        Some(advice(format!("install the {} on {}", missing.join(" and the "), judged.name)).on([judged]))
    }

    /// Returns the node that needs the least change to run the task. A node that a constraint excludes by name, role or
    /// platform is skipped, because it is not meant to run the task.
    fn nearest(&self) -> Option<&'a JudgedNode<'a>> {
        let can_change = |refusal: &SchedulerRefusal| !matches!(refusal, SchedulerRefusal::Constraint(text) if !is_about_label(text));
        let needs_other_spec =
            |judged: &JudgedNode<'_>| judged.refusals.contains(&SchedulerRefusal::Platform) || !self.is_large(judged);
        self.refused_only(can_change).min_by_key(|judged| (!satisfies_constraints(judged), needs_other_spec(judged)))
    }

    /// True if the advice should list every obstacle on `nearest`, the node that needs the least change. That is the
    /// case if no equally suitable node has a simple remedy.
    fn is_only_way(&self, nearest: &JudgedNode<'_>) -> bool {
        let has_one_kind = |judged: &JudgedNode<'_>| {
            judged.refusals.windows(2).all(|pair| pair.first().map(discriminant) == pair.last().map(discriminant))
        };
        let has_remedy = |judged: &JudgedNode<'_>| {
            let own = OwnTasks::Leave;
            let fits =
                || self.input.loads.refusal(judged.node, self.service, &self.service.editable_fields, own).is_none();
            (has_one_kind(judged) && self.is_large(judged) >= self.is_large(nearest))
                || (self.has_old_task(judged) && fits())
        };
        if !satisfies_constraints(nearest) {
            return self.refused_only(lacks_label).next().is_none();
        }
        !self.refused().any(|judged| satisfies_constraints(judged) && has_remedy(judged))
    }

    /// Lists every reason why a node cannot run the task, as one piece of advice.
    fn obstacles(&self, judged: &'a JudgedNode<'a>) -> Advice<'a> {
        let describe = |refusal: &SchedulerRefusal| match refusal {
            SchedulerRefusal::Unavailable => format!("{refusal} ({})", judged.node.standing()),
            SchedulerRefusal::Resources(_) if !self.is_large(judged) => {
                format!("{refusal}, and too small even without other tasks")
            }
            SchedulerRefusal::HostModePort(port) => {
                let by =
                    self.input.loads.publishers(judged.node, port).find_map(|id| self.input.world.services.get(id));
                match by {
                    Some(by) if by.id == self.service.id && self.has_old_task(judged) => {
                        format!("{refusal} by the service's old task (start-first)")
                    }
                    Some(by) => format!("{refusal} by {}", by.name),
                    None => refusal.to_string(),
                }
            }
            _ => refusal.to_string(),
        };
        let reasons: Vec<String> = judged.refusals.iter().map(describe).collect();
        let role = if self.last.has_data(judged.node) {
            "last ran the task, but cannot run it now"
        } else {
            "is the closest match"
        };
        advice(format!("{} {role}: {}", judged.name, reasons.join("; "))).on([judged])
    }
}

/// Builds a `docker service update` command, for settings that `pinnace set` has no option for.
fn docker_update(options: &str, service: &Service) -> Command {
    Command::Line(format!("docker service update {options} {}", quoted(&service.name)))
}

fn satisfies_constraints(judged: &JudgedNode<'_>) -> bool {
    !judged.refusals.iter().any(|refusal| matches!(refusal, SchedulerRefusal::Constraint(_)))
}

fn is_about_label(constraint: &str) -> bool {
    let constraint = constraint.trim_start().to_lowercase();
    constraint.starts_with("node.labels.") || constraint.starts_with("engine.labels.")
}

fn lacks_label(refusal: &SchedulerRefusal) -> bool {
    matches!(refusal, SchedulerRefusal::Constraint(text) if demanded_label(text).is_some())
}

/// Joins node names for use in a sentence. Returns `None` if there are no nodes.
fn names<'a>(nodes: impl Iterator<Item = &'a JudgedNode<'a>>) -> Option<String> {
    let names: Vec<&str> = nodes.map(|judged| judged.name.as_str()).collect();
    (!names.is_empty()).then(|| join_names(&names, MOST))
}

/// Returns the argument that identifies a node in a command: the host name, or the node ID if several nodes share that
/// name.
fn node_argument(judged: &JudgedNode<'_>) -> String {
    let Node { id, hostname, .. } = judged.node;
    if judged.name == *hostname { hostname.clone() } else { id.to_string() }
}
