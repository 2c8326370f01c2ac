//! Runs the commands that users put in service labels, such as `pinnace.ready`. `backup.rs` builds on this.
//!
//! A *member* is a service that forms a cluster with other services, such as one instance of a replicated database. The
//! commands may contain passwords, so neither the commands nor their output leave this module.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use pinnace_core::swarm::databases::labelled::{CommandAnswer, LabelledMember};
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::reason::reports_exit;
use pinnace_core::swarm::{Node, NodeState, nodes_by_id, safety_labels};
use pinnace_core::text::sanitize::clean;
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::client::encoded;
use super::jobs::{COMMAND_TIMEOUT, EVICTED};
use super::{Container, Docker, DockerError, HelperCommand};

/// The environment variable that gives a label's command the IP address of the cluster member.
pub(super) const MEMBER: &str = "PINNACE_MEMBER";
/// The container settings that a helper job copies from the cluster member, in addition to image, user and networks.
const COPIED: [&str; 7] = ["Env", "Secrets", "Configs", "Dir", "Groups", "Hosts", "DNSConfig"];

/// Converts a label's command into arguments. As in a Dockerfile, a JSON list runs without a shell, so
/// `$PINNACE_MEMBER` is replaced with `address` here.
pub(super) fn words(command: &str, address: &str) -> Vec<String> {
    let fill = |word: String| word.replace(&format!("${{{MEMBER}}}"), address).replace(&format!("${MEMBER}"), address);
    match serde_json::from_str::<Vec<String>>(command) {
        Ok(words) if !words.is_empty() => words.into_iter().map(fill).collect(),
        _ => ["sh", "-c", command].map(str::to_owned).into(),
    }
}

/// Returns the container's address in a network that `all` containers share, or else its first address.
pub(super) fn address<'a>(container: &'a Container, all: &[Container]) -> Option<&'a str> {
    let is_shared = |(network, _): &&(String, String)| {
        all.iter().all(|other| other.addresses.iter().any(|(known, _)| known == network))
    };
    container.addresses.iter().find(is_shared).or(container.addresses.first()).map(|(_, address)| address.as_str())
}

/// Builds the task template of a job on node `host` with the container's image, networks and settings, and some
/// additional environment variables.
pub(super) fn job_beside(container: &Container, host: &NodeId, job: &HelperCommand, variables: &[String]) -> Value {
    let mut template = container.job_template(job, &[]);
    let own = &container.template["ContainerSpec"];
    for key in COPIED.into_iter().filter(|key| !own[key].is_null()) {
        template["ContainerSpec"][key] = own[key].clone();
    }
    if let Some(all) = template["ContainerSpec"]["Env"].as_array_mut() {
        all.extend(variables.iter().map(|variable| variable.as_str().into()));
    }
    template["Placement"] = json!({ "Constraints": [format!("node.id=={host}")] });
    template
}

/// Reads the exact text of a command label. The labels in [`pinnace_core::swarm::Service`] cannot be used, because they
/// have lost their line breaks.
pub(super) fn command_in(spec: &Value, label: &str) -> Option<String> {
    let [own, of_container] = [&spec["Labels"], &spec["TaskTemplate"]["ContainerSpec"]["Labels"]]
        .map(|labels| BTreeMap::deserialize(labels).unwrap_or_default());
    safety_labels::value_of(label, &own, &of_container).filter(|text| !text.trim().is_empty()).map(str::to_owned)
}

/// Returns the result of an exec, or `None` if it has not ended.
pub(super) fn answer_of_exec(exec: &Value) -> Option<CommandAnswer> {
    exec["ExitCode"].as_i64().filter(|_| exec["Running"] != true).map(CommandAnswer::of_exit)
}

/// Interprets the `Status` of a helper job's task that has ended.
pub(super) fn answer_of_job(status: &Value) -> CommandAnswer {
    let error = status["Err"].as_str().unwrap_or_default();
    match status["ContainerStatus"]["ExitCode"].as_i64() {
        _ if status["State"] == "complete" => CommandAnswer::Exit(0),
        _ if status["State"] == "shutdown" => CommandAnswer::NotAsked(EVICTED.to_owned()),
        Some(code) if reports_exit(error) => CommandAnswer::of_exit(code),
        // The engine's error for a container that did not start quotes the command, which may contain a password.
        _ if status["State"] == "failed" => {
            CommandAnswer::NotAsked("the command's program cannot be started".to_owned())
        }
        _ => CommandAnswer::NotAsked(format!("the helper service did not start: {}", clean(error))),
    }
}

