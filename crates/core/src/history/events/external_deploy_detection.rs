//! Finds stable services whose image is not on record yet, so that deploys by other tools can be recorded.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::Value;

use crate::change::ChangeRecord;
use crate::image::registry::FactQuery;
use crate::journal::{ExternalDeploy, GroupHistory};
use crate::plan::{PlacedImageStep, Plan, PlanKind, StepState, VERSION};
use crate::reference::digest_of;
use crate::swarm::{ChangeId, EditableFields, GroupKey, Service, ServiceId, Task, member_of};
use crate::time::Time;
use crate::timeline::Workload;
use crate::world::World;

/// Describes a service's current image and spec hashes as a deploy by another tool. The result is not in the journal
/// yet, so its `record` id is empty.
pub fn sighting(world: &World, service: &Service, now: Time, by: &str) -> ExternalDeploy {
    ExternalDeploy {
        record: ChangeId::default(),
        service_id: service.id.clone(),
        service: service.name.clone(),
        member: member_of(service),
        node: world.hosts(service).join(","),
        // The update policy does not affect what the tasks run.
        editable_fields: EditableFields { update: None, ..service.editable_fields.clone() },
        digest: digest_of(service.image()),
        rest: service.rest.clone(),
        template: Some(service.template.clone()),
        is_job: world.timeline(service).workload == Workload::Job,
        at: Some(now),
        by: by.to_owned(),
    }
}

/// Builds the journal record for the external deploys that one check found in a group.
pub fn record(id: &ChangeId, group: &GroupKey, world: &World, sightings: &[ExternalDeploy]) -> ChangeRecord {
    let first = sightings.first();
    let plan = Plan {
        swarm: world.engine.swarm.clone(),
        parent: world.history(group).parent(),
        api: world.engine.api.clone(),
        steps: sightings.iter().map(ExternalDeploy::unit).collect(),
        ..Plan::empty(group.clone(), PlanKind::ExternalDeploy, first.and_then(|seen| seen.at).unwrap_or_default())
    };
    let by = first.map_or_default(|seen| Value::from(seen.by.as_str()));
    ChangeRecord { v: VERSION, change: id.to_owned(), plan, extra: [("by".to_owned(), by)].into_iter().collect() }
}

/// Returns the journal queries that show whether a service with failed tasks is a one-off service. The tasks alone may
/// not show this, because failed tasks push completed tasks out of Docker's task history.
pub fn workload_queries(world: &World, service: &Service) -> BTreeSet<FactQuery> {
    let may_be = Workload::of_spec(service).is_none() && world.tasks(&service.id).iter().any(Task::failed);
    if may_be { queries(world, &GroupKey::of(service)) } else { BTreeSet::new() }
}

/// Finds the group's services whose current revision is not in the journal yet. Returns an `ExternalDeploy` for each of
/// them that has worked for at least `settled`, and the names of the rest.
pub fn fresh(
    world: &World,
    group: &GroupKey,
    now: Time,
    settled: Duration,
    by: &str,
) -> (Vec<ExternalDeploy>, Vec<String>) {
    let known = known(world.history(group));
    let is_new_revision = |service: &Service| {
        let last = || world.history(group).sightings().find(|seen| seen.service_id == service.id);
        service.previous_template.is_some()
            && last().is_none_or(|seen| seen.template.as_ref() != Some(&service.template))
    };
    let differs = |service: &&Service| {
        known.get(&service.id).is_none_or(|image| *image != service.image()) || is_new_revision(service)
    };
    let (stable, others): (Vec<&Service>, Vec<&Service>) =
        world.members(group).filter(differs).partition(|service| world.works_since(service, now.before(settled)));
    let sightings = stable.into_iter().map(|service| sighting(world, service, now, by)).collect();
    (sightings, others.into_iter().map(|service| service.name.clone()).collect())
}

/// Returns the next journal query that must be answered before [`fresh`] can be called for a group, or an empty set if
/// none is left. The group's changes are read one at a time, newest first.
pub fn queries(world: &World, group: &GroupKey) -> BTreeSet<FactQuery> {
    let history = world.history(group);
    if !history.knows_sightings() {
        return [FactQuery::ExternalDeploys(group.clone())].into();
    }
    let mut open: BTreeSet<&ServiceId> = world.members(group).map(|service| &service.id).collect();
    for entry in history.newest_first() {
        if open.is_empty() {
            break;
        }
        match &entry.record {
            Some(record) => {
                open.retain(|id| record.plan.image_step(id).is_none());
            }
            None if history.is_gone(entry) => {}
            None => return [FactQuery::Record(entry.ticket.change.clone())].into(),
        }
    }
    BTreeSet::new()
}

