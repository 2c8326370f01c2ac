//! Judges what the helper of a connection test has found.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use schemars::JsonSchema;
use serde::Serialize;

use super::{Call, ConnectionTest};
use crate::diagnosis::NextStep;
use crate::diagnosis::calls::listed;
use crate::diagnosis::remedy::{advice, step};
use crate::swarm::NodeId;
use crate::text::command::Command;
use crate::text::{clean, grouped, join_names};
use crate::world::World;

/// What became of one connection. The helper prints these words.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, strum::EnumString, strum::Display, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum CallResult {
    Ok,
    /// Small packets arrive, and a packet of the network's full size does not.
    DropsLarge,
    /// The task accepts the connection, and neither answers a request nor closes the connection.
    NoAnswer,
    Refused,
    Timeout,
    /// The task works, but Docker's DNS does not know its service.
    NoName,
}

/// One connection from a node to a task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attempt {
    /// The index of the call in [`ConnectionTest::calls`].
    pub call: usize,
    pub from: NodeId,
    pub task: String,
    pub to: NodeId,
    pub result: CallResult,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConnectionReadings {
    pub attempts: Vec<Attempt>,
    /// The addresses on which tasks listen, for the tasks that refused a connection and could be asked.
    pub listening: BTreeMap<String, Vec<SocketAddr>>,
    /// The nodes on which the helper did not work, each with the reason.
    pub unanswered: BTreeMap<NodeId, String>,
}

