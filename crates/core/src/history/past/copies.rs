//! Collects the revisions of a service that can be restored. A *copy* of a revision exists in the current spec, the
//! previous spec, the spec of a task, or a release.
//!
//! Docker keeps five tasks per slot. A crash loop soon pushes out the older tasks, which leaves only the task that this
//! process has saved in memory.

use std::cmp::Reverse;
use std::sync::Arc;

use crate::history::{CandidateSource, Revision};
use crate::reference::same;
use crate::swarm::{GroupKey, PORTS, PartDifference, Service, Task, TemplateParts, share_slot};
use crate::world::World;

pub(in crate::history) struct RevisionCopy<'a> {
    /// The revision. Whether it worked has not been judged yet, so its `verdict` is always `NotKnown`.
    pub revision: Revision,
    /// The tasks that have this revision, newest first.
    pub tasks: Vec<&'a Task>,
}

/// Lists the revisions that a service can be restored to: the current spec, then the previous spec if it differs, then
/// the revisions found in tasks and in releases (stored snapshots of specs). Empty until the tasks have been read.
pub(super) fn copies<'a>(world: &'a World, group: &GroupKey, service: &Service) -> Vec<RevisionCopy<'a>> {
    let Some(template) = world.template(service).filter(|_| world.knows_history(&service.id)) else {
        return Vec::new();
    };
    let mut all = Vec::new();
    for revision in of_specs(service, template) {
        all.push(RevisionCopy { revision, tasks: Vec::new() });
    }
    let in_specs = all.len();
    add_tasks(world, service, &mut all);

    let newest: Vec<&Task> = all[..in_specs].iter().flat_map(|copy| copy.tasks.iter().copied()).collect();
    for (at, RevisionCopy { revision, tasks }) in all.iter_mut().enumerate() {
        choose_copy(revision, tasks);
        if at >= in_specs {
            let is_in_use = |task: &&Task| newest.iter().any(|other| share_slot(service, task, other));
            revision.is_recent = revision.running > 0 || tasks.iter().any(is_in_use);
        }
    }
    add_released(world, group, service, &mut all);
    all
}

/// Returns the revision of the current spec, followed by the revision of the previous spec if that differs.
fn of_specs(service: &Service, template: &Arc<TemplateParts>) -> Vec<Revision> {
    let mut present = Revision::new(&service.editable_fields, CandidateSource::Now, template, &service.template);
    let Some(editable_fields) = &service.previous else { return vec![present] };
    let mut previous = Revision::new(editable_fields, CandidateSource::EnginePrevious, template, &service.template);
    if let Some(specs) = &service.compared {
        (previous.template, previous.text) = (Arc::clone(&specs.previous.template), specs.previous.text.clone());
        (present.outer, previous.outer) = (Some(specs.present.outer.clone()), Some(specs.previous.outer.clone()));
    }
    let replaces_tasks = |part: &PartDifference<'_>| part.key.is_in_template() || part.key.path == PORTS;
    let is_other =
        !same(&editable_fields.image, service.image()) || present.differences(&previous).iter().any(replaces_tasks);
    std::iter::once(present).chain(is_other.then_some(previous)).collect()
}

fn add_tasks<'a>(world: &'a World, service: &Service, all: &mut Vec<RevisionCopy<'a>>) {
    let listed = world.tasks(&service.id);
    let rescued = world.task_log(&service.id).endangered(world.heard.unwrap_or_default());
    let mut tasks: Vec<&Task> = listed.iter().collect();
    tasks.extend(rescued.filter(|rescued| listed.iter().all(|task| task.id != rescued.id)));
    tasks.sort_by_key(|task| Reverse(task.created));
    for task in tasks {
        let Some((template, text)) = task.parts.as_ref().zip(task.rest.as_deref()) else { continue };
        let mut matching = all.iter_mut().filter(|copy| copy.revision.is_of(task));
        // A task's spec has no ports, so only its age shows which of two such revisions it belongs to.
        let found = if task.created < service.last_update() { matching.next_back() } else { matching.next() };
        if let Some(copy) = found {
            copy.tasks.push(task);
        } else {
            let revision = Revision::new(&task.editable_fields, CandidateSource::OldTask, template, text);
            all.push(RevisionCopy { revision, tasks: vec![task] });
        }
    }
}

/// Adds the revisions that exist only in releases (stored snapshots of specs). Tasks do not store a service's ports and
/// labels, so a revision that was found in tasks gets those from a matching release.
fn add_released(world: &World, group: &GroupKey, service: &Service, all: &mut Vec<RevisionCopy<'_>>) {
    let releases = world.releases(group);
    let Some(present) = releases.present(&service.name) else { return };
    for copy in all.iter_mut().filter(|copy| copy.revision.source != CandidateSource::OldTask) {
        copy.revision.outer.get_or_insert_with(|| present.content.outer.clone());
    }
    for (release, spec) in releases.targets(&service.name) {
        let source = CandidateSource::Release(release.number);
        let outer = Some(spec.content.outer.clone());
        all.retain(|copy| copy.revision.is_recent || !copy.revision.is_in(spec));
        match all.iter_mut().map(|copy| &mut copy.revision).find(|revision| revision.is_in(spec)) {
            Some(known) if known.outer.is_none() => {
                known.source = source;
                known.outer = outer;
            }
            Some(_) => {}
            None => {
                let revision = Revision::new(&spec.editable_fields, source, &spec.content.template, &spec.content.text);
                all.push(RevisionCopy { revision: Revision { outer, ..revision }, tasks: Vec::new() });
            }
        }
    }
}

/// Counts a revision's running tasks. Their templates may differ slightly, so an earlier revision takes the most common
/// one: restoring that template leaves the most tasks running.
fn choose_copy(revision: &mut Revision, tasks: &[&Task]) {
    let runs = |task: &&&Task| task.is_up();
    let running: Vec<&&Task> = tasks.iter().filter(runs).collect();
    revision.running = running.len();
    if revision.source != CandidateSource::Now {
        // The newest tasks come first and win a tie. A few tasks are enough to choose from.
        let peers = |task: &Task| {
            running
                .iter()
                .filter(|other| (&other.rest, &other.editable_fields) == (&task.rest, &task.editable_fields))
                .count()
        };
        if let Some(task) = running.iter().take(20).rev().max_by_key(|task| peers(task)) {
            revision.copy_from(task);
        }
    }
}
