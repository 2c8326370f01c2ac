//! `pinnace refresh`: finds the image updates for a swarm, and applies each update as a separate change.
//!
//! Start at [`run()`]. `run.rs` applies the queue of updates, `text.rs` prints the plan and the results, `mentioned.rs`
//! remembers what `--quiet` has already reported, and `undo.rs` implements `--undo`.

mod mentioned;
mod run;
mod text;
pub mod undo;

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use pinnace_core::change::OperatorCommand;
use pinnace_core::diagnosis::service_report::survey_queries;
use pinnace_core::history::RolledBack;
use pinnace_core::image::registry::Facts;
use pinnace_core::image::registry::tags::DateReach;
use pinnace_core::plan::{Goal, Plan, PlanOptions, StepAction};
use pinnace_core::refresh::{self, Refresh, Remark, RemarkKind};
use pinnace_core::report::updates::{Level, UpdateFinder};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::service_filter::ServiceFilter;
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::time::Time;
use pinnace_core::world::{World, selector};

use self::run::RefreshRun;
use super::planning;
use crate::cli::args::{CareArgs, PlanArgs, RefreshArgs, SharedApplyArgs};
use crate::cli::connect::cluster_guard::consent;
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};
use crate::out::Printer;

/// The options of a refresh, from `pinnace refresh` or from `apply --on-failure alone`.
#[derive(Clone)]
pub struct RefreshOptions {
    pub targets: Vec<String>,
    pub skip: Vec<String>,
    pub filters: Vec<ServiceFilter>,
    pub level: Level,
    pub ways: PlanArgs,
    pub how: SharedApplyArgs,
    pub dry_run: bool,
    pub output: Output,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Output {
    Text,
    /// Prints a single report at the end, and only if there is something new to report.
    Quiet,
    Json,
}

impl Output {
    pub fn of(out: &Printer, quiet: bool) -> Self {
        match (out.is_json, quiet) {
            (true, _) => Self::Json,
            (false, true) => Self::Quiet,
            (false, false) => Self::Text,
        }
    }
}

impl RefreshOptions {
    pub fn of(args: RefreshArgs, out: &Printer) -> Self {
        let RefreshArgs { targets, skip, send_credentials, pull_first, ack, settle, stuck, reason, .. } = args;
        let care = CareArgs { pull_first, ..CareArgs::default() };
        Self {
            targets,
            skip,
            filters: args.filter,
            level: args.level.into(),
            ways: PlanArgs { send_credentials, care, ..PlanArgs::default() },
            how: SharedApplyArgs { ack, settle, stuck, reason, ..SharedApplyArgs::default() },
            dry_run: args.dry_run,
            output: Output::of(out, args.quiet),
        }
    }
}

/// The updates that `pinnace refresh` will apply, and remarks on the services that it skips.
struct RefreshPlan {
    updates: Vec<(Goal, Plan)>,
    remarks: Vec<Remark>,
    /// The number of services that were checked. Of these, `larger` have an update that is bigger than the chosen level
    /// allows.
    services: usize,
    larger: usize,
}

/// Runs `pinnace refresh`. Exits with 1 if an update was rolled back or did not start, or a registry failed. Exits with
/// 5 if a change is left unfinished.
pub async fn run(cli: &CliContext, asked: &RefreshOptions) -> Result<Exit, Failure> {
    let session = &Session::open(cli)?;
    let mut world = session.world().await?;
    session.need_journal(&mut world).await?;
    let services = chosen_services(&world, asked)?;
    if services.is_empty() && !asked.filters.is_empty() {
        session.out.warn("no service matches `--filter`", "`--filter` matches the labels under `deploy.labels`");
    }
    let groups: BTreeSet<GroupKey> = listed(&world, &services).into_iter().map(GroupKey::of).collect();
    let options = planning::options(&world, groups.first().unwrap_or(&GroupKey::nodes()), &asked.ways)?;

    let mut run = RefreshRun::new(session, asked, options);
    let began = refresh::next_began(&world, session.cluster.docker.clock().now());
    Box::pin(run.end_interrupted(&mut world, &groups, OperatorCommand::Continue)).await?;
    let records: Vec<_> = groups.iter().flat_map(|group| RolledBack::queries(&world, group)).collect();
    session.cluster.read(&mut world, records).await?;
    let plan = Box::pin(plan(session, asked, &services, began, &run.options, &mut world, &mut run.facts)).await?;
    if asked.output == Output::Text {
        text::print_plan(session, asked, &plan);
    }

    run.add(plan.updates);
    let refusal = if asked.dry_run { None } else { Box::pin(run.apply_all()).await.err() };
    match asked.output {
        Output::Json => run.print_json(&plan.remarks),
        Output::Quiet => {
            let names = listed(&world, &services).into_iter().map(|service| service.name.as_str()).collect();
            run.print_report(&mentioned::news(session, &world.engine.swarm, &names, &plan.remarks));
        }
        Output::Text if !asked.dry_run && (refusal.is_none() || run.has_begun()) => run.print_end(&plan.remarks),
        Output::Text => {}
    }
    if let Some(refusal) = refusal {
        return Err(refusal);
    }
    let exit = if asked.dry_run { Exit::Done } else { run.queue.verdict().into() };
    // In a scheduled run, an unreachable registry must not look like a registry without updates.
    let is_blind = plan.remarks.iter().any(|remark| remark.kind == RemarkKind::Failed);
    Ok(if exit == Exit::Done && is_blind { Exit::Trouble } else { exit })
}

/// Returns the services that match the targets and `--filter`, except those named by `--skip`.
fn chosen_services(world: &World, asked: &RefreshOptions) -> Result<BTreeSet<ServiceId>, Failure> {
    let of_target = |name: &str| -> Result<Vec<ServiceId>, Failure> {
        let (group, scope) = selector::target(world, name)?;
        Ok(world.members(&group).filter(|service| scope.holds(service)).map(|service| service.id.clone()).collect())
    };
    let mut chosen: BTreeSet<ServiceId> = world.services.keys().filter(|_| asked.targets.is_empty()).cloned().collect();
    for target in &asked.targets {
        chosen.extend(of_target(target)?);
    }
    chosen.retain(|id| world.services.get(id).is_some_and(|service| ServiceFilter::select(&asked.filters, service)));
    for name in &asked.skip {
        // With a single target, `--skip` also accepts the short name of a service.
        let in_target = || {
            let [target] = &asked.targets[..] else { return None };
            planning::services_named(world, &selector::target(world, target).ok()?.0, std::slice::from_ref(name)).ok()
        };
        let skipped = in_target().map_or_else(|| of_target(name), Ok)?;
        chosen.retain(|id| !skipped.contains(id));
    }
    Ok(chosen)
}

fn listed<'a>(world: &'a World, chosen: &BTreeSet<ServiceId>) -> Vec<&'a Service> {
    world.groups().flat_map(|(group, _)| world.members(group)).filter(|service| chosen.contains(&service.id)).collect()
}

