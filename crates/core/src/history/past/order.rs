//! Merges the signs of a service's past into one chronological list of deploys.
//!
//! A *write* shows that one revision replaced another. A *sighting* shows that the service had a revision at some time.
//! Signs of the same deploy become one entry. Start at `Order::finish`.

use std::time::Duration;

use super::copies::RevisionCopy;
use super::deploy::{Deploy, RollbackBy, Source, Template, Trace};
use crate::reference::same;
use crate::swarm::{TaskState, UpdateState};
use crate::time::Time;
use crate::timeline::limits::WRITE_TOLERANCE;

pub(super) const NEVER: Time = Time(i64::MAX);
/// How much earlier a Docker event may be dated than the write that it reports.
pub(in crate::history) const ROUNDING: Duration = Duration::from_millis(500);

/// A deploy with the extra data that is needed while the list is being built.
#[derive(Default)]
pub(super) struct DeployEntry<'a> {
    pub deploy: Deploy<'a>,
    /// The earliest time at which the deploy can have happened. `latest` is the other bound.
    pub earliest: Time,
    pub latest: Time,
    /// The task template that this deploy replaced. It helps to identify the preceding deploy.
    pub replaced_template: Template,
    pub replaced_sources: Vec<Source<'a>>,
    /// True if this deploy is an automatic rollback, of which the journal or Docker has only the end.
    pub is_dated_at_end: bool,
}

pub(super) struct Sighting<'a> {
    pub image: &'a str,
    pub template: Template,
    pub at: Time,
    pub source: Source<'a>,
}

impl<'a> DeployEntry<'a> {
    pub fn new(deploy: Deploy<'a>) -> Self {
        let earliest = if deploy.or_earlier { Time::default() } else { deploy.at.before(WRITE_TOLERANCE) };
        Self { earliest, latest: deploy.at.after(WRITE_TOLERANCE), deploy, ..Self::default() }
    }

    fn without_trace(image: &'a str, template: Template, earliest: Time, at: Time) -> Self {
        let deploy = Deploy { image, template, at, or_earlier: true, ..Deploy::default() };
        Self { deploy, earliest, latest: at, ..Self::default() }
    }

    fn uncertainty(&self) -> Duration {
        self.latest.since(self.earliest)
    }

    fn may_have(&self, image: &str, template: Template) -> bool {
        let own = self.deploy.template;
        same(self.deploy.image, image) && (own == template || own == Template::Unknown || template == Template::Unknown)
    }

    fn learn_template(&mut self, template: Template) {
        if self.deploy.template == Template::Unknown {
            self.deploy.template = template;
        }
    }

    fn is_same_write(&self, write: &Self) -> bool {
        let has_same_origin = match (self.deploy.replaced, write.deploy.replaced) {
            (Some(own), Some(other)) => same(own, other),
            // After an automatic rollback, Docker may not show which image it replaced.
            _ => self.deploy.rollback.is_some(),
        };
        let is_same_time = self.earliest <= write.latest && write.earliest <= self.latest;
        let is_other_trace = !write.deploy.traces.iter().any(|trace| self.deploy.traces.contains(trace));
        has_same_origin && is_same_time && is_other_trace && same(self.deploy.image, write.deploy.image)
    }

    fn absorb(&mut self, mut write: Self) {
        if write.uncertainty() < self.uncertainty() {
            self.deploy.at = write.deploy.at;
            self.deploy.or_earlier = write.deploy.or_earlier;
            self.earliest = write.earliest;
            self.latest = write.latest;
            self.is_dated_at_end = false;
        }
        if write.deploy.template != Template::Unknown {
            self.deploy.template = write.deploy.template;
            self.replaced_template = write.replaced_template;
        }
        if self.deploy.edits.is_empty() {
            self.deploy.edits = write.deploy.edits;
        }
        self.deploy.replaced = self.deploy.replaced.or(write.deploy.replaced);
        self.deploy.rollback = write.deploy.rollback.or(self.deploy.rollback);
        self.deploy.traces.append(&mut write.deploy.traces);
        self.deploy.sources.append(&mut write.deploy.sources);
        self.replaced_sources.append(&mut write.replaced_sources);
    }

