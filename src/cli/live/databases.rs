//! Reads the state of databases from Patroni or from pgEdge's control plane, for the commands that show databases.

use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::swarm::databases::patroni::SurveySource;
use pinnace_core::swarm::databases::{DatabaseQuery, DatabaseReport, Effort};
use pinnace_core::text::command::Command;
use pinnace_core::text::grouped_as_met;
use pinnace_core::world::World;

use crate::cli::Failure;
use crate::cli::connect::session::Session;

/// Queries the databases that `is_chosen` selects, and stores their reports in `world`. Prints a remark for each
/// database that does not answer.
pub async fn read(
    session: &Session,
    world: &mut World,
    is_chosen: impl Fn(&DatabaseQuery) -> bool,
    effort: Effort,
) -> Result<(), Failure> {
    let (mut facts, mut queries) = (session.facts(), Vec::new());
    // Repeat until no query is open: if a control plane does not answer, the next round asks Patroni instead.
    let wants = |world: &World, facts: &Facts| {
        let mut open = world.database_queries(effort, facts);
        open.retain(|query| is_chosen(query) && !queries.contains(query));
        queries.extend(open.iter().cloned());
        open.into_iter().map(FactQuery::Database).collect()
    };
    session.cluster.learn(world, &mut facts, wants).await?;
    let mut gaps = Vec::new();
    for query in &queries {
        let why = match world.database_report(query) {
            Some(DatabaseReport::Silent(why) | DatabaseReport::Managed(Err(why))) => why.clone(),
            Some(DatabaseReport::Patroni(survey))
                if survey.source == SurveySource::Log && !survey.clusters.is_empty() =>
            {
                let instead = match effort {
                    _ if session.cluster.docker.is_read_only() => {
                        "read-only mode does not allow `docker exec` or a helper service"
                    }
                    Effort::Ask => "no member is running",
                    _ => &format!("run {} to query Patroni", Command::AskPatroni),
                };
                let why = survey
                    .silence
                    .as_ref()
                    .map_or(instead.to_owned(), |why| format!("Patroni cannot be reached: {why}"));
                format!("replication state unknown: {why}")
            }
            _ => continue,
        };
        gaps.push((why, query.group.to_string()));
    }
    for (why, groups) in grouped_as_met(gaps) {
        session.out.remark(&format!("{}: {why}", groups.join(", ")));
    }
    Ok(())
}
