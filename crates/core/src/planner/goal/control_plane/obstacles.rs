//! Detects what pgEdge's control plane would refuse, lose or break, before any request is sent.

use std::collections::BTreeSet;

use super::direct;
use super::requests::{RequestParts, failed_db_nodes};
use super::targets::{DatabasePart, DatabaseTargets, part_of, tag};
use crate::finding::{Code, Finding, Severity};
use crate::planner::{Draft, Inputs, NAMED};
use crate::reference::{digest_of, short, without_digest};
use crate::swarm::databases::control_plane::{ImageLayout, ManagedDatabase};
use crate::swarm::member_of;
use crate::text::command::Command;
use crate::text::{Hint, Problem, join_names};

/// Refuses the update if the control plane cannot reach one of the database's hosts. Every host has to validate an
/// update, and the control plane waits five minutes for a host that does not answer.
pub(super) fn check_hosts(managed: &ManagedDatabase) -> Result<(), Problem> {
    if managed.unreachable.is_empty() {
        return Ok(());
    }
    let why = format!("the control plane cannot reach its server on {}", join_names(&managed.unreachable, NAMED));
    Err(Problem::new(why + ", and an update needs all hosts", "start that server again; " + direct()))
}

/// Refuses to send the control plane a database spec that contains an image with which a service is failing. This
/// applies even if the spec already has that image.
pub(super) fn check_failing(
    input: &Inputs<'_>,
    targets: &DatabaseTargets,
    requests: &[RequestParts],
) -> Result<(), Problem> {
    let mut posted = requests.iter().flat_map(|(parts, _)| parts).map(|part| &targets.parts[part]);
    let kept = posted.find_map(|target| Some((target.failing.as_ref()?, target)));
    let Some((name, target)) = kept else { return Ok(()) };
    let why = format!(
        "{name} is failing with {}, so that image must not go into the database spec",
        short(&target.wanted.runs)
    );
    Err(Problem::new(why, "fix the service first, or roll back with " + Command::rollback(&input.group.to_string())))
}

/// Warns that the control plane's last update failed, so its next task may deploy the failed image again before the new
/// image.
///
/// There is no such risk if only one db node failed, and only in the instances that the control plane updates first:
/// the replicas, or the primary if there are no replicas.
pub(super) fn note_retry(input: &Inputs<'_>, draft: &mut Draft<'_>, managed: &ManagedDatabase) {
    let Some(failed) = &managed.failed else { return };
    let db_nodes = failed_db_nodes(managed);
    let is_first = |db_node: &str| {
        let others: Vec<_> = managed.instances_of(db_node).filter(|other| !failed.contains(&other.id)).collect();
        others.is_empty() || matches!(others[..], [primary] if primary.takes_writes())
    };
    if matches!(db_nodes[..], [only] if is_first(only)) {
        return;
    }
    let message = "the control plane's last update failed, and it may deploy the failed image again before the new one";
    let hint = "choose a quiet time; if that happens, pinnace cancels the task and rolls the instance back";
    let mut finding = input.finding(Severity::Warning, Code::ControlPlaneRestarts, message).hint(hint);
    if !db_nodes.is_empty() {
        finding.subject = join_names(&db_nodes, NAMED);
    }
    draft.findings.push(finding);
}

/// Warns about services that have no step, but may restart anyway. A direct update left a digest, platforms or a
/// force-update counter in their specs, and any control plane task removes these fields.
pub(super) fn note_others(input: &Inputs<'_>, draft: &mut Draft<'_>, targets: &DatabaseTargets) {
    let mut names = BTreeSet::new();
    for service in input.members() {
        let Some(part) = part_of(service) else { continue };
        let is_unpinned = targets.parts.get(&part).is_some_and(|target| target.wanted.pin.is_none());
        let differs = service.editable_fields.platforms.value.is_some()
            || service.editable_fields.force_count() > 0
            || (is_unpinned && digest_of(service.image()).is_some());
        if differs && !draft.steps.iter().any(|step| step.is_on(&service.id)) {
            names.insert(member_of(service));
        }
    }
    if !names.is_empty() && !draft.steps.is_empty() {
        let message = "the control plane may restart these too, because their services differ from its spec \
             (digest, platforms or force counter)";
        let finding =
            Finding::new(Severity::Warning, Code::ControlPlaneRestarts, Vec::from_iter(names).join(", "), message);
        draft.findings.push(finding.hint("choose a quiet time; " + direct()));
    }
}

