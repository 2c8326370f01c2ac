//! What has to be explained: the failures of one service, when they began, and the deploy before them.

use std::cmp::Reverse;
use std::time::Duration;

use crate::reference::same;
use crate::swarm::postmortem::{LastWords, Postmortem, Topic};
use crate::swarm::{
    FailureAction, Health, HealthState, NodeState, SETTLED, Service, SpecDifference, Task, TaskState, UpdateState,
    has_crashed,
};
use crate::time::Time;
use crate::world::{ServiceEventKind, World};

/// By how much the times of one event differ between a service, its tasks and their nodes.
pub(super) const SLACK: Duration = Duration::from_secs(3);
/// For how long an event stays a suspect if the engine has forgotten the first failure.
pub(super) const RECENT: Duration = Duration::from_secs(3600);
/// The same for a suspect of which only the time speaks.
pub(super) const VERY_RECENT: Duration = Duration::from_secs(900);
/// The time after an event within which a failure came with it.
pub(super) const AT_ONCE: Duration = Duration::from_secs(25);
/// The time before the newest failure in which others belong to it.
const SERIES: Duration = Duration::from_secs(600);

/// An update that gave a service another revision.
#[derive(Clone, Debug)]
pub(super) struct Deploy<'a> {
    pub at: Time,
    /// The images before and after it, if they differ.
    pub images: Option<(&'a str, &'a str)>,
    pub edits: Vec<SpecDifference>,
}

impl<'a> Deploy<'a> {
    /// Any later write overwrites the previous spec. Then tasks may still show the deploy, or the engine's events.
    pub(super) fn last(world: &'a World, service: &'a Service) -> Option<Self> {
        if service.has_new_revision() {
            let edits = service.previous_differs.iter().filter(|part| part.replaces_tasks()).cloned().collect();
            return Some(Self::new(service.last_update()?, &service.previous.as_ref()?.image, service.image(), edits));
        }
        if service.rollback().is_some() {
            return None;
        }
        let (own, others): (Vec<&Task>, Vec<&Task>) =
            world.tasks(&service.id).iter().partition(|task| service.is_revision_of(task));
        if let Some(old) = others.into_iter().max_by_key(|task| task.created) {
            return Self::between(
                old,
                own.into_iter().filter(|task| task.created > old.created).min_by_key(|task| task.created)?,
            );
        }
        world.service_events().iter().rev().find_map(|event| match &event.kind {
            ServiceEventKind::Image { from, to } if event.service == service.id && same(to, service.image()) => {
                Some(Self::new(event.at, from, to, Vec::new()))
            }
            _ => None,
        })
    }

    fn between(old: &'a Task, new: &'a Task) -> Option<Self> {
        let edits =
            new.parts.as_ref().zip(old.parts.as_ref()).map(|(new, old)| new.differences(old)).unwrap_or_default();
        Some(Self::new(new.created?, &old.image, &new.image, edits))
    }

    fn new(at: Time, from: &'a str, to: &'a str, edits: Vec<SpecDifference>) -> Self {
        Self { at, images: (from != to).then_some((from, to)), edits }
    }
}

pub(super) struct Trouble<'a> {
    pub world: &'a World,
    pub service: &'a Service,
    pub health: &'a Health,
    /// The newest first.
    pub failures: Vec<&'a Task>,
    pub began: Time,
    /// Set if it may have begun before: the engine keeps five tasks of a slot.
    pub is_start_forgotten: bool,
    pub deploy: Option<Deploy<'a>>,
    /// Set if the failures are those of a revision that the service no longer has.
    pub is_replaced: bool,
    /// Set if it is known to have returned to the revision before that one.
    pub is_taken_back: bool,
}

impl<'a> Trouble<'a> {
    /// `None` for a service that is well, and had no failure lately.
    pub(super) fn of(world: &'a World, service: &'a Service) -> Option<Self> {
        let health = world.health(&service.id)?;
        let (tasks, now) = (world.tasks(&service.id), world.heard?);
        let is_wrong = health.state.is_trouble();
        let mut failures: Vec<&Task> =
            tasks.iter().filter(|task| task.failed() || has_crashed(service, task)).collect();
        // A task whose node lost a label did nothing wrong, and its log explains nothing.
        failures.retain(|task| !task.was_evicted());
        failures.sort_by_key(|task| Reverse(task.since));
        let newest = failures.first().copied();
        let last = newest.and_then(|task| task.since).unwrap_or_default();
        if !is_wrong
            && (now.since(last) >= SERIES || matches!(health.state, HealthState::Finished | HealthState::Stopped))
        {
            return None;
        }
        let replaced = newest.filter(|task| !is_wrong && !service.is_revision_of(task));
        failures.retain(|task| {
            let is_meant =
                replaced.map_or(service.is_revision_of(task), |one| one.image == task.image && one.rest == task.rest);
            is_meant && task.since.is_some_and(|at| last.since(at) < SERIES && !(is_wrong && Some(at) < health.since))
        });
        let first = failures.last().copied();
        let own = tasks.iter().filter(|task| service.is_revision_of(task)).min_by_key(|task| task.created);
        let is_taken_back = replaced.is_some() && (service.rollback().is_some() || own?.created < first?.created);
        let deploy = match replaced {
            Some(_) if is_taken_back => Deploy::between(own?, first?),
            Some(_) => Deploy::between(first?, own?),
            None => Deploy::last(world, service),
        };
        let (began, is_start_forgotten) = if is_wrong {
            (health.since.unwrap_or(now), health.since_is_least || health.since.is_none())
        } else {
            let first = first?;
            (
                first.since?,
                replaced.is_none() && failures.len() > 2 && tasks.iter().all(|task| task.created >= first.created),
            )
        };
        Some(Self {
            world,
            service,
            health,
            failures,
            began,
            is_start_forgotten,
            deploy,
            is_replaced: replaced.is_some(),
            is_taken_back,
        })
    }

