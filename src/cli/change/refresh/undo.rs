//! `pinnace refresh --undo`: rolls back the updates of the last refresh, with one change for each group.

use pinnace_core::admission::{Freshness, Request};
use pinnace_core::change::OperatorCommand;
use pinnace_core::history::RolledBack;
use pinnace_core::planner::PlanDraft;
use pinnace_core::refresh::{RefreshUndo, last_refresh};
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::world::World;

use super::run::RefreshRun;
use super::{Output, RefreshOptions, chosen_services, text};
use crate::cli::change::planning;
use crate::cli::connect::cluster_guard::admit_change;
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};

pub async fn run(cli: &CliContext, asked: &RefreshOptions) -> Result<Exit, Failure> {
    let session = &Session::open(cli)?;
    let mut world = session.world().await?;
    session.need_journal(&mut world).await?;
    let services = chosen_services(&world, asked)?;
    let mut run = RefreshRun::new(session, asked, planning::options(&world, &GroupKey::nodes(), &asked.ways)?);
    read_records(session, &mut world).await?;

    let is_chosen = |service: &Service| services.contains(&service.id);
    // Ignore `--skip` when looking for the last refresh. Otherwise, skipping its services would select an earlier
    // refresh.
    let targets = chosen_services(&world, &RefreshOptions { skip: Vec::new(), ..asked.clone() })?;
    let began = last_refresh(&world, |service| targets.contains(&service.id));
    let unfinished = began.map_or_default(|began| RefreshUndo::unfinished_groups(&world, began, is_chosen));
    if !unfinished.is_empty() {
        Box::pin(run.end_interrupted(&mut world, &unfinished, OperatorCommand::RollBack)).await?;
        read_records(session, &mut world).await?;
    }
    let undo = began.map(|began| RefreshUndo::of(&world, began, is_chosen));
    let (goals, remarks) = undo.map_or_default(|undo| (undo.goals, undo.remarks));
    let drafts = session.cluster.drafts(&goals, &run.options, &mut world, &mut run.facts).await?;
    if asked.output == Output::Text && !(run.has_begun() && drafts.is_empty() && remarks.is_empty()) {
        text::print_undo(session, asked, began, &drafts, &remarks);
    }
    run.add(goals.into_iter().zip(drafts.iter().map(|draft| draft.plan.clone())).collect());

    let refusal = if asked.dry_run { None } else { Box::pin(apply(session, asked, &drafts, &mut run)).await.err() };
    if asked.output == Output::Json {
        run.print_json(&remarks);
    } else if run.has_begun() {
        run.print_end(&remarks);
    }
    match refusal {
        Some(refusal) if refusal.hint.is_empty() => Err(refusal.with_hint("`--skip SERVICE` undoes the other updates")),
        Some(refusal) => Err(refusal),
        None if asked.dry_run => Ok(Exit::Done),
        None => Ok(run.queue.verdict().into()),
    }
}

async fn read_records(session: &Session, world: &mut World) -> Result<(), Failure> {
    let records: Vec<_> = world.groups().flat_map(|(group, _)| RolledBack::queries(world, group)).collect();
    Ok(session.cluster.read(world, records).await?)
}

/// Applies the rollbacks. All of them are checked first, for example for unacknowledged warnings, and none starts if
/// any is refused.
async fn apply(
    session: &Session,
    asked: &RefreshOptions,
    drafts: &[PlanDraft],
    run: &mut RefreshRun<'_>,
) -> Result<(), Failure> {
    for draft in drafts {
        admit_change(session, Request::Apply { draft, freshness: &Freshness::UpToDate }, &asked.how).await?;
    }
    Box::pin(run.apply_all()).await
}
