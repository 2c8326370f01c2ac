//! What can be to blame, the signs for and against it, and the one table that decides.

use std::cmp::Reverse;
use std::time::Duration;

use super::used_service::{Event, UsedService};
use crate::history::Deploy;
use crate::swarm::postmortem::StaleVolume;
use crate::swarm::{Node, Service};

/// What ties a suspect to the failure, the weakest first. Time alone, a shared network or an exit code is no link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Link {
    /// The failures ended when its revision was replaced.
    EndedWithIt,
    /// The engine says that it keeps the service down, whatever made that fail.
    KeepsItDown,
    /// The error names a host that nothing has.
    NoSuchName,
    /// The error is one that every task of the revision runs into.
    Defect,
    /// The spec names it, and the error names no other host.
    Used,
    /// The error came with this earlier deploy, and the later ones did not end it.
    Inherited,
    FailedFromFirstTask,
    /// Unrelated services fail on it alone, in the same way.
    OthersFailThere,
    WorksElsewhere,
    /// The error names it: a resource, or a service that is down or changed just before.
    Named,
    NamedEdit,
    /// The engine or the registry says so.
    Proven,
    /// It explains what the engine says.
    ExplainsEngineError,
}

/// What speaks against a suspect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Objection {
    RanWell(Duration),
    /// The engine saw a task live longer than any does now.
    PassedMonitor,
    /// Other tasks of the revision work, or other clients of the service.
    WorksForOthers,
    /// The error names another host.
    OtherHost,
    TroubleIsOlder,
    /// The change ended an outage, and nothing shows that the trouble began after it.
    WasRepair,
    /// It is an edit of a new image that is not known to have worked.
    UnprovenImage,
    /// Other clients run, and their logs were not read.
    OthersUnread,
    /// A task has lasted on that node since.
    HasEnded,
    /// The errors stopped before the rollout ended.
    EndedInRollout,
    /// The deploy was rolled back, and the errors went on.
    RolledBack,
    /// Another suspect has a link too, and nothing tells them apart.
    Rival,
}

#[derive(Clone)]
pub(super) struct Suspect<'a> {
    pub cause: Cause<'a>,
    /// The strongest sign for it.
    pub link: Option<Link>,
    pub objection: Option<Objection>,
}

impl<'a> Suspect<'a> {
    pub(super) fn new(cause: Cause<'a>, link: Link) -> Self {
        Self { cause, link: Some(link), objection: None }
    }

    /// Returns whether it may be named as a cause.
    pub(super) fn holds(&self) -> bool {
        self.link.is_some() && self.objection.is_none()
    }

    pub(super) fn is_deploy(&self) -> bool {
        matches!(
            self.cause,
            Cause::Deploy(_) | Cause::FirstDeploy | Cause::FailedRollback { .. } | Cause::EarlierRevision
        )
    }
}

/// Lets the suspects speak against each other, and sorts them: those that hold first, by their links.
pub(super) fn decide(suspects: &mut [Suspect<'_>]) {
    let mut objections = Vec::new();
    for (at, suspect) in suspects.iter().enumerate() {
        let mut rivals = suspects.iter().filter(|rival| rival.holds());
        objections.extend(rivals.find_map(|rival| objection_by(rival, suspect)).map(|objection| (at, objection)));
    }
    for (at, objection) in objections {
        suspects[at].objection.get_or_insert(objection);
    }
    suspects.sort_by_key(|suspect| Reverse((suspect.holds(), suspect.link)));
}

fn objection_by(rival: &Suspect<'_>, suspect: &Suspect<'_>) -> Option<Objection> {
    let has_named_edit = |suspect: &Suspect<'_>| suspect.link == Some(Link::NamedEdit);
    match (&suspect.cause, &rival.cause) {
        (_, Cause::Service(used)) if suspect.is_deploy() && !has_named_edit(suspect) => match used.event {
            Event::Absent => None,
            Event::Changed(_) | Event::Restarted if !used.fails_others => Some(Objection::Rival),
            _ => Some(Objection::OtherHost),
        },
        (Cause::Service(used), Cause::Deploy(_))
            if used.event.is_change() && (has_named_edit(rival) || !used.fails_others) =>
        {
            Some(Objection::Rival)
        }
        (Cause::Service(used), Cause::Node(_)) if used.event.is_change() => Some(Objection::WorksForOthers),
        _ => None,
    }
}

#[derive(Clone)]
pub(super) enum Cause<'a> {
    Deploy(Deploy<'a>),
    /// It has failed since it was created.
    FirstDeploy,
    /// A rollback from a version that crashed to one that used to work, and that now crashes too.
    FailedRollback {
        newer: &'a str,
        older: &'a str,
    },
    /// A revision that it no longer has.
    EarlierRevision,
    Service(UsedService<'a>),
    /// A job that has broken running tasks, as a migration can.
    Job(&'a Service),
    /// Failures have this node in common.
    Node(&'a Node),
    /// It lost tasks with a node that is down or drained.
    NodeAway(&'a Node),
    /// A new task had to leave this node, for which the engine paused the rollout.
    PausedBy(&'a Node),
    Memory,
    /// The program gave up at a limit of its own, such as the size of its heap.
    ProgramMemory,
    Disk,
    BindSource(&'a str),
    Volume(&'a StaleVolume),
    Port,
    Image,
    /// The node's kernel cannot run the program in the image.
    Platform,
    Placement,
    RestartsUsedUp(u64),
    /// Its restart condition keeps Docker from replacing a task that has ended.
    NotRestarted,
    /// The engine keeps starting a job that has completed.
    RepeatedJob,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_names_a_cause_only_if_nothing_speaks_against_it() {
        let deploy = |link| Suspect::new(Cause::Deploy(Deploy::default()), link);
        let used = |event, fails_others, link| {
            Suspect::new(Cause::Service(UsedService { fails_others, ..UsedService::new("db", event, None) }), link)
        };
        let changed = |fails_others| used(Event::Changed(Box::default()), fails_others, Link::Named);
        let node = crate::sample::node("a");
        let from_start = || deploy(Link::FailedFromFirstTask);
        for (mut suspects, expected) in [
            (vec![from_start()], "deploy"),
            (vec![Suspect { link: None, ..from_start() }], ""),
            (vec![Suspect { objection: Some(Objection::TroubleIsOlder), ..from_start() }], ""),
            (vec![from_start(), used(Event::Fails, false, Link::Used)], "service"),
            (vec![from_start(), used(Event::Absent, false, Link::NoSuchName)], "deploy service"),
            (vec![from_start(), changed(false)], ""),
            (vec![from_start(), changed(true)], "service"),
            (vec![deploy(Link::NamedEdit), changed(true)], "deploy"),
            (vec![changed(true), Suspect::new(Cause::Node(&node), Link::OthersFailThere)], "other"),
        ] {
            decide(&mut suspects);
            let kind = |suspect: &Suspect<'_>| match suspect.cause {
                Cause::Deploy(_) => "deploy",
                Cause::Service(_) => "service",
                _ => "other",
            };
            assert_eq!(suspects.iter().filter(|one| one.holds()).map(kind).collect::<Vec<_>>().join(" "), expected);
        }
    }
}
