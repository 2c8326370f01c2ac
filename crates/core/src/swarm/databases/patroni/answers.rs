//! Builds a survey from the responses of Patroni's REST API (3.0 to 4.1).
//!
//! Roles and replication come from each member's own `/patroni`. `/cluster` supplies only names, tags and the holder of
//! the leader lock: it is stale right after a switchover, and shows a detached replica as running without lag.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::Deserialize;
use serde_json::Value;

use super::{Member, MemberService, MemberState, PatroniCluster, PatroniLogLine, ServerStarts, Survey, SurveySource};
use crate::swarm::NodeId;
use crate::swarm::databases::entries;
use crate::text::{clean, grouped};
use crate::time::Time;

const JUST_STARTED: Duration = Duration::from_secs(15);

/// One member's response to `/patroni`. One reply per cluster also includes the responses to `/cluster`, `/config` and
/// `/history`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct PatroniReply {
    pub patroni: Value,
    pub cluster: Value,
    pub config: Value,
    pub history: Value,
}

impl PatroniReply {
    /// Returns Patroni's scope, which is the name of the cluster; `None` if the response is not from Patroni.
    pub fn scope(&self) -> Option<&str> {
        self.patroni["patroni"]["scope"].as_str()
    }

    pub fn is_primary(&self) -> bool {
        self.state() == MemberState::Primary
    }

    fn state(&self) -> MemberState {
        match (self.patroni["state"].as_str(), self.patroni["role"].as_str()) {
            (None | Some("unknown"), _) => MemberState::Unknown,
            (Some("running"), Some("master" | "primary" | "standby_leader")) => MemberState::Primary,
            (Some("running"), _) => MemberState::Replica,
            _ => MemberState::Down,
        }
    }

    /// Returns the member's WAL position. A replica's position is capped at what it has received, because a replica
    /// that never connected has replayed only its own WAL.
    fn position(&self) -> Option<u64> {
        let received = self.received().unwrap_or(u64::MAX);
        self.patroni["xlog"]["location"].as_u64().or_else(|| Some(self.replayed()?.min(received)))
    }

    fn received(&self) -> Option<u64> {
        self.patroni["xlog"]["received_location"].as_u64()
    }

    /// Returns how long PostgreSQL had been running at Patroni's last loop, by the member's own clock.
    fn uptime(&self) -> Option<Duration> {
        let started = Time::parse(self.patroni["postmaster_start_time"].as_str()?)?;
        Some(Time(self.patroni["dcs_last_seen"].as_i64()?.saturating_mul(1000)).since(started))
    }

    /// Returns PostgreSQL's system identifier, which all copies of one database share.
    fn system(&self) -> Option<&str> {
        self.patroni["database_system_identifier"].as_str()
    }

    fn replayed(&self) -> Option<u64> {
        self.patroni["xlog"]["replayed_location"].as_u64()
    }
}

/// Everything that was gathered about one possible Patroni member: its task, its API response and its logs.
#[derive(Clone, Debug)]
pub struct MemberEvidence {
    pub service: MemberService,
    /// The id of the service's task; `None` unless the task has a container.
    pub task: Option<String>,
    pub node: Option<NodeId>,
    /// The host name and the addresses of the task's container.
    pub hosts: Vec<String>,
    pub reply: Option<PatroniReply>,
    /// Patroni's log lines about leadership, from all of the service's tasks.
    pub log: Vec<PatroniLogLine>,
    /// The attempts to start PostgreSQL, from the log of the service's current task.
    pub starts: ServerStarts,
}

impl MemberEvidence {
    fn scope(&self) -> Option<&str> {
        self.reply.as_ref()?.scope()
    }

    fn cluster(&self) -> Option<&str> {
        self.service.db_node.as_deref().filter(|_| self.runs_patroni()).or_else(|| self.scope())
    }

    /// True if the service's spec, response or log shows that it runs Patroni, whether or not a cluster lists it.
    pub fn runs_patroni(&self) -> bool {
        self.service.is_certain || self.scope().is_some() || !self.log.is_empty()
    }

    fn last_line(&self) -> Option<&PatroniLogLine> {
        self.log.iter().filter(|line| line.task == self.task).max_by_key(|line| line.at)
    }

