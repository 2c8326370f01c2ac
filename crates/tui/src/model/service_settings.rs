//! Formats a service's settings for display: mode, placement, update policy, ports, mounts, labels and more.

use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::image::registry::FactQuery;
use pinnace_core::swarm::{Availability, DATABASE, FailureAction, HOLD_DELAY, Node, STACK, Service, ServiceMode};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;
use pinnace_core::world::World;

/// A line of the settings tab.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServiceSettingLine {
    /// The heading of a section.
    Title(&'static str),
    /// A setting's name and value.
    Pair(String, String),
    /// A warning about the update policy.
    Danger(String),
}

/// Builds the lines of the settings tab, with sections for tasks, updates, containers and labels.
pub fn settings(world: &World, service: &Service) -> Vec<ServiceSettingLine> {
    let pair = |name: &str, value: String| ServiceSettingLine::Pair(name.to_owned(), value);
    let mode = match &service.mode {
        ServiceMode::Replicated(count) => format!("replicated, {count}"),
        ServiceMode::Global => "global".to_owned(),
        ServiceMode::ReplicatedJob(1) => "job, 1 completion".to_owned(),
        ServiceMode::ReplicatedJob(count) => format!("job, {count} completions"),
        ServiceMode::GlobalJob => "job, once on each node".to_owned(),
        ServiceMode::Other(text) => clean(text),
    };
    let mut lines = vec![
        ServiceSettingLine::Title("TASKS"),
        pair("mode", mode),
        pair("restart", service.restart.to_string()),
        pair("stop grace", seconds(service.stop_grace)),
    ];
    if let Some(start) = service.health_start {
        lines.push(pair("health check", format!("failures count after {}", seconds(start))));
    }
    let name = |node: &&Node| match node.availability {
        Availability::Active => clean(&node.hostname),
        _ => format!("{} (takes no tasks)", clean(&node.hostname)),
    };
    let nodes: Vec<_> = world.candidates(service).iter().map(name).collect();
    let fits = if nodes.is_empty() { "none".to_owned() } else { nodes.join(", ") };
    lines.push(pair("eligible nodes", fits));
    for constraint in &service.constraints {
        let named = world.nodes.values().find(|node| constraint.ends_with(node.id.as_str()));
        let host = named.map_or_default(|node| format!(" ({})", node.hostname));
        lines.push(pair("constraint", clean(&format!("{constraint}{host}"))));
    }
    lines.extend([ServiceSettingLine::Title("UPDATES"), pair("order", update_order(service))]);
    lines.extend(policy_values(service).map(|(name, text)| pair(name, text)));
    lines.extend(dangers(service).into_iter().map(ServiceSettingLine::Danger));
    let names = spec_names(world, service);
    if !names.is_empty() {
        lines.push(ServiceSettingLine::Title("CONTAINERS"));
    }
    for (kind, names) in names {
        lines.extend(names.into_iter().enumerate().map(|(at, name)| pair(if at == 0 { kind } else { "" }, name)));
    }
    lines.push(ServiceSettingLine::Title("LABELS"));
    let (own, other): (Vec<_>, Vec<_>) =
        service.labels.iter().partition(|(key, _)| key.as_str() == DATABASE || key.as_str() == STACK);
    lines.extend(own.into_iter().chain(other).map(|(key, value)| ServiceSettingLine::Pair(clean(key), clean(value))));
    lines
}

fn update_order(service: &Service) -> String {
    let policy = &service.policy;
    let at_once = match policy.parallelism {
        0 => "all at once".to_owned(),
        1 => "one at a time".to_owned(),
        count => format!("{count} at a time"),
    };
    let order = if policy.start_first { "start-first" } else { "stop-first" };
    let says = if policy.explicit { "" } else { " (Docker defaults)" };
    format!("{at_once}, {order}{says}")
}

fn policy_values(service: &Service) -> [(&'static str, String); 4] {
    let policy = &service.policy;
    [
        ("delay", seconds(policy.delay)),
        ("on failure", policy.on_failure.to_string()),
        ("monitor", seconds(policy.monitor)),
        ("max failure ratio", format!("{:.0} %", policy.max_failure_ratio * 100.0)),
    ]
}

/// Returns warnings about a service's update policy, such as an update that stops all tasks at once.
pub(crate) fn dangers(service: &Service) -> Vec<String> {
    let policy = &service.policy;
    let many = match service.mode {
        ServiceMode::Replicated(count) => count > 1,
        _ => service.desired.unwrap_or(0) > 1,
    };
    let mut dangers = Vec::new();
    if many && policy.parallelism == 0 && !policy.start_first {
        dangers.push("an update stops all tasks at once".to_owned());
    }
    if policy.on_failure == FailureAction::Continue {
        dangers.push("an update continues past failed tasks until all are replaced".to_owned());
    }
    if service.exclusive && policy.start_first {
        dangers.push("the new task needs a port or mount that the old one still holds".to_owned());
    }
    if let Some(start) = service.health_start.filter(|start| *start > policy.monitor) {
        let (start, monitor) = (seconds(start), seconds(policy.monitor));
        dangers.push(format!("the health check may first fail after {start}, but Docker monitors only {monitor}"));
    }
    dangers
}

fn seconds(duration: Duration) -> String {
    match duration.as_secs() {
        _ if duration >= Duration::from_nanos(HOLD_DELAY) => "endless".to_owned(),
        _ if !duration.as_millis().is_multiple_of(1000) => format!("{:.1} s", duration.as_secs_f64()),
        seconds if seconds < 120 => format!("{seconds} s"),
        _ => age(duration),
    }
}

/// Lists a service's ports, mounts, networks, secrets, configs and environment variable names, grouped by kind. Empty
/// kinds are omitted.
pub(crate) fn spec_names(world: &World, service: &Service) -> Vec<(&'static str, Vec<String>)> {
    let names = &service.names;
    let network = |id: &str| match world.network_name(id) {
        Some(Some(name)) => name.to_owned(),
        Some(None) => format!("{id} (gone)"),
        None => "loading …".to_owned(),
    };
    let all = [
        (
            "ports",
            service.published_ports(world.tasks(&service.id)).iter().map(ToString::to_string).collect::<Vec<_>>(),
        ),
        ("mounts", names.mounts.iter().map(str::to_owned).collect()),
        ("networks", names.networks.iter().map(network).collect()),
        ("secrets", names.secrets.iter().map(str::to_owned).collect()),
        ("configs", names.configs.iter().map(str::to_owned).collect()),
        ("env", names.environment.iter().map(str::to_owned).collect()),
    ];
    all.into_iter().filter(|(_, names)| !names.is_empty()).collect()
}

/// Returns the queries for a service's unknown network names. The spec refers to networks only by id.
pub(crate) fn network_queries(world: &World, service: &Service) -> BTreeSet<FactQuery> {
    let unread = service.names.networks.iter().filter(|id| world.network_name(id).is_none());
    unread.map(|id| FactQuery::Network(id.to_owned())).collect()
}
