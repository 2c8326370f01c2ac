//! Decides whether a service's own last deploy is to blame for its failures.
//!
//! The deploy is a suspect if its first task failed, if the error mentions an environment variable that the deploy
//! changed, or if the error describes a defect in the image. The deploy is not blamed if the failure began earlier, or
//! if the service ran well for a while after the deploy. Running out of memory is an exception, because a leak takes
//! time.

use std::time::Duration;

use super::Beginning;
use crate::diagnosis::cause::suspect::{Cause, FailedRollback, Link, Objection, Suspect};
use crate::history::Deploy;
use crate::swarm::postmortem::Topic;
use crate::time::Time;
use crate::timeline::limits::{EDIT_FOLLOWS, FIRST_FAILURE, LONGEST_PULL, NEW_REVISION, SETTLED};

/// Whether the first tasks of a deploy came up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::diagnosis::cause) enum Start {
    /// No task has failed, and no task has been missing since the deploy.
    #[default]
    NoFailure,
    /// The deploy's first task never came up.
    NeverUp,
    /// The tasks came up, and failed sooner or later.
    Up,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::diagnosis::cause) enum Fate {
    #[default]
    Stands,
    /// Docker completed the deploy, although tasks now fail within the update's monitor period. The revision must
    /// therefore have worked at first.
    PassedMonitor,
    PausedByFailure,
    TakenBack,
    /// A later deploy ended the failures.
    Replaced,
    /// The failures had already ended when a later deploy replaced the revision.
    ReplacedWhenWell,
}

/// The likely cause of a failure, judging by the failed task's error.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::diagnosis::cause) enum Pointer {
    #[default]
    Nothing,
    /// The error mentions an environment variable that the deploy changed.
    Edit,
    OutsideHost,
    /// Calls to another service time out, and all of them came from one node. The network may be at fault, which a new
    /// image does not affect.
    Route,
}

#[derive(Clone, Default)]
pub(in crate::diagnosis::cause) struct DeployFacts<'a> {
    /// `None` if the service has had no deploy since it was created.
    pub deploy: Option<Deploy<'a>>,
    /// Set if the service went back to an older image, which has not worked since.
    pub failed_rollback: Option<FailedRollback<'a>>,
    pub fate: Fate,
    pub start: Start,
    pub began: Beginning,
    /// The longest time that the deployed revision can have run before the failures began.
    pub quiet_time: Duration,
    /// How long each of the recently crashed tasks had been up.
    pub crash_times: Vec<Duration>,
    pub topic: Topic,
    pub points_to: Pointer,
    pub lacks_memory: bool,
    pub failed_before: bool,
    /// When the service got its current image, if that image is not known to have worked.
    pub unproven_image: Option<Time>,
    /// True if other tasks of the same revision are working.
    pub has_survivors: bool,
}

