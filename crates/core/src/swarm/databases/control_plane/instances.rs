//! The instances of a database as its control plane sees them, and the replication between its db nodes.
//!
//! The control plane checks neither during an update: its task completes even if every subscription is down.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{ManagedDatabase, entries, text};
use crate::swarm::ServiceId;
use crate::text::{clean, join_names};

/// The maximum number of subscriptions or db nodes that a message lists.
const NAMED: usize = 4;

/// One PostgreSQL server of a pgEdge database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Instance {
    pub id: String,
    pub db_node: String,
    pub state: String,
    /// `primary` or `replica` within the instance's db node; empty if the control plane does not know.
    pub role: String,
    pub version: String,
    pub error: Option<String>,
    /// The db nodes that this instance subscribes to, each with the subscription's status. Only a primary has
    /// subscriptions.
    providers: Vec<(String, String)>,
}

/// A Spock subscription, which replicates the writes of one db node to another.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, derive_more::Display, JsonSchema)]
#[display("from {from} to {to}")]
pub struct Subscription {
    pub from: String,
    pub to: String,
}

/// The replication that must recover after an instance restarts, before the next instance may stop.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReplicationRule {
    pub database: String,
    /// The control plane's service in the swarm, used if no address is configured.
    pub service: Option<ServiceId>,
    /// The id of the restarted instance; `None` if the control plane did not know the instance.
    pub instance: Option<String>,
    /// The subscriptions that were replicating when the plan was made.
    pub subscriptions: BTreeSet<Subscription>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum InstanceTrouble {
    Error(String),
    NoPrimary,
    /// The instance's writes do not reach these db nodes. The fault may be at either end.
    NotReplicated(Vec<String>),
}

/// Shortens an error to its first and last clause, dropping the chain of calls between them.
fn brief(error: &str) -> String {
    let mut clauses = error.split(": ").map(str::trim).filter(|clause| !clause.starts_with('"'));
    let first = clauses.next().unwrap_or_default();
    clean(&clauses.last().map_or_else(|| first.to_owned(), |last| format!("{first}: {last}")))
}

impl Instance {
    /// Resets the state of an instance whose host is unreachable to `unknown`. The control plane itself resets the
    /// state only if the instance was available.
    pub(super) fn silenced(self) -> Self {
        Self { state: "unknown".to_owned(), role: String::new(), error: None, providers: Vec::new(), ..self }
    }

    pub(super) fn read(instance: &Value) -> Self {
        let provider = |subscription: &Value| (text(&subscription["provider_node"]), text(&subscription["status"]));
        Self {
            id: text(&instance["id"]),
            db_node: text(&instance["node_name"]),
            state: text(&instance["state"]),
            role: text(&instance["postgres"]["role"]),
            version: text(&instance["postgres"]["version"]),
            error: instance["error"].as_str().filter(|error| !error.is_empty()).map(brief),
            providers: entries(&instance["spock"]["subscriptions"]).iter().map(provider).collect(),
        }
    }

    /// True if the control plane knows the instance's state. The state is unknown while the control plane's server on
    /// that host is down.
    pub(crate) fn is_known(&self) -> bool {
        self.state != "unknown"
    }

    pub(crate) fn takes_writes(&self) -> bool {
        self.is_known() && self.error.is_none() && self.role == "primary"
    }

    /// Describes the role, state and version, such as `primary, available, 17.9`. If the instance has an error, returns
    /// only the error, because the other values are then guesses.
    pub(crate) fn describe(&self) -> String {
        let words = [&self.role, &self.state, &self.version].map(String::as_str);
        let known: Vec<_> = words.into_iter().filter(|word| !["", "unknown"].contains(word)).collect();
        match &self.error {
            Some(error) => error.clone(),
            None if !self.is_known() => "the control plane has lost contact with the host".to_owned(),
            None if known.is_empty() => "no state reported".to_owned(),
            None => known.join(", "),
        }
    }
}

impl InstanceTrouble {
    pub(crate) fn describe(&self) -> String {
        match self {
            Self::Error(error) => error.clone(),
            Self::NoPrimary => "the db node has no primary".to_owned(),
            Self::NotReplicated(to) => format!("replication to {} is down", join_names(to, NAMED)),
        }
    }
}

