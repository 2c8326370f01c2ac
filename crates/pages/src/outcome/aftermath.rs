//! The present state of a change's services, which the operator needs for the next decision: which services need
//! attention, and which ones other tools have edited.

use std::collections::BTreeSet;

use pinnace_core::change::{ChangeState, Progress, Question};
use pinnace_core::diagnosis::Diagnosis;
use pinnace_core::finding::{Code, Finding, Severity};
use pinnace_core::plan::{NodeAction, Plan, Step, StepService, StepState};
use pinnace_core::reference::image_at;
use pinnace_core::report::outcome::running;
use pinnace_core::rollout::contradiction_note;
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::{HealthState, Naming, Service, ServiceMode, Task, TaskState};
use pinnace_core::text::name_list::join_names;
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;

use crate::{Doc, Tone};

/// The maximum number of services that one sentence lists by name.
const NAMED: usize = 4;

pub struct Aftermath<'a> {
    pub world: &'a World,
    pub plan: &'a Plan,
    pub progress: &'a Progress,
    /// The indexes of the steps whose services another tool edited, either before the step began or after it ended.
    pub edited: &'a BTreeSet<usize>,
    /// The indexes of the steps whose live services differ from the state in the journal.
    pub contradicted: &'a BTreeSet<usize>,
    /// The services that needed attention when the change began, if that is known more exactly than from the plan.
    pub unhealthy_before: Option<&'a BTreeSet<ServiceId>>,
}

impl Aftermath<'_> {
    /// Describes what runs after a change that ended in `state`, and what needs attention.
    pub fn after_end(&self, state: ChangeState) -> Doc {
        let mut doc = Doc::default();
        if state != ChangeState::Done
            && let Some(running) = running(self.world, self.plan, self.progress, Naming::Full)
        {
            doc.paragraph("", format!("Now {running}."));
        }
        self.add_attention(&mut doc, &self.touched().collect());
        self.add_edited_since(&mut doc, |at| !self.is_to_come(at));
        add_sentence(&mut doc, &self.down_on_active_nodes(), ["has no running task yet", "have no running task yet"]);
        doc
    }

    /// Describes the context of a question: the state of the group's other services, and the edits of other tools.
    pub fn before_answer(&self, question: &Question) -> Doc {
        let mut doc = Doc::default();
        self.add_edited_since(&mut doc, |at| *question == Question::Failed { unit: at });
        let asked = match question {
            Question::Failed { unit }
            | Question::Superseded { unit }
            | Question::Stuck { unit }
            | Question::Held { unit } => self.plan.steps.get(*unit).and_then(Step::service).map(|of| of.id),
            Question::RollbackFailed | Question::Stopped | Question::StepPause => None,
        };
        let members = self.world.member_ids(&self.plan.group).iter();
        let ids = members.chain(self.touched()).filter(|id| Some(*id) != asked).collect();
        self.add_attention(&mut doc, &ids);

        let is = |service: &Service, state| self.world.state(&service.id) == state;
        let stopped = self.names(&ids, |service| is(service, HealthState::Stopped));
        add_sentence(&mut doc, &stopped, ["is stopped", "are stopped"]);
        let stops =
            |service: &Service| service.mode == ServiceMode::Replicated(0) && is(service, HealthState::Updating);
        add_sentence(&mut doc, &self.names(&ids, stops), ["is stopping", "are stopping"]);
        self.add_edited_to_come(&mut doc);
        doc
    }

    /// Describes the services that other tools edited, and those that contradict the journal.
    pub fn before_resuming(&self) -> Doc {
        let mut doc = Doc::default();
        self.add_edited_to_come(&mut doc);
        self.add_edited_since(&mut doc, |at| !self.is_to_come(at));
        for at in self.contradicted {
            warn(&mut doc, &contradiction_note(&self.plan.steps[*at], self.progress.state(*at)));
        }
        doc
    }

    /// Names the pending steps whose services another tool has edited since the plan was made.
    fn add_edited_to_come(&self, doc: &mut Doc) {
        let edited = self.edited.difference(self.contradicted).filter(|at| self.is_to_come(**at));
        let edited: Vec<&String> = edited.map(|at| &self.plan.steps[*at].name).collect();
        if !edited.is_empty() {
            warn(doc, &format!("Another tool changed {} since the plan was made", join_names(&edited, NAMED)));
        }
    }

    /// Says what the services of the meant steps run now, if another tool has edited them.
    fn add_edited_since(&self, doc: &mut Doc, is_meant: impl Fn(usize) -> bool) {
        for step in self.edited.iter().filter(|at| is_meant(**at)).map(|at| &self.plan.steps[*at]) {
            let now = present(self.world, step).map_or_default(|now| format!(": {now}"));
            warn(doc, &format!("Another tool has since changed {}{now}", step.name));
        }
    }

    /// Names the given services that need attention. Services that already needed attention before the change get a
    /// separate sentence, because the change is not to blame.
    fn add_attention(&self, doc: &mut Doc, ids: &BTreeSet<&ServiceId>) {
        let is_trouble = |service: &Service| self.world.state(&service.id).is_trouble();
        let (before, new) = ids.iter().copied().partition(|id| self.needed_attention_before(id));
        add_sentence(doc, &self.names(&new, is_trouble), ["needs attention now", "need attention now"]);
        let as_before = ["needs attention, as before the change", "need attention, as before the change"];
        add_sentence(doc, &self.names(&before, is_trouble), as_before);
    }

    fn needed_attention_before(&self, service: &ServiceId) -> bool {
        let was_failing = |step: &Step| {
            step.service().is_some_and(|of| of.id == service && of.track_record.failed)
                || step.forecast().iter().any(|task| task.service_id == *service && task.was_failing)
        };
        self.unhealthy_before.map_or_else(|| self.plan.steps.iter().any(was_failing), |known| known.contains(service))
    }

    /// Returns the names of the services that have no running task yet, and are waiting for or starting on a node that
    /// the change activated. The change itself is done as soon as the node accepts tasks.
    fn down_on_active_nodes(&self) -> Vec<&String> {
        let activated = self.plan.active().filter(|(_, step)| step.node_action() == Some(NodeAction::Activate));
        let nodes: BTreeSet<&NodeId> = activated.filter_map(|(_, step)| Some(&step.node()?.node)).collect();
        let starts = |task: &Task| {
            let is_here = task.node.as_ref().is_none_or(|node| nodes.contains(node));
            is_here && task.state < TaskState::Running && task.desired <= TaskState::Running
        };
        let is_down = |service: &&Service| {
            let tasks = self.world.tasks(&service.id);
            tasks.iter().any(starts)
                && !tasks.iter().any(|task| task.state == TaskState::Running)
                && self.world.candidates(service).iter().any(|node| nodes.contains(&node.id))
        };
        if nodes.is_empty() {
            return Vec::new();
        }
        self.world.services.values().filter(is_down).map(|service| &service.name).collect()
    }

    fn names(&self, ids: &BTreeSet<&ServiceId>, is_meant: impl Fn(&Service) -> bool) -> Vec<&String> {
        let services = ids.iter().filter_map(|id| self.world.services.get(*id));
        services.filter(|service| is_meant(service)).map(|service| &service.name).collect()
    }

    /// Returns the services that the change affects, including those with tasks on a drained node. A drain counts as
    /// done even if some of those tasks could not move.
    fn touched(&self) -> impl Iterator<Item = &ServiceId> {
        self.plan.active().flat_map(|(_, step)| {
            step.forecast().iter().map(|task| &task.service_id).chain(step.service().map(|of| of.id))
        })
    }

    fn is_to_come(&self, at: usize) -> bool {
        self.progress.state(at) == StepState::Untouched
    }
}

