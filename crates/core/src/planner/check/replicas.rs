//! Checks a change to a service's replica count.
//!
//! The checks cover a rollout that scaling would resume, data that two tasks must not share, room for the new tasks,
//! and tools that would reset the count.

use super::planned_update::one_shot;
use super::room::remedy;
use crate::finding::{Code, Finding, FindingWithoutSubject, Severity};
use crate::reference::short;
use crate::swarm::rollout_end::is_rollout_finished;
use crate::swarm::{
    COMPONENT, GroupKey, GroupKind, Node, NodeLoads, NodeNames, OwnTasks, STACK_IMAGE, Service, ServiceMode, Task,
    TaskPair, UpdateState, admits, is_postgres, listed, shared_database,
};
use crate::text::command::Command;
use crate::text::{Hint, clean};
use crate::time::Time;
use crate::timeline::Timeline;
use crate::world::World;
use crate::world::rejections::Rejections;

/// The maximum number of new tasks whose placement is simulated.
const PLACED: u64 = 1000;

pub(crate) fn check(group: &GroupKey, service: &Service, from: u64, to: u64, world: &World) -> Vec<Finding> {
    let result = [databases(service, to), shared_storage(service, from, to), control_plane(service, from, to)];
    let found = result.into_iter().flatten().map(|result| result.about(&[service], world));
    found.chain(resets(group, service, to, world)).collect()
}

/// Reports a rollout that is running, paused or rolling back. Scaling would resume the rollout, and give more tasks the
/// rollout's image.
///
/// `tasks` is the service's task history, and `to` is the new replica count.
pub fn rollout(service: &Service, tasks: &[Task], to: u64, now: Time) -> Option<FindingWithoutSubject> {
    // Scaling a one-off service to 0 is harmless once all of its tasks have ended, however the last run went.
    let stops_nothing = to == 0 && one_shot::may_end(service) && tasks.iter().all(|task| task.state.is_over());
    if Timeline::of_tasks(service, tasks).is_paused_by_its_end() || (stops_nothing && service.is_rollout_paused()) {
        return None;
    }
    let name = &service.name;
    let is_fewer = matches!(service.mode, ServiceMode::Replicated(from) if to < from);
    let (what, hint) = match service.update.as_ref()?.state {
        UpdateState::Updating if is_rollout_finished(service, tasks, now) => return None,
        UpdateState::Updating if is_fewer && tasks.iter().any(Task::waits_for_node) => {
            let message = format!(
                "the update to `{}` is waiting for a node, and continues if scaling down makes room",
                clean(&short(service.image()))
            );
            return Some(FindingWithoutSubject::new(
                Severity::Warning,
                Code::RolloutActive,
                message,
                "to keep the running image, use " + Command::rollback(name) + " instead",
            ));
        }
        UpdateState::Updating => (
            "a rollout is in progress, and a new replica count would restart it",
            "wait for the rollout to end, or end it with " + Command::rollback(name) + "; then scale",
        ),
        UpdateState::RollbackStarted => (
            "Docker is rolling the service back, and a new replica count would interfere",
            "wait until the rollback ends; then scale".into(),
        ),
        UpdateState::Paused | UpdateState::RollbackPaused => (
            "the rollout is paused, and a new replica count would resume it",
            "end the rollout first with " + Command::rollback(name) + "; then scale",
        ),
        _ => return None,
    };
    let tasks = if to == 0 { "after a stop, every task would start" } else { "Docker would start more tasks" };
    let message = format!("{what}: {tasks} with the image `{}`", clean(&short(service.image())));
    Some(FindingWithoutSubject::new(Severity::Error, Code::RolloutActive, message, hint))
}

/// Returns an error if more than one task would write to the same database.
pub fn databases(service: &Service, to: u64) -> Option<FindingWithoutSubject> {
    if to <= 1 {
        return None;
    }
    let holds = shared_database(service, TaskPair::Replicas)?;
    let message = format!("{holds}: two database servers on one data directory corrupt the data");
    let hint = "keep 1 replica; for more servers, set up database replication with separate data for each";
    Some(FindingWithoutSubject::new(Severity::Error, Code::DatabaseReplicas, message, hint))
}

/// Warns if new tasks would write to the same mounts as the existing tasks.
fn shared_storage(service: &Service, from: u64, to: u64) -> Option<FindingWithoutSubject> {
    if to <= from.max(1) || service.has_shared_data() || shared_database(service, TaskPair::Replicas).is_some() {
        return None;
    }
    let shared = service.storage().filter(|mount| mount.is_shared_by(TaskPair::Replicas));
    let mounts: Vec<String> = shared.map(|mount| format!("`{}`", clean(&mount.source))).collect();
    let first = mounts.first()?;
    let more = if mounts.len() > 1 { format!(" and {} more", mounts.len() - 1) } else { String::new() };
    let message =
        format!("the tasks write to {first}{more}: new tasks share that data, or see other data on another node");
    let hint = "make sure that the application can handle both cases";
    Some(FindingWithoutSubject::new(Severity::Warning, Code::SharedStorage, message, hint))
}

