//! The client for pgEdge's control plane. Each request is sent once: nothing there has a precondition, and one GET writes.

use std::path::{Path, PathBuf};
use std::time::Duration;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use pinnace_core::swarm::databases::control_plane::{
    Answers, DatabaseSpec, Delegation, ManagedDatabase, is_open, keeps_secrets,
};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::text::sanitize::clean;
use serde_json::{Value, json};

use crate::clock::Clock;
use crate::cluster::Cluster;
use crate::docker::{CertificatePaths, PortClient, base_url};
use crate::text_files::{FileKind, read_text};

/// The time limit of a read: a rollback waits for it.
const READ: Duration = Duration::from_secs(3);
/// The time limit of an update, during which each host asks the registry, for up to 30 s.
const WRITE: Duration = Duration::from_secs(90);
const DEFAULT_PORT: u16 = 3000;

pub(crate) struct ControlPlane {
    client: PortClient,
    url: String,
    clock: Clock,
    is_read_only: bool,
}

/// Why a request to change a database has no task.
pub(crate) enum NotAccepted {
    /// Nothing was changed.
    Refused(String),
    /// It may have been accepted.
    Unknown(String),
}

fn encoded(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string().replace("%2D", "-").replace("%5F", "_")
}

fn read_spec(file: &str) -> Result<Value, String> {
    let text = read_text(Path::new(file), FileKind::Spec).map_err(|error| format!("cannot read {file}: {error}"))?;
    // The parser's message may quote a secret.
    serde_json::from_str(text.trim_start_matches('\u{feff}'))
        .map_err(|error| format!("{file} is not JSON (line {}, column {})", error.line(), error.column()))
}

fn refusal(status: u16, body: &Value) -> String {
    let message = body["message"].as_str().map(|message| clean(&message.replace('\n', "; ")));
    format!("the control plane answers {status}{}", message.map(|text| format!(": {text}")).unwrap_or_default())
}

impl ControlPlane {
    /// Returns the client for the configured address, else for the node on which the control plane's service runs.
    pub(crate) async fn find(cluster: &Cluster, service: Option<&ServiceId>) -> Result<Self, String> {
        let (docker, settings) = (&cluster.docker, cluster.control_plane.clone().unwrap_or_default());
        let url = match (settings.url, service) {
            (Some(url), _) => url.trim_end_matches('/').to_owned(),
            (None, Some(service)) if docker.shares_network() => {
                let found = tokio::try_join!(docker.containers(std::slice::from_ref(service)), docker.nodes());
                let (containers, nodes) = found.map_err(|fault| fault.why())?;
                let container = containers.first().ok_or("no task of the control plane runs")?;
                let node =
                    nodes.iter().find(|node| node.id == container.node).ok_or("the control plane's node is gone")?;
                let port = container.setting("PGEDGE_HTTP__PORT").and_then(|port| port.parse().ok());
                let has_tls = settings.ca.is_some() || container.setting("PGEDGE_HTTP__CA_CERT").is_some();
                base_url(has_tls, &node.address, port.unwrap_or(DEFAULT_PORT))
            }
            _ => {
                return Err(
                    "the control plane's address is not known here: set `url` in `[[control_plane]]`".to_owned()
                );
            }
        };
        let [ca, cert, key] = [settings.ca, settings.cert, settings.key].map(|file| file.map(PathBuf::from));
        let tls = url.starts_with("https:").then_some(CertificatePaths { ca, cert, key, skip_verify: false });
        let client = docker.port_client(tls.as_ref()).map_err(|fault| fault.why())?;
        Ok(Self { client, url, clock: docker.clock(), is_read_only: docker.is_read_only() })
    }

    async fn get(&self, path: &str) -> Result<Value, String> {
        match self.client.call(&format!("{}/v1/{path}", self.url), None, READ).await {
            Ok((200, body)) => Ok(body),
            Ok((status, body)) => Err(refusal(status, &body)),
            Err(why) => Err(format!("the control plane at {} does not answer: {why}", self.url)),
        }
    }

