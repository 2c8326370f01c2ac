//! The builds behind the tags of a step: a restart keeps the one that runs, and a plan says what a tag stands for.

use std::collections::BTreeMap;

use crate::finding::{Code, Severity};
use crate::image::registry::FactQuery;
use crate::image::version_tags::VersionTags;
use crate::plan::{PlanKind, Remark};
use crate::planner::{Planner, about};
use crate::reference::tag::constancy;
use crate::reference::{Digest, ImageRef};
use crate::swarm::{Service, Task, TaskState};

impl<'a> Planner<'a> {
    /// Returns the tasks that have a service's image: those that run, else the last that ran.
    fn witnesses(&self, service: &Service) -> Vec<&'a Task> {
        let tasks = self.world.tasks(&service.id).iter();
        let tasks = tasks.filter(|task| *task.image == *service.image() && task.had_its_image());
        let running: Vec<&Task> = tasks.clone().filter(|task| task.state == TaskState::Running).collect();
        if running.is_empty() { tasks.max_by_key(|task| task.created).into_iter().collect() } else { running }
    }

    fn near_witness(&self, service: &Service) -> Option<&'a Task> {
        let tasks = self.witnesses(service).into_iter();
        tasks.filter(|task| task.node.as_ref() == Some(&self.world.engine.node)).max_by_key(|task| task.created)
    }

    /// Returns the digests that the build of a service without a digest is known to have in its repository.
    fn running_digests(&self, service: &Service, image: &ImageRef) -> Vec<Digest> {
        let names = self.near_witness(service).and_then(|task| self.facts.build(&task.id).known());
        let names = names.into_iter().flatten().filter_map(|name| ImageRef::parse(name).ok());
        names.filter(|name| name.same_repository(image)).filter_map(|name| name.digest).collect()
    }

    /// Returns the reference under which the registry has the build that a service runs by its tag alone; else it warns.
    pub(super) fn build_to_keep(&mut self, service: &Service, tagged: &ImageRef) -> Option<ImageRef> {
        let facts = self.facts;
        self.want(FactQuery::Image(tagged.text.clone()));
        let now = facts.image(&tagged.text).known()?;
        self.want_history(service);
        if let Some(task) = self.near_witness(service).filter(|task| !facts.build(&task.id).answered()) {
            self.want(FactQuery::Build(task.id.clone()));
            return None;
        }
        let digests = self.running_digests(service, tagged);
        let kept = if digests.contains(&now.digest) {
            Some(tagged.clone())
        } else {
            let texts: Vec<String> = digests.iter().map(|digest| tagged.pinned(digest)).collect();
            self.want_all(texts.iter().cloned().map(FactQuery::Image));
            if !texts.iter().all(|text| facts.image(text).answered()) {
                return None;
            }
            texts.iter().find(|text| facts.image(text).known().is_some()).and_then(|text| ImageRef::parse(text).ok())
        };
        if kept.is_none() {
            let names = format!("`{}` names @{} now", tagged.tag_or_latest(), now.digest.short());
            let message = match digests.first() {
                Some(digest) => {
                    format!("@{} runs, but its registry does not give it; {names}, another build", digest.short())
                }
                None => format!("the build that runs is not known; {names}, which may be another"),
            };
            let hint = "pin the build that you want, or take the tag's with `--newest`";
            self.findings.push(about(service, Severity::Warning, Code::BuildUnknown, message).hint(hint));
            return None;
        }
        self.kept_builds.insert(service.id.clone());
        if self.witnesses(service).len() > 1 {
            let message = format!(
                "all tasks get the build of the newest one on {}; the others may run another",
                self.world.engine.host
            );
            self.findings.push(about(service, Severity::Info, Code::BuildUnknown, message));
        }
        kept
    }

    /// Remarks on a new tag that is the same image, and on the versions behind a tag that has moved.
    pub(crate) fn note_builds(&mut self) {
        if self.kind == PlanKind::Rollback {
            return;
        }
        let (mut steps, mut known) = (std::mem::take(&mut self.steps), BTreeMap::new());
        for step in steps.iter_mut().filter(|step| step.action.is_active()) {
            let Some(image) = step.image() else { continue };
            let note = known.entry((image.from.image.clone(), image.to.image.clone()));
            if let Some(note) = note.or_insert_with_key(|(from, to)| self.build_note(from, to)) {
                step.remark(Remark::fact(note.clone()));
            }
        }
        self.steps = steps;
    }

    fn build_note(&mut self, from: &str, to: &str) -> Option<String> {
        let (from, to) = (ImageRef::parse(from).ok()?, ImageRef::parse(to).ok()?);
        let (old_tag, tag) = (from.tag.as_ref()?, to.tag.as_ref()?);
        let (old, new) = (from.digest.as_ref()?, self.facts.digest(&to.text)?);
        if *old == new {
            return (old_tag != tag)
                .then(|| format!("`{tag}` is the same image as `{old_tag}`: only the name changes"));
        }
        let is_served = self.facts.image(to.without_digest()).known().is_some();
        if from.without_digest() != to.without_digest() || !constancy(tag).floats() || !is_served {
            return None;
        }
        self.want(FactQuery::Tags(to.repository().to_owned()));
        let versions = VersionTags::of(&to, &self.facts.tags(to.repository()).known()?.names);
        self.want_all(versions.queries(old, &new, self.facts));
        versions.describe(old, &new, self.facts)
    }
}
