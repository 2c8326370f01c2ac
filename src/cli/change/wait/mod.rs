//! `pinnace wait`: waits until another tool's deploy has worked or failed.

mod verify;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use pinnace_core::change::Wait;
use pinnace_core::diagnosis::erring::Purpose;
use pinnace_core::history::CHANGES;
use pinnace_core::history::external_deploy_detection::workload_queries;
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::plan::{Goal, PartChoice, PlanOptions, RollbackOptions, Scope};
use pinnace_core::rollout::awaited::{AwaitedDeploy, Standing};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, Probe, ProbeAnswer, Service};
use pinnace_core::text::command::Command;
use pinnace_core::text::command::Flag;
use pinnace_core::text::grouped_as_met;
use pinnace_core::text::name_list::join_names;
use pinnace_core::time::{Time, span};
use pinnace_core::timeline::activity::LogCheck;
use pinnace_core::world::{World, selector};
use pinnace_engine::log_watch::{LogsWatch, WatchedChange};
use serde_json::json;

use super::outcome_text::Ending;
use super::outcome_text::add_log_checks;
use super::planning::{self, PlanWithInput};
use super::result::{ON_ERRORS, new_errors_json};
use super::{apply, progress_text};
use crate::cli::args::{OnErrors, SharedApplyArgs, WaitArgs};
use crate::cli::connect::cluster_guard::{admit_journal_write, stores_releases};
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::live::diagnoses;
use crate::cli::past::record;
use crate::cli::{Exit, Failure, releases, usage};
use crate::out::Printer;
use crate::out::{Document, Out, Text, Tone};
use pinnace_core::report::outcome::{Outcome, running_services};

const LOOK: Duration = Duration::from_secs(1);
/// The most services that share a line.
const NAMED: usize = 6;

/// How one service stands.
#[derive(Default)]
struct Row {
    name: String,
    outcome: WaitEnd,
    text: String,
    probed: Probed,
    /// Set if its rollout stopped through no fault of its revision, which a rollback would mark as failed.
    is_paused: bool,
    /// Set if its tasks work, and the rest of its update waits for an operator.
    is_halted: bool,
    /// Set if its text is the error that it logs.
    tells_error: bool,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum WaitEnd {
    Done,
    TooEarly,
    /// Docker keeps starting a job.
    Repeats,
    /// Its release is blamed for the errors that it logs.
    Erring,
    #[default]
    Open,
    Failed,
}

impl WaitEnd {
    fn label(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::TooEarly => "too-early",
            Self::Repeats | Self::Erring => "needs-attention",
            Self::Open => "timed-out",
            Self::Failed => "failed",
        }
    }
}

/// The answers of the tasks that are up.
#[derive(Clone, Copy, Default)]
enum Probed {
    #[default]
    Unasked,
    Passed,
    Wrong {
        answer: ProbeAnswer,
        rounds: u32,
        since: Time,
    },
}

