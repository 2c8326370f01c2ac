//! Shows the plans of one action that spans several groups, in one or more clusters.
//!
//! Each group is claimed, recorded and rolled back separately, so each group has its own plan. The operator reviews and
//! applies the plans together.

use std::collections::BTreeSet;

use pinnace_core::admission::Freshness;
use pinnace_core::plan::Plan;

use crate::action::Action;
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::motion;
use crate::screens::plan::readiness::is_blocked;
use crate::screens::plan::{PlanState, view};
use crate::widgets::step_table::StepPlace;

/// The plans of the other groups on the screen, split into those before and those after the plan under the cursor.
#[derive(Clone, Debug, Default)]
pub struct OtherGroups {
    pub before: Vec<PlanState>,
    pub after: Vec<PlanState>,
}

impl PlanState {
    /// Joins the plans of several groups into one screen, with the plans that change something first. Returns `None` if
    /// there are no plans.
    pub(crate) fn of_groups(mut plans: Vec<Self>) -> Option<Self> {
        plans.sort_by_key(|plan| plan.shown.plan.active().next().is_none());
        let mut plans = plans.into_iter();
        let mut first = plans.next()?;
        first.others.after = plans.collect();
        Some(first)
    }

    /// Iterates over the plans of all groups, including this one, in display order.
    pub fn each(&self) -> impl Iterator<Item = &Self> {
        self.others.before.iter().chain([self]).chain(&self.others.after)
    }

    /// Calls `change` on the plan of every group, including this one.
    pub(crate) fn each_mut(&mut self, mut change: impl FnMut(&mut Self)) {
        let mut others = std::mem::take(&mut self.others);
        others.before.iter_mut().for_each(&mut change);
        change(self);
        others.after.iter_mut().for_each(&mut change);
        self.others = others;
    }

    /// True if the screen has plans for more than one group.
    pub(crate) fn has_others(&self) -> bool {
        !self.others.before.is_empty() || !self.others.after.is_empty()
    }

    /// Returns the clusters of all plans on the screen.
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

    /// Makes the next or previous group's plan the current plan. Returns false if there is no such plan.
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

    pub(super) fn cursor(&self) -> StepPlace {
        StepPlace { plan: self.others.before.len(), step: self.at, part: self.chosen_part().and(self.part) }
    }

    /// Moves the cursor over the rows of all groups. Returns false if the action is not a cursor motion.
    pub(crate) fn scroll(&mut self, model: &Model, action: Action) -> bool {
        let places = view::cursor_places(model, self);
        let here = places.iter().position(|place| *place == self.cursor()).unwrap_or(0);
        let Some(row) = motion::moved(action, here, places.len(), model.page()) else { return false };
        if let Some(place) = places.get(row) {
            self.go_to_place(*place);
        }
        true
    }

    /// Moves the cursor to the next or previous finding, wrapping around at the ends.
    pub(crate) fn next_finding(&mut self, model: &Model, forward: bool) {
        let mut places = view::finding_places(model, self);
        if !forward {
            places.reverse();
        }
        let next = places.iter().skip_while(|place| **place != self.cursor()).nth(1);
        if let Some(place) = next.or(places.first()) {
            self.go_to_place(*place);
        }
    }

    /// True if any of the plans changes a service or a node.
    pub(super) fn has_work(&self) -> bool {
        self.each().any(|plan| plan.shown.plan.active().next().is_some())
    }

    /// Returns the plan that is furthest from being ready to apply. If all plans are up to date, prefers a plan whose
    /// cluster is unreachable. `answers` returns true for a reachable cluster.
    pub(crate) fn worst(&self, answers: impl Fn(ClusterId) -> bool) -> &Self {
        let weight = |plan: &&Self| match plan.fresh {
            Freshness::UpToDate => u8::from(!answers(plan.cluster)),
            Freshness::Checking => 2,
            Freshness::Incomplete => 3,
            Freshness::Stale(_) => 4,
        };
        self.each().max_by_key(weight).unwrap_or(self)
    }

    /// True if applying skips this group, because there is nothing to do or errors block every step.
    pub(crate) fn is_left_out(&self) -> bool {
        let plan: &Plan = &self.shown.plan;
        self.shown.wants.is_empty() && (plan.has_nothing_to_do() || is_blocked(plan))
    }

    /// Splits the screen into the separate plans that will be applied, in order, without the skipped groups.
    pub(crate) fn into_applied(mut self) -> Vec<Self> {
        let others = std::mem::take(&mut self.others);
        let all = others.before.into_iter().chain([self]).chain(others.after);
        all.filter(|plan| !plan.is_left_out()).collect()
    }
}