    /// True if an entry of `/cluster` refers to this service. Before Patroni 3.1, `/patroni` does not name the member,
    /// so host names are compared.
    fn is_listed_as(&self, entry: &Value) -> bool {
        if let Some(name) = self.reply.as_ref().and_then(|reply| reply.patroni["patroni"]["name"].as_str()) {
            return entry["name"] == name;
        }
        let authority = entry["api_url"].as_str().and_then(|url| url.split('/').nth(2));
        let api = authority.map(|host| host.rsplit_once(':').map_or(host, |(host, _)| host).trim_matches(['[', ']']));
        let is_own = |name: &str| {
            let name = name.strip_prefix("tasks.").unwrap_or(name);
            name == self.service.name || name == self.service.member || self.hosts.iter().any(|host| host == name)
        };
        [entry["name"].as_str(), entry["host"].as_str(), api].into_iter().flatten().any(is_own)
    }
}

/// Groups the services into Patroni clusters, by their pgEdge db node or else by Patroni's scope (its name for the
/// cluster).
///
/// A member that has neither joins the cluster that lists the member, or else the cluster with the most similar service
/// names.
pub fn survey(seen: &[MemberEvidence], source: SurveySource, silence: Option<String>, at: Time) -> Survey {
    let mut scopes = grouped(seen.iter().filter_map(|seen| Some((seen.cluster()?, seen))));
    for member in seen.iter().filter(|seen| seen.cluster().is_none()) {
        let lists = |peer: &&MemberEvidence| {
            let mut listed = peer.reply.iter().flat_map(|reply| entries(&reply.cluster["members"]));
            listed.any(|entry| member.is_listed_as(entry))
        };
        let likeness = |peer: &&MemberEvidence| {
            peer.service.name.bytes().zip(member.service.name.bytes()).take_while(|(a, b)| a == b).count()
        };
        let rank = |peers: &[&MemberEvidence]| (peers.iter().any(lists), peers.iter().map(likeness).max());
        let best = scopes.iter().map(|(scope, peers)| (rank(peers), *scope)).max();
        if member.runs_patroni() || best.is_some_and(|((is_listed, _), _)| is_listed) {
            scopes.entry(best.map_or("", |(_, scope)| scope)).or_default().push(member);
        }
    }
    Survey { at, source, silence, clusters: scopes.values().flat_map(|peers| groups(peers)).collect() }
}

/// Builds the cluster from `peers`, the members that share one Patroni scope. A Citus cluster gives one cluster per
/// Citus group, because each group has its own data and primary.
fn groups(peers: &[&MemberEvidence]) -> Vec<PatroniCluster> {
    let replies = peers.iter().filter_map(|seen| seen.reply.as_ref());
    if replies.filter(|reply| reply.is_primary()).filter_map(PatroniReply::system).collect::<BTreeSet<_>>().len() < 2 {
        return vec![cluster(peers)];
    }
    let groups = grouped(peers.iter().map(|seen| (seen.reply.as_ref().and_then(PatroniReply::system), *seen)));
    groups.values().map(|peers| PatroniCluster { is_citus: true, ..cluster(peers) }).collect()
}

/// Reads a boolean setting as Patroni does, which also accepts `1` and words such as `on`.
fn is_on(value: &Value) -> bool {
    let words = ["on", "true", "yes", "1", "quorum"];
    *value == true || *value == 1 || value.as_str().is_some_and(|word| words.contains(&word.to_lowercase().as_str()))
}

