//! Groups failing services into incidents. An incident is a set of services whose problems have one cause, together
//! with the next step to fix that cause.

use crate::diagnosis::ServiceReport;
use crate::diagnosis::cause::root_cause;
use crate::diagnosis::{NextStep, Remedy};
use crate::history::Together;
use crate::swarm::{GroupKey, GroupKind, ServiceId};
use crate::world::World;

#[derive(Clone, Debug)]
pub struct Incident<'r, 'a> {
    /// The service that is blamed for the incident.
    pub head: &'r ServiceReport<'a>,
    /// The other services that were broken by the same deploy as `head`.
    pub alike: Vec<&'r ServiceReport<'a>>,
    /// The services that fail because another service of the incident fails.
    pub affected: Vec<&'r ServiceReport<'a>>,
    pub next: Option<NextStep>,
}

impl Incident<'_, '_> {
    fn has(&self, service: &ServiceId) -> bool {
        let mut all = self.alike.iter().chain(&self.affected).chain([&self.head]);
        all.any(|report| report.service.id == *service)
    }
}

/// Groups the reports that show a problem into incidents, keeping the order of the blamed services.
///
/// A service that fails because of another service joins that service's incident. If no report shows a problem for the
/// other service, the failing service gets its own incident.
pub fn incidents<'r, 'a>(world: &World, reports: &'r [ServiceReport<'a>]) -> Vec<Incident<'r, 'a>> {
    let wrong: Vec<&ServiceReport<'a>> = reports.iter().filter(|report| report.is_wrong()).collect();
    let mut victims = Vec::new();
    let mut all: Vec<Incident<'r, 'a>> = Vec::new();
    for &report in &wrong {
        let culprit = root_cause(world, report.service).map(|(root, _)| root.id.clone());
        match culprit.filter(|id| wrong.iter().any(|other| other.service.id == *id)) {
            Some(culprit) => victims.push((report, culprit)),
            None => add_blamed(world, &mut all, report),
        }
    }

    // A culprit may itself fail because of another service, and two services may blame each other.
    while !victims.is_empty() {
        let placed = victims
            .iter()
            .enumerate()
            .find_map(|(at, (_, culprit))| Some((at, all.iter().position(|incident| incident.has(culprit))?)));
        match placed {
            Some((at, incident)) => all[incident].affected.push(victims.remove(at).0),
            None => add_blamed(world, &mut all, victims.remove(0).0),
        }
    }
    all
}

fn add_blamed<'r, 'a>(world: &World, all: &mut Vec<Incident<'r, 'a>>, report: &'r ServiceReport<'a>) {
    let Some(incident) = all.iter_mut().find(|incident| share_a_deploy(world, incident.head, report)) else {
        all.push(Incident { head: report, alike: Vec::new(), affected: Vec::new(), next: report.next.clone() });
        return;
    };
    incident.alike.push(report);
    incident.next = Remedy::RollBackGroup(GroupKey::of(report.service)).step(world, report.service);
}

fn share_a_deploy(world: &World, one: &ServiceReport<'_>, other: &ServiceReport<'_>) -> bool {
    let group = GroupKey::of(one.service);
    group.kind == GroupKind::Stack
        && blames_own_deploy(one)
        && blames_own_deploy(other)
        && group == GroupKey::of(other.service)
        && Together::of_services(world, one.service, other.service) == Together::Certainly
}

fn blames_own_deploy(report: &ServiceReport<'_>) -> bool {
    let attribution = &report.attribution;
    attribution.blames_deploy() && attribution.remedy.as_ref().is_some_and(|remedy| remedy.rolls_back(report.service))
}
