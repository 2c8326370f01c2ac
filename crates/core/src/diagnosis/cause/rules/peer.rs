//! Decides whether a server is to blame for the crashes or logged errors of a client that uses it.
//!
//! A server that is down or was removed is a suspect if the error mentions it. A server that has just changed is a
//! suspect if the client then crashes with connection errors. The change is not blamed if the server's other clients
//! work, if the failure began before the change, or if the failure is limited to one node.

use super::Beginning;
use crate::diagnosis::cause::suspect::{Cause, Link, Objection, Suspect};
use crate::diagnosis::cause::used_service::{DependencyEvent, UsedService};
use crate::swarm::postmortem::Topic;
use crate::time::Time;
use crate::timeline::limits::{CERTAIN_DEPLOY, CLIENT_FOLLOWS, NEW_REVISION, RESTART, SLACK};

/// The state of another client of the suspected server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::diagnosis::cause) enum Client {
    /// The client is running, and has no recurring error.
    Works,
    /// The client is running, but its log has not been read.
    Unread,
    /// The client is running, and logs errors that may or may not be about the server.
    LogsErrors,
    /// The client is running, and logs errors about its calls to another host.
    Complains,
    /// The client has crashed since the suspected server changed, and its errors are about calls to another host.
    Broke,
}

#[derive(Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(in crate::diagnosis::cause) struct PeerFacts {
    pub began: Beginning,
    pub last_failure: Option<Time>,
    pub topic: Topic,
    /// When the client got its current revision.
    pub own_deploy: Option<Time>,
    /// A time at which the client is known to have worked. This helps when Docker's task history no longer shows when
    /// the failures began.
    pub worked_at: Option<Time>,
    /// True if the client's error names the server, or the first service on the way to the server. Otherwise, only the
    /// client's spec does.
    pub is_named: bool,
    /// True if the client uses the suspected server only indirectly, through another service that is still up.
    pub is_behind_running: bool,
    /// True if the client recovered together with the suspected server: the client kept failing until the server got
    /// new tasks, and no start has failed since those tasks came up.
    pub has_returned: bool,
    /// True if the client has a working task that was created after the server changed.
    pub has_later_survivor: bool,
    pub other_clients: Vec<Client>,
}

impl PeerFacts {
    pub fn suspect<'a>(&self, mut used: UsedService<'a>) -> Suspect<'a> {
        let link = if self.is_named { Link::Named } else { Link::Used };
        if self.has_returned {
            return Suspect::new(
                Cause::Service(UsedService { event: DependencyEvent::Returned, undo: None, ..used }),
                link,
            );
        }
        // A server that is down explains an error that names it, no matter how long ago the server went down.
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

    /// True if the timing allows that an event in the dependency `used`, such as a deploy, started the client's
    /// failures. The timing rules this out if the client is known to have still worked a while after the event.
    ///
    /// If Docker has forgotten the first failures, a much older event also counts, because Docker keeps only about the
    /// last minute of a crash loop.
    fn may_have_begun_with(&self, used: &UsedService<'_>) -> bool {
        let Some(at) = used.at else { return true };
        // If the server is running, a timeout is just as likely to be a network problem.
        let is_route = used.event.is_change() && self.topic == Topic::Timeout;
        let is_open = self.began.is_forgotten && !is_route;
        let reach = if is_open { NEW_REVISION } else { CLIENT_FOLLOWS };
        self.began.at.since(at) <= reach && self.worked_at <= Some(at.after(CLIENT_FOLLOWS))
    }

    /// True if the dependency `used` went down, which makes it a suspect even if no error mentions it. An outage that
    /// began more than `CLIENT_FOLLOWS` before the client's last deploy does not count.
    fn is_outage_after_own_deploy(&self, used: &UsedService<'_>) -> bool {
        !used.event.is_change() && used.at.is_none_or(|at| self.own_deploy <= Some(at.after(CLIENT_FOLLOWS)))
    }

    /// True if the event in the dependency `used` is known to have come after the client's last deploy, and before the
    /// client's failures.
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
        // A server that works now may still have caused a failure while it was restarting.
        if used.fails_others || self.last_failure <= used.at.map(|at| at.after(RESTART)) {
            return None;
        }
        // A password or a host name can be wrong for just one client.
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

    /// Returns the facts for a client whose connection failures began `seconds` after the server's event.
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
            let repair =
                UsedService { is_repair: true, ..UsedService::new("db", DependencyEvent::Restarted, Some(Time(0))) };
            assert_eq!(after(30, is_forgotten).suspect(repair).objection, objection);
        }
    }

    #[test]
    fn a_server_is_linked_by_its_name_and_the_time() {
        let used = Some(Link::Used);
        let works = Some(Objection::WorksForOthers);
        let later = Some(Time(3_600_000));
        for (row, (event, facts, link, objection)) in [
            (DependencyEvent::Fails, after(5, false), used, None),
            (DependencyEvent::Fails, after(600, false), None, None),
            (DependencyEvent::Fails, after(1800, true), used, None),
            (DependencyEvent::Fails, PeerFacts { is_named: true, ..after(600, false) }, Some(Link::Named), None),
            (DependencyEvent::Fails, after(-60, false), used, Some(Objection::TroubleIsOlder)),
            (DependencyEvent::Restarted, after(600, true), used, None),
            (DependencyEvent::Restarted, PeerFacts { topic: Topic::Timeout, ..after(600, true) }, None, None),
            (DependencyEvent::Restarted, PeerFacts { topic: Topic::OtherError, ..beside(&[]) }, None, None),
            (
                DependencyEvent::Restarted,
                PeerFacts { topic: Topic::OtherError, ..beside(&[Client::Broke]) },
                used,
                None,
            ),
            (DependencyEvent::Restarted, beside(&[Client::LogsErrors, Client::Unread]), used, None),
            (DependencyEvent::Restarted, beside(&[Client::Unread]), used, Some(Objection::OthersUnread)),
            (DependencyEvent::Restarted, beside(&[Client::Works]), used, works),
            (DependencyEvent::Restarted, beside(&[Client::Works, Client::Complains]), used, None),
            (DependencyEvent::Restarted, PeerFacts { has_later_survivor: true, ..beside(&[]) }, used, works),
            (DependencyEvent::Restarted, PeerFacts { topic: Topic::Password, ..beside(&[Client::Works]) }, used, None),
            // The server is blamed however late the user looks, unless the client has worked since.
            (DependencyEvent::Restarted, after(7200, true), used, None),
            (DependencyEvent::Restarted, PeerFacts { worked_at: Some(Time(600_000)), ..after(7200, true) }, None, None),
            (DependencyEvent::Fails, PeerFacts { topic: Topic::NoError, ..after(7200, true) }, used, None),
            (
                DependencyEvent::Fails,
                PeerFacts { topic: Topic::NoError, own_deploy: later, ..after(7200, true) },
                None,
                None,
            ),
        ]
        .into_iter()
        .enumerate()
        {
            let suspect = facts.suspect(UsedService::new("db", event, Some(Time(0))));
            assert_eq!((suspect.link, suspect.objection), (link, objection), "row {row}");
        }
    }
}
