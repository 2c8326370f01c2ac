//! The client for Patroni's REST API. Start at [`Patroni::survey`].
//!
//! The API is often not published, so the client tries these routes, cheapest first:
//!
//! 1. A published port.
//! 2. `docker exec` in a member that runs on the current node.
//! 3. A helper job in the network of any member.
//! 4. The members' logs, which reveal only their roles.
//!
//! The exec and the job run `helper.py`, because Python is the only tool that every Patroni image has.
//! For a switchover, the script reads the password of the API inside the container.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use pinnace_core::swarm::databases::Effort;
use pinnace_core::swarm::databases::patroni::{
    MemberEvidence, MemberService, PatroniLogLine, PatroniReply, ServerStarts, Survey, SurveySource, survey,
};
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::{Node, NodeState, nodes_by_id};
use pinnace_core::text::sanitize::clean;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::docker::{
    CertificatePaths, Container, Docker, DockerError, HelperCommand, LogRange, LogTarget, PortClient, base_url,
};

const HELPER: &str = include_str!("helper.py");
/// The timeout for a request to a published port, and for reading a log.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// How many lines to read from each task's log. Patroni writes a line every ten seconds, mixed with PostgreSQL's
/// output.
const TAIL: u32 = 200;
/// How long a switchover request stays valid. A helper script that starts later refuses to perform the switchover.
const EXPIRY: Duration = Duration::from_secs(45);
/// The environment variables that may hold a member's REST API credentials.
const LOGIN: [&str; 2] = ["PATRONI_RESTAPI_USERNAME", "PATRONI_RESTAPI_PASSWORD"];

/// The name to use if the Patroni client has to start a helper job, and the id of the change that owns the job.
pub(crate) struct JobName {
    pub name: String,
    pub change: String,
}

/// Queries and controls the Patroni members that run as the given Docker services.
pub(crate) struct Patroni<'a> {
    pub docker: &'a Docker,
    pub services: &'a [MemberService],
    pub job: JobName,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Switchover {
    /// The HTTP status from Patroni, or 0 if the request was not sent or not answered.
    pub status: u16,
    pub text: String,
}

/// The Patroni members that have a container on a node that is not down.
struct Live<'a> {
    members: Vec<(&'a MemberService, Container)>,
    nodes: BTreeMap<NodeId, Node>,
}

type Replies = BTreeMap<ServiceId, PatroniReply>;

impl Live<'_> {
    fn node_address(&self, container: &Container) -> Option<&str> {
        self.nodes.get(&container.node).map(|node| node.address.as_str())
    }

    /// Returns the URLs of a member's REST API inside its Docker networks. With host networking, uses the node's
    /// address.
    fn urls(&self, (service, container): &(&MemberService, Container)) -> Vec<String> {
        let own = container.addresses.iter().map(|(_, address)| address.as_str());
        let hosts = own.chain(self.node_address(container).filter(|_| container.addresses.is_empty()));
        hosts.map(|host| base_url(service.access.tls, host, service.access.port)).collect()
    }

    /// Groups the members that share a network, and so can reach each other.
    fn by_network(&self) -> Vec<Vec<&(&MemberService, Container)>> {
        let meet = |container: &Container, other: &Container| {
            let is_shared = |(network, _): &(String, String)| other.addresses.iter().any(|(known, _)| known == network);
            container.addresses.iter().any(is_shared) || (container.addresses.is_empty() && other.addresses.is_empty())
        };
        let mut groups: Vec<Vec<&(&MemberService, Container)>> = Vec::new();
        for member in &self.members {
            match groups.iter_mut().find(|group| meet(&group[0].1, &member.1)) {
                Some(group) => group.push(member),
                None => groups.push(vec![member]),
            }
        }
        groups
    }
}

