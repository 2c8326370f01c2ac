//! Sample nodes, services and tasks for the tests of this crate and of the crates that depend on it.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::image::registry::{Fact, FactUpdate, Facts, LookupError};
use crate::reference::Platform;
use crate::swarm::{
    Availability, EditableFields, Node, NodeDescription, NodeState, RestartCondition, Role, Service, ServiceMode,
    SpecField, Task, TaskNeeds, TaskState, UntouchedHash, UpdatePolicy,
};
use crate::time::{ClockOffset, Time};

/// The current time in all samples: 2026-11-20T00:00:00Z.
pub const NOW: Time = Time(1_795_132_800_000);

/// Returns editable fields with the given image, no platforms and a force-update counter of 0.
pub fn editable_fields(image: &str) -> EditableFields {
    EditableFields {
        image: image.to_owned(),
        platforms: SpecField { path: "/TaskTemplate/Placement/Platforms".into(), value: None, alone: false },
        force: SpecField { path: "/TaskTemplate/ForceUpdate".into(), value: Some(0.into()), alone: false },
        update: Some(SpecField { path: "/UpdateConfig".into(), value: None, alone: false }),
    }
}

/// Returns a ready, active manager on linux/amd64, with the ID `NAME-id`.
pub fn node(name: &str) -> Node {
    Node {
        id: format!("{name}-id").into(),
        hostname: name.to_owned(),
        role: Role::Manager,
        leader: false,
        written: None,
        clock_offset: ClockOffset::default(),
        index: 1,
        reachability: Some("reachable".into()),
        availability: Availability::Active,
        state: NodeState::Ready,
        state_message: String::new(),
        platform: Platform::new("linux", "x86_64"),
        engine: "20.10.24".into(),
        address: "10.0.0.1".into(),
        labels: BTreeMap::new(),
        engine_labels: BTreeMap::new(),
        offer: NodeDescription { architecture: "x86_64".into(), ..NodeDescription::default() },
        rest: UntouchedHash("rest".into()),
    }
}

/// Returns a healthy service with one replica and the ID `NAME-id`, last updated an hour ago.
pub fn service(name: &str, image: &str) -> Service {
    Service {
        id: format!("{name}-id").into(),
        name: name.to_owned(),
        index: 10,
        created: Some(Time(NOW.0 - 86_400_000)),
        updated: Some(Time(NOW.0 - 3_600_000)),
        labels: BTreeMap::new(),
        editable_fields: editable_fields(image),
        rest: UntouchedHash("rest".into()),
        template: UntouchedHash("template".into()),
        previous: None,
        previous_differs: Vec::new(),
        previous_template: None,
        compared: None,
        previous_placement: None,
        previous_orders: None,
        mode: ServiceMode::Replicated(1),
        replicas: Some(1.into()),
        constraints: Vec::new(),
        needs: TaskNeeds::default(),
        memory_limit: None,
        cpu_limit: None,
        rollback_config: None,
        policy: UpdatePolicy::default(),
        restart: RestartCondition::Any,
        restart_delay: Duration::from_secs(5),
        stop_grace: Duration::from_secs(10),
        health_start: None,
        health_check: crate::swarm::HealthCheck::Inherited,
        exclusive: false,
        mounts: Vec::new(),
        stays_on: None,
        names: Box::default(),
        own_command: false,
        unreadable_log: None,
        update: None,
        clock_offset: ClockOffset::default(),
        running: Some(1),
        desired: Some(1),
        completed: Some(0),
        job_started: None,
    }
}

/// Returns a writable local volume.
pub fn mount(source: &str, target: &str) -> crate::swarm::Mount {
    crate::swarm::Mount { source: source.to_owned(), target: target.to_owned(), kind: crate::swarm::MountKind::Local }
}

/// Returns a task that entered `state` `seconds_ago` seconds ago, and whose desired state is running.
///
/// A shut-down task was created an hour before it entered its state. Any other task was created two seconds before.
pub fn task(id: &str, service: &Service, node: &str, state: TaskState, seconds_ago: i64) -> Task {
    let ran = state == TaskState::Shutdown;
    let before = if ran { 3600 } else { 2 };
    Task {
        id: id.to_owned(),
        service: service.id.as_str().into(),
        slot: Some(1),
        node: Some(format!("{node}-id").into()),
        image: service.image().into(),
        editable_fields: std::sync::Arc::new(service.editable_fields.clone()),
        reserved: None,
        restart_limit: None,
        had_stay: false,
        rest: None,
        parts: None,
        state,
        desired: TaskState::Running,
        message: "".into(),
        error: "".into(),
        exit_code: ran.then_some(0),
        container: None,
        host_ports: None,
        index: 0,
        created: Some(Time(NOW.0 - (seconds_ago + before) * 1000)),
        since: Some(Time(NOW.0 - seconds_ago * 1000)),
        is_end_doubtful: false,
    }
}

