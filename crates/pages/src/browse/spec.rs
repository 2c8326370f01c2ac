//! The page of a service's whole spec.

use std::collections::BTreeSet;

use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::reference::apart;
use pinnace_core::swarm::browse::{BrowseQuery, Browsed, ObjectKind, Setting, SpecSection};
use pinnace_core::swarm::{Availability, FailureAction, Node, Service, ServiceMode};
use pinnace_core::text::name_list::join_names;
use pinnace_core::time::span;
use pinnace_core::world::World;

use super::{Listing, Page};
use crate::{Column, Fit, Input, Text, Tone};

/// The width of the column of names. A longer name, which is a variable's or a label's, stands in one line with its value.
const NAME: usize = 20;

fn query(service: &Service) -> BrowseQuery {
    BrowseQuery::Spec { service: service.id.clone(), index: service.index }
}

pub(super) fn queries(world: &World, facts: &Facts, service: &Service) -> BTreeSet<FactQuery> {
    let all = settings(facts, service).iter().filter_map(|setting| setting.refers_to.as_ref());
    let earlier = all.filter(|(kind, _)| *kind == ObjectKind::Network).map(|(_, id)| id.as_str());
    let unread = service.names.networks.iter().chain(earlier).filter(|id| world.network_name(id).is_none());
    unread.map(|id| FactQuery::Network(id.to_owned())).chain([FactQuery::Browse(query(service))]).collect()
}

/// Returns a service's settings, or none if they have not been read.
pub fn settings<'a>(facts: &'a Facts, service: &Service) -> &'a [Setting] {
    match facts.browsed(&query(service)).known().map(|found| &**found) {
        Some(Browsed::Spec(settings)) => settings,
        _ => &[],
    }
}

pub(super) fn build(input: &Input<'_>, service: &Service) -> Listing {
    let columns =
        vec![Column::new("SETTING", Fit::Whole).sized(NAME + 2), Column::new("VALUE", Fit::Wrap).at_least(30)];
    let mut page = Listing { title: service.name.clone(), columns, ..Listing::default() };
    let Some(Browsed::Spec(settings)) = page.read(input.facts, &query(service)) else { return page };
    for section in settings.chunk_by(|one, other| one.section == other.section) {
        page.line(Tone::Strong.of(section[0].section.to_string()));
        for setting in section {
            let value = describe(input.world, service, setting);
            // Each node has its own `bridge` and `host`, so the swarm does not list them.
            let is_local = |id: &str| matches!(input.world.network_name(id), Some(Some("bridge" | "host")));
            let leads_to =
                setting.refers_to.clone().filter(|(_, id)| !is_local(id)).map(|(kind, id)| Page::Object(kind, id));
            if setting.name.len() > NAME {
                page.line(Tone::Quiet.of(format!("  {}  ", setting.name)) + value);
            } else {
                page.pair(&setting.name, value, leads_to);
            }
        }
        match section[0].section {
            SpecSection::Tasks => page.pair("eligible nodes", eligible_nodes(input.world, service), None),
            SpecSection::Updates => {
                for danger in dangers(service) {
                    page.line(Tone::Warning.of(format!("  ! {danger}")));
                }
            }
            _ => {}
        }
    }
    page
}

/// Shows a setting's value, and what the last deploy did to it.
fn describe(world: &World, service: &Service, setting: &Setting) -> Text {
    let named = |value: &String| with_names(world, service, setting, value);
    let (mut value, mut before) = (setting.value.as_ref().map(named), setting.before.as_ref().map(named));
    if (setting.section, setting.name.as_str()) == (SpecSection::Program, "image") {
        before = setting.before.as_ref().zip(setting.value.as_ref()).map(|(old, new)| apart(old, new).0);
        value = setting.value.as_deref().map(crate::signs::with_short_digest);
    }
    let change = match (&value, before) {
        _ if !setting.is_changed => String::new(),
        (None, before) => format!("removed, was {}", before.unwrap_or_default()),
        (Some(value), Some(before)) if *value == before => " · changed".to_owned(),
        (Some(_), Some(before)) => format!(" · was {before}"),
        (Some(_), None) => " · new".to_owned(),
    };
    Text::from(value.unwrap_or_default()) + Tone::Strong.of(change)
}

/// Adds what the spec leaves out: the name of a network or a node, and the number that Docker chose for a port.
fn with_names(world: &World, service: &Service, setting: &Setting, value: &str) -> String {
    match (&setting.refers_to, setting.section, setting.name.as_str()) {
        (Some((ObjectKind::Network, id)), ..) => match world.network_name(id) {
            Some(Some(name)) => value.replacen(id, name, 1),
            Some(None) => format!("{value} (gone)"),
            None => value.to_owned(),
        },
        (_, SpecSection::Tasks, "constraint") => {
            let named = world.nodes.values().find(|node| value.ends_with(node.id.as_str()));
            value.to_owned() + &named.map_or_default(|node| format!(" ({})", node.hostname))
        }
        (_, SpecSection::Connections, "port") => {
            let open = service.names.ports.iter().find(|port| port.published.is_none() && port.to_string() == value);
            let mut ports = service.published_ports(world.tasks(&service.id)).into_iter();
            let assigned =
                open.and_then(|open| ports.find(|port| (port.target, &port.protocol) == (open.target, &open.protocol)));
            assigned.map_or_else(|| value.to_owned(), |port| port.to_string())
        }
        _ => value.to_owned(),
    }
}

fn eligible_nodes(world: &World, service: &Service) -> String {
    let name = |node: &&Node| match node.availability {
        Availability::Active => node.hostname.clone(),
        _ => format!("{} (takes no tasks)", node.hostname),
    };
    let mut nodes: Vec<_> = world.candidates(service).iter().map(name).collect();
    nodes.sort();
    if nodes.is_empty() { "none".to_owned() } else { join_names(&nodes, 10) }
}

/// Returns warnings about a service's update policy, such as an update that stops all tasks at once.
fn dangers(service: &Service) -> Vec<String> {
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
        let (start, monitor) = (span(start), span(policy.monitor));
        dangers.push(format!("the health check may first fail after {start}, but Docker monitors only {monitor}"));
    }
    dangers
}
