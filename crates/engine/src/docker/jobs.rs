//! The jobs of pinnace: temporary services that run one task, once. No list shows them.
//!
//! They do not use Swarm's job modes. A manager that leads for the second time starts each such job twice and may go on repeating it
//! (moby#53632), and any new leader retries one that failed. A replicated service with restart `none` keeps its ended task in the slot,
//! through elections, drains and restarts of its node.

use std::time::Duration;

use bytes::Bytes;
use http::Method;
use pinnace_core::swarm::Service;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::text::redacted::Redacted;
use serde_json::{Value, json};

use super::client::{encoded, filters};
use super::{Docker, DockerError};

const NAME_PREFIX: &str = "pinnace-";
/// Why a job whose task is `shutdown` has no result. The engine gives no error for that.
pub(super) const EVICTED: &str = "the helper service was stopped, because its node was drained or went down";
/// The label of a job; its value is the id of its change, and empty for a single question.
const JOB: &str = "pinnace.job";
/// The time that a command may take, with the start of its container.
pub(super) const COMMAND_TIMEOUT: Duration = Duration::from_secs(60);
const LOOK: Duration = Duration::from_millis(200);
/// How often the removal of a job is tried.
const REMOVALS: u32 = 5;

/// Returns whether a service is a job of pinnace. Its mode does not matter: earlier versions used a job mode.
pub(super) fn is_job(service: &Service) -> bool {
    service.name.starts_with(NAME_PREFIX) && service.label(JOB).is_some()
}

/// Returns whether a name is that of a job of pinnace: it starts with `pinnace-` and contains a UUID, with or without
/// hyphens. Events have no labels, so every job must be named this way to stay out of the history.
pub(super) fn is_job_name(name: &str) -> bool {
    let Some(rest) = name.strip_prefix(NAME_PREFIX) else { return false };
    let hex_length = |part: &str| if part.bytes().all(|byte| byte.is_ascii_hexdigit()) { part.len() } else { 0 };
    let lengths: Vec<usize> = rest.split('-').map(hex_length).collect();
    lengths.contains(&32) || lengths.windows(5).any(|parts| parts == [8, 4, 4, 4, 12])
}

/// Returns whether a task's template, as JSON, is that of a job of pinnace.
pub(super) fn is_job_template(template: &str) -> bool {
    // Hardly any template has to be parsed for this.
    if !template.contains(JOB) {
        return false;
    }
    let template: Value = serde_json::from_str(template).unwrap_or_default();
    template["ContainerSpec"]["Labels"][JOB].is_string() && template["RestartPolicy"]["Condition"] == "none"
}

impl Docker {
    /// Creates the job that runs a task template once, and returns its id.
    pub(super) async fn create_job(
        &self,
        name: &str,
        change: &str,
        template: Value,
        login: Option<&Redacted>,
    ) -> Result<ServiceId, DockerError> {
        self.create_job_in_mode(name, change, template, json!({ "Replicated": { "Replicas": 1 } }), login).await
    }

    pub(super) async fn create_job_in_mode(
        &self,
        name: &str,
        change: &str,
        mut template: Value,
        mode: Value,
        login: Option<&Redacted>,
    ) -> Result<ServiceId, DockerError> {
        let labels = json!({ JOB: change });
        template["ContainerSpec"]["Labels"] = labels.clone();
        template["ContainerSpec"]["StopSignal"] = json!("SIGKILL");
        template["RestartPolicy"] = json!({ "Condition": "none" });
        let spec = json!({
            "Name": name, "Labels": labels, "TaskTemplate": template,
            "Mode": mode, "EndpointSpec": { "Mode": "dnsrr" },
        });

        let what = "running a helper service";
        let headers: Vec<_> = login.map(|header| ("x-registry-auth", header.reveal().to_owned())).into_iter().collect();
        let made = self.write(what, Method::POST, "/services/create", Bytes::from(spec.to_string()), &headers).await?;
        let made: Value = serde_json::from_slice(&made).map_err(|error| DockerError::bad(what, error))?;
        Ok(made["ID"].as_str().unwrap_or_default().into())
    }

    /// Does the work of a job, and removes the job whatever happens, also if the caller stops waiting.
    pub(super) async fn removing_job<T: Send + 'static>(
        &self,
        name: String,
        timeout: Duration,
        work: impl Future<Output = Result<T, DockerError>> + Send + 'static,
    ) -> Result<T, DockerError> {
        let docker = self.clone();
        let running = tokio::spawn(async move {
            let output = tokio::time::timeout(timeout, work).await;
            let removed = docker.remove_job(&name).await;
            output
                .unwrap_or_else(|_| Err(DockerError::timeout("running a helper service", timeout)))
                .and_then(|output| removed.map(|()| output))
        });
        running.await.map_err(|error| DockerError::bad("running a helper service", error))?
    }

    /// Waits for the end of a job's task, and returns the task.
    pub(super) async fn end_of_job(&self, job: &ServiceId) -> Result<Value, DockerError> {
        let path = format!("/tasks?{}", filters(&[("service", &[job.as_str()])]));
        loop {
            let tasks: Value = self.get("running a helper service", &path).await?;
            let has_ended = |task: &&Value| {
                matches!(task["Status"]["State"].as_str(), Some("complete" | "failed" | "rejected" | "shutdown"))
            };
            match tasks.as_array().into_iter().flatten().find(has_ended) {
                Some(task) => return Ok(task.clone()),
                None => tokio::time::sleep(LOOK).await,
            }
        }
    }

    /// Lists the jobs of pinnace: their names, each with the id of its change.
    pub async fn jobs(&self) -> Result<Vec<(String, String)>, DockerError> {
        let all: Value =
            self.get("listing the helper services", &format!("/services?{}", filters(&[("label", &[JOB])]))).await?;
        let job = |service: &Value| {
            Some((service["Spec"]["Name"].as_str()?.to_owned(), service["Spec"]["Labels"][JOB].as_str()?.to_owned()))
        };
        Ok(all
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(job)
            .filter(|(name, _)| name.starts_with(NAME_PREFIX))
            .collect())
    }

    /// Removes a job; succeeds if it does not exist.
    pub async fn remove_job(&self, name: &str) -> Result<(), DockerError> {
        let (path, mut left) = (format!("/services/{}", encoded(name)), REMOVALS);
        loop {
            match self.write("removing a helper service", Method::DELETE, &path, Bytes::new(), &[]).await {
                Err(fault) if fault.is_not_found() => return Ok(()),
                Err(fault) if left > 1 && !fault.is_final() => left -= 1,
                done => return done.map(drop),
            }
            tokio::time::sleep(LOOK).await;
        }
    }
}
