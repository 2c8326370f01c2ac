//! `pinnace scale`: sets the number of replicas of services, as a plan like any other.

use std::collections::BTreeMap;

use pinnace_core::plan::{Goal, ReplicaTarget, Scope};
use pinnace_core::swarm::{GroupKey, Service, ServiceMode};
use pinnace_core::text::command::Command;
use pinnace_core::world::{World, selector};

use super::apply;
use super::planning::PlanWithInput;
use crate::cli::args::{PlanArgs, ScaleArgs};
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure, usage};

/// Plans the new replica counts and applies the plan, unless the plan is only to be printed or saved.
pub async fn run(cli: &CliContext, args: &ScaleArgs) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    let goal = goal(&world, &args.replicas)?;
    let ways = PlanArgs { order: args.order.clone(), allow: args.allow.clone(), ..PlanArgs::default() };
    let planned = PlanWithInput::up(&session, &mut world, goal, &ways).await?;
    apply::show_or_apply(&session, planned, &args.apply, args.dry_run, args.out.as_deref()).await
}

/// Builds the goal from arguments such as `web_api=5` or `web_api=+1`. All services must belong to the same group.
fn goal(world: &World, args: &[String]) -> Result<Goal, Failure> {
    let mut replicas = BTreeMap::new();
    let mut groups: Vec<GroupKey> = Vec::new();
    for arg in args {
        let hint = "write a number such as `web_api=3`, or a difference such as `web_api=+1`; 0 stops a service";
        let parts = arg.rsplit_once('=').filter(|(_, count)| ReplicaTarget::read(count, u64::MAX).is_ok());
        let (name, count) = parts.ok_or_else(|| usage(format!("`{arg}` is not SERVICE=N"), hint))?;
        let (group, services) = services(world, name, count)?;
        for service in services {
            let target = match service.mode {
                ServiceMode::Replicated(now) => {
                    ReplicaTarget::read(count, now).map_err(|why| usage(format!("{}: {why}", service.name), hint))?
                }
                // The plan will explain why a service in this mode cannot be scaled.
                _ => ReplicaTarget::Start,
            };
            if replicas.insert(service.name.clone(), target).is_some() {
                return Err(usage(format!("`{}` is listed twice", service.name), "list each service once"));
            }
        }
        if !groups.contains(&group) {
            groups.push(group);
        }
    }
    if let [group] = groups.as_slice() {
        Ok(Goal::Scale { group: group.clone(), replicas })
    } else {
        let names = groups.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        Err(usage(
            format!("the services are not in the same stack: {names}"),
            "run one command for each stack, database or standalone service",
        ))
    }
}

/// Resolves the name in `NAME=COUNT`. The name may match several services, such as a whole stack, only if the count is
/// `0` or `start`.
fn services<'a>(world: &'a World, name: &str, count: &str) -> Result<(GroupKey, Vec<&'a Service>), Failure> {
    let (group, scope) = selector::target(world, name)?;
    let has_replicas = |service: &&Service| scope.holds(service) && matches!(service.mode, ServiceMode::Replicated(_));
    let all: Vec<&Service> = world.members(&group).filter(has_replicas).collect();
    if matches!(count, "0" | "start") && !all.is_empty() {
        return Ok((group, all));
    }
    service(world, name).map(|(group, service)| (group, vec![service]))
}

/// Resolves a name to exactly one service. Fails if the name matches a stack or a member that has several services.
pub(super) fn service<'a>(world: &'a World, name: &str) -> Result<(GroupKey, &'a Service), Failure> {
    let (group, scope): (GroupKey, Scope) = selector::target(world, name)?;
    let found: Vec<&Service> = world.members(&group).filter(|service| scope.holds(service)).collect();
    match found.as_slice() {
        [service] => Ok((group, service)),
        [] => Err(usage(format!("{group} no longer has any services"), Command::Status(None).lists("the services"))),
        _ => {
            let names = found.iter().map(|service| service.name.as_str()).collect::<Vec<_>>().join(", ");
            Err(usage(format!("`{name}` has several services"), format!("choose one of: {names}")))
        }
    }
}
