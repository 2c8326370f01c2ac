//! Simulates Patroni clusters: leader elections, replication, switchovers and the REST API.
//!
//! A service is a cluster member if it has the environment variable `PATRONI_SCOPE`, or if it is a pgEdge instance
//! whose command is `patroni`. The variables `SIM_NOFAILOVER`, `SIM_PRIORITY`, `SIM_NOSTREAM`, `SIM_DELAYED`,
//! `SIM_PORT` and `SIM_PASSWORD` stand in for the member's Patroni configuration.
//!
//! Like the real Patroni, the simulation can promote a replica that is not streaming, which loses rows.
//!
//! Start at [`Patroni`] for a cluster's state, and at `World::patroni_sees` for elections.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::World;
use super::images::Behaviour;
use super::model::{Id, Service, Task, TaskState};
use super::time::{MILLI, Nanos, SECOND};

/// How long a replica takes to start streaming after its task has started.
const CONNECTS: Nanos = 3 * SECOND;
/// How long a delayed replica (`SIM_DELAYED`) takes to start streaming, because the replica first replays its backlog.
const DELAY: Nanos = 300 * SECOND;
/// How long Patroni keeps listing a member that has stopped.
const TTL: Nanos = 30 * SECOND;
/// The duration of one iteration of Patroni's main loop.
const ROUND: Nanos = 10 * SECOND;

/// How a Patroni primary behaves after its PostgreSQL server has crashed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AfterCrash {
    /// The server alternates between being down and being read-only, switching on each iteration of Patroni's loop.
    #[default]
    Reads,
    StaysDown,
    /// The server accepts writes again immediately, but crashes every two seconds, so no replica can stream.
    Flaps,
}

/// The state of the PostgreSQL server on the member that holds Patroni's leader lock.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Server {
    Writes,
    /// The server restarted at the given time after a crash, and accepts writes.
    Restarted(Nanos),
    Reads,
    Down,
}

/// The state of a Patroni cluster. Each member is identified by the name of its service.
#[derive(Clone, Debug, Default)]
pub struct Patroni {
    pub leader: Option<String>,
    /// The number of times that the leadership has passed to a different member.
    pub leader_changes: u64,
    /// The number of leader changes that lost data, because the new leader lacked writes that had already been
    /// acknowledged.
    pub losses: u64,
    pub is_paused: bool,
    pub is_synchronous: bool,
    /// True while Patroni's distributed configuration store (DCS) is down and the cluster runs in failsafe mode.
    pub is_failsafe: bool,
    pub after_crash: AfterCrash,
    /// The replicas that fall behind, because they stream more slowly than the primary writes.
    pub lagging: BTreeSet<String>,
    /// How long the old primary rewinds its data after a switchover. A member that is stopped during the rewind never
    /// streams again.
    pub rewind_seconds: u64,
    /// The name and task id of the member that the last switchover demoted.
    demoted: Option<(String, Id)>,
    /// When the leader was promoted.
    promoted: Nanos,
    /// Every member that has ever run, with the time at which the member stopped. The time is `None` while the member
    /// is running.
    known: BTreeMap<String, Option<Nanos>>,
    /// The members that can never stream again.
    pub diverged: BTreeSet<String>,
    /// The name and task id of the most recent leader. Kept even while the cluster has no leader.
    led: Option<(String, Id)>,
}

fn variable<'a>(task: &'a Task, name: &str) -> Option<&'a str> {
    task.spec.container_list("Env").iter().find_map(|entry| entry.as_str()?.strip_prefix(name)?.strip_prefix('='))
}

/// Returns the Patroni scope of a pgEdge instance, as `DATABASE:NODE`. `None` if the task does not run Patroni for
/// pgEdge.
fn pgedge_scope(task: &Task) -> Option<String> {
    task.spec.container_list("Command").first()?.as_str().filter(|program| program.ends_with("patroni"))?;
    let labels = &task.spec.value["Labels"];
    Some(format!("{}:{}", labels["pgedge.database.id"].as_str()?, labels["pgedge.node.name"].as_str()?))
}

pub(super) fn scope(task: &Task) -> Option<Cow<'_, str>> {
    variable(task, "PATRONI_SCOPE").map(Cow::from).or_else(|| pgedge_scope(task).map(Cow::from))
}

