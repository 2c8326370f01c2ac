//! Detects failures that began with an edit of something other than the image, such as a wrong environment variable.
//! The image is not to blame for such a failure, and another image will not fix it.

use std::sync::Arc;

use super::World;
use crate::finding::Code;
use crate::plan::StepState;
use crate::reference::same;
use crate::swarm::{GroupKey, HealthState, PartsHash, Service, SpecCopy, SpecDifference, Task, TemplateParts};

/// An edit of a service's task template, apart from the image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OtherEdit {
    /// The edited parts of the spec; empty if Docker has forgotten the template from before the edit.
    pub(crate) parts: Vec<SpecDifference>,
}

impl World {
    /// True if a service should have running tasks, but not all of them are known to stay up.
    pub(crate) fn is_unsettled(&self, service: &Service) -> bool {
        self.health(&service.id).is_some_and(|health| match health.state {
            HealthState::Ok => health.restarted.is_some(),
            HealthState::Finished | HealthState::Stopped | HealthState::Unknown => false,
            _ => true,
        })
    }

    /// Returns the parts of a service's current template. Returns `None` unless they are known from the service's last
    /// update or from one of its tasks.
    pub(crate) fn template<'a>(&'a self, service: &'a Service) -> Option<&'a Arc<TemplateParts>> {
        let mut tasks = self.tasks(&service.id).iter().filter(|task| task.rest.as_deref() == Some(&service.template));
        service
            .compared
            .as_ref()
            .map(|specs| &specs.present.template)
            .or_else(|| tasks.find_map(|task| task.parts.as_ref()))
    }

    /// True if a service is known to have the task template whose hash is in `copy`. Ports and labels have to match
    /// too, if they are known for both the service and `copy`.
    pub fn has_parts(&self, service: &Service, copy: &SpecCopy) -> bool {
        let outer = service.compared.as_ref().map(|specs| PartsHash::of(&specs.present.outer.parts));
        let has_template = copy.text.as_ref() == Some(&service.template)
            || self.template(service).is_some_and(|template| PartsHash::of(&template.parts) == copy.template);
        has_template && (copy.outer.is_none() || outer.is_none() || copy.outer == outer)
    }

    /// Returns the edit that may explain why a service is not running well: a change to the task template, other than
    /// the image. `None` if the service is healthy or has no such edit.
    pub fn other_edit(&self, service: &Service) -> Option<OtherEdit> {
        if !self.is_unsettled(service) {
            return None;
        }
        let since_good = self.edits_since(service, self.timeline(service).good_tasks());
        let is_forgotten = since_good.is_none() && self.has_warned_of_edit(service);
        // Docker keeps five tasks per slot, so a crash loop soon leaves only the previous spec to compare with.
        let parts = since_good.unwrap_or_else(|| previous_edits(service));
        (is_forgotten || !parts.is_empty()).then_some(OtherEdit { parts })
    }

    /// Returns how the service's current template differs from the template of the newest task in `tasks`. The list is
    /// empty if any of the tasks has the current template. Returns `None` if the templates are unknown.
    fn edits_since<'a>(&self, service: &Service, tasks: impl Iterator<Item = &'a Task>) -> Option<Vec<SpecDifference>> {
        let present = self.template(service)?;
        let templates = tasks.filter_map(|task| Some((task.parts.as_ref()?, task.created)));
        let (nearest, _) = templates.max_by_key(|(template, created)| (template.parts == present.parts, *created))?;
        Some(nearest.differences(present))
    }

    /// Returns how a service's template was edited since the earlier `image` ran. Returns `None` if the image has also
    /// run with the current template, or if the image's template is unknown.
    pub(crate) fn edit_since(&self, service: &Service, image: &str) -> Option<OtherEdit> {
        let has_run = |task: &&Task| same(image, &task.image) && !task.failed() && task.had_its_image();
        let is_previous = service.previous.as_ref().is_some_and(|previous| same(&previous.image, image));
        let parts = self.edits_since(service, self.tasks(&service.id).iter().filter(has_run));
        let parts = parts.or_else(|| is_previous.then(|| previous_edits(service)))?;
        (!parts.is_empty()).then_some(OtherEdit { parts })
    }

    /// Counts the tasks that run well with a service's current image and template.
    pub(crate) fn count_working_tasks(&self, service: &Service) -> usize {
        self.timeline(service).survivors().count()
    }

    /// True if the service's spec still has an edit that an `other-edit` finding warned about. This only applies if the
    /// warning was for the service's last image change, and that change did not succeed.
    ///
    /// The image change overwrote Docker's previous spec, so the warning may be the only evidence of the edit.
    pub(crate) fn has_warned_of_edit(&self, service: &Service) -> bool {
        let Some(last) = self.history(&GroupKey::of(service)).updates_of(&service.id).next() else { return false };
        let has_image = same(&last.image.from.image, service.image()) || same(&last.image.to.image, service.image());
        let is_unchanged = has_image && last.image.rest == service.rest;
        is_unchanged && last.state != StepState::Done && last.plan.finds(Code::OtherEdit, &last.step.name)
    }
}

/// Returns the parts of the task template that the last update changed.
fn previous_edits(service: &Service) -> Vec<SpecDifference> {
    service.previous_differs.iter().filter(|part| part.is_in_template()).cloned().collect()
}
