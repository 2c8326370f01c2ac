//! Implements `--verify`, which checks that a stack's sites answer before and after a deploy.
//!
//! A site that has to answer is a step of the plan that only watches. The plan holds just the site's name. The full URL
//! may contain secrets, so it stays in this process's memory.
//!
//! [`NamedSites::propose`] requests the sites before the deploy, and [`SiteCheck`] polls them afterwards. `request.rs`
//! sends the requests.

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

/// The minimum timeout for a request to a site, even if the deploy's deadline is closer.
const SHORTEST_REQUEST: Duration = Duration::from_secs(2);

fn request_limit(available: Option<Duration>) -> Duration {
    available.unwrap_or(REQUEST_TIMEOUT).clamp(SHORTEST_REQUEST, REQUEST_TIMEOUT)
}

impl NamedSites {
    /// Requests each URL once. Returns the worst answer, and for each URL whether it returned a non-empty page with a
    /// 2xx status.
    async fn ask(&self, docker: &Docker, limit: Duration) -> (SiteAnswer, Vec<bool>) {
        let answers = join_all(self.sites.iter().map(|site| request::ask(docker, site, limit))).await;
        let pages = answers.iter().map(|(answer, has_content)| answer.is_proof() && *has_content).collect();
        let answers = answers.into_iter().map(|(answer, _)| answer);
        let worst = answers.min_by_key(|answer| (answer.passes(), answer.is_unreached(), answer.is_proof()));
        (worst.unwrap_or_else(|| SiteAnswer::Silent("no address".to_owned())), pages)
    }

    /// Requests the `--verify` URLs before a deploy to find out whether they already work, and keeps them in memory for
    /// the checks afterwards. The timeout is a tenth of the time until `deadline`, within fixed bounds, so that a
    /// hanging site leaves most of the time to the deploy.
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

pub enum SiteCheckState {
    /// The check is waiting for the site to answer successfully several times, or for a proxy to read new labels. That
    /// takes only seconds, so the deploy's timeout does not apply. Holds a progress message.
    Confirms(String),
    /// The check is waiting for old tasks to stop, or for the site to answer successfully. Holds a progress message.
    Waits(String),
    Passed(String),
    /// The site answered, but the answer, such as a redirect to another host, does not show that the application works.
    Unverified(String),
    Failed(Problem),
}

/// Polls a site after a deploy, until the site has passed or failed.
pub struct SiteCheck {
    sites: NamedSites,
    /// The stack's name, for the `logs` command that a failure suggests.
    stack: String,
    /// The services whose old tasks may still be answering requests.
    services: Vec<ServiceId>,
    /// When the deploy last changed labels from which a reverse proxy may take its routes.
    relabelled: Option<Time>,
    began: Option<Duration>,
    verification: Verification,
}

impl SiteCheck {
    /// The pause between two polls of the site.
    pub const PAUSE: Duration = Duration::from_secs(1);

    pub fn new(sites: NamedSites, stack: String, services: Vec<ServiceId>, relabelled: Option<Time>) -> Self {
        Self { sites, stack, services, relabelled, began: None, verification: Verification::default() }
    }

    /// Makes the check give up sooner on an unreachable site. Use this if the site worked before, and no service behind
    /// it is still starting.
    pub(crate) fn expect_answers(&mut self) {
        self.verification.expects_answers = true;
    }

    /// Polls the site once. `stuck` limits both the wait for old tasks to stop and the wait for an unreachable site.
    /// Requests are shortened so that they do not run long past `deadline`.
    pub async fn look(&mut self, docker: &Docker, stuck: Duration, deadline: Option<Duration>) -> SiteCheckState {
        let now = docker.clock().boottime();
        if now < *self.began.get_or_insert(now) + stuck && self.has_old_tasks(docker).await {
            return SiteCheckState::Waits("the check starts once the old tasks have stopped".to_owned());
        }
        self.services.clear();
        if self.relabelled.is_some_and(|at| docker.clock().now().since(at) < LABEL_DISCOVERY) {
            let wait = span(LABEL_DISCOVERY);
            return SiteCheckState::Confirms(format!(
                "the check starts {wait} after the label change, so that the proxy can read the labels"
            ));
        }
        let (answer, _) =
            self.sites.ask(docker, request_limit(deadline.map(|deadline| deadline.saturating_sub(now)))).await;
        match self.verification.take(&answer, docker.clock().boottime(), stuck) {
            Some(Ok(())) if !answer.is_proof() => SiteCheckState::Unverified(format!("not verified: {answer}")),
            Some(Ok(())) => {
                SiteCheckState::Passed(format!("answered {} times in a row ({answer})", Verification::ROUNDS))
            }
            Some(Err(why)) if answer.is_unreached() => SiteCheckState::Failed(Problem::new(
                why,
                "check that the page exists, and that the proxy has a route to the service's network and port",
            )),
            Some(Err(why)) => SiteCheckState::Failed(Problem::new(
                why,
                Command::Logs(self.stack.clone()).shows("what the services have logged"),
            )),
            None if answer.passes() => SiteCheckState::Confirms(format!("{answer}; checking again to confirm")),
            None => SiteCheckState::Waits(answer.to_string()),
        }
    }

    /// True if an old task of the services is still present on a ready node. Also true if the tasks or the nodes cannot
    /// be read.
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
