//! `pinnace top`: shows the CPU, memory and disk usage of services and nodes.

use pinnace_core::image::registry::Facts;
use pinnace_core::report::usage::UsageList;
use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::world::{World, selector};
use pinnace_pages::usage;

use super::measure;
use crate::cli::args::TopArgs;
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};

/// Prints the resource usage. High usage does not affect the exit code.
pub async fn run(cli: &CliContext, args: &TopArgs) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    let (ids, node) = subject(&world, args.target.as_deref())?;
    let query = measure::query(&session, &world, ids.iter().map(|id| &world.services[id]));
    measure::read(&session, &mut world, &query, args.all_nodes).await?;

    let services = ids.iter().map(|id| &world.services[id]);
    let node = node.and_then(|id| world.nodes.get(&id));
    let mut list = UsageList::of(&world, services, node, session.config.settings.node_host.is_some());
    list.sort(args.sort.into());
    if session.out.is_json {
        session.out.json(&list);
        return Ok(Exit::Done);
    }

    let may_sample = !args.all_nodes && session.guard != WriteProtection::ReadOnly;
    session.out.print(&usage::build(
        &session.input(&world, &Facts::default()),
        &list,
        args.target.is_some(),
        may_sample,
    ));
    Ok(Exit::Done)
}

/// Resolves the target of `top` to its services. If the target is a node, also returns the node.
fn subject(world: &World, target: Option<&str>) -> Result<(Vec<ServiceId>, Option<NodeId>), Failure> {
    let Some(target) = target else { return Ok((world.services.keys().cloned().collect(), None)) };
    match selector::subject(world, target) {
        Ok((group, scope)) => Ok((
            world.members(&group).filter(|service| scope.holds(service)).map(|service| service.id.clone()).collect(),
            None,
        )),
        Err(unknown) => {
            let node = Some(selector::node(world, target).map_err(|_| unknown)?);
            let there = world.services.keys().filter(|id| world.running_tasks(id).any(|task| task.node == node));
            Ok((there.cloned().collect(), node))
        }
    }
}
