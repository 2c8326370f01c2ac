//! `pinnace report`: prints a Markdown report on the state of the swarm and its recent events.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use pinnace_core::diagnosis::cause::witness;
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::plan::Scope;
use pinnace_core::report::handover::{
    Handover, ReportPeriod, charted_stacks, deploy_queries, last_crash, restarted, services,
    services_needing_attention, services_with_concerns,
};
use pinnace_core::swarm::databases::Effort;
use pinnace_core::swarm::logs::parse_since;
use pinnace_core::swarm::{GroupKey, Service, Task};
use pinnace_core::world::{World, selector};

use super::history::read_entries;
use crate::cli::args::ReportArgs;
use crate::cli::connect::session::{CliContext, Session, offset};
use crate::cli::live::{databases, measure, status};
use crate::cli::{Exit, Failure, usage};
use pinnace_core::report::chart;

/// The maximum number of services whose logs are read. `LINES` limits the lines per service.
const SERVICES: usize = 10;
const LINES: usize = 10;
/// The maximum number of restarted services whose task history is searched for a crash.
const RESTARTED: usize = 50;

/// Prints the report. Problems in the report do not affect the exit code.
pub async fn run(cli: &CliContext, args: &ReportArgs) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let clock = session.cluster.docker.clock();
    let since = args.since.as_deref().map(|text| parse_since(text, clock.now(), offset())).transpose();
    let since = since.map_err(|message| usage(message, "`--since 2h` covers the last two hours"))?;
    let mut world = session.world().await?.with_stuck_time(session.config.settings.stuck());
    session.need_journal(&mut world).await?;
    let only =
        args.group.as_deref().map(|name| selector::subject(&world, name).or_else(selector::or_nodes)).transpose()?;
    let (group, only) = (only.as_ref().map(|(group, _)| group), only.as_ref().map(|(group, scope)| (group, scope)));
    let is_meant = |other: &_| group.is_none_or(|group| group == other);
    databases::read(&session, &mut world, |query| is_meant(&query.group), Effort::Watch).await?;
    read_entries(&session, &mut world, only).await?;
    let (facts, _) = status::read(&session, &mut world, only, status::View::Services).await;
    let ids: Vec<_> = services(&world, only).map(|service| service.id.clone()).collect();
    let query = measure::query_for_limits(&session, &world, &ids);
    measure::by_engines(&session, &mut world, &query).await;
    let (period, now) = (ReportPeriod::until(clock.now(), since, offset()), clock.now());
    let wants = |world: &World, _: &Facts| {
        let charts = charted_stacks(world, only).into_iter().flat_map(|stack| chart::queries(world, &stack, now));
        charts.chain(deploy_queries(world, only, period)).collect()
    };
    session.cluster.learn(&mut world, &mut Facts::default(), wants).await?;
    let invocation = if session.out.is_json { &session.out.invocation.for_json() } else { &*session.out.invocation };
    let mut report = Handover::new(&session.name, &world, &facts, only, period, args.logs, invocation);
    if args.logs {
        report.logs = logs(&session, &mut world, only, period).await?;
    }
    if session.out.is_json {
        session.out.json(&report);
    } else {
        for line in report.markdown(offset()).trim_end().lines() {
            session.out.line(line);
        }
    }
    Ok(Exit::Done)
}

/// Returns log excerpts by service name: first for the services that are failing now, then for the last crash of each
/// service that has recovered. A service beyond the limits gets a note instead.
async fn logs(
    session: &Session,
    world: &mut World,
    only: Option<(&GroupKey, &Scope)>,
    period: ReportPeriod,
) -> Result<BTreeMap<String, Vec<String>>, Failure> {
    let unread =
        restarted(world, only, period).into_iter().take(RESTARTED).filter(|service| !world.knows_history(&service.id));
    let wants: Vec<_> = unread.map(|service| FactQuery::Tasks(service.id.clone())).collect();
    session.cluster.read(world, wants).await?;
    let world = &*world;

    let mut failing = services_needing_attention(world, only);
    let mut left_out = failing.split_off(failing.len().min(SERVICES));
    let failing =
        failing.into_iter().map(async |service| (service.name.clone(), last_of(session, world, service).await));
    let mut logs = BTreeMap::from_iter(join_all(failing).await);
    for service in services_with_concerns(world, only) {
        if let Some(error) = world.recurring_error(&service.id) {
            logs.insert(service.name.clone(), error.words.excerpt.clone());
        }
    }

    let crashes = restarted(world, only, period).into_iter().filter_map(|service| last_crash(world, service, period));
    let mut crashes: Vec<&Task> = crashes.collect();
    let unread = crashes.split_off(crashes.len().min(SERVICES.saturating_sub(logs.len())));
    left_out.extend(unread.into_iter().filter_map(|task| world.services.get(&task.service)));
    let unsearched = restarted(world, only, period).into_iter().filter(|service| !world.knows_history(&service.id));
    left_out.extend(unsearched);
    for (task, lines) in crashes.iter().zip(join_all(crashes.iter().map(|task| lines_of(session, task))).await) {
        let log = logs.entry(world.service_name(task).to_owned()).or_default();
        log.push(format!("(from the task that crashed at {})", period.clock(task.since.unwrap_or_default())));
        log.extend(lines);
    }
    for service in left_out {
        let note = format!("(left out, because a report reads {SERVICES} logs; name the service to get its log)");
        logs.entry(service.name.clone()).or_insert_with(|| vec![note]);
    }
    Ok(logs)
}

/// Reads the last log lines of the task that best explains a service's failure, or else of the newest task that
/// started.
async fn last_of(session: &Session, world: &World, service: &Service) -> Vec<String> {
    let started = world.tasks(&service.id).iter().filter(|task| task.container.is_some());
    let witness = witness(world, service).filter(|task| task.container.is_some());
    let Some(task) = witness.or_else(|| started.max_by_key(|task| task.created)) else {
        return vec!["(no task has started)".to_owned()];
    };
    lines_of(session, task).await
}

async fn lines_of(session: &Session, task: &Task) -> Vec<String> {
    let found = session.cluster.postmortem(&task.id).await;
    let lines: Vec<String> = found.output.into_iter().rev().take(LINES).rev().map(|line| line.text).collect();
    match found.last_words {
        Ok(None) => vec!["(the task logged nothing)".to_owned()],
        // A stack trace may have pushed the error out of the last lines.
        Ok(Some(words)) if !lines.iter().any(|line| line.contains(&words.excerpt[words.main])) => words.excerpt,
        Ok(Some(_)) => lines,
        Err(why) => vec![pinnace_core::text::sanitize::clean(&format!("(cannot read the task's log: {why})"))],
    }
}