    /// Returns whether its cause is a thing of the past. That of an undone update would strike again.
    pub(super) fn is_over(&self) -> bool {
        self.health.state == HealthState::Ok && !self.is_taken_back
    }

    /// Returns whether the service is new, and the engine has forgotten whether it ever worked.
    pub(super) fn may_never_have_worked(&self) -> bool {
        let is_new = self.service.created.is_some_and(|created| self.began.since(created) <= RECENT);
        is_new && self.is_start_forgotten && self.deploy.is_none()
    }

    pub(super) fn is_after(&self, event: Time) -> bool {
        event.since(self.began) <= SLACK
    }

    /// Returns the task whose log may say why: the one that ended last, else one that does not become healthy or stays down.
    pub(super) fn witness(&self) -> Option<&'a Task> {
        let newest = self.failures.first().copied();
        // Only the connected engine can say whether it killed a container for its memory.
        let is_near = |task: &&Task| task.exit_code == Some(137) && task.node.as_ref() == Some(&self.world.engine.node);
        if newest.is_some_and(|task| task.exit_code == Some(137)) {
            return self.failures.iter().copied().find(is_near).or(newest);
        }
        let tasks = self.world.tasks(&self.service.id).iter();
        let stuck = tasks.filter(|task| matches!(task.state, TaskState::Starting | TaskState::Complete));
        newest.or_else(|| stuck.max_by_key(|task| task.created)).filter(|task| !task.lacked_its_image())
    }

    /// Returns the postmortem of a task of this trouble. That of an earlier trouble would mislead.
    pub(super) fn postmortem(&self) -> Option<&'a Postmortem> {
        let ((found, read), witness) = (self.world.postmortem(&self.service.id)?, self.witness()?);
        let is_of_revision =
            self.deploy.as_ref().zip(found.created).is_none_or(|(deploy, created)| deploy.at.since(created) <= SLACK);
        let is_of_series = self.failures.iter().any(|task| task.id == found.task);
        (found.task == witness.id || is_of_series || (read >= self.began && is_of_revision)).then_some(found)
    }

    pub(super) fn last_words(&self) -> Option<&'a LastWords> {
        self.postmortem()?.last_words.as_ref().ok()?.as_ref()
    }

    pub(super) fn topic(&self) -> Topic {
        self.last_words().map_or(Topic::NoError, |words| words.topic)
    }

    /// Returns the tasks with the failing revision that have clearly outlived the newest failure.
    pub(super) fn survivors(&self) -> Vec<&'a Task> {
        let Some(failed) = self.failures.first().filter(|task| self.service.is_revision_of(task)) else {
            return Vec::new();
        };
        let (needed, now) = (SETTLED.max(2 * failed.lifetime()), self.world.heard.unwrap_or_default());
        let mut tasks: Vec<&Task> = self.world.tasks(&self.service.id).iter().collect();
        tasks.retain(|task| {
            task.state == TaskState::Running && !task.is_stopping() && self.service.is_revision_of(task)
        });
        tasks.retain(|task| task.since.is_some_and(|since| now.since(since) >= needed));
        // A task keeps its last state when its node goes down.
        tasks.retain(|task| {
            let node = task.node.as_ref().and_then(|id| self.world.nodes.get(id));
            node.is_none_or(|node| node.state != NodeState::Down)
        });
        tasks
    }

    /// Returns whether the engine completed the deploy, which it would not have if tasks had failed as soon as they do now.
    pub(super) fn passed_monitor(&self) -> bool {
        let (service, policy) = (self.service, &self.service.policy);
        let is_completed = service.update.as_ref().is_some_and(|update| update.state == UpdateState::Completed);
        let is_watched = policy.on_failure != FailureAction::Continue && policy.max_failure_ratio == 0.0;
        let longest = self.failures.iter().map(|task| task.lifetime().saturating_sub(service.restart_delay)).max();
        // A busy node reports a crash late.
        let is_quick = longest.is_some_and(|run| run + Duration::from_secs(1) < policy.monitor);
        service.has_new_revision() && is_completed && is_watched && is_quick
    }

    /// Returns whether the revision before its deploy was failing when that came.
    pub(super) fn failed_before_deploy(&self) -> bool {
        self.deploy.as_ref().is_some_and(|deploy| self.world.crash_just_before(self.service, deploy.at).is_some())
    }
}
