//! Identifies the running build of a service whose image has no digest, so that a restart can keep that build even if
//! the tag has moved.

use crate::finding::{Code, Severity};
use crate::image::registry::FactQuery;
use crate::planner::{Draft, Inputs, about};
use crate::reference::{Digest, ImageRef};
use crate::swarm::{Service, Task, TaskState};

/// Returns the running tasks that have the service's current image. If there are none, returns the newest task that had
/// that image.
fn tasks_with_current_image<'a>(input: &Inputs<'a>, service: &Service) -> Vec<&'a Task> {
    let tasks = input.world.tasks(&service.id).iter();
    let tasks = tasks.filter(|task| *task.image == *service.image() && task.had_its_image());
    let running: Vec<&Task> = tasks.clone().filter(|task| task.state == TaskState::Running).collect();
    if running.is_empty() { tasks.max_by_key(|task| task.created).into_iter().collect() } else { running }
}

fn near_witness<'a>(input: &Inputs<'a>, service: &Service) -> Option<&'a Task> {
    let tasks = tasks_with_current_image(input, service).into_iter();
    tasks.filter(|task| task.node.as_ref() == Some(&input.world.engine.node)).max_by_key(|task| task.created)
}

/// Returns the known registry digests of the running build, for a service whose spec has no digest. Only a task on the
/// current node can be inspected.
fn running_digests(input: &Inputs<'_>, service: &Service, image: &ImageRef) -> Vec<Digest> {
    let names = near_witness(input, service).and_then(|task| input.facts.build(&task.id).known());
    let names = names.into_iter().flat_map(|build| &build.names).filter_map(|name| ImageRef::parse(name).ok());
    names.filter(|name| name.same_repository(image)).filter_map(|name| name.digest).collect()
}

/// Returns a registry reference to the running build of a service whose spec has only a tag. `None` while facts are
/// missing. If the build is unknown or not in the registry, adds a warning and returns `None`.
pub(crate) fn build_to_keep(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    tagged: &ImageRef,
) -> Option<ImageRef> {
    let facts = input.facts;
    draft.want(input, FactQuery::Image(tagged.text.clone()));
    let now = facts.image(&tagged.text).known()?;
    draft.want_history(input, service);
    if let Some(task) = near_witness(input, service).filter(|task| !facts.build(&task.id).answered()) {
        draft.want(input, FactQuery::Build(task.id.clone()));
        return None;
    }
    let digests = running_digests(input, service, tagged);
    let kept = if digests.contains(&now.digest) {
        Some(tagged.clone())
    } else {
        let texts: Vec<String> = digests.iter().map(|digest| tagged.pinned(digest)).collect();
        draft.want_all(input, texts.iter().cloned().map(FactQuery::Image));
        if !texts.iter().all(|text| facts.image(text).answered()) {
            return None;
        }
        texts.iter().find(|text| facts.image(text).known().is_some()).and_then(|text| ImageRef::parse(text).ok())
    };
    if kept.is_none() {
        let names = format!("`{}` now points to @{}", tagged.tag_or_latest(), now.digest.short());
        let message = match digests.first() {
            Some(digest) => {
                format!("the running build @{} is not in the registry; {names}, a different build", digest.short())
            }
            None => format!("the running build is unknown; {names}, which may be a different one"),
        };
        let hint = "pin the build that you want, or add `--newest` to use the tag's current build";
        draft.findings.push(about(service, Severity::Warning, Code::BuildUnknown, message).hint(hint));
        return None;
    }
    draft.kept_builds.insert(service.id.clone());
    if tasks_with_current_image(input, service).len() > 1 {
        let message = format!(
            "all tasks get the build of the newest task on {}; the other tasks may be running a different build",
            input.world.engine.host
        );
        draft.findings.push(about(service, Severity::Info, Code::BuildUnknown, message));
    }
    kept
}