/// The result of a connection test.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ConnectionReport {
    /// The host names of the nodes from which the calls were tried.
    pub nodes: Vec<String>,
    pub calls: Vec<CallRow>,
    pub faults: Vec<CallFault>,
    /// What was not tested, and why.
    pub untested: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct CallRow {
    /// The calling service; `None` if no caller is known.
    pub from: Option<String>,
    pub to: String,
    pub port: u16,
    /// For each of [`ConnectionReport::nodes`], the result for each task of the called service.
    pub results: Vec<Vec<CallResult>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct CallFault {
    pub text: String,
    pub next: NextStep,
}

impl CallFault {
    fn new(text: impl AsRef<str>, next: NextStep) -> Self {
        Self { text: clean(text.as_ref()), next }
    }
}

impl ConnectionReport {
    pub fn of(world: &World, test: &ConnectionTest, readings: &ConnectionReadings) -> Self {
        let mut nodes: Vec<_> = test.nodes.iter().filter(|id| !readings.unanswered.contains_key(*id)).collect();
        nodes.sort_by_key(|id| host(world, id));
        let mut report = Self {
            nodes: nodes.iter().map(|id| host(world, id).to_owned()).collect(),
            faults: test.impossible.clone(),
            untested: test.untested.clone(),
            calls: Vec::new(),
        };
        let unanswered = readings.unanswered.iter().map(|(id, why)| (why, host(world, id)));
        report
            .untested
            .extend(grouped(unanswered).into_iter().map(|(why, on)| format!("from {}: {why}", join_names(&on, 3))));

        let mut used = Vec::new();
        for (at, call) in test.calls.iter().enumerate() {
            let own: Vec<_> = readings.attempts.iter().filter(|attempt| attempt.call == at).collect();
            if own.is_empty() {
                continue;
            }
            if is_unused_port(test, call, &own, readings) {
                report
                    .untested
                    .push(format!("{} refuses port {}, which only its image names", call.server_name, call.port));
                continue;
            }
            let of_node = |id: &&NodeId| {
                own.iter().filter(|attempt| attempt.from == **id).map(|attempt| attempt.result).collect()
            };
            let (from, to) = (call.client.clone(), call.server_name.clone());
            report.calls.push(CallRow { from, to, port: call.port, results: nodes.iter().map(of_node).collect() });
            report.faults.extend(task_faults(world, call, &own, readings));
            used.extend(own);
        }
        report.faults.extend(link_faults(world, test, &used));
        let mut seen = BTreeSet::new();
        report.untested.retain(|gap| seen.insert(gap.clone()));
        report.faults.retain(|fault| seen.insert(fault.text.clone()));
        report
    }
}

/// True if a service refuses a port that it is probably not meant to use, as a worker does that shares its image with a
/// web server.
fn is_unused_port(test: &ConnectionTest, call: &Call, own: &[&Attempt], readings: &ConnectionReadings) -> bool {
    let is_refused = |attempt: &Attempt| attempt.result == CallResult::Refused;
    let mut of_server = readings.attempts.iter().filter(|other| test.calls[other.call].server == call.server);
    let mut listening = own.iter().filter_map(|attempt| readings.listening.get(&attempt.task)).flatten();
    let is_meant_to_answer = listening.any(|address| address.port() == call.port || call.client.is_some());
    call.is_guess && own.iter().all(|attempt| is_refused(attempt)) && !(is_meant_to_answer && of_server.all(is_refused))
}

fn host<'a>(world: &'a World, id: &'a NodeId) -> &'a str {
    world.nodes.get(id).map_or(id, |node| &node.hostname)
}

/// Reports the tasks of one call that refuse connections, or never answer.
fn task_faults(world: &World, call: &Call, attempts: &[&Attempt], readings: &ConnectionReadings) -> Vec<CallFault> {
    let (server, port) = (&call.server_name, call.port);
    let by_task = grouped(attempts.iter().map(|attempt| (attempt.task.as_str(), *attempt)));
    let restart = || step(format!("restart {server}"), Command::Redeploy(server.clone(), Vec::new()));
    let has = |own: &[&Attempt], result| own.iter().any(|attempt| attempt.result == result);
    let refuses_all = by_task.iter().all(|(_, own)| !has(own, CallResult::Ok));
    let mut faults = Vec::new();
    for (id, own) in &by_task {
        let slot = world.tasks(&call.server).iter().find(|task| task.id == *id).and_then(|task| task.slot);
        let task = format!("{server}{} on {}", slot.map_or_default(|slot| format!(".{slot}")), host(world, &own[0].to));
        if has(own, CallResult::Refused) && refuses_all {
            let listening = by_task.iter().find_map(|(id, _)| readings.listening.get(*id));
            faults.push(refusal(call, listening));
        } else if has(own, CallResult::Refused) {
            faults.push(CallFault::new(format!("{task} refuses connections to port {port}"), restart()));
        } else if has(own, CallResult::NoAnswer) && !has(own, CallResult::Ok) {
            let text = format!("{task} accepts connections to port {port}, but does not answer");
            // A program that only receives, such as a log collector, never answers. Then none of its tasks does.
            let next = if refuses_all {
                step(
                    format!("unless {server} only receives, it is hung; restart it"),
                    Command::Redeploy(server.clone(), Vec::new()),
                )
            } else {
                restart()
            };
            faults.push(CallFault::new(text, next));
        } else if own.iter().any(|attempt| attempt.result == CallResult::Timeout && attempt.from == attempt.to) {
            faults.push(CallFault::new(format!("{task} accepts no connection, even from its own node"), restart()));
        }
    }
    faults
}

/// Explains why all tasks of a service refuse a port.
fn refusal(call: &Call, listening: Option<&Vec<SocketAddr>>) -> CallFault {
    let (server, port) = (&call.server_name, call.port);
    let bind = || advice(format!("let {server} listen on 0.0.0.0:{port}"));
    let list = |ports: BTreeSet<u16>| join_names(&ports.iter().map(u16::to_string).collect::<Vec<_>>(), 4);
    let other_port = |ports: &str| advice(format!("call port {ports} of {server} instead, or let it listen on {port}"));
    match listening {
        Some(all) if let Some(own) = all.iter().find(|address| address.port() == port) => {
            CallFault::new(format!("{server} listens only on {own}, which other containers cannot reach"), bind())
        }
        Some(all) if !all.is_empty() => {
            let ports = list(all.iter().map(SocketAddr::port).collect());
            CallFault::new(format!("{server} listens on port {ports}, and not on {port}"), other_port(&ports))
        }
        Some(_) => {
            let next = step("read its log", Command::Logs(server.clone()));
            CallFault::new(format!("{server} listens on no port at all"), next)
        }
        None if !call.offered.is_empty() && !call.offered.contains(&port) => {
            let ports = list(call.offered.clone());
            CallFault::new(format!("{server} refuses port {port}, and offers {ports}"), other_port(&ports))
        }
        None => {
            let text = format!("{server} refuses port {port}: it listens on another port, or only on 127.0.0.1");
            CallFault::new(
                text,
                advice(format!(
                    "let {server} listen on 0.0.0.0:{port}; with `node_host` set, this test shows where it listens"
                )),
            )
        }
    }
}

/// Reports the nodes between which a network does not work, and those on which names do not resolve.
fn link_faults(world: &World, test: &ConnectionTest, attempts: &[&Attempt]) -> Vec<CallFault> {
    let is_dead = |task: &str| {
        attempts.iter().any(|own| own.task == task && own.from == own.to && own.result == CallResult::Timeout)
    };
    let mut faults = Vec::new();
    for result in [CallResult::Timeout, CallResult::DropsLarge] {
        let failed: Vec<_> = attempts.iter().filter(|own| own.result == result && !is_dead(&own.task)).collect();
        let link = |own: &Attempt| BTreeSet::from([host(world, &own.from).to_owned(), host(world, &own.to).to_owned()]);
        let links: BTreeSet<_> = failed.iter().map(|own| link(own)).collect();
        let Some(first) = links.first() else { continue };
        let common = first.iter().find(|node| links.len() > 1 && links.iter().all(|link| link.contains(*node)));
        let pairs: Vec<_> = links.iter().map(|link| Vec::from_iter(link.iter().cloned()).join(" and ")).collect();
        let between = common.map_or_else(|| join_names(&pairs, 3), |node| format!("{node} and the other nodes"));
        let networks = failed.iter().map(|own| test.calls[own.call].network.as_str());
        let over = listed(&networks.map(|id| world.network_name(id).flatten().unwrap_or(id)).collect());
        faults.push(if result == CallResult::Timeout {
            let next = advice("check that these nodes let UDP 4789 and TCP and UDP 7946 through, in both directions");
            CallFault::new(format!("nothing gets through between {between} over {over}"), next)
        } else {
            let next = advice(
                "compare the MTU between these nodes with the network's, which needs 50 bytes more; a network gets a smaller \
                 one with the option `com.docker.network.driver.mtu`",
            );
            CallFault::new(format!("large packets are lost between {between} over {over}"), next)
        });
    }
    let nameless = attempts.iter().filter(|own| own.result == CallResult::NoName);
    for (server, on) in grouped(nameless.map(|own| (&test.calls[own.call].server_name, host(world, &own.from)))) {
        let on = clean(&listed(&on.into_iter().collect()));
        let next = advice(format!(
            "names can take a minute to spread, so test again; if it stays, check that {on} lets TCP and UDP 7946 through"
        ));
        faults.push(CallFault::new(format!("the name {server} does not resolve on {on}"), next));
    }
    faults
}
