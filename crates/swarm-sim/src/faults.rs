//! Injects failures into the simulation, either immediately or at a later simulated time.
//!
//! A fault comes from a scenario file or from `POST /sim/fault`. [`Fault`] lists the kinds, [`plan_fault`] applies or
//! schedules a fault, and [`Faults`] holds the active faults, which the servers check.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::world::model::NodeDefect;
use super::world::time::{Nanos, SECOND};
use super::world::{ApiError, DelayedWrite, World, edit_service};

/// An instruction to start or end a simulated failure.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case", rename_all_fields = "snake_case")]
pub enum Fault {
    /// The daemon is down: open connections break and new ones are refused.
    DaemonGone,
    /// Ends `DaemonGone`: the daemon accepts connections again.
    DaemonBack,
    /// The engine stalls in the middle of the response body for matching request paths.
    Stall {
        /// The text that a request path must contain to be affected. An empty string ends the fault.
        path: String,
    },
    /// The engine delays every response.
    SlowAnswers {
        /// The delay of each response, in simulated seconds. 0 ends the fault.
        seconds: f64,
    },
    QuorumLost,
    QuorumBack,
    /// Write requests hang and then fail with status 500, while reads still work.
    WritesHang {
        /// How long a write hangs, in simulated seconds.
        #[serde(default = "twenty")]
        seconds: f64,
        /// If set, the failed write is still applied this many seconds after the failure.
        applied_after: Option<f64>,
        /// The number of writes that fail. `None` means all writes.
        count: Option<u32>,
    },
    /// Ends `WritesHang`.
    WritesFine,
    /// The engine closes all open event streams.
    EventsCut,
    /// Event streams stay open but send nothing.
    EventsSilent,
    /// Ends `EventsSilent`.
    EventsFine,
    /// A registry starts to misbehave, or recovers if `how` is `fine`.
    Registry {
        /// The registry, as `host[:port]`.
        host: String,
        how: Misbehaviour,
        /// The delay of each response in seconds, if `how` is `slow`. 0 selects the default of two seconds.
        #[serde(default)]
        seconds: f64,
    },
    /// The engines cannot resolve a registry's host name. Each lookup lasts until the DNS timeout, and on older engines
    /// also blocks other lookups.
    Unresolvable {
        /// The registry, as `host[:port]`.
        host: String,
    },
    /// A node fails, recovers or changes its availability, depending on `to`:
    ///
    /// - `down` cuts the network link, `frozen` makes the engine hang, and `up` ends both.
    /// - `active`, `pause` and `drain` set the availability.
    /// - `crashing` makes the node's tasks crash, and `isolated` cuts the tasks off from other services.
    /// - `full` and `no-network` reject new tasks for lack of disk space or of a network.
    /// - `repaired` ends `crashing`, `isolated`, `full` and `no-network`.
    Node {
        /// Name or id of the node.
        name: String,
        /// One of `down`, `frozen`, `up`, `active`, `pause`, `drain`, `crashing`, `full`, `no-network`, `isolated`, `repaired`.
        to: String,
    },
    Elect {
        /// Name or id of the new leader.
        node: String,
    },
    /// Another tool changes a service.
    Meddle {
        /// Name or id of the service.
        service: String,
        /// The service's new image. `None` leaves the image unchanged.
        image: Option<String>,
        /// A label to set on the service, as `key=value`.
        label: Option<String>,
        /// Lets this many updates of the service pass, and makes the change right before the next update. `None` makes
        /// the change immediately.
        before_write: Option<u32>,
    },
    /// The engine responds as a worker, and refuses requests that need a manager.
    Worker,
    /// The engine is not in a swarm.
    Inactive,
    /// The engine reports that the swarm is locked and needs `docker swarm unlock`.
    Locked,
    /// The engine is a manager of an unlocked swarm again.
    Manager,
}

fn twenty() -> f64 {
    20.0
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Misbehaviour {
    Fine,
    /// Connections are refused.
    Down,
    /// The registry delays every response.
    Slow,
    /// Requests are accepted and never answered.
    Hang,
    /// Every request gets status 429 with a `Retry-After` header.
    Limited,
    /// Every request gets status 500.
    Broken,
    /// The connection breaks in the middle of each response body.
    Cut,
    /// Every request gets status 403.
    Denied,
}

/// A fault, and the delay before the fault takes effect.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PlannedFault {
    /// The delay in simulated seconds. 0 applies the fault immediately.
    #[serde(default)]
    pub after: f64,
    #[serde(flatten)]
    pub fault: Fault,
}