    fn add_sighting(&mut self, sighting: &Sighting<'a>) {
        // The journal only dates the start and the end of the whole change, so the first task is more precise.
        let start = if self.is_dated_at_end { self.earliest.after(WRITE_TOLERANCE) } else { self.deploy.at };
        let is_first_task_of_change = (self.is_dated_at_end || self.deploy.traces == [Trace::Journal])
            && matches!(sighting.source, Source::Task(_))
            && (start..self.latest).contains(&sighting.at);
        if is_first_task_of_change || (self.deploy.traces.is_empty() && sighting.at < self.deploy.at) {
            self.deploy.at = sighting.at;
            self.latest = sighting.at;
            self.is_dated_at_end = false;
        }
        self.learn_template(sighting.template);
        self.deploy.sources.push(sighting.source);
    }
}

/// The list of deploys under construction, oldest first.
pub(super) struct Order<'a>(pub Vec<DeployEntry<'a>>);

impl<'a> Order<'a> {
    /// Adds a known write of the service's spec as a deploy, or merges the write into an existing entry for the same
    /// deploy. Writes that are known from the same source must be added newest first.
    pub(crate) fn add_write(&mut self, write: DeployEntry<'a>) {
        let place = self.0.partition_point(|entry| entry.deploy.at <= write.deploy.at);
        let known = (0..self.0.len()).rev().find(|at| {
            let entry = &self.0[*at];
            // A write without an exact time can only match a neighbouring entry.
            let is_dated = !entry.deploy.or_earlier && !write.deploy.or_earlier;
            let was_replaced = self.0.get(at + 1).is_some_and(|next| next.deploy.at < write.deploy.at);
            (is_dated || *at == place || at + 1 == place) && !was_replaced && entry.is_same_write(&write)
        });
        match known {
            Some(at) => self.0[at].absorb(write),
            None => self.0.insert(place, write),
        }
    }

    /// Finds the deploy that a rollout event belongs to, given the event's time and state, and returns the deploy's
    /// index.
    pub(crate) fn find_rollout(&self, at: Time, state: &UpdateState) -> Option<usize> {
        self.0.iter().position(|entry| {
            let is_by_docker = entry.deploy.rollback == Some(RollbackBy::Docker);
            let written = entry.earliest.after(WRITE_TOLERANCE).before(ROUNDING);
            let fits = !is_by_docker || *state == UpdateState::RollbackStarted;
            fits && entry.deploy.rollout.is_none() && (written..=entry.latest).contains(&at)
        })
    }

    /// Inserts a deploy that is known only from a Docker rollout event, and returns its index. The deploy is assumed
    /// not to have changed the image.
    pub(crate) fn add_rollout(&mut self, at: Time, present_image: &'a str) -> usize {
        let place = self.0.partition_point(|entry| entry.deploy.at <= at);
        let before = self.0[..place].last().map(|entry| entry.deploy.image);
        let image = self.0.get(place).and_then(|next| next.deploy.replaced).or(before).unwrap_or(present_image);
        let traces = vec![Trace::RolloutEvent];
        self.0
            .insert(place, DeployEntry::new(Deploy { image, replaced: Some(image), at, traces, ..Deploy::default() }));
        place
    }

    pub(crate) fn set_rollout(&mut self, at: usize, state: &'a UpdateState) {
        let deploy = &mut self.0[at].deploy;
        if *state == UpdateState::RollbackStarted && deploy.change.is_none() {
            deploy.rollback = Some(RollbackBy::Docker);
        }
        deploy.rollout = Some(state);
    }