/// Returns the JSON request that a command passes to pinnace's Patroni helper script, or `None` for any other command.
pub(super) fn order_in(command: &Value) -> Option<Value> {
    serde_json::from_str(command[3].as_str().filter(|_| command[0] == "python3")?).ok()
}

impl World {
    /// Returns the state of the Patroni cluster named `scope`, creating the cluster if necessary.
    pub fn patroni(&mut self, scope: &str) -> &mut Patroni {
        self.patroni.entry(scope.to_owned()).or_default()
    }

    /// Makes a running member the Patroni primary, without counting a leader change.
    pub fn appoint_primary(&mut self, service: &str) {
        let runs = |task: &&Task| task.spec.name == service && task.state == TaskState::Running && task.is_wanted();
        let Some((of, id)) =
            self.tasks.values().find(runs).and_then(|task| Some((scope(task)?.into_owned(), task.id.clone())))
        else {
            return;
        };
        let now = self.now;
        let cluster = self.patroni(&of);
        cluster.promoted = now;
        (cluster.leader, cluster.led) = (Some(service.to_owned()), Some((service.to_owned(), id)));
    }

    /// Returns the leader of the Patroni cluster that a service belongs to. `Some(None)` means that the cluster has no
    /// leader, and `None` that the service has never run Patroni.
    #[expect(clippy::option_option, reason = "a cluster may lack a leader")]
    pub(super) fn leader_beside(&self, service: &Service) -> Option<Option<&str>> {
        let of = self.tasks_of(&service.id).find_map(scope)?;
        Some(self.patroni.get(&*of)?.leader.as_deref())
    }

    /// Switches the Patroni leadership from `service` to a streaming replica. Returns false if the service is not the
    /// leader, or if no replica is streaming.
    pub(super) fn hand_over(&mut self, service: &Service) -> bool {
        let Some(of) = self.tasks_of(&service.id).find_map(scope).map(Cow::into_owned) else { return false };
        let mut cluster = self.patroni(&of).clone();
        let candidate = self.members(&of).into_iter().find(|task| self.streams(task, &cluster));
        let Some(candidate) = candidate.filter(|_| cluster.leader.as_ref() == Some(&service.spec.name)) else {
            return false;
        };
        cluster.promote(Some(candidate), true, self.now);
        self.patroni.insert(of, cluster);
        true
    }

    /// Returns the running tasks of the Patroni cluster whose scope is `of`, sorted by service name.
    fn members(&self, of: &str) -> Vec<&Task> {
        let runs =
            |task: &&Task| task.state == TaskState::Running && task.is_wanted() && scope(task).as_deref() == Some(of);
        let mut members: Vec<&Task> = self.tasks.values().filter(runs).collect();
        members.sort_by_key(|task| &task.spec.name);
        members
    }

    fn can_stream(&self, task: &Task, cluster: &Patroni) -> bool {
        self.now >= task.since + if variable(task, "SIM_DELAYED").is_some() { DELAY } else { CONNECTS }
            && variable(task, "SIM_NOSTREAM").is_none()
            && !matches!(self.behaviour(task), Behaviour::NoStream | Behaviour::NoServer)
            && cluster.rewinding(&task.id, self.now).is_none()
            && !cluster.diverged.contains(&task.spec.name)
    }

    fn streams(&self, task: &Task, cluster: &Patroni) -> bool {
        cluster.leader.as_ref().is_some_and(|leader| *leader != task.spec.name) && self.can_stream(task, cluster)
    }

    fn server(&self, members: &[&Task], cluster: &Patroni) -> Server {
        let leader = members.iter().find(|task| cluster.leader.as_ref() == Some(&task.spec.name));
        let Some(Behaviour::WorksFor(time)) = leader.map(|task| self.behaviour(task)) else { return Server::Writes };
        match self.now.checked_sub(cluster.promoted + time) {
            None => Server::Writes,
            Some(since) if cluster.after_crash == AfterCrash::Flaps => {
                Server::Restarted(self.now - since % (2 * SECOND))
            }
            Some(since) if cluster.after_crash == AfterCrash::Reads && since / ROUND % 2 == 1 => Server::Reads,
            Some(_) => Server::Down,
        }
    }

