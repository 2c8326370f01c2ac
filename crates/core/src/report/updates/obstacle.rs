//! Decides why a newer image is not offered as an update. The same checks apply to new digests, versions, commits and
//! local builds.

use std::time::Duration;

use super::{Level, Offer, Outdated, UpdateRule};
use crate::history::RolledBack;
use crate::image::registry::{Build, FactQuery, Facts, has_inherited_date, is_answered};
use crate::reference::{Digest, ImageRef, Platform};
use crate::swarm::safety_labels::MIN_AGE_LABEL;
use crate::swarm::{Node, Service, ServiceMode, admits};
use crate::time::age;
use crate::world::World;

/// A service, with the context needed to decide whether a newer image may be suggested as its update.
#[derive(Clone, Copy)]
pub(super) struct Subject<'a> {
    pub service: &'a Service,
    pub image: &'a ImageRef,
    pub rolled_back: &'a RolledBack,
    pub world: &'a World,
    pub facts: &'a Facts,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    WentBack,
    /// The build is younger than the service's minimum age. This obstacle disappears with time.
    Young,
    Unfit,
}

/// A newer image that is not offered because of an obstacle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PassedOver {
    pub(crate) offer: Offer,
    pub(crate) obstacle: Obstacle,
    /// The reason as a sentence, which also appears in `Outdated::notes`.
    pub(crate) text: String,
}

impl Outdated {
    /// True if the newer image in `offer` may be suggested as an update. Otherwise adds a note that gives the obstacle,
    /// and that begins with `name`.
    pub(super) fn clears(&mut self, subject: Subject<'_>, name: &str, offer: &Offer, build: Option<&Build>) -> bool {
        let Some((obstacle, why)) = self.obstacle(subject, offer, build) else { return true };
        if obstacle == Obstacle::WentBack && offer.digest.is_none() {
            // The tag may point to a fixed build by now.
            let query = FactQuery::Digest(offer.image.clone());
            self.date_queries.extend((!is_answered(&query, subject.facts)).then_some(query));
        }
        self.pass_over(offer, obstacle, format!("{name} {why}"));
        false
    }

    pub(super) fn pass_over(&mut self, offer: &Offer, obstacle: Obstacle, text: String) {
        self.notes.push(text.clone());
        self.passed_over.push(PassedOver { offer: offer.clone(), obstacle, text });
    }

    /// Clears the offer's build time if that time was inherited from the base image. Does nothing unless a label
    /// requires a minimum age.
    pub(super) fn clear_inherited_date(&mut self, offer: &mut Offer, facts: &Facts) {
        let about = || facts.image_info(&ImageRef::parse(&offer.image).ok()?.by_digest(offer.digest.as_ref()?)).known();
        let Some(about) = self.rule.min_age.and_then(|_| about()) else { return };
        match has_inherited_date(about, facts) {
            Ok(is_inherited) => offer.built = offer.built.filter(|_| !is_inherited),
            Err(query) => drop(self.date_queries.insert(query)),
        }
    }

    fn obstacle(&self, subject: Subject<'_>, offer: &Offer, build: Option<&Build>) -> Option<(Obstacle, String)> {
        let Subject { service, rolled_back, world, facts, .. } = subject;
        if let Some(reversal) = offer.build(facts).and_then(|(image, digest)| rolled_back.find(&image, digest)) {
            return Some((Obstacle::WentBack, reversal.describe().to_owned()));
        }
        let known = facts.image(&offer.image).known();
        let platforms = known.map(|fact| &fact.platforms).or(build.map(|build| &build.platforms));
        let unfit = if offer.is_local {
            None
        } else if offer.built.zip(self.built).is_some_and(|(theirs, ours)| theirs < ours) {
            Some("is older than the running image".to_owned())
        } else if platforms.and_then(Option::as_deref).is_some_and(|platforms| misfits(subject, platforms)) {
            Some("is not built for the platform of the service's nodes".to_owned())
        } else {
            let why = facts.why_unpullable(&offer.image, world.candidates(service));
            why.map(|why| format!("cannot be pulled: {}", why.text()))
        };
        unfit.map(|why| (Obstacle::Unfit, why)).or_else(|| Some((Obstacle::Young, youth(&self.rule, offer, world)?)))
    }