fn add_sentence(doc: &mut Doc, names: &[&String], [singular, several]: [&str; 2]) {
    if !names.is_empty() {
        warn(doc, &format!("{} {}", join_names(names, NAMED), if names.len() == 1 { singular } else { several }));
    }
}

fn warn(doc: &mut Doc, clause: &str) {
    doc.paragraph("", Tone::Warning.of(format!("{clause}.")));
}

/// Describes the current image, update status and task count of a step's service. Returns `None` for a node step.
pub fn present(world: &World, step: &Step) -> Option<String> {
    let service = world.services.get(step.service()?.id)?;
    let update = service.update.as_ref().map_or_default(|update| match clean(&update.message) {
        text if text.is_empty() => format!(" · Docker: update {}", update.state),
        text => format!(" · Docker: {text}"),
    });
    let tasks = world.health(&service.id).map(|health| format!(" · {}/{} running", health.fresh, health.desired));
    Some(format!("now on {}{update}{}", image_at(service.image()), tasks.unwrap_or_default()))
}

/// Quotes the error of a service whose step has failed, and names the most likely cause.
pub fn cause(found: &Diagnosis) -> Doc {
    let mut doc = Doc::default();
    if let Some(words) = &found.last_words {
        let label = if found.quotes_error { "error" } else { "last output" };
        doc.paragraph("", Tone::Bad.of(format!("{label}: {words}")));
    }
    if let Some(first) = found.suspects.first() {
        doc.paragraph("", first.headline());
    }
    doc
}

/// Returns the plan's reminders that another tool will later overwrite the deployed image. Returns no reminders if no
/// service still has an image from the plan.
pub fn overwritten<'a>(world: &World, plan: &'a Plan) -> impl Iterator<Item = &'a Finding> {
    let lasts = |of: StepService<'_>| world.services.get(of.id).is_some_and(|service| service.image() == of.to.image);
    let has_lasted = plan.active().filter_map(|(_, step)| step.service()).any(lasts);
    // Warnings are about the change itself, and were acknowledged.
    let is_reminder = |finding: &Finding| finding.is(Code::WillBeOverwritten) && finding.severity == Severity::Info;
    plan.decisive_findings().filter(move |finding| has_lasted && is_reminder(finding))
}