pub async fn run(cli: &CliContext, args: &WaitArgs) -> Result<Exit, Failure> {
    let sites = args.verify.sites()?;
    let session = Session::open(cli)?;
    let (clock, settle) = (session.cluster.docker.clock(), planning::settle(&session, args.settle));
    let deadline = clock.boottime().saturating_add(Duration::from_secs(args.timeout));
    let mut world = session.world().await?;
    let (group, scope) = selector::subject(&world, &args.target)?;
    let row = |service: &Service| (service.id.clone(), Row { name: service.name.clone(), ..Row::default() });
    let mut rows: BTreeMap<ServiceId, Row> =
        world.members(&group).filter(|service| scope.holds(service)).map(row).collect();
    if rows.is_empty() {
        return Err(usage(format!("{group} has no service to wait for"), "deploy it first"));
    }
    releases::report_loss(&session, &world, Some(&group)).await;
    read_timelines(&session, &mut world, &rows).await?;
    let services: Vec<&Service> = rows.keys().filter_map(|id| world.services.get(id)).collect();
    let began = clock.now();
    let mut deploy = AwaitedDeploy::new(&world, &services, settle, began);

    deploy.is_settle_chosen = args.settle.is_some();
    let mut outcome = loop {
        let read = clock.now();
        for (id, row) in &mut rows {
            let standing = deploy.judge(&world, id, read);
            row.is_paused = matches!(standing, Standing::Paused(_));
            row.is_halted = row.is_paused || world.services.get(id).is_some_and(|service| world.is_halted(service));
            let probe = world.services.get(id).and_then(Probe::of_label);
            let (outcome, text) = judge(&session, id, &row.name, standing, probe.as_ref(), &mut row.probed).await;
            // Nobody has waited for a service that works at the first look.
            let is_untouched = outcome == WaitEnd::Done && row.text.is_empty() && !session.is_verbose;
            // A failure ends the wait, and is told in full right away, unless a rollback comes first.
            let is_told_next = outcome == WaitEnd::Failed && !args.rollback;
            let is_logged = !args.json && progress_text::is_logged(&session) && !is_untouched && !is_told_next;
            if is_logged && text != row.text && (outcome != row.outcome || row.text.is_empty() || session.is_verbose) {
                progress_text::log(&session.out, clock.now(), Tone::Plain.prose(format!("{}: {text}", row.name)));
            }
            (row.outcome, row.text) = (outcome, text);
        }
        let outcome = rows.values().map(|row| row.outcome).max().unwrap_or_default();
        if outcome != WaitEnd::Open || clock.boottime() >= deadline {
            break outcome;
        }
        if !args.json && !progress_text::is_logged(&session) {
            session.out.redraw(&live_line(&rows));
        }
        // A manager that does not answer for a moment says nothing about the deploy.
        world = loop {
            tokio::time::sleep(LOOK).await;
            let read = async {
                let mut world = session.world().await?;
                read_timelines(&session, &mut world, &rows).await?;
                Ok::<_, Failure>(world)
            };
            match read.await {
                Err(_) if clock.boottime() < deadline => {}
                read => break read?,
            }
        };
    };

    let mut verified = Vec::new();
    let mut checks = BTreeMap::new();
    if outcome < WaitEnd::Open {
        let services: Vec<&Service> = rows.keys().filter_map(|id| world.services.get(id)).collect();
        verified = verify::run(&session, &group, sites, &services, deadline, args.json).await;
        let changed = rows.keys().filter_map(|id| world.services.get(id)).filter(|service| deploy.has_changed(service));
        let names: Vec<String> = changed.map(|service| service.name.clone()).collect();
        let has_failed = verified.iter().any(|site| site.problem().is_some());
        checks = Box::pin(check_logs(&session, &names, has_failed, args.json)).await;
        blame_errors(&mut rows, &checks, args.on_errors);
        outcome = rows.values().map(|row| row.outcome).max().unwrap_or_default();
    }
    let is_erring = checks.values().any(LogCheck::is_blamed);
    let rolls_back = args.rollback || (is_erring && args.on_errors == OnErrors::RollBack);
    if !args.json {
        session.out.redraw(&Text::default());
    }
    // No service is known to be the cause of a site's failure, so all that the deploy changed go back.
    let mut blamed = Vec::new();
    if verified.iter().any(|site| site.problem().is_some()) {
        outcome = WaitEnd::Failed;
        let services = rows.keys().filter_map(|id| world.services.get(id));
        blamed.extend(
            services
                .filter(|service| deploy.has_changed(service) && !service.mode.is_job())
                .map(|service| service.name.clone()),
        );
    }
    let is_changed = |id: &&ServiceId| world.services.get(*id).is_some_and(|service| deploy.has_changed(service));
    let changed: Vec<ServiceId> = rows.keys().filter(is_changed).cloned().collect();
    rows.retain(|_, row| row.outcome == outcome);
    let mut release = None;
    let mut is_back = false;
    let ids: Vec<ServiceId> = rows.keys().cloned().collect();
    let mut report =
        json!({ "group": group, "outcome": outcome.label(), "failures": [], "recorded": [], "rollback": null });
    report["new_errors"] = new_errors_json(&checks);
    report["verified"] = verified.iter().map(verify::Verified::to_json).collect();
    if outcome == WaitEnd::Failed && stores_releases(&session).await {
        // What crashes may be a release already.
        releases::mark_crashes(&session, &world, &group).await;
    }
    if outcome == WaitEnd::Done {
        let watched = rows.values().map(|row| row.name.clone()).collect();
        if stores_releases(&session).await
            && let Some(kept) = releases::keep(&session, &world, &group, &watched).await
        {
            report["release"] = json!(kept.number);
            release = kept.is_new.then_some(kept.number);
        }
        match record_what_worked(&session, &mut world, &group, &ids, args).await {
            Ok(names) => report["recorded"] = json!(names),
            Err(failure) => {
                session.out.warn(&format!("it is not recorded: {}", failure.message), &failure.hint);
            }
        }
    } else {
        // A hold is its own reason, whatever crashed before it.
        let unheld: Vec<ServiceId> =
            ids.iter().filter(|id| !world.services.get(*id).is_some_and(Service::is_held)).cloned().collect();
        let diagnosed = Box::pin(diagnoses::after_failure(&session, &unheld)).await;
        let diagnosis = |row: &Row| diagnosed.iter().find(|(name, _)| *name == row.name).map(|(_, found)| found);
        report["failures"] = rows
            .values()
            .map(|row| json!({ "service": row.name, "why": row.text, "diagnosis": diagnosis(row) }))
            .collect();
        let failed: Vec<_> =
            rows.values().filter(|row| !row.is_paused).map(|row| row.name.clone()).chain(blamed).collect();
        let mut document = Document::default();
        for row in rows.values() {
            let waited = row.text.trim_start_matches("waiting: ");
            let text = if outcome == WaitEnd::Open { &format!("timed out: {waited}") } else { &row.text };
            let sign = if outcome >= WaitEnd::Open { Tone::Bad.of("✖ ") } else { Tone::Warning.of("! ") };
            document.paragraph(sign, Tone::Strong.of(format!("{}: ", row.name)) + Tone::Plain.prose(text));
            if let Some(mut found) = diagnosis(row).cloned() {
                found.next.take_if(|_| rolls_back);
                diagnoses::add(&mut document, &found, &[]);
            }
        }
        if rolls_back && outcome >= WaitEnd::Open && !failed.is_empty() {
            (report["rollback"], is_back) =
                Box::pin(roll_back(cli, &session, group.clone(), scope, failed, args)).await?;
        }
        // A pipeline shows the last lines, so the error comes after the rollback.
        if !args.json {
            session.out.gap();
            session.out.print(&document);
        }
    }
    let ended = conclude(&args.target, outcome, &rows, &checks, is_back);
    if args.json {
        session.out.json(&report);
    } else {
        let mut document = Document::default();
        checks.retain(|name, _| !rows.values().any(|row| row.name == *name && row.tells_error));
        add_log_checks(&mut document, &checks, str::to_owned);
        list_passed(&session, outcome, &rows, &verified);
        session.out.print(&document);
        let shown = if changed.is_empty() { &ids } else { &changed };
        let running =
            session.world().await.ok().and_then(|world| running_services(&world, shown, session.out.naming()));
        let took = Some(clock.now().since(began));
        Ending { outcome: &ended, subject: &args.target, took, release, running: running.as_deref() }
            .print(&session.out);
        let of_site = verified.iter().find_map(verify::Verified::problem).map(|problem| &problem.hint);
        of_site.into_iter().chain(&ended.next).for_each(|hint| session.out.hint(hint));
    }
    Ok(ended.verdict.into())
}

