//! `--verify`: whether the sites of a stack answer, before a deploy and after it.

mod request;

use std::time::Duration;

use futures_util::future::join_all;
use pinnace_core::plan::ProposedSite;
use pinnace_core::rollout::{LABEL_DISCOVERY, SiteAnswer, Verification};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{NodeState, Task};
use pinnace_core::text::command::Command;
use pinnace_core::text::problem::Problem;
use pinnace_core::time::{Time, span};

use self::request::REQUEST_TIMEOUT;
use crate::docker::Docker;
pub use crate::http::{NamedSites, Site};

/// The time that a request gets, however little is left.
const SHORTEST_REQUEST: Duration = Duration::from_secs(2);

fn request_limit(available: Option<Duration>) -> Duration {
    available.unwrap_or(REQUEST_TIMEOUT).clamp(SHORTEST_REQUEST, REQUEST_TIMEOUT)
}

impl NamedSites {
    /// Returns the clearest wrong answer, if there is one, and for each address whether it has a page.
    async fn ask(&self, docker: &Docker, limit: Duration) -> (SiteAnswer, Vec<bool>) {
        let answers = join_all(self.sites.iter().map(|site| request::ask(docker, site, limit))).await;
        let pages = answers.iter().map(|(answer, has_content)| answer.is_proof() && *has_content).collect();
        let answers = answers.into_iter().map(|(answer, _)| answer);
        let worst = answers.min_by_key(|answer| (answer.passes(), answer.is_unreached(), answer.is_proof()));
        (worst.unwrap_or_else(|| SiteAnswer::Silent("no address".to_owned())), pages)
    }

    /// Asks them before a deploy, and keeps their addresses for its steps. A site that hangs leaves most of the time to the deploy.
    pub async fn propose(all: &[Self], docker: &Docker, deadline: Option<Duration>) -> Vec<ProposedSite> {
        let limit = request_limit(deadline.map(|deadline| deadline.saturating_sub(docker.clock().boottime()) / 10));
        let propose = async |sites: &Self| {
            let rounds = join_all((0..Verification::ROUNDS).map(|_| sites.ask(docker, limit))).await;
            let (answers, pages): (Vec<SiteAnswer>, Vec<Vec<bool>>) = rounds.into_iter().unzip();
            let mut asked = sites.clone();
            for (at, site) in asked.sites.iter_mut().enumerate() {
                site.had_page = pages.iter().all(|round| round[at]);
            }
            let proposed = ProposedSite {
                name: sites.name.clone(),
                fault: answers.iter().find(|answer| !answer.passes()).map(ToString::to_string),
                has_worked: answers.iter().any(SiteAnswer::passes),
                no_proof: answers.iter().find(|answer| answer.passes() && !answer.is_proof()).map(ToString::to_string),
            };
            (asked, proposed)
        };
        let (asked, proposed): (Vec<Self>, _) = join_all(all.iter().map(propose)).await.into_iter().unzip();
        docker.hold_sites(&asked);
        proposed
    }
}

pub enum SiteStanding {
    /// With a good answer that has to repeat, or with the wait for a proxy. That takes only seconds, so no timeout ends it.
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
    /// When labels were last written from which a proxy may take its routes.
    relabelled: Option<Time>,
    began: Option<Duration>,
    verification: Verification,
}

impl SiteCheck {
    /// The pause between two looks.
    pub const PAUSE: Duration = Duration::from_secs(1);

    pub fn new(sites: NamedSites, stack: String, services: Vec<ServiceId>, relabelled: Option<Time>) -> Self {
        Self { sites, stack, services, relabelled, began: None, verification: Verification::default() }
    }

    /// Gives up sooner on a site that cannot be reached, because it worked before and nothing behind it is still starting.
    pub(crate) fn expect_answers(&mut self) {
        self.verification.expects_answers = true;
    }

    /// Looks once. Old tasks get the `stuck` time to end, and so does a site that cannot be reached. No request lasts long beyond the
    /// `deadline`.
    pub async fn look(&mut self, docker: &Docker, stuck: Duration, deadline: Option<Duration>) -> SiteStanding {
        let now = docker.clock().boottime();
        if now < *self.began.get_or_insert(now) + stuck && self.has_old_tasks(docker).await {
            return SiteStanding::Waits("the check starts once the old tasks have stopped".to_owned());
        }
        self.services.clear();
        if self.relabelled.is_some_and(|at| docker.clock().now().since(at) < LABEL_DISCOVERY) {
            let wait = span(LABEL_DISCOVERY);
            return SiteStanding::Confirms(format!(
                "the check starts {wait} after the label change, so that the proxy can read the labels"
            ));
        }
        let (answer, _) =
            self.sites.ask(docker, request_limit(deadline.map(|deadline| deadline.saturating_sub(now)))).await;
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
            None if answer.passes() => SiteStanding::Confirms(format!("{answer}; checking again to confirm")),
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
