//! What would help a task that no node fits.

use std::borrow::Cow;

use super::{JudgedNode, NodeVerdict, PlacementInput};
use crate::history::{TargetSearch, node_conditions, way_back};
use crate::image::short;
use crate::registry::Facts;
use crate::sanitize::clean;
use crate::sanitize::quoted;
use crate::shared_code::SharedSort as _;
use crate::swarm::{
    GroupKey, GroupKind, Node, NodeState, OwnTasks, Refusal, ResourceKind, Service, Shortage, impossible, member_of,
};

/// The most nodes that are named for one remedy.
const MOST: usize = 3;

/// One way to help a pending task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlacementRemedy {
    /// What it does, for whoever can do more than print it.
    pub action: RemedyAction,
    /// The instruction, with the reason why it helps.
    pub text: String,
    /// The command that does it; empty if no single command does.
    pub command: String,
}

/// What a remedy does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RemedyAction {
    /// A rollback of the service, as a plan.
    Rollback,
    /// A pin to another image, as a plan.
    PinImage,
    /// A node that becomes active again; holds its id.
    ActivateNode(String),
    /// Anything else, for which pinnace has no plan.
    Other,
}

impl RemedyAction {
    /// Returns the word that JSON uses.
    pub fn label(&self) -> &'static str {
        match self {
            Self::Rollback => "rollback",
            Self::PinImage => "pin-image",
            Self::ActivateNode(_) => "activate-node",
            Self::Other => "other",
        }
    }
}

fn other(text: String, command: String) -> PlacementRemedy {
    PlacementRemedy { action: RemedyAction::Other, text, command }
}

/// Finds what would help, the most likely first. A remedy for a node is only named if nothing else refuses that node.
pub(super) fn find(input: &PlacementInput<'_>, judged: &[JudgedNode<'_>]) -> Vec<PlacementRemedy> {
    let search = RemedySearch { input, judged };
    let mut found = Vec::new();
    found.extend(search.rollback());
    found.extend(search.last_update());
    found.extend(search.active_nodes());
    found.extend(search.other_image());
    found.extend(search.constraints());
    found.extend(search.resources());
    found.extend(search.ports());
    found.extend(search.maximum());
    found.extend(search.plugins());
    if found.is_empty() {
        found.extend(search.nearest());
    }
    found
}

struct RemedySearch<'a> {
    input: &'a PlacementInput<'a>,
    judged: &'a [JudgedNode<'a>],
}