    /// Updates a Patroni cluster after a member's task has changed, and elects a new leader if no leader is running.
    pub(super) fn patroni_sees(&mut self, id: &Id) {
        let Some(of) = self.tasks.get(id).and_then(scope).map(Cow::into_owned) else { return };
        let mut cluster = self.patroni(&of).clone();
        let members = self.members(&of);
        cluster.diverged.extend(cluster.rewinding(id, self.now).map(str::to_owned));
        cluster.known.values_mut().for_each(|stopped| *stopped = stopped.or(Some(self.now)));
        cluster.known.extend(members.iter().map(|task| (task.spec.name.clone(), None)));
        if members.iter().any(|task| cluster.leader.as_ref() == Some(&task.spec.name)) {
            self.patroni.insert(of, cluster);
            return;
        }
        let led = |task: &Task| cluster.led.as_ref().is_none_or(|(name, _)| *name == task.spec.name);
        let able = members.into_iter().filter(|task| led(task) || variable(task, "SIM_NOFAILOVER").is_none());
        let able = able.filter(|task| self.behaviour(task) != Behaviour::NoServer);
        let best = able.min_by_key(|task| !(led(task) || self.streams(task, &cluster)));
        let has_all = best.is_none_or(|task| led(task) || self.streams(task, &cluster));
        cluster.promote(best, has_all, self.now);
        self.patroni.insert(of, cluster);
    }

    /// Returns the response of a member's Patroni REST API to a GET request for `path`.
    fn rest(&self, task: &Task, path: &str) -> Option<Value> {
        let (of, name) = (scope(task)?, &task.spec.name);
        let (cluster, members) = (self.patroni.get(&*of)?, self.members(&of));
        let server = self.server(&members, cluster);
        let streaming: Vec<&str> = members
            .iter()
            .filter(|member| matches!(server, Server::Writes | Server::Reads) && self.streams(member, cluster))
            .map(|member| member.spec.name.as_str())
            .collect();
        let leads = |name: &String| cluster.leader.as_ref() == Some(name);
        let may_lead = |member: &&&Task| {
            streaming.contains(&member.spec.name.as_str()) && variable(member, "SIM_NOFAILOVER").is_none()
        };
        let synchronous =
            members.iter().filter(may_lead).min_by_key(|member| member.since).filter(|_| cluster.is_synchronous);
        let (written, timeline) = (self.now / SECOND % 1_000_000 * 100 + 10_000, cluster.leader_changes + 2);
        let entry = |member: &&Task| {
            let is_synchronous = synchronous.is_some_and(|sync| sync.id == member.id);
            let role = if leads(&member.spec.name) {
                "leader"
            } else if is_synchronous {
                "sync_standby"
            } else {
                "replica"
            };
            let tags = json!({ "nofailover": variable(member, "SIM_NOFAILOVER").map(|_| true),
                "nostream": variable(member, "SIM_NOSTREAM").map(|_| true), "failover_priority": variable(member, "SIM_PRIORITY") });
            json!({ "name": member.spec.name, "role": role, "state": "running", "lag": 0, "tags": tags })
        };
        let stopped = cluster.known.iter().filter(|(_, stopped)| stopped.is_some_and(|at| self.now < at + TTL));
        let stopped = stopped.map(|(name, _)| json!({ "name": name, "role": "replica", "state": "stopped" }));
        let mut state = json!({ "state": "running", "role": "replica", "timeline": timeline, "pause": cluster.is_paused,
            "failsafe_mode_is_active": cluster.is_failsafe,
            "patroni": { "version": "4.1.5", "scope": of, "name": name } });
        if leads(name) {
            let started = if let Server::Restarted(at) = server { at } else { task.since };
            state["postmaster_start_time"] = super::time::rfc3339(started).replace('T', " ").into();
            state["dcs_last_seen"] = (self.now / SECOND).into();
            match server {
                Server::Writes | Server::Restarted(_) => {
                    (state["role"], state["xlog"]) = ("primary".into(), json!({ "location": written }));
                }
                Server::Reads => state["xlog"] = json!({ "replayed_location": written }),
                Server::Down => state["state"] = "crashed".into(),
            }
            state["replication"] =
                streaming.iter().map(|name| json!({ "application_name": name, "state": "streaming" })).collect();
        } else if self.behaviour(task) == Behaviour::NoServer {
            state["state"] = "starting".into();
        } else if cluster.rewinding(&task.id, self.now).is_some() {
            state["state"] = "stopped".into();
        } else {
            let received = match () {
                () if cluster.lagging.contains(name) => written - 1000 - (self.now - task.since) / SECOND * 5,
                () if streaming.contains(&name.as_str()) => written,
                () => written - 6000,
            };
            let replayed = if variable(task, "SIM_DELAYED").is_some() { written - 6000 } else { received };
            state["xlog"] = json!({ "received_location": received, "replayed_location": replayed });
            state["timeline"] = if cluster.diverged.contains(name) { 1 } else { timeline }.into();
        }
        Some(match path {
            "/cluster" | "/config" | "/history" if cluster.is_failsafe => Value::Null,
            "/cluster" => json!({ "members": members.iter().map(entry).chain(stopped).collect::<Vec<_>>() }),
            "/config" => json!({ "synchronous_mode": cluster.is_synchronous }),
            "/history" => json!([[1, 100, "no recovery target specified"]]),
            _ => state,
        })
    }