/// Explains why the database spec gets a pin although the operator asked for none: without the pin, the control plane
/// would deploy a different image than the planned one.
pub(super) fn needed_pin(input: &Inputs<'_>, targets: &DatabaseTargets) -> Option<Finding> {
    let mut wanted = targets.parts.values().map(|target| &target.wanted);
    let (runs, earlier) = wanted.find_map(|entry| Some((short(&entry.runs), short(entry.prevents.as_ref()?))))?;
    let message = format!("the spec must pin {runs}: without a pin, the control plane would deploy {earlier}");
    let hint = "clear that pin when you move to the next version of PostgreSQL";
    Some(input.finding(Severity::Info, Code::PinStays, message).hint(hint))
}

/// Checks that sending the database spec back to the control plane loses nothing. The control plane omits some settings
/// when the spec is read, so these may have to come from the operator's spec file.
///
/// Returns `None` if the spec is safe to send. Otherwise, returns an image with which the control plane's `/upgrade`
/// endpoint can make the same change, or an error if there is no such image.
pub(super) fn check_spec_is_complete(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    managed: &ManagedDatabase,
    targets: &DatabaseTargets,
) -> Result<Option<String>, Problem> {
    let layout = &managed.layout;
    let is_plain = layout.nodes.keys().all(|name| layout.of_node(name) == (None, layout.postgres_version.as_str()));
    let fits = |image: &&String| {
        targets.parts.iter().all(|(part, target)| match part {
            DatabasePart::Node(_) => without_digest(&target.wanted.runs) == *image,
            DatabasePart::Service(id) => target.wanted.pin == layout.services[id],
        })
    };
    let hint = "pass the complete spec, as it was last sent, with `--spec FILE` or the `specs` setting; " + direct();
    match &managed.completion {
        Some(Err(why)) if managed.losses.is_empty() && input.options.spec_file.is_some() => {
            let message = format!("this update needs no spec file, and yours could not be used: {why}");
            draft.findings.push(input.finding(Severity::Info, Code::SpecFromFile, message));
            Ok(None)
        }
        _ if managed.losses.is_empty() => Ok(None),
        Some(Ok(completion)) => {
            let (severity, hint) = if completion.lacks_secrets {
                (
                    Severity::Warning,
                    "secrets that are missing from the file will be lost: make sure that the file has them all",
                )
            } else {
                (Severity::Info, "")
            };
            let message = format!("taken from the spec file: {}", completion.taken.join("; "));
            draft.findings.push(input.finding(severity, Code::SpecFromFile, message).hint(hint));
            Ok(None)
        }
        Some(Err(why)) => Err(Problem::new(format!("the spec file cannot be used: {why}"), hint)),
        None => {
            // `/upgrade` cannot start with a particular db node, as a retry after a failed update must.
            if is_plain
                && managed.failed.is_none()
                && let Some(image) = managed.upgrades.iter().find(fits)
            {
                return Ok(Some(image.clone()));
            }
            let why = "an update replaces the whole spec, and the control plane does not return";
            Err(Problem::new(format!("{why} {}", managed.losses.join(", ")), hint))
        }
    }
}

/// Refuses the versions that the control plane would reject even with a pinned image: a different major version of
/// Spock, or a PostgreSQL version that is not in the manifest.
pub(super) fn check_versions(managed: &ManagedDatabase, layout: &ImageLayout) -> Result<(), Problem> {
    let spock = &layout.spock_version;
    let mut majors = layout.nodes.keys().filter_map(|name| Some(tag(layout.of_node(name).0?)?.spock.major()));
    if let Some(other) = majors.find(|major| major.to_string() != *spock) {
        let why = format!("the control plane does not accept Spock {other} for a database with Spock {spock}");
        return Err(Problem::new(why, format!("choose an image with Spock {spock}")));
    }
    let mut versions = layout.nodes.keys().map(|name| layout.of_node(name).1);
    let Some(missing) = versions.find(|version| !managed.versions.contains(*version)) else { return Ok(()) };
    let known = managed.versions.iter().cloned().collect::<Vec<_>>().join(", ");
    let why = format!("the control plane's manifest has no PostgreSQL {missing} with Spock {}", layout.spock_version);
    Err(Problem::new(why, Hint::from(format!("choose an image of a version in the manifest ({known}); ")) + direct()))
}
