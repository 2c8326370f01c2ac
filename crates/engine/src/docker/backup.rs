//! Runs the command in a service's `pinnace.backup` label.
//!
//! A backup has to run exactly once, even if the connection drops or pinnace is killed. So it is first prepared, which
//! starts nothing, and then written into the journal. Any process can then call [`Docker::follow_backup`] as often as it
//! needs to.

use pinnace_core::journal::BackupState;
use pinnace_core::swarm::databases::labelled::CommandAnswer;
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::safety_labels::BACKUP_LABEL;
use serde_json::{Value, json};

use super::client::encoded;
use super::http_client::EngineCallLimits;
use super::jobs::COMMAND_TIMEOUT;
use super::member_commands::{MEMBER, address, answer_of_exec, answer_of_job, command_in, job_beside, words};
use super::{Docker, DockerError, HelperCommand};

/// A backup that is ready to start, or that has been started.
pub(crate) enum BackupRun {
    /// The command runs inside the task, whose engine is `engine`.
    Exec { engine: Docker, node: NodeId, id: String },
    /// The command runs in a helper job with the task's mounts. The template is `None` if the job exists already.
    Job { job: HelperCommand, template: Option<Value> },
}

impl BackupRun {
    /// Returns what the journal has to store, so that another process finds this run.
    pub(crate) fn state(&self) -> BackupState {
        match self {
            Self::Exec { node, id, .. } => BackupState::Exec { node: node.clone(), id: id.clone() },
            Self::Job { .. } => BackupState::Job,
        }
    }
}

impl Docker {
    /// Finds the backup that an earlier owner of the change started. Returns `None` if nothing is left of it.
    pub(crate) async fn find_backup(
        &self,
        state: &BackupState,
        job: &HelperCommand,
    ) -> Result<Option<BackupRun>, DockerError> {
        let BackupState::Exec { node, id } = state else {
            let exists = self.service_named(&job.name).await?.is_some();
            return Ok(exists.then(|| BackupRun::Job { job: job.clone(), template: None }));
        };
        let Some(engine) = self.engine_with_tasks_of(node).await? else { return Ok(None) };
        match engine.inspect_exec(id).await {
            Err(fault) if fault.is_not_found() => Ok(None),
            read => read.map(|_| Some(BackupRun::Exec { engine, node: node.clone(), id: id.clone() })),
        }
    }

    /// Prepares a service's backup without starting it. The inner error says why the command cannot be run.
    ///
    /// `proposed` is the name of the service if the change gives it a new spec, whose label then comes first.
    pub(crate) async fn prepare_backup(
        &self,
        service: &ServiceId,
        proposed: Option<&str>,
        job: &HelperCommand,
    ) -> Result<Result<BackupRun, CommandAnswer>, DockerError> {
        let not_asked = |why: &str| Ok(Err(CommandAnswer::NotAsked(why.to_owned())));
        let (own_command, containers, info) = tokio::try_join!(
            self.member_command(service, BACKUP_LABEL),
            self.containers(std::slice::from_ref(service)),
            self.info()
        )?;
        let new_spec = proposed.and_then(|name| self.held().specs(name).pop()).unwrap_or_default();
        let new_command = command_in(&new_spec, BACKUP_LABEL).filter(|new| Some(new) != own_command.as_ref());
        let Some(command) = new_command.as_ref().or(own_command.as_ref()) else {
            return not_asked("the label was removed");
        };
        let Some(container) = containers.iter().max_by_key(|container| container.node == info.engine.node) else {
            return Ok(Err(CommandAnswer::NoTask));
        };
        let address = address(container, &[]).unwrap_or("127.0.0.1");
        let (command, variable) = (words(command, address), format!("{MEMBER}={address}"));

        // A new command may write to a volume that arrives with it. Inside the old task, that dump would be lost.
        let (mut mounts, mut added) = (mounts_of(&container.template), mounts_of(&new_spec["TaskTemplate"]));
        added.retain(|new| new_command.is_some() && mounts.iter().all(|own| own["Target"] != new["Target"]));
        if added.is_empty()
            && let Some(engine) = self.engine_with_tasks_of(&container.node).await?
        {
            let id = engine.create_exec(container, &json!({ "Cmd": command, "Env": [variable] })).await?;
            return Ok(Ok(BackupRun::Exec { engine, node: container.node.clone(), id }));
        }

        let job = HelperCommand { command, ..job.clone() };
        let mut template = job_beside(container, &container.node, &job, std::slice::from_ref(&variable));
        mounts.append(&mut added);
        // Docker would expand the template with the helper's name, and mount a new, empty volume.
        if mounts.iter().any(|mount| mount.to_string().contains("{{")) {
            return not_asked(
                "the service's mounts use a template, so the command must run in the task; set `node_host`",
            );
        }
        template["ContainerSpec"]["Mounts"] = mounts.into();
        Ok(Ok(BackupRun::Job { job, template: Some(template) }))
    }

    /// Starts the backup unless it has started, and returns its result if it has ended. The output is discarded, because
    /// it could be a whole database dump.
    pub(crate) async fn follow_backup(&self, run: &mut BackupRun) -> Result<Option<CommandAnswer>, DockerError> {
        match run {
            BackupRun::Exec { engine, id, .. } => {
                let exec = engine.inspect_exec(id).await?;
                if exec["Running"] == true || exec["ExitCode"].is_i64() {
                    return Ok(answer_of_exec(&exec));
                }
                let (path, limits) =
                    (format!("/exec/{}/start", encoded(id)), EngineCallLimits::seconds(COMMAND_TIMEOUT.as_secs()));
                engine
                    .post_to_engine("running a command in a container", &path, &json!({ "Detach": true }), limits)
                    .await?;
                Ok(answer_of_exec(&engine.inspect_exec(id).await?))
            }
            BackupRun::Job { job, template } => {
                if let Some(spec) = template.clone() {
                    match self.create_job(&job.name, &job.change, spec, None).await {
                        Err(fault) if !fault.is_name_conflict() => return Err(fault),
                        _ => *template = None,
                    }
                }
                Ok(self.ended_task(&job.name).await?.map(|task| answer_of_job(&task["Status"])))
            }
        }
    }

    /// Returns a client for the engine of `node`, or `None` if pinnace cannot reach that engine.
    async fn engine_with_tasks_of(&self, node: &NodeId) -> Result<Option<Self>, DockerError> {
        if self.info().await?.engine.node == *node {
            return Ok(Some(self.clone()));
        }
        Ok(self.writing_engine_of(node).await.and_then(Result::ok))
    }
}

fn mounts_of(template: &Value) -> Vec<Value> {
    template["ContainerSpec"]["Mounts"].as_array().cloned().unwrap_or_default()
}
