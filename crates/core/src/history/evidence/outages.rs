//! Finds the periods in which a service's dependencies were unavailable. A dependency is another service that the spec
//! refers to. Failures in these periods are no evidence against the service's own revision.

use std::ops::RangeInclusive;

use crate::history::past::{Past, last_deploy};
use crate::swarm::{HealthState, Service};
use crate::time::Time;
use crate::timeline::limits::{POSSIBLE_DEPLOY, RECENT, SLACK, USUAL_START};
use crate::timeline::{Timeline, Workload};
use crate::world::{ServiceEventKind, World};

const EVER: Time = Time(i64::MAX);

#[derive(Default)]
pub(crate) struct Outages<'a> {
    periods: Vec<RangeInclusive<Time>>,
    /// The timelines of the dependencies that are currently up. Their tasks show when they were down.
    recovered: Vec<Timeline<'a>>,
}

impl<'a> Outages<'a> {
    pub fn around(world: &'a World, client: &'a Service) -> Self {
        Self::in_past(&Past::of(world, client))
    }

    pub(super) fn in_past(past: &Past<'a>) -> Self {
        let Past { world, service: client, .. } = *past;
        let mut outages = Self::default();
        let deployed = past.last_deploy().map(|deploy| deploy.at).or(client.created).unwrap_or_default();
        for used in world.used_by(client) {
            let Some(health) = world.health(&used.id).filter(|health| health.workload == Workload::Server) else {
                continue;
            };
            let mut stopped = None;
            for event in world.service_events().iter().filter(|event| event.service == used.id) {
                match event.kind {
                    ServiceEventKind::Scaled { to: 0, .. } => stopped = Some(event.at),
                    ServiceEventKind::Scaled { from: 0, .. } => {
                        let began = stopped.take().unwrap_or(event.at.before(RECENT));
                        outages.periods.push(began..=event.at.after(USUAL_START));
                    }
                    _ => {}
                }
            }
            let timeline = world.timeline(used);
            let serves = timeline.runs.iter().any(|run| run.is_running() && run.has_lasted);
            if health.state == HealthState::Stopped || (health.state.is_trouble() && !serves) {
                let began = if health.since_or_earlier { Some(deployed) } else { stopped.or(health.since) };
                // A dependency that was down long before the deploy did not keep the earlier revision from working.
                outages
                    .periods
                    .extend(began.filter(|at| deployed.since(*at) < RECENT).map(|at| at.before(SLACK)..=EVER));
            } else {
                outages.recovered.push(timeline);
            }
            // A dependency that was deployed later may be running and still not serve requests.
            let released = last_deploy(world, used).filter(|deploy| deploy.at.since(deployed) > POSSIBLE_DEPLOY);
            outages.periods.extend(released.map(|deploy| deploy.at..=EVER));
        }
        outages
    }

    pub fn explain(&self, failure: Time) -> bool {
        self.periods.iter().any(|period| period.contains(&failure))
            || self.recovered.iter().any(|used| used.was_down(failure))
    }
}
