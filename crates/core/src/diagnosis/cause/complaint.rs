//! What a failing service says about others, and since when. Crashes and logged errors take this one form, so that one rule judges
//! the services that it uses.

use super::rules::Beginning;
use super::rules::limits::CLIENT_FOLLOWS;
use super::trouble::Trouble;
use crate::diagnosis::NEIGHBOURS;
use crate::history::last_deploy;
use crate::swarm::host_names::HostName;
use crate::swarm::postmortem::{LastWords, Topic};
use crate::swarm::{GroupKey, Service};
use crate::time::Time;
use crate::timeline::activity::LoggedError;
use crate::timeline::limits::{CERTAIN_DEPLOY, SLACK, USUAL_START};
use crate::world::World;

#[derive(Clone, Copy)]
pub(super) struct Complaint<'t, 'a> {
    pub world: &'a World,
    pub service: &'a Service,
    pub words: Option<&'a LastWords>,
    pub began: Beginning,
    pub last_failure: Option<Time>,
    /// When it got its present revision.
    pub own_deploy: Option<Time>,
    /// `None` if its tasks keep running.
    pub crashes: Option<&'t Trouble<'a>>,
}

impl<'t, 'a> Complaint<'t, 'a> {
    pub(super) fn of_crashes(trouble: &'t Trouble<'a>) -> Self {
        Self {
            world: trouble.world,
            service: trouble.service,
            words: trouble.last_words(),
            began: trouble.began,
            last_failure: trouble.failures.first().and_then(|task| task.since),
            own_deploy: trouble.deploy.as_ref().map(|deploy| deploy.at),
            crashes: Some(trouble),
        }
    }

    pub(super) fn of_error(world: &'a World, service: &'a Service, error: &'a LoggedError) -> Self {
        Self {
            world,
            service,
            words: Some(&error.words),
            // A stack's services are written one after another.
            began: Beginning { at: error.oldest, is_forgotten: !error.is_beginning, slack: USUAL_START },
            last_failure: Some(error.last),
            own_deploy: error.past.map(|past| past.deployed).or(service.last_update()),
            crashes: None,
        }
    }

    pub(super) fn topic(&self) -> Topic {
        self.words.map_or(Topic::NoError, |words| words.topic)
    }

    pub(super) fn named_services(&self) -> Vec<&'a Service> {
        self.words.map(|words| self.world.named_in(self.service, words)).unwrap_or_default()
    }

    /// Returns whether its error names a host that nothing answers to: this name, with or without the prefix of a stack.
    pub(super) fn misses(&self, name: &str) -> bool {
        let forms = [name, name.split_once('_').map_or(name, |(_, alias)| alias)].map(HostName::of);
        let mut hosts = self.words.into_iter().flat_map(|words| &words.addresses);
        hosts.any(|(host, _)| forms.contains(host) && self.world.answering(self.service, *host).next().is_none())
    }

    /// Names the last deploy in its group, if that came after its own and just before its trouble. Time alone makes that no more
    /// than possible.
    pub(super) fn possible_cause(&self) -> Option<String> {
        if self.began.is_forgotten {
            return None;
        }
        let after_own = self.own_deploy.unwrap_or_default().after(CERTAIN_DEPLOY);
        let just_before = self.began.at.before(CLIENT_FOLLOWS).max(after_own)..=self.began.at.after(SLACK);
        let group = GroupKey::of(self.service);
        let others = self.world.members(&group).filter(|other| other.id != self.service.id).take(NEIGHBOURS);
        let deploys = others.filter_map(|other| Some((other, last_deploy(self.world, other)?)));
        let (other, deploy) =
            deploys.filter(|(_, deploy)| just_before.contains(&deploy.at)).max_by_key(|(_, deploy)| deploy.at)?;
        Some(format!("Possibly {}, which changed{} just before this began.", other.name, deploy.describe(" its")))
    }
}
