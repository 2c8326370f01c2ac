//! Describes how a change ended, and what the operator can do next.

use pinnace_core::change::ChangeState;
use pinnace_core::finding::{Finding, Severity};
use pinnace_core::plan::Step;
use pinnace_core::report::outcome::{EndedChange, Outcome, Verdict};
use pinnace_core::swarm::Naming;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence::instruction;
use pinnace_pages::outcome::aftermath::{Aftermath, overwritten};
use pinnace_pages::{Doc, outcome, signs};

use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::screens::change::ShownChange;
use crate::screens::change::view::ChangeView;
use crate::widgets::hint;
use crate::widgets::pane::Pane;
use crate::widgets::plan_summary::fits;
use crate::widgets::styled_text::styled;

impl<'a> ChangeView<'a> {
    /// Adds the suggested next steps, except for a rollback, which the summary already offers.
    fn next_steps(&self, outcome: &Outcome, pane: &mut Pane<'_>) {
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
            pane.paragraph(StyleRole::Hint, text);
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
    pub(super) fn ended(&self, state: ChangeState, pane: &mut Pane<'_>) {
        let progress = &self.seen.progress;
        let is_in_summary = |headline: &(StyleRole, String)| {
            self.screen.finished_refresh(self.seen).is_none() && fits(self.model, &vec![headline.clone()])
        };
        let outcome = self.outcome(state);
        let is_news = outcome.as_ref().is_none_or(|outcome| outcome.verdict != Verdict::Done);
        if let Some((role, text)) = self.headline().filter(|headline| is_news && !is_in_summary(headline)) {
            pane.paragraph(role, text);
        }
        let mut effects = Doc::default();
        outcome::add_effects(&mut effects, &progress.effects, str::to_owned);
        pane.doc(&effects);
        let in_summary = usize::from(self.refresh_result().is_some_and(|text| fits(self.model, &text)));
        for (severity, text) in self.seen.local.iter().flat_map(|local| &local.queue_end).skip(in_summary) {
            pane.paragraph(if *severity == Severity::Info { StyleRole::Text } else { StyleRole::Warning }, clean(text));
        }
        self.add_aftermath(pane, |aftermath| aftermath.after_end(state));
        if let Some(uneven) = self.screen.uneven(self.model) {
            pane.paragraph(StyleRole::Waiting, format!("The {}.", uneven.describe()));
        }
        if let Some(outcome) = &outcome {
            self.next_steps(outcome, pane);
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

    /// Adds a text about the present state of the change's services, once the plan is known.
    pub(super) fn add_aftermath(&self, pane: &mut Pane<'_>, describe: impl Fn(&Aftermath<'a>) -> Doc) {
        let ShownChange { plan: Some(plan), progress, edited, contradicted, local, .. } = self.seen else { return };
        let unhealthy_before = local.and_then(|local| local.unhealthy_before.as_ref());
        let world = &self.model.clusters[self.screen.cluster].world;
        pane.doc(&describe(&Aftermath { world, plan, progress, edited, contradicted, unhealthy_before }));
    }

    pub(super) fn unit_of(&self, at: usize) -> Option<&'a Step> {
        self.seen.plan.and_then(|plan| plan.steps.get(at))
    }
}