async fn plan(
    session: &Session,
    asked: &RefreshOptions,
    services: &BTreeSet<ServiceId>,
    began: Time,
    options: &PlanOptions,
    world: &mut World,
    facts: &mut Facts,
) -> Result<RefreshPlan, Failure> {
    // Tasks alone do not show whether an earlier update has left a service with errors.
    let mut refreshed = listed(world, services);
    refreshed.retain(|service| refresh::refreshed_by(world, service).is_some());
    let refreshed: Vec<ServiceId> = refreshed.into_iter().map(|service| service.id.clone()).collect();
    let _ = session.cluster.learn(world, facts, |world, facts| survey_queries(world, facts, &refreshed)).await;

    let survey = Mutex::new(UpdateFinder::reaching(DateReach::None));
    let choose = |world: &World, facts: &Facts| {
        let survey = &mut survey.lock().unwrap_or_else(PoisonError::into_inner);
        Refresh::choose(&listed(world, services), asked.level, survey, world, facts)
    };
    let wants = |world: &World, facts: &Facts| {
        let Refresh { mut wants, mut base_queries, .. } = choose(world, facts);
        wants.append(&mut base_queries);
        wants
    };
    session.cluster.learn(world, facts, wants).await?;
    let Refresh { rows, chosen, mut remarks, .. } = choose(world, facts);

    let goals = refresh::goals(world, &chosen, began);
    let drafts = session.cluster.drafts(&goals, options, world, facts).await?;
    let mut updates = Vec::new();
    for (goal, draft) in goals.into_iter().zip(drafts) {
        if draft.plan.steps.iter().all(|step| step.action == StepAction::None) {
            continue;
        }
        match refresh::objection(&draft, &consent(&asked.how)) {
            Some(remark) => remarks.push(remark),
            None => updates.push((goal, draft.plan)),
        }
    }
    let larger = rows.iter().filter(|row| row.offers.iter().any(|offer| offer.level > asked.level)).count();
    Ok(RefreshPlan { updates, remarks: Remark::gathered(remarks), services: rows.len(), larger })
}
