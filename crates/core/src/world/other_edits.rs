//! Failures that came with an edit of more than the image, such as a wrong variable. No image is to blame for them, and no
//! other image ends them.

use std::sync::Arc;
use std::time::Duration;

use super::World;
use crate::finding::Code;
use crate::plan::{PlacedImageStep, StepState};
use crate::reference::same;
use crate::swarm::id::ServiceId;
use crate::swarm::{
    GroupKey, HealthState, LONG_RUN, PartsHash, RestartCondition, SETTLED, Service, SpecCopy, SpecDifference, Task,
    TaskState, TemplateParts,
};
use crate::time::Time;

/// An edit of a service's task template, besides its image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OtherEdit {
    /// The edited parts; empty if the engine has forgotten the template before.
    pub(crate) parts: Vec<SpecDifference>,
}

/// The tasks of a service that have one template, whatever their images.
struct TemplateRuns<'a> {
    parts: Option<&'a TemplateParts>,
    tasks: Vec<&'a Task>,
    /// The tasks that run well, or did.
    good: Vec<&'a Task>,
}

/// Groups tasks by their templates.
fn by_template<'a>(service: &Service, tasks: &'a [Task], now: Time) -> Vec<TemplateRuns<'a>> {
    let mut all: Vec<TemplateRuns<'a>> = Vec::new();
    for task in tasks {
        // Comparing the hashes is quicker, and most tasks have the same.
        let is_its = |runs: &&mut TemplateRuns<'a>| {
            runs.tasks.first().is_some_and(|first| first.rest == task.rest)
                || runs.parts.map(|all| &all.parts) == task.parts.as_ref().map(|all| &all.parts)
        };
        match all.iter_mut().find(is_its) {
            Some(runs) => runs.tasks.push(task),
            None => all.push(TemplateRuns { parts: task.parts.as_deref(), tasks: vec![task], good: Vec::new() }),
        }
    }
    for runs in &mut all {
        runs.good = good(service, &runs.tasks, now);
    }
    all
}

/// Returns the tasks of one template that run well, or did: for a long time, or for twice as long as any with the same image
/// took to fail.
fn good<'a>(service: &Service, tasks: &[&'a Task], now: Time) -> Vec<&'a Task> {
    let life = |task: &Task| task.since.zip(task.created).map(|(end, start)| end.since(start)).unwrap_or_default();
    let has_ended_badly =
        |task: &Task| task.failed() || (task.state == TaskState::Complete && service.restart == RestartCondition::Any);
    let mut needed: Vec<(&str, Duration)> = Vec::new();
    for task in tasks.iter().filter(|task| has_ended_badly(task)) {
        let twice = (2 * life(task)).clamp(SETTLED, LONG_RUN);
        match needed.iter_mut().find(|(image, _)| *image == task.image) {
            Some((_, length)) => *length = twice.max(*length),
            None => needed.push((&task.image, twice)),
        }
    }
    let is_good = |task: &&Task| {
        let needed = needed.iter().find(|(image, _)| *image == task.image).map_or(SETTLED, |(_, length)| *length);
        match task.state {
            TaskState::Running => task.since.is_some_and(|since| now.since(since) >= needed),
            // One that was stopped while it waited for its restart has the exit code 0 too.
            TaskState::Shutdown => {
                task.error.is_empty()
                    && task.exit_code.is_some_and(|code| {
                        life(task) >= needed + if code == 0 { service.restart_delay } else { Duration::ZERO }
                    })
            }
            TaskState::Complete => service.mode.is_job() || !has_ended_badly(task),
            // One that was never healthy may have taken long to be given up.
            TaskState::Failed => life(task) >= LONG_RUN && task.exit_code.is_some() && !task.was_unhealthy(),
            _ => false,
        }
    };
    tasks.iter().copied().filter(is_good).collect()
}

impl TemplateRuns<'_> {
    fn is_present(&self, service: &Service) -> bool {
        self.tasks.iter().any(|task| task.rest.as_deref() == Some(&service.template))
    }
}

impl World {
    /// Returns whether a service should have running tasks, and not all of them are known to stay up.
    pub(crate) fn is_unsettled(&self, service: &Service) -> bool {
        self.health(&service.id).is_some_and(|health| match health.state {
            HealthState::Ok => health.restarted.is_some(),
            HealthState::Finished | HealthState::Stopped | HealthState::Unknown => false,
            _ => true,
        })
    }

