//! How a change ended, and what else the operator has to know before the next decision: services in trouble, and edits by other
//! clients.

use std::collections::BTreeSet;

use pinnace_core::change::{ChangeState, NewsKind, Question};
use pinnace_core::finding::{Code, Finding, Severity};
use pinnace_core::plan::{NodeAction, Plan, Step, StepService, StepState};
use pinnace_core::report::outcome::{EndedChange, Outcome, Verdict, effect_lines, running};
use pinnace_core::rollout::contradiction_note;
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::{HealthState, Naming, Service, ServiceMode, Task, TaskState};
use pinnace_core::text::name_list::join_names;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence::{instruction, statement};
use ratatui::text::Line;

use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::model::changes::find;
use crate::screens::Screen as _;
use crate::screens::change::view::ChangeView;
use crate::widgets::hint;
use crate::widgets::symbols;

impl<'a> ChangeView<'a> {
    /// Says which keys lead on, as far as they work here. A next step without such a key gets a sentence before them.
    fn next_steps(&self, outcome: Option<&Outcome>, lines: &mut Vec<Line<'static>>) {
        let key = |action| self.model.key(KeyContext::Change, action);
        // A change in several clusters has a way back in each.
        let cluster = clean(self.model.clusters[self.screen.cluster].title());
        let place = if self.model.all_clusters { format!(" in {cluster}") } else { String::new() };
        let mut choices = Vec::new();
        for next in outcome.iter().flat_map(|outcome| outcome.next.iter().chain(&outcome.left_to_do)) {
            match next.command().and_then(|command| hint::binding(command, KeyContext::Change)) {
                Some((_, Action::Details)) => choices.push(format!("{} for the cause", key(Action::Details))),
                Some((_, Action::Rollback)) => {
                    if self.offers_rollback() {
                        choices.push(format!("{} to plan a rollback{place}", key(Action::Rollback)));
                    }
                }
                Some((_, Action::Redeploy)) => {
                    let key = self.model.key(KeyContext::Fleet, Action::Redeploy);
                    choices.push(format!("{key} on the group to restart all tasks"));
                }
                _ => self.say(StyleRole::Hint, &hint::text(next, self.model, KeyContext::Change), lines),
            }
        }
        if choices.is_empty() || outcome.is_some_and(|outcome| outcome.verdict == Verdict::Done) {
            choices.insert(0, format!("{} to close", key(Action::Back)));
        }
        self.say(StyleRole::Hint, &instruction(&format!("press {}", choices.join(", or "))), lines);
    }

