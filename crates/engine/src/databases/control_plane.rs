//! The HTTP client for pgEdge's control plane.
//!
//! The client never retries a request, because the API has no preconditions and even one of its GET requests
//! (cancelling a task) has side effects.

use std::path::{Path, PathBuf};
use std::time::Duration;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use pinnace_core::swarm::databases::Effort;
use pinnace_core::swarm::databases::control_plane::{
    ControlPlaneResponses, DatabaseSpec, Delegation, ManagedDatabase, has_last_success, is_control_plane, is_open,
    keeps_secrets, newest_update,
};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{ControlPlaneSettings, GroupKey, GroupKind, Service};
use pinnace_core::text::sanitize::clean;
use serde_json::{Value, json};

use super::certificates;
use crate::cluster::Cluster;
use crate::docker::{CertificatePaths, Docker, PortClient, base_url};
use crate::text_files::{InputFileKind, read_text};

/// The timeout for reads. It is short because a rollback may be waiting for the answer.
const READ: Duration = Duration::from_secs(3);
/// The timeout for a database update. Before the control plane answers, each host queries the registry for up to 30 s.
const WRITE: Duration = Duration::from_secs(90);
const DEFAULT_PORT: u16 = 3000;
/// The page size for listing control plane tasks; `PAGES` limits the number of pages. The list can be long, because
/// each scheduled backup of each db node is a task.
const PAGE: usize = 100;
const PAGES: usize = 50;

pub(crate) struct ControlPlane {
    client: PortClient,
    url: String,
    docker: Docker,
    /// The response to `GET /v1/version`.
    version: Value,
}

/// The reason why a request to change a database returned no task id.
pub(crate) enum NotAccepted {
    /// The request was rejected or never sent, so nothing was changed.
    Refused(String),
    /// The outcome is unknown: the control plane may have accepted the request.
    Unknown(String),
}

fn encoded(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string().replace("%2D", "-").replace("%5F", "_")
}

fn read_spec(file: &str) -> Result<Value, String> {
    let text =
        read_text(Path::new(file), InputFileKind::Spec).map_err(|error| format!("cannot read {file}: {error}"))?;
    // The parser's message may quote a secret.
    serde_json::from_str(text.trim_start_matches('\u{feff}'))
        .map_err(|error| format!("{file} is not JSON (line {}, column {})", error.line(), error.column()))
}

fn refusal(status: u16, body: &Value) -> String {
    let message = body["message"].as_str().map(|message| clean(&message.replace('\n', "; ")));
    format!("the control plane answers {status}{}", message.map_or_default(|text| format!(": {text}")))
}

/// Returns the base URL of each container of the given control plane services.
async fn addresses(
    docker: &Docker,
    settings: &ControlPlaneSettings,
    services: &[ServiceId],
) -> Result<Vec<String>, String> {
    let (containers, nodes) =
        tokio::try_join!(docker.containers(services), docker.nodes()).map_err(|fault| fault.why())?;
    let urls = containers.iter().filter_map(|container| {
        let node = nodes.iter().find(|node| node.id == container.node)?;
        let port = container.setting("PGEDGE_HTTP__PORT").and_then(|port| port.parse().ok());
        let has_tls = settings.ca.is_some() || container.setting("PGEDGE_HTTP__CA_CERT").is_some();
        Some(base_url(has_tls, &node.address, port.unwrap_or(DEFAULT_PORT)))
    });
    Ok(urls.collect())
}

impl ControlPlane {
    /// Connects to the configured URL, or else to the node that runs `service`.
    ///
    /// If that server does not answer, the other control plane servers in the swarm are tried, because each server can
    /// serve all hosts.
    pub(crate) async fn find(cluster: &Cluster, service: Option<&ServiceId>) -> Result<Self, String> {
        let (docker, settings) = (&cluster.docker, cluster.control_plane.clone().unwrap_or_default());
        let service = service.filter(|_| docker.shares_network());
        let first = match (&settings.url, service) {
            (Some(url), _) => Some(url.trim_end_matches('/').to_owned()),
            (None, Some(service)) => {
                addresses(docker, &settings, std::slice::from_ref(service)).await?.into_iter().next()
            }
            (None, None) => {
                return Err("the control plane's address is unknown: set `url` in `[[control_plane]]`".to_owned());
            }
        };
        let found = match &first {
            Some(url) => Self::connect(docker, &settings, url).await,
            None => Err("the control plane has no running task".to_owned()),
        };
        if found.is_ok() || service.is_none() {
            return found;
        }
        let all = docker.services(None).await.map_err(|fault| fault.why())?;
        let all: Vec<ServiceId> = all.into_iter().filter(is_control_plane).map(|service| service.id).collect();
        let others = if all.is_empty() { Vec::new() } else { addresses(docker, &settings, &all).await? };
        for url in others.iter().filter(|url| Some(*url) != first.as_ref()) {
            if let Ok(other) = Self::connect(docker, &settings, url).await {
                return Ok(other);
            }
        }
        found
    }

