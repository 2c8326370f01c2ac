//! The third stage: checks read the finished draft and return findings. None changes anything, or sees what another one found.
//!
//! The checks of a pin document and of an image need no draft, so the editor and the choice of a target use them too.

pub(crate) mod data_step;
pub(crate) mod database_order;
mod decisions;
mod docker_traps;
mod failures;
mod file_images;
pub mod image_check_input;
mod image_content;
mod images_by_pin;
pub(crate) mod local_images;
mod lost_images;
mod newer_release;
pub(super) mod nodes;
pub(crate) mod old_passwords;
pub(crate) mod other_causes;
pub(super) mod other_changes;
mod other_stacks;
mod other_updaters;
mod pin_text;
pub mod planned_update;
pub(super) mod ports;
mod registry;
mod rejecting_nodes;
pub(crate) mod removed_secrets;
pub mod replicas;
mod retries;
pub mod rollback_without_registry;
mod room;
pub mod running_image_checks;
pub(crate) mod signatures;
pub mod similar_stack;
mod spock;
pub mod stack_file;
pub(crate) mod stakes;
mod step_checks;
mod stored_login;
mod tags;
pub(crate) mod versions;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

pub(crate) use failures::failed_before;
use image_check_input::{ImageCheckInput, ImageCheckReason};
use images_by_pin::pinned_images;
pub(crate) use room::ReplacementOrder;

use crate::finding::{Code, Finding, Severity};
use crate::history::{FailedBuilds, in_force, unread};
use crate::image::failure;
use crate::image::registry::{Fact, FactQuery, FactSource, Facts, base_verdict, is_answered};
use crate::pinning::ImageOrigin;
use crate::pins::{MANIFEST, PinDoc, PinScope};
use crate::planner::{Draft, Inputs};
use crate::reference::ImageRef;
use crate::swarm::{ChangeId, GroupKey, Service, is_postgres};
use crate::world::World;

/// What a check found, and what it has to know to be complete.
#[derive(Default)]
pub(super) struct Checked {
    pub findings: Vec<Finding>,
    pub wants: Vec<FactQuery>,
    /// The changes that it warns of. The executor asks only about others.
    pub concurrent: Vec<ChangeId>,
}

pub(super) const CHECKS: [fn(&Inputs<'_>, &Draft<'_>) -> Checked; 13] = [
    decisions::check,
    docker_traps::check,
    file_images::check,
    lost_images::check,
    nodes::check,
    other_changes::check,
    other_stacks::check,
    other_updaters::check,
    ports::check,
    rejecting_nodes::check,
    stakes::check,
    step_checks::check,
    stored_login::check,
];

/// The number of newest changes whose records are read to judge an image.
const CHANGES: usize = 20;

/// A finding about a pin document, with its position in the text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpannedFinding {
    /// The pin that the finding concerns; `None` for a mistake in the text and for a cleared pin.
    pub key: Option<PinScope>,
    /// The byte range of the document that the finding concerns.
    pub at: Range<usize>,
    pub finding: Finding,
}

/// Checks a pin document and returns its findings, ordered by position in the text, then by severity.
pub fn document(group: &GroupKey, doc: &PinDoc, world: &World, facts: &Facts) -> Vec<SpannedFinding> {
    edit(group, &in_force(group, world), doc, world, facts)
}

/// Does the same for a document that replaces the pins of `before`.
pub(super) fn edit(
    group: &GroupKey,
    before: &PinDoc,
    doc: &PinDoc,
    world: &World,
    facts: &Facts,
) -> Vec<SpannedFinding> {
    let mut found = pin_text::check(group, doc, before, world);
    for pinned in pinned_images(group, doc, before, world, facts) {
        for finding in pinned.findings(group, doc, world, facts) {
            let mut at = pinned.place(doc);
            if let Some((mistake, _)) = pinned.mistake {
                // A malformed reference is marked from the byte of its mistake; the 1 skips the opening quote.
                at.start = (at.start + 1 + mistake).min(at.end);
            }
            found.push(SpannedFinding { key: pinned.key.clone(), at, finding });
        }
    }
    found.sort_by_key(|placed| (placed.at.start, placed.finding.severity));
    found
}

/// Returns the findings about one image for the services that would run it.
pub(crate) fn about_image(case: &ImageCheckInput<'_>) -> Vec<Finding> {
    [beside_signature(case), signatures::check(case)].concat()
}

pub(crate) fn beside_signature(case: &ImageCheckInput<'_>) -> Vec<Finding> {
    // A rollback restores exactly the reference that ran, also one without a tag.
    if case.by != ImageCheckReason::Back
        && let Some(finding) = tags::no_tag(case)
    {
        return vec![finding];
    }
    let mut found = registry::check(case);
    found.extend(tags::check(case));
    found.extend(versions::check(case));
    if case.by != ImageCheckReason::Back {
        found.extend(image_content::check(case));
        found.extend(failed_before(case));
        found.extend(failures::fails_elsewhere(case));
    }
    drop_downgrades_to_missing_image(&mut found);
    found
}

/// Drops the downgrade warning for services that cannot get the image at all, because it does not exist.
fn drop_downgrades_to_missing_image(findings: &mut Vec<Finding>) {
    let missing = findings.iter().filter(|finding| finding.is(Code::NotFound) && finding.severity == Severity::Error);
    let blocked: BTreeSet<String> = missing.flat_map(|finding| finding.services.clone()).collect();
    findings.retain(|finding| {
        let is_warning = finding.is(Code::Downgrade) && finding.severity == Severity::Warning;
        !(is_warning && finding.services.iter().all(|name| blocked.contains(name)))
    });
}

