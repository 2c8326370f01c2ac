//! Describes how a change ended, and what else the operator needs for the next decision: services that need attention,
//! and edits by other tools.

use std::collections::BTreeSet;

use pinnace_core::change::{ChangeState, Question};
use pinnace_core::finding::{Code, Finding, Severity};
use pinnace_core::plan::{NodeAction, Plan, Step, StepService, StepState};
use pinnace_core::report::outcome::{EndedChange, Outcome, Verdict, running};
use pinnace_core::rollout::contradiction_note;
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::{HealthState, Naming, Service, ServiceMode, Task, TaskState};
use pinnace_core::text::name_list::join_names;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence::instruction;
use pinnace_core::world::World;
use pinnace_pages::{Doc, outcome, signs};
use ratatui::text::Line;

use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::screens::change::view::ChangeView;
use crate::widgets::hint;
use crate::widgets::pane::{Pane, Title};
use crate::widgets::plan_summary::fits;
use crate::widgets::styled_text::styled;

impl<'a> ChangeView<'a> {
    /// Adds the suggested next steps, except for a rollback, which the summary already offers.
    fn next_steps(&self, outcome: &Outcome, lines: &mut Vec<Line<'static>>) {
        for next in outcome.next.iter().chain(&outcome.left_to_do) {
            let text = match next.command().and_then(|command| hint::binding(command, KeyContext::Change)) {
                Some((_, Action::Rollback)) => continue,
                Some((_, Action::Details)) => {
                    format!("Press {} for the cause.", self.model.key(KeyContext::Change, Action::Details))
                }
                Some((_, Action::Redeploy)) => {
                    let key = self.model.key(KeyContext::Fleet, Action::Redeploy);
                    format!("To restart all tasks, select the stack in the service list and press {key}.")
                }
                _ => hint::text(next, self.model, KeyContext::Change),
            };
            self.say(StyleRole::Hint, &text, lines);
        }
    }

    fn outcome(&self, state: ChangeState) -> Option<Outcome> {
        let progress = &self.seen.progress;
        let ended = EndedChange { plan: self.seen.plan?, progress, state: Some(state), edited: &self.seen.edited };
        Some(ended.outcome(Naming::Full))
    }

    /// Returns the one-line outcome, or `None` if the change has not ended. Until the plan is loaded, the summary
    /// stored in the journal is used.
    pub(super) fn headline(&self) -> Option<(StyleRole, String)> {
        let (state, summary) = self.seen.progress.ended.as_ref()?;
        let outcome = self.outcome(*state);
        let (sign, role) = match outcome.as_ref().map(|outcome| outcome.verdict) {
            Some(Verdict::NeedsAttention) => ("!", StyleRole::Warning),
            Some(Verdict::TooEarly) => ("?", StyleRole::Waiting),
            _ if *state == ChangeState::Done => ("✓", StyleRole::Title),
            _ => {
                let (sign, tone) = signs::change(*state);
                (sign, tone.into())
            }
        };
        let headline = outcome.as_ref().map_or(summary, |outcome| &outcome.headline);
        Some((role, format!("{sign} {}", instruction(&clean(headline)))))
    }

    /// Describes an ended change in the pane: the details that the summary omits, the current state of the services,
    /// and the next steps.
    pub(super) fn ended(&self, state: ChangeState, lines: &mut Vec<Line<'static>>) {
        let progress = &self.seen.progress;
        let is_in_summary = |headline: &(StyleRole, String)| {
            self.screen.finished_refresh(self.seen).is_none() && fits(self.model, &vec![headline.clone()])
        };
        let outcome = self.outcome(state);
        let is_news = outcome.as_ref().is_none_or(|outcome| outcome.verdict != Verdict::Done);
        if let Some((role, text)) = self.headline().filter(|headline| is_news && !is_in_summary(headline)) {
            self.say(role, &text, lines);
        }
        let (mut pane, mut effects) = (Pane::new(self.model, Title::default()), Doc::default());
        outcome::add_effects(&mut effects, &progress.effects, str::to_owned);
        pane.doc(&effects);
        lines.append(&mut pane.lines);
        if state != ChangeState::Done
            && let Some(plan) = self.seen.plan
            && let Some(running) =
                running(&self.model.clusters[self.screen.cluster].world, plan, progress, Naming::Full)
        {
            self.say(StyleRole::Text, &format!("Now {running}."), lines);
        }
        let in_summary = usize::from(self.refresh_result().is_some_and(|text| fits(self.model, &text)));
        for (severity, text) in self.seen.local.iter().flat_map(|local| &local.queue_end).skip(in_summary) {
            self.say(
                if *severity == Severity::Info { StyleRole::Text } else { StyleRole::Warning },
                &clean(text),
                lines,
            );
        }
        self.attention(&self.touched().collect(), lines);
        for at in self.seen.edited.iter().filter(|at| !self.is_to_come(**at)) {
            self.edited_since(*at, lines);
        }
        self.sentence(&self.down_on_active_nodes(), ("has no running task yet", "have no running task yet"), lines);
        if let Some(uneven) = self.screen.uneven(self.model) {
            self.say(StyleRole::Waiting, &format!("The {}.", uneven.describe()), lines);
        }
        if let Some(outcome) = &outcome {
            self.next_steps(outcome, lines);
        }
    }