impl<'a> Patroni<'a> {
    async fn live(&self) -> Result<Live<'a>, DockerError> {
        let ids: Vec<ServiceId> = self.services.iter().map(|service| service.id.clone()).collect();
        let (containers, nodes) = tokio::try_join!(self.docker.containers(&ids), self.docker.nodes())?;
        let nodes = nodes_by_id(nodes);
        let member = |container: Container| {
            nodes.get(&container.node).filter(|node| node.state != NodeState::Down)?;
            Some((self.services.iter().find(|service| service.id == container.service)?, container))
        };
        Ok(Live { members: containers.into_iter().filter_map(member).collect(), nodes })
    }

    /// Collects the state of all members, using only the routes that `effort` allows.
    ///
    /// # Errors
    /// Fails if the swarm's containers or nodes cannot be listed.
    pub(crate) async fn survey(&self, effort: Effort) -> Result<Survey, DockerError> {
        let (live, at) = (self.live().await?, self.docker.clock().now());
        let (mut replies, is_complete) = self.at_ports(&live).await;
        let mut seen: Vec<MemberEvidence> = self.services.iter().map(|service| seen(service, &live)).collect();
        let (mut source, mut silence) = (SurveySource::Port, None);
        if !is_complete && effort > Effort::Watch && !self.docker.is_read_only() {
            if !seen.iter().any(MemberEvidence::runs_patroni) {
                self.read_logs(&mut seen, |_| true).await;
            }
            if !replies.is_empty() || seen.iter().any(MemberEvidence::runs_patroni) {
                match self.by_helper(&live, effort).await {
                    Ok(Some(found)) => (replies, source) = found,
                    Ok(None) => {}
                    Err(why) => silence = replies.is_empty().then_some(why),
                }
            }
        }
        source = if replies.is_empty() { SurveySource::Log } else { source };
        for member in &mut seen {
            member.reply = replies.remove(&member.service.id);
        }
        let leading = seen.iter().filter(|seen| seen.reply.as_ref().is_some_and(PatroniReply::is_primary));
        let with_primary: BTreeSet<Option<String>> = leading.map(|seen| seen.service.db_node.clone()).collect();
        self.read_logs(&mut seen, |seen| {
            let has_primary = with_primary.contains(&seen.service.db_node);
            seen.log.is_empty() && (!has_primary || (seen.reply.is_none() && !seen.service.is_certain))
        })
        .await;
        Ok(survey(&seen, source, silence, at))
    }

    /// Queries the members through their published ports. Returns the replies, and true if every running service that
    /// is known to be a member has answered.
    async fn at_ports(&self, live: &Live<'_>) -> (Replies, bool) {
        let url = |(service, container): &(&MemberService, Container)| {
            let port = service.published.filter(|_| self.docker.shares_network())?;
            Some((service.id.clone(), base_url(service.access.tls, live.node_address(container)?, port)))
        };
        let urls: BTreeMap<ServiceId, String> = live.members.iter().filter_map(url).collect();
        // Members are reached at their node's address, which no certificate lists. Skipping verification is safe
        // because nothing secret is sent.
        let tls = CertificatePaths { skip_verify: true, ..CertificatePaths::default() };
        let Ok(client) = self.docker.port_client(Some(&tls)) else { return (Replies::new(), false) };
        let ask = async |id: &ServiceId| {
            let reply = PatroniReply { patroni: get(&client, &urls[id], "patroni").await, ..PatroniReply::default() };
            reply.scope().is_some().then(|| (id.clone(), reply))
        };
        let mut replies: Vec<(ServiceId, PatroniReply)> =
            join_all(urls.keys().map(ask)).await.into_iter().flatten().collect();
        replies.sort_by_key(|(_, reply)| !reply.is_primary());
        let mut scopes = BTreeSet::new();
        for (id, reply) in &mut replies {
            if scopes.insert(reply.scope().map(str::to_owned)) {
                let part = |path| get(&client, &urls[&*id], path);
                (reply.cluster, reply.config, reply.history) =
                    tokio::join!(part("cluster"), part("config"), part("history"));
            }
        }
        let replies: Replies = replies.into_iter().collect();
        let mut certain = live.members.iter().filter(|(service, _)| service.is_certain);
        let is_complete = !replies.is_empty() && certain.all(|(service, _)| replies.contains_key(&service.id));
        (replies, is_complete)
    }

    /// Queries the members by running the helper script inside each of their networks. Returns `None` if `effort` does
    /// not allow this, and an error if no member answers.
    async fn by_helper(&self, live: &Live<'_>, effort: Effort) -> Result<Option<(Replies, SurveySource)>, String> {
        let (mut replies, mut source, mut why) = (Replies::new(), SurveySource::Exec, None);
        for group in live.by_network() {
            let members: Vec<Value> =
                group.iter().map(|member| json!({ "id": member.0.id, "urls": live.urls(member) })).collect();
            let Some((answer, by)) = self.run(live, &group, json!({ "members": members }), None, effort).await? else {
                return Ok(None);
            };
            source = if by == SurveySource::Job { by } else { source };
            for (id, answer) in answer["replies"].as_object().into_iter().flatten() {
                match PatroniReply::deserialize(answer).ok().filter(|reply| reply.scope().is_some()) {
                    Some(reply) => drop(replies.insert(id.as_str().into(), reply)),
                    None => {
                        why = Some(clean(
                            answer["error"].as_str().unwrap_or("a program other than Patroni answers on the port"),
                        ));
                    }
                }
            }
        }
        why.filter(|_| replies.is_empty()).map_or(Ok(Some((replies, source))), Err)
    }

    /// Runs the helper script near one of the members in `beside`: in the member's container if possible, and otherwise
    /// as a helper job. Returns the script's answer, or `None` if a job is needed but `effort` does not allow one.
    async fn run(
        &self,
        live: &Live<'_>,
        beside: &[&(&MemberService, Container)],
        mut order: Value,
        secret: Option<&String>,
        effort: Effort,
    ) -> Result<Option<(Value, SurveySource)>, String> {
        let is_switchover = order["leader"].is_object();
        let mut command = |host: &Container, file: Option<String>| {
            order["password_file"] = file.into();
            if is_switchover {
                let expires = self.docker.clock().now().after(EXPIRY);
                order["until"] = (self.docker.clock_offset_of(&host.node).to_swarm(expires).millis() / 1000).into();
            }
            ["python3", "-c", HELPER].map(str::to_owned).into_iter().chain([order.to_string()]).collect::<Vec<_>>()
        };
        let containers = || beside.iter().map(|(_, container)| container);
        let here = self.docker.info().await.map_err(|fault| fault.why())?.engine.node;
        let has_secret = |container: &&Container| secret.is_none_or(|name| container.secret_file(name).is_some());
        if let Some(local) = containers().filter(|container| container.node == here).find(has_secret) {
            let output =
                self.docker.exec(local, &command(local, secret.and_then(|name| local.secret_file(name)))).await;
            if let Ok(Ok(answer)) = output.as_deref().map(answer) {
                return Ok(Some((answer, SurveySource::Exec)));
            }
        }
        if effort < Effort::Ask {
            return Ok(None);
        }
        let host = containers().find(|container| live.nodes.get(&container.node).is_some_and(Node::takes_tasks));
        let host = host.ok_or("no member runs on the current node, or on a node that can run a helper service")?;
        let job = HelperCommand {
            name: self.job.name.clone(),
            change: self.job.change.clone(),
            command: command(host, secret.map(|name| format!("/run/secrets/{name}"))),
            secret: secret.cloned(),
            variables: if is_switchover { &LOGIN } else { &[] },
            ..HelperCommand::default()
        };
        let output = self.docker.run_job(host, job).await.map_err(|fault| fault.why())?;
        Ok(Some((answer(&output)?, SurveySource::Job)))
    }

    /// Requests a switchover from `leader` to `candidate`, each given as a service id and a Patroni member name.
    ///
    /// The helper script checks the candidate again first. If `is_failing` is true, the leader does not have to accept
    /// writes.
    pub(crate) async fn switch_over(
        &self,
        leader: &(ServiceId, String),
        candidate: &(ServiceId, String),
        is_failing: bool,
    ) -> Switchover {
        let asked = async {
            let live = self.live().await.map_err(|fault| fault.why())?;
            let is_leader = |member: &&(&MemberService, Container)| member.0.id == leader.0;
            let group = live.by_network().into_iter().find(|group| group.iter().any(is_leader)).unwrap_or_default();
            let named = |(id, name): &(ServiceId, String)| json!({ "name": name, "urls": group.iter().find(|member| member.0.id == *id).map_or_default(|member| live.urls(member)) });
            let access = &group.iter().copied().find(is_leader).ok_or("the primary's task has ended")?.0.access;
            let order = json!({
                "leader": named(leader), "candidate": named(candidate), "user": access.user, "failing": is_failing,
            });
            let (answer, _) = self
                .run(&live, &group, order, access.secret.as_ref(), Effort::Ask)
                .await?
                .ok_or("pinnace is not allowed to run a helper service")?;
            Switchover::deserialize(answer).map_err(|error| error.to_string())
        };
        let Switchover { status, text } = asked.await.unwrap_or_else(|text| Switchover { status: 0, text });
        Switchover { status, text: clean(&text) }
    }

    async fn read_logs(&self, seen: &mut [MemberEvidence], is_wanted: impl Fn(&MemberEvidence) -> bool) {
        let read = async |seen: &mut MemberEvidence| {
            let range = LogRange { tail: Some(TAIL), ..LogRange::default() };
            let turn = self.docker.log_turn(range).await;
            // The log stream never ends if a node is unresponsive.
            let _ = tokio::time::timeout(REQUEST_TIMEOUT, async {
                let mut log = self.docker.logs_in_turn(turn, LogTarget::Service(&seen.service.id), range).await.ok()?;
                while let Some(Ok(piece)) = log.next().await {
                    let text = String::from_utf8_lossy(&piece.text);
                    if piece.task == seen.task {
                        seen.starts.read(&text);
                    }
                    let line = |at| PatroniLogLine::read(&text, at, piece.task);
                    seen.log.extend(piece.at.and_then(line));
                }
                Some(())
            })
            .await;
        };
        let wanted: Vec<&mut MemberEvidence> = seen.iter_mut().filter(|seen| is_wanted(seen)).collect();
        join_all(wanted.into_iter().map(read)).await;
    }
}

