//! What an ended task left behind: its log, and on the connected node its container and its volumes.

use std::collections::BTreeMap;

use pinnace_core::diagnosis::last_words::last_output;
use pinnace_core::swarm::id::NodeId;
use pinnace_core::swarm::logs::{LogEntry, LogOrigin};
use pinnace_core::swarm::postmortem::{LastWords, OutputLine, Postmortem, StaleVolume};
use pinnace_core::text::sanitize::clean;
use serde::Deserialize as _;
use serde_json::Value;

use super::client::{Docker, encoded};
use super::error::DockerError;
use super::task_health::words;

impl Docker {
    /// `log` reads the task's last lines. Without its spec they could not be masked, and are not read.
    pub(crate) async fn postmortem(
        &self,
        id: &str,
        log: impl Future<Output = Result<Vec<LogEntry>, DockerError>>,
    ) -> Postmortem {
        let task = self.get::<Value>("reading a task", &format!("/tasks/{}", encoded(id))).await;
        let (fault, task) = (task.as_ref().err().map(DockerError::why), task.unwrap_or_default());
        let (spec, status) = (&task["Spec"]["ContainerSpec"], &task["Status"]);
        let (mut last_words, mut container) = (fault.map_or(Ok(None), Err), None);
        let mut output = Vec::new();
        if let Some(id) = status["ContainerStatus"]["ContainerID"].as_str().filter(|id| !id.is_empty()) {
            let (lines, found) = tokio::join!(log, self.container(id));
            (last_words, container) =
                (lines.map_err(|fault| fault.why()).and_then(|lines| telling(&lines, spec, &mut output)), found.ok());
        }
        Postmortem {
            task: id.to_owned(),
            created: task["CreatedAt"].as_str().and_then(|at| self.clock_offset().read(at)),
            node: task["NodeID"].as_str().map(NodeId::from),
            last_words,
            output,
            was_out_of_memory: container.as_ref().and_then(|container| container["State"]["OOMKilled"].as_bool()),
            stale_volume: self.stale_volume(&task).await,
        }
    }

    async fn stale_volume(&self, task: &Value) -> Option<StaleVolume> {
        let options = |value: &Value| BTreeMap::<String, String>::deserialize(value).unwrap_or_default();
        let error = task["Status"]["Err"].as_str().unwrap_or_default();
        for mount in
            task["Spec"]["ContainerSpec"]["Mounts"].as_array()?.iter().filter(|mount| mount["Type"] == "volume")
        {
            let (name, wanted) = (
                mount["Source"].as_str().unwrap_or_default(),
                options(&mount["VolumeOptions"]["DriverConfig"]["Options"]),
            );
            // A spec without options takes the volume as it is.
            if name.is_empty() || wanted.is_empty() {
                continue;
            }
            let has_failed = error.contains("mount") && error.contains(&format!("/{name}/"));
            if self.info().await.is_ok_and(|info| task["NodeID"] == info.engine.node.as_str())
                && let Ok(volume) = self.get::<Value>("reading a volume", &format!("/volumes/{}", encoded(name))).await
            {
                if options(&volume["Options"]) != wanted {
                    return Some(StaleVolume { name: clean(name), is_certain: has_failed });
                }
            } else if has_failed && tried_others(error, &wanted) {
                return Some(StaleVolume { name: clean(name), is_certain: false });
            }
        }
        None
    }
}

/// Returns whether the error of a mount, `mount DEVICE:TARGET, data: addr=…`, has another device or server than the options.
fn tried_others(error: &str, options: &BTreeMap<String, String>) -> bool {
    let server = options.get("o").and_then(|all| all.split(',').find_map(|option| option.strip_prefix("addr=")));
    // The engine puts an address in the place of a name.
    let server = server.filter(|server| server.parse::<std::net::IpAddr>().is_ok() && error.contains("addr="));
    error.contains("failed to mount local volume")
        && (options.get("device").is_some_and(|device| !error.contains(&format!("{device}:")))
            || server.is_some_and(|server| !error.contains(server)))
}

fn telling(log: &[LogEntry], spec: &Value, output: &mut Vec<OutputLine>) -> Result<Option<LastWords>, String> {
    let own: Vec<&LogEntry> = log.iter().filter(|line| line.origin != LogOrigin::Engine).collect();
    let lines: Vec<&str> = own.iter().map(|line| line.text.as_str()).collect();
    if let ([], [refusal, ..]) = (&lines[..], log) {
        return Err(refusal.text.as_str().to_owned());
    }
    let command = [words(&spec["Command"]), words(&spec["Args"]), words(&spec["Healthcheck"]["Test"])].concat();
    let variables = words(&spec["Env"]);
    *output = last_output(&own, &variables, &command);
    Ok(LastWords::find(&lines, &variables, &command))
}