fn cluster(peers: &[&MemberEvidence]) -> PatroniCluster {
    let replies = || peers.iter().filter_map(|seen| seen.reply.as_ref());
    let shared = replies().find(|reply| reply.cluster.is_object()).cloned().unwrap_or_default();
    let listed = entries(&shared.cluster["members"]);
    let primary = replies().find(|reply| reply.is_primary());
    // A cascading replica streams from another replica, so ask every member.
    let senders: Vec<&Value> = replies().flat_map(|reply| entries(&reply.patroni["replication"])).collect();
    let view = ClusterView { primary, senders, history: entries(&shared.history) };

    let mut members: Vec<Member> = peers.iter().map(|seen| view.member(Some(seen), entry_of(seen, listed))).collect();
    let is_elsewhere = |entry: &&Value| members.iter().all(|member| member.name != entry["name"].as_str().map(clean));
    let elsewhere: Vec<Member> = listed.iter().filter(is_elsewhere).map(|entry| view.member(None, entry)).collect();
    members.extend(elsewhere);

    let has_answered = replies().next().is_some();
    let lines = || peers.iter().filter_map(|seen| seen.last_line());
    let has_leader = members.iter().any(|member| member.holds_lock || member.is_primary());
    let is_standby = replies().any(|reply| reply.patroni["role"] == "standby_leader");
    let is_synchronous = is_on(&shared.config["synchronous_mode"]) && !is_standby;
    let newest_line = lines().max_by_key(|line| line.at).filter(|_| !has_answered);
    PatroniCluster {
        scope: replies().find_map(PatroniReply::scope).map_or_default(clean),
        db_node: peers.iter().find_map(|seen| seen.service.db_node.clone()),
        has_answered,
        is_leaderless: !has_leader && (!listed.is_empty() || lines().any(|line| line.leads.is_none())),
        is_paused: replies().any(|reply| reply.patroni["pause"] == true)
            || newest_line.is_some_and(|line| line.is_paused),
        is_failsafe: replies().any(|reply| reply.patroni["failsafe_mode_is_active"] == true)
            || (!has_answered && lines().any(|line| line.is_failsafe)),
        is_citus: false,
        is_synchronous,
        is_strict: is_synchronous && is_on(&shared.config["synchronous_mode_strict"]),
        members,
    }
}

fn entry_of<'a>(member: &MemberEvidence, listed: &'a [Value]) -> &'a Value {
    let as_leader =
        || listed.iter().find(|entry| is_leader(entry) && member.reply.as_ref().is_some_and(PatroniReply::is_primary));
    listed.iter().find(|entry| member.is_listed_as(entry)).or_else(as_leader).unwrap_or(&Value::Null)
}

fn is_leader(entry: &Value) -> bool {
    matches!(entry["role"].as_str(), Some("leader" | "standby_leader"))
}

/// The cluster-wide data that each member is compared with: the primary, the WAL senders and the timeline history.
struct ClusterView<'a> {
    primary: Option<&'a PatroniReply>,
    senders: Vec<&'a Value>,
    /// The PostgreSQL timelines that have ended, each with its last WAL position.
    history: &'a [Value],
}

