//! The rule about a service that a failing one uses.

use std::time::Duration;

use super::Beginning;
use super::limits::{CHANGE_BEFORE_FORGOTTEN, CLIENT_FOLLOWS, OUTAGE_BEFORE_FORGOTTEN, RESTART};
use crate::diagnosis::cause::suspect::{Cause, Event, Link, Objection, Suspect, UsedService};
use crate::swarm::postmortem::Topic;
use crate::time::Time;

/// How another client of a server fares.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::diagnosis::cause) enum Client {
    /// It runs, and keeps logging no error.
    Works,
    /// It runs, and its log was not read.
    Unread,
    /// It runs, and logs errors that may or may not be about the server.
    LogsErrors,
    /// It runs, and logs errors about a peer.
    Complains,
    /// It has crashed with errors about a peer since the server changed.
    Broke,
}

#[derive(Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(in crate::diagnosis::cause) struct PeerFacts {
    pub began: Beginning,
    pub last_failure: Option<Time>,
    pub topic: Topic,
    /// Set if the error names the server, or the first service on the way to it. Otherwise only the spec does.
    pub is_named: bool,
    /// Set if a service on the way to it is up.
    pub is_behind_running: bool,
    /// Set if the client failed until the server got new tasks, and has had no failed start since they run.
    pub has_returned: bool,
    /// Set if a task of the client works that started after the server changed.
    pub has_later_survivor: bool,
    pub other_clients: Vec<Client>,
}

impl PeerFacts {
    pub fn suspect<'a>(&self, mut used: UsedService<'a>) -> Suspect<'a> {
        let link = if self.is_named { Link::Named } else { Link::Used };
        if self.has_returned {
            return Suspect::new(Cause::Service(UsedService { event: Event::Returned, remedy: None, ..used }), link);
        }
        if matches!(used.event, Event::Absent) {
            return Suspect::new(Cause::Service(used), Link::NoSuchName);
        }
        // A service that the error names and that is down explains it, however long ago its own cause began.
        if !used.event.is_change() && self.is_named && !self.is_behind_running {
            return Suspect::new(Cause::Service(used), link);
        }

        let mut is_linked = used.at.is_none_or(|at| self.began.at.since(at) <= self.reach(&used.event));
        let mut objection = None;
        if is_linked && used.event.is_change() {
            is_linked = self.is_named || self.topic.is_about_peer() || self.has(Client::Broke);
            if is_linked {
                used.fails_others = self.has(Client::Broke) || self.has(Client::Complains);
                objection = self.objection_to_change(&used);
            }
        }
        if used.at.is_some_and(|at| !self.began.may_follow(at)) {
            objection = Some(Objection::TroubleIsOlder);
        }
        Suspect { cause: Cause::Service(used), link: is_linked.then_some(link), objection }
    }

    /// Returns how long before the oldest known failure an event may be.
    fn reach(&self, event: &Event<'_>) -> Duration {
        match (self.began.is_forgotten, event.is_change()) {
            // A timeout is as likely about the way to it.
            (true, true) if self.topic != Topic::Timeout => CHANGE_BEFORE_FORGOTTEN,
            (true, false) => OUTAGE_BEFORE_FORGOTTEN,
            _ => CLIENT_FOLLOWS,
        }
    }

    fn objection_to_change(&self, used: &UsedService<'_>) -> Option<Objection> {
        if used.is_repair && self.began.is_forgotten {
            return Some(Objection::WasRepair);
        }
        if self.has_later_survivor {
            return Some(Objection::WorksForOthers);
        }
        // That it works now says nothing about a failure while it restarted.
        if used.fails_others || self.last_failure <= used.at.map(|at| at.after(RESTART)) {
            return None;
        }
        if self.has(Client::Works) {
            return Some(Objection::WorksForOthers);
        }
        (self.has(Client::Unread) && !self.has(Client::LogsErrors)).then_some(Objection::OthersUnread)
    }

    fn has(&self, client: Client) -> bool {
        self.other_clients.contains(&client)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A client that has failed to connect from so many seconds after the event on.
    fn after(seconds: i64, is_forgotten: bool) -> PeerFacts {
        PeerFacts {
            began: Beginning { at: Time(seconds * 1000), is_forgotten, is_rollout_start: false },
            last_failure: Some(Time(7_200_000)),
            topic: Topic::Connection,
            ..PeerFacts::default()
        }
    }

    fn beside(other_clients: &[Client]) -> PeerFacts {
        PeerFacts { other_clients: other_clients.to_vec(), ..after(5, false) }
    }

    #[test]
    fn a_repair_is_suspect_only_if_the_trouble_is_known_to_follow_it() {
        for (is_forgotten, objection) in [(true, Some(Objection::WasRepair)), (false, None)] {
            let repair = UsedService { is_repair: true, ..UsedService::new("db", Event::Restarted, Some(Time(0))) };
            assert_eq!(after(30, is_forgotten).suspect(repair).objection, objection);
        }
    }

    #[test]
    fn a_server_is_linked_by_its_name_and_the_time() {
        let used = Some(Link::Used);
        let works = Some(Objection::WorksForOthers);
        for (row, (event, facts, link, objection)) in [
            (Event::Fails, after(5, false), used, None),
            (Event::Fails, after(600, false), None, None),
            (Event::Fails, after(1800, true), used, None),
            (Event::Fails, PeerFacts { is_named: true, ..after(600, false) }, Some(Link::Named), None),
            (Event::Fails, after(-60, false), used, Some(Objection::TroubleIsOlder)),
            (Event::Absent, after(5, false), Some(Link::NoSuchName), None),
            (Event::Restarted, after(600, true), used, None),
            (Event::Restarted, PeerFacts { topic: Topic::Timeout, ..after(600, true) }, None, None),
            (Event::Restarted, PeerFacts { topic: Topic::OtherError, ..beside(&[]) }, None, None),
            (Event::Restarted, PeerFacts { topic: Topic::OtherError, ..beside(&[Client::Broke]) }, used, None),
            (Event::Restarted, beside(&[Client::LogsErrors, Client::Unread]), used, None),
            (Event::Restarted, beside(&[Client::Unread]), used, Some(Objection::OthersUnread)),
            (Event::Restarted, beside(&[Client::Works]), used, works),
            (Event::Restarted, beside(&[Client::Works, Client::Complains]), used, None),
            (Event::Restarted, PeerFacts { has_later_survivor: true, ..beside(&[]) }, used, works),
        ]
        .into_iter()
        .enumerate()
        {
            let suspect = facts.suspect(UsedService::new("db", event, Some(Time(0))));
            assert_eq!((suspect.link, suspect.objection), (link, objection), "row {row}");
        }
    }
}