    /// Reads all that a plan needs of a database.
    pub(crate) async fn managed(&self, database: &str, spec_file: Option<&str>) -> Result<ManagedDatabase, String> {
        let path = format!("databases/{}", encoded(database));
        let (whole, tasks) = (format!("{path}?include=available_upgrades"), format!("{path}/tasks?limit=10"));
        let (version, database, tasks, hosts) =
            tokio::try_join!(self.get("version"), self.get(&whole), self.get(&tasks), self.get("hosts"))?;
        let answers = Answers { version: &version, database: &database, tasks: &tasks, hosts: &hosts };
        ManagedDatabase::read(answers, spec_file.map(read_spec), self.clock.now())
    }

    pub(crate) async fn spec(&self, database: &str) -> Result<DatabaseSpec, String> {
        DatabaseSpec::of(&self.get(&format!("databases/{}", encoded(database))).await?)
    }

    /// Sends a request, built on the spec that was just read; returns the id of its task.
    pub(crate) async fn post(&self, request: &Delegation, mut spec: DatabaseSpec) -> Result<String, NotAccepted> {
        if self.is_read_only {
            return Err(NotAccepted::Refused("this cluster is read-only here".to_owned()));
        }
        let url = format!("{}/v1/databases/{}", self.url, encoded(&request.database));
        let (url, body) = if let Some(image) = &request.upgrade {
            (format!("{url}/upgrade"), json!({ "image": image }))
        } else {
            let keeps_secrets = keeps_secrets(&self.get("version").await.map_err(NotAccepted::Refused)?);
            if !spec.losses(keeps_secrets).is_empty() {
                let file = request.spec_file.as_deref().ok_or_else(|| "the spec would lose secrets".to_owned());
                file.and_then(|file| spec.complete(&read_spec(file)?, keeps_secrets)).map_err(NotAccepted::Refused)?;
            }
            (url, spec.request(&request.after))
        };
        match self.client.call(&url, Some(&body), WRITE).await.map_err(NotAccepted::Unknown)? {
            (status @ 400..500, body) => Err(NotAccepted::Refused(refusal(status, &body))),
            (status, body) => body["task"]["task_id"]
                .as_str()
                .map(str::to_owned)
                .ok_or_else(|| NotAccepted::Unknown(refusal(status, &body))),
        }
    }

    /// Returns the newest task that changes the spec of a database, by its id, and whether it is still open.
    pub(crate) async fn newest_task(&self, database: &str) -> Result<Option<(String, bool)>, String> {
        let all = self.get(&format!("databases/{}/tasks?limit=20", encoded(database))).await?;
        let mut tasks = all["tasks"].as_array().into_iter().flatten();
        let task = tasks.find(|task| matches!(task["type"].as_str(), Some("update" | "upgrade")));
        Ok(task.and_then(|task| Some((task["task_id"].as_str()?.to_owned(), is_open(&task["status"])))))
    }

    /// Reads the log of a task after an entry, or from its beginning. A `limit` would drop the older entries.
    pub(crate) async fn log(&self, database: &str, task: &str, after: Option<&str>) -> Result<Value, String> {
        let after = after.map(|entry| format!("?after_entry_id={}", encoded(entry))).unwrap_or_default();
        self.get(&format!("databases/{}/tasks/{}/log{after}", encoded(database), encoded(task))).await
    }

    /// Returns why a task did not complete.
    pub(crate) async fn error(&self, database: &str, task: &str) -> Option<String> {
        let task = self.get(&format!("databases/{}/tasks/{}", encoded(database), encoded(task))).await.ok()?;
        task["error"].as_str().map(clean)
    }

    /// Cancels a task, by the GET that writes.
    pub(crate) async fn cancel(&self, database: &str, task: &str) -> Result<(), String> {
        if self.is_read_only {
            return Err("this cluster is read-only here".to_owned());
        }
        self.get(&format!("databases/{}/tasks/{}/cancel", encoded(database), encoded(task))).await.map(drop)
    }
}