    /// Returns a message if the service's label `pinnace.min-age` cannot be checked, because the build time of the
    /// newer image in `offer` is unknown.
    pub fn lacks_age(&self, offer: &Offer) -> Option<String> {
        let least = self.rule.min_age.filter(|_| offer.built.is_none())?;
        let least = in_unit_of(least, least);
        Some(format!("the age of {} is unknown, and `{MIN_AGE_LABEL}` requires {least}", offer.name()))
    }
}

impl Offer {
    /// Returns the reference and the digest that identify the offered build. A local build is identified by its image
    /// id alone.
    pub(crate) fn build<'a>(&'a self, facts: &'a Facts) -> Option<(ImageRef, Option<&'a Digest>)> {
        let id = self.digest.as_ref().filter(|_| self.is_local).map(Digest::as_str);
        let image = ImageRef::parse(id.unwrap_or(&self.image)).ok()?;
        let digest = self.digest.as_ref().or_else(|| facts.head(&self.image).known());
        Some((image, digest.filter(|_| !self.is_local)))
    }

    /// Returns the offer's name for use in a sentence, such as `the new build of latest`.
    pub(crate) fn name(&self) -> String {
        match self.versions.as_ref().and_then(|versions| versions.ends()) {
            Some((_, version)) => format!("{} ({version})", self.tag),
            None if self.level == Level::Digest => format!("the new build of {}", self.tag),
            None => self.word(),
        }
    }
}

fn youth(rule: &UpdateRule, offer: &Offer, world: &World) -> Option<String> {
    let (least, own) = (rule.min_age?, world.heard?.since(offer.built?));
    let (has, needs) = (in_unit_of(least, own), in_unit_of(least, least));
    (own < least).then(|| format!("is {has} old, but `{MIN_AGE_LABEL}` requires {needs}"))
}

/// Formats the age `time` in the largest unit that expresses `limit` exactly, so that a build that is too recent never
/// looks old enough. For example, with a limit of 36 hours, an age of 30 hours is `30h` instead of `1d`.
fn in_unit_of(limit: Duration, time: Duration) -> String {
    let units: [(u64, &str); 3] = [(86_400, "d"), (3600, "h"), (60, "m")];
    let (unit, sign) = units.into_iter().find(|(unit, _)| limit.as_secs().is_multiple_of(*unit)).unwrap_or((1, "s"));
    if time.as_secs() < unit { age(time) } else { format!("{}{sign}", time.as_secs() / unit) }
}

/// True if an image with these platforms runs on none of the service's eligible nodes. For a global service, also true
/// if the service would lose a node.
fn misfits(subject: Subject<'_>, platforms: &[Platform]) -> bool {
    let service = subject.service;
    let nodes = subject.world.candidates(service);
    let fits = |node: &&Node| platforms.contains(&node.platform);
    let needs_all = matches!(service.mode, ServiceMode::Global | ServiceMode::GlobalJob);
    let loses_node = needs_all && nodes.iter().any(|node| admits(&service.editable_fields, node) && !fits(node));
    loses_node || !(nodes.is_empty() || nodes.iter().any(fits))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_age_below_the_limit_never_reads_as_the_limit() {
        let hours = |count: u64| Duration::from_secs(count * 3600);
        for (limit, time, shown) in [(36, 36, "36h"), (36, 25, "25h"), (72, 72, "3d"), (72, 71, "2d"), (72, 5, "5h")] {
            assert_eq!(in_unit_of(hours(limit), hours(time)), shown);
        }
    }
}