    /// Adds reminders about anything that would overwrite the change later, such as the next deploy of a stack file.
    /// Each reminder appears once, after the whole batch has ended.
    pub(super) fn add_reminders(&self, pane: &mut Pane<'_>) {
        if self.seen.progress.ended.is_none() || self.screen.has_more_to_apply(self.seen) {
            return;
        }
        let others = (0..self.screen.place).filter_map(|place| {
            let local = self.screen.local_change(self.model, place)?;
            Some((self.screen.batch[place].0, &*local.plan, &local.progress))
        });
        let own = self.seen.plan.map(|plan| (self.screen.cluster, plan, &*self.seen.progress));
        let mut reminders = Vec::new();
        for (cluster, plan, progress) in others.chain(own) {
            let world = &self.model.clusters[cluster].world;
            if !matches!(progress.ended, Some((ChangeState::Done, _))) {
                continue;
            }
            for finding in overwritten(world, plan) {
                let reminder = self.reminder(finding, world.managed(&plan.group).is_some());
                if !reminders.contains(&reminder) {
                    reminders.push(reminder);
                }
            }
        }
        for reminder in reminders {
            pane.item(StyleRole::Info, "·", &styled(StyleRole::Text, reminder));
        }
    }

    fn reminder(&self, finding: &Finding, is_managed: bool) -> String {
        let message = clean(&finding.message);
        let key = self.model.config.keymap.keys_for(KeyContext::Change, Action::MakePermanent);
        match key.filter(|_| is_managed && self.seen.may_go_into_spec()) {
            Some(key) => instruction(&format!("{message}; press {key} to make this change permanent")),
            None if is_managed || finding.hint.is_empty() => instruction(&message),
            None => format!("{} {}", instruction(&message), hint::text(&finding.hint, self.model, KeyContext::Change)),
        }
    }

    /// Adds the context for answering a question: the state of the group's other services, and any pending steps whose
    /// services another tool edited.
    pub(crate) fn attention_before_answer(&self, question: &Question, lines: &mut Vec<Line<'static>>) {
        let asked = match question {
            Question::Failed { unit }
            | Question::Superseded { unit }
            | Question::Stuck { unit }
            | Question::Held { unit } => Some(*unit),
            Question::RollbackFailed | Question::Stopped | Question::StepPause => None,
        };
        let asked = asked.and_then(|at| self.unit_of(at)).and_then(Step::service).map(|of| of.id);
        let world = &self.model.clusters[self.screen.cluster].world;
        let members = world.members(&self.screen.group).map(|service| &service.id);
        let ids: BTreeSet<&ServiceId> = members.chain(self.touched()).filter(|id| Some(*id) != asked).collect();
        self.attention(&ids, lines);
        let stopped = self.names(&ids, |state| state == HealthState::Stopped);
        self.sentence(&stopped, ("is stopped", "are stopped"), lines);
        let wants_none =
            |id: &&ServiceId| world.services.get(*id).is_some_and(|service| service.mode == ServiceMode::Replicated(0));
        let stopping =
            self.names(&ids.into_iter().filter(wants_none).collect(), |state| state == HealthState::Updating);
        self.sentence(&stopping, ("is stopping", "are stopping"), lines);
        self.edited_to_come(lines);
    }

    /// Names the pending steps whose services another tool has edited since the plan was made.
    fn edited_to_come(&self, lines: &mut Vec<Line<'static>>) {
        let edited = self.seen.edited.difference(&self.seen.contradicted).filter(|at| self.is_to_come(**at));
        let edited = edited.filter_map(|at| self.unit_of(*at));
        let edited: Vec<String> = edited.map(|step| clean(&step.name)).collect();
        if !edited.is_empty() {
            let text = format!("Another tool changed {} since the plan was made.", join_names(&edited, NAMED));
            self.say(StyleRole::Waiting, &text, lines);
        }
    }

    /// Adds the context for resuming a change: the services that other tools edited, and those that contradict the
    /// journal.
    pub(crate) fn attention_before_resuming(&self, lines: &mut Vec<Line<'static>>) {
        self.edited_to_come(lines);
        for at in self.seen.edited.iter().filter(|at| !self.is_to_come(**at)) {
            self.edited_since(*at, lines);
        }
        for at in &self.seen.contradicted {
            let Some((step, progress)) = self.unit_of(*at).zip(self.seen.progress.steps.get(*at)) else { continue };
            self.say(StyleRole::Waiting, &format!("{}.", contradiction_note(step, progress.state)), lines);
        }
    }