    async fn connect(docker: &Docker, settings: &ControlPlaneSettings, url: &str) -> Result<Self, String> {
        let [ca, cert, key] =
            [&settings.ca, &settings.cert, &settings.key].map(|file| file.as_ref().map(PathBuf::from));
        if cert.is_some() != key.is_some() {
            return Err("`[[control_plane]]` needs both `cert` and `key`, or neither".to_owned());
        }
        let tls = url.starts_with("https:").then_some(CertificatePaths { ca, cert, key, skip_verify: false });
        let client = docker.port_client(tls.as_ref());
        let client =
            client.map_err(|fault| format!("a file set in `[[control_plane]]` cannot be used: {}", fault.why()))?;
        let mut api = Self { client, url: url.to_owned(), docker: docker.clone(), version: Value::Null };
        api.version = api.get("version").await?;
        Ok(api)
    }

    async fn get(&self, path: &str) -> Result<Value, String> {
        let url = &self.url;
        let unusable = |mistake: &str| format!("the control plane at {url} cannot be used: {mistake}");
        match self.client.call(&format!("{url}/v1/{path}"), None, READ).await {
            Ok((200, body)) => Ok(body),
            Ok((400, Value::Null)) if url.starts_with("http:") => Err(unusable(certificates::EXPECTS_TLS)),
            Ok((status, body)) => Err(refusal(status, &body)),
            Err(why) if let Some(mistake) = certificates::explain(&why) => Err(unusable(&mistake)),
            Err(why) => Err(format!("the control plane at {url} does not answer: {why}")),
        }
    }

    /// Reads the state of a database. With an effort above [`Effort::Watch`], also reads the older tasks and exact
    /// resource limits that planning needs.
    pub(crate) async fn managed(
        &self,
        id: &str,
        effort: Effort,
        spec_file: Option<&str>,
    ) -> Result<ManagedDatabase, String> {
        let whole = format!("databases/{}?include=available_upgrades", encoded(id));
        // Only a plan needs to know which updates have failed.
        let tasks = self.tasks(id, |page| effort == Effort::Watch || has_last_success(page));
        let (database, tasks, hosts) = tokio::try_join!(self.get(&whole), tasks, self.get("hosts"))?;
        let services =
            if effort > Effort::Watch { self.limited(id, &DatabaseSpec::of(&database)?).await? } else { Vec::new() };
        let answers = ControlPlaneResponses {
            version: &self.version,
            database: &database,
            tasks: &tasks,
            hosts: &hosts,
            services: &services,
        };
        ManagedDatabase::read(answers, spec_file.map(read_spec), self.docker.clock().now())
    }

    /// Reads the Docker services of a database if its spec has only rounded resource limits. Otherwise returns an empty
    /// list.
    async fn limited(&self, id: &str, spec: &DatabaseSpec) -> Result<Vec<Service>, String> {
        if !spec.is_rounded() {
            return Ok(Vec::new());
        }
        let group = GroupKey { kind: GroupKind::Database, name: id.to_owned() };
        self.docker.services_of(&group).await.map_err(|fault| fault.why())
    }

    /// Lists the tasks of a database, newest first. Stops after the first page for which `is_enough` returns true.
    async fn tasks(&self, database: &str, is_enough: impl Fn(&Value) -> bool) -> Result<Value, String> {
        let (mut all, mut after) = (Vec::new(), String::new());
        for _ in 0..PAGES {
            let page = self.get(&format!("databases/{}/tasks?limit={PAGE}{after}", encoded(database))).await?;
            let tasks = page["tasks"].as_array().map_or(&[][..], Vec::as_slice);
            all.extend_from_slice(tasks);
            let last = tasks.last().and_then(|task| task["task_id"].as_str());
            match last.filter(|_| tasks.len() == PAGE && !is_enough(&page)) {
                Some(last) => after = format!("&after_task_id={}", encoded(last)),
                None => break,
            }
        }
        Ok(json!({ "tasks": all }))
    }

