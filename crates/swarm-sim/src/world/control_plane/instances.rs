//! Reports the state of PostgreSQL instances as the control plane's API does. A healthy task proves only that Patroni
//! is alive, not that PostgreSQL is running.

use serde_json::{Value, json};

use super::{host_of, label, of_node, version_of};
use crate::world::images::Behaviour;
use crate::world::model::{Service, Task, TaskState};
use crate::world::time::{SECOND, rfc3339};
use crate::world::{World, list};

impl World {
    /// Returns a task that has been running the service's current image for at least three seconds.
    pub(super) fn settled_task(&self, service: &Service) -> Option<&Task> {
        self.tasks_of(&service.id).find(|task| {
            let runs = task.state == TaskState::Running && task.is_wanted() && task.spec.image == service.spec.image;
            runs && self.now >= task.since + 3 * SECOND
        })
    }

    /// True if a task has run the service's current image for at least three seconds, and PostgreSQL was able to start
    /// in that task.
    pub(super) fn serves(&self, service: &Service) -> bool {
        self.settled_task(service).is_some_and(|task| self.behaviour(task) != Behaviour::NoServer)
    }

    /// Returns the primary instance of a db node. The primary is Patroni's leader or, without Patroni, the first
    /// instance by name.
    pub(super) fn primary_of(&self, database: &str, db_node: &str) -> Option<&Service> {
        let mut instances = self.database_services(database);
        instances.retain(|service| label(service, "node.name") == Some(db_node));
        let first = *instances.first()?;
        let Some(leader) = self.leader_beside(first) else { return Some(first) };
        instances.into_iter().find(|service| Some(service.spec.name.as_str()) == leader)
    }

    /// Returns the control plane's JSON for the PostgreSQL instance that a service runs, or `None` if the service is
    /// not an instance.
    pub fn describe_instance(&self, service: &Service, spec: &Value) -> Option<Value> {
        let (database, db_node, now) =
            (label(service, "database.id")?, label(service, "node.name")?, rfc3339(self.now));
        let mut answer = json!({ "id": label(service, "instance.id")?, "host_id": host_of(service), "node_name": db_node,
            "state": "unknown", "created_at": now, "updated_at": now });
        if self.control_plane.as_ref()?.unreachable.iter().any(|host| host == host_of(service)) {
            // An instance on which a control plane task has failed keeps its last report.
            if self.control_plane.as_ref()?.databases.get(database)?.failed.contains_key(&service.spec.name) {
                (answer["state"], answer["postgres"]) = ("failed".into(), json!({ "role": "primary" }));
            }
            return Some(answer);
        }
        answer["status_updated_at"] = now.into();
        if self.settled_task(service).is_none() {
            (answer["state"], answer["postgres"]) = ("stopped".into(), json!({}));
            answer["error"] = "instance stopped: no postgres container found".into();
        } else if self.serves(service) {
            let leads = self.primary_of(database, db_node).is_some_and(|primary| primary.id == service.id);
            let nodes = list(&spec["nodes"]);
            let of_spec = nodes.iter().find(|node| node["name"] == db_node).map(|node| of_node(spec, node).1);
            answer["state"] = "available".into();
            answer["postgres"] = json!({ "role": if leads { "primary" } else { "replica" }, "patroni_state": "running",
                "version": version_of(&service.spec.image).or(of_spec).unwrap_or_default() });
            if leads {
                let providers = nodes.iter().filter_map(|node| node["name"].as_str()).filter(|name| *name != db_node);
                let subscription = |provider: &str| {
                    let status = if self.provides(database, provider) { "replicating" } else { "down" };
                    json!({ "provider_node": provider, "name": format!("sub_{provider}_{db_node}"), "status": status })
                };
                answer["spock"] =
                    json!({ "read_only": "off", "subscriptions": providers.map(subscription).collect::<Value>() });
            }
        } else {
            answer["state"] =
                if (self.now / (10 * SECOND)).is_multiple_of(2) { "modifying" } else { "degraded" }.into();
            answer["postgres"] = json!({ "role": "replica", "patroni_state": "starting" });
            answer["error"] = "failed to connect to instance: dial error: connect: connection refused".into();
        }
        Some(answer)
    }

    /// True if the writes on `db_node` are replicated to the other db nodes.
    fn provides(&self, database: &str, db_node: &str) -> bool {
        let task = self.primary_of(database, db_node).and_then(|primary| self.settled_task(primary));
        task.is_some_and(|task| !matches!(self.behaviour(task), Behaviour::NoServer | Behaviour::NoReplication))
    }
}
