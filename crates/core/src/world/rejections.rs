//! Finds the nodes that have rejected a service's tasks, and would do so again.
//!
//! Docker's scheduler knows nothing about images and bind paths, so it keeps choosing such a node. Only the service's
//! earlier tasks show that the node is unsuitable.

use std::collections::BTreeMap;

use super::World;
use crate::plan::{CredentialOrigin, ObjectStep, StepKind, StepState};
use crate::reference::same;
use crate::swarm::reason::{Reason, missing_bind_source, reports_wrong_platform};
use crate::swarm::{GroupKey, Node, NodeId, STACK, Service, Task, has_started, satisfies};
use crate::text::{clean, grouped, join_names};
use crate::time::Time;

/// What a node lacks to start a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lack<'a> {
    /// The node could not pull the image. Most engines do not say why.
    Image,
    Platform,
    BindSource(&'a str),
    Volume,
    LogDriver,
}

impl<'a> Lack<'a> {
    fn of(task: &'a Task) -> Option<Self> {
        match task.reason() {
            _ if !task.state.is_failure() => None,
            _ if reports_wrong_platform(&task.error) => Some(Self::Platform),
            Reason::Pull => Some(Self::Image),
            Reason::MissingBindSource => missing_bind_source(&task.error).map(Self::BindSource),
            Reason::Volume => Some(Self::Volume),
            Reason::LogDriver => Some(Self::LogDriver),
            _ => None,
        }
    }

    /// Returns the phrase that follows the node names in a message, such as "could not pull the image".
    fn describe(self) -> String {
        match self {
            Self::Image => "could not pull the image".to_owned(),
            Self::Platform => "cannot run the image's platform".to_owned(),
            Self::BindSource(path) => format!("could not find the bind source {path}"),
            Self::Volume => "could not mount a volume".to_owned(),
            Self::LogDriver => "could not start the log driver".to_owned(),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Rejection<'a> {
    pub node: &'a Node,
    /// The last task that the node rejected.
    pub task: &'a Task,
    pub lack: Lack<'a>,
}

/// The nodes that would reject a service's tasks again, with one entry for each node, sorted by host name.
#[derive(Clone, Debug, Default)]
pub(crate) struct Rejections<'a>(pub Vec<Rejection<'a>>);

impl<'a> Rejections<'a> {
    /// Finds the nodes that would reject new tasks of a service. The result is empty until the service's task history
    /// is read.
    pub(crate) fn of(world: &'a World, service: &Service) -> Self {
        Self::of_target(world, service, service.image())
    }

    /// Finds the nodes that would reject tasks with this image and with `target`, the spec that a plan gives the
    /// service.
    pub(crate) fn of_target(world: &'a World, target: &Service, image: &str) -> Self {
        let mut newest: BTreeMap<&NodeId, Rejection<'a>> = BTreeMap::new();
        for task in world.tasks(&target.id) {
            let Some((lack, node)) = Lack::of(task).zip(world.node_of(task)) else { continue };
            let rejection = Rejection { node, task, lack };
            let is_newer = newest.get(&node.id).is_none_or(|known| known.task.created < task.created);
            if is_newer && rejection.applies_to(target, image) {
                newest.insert(&node.id, rejection);
            }
        }
        let mut all: Vec<_> = newest.into_values().filter(|rejection| !rejection.is_outdated(world)).collect();
        all.sort_by_key(|rejection| &rejection.node.hostname);
        Self(all)
    }

    pub(crate) fn has(&self, node: &Node) -> bool {
        self.0.iter().any(|rejection| rejection.node.id == node.id)
    }

    /// Keeps only the rejections by nodes that the scheduler can currently choose for the service.
    pub(crate) fn on_nodes_for(mut self, service: &Service) -> Self {
        self.0.retain(|rejection| rejection.node.takes_tasks() && satisfies(rejection.node, service));
        self
    }

    /// Lists the host names of the nodes that rejected a task because of `lack`, such as `node-2, node-3`.
    pub(crate) fn hosts(&self, lack: Lack<'_>) -> String {
        let alike = self.0.iter().filter(|rejection| rejection.lack == lack);
        clean(&join_names(&alike.map(|rejection| &rejection.node.hostname).collect::<Vec<_>>(), 3))
    }

    /// Returns a clause such as `node-2, node-3 could not pull the image`.
    pub(crate) fn describe(&self) -> String {
        let by_lack = grouped(self.0.iter().map(|rejection| (rejection.lack.describe(), rejection.lack)));
        let clauses = by_lack.into_iter().map(|(words, lacks)| format!("{} {words}", self.hosts(lacks[0])));
        clean(&clauses.collect::<Vec<_>>().join("; "))
    }
}

impl Rejection<'_> {
    /// True if the node would also reject a task with the spec `target` and this `image`, for the same reason as
    /// before.
    fn applies_to(&self, target: &Service, image: &str) -> bool {
        match self.lack {
            Lack::Image | Lack::Platform => same(&self.task.image, image),
            Lack::BindSource(path) => target
                .names
                .mounts
                .iter()
                .any(|mount| mount.strip_prefix(path).is_some_and(|rest| rest.starts_with(':'))),
            Lack::Volume | Lack::LogDriver => self.task.rest.as_deref() == Some(&target.template),
        }
    }

