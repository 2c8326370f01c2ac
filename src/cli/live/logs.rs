//! `pinnace logs`: prints the logs of all tasks of a target, merged in time order.

use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::plan::Scope;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::logs::{LONGEST_LINE, LogEntry, LogNews, LogOrigin, ReorderBuffer, find, parse_since};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::size::size;
use pinnace_core::wire::v1::LogLineOutput;
use pinnace_core::world::World;
use pinnace_core::world::selector::{self, NameMatchError};
use pinnace_engine::clock::Clock;
use pinnace_engine::logs::{LogRequest, read_logs};
use tokio::sync::mpsc::{self, UnboundedReceiver};

use crate::cli::args::LogsArgs;
use crate::cli::connect::session::{CliContext, Session, offset};
use crate::cli::{Exit, Failure, usage};
use crate::out::Out;
use crate::out::Printer;

/// How often buffered lines are checked and printed. Lines are buffered so that earlier lines from other tasks can go
/// first.
const TICK: Duration = Duration::from_millis(200);

/// Prints the target's log lines to stdout, and warnings about missing lines to stderr.
pub async fn run(cli: &CliContext, args: &LogsArgs) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let world = session.world().await?;
    let clock = session.cluster.docker.clock();
    let (group, scope, slot) = target(&world, &args.target)?;
    let since = args.since.as_ref().map(|text| parse_since(text, clock.now(), offset())).transpose();
    let since = since.map_err(|why| usage(why, "for example `--since 5m`"))?;
    let services: Vec<_> = world.members(&group).filter(|service| scope.holds(service)).collect();
    for service in &services {
        if let Some(driver) = &service.unreadable_log {
            let text = format!("(Docker cannot read logs from the `{driver}` log driver)");
            session.out.warn(&format!("lines missing from {} {text}", service.name), "");
        }
    }
    let services = services.into_iter().map(|service| service.id.clone()).collect();
    let request = LogRequest { services, since, tail: args.tail, follow: args.follow };
    let (sender, news) = mpsc::unbounded_channel();
    let docker = session.cluster.docker.clone();
    let reader = async move {
        let sender = sender;
        let report = |news| {
            let _ = sender.send(news);
        };
        read_logs(&docker, &request, report).await
    };
    let wanted = args.grep.as_ref().map_or_default(|text| text.to_lowercase());
    let mut printer = LogPrinter {
        out: &session.out,
        clock,
        wanted,
        slot,
        json: args.json,
        read: 0,
        printed: 0,
        has_warned_of_cut: false,
    };
    {
        let mut print = std::pin::pin!(printer.print_all(news));
        let read = tokio::select! {
            biased;
            read = reader => read,
            // The output was closed.
            () = &mut print => return Ok(Exit::Done),
        };
        // The reader has dropped its sender, so the printer ends after the last line.
        print.await;
        read?;
    }
    match (printer.printed, printer.read) {
        (0, 0) => session.out.remark("no log lines"),
        (0, read) => session.out.remark(&format!("no match in {read} {}", plural(read, "line"))),
        _ => {}
    }
    Ok(Exit::Done)
}

/// Resolves the target of `logs`, which may also be `SERVICE.SLOT`. The third value is the slot, if one was given.
fn target(world: &World, name: &str) -> Result<(GroupKey, Scope, Option<u64>), NameMatchError> {
    let whole = selector::subject(world, name);
    if whole.is_err()
        && let Some((service, slot)) = name.rsplit_once('.')
        && let Ok(slot) = slot.parse()
        && let Ok((group, scope)) = selector::subject(world, service)
    {
        return Ok((group, scope, Some(slot)));
    }
    whole.map(|(group, scope)| (group, scope, None))
}

struct LogPrinter<'a> {
    out: &'a Printer,
    clock: Clock,
    /// The `--grep` text in lower case. If empty, every line matches.
    wanted: String,
    /// The task slot whose lines are printed, or `None` for all slots.
    slot: Option<u64>,
    json: bool,
    read: usize,
    printed: usize,
    has_warned_of_cut: bool,
}