/// Returns whether a failed look-up of an image is an error, which blocks its step. `ran`: the image ran in
/// the service before.
pub fn blocks(image: &ImageRef, fact: &Fact<crate::image::registry::ResolvedImage>, ran: bool) -> bool {
    fact.failed().is_some_and(|why| failure(image, why, ran).severity == Severity::Error)
}

/// Returns the queries that must be answered to check a document, without those already answered.
///
/// More queries can follow an answer: the description of an image, for example, is queried by its digest.
pub fn queries(group: &GroupKey, doc: &PinDoc, world: &World, facts: &Facts) -> BTreeSet<FactQuery> {
    edit_queries(group, &in_force(group, world), doc, world, facts)
}

pub(super) fn edit_queries(
    group: &GroupKey,
    before: &PinDoc,
    doc: &PinDoc,
    world: &World,
    facts: &Facts,
) -> BTreeSet<FactQuery> {
    let mut wants = BTreeSet::new();
    let images = pinned_images(group, doc, before, world, facts);
    let has_versions =
        images.iter().any(|pinned| pinned.effective.asking || pinned.services.iter().copied().any(is_postgres));
    if has_versions || doc.pins.values().any(|text| text == MANIFEST) {
        wants.insert(FactQuery::Versions);
    }
    for pinned in images.iter().filter(|pinned| pinned.effective.origin != ImageOrigin::Runs) {
        if let Some(image) = &pinned.image {
            let by = ImageCheckReason::Pin(doc);
            let case = ImageCheckInput { group, services: pinned.services.clone(), world, facts, image, by };
            for service in &pinned.services {
                wants.extend(local_images::queries(&case, service));
                wants.extend(versions::queries(&case, service));
                wants.extend(data_step::queries_beyond_tags(&case, service));
            }
            wants.extend(FailedBuilds::queries(world, image));
            let named: BTreeSet<_> = pinned.services.iter().map(|service| doc.rules_for(group, service).base).collect();
            for named in named {
                wants.extend(image_wants(image, named.as_deref(), facts));
            }
        }
    }
    wants.retain(|want| !is_answered(want, facts));
    if !images.is_empty() {
        // Records show which images ran or failed here before.
        let history = world.history(group);
        wants.extend(unread(history, history.newest_first().take(CHANGES)));
    }
    wants
}

/// Returns the images that a document sets, as texts, each with the services that would run it. Malformed
/// references are left out, and so are services that keep what they run.
pub fn images<'a>(
    group: &GroupKey,
    doc: &PinDoc,
    world: &'a World,
    facts: &Facts,
) -> BTreeMap<String, Vec<&'a Service>> {
    let mut found: BTreeMap<String, Vec<&Service>> = BTreeMap::new();
    let images = pinned_images(group, doc, &in_force(group, world), world, facts);
    for pinned in images.into_iter().filter(|pinned| pinned.effective.origin != ImageOrigin::Runs) {
        if let Some(image) = pinned.image {
            found.entry(image.text).or_default().extend(pinned.services);
        }
    }
    found
}

/// Returns the queries that must be answered to check an image. `base` is the base image from the pins,
/// used if the image names none.
fn image_wants(image: &ImageRef, base: Option<&str>, facts: &Facts) -> BTreeSet<FactQuery> {
    let mut wants = BTreeSet::new();
    if image.tag.is_none() && image.digest.is_none() && !image.is_id() {
        return wants;
    }
    wants.insert(FactQuery::Image(image.text.clone()));
    wants.extend(facts.signature_query(image).map(FactQuery::Signature));
    if image.tag.is_some() && image.digest.is_some() {
        wants.insert(FactQuery::Image(image.without_digest().to_owned()));
    }
    if image.digest.is_none() && facts.is_gone(&image.text) {
        wants.insert(FactQuery::Tags(image.repository().to_owned()));
    }
    // If only the engine could reach the registry, further queries by pinnace would fail too.
    if let Fact::Known { value, via: FactSource::Registry, .. } = facts.image(&image.text) {
        let whole = image.by_digest(&value.digest);
        if let Some(about) = facts.image_info(&whole).known() {
            wants.extend(base_verdict(about, base.or_else(|| facts.base_of(image)), facts).1);
        }
        wants.insert(FactQuery::ImageInfo(whole));
    }
    wants
}

/// Returns the names by which a group's services can be pinned, sorted.
pub fn members(group: &GroupKey, world: &World) -> Vec<String> {
    let names: BTreeSet<String> = world.members(group).map(crate::swarm::member_of).collect();
    names.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_image_is_not_also_a_downgrade() {
        let finding = |severity, code, name: &str| Finding::new(severity, code, name, "").on([name.to_owned()]);
        let missing = finding(Severity::Error, Code::NotFound, "api");
        let [blocked, other] = ["api", "web"].map(|name| finding(Severity::Warning, Code::Downgrade, name));
        let mut findings = vec![missing.clone(), blocked, other.clone()];
        drop_downgrades_to_missing_image(&mut findings);
        assert_eq!(findings, [missing, other]);
    }
}
