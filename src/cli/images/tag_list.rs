//! `pinnace inspect --tags`: lists the tags of a repository, in the same order as the console's tag picker.

use std::collections::BTreeSet;

use pinnace_core::image::registry::tags::{CandidateInput, CommitTags, DateReach, TagCandidate, candidates};
use pinnace_core::image::registry::{Build, FEW_PULLS, Fact, FactQuery, Facts};
use pinnace_core::reference::ImageRef;
use pinnace_core::time::age;
use pinnace_core::wire::v1::{TagEntry, TagsOutput};
use pinnace_pages::{Fit, Table};

use crate::cli::args::InspectArgs;
use crate::cli::connect::session::Session;
use crate::cli::{Exit, Failure, trouble};

/// The number of tags whose digest and age are looked up. The remaining tags are listed by name only.
const LOOKED_UP: usize = 30;

/// Prints the tags of an image's repository, with their ages and digests.
pub(super) async fn run(session: &Session, image: &ImageRef, asked: &InspectArgs) -> Result<Exit, Failure> {
    let (cluster, mut facts) = (&session.cluster, session.facts());
    let list = |facts: &Facts| {
        let is_open = !facts.tags(image.repository()).answered();
        is_open.then(|| FactQuery::Tags(image.repository().to_owned())).into_iter().collect()
    };
    cluster.look_up(&mut facts, list).await;
    if let Fact::Failed { why, .. } = facts.tags(image.repository()) {
        let message = format!("cannot list the tags: {}", why.sentence(&image.host, "such repository"));
        return Err(trouble(message, why.hint(&image.host)));
    }
    // Look up only a few tags first, to learn whether the registry limits pulls.
    let first: Vec<String> =
        tags_of(image, &facts).into_iter().take(FEW_PULLS).map(|candidate| candidate.tag).collect();
    cluster
        .look_up(&mut facts, |facts| {
            queries(image, tags_of(image, facts).into_iter().filter(|candidate| first.contains(&candidate.tag)), facts)
        })
        .await;
    let is_spared = facts.counts_pulls(&image.text) && !asked.details;
    if !is_spared {
        cluster
            .look_up(&mut facts, |facts| queries(image, tags_of(image, facts).into_iter().take(LOOKED_UP), facts))
            .await;
    }
    let commits =
        facts.tags(image.repository()).known().map_or_default(|tags| CommitTags::of(image, &tags.names, &facts));
    let reach = if asked.details { DateReach::All } else { DateReach::Usual };
    cluster.look_up(&mut facts, |facts| commits.queries(reach, facts)).await;
    let (all, now) = (tags_of(image, &facts), cluster.docker.clock().now());
    let is_cut = facts.tags(image.repository()).known().is_some_and(|tags| tags.cut);
    if session.out.is_json {
        let tags = all.iter().map(|entry| TagEntry {
            tag: &entry.tag,
            created: entry.created(),
            digest: entry.digest.as_ref(),
            also: &entry.also,
        });
        session.out.json(&TagsOutput { repository: image.repository(), tags: tags.collect(), is_complete: !is_cut });
    } else {
        let mut table =
            Table::new(0, &[("TAG", Fit::Name), ("AGE", Fit::Whole), ("DIGEST", Fit::Whole), ("ALSO", Fit::Wrap)]);
        for tag in &all {
            let created = tag.created().map_or_default(|at| age(now.since(at)));
            let digest = tag.digest.as_ref().map_or_default(|digest| digest.short().to_owned());
            table.row([tag.tag.clone(), created, digest, tag.also.join(", ")]);
        }
        session.out.print_table(table);
    }
    if let Some(coverage) = commits.coverage(&facts) {
        let more =
            if facts.has_free_lookups(&image.host) && !asked.details { "; `--details` reads all dates" } else { "" };
        session.out.remark(&format!(
            "the commit listed first is the {}, out of {} commits{more}",
            coverage.describe(),
            coverage.listed
        ));
    }
    let mut failures = all.iter().filter_map(|tag| facts.date(&tag.text).failed());
    if let Some(why) = failures.next().filter(|_| facts.retains_by_pulls(image)) {
        session.out.remark(&format!("some dates are missing: {}", why.text()));
    }
    if is_cut {
        session.out.remark("the repository has more tags than are listed here");
    }
    if !is_spared && all.iter().skip(LOOKED_UP).any(|tag| tag.digest.is_none()) {
        session.out.remark(&format!("the tags after the first {LOOKED_UP} may lack an age and a digest"));
    }
    if is_spared && all.len() > FEW_PULLS {
        session.out.remark(&format!(
            "{} limits pulls, so only {FEW_PULLS} tags were looked up; `--details` looks up {LOOKED_UP}",
            image.host
        ));
    }
    Ok(Exit::Done)
}

fn tags_of(image: &ImageRef, facts: &Facts) -> Vec<TagCandidate> {
    let known = facts.tags(image.repository()).known();
    candidates(&CandidateInput {
        repository: image.repository(),
        names: known.map(|tags| tags.names.as_slice()),
        is_cut: known.is_some_and(|tags| tags.cut),
        // Treat the image as running, so that the tags of the same family come first.
        runs: std::slice::from_ref(image),
        ran: &[],
        failed: &[],
        proposals: &[],
        facts,
    })
}

/// Returns the registry queries that are still needed to show the digest and the age of these tags.
fn queries(image: &ImageRef, tags: impl Iterator<Item = TagCandidate>, facts: &Facts) -> BTreeSet<FactQuery> {
    if facts.retains_by_pulls(image) {
        return tags.flat_map(|candidate| Build::queries([candidate.text.as_str()], facts)).collect();
    }
    tags.filter_map(|candidate| match candidate.by_digest() {
        None if !facts.image(&candidate.text).answered() => Some(FactQuery::Image(candidate.text)),
        Some(text) if !facts.image_info(&text).answered() => Some(FactQuery::ImageInfo(text)),
        _ => None,
    })
    .collect()
}