fn seen(service: &MemberService, live: &Live<'_>) -> MemberEvidence {
    let container = live.members.iter().find(|(member, _)| member.id == service.id).map(|(_, container)| container);
    let hosts = |container: &Container| {
        let addresses = container.addresses.iter().map(|(_, address)| address.as_str());
        let all = addresses.chain([container.hostname.as_str()]).chain(live.node_address(container));
        all.filter(|host| !host.is_empty()).map(str::to_owned).collect()
    };
    MemberEvidence {
        service: service.clone(),
        task: container.map(|container| container.task.clone()),
        node: container.map(|container| container.node.clone()),
        hosts: container.map_or_default(hosts),
        reply: None,
        log: Vec::new(),
        starts: ServerStarts::default(),
    }
}

/// Returns the body of a GET response regardless of its status, or JSON null if the request fails.
async fn get(client: &PortClient, base: &str, path: &str) -> Value {
    client.call(&format!("{base}/{path}"), None, REQUEST_TIMEOUT).await.map_or_default(|(_, body)| body)
}

/// Extracts the helper script's JSON answer from its output. If there is no answer, the error quotes the last line of
/// output.
fn answer(output: &str) -> Result<Value, String> {
    let answer = output.lines().rev().find_map(|line| serde_json::from_str(line.strip_prefix("pinnace ")?).ok());
    let last = || output.lines().rfind(|line| !line.trim().is_empty()).unwrap_or("no output");
    answer.ok_or_else(|| format!("`python3` does not run in a member's image: {}", clean(last())))
}