    /// True if the node has since obtained what it lacked, or the service has new registry credentials.
    fn is_outdated(&self, world: &World) -> bool {
        let is_later_there = |task: &&Task| task.node == self.task.node && task.created > self.task.created;
        let mut own_tasks = world.tasks(&self.task.service).iter().filter(is_later_there);
        let has_image = |task: &Task| same(&task.image, &self.task.image);
        match self.lack {
            Lack::Image => {
                // A task of any service shows that the node has the image.
                let mut tasks = world.services.keys().flat_map(|id| world.tasks(id));
                let is_there_now = |task: &Task| task.node == self.task.node && task.has_running_container();
                let shows_image = |task: &Task| is_there_now(task) || (is_later_there(&task) && task.had_its_image());
                tasks.any(|task| shows_image(task) && has_image(task))
                    || credentials_renewed(world, self.task) > self.task.created
            }
            Lack::Platform => own_tasks.any(|task| has_image(task) && task.has_running_container()),
            Lack::BindSource(_) | Lack::Volume | Lack::LogDriver => own_tasks.any(|task| {
                has_started(&task.state, &task.error) || (task.had_its_image() && !task.state.is_failure())
            }),
        }
    }
}

/// Returns when a task's service last got registry credentials. The time is inferred, because no client can read the
/// credentials.
fn credentials_renewed(world: &World, task: &Task) -> Option<Time> {
    let service = world.services.get(&task.service)?;
    let steps = world.history(&GroupKey::of(service)).steps();
    let mut own_steps = steps.filter(|found| found.state == StepState::Done && found.step.is_on(&service.id));
    let by_pinnace = own_steps.find(|found| {
        matches!(found.step.kind, StepKind::Object(ObjectStep::Login { .. }))
            || found.step.image().is_some_and(|image| image.credentials == CredentialOrigin::Operator)
    });
    // `docker service update --with-registry-auth` changes nothing visible. Neither does a routine `docker stack deploy`, so such
    // an update proves nothing in a stack.
    let is_invisible_update = service.label(STACK).is_none()
        && service.previous_differs.is_empty()
        && service.previous.as_ref().is_some_and(|previous| previous.image == service.image())
        && !service.is_forced();
    let by_docker = service.last_update().filter(|_| is_invisible_update);
    by_pinnace.and_then(|found| found.entry.ticket.created).max(by_docker)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::TaskState;
    use crate::world::Observation;

    const PULL: &str = "No such image: r/web:1";
    const BIND: &str = "invalid mount config for type \"bind\": bind source path does not exist: /srv";
    const PLATFORM: &str = "no matching manifest for linux/arm64 in the manifest list entries";

    /// Describes the rejections after node `b` has ended a task with this error, and `since` has happened.
    fn after(error: &str, since: fn(&mut Service, &mut Vec<Task>)) -> String {
        let mut service = sample::service("web", "r/web:1");
        service.names.mounts = ["/srv:/srv:ro".to_owned()].into_iter().collect();
        let rejected = sample::task("rejected", &service, "b", TaskState::Rejected, 9000);
        let running = sample::task("running", &service, "a", TaskState::Running, 8000);
        let mut tasks = vec![Task { error: error.into(), desired: TaskState::Shutdown, ..rejected }, running];
        since(&mut service, &mut tasks);
        let mut world = World::default();
        world.apply(Observation::Nodes(["a", "b"].map(sample::node).to_vec()), sample::NOW);
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        world.apply(Observation::Tasks { service: service.id.clone(), tasks }, sample::NOW);
        Rejections::of(&world, &service).on_nodes_for(&service).describe()
    }

    #[test]
    fn only_a_lack_of_the_node_is_a_rejection() {
        for (error, wanted) in [
            (PULL, "b could not pull the image"),
            (BIND, "b could not find the bind source /srv"),
            (PLATFORM, "b cannot run the image's platform"),
            ("assigned node no longer meets constraints", ""),
            ("task: non-zero exit (1)", ""),
            ("failed to pull: context canceled", ""),
        ] {
            assert_eq!(after(error, |_, _| ()), wanted, "{error}");
        }
    }

    #[test]
    fn a_rejection_counts_until_its_cause_is_gone() {
        fn update_nothing(service: &mut Service, _: &mut Vec<Task>) {
            (service.previous, service.updated) = (Some(service.editable_fields.clone()), Some(sample::NOW));
        }
        let counts = |since| [PULL, PLATFORM, BIND].map(|error| !after(error, since).is_empty());
        let ran_there: fn(&mut Service, &mut Vec<Task>) =
            |service, tasks| tasks.push(sample::task("later", service, "b", TaskState::Running, 60));
        assert_eq!(counts(ran_there), [false, false, false]);
        assert_eq!(counts(|service, _| service.editable_fields.image = "r/web:2".into()), [false, false, true]);
        assert_eq!(counts(|service, _| service.names.mounts = crate::swarm::NameList::default()), [true, true, false]);
        assert_eq!(counts(|service, _| service.constraints = vec!["node.hostname==a".into()]), [false, false, false]);
        assert_eq!(counts(update_nothing), [false, true, true]);
        let deploy_again: fn(&mut Service, &mut Vec<Task>) = |service, tasks| {
            service.labels.insert(STACK.into(), "shop".into());
            update_nothing(service, tasks);
        };
        assert_eq!(counts(deploy_again), [true, true, true]);
    }
}
