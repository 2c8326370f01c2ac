//! Reads the control plane's tasks, which are its background operations on a database and are unrelated to swarm tasks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Instance, entries, text};
use crate::swarm::ServiceId;

/// An unfinished control plane task that a plan cancels before it touches a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OpenTask {
    pub database: String,
    /// The control plane's service in the swarm, used if no address is configured.
    pub service: Option<ServiceId>,
    pub task: String,
}

/// True if a control plane task with this status may still change something.
pub fn is_open(status: &Value) -> bool {
    matches!(status.as_str(), Some("pending" | "running" | "canceling"))
}

fn updates(tasks: &Value) -> impl Iterator<Item = &Value> {
    entries(&tasks["tasks"]).iter().filter(|task| matches!(task["type"].as_str(), Some("update" | "upgrade")))
}

/// Returns the id of the newest update in a list of control plane tasks, and whether that update is unfinished.
pub fn newest_update(tasks: &Value) -> Option<(String, bool)> {
    updates(tasks).next().map(|task| (text(&task["task_id"]), is_open(&task["status"])))
}

/// True if a page of control plane tasks reaches back to a completed update or to the database's creation, so that no
/// older page is needed.
pub fn has_last_success(tasks: &Value) -> bool {
    updates(tasks).any(|task| task["status"] == "completed")
        || entries(&tasks["tasks"]).iter().any(|task| task["type"] == "create")
}

/// Extracts the root cause from the error of a control plane task, dropping the "failed to …" clauses that wrap it.
pub fn task_cause(error: &str) -> String {
    let clauses: Vec<&str> = error.split(": ").map(str::trim).collect();
    let is_step = |clause: &&str| clause.starts_with("failed to ") || clause.contains("\"http");
    let first = clauses.iter().rposition(is_step).map_or(0, |last_step| last_step + 1).min(clauses.len() - 1);
    match clauses[first..].join(": ") {
        cause if cause == "context deadline exceeded" => "it timed out".to_owned(),
        cause => cause,
    }
}

/// True if an error or log line of a control plane task refers to the instance with this id.
pub fn names_instance(message: &str, instance: &str) -> bool {
    let is_part = |letter: char| letter.is_alphanumeric() || letter == '-' || letter == '_';
    message.split("::").skip(1).any(|rest| rest.split(|letter| !is_part(letter)).next() == Some(instance))
}

/// Returns the instances on which an update has failed since the last completed update. `None` if no update has failed.
///
/// The control plane's next task starts by redeploying what these instances had at the time of the failure, regardless
/// of the new spec. Only the first instance in the spec is exempt.
pub(super) fn failed_instances(tasks: &Value, instances: &[Instance]) -> Option<Vec<String>> {
    let since = updates(tasks).take_while(|task| task["status"] != "completed");
    let errors: Vec<String> =
        since.filter(|task| task["status"] == "failed").map(|task| text(&task["error"])).collect();
    let ids = instances.iter().map(|instance| instance.id.clone());
    errors.first().map(|_| ids.filter(|id| errors.iter().any(|error| names_instance(error, id))).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_cause_of_a_failure_is_the_end_of_its_chain() {
        for (error, cause) in [
            (
                "failed to update resource a::b: failed to inspect service: Get \"http://x/y\": context deadline exceeded",
                "it timed out",
            ),
            (
                "failed to update resource a::b: failed to wait: instance is in error state: start failed",
                "instance is in error state: start failed",
            ),
            ("failed to update resource a::b: failed to start", "failed to start"),
            ("no primary", "no primary"),
        ] {
            assert_eq!(task_cause(error), cause);
        }
    }

    #[test]
    fn a_failure_counts_until_an_update_completes() {
        let log: Value =
            serde_json::from_str(include_str!("../../../../../../tests/captures/pgedge/log-retry.json")).unwrap();
        let error = &entries(&log["entries"]).last().unwrap()["fields"]["error"];
        let instances = ["storefront-n2-9", "storefront-n2-9ptayhma"].map(|id| Instance::read(&json!({ "id": id })));
        for (statuses, failed) in [
            (&["failed", "completed"][..], true),
            (&["canceled", "failed"], true),
            (&["canceled", "completed"], false),
            (&["completed", "failed"], false),
        ] {
            let tasks: Vec<_> =
                statuses.iter().map(|status| json!({ "type": "update", "status": status, "error": error })).collect();
            let expected = failed.then(|| vec!["storefront-n2-9ptayhma".to_owned()]);
            assert_eq!(failed_instances(&json!({ "tasks": tasks }), &instances), expected, "{statuses:?}");
        }
    }
}