    /// Returns the names of the services that have no running task yet, and are waiting for or starting on a node that
    /// the change activated. The change itself is done as soon as the node accepts tasks.
    fn down_on_active_nodes(&self) -> Vec<String> {
        let cluster_state = &self.model.clusters[self.screen.cluster];
        let steps = self.seen.plan.into_iter().flat_map(Plan::active).map(|(_, step)| step);
        let activated = steps.filter(|step| step.node_action() == Some(NodeAction::Activate));
        let nodes: BTreeSet<&NodeId> = activated.filter_map(|step| Some(&step.node()?.node)).collect();
        let is_down = |service: &&Service| {
            let tasks = cluster_state.world.tasks(&service.id);
            let starts = |task: &Task| {
                let is_here = task.node.as_ref().is_none_or(|node| nodes.contains(node));
                is_here && task.state < TaskState::Running && task.desired <= TaskState::Running
            };
            tasks.iter().any(starts)
                && !tasks.iter().any(|task| task.state == TaskState::Running)
                && cluster_state.world.candidates(service).iter().any(|node| nodes.contains(&node.id))
        };
        if nodes.is_empty() {
            return Vec::new();
        }
        cluster_state.world.services.values().filter(is_down).map(|service| clean(&service.name)).collect()
    }

    /// Reports that another tool has edited the service of step `at`, and what the service runs now.
    pub(crate) fn edited_since(&self, at: usize, lines: &mut Vec<Line<'static>>) {
        let Some(step) = self.unit_of(at) else { return };
        let now = self.present(step).map_or_default(|now| format!(": {now}"));
        let text = format!("Another tool has since changed {}{now}.", clean(&step.name));
        self.say(StyleRole::Waiting, &text, lines);
    }

    /// Names the given services that need attention. Services that already needed attention before the change get a
    /// separate sentence, because the change is not to blame.
    fn attention(&self, ids: &BTreeSet<&ServiceId>, lines: &mut Vec<Line<'static>>) {
        let (before, new) = ids.iter().copied().partition(|id| self.seen.needed_attention_before(id));
        self.sentence(&self.names(&new, HealthState::is_trouble), ("needs attention now", "need attention now"), lines);
        let as_before = ("needs attention, as before the change", "need attention, as before the change");
        self.sentence(&self.names(&before, HealthState::is_trouble), as_before, lines);
    }

    fn sentence(&self, names: &[String], (singular, several): (&str, &str), lines: &mut Vec<Line<'static>>) {
        if !names.is_empty() {
            let verb = if names.len() == 1 { singular } else { several };
            self.say(StyleRole::Waiting, &format!("{} {verb}.", join_names(names, NAMED)), lines);
        }
    }

    /// Returns the names of the given services whose health state matches the predicate.
    fn names(&self, ids: &BTreeSet<&ServiceId>, is_meant: impl Fn(HealthState) -> bool) -> Vec<String> {
        let cluster_state = &self.model.clusters[self.screen.cluster];
        let meant = ids.iter().filter(|id| is_meant(cluster_state.world.state(id)));
        meant.filter_map(|id| cluster_state.world.services.get(*id)).map(|service| clean(&service.name)).collect()
    }

    /// Returns the services that the change affects, including those with tasks on a drained node. A drain counts as
    /// done even if some of those tasks could not move.
    fn touched(&self) -> impl Iterator<Item = &'a ServiceId> {
        let steps = self.seen.plan.into_iter().flat_map(Plan::active);
        steps.flat_map(|(_, step)| {
            step.forecast().iter().map(|task| &task.service_id).chain(step.service().map(|of| of.id))
        })
    }

    fn is_to_come(&self, at: usize) -> bool {
        self.seen.progress.steps.get(at).is_some_and(|step| step.state == StepState::Untouched)
    }

    pub(super) fn unit_of(&self, at: usize) -> Option<&'a Step> {
        self.seen.plan.and_then(|plan| plan.steps.get(at))
    }
}

/// Returns the plan's reminders that another tool will later overwrite the deployed image. Returns no reminders if no
/// service still has an image from the plan.
fn overwritten<'a>(world: &World, plan: &'a Plan) -> impl Iterator<Item = &'a Finding> {
    let lasts = |of: StepService<'_>| world.services.get(of.id).is_some_and(|service| service.image() == of.to.image);
    let has_lasted = plan.active().filter_map(|(_, step)| step.service()).any(lasts);
    // Warnings are about the change itself, and were acknowledged.
    let is_reminder = |finding: &Finding| finding.is(Code::WillBeOverwritten) && finding.severity == Severity::Info;
    plan.decisive_findings().filter(move |finding| has_lasted && is_reminder(finding))
}

/// The maximum number of services that one sentence lists by name.
pub(crate) const NAMED: usize = 4;