/// The swarm membership that a fault makes the engine report in place of the real membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SwarmMembership {
    Worker,
    Inactive,
    /// The engine is a manager, but reports that the swarm needs `docker swarm unlock`.
    Locked,
}

/// The settings of an active `writes-hang` fault.
#[derive(Clone, Copy, Debug)]
pub struct WriteFault {
    /// The time that a write hangs before it fails.
    pub hang: Nanos,
    /// If set, the failed write is still applied this long after the failure.
    pub applied_after: Option<Nanos>,
    left: Option<u32>,
}

/// The currently active faults, which the simulated servers check on each request.
#[derive(Clone, Debug, Default)]
pub struct Faults {
    /// True while the daemon is down.
    pub gone: bool,
    /// Responses stall halfway if the request path contains this text. Empty if no responses stall.
    pub stall: String,
    /// The delay that is added to each response of the engine.
    pub answer_delay: Nanos,
    /// True while the managers have no quorum.
    pub quorum_lost: bool,
    writes: Option<WriteFault>,
    /// True while event streams send nothing.
    pub silent: bool,
    /// The number of `events-cut` faults so far. An open event stream ends when this number changes.
    pub cuts: u64,
    /// The misbehaving registries by host, each with the response delay that applies if the registry is slow.
    pub registries: BTreeMap<String, (Misbehaviour, Nanos)>,
    /// When the pending DNS lookup of an unresolvable registry times out. On older engines, all other lookups wait
    /// until then.
    pub blocked_until: Nanos,
    /// The swarm membership that a fault forces on the engine. `None` if no such fault is active.
    pub part: Option<SwarmMembership>,
    meddlers: Vec<(u32, Fault)>,
}

/// Converts seconds to nanoseconds. Returns 0 for a negative or out-of-range value.
pub fn nanos(seconds: f64) -> Nanos {
    std::time::Duration::try_from_secs_f64(seconds).map_or(0, |span| Nanos::try_from(span.as_nanos()).unwrap_or(0))
}

impl Faults {
    /// Counts an incoming write against the `writes-hang` fault. Returns how the write fails, or `None` if the write
    /// succeeds.
    pub fn write(&mut self) -> Option<WriteFault> {
        let writes = self.writes?;
        match &mut self.writes {
            Some(WriteFault { left: Some(left), .. }) if *left > 1 => *left -= 1,
            Some(WriteFault { left: Some(_), .. }) => self.writes = None,
            _ => {}
        }
        Some(writes)
    }

    /// Applies the `meddle` faults that are due. Call this right before each update of `service`.
    pub fn meddle(&mut self, world: &mut World, service: &str) {
        let mut due = Vec::new();
        self.meddlers.retain_mut(|(left, fault)| {
            let Fault::Meddle { service: meant, .. } = fault else { return false };
            let same = world.find_service(meant).ok().map(|found| &found.id)
                == world.find_service(service).ok().map(|found| &found.id);
            if same && *left == 0 {
                due.push(fault.clone());
                return false;
            }
            *left -= u32::from(same);
            true
        });
        for fault in due {
            let _ = apply(world, self, fault);
        }
    }
}

/// Schedules a fault, or applies the fault immediately if no delay is set.
///
/// # Errors
/// Returns the engine's error if the fault names an object that does not exist.
pub fn plan_fault(world: &mut World, faults: &mut Faults, planned: PlannedFault) -> Result<(), ApiError> {
    if planned.after > 0.0 {
        let text = serde_json::to_string(&planned.fault).unwrap_or_default();
        world.later(nanos(planned.after), text);
        return Ok(());
    }
    apply(world, faults, planned.fault)
}

/// Applies the scheduled faults and the delayed writes whose time has come.
pub fn carry_out_due(world: &mut World, faults: &mut Faults) {
    for text in world.take_due() {
        if let Ok(fault) = serde_json::from_str(&text) {
            let _ = apply(world, faults, fault);
        } else if let Ok(write) = serde_json::from_str::<DelayedWrite>(&text) {
            let _ = write.carry_out(world);
        }
    }
}

