//! Helper jobs: temporary services that pinnace creates to run a task once. pinnace hides them from its lists of
//! services.
//!
//! Helper jobs do not use Swarm's job modes. A manager that becomes leader for the second time starts each such job
//! twice, and may keep repeating it (moby#53632). Any new leader also retries a job that failed. In contrast, a
//! replicated service with the restart condition `none` keeps its finished task through elections, drains and restarts
//! of its node.
//!
//! A leftover helper job can still run if its task had not started yet, if someone updates the service, or if Docker
//! deletes the task, which happens after the node has been down for a day.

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
/// The message for a job whose task ended in the state `shutdown`. The engine reports no error in that case.
pub(super) const EVICTED: &str = "the helper service was stopped, because its node was drained or went down";
/// The label that marks a helper job. Its value is the id of the job's change, or empty if the job does not belong to a
/// change.
const JOB: &str = "pinnace.job";
/// How long a command may take, including the start of its container.
pub(super) const COMMAND_TIMEOUT: Duration = Duration::from_secs(60);
pub(super) const LOOK: Duration = Duration::from_millis(200);
/// The purposes of the jobs that have an `expiring_job_name`.
const EXPIRING: [&str; 2] = ["usage", "calls"];
const REMOVALS: u32 = 5;

pub(super) fn is_job(service: &Service) -> bool {
    service.name.starts_with(NAME_PREFIX) && service.label(JOB).is_some()
}

/// True if `name` is the name of a helper job: it starts with `pinnace-` and contains a UUID, with or without hyphens.
/// Events have no labels, so every job must be named this way to stay out of the history.
pub(super) fn is_job_name(name: &str) -> bool {
    let Some(rest) = name.strip_prefix(NAME_PREFIX) else { return false };
    let hex_length = |part: &str| if part.bytes().all(|byte| byte.is_ascii_hexdigit()) { part.len() } else { 0 };
    let lengths: Vec<usize> = rest.split('-').map(hex_length).collect();
    lengths.contains(&32) || lengths.windows(5).any(|parts| parts == [8, 4, 4, 4, 12])
}

pub(super) fn is_job_template(template: &str) -> bool {
    // A text search rules out almost all templates without parsing them.
    if !template.contains(JOB) {
        return false;
    }
    let template: Value = serde_json::from_str(template).unwrap_or_default();
    template["ContainerSpec"]["Labels"][JOB].is_string() && template["RestartPolicy"]["Condition"] == "none"
}

pub(super) fn has_ended(task: &Value) -> bool {
    matches!(task["Status"]["State"].as_str(), Some("complete" | "failed" | "rejected" | "shutdown"))
}

impl Docker {
    /// Creates a helper service that runs `template` once, and returns the service's id.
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

    /// Runs `work` with a timeout, and then removes the job `name`. The job is removed even if `work` fails or the
    /// caller stops waiting.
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

    /// Polls until the job's task has ended, and returns the task's JSON. The caller has to apply a timeout.
    pub(super) async fn end_of_job(&self, job: &ServiceId) -> Result<Value, DockerError> {
        loop {
            match self.ended_task(job).await? {
                Some(task) => return Ok(task),
                None => tokio::time::sleep(LOOK).await,
            }
        }
    }

    /// Returns the JSON of the task of the job with this id or name, or `None` if the task has not ended.
    pub(super) async fn ended_task(&self, job: &str) -> Result<Option<Value>, DockerError> {
        Ok(self.tasks_of_job(job).await?.into_iter().find(has_ended))
    }

    pub(super) async fn tasks_of_job(&self, job: &str) -> Result<Vec<Value>, DockerError> {
        self.get("running a helper service", &format!("/tasks?{}", filters(&[("service", &[job])]))).await
    }

    /// Returns a name for a job that belongs to no change, and has no running task after `life`. The name holds that
    /// moment, so that any later pinnace can remove the job if this one is killed.
    pub(super) fn expiring_job_name(&self, purpose: &str, life: Duration) -> String {
        format!("{NAME_PREFIX}{purpose}-{}-{}", self.unix_time_after(life), self.process().new_change())
    }

    /// Returns the time on the managers' clock, in seconds.
    pub(super) fn unix_time_after(&self, wait: Duration) -> i64 {
        (self.clock().now().after(wait).0 + self.clock_offset().0) / 1000
    }

    pub(super) async fn remove_expired_jobs(&self) -> Result<(), DockerError> {
        let now = self.unix_time_after(Duration::ZERO);
        for (name, change) in self.jobs().await? {
            let end = name.split('-').nth(2).and_then(|end| end.parse::<i64>().ok());
            if change.is_empty()
                && name.split('-').nth(1).is_some_and(|purpose| EXPIRING.contains(&purpose))
                && end.is_some_and(|end| end < now)
            {
                self.remove_job(&name).await?;
            }
        }
        Ok(())
    }

    /// Lists pinnace's helper jobs, as pairs of service name and change id.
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

    /// Removes a helper job, and retries after temporary errors. Succeeds if the job does not exist.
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