/// Warns before stopping or starting a pgEdge database instance, because the control plane also stops and starts
/// instances.
fn control_plane(service: &Service, from: u64, to: u64) -> Option<FindingWithoutSubject> {
    let (message, hint) = match (from, to) {
        (_, 0) if is_postgres(service) => (
            "stops a database instance; the pgEdge control plane's next update starts it again",
            "make sure that the database can do without this instance, and that no control plane task is running",
        ),
        (0, 1) if is_postgres(service) => (
            "starts a database instance that the pgEdge control plane may have stopped on purpose, such as for a \
             restore",
            "make sure that the control plane has no running task for this database",
        ),
        _ => return None,
    };
    Some(FindingWithoutSubject::new(Severity::Warning, Code::WillBeOverwritten, message, hint))
}

/// Reports the tools that may reset the replica count: an autoscaler, `docker stack deploy` or the pgEdge control
/// plane.
fn resets(group: &GroupKey, service: &Service, to: u64, world: &World) -> Vec<Finding> {
    let mut found = Vec::new();
    let info = |message: &str| {
        FindingWithoutSubject::new(Severity::Info, Code::WillBeOverwritten, message, "").about(&[service], world)
    };
    if let Some(label) = autoscaler(service) {
        let message = format!("the label `{}` lets an autoscaler set the replica count", clean(label));
        found.push(
            info(&message).hint("the autoscaler may change the count at any time: change its limits, or stop it first"),
        );
    }
    match group.kind {
        GroupKind::Stack if service.label(STACK_IMAGE).is_some() => {
            found.push(
                info("the next `docker stack deploy` restores the stack file's replica count")
                    .hint(Hint::from(format!("to keep the new count, set `deploy.replicas: {to}` in the file"))),
            );
        }
        GroupKind::Database if service.label(COMPONENT).is_some() && !is_postgres(service) => found.push(
            info("the pgEdge control plane resets the replica count the next time it updates this service")
                .hint("the database spec has no replica count, so this change cannot be made permanent"),
        ),
        _ => {}
    }
    found
}

/// Returns the label that puts the service under an autoscaler's control, if any. Recognizes the labels of
/// swarm-autoscaler, docker-scaler, Sablier and Orbiter.
fn autoscaler(service: &Service) -> Option<&str> {
    let is_one = |key: &&String| {
        key.starts_with("swarm.autoscale")
            || ["com.df.scaleMin", "com.df.scaleMax", "sablier.enable", "orbiter"].contains(&key.as_str())
    };
    let set = service.labels.iter().filter(|(_, value)| *value != "false");
    set.map(|(key, _)| key).find(is_one).map(String::as_str)
}

