//! The rollback candidates of a service, as `pinnace history SERVICE` lists them.

use pinnace_core::history::{
    ImageRunOutcome, ListedRevision, Pullable, RollbackCandidate, earlier, queries, revision_list, wants_of,
};
use pinnace_core::image::registry::{FEW_PULLS, Facts};
use pinnace_core::plan::SpecImage;
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::{Time, age};
use pinnace_core::wire::v1::{HistoryCandidate, HistoryRevision};
use pinnace_core::world::World;

use crate::cli::Failure;
use crate::cli::connect::session::Session;
use crate::out::{self, Out};

/// The number of newest candidates that are looked up at their registry.
const LOOKED_UP: usize = 20;

/// The rollback candidates of a service: what ran, what else it had, then immutable tags.
#[derive(Default)]
pub struct Candidates {
    /// One for each image.
    images: Vec<RollbackCandidate>,
    /// One for each revision, and for each image without one.
    rows: Vec<RollbackCandidate>,
    facts: Facts,
}

impl Candidates {
    /// Reads them, and looks the first `LOOKED_UP` images up at their registry. Empty for an unknown service.
    pub async fn read(session: &Session, world: &mut World, group: &GroupKey, name: &str) -> Result<Self, Failure> {
        let Some(service) = world.members(group).find(|service| service.name == name).cloned() else {
            return Ok(Self::default());
        };
        let mut facts = session.facts();
        let unread = queries(world, group, &service, &facts);
        session.cluster.learn(&unread, world, &mut facts).await?;
        let now = session.cluster.docker.clock().now();
        let list = |world: &World, facts: &Facts| earlier(world, group, &service, facts, now);
        // The first answers say whether the registry counts pulls.
        for most in [FEW_PULLS, LOOKED_UP] {
            let asked = |facts: &Facts| {
                let rows = list(world, facts).into_iter().take(most).enumerate();
                let rows = rows.filter(|(at, one)| *at < FEW_PULLS || !facts.counts_pulls(&one.places.image));
                rows.flat_map(|(_, one)| wants_of(&one, facts)).collect()
            };
            session.cluster.learn_all(&mut facts, asked).await;
        }
        Ok(Self { images: list(world, &facts), rows: revision_list(world, group, &service, &facts, now), facts })
    }

    pub fn images(&self) -> Vec<HistoryCandidate> {
        self.images.iter().map(|one| image(one, &self.facts)).collect()
    }

    pub fn revisions(&self) -> Vec<HistoryRevision> {
        let revision = |row: &RollbackCandidate| {
            let ListedRevision { id, difference, has_other_parts } = row.copy.revision()?.clone();
            Some(HistoryRevision {
                id,
                image: SpecImage::new(&row.places.image),
                is_now: row.is_now,
                last: row.last,
                result: row.fared.label().to_owned(),
                difference: Some(difference).filter(|words| !words.is_empty()),
                has_other_parts,
            })
        };
        self.rows.iter().filter_map(revision).collect()
    }

    /// Prints them as a table.
    pub fn print(&self, out: &Out, service: &str, now: Time) {
        if self.rows.is_empty() {
            return;
        }
        out.line(&format!(
            "rollback candidates of {}; what ran comes first (`pinnace rollback {0} --to REVISION|IMAGE`):",
            clean(service)
        ));
        let heading = ["  IMAGE", "REVISION", "LAST", "IN SERVICE", "REGISTRY", "RAN ON", "ORIGIN", "DIFFERENCE"];
        let mut rows = vec![heading.map(str::to_owned).to_vec()];
        rows.extend(self.rows.iter().map(|row| {
            let one = image(row, &self.facts);
            let last = one.last.map(|at| age(now.since(at))).unwrap_or_default();
            let ran = row.fared.span().map(|span| format!(" {}+", age(span)));
            let tag_only = if one.image.digest.is_none() { " (tag only)" } else { "" };
            vec![
                format!("  {}{tag_only}", out::short(&one.image.image)),
                row.copy.revision().map(|revision| revision.id.clone()).unwrap_or_default(),
                if one.is_now { "now".to_owned() } else { last },
                if row.is_rolled_back || row.fared == ImageRunOutcome::Never {
                    row.describe_outcome()
                } else {
                    format!("{}{}", one.result.replace('-', " "), ran.unwrap_or_default())
                },
                one.available.clone(),
                one.nodes.join(","),
                one.change.as_deref().unwrap_or(&one.source).to_owned(),
                row.copy.describe().to_owned(),
            ]
        }));
        out.table(&rows);
    }
}

fn image(one: &RollbackCandidate, facts: &Facts) -> HistoryCandidate {
    let pullable = Pullable::of(facts, &one.places.image);
    HistoryCandidate {
        image: SpecImage::new(&one.places.image),
        is_now: one.is_now,
        last: one.last,
        result: one.fared.label().to_owned(),
        ran_seconds: one.fared.span().map(|span| span.as_secs()),
        available: if pullable == Pullable::Pending { "unknown".to_owned() } else { pullable.label().to_owned() },
        nodes: one.nodes.clone(),
        source: one.source.label().to_owned(),
        change: one.source.change().cloned(),
    }
}