/// Watches the logs of the services with these names.
async fn check_logs(session: &Session, names: &[String], is_brief: bool, is_quiet: bool) -> BTreeMap<String, LogCheck> {
    if names.is_empty() {
        return BTreeMap::new();
    }
    let purpose = |_: &World, service: &Service| names.contains(&service.name).then_some(Purpose::Deploy);
    let watch =
        LogsWatch::begin(&session.cluster, WatchedChange { is_brief, ..WatchedChange::default() }, purpose).await;
    let tell = |wait: &str| {
        if !is_quiet {
            progress_text::tell(session, wait);
        }
    };
    watch.run(tell).await
}

/// Gives the services whose release is blamed for errors the outcome that the operator has chosen for that.
fn blame_errors(rows: &mut BTreeMap<ServiceId, Row>, checks: &BTreeMap<String, LogCheck>, chosen: OnErrors) {
    let outcome = match chosen {
        OnErrors::Fail => WaitEnd::Erring,
        OnErrors::RollBack => WaitEnd::Failed,
        OnErrors::Report => return,
    };
    for row in rows.values_mut() {
        let error = checks.get(&row.name).and_then(|check| check.new_error.as_ref());
        if let Some(error) = error.filter(|error| error.is_blamed) {
            row.outcome = outcome;
            row.text = error.describe();
            row.tells_error = true;
        }
    }
}