fn apply(world: &mut World, faults: &mut Faults, fault: Fault) -> Result<(), ApiError> {
    match fault {
        Fault::DaemonGone => faults.gone = true,
        Fault::DaemonBack => faults.gone = false,
        Fault::Stall { path } => faults.stall = path,
        Fault::SlowAnswers { seconds } => faults.answer_delay = nanos(seconds),
        Fault::QuorumLost => faults.quorum_lost = true,
        Fault::QuorumBack => faults.quorum_lost = false,
        Fault::WritesHang { seconds, applied_after, count } => {
            let applied_after = applied_after.map(nanos);
            faults.writes = Some(WriteFault { hang: nanos(seconds), applied_after, left: count });
        }
        Fault::WritesFine => faults.writes = None,
        Fault::EventsCut => faults.cuts += 1,
        Fault::EventsSilent => faults.silent = true,
        Fault::EventsFine => faults.silent = false,
        Fault::Worker => faults.part = Some(SwarmMembership::Worker),
        Fault::Inactive => faults.part = Some(SwarmMembership::Inactive),
        Fault::Locked => faults.part = Some(SwarmMembership::Locked),
        Fault::Manager => faults.part = None,
        Fault::Registry { host, how, seconds } => registry(world, faults, host, how, seconds),
        Fault::Unresolvable { host } => {
            let name = host.split(':').next().unwrap_or_default();
            let why = format!(
                "dial tcp: lookup {name} on 10.255.255.53:53: read udp 10.77.0.11:36613->10.255.255.53:53: i/o timeout"
            );
            world.unreachable.insert(host, why);
        }
        Fault::Node { name, to } => set_node(world, &name, &to)?,
        Fault::Elect { node } => world.elect(&node)?,
        Fault::Meddle { before_write: Some(left), service, image, label } => {
            faults.meddlers.push((left, Fault::Meddle { service, image, label, before_write: None }));
        }
        Fault::Meddle { service, image, label, before_write: None } => {
            edit_service(world, &service, image.as_deref(), label.as_deref())?;
        }
    }
    world.touch();
    Ok(())
}

fn registry(world: &mut World, faults: &mut Faults, host: String, how: Misbehaviour, seconds: f64) {
    world.unreachable.remove(&host);
    let why = match how {
        Misbehaviour::Fine => {
            faults.registries.remove(&host);
            return;
        }
        Misbehaviour::Down => Some(format!("dial tcp {host}: connect: connection refused")),
        Misbehaviour::Limited => Some("toomanyrequests: too many requests".to_owned()),
        Misbehaviour::Broken | Misbehaviour::Cut => {
            Some("received unexpected HTTP status: 500 Internal Server Error".to_owned())
        }
        Misbehaviour::Denied => Some("denied: requested access to the resource is denied".to_owned()),
        Misbehaviour::Slow | Misbehaviour::Hang => None,
    };
    world.unreachable.extend(why.map(|why| (host.clone(), why)));
    let span = if seconds > 0.0 { nanos(seconds) } else { 2 * SECOND };
    faults.registries.insert(host, (how, span));
}

/// Changes a node's link, availability or defect. `to` takes the same values as in [`Fault::Node`].
pub(crate) fn set_node(world: &mut World, name: &str, to: &str) -> Result<(), ApiError> {
    match to {
        "down" => world.set_link(name, false),
        "frozen" => world.freeze(name, true),
        "up" => world.freeze(name, false),
        "crashing" => world.set_defect(name, Some(NodeDefect::Crashing)),
        "full" => world.set_defect(name, Some(NodeDefect::DiskFull)),
        "no-network" => world.set_defect(name, Some(NodeDefect::NoNetwork)),
        "isolated" => world.set_defect(name, Some(NodeDefect::Isolated)),
        "repaired" => world.set_defect(name, None),
        _ => {
            let node = world.find_node(name)?;
            let (version, id) = (node.index, node.id.to_string());
            let spec = serde_json::json!({ "Role": node.role, "Labels": node.labels, "Availability": to });
            world.update_node(&id, version, &spec)
        }
    }
}
