//! Lists recent events of a service or a node, from whatever Docker and the journal still know. The diagnosis of a
//! service and the activity chart of a stack both select from these events.

use std::time::Duration;

use crate::history::{Deploy, Past};
use crate::reference::ImageRef;
use crate::swarm::{GroupKey, Node, Service, Task};
use crate::text::clean;
use crate::time::{Time, span};
use crate::timeline::limits::{DEFAULT_WAIT, SLACK};
use crate::timeline::{RunState, Workload};
use crate::world::{ServiceEventKind, World};

#[derive(Clone, Debug)]
pub(crate) struct RecentEvent<'a> {
    pub at: Time,
    /// The name of the service or the node.
    pub subject: &'a str,
    pub what: Happened<'a>,
}

#[derive(Clone, Debug)]
pub(crate) enum Happened<'a> {
    Deploy(Box<Deploy<'a>>),
    Scaling {
        from: u64,
        to: u64,
    },
    Restart,
    Creation,
    Removal,
    /// A run of a one-off service. The text is `began`, `completed` or `failed`.
    JobRun(&'static str, &'a Task),
    NodeOutage(Duration),
}

impl RecentEvent<'_> {
    /// Describes the event without its subject: `was scaled from 2 to 0`.
    pub fn predicate(&self) -> String {
        clean(&match &self.what {
            Happened::Deploy(deploy) if deploy.rollback.is_some() => {
                format!("was rolled back{}", deploy.describe(", which changed its"))
            }
            Happened::Deploy(deploy) => format!("changed{}", deploy.describe(" its")),
            Happened::Scaling { from, to } => format!("was scaled from {from} to {to}"),
            Happened::Restart => "restarted".to_owned(),
            Happened::Creation => "was created".to_owned(),
            Happened::Removal => "was removed".to_owned(),
            Happened::JobRun(verb, task) => {
                let image =
                    ImageRef::parse(&task.image).map_or_else(|_| task.image.to_string(), |image| image.short(false));
                format!("{verb} with image {image}")
            }
            Happened::NodeOutage(length) => format!("was down for {}", span(*length)),
        })
    }

    /// True if the event may have happened some time before `at`.
    pub(crate) fn may_be_earlier(&self) -> bool {
        matches!(&self.what, Happened::Deploy(deploy) if deploy.or_earlier && !deploy.has_task_near(SLACK))
    }

    pub fn sentence(&self) -> String {
        let lead = if matches!(self.what, Happened::JobRun(..)) { "the job " } else { "" };
        format!("{lead}{} {}", clean(self.subject), self.predicate())
    }
}

/// Lists the deploys that replaced a service's tasks, newest first. Writes that left the service unchanged are not
/// included.
pub(crate) fn deploys<'a>(world: &'a World, service: &'a Service) -> Vec<RecentEvent<'a>> {
    let past = Past::of(world, service);
    let last = past.last_deploy().map(|deploy| deploy.at);
    let mut all = Vec::new();
    for (deploy, before) in past.deploys.iter().zip(&past.deploys[1..]) {
        let replaced = deploy.replaced.or(Some(before.image));
        let whole = deploy.with_changes(replaced, past.edits_of(deploy));
        // A task dates its deploy well enough, unless tasks of another revision have the same time. A recorded external
        // deploy only shows when it was observed.
        let is_apart =
            deploy.at.since(before.at) > SLACK && deploy.until.is_none_or(|until| until.since(deploy.at) > SLACK);
        let is_known = !deploy.or_earlier || deploy.change.is_some() || last == Some(deploy.at);
        let is_dated = is_known || (is_apart && deploy.has_task_near(SLACK));
        if is_dated && whole.replaces_tasks() {
            all.push(RecentEvent { at: deploy.at, subject: &service.name, what: Happened::Deploy(Box::new(whole)) });
        }
    }
    all
}

/// Lists the changes to a service's replica count, newest first.
pub(crate) fn scalings<'a>(world: &'a World, service: &'a Service) -> Vec<RecentEvent<'a>> {
    let scaling = |at, from, to| RecentEvent { at, subject: &service.name, what: Happened::Scaling { from, to } };
    let events = || world.service_events().iter().rev().filter(|event| event.service == service.id);
    // The previous spec still shows the last scaling after Docker has dropped its event.
    let in_spec = service.previous_differs.iter().find_map(|edit| edit.before.zip(edit.after));
    let untold = in_spec.zip(service.updated.filter(|at| !events().any(|event| event.is_near(*at))));
    let texts = events().filter_map(|event| match event.kind {
        ServiceEventKind::Scaled { from, to } => Some(scaling(event.at, from, to)),
        _ => None,
    });
    untold.map(|((from, to), at)| scaling(at, from, to)).into_iter().chain(texts).collect()
}

/// Returns the restart that gave a running service its current tasks. Returns `None` if a deploy created those tasks.
pub(crate) fn restart<'a>(world: &'a World, service: &'a Service) -> Option<RecentEvent<'a>> {
    world.running_tasks(&service.id).next()?;
    let at = world.timeline(service).restart()?;
    let is_by_deploy = deploys(world, service)
        .iter()
        .any(|deploy| (deploy.at.before(SLACK)..=deploy.at.after(DEFAULT_WAIT)).contains(&at));
    (!is_by_deploy).then_some(RecentEvent { at, subject: &service.name, what: Happened::Restart })
}

pub(crate) fn creation(service: &Service) -> Option<RecentEvent<'_>> {
    Some(RecentEvent { at: service.created?, subject: &service.name, what: Happened::Creation })
}

pub(crate) fn removals<'a>(world: &'a World, stack: &GroupKey) -> Vec<RecentEvent<'a>> {
    let prefix = format!("{}_", stack.name);
    let removed = world
        .service_events()
        .iter()
        .filter(|event| event.kind == ServiceEventKind::Removed && event.name.starts_with(&prefix));
    removed.map(|event| RecentEvent { at: event.at, subject: &event.name, what: Happened::Removal }).collect()
}

/// Returns the latest run of a one-off service. Returns `None` for any other kind of service.
pub(crate) fn last_run<'a>(world: &'a World, job: &'a Service) -> Option<RecentEvent<'a>> {
    world.health(&job.id).filter(|health| health.workload == Workload::Job)?;
    let timeline = world.timeline(job);
    let run = timeline.last_runs().max_by_key(|run| run.task.since)?;
    let verb = match run.state {
        RunState::Completed => "completed",
        RunState::Running => "began",
        _ if run.has_failed() => "failed",
        _ => return None,
    };
    Some(RecentEvent { at: run.task.since?, subject: &job.name, what: Happened::JobRun(verb, run.task) })
}

/// Lists the known outages of a node that have ended.
pub(crate) fn outages<'a>(world: &'a World, node: &'a Node) -> Vec<RecentEvent<'a>> {
    let returns = world.node_returns.iter().filter(|event| event.node == node.id);
    let outage = |left, back: Time| RecentEvent {
        at: left,
        subject: &node.hostname,
        what: Happened::NodeOutage(back.since(left)),
    };
    returns.filter_map(|event| Some(outage(event.left?, event.at))).collect()
}
