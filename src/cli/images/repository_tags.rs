//! `pinnace inspect --tags`: the tags of a repository, in the order in which the console lists them to pick from.

use std::collections::BTreeSet;

use crate::cli::connect::session::Session;
use crate::cli::{Exit, Failure};
use pinnace_core::image::ImageRef;
use pinnace_core::registry::tags::{CandidateInput, TagCandidate, candidates};
use pinnace_core::registry::{Fact, FactQuery, Facts};
use pinnace_core::time::age;
use pinnace_engine::cluster::Cluster;

/// The number of tags whose digests and ages are looked up; the others are only named.
const LOOKED_UP: usize = 30;

/// Prints the tags of an image's repository, with their ages and digests.
pub async fn run(session: &Session, cluster: &Cluster, image: &ImageRef) -> Result<Exit, Failure> {
    let mut facts = Facts::default();
    cluster.learn_all(&mut facts, |facts| queries(image, facts)).await;
    if let Fact::Failed { why, .. } = facts.tags(image.repository()) {
        let message = format!("cannot list the tags: {}", why.sentence(&image.host, "such repository"));
        return Err(Failure { message, hint: why.hint(&image.host), exit: Exit::Trouble });
    }
    let now = session.cluster.docker.clock().now();
    let mut rows = vec![["TAG", "AGE", "DIGEST", "ALSO"].map(str::to_owned).to_vec()];
    rows.extend(listed(image, &facts).into_iter().map(|one| {
        let created = one.created.map(|at| age(now.since(at))).unwrap_or_default();
        let digest = one.digest.map(|digest| digest.short().to_owned()).unwrap_or_default();
        vec![one.tag, created, digest, one.also.join(", ")]
    }));
    session.out.table(&rows);
    if facts.tags(image.repository()).known().is_some_and(|tags| tags.cut) {
        session.out.note("the registry has more tags than these");
    }
    Ok(Exit::Done)
}

fn listed(image: &ImageRef, facts: &Facts) -> Vec<TagCandidate> {
    let known = facts.tags(image.repository()).known();
    candidates(&CandidateInput {
        repository: image.repository(),
        names: known.map(|tags| tags.names.as_slice()),
        is_cut: known.is_some_and(|tags| tags.cut),
        // The tags of its family come first.
        runs: std::slice::from_ref(image),
        ran: &[],
        failed: &[],
        proposals: &[],
        facts,
    })
}

/// Returns the queries whose answers are missing: the tags, then what the first of them name.
fn queries(image: &ImageRef, facts: &Facts) -> BTreeSet<FactQuery> {
    if !facts.tags(image.repository()).answered() {
        return BTreeSet::from([FactQuery::Tags(image.repository().to_owned())]);
    }
    let want = |one: TagCandidate| match one.by_digest() {
        None => Some(FactQuery::Image(one.text.clone())).filter(|_| !facts.image(&one.text).answered()),
        Some(text) => Some(FactQuery::ImageInfo(text.clone())).filter(|_| !facts.image_info(&text).answered()),
    };
    listed(image, facts).into_iter().take(LOOKED_UP).filter_map(want).collect()
}
