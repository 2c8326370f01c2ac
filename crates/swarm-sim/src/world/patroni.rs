//! Patroni clusters. A service is a member by its variable `PATRONI_SCOPE`; `SIM_NOFAILOVER`, `SIM_PORT` and `SIM_PASSWORD` stand
//! for its configuration. Like the real one, it promotes a replica that does not stream, and rows are lost then.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::images::Behaviour;
use super::model::{Id, MILLI, Nanos, SECOND, Task, TaskState};
use super::{ApiError, World};

/// The time from the start of a replica until it streams.
const CONNECTS: Nanos = 3 * SECOND;

/// The state of a cluster. Members are named by their services.
#[derive(Clone, Debug, Default)]
pub struct Patroni {
    pub leader: Option<String>,
    /// How often another member became the leader.
    pub leader_changes: u64,
    /// How often that one lacked acknowledged rows.
    pub losses: u64,
    pub is_paused: bool,
    pub is_synchronous: bool,
    /// The members that can never stream again.
    pub diverged: BTreeSet<String>,
    /// The member that led last, and its task.
    led: Option<(String, Id)>,
}

fn variable<'a>(task: &'a Task, name: &str) -> Option<&'a str> {
    task.spec.container_list("Env").iter().find_map(|entry| entry.as_str()?.strip_prefix(name)?.strip_prefix('='))
}

pub(super) fn scope(task: &Task) -> Option<&str> {
    variable(task, "PATRONI_SCOPE")
}

/// Returns the order of a command that runs pinnace's helper.
pub(super) fn order_in(command: &Value) -> Option<Value> {
    serde_json::from_str(command[3].as_str().filter(|_| command[0] == "python3")?).ok()
}

impl World {
    /// Returns the state of the cluster with this scope.
    pub fn patroni(&mut self, scope: &str) -> &mut Patroni {
        self.patroni.entry(scope.to_owned()).or_default()
    }

    /// Makes a running member the primary, without counting that as a change.
    pub fn appoint_primary(&mut self, service: &str) {
        let runs = |task: &&Task| task.spec.name == service && task.state == TaskState::Running && task.is_wanted();
        let Some((of, id)) =
            self.tasks.values().find(runs).and_then(|task| Some((scope(task)?.to_owned(), task.id.clone())))
        else {
            return;
        };
        let cluster = self.patroni(&of);
        (cluster.leader, cluster.led) = (Some(service.to_owned()), Some((service.to_owned(), id)));
    }

    /// Returns the tasks in which the members of a cluster run, by name.
    fn members(&self, of: &str) -> Vec<&Task> {
        let runs = |task: &&Task| task.state == TaskState::Running && task.is_wanted() && scope(task) == Some(of);
        let mut members: Vec<&Task> = self.tasks.values().filter(runs).collect();
        members.sort_by_key(|task| &task.spec.name);
        members
    }

    fn can_stream(&self, task: &Task, cluster: &Patroni) -> bool {
        self.now >= task.since + CONNECTS
            && self.behaviour(task) != Behaviour::NoStream
            && !cluster.diverged.contains(&task.spec.name)
    }

    fn streams(&self, task: &Task, cluster: &Patroni) -> bool {
        cluster.leader.as_ref().is_some_and(|leader| *leader != task.spec.name) && self.can_stream(task, cluster)
    }

    /// Elects a leader when a member's task has started or is stopped.
    pub(super) fn patroni_sees(&mut self, id: &Id) {
        let Some(of) = self.tasks.get(id).and_then(scope).map(str::to_owned) else { return };
        let mut cluster = self.patroni(&of).clone();
        let members = self.members(&of);
        if members.iter().any(|task| cluster.leader.as_ref() == Some(&task.spec.name)) {
            return;
        }
        let led = |task: &Task| cluster.led.as_ref().is_none_or(|(name, _)| *name == task.spec.name);
        let able = members.into_iter().filter(|task| led(task) || variable(task, "SIM_NOFAILOVER").is_none());
        let best = able.min_by_key(|task| !(led(task) || self.streams(task, &cluster)));
        let has_all = best.is_none_or(|task| led(task) || self.streams(task, &cluster));
        cluster.promote(best, has_all);
        self.patroni.insert(of, cluster);
    }

    /// Answers a GET of a member's REST API.
    fn rest(&self, task: &Task, path: &str) -> Option<Value> {
        let (of, name) = (scope(task)?, &task.spec.name);
        let (cluster, members) = (self.patroni.get(of)?, self.members(of));
        let streaming: Vec<&str> =
            members.iter().filter(|one| self.streams(one, cluster)).map(|one| one.spec.name.as_str()).collect();
        let leads = |name: &String| cluster.leader.as_ref() == Some(name);
        let may_lead =
            |one: &&&Task| streaming.contains(&one.spec.name.as_str()) && variable(one, "SIM_NOFAILOVER").is_none();
        let synchronous =
            members.iter().filter(may_lead).min_by_key(|one| one.since).filter(|_| cluster.is_synchronous);
        let (written, timeline) = (self.now / SECOND % 1_000_000 * 100 + 10_000, cluster.leader_changes + 2);
        let entry = |one: &&Task| {
            let is_synchronous = synchronous.is_some_and(|sync| sync.id == one.id);
            let role = if leads(&one.spec.name) {
                "leader"
            } else if is_synchronous {
                "sync_standby"
            } else {
                "replica"
            };
            json!({ "name": one.spec.name, "role": role, "state": "running", "lag": 0,
                "tags": { "nofailover": variable(one, "SIM_NOFAILOVER").is_some() } })
        };
        let mut state = json!({ "state": "running", "role": "replica", "timeline": timeline, "pause": cluster.is_paused,
            "patroni": { "version": "4.1.5", "scope": of, "name": name } });
        if leads(name) {
            state["role"] = "primary".into();
            state["xlog"] = json!({ "location": written });
            state["replication"] =
                streaming.iter().map(|name| json!({ "application_name": name, "state": "streaming" })).collect();
        } else {
            let replayed = if streaming.contains(&name.as_str()) { written } else { written - 6000 };
            state["xlog"] = json!({ "received_location": replayed, "replayed_location": replayed });
            state["timeline"] = if cluster.diverged.contains(name) { 1 } else { timeline }.into();
        }
        Some(match path {
            "/cluster" => json!({ "members": members.iter().map(entry).collect::<Vec<_>>() }),
            "/config" => json!({ "synchronous_mode": cluster.is_synchronous }),
            "/history" => json!([[1, 100, "no recovery target specified"]]),
            _ => state,
        })
    }