/// Maps each service to its latest image according to the journal. The image comes from the newest change that applied
/// or restored an image, or from a newer deploy by another tool.
fn known(history: &GroupHistory) -> BTreeMap<&ServiceId, &str> {
    let mut known: BTreeMap<&ServiceId, (Option<Time>, &str)> = BTreeMap::new();
    for entry in history.newest_first() {
        for PlacedImageStep { at, image: step, .. } in entry.record.iter().flat_map(|record| record.plan.image_steps())
        {
            let image = match entry.step_state(at) {
                StepState::Done => &step.to.image,
                StepState::RolledBack => &step.from.image,
                _ => continue,
            };
            known.entry(&step.service).or_insert((entry.ticket.created, image));
        }
    }
    for seen in history.sightings() {
        let older = known.get(&seen.service_id).is_none_or(|(at, _)| *at < seen.at);
        if older {
            known.insert(&seen.service_id, (seen.at, &seen.editable_fields.image));
        }
    }
    known.into_iter().map(|(service, (_, image))| (service, image)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::sightings;
    use crate::sample::{NOW, node, service};
    use crate::world::Observation;

    const SETTLED: Duration = Duration::from_secs(10);

    fn world(services: Vec<Service>) -> World {
        let mut world = World::default();
        world.apply(Observation::Nodes(vec![node("a")]), NOW);
        world.apply(Observation::Services(services), NOW);
        world
    }

    fn images(world: &World, group: &GroupKey) -> (Vec<String>, Vec<String>) {
        let (found, others) = fresh(world, group, NOW, SETTLED, "ann");
        (found.into_iter().map(|one| one.editable_fields.image).collect(), others)
    }

    #[test]
    fn a_sighting_survives_its_record() {
        let mut web = service("web", "r/web:1@sha256:0000000000000000000000000000000000000000000000000000000000000001");
        web.editable_fields.platforms.value = Some(serde_json::json!([{"Architecture": "x86_64", "OS": "linux"}]));
        let group = GroupKey::of(&web);
        let world = world(vec![web]);
        let (found, _) = fresh(&world, &group, NOW, SETTLED, "ann");
        assert_eq!((found.len(), found[0].digest.is_some(), found[0].by.as_str()), (1, true, "ann"));
        let text = serde_json::to_string(&record(&"id1".into(), &group, &world, &found)).unwrap();
        let read = sightings(&serde_json::from_str(&text).unwrap());
        assert_eq!(read, [ExternalDeploy { record: "id1".into(), ..found[0].clone() }]);
        let mut newer: ChangeRecord = serde_json::from_str(&text).unwrap();
        newer.v = crate::plan::VERSION + 1;
        assert!(sightings(&newer).is_empty());
    }

    #[test]
    fn only_what_is_stable_and_not_known() {
        let web = service("web", "r/web:1");
        let group = GroupKey::of(&web);
        assert_eq!(images(&world(vec![web.clone()]), &group), (vec!["r/web:1".to_owned()], vec![]));
        let mut young = web.clone();
        young.updated = Some(Time(NOW.0 - 9_000));
        assert_eq!(images(&world(vec![young]), &group), (vec![], vec!["web".to_owned()]));
        let mut ill = web.clone();
        ill.running = Some(0);
        assert_eq!(images(&world(vec![ill]), &group), (vec![], vec!["web".to_owned()]));

        let mut world = world(vec![web.clone()]);
        let mut see = |image: &str, at: i64, record: &str| {
            let seen =
                ExternalDeploy { record: record.into(), ..sighting(&world, &service("web", image), Time(at), "ann") };
            let mut all: Vec<ExternalDeploy> = world.history(&group).sightings().cloned().collect();
            all.push(seen);
            world.apply(Observation::Sightings { group: group.clone(), sightings: all, known_here: [].into() }, NOW);
            (images(&world, &group).0.len(), world.history(&group).sightings().next().unwrap().record.clone())
        };
        assert_eq!(see("r/web:1", 1000, "s1"), (0, "s1".into()), "it is known");
        assert_eq!(see("r/web:2", 2000, "s2"), (1, "s2".into()), "another was seen since: it came back");
        assert_eq!(see("r/web:0", 500, "s0"), (1, "s2".into()), "newest first");
    }
}