/// Returns a message that lists these subscriptions as down; `None` if there are none.
fn describe_down<'a>(subscriptions: impl IntoIterator<Item = &'a Subscription>) -> Option<String> {
    let ways: Vec<String> = subscriptions.into_iter().map(Subscription::to_string).collect();
    (!ways.is_empty()).then(|| format!("replication {} is down", join_names(&ways, NAMED)))
}

impl ManagedDatabase {
    pub(crate) fn instances_of<'a>(&'a self, db_node: &'a str) -> impl Iterator<Item = &'a Instance> {
        self.instances.iter().filter(move |instance| instance.db_node == db_node)
    }

    pub(crate) fn takes_writes(&self, db_node: &str) -> bool {
        self.instances_of(db_node).any(Instance::takes_writes)
    }

    /// True if the control plane may have lost contact with the primary of a db node. The other db nodes still report
    /// their subscriptions to that primary.
    fn is_silent(&self, db_node: &str) -> bool {
        !self.takes_writes(db_node) && !self.instances_of(db_node).all(Instance::is_known)
    }

    /// Returns a message that lists the db nodes whose subscriptions cannot be checked; `None` if there are none.
    pub(crate) fn describe_unchecked(&self) -> Option<String> {
        let silent: Vec<&String> = self.order.iter().filter(|db_node| self.is_silent(db_node)).collect();
        let names = join_names(&silent, NAMED);
        (!silent.is_empty())
            .then(|| format!("replication to {names} is not checked: the control plane has lost contact with {names}"))
    }

    /// Describes the replication between the db nodes after a restart. Call this only if the restart broke no
    /// subscription, because any subscription that is down is described as down "as before".
    pub fn describe_replication(&self) -> String {
        let down = self.describe_down().map(|down| format!("{down}, as before"));
        let gaps: Vec<String> = down.into_iter().chain(self.describe_unchecked()).collect();
        if gaps.is_empty() { "Spock replication between the db nodes works".to_owned() } else { gaps.join("; ") }
    }

    /// True if the writes of `db_node` do not reach at least one other db node.
    pub(crate) fn is_down_from(&self, db_node: &str) -> bool {
        self.down().iter().any(|down| down.from == db_node)
    }

    fn subscriptions_with(&self, statuses: &[&str]) -> BTreeSet<Subscription> {
        let mut found = BTreeSet::new();
        for instance in self.instances.iter().filter(|instance| instance.takes_writes()) {
            let chosen = instance.providers.iter().filter(|(_, status)| statuses.contains(&status.as_str()));
            found.extend(chosen.map(|(from, _)| Subscription { from: from.clone(), to: instance.db_node.clone() }));
        }
        found
    }

    /// Returns the subscriptions that work. A subscription whose provider has stopped is excluded, although it reports
    /// `replicating` for a while longer.
    pub(crate) fn replicating(&self) -> BTreeSet<Subscription> {
        let mut all = self.subscriptions_with(&["replicating"]);
        all.retain(|subscription| self.takes_writes(&subscription.from) || self.is_silent(&subscription.from));
        all
    }

    fn down(&self) -> BTreeSet<Subscription> {
        self.subscriptions_with(&["down", "disabled"])
    }

    /// Returns a message that lists the subscriptions that are down or disabled; `None` if there are none.
    pub(crate) fn describe_down(&self) -> Option<String> {
        describe_down(&self.down())
    }

    /// Returns the reason, if any, why an instance needs attention. `is_starting` must return true for a db node that
    /// has just restarted, which gives that db node time to recover.
    pub(crate) fn trouble(&self, instance: &Instance, is_starting: impl Fn(&str) -> bool) -> Option<InstanceTrouble> {
        let own = &instance.db_node;
        if is_starting(own) {
            return None;
        }
        if let Some(error) = &instance.error {
            return Some(InstanceTrouble::Error(error.clone()));
        }
        if self.is_degraded() && instance.state != "available" {
            let why =
                format!("the control plane reports the instance as {}, and the database as degraded", instance.state);
            return Some(InstanceTrouble::Error(why));
        }
        let is_settled = self.activity().is_none() && self.instances_of(own).all(Instance::is_known);
        if is_settled && !self.takes_writes(own) {
            return Some(InstanceTrouble::NoPrimary);
        }
        // A subscription is also down while its provider is down, so it is reported on the provider.
        let down = self.down().into_iter().filter(|down| down.from == *own && !is_starting(&down.to));
        let to: Vec<String> = down.map(|down| down.to).collect();
        let may_be_primary = instance.takes_writes() || (self.is_silent(own) && !instance.is_known());
        (may_be_primary && !to.is_empty()).then_some(InstanceTrouble::NotReplicated(to))
    }

