//! Splits an edit of a pgEdge database spec into one request for each db node that gets a new image. A broken image
//! then affects only the first db node.

use super::targets::{DatabasePart, DatabaseTargets, ImageSetting, tag};
use crate::swarm::databases::control_plane::{ImageLayout, ManagedDatabase};

/// One request to the control plane: the db nodes and supporting services that it updates, in the control plane's
/// order, and the images to send.
pub(super) type RequestParts = (Vec<DatabasePart>, ImageLayout);

/// Returns the db nodes on which an update has failed. The control plane's next task may deploy the failed image to
/// them again.
pub(super) fn failed_db_nodes(managed: &ManagedDatabase) -> Vec<&str> {
    let has_failed = |id: &String| managed.failed.as_ref().is_some_and(|failed| failed.contains(id));
    let failed = managed.instances.iter().filter(|instance| has_failed(&instance.id));
    failed.map(|instance| instance.db_node.as_str()).collect()
}

fn put(layout: &mut ImageLayout, part: &DatabasePart, entry: &ImageSetting, asked: Option<&String>) {
    match part {
        DatabasePart::Node(name) => {
            let version = tag(&entry.runs).map(|tag| tag.postgres.to_string()).or(asked.cloned());
            let version = version.unwrap_or_else(|| layout.of_node(name).1.to_owned());
            layout.set_node(name, entry.pin.as_deref(), &version);
        }
        DatabasePart::Service(id) => drop(layout.services.insert(id.clone(), entry.pin.clone())),
    }
}

/// Splits the update of a pgEdge database into requests to its control plane. Each request gives new images to some of
/// the database's db nodes and supporting services, while the others keep their running images. `order` is the order in
/// which the operator wants them updated.
///
/// The first request also includes every db node or service that is broken or needs no new image. The last request sets
/// the database-wide image.
pub(super) fn requests(
    managed: &ManagedDatabase,
    targets: &DatabaseTargets,
    order: &[DatabasePart],
) -> Vec<RequestParts> {
    let (now, parts, failed) = (&managed.layout, &targets.parts, failed_db_nodes(managed));
    let apply = |layout: &mut ImageLayout, part: &DatabasePart| {
        let target = &parts[part];
        put(layout, part, &target.wanted, targets.postgres_version.as_ref().filter(|_| target.is_changed));
    };
    let has_failed = |part: &DatabasePart| matches!(part, DatabasePart::Node(name) if failed.contains(&name.as_str()));
    let differs = |part: &&DatabasePart| {
        let mut layout = now.clone();
        apply(&mut layout, part);
        parts[*part].is_changed || has_failed(part) || !layout.means_as(now)
    };
    let waits = |part: &DatabasePart| parts[part].is_changed && parts[part].may_wait && !has_failed(part);
    let (mut later, mut first): (Vec<DatabasePart>, Vec<DatabasePart>) =
        parts.keys().filter(differs).cloned().partition(waits);
    later.sort_by_key(|part| order.iter().position(|chosen| chosen == part).unwrap_or(order.len()));
    if !later.is_empty() && !first.iter().any(|part| parts[part].is_changed) {
        first.push(later.remove(0));
    }
    if first.is_empty() && targets.shared != now.image {
        first.extend(parts.keys().next().cloned());
    }
    if first.is_empty() {
        return Vec::new();
    }
    first.sort_by_key(|part| match part {
        DatabasePart::Node(name) => {
            (failed.first() != Some(&name.as_str()), managed.order.iter().position(|other| other == name))
        }
        DatabasePart::Service(_) => (true, Some(usize::MAX)),
    });

    let mut layout = now.clone();
    for part in &later {
        put(&mut layout, part, &parts[part].kept, None);
    }
    let mut requests = Vec::new();
    for batch in [first].into_iter().chain(later.into_iter().map(|part| vec![part])) {
        for part in &batch {
            apply(&mut layout, part);
        }
        requests.push((batch, layout.clone()));
    }
    if let Some(((_, last), earlier)) = requests.split_last_mut() {
        last.set_database(targets.shared.clone());
        last.inherit_versions(earlier.last().map_or(now, |(_, stored)| stored));
    }
    requests
}