    /// Completes the list and returns the deploys, newest first. Each of the `sightings` is evidence that the service
    /// had an image at some time.
    ///
    /// `end` is an imaginary deploy that replaces the current spec. It is not part of the result.
    pub fn finish(
        mut self,
        end: DeployEntry<'a>,
        mut sightings: Vec<Sighting<'a>>,
        copies: &[RevisionCopy<'_>],
    ) -> Vec<Deploy<'a>> {
        self.0.push(end);
        self.add_replaced();
        sightings.sort_by_key(|sighting| sighting.at);
        for sighting in &sightings {
            self.add_sighting(sighting);
        }
        self.add_replaced();

        for at in 1..self.0.len() {
            let template = self.0[at].replaced_template;
            let mut sources = std::mem::take(&mut self.0[at].replaced_sources);
            if self.0[at].deploy.replaced.is_some() {
                self.0[at - 1].learn_template(template);
                self.0[at - 1].deploy.sources.append(&mut sources);
            }
        }
        self.0.pop();

        let mut deploys: Vec<Deploy<'a>> = Vec::new();
        for DeployEntry { mut deploy, is_dated_at_end, .. } in self.0 {
            deploy.or_earlier |= is_dated_at_end;
            if let Some(before) = deploys.last_mut() {
                let has_same_copy = matches!(deploy.template, Template::Copy(_)) && deploy.template == before.template;
                if deploy.may_be_restart() && has_same_copy {
                    before.sources.append(&mut deploy.sources);
                    continue;
                }
                link(before, &mut deploy, copies);
            }
            deploys.push(deploy);
        }
        deploys.reverse();
        deploys
    }

    /// Fills gaps in the list: if a deploy replaced a revision that the preceding entry cannot have had, inserts a
    /// deploy for that revision.
    fn add_replaced(&mut self) {
        for entry in std::mem::take(&mut self.0) {
            let before = self.0.last();
            if let Some(image) = entry.deploy.replaced
                && !before.is_some_and(|before| before.may_have(image, entry.replaced_template))
            {
                let earliest = before.map_or_default(|before| before.earliest);
                self.0.push(DeployEntry::without_trace(image, entry.replaced_template, earliest, entry.deploy.at));
            }
            self.0.push(entry);
        }
    }

    fn add_sighting(&mut self, sighting: &Sighting<'a>) {
        let end = self.0.len() - 1;
        let place = self.0[..end].partition_point(|entry| entry.deploy.at <= sighting.at);
        let was_deployed =
            |at: &usize| self.0[*at].earliest <= sighting.at && self.0[*at].may_have(sighting.image, sighting.template);
        let mut known = place.checked_sub(1).filter(was_deployed);
        known = known.or_else(|| (0..end).filter(was_deployed).find(|at| sighting.at <= self.0[at + 1].latest));
        // A release may be stored later, with the spec that worked before the service failed.
        if matches!(sighting.source, Source::Release(..)) {
            known = known.or_else(|| (0..end).rfind(was_deployed));
        }
        let at = known.unwrap_or_else(|| {
            self.0
                .insert(place, DeployEntry::without_trace(sighting.image, sighting.template, sighting.at, sighting.at));
            place
        });
        self.0[at].add_sighting(sighting);
    }
}

/// Fills in what follows from two consecutive deploys: when `before` ended, and what `deploy` changed.
fn link<'a>(before: &mut Deploy<'a>, deploy: &mut Deploy<'a>, copies: &[RevisionCopy<'_>]) {
    let is_dated = deploy.replaced.is_some() || !deploy.traces.is_empty();
    before.until = Some(if is_dated { deploy.at } else { last_sign(before).min(deploy.at) });
    if !is_dated && before.tasks().next().is_some() && deploy.tasks().next().is_some() {
        deploy.replaced = Some(before.image);
    }

    let changed_only_image = deploy.change.is_some_and(|change| change.image.revisions().is_none());
    if let (Template::Copy(old), Template::Copy(new)) = (before.template, deploy.template)
        && deploy.replaced.is_some()
        && deploy.edits.is_empty()
        && !changed_only_image
    {
        deploy.edits = copies[old].revision.template.differences(&copies[new].revision.template);
    }
}

fn last_sign(deploy: &Deploy<'_>) -> Time {
    let times = deploy.sources.iter().filter_map(|source| match source {
        Source::Task(task) if task.state == TaskState::Running => Some(NEVER),
        Source::Task(task) => task.since,
        Source::Recorded(seen) => seen.at,
        Source::Release(release, _) => release.reached,
        _ => None,
    });
    times.fold(deploy.at, Time::max)
}
