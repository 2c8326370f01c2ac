//! The plans of one action on services of several groups, in one cluster or in several. Each group has its own claim, record
//! and way back, so it has its own plan; they are shown and decided together.

use std::collections::BTreeSet;

use pinnace_core::admission::Freshness;
use pinnace_core::plan::Plan;

use crate::action::Action;
use crate::model::clusters::ClusterId;
use crate::motion;
use crate::screens::plan::PlanState;
use crate::screens::plan::readiness::is_blocked;
use crate::widgets::step_table::StepPlace;

/// The plans of the other groups: those before the one under the cursor, and those after it.
#[derive(Clone, Debug, Default)]
pub struct OtherGroups {
    pub before: Vec<PlanState>,
    pub after: Vec<PlanState>,
}

impl PlanState {
    /// Joins the plans of several groups, those that change something first, with the cursor on the first; `None` without any.
    pub(crate) fn of_groups(mut plans: Vec<Self>) -> Option<Self> {
        plans.sort_by_key(|plan| plan.shown.plan.active().next().is_none());
        let mut plans = plans.into_iter();
        let mut first = plans.next()?;
        first.others.after = plans.collect();
        Some(first)
    }

    /// Returns the plans of all groups in their order.
    pub fn each(&self) -> impl Iterator<Item = &Self> {
        self.others.before.iter().chain([self]).chain(&self.others.after)
    }

    /// Updates the plans of all groups.
    pub(crate) fn each_mut(&mut self, mut change: impl FnMut(&mut Self)) {
        let mut others = std::mem::take(&mut self.others);
        others.before.iter_mut().for_each(&mut change);
        change(self);
        others.after.iter_mut().for_each(&mut change);
        self.others = others;
    }

    /// Returns whether the action concerns several groups.
    pub(crate) fn has_others(&self) -> bool {
        !self.others.before.is_empty() || !self.others.after.is_empty()
    }

    /// Returns the clusters that the plans change.
    pub(crate) fn clusters(&self) -> BTreeSet<ClusterId> {
        self.each().map(|plan| plan.cluster).collect()
    }

    /// Moves the cursor to the first plan of a cluster.
    pub(crate) fn turn_to(&mut self, cluster: ClusterId) {
        while self.turn(false) {}
        while self.cluster != cluster && self.turn(true) {}
    }

    pub(super) fn go_to_place(&mut self, place: StepPlace) {
        while self.others.before.len() != place.plan && self.turn(self.others.before.len() < place.plan) {}
        (self.at, self.part) = (place.step, place.part);
    }

    /// Moves the cursor to the plan of the next or the previous group; returns false if there is none.
    pub(crate) fn turn(&mut self, forward: bool) -> bool {
        let next = match forward {
            true if self.others.after.is_empty() => None,
            true => Some(self.others.after.remove(0)),
            false => self.others.before.pop(),
        };
        let Some(mut next) = next else { return false };
        next.others = std::mem::take(&mut self.others);
        let own = std::mem::replace(self, next);
        if forward {
            self.others.before.push(own);
        } else {
            self.others.after.insert(0, own);
        }
        true
    }

    /// Moves the cursor over the steps, parts and findings of all groups; returns whether the action was a motion.
    pub(crate) fn scroll(&mut self, action: Action, page: usize) -> bool {
        let Some(row) = motion::moved(action, self.row(), self.rows(), page) else { return false };
        let is_stuck = row == self.row();
        self.go_to(row);
        match action {
            Action::Top => {
                while self.turn(false) {}
                self.go_to(0);
            }
            Action::Bottom => {
                while self.turn(true) {}
                self.go_to(self.last());
            }
            Action::Down | Action::PageDown if is_stuck && self.turn(true) => self.go_to(0),
            Action::Up | Action::PageUp if is_stuck && self.turn(false) => self.go_to(self.last()),
            _ => {}
        }
        true
    }

    fn last(&self) -> usize {
        self.rows().saturating_sub(1)
    }

    /// Moves to the next or the previous finding; after the last one to the first.
    pub(crate) fn next_finding(&mut self, forward: bool) {
        let findings = |plan: &Self| plan.shown.plan.steps.len()..plan.len();
        let here = findings(self);
        let next = if forward { (self.at + 1).max(here.start) } else { self.at.wrapping_sub(1) };
        if here.contains(&next) {
            self.go_to(self.row_of(next));
            return;
        }
        // The findings of the other groups follow, then those of this one.
        for _ in 0..self.each().count() {
            if !self.turn(forward) {
                while self.turn(!forward) {}
            }
            let there = findings(self);
            if !there.is_empty() {
                self.go_to(self.row_of(if forward { there.start } else { there.end - 1 }));
                return;
            }
        }
    }

    /// Returns the plan that delays the others most; of plans that match their swarms, one whose cluster does not answer.
    pub(crate) fn worst(&self, answers: impl Fn(ClusterId) -> bool) -> &Self {
        let weight = |plan: &&Self| match plan.fresh {
            Freshness::UpToDate => u8::from(!answers(plan.cluster)),
            Freshness::Checking => 2,
            Freshness::Incomplete => 3,
            Freshness::Stale(_) => 4,
        };
        self.each().max_by_key(weight).unwrap_or(self)
    }

    /// Returns whether applying leaves the whole group out: nothing is to do, or errors block every step.
    pub(crate) fn is_left_out(&self) -> bool {
        let plan: &Plan = &self.shown.plan;
        self.shown.wants.is_empty() && (plan.has_nothing_to_do() || is_blocked(plan))
    }

    /// Returns the plans that applying carries out, each on its own, in their order.
    pub(crate) fn into_applied(mut self) -> Vec<Self> {
        let others = std::mem::take(&mut self.others);
        let all = others.before.into_iter().chain([self]).chain(others.after);
        all.filter(|plan| !plan.is_left_out()).collect()
    }
}