    /// Adds the outcome, what became of the services since, and what to press next. The stored `summary` stands in for a plan that
    /// is not read.
    pub(super) fn ended(&self, state: ChangeState, summary: &str, lines: &mut Vec<Line<'static>>) {
        let progress = &self.seen.progress;
        let ended =
            self.seen.plan.map(|plan| EndedChange { plan, progress, state: Some(state), edited: &self.seen.edited });
        let outcome = ended.map(|ended| ended.outcome(Naming::Full));
        let headline = outcome.as_ref().map_or(summary, |outcome| &outcome.headline);
        let (sign, role) = match symbols::change(state) {
            _ if outcome.as_ref().is_some_and(|outcome| outcome.verdict == Verdict::NeedsAttention) => {
                ("!", StyleRole::Warning)
            }
            (sign, StyleRole::Ok) => (sign, StyleRole::Title),
            other => other,
        };
        self.say(role, &format!("{sign} {}", instruction(&clean(headline))), lines);
        for (kind, text) in effect_lines(&progress.effects, str::to_owned) {
            let role = match kind {
                NewsKind::Good => StyleRole::Text,
                NewsKind::Doubtful => StyleRole::Warning,
                NewsKind::Bad => StyleRole::Failing,
            };
            self.say(role, &text, lines);
        }
        if state != ChangeState::Done
            && let Some(plan) = self.seen.plan
            && let Some(running) =
                running(&self.model.clusters[self.screen.cluster].world, plan, progress, Naming::Full)
        {
            self.say(StyleRole::Text, &format!("Now {running}."), lines);
        }
        let local = find(&self.model.clusters[self.screen.cluster].local_changes, &self.screen.id);
        for (severity, text) in local.iter().flat_map(|local| &local.queue_end) {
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
        self.sentence(&self.down_on_active_nodes(), ("is not running yet", "are not running yet"), lines);
        if let Some(uneven) = self.screen.uneven(self.model) {
            self.say(StyleRole::Waiting, &format!("The {}.", uneven.describe()), lines);
        }
        if state == ChangeState::Done {
            let is_managed = self.model.clusters[self.screen.cluster].world.managed(&self.screen.group).is_some();
            let key = self
                .model
                .config
                .keymap
                .keys_for(KeyContext::Change, Action::MakePermanent)
                .filter(|_| is_managed && self.seen.may_go_into_spec());
            let way = key.map(|key| format!("; {key} makes this change permanent")).unwrap_or_default();
            for message in self.overwritten() {
                self.say(StyleRole::Text, &statement(&(clean(message) + &way)), lines);
            }
        }
        self.next_steps(outcome.as_ref(), lines);
    }

    /// Returns whether the hint names the key for a rollback. Below a dialog, no key of the screen is refused.
    fn offers_rollback(&self) -> bool {
        self.model.focus.dialog.is_some()
            || self.screen.resolve(self.model, &self.screen.selection(self.model), Action::Rollback).is_ok()
    }

    /// Returns what the plan says about owners who will restore their own image, while a service has that of the plan.
    fn overwritten(&self) -> BTreeSet<&'a str> {
        let world = &self.model.clusters[self.screen.cluster].world;
        let lasts = |of: StepService<'_>| {
            let service = world.services.get(of.id);
            service.is_some_and(|service| service.image() == of.to.image)
        };
        let plan = self.seen.plan.filter(|plan| plan.active().filter_map(|(_, step)| step.service()).any(lasts));
        let findings = plan.into_iter().flat_map(Plan::decisive_findings);
        // Warnings are about the change itself, and were acknowledged.
        let is_meant = |finding: &&Finding| finding.is(Code::WillBeOverwritten) && finding.severity == Severity::Info;
        findings.filter(is_meant).map(|finding| finding.message.as_str()).collect()
    }

    /// Adds the state of the group's other services, and which steps to come another tool changed.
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
            |id: &&ServiceId| world.services.get(*id).is_some_and(|it| it.mode == ServiceMode::Replicated(0));
        let stopping =
            self.names(&ids.into_iter().filter(wants_none).collect(), |state| state == HealthState::Updating);
        self.sentence(&stopping, ("is stopping", "are stopping"), lines);
        self.edited_to_come(lines);
    }

    /// Adds which steps to come another tool changed.
    fn edited_to_come(&self, lines: &mut Vec<Line<'static>>) {
        let edited = self.seen.edited.difference(&self.seen.contradicted).filter(|at| self.is_to_come(**at));
        let edited = edited.filter_map(|at| self.unit_of(*at));
        let edited: Vec<String> = edited.map(|step| clean(&step.name)).collect();
        if !edited.is_empty() {
            let text = format!("Another tool changed {} since the plan was made.", join_names(&edited, NAMED));
            self.say(StyleRole::Waiting, &text, lines);
        }
    }

    /// Adds what other tools did to the services of an unfinished change, and which of them the journal describes wrongly.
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

    /// Returns the services without a running task that wait for a node which the change activated, or start on it. The
    /// change itself is done as soon as the node takes tasks.
    fn down_on_active_nodes(&self) -> Vec<String> {
        let one = &self.model.clusters[self.screen.cluster];
        let steps = self.seen.plan.into_iter().flat_map(Plan::active).map(|(_, step)| step);
        let activated = steps.filter(|step| step.node_action() == Some(NodeAction::Activate));
        let nodes: BTreeSet<&NodeId> = activated.filter_map(|step| Some(&step.node()?.node)).collect();
        let is_down = |service: &&Service| {
            let tasks = one.world.tasks(&service.id);
            let starts = |task: &Task| {
                let is_here = task.node.as_ref().is_none_or(|node| nodes.contains(node));
                is_here && task.state < TaskState::Running && task.desired <= TaskState::Running
            };
            tasks.iter().any(starts)
                && !tasks.iter().any(|task| task.state == TaskState::Running)
                && one.world.candidates(service).iter().any(|node| nodes.contains(&node.id))
        };
        if nodes.is_empty() {
            return Vec::new();
        }
        one.world.services.values().filter(is_down).map(|service| clean(&service.name)).collect()
    }

    /// Adds that another tool changed the service of an ended step, and what it runs now.
    pub(crate) fn edited_since(&self, at: usize, lines: &mut Vec<Line<'static>>) {
        let Some(step) = self.unit_of(at) else { return };
        let now = self.present(step).map(|now| format!(": {now}")).unwrap_or_default();
        let text = format!("Another tool changed {} since{now}.", clean(&step.name));
        self.say(StyleRole::Waiting, &text, lines);
    }

    /// Adds which of these services need attention: those that already did before the change are no fault of it.
    fn attention(&self, ids: &BTreeSet<&ServiceId>, lines: &mut Vec<Line<'static>>) {
        let (before, new) = ids.iter().copied().partition(|id| self.seen.needed_attention_before(id));
        self.sentence(&self.names(&new, HealthState::is_trouble), ("needs attention now", "need attention now"), lines);
        let as_before = ("needs attention, as before the change", "need attention, as before the change");
        self.sentence(&self.names(&before, HealthState::is_trouble), as_before, lines);
    }

    fn sentence(&self, names: &[String], (one, several): (&str, &str), lines: &mut Vec<Line<'static>>) {
        if !names.is_empty() {
            let verb = if names.len() == 1 { one } else { several };
            self.say(StyleRole::Waiting, &format!("{} {verb}.", join_names(names, NAMED)), lines);
        }
    }

    /// Returns the names of the services whose state is meant.
    fn names(&self, ids: &BTreeSet<&ServiceId>, is_meant: impl Fn(HealthState) -> bool) -> Vec<String> {
        let one = &self.model.clusters[self.screen.cluster];
        let meant = ids.iter().filter(|id| is_meant(one.world.state(id)));
        meant.filter_map(|id| one.world.services.get(*id)).map(|service| clean(&service.name)).collect()
    }

    /// Returns the ids of the services that the change touches. A drain is done once the tasks that can run elsewhere do,
    /// whatever became of the others.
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

/// The most services that a sentence names.
pub(crate) const NAMED: usize = 4;
