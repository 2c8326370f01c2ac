//! Records the health of the affected services and their neighbours at planning time. At the end of the change, the
//! change watch compares their health with this record.

use super::{Draft, Inputs};
use crate::diagnosis::change_watch::neighbours;
use crate::plan::ServicesBefore;
use crate::swarm::Service;
use crate::timeline::activity::StoppedWork;
use crate::world::World;

pub(super) fn services_before(input: &Inputs<'_>, draft: &Draft<'_>) -> ServicesBefore {
    let world = input.world;
    let steps = draft.steps.iter().filter(|step| step.action.is_active());
    let names = steps.flat_map(|step| step.forecast().iter().map(|task| &task.service).chain([&step.name]));
    let changed: Vec<&Service> = names.filter_map(|name| world.service_named(name)).collect();

    let mut before = ServicesBefore::default();
    if !changed.is_empty() {
        // A service whose tasks crash only after a minute looks healthy in between.
        let fails = |service: &&Service| {
            world.health(&service.id).is_some_and(|health| health.state.is_trouble() || health.is_up_again())
        };
        let watched = neighbours(world, input.group, &changed).into_iter().chain(changed.iter().copied());
        before.failing = watched.filter(fails).map(|service| service.name.clone()).collect();
    }
    if input.is_rollback() {
        let serving = changed.iter().filter(|service| world.is_serving(&service.id));
        before.serving = serving.map(|service| service.name.clone()).collect();
        let with_errors = changed.iter().filter(|service| has_errors_since_deploy(world, service));
        before.with_errors = with_errors.map(|service| service.name.clone()).collect();
    }
    before
}

fn has_errors_since_deploy(world: &World, service: &Service) -> bool {
    let stopped = world.running_log(&service.id).and_then(|log| log.stopped_work.as_ref());
    world.logs_errors_since_deploy(&service.id)
        || matches!(stopped, Some(StoppedWork::Refused { is_since_deploy: true, .. }))
}
