//! The commands in the labels of a cluster's members. They may hold passwords, so they and their output stay in this module.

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
use super::jobs::EVICTED;
use super::{Container, Docker, DockerError, Job};

/// The variable that has the address of the member.
const MEMBER: &str = "PINNACE_MEMBER";
/// What a job takes from its member beside image, user and networks.
const COPIED: [&str; 7] = ["Env", "Secrets", "Configs", "Dir", "Groups", "Hosts", "DNSConfig"];

/// Returns the words of a command. As in a Dockerfile, a JSON list needs no shell; the address is then filled in here.
fn words(command: &str, address: &str) -> Vec<String> {
    let fill = |word: String| word.replace(&format!("${{{MEMBER}}}"), address).replace(&format!("${MEMBER}"), address);
    match serde_json::from_str::<Vec<String>>(command) {
        Ok(words) if !words.is_empty() => words.into_iter().map(fill).collect(),
        _ => ["sh", "-c", command].map(str::to_owned).into(),
    }
}

/// Returns the address of a container in a network that it shares with the other members, if there is one.
fn address<'a>(container: &'a Container, all: &[Container]) -> Option<&'a str> {
    let is_shared = |(network, _): &&(String, String)| {
        all.iter().all(|other| other.addresses.iter().any(|(known, _)| known == network))
    };
    container.addresses.iter().find(is_shared).or(container.addresses.first()).map(|(_, address)| address.as_str())
}

impl Docker {
    /// Runs the command in a label for some members at once. `None` if the label is gone, as after a rollback of the container's
    /// labels. Each job is named like `job`, with a number.
    pub(crate) async fn ask_members(
        &self,
        (rule, label): (&LabelledMember, &str),
        asked: &[ServiceId],
        job: &Job,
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
            let (command, variable) = (words(&command, address), format!("{MEMBER}={address}"));
            // A node that is about to be drained takes no job; that of another member has the image too.
            let mut hosts = [container].into_iter().chain(&containers).map(|container| &container.node);
            let answer = match hosts.find(|id| nodes.get(*id).is_some_and(Node::takes_tasks)) {
                _ if is_here => self.exec_to_end(container, &command, variable).await,
                Some(host) => {
                    let job = Job { name: format!("{}-{}", job.name, nth + 1), command, ..job.clone() };
                    self.job_to_end(container, host, job, variable).await
                }
                None => Ok(CommandAnswer::NotAsked("no node of a member takes a job".to_owned())),
            };
            answer.unwrap_or_else(|fault| CommandAnswer::NotAsked(fault.why()))
        };
        Ok(Some(join_all(asked.iter().enumerate().map(ask)).await))
    }

    /// Reads a label as it is written: the labels of a [`pinnace_core::swarm::Service`] have lost their line breaks.
    async fn member_command(&self, service: &ServiceId, label: &str) -> Result<Option<String>, DockerError> {
        let read: Value = self.get("reading a service", &format!("/services/{}", encoded(service))).await?;
        let spec = &read["Spec"];
        let [own, of_container] = [&spec["Labels"], &spec["TaskTemplate"]["ContainerSpec"]["Labels"]]
            .map(|labels| BTreeMap::deserialize(labels).unwrap_or_default());
        Ok(safety_labels::value_of(label, &own, &of_container)
            .filter(|text| !text.trim().is_empty())
            .map(str::to_owned))
    }

    async fn exec_to_end(
        &self,
        container: &Container,
        command: &[String],
        variable: String,
    ) -> Result<CommandAnswer, DockerError> {
        let (id, _) = self.exec_with(container, command, &[variable]).await?;
        let ended: Value = self.get("reading the end of a command", &format!("/exec/{}/json", encoded(&id))).await?;
        let code = ended["ExitCode"].as_i64().filter(|_| ended["Running"] != true);
        Ok(code.map_or_else(
            || CommandAnswer::NotAsked("the engine gives no exit code".to_owned()),
            CommandAnswer::of_exit,
        ))
    }

    async fn job_to_end(
        &self,
        beside: &Container,
        host: &NodeId,
        job: Job,
        variable: String,
    ) -> Result<CommandAnswer, DockerError> {
        let mut template = beside.job_template(&job, &[]);
        let own = &beside.template["ContainerSpec"];
        for key in COPIED.into_iter().filter(|key| !own[key].is_null()) {
            template["ContainerSpec"][key] = own[key].clone();
        }
        template["ContainerSpec"]["Env"].as_array_mut().into_iter().for_each(|all| all.push(variable.as_str().into()));
        template["Placement"] = json!({ "Constraints": [format!("node.id=={host}")] });
        let docker = self.clone();
        let task = self.removing_job(job.name.clone(), async move {
            let made = docker.create_job(&job.name, &job.change, template, None).await?;
            docker.end_of_job(&made).await
        });
        let status = task.await?["Status"].take();
        let error = status["Err"].as_str().unwrap_or_default();
        Ok(match status["ContainerStatus"]["ExitCode"].as_i64() {
            _ if status["State"] == "complete" => CommandAnswer::Exit(0),
            _ if status["State"] == "shutdown" => CommandAnswer::NotAsked(EVICTED.to_owned()),
            Some(code) if reports_exit(error) => CommandAnswer::of_exit(code),
            // The engine's words about a container that did not start quote the command.
            _ if status["State"] == "failed" => CommandAnswer::NotAsked("its program cannot be started".to_owned()),
            _ => CommandAnswer::NotAsked(format!("its job did not start: {}", clean(error))),
        })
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