/// Returns facts in which both the registry lookup and the local lookup of each image have failed.
pub fn unanswered(images: &[&str]) -> Facts {
    let mut facts = Facts::default();
    for image in images {
        facts.learn(image, Fact::Failed { why: LookupError::RateLimited, at: NOW });
        facts.take(FactUpdate::Local((*image).to_owned(), Fact::Failed { why: LookupError::RateLimited, at: NOW }));
    }
    facts
}

/// Builds the timeline of a service without any information about nodes.
#[cfg(test)]
pub(crate) fn timeline<'a>(service: &'a Service, tasks: &'a [Task]) -> crate::timeline::Timeline<'a> {
    static NODES: BTreeMap<crate::swarm::id::NodeId, Node> = BTreeMap::new();
    crate::timeline::Timeline::new(service, tasks, crate::timeline::TimelineContext::at(NOW, &NODES))
}

#[cfg(test)]
pub(crate) fn health(
    service: &Service,
    tasks: &[Task],
    nodes: &BTreeMap<crate::swarm::id::NodeId, Node>,
) -> crate::timeline::Health {
    use crate::timeline::{Timeline, TimelineContext, limits};
    Timeline::new(service, tasks, TimelineContext::at(NOW, nodes)).health(limits::DEFAULT_WAIT)
}

/// Builds the tasks of one slot from a short description, oldest first, such as `stopped:900 crashed:40 running:5`.
///
/// Each number is the task's uptime in seconds. The prefix `old-` gives the task a different image. A suffix such as
/// `+30` is the number of seconds that the task took to stop.
#[cfg(test)]
pub(crate) fn story(service: &Service, text: &str) -> Vec<Task> {
    let mut tasks: Vec<Task> = Vec::new();
    let (mut created, mut start) = (0, 0);
    for word in text.split(' ') {
        let (kind, times) = word.trim_start_matches("old-").split_once(':').unwrap();
        let (up, stop) = times.split_once('+').unwrap_or((times, "0"));
        let [up, stop] = [up, stop].map(|seconds| seconds.parse::<i64>().unwrap() * 1000);
        let (state, exit_code, error) = match kind {
            "running" => (TaskState::Running, None, ""),
            "waiting" => (TaskState::Ready, None, ""),
            "stopped" => (TaskState::Shutdown, Some(0), ""),
            "exited" => (TaskState::Complete, Some(0), ""),
            "crashed" => (TaskState::Failed, Some(1), "task: non-zero exit (1)"),
            "killed" => (TaskState::Failed, Some(255), "task: non-zero exit (255)"),
            "unhealthy" => (TaskState::Failed, Some(137), "task: non-zero exit (137): dockerexec: unhealthy container"),
            "evicted" => (TaskState::Rejected, Some(0), "assigned node no longer meets constraints"),
            "no-image" => (TaskState::Rejected, None, "No such image: r/web:1"),
            "no-network" => (TaskState::Failed, None, "starting container failed: Address already in use"),
            "no-secret" => {
                (TaskState::Failed, None, "starting container failed: unable to get secret from secret store")
            }
            "no-config" => {
                (TaskState::Failed, None, "starting container failed: unable to get config from config store")
            }
            _ => panic!("{word}"),
        };
        let image = if word.starts_with("old-") { "r/web:0" } else { service.image() };
        if tasks.last().is_some_and(|last| last.ended_by_itself() && last.image == image)
            && service.restart != RestartCondition::None
            && kind != "waiting"
        {
            start = Time(start).after(service.restart_delay).0;
        }
        tasks.push(Task {
            image: image.into(),
            editable_fields: std::sync::Arc::new(editable_fields(image)),
            desired: if state.is_over() { TaskState::Shutdown } else { state.clone() },
            created: Some(Time(created)),
            since: Some(Time(if state.is_over() { start + up + stop } else { start })),
            error: error.into(),
            exit_code,
            ..task(&tasks.len().to_string(), service, "a", state, 0)
        });
        (created, start) = (start + up, start + up + stop);
    }
    for time in tasks.iter_mut().flat_map(|task| [&mut task.created, &mut task.since]).flatten() {
        time.0 += NOW.0 - start;
    }
    tasks
}
