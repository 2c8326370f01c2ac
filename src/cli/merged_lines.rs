//! `pinnace logs` and `pinnace events` on several clusters: the lines of all, merged in the order of time.

use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

use super::args::Verb;
use super::connect::clusters::ClusterChoice;
use super::connect::session::CliContext;
use super::several_clusters::{choose, exit_of, run_on_one, wants_json};
use super::{Exit, Failure};
use crate::out::{ClusterLines, MergedLine, Out};
use pinnace_core::swarm::logs::ReorderBuffer;
use pinnace_core::text::sanitize::clean;
use pinnace_engine::clock::Clock;

/// How often lines that waited for those of other clusters are printed.
const TICK: Duration = Duration::from_millis(200);

/// The time for the other clusters once a signal has ended `events --follow` on one.
const LAST_CALLS: Duration = Duration::from_secs(1);

/// Runs a verb on all clusters that the command line names. A line waits two seconds for earlier ones, so a cluster that hangs
/// delays no other; a cluster that fails is named.
pub async fn run(cli: &CliContext, verb: &Verb) -> Result<Exit, Failure> {
    let (sender, mut lines) = mpsc::unbounded_channel();
    let choices = choose(cli)?;
    let mut ends =
        ClusterEnds { running: choices.iter().map(|choice| choice.name.clone()).collect(), ..ClusterEnds::default() };
    let ask = |choice: ClusterChoice| {
        let (cluster, lines) = (choice.name.clone(), sender.clone());
        let out = Out::Merged(ClusterLines { cluster: cluster.clone(), lines });
        async move { (cluster, run_on_one(cli, choice, out, verb).await) }
    };
    let mut running: FuturesUnordered<_> = choices.into_iter().map(ask).collect();
    let mut merger =
        LineMerger { out: &cli.out, json: wants_json(verb), clock: Clock::tokio(), waiting: ReorderBuffer::default() };
    let mut ticks = tokio::time::interval(TICK);
    let mut deadline = None;
    loop {
        tokio::select! {
            biased;
            done = running.next() => match done {
                None => break,
                Some((cluster, done)) => {
                    // Only a signal ends it, and the others have it too.
                    if matches!((verb, &done), (Verb::Events(asked), Some(Ok(_))) if asked.follow) {
                        deadline = deadline.or_else(|| Some(Instant::now() + LAST_CALLS));
                    }
                    ends.take(&cli.out, cluster, done);
                }
            },
            () = sleep_until(deadline.unwrap_or_else(Instant::now)), if deadline.is_some() => break,
            _ = ticks.tick() => if !merger.print_due() {
                // The output was closed.
                return Ok(Exit::Done);
            },
            Some(line) = lines.recv() => merger.take(line),
        }
    }
    while let Ok(line) = lines.try_recv() {
        merger.take(line);
    }
    merger.print_rest();
    Ok(ends.exit(&cli.out))
}

/// The ends of a verb on each cluster.
#[derive(Default)]
struct ClusterEnds {
    /// The names of the clusters on which it goes on.
    running: Vec<String>,
    exits: Vec<Exit>,
    /// The clusters without the target: they are named only if no other has it.
    without: Vec<(String, Failure)>,
}

impl ClusterEnds {
    fn take(&mut self, out: &Out, cluster: String, done: Option<Result<Exit, Failure>>) {
        self.running.retain(|name| *name != cluster);
        match done {
            Some(Ok(exit)) => self.exits.push(exit),
            Some(Err(failure)) => {
                self.exits.push(failure.exit);
                if failure.exit == Exit::Usage {
                    self.without.push((cluster, failure));
                } else {
                    report(out, &cluster, &failure);
                }
            }
            None => {}
        }
    }

    /// Reports what is left to say, and returns the exit code for all clusters.
    fn exit(mut self, out: &Out) -> Exit {
        if !self.exits.contains(&Exit::Done) {
            for (cluster, failure) in &self.without {
                report(out, cluster, failure);
            }
        }
        for cluster in &self.running {
            out.failure(&format!("cluster {}: no answer yet", clean(cluster)), "");
            self.exits.push(Exit::Unusable);
        }
        exit_of(self.exits.into_iter())
    }
}

fn report(out: &Out, cluster: &str, failure: &Failure) {
    out.failure(&format!("cluster {}: {}", clean(cluster), failure.message), &failure.hint);
}

/// The printer of the lines of all clusters.
struct LineMerger<'a> {
    out: &'a Out,
    json: bool,
    clock: Clock,
    waiting: ReorderBuffer<String>,
}

impl LineMerger<'_> {
    fn take(&mut self, line: MergedLine) {
        match line {
            MergedLine::Output(at, text) => self.waiting.push(at, text, self.clock.now()),
            MergedLine::Note(text) => self.out.note(&text),
        }
    }

    /// Prints the lines that waited long enough; returns false if the output is closed.
    fn print_due(&mut self) -> bool {
        let due = self.waiting.release(self.clock.now());
        self.print(due)
    }

    fn print_rest(&mut self) {
        let rest = self.waiting.release_all();
        self.print(rest);
    }

    fn print(&self, lines: Vec<(String, bool)>) -> bool {
        let mark = |is_late| if is_late && !self.json { "~ " } else { "" };
        lines.into_iter().all(|(text, is_late)| self.out.stream_line(None, &format!("{}{text}", mark(is_late))))
    }
}