impl<'a> RemedySearch<'a> {
    fn service(&self) -> &'a Service {
        self.input.service
    }

    /// Iterates over the refused nodes, the nearest first.
    fn refused(&self) -> impl Iterator<Item = &'a JudgedNode<'a>> {
        self.judged.iter().filter(|judged| judged.verdict == NodeVerdict::Refused)
    }

    /// Iterates over the nodes that only refusals of one kind keep from fitting.
    fn refused_only(&self, is_it: impl Fn(&Refusal) -> bool) -> impl Iterator<Item = &'a JudgedNode<'a>> {
        self.refused().filter(move |judged| judged.refusals.iter().all(&is_it))
    }

    /// Proposes a rollback if the platforms of the present image refuse nodes that those of the former one admit.
    fn rollback(&self) -> Option<PlacementRemedy> {
        let service = self.service();
        self.refused().find(|judged| judged.refusals.contains(&Refusal::Platform))?;
        let (world, facts) = (self.input.world, Facts::default());
        let TargetSearch::Found(target) = way_back(world, &facts, &GroupKey::of(service), service) else {
            return None;
        };
        let fits = |judged: &&JudgedNode<'_>| {
            let mut refusals = self.input.loads.refusals(judged.node, service, &target.places, OwnTasks::Stay);
            refusals.next().is_none()
        };
        let nodes = names(self.refused().filter(fits))?;
        let image = clean(&short(&target.places.image));
        Some(PlacementRemedy {
            action: RemedyAction::Rollback,
            text: format!("roll back to {image}: it is built for the platform of {nodes}"),
            command: format!("pinnace rollback {}", quoted(&service.name)),
        })
    }

    /// Proposes the engine's own rollback if the last update changed the placement, and nothing refused some node before.
    /// A plan of pinnace does not restore constraints and reservations.
    fn last_update(&self) -> Option<PlacementRemedy> {
        let service = self.service();
        let (rules, places) = (service.previous_placement.as_ref()?, service.previous.as_ref()?);
        let before = Service { constraints: rules.constraints.clone(), needs: rules.needs.clone(), ..service.clone() };
        let fits = |judged: &&JudgedNode<'_>| {
            self.input.loads.refusals(judged.node, &before, places, OwnTasks::Stay).next().is_none()
        };
        let nodes = names(self.refused().filter(fits))?;
        let also = if places.image == service.image() {
            String::new()
        } else {
            format!(" (this also restores its image, {})", clean(&short(&places.image)))
        };
        Some(other(
            format!(
                "undo the last update: it changed what the service needs, and before it nothing refused {nodes}{also}"
            ),
            format!("docker service update --rollback {}", quoted(&service.name)),
        ))
    }

    fn other_image(&self) -> Option<PlacementRemedy> {
        let nodes: Vec<_> = self.refused_only(|refusal| *refusal == Refusal::Platform).collect();
        let mut platforms: Vec<String> = nodes.iter().map(|judged| judged.node.platform.to_string()).collect();
        platforms.shared_sort();
        platforms.dedup();
        let names = names(nodes.into_iter())?;
        let service = self.service();
        let group = GroupKey::of(service);
        let member = if group.kind == GroupKind::Service { String::new() } else { format!("{}=", member_of(service)) };
        Some(PlacementRemedy {
            action: RemedyAction::PinImage,
            text: format!("pin an image that is built for {} ({names})", platforms.join(", ")),
            command: format!("pinnace plan {} --pin {}", quoted(&group.to_string()), quoted(&format!("{member}IMAGE"))),
        })
    }

    /// Proposes the nodes that would fit if they took tasks; one that is down only if no other would.
    fn active_nodes(&self) -> Vec<PlacementRemedy> {
        let nodes: Vec<_> = self.refused_only(|refusal| *refusal == Refusal::Unavailable).collect();
        let ready: Vec<_> = nodes.iter().filter(|judged| judged.node.state == NodeState::Ready).take(MOST).collect();
        if ready.is_empty() {
            let back = |names| format!("bring {names} back: nothing else refuses the task there");
            return names(nodes.into_iter()).map(|names| other(back(names), String::new())).into_iter().collect();
        }
        let activate = |judged: &&JudgedNode<'_>| PlacementRemedy {
            action: RemedyAction::ActivateNode(judged.node.id.clone()),
            text: format!(
                "activate {}: it is {}, and nothing else refuses the task there",
                judged.name,
                self.why(judged)
            ),
            command: format!("docker node update --availability active {}", node_argument(judged)),
        };
        ready.into_iter().map(activate).collect()
    }

    /// Describes why a node takes no tasks, as far as it is known: `drained 2h ago by ann: replace disk`.
    fn why(&self, judged: &JudgedNode<'_>) -> String {
        let condition = node_conditions(self.input.world, judged.node).into_iter().find(|one| one.since().is_some());
        let known = condition.map(|condition| condition.describe(self.input.world.heard.unwrap_or_default()));
        known.unwrap_or_else(|| super::conditions::standing(judged.node))
    }

    fn constraints(&self) -> Vec<PlacementRemedy> {
        let service = self.service();
        let name = quoted(&service.name);
        let impossible = impossible(service, &self.input.world.nodes);
        let mut found: Vec<PlacementRemedy> = Vec::new();
        for (constraint, spelling) in &impossible {
            let Some(spelling) = spelling else { continue };
            found.push(other(
                format!(
                    "write `{spelling}` instead of `{constraint}`: the engine compares the text that a node reports"
                ),
                format!(
                    "docker service update --constraint-rm {} --constraint-add {} {name}",
                    quoted(constraint),
                    quoted(spelling)
                ),
            ));
        }
        if !found.is_empty() {
            return found;
        }
        let lacks_label = |refusal: &Refusal| matches!(refusal, Refusal::Constraint(text) if label(text).is_some());
        if let Some(judged) = self.refused_only(lacks_label).next() {
            let labels = judged.refusals.iter().filter_map(|refusal| match refusal {
                Refusal::Constraint(text) => label(text),
                _ => None,
            });
            let labels: Vec<String> = labels.collect();
            let options: Vec<_> = labels.iter().map(|label| format!("--label-add {}", quoted(label))).collect();
            found.push(other(
                format!("if {} is meant for it, add the label {}", judged.name, labels.join(", ")),
                format!("docker node update {} {}", options.join(" "), node_argument(judged)),
            ));
        } else if let Some((constraint, _)) = impossible.first() {
            found.push(other(
                format!("no node satisfies {constraint}: correct it, or bring the node that it means back"),
                String::new(),
            ));
        }
        found
    }

    /// Proposes the node with the smallest shortage, and names who reserves most of what is short there. If no node is
    /// large enough, nothing can be freed.
    fn resources(&self) -> Option<PlacementRemedy> {
        let needed = &self.service().needs.reserved;
        let only = || self.refused_only(|refusal| matches!(refusal, Refusal::Resources(_)));
        let is_large = |judged: &&JudgedNode<'_>| {
            let offered = judged.node.offer.resources.as_ref();
            offered
                .is_some_and(|offered| shortages(judged).all(|short| offered.of(&short.kind) >= needed.of(&short.kind)))
        };
        let large = only().find(is_large);
        let judged = large.or_else(|| only().next())?;
        let short: Vec<&Shortage> = shortages(judged).collect();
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
        let command = if options.len() < short.len() {
            String::new()
        } else {
            format!("docker service update {} {}", options.join(" "), quoted(&self.service().name))
        };
        let (amounts, name, by) = (amounts.join(" and "), &judged.name, by.unwrap_or_default());
        let lower = "lower what the service reserves, which restarts its tasks";
        let text = if large.is_some() {
            format!("free {amounts} on {name}{by}, or {lower}")
        } else {
            format!("{lower}: no node that it may use is large enough, even without other tasks")
        };
        Some(other(text, command))
    }

    fn ports(&self) -> Option<PlacementRemedy> {
        let judged = self.refused_only(|refusal| matches!(refusal, Refusal::HostModePort(_))).next()?;
        let port = judged.refusals.iter().find_map(|refusal| match refusal {
            Refusal::HostModePort(port) => Some(port),
            _ => None,
        })?;
        let mut by = self.input.loads.publishers(judged.node, port);
        let by = by.find(|id| *id != self.service().id).and_then(|id| self.input.world.services.get(id));
        let text = match by {
            Some(other) => format!("free port {port} on {}: {} uses it", judged.name, other.name),
            None => format!("add a node, or run fewer tasks: each node has port {port} only once"),
        };
        Some(other(text, String::new()))
    }

    fn maximum(&self) -> Option<PlacementRemedy> {
        self.refused_only(|refusal| matches!(refusal, Refusal::MaxPerNode(_))).next()?;
        let (service, most) = (self.service(), self.service().needs.max_per_node);
        let tasks = if most == 1 { "1 task" } else { &format!("{most} tasks") };
        Some(other(
            format!("add a node, or raise its maximum of {tasks} per node"),
            format!("docker service update --replicas-max-per-node {} {}", most + 1, quoted(&service.name)),
        ))
    }

    fn plugins(&self) -> Option<PlacementRemedy> {
        let judged = self.refused_only(|refusal| matches!(refusal, Refusal::Plugin(_))).next()?;
        let missing = judged.refusals.iter().filter_map(|refusal| match refusal {
            Refusal::Plugin((kind, name)) => Some(format!("{} plugin {name}", kind.to_lowercase())),
            _ => None,
        });
        let missing: Vec<_> = missing.collect();
        Some(other(format!("install the {} on {}", missing.join(" and the "), judged.name), String::new()))
    }

    /// Says what all refuses the nearest node, if no node is refused for one reason alone.
    fn nearest(&self) -> Option<PlacementRemedy> {
        let judged = self.refused().next()?;
        let reasons: Vec<String> = judged.refusals.iter().map(ToString::to_string).collect();
        Some(other(format!("{} is the nearest: {}", judged.name, reasons.join("; ")), String::new()))
    }
}

