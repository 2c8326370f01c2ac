//! The conditions that a node has to meet to run a service's task, and the comparison of a node with each condition.

use std::fmt;

use super::{JudgedNode, PlacementInput};
use crate::swarm::{
    EnginePlugin, OwnTasks, Port, ResourceKind, SchedulerRefusal, Service, admitted_platforms, compared_value,
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PlacementCondition {
    /// The node is ready and active.
    Available,
    /// The node has at least this amount of a resource unreserved.
    Resource(ResourceKind, u64),
    /// The node's Docker engine has this plugin. The condition is listed only if some node lacks the plugin.
    Plugin(EnginePlugin),
    Constraint(String),
    /// The node has one of these platforms.
    Platform(Vec<String>),
    /// No task on the node publishes this port.
    HostModePort(Port),
    /// The node runs fewer than this many tasks of the service.
    MaxPerNode(u64),
    /// The node can mount this cluster volume.
    ClusterVolume(String),
}

impl fmt::Display for PlacementCondition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Available => f.write_str("active"),
            Self::Resource(kind @ ResourceKind::Memory, amount) => write!(f, "{} memory", kind.quantity(*amount)),
            Self::Resource(kind, amount) => f.write_str(&kind.describe(*amount)),
            Self::Plugin((kind, name)) => write!(f, "{} plugin {name}", kind.to_lowercase()),
            Self::Constraint(text) => {
                let short = text.strip_prefix("node.labels.").or_else(|| text.strip_prefix("node."));
                f.write_str(short.unwrap_or(text))
            }
            Self::Platform(listed) => f.write_str(&listed.join(", ")),
            Self::HostModePort(port) => write!(f, "port {port}"),
            Self::MaxPerNode(most) => write!(f, "max {most} per node"),
            Self::ClusterVolume(name) => write!(f, "volume {name}"),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum ConditionState {
    Met,
    Refused,
    Unknown,
}

impl ConditionState {
    pub fn label(self) -> &'static str {
        self.into()
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeConditionCheck {
    pub state: ConditionState,
    /// The node's situation in a few words, such as `2.8 GiB short` or `drained`.
    pub detail: String,
    /// The missing amount of a resource: billionths of a CPU, bytes of memory, or units of a generic resource.
    pub short: Option<u64>,
}

/// Lists the placement conditions of a service, leaving out any that every node trivially meets.
pub(super) fn of(service: &Service, judged: &[JudgedNode<'_>]) -> Vec<PlacementCondition> {
    let needs = &service.needs;
    let refusals = || judged.iter().flat_map(|judged| &judged.refusals);
    let is_short =
        |kind: &ResourceKind| judged.iter().flat_map(JudgedNode::shortages).any(|shortage| shortage.kind == *kind);
    let mut found = vec![PlacementCondition::Available];
    let resources = needs.reserved.each().filter(|(kind, amount)| *amount > 0 || is_short(kind));
    found.extend(resources.map(|(kind, amount)| PlacementCondition::Resource(kind, amount)));
    let is_missing = |plugin: &&EnginePlugin| {
        refusals().any(|refusal| matches!(refusal, SchedulerRefusal::Plugin(missing) if missing == *plugin))
    };
    found.extend(needs.plugins.iter().filter(is_missing).cloned().map(PlacementCondition::Plugin));
    found.extend(service.constraints_in_force().map(|text| PlacementCondition::Constraint(text.into_owned())));
    let platforms = admitted_platforms(&service.editable_fields);
    found.extend((!platforms.is_empty()).then_some(PlacementCondition::Platform(platforms)));
    found.extend(needs.ports.iter().cloned().map(PlacementCondition::HostModePort));
    found.extend((needs.max_per_node > 0).then_some(PlacementCondition::MaxPerNode(needs.max_per_node)));
    found.extend(needs.cluster_volumes.iter().cloned().map(PlacementCondition::ClusterVolume));
    found
}

impl PlacementCondition {
    pub(super) fn check(&self, input: &PlacementInput<'_>, judged: &JudgedNode<'_>) -> NodeConditionCheck {
        let JudgedNode { node, refusals, .. } = judged;
        let result = |is_refused: bool, detail: String| NodeConditionCheck {
            state: if is_refused { ConditionState::Refused } else { ConditionState::Met },
            detail,
            short: None,
        };
        let unknown =
            |detail: &str| NodeConditionCheck { state: ConditionState::Unknown, ..result(false, detail.into()) };
        match self {
            Self::Available => result(refusals.contains(&SchedulerRefusal::Unavailable), node.standing().to_owned()),
            Self::Resource(kind, _) => {
                let short = judged.shortages().find(|shortage| shortage.kind == *kind);
                match (short, input.loads.free(node)) {
                    (Some(short), _) => NodeConditionCheck {
                        short: Some(short.by),
                        ..result(true, format!("{} short", kind.quantity(short.by)))
                    },
                    (None, Some(free)) => result(false, format!("{} free", kind.quantity(free.of(kind)))),
                    (None, None) => unknown("not reported"),
                }
            }
            Self::Plugin(plugin) if refusals.contains(&SchedulerRefusal::Plugin(plugin.clone())) => {
                result(true, "missing".to_owned())
            }
            Self::Plugin((kind, _)) => {
                let is_listed = node.offer.plugins.iter().flatten().any(|(own, _)| own == kind);
                if is_listed { result(false, "installed".to_owned()) } else { unknown("not reported") }
            }
            Self::Constraint(text) => {
                let has = match compared_value(node, text) {
                    None => "unknown key",
                    Some("") => "not set",
                    Some(value) => value,
                };
                result(refusals.contains(&SchedulerRefusal::Constraint(text.clone())), has.to_owned())
            }
            Self::Platform(_) => result(refusals.contains(&SchedulerRefusal::Platform), node.platform.to_string()),
            Self::HostModePort(port) => {
                let is_refused = refusals.contains(&SchedulerRefusal::HostModePort(port.clone()));
                let by = input.loads.publishers(node, port).find_map(|id| input.world.services.get(id));
                let by = by.filter(|_| is_refused).map(|by| format!("used by {}", by.name));
                result(is_refused, by.unwrap_or_else(|| "free".to_owned()))
            }
            Self::MaxPerNode(most) => {
                let has = input.loads.present(node, input.service, OwnTasks::Stay);
                result(refusals.contains(&SchedulerRefusal::MaxPerNode(*most)), format!("has {has}"))
            }
            Self::ClusterVolume(_) => unknown("not known"),
        }
    }
}
