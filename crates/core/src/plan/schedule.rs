//! Describes the schedule of a plan: what comes first, what runs in parallel, and how long the plan takes.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Detail, Plan, Stage, Step};
use crate::swarm::{Naming, NodeId};
use crate::text::{clean, join_names, plural};
use crate::time::span;

/// The maximum number of services to name in one sentence.
const NAMED: usize = 6;

impl Plan {
    /// Describes the preparations before the first step, such as pulling images, one per line.
    pub fn opening(&self) -> Vec<String> {
        let pulls = self.image_updates().filter_map(|placed| placed.step.pull());
        let nodes: std::collections::BTreeSet<&NodeId> = pulls.flat_map(|pull| &pull.nodes).collect();
        // If the plan has no steps, its title already mentions the hold.
        let hold = self.ends_hold.iter().filter(|_| !self.steps.is_empty());
        let mut lines: Vec<String> = hold.map(|hold| format!("first {}", hold.describe())).collect();
        if !nodes.is_empty() {
            lines.push(format!(
                "images are pulled on {} {} before any task stops",
                nodes.len(),
                plural(nodes.len(), "node")
            ));
        }
        lines
    }

    /// Describes the order of the updates, for example `in this order: db, then api, web together`. In the brief view,
    /// returns `None` if all services update at once.
    pub fn describe_order(&self, detail: Detail, naming: Naming) -> Option<String> {
        let mut steps: Vec<&Step> = self.active().map(|(_, step)| step).collect();
        steps.retain(|step| matches!(step.stage(), Stage::Services | Stage::Periodic) && step.node().is_none());
        steps.retain(|step| !step.only_edits_database_spec());
        let names =
            |steps: &[&Step]| join_names(&steps.iter().map(|step| step.named(naming)).collect::<Vec<_>>(), NAMED);
        let waves: Vec<&[&Step]> = steps
            .chunk_by(|step, next| step.goes_together() && step.parallel_group() == next.parallel_group())
            .collect();
        if waves.len() < 2 {
            return (steps.len() > 1 && detail == Detail::Full).then(|| "the services update in parallel".to_owned());
        }
        if waves.len() == steps.len() {
            return Some(format!("one at a time, in this order: {}", names(&steps)));
        }
        let words: Vec<String> = waves
            .iter()
            .map(|wave| if wave.len() > 1 { format!("{} together", names(wave)) } else { names(wave) })
            .collect();
        Some(format!("in this order: {}", words.join(", then ")))
    }

    /// Names the unchanged services that a deploy checks at its end; `None` if there are none.
    pub fn describe_clients(&self, naming: Naming) -> Option<String> {
        let names: Vec<_> =
            self.active().filter(|(_, step)| step.watches_client()).map(|(_, step)| step.named(naming)).collect();
        (!names.is_empty()).then(|| clean(&format!("must still work afterwards: {}", join_names(&names, NAMED))))
    }

    /// Estimates how long the plan takes, for example `about 25 s`. `settle` is how long new tasks must stay up.
    ///
    /// Returns `None` if the plan carries out no step that takes time, or if a step has no estimate.
    pub fn describe_duration(&self, settle: Duration) -> Option<String> {
        Self::describe_total(&[self], settle)
    }

    /// Estimates how long `plans` take when applied one after another, in the form of [`Self::describe_duration`].
    pub fn describe_total(plans: &[&Self], settle: Duration) -> Option<String> {
        let times: Vec<Duration> = plans.iter().map(|plan| plan.duration(settle)).collect::<Option<_>>()?;
        let total = times.into_iter().fold(Duration::ZERO, Duration::saturating_add);
        (!total.is_zero()).then(|| format!("about {}", span(total)))
    }

    fn duration(&self, settle: Duration) -> Option<Duration> {
        let (mut waves, mut alone) = (BTreeMap::<u32, Duration>::new(), None::<Duration>);
        for (_, step) in self.active() {
            // A Patroni gate replaces the settle time.
            let has_gate = step.member_rule().is_some_and(|rule| !rule.is_blind);
            let is_watched = !has_gate
                && step.settles()
                && (step.service().is_some() || step.effect.restarts + step.effect.starts > 0);
            // Docker's monitor period counts toward the settle time. A canary adds a settle time of its own.
            let settle = settle
                .saturating_sub(Duration::from_secs(step.monitor_seconds.unwrap_or(0)))
                .saturating_add(if step.canary().is_some() { settle } else { Duration::ZERO });
            let time =
                Duration::from_secs(step.seconds?).saturating_add(if is_watched { settle } else { Duration::ZERO });
            let sum = alone.get_or_insert_default();
            if let Some(wave) = step.parallel_group() {
                let longest = waves.entry(wave).or_default();
                *longest = time.max(*longest);
            } else {
                *sum = sum.saturating_add(time);
            }
        }
        Some(waves.into_values().fold(alone?, Duration::saturating_add))
    }
}