impl LogPrinter<'_> {
    /// Prints log lines until the reader ends or stdout is closed. Existing lines are sorted by time. New lines are
    /// held briefly, so that earlier lines from other tasks can go first.
    async fn print_all(&mut self, mut news: UnboundedReceiver<LogNews>) {
        let (mut past, mut is_complete) = (Vec::new(), false);
        let (mut waiting, mut tasks) = (ReorderBuffer::default(), BTreeSet::new());
        let mut ticks = tokio::time::interval(TICK);
        let mut gaps = Vec::new();
        loop {
            tokio::select! {
                biased;
                next = news.recv() => match next {
                    None => break,
                    Some(LogNews::Lines { lines, .. }) if !is_complete => past.extend(lines),
                    Some(LogNews::Lines { lines, .. }) => {
                        tasks.extend(lines.iter().map(|line| line.task.id.clone()));
                        for line in lines {
                            waiting.push(line.at, line, self.clock.now());
                        }
                    }
                    Some(LogNews::Complete) => {
                        is_complete = true;
                        sort(&mut past);
                        if !self.print(std::mem::take(&mut past).into_iter().map(|line| (line, false))) {
                            return;
                        }
                    }
                    Some(LogNews::Gaps(missing)) => {
                        for gap in missing.iter().filter(|gap| !gaps.contains(*gap)) {
                            self.out.warn(&format!("lines missing from {} ({})", gap.source, gap.reason), "");
                        }
                        gaps = missing;
                    }
                },
                _ = ticks.tick() => {}
            }
            // A single task needs no reordering, and the lines of several clusters are reordered later, when they are
            // merged.
            let due = if tasks.len() < 2 || self.is_merged() {
                waiting.release_all()
            } else {
                waiting.release(self.clock.now())
            };
            if !self.print(due.into_iter()) {
                return;
            }
        }
        sort(&mut past);
        let _ = self.print(past.into_iter().map(|line| (line, false)).chain(waiting.release_all()));
    }

    /// Prints the lines that pass the filters. The flag on each line marks it as having arrived late. Returns false if
    /// stdout is closed.
    fn print(&mut self, lines: impl Iterator<Item = (LogEntry, bool)>) -> bool {
        let offset = offset();
        for (line, is_late) in lines {
            let is_late = is_late && !self.is_merged();
            if self.slot.is_some_and(|slot| line.task.slot != Some(slot)) {
                continue;
            }
            self.read += 1;
            if !self.wanted.is_empty() && find(line.text.as_str(), &self.wanted, 0).is_none() {
                if line.text.is_cut() && !std::mem::replace(&mut self.has_warned_of_cut, true) {
                    let most = size(LONGEST_LINE as u64);
                    self.out.warn(
                        &format!("some lines are longer than {most}; only the first {most} of each line was searched"),
                        "",
                    );
                }
                continue;
            }
            self.printed += 1;
            let is_open = if self.json {
                self.out.json_line(line.at, &output(&line, is_late))
            } else {
                self.out.stream_line(line.at, &(if is_late { "~ " } else { "" }.to_owned() + &line.describe(offset)))
            };
            if !is_open {
                return false;
            }
        }
        true
    }

    fn is_merged(&self) -> bool {
        matches!(self.out.out, Out::Merged(_))
    }
}

/// Sorts log lines by time. A line without a timestamp stays directly after the preceding line.
fn sort(lines: &mut [LogEntry]) {
    let mut before = None;
    for line in lines.iter_mut() {
        line.at = line.at.or(before);
        before = line.at;
    }
    lines.sort_by_key(|line| line.at);
}

fn output(line: &LogEntry, late: bool) -> LogLineOutput {
    let text = |text: &str| Some(clean(text)).filter(|text| !text.is_empty());
    LogLineOutput {
        at: line.at,
        service: clean(&line.task.service),
        slot: line.task.slot,
        node: text(&line.task.node),
        task: text(&line.task.id),
        stream: if line.origin == LogOrigin::Err { "stderr" } else { "stdout" }.to_owned(),
        text: line.text.as_str().to_owned(),
        late,
    }
}
