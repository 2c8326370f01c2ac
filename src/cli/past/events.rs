//! `pinnace events`: lists what happened in the cluster, in time order.

use std::collections::BTreeSet;

use pinnace_core::history::{HistoryEntry, incident_entries, since};
use pinnace_core::plan::Scope;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::logs::parse_since;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use pinnace_core::wire::v1::TimelineEvent;
use pinnace_core::world::{ConnectionState, Observation, World, selector};
use pinnace_engine::private_files::check_room;
use pinnace_pages::Tone;

use super::history::{read_entries, remark_on_dropped};
use crate::cli::args::EventsArgs;
use crate::cli::connect::cluster_guard::{admit_journal_write, guarded};
use crate::cli::connect::session::{CliContext, Session, offset};
use crate::cli::releases::tell_loss;
use crate::cli::{Exit, Failure, usage};
use crate::out::Printer;
use crate::recorder::record_while;

/// Prints the events, oldest first. With `--follow`, keeps printing new events until a signal arrives.
pub async fn run(cli: &CliContext, args: &EventsArgs) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let now = session.cluster.docker.clock().now();
    let since = args.since.as_deref().map(|text| parse_since(text, now, offset())).transpose();
    let since = since.map_err(|message| usage(message, "`--since 2h` shows the last two hours"))?;
    let until = args.until.as_deref().map(|text| parse_since(text, now, offset())).transpose();
    let until = until.map_err(|message| usage(message, "`--until 2h` excludes the last two hours"))?;
    let mut world = session.world().await?;
    session.cluster.check_owners(&mut world).await;
    session.need_journal(&mut world).await?;
    read_entries(&session, &mut world, None).await?;
    let only =
        args.target.as_deref().map(|name| selector::subject(&world, name).or_else(selector::or_nodes)).transpose()?;
    if args.follow {
        // End the unwatched period now. Otherwise, its end would move forward each time the events are printed.
        let unwatched = session.cluster.record_watching(&world.engine.swarm).await.unwrap_or_default();
        world.apply(Observation::Unwatched(unwatched), now);
    }
    let mut printer = EventPrinter { out: session.out.clone(), only, since, ..Default::default() };
    printer.print(&world, |entry| until.is_none() || entry.at() <= until);
    remark_on_dropped(&session, &world, printer.only.as_ref().map(|(group, scope)| (group, scope)), since);
    if args.follow && !printer.is_closed {
        return follow(guarded(session).await, printer, |printer| !printer.is_closed).await;
    }
    if printer.printed.is_empty() && !session.out.is_json {
        session.out.say("no events were recorded on this machine or in the journal");
    }
    Ok(Exit::Done)
}

/// Runs `pinnace record --follow`: records the cluster without a console, and prints new events until a signal arrives.
pub async fn record_all(cli: &CliContext) -> Result<Exit, Failure> {
    let session = guarded(Session::open(cli)?).await;
    if session.own_guard().read_only().is_some()
        && let Err(refusal) = admit_journal_write(&session, None).await
    {
        return Ok(refusal.report(&session.out));
    }
    let since = Some(session.cluster.docker.clock().now());
    let printer = EventPrinter { out: session.out.clone(), since, ..Default::default() };
    // Keep recording after the pipe has been closed, because the recording is still useful.
    follow(session, printer, |printer| !printer.out.has_failed()).await
}

/// Records the cluster and prints each new event, for as long as `goes_on` returns true.
async fn follow(
    session: Session,
    mut printer: EventPrinter,
    goes_on: fn(&EventPrinter) -> bool,
) -> Result<Exit, Failure> {
    if session.own_guard().read_only().is_none()
        && let Some(folder) = &session.state
        && let Err(cause) = check_room(folder)
    {
        let folder = folder.display();
        printer.out.warn(&format!("events are not being recorded: cannot write to {folder}: {cause}"), "");
    }
    let mut link = ConnectionState::Connecting;
    let mut loss = None;

    let look = |world: &World| {
        if loss.as_ref() != world.release_loss() {
            loss = world.release_loss().cloned();
            if let Some(loss) = &loss {
                tell_loss(&printer.out, loss);
            }
        }
        if link != world.link {
            link.clone_from(&world.link);
            if let ConnectionState::Lost { why, hint } = &link {
                printer.out.warn(&format!("no connection: {why}"), hint);
            }
        }
        // Hold a change back until its record has been read. Otherwise, the change would be printed twice with
        // different wording.
        printer.print(world, |entry| entry.change().is_none_or(|change| change.record.is_some()));
        goes_on(&printer)
    };
    let recorded = record_while(session.cluster, &session.config.settings, session.guard, look).await;
    recorded.map(|()| Exit::Done).map_err(|error| usage(format!("cannot listen for signals: {error}"), ""))
}

/// Prints events, and remembers them so that no event is printed twice.
#[derive(Default)]
struct EventPrinter {
    out: Printer,
    /// The group, member or service whose events are printed. `None` prints all events.
    only: Option<(GroupKey, Scope)>,
    since: Option<Time>,
    printed: BTreeSet<String>,
    /// True once a line could not be written, for example to a closed pipe.
    is_closed: bool,
}

impl EventPrinter {
    /// Prints the entries that pass `is_wanted` and have not been printed yet, oldest first.
    fn print(&mut self, world: &World, is_wanted: impl Fn(&HistoryEntry<'_>) -> bool) {
        let scope = self.only.as_ref().map(|(group, scope)| (group, scope));
        let offset = offset();
        let entries = since(world, incident_entries(world, scope), self.since);
        for entry in entries.iter().rev().filter(|entry| is_wanted(entry)) {
            let event = TimelineEvent::from(entry);
            let when = event.at.map_or_default(|at| format!("{} {}", at.date(offset), at.clock(offset)));
            let by = if event.by.is_empty() { String::new() } else { format!("  by {}", entry.by()) };
            let subject = if event.subject.is_empty() { String::new() } else { format!("{}  ", event.subject) };
            let line =
                format!("{when:<19}  {:<12}  {subject}{}{by}", entry.outcome(), entry.describe_beside_group(offset));
            let line = clean(&line);
            if !self.printed.insert(line.clone()) {
                continue;
            }
            let is_printed = if self.out.is_json {
                self.out.json_line(event.at, &event)
            } else {
                let lead = Tone::Quiet.of(format!("{when:<19}  "));
                let by = if event.by.is_empty() { String::new() } else { format!(" · by {}", entry.by()) };
                let subject = if event.subject.is_empty() { String::new() } else { format!(" · {}", event.subject) };
                let what = format!("{subject} · {}", entry.describe_beside_group(offset));
                let text = pinnace_pages::history::result(entry.outcome()) + what + Tone::Quiet.of(by);
                self.out.stream_entry(event.at, &line, lead, text)
            };
            self.is_closed |= !is_printed;
        }
    }
}
