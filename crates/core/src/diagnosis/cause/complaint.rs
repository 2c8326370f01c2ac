//! A failing service's error and the time when the failures began. Crashes and logged errors are both converted to this
//! form, so that one rule can judge the services that the failing service uses.

use super::rules::Beginning;
use super::trouble::Trouble;
use crate::swarm::Service;
use crate::swarm::host_names::HostName;
use crate::swarm::postmortem::{LastWords, Topic};
use crate::time::Time;
use crate::timeline::activity::LoggedError;
use crate::timeline::limits::SAME_ONSET;
use crate::world::World;

#[derive(Clone, Copy)]
pub(super) struct Complaint<'t, 'a> {
    pub world: &'a World,
    pub service: &'a Service,
    pub words: Option<&'a LastWords>,
    pub began: Beginning,
    pub last_failure: Option<Time>,
    /// When the failing service got its current revision.
    pub own_deploy: Option<Time>,
    /// The failed tasks, or `None` if the tasks keep running and only log errors.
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
            // The services of a stack are updated one after another, so the cause may seem to come after the first
            // error.
            began: Beginning { at: error.oldest, is_forgotten: !error.is_beginning, slack: SAME_ONSET },
            last_failure: Some(error.last),
            own_deploy: error.past.map(|past| past.deployed).or(service.last_update()),
            crashes: None,
        }
    }

    pub(super) fn topic(&self) -> Topic {
        self.words.map_or(Topic::NoError, |words| words.topic)
    }

    pub(super) fn named_services(&self) -> Vec<&'a Service> {
        self.words.map_or_default(|words| self.world.named_in(self.service, words))
    }

    /// True if the failing service's error mentions the host `name`, with or without a stack prefix, but no service in
    /// its networks has that name.
    pub(super) fn misses(&self, name: &str) -> bool {
        let forms = [name, name.split_once('_').map_or(name, |(_, alias)| alias)].map(HostName::of);
        let mut hosts = self.words.into_iter().flat_map(|words| &words.addresses);
        hosts.any(|(host, _)| forms.contains(host) && self.world.answering(self.service, *host).next().is_none())
    }
}