impl ClusterView<'_> {
    fn member(&self, seen: Option<&MemberEvidence>, entry: &Value) -> Member {
        let reply = seen.and_then(|seen| seen.reply.as_ref());
        let line = seen.and_then(MemberEvidence::last_line).filter(|_| reply.is_none());
        let sends_to_it = |sender: &&&Value| match entry["name"].as_str() {
            Some(name) => sender["application_name"] == name,
            None => seen.is_some_and(|seen| seen.hosts.iter().any(|host| sender["client_addr"] == host.as_str())),
        };
        let sender = self.senders.iter().filter(sends_to_it).find(|sender| sender["state"] == "streaming");
        let fails_to_start = reply.is_none() && seen.is_some_and(|seen| seen.starts.keeps_failing());
        let state = match (reply, line.and_then(|line| line.leads)) {
            (Some(reply), _) => reply.state(),
            _ if seen.is_some_and(|seen| seen.task.is_none()) => MemberState::Down,
            _ if fails_to_start => MemberState::Down,
            (None, Some(true)) if self.primary.is_none() => MemberState::Primary,
            _ if line.is_some() || sender.is_some() => MemberState::Replica,
            _ => MemberState::Unknown,
        };
        let name = entry["name"].as_str().or_else(|| sender?["application_name"].as_str()).map(clean);
        let primary = self.primary.filter(|_| state != MemberState::Primary);
        let own_tag = |name: &str| reply.map(|reply| &reply.patroni["tags"][name]).filter(|tag| !tag.is_null());
        let tag = |name: &str| own_tag(name).or(entry["tags"].get(name)).filter(|tag| !tag.is_null());
        let is_nostream = tag("nostream").is_some_and(is_on) && sender.is_none() && state != MemberState::Down;
        let streams = primary.filter(|_| !is_nostream).map(|_| sender.is_some() && state != MemberState::Down);
        let priority = tag("failover_priority").and_then(|tag| tag.as_i64().or_else(|| tag.as_str()?.parse().ok()));
        let lag = || Some(primary?.position()?.saturating_sub(reply?.replayed()?));
        Member {
            service: seen.map(|seen| seen.service.id.clone()),
            service_name: seen.map(|seen| clean(&seen.service.name)),
            title: seen.map(|seen| clean(&seen.service.member)).or_else(|| name.clone()).unwrap_or_default(),
            name,
            task: seen.and_then(|seen| seen.task.clone()),
            node: seen.and_then(|seen| seen.node.clone()),
            state,
            fails_to_start,
            logged: line.map(|line| line.at),
            led: seen
                .iter()
                .flat_map(|seen| &seen.log)
                .filter(|line| line.leads == Some(true))
                .map(|line| line.at)
                .max(),
            holds_lock: is_leader(entry),
            streams,
            // After a restart, `received_location` stays at the start of its file until the primary writes again.
            position: reply.and_then(|reply| sender.and(reply.replayed()).or(reply.position())),
            lag: lag(),
            is_synchronous: matches!(entry["role"].as_str(), Some("sync_standby" | "quorum_standby")),
            is_nofailover: tag("nofailover").map_or(priority.is_some_and(|priority| priority <= 0), is_on),
            priority: priority.unwrap_or(1),
            is_nostream,
            is_delayed: false,
            has_answered: reply.is_some(),
            started: reply.and_then(|reply| reply.patroni["postmaster_start_time"].as_str()).map(str::to_owned),
            has_just_started: reply.and_then(PatroniReply::uptime).is_some_and(|uptime| uptime < JUST_STARTED),
            has_failed: false,
            received: reply.and_then(PatroniReply::received),
            has_diverged: streams == Some(false) && reply.is_some_and(|reply| self.is_ahead(reply) == Some(true)),
        }
    }

    /// True if a replica has diverged: it is on a later timeline than the primary, or has replayed past the point where
    /// the primary left the replica's timeline. `None` if unknown.
    fn is_ahead(&self, replica: &PatroniReply) -> Option<bool> {
        let timeline = replica.patroni["timeline"].as_u64()?;
        if timeline > self.primary?.patroni["timeline"].as_u64()? {
            return Some(true);
        }
        let end = self.history.iter().find(|ended| ended[0] == timeline)?[1].as_u64()?;
        Some(replica.replayed()? > end)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::{MemberCheck, PatroniAccess};
    use super::*;

    fn seen(number: u8, patroni: Value) -> MemberEvidence {
        let service = MemberService {
            id: format!("id{number}").into(),
            name: format!("db_pg{number}"),
            member: format!("pg{number}"),
            db_node: None,
            is_certain: true,
            published: None,
            access: PatroniAccess::default(),
        };
        let reply = patroni.is_object().then(|| PatroniReply { patroni, ..PatroniReply::default() });
        let hosts = vec![format!("10.0.1.{number}")];
        MemberEvidence {
            service,
            task: Some(format!("t{number}")),
            node: None,
            hosts,
            reply,
            log: Vec::new(),
            starts: ServerStarts::default(),
        }
    }

    /// These responses are from Patroni 3.0.2, which names no member, after a bad build. `/cluster` shows two replicas
    /// without lag.
    #[test]
    fn only_the_primary_knows_who_streams() {
        let scope = json!({"version": "3.0.2", "scope": "db"});
        let replica = |timeline: u64, at: u64| {
            json!({"state": "running", "role": "replica", "timeline": timeline, "patroni": scope,
                "xlog": {"received_location": at, "replayed_location": at}})
        };
        let primary = json!({"state": "running", "role": "master", "timeline": 25, "xlog": {"location": 9000},
            "replication": [{"application_name": "b", "state": "streaming"}], "patroni": scope});
        let mut all = [seen(1, primary), seen(2, replica(25, 9000)), seen(3, replica(24, 7000))];
        let entry = |name: &str, role: &str, number: u8| json!({"name": name, "role": role, "state": "running", "lag": 0, "api_url": format!("http://10.0.1.{number}:8008/patroni")});
        for (end, third) in [(6000, "has diverged"), (7000, "not streaming")] {
            let reply = all[0].reply.as_mut().unwrap();
            reply.cluster =
                json!({"members": [entry("a", "leader", 1), entry("b", "replica", 2), entry("c", "replica", 3)]});
            reply.history = json!([[23, 100, ""], [24, end, ""]]);
            let found = survey(&all, SurveySource::Port, None, Time(0));
            let words: Vec<String> = found.members().map(Member::describe).collect();
            assert_eq!(words[..2], ["primary", "replica, streams, lag 0 B"]);
            assert!(words.len() == 3 && words[2].contains(third), "{words:?}");
        }
    }

    #[test]
    fn a_restarted_replica_of_an_idle_primary_has_caught_up() {
        let mut leader = primary("1");
        leader["xlog"] = json!({"location": 9000});
        leader["replication"] = json!([{"client_addr": "10.0.1.2", "state": "streaming"}]);
        let xlog = json!({"received_location": 8192, "replayed_location": 9000});
        let replica = json!({"state": "running", "role": "replica", "xlog": xlog, "patroni": {"scope": "db"}});
        let found = survey(&[seen(1, leader), seen(2, replica)], SurveySource::Port, None, Time(0));
        assert_eq!(found.clusters[0].gate(&"id2".into(), None), MemberCheck::Passed("is streaming, and has caught up"));
    }

    fn primary(system: &str) -> Value {
        json!({"state": "running", "role": "primary", "database_system_identifier": system, "patroni": {"scope": "db"}})
    }

    #[test]
    fn modes_are_words_too_and_a_standby_cluster_has_none() {
        for (mode, role, wanted) in [
            (json!("Yes"), "primary", true),
            (json!("QUORUM"), "primary", true),
            (json!(1), "primary", true),
            (json!("off"), "primary", false),
            (json!(true), "standby_leader", false),
        ] {
            let mut all = [seen(1, primary("1"))];
            let reply = all[0].reply.as_mut().unwrap();
            (reply.patroni["role"], reply.cluster, reply.config) =
                (json!(role), json!({}), json!({"synchronous_mode": mode}));
            assert_eq!(
                survey(&all, SurveySource::Port, None, Time(0)).clusters[0].is_synchronous,
                wanted,
                "{mode} {role}"
            );
        }
    }

    #[test]
    fn a_priority_forbids_leading_unless_nofailover_says_otherwise() {
        for (tags, wanted) in [
            (json!({"failover_priority": -1}), true),
            (json!({"failover_priority": "0"}), true),
            (json!({"failover_priority": 0, "nofailover": false}), false),
            (json!({"failover_priority": 5, "nofailover": true}), true),
            (json!({"failover_priority": 5}), false),
        ] {
            let all =
                [seen(1, json!({"state": "running", "role": "replica", "tags": tags, "patroni": {"scope": "db"}}))];
            assert_eq!(
                survey(&all, SurveySource::Port, None, Time(0)).clusters[0].members[0].is_nofailover,
                wanted,
                "{tags}"
            );
        }
    }

    #[test]
    fn the_groups_of_citus_are_not_merged() {
        let groups = |systems: [&str; 2]| {
            let all = [seen(1, primary(systems[0])), seen(2, primary(systems[1]))];
            survey(&all, SurveySource::Port, None, Time(0)).clusters.iter().map(|one| one.is_citus).collect::<Vec<_>>()
        };
        assert_eq!((groups(["1", "2"]), groups(["1", "1"])), (vec![true, true], vec![false]));
    }

    #[test]
    fn logs_give_roles_of_the_present_tasks_only() {
        let line = |text: &str, at, task: &str| {
            PatroniLogLine::read(&format!("2026-12-26 02:09:34,224 {text}"), Time(at), Some(task.to_owned()))
        };
        let mut all = [seen(1, Value::Null), seen(2, Value::Null), seen(3, Value::Null)];
        all[0].log.extend(line("INFO: no action. I am (a), the leader with the lock", 1, "ended"));
        all[1].log.extend(line("INFO: no action. I am (b), a secondary, and following a leader (a)", 1, "t2"));
        all[2].log.extend(line("LOG:  statement: select 'the leader with the lock'", 1, "t3"));
        let roles = |all: &[MemberEvidence]| {
            let found = survey(all, SurveySource::Log, None, Time(9));
            (found.members().map(Member::role).collect::<Vec<_>>(), found.clusters[0].is_leaderless)
        };
        assert_eq!(roles(&all), (vec!["unknown", "replica", "unknown"], false));
        all[1].log.extend(line("INFO: Lock owner: None; I am b", 2, "t2"));
        assert!(roles(&all).1);
        all[1].log.extend(line("INFO: promoted self to leader by acquiring session lock", 3, "t2"));
        assert_eq!(roles(&all), (vec!["unknown", "primary", "unknown"], false));
    }
}
