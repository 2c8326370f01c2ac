//! `--verify`: whether the sites of a stack answer, before a deploy and after it.

mod request;

use std::time::Duration;

use futures_util::future::join_all;
use pinnace_core::plan::ProposedSite;
use pinnace_core::rollout::{SiteAnswer, Verification};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{NodeState, Task};
use pinnace_core::text::command::Command;
use pinnace_core::text::problem::Problem;

use self::request::REQUEST_TIMEOUT;
use crate::docker::Docker;
pub use crate::http::{NamedSites, Site};

/// The time that a request gets, however little is left.
const SHORTEST_REQUEST: Duration = Duration::from_secs(2);

fn request_limit(available: Option<Duration>) -> Duration {
    available.unwrap_or(REQUEST_TIMEOUT).clamp(SHORTEST_REQUEST, REQUEST_TIMEOUT)
}

impl NamedSites {
    /// Returns the clearest wrong answer, if there is one.
    async fn ask(&self, docker: &Docker, limit: Duration) -> SiteAnswer {
        let answers = join_all(self.sites.iter().map(|site| request::ask(docker, site, limit))).await;
        let worst =
            answers.into_iter().min_by_key(|answer| (answer.passes(), answer.is_unreached(), answer.is_proof()));
        worst.unwrap_or_else(|| SiteAnswer::Silent("no address".to_owned()))
    }

    /// Asks them before a deploy, and keeps their addresses for its steps. A site that hangs leaves most of the time to the deploy.
    pub async fn propose(all: &[Self], docker: &Docker, deadline: Option<Duration>) -> Vec<ProposedSite> {
        docker.hold_sites(all);
        let limit = request_limit(deadline.map(|deadline| deadline.saturating_sub(docker.clock().boottime()) / 10));
        let propose = async |sites: &Self| {
            let answers = join_all((0..Verification::ROUNDS).map(|_| sites.ask(docker, limit))).await;
            ProposedSite {
                name: sites.name.clone(),
                fault: answers.iter().find(|answer| !answer.passes()).map(ToString::to_string),
                has_worked: answers.iter().any(SiteAnswer::passes),
                no_proof: answers.iter().find(|answer| answer.passes() && !answer.is_proof()).map(ToString::to_string),
            }
        };
        join_all(all.iter().map(propose)).await
    }
}

pub enum SiteStanding {
    /// With a good answer, which has to repeat. That takes only seconds, so no timeout ends it.
    Confirms(String),
    /// With what it waits for: old tasks, or an answer that has yet to become good.
    Waits(String),
    Passed(String),
    /// With the answer, which says nothing about the application.
    Unverified(String),
    Failed(Problem),
}

/// The check of a site after a deploy.
pub struct SiteCheck {
    sites: NamedSites,
    /// The name of the stack, as a word of a command.
    stack: String,
    /// Those whose old tasks may still answer.
    services: Vec<ServiceId>,
    began: Option<Duration>,
    verification: Verification,
}

impl SiteCheck {
    /// The pause between two looks.
    pub const PAUSE: Duration = Duration::from_secs(1);

    pub fn new(sites: NamedSites, stack: String, services: Vec<ServiceId>) -> Self {
        Self { sites, stack, services, began: None, verification: Verification::default() }
    }

    /// Looks once. Old tasks get the `stuck` time to end, and so does a site that cannot be reached. No request lasts long beyond the
    /// `deadline`.
    pub async fn look(&mut self, docker: &Docker, stuck: Duration, deadline: Option<Duration>) -> SiteStanding {
        let now = docker.clock().boottime();
        if now < *self.began.get_or_insert(now) + stuck && self.has_old_tasks(docker).await {
            return SiteStanding::Waits("it is asked once the old tasks have stopped".to_owned());
        }
        self.services.clear();
        let answer = self.sites.ask(docker, request_limit(deadline.map(|deadline| deadline.saturating_sub(now)))).await;
        match self.verification.take(&answer, docker.clock().boottime(), stuck) {
            Some(Ok(())) if !answer.is_proof() => SiteStanding::Unverified(format!("not verified: {answer}")),
            Some(Ok(())) => {
                SiteStanding::Passed(format!("answered {} times in a row ({answer})", Verification::ROUNDS))
            }
            Some(Err(why)) if answer.is_unreached() => SiteStanding::Failed(Problem::new(
                why,
                "check that the page exists, and that the proxy has a route to the service's network and port",
            )),
            Some(Err(why)) => SiteStanding::Failed(Problem::new(
                why,
                Command::Logs(self.stack.clone()) + " shows what the services have logged",
            )),
            None if answer.passes() => SiteStanding::Confirms(format!("{answer}, which has to repeat")),
            None => SiteStanding::Waits(answer.to_string()),
        }
    }

    /// What cannot be read may still be there.
    async fn has_old_tasks(&mut self, docker: &Docker) -> bool {
        while let Some(service) = self.services.last() {
            let Ok(mut tasks) = docker.tasks_of(service).await else { return true };
            tasks.retain(Task::lingers);
            if !tasks.is_empty() {
                let Ok(nodes) = docker.nodes().await else { return true };
                let is_heard = |task: &Task| {
                    nodes.iter().any(|node| task.node.as_ref() == Some(&node.id) && node.state == NodeState::Ready)
                };
                if tasks.iter().any(is_heard) {
                    return true;
                }
            }
            self.services.pop();
        }
        false
    }
}
