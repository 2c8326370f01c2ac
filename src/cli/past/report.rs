//! `pinnace report`: a handover in Markdown.

use pinnace_core::diagnosis::cause::witness;
use pinnace_core::report::handover::{Handover, Period, troubled};
use pinnace_core::swarm::logs::parse_since;
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::world::{World, selector};

use super::history::read_timeline;
use crate::cli::args::ReportArgs;
use crate::cli::connect::session::{CliContext, Session, offset};
use crate::cli::live::{databases, diagnoses, node_conditions, returned};
use crate::cli::{Exit, Failure, usage};

/// The most services whose logs are read, and the lines of each.
const SERVICES: usize = 10;
const LINES: usize = 10;

/// Prints the handover; the exit code is 0 whatever it says.
pub async fn run(cli: &CliContext, args: &ReportArgs) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let clock = session.cluster.docker.clock();
    let since = args.since.as_deref().map(|text| parse_since(text, clock.now(), offset())).transpose();
    let since = since.map_err(|message| usage(message, "`--since 2h` covers the last two hours"))?;
    let mut world = session.world().await?.with_stuck_time(session.config.settings.stuck());
    session.cluster.check_owners(&mut world).await;
    session.need_journal(&mut world).await?;
    let only = args.group.as_deref().map(|name| selector::subject(&world, name)).transpose()?;
    let (group, only) = (only.as_ref().map(|(group, _)| group), only.as_ref().map(|(group, scope)| (group, scope)));
    let is_meant = |other: &_| group.is_none_or(|group| group == other);
    databases::read(&session, &mut world, is_meant, pinnace_core::swarm::databases::Effort::Watch).await?;
    read_timeline(&session, &mut world, only).await?;
    returned::read(&session, &mut world, group).await?;
    node_conditions::read(&session, &mut world).await;
    let facts = diagnoses::read(&session, &mut world, |service| is_meant(&GroupKey::of(service))).await;
    let ids: Vec<_> = troubled(&world, only).iter().map(|service| service.id.clone()).collect();
    session.cluster.learn_circumstances(&ids, &mut world).await;
    let mut report = Handover::new(&session.name, &world, &facts, only, Period::until(clock.now(), since, offset()));
    if args.logs {
        let read = async |service: &Service| (service.name.clone(), last_of(&session, &world, service).await);
        report
            .logs
            .extend(futures_util::future::join_all(troubled(&world, only).into_iter().take(SERVICES).map(read)).await);
    }
    if args.json {
        session.out.json(&report);
    } else {
        session.out.line(report.markdown(offset()).trim_end());
    }
    Ok(Exit::Done)
}

/// Reads the last lines of the task that has the last words, else of the newest one that started.
async fn last_of(session: &Session, world: &World, service: &Service) -> Vec<String> {
    let started = world.tasks(&service.id).iter().filter(|task| task.container.is_some());
    let witness = witness(world, service).filter(|task| task.container.is_some());
    let Some(task) = witness.or_else(|| started.max_by_key(|task| task.created)) else {
        return vec!["(no task has started)".to_owned()];
    };
    let found = session.cluster.postmortem(&task.id).await;
    let lines: Vec<String> = found.output.into_iter().rev().take(LINES).rev().map(|line| line.text).collect();
    match found.last_words {
        Ok(None) => vec!["(it wrote no log)".to_owned()],
        // A stack trace may have pushed the error out of the last lines.
        Ok(Some(words)) if !lines.iter().any(|line| line.contains(&words.excerpt[words.main])) => words.excerpt,
        Ok(Some(_)) => lines,
        Err(why) => vec![pinnace_core::text::sanitize::clean(&format!("(its log cannot be read: {why})"))],
    }
}