    /// Returns a message that lists the subscriptions which `rule` requires but which are not replicating. `None` if
    /// there are none. Skips the db nodes that the control plane has lost contact with.
    pub fn lacking_subscriptions(&self, rule: &ReplicationRule) -> Option<String> {
        let replicating = self.replicating();
        describe_down(rule.subscriptions.difference(&replicating).filter(|lacking| !self.is_silent(&lacking.to)))
    }

    /// Describes why replication has not recovered as `rule` requires: either the restarted instance has an error, or
    /// subscriptions are down. Returns `None` if the rule is met.
    pub fn lack(&self, rule: &ReplicationRule) -> Option<String> {
        let own = self.instances.iter().find(|instance| Some(&instance.id) == rule.instance.as_ref());
        let error = own.and_then(|own| own.error.as_ref()).map(|error| format!("the control plane reports: {error}"));
        error.or_else(|| self.lacking_subscriptions(rule))
    }
}

#[cfg(test)]
mod tests {
    use super::super::ControlPlaneResponses;
    use super::*;
    use crate::time::Time;

    macro_rules! captured {
        ($name:literal) => {
            include_str!(concat!("../../../../../../tests/captures/pgedge/", $name, ".json"))
        };
    }

    fn read(database: &str, hosts: &str) -> ManagedDatabase {
        let [database, hosts] = [database, hosts].map(|text| serde_json::from_str::<Value>(text).unwrap());
        let version = serde_json::json!({ "version": "v0.10.0-rc.1" });
        let answers = ControlPlaneResponses {
            version: &version,
            database: &database,
            tasks: &Value::Null,
            hosts: &hosts,
            services: &[],
        };
        ManagedDatabase::read(answers, None, Time(0)).unwrap()
    }

    #[test]
    fn each_answer_of_the_real_control_plane_has_its_state() {
        const REFUSED: &str = "failed to connect to instance: connection refused";
        let stopped = "instance stopped: no postgres container found";
        let cases: [(&str, &[&str], usize); 6] = [
            (captured!("database-healthy"), &["", "", ""], 2),
            (captured!("database-failed"), &["", ""], 2),
            (captured!("database-crashing"), &[stopped, ""], 0),
            (captured!("database-nostart"), &[REFUSED; 3], 0),
            (captured!("database-norepl"), &["replication to n2 is down", "replication to n1 is down"], 0),
            (captured!("database-host-down"), &["", ""], 1),
        ];
        for (text, troubles, replicating) in cases {
            let managed = read(text, captured!("hosts-healthy"));
            let trouble = |instance| managed.trouble(instance, |_| false).map_or_default(|one| one.describe());
            assert_eq!(managed.instances.iter().map(trouble).collect::<Vec<_>>(), troubles);
            assert_eq!(managed.replicating().len(), replicating, "{troubles:?}");
            assert!(managed.instances.iter().all(|instance| managed.trouble(instance, |_| true).is_none()));
            assert!(managed.unreachable.is_empty() && managed.losses.is_empty());
        }
        assert_eq!(read(captured!("database-host-down"), captured!("hosts-unreachable")).unreachable, ["host-2"]);
    }

    #[test]
    fn a_db_node_of_replicas_has_no_primary() {
        let text = captured!("database-failed").replacen("\"primary\"", "\"replica\"", 1);
        let managed = read(&text, captured!("hosts-healthy"));
        let troubles: Vec<_> = managed.instances.iter().map(|instance| managed.trouble(instance, |_| false)).collect();
        assert_eq!(troubles, [Some(InstanceTrouble::NoPrimary), None]);
    }

    #[test]
    fn a_rule_asks_only_for_what_replicated_before() {
        let before = read(captured!("database-failed"), "{}");
        let mut rule = ReplicationRule {
            database: String::new(),
            service: None,
            instance: None,
            subscriptions: before.replicating(),
        };
        let after = read(captured!("database-norepl"), "{}");
        assert_eq!(after.lack(&rule).unwrap(), "replication from n1 to n2, from n2 to n1 is down");
        rule.subscriptions = after.replicating();
        assert_eq!(after.lack(&rule), None);
    }
}
