//! Lists tasks, as the equivalent of `docker service ps`, `docker stack ps` and `docker node ps`.

use std::cmp::Reverse;

use pinnace_core::swarm::TaskState;
use pinnace_core::time::age;
use pinnace_core::world::selector;
use pinnace_engine::docker::TaskFilter;
use pinnace_pages::{Fit, ServiceTable, Text, Tone};

use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};

pub async fn run(cli: &CliContext, target: Option<&str>) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let world = session.world().await?;
    let docker = &session.cluster.docker;
    let found = match target.map(|name| (name, selector::subject(&world, name))) {
        None => docker.tasks(TaskFilter::Running).await?,
        Some((_, Ok((group, scope)))) => {
            let ids: Vec<_> = world
                .members(&group)
                .filter(|service| scope.holds(service))
                .map(|service| service.id.clone())
                .collect();
            docker.tasks(TaskFilter::History(&ids)).await?
        }
        Some((name, Err(unknown))) => {
            docker.tasks(TaskFilter::On(&selector::node(&world, name).map_err(|_| unknown)?)).await?
        }
    };
    let mut tasks: Vec<_> = found.iter().filter_map(|task| Some((world.services.get(&task.service)?, task))).collect();
    tasks.sort_by_key(|(service, task)| (&service.name, task.slot, Reverse(task.created)));
    let now = session.cluster.docker.clock().now();
    let columns =
        [("NODE", Fit::Name), ("STATE", Fit::Whole), ("SINCE", Fit::Whole), ("IMAGE", Fit::Tag), ("ERROR", Fit::Wrap)];
    let mut list = ServiceTable::new(session.out.naming(), "TASK", &columns);
    for (service, task) in tasks {
        let node = task.node.as_ref().and_then(|id| world.nodes.get(id));
        // The engine keeps the last state that a lost node reported.
        let remark = if task.lingers() { ", to be stopped" } else { "" };
        let tone = match task.state {
            TaskState::Running if !task.lingers() => Tone::Good,
            TaskState::Failed | TaskState::Rejected => Tone::Bad,
            TaskState::Complete | TaskState::Shutdown => Tone::Quiet,
            _ => Tone::Warning,
        };
        let name = list.name_cell(service, Text::default()) + task.slot.map_or_default(|slot| format!(".{slot}"));
        list.table.row([
            name,
            node.map_or_default(|node| node.hostname.as_str()).into(),
            tone.of(format!("{}{remark}", task.state)),
            task.since.map_or_default(|at| age(now.since(at))).into(),
            session.out.image(&task.image).into(),
            task.error.to_string().into(),
        ]);
    }
    if list.table.is_empty() {
        session.out.say("no tasks");
    }
    session.out.print_table(list.table);
    Ok(Exit::Done)
}