impl Docker {
    /// Runs the command from a label such as `pinnace.ready` for each service in `asked`, concurrently. For a container
    /// on another node, the command runs in a helper job, whose name is that of `job` plus a number. `variable` is added
    /// to the command's environment.
    ///
    /// Returns `None` if the label no longer exists, for example after a rollback of the container labels.
    pub(crate) async fn ask_members(
        &self,
        (rule, label): (&LabelledMember, &str),
        asked: &[ServiceId],
        variable: Option<&str>,
        job: &HelperCommand,
    ) -> Result<Option<Vec<CommandAnswer>>, DockerError> {
        let ids: Vec<ServiceId> = rule.cluster.iter().map(|member| member.id.clone()).collect();
        let (command, mut containers, nodes, info) = tokio::try_join!(
            self.member_command(&rule.service, label),
            self.containers(&ids),
            self.nodes(),
            self.info()
        )?;
        let (Some(command), nodes) = (command, nodes_by_id(nodes)) else { return Ok(None) };
        containers.retain(|container| nodes.get(&container.node).is_some_and(|node| node.state != NodeState::Down));
        let ask = async |(nth, id): (usize, &ServiceId)| {
            let Some(container) = containers.iter().find(|container| container.service == *id) else {
                return CommandAnswer::NoTask;
            };
            let is_here = container.node == info.engine.node;
            let of_node = nodes.get(&container.node).filter(|_| !is_here || container.has_networks());
            let address =
                address(container, &containers).or(of_node.map(|node| node.address.as_str())).unwrap_or("127.0.0.1");
            let (command, mut variables) = (words(&command, address), vec![format!("{MEMBER}={address}")]);
            variables.extend(variable.map(str::to_owned));
            // A node that is about to be drained accepts no job. Another member's node has the image too.
            let mut hosts = [container].into_iter().chain(&containers).map(|container| &container.node);
            let answer = match hosts.find(|id| nodes.get(*id).is_some_and(Node::takes_tasks)) {
                _ if is_here => self.exec_to_end(container, &command, &variables).await,
                Some(host) => {
                    let job = HelperCommand { name: format!("{}-{}", job.name, nth + 1), command, ..job.clone() };
                    self.job_to_end(job_beside(container, host, &job, &variables), job).await
                }
                None => Ok(CommandAnswer::NotAsked("none of the members' nodes can run a helper service".to_owned())),
            };
            answer.unwrap_or_else(|fault| CommandAnswer::NotAsked(fault.why()))
        };
        Ok(Some(join_all(asked.iter().enumerate().map(ask)).await))
    }

    pub(super) async fn member_command(&self, service: &ServiceId, label: &str) -> Result<Option<String>, DockerError> {
        let read: Value = self.get("reading a service", &format!("/services/{}", encoded(service))).await?;
        Ok(command_in(&read["Spec"], label))
    }

    async fn exec_to_end(
        &self,
        container: &Container,
        command: &[String],
        variables: &[String],
    ) -> Result<CommandAnswer, DockerError> {
        let (id, _) = self.exec_with(container, command, variables).await?;
        let ended = answer_of_exec(&self.inspect_exec(&id).await?);
        Ok(ended.unwrap_or_else(|| CommandAnswer::NotAsked("Docker reported no exit code".to_owned())))
    }

    pub(super) async fn inspect_exec(&self, id: &str) -> Result<Value, DockerError> {
        self.get("reading the end of a command", &format!("/exec/{}/json", encoded(id))).await
    }

    async fn job_to_end(&self, template: Value, job: HelperCommand) -> Result<CommandAnswer, DockerError> {
        let docker = self.clone();
        let task = self.removing_job(job.name.clone(), COMMAND_TIMEOUT, async move {
            let made = docker.create_job(&job.name, &job.change, template, None).await?;
            docker.end_of_job(&made).await
        });
        Ok(answer_of_job(&task.await?["Status"]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_needs_no_shell() {
        assert_eq!(
            words(r#"["etcdctl", "--endpoints=$PINNACE_MEMBER:2379", "${PINNACE_MEMBER}"]"#, "a"),
            ["etcdctl", "--endpoints=a:2379", "a"]
        );
        assert_eq!(
            words("[ -e /ok ] && ping $PINNACE_MEMBER", "a"),
            ["sh", "-c", "[ -e /ok ] && ping $PINNACE_MEMBER"]
        );
    }
}