/// Iterates over the resources that a node has too little of.
fn shortages<'a>(judged: &'a JudgedNode<'_>) -> impl Iterator<Item = &'a Shortage> {
    judged.refusals.iter().flat_map(|refusal| match refusal {
        Refusal::Resources(short) => short.as_slice(),
        _ => &[],
    })
}

/// Joins the names of nodes; `None` without any.
fn names<'a>(nodes: impl Iterator<Item = &'a JudgedNode<'a>>) -> Option<String> {
    let names: Vec<&str> = nodes.map(|judged| judged.name.as_str()).collect();
    let more = names.len().saturating_sub(MOST);
    let listed = names[..names.len() - more].join(", ");
    match (names.len(), more) {
        (0, _) => None,
        (_, 0) => Some(listed),
        _ => Some(format!("{listed} and {more} more")),
    }
}

/// Returns the argument by which a command names a node: its id if several nodes share the host name.
fn node_argument(judged: &JudgedNode<'_>) -> String {
    let Node { id, hostname, .. } = judged.node;
    let argument = if judged.name == *hostname { Cow::from(hostname) } else { Cow::from(id) };
    quoted(&argument)
}

/// Returns the node label that a constraint demands, `name=value`; `None` for every other constraint.
fn label(constraint: &str) -> Option<String> {
    let (key, value) = constraint.split_once("==")?;
    let prefix = "node.labels.";
    let key = key.trim();
    let is_label = key.get(..prefix.len()).is_some_and(|start| start.eq_ignore_ascii_case(prefix));
    is_label.then(|| format!("{}={}", &key[prefix.len()..], value.trim()))
}