impl<'a> DeployFacts<'a> {
    pub fn suspect(&self) -> Option<Suspect<'a>> {
        if let Some(rollback) = self.failed_rollback.filter(|_| !self.topic.is_about_peer() && !self.has_survivors)
            && (rollback.may_be_converted || rollback.has_newer_failed)
        {
            return Some(Suspect {
                objection: (!rollback.may_be_converted).then_some(Objection::NothingConverted),
                ..Suspect::new(Cause::FailedRollback(rollback), Link::FailedFromFirstTask)
            });
        }
        match &self.deploy {
            None if self.has_survivors || !self.failed_from_first_task() => None,
            None => Some(Suspect {
                objection: (self.points_to == Pointer::OutsideHost).then_some(Objection::OtherHost),
                ..Suspect::new(Cause::FirstDeploy, Link::FailedFromFirstTask)
            }),
            Some(_) if self.fate == Fate::ReplacedWhenWell => None,
            Some(_) if self.fate == Fate::Replaced => Some(Suspect::new(Cause::EarlierRevision, Link::EndedWithIt)),
            Some(deploy) => Some(Suspect {
                cause: Cause::Deploy(deploy.clone()),
                link: self.link(deploy),
                objection: self.objection(deploy),
            }),
        }
    }

    /// True if even the deploy's first task seems to have failed: the task never came up, or the failures began about
    /// as soon after the deploy as a task takes to crash. The limit is generous, because the first task also had to
    /// pull the image.
    fn failed_from_first_task(&self) -> bool {
        let longest = self.crash_times.iter().filter(|time| **time < LONGEST_PULL).max();
        match self.start {
            Start::NoFailure => false,
            Start::NeverUp => true,
            Start::Up => self.quiet_time < longest.map_or(FIRST_FAILURE, |time| 2 * *time + SETTLED),
        }
    }

    fn failed_from_start(&self) -> bool {
        matches!(self.fate, Fate::TakenBack | Fate::PausedByFailure) || self.failed_from_first_task()
    }

    /// True if a recently deployed image has run out of memory. The time limit is long, because a leak takes time, and
    /// may end one task long before the others.
    fn outgrows_memory(&self, deploy: &Deploy<'_>) -> bool {
        self.lacks_memory && deploy.images().is_some() && self.began.at.since(deploy.at) <= NEW_REVISION
    }

    fn link(&self, deploy: &Deploy<'_>) -> Option<Link> {
        let is_new = self.began.at.since(deploy.at) <= NEW_REVISION;
        match self.points_to {
            _ if self.outgrows_memory(deploy) => Some(Link::ExplainsEngineError),
            Pointer::Edit if is_new || self.failed_from_start() => Some(Link::NamedEdit),
            _ if self.failed_from_start() => Some(Link::FailedFromFirstTask),
            _ => (is_new && self.topic == Topic::Defect).then_some(Link::Defect),
        }
    }

    fn objection(&self, deploy: &Deploy<'_>) -> Option<Objection> {
        if self.failed_before || !self.began.may_follow(deploy.at) {
            return Some(Objection::TroubleIsOlder);
        }
        if self.outgrows_memory(deploy) || (self.start == Start::NoFailure && self.quiet_time < FIRST_FAILURE) {
            return None;
        }
        if !self.failed_from_start() {
            if !self.began.is_forgotten {
                return Some(Objection::RanWell(self.quiet_time));
            }
            if self.fate == Fate::PassedMonitor {
                return Some(Objection::PassedMonitor);
            }
        }
        let edits_new_image =
            deploy.images().is_none() && self.unproven_image.is_some_and(|at| deploy.at.since(at) <= EDIT_FOLLOWS);
        match self.points_to {
            Pointer::Edit => None,
            _ if self.has_survivors => Some(Objection::WorksForOthers),
            Pointer::OutsideHost => Some(Objection::OtherHost),
            Pointer::Route if deploy.edits.is_empty() => Some(Objection::OtherHost),
            Pointer::Route | Pointer::Nothing => edits_new_image.then_some(Objection::UnprovenImage),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LATER: Duration = Duration::from_secs(600);

    fn at_once() -> DeployFacts<'static> {
        let deploy = Deploy::between("app:1", "app:2");
        DeployFacts { deploy: Some(deploy), start: Start::Up, ..DeployFacts::default() }
    }

    fn later(is_forgotten: bool) -> DeployFacts<'static> {
        let began = Beginning { at: Time(0).after(LATER), is_forgotten, slack: Duration::ZERO };
        DeployFacts { began, quiet_time: LATER, ..at_once() }
    }

    #[test]
    fn a_deploy_is_linked_by_its_first_task_or_by_the_error() {
        let first = Some(Link::FailedFromFirstTask);
        let edit = DeployFacts { deploy: Some(Deploy::default()), unproven_image: Some(Time(-60_000)), ..at_once() };
        let defect = DeployFacts { topic: Topic::Defect, ..later(true) };
        for (row, (facts, link, objection)) in [
            (at_once(), first, None),
            (DeployFacts { deploy: None, ..at_once() }, first, None),
            (DeployFacts { fate: Fate::PausedByFailure, ..later(true) }, first, None),
            (DeployFacts { fate: Fate::Replaced, ..at_once() }, Some(Link::EndedWithIt), None),
            (edit.clone(), first, Some(Objection::UnprovenImage)),
            (DeployFacts { unproven_image: None, ..edit.clone() }, first, None),
            (DeployFacts { unproven_image: Some(Time(-86_400_000)), ..edit.clone() }, first, None),
            (DeployFacts { points_to: Pointer::Edit, ..edit.clone() }, Some(Link::NamedEdit), None),
            (DeployFacts { start: Start::NoFailure, ..at_once() }, None, None),
            (later(true), None, None),
            (later(false), None, Some(Objection::RanWell(LATER))),
            (defect.clone(), Some(Link::Defect), None),
            (
                DeployFacts { fate: Fate::PassedMonitor, ..defect.clone() },
                Some(Link::Defect),
                Some(Objection::PassedMonitor),
            ),
            (DeployFacts { points_to: Pointer::Edit, has_survivors: true, ..later(true) }, Some(Link::NamedEdit), None),
            (DeployFacts { lacks_memory: true, ..later(true) }, Some(Link::ExplainsEngineError), None),
            (
                DeployFacts { lacks_memory: true, has_survivors: true, ..later(false) },
                Some(Link::ExplainsEngineError),
                None,
            ),
            (
                DeployFacts { lacks_memory: true, deploy: Some(Deploy::default()), ..later(false) },
                None,
                Some(Objection::RanWell(LATER)),
            ),
            (DeployFacts { failed_before: true, ..at_once() }, first, Some(Objection::TroubleIsOlder)),
            (DeployFacts { has_survivors: true, ..at_once() }, first, Some(Objection::WorksForOthers)),
            (DeployFacts { points_to: Pointer::OutsideHost, ..at_once() }, first, Some(Objection::OtherHost)),
            (DeployFacts { points_to: Pointer::Route, ..at_once() }, first, Some(Objection::OtherHost)),
        ]
        .into_iter()
        .enumerate()
        {
            let suspect = facts.suspect().unwrap();
            assert_eq!((suspect.link, suspect.objection), (link, objection), "row {row}");
        }
        assert!(DeployFacts { fate: Fate::ReplacedWhenWell, ..at_once() }.suspect().is_none());
    }
}
