//! Stops a change after which a service would no longer find its data: a mount that is dropped, renamed or covered, or a data
//! directory that moves. A program that finds an empty directory starts afresh, and looks healthy.

use std::path::Path;

use crate::finding::{Code, Finding, Severity};
use crate::history::revisions;
use crate::image::registry::FactQuery;
use crate::planner::check::CheckResult;
use crate::planner::{Draft, Inputs, about};
use crate::swarm::container_paths::is_beside_data;
use crate::swarm::{Mount, MountKind, Service};
use crate::text::clean;
use crate::text::command::Flag;
use crate::timeline::RunVerdict;
use crate::timeline::limits::NEW_REVISION;
use crate::world::exposure::Data;

pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>) -> CheckResult {
    let mut checked = CheckResult::default();
    for service in draft.steps.iter().filter(|step| step.action.is_active()).filter_map(|step| input.service(step)) {
        let after = draft.subject(service);
        if after.is_disposable() {
            continue;
        }
        if let Some(setting) = Data::of(service).moving_setting(after) {
            let message = format!("{setting} changes, so the service may start on an empty data directory");
            let hint = "move the data to the new directory first";
            checked.findings.push(about(service, Severity::Warning, Code::DatabaseMounts, message).hint(hint));
        }
        for mount in Data::of(service).mounts().filter(|mount| !is_among(mount, &after.mounts)) {
            if !input.world.knows_history(&service.id) {
                checked.wants.push(FactQuery::Tasks(service.id.clone()));
            }
            checked.findings.push(lost_mount(input, service, after, mount));
        }
        if !input.is_rollback() && !input.restores_release() {
            checked.findings.extend(covering_mount(service, after));
        }
    }
    checked
}

fn is_among(mount: &Mount, mounts: &[Mount]) -> bool {
    mounts.iter().any(|other| other.has_same_files(mount))
}

/// Warns about a new mount inside a mount with data. A read-only mount or a configuration file is meant to replace what
/// is there.
fn covering_mount(service: &Service, after: &Service) -> Option<Finding> {
    let is_new = |new: &&Mount| service.mounts.iter().all(|old| Path::new(&old.target) != Path::new(&new.target));
    let added = after.mounts.iter().filter(is_new);
    added.filter(|new| new.kind != MountKind::ReadOnly && !is_beside_data(&new.target)).find_map(|new| {
        let outer = Data::of(service).mounts().find(|old| Path::new(&new.target).starts_with(&old.target))?;
        let message = format!("the new mount at {} hides any files that {} has there", new.target, outer.source);
        let hint = "copy those files to the new mount first";
        Some(about(service, Severity::Warning, Code::DatabaseMounts, clean(&message)).hint(hint))
    })
}

fn lost_mount(input: &Inputs<'_>, service: &Service, after: &Service, mount: &Mount) -> Finding {
    let Mount { source, target, .. } = mount;
    let successor = after.storage().find(|other| other.target == *target);
    let message = match successor {
        Some(other) => format!("{target} gets {} instead of {source}, and the data stays in {source}", other.source),
        None => format!("{source} is no longer mounted at {target}, so the service starts without that data"),
    };
    if returns_to_working_mounts(input, service, after) {
        return about(service, Severity::Info, Code::DatabaseMounts, clean(&message));
    }
    let finding = about(service, Severity::Warning, Code::DatabaseMounts, clean(&message));
    if input.is_rollback() || input.restores_release() {
        finding.hint(
            "check which mount has the newest data, or keep the mounts (" + Flag::Without("mounts".to_owned()) + ")",
        )
    } else {
        finding.hint(clean(&format!("keep {source} at {target}, or copy the data to its new place first")))
    }
}

/// True if `after` has the data mounts with which the service worked before its current mounts.
///
/// A service looks healthy on an empty volume, so its state cannot show that the current mounts are right. An operator
/// who rolls back says that they are not. Once they have been in use for a day, they hold too much to be given up that
/// easily.
fn returns_to_working_mounts(input: &Inputs<'_>, service: &Service, after: &Service) -> bool {
    let (world, data) = (input.world, Data::of(service));
    let has_same_data = |one: &[Mount], other: &[Mount]| {
        let mut with_data = one.iter().chain(other).filter(|mount| mount.is_persistent() && data.is_in(mount));
        with_data.all(|mount| is_among(mount, one) && is_among(mount, other))
    };
    let all = revisions(world, service);
    let mut earlier = all.iter().filter(|revision| {
        revision.verdict != RunVerdict::FailedHere && !has_same_data(&revision.template.mounts, &service.mounts)
    });
    let Some(last) = earlier.next() else { return false };
    let is_recent = last.last.is_none_or(|replaced| input.now.since(replaced) < NEW_REVISION);
    let is_given_up = input.is_rollback() || input.restores_release() || world.state(&service.id).is_trouble();
    is_recent && is_given_up && has_same_data(&last.template.mounts, &after.mounts)
}