    /// Returns the member that answers at an address: in its network, or at a port that its node publishes.
    fn member_at(&self, authority: &str) -> Option<&Task> {
        let (host, port) = authority.rsplit_once(':')?;
        self.tasks
            .values()
            .filter(|task| task.state == TaskState::Running && task.is_wanted() && scope(task).is_some())
            .find(|task| {
                let own = variable(task, "SIM_PORT").unwrap_or("8008");
                (super::probes::address(task).as_deref() == Some(host) && own == port)
                    || self.published_port(task, host, port).is_some_and(|target| Ok(target) == own.parse())
            })
    }

    /// Answers a GET at an address; `None` if nothing listens there.
    pub fn ask_node(&self, authority: &str, path: &str) -> Option<(u16, Value)> {
        let (host, port) = authority.rsplit_once(':')?;
        match self.member_at(authority) {
            Some(member) => Some((200, self.rest(member, path)?)),
            None => Some((self.probed(host, port)?, Value::Null)),
        }
    }

    fn ordered_member(&self, member: &Value) -> Option<&Task> {
        self.member_at(member["urls"][0].as_str()?.split_once("://")?.1)
    }

    /// Prepares a command in a container of a node, or of the leader; returns the id of the exec.
    pub fn create_exec(&mut self, node: Option<&str>, container: &str, command: &Value) -> Result<String, ApiError> {
        let here = node.map_or_else(|| self.nodes.values().find(|node| node.leader), |node| self.find_node(node).ok());
        let is_it = |task: &Task| task.is_alive() && task.container.as_ref().is_some_and(|one| one.id == container);
        let found = self.tasks.values().any(|task| is_it(task) && task.node.as_ref() == here.map(|node| &node.id));
        let order = order_in(command)
            .filter(|_| found)
            .ok_or_else(|| ApiError::new(404, format!("No such container: {container}")))?;
        let id = self.dice.container();
        self.execs.insert(id.clone(), order);
        Ok(id)
    }

    /// Runs an exec, once; returns its output.
    pub fn start_exec(&mut self, id: &str) -> Option<String> {
        let order = self.execs.remove(id)?;
        Some(self.run_helper(&order))
    }

    /// Does what pinnace's helper does with an order, and returns its output.
    pub(super) fn run_helper(&mut self, order: &Value) -> String {
        let answer = if order["leader"].is_object() {
            let (status, text) = self.switch_over(order).unwrap_or((0, "a member does not answer"));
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

    fn switch_over(&mut self, order: &Value) -> Option<(u16, &'static str)> {
        let (leader, candidate) =
            (self.ordered_member(&order["leader"])?, self.ordered_member(&order["candidate"])?.clone());
        let of = scope(leader)?.to_owned();
        let cluster = self.patroni.get(&of)?;
        let listed = self.rest(leader, "/cluster")?;
        let role =
            &listed["members"].as_array()?.iter().find(|one| one["name"] == candidate.spec.name.as_str())?["role"];
        Some(match () {
            () if order["until"].as_u64()? < self.now / SECOND => (0, "the order has expired by this node's clock"),
            () if cluster.leader.as_ref() != Some(&leader.spec.name) => (0, "the leader is not the primary"),
            () if !self.streams(&candidate, cluster) => (0, "the candidate does not stream"),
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
                self.patroni(&of).promote(Some(&candidate), true);
                (200, "Successfully switched over")
            }
        })
    }

    /// Returns the last line that Patroni wrote in a task, with its time.
    pub(super) fn patroni_line(&self, task: &Task, until: Nanos) -> Option<(Nanos, String)> {
        let cluster = self.patroni.get(scope(task)?)?;
        let (name, pause) = (&task.spec.name, if cluster.is_paused { "PAUSE: " } else { "" });
        let text = match &cluster.leader {
            _ if cluster.led.as_ref().is_some_and(|(_, led)| *led == task.id) => {
                format!("no action. I am ({name}), the leader with the lock")
            }
            Some(leader) => format!("no action. I am ({name}), a secondary, and following a leader ({leader})"),
            None => format!("Lock owner: None; I am {name}"),
        };
        Some(((until - until % (10 * SECOND)).max(task.started? + MILLI), format!("INFO: {pause}{text}")))
    }
}

impl Patroni {
    fn promote(&mut self, task: Option<&Task>, has_all_rows: bool) {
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