fn live_line(rows: &BTreeMap<ServiceId, Row>) -> Text {
    let done = rows.values().filter(|row| row.outcome == WaitEnd::Done).count();
    let open = rows.values().find(|row| row.outcome == WaitEnd::Open);
    let doing = open.map(|row| format!("{}: {}", row.name, row.text)).unwrap_or_default();
    Text::from(format!("  {done} of {} done  ", rows.len())) + Tone::Quiet.of(doing)
}

/// `rows` are those that decided the outcome.
fn conclude(
    target: &str,
    outcome: WaitEnd,
    rows: &BTreeMap<ServiceId, Row>,
    checks: &BTreeMap<String, LogCheck>,
    is_back: bool,
) -> Outcome {
    let first = rows.values().next().map_or(target, |row| &row.name);
    match outcome {
        WaitEnd::Done => Outcome::done(),
        WaitEnd::TooEarly => Outcome::too_early(target),
        WaitEnd::Repeats => Outcome::repeats("deploy", first, first),
        WaitEnd::Erring => {
            let undo = Command::Rollback(target.to_owned(), vec![Flag::LastDeploy]) + " undoes it";
            let instead = checks.get(first).and_then(|check| check.instead_of_undo(first));
            Outcome { next: vec![instead.unwrap_or(undo), ON_ERRORS.into()], ..Outcome::erring("deploy", first) }
        }
        WaitEnd::Failed if !is_back && !rows.is_empty() && rows.values().all(|row| row.is_halted) => {
            Outcome::halted("deploy")
        }
        WaitEnd::Open | WaitEnd::Failed => Outcome::failed("deploy", is_back),
    }
}

/// Lists the services and the sites that have passed, and the sites that have not.
fn list_passed(session: &Session, outcome: WaitEnd, rows: &BTreeMap<ServiceId, Row>, verified: &[verify::Verified]) {
    let mut document = Document::default();
    if outcome == WaitEnd::Done && !progress_text::is_logged(session) {
        for (text, names) in grouped_as_met(rows.values().map(|row| (&row.text, &row.name))) {
            document.paragraph(Tone::Good.of("  ✓ "), format!("{}: {text}", join_names(&names, NAMED)));
        }
    }
    for site in verified {
        site.add_to(&mut document);
    }
    session.out.print(&document);
}

async fn read_timelines(session: &Session, world: &mut World, rows: &BTreeMap<ServiceId, Row>) -> Result<(), Failure> {
    let mut wants: BTreeSet<_> =
        rows.keys().filter(|id| !world.knows_history(id)).cloned().map(FactQuery::Tasks).collect();
    // The return of a node may explain a failure.
    wants.extend(world.failing().any(|service| rows.contains_key(&service.id)).then_some(FactQuery::EngineEvents));
    for _ in 0..CHANGES {
        session.cluster.learn(&wants, world, &mut Facts::default()).await?;
        wants = rows
            .keys()
            .filter_map(|id| world.services.get(id))
            .flat_map(|service| workload_queries(world, service))
            .collect();
        if wants.is_empty() || !world.knows_journal() {
            break;
        }
    }
    Ok(())
}