    /// Returns the task of the Patroni member that listens at `host:port`. The address is either the task's own, or a
    /// port that the task's node publishes.
    fn member_at(&self, authority: &str) -> Option<&Task> {
        let (host, port) = authority.rsplit_once(':')?;
        self.tasks
            .values()
            .filter(|task| task.state == TaskState::Running && task.is_wanted() && scope(task).is_some())
            .find(|task| {
                let own =
                    variable(task, "SIM_PORT").unwrap_or(if pgedge_scope(task).is_some() { "8888" } else { "8008" });
                (task.address().as_deref() == Some(host) && own == port)
                    || self.published_port(task, host, port).is_some_and(|target| Ok(target) == own.parse())
            })
    }

    /// Returns the status and body with which the task at `host:port` answers a GET request, or `None` if nothing
    /// listens there.
    pub fn ask_node(&self, authority: &str, path: &str) -> Option<(u16, Value)> {
        let (host, port) = authority.rsplit_once(':')?;
        match self.member_at(authority) {
            Some(member) => Some((200, self.rest(member, path)?)),
            None => Some((self.probed(host, port, None)?, Value::Null)),
        }
    }

    fn ordered_member(&self, member: &Value) -> Option<&Task> {
        self.member_at(member["urls"][0].as_str()?.split_once("://")?.1)
    }

    /// Simulates pinnace's Patroni helper script, which queries the members or requests a switchover, and returns the
    /// script's output. `clock` is the time on the helper's node.
    pub(super) fn run_helper(&mut self, order: &Value, clock: Nanos) -> String {
        let answer = if order["leader"].is_object() {
            let (status, text) = self.switch_over(order, clock).unwrap_or((0, "a member does not answer"));
            json!({ "status": status, "text": text })
        } else {
            let reply = |member: &Value| {
                let reply =
                    self.ordered_member(member).map_or(json!({ "error": "[Errno 111] Connection refused" }), |task| {
                        ["patroni", "cluster", "config", "history"]
                            .into_iter()
                            .map(|key| (key, self.rest(task, &format!("/{key}"))))
                            .collect()
                    });
                (member["id"].as_str().unwrap_or_default().to_owned(), reply)
            };
            json!({ "replies": order["members"].as_array().into_iter().flatten().map(reply).collect::<Value>() })
        };
        format!("pinnace {answer}")
    }