/// Simulates scheduling `added` new tasks, and records them in `loads`.
///
/// Returns the names of the nodes that have room for at least one task, and a warning if some tasks do not fit.
pub(crate) fn place<'a>(
    service: &'a Service,
    added: u64,
    world: &'a World,
    loads: &mut NodeLoads<'a>,
) -> (Vec<String>, Option<FindingWithoutSubject>) {
    let nodes: Vec<&Node> =
        world.candidates(service).into_iter().filter(|node| admits(&service.editable_fields, node)).collect();
    let fits = |loads: &NodeLoads<'_>, node: &&Node| {
        loads.refusal(node, service, &service.editable_fields, OwnTasks::Stay).is_none()
    };
    let names = NodeNames::new(world.nodes.values());
    let rejections = Rejections::of(world, service);
    let accepting = nodes.iter().copied().filter(|node| fits(loads, node) && !rejections.has(node));
    let mut open: Vec<String> = accepting.map(|node| names.of(node)).collect();
    open.sort();
    let wanted = added.min(PLACED);
    for placed in 0..wanted {
        // Docker spreads a service's tasks evenly across nodes.
        let next = nodes.iter().copied().filter(|node| fits(loads, node)).min_by_key(|node| loads.tasks(node, service));
        if let Some(node) = next {
            loads.add(node, service);
            continue;
        }
        let refusals = nodes
            .iter()
            .filter_map(|node| Some((*node, loads.refusal(node, service, &service.editable_fields, OwnTasks::Stay)?)));
        let refusals: Vec<_> = refusals.collect();
        let why = if refusals.is_empty() {
            "no node matches the service's constraints and platforms".to_owned()
        } else {
            listed(&refusals)
        };
        let message = format!("the nodes have room for {placed} of {added} new tasks, so the rest stay pending: {why}");
        let warning = FindingWithoutSubject::new(Severity::Warning, Code::NoRoom, message, remedy(&refusals));
        return (open, Some(warning));
    }
    (open, None)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::{ServiceMode, TaskState, UpdateStatus};
    use crate::world::Observation;

    fn world(service: &Service) -> World {
        let mut world = World::default();
        world.apply(Observation::Nodes(["a", "b", "c"].map(sample::node).to_vec()), sample::NOW);
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        world
    }

    /// Returns the severity and code of each finding about scaling the service.
    fn told(service: &Service, from: u64, to: u64) -> Vec<String> {
        let group = GroupKey::of(service);
        let found = check(&group, service, from, to, &world(service));
        found.iter().map(|finding| format!("{} {}", finding.severity, finding.code)).collect()
    }

    fn web(change: impl Fn(&mut Service)) -> Service {
        let mut service = sample::service("web", "r/web:1");
        change(&mut service);
        service
    }

    fn member(service: &mut Service) {
        for (key, value) in [("database.id", "s"), ("component", "postgres"), ("node.name", "n1")] {
            service.labels.insert(format!("pgedge.{key}"), value.into());
        }
    }

    fn with_mount(target: &'static str) -> impl Fn(&mut Service) {
        move |service| service.mounts = vec![sample::mount("vol", target)]
    }

    #[test]
    fn what_another_number_means_for_each_service() {
        let label =
            |key: &'static str| move |service: &mut Service| drop(service.labels.insert(key.into(), "true".into()));
        let cases = vec![
            (web(|_| ()), 1, 5, vec![]),
            (web(member), 1, 2, vec!["error database-replicas"]),
            (web(member), 3, 2, vec!["error database-replicas"]),
            (web(member), 2, 1, vec![]),
            (web(member), 1, 0, vec!["warning will-be-overwritten"]),
            (web(member), 0, 1, vec!["warning will-be-overwritten"]),
            (web(with_mount("/var/lib/postgresql/data")), 1, 2, vec!["error database-replicas"]),
            (web(with_mount("/var/lib/postgresql/data")), 1, 0, vec![]),
            (web(with_mount("/srv")), 1, 2, vec!["warning shared-storage"]),
            (web(with_mount("/srv")), 0, 1, vec![]),
            (web(with_mount("/srv")), 5, 2, vec![]),
            (web(label("sablier.enable")), 1, 2, vec!["info will-be-overwritten"]),
            (web(label("traefik.enable")), 1, 2, vec![]),
        ];
        for (service, from, to, wanted) in cases {
            assert_eq!(told(&service, from, to), wanted, "{from} to {to}: {:?} {:?}", service.labels, service.mounts);
        }
    }

    #[test]
    fn a_rollout_is_in_the_way_until_it_is_over() {
        let rolls = |state: &str| {
            web(|service| {
                let (message, started, completed) = (String::new(), Some(sample::NOW), None);
                service.update = Some(UpdateStatus { state: UpdateState::from(state), message, started, completed });
            })
        };
        for (state, blocks) in [
            ("updating", true),
            ("paused", true),
            ("rollback_started", true),
            ("rollback_paused", true),
            ("completed", false),
        ] {
            let service = rolls(state);
            let found = rollout(&service, &[], 2, sample::NOW);
            assert_eq!(found.is_some(), blocks, "{state}");
            assert!(found.is_none_or(|found| found.severity == Severity::Error && !found.hint.is_empty()));
        }
        // If the leader is lost during a rollout, Docker never reports that the rollout ended.
        let service = rolls("updating");
        let ran = |seconds| [sample::task("t", &service, "a", TaskState::Running, seconds)];
        assert!(rollout(&service, &ran(5), 2, sample::NOW).is_some());
        assert_eq!(rollout(&service, &ran(60), 2, sample::NOW), None);
    }

    #[test]
    fn new_tasks_are_placed_together() {
        let limited = |name: &str| {
            let mut service = sample::service(name, "r/web:1");
            service.mode = ServiceMode::Replicated(0);
            service.needs.reserved.memory = 3;
            service
        };
        let (one, other) = (limited("one"), limited("other"));
        let mut world = World::default();
        let nodes = ["a", "b"].map(|name| {
            let mut node = sample::node(name);
            node.offer.resources = Some(crate::swarm::Resources { memory: 4, nano_cpus: 1, ..Default::default() });
            node
        });
        world.apply(Observation::Nodes(nodes.to_vec()), sample::NOW);
        world.apply(Observation::Services(vec![one.clone(), other.clone()]), sample::NOW);
        let mut loads = world.loads();
        assert_eq!(place(&one, 1, &world, &mut loads), (vec!["a".to_owned(), "b".to_owned()], None));
        let (open, warning) = place(&other, 2, &world, &mut loads);
        assert_eq!(open, ["b"]);
        assert!(warning.is_some_and(|warning| warning.message.starts_with("the nodes have room for 1 of 2 new tasks")));
    }
}
