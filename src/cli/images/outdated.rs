//! `pinnace outdated`: lists the services that have a newer build or version available.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use pinnace_core::history::RolledBack;
use pinnace_core::image::registry::Facts;
use pinnace_core::image::registry::tags::DateReach;
use pinnace_core::plan::Scope;
use pinnace_core::reference::short_named;
use pinnace_core::report::updates::{self, Level, Offer, Outdated, UpdateFinder};
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::text::command::{Command, Flag};
use pinnace_core::text::grouped_as_met;
use pinnace_core::time::{Time, age};
use pinnace_core::wire::v1::{OutdatedEntry, OutdatedOutput};
use pinnace_core::world::{World, selector};
use pinnace_pages::{Doc, Fit, ServiceTable, Text, Tone};

use crate::cli::args::SurveyArgs;
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};

/// Returns the services of the target `only`, or all services ordered by group.
pub(super) fn services<'a>(world: &'a World, only: Option<(&GroupKey, &Scope)>) -> Vec<&'a Service> {
    match only {
        Some((group, scope)) => world.members(group).filter(|service| scope.holds(service)).collect(),
        None => world.groups().flat_map(|(group, _)| world.members(group)).collect(),
    }
}

/// Finds the available updates for each service. Details are looked up only for the updates that `detailed` selects.
///
/// # Errors
/// If the cluster stops answering, or its journal cannot be read. Without the journal, an image that was rolled back
/// could be offered again.
pub async fn survey(
    session: &Session,
    world: &mut World,
    only: Option<(&GroupKey, &Scope)>,
    reach: DateReach,
    detailed: impl Fn(&Outdated) -> Option<Vec<&Offer>>,
) -> Result<Vec<Outdated>, Failure> {
    session.need_journal(world).await?;
    let mut facts = session.facts();
    let groups: BTreeSet<GroupKey> = services(world, only).into_iter().map(GroupKey::of).collect();
    let records: Vec<_> = groups.iter().flat_map(|group| RolledBack::queries(world, group)).collect();
    session.cluster.read(world, records).await?;
    let (all, survey) = (services(world, only), Mutex::new(UpdateFinder::reaching(reach)));
    session
        .cluster
        .look_up(&mut facts, |facts| all.iter().flat_map(|service| updates::queries(service, world, facts)).collect())
        .await;
    let mut tasks = BTreeSet::new();
    for service in all {
        let row = survey.lock().unwrap_or_else(PoisonError::into_inner).of(service, world, &facts);
        if !row.offers.is_empty() || row.is_pending {
            tasks.extend(RolledBack::task_query(world, service));
        }
    }
    session.cluster.read(world, tasks).await?;
    let all = services(world, only);
    let rows = |facts: &Facts| {
        all.iter()
            .map(|service| survey.lock().unwrap_or_else(PoisonError::into_inner).of(service, world, facts))
            .collect::<Vec<_>>()
    };
    let details = |facts: &Facts| {
        let of_row = |row: &Outdated| {
            let details = detailed(row).map(|offers| row.detail_queries(offers.into_iter(), facts));
            details.into_iter().flatten().chain(row.version_queries.clone()).chain(row.date_queries.clone())
        };
        rows(facts).iter().flat_map(of_row).collect()
    };
    session.cluster.look_up(&mut facts, details).await;
    Ok(rows(&facts))
}

/// Prints the available updates. Exits with 1 if a registry lookup failed.
pub async fn run(cli: &CliContext, asked: &SurveyArgs) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    let only = asked.group.as_deref().map(|name| selector::target(&world, name)).transpose()?;
    let only = only.as_ref().map(|(group, scope)| (group, scope));
    let reach = if asked.details { DateReach::All } else { DateReach::Usual };
    let rows =
        survey(&session, &mut world, only, reach, |row| asked.details.then(|| row.offers.iter().collect())).await?;
    if session.out.is_json {
        let services =
            rows.iter().map(|row| OutdatedEntry::new(row, world.services.get(&row.service).map(GroupKey::of)));
        session.out.json(&OutdatedOutput { cluster: &session.name, services: services.collect() });
    } else {
        print(&session, &rows, &world);
        hints(&session, &rows, asked.group.as_deref());
    }
    Ok(if rows.iter().any(|row| row.has_failed) { Exit::Trouble } else { Exit::Done })
}

fn print(session: &Session, rows: &[Outdated], world: &World) {
    let (out, now) = (&session.out, session.cluster.docker.clock().now());
    let aged = |text: &str, commit: Option<&String>, built: Option<Time>| {
        let parts: Vec<String> = commit.cloned().into_iter().chain(built.map(|at| age(now.since(at)))).collect();
        if parts.is_empty() { text.to_owned() } else { format!("{text} ({})", parts.join(", ")) }
    };
    let mut list = ServiceTable::new(out.naming(), "SERVICE", &[("RUNS", Fit::Tag), ("AVAILABLE", Fit::Wrap)]);
    let mut unknown = Vec::new();
    for row in rows.iter().filter(|row| row.has_news()) {
        let Some(service) = world.services.get(&row.service) else { continue };
        let mut available = Text::default();
        for (level, offer) in Level::ALL.into_iter().filter_map(|level| Some((level, row.offer(level)?))) {
            let comma = if available.is_empty() { "" } else { ", " };
            let kind = match level {
                Level::Digest => "",
                Level::Patch => "patch ",
                Level::Minor => "minor ",
                Level::Major => "major ",
                Level::Commit => "commit ",
            };
            let word = if level == Level::Digest { "new build".to_owned() } else { offer.word() };
            available = available + comma + Tone::Quiet.of(kind) + aged(&word, offer.commit.as_ref(), offer.built);
        }
        let why = row.describe_unknown().filter(|_| available.is_empty() || row.has_failed);
        if available.is_empty() && why.is_some() {
            available = Tone::Quiet.of("unknown");
        }
        unknown.extend(why.map(|why| (why, out.naming().of(service))));
        let name = list.name_cell(service, Text::default());
        list.table.row([name, aged(&short_named(&row.image), row.commit.as_ref(), row.built).into(), available]);
        for remark in row.known_remarks() {
            list.table.below(Tone::Quiet.prose(format!("↳ {remark}")));
        }
    }
    let mut document = Doc::default();
    document.table(list.table);
    document.gap();
    for (why, names) in grouped_as_met(unknown) {
        document.paragraph(Tone::Quiet.of("· "), Tone::Quiet.prose(format!("{}: {why}", names.join(", "))));
    }
    document.title(&updates::summary(rows));
    out.print(&document);
}

fn hints(session: &Session, rows: &[Outdated], target: Option<&str>) {
    let out = &session.out;
    if rows.iter().any(|row| row.allowed(Level::Patch).is_some()) {
        let plan = Command::PlanRefresh(target.map(str::to_owned));
        out.hint(&(plan + " previews patch updates and new builds of the same tags"));
    }
    if let Some((row, offer)) = rows.iter().find_map(|row| Some((row, row.offer(Level::Commit)?))) {
        out.hint(
            &(Command::Plan(row.name.clone(), vec![Flag::Pin(offer.word())]) + " previews an update to a newer commit"),
        );
    }
    if rows.iter().any(|row| row.unread.contains(&updates::UnreadRegistryData::Dates)) {
        out.hint("`--details` reads the dates of all commits");
    }
}