/// Adds the probe to the standing of a service, and words the result.
async fn judge(
    session: &Session,
    id: &ServiceId,
    name: &str,
    standing: Standing,
    probe: Option<&Probe>,
    probed: &mut Probed,
) -> (WaitEnd, String) {
    let (settings, now) = (&session.config.settings, session.cluster.docker.clock().now());
    if !matches!(
        standing,
        Standing::Works(_) | Standing::TooEarly(_) | Standing::Settles(_) | Standing::Waits(Wait::MonitorPeriod)
    ) {
        *probed = Probed::Unasked;
    } else if let Some(probe) = probe.filter(|_| !matches!(probed, Probed::Passed)) {
        match session.cluster.probe_service(probe, id, &settings.probe_image).await {
            Err(why) => return (WaitEnd::Open, format!("probe {probe}: {why}")),
            Ok(None) => *probed = Probed::Passed,
            Ok(Some(answer)) => {
                let (rounds, since) = match *probed {
                    Probed::Wrong { answer: last, rounds, since } => {
                        (if last == answer { rounds + 1 } else { 1 }, since)
                    }
                    _ => (1, now),
                };
                *probed = Probed::Wrong { answer, rounds, since };
                let is_final = answer.is_final(rounds, now.since(since), Some(settings.stuck()));
                return if is_final {
                    (WaitEnd::Failed, format!("it fails its probe {probe}: {answer}"))
                } else {
                    (WaitEnd::Open, format!("probe {probe}: {answer}"))
                };
            }
        }
    }
    match standing {
        Standing::Waits(wait) => (WaitEnd::Open, wait.standalone()),
        Standing::Settles(settle) => (WaitEnd::Open, format!("watching its tasks for {}", span(settle))),
        Standing::Failed(why) => (WaitEnd::Failed, why),
        Standing::Paused(why) => {
            (WaitEnd::Failed, format!("{why}; {} continues it", Command::FinishUpdate(name.to_owned())))
        }
        Standing::TooEarly(why) => (WaitEnd::TooEarly, why),
        Standing::Repeated(surplus) => {
            (if surplus.goes_on { WaitEnd::Repeats } else { WaitEnd::Done }, surplus.describe())
        }
        Standing::Completed => (WaitEnd::Done, "no run has failed".to_owned()),
        Standing::Works(settle) => {
            let probe = probe.map(|probe| format!(", and probe {probe} passed")).unwrap_or_default();
            (WaitEnd::Done, format!("no task has failed for {}{probe}", span(settle)))
        }
    }
}

async fn record_what_worked(
    session: &Session,
    world: &mut World,
    group: &GroupKey,
    ids: &[ServiceId],
    args: &WaitArgs,
) -> Result<Vec<String>, Failure> {
    let (mut found, _) = record::unrecorded(session, world, group, planning::settle(session, args.settle)).await?;
    found.retain(|seen| ids.contains(&seen.service_id));
    if !found.is_empty() {
        admit_journal_write(session, args.ack.cluster.as_deref()).await?;
        record::write(session, world, group, &found).await?;
        let _ = session.cluster.journal.prune().await;
    }
    Ok(found.into_iter().map(|seen| seen.service).collect())
}

/// Takes the whole deploy back; with `--json`, returns what `rollback` would have printed, and whether it went back.
async fn roll_back(
    cli: &CliContext,
    session: &Session,
    group: GroupKey,
    scope: Scope,
    failed: Vec<String>,
    args: &WaitArgs,
) -> Result<(serde_json::Value, bool), Failure> {
    let kept = std::sync::Arc::default();
    let out = if args.json { Out::Kept(std::sync::Arc::clone(&kept)) } else { session.out.out.clone() };
    let out = Printer { out, ..session.out.clone() };
    let inner = Session::configured(&CliContext { out, ..cli.clone() }, session.config.clone())?;
    let inner = Session { is_nested: true, ..inner };
    // A service that only fails its probe looks healthy, and would keep all but its image.
    let parts = vec![PartChoice { name: "all".to_owned(), is_taken: true }];
    let rollback = RollbackOptions { whole_deploy: true, parts, failed, ..RollbackOptions::default() };
    let (goal, options) =
        (Goal::Back { group, scope, to: None }, PlanOptions { rollback, parallel: true, ..PlanOptions::default() });
    let drawn = PlanWithInput::with_options(&inner, &mut inner.world().await?, goal, options).await?;
    let how = SharedApplyArgs {
        ack: args.ack.clone(),
        settle: args.settle,
        reason: args.reason.clone(),
        ..SharedApplyArgs::default()
    };
    let has_steps = drawn.draft.plan.active().next().is_some();
    let ended = apply::show_or_apply(&inner, drawn, &how, false, None, args.json).await;
    let is_back = has_steps && matches!(ended, Ok(Exit::Done));
    if let Err(failure) = ended {
        failure.report(&session.out);
    }
    let (printed, notes) = kept.lock().map(|texts| texts.clone()).unwrap_or_default();
    notes.lines().for_each(|note| session.out.note(note));
    Ok((serde_json::from_str(&printed).unwrap_or_default(), is_back))
}