    /// Returns the tasks, among those of one template, that run well or did.
    pub(crate) fn good_tasks<'a>(&self, service: &Service, tasks: &[&'a Task]) -> Vec<&'a Task> {
        good(service, tasks, self.heard.unwrap_or_default())
    }

    /// Returns the parts of a service's template; `None` unless its last update edited them, or one of its tasks has them.
    pub(crate) fn template<'a>(&'a self, service: &'a Service) -> Option<&'a Arc<TemplateParts>> {
        let of_task = || self.tasks(&service.id).iter().find(|task| task.rest.as_deref() == Some(&service.template));
        service.compared.as_ref().map(|specs| &specs.present.template).or_else(|| of_task()?.parts.as_ref())
    }

    /// Returns whether a service is known to have this template now, and these ports and labels as far as they matter.
    pub fn has_parts(&self, service: &Service, copy: &SpecCopy) -> bool {
        let outer = service.compared.as_ref().map(|specs| PartsHash::of(&specs.present.outer.parts));
        let has_template = copy.text.as_ref() == Some(&service.template)
            || self.template(service).is_some_and(|template| PartsHash::of(&template.parts) == copy.template);
        has_template && (copy.outer.is_none() || outer.is_none() || copy.outer == outer)
    }

    /// Returns the edit, besides that of the image, after which a service has not run well; `None` for a service that is well.
    pub fn other_edit(&self, service: &Service) -> Option<OtherEdit> {
        if !self.is_unsettled(service) {
            return None;
        }
        let all = by_template(service, self.tasks(&service.id), self.heard.unwrap_or_default());
        let present = all.iter().find(|runs| runs.is_present(service));
        if present.is_some_and(|runs| !runs.good.is_empty()) {
            return None;
        }
        let last_good = all.iter().flat_map(|runs| &runs.good).max_by_key(|task| task.created);
        let compared = present.and_then(|runs| runs.parts).zip(last_good.and_then(|task| task.parts.as_deref()));
        let parts = match compared {
            Some((now, before)) => now.differences(before),
            // The engine keeps five tasks a slot: a crash loop soon leaves only the previous spec.
            None => previous_edits(service),
        };
        if parts.is_empty() && !self.has_warned_of_edit(service) {
            return None;
        }
        Some(OtherEdit { parts })
    }

    /// Returns the edit of a service's template since an earlier image ran; `None` if that image has run with the present
    /// template too, or if the engine does not show which one it had.
    pub(crate) fn edit_since(&self, service: &Service, image: &str) -> Option<OtherEdit> {
        let all = by_template(service, self.tasks(&service.id), self.heard.unwrap_or_default());
        let has_run = |task: &&Task| same(image, &task.image) && !task.failed() && task.had_its_image();
        let present = all.iter().find(|runs| runs.is_present(service));
        if present.is_some_and(|runs| runs.tasks.iter().any(has_run)) {
            return None;
        }
        let is_previous = service.previous.as_ref().is_some_and(|previous| same(&previous.image, image));
        let last = self.tasks(&service.id).iter().filter(has_run).max_by_key(|task| task.created);
        let parts = match present.and_then(|runs| runs.parts).zip(last.and_then(|task| task.parts.as_deref())) {
            Some((now, before)) => now.differences(before),
            None if is_previous => previous_edits(service),
            None => return None,
        };
        (!parts.is_empty()).then_some(OtherEdit { parts })
    }

    /// Counts the tasks that run well with the present image and template of a service.
    pub(crate) fn runs_well_in(&self, service: &Service) -> usize {
        let all = by_template(service, self.tasks(&service.id), self.heard.unwrap_or_default());
        let good = all.iter().filter(|runs| runs.is_present(service)).flat_map(|runs| &runs.good);
        let runs = |task: &&&Task| task.state == TaskState::Running && task.desired == TaskState::Running;
        good.filter(runs).filter(|task| task.image == service.image()).count()
    }

    /// Returns the failed tasks, among all of a service, that count against their images: the program was at fault, and the
    /// failure did not come with another edit.
    pub(crate) fn image_failures<'a>(&self, service: &ServiceId, tasks: &'a [Task], now: Time) -> Vec<&'a Task> {
        let failed = |task: &&Task| task.failed() && !task.spares_its_image();
        self.without_other_edits(service, tasks, now, failed)
    }

    /// Returns the chosen tasks of a service, except those whose template is one of several and never ran well.
    pub(crate) fn without_other_edits<'a>(
        &self,
        service: &ServiceId,
        tasks: &'a [Task],
        now: Time,
        is_chosen: impl Fn(&&Task) -> bool,
    ) -> Vec<&'a Task> {
        let chosen: Vec<&Task> = tasks.iter().filter(&is_chosen).collect();
        let Some(service) = self.services.get(service).filter(|_| !chosen.is_empty()) else { return chosen };
        let was_edited = service.previous_template.is_some()
            || tasks.iter().any(|task| task.rest.as_deref().is_some_and(|rest| *rest != service.template))
            || self.has_warned_of_edit(service);
        if !was_edited {
            return chosen;
        }
        let all = by_template(service, tasks, now);
        let is_only = all.len() == 1 && service.previous_template.is_none() && !self.has_warned_of_edit(service);
        let counts = |runs: &&TemplateRuns<'a>| is_only || runs.parts.is_none() || !runs.good.is_empty();
        all.iter().filter(counts).flat_map(|runs| runs.tasks.iter().copied()).filter(is_chosen).collect()
    }

    /// Returns whether the last change of a service's image was applied despite such an edit and did not succeed, and the spec
    /// still has the edit. That change made the engine forget the spec from before the edit.
    fn has_warned_of_edit(&self, service: &Service) -> bool {
        let last = self.history(&GroupKey::of(service)).newest_first().find_map(|entry| {
            let plan = &entry.record.as_ref()?.plan;
            let PlacedImageStep { at, step, image } = plan.image_update(&service.id)?;
            let is_unchanged = image.rest == service.rest
                && [&image.from, &image.to].iter().any(|end| same(&end.image, service.image()));
            Some(is_unchanged && entry.step_state(at) != StepState::Done && plan.finds(Code::OtherEdit, &step.name))
        });
        last == Some(true)
    }
}

/// Returns the parts of the task template that the last update changed.
fn previous_edits(service: &Service) -> Vec<SpecDifference> {
    service.previous_differs.iter().filter(|part| part.is_in_template()).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::world::Observation;

    #[test]
    fn a_removed_secret_is_not_the_fault_of_the_image() {
        let service = sample::service("web", "r/web:1");
        let mut world = World::default();
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        for (error, counts) in [
            ("starting container failed: unable to get secret from secret store: secret x1 not found", false),
            ("starting container failed: unable to get config from config store: config x1 not found", false),
            ("task: non-zero exit (1)", true),
        ] {
            let tasks = [Task { error: error.into(), ..sample::task("1", &service, "a", TaskState::Failed, 5) }];
            assert_eq!(world.image_failures(&service.id, &tasks, sample::NOW).len(), usize::from(counts), "{error}");
        }
    }
}
