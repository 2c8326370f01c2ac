//! The rule about a service that a failing one uses, whether that crashes or logs errors.

use super::Beginning;
use crate::diagnosis::cause::suspect::{Cause, Link, Objection, Suspect};
use crate::diagnosis::cause::used_service::{Event, UsedService};
use crate::swarm::postmortem::Topic;
use crate::time::Time;
use crate::timeline::limits::{CERTAIN_DEPLOY, CLIENT_FOLLOWS, NEW_REVISION, RESTART, SLACK};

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
    /// When the client got its present revision.
    pub own_deploy: Option<Time>,
    /// A time at which the client is known to have worked, although Docker has forgotten when it began to fail.
    pub worked_at: Option<Time>,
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
            return Suspect::new(Cause::Service(UsedService { event: Event::Returned, undo: None, ..used }), link);
        }
        if matches!(used.event, Event::Absent) {
            return Suspect::new(Cause::Service(used), Link::NoSuchName);
        }
        // A service that is down explains an error about it, however long ago its own cause began.
        if !used.event.is_change() && self.is_named && !self.is_behind_running {
            return Suspect::new(Cause::Service(used), link);
        }

        let has_sign = self.is_named || self.topic.is_about_peer() || self.has(Client::Broke);
        let is_linked = self.may_have_begun_with(&used) && (has_sign || self.is_outage_after_own_deploy(&used));
        let mut objection = None;
        if is_linked && has_sign && used.event.is_change() {
            used.fails_others = self.has(Client::Broke) || self.has(Client::Complains);
            objection = self.objection_to_change(&used);
        }
        if used.at.is_some_and(|at| !self.began.may_follow(at)) {
            objection = Some(Objection::TroubleIsOlder);
        }
        Suspect { cause: Cause::Service(used), link: is_linked.then_some(link), objection }
    }

    /// Returns whether the client is not known to have worked after an event. Of a crash loop, Docker keeps only the last minute, so
    /// the time since the event says nothing.
    fn may_have_begun_with(&self, used: &UsedService<'_>) -> bool {
        let Some(at) = used.at else { return true };
        // A timeout is as likely about the way to a server that runs.
        let is_route = used.event.is_change() && self.topic == Topic::Timeout;
        let is_open = self.began.is_forgotten && !is_route;
        let reach = if is_open { NEW_REVISION } else { CLIENT_FOLLOWS };
        self.began.at.since(at) <= reach && self.worked_at <= Some(at.after(CLIENT_FOLLOWS))
    }

    /// A server that went down is a suspect even if no error is about it, unless the client was deployed well after that.
    fn is_outage_after_own_deploy(&self, used: &UsedService<'_>) -> bool {
        !used.event.is_change() && used.at.is_none_or(|at| self.own_deploy <= Some(at.after(CLIENT_FOLLOWS)))
    }

    /// Returns whether an event is known to have come after the client's own deploy, and before its trouble.
    fn came_last(&self, used: &UsedService<'_>) -> bool {
        let is_before = used.at <= Some(self.began.at.after(SLACK));
        !self.began.is_forgotten && is_before && used.at > self.own_deploy.map(|at| at.after(CERTAIN_DEPLOY))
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
        // A password or a name can be wrong for one client alone.
        if matches!(self.topic, Topic::Password | Topic::Unresolved) && self.came_last(used) {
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
            began: Beginning { at: Time(seconds * 1000), is_forgotten, slack: SLACK },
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
        let later = Some(Time(3_600_000));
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
            (Event::Restarted, PeerFacts { topic: Topic::Password, ..beside(&[Client::Works]) }, used, None),
            // However late the operator comes, unless the client has worked since.
            (Event::Restarted, after(7200, true), used, None),
            (Event::Restarted, PeerFacts { worked_at: Some(Time(600_000)), ..after(7200, true) }, None, None),
            (Event::Fails, PeerFacts { topic: Topic::NoError, ..after(7200, true) }, used, None),
            (Event::Fails, PeerFacts { topic: Topic::NoError, own_deploy: later, ..after(7200, true) }, None, None),
        ]
        .into_iter()
        .enumerate()
        {
            let suspect = facts.suspect(UsedService::new("db", event, Some(Time(0))));
            assert_eq!((suspect.link, suspect.objection), (link, objection), "row {row}");
        }
    }
}