    fn switch_over(&mut self, order: &Value, clock: Nanos) -> Option<(u16, &'static str)> {
        let (leader, candidate) =
            (self.ordered_member(&order["leader"])?, self.ordered_member(&order["candidate"])?.clone());
        let of = scope(leader)?.into_owned();
        let cluster = self.patroni.get(&of)?;
        let listed = self.rest(leader, "/cluster")?;
        let role = &listed["members"]
            .as_array()?
            .iter()
            .find(|member| member["name"] == candidate.spec.name.as_str())?["role"];
        let server = self.server(&self.members(&of), cluster);
        Some(match () {
            () if server == Server::Down || (server == Server::Reads && order["failing"] != true) => {
                (0, "the leader is not the primary")
            }
            () if variable(&candidate, "SIM_DELAYED").is_some() => (0, "the candidate has not caught up"),
            () if order["until"].as_u64()? < clock / SECOND => (0, "the order has expired by this node's clock"),
            () if cluster.leader.as_ref() != Some(&leader.spec.name) => (0, "the leader is not the primary"),
            () if !self.streams(&candidate, cluster) || matches!(server, Server::Restarted(_)) => {
                (0, "the candidate does not stream")
            }
            () if variable(leader, "SIM_PASSWORD").is_some() && order["password_file"].is_null() => {
                (401, "no auth header received")
            }
            () if variable(&candidate, "SIM_NOFAILOVER").is_some() => {
                (412, "switchover is not possible: no good candidates have been found")
            }
            () if cluster.is_synchronous && role != "sync_standby" => {
                (412, "candidate name does not match with sync_standby")
            }
            () => {
                let now = self.now;
                let cluster = self.patroni(&of);
                cluster.demoted.clone_from(&cluster.led);
                cluster.promote(Some(&candidate), true, now);
                (200, "Successfully switched over")
            }
        })
    }

    /// Returns the time and text of the last status line that Patroni logged in a task, or `None` if the task does not
    /// run Patroni.
    pub(super) fn patroni_line(&self, task: &Task, until: Nanos) -> Option<(Nanos, String)> {
        let cluster = self.patroni.get(&*scope(task)?)?;
        let (name, pause) = (&task.spec.name, if cluster.is_paused { "PAUSE: " } else { "" });
        let text = match &cluster.leader {
            _ if cluster.led.as_ref().is_some_and(|(_, led)| *led == task.id) => {
                format!("no action. I am ({name}), the leader with the lock")
            }
            Some(leader) if self.behaviour(task) == Behaviour::NoServer => format!("Lock owner: {leader}; I am {name}"),
            Some(leader) => format!("no action. I am ({name}), a secondary, and following a leader ({leader})"),
            None => format!("Lock owner: None; I am {name}"),
        };
        let line = patroni_says(task, "INFO", &format!("{pause}{text}"));
        Some(((until - until % (10 * SECOND)).max(task.started? + MILLI), line))
    }

    /// Returns the log lines of the `nth` attempt to start a PostgreSQL server that cannot load the Spock extension.
    pub(super) fn failed_start(task: &Task, nth: Nanos) -> [String; 5] {
        [
            patroni_says(task, "INFO", "starting as a secondary"),
            "FATAL:  could not load library \"spock.so\": file too short".to_owned(),
            "LOG:  database system is shut down".to_owned(),
            patroni_says(task, "INFO", &format!("postmaster pid={}", 47 + nth)),
            patroni_says(task, "WARNING", "Retry got exception: connection problems"),
        ]
    }
}

/// Formats a Patroni log line: as JSON in pgEdge's images, and as plain text otherwise.
fn patroni_says(task: &Task, level: &str, message: &str) -> String {
    match pgedge_scope(task) {
        Some(_) => json!({ "levelname": level, "message": message }).to_string(),
        None => format!("{level}: {message}"),
    }
}

impl Patroni {
    /// Returns the demoted member's name if `task` is still rewinding its data after a switchover.
    fn rewinding(&self, task: &Id, now: Nanos) -> Option<&str> {
        let (name, demoted) = self.demoted.as_ref()?;
        (demoted == task && now < self.promoted + self.rewind_seconds * SECOND).then_some(name)
    }

    fn promote(&mut self, task: Option<&Task>, has_all_rows: bool, now: Nanos) {
        self.promoted = now;
        self.leader = task.map(|task| task.spec.name.clone());
        let Some(task) = task else { return };
        if let Some((former, _)) = self
            .led
            .replace((task.spec.name.clone(), Id::clone(&task.id)))
            .filter(|(former, _)| *former != task.spec.name)
        {
            self.leader_changes += 1;
            self.losses += u64::from(!has_all_rows);
            self.diverged.extend((!has_all_rows).then_some(former));
        }
    }
}
