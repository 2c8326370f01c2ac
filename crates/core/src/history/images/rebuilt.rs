//! Handles images that are built on a node and then rebuilt under the same tag.
//!
//! Such images have no registry digest, so pinnace deploys them by image id. The rest of pinnace can then tell the
//! builds apart just as it does with digests. Start at `Rebuilt::of`.

use std::collections::BTreeSet;

use crate::history::unread;
use crate::image::registry::{FactQuery, Facts, LocalImage, RunningBuild, is_answered};
use crate::journal::ServiceChange;
use crate::plan::Rebuilt;
use crate::reference::{Digest, ImageRef, is_equivalent};
use crate::swarm::{GroupKey, Node, NodeId, STACK_IMAGE, Service, Task, TaskState, candidates};
use crate::world::World;

/// True if `node` is the only node that the service's tasks can be placed on.
pub fn is_bound_to<'a>(node: &NodeId, service: &Service, nodes: impl Iterator<Item = &'a Node>) -> bool {
    matches!(candidates(service, nodes)[..], [only] if only.id == *node)
}

pub(crate) fn is_bound_here(world: &World, service: &Service) -> bool {
    is_bound_to(&world.engine.node, service, world.nodes.values())
}

fn has_id(service: &Service) -> bool {
    Digest::parse(service.image()).is_some()
}

fn has_tag(service: &Service, name: &ImageRef) -> bool {
    ImageRef::parse(service.image()).is_ok_and(|own| is_equivalent(&own.with_tag(), &name.with_tag()))
}

impl Rebuilt {
    /// Returns the task to inspect to find out which locally built image a service runs: the oldest running task, or
    /// else the last task that ran.
    pub fn witness<'a>(service: &Service, name: &ImageRef, tasks: &'a [Task]) -> Option<&'a Task> {
        let own = || {
            tasks.iter().filter(|task| {
                *task.image == *service.image() && task.had_its_image() && (has_tag(service, name) || has_id(service))
            })
        };
        let running = own().filter(|task| task.state == TaskState::Running);
        running.min_by_key(|task| task.created).or_else(|| own().max_by_key(|task| task.created))
    }

    /// Compares the image that a node has built under `name` with the build that the service runs. `running` is the
    /// image of the task that `witness` returns. Images with the same layers and configuration count as the same build,
    /// even if their ids differ.
    ///
    /// Returns `None` if no different build is found and the service refers to its image by tag. A service that refers
    /// to its image by id always gives a result.
    pub fn between(service: &Service, name: &ImageRef, local: &LocalImage, running: &RunningBuild) -> Option<Self> {
        let is_same = local.contents.iter().any(|content| running.contents.contains(content));
        let running_id = Digest::parse(service.image()).or_else(|| running.id.clone());
        let id = running_id.clone().filter(|_| is_same).unwrap_or_else(|| local.build.digest.clone());
        let replaced_id = running_id.filter(|running| *running != id && !has_id(service));
        (has_id(service) || replaced_id.is_some()).then(|| Self { name: name.with_tag(), id, replaced_id })
    }

    /// Compares the image that was built on the connected node with the build that the service runs, using only the
    /// lookups that have been answered. [`Self::queries`] returns the lookup that is still missing.
    pub(crate) fn of(service: &Service, world: &World, facts: &Facts) -> Option<Self> {
        let name = local_name(service, world)?;
        let witnessed =
            Self::witness(service, &name, world.tasks(&service.id)).and_then(|task| facts.build(&task.id).known());
        Self::between(service, &name, facts.local_build(&name.text)?, witnessed.unwrap_or(&RunningBuild::default()))
    }

    pub(crate) fn queries(service: &Service, world: &World, facts: &Facts) -> Option<FactQuery> {
        let name = local_name(service, world)?;
        let query = match facts.local_build(&name.text) {
            None => facts.local_build_query(&name.text),
            Some(_) => FactQuery::Build(Self::witness(service, &name, world.tasks(&service.id))?.id.clone()),
        };
        Some(query).filter(|query| !is_answered(query, facts))
    }

    /// True if the id of the build that the service runs is known.
    pub(crate) fn is_known(service: &Service, world: &World, facts: &Facts) -> bool {
        let witness =
            local_name(service, world).and_then(|name| Self::witness(service, &name, world.tasks(&service.id)));
        has_id(service)
            || witness.and_then(|task| facts.build(&task.id).known()).is_some_and(|build| build.id.is_some())
    }

    pub(crate) fn is_new_to(&self, service: &Service) -> bool {
        service.image() != self.id.as_str()
    }
}

/// Returns the tag that a new build of the service's image would have on the connected node, such as `app:latest`.
/// Returns `None` if the image has a digest, or the service can run on other nodes.
pub fn local_name(service: &Service, world: &World) -> Option<ImageRef> {
    if service.image().contains('@') || !is_bound_here(world, service) {
        return None;
    }
    if !has_id(service) {
        return ImageRef::parse(service.image()).ok().filter(|image| !image.is_id());
    }
    let mut changes = world.history(&GroupKey::of(service)).updates_of(&service.id);
    let named = changes.find_map(|change| Some(change.image.rebuilt.as_ref()?.name.as_str()));
    ImageRef::parse(named.or(service.label(STACK_IMAGE))?).ok().filter(|image| image.digest.is_none() && !image.is_id())
}

/// True if the service's spec refers to its image by id, and `change` or its rollback wrote that id.
pub(in crate::history) fn gave_id(change: &ServiceChange<'_>, service: &Service) -> bool {
    has_id(service) && (change.image.to.image == service.image() || change.image.replaced_id() == Some(service.image()))
}

/// Returns the id of the build that `tag` used to stand for in a service. The id is known if a pinnace change switched
/// the service from that tag to the id of a newer build.
pub(crate) fn id_behind<'a>(world: &'a World, group: &GroupKey, service: &Service, tag: &str) -> Option<&'a str> {
    let mut steps = world.history(group).updates_of(&service.id).map(|change| change.image);
    steps.find(|step| step.from.image == tag || step.to.image == tag)?.replaced_id()
}

/// Returns the queries for the journal records that must be read before [`ran_by_tag`] can give a reliable answer.
pub(crate) fn unread_builds(world: &World, service: &Service) -> BTreeSet<FactQuery> {
    let history = world.history(&GroupKey::of(service));
    if has_id(service) { unread(history, history.unread_changes()) } else { BTreeSet::new() }
}

/// True if a task ran the service's current build and task template, although the task names the image by tag and the
/// service names it by id.
pub(crate) fn ran_by_tag(world: &World, service: &Service, task: &Task) -> bool {
    has_id(service)
        && task.rest.as_deref().is_none_or(|rest| *rest == service.template)
        && id_behind(world, &GroupKey::of(service), service, &task.image) == Some(service.image())
}