    pub(crate) async fn spec(&self, database: &str) -> Result<DatabaseSpec, String> {
        DatabaseSpec::of(&self.get(&format!("databases/{}", encoded(database))).await?)
    }

    /// Sends an update or upgrade request, and returns the id of the resulting task. An update is based on `spec`,
    /// which the caller must have just read.
    pub(crate) async fn post(&self, request: &Delegation, spec: DatabaseSpec) -> Result<String, NotAccepted> {
        if self.docker.is_read_only() {
            return Err(NotAccepted::Refused("pinnace is in read-only mode".to_owned()));
        }
        let url = format!("{}/v1/databases/{}", self.url, encoded(&request.database));
        let (url, body) = if let Some(image) = &request.upgrade {
            (format!("{url}/upgrade"), json!({ "image": image }))
        } else {
            let services = self.limited(&request.database, &spec).await.map_err(NotAccepted::Refused)?;
            let (mut spec, keeps_secrets) = (spec.with_limits(&services), keeps_secrets(&self.version));
            if !spec.losses(keeps_secrets).is_empty() {
                let file = request
                    .spec_file
                    .as_deref()
                    .ok_or_else(|| format!("the spec would lose {}", spec.losses(keeps_secrets).join(", ")));
                file.and_then(|file| spec.complete(&read_spec(file)?, keeps_secrets)).map_err(NotAccepted::Refused)?;
            }
            (url, spec.with_first(request.first.as_deref()).request(&request.after))
        };
        match self.client.call(&url, Some(&body), WRITE).await.map_err(NotAccepted::Unknown)? {
            (status @ 400..500, body) => Err(NotAccepted::Refused(refusal(status, &body))),
            (status, body) => body["task"]["task_id"]
                .as_str()
                .map(str::to_owned)
                .ok_or_else(|| NotAccepted::Unknown(refusal(status, &body))),
        }
    }

    /// Returns the id of the newest task that changes the database's spec, and true if that task is unfinished.
    pub(crate) async fn newest_task(&self, database: &str) -> Result<Option<(String, bool)>, String> {
        let tasks = self.tasks(database, |page| newest_update(page).is_some() || has_last_success(page)).await?;
        Ok(newest_update(&tasks))
    }

    /// Reads a task's log, starting after the entry `after` or else from the beginning. No `limit` is sent, because the
    /// API would then drop the older entries.
    pub(crate) async fn log(&self, database: &str, task: &str, after: Option<&str>) -> Result<Value, String> {
        let after = after.map_or_default(|entry| format!("?after_entry_id={}", encoded(entry)));
        self.get(&format!("databases/{}/tasks/{}/log{after}", encoded(database), encoded(task))).await
    }

    async fn task(&self, database: &str, task: &str) -> Result<Value, String> {
        self.get(&format!("databases/{}/tasks/{}", encoded(database), encoded(task))).await
    }

    /// Returns a task's error message, or `None` if the task has no error or cannot be read.
    pub(crate) async fn error(&self, database: &str, task: &str) -> Option<String> {
        self.task(database, task).await.ok()?["error"].as_str().map(clean)
    }

    /// Asks the control plane to cancel a task, unless the task has ended or is already being cancelled. Returns true
    /// if the task has ended.
    ///
    /// The request is a GET, although it has side effects.
    pub(crate) async fn cancel(&self, database: &str, task: &str) -> Result<bool, String> {
        let status = self.task(database, task).await?["status"].take();
        if !is_open(&status) || status == "canceling" {
            return Ok(!is_open(&status));
        }
        if self.docker.is_read_only() {
            return Err("pinnace is in read-only mode".to_owned());
        }
        match self.get(&format!("databases/{}/tasks/{}/cancel", encoded(database), encoded(task))).await {
            Ok(_) => Ok(false),
            // The task may have ended since its status was read.
            Err(why) => {
                if is_open(&self.task(database, task).await?["status"]) {
                    Err(why)
                } else {
                    Ok(true)
                }
            }
        }
    }
}
